//! The log of people's and systems' actions, written in the transaction of the action.

use rusqlite::{Connection, params};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Principal;

use super::{StoreError, signed, unsigned};

/// Something that somebody did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// From 1.
    pub number: u64,
    /// Milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// `kind/id`.
    pub by: String,
    /// Kind: `order.placed`.
    pub action: String,
    /// Reference of what it was about.
    pub subject: String,
}

/// Logs an action. `subject` is a reference, never a name.
///
/// # Errors
/// See [`StoreError`].
pub fn note(connection: &Connection, by: &Principal, action: &str, subject: &str) -> Result<(), StoreError> {
    note_at(connection, now_ms(), by, action, subject)
}

/// Logs an action under the time that another record of it has.
///
/// # Errors
/// See [`StoreError`].
pub fn note_at(
    connection: &Connection,
    time_ms: i64,
    by: &Principal,
    action: &str,
    subject: &str,
) -> Result<(), StoreError> {
    let mut statement =
        connection.prepare_cached("INSERT INTO action (time_ms, by, action, subject) VALUES (?1, ?2, ?3, ?4)")?;
    statement.execute(params![time_ms, by.to_string(), action, subject])?;
    Ok(())
}

/// Logs an earlier action that a restored file has lost. The actor is no longer known, so the desk's name is used.
///
/// # Errors
/// See [`StoreError`].
pub fn note_again(connection: &Connection, time_ms: i64, action: &str, subject: &str) -> Result<(), StoreError> {
    let mut statement = connection.prepare_cached(
        "INSERT INTO action (time_ms, by, action, subject) SELECT ?1, 'desk/' || desk_id, ?2, ?3 FROM meta",
    )?;
    statement.execute(params![time_ms, action, subject])?;
    Ok(())
}

/// Subjects of all actions of a kind, and when they were done.
///
/// # Errors
/// See [`StoreError`].
pub fn subjects(connection: &Connection, action: &str) -> Result<Vec<(i64, String)>, StoreError> {
    let mut statement = connection.prepare("SELECT time_ms, subject FROM action WHERE action = ?1 ORDER BY number")?;
    let rows = statement.query_map([action], |row| Ok((row.get(0)?, row.get(1)?)))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Actions before a number, the latest first; `None`: from the end.
///
/// # Errors
/// See [`StoreError`].
pub fn actions(connection: &Connection, before: Option<u64>, size: usize) -> Result<Vec<Action>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT number, time_ms, by, action, subject FROM action WHERE number < ?1 ORDER BY number DESC LIMIT ?2",
    )?;
    let rows = statement.query_map(params![before.map_or(i64::MAX, signed), signed(size as u64)], |row| {
        Ok(Action {
            number: unsigned(row.get(0)?),
            time_ms: row.get(1)?,
            by: row.get(2)?,
            action: row.get(3)?,
            subject: row.get(4)?,
        })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

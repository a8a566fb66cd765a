//! The audit log of people's and systems' actions, written in the transaction of the action.

use stockmesh_service::clock::now_ms;
use stockmesh_types::Principal;

use super::{Connection, StoreError, columns, from_row, params};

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

from_row! { Action { number, time_ms, by, action, subject } }

/// Logs an action. `subject` is a reference, never a name.
pub fn record(connection: &Connection, by: &Principal, action: &str, subject: &str) -> Result<(), StoreError> {
    record_at(connection, now_ms(), by, action, subject)
}

/// Logs an action under the time that another record of it has.
pub fn record_at(
    connection: &Connection,
    time_ms: i64,
    by: &Principal,
    action: &str,
    subject: &str,
) -> Result<(), StoreError> {
    connection.insert("action", columns! { time_ms, by: by.to_string(), action, subject })
}

/// Logs an earlier action that a restored file has lost. The actor is no longer known, so the desk's name is used.
pub fn record_again(connection: &Connection, time_ms: i64, action: &str, subject: &str) -> Result<(), StoreError> {
    let sql = "INSERT INTO action (time_ms, by, action, subject) SELECT ?1, 'desk/' || desk_id, ?2, ?3 FROM meta";
    connection.execute(sql, params![time_ms, action, subject])
}

/// Subjects of all actions of a kind, and when they were done.
pub fn subjects(connection: &Connection, action: &str) -> Result<Vec<(i64, String)>, StoreError> {
    let sql = "SELECT time_ms, subject FROM action WHERE action = ?1 ORDER BY number";
    connection.all_with(sql, params![action], |row| Ok((row.get("time_ms")?, row.get("subject")?)))
}

/// Actions before a number, the latest first; `None`: from the end.
pub fn actions(connection: &Connection, before: Option<u64>, size: usize) -> Result<Vec<Action>, StoreError> {
    let sql = "SELECT * FROM action WHERE number < ?1 ORDER BY number DESC LIMIT ?2";
    connection.all(sql, params![before.unwrap_or(u64::MAX), size])
}

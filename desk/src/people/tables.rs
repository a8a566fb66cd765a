//! Tables of accounts and sessions.

use rusqlite::{Connection, OptionalExtension, Row, params};
use stockmesh_types::RoleGrant;

use crate::store::StoreError;

/// A stored account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    pub name: String,
    pub system: bool,
    pub roles: Vec<RoleGrant>,
    pub salt: Vec<u8>,
    pub secret: Vec<u8>,
    pub closed: bool,
    pub created_ms: i64,
}

const COLUMNS: &str = "name, system, roles, salt, secret, closed, created_ms";

fn kept(row: &Row<'_>) -> rusqlite::Result<Kept> {
    let roles: String = row.get(2)?;
    Ok(Kept {
        name: row.get(0)?,
        system: row.get(1)?,
        // A role that this release does not know gives nothing.
        roles: roles.split(' ').filter_map(RoleGrant::parse).collect(),
        salt: row.get(3)?,
        secret: row.get(4)?,
        closed: row.get(5)?,
        created_ms: row.get(6)?,
    })
}

pub fn account(connection: &Connection, name: &str) -> Result<Option<Kept>, StoreError> {
    let sql = format!("SELECT {COLUMNS} FROM account WHERE name = ?1");
    Ok(connection.prepare_cached(&sql)?.query_row([name], kept).optional()?)
}

/// The open system account that has this key.
pub fn system(connection: &Connection, secret: &[u8]) -> Result<Option<Kept>, StoreError> {
    let sql = format!("SELECT {COLUMNS} FROM account WHERE system = 1 AND secret = ?1 AND closed = 0");
    Ok(connection.prepare_cached(&sql)?.query_row([secret], kept).optional()?)
}

pub fn accounts(connection: &Connection) -> Result<Vec<Kept>, StoreError> {
    let sql = format!("SELECT {COLUMNS} FROM account ORDER BY name");
    let mut statement = connection.prepare_cached(&sql)?;
    let rows = statement.query_map([], kept)?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Writes an account; all its sessions end.
pub fn put(connection: &Connection, account: &Kept) -> Result<(), StoreError> {
    let Kept { name, system, roles, salt, secret, closed, created_ms } = account;
    connection.execute(
        "INSERT OR REPLACE INTO account (name, system, roles, salt, secret, closed, created_ms) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
        params![name, system, words(roles), salt, secret, closed, created_ms],
    )?;
    connection.execute("DELETE FROM session WHERE name = ?1", [name])?;
    Ok(())
}

/// An authenticated person or system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proven {
    pub name: String,
    pub system: bool,
    pub roles: Vec<RoleGrant>,
}

impl From<Kept> for Proven {
    fn from(Kept { name, system, roles, .. }: Kept) -> Self {
        Self { name, system, roles }
    }
}

fn words(roles: &[RoleGrant]) -> String {
    roles.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

/// A session that begins.
pub struct Session {
    /// Hash of the token that the browser has.
    pub token: Vec<u8>,
    pub name: String,
    /// Roles of a person without an account.
    pub roles: Option<Vec<RoleGrant>>,
    /// Encrypted token of the identity provider.
    pub vouched: Option<Vec<u8>>,
    pub until_ms: i64,
}

/// Begins a session, and deletes expired sessions.
pub fn begin_session(connection: &Connection, session: &Session, now_ms: i64) -> Result<(), StoreError> {
    let Session { token, name, roles, vouched, until_ms } = session;
    connection.execute("DELETE FROM session WHERE until_ms < ?1", [now_ms])?;
    let sql = "INSERT INTO session (token, name, until_ms, roles, vouched) VALUES (?1, ?2, ?3, ?4, ?5)";
    connection.execute(sql, params![token, name, until_ms, roles.as_deref().map(words), vouched])?;
    Ok(())
}

/// The encrypted token of the identity provider in a session, and the end of the session.
pub fn vouched(connection: &Connection, token: &[u8]) -> Result<Option<(Vec<u8>, i64)>, StoreError> {
    let sql = "SELECT vouched, until_ms FROM session WHERE token = ?1 AND vouched IS NOT NULL";
    let found = connection.prepare_cached(sql)?.query_row([token], |row| Ok((row.get(0)?, row.get(1)?)));
    Ok(found.optional()?)
}

/// The person of a live session. A closed account blocks its name, even if the identity provider vouches for it.
pub fn signed_in(connection: &Connection, token: &[u8], now_ms: i64) -> Result<Option<Proven>, StoreError> {
    let sql = "SELECT name, roles FROM session WHERE token = ?1 AND until_ms >= ?2";
    let found: Option<(String, Option<String>)> = connection
        .prepare_cached(sql)?
        .query_row(params![token, now_ms], |row| Ok((row.get(0)?, row.get(1)?)))
        .optional()?;
    let Some((name, roles)) = found else { return Ok(None) };
    let account = account(connection, &name)?;
    Ok(match (account, roles) {
        (Some(account), _) if account.closed => None,
        (_, Some(roles)) => {
            Some(Proven { name, system: false, roles: roles.split(' ').filter_map(RoleGrant::parse).collect() })
        }
        (account, None) => account.map(Proven::from),
    })
}

/// The roles of a person's last sign-in through the identity provider; `None`: they have no open session.
pub fn vouched_roles(connection: &Connection, name: &str, now_ms: i64) -> Result<Option<Vec<RoleGrant>>, StoreError> {
    let sql = "SELECT roles FROM session WHERE name = ?1 AND until_ms >= ?2 AND roles IS NOT NULL ORDER BY until_ms DESC LIMIT 1";
    let found: Option<String> =
        connection.prepare_cached(sql)?.query_row(params![name, now_ms], |row| row.get(0)).optional()?;
    Ok(found.map(|roles| roles.split(' ').filter_map(RoleGrant::parse).collect()))
}

pub fn end_session(connection: &Connection, token: &[u8]) -> Result<(), StoreError> {
    connection.execute("DELETE FROM session WHERE token = ?1", [token])?;
    Ok(())
}

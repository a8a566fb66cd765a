//! Tables of accounts and sessions.

use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_types::RoleGrant;

/// A stored account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountRow {
    pub name: String,
    pub system: bool,
    pub roles: Vec<RoleGrant>,
    pub salt: Vec<u8>,
    pub secret: Vec<u8>,
    pub closed: bool,
    pub created_ms: i64,
}

from_row! { |row| AccountRow {
    name, system, roles: grants(&row.get::<String>("roles")?), salt, secret, closed, created_ms,
} }

/// Parses stored roles. A role that this release does not know gives nothing.
fn grants(words: &str) -> Vec<RoleGrant> {
    words.split(' ').filter_map(RoleGrant::parse).collect()
}

pub fn account(connection: &Connection, name: &str) -> Result<Option<AccountRow>, StoreError> {
    connection.optional("SELECT * FROM account WHERE name = ?1", params![name])
}

/// The open system account that has this key.
pub fn system(connection: &Connection, secret: &[u8]) -> Result<Option<AccountRow>, StoreError> {
    connection.optional("SELECT * FROM account WHERE system = 1 AND secret = ?1 AND closed = 0", params![secret])
}

pub fn accounts(connection: &Connection) -> Result<Vec<AccountRow>, StoreError> {
    connection.all("SELECT * FROM account ORDER BY name", params![])
}

/// Writes an account; all its sessions end.
pub fn put(connection: &Connection, account: &AccountRow) -> Result<(), StoreError> {
    let AccountRow { name, system, roles, salt, secret, closed, created_ms } = account;
    let row = columns! { name, system, roles: words(roles), salt, secret, closed, created_ms };
    connection.upsert("account", &["name"], row)?;
    connection.execute("DELETE FROM session WHERE name = ?1", params![name])
}

/// An authenticated person or system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proven {
    pub name: String,
    pub system: bool,
    pub roles: Vec<RoleGrant>,
}

impl From<AccountRow> for Proven {
    fn from(AccountRow { name, system, roles, .. }: AccountRow) -> Self {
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
    connection.execute("DELETE FROM session WHERE until_ms < ?1", params![now_ms])?;
    connection.insert("session", columns! { token, name, until_ms, roles: roles.as_deref().map(words), vouched })
}

/// The encrypted token of the identity provider in a session, and the end of the session.
pub fn vouched(connection: &Connection, token: &[u8]) -> Result<Option<(Vec<u8>, i64)>, StoreError> {
    let sql = "SELECT vouched, until_ms FROM session WHERE token = ?1 AND vouched IS NOT NULL";
    connection.optional_with(sql, params![token], |row| Ok((row.get("vouched")?, row.get("until_ms")?)))
}

/// The person of a live session. A closed account blocks its name, even if the identity provider vouches for it.
pub fn signed_in(connection: &Connection, token: &[u8], now_ms: i64) -> Result<Option<Proven>, StoreError> {
    let sql = "SELECT name, roles FROM session WHERE token = ?1 AND until_ms >= ?2";
    let found: Option<(String, Option<String>)> =
        connection.optional_with(sql, params![token, now_ms], |row| Ok((row.get("name")?, row.get("roles")?)))?;
    let Some((name, roles)) = found else { return Ok(None) };
    let account = account(connection, &name)?;
    Ok(match (account, roles) {
        (Some(account), _) if account.closed => None,
        (_, Some(roles)) => Some(Proven { name, system: false, roles: grants(&roles) }),
        (account, None) => account.map(Proven::from),
    })
}

/// The roles of a person's last sign-in through the identity provider; `None`: they have no open session.
pub fn vouched_roles(connection: &Connection, name: &str, now_ms: i64) -> Result<Option<Vec<RoleGrant>>, StoreError> {
    let sql = "SELECT roles FROM session WHERE name = ?1 AND until_ms >= ?2 AND roles IS NOT NULL \
               ORDER BY until_ms DESC LIMIT 1";
    let found: Option<String> = connection.optional(sql, params![name, now_ms])?;
    Ok(found.map(|roles| grants(&roles)))
}

pub fn end_session(connection: &Connection, token: &[u8]) -> Result<(), StoreError> {
    connection.execute("DELETE FROM session WHERE token = ?1", params![token])
}

//! Tables of endpoints, and each endpoint's position in the log.

use kit::restore_log::{self, Entry};
use std::collections::BTreeMap;

use kit::store::{Connection, StoreError, columns, from_row, params};
use stockmesh_desk_core::webhooks::{Lane, Line};

use crate::people::Shop;

const ROTATED: &str = "webhook secret";
const REMOVED: &str = "webhook removed";

/// Tables of endpoints.
pub const MIGRATION: &str = "
-- Endpoints of other systems.
CREATE TABLE webhook (
    id TEXT PRIMARY KEY,
    url TEXT NOT NULL,
    types TEXT NOT NULL,               -- with blanks between them; empty: all
    state TEXT NOT NULL,               -- active, paused or disabled
    trouble TEXT NOT NULL,             -- cause of the last failure; empty: the last event was taken
    secret BLOB NOT NULL,              -- encrypted
    old_secret BLOB,                   -- encrypted; the one before, which signs until old_until_ms
    old_until_ms INTEGER NOT NULL,
    cursor INTEGER NOT NULL,           -- last event that left the log for it
    delivered_ms INTEGER NOT NULL,
    created_ms INTEGER NOT NULL,
    revision INTEGER NOT NULL          -- grows with each change by people: its sender begins anew
) STRICT, WITHOUT ROWID;

-- Events that left the log for an endpoint and are not taken yet.
CREATE TABLE webhook_lane (
    webhook TEXT NOT NULL,
    subject TEXT NOT NULL,
    event INTEGER NOT NULL,
    tries INTEGER NOT NULL,
    due_ms INTEGER NOT NULL,
    failed_ms INTEGER NOT NULL,
    more INTEGER NOT NULL,
    PRIMARY KEY (webhook, subject)
) STRICT, WITHOUT ROWID;
";

pub const OF_SHOPS: &str = "
-- Account with the role shop that created the endpoint; empty: another caller did.
ALTER TABLE webhook ADD COLUMN shop TEXT NOT NULL DEFAULT '';
";

/// State of an endpoint.
pub const ACTIVE: &str = "active";
pub const PAUSED: &str = "paused";
pub const DISABLED: &str = "disabled";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    pub id: String,
    pub url: String,
    pub types: Vec<String>,
    pub state: String,
    pub trouble: String,
    pub secret: Vec<u8>,
    pub old_secret: Option<Vec<u8>>,
    pub old_until_ms: i64,
    pub cursor: u64,
    pub delivered_ms: i64,
    pub created_ms: i64,
    pub revision: u64,
    /// Account of the shop that owns it; empty: none does.
    pub shop: String,
}

impl Endpoint {
    /// Whether it gets events of a type.
    pub fn wants(&self, kind: &str) -> bool {
        self.types.is_empty() || self.types.iter().any(|name| name == kind)
    }

    /// Whether a caller may see and change it. A shop has only its own endpoints.
    pub fn is_open_to(&self, shop: Option<&Shop>) -> bool {
        shop.is_none_or(|shop| shop.name == self.shop)
    }

    /// The sales channel whose orders it hears of, by its shop's current role; empty: all.
    pub fn channel(&self, connection: &Connection) -> Result<String, StoreError> {
        Ok(Shop::named(connection, &self.shop)?.map(|shop| shop.channel).unwrap_or_default())
    }
}

from_row! { Lane { event, tries, due_ms, failed_ms, more } }
from_row! { |row| Endpoint {
    id, url, state, trouble, secret, old_secret, old_until_ms, cursor, delivered_ms, created_ms, revision, shop,
    types: row.get::<String>("types")?.split_whitespace().map(str::to_owned).collect(),
} }

pub fn all(connection: &Connection) -> Result<Vec<Endpoint>, StoreError> {
    connection.all("SELECT * FROM webhook ORDER BY id", params![])
}

pub fn get(connection: &Connection, id: &str) -> Result<Option<Endpoint>, StoreError> {
    connection.optional("SELECT * FROM webhook WHERE id = ?1", params![id])
}

/// Writes an endpoint that people changed, which restarts its sender.
pub fn put(connection: &Connection, endpoint: &Endpoint) -> Result<(), StoreError> {
    let Endpoint { id, url, types, state, trouble, secret, old_secret, .. } = endpoint;
    let Endpoint { old_until_ms, cursor, delivered_ms, created_ms, revision, shop, .. } = endpoint;
    let row = columns! {
        id, url, types: types.join(" "), state, trouble, secret, old_secret, old_until_ms, cursor, delivered_ms,
        created_ms, revision: revision + 1, shop,
    };
    connection.upsert("webhook", &["id"], row)
}

/// Replaces an endpoint's secret. The old secret also signs until the given time. The sender keeps running, since it reads the secrets for each
/// event.
pub fn put_secret(connection: &Connection, id: &str, secret: &[u8], old_until_ms: i64) -> Result<(), StoreError> {
    restore_log::record(connection, ROTATED, &(id, kit::keys::hex(secret), old_until_ms))?;
    let sql = "UPDATE webhook SET old_secret = secret, secret = ?2, old_until_ms = ?3 WHERE id = ?1";
    connection.execute(sql, params![id, secret, old_until_ms])
}

pub fn delete(connection: &Connection, id: &str) -> Result<bool, StoreError> {
    restore_log::record(connection, REMOVED, &id)?;
    put_lanes(connection, id, &BTreeMap::new())?;
    Ok(connection.execute_count("DELETE FROM webhook WHERE id = ?1", params![id])? > 0)
}

/// Removes a webhook again, or replaces its secret again. The log has the secret as it is stored, encrypted.
pub fn replay(connection: &Connection, entry: &Entry) -> Result<(), StoreError> {
    if let Some((id, secret, old_until_ms)) = entry.of::<(String, String, i64)>(ROTATED) {
        return put_secret(connection, &id, &kit::keys::from_hex(&secret).unwrap_or_default(), old_until_ms);
    }
    entry.of::<String>(REMOVED).map_or(Ok(()), |id| delete(connection, &id).map(drop))
}

pub fn lanes(connection: &Connection, id: &str) -> Result<BTreeMap<String, Lane>, StoreError> {
    let sql = "SELECT * FROM webhook_lane WHERE webhook = ?1";
    connection.all_with(sql, params![id], |row| Ok((row.get("subject")?, row.read()?))).map(BTreeMap::from_iter)
}

pub fn put_lanes(connection: &Connection, id: &str, lanes: &BTreeMap<String, Lane>) -> Result<(), StoreError> {
    connection.execute("DELETE FROM webhook_lane WHERE webhook = ?1", params![id])?;
    for (subject, Lane { event, tries, due_ms, failed_ms, more }) in lanes {
        connection.insert("webhook_lane", columns! { webhook: id, subject, event, tries, due_ms, failed_ms, more })?;
    }
    Ok(())
}

/// Stores the progress of an endpoint's sender; `false`: people changed the endpoint after the sender started.
pub fn keep(
    connection: &Connection,
    endpoint: &Endpoint,
    line: &Line,
    (state, trouble): (&str, &str),
) -> Result<bool, StoreError> {
    let sql =
        "UPDATE webhook SET cursor = ?3, delivered_ms = ?4, state = ?5, trouble = ?6 WHERE id = ?1 AND revision = ?2";
    let values = params![endpoint.id, endpoint.revision, line.cursor(), line.delivered_ms(), state, trouble];
    if connection.execute_count(sql, values)? == 0 {
        return Ok(false);
    }
    put_lanes(connection, &endpoint.id, line.lanes())?;
    Ok(true)
}

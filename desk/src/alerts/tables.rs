//! Tables of alerts and open exceptions.

use kit::store::{Connection, StoreError, columns, from_row, params, to_json};
use stockmesh_desk_core::alerts::Raised;
use stockmesh_proto::desk::v1::Alert;

pub const MIGRATION: &str = "
-- People who get exceptions by mail.
CREATE TABLE alert (
    alert_id TEXT PRIMARY KEY,
    address TEXT NOT NULL,
    owners TEXT NOT NULL,              -- one a line; empty: all
    codes TEXT NOT NULL,               -- likewise
    node TEXT NOT NULL,
    daily TEXT NOT NULL,               -- time of day; empty: at once
    told INTEGER NOT NULL,             -- last exception that they heard of
    told_day TEXT NOT NULL             -- last day with a list
) STRICT, WITHOUT ROWID;

-- Open exceptions of all services, as far as the desk hears of them.
CREATE TABLE open_exception (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    source TEXT NOT NULL,              -- node/dc-1, coordinator/1, payments, deliveries, books
    id TEXT NOT NULL,                  -- there
    code INTEGER NOT NULL,
    node TEXT NOT NULL,
    order_id TEXT NOT NULL,
    text TEXT NOT NULL,
    since_ms INTEGER NOT NULL,
    UNIQUE (source, id)
) STRICT;

-- Last kept fact that was read. One row.
CREATE TABLE alert_head (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    fact INTEGER NOT NULL
) STRICT;
INSERT INTO alert_head (id, fact) VALUES (1, 0);
";

pub const TOPICS: &str = "
ALTER TABLE open_exception ADD COLUMN document TEXT NOT NULL DEFAULT '';
ALTER TABLE open_exception ADD COLUMN item TEXT NOT NULL DEFAULT '';
";

/// An alert, and how far its recipient has been notified.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertRow {
    pub alert: Alert,
    pub told: u64,
    pub told_day: String,
}

from_row! { |row| Alert { alert_id, address, owners: row.lines("owners")?, codes: row.lines("codes")?, node, daily } }
from_row! { |row| AlertRow { alert: row.read()?, told, told_day } }

pub fn alerts(connection: &Connection) -> Result<Vec<AlertRow>, StoreError> {
    connection.all("SELECT * FROM alert ORDER BY alert_id", params![])
}

/// Stores an alert, replacing any alert of the same name. It covers exceptions raised from now on; a daily alert covers all open exceptions.
pub fn put(connection: &Connection, alert: &Alert) -> Result<(), StoreError> {
    let Alert { alert_id, address, owners, codes, node, daily } = alert;
    let (owners, codes) = (owners.join("\n"), codes.join("\n"));
    let told: u64 = connection.one("SELECT coalesce(max(number), 0) FROM open_exception", params![])?;
    let row = columns! { alert_id, address, owners, codes, node, daily, told, told_day: "" };
    connection.upsert("alert", &["alert_id"], row)
}

pub fn delete(connection: &Connection, alert_id: &str) -> Result<bool, StoreError> {
    Ok(connection.execute_count("DELETE FROM alert WHERE alert_id = ?1", params![alert_id])? > 0)
}

/// Records how far a recipient has been notified.
pub fn told(connection: &Connection, alert_id: &str, told: u64, day: &str) -> Result<(), StoreError> {
    connection.execute("UPDATE alert SET told = ?2, told_day = ?3 WHERE alert_id = ?1", params![alert_id, told, day])
}

/// An open exception with its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Open {
    /// Service, or part of this desk.
    pub source: String,
    /// Its id there.
    pub id: String,
    pub raised: Raised,
    pub since_ms: i64,
}

/// Filter for a list of exceptions; the default matches all.
#[derive(Clone, Debug, Default)]
pub struct ExceptionFilter {
    /// Numbers of codes; `None`: any.
    pub codes: Option<Vec<u32>>,
    /// Empty: any.
    pub node: String,
    /// Sources that are left out.
    pub without: Vec<&'static str>,
}

from_row! { Raised { number, code, node, order_id, text, document, item } }
from_row! { |row| Open { source, id, raised: row.read()?, since_ms } }

/// Open exceptions after a number.
pub fn open_after(
    connection: &Connection,
    number: u64,
    size: usize,
    wanted: &ExceptionFilter,
) -> Result<Vec<Open>, StoreError> {
    let sql = "SELECT * FROM open_exception WHERE number > ?1 AND ?2 IN ('', node) \
               AND source NOT IN (SELECT value FROM json_each(?3)) \
               AND (code IN (SELECT CAST(value AS BIGINT) FROM json_each(?4)) OR ?4 IS NULL) ORDER BY number LIMIT ?5";
    let ExceptionFilter { codes, node, without } = wanted;
    connection.all(sql, params![number, node, to_json(without)?, codes.as_ref().map(to_json).transpose()?, size])
}

/// Open exceptions of a source.
pub fn open_of(connection: &Connection, source: &str) -> Result<Vec<Open>, StoreError> {
    connection.all("SELECT * FROM open_exception WHERE source = ?1 ORDER BY number", params![source])
}

/// Records an exception and returns its number; `None`: it is already known and stays unchanged.
pub fn raise(connection: &Connection, of: &Open) -> Result<Option<u64>, StoreError> {
    let Open { source, id, raised: Raised { number: _, code, node, order_id, text, document, item }, since_ms } = of;
    let sql = "INSERT INTO open_exception (source, id, code, node, order_id, text, since_ms, document, item) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) ON CONFLICT DO NOTHING RETURNING number";
    connection.optional(sql, params![source, id, code, node, order_id, text, since_ms, document, item])
}

/// Closes an exception.
pub fn close(connection: &Connection, source: &str, id: &str) -> Result<(), StoreError> {
    connection.execute("DELETE FROM open_exception WHERE source = ?1 AND id = ?2", params![source, id])
}

pub fn head(connection: &Connection) -> Result<i64, StoreError> {
    Ok(connection.optional("SELECT fact FROM alert_head", params![])?.unwrap_or(0))
}

pub fn put_head(connection: &Connection, fact: i64) -> Result<(), StoreError> {
    connection.execute("UPDATE alert_head SET fact = ?1", params![fact])
}

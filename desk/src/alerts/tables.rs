//! Tables of alerts and open exceptions.

use rusqlite::{Connection, OptionalExtension, Row, params};
use stockmesh_desk_core::alerts::Raised;
use stockmesh_proto::desk::v1::Alert;

use crate::store::{StoreError, signed, unsigned};

pub const TABLES: &str = "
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

/// An alert, and how far its recipient has been notified.
#[derive(Clone, Debug, PartialEq)]
pub struct Kept {
    pub alert: Alert,
    pub told: u64,
    pub told_day: String,
}

fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

fn kept(row: &Row<'_>) -> rusqlite::Result<Kept> {
    let alert = Alert {
        alert_id: row.get(0)?,
        address: row.get(1)?,
        owners: lines(&row.get::<_, String>(2)?),
        codes: lines(&row.get::<_, String>(3)?),
        node: row.get(4)?,
        daily: row.get(5)?,
    };
    Ok(Kept { alert, told: unsigned(row.get(6)?), told_day: row.get(7)? })
}

const COLUMNS: &str = "alert_id, address, owners, codes, node, daily, told, told_day";

pub fn alerts(connection: &Connection) -> Result<Vec<Kept>, StoreError> {
    let mut statement = connection.prepare_cached(&format!("SELECT {COLUMNS} FROM alert ORDER BY alert_id"))?;
    let rows = statement.query_map([], kept)?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Stores an alert, replacing any alert of the same name. It covers exceptions raised from now on; a daily alert covers all open exceptions.
pub fn put(connection: &Connection, alert: &Alert) -> Result<(), StoreError> {
    let Alert { alert_id, address, owners, codes, node, daily } = alert;
    let sql = "INSERT OR REPLACE INTO alert (alert_id, address, owners, codes, node, daily, told, told_day) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, (SELECT coalesce(max(number), 0) FROM open_exception), '')";
    let values = params![alert_id, address, owners.join("\n"), codes.join("\n"), node, daily];
    connection.prepare_cached(sql)?.execute(values)?;
    Ok(())
}

pub fn delete(connection: &Connection, alert_id: &str) -> Result<bool, StoreError> {
    Ok(connection.execute("DELETE FROM alert WHERE alert_id = ?1", [alert_id])? > 0)
}

/// Records how far a recipient has been notified.
pub fn told(connection: &Connection, alert_id: &str, told: u64, day: &str) -> Result<(), StoreError> {
    let sql = "UPDATE alert SET told = ?2, told_day = ?3 WHERE alert_id = ?1";
    connection.prepare_cached(sql)?.execute(params![alert_id, signed(told), day])?;
    Ok(())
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
pub struct Wanted {
    /// Numbers of codes; `None`: any.
    pub codes: Option<Vec<u32>>,
    /// Empty: any.
    pub node: String,
    /// Sources that are left out.
    pub without: Vec<&'static str>,
}

const OPEN: &str = "SELECT source, id, number, code, node, order_id, text, since_ms FROM open_exception";

fn open(row: &Row<'_>) -> rusqlite::Result<Open> {
    let (number, code) = (unsigned(row.get(2)?), row.get(3)?);
    let raised = Raised { number, code, node: row.get(4)?, order_id: row.get(5)?, text: row.get(6)? };
    Ok(Open { source: row.get(0)?, id: row.get(1)?, raised, since_ms: row.get(7)? })
}

/// Open exceptions after a number.
pub fn open_after(connection: &Connection, number: u64, size: usize, wanted: &Wanted) -> Result<Vec<Open>, StoreError> {
    let sql = format!(
        "{OPEN} WHERE number > ?1 AND ?2 IN ('', node) AND source NOT IN (SELECT value FROM json_each(?3)) \
         AND (?4 IS NULL OR code IN (SELECT value FROM json_each(?4))) ORDER BY number LIMIT ?5"
    );
    let Wanted { codes, node, without } = wanted;
    // Both are always JSON.
    let without = serde_json::to_string(without).unwrap_or_default();
    let codes = codes.as_ref().and_then(|codes| serde_json::to_string(codes).ok());
    let mut statement = connection.prepare_cached(&sql)?;
    let rows = statement.query_map(params![signed(number), node, without, codes, signed(size as u64)], open)?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Open exceptions of a source.
pub fn open_of(connection: &Connection, source: &str) -> Result<Vec<Open>, StoreError> {
    let mut statement = connection.prepare_cached(&format!("{OPEN} WHERE source = ?1 ORDER BY number"))?;
    let rows = statement.query_map([source], open)?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Records an exception and returns its number; `None`: it is already known and stays unchanged.
pub fn raise(connection: &Connection, of: &Open) -> Result<Option<u64>, StoreError> {
    let Open { source, id, raised: Raised { number: _, code, node, order_id, text }, since_ms } = of;
    let sql = "INSERT OR IGNORE INTO open_exception (source, id, code, node, order_id, text, since_ms) \
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";
    let values = params![source, id, code, node, order_id, text, since_ms];
    let added = connection.prepare_cached(sql)?.execute(values)?;
    Ok((added > 0).then(|| unsigned(connection.last_insert_rowid())))
}

/// Closes an exception.
pub fn close(connection: &Connection, source: &str, id: &str) -> Result<(), StoreError> {
    connection.prepare_cached("DELETE FROM open_exception WHERE source = ?1 AND id = ?2")?.execute([source, id])?;
    Ok(())
}

pub fn head(connection: &Connection) -> Result<i64, StoreError> {
    let found = connection.query_row("SELECT fact FROM alert_head", [], |row| row.get(0)).optional()?;
    Ok(found.unwrap_or(0))
}

pub fn put_head(connection: &Connection, fact: i64) -> Result<(), StoreError> {
    connection.prepare_cached("UPDATE alert_head SET fact = ?1")?.execute([fact])?;
    Ok(())
}

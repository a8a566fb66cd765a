//! The price file: an SQLite database beside the stores. The desk has the same data, except for overrides that it has not confirmed yet.
//!
//! Must not know: how prices are fetched.

use std::path::Path;

use prost::Message;
use rusqlite::{Connection, params};
use stockmesh_pricing::Scope;
use stockmesh_proto::desk::v1::{Price, PriceOverride};
use stockmesh_types::BusinessDate;

use super::Listed;
use crate::copies::side_file::{FileError, Kind, SideFile, messages};

const KIND: Kind = Kind { tables: TABLES, format: 1, contents: "prices", durable: true };

const TABLES: &str = "
-- The desk's last answer. One row.
CREATE TABLE desk (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    channel TEXT NOT NULL,                -- whose prices these are
    position TEXT NOT NULL,
    needs_reason INTEGER NOT NULL         -- 1: other prices need a reason
) STRICT;
INSERT INTO desk (id, channel, position, needs_reason) VALUES (1, '', '', 0);

CREATE TABLE price (
    name TEXT PRIMARY KEY,                -- item, channel, currency and days
    details BLOB NOT NULL                 -- stockmesh.desk.v1.Price
) STRICT, WITHOUT ROWID;

-- Prices that were entered in place of those of the list, until the desk has them.
CREATE TABLE override (
    override_id TEXT PRIMARY KEY,
    details BLOB NOT NULL                 -- stockmesh.desk.v1.PriceOverride
) STRICT, WITHOUT ROWID;
";

/// Prices of groups and countries stand apart: an earlier release would take them for everybody's.
const SCOPED: &str =
    "CREATE TABLE IF NOT EXISTS scoped_price (name TEXT PRIMARY KEY, details BLOB NOT NULL) STRICT, WITHOUT ROWID";
const CLEAR: &str = "DELETE FROM price; DELETE FROM scoped_price";

type Outcome<T> = rusqlite::Result<T>;

/// The desk's answers, combined.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    /// These prices replace all stored prices.
    pub start_over: bool,
    /// Prices that were set.
    pub prices: Vec<Price>,
    /// Prices that were withdrawn.
    pub withdrawn: Vec<Price>,
    /// Position of the last answer.
    pub position: String,
    /// An override needs a reason.
    pub needs_reason: bool,
    /// Overrides that the desk has confirmed.
    pub confirmed: Vec<String>,
}

fn table(price: &Price) -> &'static str {
    if Scope::from(price).is_general() { "price" } else { "scoped_price" }
}

fn name(price: &Price) -> String {
    let Price { item, currency_code, from_date, until_date, .. } = price;
    format!("{item} {} {currency_code} {from_date} {until_date}", Scope::from(price).key())
}

/// Deletes the prices of another channel, and returns the list.
pub(super) fn open(path: &Path, channel: &str) -> Result<(SideFile, Listed), FileError> {
    SideFile::open(path, &KIND, |connection| {
        connection.execute_batch(SCOPED)?;
        let known: String = connection.query_row("SELECT channel FROM desk", [], |row| row.get(0))?;
        if known != channel {
            connection.execute_batch(CLEAR)?;
            connection.execute("UPDATE desk SET channel = ?1, position = ''", [channel])?;
        }
        Ok(load(connection)?)
    })
}

/// The list, without the prices that this release can't read.
pub(super) fn load(connection: &Connection) -> Outcome<Listed> {
    let needs_reason = connection.query_row("SELECT needs_reason FROM desk", [], |row| row.get(0))?;
    let stored: Vec<Price> =
        messages(connection, "SELECT details FROM price UNION ALL SELECT details FROM scoped_price", [])?;
    let list =
        stored.into_iter().filter_map(|price| stockmesh_pricing::Price::read(&price, BusinessDate::from_days(0)).ok());
    Ok(Listed { list: list.collect(), needs_reason })
}

/// Position of the desk's last answer; empty: there was none.
pub(super) fn position(connection: &Connection) -> Outcome<String> {
    connection.query_row("SELECT position FROM desk", [], |row| row.get(0))
}

/// Stores the desk's answers.
pub(super) fn take(connection: &mut Connection, fetched: &Fetched) -> Outcome<()> {
    let Fetched { start_over, prices, withdrawn, position, needs_reason, confirmed } = fetched;
    let transaction = connection.transaction()?;
    if *start_over {
        transaction.execute_batch(CLEAR)?;
    }
    for price in withdrawn {
        let sql = format!("DELETE FROM {} WHERE name = ?1", table(price));
        transaction.prepare_cached(&sql)?.execute([name(price)])?;
    }
    for price in prices {
        let sql = format!("INSERT OR REPLACE INTO {} (name, details) VALUES (?1, ?2)", table(price));
        transaction.prepare_cached(&sql)?.execute(params![name(price), price.encode_to_vec()])?;
    }
    for id in confirmed {
        transaction.prepare_cached("DELETE FROM override WHERE override_id = ?1")?.execute([id])?;
    }
    transaction.execute("UPDATE desk SET position = ?1, needs_reason = ?2", params![position, needs_reason])?;
    transaction.commit()
}

/// Stores overrides, ignoring duplicates.
pub(super) fn report(connection: &mut Connection, overrides: &[PriceOverride]) -> Outcome<()> {
    let transaction = connection.transaction()?;
    for one in overrides {
        let sql = "INSERT OR IGNORE INTO override (override_id, details) VALUES (?1, ?2)";
        transaction.prepare_cached(sql)?.execute(params![one.override_id, one.encode_to_vec()])?;
    }
    transaction.commit()
}

/// A batch of overrides not yet reported to the desk.
pub(super) fn waiting(connection: &Connection, size: u32) -> Outcome<Vec<PriceOverride>> {
    messages(connection, "SELECT details FROM override ORDER BY override_id LIMIT ?1", [size])
}

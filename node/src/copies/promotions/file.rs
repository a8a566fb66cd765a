//! The file of promotions: an SQLite database beside the stores. A marker beside it counts its commits, and so reveals an old copy.

use std::path::{Path, PathBuf};

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_pricing::budgets::Account;
use stockmesh_proto::desk::v1::{BudgetAccount, PromotionCatalog};

use super::Catalog;
use crate::copies::side_file::{Cause, FileError, Kind, SideFile};

const KIND: Kind = Kind { tables: TABLES, format: 1, contents: "promotions", durable: true };

const TABLES: &str = "
-- One row.
CREATE TABLE borrower (borrower_id TEXT NOT NULL, commits INTEGER NOT NULL) STRICT;
INSERT INTO borrower VALUES (lower(hex(randomblob(16))), 0);

-- One row: stockmesh.desk.v1.PromotionCatalog.
CREATE TABLE catalog (version TEXT NOT NULL, ledger TEXT NOT NULL, body BLOB NOT NULL) STRICT;
INSERT INTO catalog VALUES ('', '', x'');

CREATE TABLE account (
    promotion_id TEXT PRIMARY KEY,
    body BLOB NOT NULL,                   -- stockmesh.desk.v1.BudgetAccount
    unreported INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX account_unreported ON account (promotion_id) WHERE unreported = 1;

CREATE TABLE sale (
    sale_id TEXT PRIMARY KEY,
    due_ms INTEGER NOT NULL,              -- an open sale then lapses, and a closed one is deleted
    unreported INTEGER,                   -- NULL: the desk waits for no report on it
    body BLOB NOT NULL                    -- SaleRecord
) STRICT;
CREATE INDEX sale_by_due ON sale (due_ms);
CREATE INDEX sale_unreported ON sale (sale_id) WHERE unreported = 1;
";

pub type Outcome<T> = Result<T, Cause>;

#[derive(Clone, Debug)]
pub struct File {
    pub side: SideFile,
    marker: PathBuf,
}

impl File {
    pub fn open(path: &Path) -> Result<(Self, Catalog), FileError> {
        let marker = path.with_extension("promotions-marker");
        let (side, catalog) = SideFile::open(path, &KIND, |connection| {
            let commits: i64 = connection.query_row("SELECT commits FROM borrower", [], |row| row.get(0))?;
            let marked = std::fs::read_to_string(&marker).ok().and_then(|text| text.parse::<i64>().ok());
            if marked.is_some_and(|marked| marked > commits) {
                transact(connection, &marker, start_anew)?;
            }
            catalog(connection)
        })?;
        Ok((Self { side, marker }, catalog))
    }

    pub fn transact<T>(&self, work: impl FnOnce(&Connection) -> Outcome<T>) -> Outcome<T> {
        transact(&mut self.side.lock(), &self.marker, work)
    }
}

fn transact<T>(connection: &mut Connection, marker: &Path, work: impl FnOnce(&Connection) -> Outcome<T>) -> Outcome<T> {
    let transaction = connection.transaction()?;
    let before = transaction.total_changes();
    let result = work(&transaction)?;
    if transaction.total_changes() != before {
        let sql = "UPDATE borrower SET commits = commits + 1 RETURNING commits";
        let commits: i64 = transaction.query_row(sql, [], |row| row.get(0))?;
        transaction.commit()?;
        // After the commit, so that a crash never leaves the marker ahead.
        std::fs::write(marker, commits.to_string())?;
    }
    Ok(result)
}

/// Gives up all loans and holds, because the site can't tell how much of them it has spent.
pub fn start_anew(connection: &Connection) -> Outcome<()> {
    tracing::warn!("the file of promotions has lost changes: its unused parts of budgets are forfeited");
    let sql = "UPDATE borrower SET borrower_id = lower(hex(randomblob(16))); DELETE FROM account; DELETE FROM sale";
    Ok(connection.execute_batch(sql)?)
}

pub fn borrower_id(connection: &Connection) -> Outcome<String> {
    Ok(connection.query_row("SELECT borrower_id FROM borrower", [], |row| row.get(0))?)
}

fn catalog(connection: &Connection) -> Outcome<Catalog> {
    let (version, body): (String, Vec<u8>) =
        connection.query_row("SELECT version, body FROM catalog", [], |row| row.try_into())?;
    Ok(Catalog::new(version, PromotionCatalog::decode(body.as_slice())?))
}

pub fn set_catalog(connection: &Connection, version: String, body: &[u8]) -> Outcome<Catalog> {
    let fetched = PromotionCatalog::decode(body)?;
    // A restored desk has forgotten reports.
    if connection.execute("UPDATE catalog SET ledger = ?1 WHERE ledger <> ?1", [&fetched.ledger])? > 0 {
        connection.execute("UPDATE sale SET unreported = 1 WHERE unreported = 0", [])?;
    }
    // The answers recall the loans of promotions that have left the catalog.
    connection.execute("UPDATE account SET unreported = 1", [])?;
    connection.execute("UPDATE catalog SET version = ?1, body = ?2", params![version, body])?;
    Ok(Catalog::new(version, fetched))
}

/// The message that a query selects by one key; without a row, the default.
pub fn message<M: Message + Default>(connection: &Connection, sql: &str, key: &str) -> Outcome<M> {
    let body: Option<Vec<u8>> = connection.prepare_cached(sql)?.query_row([key], |row| row.get(0)).optional()?;
    Ok(M::decode(body.unwrap_or_default().as_slice())?)
}

pub fn keys(connection: &Connection, sql: &str, params: impl rusqlite::Params) -> Outcome<Vec<String>> {
    Ok(connection.prepare_cached(sql)?.query_map(params, |row| row.get(0))?.collect::<Result<_, _>>()?)
}

pub fn account(connection: &Connection, promotion_id: &str) -> Outcome<Account> {
    let sql = "SELECT body FROM account WHERE promotion_id = ?1";
    message::<BudgetAccount>(connection, sql, promotion_id).map(Account::from)
}

pub fn change_account<T>(
    connection: &Connection,
    promotion_id: &str,
    change: impl FnOnce(&mut Account) -> T,
) -> Outcome<T> {
    let before = account(connection, promotion_id)?;
    let mut after = before;
    let result = change(&mut after);
    if after != before {
        let mut statement = connection.prepare_cached("INSERT OR REPLACE INTO account VALUES (?1, ?2, 1)")?;
        statement.execute(params![promotion_id, BudgetAccount::from(after).encode_to_vec()])?;
    }
    Ok(result)
}

//! The desk's file: SQLite, one writer, any number of readers.
//!
//! `schema.sql` has the tables of the frame; capabilities add their tables as migration steps, each applied once. WAL mode with
//! `synchronous=FULL`: answered changes are durable.
//!
//! Must not know: the tables of capabilities.

mod actions;
mod facts;
#[cfg(test)]
pub(crate) mod history;
pub mod lists;
mod local;

use std::path::{Path, PathBuf};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, params};
use stockmesh_service::{DataFolder, DataFolderError};
use stockmesh_types::Reject;

use crate::capability::{CAPABILITIES, Capability};

pub use actions::{Action, actions, note, note_again, note_at, subjects};
pub use facts::{
    ALL, Arrived, add_feed, body_of, cursor, cursors, facts_after, last_fact_ms, open_feeds, take_entries, trust,
};
pub use local::{LocalError, backup, rebuild, restore};

/// Name of the file in the data folder.
pub const FILE_NAME: &str = "desk.sqlite";
/// `PRAGMA application_id`: "SMDK", Stockmesh desk.
const APPLICATION_ID: i64 = 0x534d_444b;
/// `PRAGMA user_version`: format of the frame's tables. Capabilities count their own steps.
const FORMAT: i64 = 1;

/// Why the file can't be used: a fault.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// SQLite, or the disk under it.
    #[error("the desk's file failed: {0}")]
    Sqlite(#[from] rusqlite::Error),
    /// The folder.
    #[error("{path}: {error}")]
    Io {
        /// File.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// Another process is using the folder.
    #[error("{0} is in use by another process: one desk keeps one folder")]
    InUse(PathBuf),
    /// Another program's file, or another version's.
    #[error("{path} is not a file that this desk keeps ({what})")]
    Format {
        /// File.
        path: PathBuf,
        /// Fault.
        what: String,
    },
    /// The file contradicts itself.
    #[error("the desk's file is damaged: {0}. Keep it as it is, and restore a backup; facts that it lacks come again")]
    Damaged(String),
}

/// Why work in a transaction ends early.
#[derive(Debug)]
pub enum Stop {
    /// It is refused, and changed nothing.
    Reject(Reject),
    /// The desk stops.
    Fault(StoreError),
}

impl From<Reject> for Stop {
    fn from(reject: Reject) -> Self {
        Self::Reject(reject)
    }
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Self::Fault(error)
    }
}

impl From<rusqlite::Error> for Stop {
    fn from(error: rusqlite::Error) -> Self {
        Self::Fault(error.into())
    }
}

/// The writer's connection.
pub struct Store {
    connection: Connection,
    _lock: DataFolder,
}

/// Locks a data folder, so that no other process writes in it.
///
/// # Errors
/// [`StoreError::InUse`], [`StoreError::Io`].
pub fn lock(dir: &Path) -> Result<DataFolder, StoreError> {
    DataFolder::lock(dir, "LOCK").map_err(|error| match error {
        DataFolderError::InUse(dir) => StoreError::InUse(dir),
        DataFolderError::Io { path, error } => StoreError::Io { path, error },
    })
}

impl Store {
    /// Opens or creates the file in `dir`, and applies the capabilities' new migration steps.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(dir: &Path, desk_id: &str) -> Result<Self, StoreError> {
        let store = Self::open_any(dir, Some(desk_id))?;
        let known: String = store.connection.query_row("SELECT desk_id FROM meta", [], |row| row.get(0))?;
        if known != desk_id {
            let what = format!("it is of desk {known}, and this is {desk_id}");
            return Err(StoreError::Format { path: dir.join(FILE_NAME), what });
        }
        Ok(store)
    }

    /// Opens the file in `dir`, whichever desk it belongs to. A missing file is created for `desk_id`.
    fn open_any(dir: &Path, desk_id: Option<&str>) -> Result<Self, StoreError> {
        let lock = lock(dir)?;
        let path = dir.join(FILE_NAME);
        let connection = Connection::open(&path)?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        connection.pragma_update(None, "synchronous", "FULL")?;
        // Erased text is overwritten.
        connection.pragma_update(None, "secure_delete", "ON")?;
        connection.pragma_update(None, "journal_size_limit", 0)?; // in the file -wal as well
        connection.pragma_update(None, "cache_size", -65_536)?; // 64 MiB
        keep_statements(&connection, 128)?;
        let tables: i64 = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
        if let Some(desk_id) = desk_id.filter(|_| tables == 0) {
            begin(&connection, desk_id)?;
        }
        check(&connection, &path)?;
        take_steps(&connection, &path)?;
        Ok(Self { connection, _lock: lock })
    }

    /// For the writer.
    #[must_use]
    pub fn connection(&self) -> &Connection {
        &self.connection
    }
}

fn begin(connection: &Connection, desk_id: &str) -> Result<(), StoreError> {
    let transaction = connection.unchecked_transaction()?;
    transaction.execute_batch(include_str!("schema.sql"))?;
    transaction.execute("INSERT INTO meta (id, desk_id) VALUES (1, ?1)", [desk_id])?;
    transaction.pragma_update(None, "application_id", APPLICATION_ID)?;
    transaction.pragma_update(None, "user_version", FORMAT)?;
    transaction.commit()?;
    Ok(())
}

fn check(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    let application: i64 = connection.pragma_query_value(None, "application_id", |row| row.get(0))?;
    let format: i64 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    if (application, format) == (APPLICATION_ID, FORMAT) {
        return Ok(());
    }
    let what = format!("application id {application}, format {format}; format {FORMAT} is expected");
    Err(StoreError::Format { path: path.to_owned(), what })
}

/// Applies all new migration steps atomically.
fn take_steps(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    let transaction = connection.unchecked_transaction()?;
    for capability in CAPABILITIES {
        if take_steps_of(&transaction, *capability, path)? {
            // One that is new to this file takes the facts that others kept.
            local::take_all(&transaction, &[*capability])?;
        }
    }
    transaction.commit()?;
    Ok(())
}

/// Applies a capability's new migration steps. Returns whether it had none before.
fn take_steps_of(connection: &Connection, capability: &dyn Capability, path: &Path) -> Result<bool, StoreError> {
    let name = capability.name();
    let sql = "SELECT count(*) FROM step WHERE capability = ?1";
    let taken: i64 = connection.query_row(sql, [name], |row| row.get(0))?;
    let taken = usize::try_from(taken).unwrap_or(usize::MAX);
    let steps = capability.tables();
    if taken > steps.len() {
        let what = format!("{name} has {taken} steps there, and this version knows {}: it was newer", steps.len());
        return Err(StoreError::Format { path: path.to_owned(), what });
    }
    for (number, step) in (1_i64..).zip(steps).skip(taken) {
        connection.execute_batch(step)?;
        connection.execute("INSERT INTO step (capability, number) VALUES (?1, ?2)", params![name, number])?;
    }
    // One without tables has nothing to fill.
    Ok(taken == 0 && !steps.is_empty())
}

/// Opens a file for reading. `path` is the data folder or the file itself.
///
/// # Errors
/// See [`StoreError`]; also when there is none.
pub fn open_reader(path: &Path) -> Result<Connection, StoreError> {
    let path = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(&path, flags)?;
    connection.busy_timeout(std::time::Duration::from_secs(5))?;
    keep_statements(&connection, 64)?;
    check(&connection, &path)?;
    Ok(connection)
}

/// Caches `count` compiled statements. Without stable query plans, SQLite recompiles a statement whenever a value of its `LIMIT` or its ranges is
/// bound.
fn keep_statements(connection: &Connection, count: usize) -> Result<(), StoreError> {
    connection.set_prepared_statement_cache_capacity(count);
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    Ok(())
}

/// SQLite's integers are signed. Numbers here are counts, which never reach the top bit.
#[must_use]
pub fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// The way back.
#[must_use]
pub fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

/// The error for a table of ours that holds an impossible value.
#[must_use]
pub fn damaged(what: &str) -> StoreError {
    StoreError::Damaged(what.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_is_compiled_once_whatever_its_values() {
        let dir = tempfile::tempdir().unwrap();
        let _store = Store::open(dir.path(), "main").unwrap();
        let reader = open_reader(dir.path()).unwrap();
        let mut statement = reader.prepare_cached("SELECT id FROM fact WHERE id > ?1 ORDER BY id LIMIT ?2").unwrap();
        for n in 1..4 {
            assert!(!statement.exists([n, n]).unwrap());
        }
        assert_eq!(statement.get_status(rusqlite::StatementStatus::RePrepare), 0);
    }
}

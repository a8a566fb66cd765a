//! The desk's file: SQLite, one writer, any number of readers.
//!
//! The frame and each capability create their tables by migrations, and reach them through [`Connection`]. WAL mode with `synchronous=FULL`:
//! answered changes are durable.
//!
//! Must not know: the tables of capabilities.

pub mod audit;
pub(crate) mod backfill;
mod connection;
mod facts;
pub mod lists;
mod local;
mod migrations;
mod row;
pub mod search;
#[cfg(test)]
mod tests;
mod value;

use std::path::{Path, PathBuf};

use rusqlite::OpenFlags;
use rusqlite::config::DbConfig;
use stockmesh_service::{DataFolder, DataFolderError};
use stockmesh_types::Reject;

use crate::{Capabilities, standby};

pub use crate::{columns, from_row, params};
pub use backfill::{BackfillProgress, backfills};
pub use connection::{Columns, Connection, Params, Transaction};
pub use facts::{ALL, Arrived, add_feed, cursor, cursors, facts_after, last_fact_ms, open_feeds, take_entries, trust};
pub use local::{LocalError, backup, rebuild, restore};
pub use row::{FromRow, Row, Scalar};
pub use value::{FromValue, ToValue, Value, containing, decode, to_json};

/// Name of the file in the data folder.
pub const FILE_NAME: &str = "desk.sqlite";
/// `PRAGMA application_id`: "SMDK", Stockmesh desk.
const APPLICATION_ID: i64 = 0x534d_444b;
/// `PRAGMA user_version`: format of the file as it is created. Later changes are migrations.
const FORMAT: i64 = 1;
/// Compiled statements of each connection; beyond these, the least recently used one is dropped.
const CACHED_STATEMENTS: usize = 512;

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
    /// An applied migration has other SQL in this program.
    #[error(
        "migration {number} of {owner} differs from the one applied to {path}. Start the build that applied it; \
         a change needs a new migration"
    )]
    MigrationChanged {
        /// File.
        path: PathBuf,
        /// Name of a capability, or `frame`.
        owner: String,
        /// From 1.
        number: u32,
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
    /// Opens or creates the file in `dir`, and applies new migrations.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(dir: &Path, desk_id: &str, capabilities: Capabilities) -> Result<Self, StoreError> {
        let store = Self::open_any(dir, Some(desk_id), capabilities)?;
        let known: String = store.connection.one("SELECT desk_id FROM meta", params![])?;
        if known != desk_id {
            let what = format!("it is of desk {known}, and this is {desk_id}");
            return Err(StoreError::Format { path: dir.join(FILE_NAME), what });
        }
        Ok(store)
    }

    /// Opens the file in `dir`, whichever desk it belongs to. A missing file is created for `desk_id`.
    fn open_any(dir: &Path, desk_id: Option<&str>, capabilities: Capabilities) -> Result<Self, StoreError> {
        let lock = lock(dir)?;
        let path = dir.join(FILE_NAME);
        let connection = rusqlite::Connection::open(&path)?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        connection.pragma_update(None, "synchronous", "FULL")?;
        // Erased text is overwritten.
        connection.pragma_update(None, "secure_delete", "ON")?;
        connection.pragma_update(None, "journal_size_limit", 0)?; // in the file -wal as well
        connection.pragma_update(None, "cache_size", -65_536)?; // 64 MiB
        let connection = with_statement_cache(connection)?;
        let tables: i64 = connection.one("SELECT count(*) FROM sqlite_schema", params![])?;
        if let Some(desk_id) = desk_id.filter(|_| tables == 0) {
            begin(&connection, desk_id)?;
        }
        check(&connection, &path)?;
        migrate(&connection, &path, capabilities)?;
        Ok(Self { connection, _lock: lock })
    }

    /// For the writer.
    #[must_use]
    pub fn connection(&self) -> &Connection {
        &self.connection
    }
}

fn begin(connection: &Connection, desk_id: &str) -> Result<(), StoreError> {
    let transaction = connection.transaction()?;
    transaction.execute_batch(migrations::MIGRATIONS[0])?;
    transaction.execute("INSERT INTO meta (id, desk_id) VALUES (1, ?1)", params![desk_id])?;
    transaction.0.pragma_update(None, "application_id", APPLICATION_ID)?;
    transaction.0.pragma_update(None, "user_version", FORMAT)?;
    transaction.commit()
}

fn check(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    let application: i64 = connection.0.pragma_query_value(None, "application_id", |row| row.get(0))?;
    let format: i64 = connection.0.pragma_query_value(None, "user_version", |row| row.get(0))?;
    if (application, format) == (APPLICATION_ID, FORMAT) {
        return Ok(());
    }
    let what = format!("application id {application}, format {format}; format {FORMAT} is expected");
    Err(StoreError::Format { path: path.to_owned(), what })
}

/// Applies all new migrations atomically.
fn migrate(connection: &Connection, path: &Path, capabilities: Capabilities) -> Result<(), StoreError> {
    let transaction = connection.transaction()?;
    migrations::migrate_frame(&transaction, path)?;
    migrations::migrate(&transaction, path, standby::OWNER, standby::MIGRATIONS)?;
    for capability in capabilities {
        let is_new = migrations::migrate(&transaction, path, capability.name(), capability.migrations())?;
        if is_new && !capability.needs_history() && !capability.fills_itself() {
            // One that is new to this file gets the facts that others kept.
            local::replay(&transaction, &[*capability])?;
        }
    }
    backfill::register(&transaction, capabilities)?;
    transaction.commit()
}

/// Opens a file for reading. `path` is the data folder or the file itself.
///
/// # Errors
/// See [`StoreError`]; also when there is none.
pub fn open_reader(path: &Path) -> Result<Connection, StoreError> {
    let path = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = with_statement_cache(rusqlite::Connection::open_with_flags(&path, flags)?)?;
    connection.0.busy_timeout(std::time::Duration::from_secs(5))?;
    check(&connection, &path)?;
    Ok(connection)
}

/// Caches compiled statements. Without stable query plans, SQLite recompiles a statement whenever a value of its `LIMIT` or its ranges is bound.
pub(crate) fn with_statement_cache(connection: rusqlite::Connection) -> Result<Connection, StoreError> {
    connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    Ok(Connection(connection))
}

/// The error for a table of ours that holds an impossible value.
#[must_use]
pub fn damaged(what: &str) -> StoreError {
    StoreError::Damaged(what.to_owned())
}

//! Connections to the books' file: the writer's connection with its cached state, and read connections.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};
use stockmesh_finance_core::books::BalanceKey;
use stockmesh_service::DataFolder;
use stockmesh_types::FeedId;

use super::read::Reader;
use super::values::{ArchiveEnd, FORMAT, StoreError};

/// Name of the file in the data folder.
pub const FILE_NAME: &str = "books.sqlite";

/// `PRAGMA application_id`: "SMFB", Stockmesh finance books.
pub(super) const APPLICATION_ID: i64 = 0x534d_4642;

/// The writer's connection.
pub struct Store {
    /// Folder of the books.
    pub(super) dir: PathBuf,
    pub(super) connection: Connection,
    /// Row ids of accounts: as many as the trial balance has lines.
    pub(super) accounts: BTreeMap<BalanceKey, i64>,
    /// Row ids of feeds: one for each epoch of each node, and each incarnation of the coordinator.
    pub(super) feeds: BTreeMap<FeedId, i64>,
    /// Where the archive ends.
    pub(super) archive_end: ArchiveEnd,
    /// The `-wal` file held batches when the books were opened.
    pub(super) has_wal: bool,
    /// Evidence of missing entries.
    pub(super) doubt: Option<String>,
    /// The `books.place` file, which records the books' position once they are in use.
    pub(super) place: Option<File>,
    /// Held while the process lives.
    pub(super) _lock: DataFolder,
}

/// Opens the books of a folder, or a file of books, for reading.
///
/// # Errors
/// See [`StoreError`]; also when there are none.
pub fn open_reader(path: &Path) -> Result<Reader, StoreError> {
    let path = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = prepared(Connection::open_with_flags(&path, flags)?)?;
    connection.busy_timeout(std::time::Duration::from_secs(5))?;
    let (application_id, format) = format_of(&connection)?;
    if (application_id, format) != (APPLICATION_ID, FORMAT) {
        // Reading changes nothing: a file of an earlier format is brought to this one when the service opens it.
        return Err(StoreError::Format { path, application_id, format });
    }
    Ok(Reader::new(connection))
}

/// Makes SQLite keep the plans of prepared statements. By default it would plan again for each execution's values.
pub(super) fn prepared(connection: Connection) -> Result<Connection, StoreError> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    Ok(connection)
}

pub(super) fn format_of(connection: &Connection) -> Result<(i64, i64), StoreError> {
    let application_id = connection.pragma_query_value(None, "application_id", |row| row.get(0))?;
    let format = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    Ok((application_id, format))
}

//! Files beside a node's store, for data that the desk also has. An unreadable SQLite file is recreated.
//!
//! Must not know: the content of the files.

use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use prost::Message;
use rusqlite::{Connection, Params};
use stockmesh_service::restore_log::RestoreLog;
use stockmesh_types::{Reason, Reject};

use crate::backup::changes::RowLog;

/// Why work on a file failed: SQLite, the disk, or a damaged value.
pub type Cause = Box<dyn std::error::Error + Send + Sync>;

/// A fault of a side file.
#[derive(Debug, thiserror::Error)]
#[error("the file of {contents}: {cause}")]
pub struct FileError {
    contents: &'static str,
    cause: Cause,
}

/// A request whose file fails is sent again.
impl From<FileError> for Reject {
    fn from(error: FileError) -> Self {
        Self::new(Reason::ShuttingDown, error.to_string())
    }
}

/// Format and purpose of a database.
pub struct Kind {
    /// Statements that make its tables.
    pub tables: &'static str,
    /// `PRAGMA user_version`. A file with a different version is replaced.
    pub format: i64,
    /// Contents, for the log: `names and addresses`.
    pub contents: &'static str,
    /// Each change is synced before it is acknowledged, because the sender then deletes its own copy.
    pub durable: bool,
}

fn prepared(connection: Connection, kind: &Kind) -> rusqlite::Result<Connection> {
    connection.pragma_update(None, "secure_delete", "ON")?;
    connection.set_prepared_statement_cache_capacity(32);
    let format: i64 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    if format == 0 {
        let Kind { tables, format, .. } = kind;
        connection.execute_batch(&format!("BEGIN; {tables} PRAGMA user_version = {format}; COMMIT;"))?;
    } else if format != kind.format {
        return Err(rusqlite::Error::InvalidQuery);
    }
    let found: String = connection.pragma_query_value(None, "quick_check", |row| row.get(0))?;
    if found == "ok" { Ok(connection) } else { Err(rusqlite::Error::InvalidQuery) }
}

/// Opens or creates a database.
///
/// # Errors
/// SQLite or the disk failed.
pub fn opened(path: &Path, kind: &Kind) -> Result<Connection, Cause> {
    // For the node's own user alone. SQLite gives the files beside it the same rights.
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
    file.set_permissions(Permissions::from_mode(0o600))?;
    drop(file);
    let connection = Connection::open(path)?;
    connection.pragma_update(None, "journal_mode", "WAL")?;
    connection.pragma_update(None, "synchronous", if kind.durable { "FULL" } else { "NORMAL" })?;
    Ok(prepared(connection, kind)?)
}

fn opened_or_recreated(path: &Path, kind: &Kind) -> Result<Connection, Cause> {
    opened(path, kind).or_else(|error| {
        let contents = kind.contents;
        tracing::warn!(path = %path.display(), %error, contents, "a file can't be read: it is begun anew, and filled by the desk");
        remove(path)?;
        opened(path, kind)
    })
}

pub(crate) fn in_memory(kind: &Kind) -> rusqlite::Result<Connection> {
    prepared(Connection::open_in_memory()?, kind)
}

#[derive(Debug)]
struct Shared {
    contents: &'static str,
    connection: Mutex<Connection>,
    log: OnceLock<RowLog>,
}

/// An open database. Clones share its connection.
#[derive(Clone, Debug)]
pub(crate) struct SideFile(Arc<Shared>);

impl SideFile {
    pub fn new(connection: Connection, kind: &Kind) -> Self {
        Self(Arc::new(Shared { contents: kind.contents, connection: Mutex::new(connection), log: OnceLock::new() }))
    }

    /// Opens or creates a database. `load` adds the tables that are newer than the format, and reads what its caller keeps in memory.
    pub fn open<T>(
        path: &Path,
        kind: &Kind,
        load: impl FnOnce(&mut Connection) -> Result<T, Cause>,
    ) -> Result<(Self, T), FileError> {
        let failed = |cause: Cause| FileError { contents: kind.contents, cause };
        let mut connection = opened_or_recreated(path, kind).map_err(failed)?;
        let loaded = load(&mut connection).map_err(failed)?;
        Ok((Self::new(connection, kind), loaded))
    }

    pub fn lock(&self) -> MutexGuard<'_, Connection> {
        // Every change is a transaction: a panic left none half done.
        self.0.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// From now on, [`Self::run`] and [`Self::with`] append the changed rows of these tables to the restore log.
    pub fn log_to(&self, log: &RestoreLog, tables: &[&str]) -> rusqlite::Result<()> {
        let rows = RowLog::begin(&self.lock(), tables, log)?;
        self.0.log.get_or_init(|| rows);
        Ok(())
    }

    /// Runs `work` on this thread.
    pub fn run<T>(&self, work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>) -> rusqlite::Result<T> {
        let mut connection = self.lock();
        let done = work(&mut connection);
        self.0.log.get().map_or(Ok(()), |log| log.append(&connection)).and(done)
    }

    /// Runs `work` on a blocking thread.
    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, FileError> {
        let file = self.clone();
        self.unblock(move || Ok(file.run(work)?)).await
    }

    /// As [`Self::with`], for work that takes the lock itself.
    pub async fn unblock<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Cause> + Send + 'static,
    ) -> Result<T, FileError> {
        let done = tokio::task::spawn_blocking(work).await.unwrap_or_else(|_| Err("the process is going down".into()));
        done.map_err(|cause| FileError { contents: self.0.contents, cause })
    }
}

/// The messages that a query selects, without those that this release can't read.
pub(crate) fn messages<M: Message + Default>(
    connection: &Connection,
    sql: &str,
    values: impl Params,
) -> rusqlite::Result<Vec<M>> {
    let mut statement = connection.prepare_cached(sql)?;
    let rows: Vec<Vec<u8>> = statement.query_map(values, |row| row.get(0))?.collect::<rusqlite::Result<_>>()?;
    Ok(rows.iter().filter_map(|details| M::decode(details.as_slice()).ok()).collect())
}

/// Replaces a plain file, atomically and durably.
pub(crate) async fn replace(path: &Path, bytes: Vec<u8>) -> io::Result<()> {
    let path = path.to_owned();
    let write = move || -> io::Result<()> {
        let draft = path.with_extension("settings-new");
        let mut file = File::create(&draft)?;
        file.write_all(&bytes)?;
        file.sync_all()?;
        std::fs::rename(&draft, &path)?;
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    };
    tokio::task::spawn_blocking(write).await.map_err(io::Error::other)?
}

/// Truncates the write-ahead log, which still contains deleted data.
///
/// # Errors
/// SQLite's.
pub fn scrub(connection: &Connection) -> rusqlite::Result<()> {
    connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))
}

/// Copies a file, which may be in use, to a new one. The statements of `leave_out` run on the copy.
///
/// # Errors
/// SQLite's. The copy must then be removed.
pub fn copy(from: &Path, to: &Path, leave_out: &str) -> rusqlite::Result<()> {
    let source = Connection::open_with_flags(from, rusqlite::OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    source.execute("VACUUM INTO ?1", [to.display().to_string()])?;
    let copy = Connection::open(to)?;
    copy.pragma_update(None, "secure_delete", "ON")?;
    copy.execute_batch(leave_out)
}

/// Removes a database and SQLite's auxiliary files.
///
/// # Errors
/// The disk's.
pub fn remove(path: &Path) -> io::Result<()> {
    for ending in ["", "-wal", "-shm"] {
        let mut name = path.as_os_str().to_owned();
        name.push(ending);
        match std::fs::remove_file(&name) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_fault_names_its_file_and_has_the_request_sent_again() {
        let kind = Kind { tables: "", format: 1, contents: "prices", durable: false };
        let file = SideFile::new(in_memory(&kind).unwrap(), &kind);
        let reject =
            Reject::from(file.with(|connection| connection.execute("DELETE FROM price", [])).await.unwrap_err());
        assert_eq!(reject.reason, Reason::ShuttingDown);
        assert!(reject.message.starts_with("the file of prices: no such table"), "{reject}");
    }
}

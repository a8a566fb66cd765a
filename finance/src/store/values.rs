//! Error types and plain data types of the books' SQLite file.

use std::path::{Path, PathBuf};

use rusqlite::OptionalExtension;
use stockmesh_types::ChainHash;

/// `PRAGMA user_version`: the file's format. 2 added tax rates of postings, parts of entries, and channels of issues. 3 added the raw feeds, signed
/// heads, and goods held, set aside and in transit. 4 added office documents and balances by period. 5 added the tax ledger and open items. Format 1
/// was never released, so such a file is refused rather than migrated.
pub(super) const FORMAT: i64 = 5;

/// A fault that prevents keeping the books.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// SQLite, or the disk under it.
    #[error("the books' file failed: {0}")]
    Sqlite(#[from] rusqlite::Error),
    /// The folder.
    #[error("{path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// Another process is using these books.
    #[error("{0} is in use by another process: one finance service keeps one set of books")]
    InUse(PathBuf),
    /// Another program's file, or another version's.
    #[error(
        "{path} is not a file of books that this version keeps (application id {application_id}, format {format}; \
         format {FORMAT} is expected)"
    )]
    Format {
        /// The file.
        path: PathBuf,
        /// As found.
        application_id: i64,
        /// As found.
        format: i64,
    },
    /// The file contradicts itself.
    #[error("the books are damaged: {0}. Keep the file as it is, and restore a backup; the feeds fill in the rest")]
    Damaged(String),
    /// The file is valid, but older than the books had been.
    #[error(
        "the books are not all that there was: {0}. Nothing is posted to them, so that no number is given twice: bring them back \
         with `stockmesh-finance restore`"
    )]
    Behind(String),
}

impl From<serde_json::Error> for StoreError {
    fn from(error: serde_json::Error) -> Self {
        Self::Damaged(format!("a record can't be read: {error}"))
    }
}

/// An I/O error of a path.
pub(super) fn io(path: &Path) -> impl FnOnce(std::io::Error) -> StoreError + use<> {
    let path = path.to_owned();
    move |error| StoreError::Io { path, error }
}

/// Converts to SQLite's signed integer. The numbers here are counts, which never reach the top bit.
pub(super) fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

pub(super) fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

pub(super) fn hash(bytes: &[u8]) -> Result<ChainHash, StoreError> {
    ChainHash::from_bytes(bytes).ok_or_else(|| StoreError::Damaged("a hash does not have 32 bytes".to_owned()))
}

/// One row, or none.
pub(super) fn optional<T>(row: rusqlite::Result<T>) -> Result<Option<T>, StoreError> {
    Ok(row.optional()?)
}

/// Where the archive ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchiveEnd {
    /// Last row; 0: none.
    pub row: u64,
    /// Chain hash that the row ends with.
    pub hash: ChainHash,
}

impl ArchiveEnd {
    /// The end of an empty archive.
    pub const START: Self = Self { row: 0, hash: ChainHash::START };
}

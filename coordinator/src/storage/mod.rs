//! A replica's files, except its feeds.
//!
//! ```text
//!   <data_dir>/identity.json            owner of the disk: group, incarnation, replica
//!   <data_dir>/diverged.txt             reason why the folder must not be opened again
//!   <data_dir>/scrub-due                time of the next scrub, in ms since 1970               `crate::driver`
//!   <data_dir>/log/                     raft-engine: entries, term, vote, commit, members      [`log`]
//!   <data_dir>/snapshots/<index>-<term>/    the state at an index, in checksummed files        [`snapshots`]
//!   <data_dir>/outbox/<destination>/    the coordinator's own feeds                            `crate::outbox`
//!   <data_dir>/snapshots/pieces/        parts of snapshots, and records evicted to disk        [`pieces`]
//! ```
//!
//! A restart loads the newest valid snapshot and replays the log after it. The state is stored nowhere else.
//! Must not know: the meaning of commands and state.

pub mod backup;
pub mod backup_pieces;
pub(crate) mod cache;
pub(crate) mod gradual;
pub mod identity;
pub mod log;
pub mod manifest;
pub mod partial;
pub mod pieces;
pub mod snapshots;
pub(crate) mod steps;
mod sums;

use std::fs::File;
use std::path::{Path, PathBuf};

/// I/O failed, or the data on disk is invalid. The process stops; nothing is skipped or repaired by guessing.
#[derive(Debug, thiserror::Error)]
pub enum StorageFault {
    /// An operating system call failed.
    #[error("{what} {path}: {source}")]
    Io {
        /// The operation that was tried.
        what: &'static str,
        /// On which file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// The log refused.
    #[error("log: {0}")]
    Engine(#[from] raft_engine::Error),
    /// Raft refused the content of the log.
    #[error("raft: {0}")]
    Raft(#[from] raft::Error),
    /// Something on disk does not decode, or contradicts itself.
    #[error("{0}")]
    Corrupt(String),
    /// The disk belongs to another replica.
    #[error("{0}")]
    WrongIdentity(String),
    /// The state on this disk diverged from the state that other replicas derived from the log.
    #[error("{0}")]
    Diverged(String),
}

impl StorageFault {
    /// Wraps an I/O error with the operation that was tried.
    pub fn io(what: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> Self {
        move |source| Self::Io { what, path: path.to_owned(), source }
    }
}

/// Syncs a folder. A file's creation or renaming is durable only after this.
///
/// # Errors
/// I/O.
pub fn sync_folder(folder: &Path) -> Result<(), StorageFault> {
    File::open(folder).and_then(|file| file.sync_all()).map_err(StorageFault::io("could not sync folder", folder))
}

/// Makes a folder with its parents.
///
/// # Errors
/// I/O.
pub fn make_folder(folder: &Path) -> Result<(), StorageFault> {
    std::fs::create_dir_all(folder).map_err(StorageFault::io("could not make folder", folder))
}

//! Backups of a node's store. A backup is one file with a point-in-time image of the store, taken while the node keeps serving.
//!
//! ```text
//!   scan of all keys, piece by piece ──┐
//!                                      ├──> file: pieces in order, the later value of a key wins ──> restore
//!   groups written meanwhile (a tap) ──┘
//! ```
//!
//! A backup scans all keys while the writer keeps running, so the scan sees keys from different moments. Each group (batch) of writes made meanwhile
//! is also appended to the file. Taking the last value of each key therefore gives the store as it was after the last group. The file ends once that
//! group is durable.
//!
//! A restore then applies the restore log ([`changes`]). The store may still lack later work, so it opens RECOVERING.
//!
//! Must not know: the meaning of keys.

pub mod changes;
pub mod compact;
pub mod file;
pub mod folder;
pub mod restore;
pub mod rewrite;
pub mod take;

use crate::store::StoreError;

/// Why a backup, a restore or a compaction did not happen.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Storage failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The file is not a backup, or is incomplete.
    #[error("{0}")]
    File(String),
    /// The request is not possible in the present state.
    #[error("{0}")]
    Refused(String),
    /// The receiver is too slow: the node does not wait.
    #[error(
        "the backup is received too slowly: {0} bytes of newer writes wait. Write it to a faster disk, or when less is done"
    )]
    TooSlow(usize),
    /// The receiver is gone, or the node is shutting down.
    #[error("the backup was broken off")]
    BrokenOff,
}

//! Durable storage behind one trait, so that tests can run on a store that loses unsynced writes.
//!
//! The store is one flat key space (see [`stockmesh_node_core::keys`]). A batch is atomic, and durable only after [`Store::sync`]. Errors are sticky
//! and end the process: a store that failed once is never used again.
//!
//! Must not know: the meaning of keys.

pub mod durable;
pub mod marker;
pub mod segments;
pub mod sled_store;
pub mod space;

use std::collections::BTreeMap;
use std::path::PathBuf;

pub use marker::{Mark, MarkerFile};
pub use sled_store::SledStore;

/// Writes that become visible together: a value, or `None` to remove the key. A later write of a key replaces an earlier one.
pub type Batch = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// Longest value. The limit keeps the store's pages short enough to be synced (see [`segments`]).
pub const MAX_VALUE_BYTES: usize = 100 * 1024;

/// A fault of storage: the process stops.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The engine failed.
    #[error("the store failed: {0}")]
    Engine(#[from] sled::Error),
    /// A file failed.
    #[error("{path}: {error}")]
    File {
        /// File.
        path: PathBuf,
        /// System error.
        error: std::io::Error,
    },
    /// A value can't be read.
    #[error("the store is damaged: {0}. Restore it from a backup")]
    Damaged(String),
    /// A value is too long for the store.
    #[error("a value of {bytes} bytes is longer than {MAX_VALUE_BYTES}")]
    ValueTooLong {
        /// Length.
        bytes: usize,
    },
}

impl StoreError {
    pub(crate) fn file(path: impl Into<PathBuf>) -> impl FnOnce(std::io::Error) -> Self {
        let path = path.into();
        move |error| Self::File { path, error }
    }
}

/// A key-value store. One thread writes; syncs and reads may run concurrently.
pub trait Store: Send + Sync + 'static {
    /// The value of a key.
    ///
    /// # Errors
    /// [`StoreError`].
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;

    /// Visits keys in `from..to`, in order, until `visit` returns false.
    ///
    /// # Errors
    /// [`StoreError`].
    fn scan(&self, from: &[u8], to: &[u8], visit: &mut dyn FnMut(&[u8], &[u8]) -> bool) -> Result<(), StoreError>;

    /// Writes atomically. The batch is visible at once, and durable after the next [`Self::sync`].
    ///
    /// # Errors
    /// [`StoreError`].
    fn write(&self, batch: &Batch) -> Result<(), StoreError>;

    /// Makes every earlier write durable. A concurrent write becomes durable either entirely or not at all.
    ///
    /// # Errors
    /// [`StoreError`].
    fn sync(&self) -> Result<(), StoreError>;
}

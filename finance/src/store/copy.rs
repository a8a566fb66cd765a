//! A point-in-time copy of the books, taken while writes continue.

use std::path::Path;

use rusqlite::Connection;

use super::Reader;
use super::standing::{FileState, set_state};
use super::values::StoreError;

impl Reader {
    /// Writes a self-contained, point-in-time copy of the books to a new file, marked as a backup. The copy is durable only after the caller syncs
    /// it.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn copy_to(&self, path: &Path) -> Result<(), StoreError> {
        // It reads every page: damage shows here, and not when the backup is needed.
        self.connection().execute("VACUUM INTO ?1", [path.to_string_lossy()])?;
        let copy = Connection::open(path)?;
        copy.execute_batch(super::standing::TABLE)?;
        set_state(&copy, FileState::Backup)
    }

    /// The state that the file records; `None` if an earlier build wrote the file.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn file_state(&self) -> Result<Option<FileState>, StoreError> {
        super::standing::state_of(self.connection())
    }
}

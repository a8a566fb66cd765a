//! Durability status of the books: the arrivals log on a second disk, and the last backup.

use std::path::PathBuf;

use crate::arrivals::Standing;
use crate::backup::Marks;
use crate::writer::WriterHandle;

/// Reports the books' durability status. Cheap to clone.
#[derive(Clone)]
pub struct Safety {
    writer: WriterHandle,
    data_dir: PathBuf,
}

impl Safety {
    /// Reports on the books in a folder.
    #[must_use]
    pub fn new(writer: WriterHandle, data_dir: PathBuf) -> Self {
        Self { writer, data_dir }
    }

    /// Status of the second place; `None` if there is none.
    pub(super) fn second_place(&self) -> Option<Standing> {
        self.writer.second_place()
    }

    /// When the last backup was confirmed, milliseconds since 1970-01-01T00:00:00Z; 0: none was.
    pub(super) fn last_backup_ms(&self) -> i64 {
        Marks::read(&self.data_dir).last.map_or(0, |mark| mark.time_ms)
    }
}

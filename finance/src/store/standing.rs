//! Checks that the books' file is complete. A copy of `books.sqlite` without its `-wal` file is consistent, but lacks the last batches. Two marks
//! reveal such a copy. First, the file itself records that it is in use. Second, `books.place`, a file beside it, records the position that the books
//! had reached.
//!
//! Must not know: the contents of the books.

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rusqlite::{Connection, OptionalExtension};
use stockmesh_types::ChainHash;

use super::archive;
use super::file::{FILE_NAME, Store, open_reader};
use super::values::ArchiveEnd;
use super::values::{StoreError, io};

/// Name of the file that records the position that the books had reached.
pub const PLACE_NAME: &str = "books.place";

/// The table is also created in files of earlier builds. Those files record no state, and are assumed complete.
pub(super) const TABLE: &str = "CREATE TABLE IF NOT EXISTS file_state ( \
    id INTEGER PRIMARY KEY CHECK (id = 1), \
    state TEXT NOT NULL) STRICT;"; // in-use, closed, backup

/// State that a file of books records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileState {
    /// A service is using the file, or was killed. The last batches are in the `-wal` file.
    InUse,
    /// The file was closed cleanly, and is self-contained.
    Closed,
    /// The file is a self-contained backup.
    Backup,
}

impl FileState {
    fn word(self) -> &'static str {
        match self {
            Self::InUse => "in-use",
            Self::Closed => "closed",
            Self::Backup => "backup",
        }
    }
}

/// The state of a file; `None` if an earlier build wrote it.
pub(super) fn state_of(connection: &Connection) -> Result<Option<FileState>, StoreError> {
    let tables = "SELECT count(*) FROM sqlite_schema WHERE name = 'file_state'";
    if connection.query_row(tables, [], |row| row.get::<_, i64>(0))? == 0 {
        return Ok(None);
    }
    let word = connection.query_row("SELECT state FROM file_state", [], |row| row.get::<_, String>(0)).optional()?;
    let all = [FileState::InUse, FileState::Closed, FileState::Backup];
    Ok(all.into_iter().find(|state| word.as_deref() == Some(state.word())))
}

pub(super) fn set_state(connection: &Connection, state: FileState) -> Result<(), StoreError> {
    connection.execute("INSERT OR REPLACE INTO file_state (id, state) VALUES (1, ?1)", [state.word()])?;
    Ok(())
}

/// Whether the `-wal` file holds batches. SQLite leaves an empty `-wal` file after read-only access.
pub(super) fn has_wal(books: &Path) -> bool {
    let mut wal = books.as_os_str().to_owned();
    wal.push("-wal");
    std::fs::metadata(wal).is_ok_and(|found| found.len() > 0)
}

/// Evidence of missing entries, from a file of books and its `books.place`. `None`: the books look complete.
pub(super) fn doubt(
    place: Option<ArchiveEnd>,
    end: ArchiveEnd,
    state: Option<FileState>,
    has_wal: bool,
) -> Option<String> {
    match place {
        Some(place) if place.row > end.row => Some(format!(
            "they had come to row {} of their archive, and this file ends at row {}: it is an old copy, or one without its \
             file {FILE_NAME}-wal",
            place.row, end.row
        )),
        Some(place) if place.row == end.row && place.hash != end.hash => {
            Some(format!("row {} of their archive was another one: this file has another history", end.row))
        }
        Some(_) => None,
        None if state == Some(FileState::InUse) && !has_wal => Some(format!(
            "this file was copied while they were in use, without the file {FILE_NAME}-wal: the last batches may be missing"
        )),
        None => None,
    }
}

fn place_text(end: ArchiveEnd) -> String {
    format!("{:020} {}\n", end.row, end.hash)
}

/// The position that a folder's books had reached; `None` if it is not recorded.
pub(super) fn read_place(dir: &Path) -> Result<Option<ArchiveEnd>, StoreError> {
    let path = dir.join(PLACE_NAME);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io(&path)(error)),
    };
    // It is written in place, without a sync: what a power cut left of it says nothing.
    let read = text.trim_end().split_once(' ').and_then(|(row, hash)| {
        let hash = hex::decode(hash).ok().and_then(|bytes| ChainHash::from_bytes(&bytes))?;
        Some(ArchiveEnd { row: row.parse().ok()?, hash })
    });
    Ok(read)
}

impl Store {
    /// Marks the file as in use until the store is dropped.
    ///
    /// # Errors
    /// [`StoreError::Behind`] if there is evidence of missing entries. Nothing is changed then.
    pub fn take_into_use(&mut self) -> Result<(), StoreError> {
        if let Some(doubt) = self.doubt.take() {
            return Err(StoreError::Behind(doubt));
        }
        set_state(&self.connection, FileState::InUse)?;
        // A copy of this file alone says it too. Where a reader is in the way, a later checkpoint does it.
        self.connection.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(()))?;
        let path = self.dir.join(PLACE_NAME);
        let place = File::options().write(true).create(true).truncate(false).open(&path).map_err(io(&path))?;
        self.place = Some(place);
        self.note_place()
    }

    /// Reassesses whether the books are complete, after entries were replayed.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn judge_again(&mut self, is_proven: bool) -> Result<(), StoreError> {
        let place = read_place(&self.dir)?;
        // That the last batches may be missing is settled by who knows them.
        let state = if is_proven { None } else { state_of(&self.connection)? };
        self.doubt = doubt(place, self.archive_end, state, self.has_wal);
        Ok(())
    }

    /// Records the books' position, once that position is durable.
    pub(super) fn note_place(&self) -> Result<(), StoreError> {
        let Some(place) = &self.place else { return Ok(()) };
        place.write_all_at(place_text(self.archive_end).as_bytes(), 0).map_err(io(&self.dir.join(PLACE_NAME)))
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // After a fault the file stays in use: the next start goes on from what is durable.
        if self.place.is_some() && self.connection.is_autocommit() {
            let closed = set_state(&self.connection, FileState::Closed)
                .and_then(|()| Ok(self.connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))?));
            if let Err(error) = closed {
                tracing::warn!(%error, "the books can't be closed in order: keep their file -wal with them");
            }
        }
    }
}

/// Evidence of missing entries in a folder or file of books; `None` if the books look complete.
///
/// # Errors
/// See [`StoreError`].
pub fn doubt_of(path: &Path) -> Result<Option<String>, StoreError> {
    let file = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
    let has_wal = has_wal(&file);
    let own = file.file_name().is_some_and(|name| name == FILE_NAME);
    // Read before the books: a running service moves on.
    let place = match file.parent().filter(|_| own) {
        Some(dir) => read_place(dir)?,
        None => None,
    };
    let reader = open_reader(&file)?;
    Ok(doubt(place, archive::end_of(reader.connection())?, state_of(reader.connection())?, has_wal))
}

//! Lists and reads submitted (office) documents, and the office's own feed.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use rusqlite::{Row, params};
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_types::FeedId;

use super::file::{FILE_NAME, Store, open_reader};
use super::read::{Page, Reader, limit};
use super::values::{StoreError, optional, signed, unsigned};

/// A record with its list position, for paging.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OfficeRow {
    /// Position in lists of its kind.
    pub seq: u64,
    /// Id.
    pub id: String,
    /// Record.
    pub record: OfficeRecord,
}

impl Store {
    /// Folder of the books.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The file.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        self.dir.join(FILE_NAME)
    }

    /// A reader of the same file. It sees everything already written.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn reader(&self) -> Result<Reader, StoreError> {
        open_reader(&self.path())
    }

    /// Body of a feed's last archived entry.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn last_body(&self, feed: &FeedId) -> Result<Option<Bytes>, StoreError> {
        let reader = self.reader()?;
        let Some(archived) = reader.archived_feed(feed)?.filter(|archived| archived.first_seq() > 0) else {
            return Ok(None);
        };
        let entries = reader.archived_entries(&archived, archived.head.seq - 1, 1, usize::MAX)?;
        Ok(entries.into_iter().next().map(|entry| entry.body))
    }
}

impl Reader {
    /// Record of a document.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn office(&self, id: &str) -> Result<Option<OfficeRecord>, StoreError> {
        let mut statement = self.connection().prepare_cached("SELECT state FROM office WHERE id = ?1")?;
        let state = optional(statement.query_row([id], |row| row.get::<_, String>(0)))?;
        Ok(state.map(|state| serde_json::from_str(&state)).transpose()?)
    }

    /// Records of a kind after a position (seq and id), in list order; all, or only the open records.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn office_list(
        &self,
        kind: &str,
        after: &(u64, String),
        size: usize,
        only_open: bool,
    ) -> Result<Page<OfficeRow>, StoreError> {
        let open = if only_open { "AND open = 1" } else { "" };
        let mut statement = self.connection().prepare_cached(&format!(
            "SELECT seq, id, state FROM office WHERE kind = ?1 AND (seq, id) > (?2, ?3) {open} ORDER BY seq, id LIMIT ?4"
        ))?;
        let mut rows = statement.query(params![kind, signed(after.0), after.1, limit(size)])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            found.push(office_row(row)?);
        }
        Ok(Page::of(found, size))
    }

    /// Every record after `after`, by id; for comparing books.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn office_all(&self, after: &str, size: usize) -> Result<Page<OfficeRow>, StoreError> {
        let mut statement =
            self.connection().prepare_cached("SELECT seq, id, state FROM office WHERE id > ?1 ORDER BY id LIMIT ?2")?;
        let mut rows = statement.query(params![after, limit(size)])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            found.push(office_row(row)?);
        }
        Ok(Page::of(found, size))
    }
}

fn office_row(row: &Row<'_>) -> Result<OfficeRow, StoreError> {
    let state: String = row.get(2)?;
    Ok(OfficeRow { seq: unsigned(row.get(0)?), id: row.get(1)?, record: serde_json::from_str(&state)? })
}

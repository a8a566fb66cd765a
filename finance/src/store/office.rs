//! Lists and reads submitted (office) documents, and the office's own feed.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use rusqlite::{Row, params};
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_types::{BusinessDate, FeedId};

use super::file::{FILE_NAME, Store, open_reader};
use super::read::{Page, Reader, limit};
use super::summaries::DocumentFilter;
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

/// The records of a kind that a list examines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Among {
    /// Every record.
    All,
    /// Open records.
    Open,
    /// Invoices, bills, payments or manual journals that match a filter.
    Matching(Box<DocumentFilter>),
    /// Open slices of a purchase order, and of the orders whose id continues it after a colon.
    SlicesOfOrder(String),
    /// Bills of an order.
    BillsOfOrder(String),
    /// Bills of a customer.
    BillsOfCustomer(String),
    /// Bills from the first one that is dated this day or later. Bills of earlier days may be among them.
    BillsSince(BusinessDate),
}

impl Among {
    /// Open records, or all.
    #[must_use]
    pub fn open_if(only_open: bool) -> Self {
        if only_open { Self::Open } else { Self::All }
    }
}

impl From<DocumentFilter> for Among {
    fn from(wanted: DocumentFilter) -> Self {
        Self::Matching(Box::new(wanted))
    }
}

/// A slice's purchase line without its first three parts (`purchase:<entity>:<currency>:`), so that it begins with the purchase order.
pub(super) const SLICE_ORDER: &str =
    "substr(state ->> 'purchase_line', 14 + instr(substr(state ->> 'purchase_line', 10), ':'))";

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

    /// Records of a kind after a position (seq and id), in list order.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn office_list(
        &self,
        kind: &str,
        after: &(u64, String),
        size: usize,
        among: &Among,
    ) -> Result<Page<OfficeRow>, StoreError> {
        let of_slices;
        // The part of the query between its table and its next condition, and the value of `?5`.
        let (narrowed, value) = match among {
            Among::Matching(wanted) => return self.documents(kind, after, size, wanted),
            Among::All | Among::BillsSince(_) => ("WHERE", ""),
            Among::Open => ("WHERE open = 1 AND", ""),
            Among::SlicesOfOrder(order) => {
                of_slices = format!(
                    "INDEXED BY open_slice_of_order WHERE kind = 'slice' AND open = 1 \
                     AND {SLICE_ORDER} > ?5 || ':' AND {SLICE_ORDER} < ?5 || ';' AND"
                );
                (of_slices.as_str(), order.as_str())
            }
            Among::BillsOfOrder(order) => {
                ("INDEXED BY bill_of_order WHERE kind = 'bill' AND state ->> 'order_id' = ?5 AND", order.as_str())
            }
            Among::BillsOfCustomer(customer) => {
                ("INDEXED BY bill_of_customer WHERE kind = 'bill' AND state ->> 'customer' = ?5 AND", customer.as_str())
            }
        };
        let first = match among {
            // A later page begins behind that bill anyway.
            Among::BillsSince(day) if after.0 == 0 => self.first_bill_since(*day)?,
            _ => signed(after.0),
        };
        let mut statement = self.connection().prepare_cached(&format!(
            "SELECT seq, id, state FROM office {narrowed} kind = ?1 AND (seq, id) > (?2, ?3) AND ?5 = ?5 \
             ORDER BY seq, id LIMIT ?4"
        ))?;
        let mut rows = statement.query(params![kind, first, after.1, limit(size), value])?;
        let mut found = Vec::new();
        while let Some(row) = rows.next()? {
            found.push(office_row(row)?);
        }
        Ok(Page::of(found, size))
    }

    /// The least list position of the bills of this day and later; beyond all bills if there is none.
    fn first_bill_since(&self, day: BusinessDate) -> Result<i64, StoreError> {
        let sql = "SELECT min(seq) FROM office INDEXED BY bill_by_day WHERE kind = 'bill' AND state ->> 'date' >= ?1";
        let first: Option<i64> =
            self.connection().prepare_cached(sql)?.query_row([day.to_string()], |row| row.get(0))?;
        Ok(first.unwrap_or(i64::MAX))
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

pub(super) fn office_row(row: &Row<'_>) -> Result<OfficeRow, StoreError> {
    let state: String = row.get(2)?;
    Ok(OfficeRow { seq: unsigned(row.get(0)?), id: row.get(1)?, record: serde_json::from_str(&state)? })
}

//! Look-ups from a journal entry back to the fact that caused it, and to that fact's other entries. Reads only.

use bytes::Bytes;
use rusqlite::params;
use stockmesh_finance_core::Source;
use stockmesh_types::FeedId;

use super::archive::bodies_of;
use super::read::Reader;
use super::values::{StoreError, optional, signed, unsigned};

/// An entry without its postings.
pub(crate) struct EntryHead {
    pub number: u64,
    pub rule: String,
    pub posting_date: String,
    pub entity: String,
    pub currency: String,
    /// Channel of the first posting.
    pub channel: String,
}

/// Consecutive entries of a feed, as one row of the archive holds them.
pub(crate) struct ArchiveRow {
    feed: FeedId,
    first_seq: u64,
    bodies: Vec<Bytes>,
}

impl ArchiveRow {
    pub(crate) fn body(&self, source: &Source) -> Option<Bytes> {
        let at = usize::try_from(source.seq.checked_sub(self.first_seq)?).ok()?;
        self.bodies.get(at).filter(|_| self.feed == source.feed).cloned()
    }
}

impl Reader {
    /// Number of the journal's last entry.
    pub(crate) fn last_entry_number(&self) -> Result<u64, StoreError> {
        Ok(unsigned(self.connection().query_row("SELECT head_number FROM meta", [], |row| row.get(0))?))
    }

    /// Entries that a fact made, by number.
    pub(crate) fn entry_heads(&self, source: &Source) -> Result<Vec<EntryHead>, StoreError> {
        let Source { feed: FeedId { participant, destination, epoch }, seq } = source;
        let mut statement = self.connection().prepare_cached(
            "SELECT number, rule, posting_date, entity, currency, channel FROM entry INDEXED BY posted_once \
             CROSS JOIN posting ON posting.entry = number AND line = 0 WHERE source_seq = ?4 AND feed = \
             (SELECT id FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3) ORDER BY number",
        )?;
        let heads = statement.query_map(params![participant, destination, signed(*epoch), signed(*seq)], |row| {
            Ok(EntryHead {
                number: unsigned(row.get(0)?),
                rule: row.get(1)?,
                posting_date: row.get(2)?,
                entity: row.get(3)?,
                currency: row.get(4)?,
                channel: row.get(5)?,
            })
        })?;
        Ok(heads.collect::<Result<_, _>>()?)
    }

    /// Number of the first entry with the cost or the revenue of one of an order's shipments.
    pub(crate) fn first_shipment_entry(&self, order_id: &str) -> Result<Option<u64>, StoreError> {
        let mut statement = self.connection().prepare_cached(
            "SELECT order_entry.entry FROM order_entry CROSS JOIN entry ON number = order_entry.entry \
             WHERE order_id = ?1 AND (rule LIKE 'shipment.cost/%' OR rule LIKE 'shipment.revenue/%') \
             ORDER BY order_entry.entry LIMIT 1",
        )?;
        Ok(optional(statement.query_row([order_id], |row| row.get(0)))?.map(unsigned))
    }

    /// The row of the archive that holds a fact; `None`: the fact was posted before the archive began.
    pub(crate) fn archive_row_of(&self, source: &Source) -> Result<Option<ArchiveRow>, StoreError> {
        let Source { feed, seq } = source;
        let mut statement = self.connection().prepare_cached(
            "SELECT first_seq, bodies FROM archive WHERE first_seq <= ?4 AND feed = \
             (SELECT id FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3) \
             ORDER BY first_seq DESC LIMIT 1",
        )?;
        let mut rows =
            statement.query(params![feed.participant, feed.destination, signed(feed.epoch), signed(*seq)])?;
        let Some(row) = rows.next()? else { return Ok(None) };
        let bodies = bodies_of(Bytes::from(row.get::<_, Vec<u8>>(1)?))
            .ok_or_else(|| StoreError::Damaged(format!("archived entries of {feed} are cut off")))?;
        Ok(Some(ArchiveRow { feed: feed.clone(), first_seq: unsigned(row.get(0)?), bodies }))
    }
}

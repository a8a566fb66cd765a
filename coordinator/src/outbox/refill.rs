//! Fetches acknowledged feed entries from other replicas. A replica lacks them after it was replaced, or after it caught up from a snapshot, because
//! snapshots omit these entries.
//!
//! The newest entries are fetched first, so that the local entries always form one unbroken run up to the latest. Each fetched piece is verified: its
//! hash chain must end at the known position.

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::{FeedId, LogTime};

use super::batch::Batch;
use super::destination::{READ_BYTES, SEGMENT_BYTES};
use super::segment::Segment;
use super::{Missing, Outbox, OutboxFault, lock};

/// Approximate size limit of a piece. A segment is slightly longer than [`SEGMENT_BYTES`], and is sent whole.
const PIECE_BYTES: u64 = SEGMENT_BYTES * 3 / 2;

/// A part of a feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The entry before the span.
    pub after: u64,
    /// Its last entry.
    pub upto: u64,
}

/// Entries of a feed, in order.
#[derive(Clone, Debug, PartialEq)]
pub struct Piece {
    /// The position before the first entry.
    pub base: Head,
    /// Entries.
    pub entries: Vec<FeedEntry>,
    /// When the entries were acknowledged; `None`: recently.
    pub acknowledged: Option<LogTime>,
}

impl Outbox {
    /// The newest acknowledged entries that this replica lacks and has room for.
    ///
    /// # Errors
    /// I/O.
    pub fn missing(&self, destination: &str) -> Result<Option<Missing>, OutboxFault> {
        let tail = lock(&*self.feed(destination)?).tail();
        let Some(kept) = self.kept(destination)? else { return Ok(None) };
        Ok(kept.missing(tail, self.retention())?)
    }

    /// The last entries of a span, at most one segment, for a replica that lacks them. `None`: they are not kept here, or were acknowledged before
    /// `since`.
    ///
    /// # Errors
    /// I/O.
    pub fn piece(&self, destination: &str, span: Span, since: LogTime) -> Result<Option<Piece>, OutboxFault> {
        let Span { after, upto } = span;
        let begin = |segment: &Segment| segment.begin_of_piece(upto, PIECE_BYTES).max(after);
        let live = lock(&*self.feed(destination)?).segment_with(upto).map(begin);
        let (after, acknowledged) = match live {
            Some(after) => (after, None),
            None => {
                let Some(kept) = self.kept(destination)? else { return Ok(None) };
                let Some((segment, acknowledged)) = kept.segment_with(upto)? else { return Ok(None) };
                (begin(&segment), Some(acknowledged))
            }
        };
        if acknowledged.is_some_and(|acknowledged| acknowledged <= since) {
            return Ok(None);
        }
        let Some(base) = self.position(destination, after)? else { return Ok(None) };
        let (mut entries, mut at) = (Vec::new(), after);
        while at < upto {
            let read = self.read(destination, at, READ_BYTES)?;
            let Some(last) = read.last() else { return Ok(None) };
            at = last.seq;
            entries.extend(read.into_iter().filter(|entry| entry.seq <= upto));
        }
        Ok(Some(Piece { base, entries, acknowledged }))
    }

    /// Stores missing entries fetched from another replica. Returns false, and changes nothing, if the piece does not fit.
    ///
    /// # Errors
    /// I/O.
    pub fn fill(&self, feed: &FeedId, missing: Missing, piece: Piece, now: LogTime) -> Result<bool, OutboxFault> {
        let Piece { base, entries, acknowledged } = piece;
        let Some(kept) = self.kept(&feed.destination)? else { return Ok(false) };
        let (mut head, mut checked) = (base, Batch::default());
        for entry in entries {
            if head.append_encoded(feed, entry.body.clone()) != entry {
                return Ok(false);
            }
            checked.push(head, &entry.body);
        }
        if checked.head() != Some(missing.upto) || base.seq < missing.after {
            return Ok(false);
        }
        kept.fill(base, &checked, acknowledged.unwrap_or(now))?;
        Ok(true)
    }
}

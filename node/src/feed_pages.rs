//! Reads the node's own feed page by page, for people and exports. The links to other services read the feed separately.
//!
//! Pages are read on the writer's thread, a bounded range at a time, so that other requests never wait long.
//!
//! Must not know: what an entry means, apart from the stock movements in it.

use prost::Message;
use stockmesh_node_core::{Key, movements};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_proto::node::v1::Movement;
use stockmesh_types::{LogTime, Reason, Reject};

use crate::engine::{BLOCK, decode_entry, moving, sealed_seq};
use crate::writer::View;

/// Bytes of entries in one page, about.
const PAGE_BYTES: usize = 256 * 1024;
/// Most index blocks that are examined for one page of movements.
const BLOCKS_AT_ONCE: usize = 1_000;
/// Entries examined in one step of a backward search.
const STEP_BACK: u64 = 500;

/// A page of entries.
#[derive(Debug)]
pub struct FeedPage {
    /// Entries, in order.
    pub entries: Vec<FeedEntry>,
    /// Epoch of the entries.
    pub epoch: u64,
    /// Last entry of the feed.
    pub head_seq: u64,
}

/// A page of movements.
#[derive(Debug)]
pub struct MovementPage {
    /// Movements, in the order of the feed.
    pub movements: Vec<Movement>,
    /// Entry after which the next page begins.
    pub next_after: Option<u64>,
}

/// Entries after `after` up to `upto`. If `after` is 0, starts at the oldest retained entry.
///
/// # Errors
/// [`Reason::FeedTrimmed`] when entries after `after` are no longer kept.
pub fn entries(view: &View<'_>, after: u64, upto: u64) -> Result<FeedPage, Reject> {
    let (epoch, head_seq) = (view.state.identity().epoch.0, view.head.seq);
    let key = |seq: u64| Key::FeedEntry { epoch, seq }.encode();
    let (mut entries, mut bytes): (Vec<FeedEntry>, _) = (Vec::new(), 0);
    let last = upto.min(head_seq);
    if after < last {
        view.archive.scan(&key(after + 1), &key(last.saturating_add(1)), &mut |_, value| {
            // A damaged entry ends the page; the check at the start names it.
            let Some(entry) = decode_entry(value) else { return false };
            bytes += value.len();
            entries.push(entry);
            bytes < PAGE_BYTES
        });
    }
    let first = entries.first().map(|entry| entry.seq);
    if after > 0 && after < last && first != Some(after + 1) {
        let message = match first {
            Some(first) => format!("entry {} is no longer kept: begin after {}", after + 1, first - 1),
            None => format!("entry {} is no longer kept", after + 1),
        };
        return Err(Reject::new(Reason::FeedTrimmed, message).field("after_seq"));
    }
    Ok(FeedPage { entries, epoch, head_seq })
}

/// Returns up to about `limit` movements after entry `after`. The movements of one entry stay together. Each block's index note avoids reading the
/// block's other entries.
///
/// # Errors
/// As [`entries`]; [`Reason::UnknownFact`] for an entry that can't be read.
pub fn movements(
    view: &View<'_>,
    after: u64,
    limit: usize,
    filter: &movements::Filter,
) -> Result<MovementPage, Reject> {
    // Refuses entries that are no longer kept, and names the first one that is.
    let first = view.engine.first_seq();
    let FeedPage { epoch, head_seq, .. } = entries(view, after, after.saturating_add(1).max(first))?;
    let item = filter.item.as_ref().or_else(|| filter.key.as_ref().map(|key| &key.item));
    let after = after.max(first.saturating_sub(1));
    let mut page = Collected { filter, limit, movements: Vec::new(), bytes: 0, after };
    for _ in 0..BLOCKS_AT_ONCE {
        if page.after >= head_seq {
            break;
        }
        let block = (page.after + 1) / BLOCK;
        let last = (block * BLOCK + BLOCK - 1).min(head_seq);
        let goes_on = match moving(view.archive, epoch, block, item) {
            Some(noted) => page.take_noted(view, epoch, &noted)?,
            None => page.take_all(view, epoch, last)?,
        };
        if !goes_on {
            break;
        }
        page.after = last;
    }
    Ok(MovementPage { movements: page.movements, next_after: Some(page.after).filter(|last| *last < head_seq) })
}

/// A page of movements being built.
struct Collected<'a> {
    filter: &'a movements::Filter,
    limit: usize,
    movements: Vec<Movement>,
    bytes: usize,
    /// Last entry that was looked at.
    after: u64,
}

impl Collected<'_> {
    /// Adds the indexed entries of a block; `false`: the page is full.
    fn take_noted(&mut self, view: &View<'_>, epoch: u64, noted: &[u64]) -> Result<bool, Reject> {
        let from = self.after;
        for seq in noted.iter().copied().filter(|seq| *seq > from) {
            let value = view.archive.get(&Key::FeedEntry { epoch, seq }.encode());
            if !self.take(seq, value.as_deref().unwrap_or_default())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Takes all entries up to `last`; `false`: the page is full.
    fn take_all(&mut self, view: &View<'_>, epoch: u64, last: u64) -> Result<bool, Reject> {
        let key = |seq: u64| Key::FeedEntry { epoch, seq }.encode();
        let mut taken = Ok(true);
        view.archive.scan(&key(self.after + 1), &key(last + 1), &mut |_, value| {
            taken = self.take(self.after + 1, value);
            matches!(taken, Ok(true))
        });
        taken
    }

    fn take(&mut self, seq: u64, value: &[u8]) -> Result<bool, Reject> {
        let unreadable = || Reject::new(Reason::UnknownFact, format!("entry {seq} can't be read"));
        let entry = decode_entry(value).filter(|entry| entry.seq == seq).ok_or_else(unreadable)?;
        let body = EntryBody::decode(entry.body).map_err(|_| unreadable())?;
        let found = movements::of_entry(seq, &body).into_iter().filter(|movement| self.filter.wants(movement));
        self.movements.extend(found);
        self.bytes += value.len();
        self.after = seq;
        Ok(self.movements.len() < self.limit && self.bytes < PAGE_BYTES)
    }
}

/// Result of a step back through the feed.
#[derive(Debug)]
pub enum Back<T> {
    /// The first match.
    Found(T),
    /// No match yet: go on before this position.
    Earlier(u64),
    /// No match, or the entry is no longer kept.
    Nowhere,
}

/// Searches the feed backwards for a fact, from the position before `before` back to the time `since`. Each call covers a bounded range. Positions
/// count the entries of the epoch before the last recovery, and then those of this one.
pub fn back<T>(view: &View<'_>, before: u64, since: LogTime, find: impl Fn(&Fact) -> Option<T>) -> Back<T> {
    let (epoch, sealed) = (view.state.identity().epoch.0, sealed_seq(view.archive));
    let end = before.min(view.head.seq.saturating_add(sealed + 1));
    let (epoch, offset) = if end > sealed + 1 { (epoch, sealed) } else { (epoch.saturating_sub(1), 0) };
    let key = |position: u64| Key::FeedEntry { epoch, seq: position - offset }.encode();
    let first = end.saturating_sub(STEP_BACK).max(offset + 1);
    let mut entries: Vec<FeedEntry> = Vec::new();
    view.archive.scan(&key(first), &key(end), &mut |_, value| {
        entries.extend(decode_entry(value));
        true
    });
    for entry in entries.iter().rev() {
        let Ok(body) = EntryBody::decode(entry.body.clone()) else { return Back::Nowhere };
        if body.time_ms < since.0 {
            return Back::Nowhere;
        }
        if let Some(found) = body.fact.as_ref().and_then(&find) {
            return Back::Found(found);
        }
    }
    if first == 1 || entries.is_empty() { Back::Nowhere } else { Back::Earlier(first) }
}

//! Facts and cursors. An entry is applied in the transaction that moves its feed's cursor, so it takes effect once however often it is sent.

use std::collections::BTreeMap;

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{ChainHash, FeedId, Reason, Reject};

use super::{Connection, Stop, StoreError, backfill, damaged, from_row, params};
use crate::Capabilities;

/// Limit for a feed that is read to its end.
pub const ALL: u64 = i64::MAX as u64;

/// A fact that some capability uses.
#[derive(Clone, Copy)]
pub struct Arrived<'a> {
    /// Row of the table `fact`; 0 for a fact that a backfill took from the archive, which has no row.
    pub id: i64,
    /// Its writer: `node/dc-1`.
    pub participant: &'a str,
    /// The entry.
    pub body: &'a EntryBody,
    /// Fact.
    pub fact: &'a Fact,
}

from_row! { FeedId { participant, destination, epoch } }
from_row! { Head { seq, hash } }

/// The last applied entry of a feed.
///
/// # Errors
/// See [`StoreError`].
pub fn cursor(connection: &Connection, feed: &FeedId) -> Result<Head, StoreError> {
    let sql = "SELECT seq, hash FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3";
    Ok(connection.optional(sql, params![feed.participant, feed.destination, feed.epoch])?.unwrap_or(Head::START))
}

/// Every feed, with its cursor.
///
/// # Errors
/// See [`StoreError`].
pub fn cursors(connection: &Connection) -> Result<BTreeMap<FeedId, Head>, StoreError> {
    connection.all_with("SELECT * FROM feed", params![], |row| Ok((row.read()?, row.read()?))).map(BTreeMap::from_iter)
}

fn feed_row(connection: &Connection, feed: &FeedId) -> Result<i64, StoreError> {
    let FeedId { participant, destination, epoch } = feed;
    let sql = "INSERT INTO feed (participant, destination, epoch, seq, hash) VALUES (?1, ?2, ?3, 0, ?4) \
               ON CONFLICT DO NOTHING";
    connection.execute(sql, params![participant, destination, epoch, ChainHash::START])?;
    let sql = "SELECT id FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3";
    connection.one(sql, params![participant, destination, epoch])
}

fn move_cursor(connection: &Connection, feed: i64, head: Head) -> Result<(), StoreError> {
    connection.execute("UPDATE feed SET seq = ?2, hash = ?3 WHERE id = ?1", params![feed, head.seq, head.hash])
}

/// Applies a feed's entries in order, skipping entries already applied. Returns the cursor.
///
/// # Errors
/// A gap, a fork, a fact that this build does not know; see [`StoreError`].
pub fn take_entries(
    connection: &Connection,
    capabilities: Capabilities,
    feed: &FeedId,
    entries: &[FeedEntry],
) -> Result<Head, Stop> {
    let row = feed_row(connection, feed)?;
    let before = cursor(connection, feed)?;
    let mut head = before;
    let mut last_id: i64 = connection.one("SELECT coalesce(max(id), 0) FROM fact", params![])?;
    let mut run = Vec::new();
    for entry in entries {
        let Some(body) = head.accept(feed, entry).map_err(Reject::from)? else { continue };
        let fact = body.fact.as_ref().ok_or_else(|| unknown_fact(feed, entry))?;
        if head.seq == before.seq + 1 {
            backfill::note_live_entry(connection, feed, &body)?;
        }
        let joins_run = is_of_new_order(fact) && !may_be_duplicate(feed, &body);
        if !joins_run {
            deliver(connection, capabilities, feed, &mut run)?;
        }
        if !is_known_already(connection, feed, &body)? && is_wanted(connection, capabilities, feed, &body, fact)? {
            last_id += 1;
            let sql = "INSERT INTO fact (id, feed, seq, body) VALUES (?1, ?2, ?3, ?4)";
            connection.execute(sql, params![last_id, row, entry.seq, &entry.body[..]])?;
            run.push((last_id, body));
        }
        if !joins_run {
            deliver(connection, capabilities, feed, &mut run)?;
        }
    }
    deliver(connection, capabilities, feed, &mut run)?;
    if head != before {
        move_cursor(connection, row, head)?;
    }
    Ok(head)
}

/// Starts a feed after an entry that no longer exists anywhere, and trusts the next entry.
///
/// # Errors
/// See [`StoreError`].
pub fn trust(connection: &Connection, feed: &FeedId, head: Head) -> Result<(), StoreError> {
    let row = feed_row(connection, feed)?;
    move_cursor(connection, row, head)
}

/// Records a feed that may have no entry yet.
///
/// # Errors
/// See [`StoreError`].
pub fn add_feed(connection: &Connection, feed: &FeedId) -> Result<(), StoreError> {
    feed_row(connection, feed).map(drop)
}

/// Time of the last stored fact of a feed; `None`: there is none. Reads every fact that arrived since.
///
/// # Errors
/// See [`StoreError`].
pub fn last_fact_ms(connection: &Connection, feed: &FeedId) -> Result<Option<i64>, StoreError> {
    if cursor(connection, feed)? == Head::START {
        return Ok(None);
    }
    let sql = "SELECT body FROM fact WHERE feed = ?1 ORDER BY id DESC LIMIT 1";
    connection
        .optional_with(sql, params![feed_row(connection, feed)?], |row| Ok(row.message::<EntryBody>("body")?.time_ms))
}

/// Detects a duplicate. A group restored from a backup resends entries that its consumers may lack, under the numbers of the previous epoch.
fn is_known_already(connection: &Connection, feed: &FeedId, body: &EntryBody) -> Result<bool, StoreError> {
    if body.carried_seq == 0 || feed.epoch < 2 {
        return Ok(false);
    }
    let before = FeedId { epoch: feed.epoch - 1, ..feed.clone() };
    Ok(cursor(connection, &before)?.seq >= body.carried_seq)
}

/// The facts of [`Capability::apply_all`](crate::Capability::apply_all). No capability's effect for these depends on another's progress.
fn is_of_new_order(fact: &Fact) -> bool {
    match fact {
        Fact::OrderPlaced(placed) => !placed.adds,
        Fact::OrderPromised(_) | Fact::OrderHeld(_) | Fact::OrderHoldLifted(_) | Fact::AllocationAccepted(_) => true,
        _ => false,
    }
}

/// Whether another feed may have brought the same fact.
fn may_be_duplicate(feed: &FeedId, body: &EntryBody) -> bool {
    body.carried_seq > 0 || feed.destination.starts_with("finance/")
}

/// Whether a capability uses a fact, and has not applied it yet.
fn is_wanted(
    connection: &Connection,
    capabilities: Capabilities,
    feed: &FeedId,
    body: &EntryBody,
    fact: &Fact,
) -> Result<bool, StoreError> {
    if let Fact::DeskFeedBegun(begun) = fact {
        // Earlier facts stand in the first of the feeds to finance, up to this moment.
        for standing in begun.before.iter().take(1) {
            let (Some(feed), Some(head)) = (&standing.feed, &standing.head) else { continue };
            limit_feed(connection, &FeedId::from(feed), head.seq)?;
        }
        return Ok(false);
    }
    let participant = feed.participant.as_str();
    let users: Vec<_> = capabilities.iter().filter(|capability| capability.uses(participant, fact)).collect();
    if may_be_duplicate(feed, body) {
        for capability in &users {
            if capability.has_applied(connection, participant, body)? {
                return Ok(false);
            }
        }
    }
    Ok(!users.is_empty())
}

/// Applies stored facts, one capability after the other, and empties the run.
fn deliver(
    connection: &Connection,
    capabilities: Capabilities,
    feed: &FeedId,
    run: &mut Vec<(i64, EntryBody)>,
) -> Result<(), StoreError> {
    let (participant, run) = (feed.participant.as_str(), std::mem::take(run));
    let facts =
        run.iter().filter_map(|(id, body)| Some(Arrived { id: *id, participant, body, fact: body.fact.as_ref()? }));
    for capability in capabilities {
        let used: Vec<_> = facts.clone().filter(|arrived| capability.uses(participant, arrived.fact)).collect();
        backfill::deliver(connection, *capability, &used)?;
    }
    Ok(())
}

/// Limits a feed to the entries up to `until`; with 0, no entry is read.
fn limit_feed(connection: &Connection, feed: &FeedId, until: u64) -> Result<(), StoreError> {
    let row = feed_row(connection, feed)?;
    // -1 where nothing of it is read: 0 stands for all.
    let until = if until == 0 { -1 } else { i64::try_from(until).unwrap_or(i64::MAX) };
    connection.execute("UPDATE feed SET until = ?2 WHERE id = ?1", params![row, until])?;
    Ok(())
}

/// Limited feeds whose limit is not reached yet, each with its last entry.
///
/// # Errors
/// See [`StoreError`].
pub fn open_feeds(connection: &Connection) -> Result<Vec<(FeedId, u64)>, StoreError> {
    connection.all_with("SELECT * FROM feed WHERE until > seq", params![], |row| Ok((row.read()?, row.get("until")?)))
}

/// Passes the stored facts after a row to `each`, in order of arrival. Returns the last row, or `None` at the end.
///
/// # Errors
/// See [`StoreError`].
pub fn facts_after(
    connection: &Connection,
    after: i64,
    size: usize,
    mut each: impl FnMut(&Arrived<'_>) -> Result<(), StoreError>,
) -> Result<Option<i64>, StoreError> {
    let sql = "SELECT fact.id AS id, participant, body FROM fact JOIN feed ON feed.id = fact.feed \
               WHERE fact.id > ?1 ORDER BY fact.id LIMIT ?2";
    let mut last = None;
    connection.each(sql, params![after, size], |row| {
        let (id, participant): (i64, String) = (row.get("id")?, row.get("participant")?);
        let body: EntryBody = row.message("body")?;
        let fact = body.fact.as_ref().ok_or_else(|| damaged("a kept entry holds no fact"))?;
        last = Some(id);
        each(&Arrived { id, participant: &participant, body: &body, fact })
    })?;
    Ok(last)
}

pub(super) fn unknown_fact(feed: &FeedId, entry: &FeedEntry) -> Reject {
    let message = format!("entry {} of {feed} holds a fact that this release does not know", entry.seq);
    Reject::new(Reason::UnknownFact, message)
}

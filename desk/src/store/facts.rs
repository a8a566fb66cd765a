//! Facts and cursors. An entry is applied in the transaction that moves its feed's cursor, so it takes effect once however often it is sent.

use std::collections::BTreeMap;

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{ChainHash, FeedId, Reason, Reject};

use super::{Stop, StoreError, damaged, signed, unsigned};
use crate::capability::CAPABILITIES;

/// Limit for a feed that is read to its end.
pub const ALL: u64 = i64::MAX as u64;

/// A fact that some capability uses.
pub struct Arrived<'a> {
    /// Row of the table `fact`.
    pub id: i64,
    /// Its writer: `node/dc-1`.
    pub participant: &'a str,
    /// The entry.
    pub body: &'a EntryBody,
    /// Fact.
    pub fact: &'a Fact,
}

fn head_of(seq: i64, hash: &[u8]) -> Result<Head, StoreError> {
    let hash = ChainHash::from_bytes(hash).ok_or_else(|| damaged("a cursor's hash does not have 32 bytes"))?;
    Ok(Head { seq: unsigned(seq), hash })
}

/// The last applied entry of a feed.
///
/// # Errors
/// See [`StoreError`].
pub fn cursor(connection: &Connection, feed: &FeedId) -> Result<Head, StoreError> {
    let mut statement = connection
        .prepare_cached("SELECT seq, hash FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3")?;
    let FeedId { participant, destination, epoch } = feed;
    let found: Option<(i64, Vec<u8>)> = statement
        .query_row(params![participant, destination, signed(*epoch)], |row| Ok((row.get(0)?, row.get(1)?)))
        .optional()?;
    found.map_or(Ok(Head::START), |(seq, hash)| head_of(seq, &hash))
}

/// Every feed, with its cursor.
///
/// # Errors
/// See [`StoreError`].
pub fn cursors(connection: &Connection) -> Result<BTreeMap<FeedId, Head>, StoreError> {
    let mut statement = connection.prepare_cached("SELECT participant, destination, epoch, seq, hash FROM feed")?;
    let mut rows = statement.query([])?;
    let mut all = BTreeMap::new();
    while let Some(row) = rows.next()? {
        let feed = FeedId { participant: row.get(0)?, destination: row.get(1)?, epoch: unsigned(row.get(2)?) };
        all.insert(feed, head_of(row.get(3)?, &row.get::<_, Vec<u8>>(4)?)?);
    }
    Ok(all)
}

fn feed_row(connection: &Connection, feed: &FeedId) -> Result<i64, StoreError> {
    let FeedId { participant, destination, epoch } = feed;
    let mut insert = connection.prepare_cached(
        "INSERT OR IGNORE INTO feed (participant, destination, epoch, seq, hash) VALUES (?1, ?2, ?3, 0, ?4)",
    )?;
    insert.execute(params![participant, destination, signed(*epoch), ChainHash::START.0.as_slice()])?;
    let mut find =
        connection.prepare_cached("SELECT id FROM feed WHERE participant = ?1 AND destination = ?2 AND epoch = ?3")?;
    Ok(find.query_row(params![participant, destination, signed(*epoch)], |row| row.get(0))?)
}

fn move_cursor(connection: &Connection, feed: i64, head: Head) -> Result<(), StoreError> {
    let mut statement = connection.prepare_cached("UPDATE feed SET seq = ?2, hash = ?3 WHERE id = ?1")?;
    statement.execute(params![feed, signed(head.seq), head.hash.0.as_slice()])?;
    Ok(())
}

/// Applies a feed's entries in order, skipping entries already applied. Returns the cursor.
///
/// # Errors
/// A gap, a fork, a fact that this build does not know; see [`StoreError`].
pub fn take_entries(connection: &Connection, feed: &FeedId, entries: &[FeedEntry]) -> Result<Head, Stop> {
    let row = feed_row(connection, feed)?;
    let before = cursor(connection, feed)?;
    let mut head = before;
    for entry in entries {
        let Some(body) = head.accept(feed, entry).map_err(|error| refusal(&error))? else { continue };
        let Some(fact) = &body.fact else {
            let message = format!("entry {} of {feed} holds a fact that this release does not know", entry.seq);
            return Err(Reject::new(Reason::UnknownFact, message).into());
        };
        if !is_known_already(connection, feed, &body)? {
            take(connection, (row, entry), feed, &body, fact)?;
        }
    }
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
    let body: Option<Vec<u8>> =
        connection.query_row(sql, [feed_row(connection, feed)?], |row| row.get(0)).optional()?;
    body.map(|body| Ok(body_of(&body)?.time_ms)).transpose()
}

/// Detects a duplicate. A group restored from a backup resends entries that its consumers may lack, under the numbers of the previous epoch.
fn is_known_already(connection: &Connection, feed: &FeedId, body: &EntryBody) -> Result<bool, StoreError> {
    if body.carried_seq == 0 || feed.epoch < 2 {
        return Ok(false);
    }
    let before = FeedId { epoch: feed.epoch - 1, ..feed.clone() };
    Ok(cursor(connection, &before)?.seq >= body.carried_seq)
}

fn take(
    connection: &Connection,
    (row, entry): (i64, &FeedEntry),
    feed: &FeedId,
    body: &EntryBody,
    fact: &Fact,
) -> Result<(), StoreError> {
    if let Fact::DeskFeedBegun(begun) = fact {
        // Earlier facts stand in the first of the feeds to finance, up to this moment.
        for standing in begun.before.iter().take(1) {
            let (Some(feed), Some(head)) = (&standing.feed, &standing.head) else { continue };
            limit_feed(connection, &FeedId::from(feed), head.seq)?;
        }
        return Ok(());
    }
    let participant = feed.participant.as_str();
    let users: Vec<_> = CAPABILITIES.iter().filter(|capability| capability.uses(participant, fact)).collect();
    if users.is_empty() {
        return Ok(());
    }
    if body.carried_seq > 0 || feed.destination.starts_with("finance/") {
        for capability in &users {
            if capability.has_taken(connection, participant, body)? {
                return Ok(());
            }
        }
    }
    let mut insert = connection.prepare_cached("INSERT INTO fact (feed, seq, body) VALUES (?1, ?2, ?3)")?;
    insert.execute(params![row, signed(entry.seq), &entry.body[..]])?;
    let arrived = Arrived { id: connection.last_insert_rowid(), participant, body, fact };
    users.iter().try_for_each(|capability| capability.take(connection, &arrived))
}

/// Limits a feed to the entries up to `until`; with 0, no entry is read.
fn limit_feed(connection: &Connection, feed: &FeedId, until: u64) -> Result<(), StoreError> {
    let row = feed_row(connection, feed)?;
    // -1 where nothing of it is read: 0 stands for all.
    let until = if until == 0 { -1 } else { signed(until) };
    connection.execute("UPDATE feed SET until = ?2 WHERE id = ?1", params![row, until])?;
    Ok(())
}

/// Limited feeds whose limit is not reached yet, each with its last entry.
///
/// # Errors
/// See [`StoreError`].
pub fn open_feeds(connection: &Connection) -> Result<Vec<(FeedId, u64)>, StoreError> {
    let mut statement =
        connection.prepare_cached("SELECT participant, destination, epoch, until FROM feed WHERE until > seq")?;
    let rows = statement.query_map([], |row| {
        let feed = FeedId { participant: row.get(0)?, destination: row.get(1)?, epoch: unsigned(row.get(2)?) };
        Ok((feed, unsigned(row.get(3)?)))
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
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
    let mut statement = connection.prepare_cached(
        "SELECT fact.id, participant, body FROM fact JOIN feed ON feed.id = fact.feed WHERE fact.id > ?1 \
         ORDER BY fact.id LIMIT ?2",
    )?;
    let mut rows = statement.query(params![after, signed(size as u64)])?;
    let mut last = None;
    while let Some(row) = rows.next()? {
        let (id, participant): (i64, String) = (row.get(0)?, row.get(1)?);
        let body = body_of(&row.get::<_, Vec<u8>>(2)?)?;
        let fact = body.fact.as_ref().ok_or_else(|| damaged("a kept entry holds no fact"))?;
        each(&Arrived { id, participant: &participant, body: &body, fact })?;
        last = Some(id);
    }
    Ok(last)
}

/// Decodes a stored entry.
///
/// # Errors
/// [`StoreError::Damaged`].
pub fn body_of(bytes: &[u8]) -> Result<EntryBody, StoreError> {
    EntryBody::decode(bytes).map_err(|error| StoreError::Damaged(format!("a kept entry can't be read: {error}")))
}

fn refusal(error: &ChainError) -> Reject {
    let reason = match error {
        ChainError::Gap { .. } => Reason::FeedGap,
        ChainError::Forked { .. } => Reason::FeedForked,
        ChainError::Undecodable { .. } => Reason::UnknownFact,
    };
    Reject::new(reason, error.to_string())
}

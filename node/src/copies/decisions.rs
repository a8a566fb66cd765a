//! The decisions file: the cursor in the desk's feed, pending decisions, and their outcomes.
//!
//! Must not know: the effect of a decision.

use std::path::Path;

use prost::Message;
use rusqlite::{Connection, OptionalExtension, params};
use stockmesh_proto::desk::v1::DecisionOutcome;
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ChainHash, FeedId, Reason, Reject};

use super::side_file::{self, FileError, Kind, SideFile};

/// The file is durable, because the desk deletes decisions once they are stored here.
const KIND: Kind = Kind { tables: TABLES, format: 1, contents: "decisions of the office", durable: true };
/// Start of the reason of a hold that the office placed. The office ends no other.
pub const OFFICE: &str = "Office: ";
/// How long a decision is remembered after its outcome was reported. A desk that is restored from a backup resends some decisions.
const KEPT_MS: i64 = 90 * 24 * 3_600_000;

const TABLES: &str = "
-- The desk's feed, and how far it is here. One row, or none.
CREATE TABLE feed (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    participant TEXT NOT NULL,
    destination TEXT NOT NULL,
    epoch INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    hash BLOB NOT NULL
) STRICT;

CREATE TABLE decision (
    number INTEGER PRIMARY KEY,           -- in the order of arrival
    decision_id TEXT NOT NULL UNIQUE,
    body BLOB,                            -- stockmesh.feed.v1.EntryBody; null: it was answered
    request_id TEXT NOT NULL,             -- under which it is carried out
    taken_ms INTEGER NOT NULL,
    begun INTEGER NOT NULL DEFAULT 0,     -- 1: it may have taken effect
    outcome BLOB,                         -- stockmesh.desk.v1.DecisionOutcome; null: none yet, or the desk has it
    reported_ms INTEGER                   -- when the desk confirmed the outcome
) STRICT;
CREATE INDEX decision_waiting ON decision (number) WHERE body IS NOT NULL;
CREATE INDEX decision_to_report ON decision (number) WHERE outcome IS NOT NULL;
CREATE INDEX decision_reported ON decision (reported_ms) WHERE reported_ms IS NOT NULL;
";

type Outcome<T> = rusqlite::Result<T>;

pub fn open(path: &Path) -> Result<SideFile, FileError> {
    SideFile::open(path, &KIND, |_| Ok(())).map(|(file, ())| file)
}

/// A decision to carry out.
#[derive(Clone, Debug, PartialEq)]
pub struct Waiting {
    /// Decision.
    pub decision_id: String,
    /// Entry that brought it.
    pub body: EntryBody,
    /// Id of the request that executes the decision.
    pub request_id: String,
    /// When it arrived, milliseconds since 1970-01-01T00:00:00Z.
    pub taken_ms: i64,
    /// The decision was submitted before, and may have taken effect.
    pub begun: bool,
}

fn followed(connection: &Connection) -> Outcome<Option<(FeedId, Head)>> {
    let sql = "SELECT participant, destination, epoch, seq, hash FROM feed";
    let found = connection.query_row(sql, [], |row| {
        let feed =
            FeedId { participant: row.get(0)?, destination: row.get(1)?, epoch: row.get::<_, i64>(2)?.cast_unsigned() };
        Ok((feed, row.get::<_, i64>(3)?.cast_unsigned(), row.get::<_, Vec<u8>>(4)?))
    });
    let found = found.optional()?;
    Ok(found
        .map(|(feed, seq, hash)| (feed, Head { seq, hash: ChainHash::from_bytes(&hash).unwrap_or(ChainHash::START) })))
}

fn put(connection: &Connection, feed: &FeedId, cursor: Head) -> Outcome<()> {
    let FeedId { participant, destination, epoch } = feed;
    connection.execute(
        "INSERT OR REPLACE INTO feed (id, participant, destination, epoch, seq, hash) VALUES (1, ?1, ?2, ?3, ?4, ?5)",
        params![participant, destination, epoch.cast_signed(), cursor.seq.cast_signed(), cursor.hash.0],
    )?;
    Ok(())
}

/// Starts following a feed. `begin`: the position up to which the desk knows that this node had all entries.
pub fn follow(connection: &Connection, feed: &FeedId, begin: Head) -> Outcome<()> {
    match followed(connection)? {
        Some((known, cursor)) if known == *feed && cursor.seq >= begin.seq => Ok(()),
        _ => put(connection, feed, begin),
    }
}

/// Returns the cursor in a feed.
pub fn cursor(connection: &Connection, feed: &FeedId) -> Outcome<Result<Head, Reject>> {
    let cursor = followed(connection)?.filter(|(known, _)| known == feed).map(|(_, cursor)| cursor);
    Ok(cursor.ok_or_else(|| Reject::new(Reason::UnknownFeed, format!("{feed} is not followed here"))))
}

/// Stores the entries' decisions and the cursor in one transaction. A desk that is restored from a backup may resend a known decision. Stops at the
/// first entry that can't be accepted, and keeps the entries before it.
pub fn take(
    connection: &mut Connection,
    feed: &FeedId,
    entries: &[FeedEntry],
    now_ms: i64,
) -> Outcome<Result<Head, Reject>> {
    let transaction = connection.transaction()?;
    let mut cursor = match cursor(&transaction, feed)? {
        Ok(cursor) => cursor,
        Err(reject) => return Ok(Err(reject)),
    };
    let mut refusal = None;
    for entry in entries {
        let mut next = cursor;
        let body = match next.accept(feed, entry) {
            Ok(Some(body)) => body,
            Ok(None) => continue,
            Err(error) => {
                refusal = Some(refused(&error));
                break;
            }
        };
        let Some(Fact::SiteDecisionMade(made)) = &body.fact else {
            let message = format!("entry {} of {feed} is no decision that this node knows: update the node", entry.seq);
            refusal = Some(Reject::new(Reason::UnknownFact, message));
            break;
        };
        cursor = next;
        transaction
            .prepare_cached(
                "INSERT OR IGNORE INTO decision (decision_id, body, request_id, taken_ms) VALUES (?1, ?2, ?3, ?4)",
            )?
            .execute(params![made.decision_id, entry.body.as_ref(), new_request_id(), now_ms])?;
    }
    put(&transaction, feed, cursor)?;
    transaction.commit()?;
    Ok(refusal.map_or(Ok(cursor), Err))
}

fn refused(error: &ChainError) -> Reject {
    let reason = match error {
        ChainError::Gap { .. } => Reason::FeedGap,
        ChainError::Forked { .. } => Reason::FeedForked,
        ChainError::Undecodable { .. } => Reason::UnknownFact,
    };
    Reject::new(reason, error.to_string())
}

/// The first decision without an outcome.
pub fn next(connection: &Connection) -> Outcome<Option<Waiting>> {
    let sql = "SELECT decision_id, body, request_id, taken_ms, begun FROM decision WHERE body IS NOT NULL \
               ORDER BY number LIMIT 1";
    let found = connection.prepare_cached(sql)?.query_row([], |row| {
        let body: Vec<u8> = row.get(1)?;
        Ok(Waiting {
            decision_id: row.get(0)?,
            // It was decoded when it came.
            body: EntryBody::decode(body.as_slice()).unwrap_or_default(),
            request_id: row.get(2)?,
            taken_ms: row.get(3)?,
            begun: row.get(4)?,
        })
    });
    found.optional()
}

/// Records that a decision is about to be submitted. From now on it may have taken effect.
pub fn begin(connection: &Connection, decision_id: &str) -> Outcome<()> {
    connection.execute("UPDATE decision SET begun = 1 WHERE decision_id = ?1", [decision_id])?;
    Ok(())
}

/// Keeps an outcome until the desk has it.
pub fn set_outcome(connection: &Connection, outcome: &DecisionOutcome) -> Outcome<()> {
    let sql = "UPDATE decision SET body = NULL, outcome = ?2 WHERE decision_id = ?1";
    connection.execute(sql, params![outcome.decision_id, outcome.encode_to_vec()])?;
    // The decision's note may name a customer.
    side_file::scrub(connection)
}

/// Unreported outcomes, oldest first.
pub fn outcomes(connection: &Connection, limit: usize) -> Outcome<Vec<DecisionOutcome>> {
    let sql = "SELECT outcome FROM decision WHERE outcome IS NOT NULL ORDER BY number LIMIT ?1";
    side_file::messages(connection, sql, [i64::try_from(limit).unwrap_or(i64::MAX)])
}

/// Marks these outcomes as reported, and deletes old decisions.
pub fn reported(connection: &mut Connection, decision_ids: &[String], now_ms: i64) -> Outcome<()> {
    let transaction = connection.transaction()?;
    for decision_id in decision_ids {
        let sql = "UPDATE decision SET outcome = NULL, reported_ms = ?2 WHERE decision_id = ?1";
        transaction.prepare_cached(sql)?.execute(params![decision_id, now_ms])?;
    }
    if !decision_ids.is_empty() {
        transaction.execute("DELETE FROM decision WHERE reported_ms < ?1", [now_ms - KEPT_MS])?;
    }
    transaction.commit()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::feed::v1::SiteDecisionMade;

    use super::*;

    fn feed(epoch: u64) -> FeedId {
        FeedId { participant: "desk/main".into(), destination: "node/store-1".into(), epoch }
    }

    fn decision(head: &mut Head, epoch: u64, id: &str) -> FeedEntry {
        let made = SiteDecisionMade { decision_id: id.into(), ..SiteDecisionMade::default() };
        head.append(&feed(epoch), &EntryBody { fact: Some(Fact::SiteDecisionMade(made)), ..EntryBody::default() })
    }

    fn id_of_next(connection: &Connection) -> Option<String> {
        next(connection).unwrap().map(|waiting| waiting.decision_id)
    }

    fn finish(connection: &Connection, id: &str) {
        let outcome = DecisionOutcome { decision_id: id.into(), done: true, ..DecisionOutcome::default() };
        set_outcome(connection, &outcome).unwrap();
    }

    #[test]
    fn each_decision_is_taken_once_whatever_is_sent_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("d");
        let file = open(&path).unwrap();
        let mut head = Head::START;
        let entries = ["d-1", "d-2"].map(|id| decision(&mut head, 1, id));
        file.run(|connection| {
            assert_eq!(cursor(connection, &feed(1)).unwrap().unwrap_err().reason, Reason::UnknownFeed);
            follow(connection, &feed(1), Head::START)?;
            assert_eq!(take(connection, &feed(1), &entries, 5).unwrap(), Ok(head));
            assert_eq!(take(connection, &feed(1), &entries, 6).unwrap(), Ok(head));
            let waiting = next(connection)?.unwrap();
            assert_eq!((waiting.decision_id.as_str(), waiting.taken_ms, waiting.begun), ("d-1", 5, false));
            begin(connection, "d-1")?;
            Ok(())
        })
        .unwrap();
        drop(file);

        let file = open(&path).unwrap();
        file.run(|connection| {
            assert!(next(connection)?.unwrap().begun, "it may have taken effect before the crash");
            finish(connection, "d-1");
            assert_eq!((id_of_next(connection).as_deref(), outcomes(connection, 9)?.len()), (Some("d-2"), 1));
            reported(connection, &["d-1".to_owned()], 10)?;
            assert!(outcomes(connection, 9)?.is_empty());
            finish(connection, "d-2");

            // The desk goes on from a backup, and sends again what it thinks is missing.
            follow(connection, &feed(2), Head::START)?;
            let mut head = Head::START;
            let again = ["d-1", "d-2", "d-3"].map(|id| decision(&mut head, 2, id));
            take(connection, &feed(2), &again, 20)?.unwrap();
            assert_eq!(id_of_next(connection).as_deref(), Some("d-3"));
            let gap = [decision(&mut head, 2, "d-4"), decision(&mut head, 2, "d-5")];
            assert_eq!(take(connection, &feed(2), &gap[1..], 21)?.unwrap_err().reason, Reason::FeedGap);
            Ok(())
        })
        .unwrap();
    }

    #[test]
    fn a_file_that_was_lost_begins_behind_what_the_node_had() {
        let dir = tempfile::tempdir().unwrap();
        let file = open(&dir.path().join("d")).unwrap();
        let mut had = Head::START;
        decision(&mut had, 1, "d-1");
        file.run(|connection| {
            follow(connection, &feed(1), had)?;
            assert_eq!(cursor(connection, &feed(1))?, Ok(had));
            follow(connection, &feed(1), Head::START)?;
            assert_eq!(cursor(connection, &feed(1))?, Ok(had), "never back");
            Ok(())
        })
        .unwrap();
    }
}

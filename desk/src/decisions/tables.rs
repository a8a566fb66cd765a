//! Tables of matters and decisions.

use kit::store::{Connection, Row, StoreError, columns, decode, params};
use prost::Message;
use stockmesh_proto::desk::v1::{Decision, DecisionOutcome, DecisionState, MattersOfNode};
use stockmesh_proto::feed::v1::site_decision::About;

pub const MIGRATIONS: &[&str] = &["
-- Matters that wait for a second person, as each node last reported them.
CREATE TABLE site_matters (
    node TEXT PRIMARY KEY,
    details BLOB NOT NULL              -- stockmesh.desk.v1.MattersOfNode
) STRICT, WITHOUT ROWID;

-- Decisions, in their order.
CREATE TABLE site_decision (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    decision_id TEXT NOT NULL UNIQUE,
    node TEXT NOT NULL,
    details BLOB NOT NULL,             -- stockmesh.desk.v1.Decision, as it was made
    until_ms INTEGER NOT NULL,         -- the node does not begin it later
    outcome BLOB,                      -- stockmesh.desk.v1.DecisionOutcome; null: not reported yet
    answered_ms INTEGER NOT NULL DEFAULT 0
) STRICT;
"];

/// How long after a decision expires its outcome may still be reported.
const LATE_MS: i64 = 600_000;

/// A decision with its number.
pub struct Numbered {
    pub number: u64,
    pub decision: Decision,
}

fn shown(row: &Row<'_>, now_ms: i64) -> Result<Numbered, StoreError> {
    let mut decision = Decision { answered_time_ms: row.get("answered_ms")?, ..row.message("details")? };
    if let Some(outcome) = row.get::<Option<Vec<u8>>>("outcome")? {
        let DecisionOutcome { decision_id: _, done, reason, message } = decode(&outcome)?;
        decision.state = if done { DecisionState::Done } else { DecisionState::Refused }.into();
        (decision.reason, decision.message) = (reason, message);
    } else if now_ms > row.get::<i64>("until_ms")? + LATE_MS {
        decision.state = DecisionState::Unanswered.into();
    }
    Ok(Numbered { number: row.get("number")?, decision })
}

pub fn add(connection: &Connection, decision: &Decision, until_ms: i64) -> Result<(), StoreError> {
    let sql = "INSERT INTO site_decision (decision_id, node, details, until_ms) VALUES (?1, ?2, ?3, ?4)";
    connection.execute(sql, params![decision.decision_id, decision.node, decision.encode_to_vec(), until_ms])
}

/// A decision in its current state.
pub fn decision(connection: &Connection, decision_id: &str, now_ms: i64) -> Result<Option<Decision>, StoreError> {
    let sql = "SELECT * FROM site_decision WHERE decision_id = ?1";
    connection.optional_with(sql, params![decision_id], |row| Ok(shown(row, now_ms)?.decision))
}

/// Records the outcome of a decision at a node. The first outcome wins, since a node that lost its disk may report another.
pub fn answer(connection: &Connection, node: &str, outcome: &DecisionOutcome, now_ms: i64) -> Result<(), StoreError> {
    let sql = "UPDATE site_decision SET outcome = ?3, answered_ms = ?4 \
               WHERE decision_id = ?1 AND node = ?2 AND outcome IS NULL";
    connection.execute(sql, params![outcome.decision_id, node, outcome.encode_to_vec(), now_ms])
}

/// Decisions before a number, the latest first; `None`: from the end. `node`: only this node's decisions.
pub fn decisions(
    connection: &Connection,
    node: Option<&str>,
    before: Option<u64>,
    size: usize,
    now_ms: i64,
) -> Result<Vec<Numbered>, StoreError> {
    let sql =
        "SELECT * FROM site_decision WHERE number < ?1 AND (node = ?2 OR ?2 IS NULL) ORDER BY number DESC LIMIT ?3";
    connection.all_with(sql, params![before.unwrap_or(u64::MAX), node, size], |row| shown(row, now_ms).map(briefly))
}

/// Drops the lines of opening stock, which would make a page too long.
fn briefly(mut numbered: Numbered) -> Numbered {
    if let Some(About::Stock(stock)) = numbered.decision.decision.as_mut().and_then(|made| made.about.as_mut()) {
        stock.lines.clear();
    }
    numbered
}

pub fn set_matters(connection: &Connection, matters: &MattersOfNode) -> Result<(), StoreError> {
    connection.upsert("site_matters", &["node"], columns! { node: matters.node, details: matters.encode_to_vec() })
}

/// Matters that wait at a node; `None`: it never reported.
pub fn matters(connection: &Connection, node: &str) -> Result<Option<MattersOfNode>, StoreError> {
    let sql = "SELECT details FROM site_matters WHERE node = ?1";
    connection.optional_with(sql, params![node], |row| row.message("details"))
}

/// Matters that wait at all nodes.
pub fn all_matters(connection: &Connection) -> Result<Vec<MattersOfNode>, StoreError> {
    connection.all_with("SELECT details FROM site_matters ORDER BY node", params![], |row| row.message("details"))
}

#[cfg(test)]
mod tests {
    use kit::store::Store;

    use super::*;
    use crate::CAPABILITIES;

    fn state(connection: &Connection, id: &str, now_ms: i64) -> DecisionState {
        decision(connection, id, now_ms).unwrap().unwrap().state()
    }

    #[test]
    fn the_first_outcome_of_a_node_stands() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        for (id, node) in [("d-1", "store-1"), ("d-2", "store-2"), ("d-3", "store-1")] {
            let made = Decision {
                decision_id: id.into(),
                node: node.into(),
                state: DecisionState::Sent.into(),
                ..Decision::default()
            };
            add(connection, &made, 1_000).unwrap();
        }
        let outcome = |id: &str, done| DecisionOutcome { decision_id: id.into(), done, ..DecisionOutcome::default() };
        answer(connection, "store-2", &outcome("d-1", true), 5).unwrap();
        assert_eq!(state(connection, "d-1", 5), DecisionState::Sent, "another node speaks for itself only");
        answer(connection, "store-1", &outcome("d-1", true), 5).unwrap();
        answer(connection, "store-1", &outcome("d-1", false), 6).unwrap();
        assert_eq!(state(connection, "d-1", 6), DecisionState::Done);
        answer(connection, "store-2", &outcome("d-2", false), 7).unwrap();
        assert_eq!(state(connection, "d-2", 7), DecisionState::Refused);
        assert_eq!(state(connection, "d-3", 1_000 + LATE_MS), DecisionState::Sent);
        assert_eq!(state(connection, "d-3", 1_001 + LATE_MS), DecisionState::Unanswered);
        let ids = |node, before| {
            let found = decisions(connection, node, before, 2, 0).unwrap();
            found.iter().map(|found| found.decision.decision_id.clone()).collect::<Vec<_>>()
        };
        assert_eq!((ids(None, None), ids(None, Some(2))), (vec!["d-3".into(), "d-2".into()], vec!["d-1".into()]));
        assert_eq!(ids(Some("store-1"), None), ["d-3", "d-1"]);
    }
}

//! Tables of matters and decisions.

use kit::store::{Connection, Row, StoreError, columns, decode, params, to_json};
use prost::Message;
use stockmesh_proto::desk::v1::{Decision, DecisionOutcome, DecisionState, MattersOfNode};
use stockmesh_proto::feed::v1::CountRequest;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_types::DAY_MS;

use super::kinds;

pub const MIGRATIONS: &[&str] = &[
    "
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
",
    "
ALTER TABLE site_matters ADD COLUMN decision_level INTEGER NOT NULL DEFAULT 0;
ALTER TABLE site_matters ADD COLUMN has_more_held_goods INTEGER NOT NULL DEFAULT 0;

ALTER TABLE site_decision ADD COLUMN subject TEXT NOT NULL DEFAULT '';
-- Pages list the decision's status until then.
ALTER TABLE site_decision ADD COLUMN listed_until_ms INTEGER NOT NULL DEFAULT 0;
CREATE INDEX site_decision_listed ON site_decision (listed_until_ms, subject, node);

-- Goods that wait for a decision, as each node last reported them.
CREATE TABLE site_held_goods (
    node TEXT NOT NULL,
    subject TEXT NOT NULL,
    item TEXT NOT NULL,
    condition INTEGER NOT NULL,        -- stockmesh.common.v1.Condition
    details BLOB NOT NULL,             -- stockmesh.desk.v1.HeldGoods
    PRIMARY KEY (node, subject)
) STRICT, WITHOUT ROWID;
",
    "
-- Adjustments that wait, or waited, for a second person.
CREATE TABLE stock_adjustment (
    decision_id TEXT PRIMARY KEY,
    details BLOB NOT NULL,             -- stockmesh.desk.v1.Decision, as it was requested
    summary TEXT NOT NULL,
    value_minor INTEGER,               -- null: the item has no known cost
    is_pending INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
",
];

/// How long after a decision expires its outcome may still be reported.
const LATE_MS: i64 = 600_000;
/// How long a decision that was carried out stays listed. Its effect reaches the desk later, by way of finance.
pub const LISTED_DONE_MS: i64 = 300_000;
/// How long an outcome stays listed that somebody must read. It outlasts a weekend.
pub const LISTED_UNREAD_MS: i64 = 3 * DAY_MS;
/// Entries that a listed decision keeps of each of its lists.
const BRIEF: usize = 20;

/// A decision with its number.
pub struct Numbered {
    pub number: u64,
    pub decision: Decision,
}

fn shown(row: &Row<'_>, now_ms: i64) -> Result<Numbered, StoreError> {
    let mut decision = Decision { answered_time_ms: row.get("answered_ms")?, ..row.message("details")? };
    if let Some(outcome) = row.get::<Option<Vec<u8>>>("outcome")? {
        let DecisionOutcome { decision_id: _, done, reason, message, count_ids } = decode(&outcome)?;
        decision.state = if done { DecisionState::Done } else { DecisionState::Refused }.into();
        (decision.reason, decision.message, decision.count_ids) = (reason, message, count_ids);
    } else if now_ms > row.get::<i64>("until_ms")? + LATE_MS {
        decision.state = DecisionState::Unanswered.into();
    }
    Ok(Numbered { number: row.get("number")?, decision })
}

/// Adds a decision. It takes the place of the settled decisions on its subject in the list of statuses.
pub fn add(connection: &Connection, decision: &Decision, until_ms: i64) -> Result<(), StoreError> {
    let Decision { decision_id, node, time_ms, .. } = decision;
    let about = decision.decision.as_ref().and_then(|made| made.about.as_ref());
    let subject = about.and_then(|about| kinds::subject(about, decision_id)).map(|subject| subject.to_string());
    let listed_until_ms = if subject.is_some() { until_ms + LISTED_UNREAD_MS } else { 0 };
    let subject = subject.unwrap_or_default();
    let sql = "UPDATE site_decision INDEXED BY site_decision_listed SET listed_until_ms = 0 \
               WHERE listed_until_ms > ?1 AND subject = ?2 AND node = ?3 AND (outcome IS NOT NULL OR until_ms < ?4)";
    connection.execute(sql, params![time_ms, subject, node, time_ms - LATE_MS])?;
    let details = decision.encode_to_vec();
    connection.insert("site_decision", columns! { decision_id, node, details, until_ms, subject, listed_until_ms })
}

/// A decision in its current state.
pub fn decision(connection: &Connection, decision_id: &str, now_ms: i64) -> Result<Option<Decision>, StoreError> {
    let sql = "SELECT * FROM site_decision WHERE decision_id = ?1";
    connection.optional_with(sql, params![decision_id], |row| Ok(shown(row, now_ms)?.decision))
}

/// Records the outcome of a decision at a node. The first outcome wins, since a node that lost its disk may report another.
pub fn answer(connection: &Connection, node: &str, outcome: &DecisionOutcome, now_ms: i64) -> Result<(), StoreError> {
    let listed_ms = if outcome.done && outcome.message.is_empty() { LISTED_DONE_MS } else { LISTED_UNREAD_MS };
    let sql = "UPDATE site_decision SET outcome = ?3, answered_ms = ?4, listed_until_ms = ?5 \
               WHERE decision_id = ?1 AND node = ?2 AND outcome IS NULL";
    connection.execute(sql, params![outcome.decision_id, node, outcome.encode_to_vec(), now_ms, now_ms + listed_ms])?;
    if outcome.done { unlist_failed_requests(connection, node, &outcome.decision_id, now_ms) } else { Ok(()) }
}

pub fn has_failed(decision: &Decision) -> bool {
    matches!(decision.state(), DecisionState::Refused | DecisionState::Unanswered)
}

/// Lets a count request that was carried out replace its sender's earlier failures at the site. Each has a subject of its own, so [`add`] can't.
fn unlist_failed_requests(connection: &Connection, node: &str, done_id: &str, now_ms: i64) -> Result<(), StoreError> {
    let (sites, mut requests) = ([node.to_owned()], Vec::new());
    each_listed(connection, Some(sites.as_slice()), &kinds::Subject::NewCount("").to_string(), now_ms, |request| {
        requests.push(request);
        true
    })?;
    let mut earlier = requests.iter().skip_while(|request| request.decision_id != done_id);
    let Some(done) = earlier.next().filter(|request| request.state() == DecisionState::Done) else { return Ok(()) };
    for failed in earlier.filter(|request| request.by == done.by && has_failed(request)) {
        let sql = "UPDATE site_decision SET listed_until_ms = 0 WHERE decision_id = ?1";
        connection.execute(sql, params![failed.decision_id])?;
    }
    Ok(())
}

/// Passes the listed decisions to `visit`, the latest first, until it returns false. An empty subject, or a kind without an id, is a prefix.
pub fn each_listed(
    connection: &Connection,
    sites: Option<&[String]>,
    subject: &str,
    now_ms: i64,
    mut visit: impl FnMut(Decision) -> bool,
) -> Result<(), StoreError> {
    let is_prefix = subject.is_empty() || subject.split_once('/').is_some_and(|(_, id)| id.is_empty());
    let last = if is_prefix { format!("{subject}{}", char::MAX) } else { subject.to_owned() };
    let sites = sites.map(|sites| to_json(&sites)).transpose()?;
    let sql = "SELECT * FROM site_decision INDEXED BY site_decision_listed \
               WHERE listed_until_ms > ?1 AND subject BETWEEN ?2 AND ?3 AND subject <> '' \
               AND (node IN (SELECT value FROM json_each(?4)) OR ?4 IS NULL) ORDER BY number DESC";
    connection
        .each_while(sql, params![now_ms, subject, last, sites], &mut |row| Ok(visit(shown(row, now_ms)?.decision)))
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
    connection.all_with(sql, params![before.unwrap_or(u64::MAX), node, size], |row| {
        let Numbered { number, decision } = shown(row, now_ms)?;
        Ok(Numbered { number, decision: briefly(decision) })
    })
}

/// Cuts the lists of a decision, which would make a page of decisions too long.
pub fn briefly(mut decision: Decision) -> Decision {
    match decision.decision.as_mut().and_then(|made| made.about.as_mut()) {
        Some(About::Stock(stock)) => stock.lines.clear(),
        Some(About::CountRequest(CountRequest { scope: Some(scope), .. })) => {
            scope.stock_keys.truncate(BRIEF);
            scope.bins.truncate(BRIEF);
        }
        Some(About::Exception(resolution)) => resolution.serials.truncate(BRIEF),
        _ => {}
    }
    decision
}

pub fn set_matters(
    connection: &Connection,
    matters: &MattersOfNode,
    decision_level: u32,
    has_more_held_goods: bool,
) -> Result<(), StoreError> {
    let details = matters.encode_to_vec();
    let row = columns! { node: matters.node, details, decision_level, has_more_held_goods };
    connection.upsert("site_matters", &["node"], row)
}

/// The decision level of a node's last full report; `None`: it never reported.
pub fn decision_level(connection: &Connection, node: &str) -> Result<Option<u32>, StoreError> {
    connection.optional("SELECT decision_level FROM site_matters WHERE node = ?1", params![node])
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
    use crate::CAPABILITIES;
    use kit::store::Store;

    use super::*;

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

//! `OpenNodeEpoch` and `NoteLateFacts`: when a node recovers, its feed so far is closed (*sealed*), and its history continues in a new *epoch*.
//!
//! Opening an epoch costs O(1), because it only increments the node's *life number* (its count of opened epochs). Cells that carry an older number
//! are stale. The next command that touches a stale cell *restamps* it: the cell gets the new number, and its counters start anew. Restamping does
//! not change the cell's free units, so its timing does not matter. Until the node reports in the new epoch, it is *fenced*: nothing is promised from
//! its cells.

use stockmesh_proto::convert::required;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{FeedPosition, NodeEpochOpened};
use stockmesh_proto::raft::v1::{NoteLateFacts, OpenNodeEpoch};
use stockmesh_types::{ExceptionCode, Reason, Reject};
use uuid::Uuid;
use uuid::fmt::Hyphenated;

use super::records::MAX_RECOVERIES;
use super::{LateFacts, Recovery, Standing, Work};
use crate::answer::{Answer, Notice};
use crate::apply::{FIRST_EPOCH, Stop, Tx};

/// The 16 bytes of a UUID, whatever its version.
pub(crate) fn uuid(text: &str, field: &str) -> Result<[u8; 16], Reject> {
    let id = Uuid::try_parse(text).ok().filter(|id| text.len() == Hyphenated::LENGTH && !id.is_nil());
    id.map(Uuid::into_bytes).ok_or_else(|| {
        let shown: String = text.chars().take(80).collect();
        Reject::new(Reason::InvalidValue, format!("{shown:?} is not a UUID")).field(field)
    })
}

/// A UUID as text.
pub(crate) fn uuid_text(id: &[u8; 16]) -> String {
    Uuid::from_bytes(*id).to_string()
}

fn position(position: &FeedPosition, field: &str) -> Result<Head, Reject> {
    Head::from_wire(position)
        .ok_or_else(|| Reject::new(Reason::InvalidValue, format!("{field}.hash is not 32 bytes")).field(field))
}

impl Tx<'_> {
    pub(crate) fn open_node_epoch(&mut self, command: &OpenNodeEpoch) -> Result<Answer, Stop> {
        let OpenNodeEpoch { node, epoch, r#final, recovery_id, lost_to } = command;
        let id = uuid(recovery_id, "recovery_id")?;
        let node = self.state.nodes.known(node, "node")?;
        let name = self.state.nodes[node].id.clone();
        if let Some(known) = self.state.recovery.find(node, &id) {
            if known.epoch == epoch + 1 {
                return Ok(Answer::NodeEpochOpened { node: name, epoch: known.epoch, recovery_id: uuid_text(&id) });
            }
            let message = format!("recovery {recovery_id} of {name} opened epoch {}: draw a fresh id", known.epoch);
            return Err(Reject::new(Reason::StaleRecovery, message).field("recovery_id").into());
        }
        if self.state.recovery.standing(node) == Standing::Lost {
            let message = format!("node {name} was given up as lost: reinstate it first");
            return Err(Reject::new(Reason::NodeLost, message).field("node").into());
        }
        if self.state.recovery.restore.waits() {
            return Err(super::restoring("a node's new epoch begins after all reports").into());
        }
        let record = &self.state.nodes[node];
        let (present, cursor) = (record.epoch.max(FIRST_EPOCH), record.cursor);
        if *epoch != present {
            let message = format!("node {name} is in epoch {present}, and epoch {epoch} is to be sealed");
            return Err(Reject::new(Reason::StaleEpoch, message).field("epoch").into());
        }
        let last = position(required(r#final, "final")?, "final")?;
        let lost_to = lost_to.as_ref().map(|to| position(to, "lost_to")).transpose()?;
        let lost_from = seal(last, cursor, lost_to)?;
        self.check_recoveries(node)?;
        self.begin_epoch(node, id, lost_from, Standing::Recovering);
        let epoch = self.state.nodes[node].epoch;
        if lost_from > 0 {
            let lost = i64::try_from(cursor.seq - lost_from + 1).unwrap_or(i64::MAX);
            let description = format!(
                "entries {lost_from} to {} of epoch {present} of node {name} exist nowhere any more: recount it",
                cursor.seq
            );
            let about = present.to_string();
            self.raise_incident(ExceptionCode::FeedGap, name.as_str(), ("epoch", &about, 0), None, lost, description);
            self.applied.notices.push(Notice::HistoryLost {
                node: name.clone(),
                epoch: stockmesh_types::Epoch(present),
                from_seq: lost_from,
                to_seq: cursor.seq,
            });
        }
        Ok(Answer::NodeEpochOpened { node: name, epoch, recovery_id: uuid_text(&id) })
    }

    /// Checks that the node has room for another recovery, because every opened epoch is remembered.
    pub(super) fn check_recoveries(&self, node: u32) -> Result<(), Reject> {
        if self.state.recovery.rights(node).is_none_or(|rights| rights.recoveries.len() < MAX_RECOVERIES) {
            return Ok(());
        }
        let name = &self.state.nodes[node].id;
        let message = format!("node {name} was recovered {MAX_RECOVERIES} times: register it under a new name");
        Err(Reject::new(Reason::TooManyRecoveries, message).field("node"))
    }

    /// Ends a node's current epoch at the cursor, and begins the next. The node is fenced, all of its cells become stale, and finance is told.
    pub(crate) fn begin_epoch(&mut self, node: u32, id: [u8; 16], lost_from: u64, standing: Standing) {
        let sealed_epoch = self.state.nodes[node].epoch.max(FIRST_EPOCH);
        let epoch = sealed_epoch + 1;
        let sealed = self.state.nodes.begin_epoch(node, epoch);
        // The node's report after a restore of the group covers facts of the epoch that ends, and none of the next one.
        // Groups of an earlier level passed over those as well.
        if self.state.feature_level() >= 3 {
            self.state.recovery.restore.forget_report(node, u64::MAX);
        }
        let record = &self.state.nodes[node];
        let (name, work) = (record.id.to_string(), self.state.feeds[record.destination].head);
        self.state.recovery.of(node).recoveries.push(Recovery { id, epoch, sealed, lost_from, work });
        self.set_standing(node, standing);
        self.state.recovery.set_fenced(node, true);
        self.applied.touched_all = true;
        self.effects.note(&id);
        self.effects.note(&epoch.to_be_bytes());
        let fact = NodeEpochOpened {
            node: name,
            epoch,
            sealed_epoch,
            sealed_seq: sealed.seq,
            sealed_hash: sealed.hash.0.to_vec(),
            lost_from_seq: lost_from,
            recovery_id: if id == [0; 16] { String::new() } else { uuid_text(&id) },
        };
        self.emit_finance(&Fact::NodeEpochOpened(fact));
    }

    /// Changes the standing of a node, and the marks in its record.
    pub(crate) fn set_standing(&mut self, node: u32, standing: Standing) {
        self.state.recovery.of(node).standing = standing;
        self.state.nodes.mark(node, self.state.recovery.marks(node));
    }

    /// The node has recounted and opened: its rights can be used again.
    pub(crate) fn end_recovery(&mut self, node: u32) {
        if self.state.recovery.standing(node) != Standing::Recovering {
            return;
        }
        self.set_standing(node, Standing::Open);
        self.state.recovery.set_fenced(node, false);
        self.applied.touched_all = true;
        self.state.recovery.queue(Work::Reopen { node, next_key: 0 });
        self.effects.note(b"open");
    }

    pub(crate) fn note_late_facts(&mut self, command: &NoteLateFacts) -> Result<Answer, Stop> {
        let NoteLateFacts { node, epoch, head } = command;
        let node = self.state.nodes.known(node, "node")?;
        let head = position(required(head, "head")?, "head")?;
        if !self.state.recovery.is_late(node, *epoch, head.seq) {
            return Ok(Answer::LateFactsNoted { noted: false });
        }
        let name = self.state.nodes[node].id.clone();
        let late = &mut self.state.recovery.of(node).late;
        match late.iter_mut().find(|late| late.epoch == *epoch) {
            Some(known) => known.to_seq = head.seq,
            None => late.push(LateFacts { epoch: *epoch, to_seq: head.seq }),
        }
        self.effects.note(&head.hash.0);
        let description = format!(
            "node {name} came up with entries of epoch {epoch}, which is over, up to {}: they have no effect",
            head.seq
        );
        let about = epoch.to_string();
        self.raise_incident(ExceptionCode::FeedGap, name.as_str(), ("epoch", &about, 0), None, 0, description);
        let epoch = stockmesh_types::Epoch(*epoch);
        self.applied.notices.push(Notice::LateFacts { node: name, epoch, to_seq: head.seq });
        Ok(Answer::LateFactsNoted { noted: true })
    }
}

/// Checks that an epoch may be sealed. `last` is the last entry that exists, `cursor` the last entry applied here. Returns the first lost entry; 0:
/// none.
fn seal(last: Head, cursor: Head, lost_to: Option<Head>) -> Result<u64, Reject> {
    match last.seq.cmp(&cursor.seq) {
        std::cmp::Ordering::Equal if last.hash != cursor.hash => {
            let message =
                format!("entry {} of the epoch has hash {} here, and {} there", last.seq, cursor.hash, last.hash);
            Err(Reject::new(Reason::FeedForked, message).field("final"))
        }
        std::cmp::Ordering::Equal => Ok(0),
        std::cmp::Ordering::Greater => {
            let message = format!(
                "the epoch ends at entry {}, and the coordinator has {}: push the rest before it is sealed",
                last.seq, cursor.seq
            );
            Err(Reject::new(Reason::SealBehind, message).field("final"))
        }
        std::cmp::Ordering::Less if lost_to == Some(cursor) => Ok(last.seq + 1),
        std::cmp::Ordering::Less => {
            let message = format!(
                "the coordinator has the epoch up to entry {} (hash {}), and it is to end at {}: replay the rest from \
                 finance's archive, or name that entry as lost_to when nobody has it",
                cursor.seq, cursor.hash, last.seq
            );
            Err(Reject::new(Reason::SealAhead, message).field("final"))
        }
    }
}

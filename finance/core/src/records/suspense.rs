//! Records of decisions about facts in suspense.

use serde::{Deserialize, Serialize};
use stockmesh_types::{Currency, FeedId};

use super::{Approval, Decision};
use crate::journal::Source;

/// Outcome for a fact in suspense.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Settled {
    /// It was tried again.
    Retried,
    /// A return was assigned to a sale.
    Assigned,
    /// It was cleared, because its partner will never arrive.
    Cleared,
}

/// A decision about a fact in suspense.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuspenseCase {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Id that its author gave it.
    pub resolution_id: String,
    /// Participant that wrote the fact.
    pub participant: String,
    /// Destination of the feed; empty: everybody.
    pub destination: String,
    /// Epoch of the writer.
    pub epoch: u64,
    /// Its entry.
    pub feed_seq: u64,
    /// Outcome that is proposed.
    pub action: Settled,
    /// Order that a return is assigned to; empty: none.
    pub order_id: String,
    /// Its line.
    pub line: u32,
    /// Counter sale that a return is assigned to; empty: none.
    pub sale_id: String,
    /// Its node.
    pub sale_node: String,
    /// Reason.
    pub reason: String,
    /// Amount that the fact is about, minor units.
    pub amount_minor: i64,
    /// Currency of the amount; none: the books can't tell.
    pub currency: Option<Currency>,
    /// State.
    pub state: Approval,
    /// Person who proposed it.
    pub prepared_by: String,
    /// Time, milliseconds since 1970-01-01T00:00:00Z.
    pub prepared_time_ms: i64,
    /// Decision of the second person; none: not needed, or not made yet.
    pub decision: Option<Decision>,
}

impl SuspenseCase {
    /// Position of the fact in its feed.
    #[must_use]
    pub fn source(&self) -> Source {
        let (participant, destination) = (self.participant.clone(), self.destination.clone());
        Source { feed: FeedId { participant, destination, epoch: self.epoch }, seq: self.feed_seq }
    }
}

/// Record key of a decision about a fact in suspense.
#[must_use]
pub fn suspense_case_key(resolution_id: &str) -> String {
    format!("suspense-case:{resolution_id}")
}

//! The result of `apply`: one outcome per command, entries for other participants, notices for people.
//!
//! Must not know: gRPC, the log's storage, waiting callers.

mod stored;

use stockmesh_types::{AllocationId, Epoch, NodeId, Quantity, Reject};

pub(crate) use self::stored::Part;
pub use self::stored::Shown;
pub use crate::apply::Answer;
use crate::codec::{Reader, Writer, Wrong};
use crate::emissions::Emissions;

/// Marks a refusal, in place of an answer's tag.
const REFUSED: u8 = 0;

/// Outcome of a request, as it is remembered.
impl Part for Result<Answer, Reject> {
    fn write(&self, to: &mut Writer) {
        match self {
            Ok(answer) => answer.write(to),
            Err(reject) => {
                to.u8(REFUSED);
                reject.write(to);
            }
        }
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            REFUSED => Err(Reject::read(from)?),
            tag => Ok(Answer::read(tag, from)?),
        })
    }
}

/// Result of one log entry.
#[derive(Clone, Debug, Default)]
pub struct Applied {
    /// One per command, in the order of the entry.
    pub outcomes: Vec<Result<Answer, Reject>>,
    /// Entries of the coordinator's own feeds.
    pub emitted: Emissions,
    /// Stock keys whose availability changed, by dense index, each at least once.
    pub touched: Vec<u32>,
    /// A node was fenced or unfenced: the availability of all its stock keys changed, in addition to `touched`.
    pub touched_all: bool,
    /// Anomalies that did not affect the outcome, for the operators' log.
    pub notices: Vec<Notice>,
}

/// An anomaly in a fact that was still applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// An epoch was sealed with entries whose bodies are lost. The feed has a gap until a recount.
    HistoryLost {
        /// Node.
        node: NodeId,
        /// The epoch that ended.
        epoch: Epoch,
        /// First entry that is lost.
        from_seq: u64,
        /// Last one.
        to_seq: u64,
    },
    /// A node declared lost had already shipped units, and two people had signed to ship them from elsewhere.
    ShippedTwice {
        /// Node.
        node: NodeId,
        /// Its allocation.
        allocation: AllocationId,
        /// Units in excess of the allocation's remainder.
        quantity: Quantity,
    },
    /// Facts of an ended epoch surfaced, and had no effect.
    LateFacts {
        /// Node.
        node: NodeId,
        /// The epoch that was over.
        epoch: Epoch,
        /// Last sequence number of the feed that surfaced.
        to_seq: u64,
    },
    /// A return names an order or line that this group does not have; finance judges it.
    UnmatchedReturn {
        /// Node that reported it.
        node: NodeId,
        /// Order as reported.
        order_id: String,
        /// Line as reported.
        line: u32,
        /// Units.
        quantity: Quantity,
    },
    /// More units of a line came back than are known to have shipped.
    ReturnBeyondShipped {
        /// Node that reported it.
        node: NodeId,
        /// Order.
        order_id: String,
        /// Line.
        line: u32,
        /// Units returned in all.
        returned: Quantity,
        /// Units known to have shipped.
        shipped: Quantity,
    },
    /// A node reported a shortfall, or that one is cured (level 0).
    Shortfall {
        /// Node.
        node: NodeId,
        /// Stock key, as text.
        stock_key: String,
        /// Units short.
        level: Quantity,
    },
    /// A node declined work: a short pick, damage, no capacity.
    Declined {
        /// Node.
        node: NodeId,
        /// Allocation.
        allocation: AllocationId,
        /// Units that will not ship from there.
        quantity: Quantity,
    },
    /// A node's first entry arrived: its epoch is known from here on.
    NodeConnected {
        /// Node.
        node: NodeId,
        /// Epoch of its store.
        epoch: Epoch,
    },
}

//! The records of the replicated state. They refer to each other by dense index; ids and names are interned once.
//!
//! Sizes are stated because a group holds millions of them. Must not know: how they are changed (`tables`).

use std::sync::{Arc, OnceLock};

use prost::bytes::Bytes;
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::NodeCosts;
use stockmesh_proto::entry::Head;
use stockmesh_types::{
    AllocationId, FeedId, Group, Incarnation, ItemId, LegalEntity, NodeId, OrderId, Quantity, StockKey,
};

use crate::cold::Cold;
use crate::cow::CowMap;
use crate::piece::Reads;

/// No record: the end of a list.
pub(crate) const NONE: u32 = u32::MAX;

/// An item of the catalog.
#[derive(Clone, Debug)]
pub(crate) struct ItemRecord {
    pub id: ItemId,
    pub description: Arc<str>,
    /// Of a base unit.
    pub weight_grams: i64,
    /// Its stock keys, in the order of their first appearance.
    pub keys: Vec<u32>,
}

/// A node of the network.
#[derive(Clone, Debug)]
pub(crate) struct NodeRecord {
    pub id: NodeId,
    pub fixed: Arc<NodeFixed>,
    /// Direction of `fixed.place`, computed when a decision first needs it; `apply` never reads it.
    pub direction: Arc<OnceLock<[f64; 3]>>,
    /// Dense index of `node/<id>` among the destinations of our feeds.
    pub destination: u32,
    /// Epoch of its store; 0 until its first entry arrived.
    pub epoch: u64,
    /// Its feed is applied up to here.
    pub cursor: Head,
    /// The life of the node's rights, and whether the node is lost.
    pub marks: Marks,
    /// Items that it may handle, by dense index.
    pub ranged: CowMap<u32, (), 256>,
}

/// Facts about a node that every change of its cells needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    /// Counts the epochs that were opened here. A cell from an earlier life is restamped before it is changed.
    pub life: u32,
    /// The node is lost: units that become free there go back to it.
    pub gone: bool,
}

/// Data of a node from its registration.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NodeFixed {
    pub kind: NodeKind,
    pub place: Place,
    pub legal_entity: LegalEntity,
    pub costs: NodeCosts,
}

impl NodeFixed {
    pub fn is_unpriced(&self) -> bool {
        self.costs == NodeCosts::default()
    }
}

/// A stock key, its cells and its backorder queue.
#[derive(Clone, Debug)]
pub(crate) struct KeyRecord {
    pub key: StockKey,
    pub item: u32,
    /// Sum of `free` over its cells.
    pub free_total: Quantity,
    /// Units in its queue.
    pub waiting_total: Quantity,
    /// Lines in its queue that some node declined, and that therefore can't use every cell.
    pub waiting_excluding: u32,
    /// By dense index of the node.
    pub cells: CowMap<u32, Cell, 64>,
    /// Lines that wait, by dense index: that is commit order.
    pub waiting: CowMap<u32, (), 128>,
    /// A hint for the leader: no answer depends on it, and a snapshot leaves it out.
    pub stirred: Stirred,
}

/// Log indices of the latest changes that may help a waiting line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stirred {
    /// Units became free somewhere.
    pub rose: u64,
    /// A line that a node declined for a day may ask that node again, or no longer waits.
    pub loosened: u64,
    /// A broken promise wants a substitute.
    pub broken: u64,
}

/// Promise rights of one cell: 72 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cell {
    /// Cumulative in this epoch, as the node said.
    pub granted: Quantity,
    /// Cumulative in this epoch, as this group committed.
    pub returned: Quantity,
    /// Cumulative in this epoch.
    pub shipped: Quantity,
    /// Promised, and not shipped or cancelled.
    pub open: Quantity,
    /// In reservations.
    pub held: Quantity,
    /// Shortfall level that the node reported last.
    pub level: Quantity,
    /// Target for `returned`, covering every applied loss and shortfall.
    pub aim: Quantity,
    /// Units in unanswered cancellation requests for a shortfall: the sum of `ask_broken`.
    pub asked: Quantity,
    /// Its latest allocation that is not closed; [`NONE`]: none.
    pub last_open: u32,
    /// The node's life that the counters belong to: see [`Cell::restamped`].
    pub life: u32,
}

impl Cell {
    pub const EMPTY: Self = Self {
        granted: 0,
        returned: 0,
        shipped: 0,
        open: 0,
        held: 0,
        level: 0,
        aim: 0,
        asked: 0,
        last_open: NONE,
        life: 0,
    };

    /// Units that can be promised.
    pub fn free(&self) -> Quantity {
        self.granted - self.returned - self.shipped - self.open - self.held
    }

    /// Units that are still to be returned, or asked back, for a loss or shortfall.
    pub fn deficit(&self) -> Quantity {
        (self.aim - self.returned - self.asked).max(0)
    }

    /// The cell at the start of a new epoch. Units that the coordinator still holds count as granted, none as returned or shipped. Units still owed
    /// for a shortfall stay owed, and form the node's whole initial shortfall, because no counter includes earlier returns any more. `free` stays the
    /// same.
    pub fn restamped(mut self, life: u32) -> Self {
        if self.life != life {
            self.granted = self.free() + self.open + self.held;
            self.aim = (self.aim - self.returned).max(0);
            self.level = self.aim;
            self.returned = 0;
            self.shipped = 0;
            self.life = life;
        }
        self
    }
}

/// An order.
#[derive(Clone, Debug)]
pub(crate) struct OrderRecord {
    pub id: OrderId,
    /// Three parts in one buffer that copies share: the encoded `stockmesh.common.v1.Order` as committed, the encoded
    /// `stockmesh.coordinator.v1.SourcingSummary` of the first decision, and the shipped serial numbers (`apply/returns.rs`).
    pub body: Bytes,
    /// Bytes of the order's part.
    pub order_bytes: u32,
    /// SHA-256 of the order as the client sent it.
    pub hash: [u8; 32],
    pub committed_ms: i64,
    /// Dense index of its first line; the others follow.
    pub first_line: u32,
    pub lines: u32,
    /// Ordered units that are neither shipped nor cancelled. `Orders::open_units` says when the order is closed.
    pub open_units: Quantity,
    /// Units that nothing covers are cancelled, not queued.
    pub cancels_shortage: bool,
    /// The body names a pickup node. Not saved: it spares each waiting line a search through all lines of the body.
    pub is_pickup: bool,
}

impl OrderRecord {
    /// Joins both parts for storage; also returns the length of the first.
    pub fn body_of(order: &[u8], sourcing: &[u8]) -> (Bytes, u32) {
        // An order of most lines takes some 400 KB.
        ([order, sourcing].concat().into(), u32::try_from(order.len()).unwrap_or(u32::MAX))
    }

    /// Encoded `stockmesh.common.v1.Order`, as it was committed.
    pub fn order(&self) -> &[u8] {
        self.body.get(..self.order_bytes as usize).unwrap_or_default()
    }

    /// Encoded `stockmesh.coordinator.v1.SourcingSummary` of the first decision, with the serial numbers behind it.
    pub fn sourcing(&self) -> &[u8] {
        self.body.get(self.order_bytes as usize..).unwrap_or_default()
    }

    /// Hash of an internal order, which represents a transfer. No client's order has this hash.
    pub const NO_HASH: [u8; 32] = [0; 32];

    /// Whether this is an internal order that represents a transfer.
    pub fn is_transfer(&self) -> bool {
        self.hash == Self::NO_HASH
    }
}

/// A line of an order: 72 bytes. Units in live allocations = ordered - cancelled - waiting - shipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LineRecord {
    pub order: u32,
    /// Number within the order.
    pub line: u32,
    pub key: u32,
    /// Its allocations form a list, in the order in which they were made.
    pub first_allocation: u32,
    pub last_allocation: u32,
    pub ordered: Quantity,
    pub cancelled: Quantity,
    pub waiting: Quantity,
    pub shipped: Quantity,
    /// Brought back by customers.
    pub returned: Quantity,
    /// A node declined some units, so the line can't use every cell of its key.
    pub excludes: bool,
    /// The line waits for pickup at a node: see `supply/fetched.rs`.
    pub fetched: bool,
}

impl LineRecord {
    /// A new order line, with no units promised, waiting or cancelled yet.
    pub fn new(order: u32, line: u32, key: u32, ordered: Quantity) -> Self {
        Self {
            order,
            line,
            key,
            first_allocation: NONE,
            last_allocation: NONE,
            ordered,
            cancelled: 0,
            waiting: 0,
            shipped: 0,
            returned: 0,
            excludes: false,
            fetched: false,
        }
    }
}

/// Whether a node declined work; later variants outweigh earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Declined {
    /// It did not.
    #[default]
    No,
    /// Declined for lack of capacity or time. The node may be asked again on its next day.
    ForNow,
    /// Another day would not help.
    ForGood,
}

/// An order line's claim on one node: 96 bytes. Dense indices grow with ids, so that an id is found by bisection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AllocationRecord {
    pub id: AllocationId,
    pub line: u32,
    pub node: u32,
    pub next_of_line: u32,
    /// Neighbours among the allocations of the cell that are not closed.
    pub earlier_in_cell: u32,
    /// Outdated in some old records: read it with `Orders::later_in_cell`.
    pub later_in_cell: u32,
    /// Whether the node declined some units. If so, the node is not asked again for this line, for now or for good.
    pub declined: Declined,
    /// The allocation was sent to the node. Until then it is changed and cancelled without asking: see `rights/release.rs`.
    pub released: bool,
    pub quantity: Quantity,
    pub shipped: Quantity,
    pub cancelled: Quantity,
    /// Part of `cancelled`.
    pub lost: Quantity,
    /// The total of `cancelled` in the latest request to the node.
    pub requested: Quantity,
    /// Units that the customer asked to cancel, and that are neither cancelled nor too late.
    pub ask_customer: Quantity,
    /// Units asked back because of a shortfall, and neither cancelled nor too late.
    pub ask_broken: Quantity,
}

impl AllocationRecord {
    /// Units that may still ship.
    pub fn open(&self) -> Quantity {
        self.quantity - self.shipped - self.cancelled
    }

    /// Units asked back for a broken promise that the node may still cancel.
    pub fn breakable(&self) -> Quantity {
        self.ask_broken.min(self.open() - self.ask_customer).max(0)
    }

    /// Open units without a cancellation request.
    pub fn unasked(&self) -> Quantity {
        (self.open() - self.ask_customer - self.ask_broken).max(0)
    }
}

/// Newest orders that may soon ship or be cancelled. A usual order has two lines and two allocations.
const FRESH_ORDERS: usize = 1 << 15;

impl Cold for OrderRecord {
    type Key = ();
    const FRESH: usize = FRESH_ORDERS;
    const READS: Reads = Reads::Seldom;
    fn key(&self) {}
}

impl Cold for LineRecord {
    type Key = ();
    const FRESH: usize = 2 * FRESH_ORDERS;
    const READS: Reads = Reads::Seldom;
    fn key(&self) {}
}

impl Cold for AllocationRecord {
    type Key = AllocationId;
    const FRESH: usize = 2 * FRESH_ORDERS;
    const READS: Reads = Reads::Seldom;
    fn key(&self) -> AllocationId {
        self.id
    }
}

/// One of our feeds.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DestinationRecord {
    /// `node/<id>` or `finance/<id>`.
    pub name: Arc<str>,
    /// The feed's full id in the group's current incarnation.
    pub feed: Arc<FeedId>,
    pub head: Head,
    pub acknowledged: Head,
}

/// The group that a state belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupRecord {
    pub group: Group,
    pub incarnation: Incarnation,
    /// Dense indices of the finance destinations.
    pub finance: Vec<u32>,
}

impl GroupRecord {
    /// The feed to one destination in the group's current incarnation.
    pub fn feed(&self, destination: &str) -> Arc<FeedId> {
        Arc::new(FeedId {
            participant: format!("coordinator/{}", self.group),
            destination: destination.to_owned(),
            epoch: u64::from(self.incarnation.0),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_life_keeps_what_is_free_promised_and_owed() {
        let old =
            Cell { granted: 20, returned: 3, shipped: 4, open: 5, held: 2, level: 6, aim: 9, asked: 2, ..Cell::EMPTY };
        let new = old.restamped(1);
        assert_eq!((new.granted, new.returned, new.shipped), (13, 0, 0));
        assert_eq!((new.free(), new.open, new.held, new.level), (old.free(), old.open, old.held, old.level));
        // Six were owed beyond the returned ones, and two of them are asked for.
        assert_eq!((old.deficit(), new.deficit(), new.aim), (4, 4, 6));
        assert_eq!(new.restamped(1), new, "once in a life");
        let again = new.restamped(2);
        assert_eq!((again.free(), again.deficit()), (new.free(), new.deficit()), "whatever was touched in between");
        // More was returned than was owed: nothing is owed.
        let covered = Cell { returned: 9, aim: 4, ..old }.restamped(1);
        assert_eq!((covered.aim, covered.level), (0, 0));
    }
}

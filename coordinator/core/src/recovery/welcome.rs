//! The welcome: a paginated message with the rights, work and settings that a node needs to start a new epoch.
//!
//! Pages are read from the current state. The node also pulls our feed from the position at which the epoch was opened. Pages and feed both carry
//! cumulative counters, so hearing a change twice does no harm. Until the node reports in the new epoch, only cancellation requests can change its
//! allocations.

use prost::Message;
use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::coordinator::v1::{NodeStanding, PurchaseOrderState, Retirement, WelcomeAllocation, WelcomeCell};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, InboundAnnounced, InboundCloseReason, InboundClosed};
use stockmesh_types::{FeedId, NodeId, Reason, Reject};

use super::Standing;
use super::epochs::{uuid, uuid_text};
use crate::State;
use crate::supply::{Document, TRANSFER_PREFIX};

/// Records that one page examines, including other nodes' records.
const LOOKED_AT: usize = 65_536;
/// Bytes of a page, about.
const PAGE_BYTES: usize = 1 << 20;

/// Positions: the section in the high byte, the index within it below.
const SECTION: u32 = 56;

/// One page.
#[derive(Clone, Debug)]
pub struct WelcomePage {
    /// Id of the recovery.
    pub recovery_id: String,
    /// The new epoch.
    pub epoch: u64,
    /// Our feed to the node.
    pub work_feed: FeedId,
    /// The position in that feed where the node resumes.
    pub work_cursor: Head,
    /// Facts that are still in force.
    pub standing: Vec<EntryBody>,
    /// Cells.
    pub cells: Vec<WelcomeCell>,
    /// Allocations.
    pub allocations: Vec<WelcomeAllocation>,
    /// Position of the next page; `None`: this is the last.
    pub next: Option<u64>,
}

/// Room that is left in a page.
struct Room {
    records: usize,
    looked_at: usize,
    bytes: usize,
}

impl Room {
    fn look(&mut self) -> bool {
        self.looked_at += 1;
        self.records > 0 && self.looked_at <= LOOKED_AT && self.bytes < PAGE_BYTES
    }

    fn take(&mut self, message: &impl Message) {
        self.records = self.records.saturating_sub(1);
        self.bytes += message.encoded_len();
    }
}

impl State {
    /// Epoch of a node, the cursor in its feed, and whether its rights can be used.
    ///
    /// # Errors
    /// [`Reason::UnknownNode`].
    pub fn node_epoch(&self, node: &NodeId) -> Result<(u64, Head, NodeStanding), Reject> {
        let record = &self.nodes[self.nodes.known(node.as_str(), "node")?];
        Ok((record.epoch, record.cursor, self.standing_message(record)))
    }

    /// Whether a node was given up as lost and reinstated, and its recovery has not begun.
    #[must_use]
    pub fn is_reinstated(&self, node: &NodeId) -> bool {
        self.nodes.find(node.as_str()).is_some_and(|node| self.recovery.standing(node) == Standing::Found)
    }

    /// Progress of a node's retirement. Scans every stock key: call it on a snapshot.
    ///
    /// # Errors
    /// [`Reason::UnknownNode`].
    pub fn retirement(&self, node: &NodeId) -> Result<Retirement, Reject> {
        Ok(self.retirement_message(self.nodes.known(node.as_str(), "node")?))
    }

    /// Whether a feed that surfaced holds facts of a sealed epoch that were neither sealed nor noted.
    #[must_use]
    pub fn surfaced_late(&self, node: &NodeId, epoch: u64, head: Head) -> bool {
        self.nodes.find(node.as_str()).is_some_and(|node| self.recovery.is_late(node, epoch, head.seq))
    }

    /// A page of at most `limit` records, from position `after` on (0: the first page).
    ///
    /// # Errors
    /// [`Reason::UnknownNode`], [`Reason::StaleRecovery`] for an id that is not of the node's current recovery.
    pub fn welcome(&self, node: &str, recovery_id: &str, after: u64, limit: usize) -> Result<WelcomePage, Reject> {
        let id = uuid(recovery_id, "recovery_id")?;
        let index = self.nodes.known(node, "node")?;
        let record = &self.nodes[index];
        let present = self.recovery.find(index, &id).filter(|recovery| recovery.epoch == record.epoch);
        let Some(recovery) = present else {
            let message = format!(
                "recovery {recovery_id} is not the present one of node {node}: seal its epoch {} with a fresh id",
                record.epoch
            );
            return Err(Reject::new(Reason::StaleRecovery, message).field("recovery_id"));
        };
        let mut page = WelcomePage {
            recovery_id: uuid_text(&id),
            epoch: record.epoch,
            work_feed: (*self.feeds[record.destination].feed).clone(),
            work_cursor: recovery.work,
            standing: Vec::new(),
            cells: Vec::new(),
            allocations: Vec::new(),
            next: None,
        };
        let mut room = Room { records: limit.max(1), looked_at: 0, bytes: 0 };
        let (mut section, mut from) = (after >> SECTION, after & ((1 << SECTION) - 1));
        while section < 6 {
            let next = match section {
                0 => self.welcome_items(index, from, &mut room, &mut page),
                1 => self.welcome_policies(index, from, &mut room, &mut page),
                2 => self.welcome_purchases(node, from, &mut room, &mut page),
                3 => self.welcome_transfers(node, from, &mut room, &mut page),
                4 => self.welcome_cells(index, from, &mut room, &mut page),
                _ => self.welcome_allocations(index, from, &mut room, &mut page),
            };
            if let Some(next) = next {
                page.next = Some((section << SECTION) | next);
                return Ok(page);
            }
            (section, from) = (section + 1, 0);
        }
        Ok(page)
    }

    /// Adds the assortment to a page. Each section returns the position to continue from, or `None` at its end.
    fn welcome_items(&self, node: u32, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        let first = u32::try_from(from).unwrap_or(u32::MAX);
        for (item, ()) in self.nodes[node].ranged.iter_from(&first) {
            if !room.look() {
                return Some(u64::from(*item));
            }
            self.tell(Fact::ItemRanged(self.item_ranged(*item, node)), room, page);
        }
        None
    }

    fn welcome_policies(&self, node: u32, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        let first = usize::try_from(from).unwrap_or(usize::MAX);
        for (position, policy) in (from..).zip(self.policies_for(node).skip(first)) {
            if !room.look() {
                return Some(position);
            }
            self.tell(Fact::GrantPolicySet(policy), room, page);
        }
        None
    }

    /// Adds the purchase orders announced to the node, including ended orders. The node skips the orders that it knows.
    fn welcome_purchases(&self, node: &str, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        for (number, order) in self.supply.purchase_orders.iter_from(from) {
            if !room.look() {
                return Some(number);
            }
            if order.node != node {
                continue;
            }
            let ended = (order.ended_ms() != 0).then(|| match order.state() {
                PurchaseOrderState::Cancelled => InboundCloseReason::Cancelled,
                _ => InboundCloseReason::Closed,
            });
            self.welcome_inbound(self.announcement(number, order), ended, room, page);
        }
        None
    }

    fn welcome_transfers(&self, node: &str, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        for (number, transfer) in self.supply.transfers.iter_from(from) {
            if !room.look() {
                return Some(number);
            }
            if transfer.destination_node == node && transfer.lines.iter().any(|line| line.shipped > 0) {
                let ended = (transfer.ended_ms() != 0).then_some(InboundCloseReason::Closed);
                self.welcome_inbound(self.transfer_announcement(number, transfer), ended, room, page);
            }
            // A restored store may wait for goods that turned round since.
            if transfer.called_back_from == node {
                let inbound_id = format!("{TRANSFER_PREFIX}{}", transfer.transfer_id);
                let reason = InboundCloseReason::Cancelled.into();
                let closed = InboundClosed { inbound_id, revision: transfer.revision, reason };
                self.tell(Fact::InboundClosed(closed), room, page);
            }
        }
        None
    }

    fn tell(&self, fact: Fact, room: &mut Room, page: &mut WelcomePage) {
        let body = self.standing_body(fact);
        room.take(&body);
        page.standing.push(body);
    }

    fn welcome_inbound(
        &self,
        announced: InboundAnnounced,
        ended: Option<InboundCloseReason>,
        room: &mut Room,
        page: &mut WelcomePage,
    ) {
        let (inbound_id, revision) = (announced.inbound_id.clone(), announced.revision);
        let closed =
            ended.map(|reason| Fact::InboundClosed(InboundClosed { inbound_id, revision, reason: reason.into() }));
        for fact in std::iter::once(Fact::InboundAnnounced(announced)).chain(closed) {
            self.tell(fact, room, page);
        }
    }

    fn welcome_cells(&self, node: u32, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        let life = self.nodes[node].marks.life;
        let first = usize::try_from(from).unwrap_or(usize::MAX);
        for (key, record) in (from..).zip(self.keys.iter_from(first)) {
            if !room.look() {
                return Some(key);
            }
            let Some(cell) = record.cells.get(&node).map(|cell| cell.restamped(life)) else { continue };
            let cell = WelcomeCell {
                stock_key: Some((&record.key).into()),
                granted: cell.granted,
                returned: cell.returned,
                shortfall_level: cell.level,
            };
            room.take(&cell);
            page.cells.push(cell);
        }
        None
    }

    fn welcome_allocations(&self, node: u32, from: u64, room: &mut Room, page: &mut WelcomePage) -> Option<u64> {
        let first = usize::try_from(from).unwrap_or(usize::MAX);
        for (index, record) in (from..).zip(self.orders.allocations().stream_from(first)) {
            if !room.look() {
                return Some(index);
            }
            // Work that awaits its release comes with the feed, when its time has come.
            if record.node != node || !record.released {
                continue;
            }
            let order = State::order_body(&self.orders[self.orders.line(record.line).order]);
            let reason = if record.ask_customer > 0 { CancelReason::Customer } else { CancelReason::PromiseBroken };
            let allocation = WelcomeAllocation {
                opened: Some(self.allocation_opened(&record, &order)),
                shipped: record.shipped,
                cancelled: record.cancelled,
                lost: record.lost,
                requested: record.requested,
                reason: if record.requested > 0 { reason.into() } else { CancelReason::Unspecified.into() },
            };
            room.take(&allocation);
            page.allocations.push(allocation);
        }
        None
    }

    fn standing_body(&self, fact: Fact) -> EntryBody {
        EntryBody {
            time_ms: self.log_time().0,
            business_date: self.log_time().date().to_string(),
            group: self.group().map_or(0, |group| group.0),
            incarnation: self.incarnation().map_or(0, |incarnation| incarnation.0),
            fact: Some(fact),
            ..EntryBody::default()
        }
    }
}

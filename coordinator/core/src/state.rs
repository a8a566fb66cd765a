//! The replicated state: the same at every replica after the same log.
//!
//! Changed only by `apply`; read by `decide`, `read` and `snapshot`. Cloning shares every chunk.
//! Must not know: clocks, the log's storage, the leader.

use std::sync::Arc;

use stockmesh_proto::entry::Head;
use stockmesh_types::{
    Epoch, FeedId, Group, Incarnation, LogTime, NodeId, Quantity, Reason, Reject, RequestId, StockKey,
};

use crate::business_settings::SettingsState;
use crate::logged::KeyParts;
use crate::network_data::NetworkState;
use crate::piece::ColdStore;
use crate::records::DestinationRecord;
use crate::recovery::{RecoveryState, restoring};
use crate::reservations::ReservationState;
use crate::rights::OrderHolds;
use crate::supply::SupplyState;
use crate::tables::{Feeds, Items, Nodes, Orders, Position, Requests, StockKeys};

/// The state of one coordinator group.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub(crate) position: Position,
    pub(crate) feeds: Feeds,
    pub(crate) items: Items,
    pub(crate) nodes: Nodes,
    /// Stock keys with their cells and queues.
    pub(crate) keys: StockKeys,
    /// Orders with their lines and allocations.
    pub(crate) orders: Orders,
    pub(crate) requests: Requests,
    /// Nodes' epochs after the first, and their recoveries.
    pub(crate) recovery: RecoveryState,
    pub(crate) supply: SupplyState,
    /// Units kept for carts.
    pub(crate) reservations: ReservationState,
    /// Network data, and shipments that are planned by it.
    pub(crate) network: NetworkState,
    /// Orders whose work is kept from nodes.
    pub(crate) holds: OrderHolds,
    /// Tax rates and refund limits.
    pub(crate) settings: SettingsState,
}

/// The position of one of our feeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedStanding {
    /// The feed: participant `coordinator/<group>`, its destination, epoch = incarnation.
    pub feed: FeedId,
    /// Its last entry.
    pub head: Head,
    /// Position that its consumer has acknowledged, as far as the log knows.
    pub acknowledged: Head,
}

/// Counts of the whole group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Items of the catalog.
    pub items: u64,
    /// Nodes.
    pub nodes: u64,
    /// Stock keys that were granted or ordered.
    pub stock_keys: u64,
    /// Orders in all.
    pub orders: u64,
    /// Orders with units that neither shipped nor were cancelled.
    pub open_orders: u64,
    /// Allocations in all.
    pub allocations: u64,
    /// Units in all backorder queues.
    pub backordered_units: Quantity,
    /// Requests that are remembered.
    pub remembered_requests: u64,
}

impl State {
    /// Before the first command: everything but `InitializeGroup` is refused with `GROUP_NOT_INITIALIZED`.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Provides a store for evicted records of orders: see [`State::cool`].
    pub fn keep_in(&mut self, store: Arc<dyn ColdStore>) {
        self.orders.keep_in(store);
    }

    /// Evicts records of orders and refunds that were unchanged for `idle_minutes` of log time. They are reloaded when next needed. In a peak,
    /// newer records are evicted too once they are saved. Each call examines only some records, so call it with each tick.
    ///
    /// Only memory use changes: commands, answers, snapshots and digests are unaffected.
    pub fn cool(&mut self, idle_minutes: u32) {
        self.cool_some(idle_minutes, LOOKS);
    }

    /// Evicts like [`State::cool`], after a log entry of so many bytes. A small entry adds few records, so few are examined.
    pub fn cool_after(&mut self, entry_bytes: usize, idle_minutes: u32) {
        self.cool_some(idle_minutes, LOOKS.min(2 + entry_bytes / BYTES_FOR_A_LOOK));
    }

    fn cool_some(&mut self, idle_minutes: u32, looks: usize) {
        let before = minute(self.log_time()).saturating_sub(idle_minutes);
        self.orders.cool(before, looks);
        self.cool_refunds(before, looks);
    }

    /// Evicts some refunds that were unchanged since the minute `before`.
    pub(crate) fn cool_refunds(&mut self, before: u32, looks: usize) {
        if let Some(store) = self.orders.store() {
            self.supply.refunds.cool(store, before, looks);
        }
    }

    /// Begins an entry of the log. Its stamp is the time of all its changes.
    pub(crate) fn begin_entry(&mut self, feature_level: u32, stamp: LogTime) {
        self.position.raise_feature_level(feature_level);
        self.position.stamp(stamp);
        let now = minute(self.log_time());
        self.orders.at_minute(now);
        self.supply.refunds.at_minute(now);
    }

    /// Number of evicted chunks, each with some hundred records of orders.
    #[must_use]
    pub fn cold_chunks(&self) -> usize {
        self.orders.cold_chunks()
    }

    /// Index of the last log entry that was applied.
    #[must_use]
    pub fn applied_index(&self) -> u64 {
        self.position.applied_index()
    }

    /// The latest stamp of the log so far.
    #[must_use]
    pub fn log_time(&self) -> LogTime {
        self.position.log_time()
    }

    /// Running SHA-256 over every entry's index and effects: equal on replicas that applied the same log.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        self.position.digest()
    }

    /// Feature level in force: the highest that a logged entry named.
    #[must_use]
    pub fn feature_level(&self) -> u32 {
        self.position.feature_level()
    }

    /// The group; `None` before `InitializeGroup`.
    #[must_use]
    pub fn group(&self) -> Option<Group> {
        self.feeds.group().map(|group| group.group)
    }

    /// The group's incarnation; `None` before `InitializeGroup`.
    #[must_use]
    pub fn incarnation(&self) -> Option<Incarnation> {
        self.feeds.group().map(|group| group.incarnation)
    }

    /// Counts of the whole group.
    #[must_use]
    pub fn counters(&self) -> Counters {
        Counters {
            items: self.items.len() as u64,
            nodes: self.nodes.len() as u64,
            stock_keys: self.keys.len() as u64,
            orders: (self.orders.len() - self.supply.transfer_orders().len()) as u64,
            open_orders: self.orders.open(),
            allocations: self.orders.allocations().len() as u64,
            backordered_units: self.keys.waiting_units(),
            remembered_requests: self.requests.len() as u64,
        }
    }

    /// The position up to which a node's feed is applied. A node that never connected has epoch 0 and the start of the chain. `None` for an
    /// unregistered node.
    #[must_use]
    pub fn node_cursor(&self, node: &NodeId) -> Option<(Epoch, Head)> {
        let record = self.nodes.get(self.nodes.find(node.as_str())?)?;
        Some((Epoch(record.epoch), record.cursor))
    }

    /// Every feed of this group with its position, in the order in which destinations were added.
    pub fn feed_heads(&self) -> impl Iterator<Item = FeedStanding> {
        self.feeds.iter().map(standing)
    }

    /// The position of the feed to `node/<id>` or `finance/<id>`; `None` for an unknown destination.
    #[must_use]
    pub fn feed_head(&self, destination: &str) -> Option<FeedStanding> {
        self.feeds.get(self.feeds.find(destination)?).map(standing)
    }

    /// Whether [`crate::decide::next_step`] may have something to propose: a stock key has both free rights and waiting units, or other work
    /// is due. There is no proposal if network data or order terms keep all waiting lines from the free units.
    #[must_use]
    pub fn backlog_nonempty(&self) -> bool {
        !self.keys.ready().is_empty() || self.backlog_beyond_queues()
    }

    /// Whether there is a backlog other than waiting units. Each step finishes some of this work.
    #[must_use]
    pub fn backlog_beyond_queues(&self) -> bool {
        !self.keys.shortfalls().is_empty()
            || self.recovery.next_work().is_some()
            || !self.recovery.broken.substitutable().is_empty()
            || !self.supply.items.to_tell().is_empty()
            || self.has_late_supply()
            || self.has_expired_reservation(self.log_time().0)
            || self.has_missed_cut_off(self.log_time().0)
            || self.has_schedule_due(self.log_time().0)
            || self.has_offer_due(self.log_time().0)
            || self.has_release_due(self.log_time().0)
            || self.supply.fetched.to_look_at().next().is_some()
    }

    /// A request with this id was answered, and is remembered.
    #[must_use]
    pub fn remembers(&self, request_id: &str) -> bool {
        RequestId::new(request_id).is_ok_and(|id| self.requests.get(id.bytes()).is_some())
    }

    /// Whether a supply is past its day, and no exception says so yet.
    pub(crate) fn has_late_supply(&self) -> bool {
        self.supply.days().first().is_some_and(|((day, _), ())| *day < self.log_time().date().days())
    }

    /// Checks the incarnation that an order was first sent to (0: none named).
    pub(crate) fn check_incarnation(&self, named: u32) -> Result<(), Reject> {
        let present = self.incarnation().map_or(0, |incarnation| incarnation.0);
        if named == present {
            return Ok(());
        }
        if named < present {
            // It may have been accepted in the time that is lost; participants that know of it have reported by the
            // end.
            return if self.recovery.restore.waits() {
                Err(restoring("an order of an earlier incarnation, or of none that it names, waits for all of them"))
            } else {
                Ok(())
            };
        }
        let message = format!("the request names incarnation {named}, and the group is in {present}: send it anew");
        Err(Reject::new(Reason::StaleIncarnation, message).field("incarnation"))
    }

    /// Dense index of a stock key that was granted or ordered before.
    pub(crate) fn key_index(&self, key: &StockKey) -> Option<u32> {
        self.key_of_parts(key.into())
    }
}

/// Chunks of each kind of record that [`State::cool`] looks at: more than an entry adds, however full it is.
pub(crate) const LOOKS: usize = 16;
/// Bytes of log for each further look. A chunk of usual orders takes ten times as many.
const BYTES_FOR_A_LOOK: usize = 4 << 10;

/// The minute of a log time, from 1970.
fn minute(time: LogTime) -> u32 {
    u32::try_from(time.0.div_euclid(60_000).max(0)).unwrap_or(u32::MAX)
}

fn standing(record: &DestinationRecord) -> FeedStanding {
    FeedStanding { feed: (*record.feed).clone(), head: record.head, acknowledged: record.acknowledged }
}

impl State {
    /// Dense index of a stock key of a message; `None` when it is malformed or was never granted or ordered.
    pub(crate) fn wire_key_index(&self, key: &stockmesh_proto::common::v1::StockKey) -> Option<u32> {
        self.key_of_parts(key.into())
    }

    /// Dense index of a stock key that is read in place.
    pub(crate) fn key_of_parts(&self, key: KeyParts<'_>) -> Option<u32> {
        self.key_of_item(self.items.find(key.item)?, key)
    }

    /// Dense index of a stock key whose item is known.
    pub(crate) fn key_of_item(&self, item: u32, key: KeyParts<'_>) -> Option<u32> {
        use stockmesh_proto::common::v1::Grade as WireGrade;
        if key.is_plain() {
            return self.items.plain_key(item);
        }
        let grade = match WireGrade::try_from(key.grade).ok()? {
            WireGrade::Unspecified | WireGrade::New => stockmesh_types::Grade::New,
            WireGrade::Refurbished => stockmesh_types::Grade::Refurbished,
        };
        self.items.get(item)?.keys.iter().copied().find(|index| {
            self.keys.get(*index).is_some_and(|record| {
                let StockKey { item: _, grade: other, owner, shelf_life_class } = &record.key;
                *other == grade && same(owner, key.owner) && same(shelf_life_class, key.shelf_life_class)
            })
        })
    }
}

/// Whether two texts are equal. Most texts here are empty and have a dangling pointer, which makes comparing their bytes slow on processors that use
/// masked loads.
fn same(a: &str, b: &str) -> bool {
    a.len() == b.len() && (a.is_empty() || a == b)
}

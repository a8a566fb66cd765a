//! An allocation at the node: work for one order line, and its progress.
//!
//! `shipped`, `cancelled`, `lost`, `picked` and `packed` are cumulative. A decline is a cancellation with a reason.
//!
//! Must not know: the counters of the cell (the stock of one stock key). Commands change an allocation and its cell together.

use std::ops::Deref;

use prost::Message;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::ShipmentPlan;
use stockmesh_proto::node::v1::{Task, TaskState};
use stockmesh_types::{AllocationId, LogTime, OrderId, Quantity, StockKey};

/// One allocation. Its [`Record`] is readable everywhere; only this module's methods write it.
#[derive(Clone, Debug, PartialEq)]
pub struct Allocation(Record);

impl Deref for Allocation {
    type Target = Record;

    fn deref(&self) -> &Record {
        &self.0
    }
}

impl From<Record> for Allocation {
    fn from(record: Record) -> Self {
        Self(record)
    }
}

/// Record of an allocation. Invariants: `shipped <= packed <= picked <= quantity`, `shipped + cancelled <= quantity`,
/// `lost <= cancelled`.
#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    /// Order.
    pub order_id: OrderId,
    /// Order line.
    pub line: u32,
    /// Goods to ship.
    pub stock_key: StockKey,
    /// Base units.
    pub quantity: Quantity,
    /// Units picked.
    pub picked: Quantity,
    /// Units packed.
    pub packed: Quantity,
    /// Units shipped.
    pub shipped: Quantity,
    /// Units cancelled, declines included.
    pub cancelled: Quantity,
    /// Part of `cancelled` that was lost.
    pub lost: Quantity,
    /// Destination.
    pub ship_to: Option<common::Place>,
    /// When the node accepted the allocation.
    pub accepted_time: LogTime,
    /// Position in acceptance order, from 1.
    pub number: u64,
    /// Handling.
    pub handling: Handling,
    /// Units that customers returned here, including returns that came before anything was shipped.
    pub returned: Quantity,
    /// Shipped units that have a lot or serial number.
    pub left_units: Vec<common::UnitGroup>,
}

/// Longest record of the units that left: an allocation must fit into one value of the store.
const MAX_LEFT_BYTES: usize = 32 * 1024;

/// Handling instructions of an allocation. Stored as is.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Handling {
    /// Transfer id; empty: the allocation is for a customer.
    #[prost(string, tag = "1")]
    pub transfer_id: String,
    /// Destination node; empty: a customer.
    #[prost(string, tag = "2")]
    pub destination_node: String,
    /// The customer takes a substitute.
    #[prost(bool, tag = "3")]
    pub allow_substitution: bool,
    /// Wave number; 0: none.
    #[prost(uint64, tag = "4")]
    pub wave: u64,
    /// Pickup that the units are staged for; empty: none.
    #[prost(string, tag = "5")]
    pub pickup_id: String,
    /// Shipment plan; `None`: the network data has none.
    #[prost(message, optional, tag = "6")]
    pub plan: Option<ShipmentPlan>,
}

impl Handling {
    /// The customer fetches the goods here, and no carrier takes them.
    #[must_use]
    pub fn is_fetched(&self) -> bool {
        self.transfer_id.is_empty() && self.plan.as_ref().is_some_and(|plan| plan.carrier.is_empty())
    }

    /// The carrier's cut-off time. Work without a cut-off sorts last.
    #[must_use]
    pub fn cut_off_ms(&self) -> i64 {
        self.plan.as_ref().map(|plan| plan.cut_off_time_ms).filter(|time| *time > 0).unwrap_or(i64::MAX)
    }
}

impl Allocation {
    /// A newly accepted allocation.
    #[must_use]
    pub fn taken_on(
        order_id: OrderId,
        line: u32,
        stock_key: StockKey,
        quantity: Quantity,
        accepted_time: LogTime,
        number: u64,
    ) -> Self {
        Self(Record {
            order_id,
            line,
            stock_key,
            quantity,
            picked: 0,
            packed: 0,
            shipped: 0,
            cancelled: 0,
            lost: 0,
            ship_to: None,
            accepted_time,
            number,
            handling: Handling::default(),
            returned: 0,
            left_units: Vec::new(),
        })
    }

    /// Sets the handling, and the destination if it is unknown. Keeps the wave and the pickup, which the node assigns. Keeps the plan
    /// if `handling` has none, because the coordinator forgets the plans of closed shipments.
    pub(crate) fn describe(&mut self, ship_to: Option<common::Place>, handling: Handling) {
        let Handling { wave, pickup_id, plan, .. } = std::mem::take(&mut self.0.handling);
        self.0.handling = Handling { wave, pickup_id, plan: handling.plan.or(plan), ..handling };
        self.0.ship_to = self.0.ship_to.take().or(ship_to);
    }

    /// Units are picked.
    pub(crate) fn pick(&mut self, units: Quantity) {
        self.0.picked += units;
    }

    /// Units are packed.
    pub(crate) fn pack(&mut self, units: Quantity) {
        self.0.packed += units;
    }

    /// Ships units. They count as picked and packed, even if those steps were not reported.
    pub(crate) fn ship(&mut self, units: Quantity) {
        self.0.shipped += units;
        self.0.packed = self.packed.max(self.shipped);
        self.0.picked = self.picked.max(self.packed);
    }

    /// Cancels units, of which `lost` are missing.
    pub(crate) fn cancel(&mut self, units: Quantity, lost: Quantity) {
        self.0.cancelled += units;
        self.0.lost += lost;
    }

    /// Merges totals known elsewhere. The cancelled total is capped at the unshipped units.
    pub(crate) fn cancel_at_least(&mut self, cancelled: Quantity, lost: Quantity) {
        self.0.cancelled = self.cancelled.max(cancelled).min(self.quantity - self.shipped);
        self.0.lost = self.lost.max(lost).min(self.cancelled);
    }

    /// Customers brought units back.
    pub(crate) fn take_back(&mut self, units: Quantity) {
        self.0.returned += units;
    }

    /// Assigns the allocation to a wave.
    pub(crate) fn join_wave(&mut self, number: u64) {
        self.0.handling.wave = number;
    }

    /// Stages the allocation for a pickup.
    pub(crate) fn set_aside(&mut self, pickup_id: &str) {
        pickup_id.clone_into(&mut self.0.handling.pickup_id);
    }

    /// Records the shipped units, so that a return of different units is recognised. A record over the size limit is dropped, and nothing is
    /// compared.
    pub(crate) fn note_left(&mut self, units: &[common::UnitGroup]) {
        let told = units.iter().filter(|group| !(group.lot.is_empty() && group.serials.is_empty()));
        let of_any_bin = |group: &common::UnitGroup| common::UnitGroup { bin: String::new(), ..group.clone() };
        let left = &mut self.0.left_units;
        left.extend(told.map(of_any_bin));
        if left.iter().map(Message::encoded_len).sum::<usize>() > MAX_LEFT_BYTES {
            left.clear();
        }
    }

    /// Units that may still be shipped or cancelled.
    #[must_use]
    pub fn left(&self) -> Quantity {
        self.quantity - self.shipped - self.cancelled
    }

    /// Units that are neither picked nor cancelled.
    #[must_use]
    pub fn to_pick(&self) -> Quantity {
        (self.quantity - self.cancelled - self.picked).max(0)
    }

    /// Stage, as people see it.
    #[must_use]
    pub fn state(&self) -> TaskState {
        if self.cancelled == self.quantity {
            TaskState::Cancelled
        } else if self.left() == 0 {
            TaskState::Shipped
        } else if self.shipped > 0 {
            TaskState::PartiallyShipped
        } else if self.packed > 0 {
            TaskState::Packed
        } else if self.picked > 0 {
            TaskState::Picking
        } else {
            TaskState::Accepted
        }
    }

    /// The API view.
    #[must_use]
    pub fn task(&self, id: AllocationId) -> Task {
        Task {
            allocation: Some(id.into()),
            order_id: self.order_id.to_string(),
            line: self.line,
            stock_key: Some((&self.stock_key).into()),
            quantity: self.quantity,
            picked: self.picked,
            packed: self.packed,
            shipped: self.shipped,
            cancelled: self.cancelled,
            lost: self.lost,
            state: self.state().into(),
            ship_to: self.ship_to.clone(),
            accepted_time_ms: self.accepted_time.0,
            transfer_id: self.handling.transfer_id.clone(),
            destination_node: self.handling.destination_node.clone(),
            // Holds are of the order: the state adds them.
            hold_reason: String::new(),
            wave: self.handling.wave,
            pickup_id: self.handling.pickup_id.clone(),
            allow_substitution: self.handling.allow_substitution,
            plan: self.handling.plan.clone(),
        }
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct AllocationValue {
    #[prost(string, tag = "1")]
    order_id: String,
    #[prost(uint32, tag = "2")]
    line: u32,
    #[prost(message, optional, tag = "3")]
    stock_key: Option<common::StockKey>,
    #[prost(int64, tag = "4")]
    quantity: i64,
    #[prost(int64, tag = "5")]
    picked: i64,
    #[prost(int64, tag = "6")]
    packed: i64,
    #[prost(int64, tag = "7")]
    shipped: i64,
    #[prost(int64, tag = "8")]
    cancelled: i64,
    #[prost(int64, tag = "9")]
    lost: i64,
    #[prost(message, optional, tag = "10")]
    ship_to: Option<common::Place>,
    #[prost(int64, tag = "11")]
    accepted_time_ms: i64,
    #[prost(uint64, tag = "12")]
    number: u64,
    #[prost(message, optional, tag = "50")]
    handling: Option<Handling>,
    #[prost(int64, tag = "51")]
    returned: i64,
    #[prost(message, repeated, tag = "52")]
    left_units: Vec<common::UnitGroup>,
}

impl Allocation {
    /// Encodes the allocation for the store.
    pub(crate) fn encode(&self) -> Vec<u8> {
        value(&self.0).encode_to_vec()
    }

    /// Reads [`Self::encode`].
    pub(crate) fn decode(value: &[u8]) -> Result<Self, String> {
        let value = AllocationValue::decode(value).map_err(|error| error.to_string())?;
        Ok(Self(record(value)?))
    }
}

fn value(record: &Record) -> AllocationValue {
    let Record {
        order_id,
        line,
        stock_key,
        quantity,
        picked,
        packed,
        shipped,
        cancelled,
        lost,
        ship_to,
        accepted_time,
        number,
        handling,
        returned,
        left_units,
    } = record;
    AllocationValue {
        order_id: order_id.to_string(),
        line: *line,
        stock_key: Some(stock_key.into()),
        quantity: *quantity,
        picked: *picked,
        packed: *packed,
        shipped: *shipped,
        cancelled: *cancelled,
        lost: *lost,
        ship_to: ship_to.clone(),
        accepted_time_ms: accepted_time.0,
        number: *number,
        handling: (*handling != Handling::default()).then(|| handling.clone()),
        returned: *returned,
        left_units: left_units.clone(),
    }
}

fn record(value: AllocationValue) -> Result<Record, String> {
    Ok(Record {
        order_id: OrderId::new(&value.order_id).map_err(|reject| reject.to_string())?,
        line: value.line,
        stock_key: convert::stock_key(&value.stock_key, "stock_key").map_err(|reject| reject.to_string())?,
        quantity: value.quantity,
        picked: value.picked,
        packed: value.packed,
        shipped: value.shipped,
        cancelled: value.cancelled,
        lost: value.lost,
        ship_to: value.ship_to,
        accepted_time: LogTime(value.accepted_time_ms),
        number: value.number,
        handling: value.handling.unwrap_or_default(),
        returned: value.returned,
        left_units: value.left_units,
    })
}

#[cfg(test)]
mod tests {
    use stockmesh_types::ItemId;

    use super::*;

    #[test]
    fn stages_follow_the_counters() {
        // quantity, picked, packed, shipped, cancelled
        let cases = [
            ((5, 0, 0, 0, 0), TaskState::Accepted),
            ((5, 1, 0, 0, 0), TaskState::Picking),
            ((5, 5, 5, 0, 0), TaskState::Packed),
            ((5, 5, 5, 2, 0), TaskState::PartiallyShipped),
            ((5, 5, 5, 2, 2), TaskState::PartiallyShipped),
            ((5, 5, 5, 3, 2), TaskState::Shipped),
            ((5, 5, 5, 5, 0), TaskState::Shipped),
            ((5, 5, 0, 0, 5), TaskState::Cancelled),
        ];
        for ((quantity, picked, packed, shipped, cancelled), state) in cases {
            let (order_id, stock_key) = (OrderId::new("o-1").unwrap(), StockKey::of(ItemId::new("A").unwrap()));
            let new = Allocation::taken_on(order_id, 1, stock_key, quantity, LogTime(0), 1);
            let allocation = Allocation(Record { picked, packed, shipped, cancelled, ..new.0 });
            assert_eq!(allocation.state(), state);
        }
    }

    #[test]
    fn a_pickup_stays_a_pickup_when_it_is_described_without_its_plan() {
        let (order_id, stock_key) = (OrderId::new("o-1").unwrap(), StockKey::of(ItemId::new("A").unwrap()));
        let mut allocation = Allocation::taken_on(order_id, 1, stock_key, 1, LogTime(0), 1);
        allocation.describe(None, Handling { plan: Some(ShipmentPlan::default()), ..Handling::default() });
        allocation.describe(None, Handling::default());
        assert!(allocation.handling.is_fetched());
    }

    #[test]
    fn what_left_is_noted_as_far_as_it_fits() {
        let group = |n: usize| common::UnitGroup {
            quantity: 1,
            bin: "A-1".into(),
            serials: vec![format!("{n:040}")],
            ..Default::default()
        };
        let (order_id, stock_key) = (OrderId::new("o-1").unwrap(), StockKey::of(ItemId::new("A").unwrap()));
        let mut allocation = Allocation::taken_on(order_id, 1, stock_key, 9, LogTime(0), 1);
        allocation.note_left(&[group(1), common::UnitGroup { quantity: 3, ..Default::default() }]);
        assert_eq!(allocation.left_units, [common::UnitGroup { bin: String::new(), ..group(1) }]);
        allocation.note_left(&(0..1_000).map(group).collect::<Vec<_>>());
        assert_eq!(allocation.left_units, []);
    }
}

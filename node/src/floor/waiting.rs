//! Work that waits for people at a site: orders by stage and cut-off, deliveries, pickups, counts, goods without a bin, refused steps.
//!
//! All of it comes from a single read of the node's state.
//!
//! Must not know: pages.

use std::collections::BTreeMap;

use stockmesh_node_core::Allocation;
use stockmesh_node_core::outbound::{OutboundKey, OutboundValue};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::CountState;
use stockmesh_proto::node::v1::{Count, Holding, Inbound, Pickup};
use stockmesh_types::{OrderId, Quantity};

use crate::engine::handhelds::{RefusedStep, last_step, refused_steps};
use crate::warehouse::batches::{Load, loads};
use crate::warehouse::refills;
use crate::writer::View;

/// Rows of one list.
const MOST: usize = 500;

/// The outbound stage of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Something is to be picked.
    Pick,
    /// Everything is picked, and a carrier takes it.
    Pack,
    /// Everything is picked, and the customer fetches it.
    SetAside,
    /// It waits for its customer.
    Staged,
    /// It is on hold.
    Held,
}

/// An order with units left to ship.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenOrder {
    /// Order.
    pub order_id: OrderId,
    /// Stage.
    pub stage: Stage,
    /// When a carrier collects it; `None`: no carrier has a time for it.
    pub cut_off_ms: Option<i64>,
    /// Units left to ship.
    pub units: Quantity,
    /// The customer picks the order up.
    pub fetched: bool,
    /// Destination node; empty: the order goes to a customer.
    pub destination: String,
    /// Trolley that it is on; empty: none.
    pub trolley: String,
    /// Its tote, or else its trolley.
    pub place: String,
    /// It is in a batch that is still being picked.
    pub is_in_batch: bool,
    /// Units left to pick.
    pub to_pick: Quantity,
    /// Position in the sequence in which work was accepted.
    number: u64,
}

impl OpenOrder {
    fn of(allocation: &Allocation) -> Self {
        Self {
            order_id: allocation.order_id.clone(),
            stage: Stage::Pack,
            cut_off_ms: None,
            units: 0,
            fetched: allocation.handling.is_fetched(),
            destination: allocation.handling.destination_node.clone(),
            trolley: String::new(),
            place: String::new(),
            is_in_batch: false,
            to_pick: 0,
            number: allocation.number,
        }
    }

    fn add(&mut self, allocation: &Allocation) {
        let handling = &allocation.handling;
        let stage = if allocation.to_pick() > 0 {
            Stage::Pick
        } else if !handling.pickup_id.is_empty() {
            Stage::Staged
        } else if handling.is_fetched() {
            Stage::SetAside
        } else {
            Stage::Pack
        };
        // The earliest stage of its lines is that of the order.
        self.stage = if self.units == 0 { stage } else { self.stage.min(stage) };
        self.units += allocation.left();
        self.to_pick += allocation.to_pick();
        self.number = self.number.min(allocation.number);
        let cut_off_ms = Some(handling.cut_off_ms()).filter(|time| *time < i64::MAX);
        self.cut_off_ms = self.cut_off_ms.into_iter().chain(cut_off_ms).min();
    }

    /// Sort key for urgency: earliest carrier cut-off first, then by sequence of acceptance.
    fn urgency(&self) -> (i64, u64) {
        (self.cut_off_ms.unwrap_or(i64::MAX), self.number)
    }
}

/// All waiting work.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Waiting {
    /// The node's clock.
    pub now_ms: i64,
    /// Orders, the most urgent first.
    pub orders: Vec<OpenOrder>,
    /// Trolleys in use.
    pub loads: Vec<Load>,
    /// Deliveries with outstanding goods.
    pub deliveries: Vec<Inbound>,
    /// Goods that wait for customers.
    pub pickups: Vec<Pickup>,
    /// Counts to be done.
    pub counts: Vec<Count>,
    /// Counts whose differences wait for a review.
    pub reviews: Vec<Count>,
    /// Sellable goods in no bin, at a site with bins.
    pub loose: Vec<Holding>,
    /// Refused steps.
    pub refused: Vec<(u64, RefusedStep)>,
    /// Refunds that wait for a second person.
    pub refunds: usize,
    /// Drawers that are open, and not counted since.
    pub open_drawers: usize,
    /// Drawers whose count waits for a second person.
    pub unsigned_drawers: usize,
    /// Last accepted step of the requesting handheld.
    pub taken: u64,
}

/// Open orders, the most urgent first.
#[must_use]
pub fn orders(view: &View<'_>) -> Vec<OpenOrder> {
    orders_with(view, &loads(view))
}

fn orders_with(view: &View<'_>, loads: &[Load]) -> Vec<OpenOrder> {
    let mut orders: BTreeMap<&OrderId, OpenOrder> = BTreeMap::new();
    for (_, allocation) in view.state.open_work() {
        orders.entry(&allocation.order_id).or_insert_with(|| OpenOrder::of(allocation)).add(allocation);
    }
    for (load, slot) in loads.iter().flat_map(|load| load.batch.slots.iter().map(move |slot| (load, slot))) {
        let Some(order) = OrderId::new(&slot.order_id).ok().and_then(|id| orders.get_mut(&id)) else { continue };
        (order.trolley, order.place) = (load.batch.trolley.clone(), load.batch.place(slot));
        if load.is_picking() {
            (order.stage, order.is_in_batch) = (Stage::Pick, true);
        }
    }
    for (key, value) in view.state.outbound() {
        if let (OutboundKey::Hold(order), OutboundValue::Hold(_)) = (key, value)
            && let Some(order) = orders.get_mut(order)
        {
            order.stage = Stage::Held;
        }
    }
    let mut orders: Vec<OpenOrder> = orders.into_values().collect();
    orders.sort_by_key(OpenOrder::urgency);
    orders
}

/// Sellable goods that are in no bin, if the site has bins.
#[must_use]
pub fn loose(view: &View<'_>) -> Vec<Holding> {
    if view.state.site().list_bins(None, 1, None).entries.is_empty() {
        return Vec::new();
    }
    // Picked units have left their bins, and go into none.
    let mut picked = refills::picked(view);
    let mut loose = view.state.loose(MOST + picked.len());
    for holding in &mut loose {
        let key = convert::stock_key(&holding.stock_key, "stock_key").ok();
        let Some(picked) = key.and_then(|key| picked.get_mut(&key)) else { continue };
        let units = holding.quantity.min(*picked);
        (holding.quantity, *picked) = (holding.quantity - units, *picked - units);
    }
    loose.retain(|holding| holding.quantity > 0);
    loose
}

/// Reads all waiting work.
#[must_use]
pub fn look(view: &View<'_>, handheld: &str) -> Waiting {
    let counts = view.state.site().list_counts(None, MOST, None).entries.into_iter();
    let (reviews, counts) = counts.partition(|count| count.state() == CountState::InReview);
    let drawers = view.archive.drawers();
    let drawers = |waits| drawers.iter().filter(|(_, drawer)| drawer.is_open() && drawer.waits == waits).count();
    let refunds = view.state.outbound().keys().filter(|key| matches!(key, OutboundKey::Refund(_))).count();
    let loads = loads(view);
    Waiting {
        now_ms: view.now.0,
        orders: orders_with(view, &loads),
        loads,
        deliveries: view.state.site().awaited(MOST, view.state.date_of(view.now), |_, _| true),
        pickups: view.state.pickups(None, MOST, None).found,
        counts,
        reviews,
        loose: loose(view),
        refused: refused_steps(view.archive),
        refunds,
        open_drawers: drawers(false),
        unsigned_drawers: drawers(true),
        taken: last_step(view.archive, handheld),
    }
}

impl Waiting {
    /// Orders at a stage, the most urgent first.
    pub fn at(&self, stage: Stage) -> impl Iterator<Item = &OpenOrder> {
        self.orders.iter().filter(move |order| order.stage == stage)
    }

    /// The order that must be ready next, for its carrier or its customer.
    #[must_use]
    pub fn soonest(&self) -> Option<&OpenOrder> {
        let open = self.orders.iter().filter(|order| matches!(order.stage, Stage::Pick | Stage::Pack));
        let timed = open.filter(|order| order.cut_off_ms.is_some_and(|time| time > self.now_ms));
        timed.min_by_key(|order| order.cut_off_ms)
    }

    /// The time by which the next order must be ready.
    #[must_use]
    pub fn next_cut_off_ms(&self) -> Option<i64> {
        self.soonest().and_then(|order| order.cut_off_ms)
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_node_core::allocation::{Handling, Record};
    use stockmesh_proto::feed::v1::ShipmentPlan;
    use stockmesh_types::{ItemId, LogTime, StockKey};

    use super::*;

    fn allocation(number: u64, picked: Quantity, carrier: &str, cut_off_time_ms: i64) -> Allocation {
        let key = StockKey::of(ItemId::new("A").unwrap());
        let taken = Allocation::taken_on(OrderId::new("o").unwrap(), 1, key, 2, LogTime(0), number);
        let plan = ShipmentPlan { carrier: carrier.into(), cut_off_time_ms, ..ShipmentPlan::default() };
        let handling = Handling { plan: Some(plan), ..Handling::default() };
        Allocation::from(Record { picked, handling, ..(*taken).clone() })
    }

    #[test]
    fn an_order_is_as_far_as_its_last_line() {
        for (lines, stage, cut_off_ms) in [
            (vec![(2, "post", 9), (0, "post", 7)], Stage::Pick, Some(7)),
            (vec![(2, "post", 9), (2, "post", 0)], Stage::Pack, Some(9)),
            (vec![(2, "", 0)], Stage::SetAside, None),
            (vec![(1, "", 0)], Stage::Pick, None),
        ] {
            let work: Vec<_> = (1..).zip(lines).map(|(n, (picked, by, at))| allocation(n, picked, by, at)).collect();
            let mut order = OpenOrder::of(&work[0]);
            work.iter().for_each(|allocation| order.add(allocation));
            assert_eq!((order.stage, order.cut_off_ms, order.number), (stage, cut_off_ms, 1));
        }
    }
}

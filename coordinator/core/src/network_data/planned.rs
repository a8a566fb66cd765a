//! Shipments of open orders with their dates, and the daily node capacity that they use.
//!
//! A shipment is a node's part of one order. Planning a shipment takes node capacity on the shipment's day. The capacity is returned if none of the
//! shipment's units have shipped and none will. A shipment is deleted when its last allocation closes. An order keeps the dates of its first
//! decision.

use stockmesh_proto::coordinator::v1::{PlannedShipment, SourcingCost};
use stockmesh_proto::feed::v1::ShipmentPlan;
use stockmesh_types::BusinessDate;

use super::{Departure, PICKUP, ParcelCost, Planned, ROUTING_LEVEL};
use crate::State;
use crate::apply::Tx;
use crate::apply::commit_order::rights_changed;
use crate::rights::Ordered;
use crate::tables::Orders;
use stockmesh_types::Reject;

/// Days for which past loads are kept; they are no longer read.
const KEPT_DAYS: i64 = 3;

/// Formats a day as text.
pub(crate) fn day_text(day: i64) -> String {
    BusinessDate::from_days(day).to_string()
}

fn day_of(text: &str) -> Option<i64> {
    BusinessDate::parse(text).ok().map(BusinessDate::days)
}

impl State {
    /// Whether a node takes no more shipments for a collection: its day is full, or its current work lasts until the cut-off. `more`: additional
    /// shipments in flight.
    pub(crate) fn is_full(&self, node: u32, leaves: &Departure, more: u32, now_ms: i64) -> bool {
        let (record, terms) = (&self.nodes[node], self.network.terms());
        let Some(site) = terms.site(record.id.as_str(), record.fixed.kind) else { return false };
        if site.capacity(leaves.day).is_some_and(|capacity| self.network.load(node, leaves.day) + more >= capacity) {
            return true;
        }
        let begins = self.begins(node, leaves, now_ms);
        begins.is_some_and(|(begins_ms, takes_ms)| begins_ms + i64::from(more + 1) * takes_ms > leaves.cut_off_ms)
    }

    /// When a node would start another shipment for a collection, and how long the work takes. Shipments that leave earlier that day go first.
    fn begins(&self, node: u32, leaves: &Departure, now_ms: i64) -> Option<(i64, i64)> {
        let (record, terms) = (&self.nodes[node], self.network.terms());
        let site = terms.site(record.id.as_str(), record.fixed.kind)?;
        let (begins_ms, takes_ms) = terms.work(site, leaves, now_ms)?;
        Some((begins_ms.max(self.network.busy_until(node, leaves)), takes_ms))
    }

    /// Stores a shipment, replacing its earlier version.
    pub(crate) fn put_planned(&mut self, order: u32, node: u32, planned: Planned) {
        let on_hold = planned.release_ms > 0 && self.holds.is_on_hold(order);
        self.network.put(order, node, planned, on_hold);
    }

    /// Adds one shipment to a node's day.
    pub(crate) fn add_load(&mut self, node: u32, leaves: &Departure) {
        let begins = self.begins(node, leaves, self.log_time().0);
        self.network.add_load(node, leaves, begins.map(|(begins_ms, takes_ms)| begins_ms + takes_ms));
    }

    /// One less.
    pub(crate) fn take_load(&mut self, node: u32, leaves: &Departure) {
        let takes_ms = self.begins(node, leaves, self.log_time().0).map(|(_, takes_ms)| takes_ms);
        self.network.take_load(node, leaves, takes_ms);
    }

    /// A part of a decision that has a date: its node and local day.
    pub(crate) fn dated(&self, part: &SourcingCost) -> Option<(u32, i64)> {
        if part.ship_date.is_empty() {
            return None;
        }
        Some((self.nodes.find(&part.node)?, day_of(&part.ship_date)?))
    }

    /// The plan sent to a node for its part of an order. Groups at an earlier level send none.
    pub(crate) fn told_plan(&self, order: u32, node: u32, body: Ordered<'_>) -> Option<ShipmentPlan> {
        if self.feature_level() < 3 {
            return None;
        }
        let Some(planned) = self.network.planned(order, node) else {
            // Nothing has a date where there is no network data; the node has to know all the same that no carrier comes.
            let pickup_node = body.pickup_node();
            let fetched = !pickup_node.is_empty() && self.nodes[node].id.as_str() == pickup_node;
            return fetched.then(|| ShipmentPlan { service: PICKUP.to_owned(), ..ShipmentPlan::default() });
        };
        Some(ShipmentPlan {
            carrier: planned.carrier.to_string(),
            service: planned.service.to_string(),
            ship_date: day_text(planned.ship_day),
            cut_off_time_ms: planned.cut_off_ms,
            delivery_date: day_text(planned.delivery_day),
        })
    }

    /// Shipments of an order that have not fully left, by node.
    pub(crate) fn shipments_of_order(&self, order: u32) -> Vec<PlannedShipment> {
        let planned = self.network.planned_of(order);
        planned
            .map(|(node, planned)| PlannedShipment {
                node: self.nodes.name(node),
                carrier: planned.carrier.to_string(),
                service: planned.service.to_string(),
                ship_date: day_text(planned.ship_day),
                cut_off_time_ms: planned.cut_off_ms,
                delivery_date: day_text(planned.delivery_day),
                release_time_ms: planned.release_ms,
            })
            .collect()
    }
}

/// Open allocations of an order at a node.
fn open_at(orders: &Orders, order: u32, node: u32) -> u32 {
    let lines = orders.lines_of(&orders[order]);
    let allocations = lines.flat_map(|(_, line)| orders.allocations_of(line));
    let open = allocations.filter(|allocation| allocation.node == node && allocation.open() > 0).count();
    u32::try_from(open).unwrap_or(u32::MAX)
}

impl Tx<'_> {
    /// Checks that the days that a decision chose have capacity left.
    pub(crate) fn check_room(&self, parts: &[SourcingCost]) -> Result<(), Reject> {
        let now_ms = self.state.log_time().0;
        let full = |part: &SourcingCost| {
            let dated = self.state.dated(part);
            let leaves = |day: i64| Departure { day, cut_off_ms: part.cut_off_time_ms };
            dated.is_some_and(|(node, day)| self.state.is_full(node, &leaves(day), 0, now_ms))
        };
        if parts.iter().any(full) { Err(rights_changed()) } else { Ok(()) }
    }

    /// Plans an order's shipments before their allocations are opened. An already planned shipment stays unchanged.
    pub(crate) fn plan_shipments(&mut self, order: u32, parts: &[SourcingCost]) {
        for part in parts {
            let Some((node, ship_day)) = self.state.dated(part) else { continue };
            if self.state.network.planned(order, node).is_some() {
                continue;
            }
            let (carrier, service) = self.state.network.terms().names(&part.carrier, &part.service);
            let delivery_day = day_of(&part.delivery_date).unwrap_or(ship_day);
            let cut_off_ms = part.cut_off_time_ms;
            let release_ms = self.state.release_time(node, cut_off_ms);
            // Units opened there without a date, such as substitutes, leave with it.
            let open = open_at(&self.state.orders, order, node);
            let cost = if self.state.feature_level() >= ROUTING_LEVEL { part.into() } else { ParcelCost::default() };
            let planned =
                Planned { ship_day, delivery_day, cut_off_ms, release_ms, carrier, service, open, left: false, cost };
            self.state.put_planned(order, node, planned);
            self.state.add_load(node, &Departure { day: ship_day, cut_off_ms });
        }
        self.state.network.forget_days(self.state.log_time().date().days() - KEPT_DAYS);
    }

    /// Drops planned shipments of a decision that no promise belongs to.
    pub(crate) fn drop_empty_shipments(&mut self, order: u32, parts: &[SourcingCost]) {
        for (node, _) in parts.iter().filter_map(|part| self.state.dated(part)).collect::<Vec<_>>() {
            if self.state.network.planned(order, node).is_some_and(|planned| planned.open == 0) {
                self.shipment_shrank(order, node, false);
            }
        }
    }

    /// An allocation of a shipment was opened.
    pub(crate) fn shipment_grew(&mut self, order: u32, node: u32) {
        self.state.network.grow(order, node);
    }

    /// An allocation of a shipment is closed; `left`: some of it was shipped.
    pub(crate) fn shipment_shrank(&mut self, order: u32, node: u32, left: bool) {
        if !self.state.network.shrink(order, node, left) {
            return;
        }
        // A parcel that has not left waits for the units that move to its node.
        let stays = self.state.feature_level() >= ROUTING_LEVEL
            && self.state.network.planned(order, node).is_some_and(|planned| !planned.left)
            && self.state.stands_in(order, node);
        if !stays {
            self.end_shipment(order, node);
        }
    }

    /// Deletes a planned shipment, and returns its capacity unless some of it has left.
    pub(crate) fn end_shipment(&mut self, order: u32, node: u32) {
        if let Some(planned) = self.state.network.take(order, node).filter(|planned| !planned.left) {
            self.state.take_load(node, &planned.leaves());
        }
        self.settle_cut_off(order, node);
    }
}

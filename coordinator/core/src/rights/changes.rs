//! A new destination or new delivery terms for an order that nodes work on.
//!
//! A node follows the instructions that came with its work, so it is asked to give the work back. The order keeps its old body and taxes until every
//! node has answered: a parcel that leaves meanwhile is then booked as it went. All further work of the order is held back for that time.
//! Must not know: where the units go.

use stockmesh_proto::common::v1::{HoldReason, NodeKind, Order};
use stockmesh_proto::coordinator::v1::PendingChange;
use stockmesh_proto::feed::v1::OrderDeliveryChanged;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::AmendOrder;
use stockmesh_types::{ExceptionCode, Quantity, Reason, Reject};

use super::Hold;
use super::reroutes::Change;
use crate::State;
use crate::apply::Tx;
use crate::network_data::ROUTING_LEVEL;
use crate::records::{AllocationRecord, LineRecord};

/// Reason of the hold that a pending change keeps. It is no `HoldReason`, and people don't see it.
pub(super) const CHANGING: i32 = -1;

impl State {
    /// An order as it will be once its pending change and this amendment have taken effect, without new lines.
    pub(crate) fn body_after(&self, order: u32, asked: Option<&AmendOrder>) -> Order {
        let mut body = Self::order_body(&self.orders[order]);
        for change in self.holds.reroutes.change(order).map(|change| &change.asked).into_iter().chain(asked) {
            body.ship_to = change.ship_to.clone().or(body.ship_to);
            body.delivery = change.delivery.clone().or(body.delivery);
        }
        body
    }

    /// Whether nodes would need other instructions. A destination always counts: the street may be new, which only the desk knows.
    pub(crate) fn is_change(&self, order: u32, asked: &AmendOrder) -> bool {
        let terms = || self.body_after(order, None).delivery.unwrap_or_default();
        asked.ship_to.is_some() || asked.delivery.as_ref().is_some_and(|delivery| *delivery != terms())
    }

    /// Whether a node has packed units of an allocation that have not left.
    pub(crate) fn is_packed(&self, allocation: u32) -> bool {
        self.holds.reroutes.packed(allocation) > self.orders.allocation(allocation).shipped
    }

    fn shipped_of(&self, order: u32) -> Quantity {
        self.orders.lines_of(&self.orders[order]).map(|(_, line)| line.shipped).sum()
    }

    /// Refuses an amendment that the order's nodes could not follow.
    pub(crate) fn check_change(&self, order: u32, asked: &AmendOrder) -> Result<(), Reject> {
        let record = &self.orders[order];
        let refuse = |field: &str, message: String| Err(Reject::new(Reason::AtNodes, message).field(field));
        let is_change = self.is_change(order, asked);
        let field = if asked.ship_to.is_some() { "ship_to" } else { "delivery" };
        let with_goods = !asked.add.is_empty() || !asked.lower.is_empty();
        if is_change && asked.ship_to.is_some() && self.shipped_of(order) > 0 {
            return refuse(
                field,
                format!("a parcel of order {} has left: cancel the rest, and order it anew", record.id),
            );
        }
        let Some(node) = self.nodes_at_work(record).first().map(|node| self.nodes.name(*node)) else { return Ok(()) };
        let is_fetched = self.concerns_pickup(order, asked);
        if self.holds.reroutes.change(order).is_some() && (with_goods || is_fetched) {
            return refuse("order_id", format!("an earlier change of order {} waits for {node} to answer", record.id));
        }
        if !is_change || (is_fetched && asked.moves) {
            return Ok(());
        }
        if is_fetched {
            return refuse(field, format!("{node} is preparing order {} for its pickup", record.id));
        }
        if with_goods {
            return refuse(field, format!("{node} has work for order {}: change its goods separately", record.id));
        }
        for (_, line) in self.orders.lines_of(record) {
            if line.waiting < 0 {
                return refuse(
                    field,
                    format!("order {} may leave twice: wait until its nodes have answered", record.id),
                );
            }
            for (index, allocation) in self.orders.indexed_allocations_of(line).filter(|(_, of)| is_at_node(of)) {
                let node = &self.nodes[allocation.node];
                if self.is_packed(index) {
                    return refuse(field, format!("{} has packed order {} already", node.id, record.id));
                }
                // A partner's node gives work back without asking the partner, who would then ship it twice.
                let is_partner = matches!(node.fixed.kind, NodeKind::ThirdPartyLogistics | NodeKind::DropShipSupplier);
                if is_partner && !asked.moves {
                    let message =
                        format!("{} is a partner, and may have packed order {}: call them", node.id, record.id);
                    return refuse(field, message);
                }
            }
        }
        Ok(())
    }

    /// Whether an amendment sets the destination or terms of an order that is, or becomes, a pickup.
    pub(crate) fn concerns_pickup(&self, order: u32, asked: &AmendOrder) -> bool {
        let is_fetched = |body: Order| body.delivery.is_some_and(|terms| !terms.pickup_node.is_empty());
        (asked.ship_to.is_some() || asked.delivery.is_some())
            && (is_fetched(self.body_after(order, None)) || is_fetched(self.body_after(order, Some(asked))))
    }

    /// An order's pending change, for its status.
    pub(crate) fn pending_change(&self, order: u32) -> Option<PendingChange> {
        let Change { request_id, asked, shipped: _ } = &**self.holds.reroutes.change(order)?;
        Some(PendingChange {
            request_id: request_id.clone(),
            ship_to: asked.ship_to.clone(),
            delivery: asked.delivery.clone(),
            nodes: self.nodes_at_work(&self.orders[order]).into_iter().map(|node| self.nodes.name(node)).collect(),
        })
    }

    /// Whether no node may still ship by the old instructions, except where two people have accepted that.
    fn is_given_back(&self, order: u32) -> bool {
        let at_nodes = |line: &LineRecord| -> Quantity {
            self.orders.allocations_of(line).filter(|of| of.released).map(AllocationRecord::open).sum()
        };
        self.orders.lines_of(&self.orders[order]).all(|(_, line)| at_nodes(line) + line.waiting.min(0) <= 0)
    }
}

fn is_at_node(allocation: &AllocationRecord) -> bool {
    allocation.released && allocation.open() > 0
}

impl Tx<'_> {
    /// Begins a change, or adds to the pending one. The caller asks the work back.
    pub(crate) fn begin_change(&mut self, order: u32, command: &AmendOrder) {
        let pending = self.state.holds.reroutes.change(order);
        // A desk finds the address that it keeps by the request that named the destination.
        let named = pending.filter(|change| change.asked.ship_to.is_some() && command.ship_to.is_none());
        let request_id = named.map_or(&self.request_id, |change| &change.request_id).clone();
        let earlier = pending.map(|change| change.asked.clone()).unwrap_or_default();
        let (ship_to, taxes) = match &command.ship_to {
            Some(place) => (Some(place.clone()), command.taxes.clone()),
            None => (earlier.ship_to, earlier.taxes),
        };
        let delivery = command.delivery.clone().or(earlier.delivery);
        let asked = AmendOrder { ship_to, delivery, taxes, ..AmendOrder::default() };
        let change = Change { request_id, asked, shipped: self.state.shipped_of(order) };
        self.state.holds.reroutes.begin_change(order, change);
        let hold = Hold { note: "".into(), since_ms: self.state.log_time().0, placed_by: "".into() };
        self.state.keep_back(order, CHANGING, hold);
        self.note_reroute(order);
    }

    /// Notes that an order's pending change may be over, or that one of its planned shipments may have lost its units.
    pub(crate) fn note_reroute(&mut self, order: u32) {
        if self.state.feature_level() >= ROUTING_LEVEL {
            self.rerouted.push(order);
        }
    }

    /// Notes that units of an order shipped or were given back.
    pub(crate) fn note_progress(&mut self, order: u32) {
        if self.state.holds.reroutes.change(order).is_some() {
            self.rerouted.push(order);
        }
    }

    /// Follows up on the orders that the command noted.
    pub(crate) fn settle_reroutes(&mut self) {
        let mut orders = std::mem::take(&mut self.rerouted);
        orders.sort_unstable();
        orders.dedup();
        for order in orders {
            self.drop_idle_shipments(order);
            // Finance may yet tell how the change ended.
            if !self.state.recovery.restore.waits() {
                self.settle_change(order);
            }
        }
    }

    /// Ends a pending change once all work is back, or as soon as a parcel has left without it.
    fn settle_change(&mut self, order: u32) {
        let Some(change) = self.state.holds.reroutes.change(order).cloned() else { return };
        let Change { request_id, asked, shipped } = &*change;
        let late = self.state.shipped_of(order) - shipped;
        if late == 0 && !self.state.is_given_back(order) {
            return;
        }
        self.state.holds.reroutes.end_change(order);
        let is_over = self.state.is_over(order);
        // An order has one destination. Other terms still serve the units that are left.
        let too_late = late > 0 && (asked.ship_to.is_some() || is_over);
        if !too_late {
            let mut body = self.state.body_after(order, Some(asked));
            if let Some(taxes) = asked.taxes.as_ref().filter(|_| !is_over) {
                self.change_taxes(order, &mut body, taxes);
            }
            self.change_body(order, &body);
        }
        self.tell_changed(order, request_id, asked, too_late);
        if late > 0 {
            let id = self.state.orders[order].id.to_string();
            let how = if asked.ship_to.is_some() { "to the old address" } else { "on the old delivery terms" };
            let description = format!("a parcel left {how} before its site heard of the change");
            self.raise_incident(ExceptionCode::ChangeTooLate, "", ("order", &id, 0), None, late, description);
        }
        if too_late && !is_over {
            let note =
                "A parcel left before the address could be changed. The rest would follow it to the old address.";
            self.begin_hold(order, HoldReason::Address, note, "");
        }
        self.state.let_go(order, CHANGING);
        self.promise_changed(order);
    }

    /// Tells finance and desks how a change ended.
    pub(crate) fn tell_changed(&mut self, order: u32, request_id: &str, asked: &AmendOrder, too_late: bool) {
        self.emit_finance(&Fact::OrderDeliveryChanged(OrderDeliveryChanged {
            order_id: self.state.orders[order].id.to_string(),
            request_id: request_id.to_owned(),
            ship_to: asked.ship_to.clone(),
            delivery: asked.delivery.clone(),
            too_late,
        }));
    }

    /// Restores the end of a change that came after the backup, from finance's report.
    pub(crate) fn change_found(&mut self, fact: &OrderDeliveryChanged) {
        let Some(order) = self.state.orders.by_id(&fact.order_id) else { return };
        if self.state.holds.reroutes.change(order).is_some() {
            self.state.holds.reroutes.end_change(order);
            self.state.let_go(order, CHANGING);
        }
        if !fact.too_late {
            let asked =
                AmendOrder { ship_to: fact.ship_to.clone(), delivery: fact.delivery.clone(), ..AmendOrder::default() };
            let body = self.state.body_after(order, Some(&asked));
            self.change_body(order, &body);
        }
    }
}

//! `AmendOrder`: changes a placed order, all or nothing.
//!
//! Removed units are cancelled as by `CancelOrder`: only the node's confirmation frees them. New lines are checked and promised like the lines of a
//! new order. [`crate::tables::Orders::lines_of`] returns both the original and the added lines of an order.

use prost::Message;
use stockmesh_proto::common::v1::{CancelReason, DeliveryTerms, Order, ShortagePolicy};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::OrderPlaced;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::{AddedPromise, AmendOrder, Promise, Reroute};
use stockmesh_types::{Quantity, Reason, Reject};

use super::super::emit::Delivery;
use super::super::tax_changes::check_basis;
use super::super::{Stop, Tx};
use super::{Line, rights_changed};
use crate::State;
use crate::answer::Answer;
use crate::fault::full;
use crate::logged::{OrderParts, Unread, pickup_of};
use crate::network_data::ROUTING_LEVEL;
use crate::records::LineRecord;
use crate::rights::{NewAllocation, hold_reason};
use crate::tables::Orders;
use crate::validate::MAX_LINES;

impl State {
    /// Refuses to change an order that is over.
    pub(crate) fn check_open(&self, order: u32) -> Result<(), Reject> {
        if !self.is_over(order) {
            return Ok(());
        }
        let id = &self.orders[order].id;
        let message = format!("everything of order {id} has shipped or is cancelled: place a new one");
        Err(Reject::new(Reason::OrderClosed, message).field("order_id"))
    }

    /// Refuses a change of pickup node once a node has the work, because that node would follow its first instructions.
    pub(crate) fn check_pickup(&self, order: u32, delivery: &DeliveryTerms) -> Result<(), Reject> {
        let record = &self.orders[order];
        let present = pickup_of(record.order());
        let at_work = if present == delivery.pickup_node { Vec::new() } else { self.nodes_at_work(record) };
        let Some(node) = at_work.first() else { return Ok(()) };
        let how = if present.is_empty() { "to be shipped".to_owned() } else { format!("to be fetched at {present}") };
        let message = format!(
            "{} has work for order {}, {how}, and would not do otherwise: move the order, or cancel what has not left and order it anew",
            self.nodes.name(*node),
            record.id
        );
        Err(Reject::new(Reason::AtNodes, message).field("delivery.pickup_node"))
    }
}

impl Tx<'_> {
    pub(crate) fn amend_order(&mut self, command: &AmendOrder) -> Result<Answer, Stop> {
        let AmendOrder { order_id, lower, add, delivery, ship_to, promises, shipments, holds, .. } = command;
        let AmendOrder { moves, from_node, substitutes, taxes, .. } = command;
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("units that seem to wait may be at a node").into());
        }
        let order = self.state.orders.named(order_id)?;
        self.state.check_open(order)?;
        let at_lower = |reject: Reject| Reject { field: reject.field.replacen("lines", "lower", 1), ..reject };
        let taken = if lower.is_empty() { Vec::new() } else { self.wanted(order, lower).map_err(at_lower)? };
        if taken.is_empty() && !lower.is_empty() {
            let message = format!("nothing of what is named of order {order_id} is left to cancel");
            return Err(Reject::new(Reason::NothingToCancel, message).field("lower").into());
        }
        if let Some(DeliveryTerms { pickup_node, .. }) = delivery.as_ref().filter(|of| !of.pickup_node.is_empty()) {
            self.state.nodes.known(pickup_node, "delivery.pickup_node")?;
        }
        if let Some(delivery) = delivery.as_ref().filter(|_| self.state.feature_level() >= 4 && !moves) {
            self.state.check_pickup(order, delivery)?;
        }
        if let Some(place) = ship_to {
            convert::check_place(&Some(place.clone()), "ship_to")?;
        }
        let is_change = self.state.feature_level() >= ROUTING_LEVEL && self.state.is_change(order, command);
        if self.state.feature_level() >= ROUTING_LEVEL {
            self.state.check_change(order, command)?;
            if let Some(reroute) = &command.reroute {
                return self.reroute_order(order, command, reroute);
            }
            // The work was released after the decision.
            if is_change && !moves && !self.state.nodes_at_work(&self.state.orders[order]).is_empty() {
                return Err(rights_changed().into());
            }
        }
        if ship_to.is_some() {
            check_no_work(&self.state.orders, order)?;
        }
        let mut body = State::order_body(&self.state.orders[order]);
        if let Some(change) = taxes {
            check_basis(&body, change)?;
        }
        // Finance knows no such order, and a repeat of the whole order would pass for another one.
        if !add.is_empty() && body.currency_code.is_empty() && self.state.feature_level() >= 3 {
            let message = format!(
                "after a restore of the group only work of order {order_id} was found, not its currency and prices: order anew what it lacks"
            );
            return Err(Reject::new(Reason::OrderPricesUnknown, message).field("add").into());
        }
        // Terms that only repeat a pending change take effect with it.
        if delivery.is_some() && self.state.holds.reroutes.change(order).is_none() {
            body.delivery.clone_from(delivery);
        }
        if ship_to.is_some() {
            body.ship_to.clone_from(ship_to);
        }
        // The new lines as an order of their own: checked like any other.
        let added = Order { lines: add.clone(), charges: Vec::new(), ..body.clone() };
        let promises: Vec<Promise> = promises
            .iter()
            .map(|AddedPromise { line, node_index, quantity }| Promise {
                line: *line,
                node_index: *node_index,
                quantity: *quantity,
            })
            .collect();
        let lines = if add.is_empty() { Vec::new() } else { self.check_added(order, &added, &promises)? };
        self.check_room(shipments)?;
        let holds = holds.iter().map(|reason| hold_reason(*reason)).collect::<Result<Vec<_>, _>>()?;
        let moved = if *moves { self.state.check_move(order, from_node, substitutes)? } else { Vec::new() };

        if let Some(change) = taxes {
            self.change_taxes(order, &mut body, change);
        }
        let (cancelled, requested) = self.take_off(taken)?;
        body.lines.extend(add.iter().cloned());
        self.change_body(order, &body);
        if is_change {
            self.tell_changed(order, &self.request_id.clone(), command, false);
        }
        if is_change || (self.state.feature_level() < ROUTING_LEVEL && (delivery.is_some() || ship_to.is_some())) {
            self.source_again(order)?;
        }
        let requested = requested + self.ask_to_move(&moved)?;
        if !lines.is_empty() {
            self.emit_finance(&Fact::OrderPlaced(OrderPlaced { order: Some(added.clone()), adds: true }));
            self.begin_holds(order, holds);
            self.plan_shipments(order, shipments);
            self.promise_added(order, &added, &lines, &promises)?;
            self.drop_empty_shipments(order, shipments);
        }
        Ok(Answer::OrderCancelled { order, cancelled, requested })
    }

    /// A move or a change with its decision. A change without work at nodes is over at the end of this command.
    fn reroute_order(&mut self, order: u32, command: &AmendOrder, reroute: &Reroute) -> Result<Answer, Stop> {
        if let Some(change) = &command.taxes {
            check_basis(&State::order_body(&self.state.orders[order]), change)?;
        }
        let moved = self.state.check_reroute(order, command, reroute)?;
        self.check_room(&self.state.unplanned(order, &reroute.shipments))?;

        let is_change = self.state.is_change(order, command);
        if is_change {
            self.begin_change(order, command);
        }
        if command.moves {
            self.state.holds.reroutes.set_moved(order, true);
        }
        let requested = self.reroute(order, &moved, &reroute.shipments, is_change)?;
        let body = crate::State::order_body(&self.state.orders[order]);
        for AddedPromise { line, node_index, quantity } in &reroute.promises {
            let line = self.state.orders.line_index(&self.state.orders[order], *line).ok_or_else(rights_changed)?;
            self.promise_waiting(&body, line, *node_index, *quantity, &[])?;
        }
        Ok(Answer::OrderCancelled { order, cancelled: 0, requested })
    }

    /// Sources unreleased units again: they go first in their queue, and the next step promises them.
    fn source_again(&mut self, order: u32) -> Result<(), Stop> {
        for index in self.state.orders.awaiting_release(order) {
            let record = *self.state.orders.allocation(index);
            self.withdraw(index, record.open())?;
            self.set_waiting(record.line, self.state.orders.line(record.line).waiting + record.open());
        }
        Ok(())
    }

    /// Checks new lines against the order, and their promises against the current rights.
    fn check_added(&self, order: u32, added: &Order, promises: &[Promise]) -> Result<Vec<Line>, Reject> {
        let record = &self.state.orders[order];
        let present = self.state.orders.lines_of(record).count();
        if present + added.lines.len() > MAX_LINES {
            let message =
                format!("{present} lines and {} more, and an order holds at most {MAX_LINES}", added.lines.len());
            return Err(Reject::new(Reason::TooManyLines, message).field("add"));
        }
        for (n, line) in added.lines.iter().enumerate() {
            if self.state.orders.line_index(record, line.line).is_some() {
                let message = format!("the order has a line {} already: take a number after its last", line.line);
                return Err(Reject::new(Reason::DuplicateLine, message).field(format!("add[{n}].line")));
            }
        }
        let encoded = added.encode_to_vec();
        let wrong = |Unread| Reject::new(Reason::InvalidValue, "the order can't be read").field("add");
        let parts = OrderParts::read(&encoded).map_err(wrong)?;
        let lines = self.check_order(&parts, promises, None).map_err(|reject| {
            let field = reject.field.replacen("order.lines", "add", 1);
            Reject { field, ..reject }
        })?;
        let short: Quantity = lines.iter().map(|line| line.ordered - line.promised).sum();
        if short > 0 && added.shortage_policy == i32::from(ShortagePolicy::AllOrNothing) {
            let message = format!("{short} units can't be promised now, and the order is all or nothing");
            return Err(Reject::new(Reason::InsufficientRights, message).field("add"));
        }
        Ok(lines.into_vec())
    }

    /// Replaces the stored body of an order.
    pub(crate) fn change_body(&mut self, order: u32, body: &Order) {
        let encoded = body.encode_to_vec();
        self.effects.note(&encoded);
        let moves = pickup_of(self.state.orders[order].order()) != pickup_of(&encoded);
        if moves {
            self.change_pickup(order, false);
        }
        self.state.orders.rewrite(order, &encoded);
        if moves {
            self.change_pickup(order, true);
        }
        self.waits_anew(order);
    }

    fn promise_added(&mut self, order: u32, added: &Order, lines: &[Line], promises: &[Promise]) -> Result<(), Stop> {
        let first = u32::try_from(self.state.orders.lines().len()).map_err(|_| full("order lines"))?;
        self.add_lines(order, lines)?;
        let count = u32::try_from(lines.len()).map_err(|_| full("order lines"))?;
        (first..first + count).for_each(|line| self.state.orders.note_line(line));
        // All that it had before may just have been taken off.
        self.state.orders.open_more(order, lines.iter().map(|line| line.ordered).sum());
        if added.lines.iter().any(|line| line.ship_group > 0) {
            let waits = |number: u32| {
                let line = lines.iter().find(|line| line.number == number);
                !self.state.orders[order].cancels_shortage && line.is_some_and(|line| line.promised < line.ordered)
            };
            let groups: Vec<(u32, bool)> = added.lines.iter().map(|line| (line.ship_group, waits(line.line))).collect();
            self.begin_groups(order, groups.into_iter());
        }
        let delivery = Delivery::of(added);
        for Promise { line, node_index: node, quantity } in promises.iter().copied() {
            // It was checked that the line is there; lines stand by number.
            let at = lines.partition_point(|known| known.number < line);
            let line = first + u32::try_from(at).map_err(|_| full("order lines"))?;
            self.open_allocation(&NewAllocation { line, node, quantity, order: added.into(), delivery: &delivery })?;
        }
        for (line, record) in (first..).zip(lines) {
            let short = record.ordered - record.promised;
            if added.shortage_policy == i32::from(ShortagePolicy::Cancel) {
                self.cancel_for_good(line, short, CancelReason::Shortage);
            } else if short > 0 {
                self.set_waiting(line, short);
            }
        }
        Ok(())
    }
}

/// Checks that no work of an order was released to a node.
fn check_no_work(orders: &Orders, order: u32) -> Result<(), Reject> {
    let record = &orders[order];
    let at_nodes = |line: &LineRecord| line.ordered - line.cancelled - line.waiting;
    let promised: Quantity = orders.lines_of(record).map(|(_, line)| at_nodes(line)).sum();
    let awaiting = orders.awaiting_release(order);
    let unheard: Quantity = awaiting.iter().map(|index| orders.allocation(*index).open()).sum();
    if promised == unheard {
        return Ok(());
    }
    let message = format!(
        "nodes have work for order {}: cancel what has not shipped, and order it anew to where it should go",
        record.id
    );
    Err(Reject::new(Reason::AtNodes, message).field("ship_to"))
}

//! Order holds: an order with a hold keeps its units, and its work waits at the coordinator (`HoldOrder`, `LiftHold`, and orders that begin
//! with holds).
//!
//! The units are promised like all others. Until a node has the work, the coordinator changes or cancels it without asking the node. When the last
//! hold is lifted, the work goes out, at once or at its release time.
//!
//! The credit check is such a hold. Finance judges the waiting orders one at a time, so two orders that together exceed the limit are never
//! both released. Asking finance before each release would stop all orders while finance is down.
//! Must not know: the people and services that lift a hold.

use std::collections::BTreeSet;
use std::sync::Arc;

use stockmesh_proto::common::v1::{HoldReason, Order, OrderHold, PaymentTerms};
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::OrderStatus;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderHeld, OrderHoldLifted};
use stockmesh_proto::raft::v1::{HoldOrder, LiftHold};
use stockmesh_types::{Principal, Quantity, Reason, Reject, is_second_person};

use super::changes::CHANGING;
use super::order_holds::JUDGED;
use super::{Hold, HoldRecord};
use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};
use crate::page::{Page, page};

/// Parses a hold reason, which must be set and known.
///
/// # Errors
/// [`Reason::UnspecifiedEnum`].
pub(crate) fn hold_reason(number: i32) -> Result<HoldReason, Reject> {
    HoldReason::try_from(number).ok().filter(|reason| *reason != HoldReason::Unspecified).ok_or_else(|| {
        let message = format!("{number} is no reason for a hold: payment, fraud, credit, address, review or price");
        Reject::new(Reason::UnspecifiedEnum, message).field("reason")
    })
}

fn not_on_hold(order_id: &str) -> Reject {
    let message = format!("order {order_id} is not on hold for this reason: see its holds with a look-up");
    Reject::new(Reason::NotOnHold, message).field("reason")
}

impl State {
    /// Holds of an order.
    pub(crate) fn order_holds(&self, order: u32) -> Vec<OrderHold> {
        let shown = self.holds.of(order).filter(|(reason, _)| *reason != CHANGING);
        shown.map(|(reason, hold)| hold.to_wire(reason)).collect()
    }

    /// Holds that an order's channel imposes from the start, regardless of the request.
    pub(crate) fn first_holds(&self, order: &Order) -> Vec<i32> {
        let checked = self.network.terms().channel(&order.channel).is_some_and(|channel| channel.credit_check);
        let on_account = order.payment_terms == i32::from(PaymentTerms::OnAccount);
        if checked && on_account { vec![HoldReason::Credit.into()] } else { Vec::new() }
    }

    /// Orders on hold, for one reason or for any (0), in the order in which they were committed, from position `after` on.
    #[must_use]
    pub fn list_held_orders(&self, after: u64, limit: usize, reason: i32) -> Page<OrderStatus> {
        let from = u32::try_from(after).unwrap_or(u32::MAX);
        let wanted = |order: u32| self.holds.of(order).any(|(of, _)| of != CHANGING && (reason == 0 || reason == of));
        let status = |order: u32| wanted(order).then(|| self.order_status(order, &self.orders[order]));
        page(limit, self.holds.orders_from(from).map(|order| (u64::from(order) + 1, status(order))))
    }

    /// Refuses an approval of an order's credit or prices by the person who placed the order.
    ///
    /// # Errors
    /// [`Reason::SamePerson`], [`Reason::UnknownOrder`].
    pub fn check_credit_approver(&self, order_id: &str, approver: &Principal) -> Result<(), Reject> {
        let buyer = self.holds.buyer(self.orders.named(order_id)?).and_then(|buyer| Principal::parse(buyer));
        if buyer.is_none_or(|buyer| is_second_person(&buyer, approver)) {
            return Ok(());
        }
        let message = format!("{approver} placed order {order_id}: another person must approve it");
        Err(Reject::new(Reason::SamePerson, message))
    }

    /// How many orders are on hold for a reason.
    #[must_use]
    pub fn held_orders(&self, reason: HoldReason) -> u64 {
        self.holds.count(reason.into()) as u64
    }

    /// All records of holds, in a fixed order.
    pub(crate) fn hold_records(&self) -> impl Iterator<Item = HoldRecord> {
        let beyond = self.orders.beyond().iter().map(|(line, units)| HoldRecord::Beyond(*line, *units));
        self.holds.records().chain(beyond)
    }

    /// Restores one record, after planned shipments. `None` if a referenced record is missing.
    pub(crate) fn restore_hold(&mut self, record: HoldRecord) -> Option<()> {
        match record {
            HoldRecord::Hold((order, reason), hold) => {
                self.orders.has(order).then_some(())?;
                self.keep_back(order, reason, hold);
            }
            HoldRecord::LetGo((order, node)) => {
                self.orders.has(order).then_some(())?;
                self.nodes.get(node)?;
                self.holds.go_out(order, node);
            }
            HoldRecord::Buyer(order, buyer) => {
                self.orders.has(order).then_some(())?;
                self.holds.set_buyer(order, buyer);
            }
            HoldRecord::Group((order, group), incomplete) => {
                self.orders.has(order).then_some(())?;
                self.holds.set_group(order, group, incomplete);
            }
            HoldRecord::Moving(allocation) => {
                self.orders.allocations().has(allocation).then_some(())?;
                self.holds.begins_to_move(allocation);
            }
            HoldRecord::Double(order, person) => {
                self.orders.has(order).then_some(())?;
                self.holds.accept_first(order, person);
            }
            HoldRecord::Beyond((order, line), units) => {
                self.orders.has(order).then_some(())?;
                self.orders.lines().has(line).then_some(())?;
                self.orders.restore_beyond(order, line, units);
            }
            HoldRecord::Reroute(record) => self.holds.reroutes.restore(record, &self.orders)?,
        }
        Some(())
    }

    pub(super) fn keep_back(&mut self, order: u32, reason: i32, hold: Hold) {
        if !self.holds.is_on_hold(order) {
            self.network.stop_releases(order);
        }
        self.holds.hold(order, reason, hold);
    }

    /// Ends a hold. After the last hold, unreleased work goes out at its release time, or now.
    pub(super) fn let_go(&mut self, order: u32, reason: i32) {
        self.holds.lift(order, reason);
        if self.holds.is_on_hold(order) {
            return;
        }
        self.renew_pickups(order);
        self.network.resume_releases(order);
        let nodes: BTreeSet<u32> =
            self.orders.awaiting_release(order).iter().map(|index| self.orders.allocation(*index).node).collect();
        for node in nodes {
            self.tell_later(order, node);
        }
    }

    /// Queues a node's unreleased part of an order for release, unless something holds it back.
    pub(crate) fn tell_later(&mut self, order: u32, node: u32) {
        if !self.awaits_release(order, node) {
            self.holds.go_out(order, node);
        }
    }
}

impl Tx<'_> {
    pub(crate) fn hold_order(&mut self, command: &HoldOrder) -> Result<Answer, Stop> {
        let HoldOrder { order_id, reason, note, only_note } = command;
        let reason = hold_reason(*reason)?;
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("it is not known yet what nodes have heard of").into());
        }
        let order = self.state.orders.named(order_id)?;
        if self.state.is_over(order) {
            let message =
                format!("everything of order {order_id} has shipped or is cancelled: there is nothing to hold");
            return Err(Reject::new(Reason::OrderClosed, message).field("order_id").into());
        }
        let known = self.state.holds.get(order, reason.into());
        if *only_note && known.is_none() {
            return Err(not_on_hold(order_id).into());
        }
        let placed_by = match known.filter(|_| *only_note) {
            Some(known) => known.placed_by.to_string(),
            None => self.principal.as_ref().and_then(convert::principal).map(|by| by.to_string()).unwrap_or_default(),
        };
        self.begin_hold(order, reason, note, &placed_by);
        let lines = self.state.orders.lines_of(&self.state.orders[order]);
        let allocations = lines.flat_map(|(_, line)| self.state.orders.allocations_of(line));
        let at_nodes: Quantity = allocations.filter(|one| one.released).map(|one| one.open()).sum();
        Ok(Answer::OrderHeld { order, at_nodes })
    }

    /// Begins the holds of a new order, or of an order that got new lines.
    pub(crate) fn begin_holds(&mut self, order: u32, reasons: Vec<HoldReason>) {
        if reasons.is_empty() {
            return;
        }
        let asked_by = self.principal.as_ref().and_then(convert::principal).filter(|_| self.state.feature_level() >= 4);
        if let Some(buyer) = asked_by.filter(|_| reasons.iter().any(|reason| JUDGED.contains(reason))) {
            self.state.holds.set_buyer(order, Arc::from(buyer.to_string()));
        }
        for reason in reasons {
            self.begin_hold(order, reason, "", "");
        }
    }

    /// Holds back an order's unreleased work.
    pub(super) fn begin_hold(&mut self, order: u32, reason: HoldReason, note: &str, placed_by: &str) {
        // One that is there already gets another note.
        let before = self.state.holds.get(order, reason.into());
        let since_ms = before.map_or(self.state.log_time().0, |hold| hold.since_ms);
        let hold = Hold { note: Arc::from(note), since_ms, placed_by: Arc::from(placed_by) };
        let told = hold.to_wire(reason.into());
        self.state.keep_back(order, reason.into(), hold);
        self.effects.note(&order.to_be_bytes());
        let order_id = self.state.orders[order].id.to_string();
        self.emit_finance(&Fact::OrderHeld(OrderHeld { order_id, hold: Some(told) }));
    }

    pub(crate) fn lift_hold(&mut self, command: &LiftHold) -> Result<Answer, Stop> {
        let LiftHold { order_id, reason, judged_lines } = command;
        let reason = hold_reason(*reason)?;
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("it is not known yet what nodes have heard of").into());
        }
        let order = self.state.orders.named(order_id)?;
        let known = self.state.holds.get(order, reason.into());
        let lines = self.state.orders.lines_of(&self.state.orders[order]).count();
        let judged = |hold: &Hold| hold.placed_by.is_empty() && lines == *judged_lines as usize;
        if known.is_none_or(|hold| *judged_lines > 0 && !judged(hold)) {
            return Err(not_on_hold(order_id).into());
        }
        self.state.let_go(order, reason.into());
        self.effects.until_level_4(&order.to_be_bytes());
        self.promise_changed(order);
        self.emit_finance(&Fact::OrderHoldLifted(OrderHoldLifted {
            order_id: order_id.clone(),
            reason: reason.into(),
            judged: *judged_lines > 0,
        }));
        Ok(Answer::OrderHeld { order, at_nodes: 0 })
    }

    /// Ends the holds of an order that has no units left.
    pub(crate) fn end_holds(&mut self, order: u32) {
        if self.state.is_over(order) {
            let reasons: Vec<i32> = self.state.holds.of(order).map(|(reason, _)| reason).collect();
            reasons.into_iter().for_each(|reason| self.state.let_go(order, reason));
            self.state.holds.end_groups(order);
        }
    }

    /// Restores a hold that began after the backup, from finance's report.
    pub(crate) fn hold_found(&mut self, fact: &OrderHeld) {
        let (order, hold) = (self.state.orders.by_id(&fact.order_id), fact.hold.clone().unwrap_or_default());
        let is_open = |order: &u32| self.state.orders.open_units(*order) > 0 && hold_reason(hold.reason).is_ok();
        if let Some(order) = order.filter(is_open) {
            let (note, placed_by) = (Arc::from(hold.note), Arc::from(hold.placed_by));
            self.state.keep_back(order, hold.reason, Hold { note, since_ms: hold.since_time_ms, placed_by });
        }
    }

    /// Restores the end of a hold, from finance's report.
    pub(crate) fn lift_found(&mut self, fact: &OrderHoldLifted) {
        if let Some(order) = self.state.orders.by_id(&fact.order_id) {
            self.state.let_go(order, fact.reason);
        }
    }
}

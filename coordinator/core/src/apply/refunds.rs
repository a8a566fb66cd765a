//! Commits refunds per order line, wherever they were requested. Customer service sends `RequestRefund`. Nodes ask over their feed, or report refunds
//! that they paid while their link was cut.
//!
//! Refunds for returned goods never exceed the returned units, and all refunds together never exceed the price of the shipped units
//! (`refund_price`). A refund above the caller's limit waits for a second person (`refund_approvals`); a node keeps its own waiting refunds.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::common::v1::{Money, RefundPeople, RestockingFee};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::coordinator::v1::Refund;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{RefundCommitted, RefundDecided, RefundPaidOffline, RefundRequested};
use stockmesh_proto::raft::v1::RequestRefund;
use stockmesh_types::{ExceptionCode, OrderId, Quantity, Reason, Reject, SoldLine};

use super::refund_limits::{GATE_LEVEL, Outflow};
use super::refund_price::{Asked, PEOPLE_LEVEL, Priced, asked};
use super::{Stop, Tx};
use crate::State;
use crate::answer::{Answer, Shown};
use crate::records::AllocationRecord;

/// First feature level at which returned units that are owed nothing are closed before more of their line ships.
const CLOSING_LEVEL: u32 = 7;

/// Returned units that add nothing to the refund that is due, because their price went back while the customer had them.
fn worthless_returns(account: &SoldLine) -> Quantity {
    let pending = account.returned.min(account.shipped) - account.refunded;
    if pending <= 0 || account.allowed.owed_minor() == 0 {
        return 0;
    }
    let due_minor = account.refund_of(pending).owed_minor();
    // The fewest units whose refund is all that is due.
    let (mut low, mut high) = (0, pending);
    while low < high {
        let middle = low.midpoint(high);
        if account.refund_of(middle).owed_minor() < due_minor { low = middle + 1 } else { high = middle }
    }
    pending - low
}

impl Tx<'_> {
    pub(super) fn request_refund(&mut self, command: &RequestRefund) -> Result<Answer, Stop> {
        let id = OrderId::new(&command.refund_id).map_err(|reject| reject.field("refund_id"))?;
        if self.state.supply.refunds.named(id.as_str()).is_some() {
            let message = format!("refund {id} exists: give the new one an id of its own");
            return Err(Reject::new(Reason::DocumentIdReused, message).field("refund_id").into());
        }
        let mut asked = asked(command);
        if self.state.feature_level() < PEOPLE_LEVEL {
            asked.limit = None;
            return self.commit_own_refund(&asked);
        }
        self.state.supply.pending_refunds.check_new(id.as_str())?;
        let people =
            RefundPeople { asked_by: self.principal.clone(), cashier: command.cashier.clone(), approved_by: None };
        asked.people = Some(people);
        self.state.keep_fee(&mut asked)?;
        let priced = self.state.price_refund(&asked)?;
        if priced.is_above {
            return Ok(self.keep_refund_waiting(&asked, priced));
        }
        self.commit_own_refund(&asked)
    }

    /// Commits a refund that was requested directly at the coordinator.
    pub(super) fn commit_own_refund(&mut self, asked: &Asked<'_>) -> Result<Answer, Stop> {
        let line = self.commit_refund(asked)?;
        self.state.supply.refunds.name(Arc::from(asked.refund_id), line);
        let number = self.state.supply.refunds.of_line(line).map_or(0, |refunds| refunds.refunds.len() - 1);
        Ok(Answer::Refunded { refund: Shown::at((line, u32::try_from(number).unwrap_or(u32::MAX))) })
    }

    /// Handles a node's refund request. Every answer goes to the node over its feed.
    pub(super) fn refund_requested(&mut self, node: u32, fact: &RefundRequested) -> Result<(), Stop> {
        if let Some(sale) = fact.sale.as_ref().filter(|_| self.state.feature_level() >= PEOPLE_LEVEL) {
            self.sale_refund_asked(node, &fact.refund_id, sale);
            return Ok(());
        }
        let name = self.state.nodes[node].id.to_string();
        let limit = fact.limit.as_ref().filter(|_| self.state.feature_level() >= PEOPLE_LEVEL);
        let mut asked = Asked {
            refund_id: &fact.refund_id,
            node: &name,
            order_id: &fact.order_id,
            line: fact.line,
            quantity: if limit.is_some() { fact.limited_quantity } else { fact.quantity },
            with_return: !fact.return_id.is_empty(),
            return_id: &fact.return_id,
            amount_minor: fact.amount_minor,
            currency_code: &fact.currency_code,
            limit,
            people: self.people_of(fact.people.as_ref()),
            reason_code: self.reason_of(&fact.reason_code),
            fee_ppm: if self.state.feature_level() >= PEOPLE_LEVEL { fact.fee_ppm } else { 0 },
            ..Asked::default()
        };
        let mut above = (None, 0);
        let known = self.known_refund(&asked);
        let fee = if known.is_none() { self.state.keep_fee(&mut asked) } else { Ok(()) };
        let committed = match known {
            Some(amount) => Ok(amount),
            None => fee.and_then(|()| self.state.price_refund(&asked)).map_err(Stop::from).and_then(|priced| {
                if priced.is_above {
                    above = (Some(priced.money), priced.outflow.before_minor());
                    let message = "with the order's refunds until now it is above the limit";
                    return Err(Reject::new(Reason::RefundNeedsApproval, message).into());
                }
                let line = self.commit_refund(&asked)?;
                let last = self.state.supply.refunds.of_line(line).and_then(|refunds| refunds.refunds.last());
                Ok(last.and_then(|refund| refund.amount.clone()))
            }),
        };
        let (approved, amount, reason, message) = match committed {
            Ok(amount) => (true, amount, String::new(), String::new()),
            Err(Stop::Reject(reject)) => (false, above.0, reject.reason.code().to_owned(), reject.message),
            Err(fault @ Stop::Fault(_)) => return Err(fault),
        };
        let (refund_id, refunded_before_minor) = (fact.refund_id.clone(), above.1);
        let decided = RefundDecided { refund_id, approved, amount, reason, message, refunded_before_minor };
        let destination = self.state.nodes[node].destination;
        self.emit(destination, Fact::RefundDecided(decided));
        Ok(())
    }

    /// Records a refund that a node has paid. An amount above the line's refundable amount, or above a limit of its giver, raises an exception.
    pub(super) fn refund_paid_offline(&mut self, node: u32, fact: &RefundPaidOffline) -> Result<(), Stop> {
        let name = self.state.nodes[node].id.to_string();
        let with_return = !fact.return_id.is_empty();
        let about = ("refund", fact.refund_id.as_str(), 0);
        let line = match self.state.refund_line(&fact.order_id, fact.line) {
            Ok(line) => line,
            Err(reject) => {
                let description = format!("{} was paid offline: {}", fact.amount_minor, reject.message);
                self.raise_incident(ExceptionCode::RefundExceeded, &name, about, None, fact.quantity, description);
                return Ok(());
            }
        };
        let known = self.state.supply.refunds.of_line(line).is_some_and(|refunds| {
            refunds.refunds.iter().any(|refund| refund.node == name && refund.refund_id == fact.refund_id)
        });
        if known {
            return Ok(());
        }
        let currency_code = State::order_body(&self.state.orders[self.state.orders.line(line).order]).currency_code;
        let (quantity, minor) = (fact.quantity.max(0), fact.amount_minor.max(0));
        let ground = self.state.allowed_offline(line, quantity, with_return);
        let allowed = ground.as_ref().map_or(0, |minor| if fact.currency_code == currency_code { *minor } else { 0 });
        let refused = ground.err();
        let excess_minor = (minor - allowed).max(0);
        if excess_minor > 0 {
            let why = refused
                .map_or_else(|| format!("the units' share of what was charged is {allowed}"), |reject| reject.message);
            let description = format!(
                "{minor} minor units of {currency_code} were paid offline on line {} of order {}, {excess_minor} of them beyond its right: {why}",
                fact.line, fact.order_id
            );
            let key = self.state.orders.line(line).key;
            self.raise_incident(ExceptionCode::RefundExceeded, &name, about, Some(key), quantity, description);
        }
        if self.state.feature_level() >= GATE_LEVEL {
            let (limit, people) = (fact.limit.as_ref(), fact.people.clone());
            let paid = Asked { node: &name, quantity, with_return, limit, people, ..Asked::default() };
            let outflow = self.state.outflow_of(line, &paid, minor);
            if excess_minor == 0 && self.state.is_above(&outflow, &currency_code, limit, paid.giver()) {
                self.raise_above_limit(&name, &fact.refund_id, paid.giver(), &money_text(minor, &currency_code));
            }
            self.count_for_day(paid.day_limit(), paid.giver(), &fact.currency_code, minor);
        }
        let refund = Refund {
            refund_id: fact.refund_id.clone(),
            node: name,
            line: fact.line,
            quantity,
            with_return,
            amount: Some(Money { currency_code: fact.currency_code.clone(), minor }),
            paid_offline: true,
            excess_minor,
            committed_time_ms: self.state.log_time().0,
            people: self.people_of(fact.people.as_ref()),
            reason_code: self.reason_of(&fact.reason_code).to_owned(),
            ..Refund::default()
        };
        self.record_refund(line, refund);
        Ok(())
    }

    /// The people of a refund, if the group's feature level stores them.
    pub(crate) fn people_of(&self, people: Option<&RefundPeople>) -> Option<RefundPeople> {
        people.filter(|_| self.state.feature_level() >= PEOPLE_LEVEL).cloned()
    }

    /// The reason of a refund, if the group's feature level stores it.
    fn reason_of<'a>(&self, code: &'a str) -> &'a str {
        if self.state.feature_level() >= PEOPLE_LEVEL { code } else { "" }
    }

    /// Checks and commits a refund, and tells finance. Returns the dense index of its line.
    fn commit_refund(&mut self, asked: &Asked<'_>) -> Result<u32, Stop> {
        let priced = self.state.price_refund(asked)?;
        Ok(self.commit_priced(asked, priced))
    }

    /// Commits a refund of nothing for returned units whose price went back earlier, before more of their line ships. A line's account has only
    /// totals: it would take the new units for those that the customer kept, and owe the returned ones again.
    pub(super) fn close_refunded_returns(&mut self, allocation: u32, shipped_total: Quantity) {
        let AllocationRecord { id, line, shipped, .. } = *self.state.orders.allocation(allocation);
        let record = *self.state.orders.line(line);
        let is_due = record.returned > 0 && shipped_total > shipped && self.state.feature_level() >= CLOSING_LEVEL;
        if !is_due || self.state.recovery.restore.awaits_finance() {
            return;
        }
        let order = State::order_body(&self.state.orders[record.order]);
        let account = self.state.sold_line(line, &order).account;
        let quantity = worthless_returns(&account);
        if quantity == 0 {
            return;
        }
        let refund_id = &format!("kept-{}-{}-{}-{shipped}", id.incarnation, id.log_index, id.n);
        let asked = Asked {
            refund_id,
            order_id: &order.order_id,
            line: record.line,
            quantity,
            with_return: true,
            ..Asked::default()
        };
        let priced = Priced {
            line,
            money: Money { currency_code: order.currency_code.clone(), minor: 0 },
            outflow: Outflow::default(),
            is_above: false,
            taxes: Vec::new(),
            refunded_total: account.refunded + quantity,
            fee: Some(RestockingFee::default()),
        };
        self.commit_priced(&asked, priced);
    }

    fn commit_priced(&mut self, asked: &Asked<'_>, priced: Priced) -> u32 {
        let Priced { line, money, taxes, refunded_total, fee, outflow, is_above: _ } = priced;
        let (units, minor) = (asked.quantity, money.minor);
        let tax: i64 = taxes.iter().map(|tax| tax.tax_minor).sum();
        let by_account = self.state.feature_level() >= PEOPLE_LEVEL;
        let refund = Refund {
            refund_id: asked.refund_id.to_owned(),
            reason_code: asked.reason_code.to_owned(),
            node: asked.node.to_owned(),
            line: asked.line,
            quantity: units,
            with_return: asked.with_return,
            amount: Some(money.clone()),
            paid_offline: false,
            excess_minor: 0,
            committed_time_ms: self.state.log_time().0,
            people: asked.people.clone(),
            charge: asked.charge,
            cancelled: asked.cancelled,
            taxes: if by_account { taxes.clone() } else { Vec::new() },
            of_units: if by_account && !asked.with_return { refunded_total } else { 0 },
            pays_order_id: asked.pays_order_id.to_owned(),
            voucher_id: asked.voucher_id.to_owned(),
            settled: asked.settled,
            fee: fee.clone().filter(|fee| *fee != RestockingFee::default()),
        };
        self.record_refund(line, refund);
        self.count_for_day(asked.day_limit(), asked.giver(), &money.currency_code, outflow.minor);
        self.note_replacement(asked, &outflow);
        if outflow.not_back_minor > 0 {
            self.expect_refunded_goods(asked.order_id, asked.line);
        }
        let key = self.state.orders.line(line).key;
        let fact = RefundCommitted {
            refund_id: asked.refund_id.to_owned(),
            reason_code: asked.reason_code.to_owned(),
            node: asked.node.to_owned(),
            order_id: asked.order_id.to_owned(),
            line: asked.line,
            stock_key: asked.is_of_goods().then(|| (&self.state.keys[key].key).into()),
            quantity: units,
            with_return: asked.with_return,
            return_id: asked.return_id.to_owned(),
            amount: Some(money),
            net_minor: minor - tax,
            taxes,
            refunded_total,
            people: asked.people.clone(),
            charge: asked.charge,
            pays_order_id: asked.pays_order_id.to_owned(),
            voucher_id: asked.voucher_id.to_owned(),
            settled: asked.settled,
            cancelled: asked.cancelled,
            fee,
        };
        self.emit_finance(&Fact::RefundCommitted(fact));
        line
    }

    /// The amount of this node's refund, if it was already committed under the same number.
    fn known_refund(&self, asked: &Asked<'_>) -> Option<Option<Money>> {
        let line = self.state.kept_with(asked).ok()?;
        let refunds = &self.state.supply.refunds.of_line(line)?.refunds;
        let same = refunds.iter().find(|refund| refund.node == asked.node && refund.refund_id == asked.refund_id)?;
        Some(same.amount.clone())
    }

    pub(crate) fn record_refund(&mut self, line: u32, refund: Refund) {
        let mut known = self.state.supply.refunds.of_line(line).cloned().unwrap_or_default();
        if refund.with_return {
            known.with_return = known.with_return.saturating_add(refund.quantity);
        } else {
            known.without_return = known.without_return.saturating_add(refund.quantity);
        }
        if refund.charge == 0 && !refund.cancelled {
            known.minor = known.minor.saturating_add(refund.amount.as_ref().map_or(0, |amount| amount.minor));
        } else {
            // Refunds of charges, and of cancelled units, stand with the first line of their order, whose own figures
            // stay.
            self.effects.note(&refund.encode_to_vec());
        }
        for number in [i64::from(line), known.with_return, known.without_return, known.minor] {
            self.effects.note(&number.to_be_bytes());
        }
        known.push(refund);
        self.state.supply.refunds.set(line, Arc::new(known));
    }
}

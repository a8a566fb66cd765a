//! Claims on an order's payments: amounts due by its terms, amounts that may still fall due, and amounts owed to the customer.
//!
//! The order's account is computed as in the coordinator and in finance ([`stockmesh_types::account`]), but from the desk's facts.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{HoldReason, TaxLine};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{OrderPlaced, RefundCommitted, RefundPaidOffline};
use stockmesh_proto::prices;
use stockmesh_types::{Charge, ChargedTax, OrderAccount, SoldLine, Terms};

use super::forwards::Source;
use super::rise::Rise;
use crate::other_units::ShippedUnits;
use crate::story::Told;

/// A refund that was committed: the customer has a right to the money.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Grant {
    /// The refund's name, which commands give as their cause.
    pub cause: String,
    /// Amount, minor units.
    pub amount_minor: i64,
    /// Refunds a payment for cancelled goods.
    pub cancelled: bool,
    /// Part of the amount that pays for another order in place of money, or that a voucher paid.
    pub credited_minor: i64,
}

/// Claims on the payments of one order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claims {
    /// ISO 4217 code of every amount.
    pub currency_code: String,
    /// The order's payment terms.
    pub terms: Terms,
    /// Account, with payments as the terms say.
    pub account: OrderAccount,
    /// Price of the order as it was placed, without lines that were added later.
    pub placed_minor: i64,
    /// Refunds that sites paid by themselves.
    pub paid_at_sites_minor: i64,
    /// Part of the price that refunds of other orders pay.
    pub credit_minor: i64,
    /// The orders that those refunds belong to.
    pub sources: Vec<Source>,
    /// Part of this order's refunds that paid for other orders, which then forwarded it back.
    pub taken_back_minor: i64,
    /// Some refunded units have not come back yet, because they were exchanged at once.
    pub awaits_goods: bool,
    /// Refunds, in the order in which they were committed.
    pub grants: Vec<Grant>,
    /// The payment hold, as the principal that placed it; empty: the order was created on hold.
    pub payment_hold: Option<String>,
    /// When a payment hold was last lifted, milliseconds since 1970-01-01T00:00:00Z; 0: never.
    pub payment_let_go_ms: i64,
    /// Rises of the price since the order was placed.
    pub rise: Rise,
    /// Some units are neither shipped nor cancelled.
    pub is_open: bool,
    /// The latest shipment, as the cause of a capture; empty: nothing has shipped.
    pub shipment: String,
    /// When it was placed, milliseconds since 1970-01-01T00:00:00Z.
    pub placed_ms: i64,
    /// The desk tracks the order's payments even if there are none, because the order replaces goods of another order.
    pub is_followed: bool,
    /// Refund that is expected to pay for this order, minor units; 0: none.
    pub expected_credit_minor: i64,
}

impl Claims {
    /// Amount that is to be captured by now, minor units.
    #[must_use]
    pub fn due_minor(&self) -> i64 {
        let price_minor = self.account.charged_minor - self.account.cancelled_minor;
        let due_minor = match self.terms {
            Terms::Prepaid => price_minor,
            // Cancelled units may leave all the same, at a site that was given up. They stay credited.
            Terms::OnShipment => self.account.received_minor.min(price_minor),
            Terms::OnAccount => 0,
        };
        (due_minor - self.credit_minor).max(0)
    }

    /// Part of the price that a refund of exchanged goods will pay, once it is granted, minor units.
    #[must_use]
    pub fn awaited_minor(&self) -> i64 {
        if self.credit_minor > 0 { 0 } else { self.expected_credit_minor }
    }

    /// Part of the credit that pays for goods which were cancelled since, minor units.
    #[must_use]
    pub fn unused_credit_minor(&self) -> i64 {
        (self.credit_minor - (self.account.charged_minor - self.account.cancelled_minor)).max(0)
    }

    /// For an order without payments: the part of its price that the terms count as paid, and that nobody collected, minor units.
    #[must_use]
    pub fn unreceived_minor(&self) -> i64 {
        if self.terms == Terms::Prepaid { self.rise.uncollected_minor() + self.rise.forgone_minor } else { 0 }
    }

    /// For an order without payments: the part of its refunds for cancelled goods that was never paid, minor units.
    #[must_use]
    pub fn unpaid_part_minor(&self, granted_minor: i64) -> i64 {
        let forgone_minor = self.rise.forgone_minor;
        (granted_minor - (self.account.cancelled_minor - forgone_minor)).clamp(0, forgone_minor)
    }

    /// The most that will ever be captured, minor units.
    #[must_use]
    pub fn most_minor(&self) -> i64 {
        let most_minor = match self.terms {
            Terms::Prepaid | Terms::OnShipment => self.account.charged_minor - self.account.cancelled_minor,
            Terms::OnAccount => 0,
        };
        (most_minor - self.credit_minor).max(0)
    }
}

/// Name of a refund as the cause of a command: refunds are numbered by the node that asked for them, or by the coordinator.
#[must_use]
pub fn refund_cause(refund: &RefundCommitted) -> String {
    named_refund(&refund.refund_id, &refund.node)
}

/// Builds the same name from a refund's id. `node`: empty unless a node asked for the refund.
#[must_use]
pub fn named_refund(refund_id: &str, node: &str) -> String {
    if node.is_empty() { format!("refund {refund_id}") } else { format!("refund {refund_id} of {node}") }
}

/// Lines and charges, each by its number.
type Sold = BTreeMap<(u32, u32), SoldLine>;

fn minor_of(refund: &RefundCommitted) -> i64 {
    refund.amount.as_ref().map_or(0, |amount| amount.minor)
}

/// Builds a charge from a net amount and taxes, keeping the order of a line's taxes.
fn charge_of(net_minor: i64, taxes: &[TaxLine]) -> Charge {
    let tax = |tax: &TaxLine| ChargedTax { taxable_minor: tax.taxable_minor, tax_minor: tax.tax_minor };
    Charge { sales_minor: net_minor, taxes: taxes.iter().map(tax).collect(), ..Charge::default() }
}

/// Amount of a refund, as the account of its line has it.
fn amount_of(line: &SoldLine, minor: i64, quantity: i64, taxes: &[TaxLine]) -> Charge {
    if taxes.is_empty() {
        // Nodes that paid by themselves do not say the taxes.
        return line.charge.part(0, quantity.clamp(0, line.ordered), line.ordered).portion(minor);
    }
    charge_of(minor - taxes.iter().map(|tax| tax.tax_minor).sum::<i64>(), taxes)
}

/// Sort key that puts facts in chronological order.
fn place(told: &Told) -> (i64, &str, u64, u64) {
    (told.body.time_ms, &told.participant, told.epoch, told.seq)
}

/// Computes the claims from an order's facts; `None`: no fact says that the order was placed.
#[must_use]
pub fn claims(facts: &[Told]) -> Option<Claims> {
    let shipped = ShippedUnits::of(facts);
    let mut sorted: Vec<&Told> = facts.iter().filter(|told| !shipped.excludes(told)).collect();
    sorted.sort_by(|one, other| place(one).cmp(&place(other)));
    let mut claims = Claims {
        currency_code: String::new(),
        terms: Terms::Prepaid,
        account: OrderAccount::default(),
        placed_minor: 0,
        paid_at_sites_minor: 0,
        credit_minor: 0,
        sources: Vec::new(),
        taken_back_minor: 0,
        awaits_goods: false,
        grants: Vec::new(),
        payment_hold: None,
        payment_let_go_ms: 0,
        rise: Rise::of(&sorted),
        is_open: false,
        shipment: String::new(),
        placed_ms: 0,
        is_followed: false,
        expected_credit_minor: 0,
    };
    let mut sold = Sold::new();
    // Goods may have left by a clock that is behind that of their order.
    for told in &sorted {
        if let Some(Fact::OrderPlaced(placed)) = &told.body.fact {
            claims.place(&mut sold, placed);
            claims.placed_ms = claims.placed_ms.max(told.body.time_ms);
        }
        if let Some(Fact::OrderTaxChanged(changed)) = &told.body.fact {
            let lines = changed.lines.iter().map(|line| ((line.line, 0), &line.price));
            for (key, price) in lines.chain(changed.charges.iter().map(|charge| ((0, charge.charge), &charge.price))) {
                sold.entry(key).and_modify(|line| line.charge = price.as_ref().map(Charge::from).unwrap_or_default());
            }
        }
    }
    if sold.is_empty() {
        return None;
    }
    let mut cancelled_minor = 0;
    for told in &sorted {
        cancelled_minor += claims.take(&mut sold, told);
    }
    claims.end(sold, cancelled_minor);
    Some(claims)
}

impl Claims {
    fn place(&mut self, sold: &mut Sold, placed: &OrderPlaced) {
        let Some(order) = &placed.order else { return };
        if !placed.adds {
            self.currency_code.clone_from(&order.currency_code);
            self.terms = prices::terms(order.payment_terms());
            self.placed_minor = prices::order_total_minor(order);
            for charge in &order.charges {
                let price = charge.price.as_ref().map(Charge::from).unwrap_or_default();
                sold.insert((0, charge.charge), SoldLine { charge: price, ordered: 1, ..SoldLine::default() });
            }
        }
        for line in &order.lines {
            let price = line.price.as_ref().map(Charge::from).unwrap_or_default();
            let ordered = line.quantity.max(1);
            sold.insert((line.line, 0), SoldLine { charge: price, ordered, ..SoldLine::default() });
        }
    }

    /// Applies a fact, and returns the amount that it refunds for cancelled goods.
    fn take(&mut self, sold: &mut Sold, told: &Told) -> i64 {
        match &told.body.fact {
            Some(Fact::OrderLineCancelled(cancelled)) => {
                if let Some(line) = sold.get_mut(&(cancelled.line, 0)) {
                    line.cancelled = line.cancelled.max(cancelled.cancelled_total);
                }
            }
            Some(Fact::ShipmentDispatched(shipment)) => {
                for units in &shipment.lines {
                    if let Some(line) = sold.get_mut(&(units.line, 0)) {
                        line.shipped += units.quantity;
                    }
                }
                let node = told.participant.strip_prefix("node/").unwrap_or(&told.participant);
                self.shipment = format!("shipment {} of {node}", shipment.shipment_id);
            }
            Some(Fact::ReturnReceived(back)) => {
                if let Some(line) = sold.get_mut(&(back.line, 0)) {
                    line.returned += back.quantity;
                }
            }
            Some(Fact::RefundCommitted(refund)) => return self.refund(sold, refund),
            Some(Fact::RefundPaidOffline(refund)) => self.refund_at_site(sold, refund),
            Some(Fact::OrderHeld(held)) => {
                let hold = held.hold.as_ref().filter(|hold| hold.reason() == HoldReason::Payment);
                if let Some(hold) = hold {
                    self.payment_hold = Some(hold.placed_by.clone());
                }
            }
            Some(Fact::OrderHoldLifted(lifted)) if lifted.reason() == HoldReason::Payment => {
                (self.payment_hold, self.payment_let_go_ms) = (None, told.body.time_ms);
            }
            _ => {}
        }
        0
    }

    fn refund(&mut self, sold: &mut Sold, refund: &RefundCommitted) -> i64 {
        let minor = minor_of(refund);
        self.grants.push(Grant {
            cause: refund_cause(refund),
            amount_minor: minor,
            cancelled: refund.cancelled,
            credited_minor: if refund.settled { minor } else { 0 },
        });
        if refund.cancelled {
            return minor;
        }
        let key = if refund.charge > 0 { (0, refund.charge) } else { (refund.line, 0) };
        let Some(line) = sold.get_mut(&key) else { return 0 };
        let amount = amount_of(line, minor, refund.quantity, &refund.taxes);
        if !refund.with_return {
            line.allowed = line.allowed.plus(&amount);
            return 0;
        }
        line.refunded = (line.refunded + refund.quantity).min(line.ordered);
        line.given = line.given.plus(&amount);
        if let Some(fee) = &refund.fee {
            line.fees = line.fees.plus(&charge_of(fee.net_minor, &fee.taxes));
        }
        0
    }

    fn refund_at_site(&mut self, sold: &mut Sold, refund: &RefundPaidOffline) {
        let RefundPaidOffline { line, quantity, return_id, amount_minor, .. } = refund;
        self.paid_at_sites_minor += amount_minor;
        let Some(line) = sold.get_mut(&(*line, 0)) else { return };
        let amount = amount_of(line, *amount_minor, *quantity, &[]);
        if return_id.is_empty() {
            line.allowed = line.allowed.plus(&amount);
        } else {
            line.refunded = (line.refunded + quantity).min(line.ordered);
            line.given = line.given.plus(&amount);
        }
    }

    /// Finishes the account. A charge counts as shipped with the first goods, and as cancelled with the last.
    fn end(&mut self, mut sold: Sold, cancelled_minor: i64) {
        for line in sold.values_mut() {
            line.shipped = line.shipped.clamp(0, line.ordered);
            line.cancelled = line.cancelled.clamp(0, line.ordered);
        }
        let goods = || sold.iter().filter(|((line, _), _)| *line > 0).map(|(_, line)| line);
        let any_left = goods().any(|line| line.shipped > 0);
        let all_cancelled = goods().all(|line| line.cancelled >= line.ordered);
        self.awaits_goods = goods().any(|line| line.refunded > line.returned);
        self.is_open = goods().any(|line| line.shipped + line.cancelled < line.ordered);
        for (_, charge) in sold.iter_mut().filter(|((line, _), _)| *line == 0) {
            (charge.shipped, charge.cancelled) = (i64::from(any_left), i64::from(all_cancelled));
        }
        self.account = OrderAccount::of(sold.values(), self.terms, cancelled_minor);
    }
}

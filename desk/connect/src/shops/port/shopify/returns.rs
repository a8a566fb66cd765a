//! Splits an order with exchanges into the orders that the network has.
//!
//! Shopify adds an exchange's goods to the old order, and sets their price off against the returned goods. Here the return is refunded in full, and the
//! exchange is an order of its own that this refund and any further payment have paid. Its id is `ORDER/RETURN`.

use std::collections::BTreeSet;

use stockmesh_types::Currency;

use super::number;
use super::objects::{LineItem, MoneyBag, Node, Order, Refund, Return, Transaction};
use super::order::{NOTE, total};

/// The id of the order in Shopify, and that of the return whose exchange is meant; empty: none.
pub fn parts(id: &str) -> (&str, &str) {
    id.split_once('/').unwrap_or((id, ""))
}

/// The name of a refund of the desk, as its note has it.
pub fn refund_name(id: &str, name: &str) -> String {
    match parts(id) {
        (_, "") => name.to_owned(),
        (_, exchange) => format!("{exchange}/{name}"),
    }
}

impl Return {
    fn has_line(&self, id: &str) -> bool {
        self.exchange_line_items.nodes.iter().flat_map(|one| &one.line_items).any(|line| line.id == id)
    }

    fn has_refund(&self, refund: &Refund) -> bool {
        self.refunds.nodes.iter().any(|one| one.id == refund.id)
    }

    /// Whether a refund is for goods of this exchange.
    fn is_refunded_by(&self, refund: &Refund) -> bool {
        let lines = &refund.refund_line_items.nodes;
        refund.name().starts_with(&format!("{}/", number(&self.id)))
            || (!lines.is_empty() && lines.iter().all(|line| self.has_line(&line.line_item.id)))
    }
}

/// A movement between an order and its exchange, which Shopify does not list.
fn transfer(id: &str, kind: &str, minor: i64, currency: Currency) -> Transaction {
    Transaction {
        id: format!("{id} {kind}"),
        kind: kind.to_owned(),
        status: "SUCCESS".to_owned(),
        gateway: String::new(),
        parent_transaction: None,
        amount_set: MoneyBag::of(minor, currency),
    }
}

impl Order {
    /// The returns that have an exchange, by their numbers.
    pub fn exchanges(&self) -> impl Iterator<Item = &str> {
        let has_goods = |one: &&Return| self.line_items.nodes.iter().any(|line| one.has_line(&line.id));
        self.returns.iter().filter(has_goods).map(|one| number(&one.id))
    }

    fn price_minor(&self, units: impl Fn(&LineItem) -> i32, currency: Currency) -> i64 {
        self.line_items.nodes.iter().map(|line| line.amount(units(line).into(), self, currency).paid_minor).sum()
    }

    fn keep_lines(&mut self, is_kept: impl Fn(&str) -> bool) {
        self.line_items.nodes.retain(|line| is_kept(&line.id));
        for work in &mut self.fulfillment_orders.nodes {
            work.line_items.nodes.retain(|line| is_kept(&line.line_item.id));
        }
    }

    /// Takes the goods of an exchange out of the order, with their refunds. It has no payment yet.
    fn take_exchange(&mut self, of: &Return) -> Self {
        let mut exchange = self.clone();
        exchange.keep_lines(|id| of.has_line(id));
        self.keep_lines(|id| !of.has_line(id));
        (exchange.refunds, self.refunds) =
            std::mem::take(&mut self.refunds).into_iter().partition(|one| of.is_refunded_by(one));
        let is_its = |one: &Transaction| exchange.refunds.iter().any(|refund| refund.has(one));
        (exchange.transactions, self.transactions) =
            std::mem::take(&mut self.transactions).into_iter().partition(is_its);
        for refund in &mut exchange.refunds {
            refund.note = refund.note.replacen(&format!("{NOTE}: {}/", number(&of.id)), &format!("{NOTE}: "), 1);
        }
        exchange.shipping_lines.nodes.clear();
        let none = MoneyBag::default();
        Self {
            name: of.name.clone(),
            created_at: of.created_at.clone(),
            edited: true,
            discount_codes: Vec::new(),
            total_capturable_set: none,
            current_total_duties_set: none,
            current_total_additional_fees_set: none,
            ..exchange
        }
    }

    /// Pays for an exchange from the refunds of its return, and then from payments beyond the order's price. Returns the amount.
    fn pay_exchange(&mut self, of: &Return, exchange: &Self, currency: Currency) -> i64 {
        let price_minor = exchange.price_minor(|line| line.quantity, currency);
        let mut transfers = Vec::new();
        let mut left_minor = price_minor;
        for (at, refund) in self.refunds.iter().enumerate().filter(|(_, refund)| of.has_refund(refund)) {
            let named: i64 = refund.refund_line_items.nodes.iter().map(|line| line.minor(self, currency)).sum();
            let paid = total(self.transactions.iter().filter(|one| refund.has(one) && one.is_refund()), currency);
            let minor = (named - paid).clamp(0, left_minor);
            transfers.push((Some(at), transfer(&refund.id, "REFUND", minor, currency)));
            left_minor -= minor;
        }
        let sum = |which: fn(&&Transaction) -> bool| total(self.transactions.iter().filter(which), currency);
        let own_minor = self.price_minor(|line| line.quantity, currency)
            + self.delivery(currency).paid_minor
            + self.extras_minor(currency);
        let extra_minor =
            (sum(|one| one.is_payment()) - sum(|one| one.kind == "CHANGE") - own_minor).clamp(0, left_minor);
        transfers.push((None, transfer(&of.id, "CHANGE", extra_minor, currency)));
        // An exchange that was given up before it was paid has used nothing.
        if extra_minor < left_minor && exchange.price_minor(|line| line.current_quantity, currency) == 0 {
            return 0;
        }
        for (refund, transfer) in transfers {
            if let Some(at) = refund {
                self.refunds[at].transactions.nodes.push(Node { id: transfer.id.clone() });
            }
            self.transactions.push(transfer);
        }
        price_minor - left_minor + extra_minor
    }

    /// The order without its exchanges, or the exchange of the return with this number; `None`: it has no such exchange.
    pub fn part(&self, wanted: &str) -> Result<Option<Self>, String> {
        let (mut order, currency) = (self.clone(), self.currency()?);
        // Shopify restocks apart from refunding, so the refund of a return may say that nothing came back.
        for refund in order.refunds.iter_mut().filter(|refund| self.returns.iter().any(|one| one.has_refund(refund))) {
            refund.refund_line_items.nodes.iter_mut().for_each(|line| line.restock_type = "RETURN".to_owned());
        }
        let numbers: BTreeSet<&str> = self.exchanges().collect();
        let returns = self.returns.iter().filter(|one| numbers.contains(number(&one.id)));
        let exchanges: Vec<_> = returns.map(|one| (one, order.take_exchange(one))).collect();
        for (of, mut exchange) in exchanges {
            let paid_minor = order.pay_exchange(of, &exchange, currency);
            if number(&of.id) == wanted {
                let is_paid = paid_minor >= exchange.price_minor(|line| line.current_quantity, currency);
                exchange.display_financial_status = Some(if is_paid { "PAID" } else { "PARTIALLY_PAID" }.to_owned());
                exchange.transactions.push(transfer(&of.id, "SALE", paid_minor, currency));
                return Ok(Some(exchange));
            }
        }
        Ok(wanted.is_empty().then_some(order))
    }
}

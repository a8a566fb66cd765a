//! The account of an order: the amounts that were charged, that may be refunded, and that are still owed.
//!
//! [`stockmesh_types::account`] has the arithmetic, which finance uses too. This module feeds the coordinator's records of a line into that
//! arithmetic. The refunds of an order's first line also include two other kinds: refunds of charges (such as delivery), and refunds of cancelled
//! units.
//!
//! Must not know: who may give a refund.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1 as api;
use stockmesh_proto::prices;
use stockmesh_types::{Charge, ChargedTax, OrderAccount, Quantity, SoldLine, Terms};

use crate::State;
use crate::records::OrderRecord;

/// A line or a charge of an order, with its account.
pub(crate) struct Sold {
    /// Line, or charge.
    pub name: String,
    pub account: SoldLine,
    /// Taxes of its price.
    pub taxes: Vec<wire::TaxLine>,
}

impl Sold {
    /// Taxes of a part of its price.
    pub fn taxes_of(&self, part: &Charge) -> Vec<wire::TaxLine> {
        let taxes = self.taxes.iter().zip(&part.taxes);
        let of = |(tax, part): (&wire::TaxLine, &stockmesh_types::ChargedTax)| wire::TaxLine {
            taxable_minor: part.taxable_minor,
            tax_minor: part.tax_minor,
            ..tax.clone()
        };
        taxes.map(of).collect()
    }
}

/// Builds a charge from a net amount and a line's taxes, kept in the same order.
fn charge_of(net_minor: i64, taxes: &[wire::TaxLine]) -> Charge {
    let tax = |tax: &wire::TaxLine| ChargedTax { taxable_minor: tax.taxable_minor, tax_minor: tax.tax_minor };
    Charge { sales_minor: net_minor, taxes: taxes.iter().map(tax).collect(), ..Charge::default() }
}

/// Amount of a refund, as the account of its line has it.
fn amount_of(refund: &api::Refund, charge: &Charge, ordered: Quantity) -> Charge {
    let minor = refund.amount.as_ref().map_or(0, |amount| amount.minor);
    if refund.taxes.is_empty() {
        // Nodes that paid offline, and earlier releases, do not say the taxes.
        return charge.part(0, refund.quantity.clamp(0, ordered), ordered).portion(minor);
    }
    charge_of(minor - refund.taxes.iter().map(|tax| tax.tax_minor).sum::<i64>(), &refund.taxes)
}

impl State {
    fn sold(&self, line: u32, charge: u32, price: &wire::LinePrice, ordered: Quantity) -> SoldLine {
        let price = Charge::from(price);
        let mut sold = SoldLine { ordered, ..SoldLine::default() };
        let refunds = self.supply.refunds.of_line(line).map(|known| known.refunds.as_slice()).unwrap_or_default();
        for refund in refunds.iter().filter(|refund| refund.charge == charge && !refund.cancelled) {
            let amount = amount_of(refund, &price, ordered);
            if !refund.with_return {
                sold.allowed = sold.allowed.plus(&amount);
                continue;
            }
            // A node may have paid for more units than there are.
            sold.refunded = sold.refunded.saturating_add(refund.quantity).min(ordered);
            sold.given = sold.given.plus(&amount);
            if let Some(fee) = &refund.fee {
                sold.fees = sold.fees.plus(&charge_of(fee.net_minor, &fee.taxes));
            }
        }
        sold.charge = price;
        sold
    }

    /// A line of an order, whose body is `order`.
    pub(crate) fn sold_line(&self, line: u32, order: &wire::Order) -> Sold {
        let record = *self.orders.line(line);
        let price = order.lines.iter().find(|given| given.line == record.line).and_then(|given| given.price.clone());
        let price = price.unwrap_or_default();
        let mut account = self.sold(line, 0, &price, record.ordered);
        // After a restore of the group more may have left than was ordered.
        account.shipped = record.shipped.clamp(0, record.ordered);
        account.cancelled = record.cancelled.clamp(0, record.ordered);
        account.returned = record.returned;
        Sold { name: format!("line {}", record.line), account, taxes: price.taxes }
    }

    /// A charge of an order. A charge counts as shipped with the first goods, and as cancelled with the last.
    pub(crate) fn sold_charge(&self, order: &OrderRecord, charge: &wire::OrderCharge) -> Sold {
        let price = charge.price.clone().unwrap_or_default();
        let mut account = self.sold(order.first_line, charge.charge, &price, 1);
        let mut lines = self.orders.lines_of(order).map(|(_, line)| line);
        account.shipped = i64::from(self.orders.lines_of(order).any(|(_, line)| line.shipped > 0));
        account.cancelled = i64::from(lines.all(|line| line.cancelled >= line.ordered));
        Sold { name: format!("charge {}", charge.charge), account, taxes: price.taxes }
    }

    /// Amount refunded for cancelled units and charges of an order, minor units.
    fn cancelled_refunded_minor(&self, order: &OrderRecord) -> i64 {
        let refunds =
            self.supply.refunds.of_line(order.first_line).map(|known| known.refunds.as_slice()).unwrap_or_default();
        let of_cancelled = refunds.iter().filter(|refund| refund.cancelled);
        of_cancelled.map(|refund| refund.amount.as_ref().map_or(0, |amount| amount.minor)).sum()
    }

    /// Amount paid for cancelled units and charges of an order that is not refunded yet, minor units.
    pub(crate) fn cancelled_refundable_minor(&self, record: &OrderRecord, order: &wire::Order) -> i64 {
        if prices::terms(order.payment_terms()) != Terms::Prepaid {
            return 0;
        }
        let lines = self.orders.lines_of(record).map(|(line, _)| self.sold_line(line, order));
        let charges = order.charges.iter().map(|charge| self.sold_charge(record, charge));
        let cancelled_minor: i64 = lines.chain(charges).map(|sold| sold.account.cancelled_minor()).sum();
        cancelled_minor - self.cancelled_refunded_minor(record)
    }

    /// An order's refunds, the refundable part of its lines and charges, and its account.
    pub(crate) fn refunds_of(&self, record: &OrderRecord) -> api::GetRefundsResponse {
        let order = Self::order_body(record);
        let terms = prices::terms(order.payment_terms());
        let mut answer = api::GetRefundsResponse::default();
        let mut accounts = Vec::new();
        for (index, line) in self.orders.lines_of(record) {
            let Sold { account, .. } = self.sold_line(index, &order);
            let refunds = self.supply.refunds.of_line(index);
            let cancelled_minor = if terms == Terms::Prepaid { account.cancelled_minor() } else { 0 };
            if refunds.is_some() || line.shipped != 0 || line.returned != 0 || cancelled_minor != 0 {
                let known = refunds.cloned().unwrap_or_default();
                answer.lines.push(api::LineRefunds {
                    line: line.line,
                    shipped: line.shipped,
                    returned: line.returned,
                    refunded_with_return: known.with_return,
                    refunded_without_return: known.without_return,
                    refunded_minor: known.minor,
                    charged_minor: account.charge.owed_minor(),
                    refundable_minor: account.refundable_minor(),
                    cancelled: line.cancelled,
                    cancelled_minor,
                    ordered: account.ordered,
                });
                answer.refunds.extend(known.refunds);
            }
            accounts.push(account);
        }
        for charge in &order.charges {
            let Sold { account, .. } = self.sold_charge(record, charge);
            answer.charges.push(api::ChargeRefunds {
                charge: charge.charge,
                kind: charge.kind,
                charged_minor: account.charge.owed_minor(),
                refunded_minor: account.allowed.owed_minor(),
                refundable_minor: account.refundable_minor(),
                cancelled: account.cancelled > 0,
            });
            accounts.push(account);
        }
        answer.refunds.sort_by_key(|refund| refund.committed_time_ms);
        answer.cancelled_refundable_minor = self.cancelled_refundable_minor(record, &order);
        answer.account = Some((&OrderAccount::of(&accounts, terms, self.cancelled_refunded_minor(record))).into());
        answer.currency_code = order.currency_code;
        answer
    }
}

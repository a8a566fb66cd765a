//! Refund amounts in Raft groups below feature level 4. Every refund uses up a number of its order line's units, even when the customer keeps the
//! goods. The refund pays those units' share of the line's price.
//!
//! Replicas of earlier releases apply the same log, so nothing here may change.

use stockmesh_proto::common::v1::{LinePrice, TaxLine};
use stockmesh_types::{Quantity, Reason, Reject, share};

use super::refund_price::Asked;
use crate::State;
use crate::supply::SupplyState;
use crate::tables::Orders;

/// Share of some units in the price of their line.
struct Share {
    minor: i64,
    taxes: Vec<TaxLine>,
}

/// Price of a whole line to the customer, tax included, and its taxes.
fn charged(price: &LinePrice) -> i64 {
    let tax: i64 = price.taxes.iter().map(|tax| tax.tax_minor).sum();
    price.sales_minor - price.discount_minor - price.manufacturer_coupon_minor + tax
}

/// The share of units `from..to` of `ordered`, or the part `amount` of that share. `amount` is at most the whole share.
fn share_of(price: &LinePrice, from: Quantity, to: Quantity, ordered: Quantity, amount: Option<i64>) -> Share {
    let whole = share(charged(price), from, to, ordered);
    let minor = amount.unwrap_or(whole);
    let part = |total: i64| {
        let units = share(total, from, to, ordered);
        // A part of the share: taxes in proportion.
        if whole > 0 && minor < whole { share(units, 0, minor, whole) } else { units }
    };
    let taxes = price.taxes.iter().map(|tax| TaxLine {
        taxable_minor: part(tax.taxable_minor),
        tax_minor: part(tax.tax_minor),
        ..tax.clone()
    });
    Share { minor, taxes: taxes.collect() }
}

impl State {
    /// A refund's amount and taxes, and the line's total of refunded units afterwards.
    pub(super) fn price_by_units(
        &self,
        line: u32,
        asked: &Asked<'_>,
        currency_code: &str,
    ) -> Result<(i64, Vec<TaxLine>, Quantity), Reject> {
        let units = asked.quantity;
        self.check_units(line, units, asked.with_return)?;
        let (price, ordered, before) =
            (price_of(&self.orders, line), self.orders.line(line).ordered, refunded_units(&self.supply, line));
        let whole = share_of(&price, before, before + units, ordered, None).minor;
        if asked.amount_minor > whole {
            let message = format!(
                "{units} units of line {} were charged {whole} minor units of {currency_code}, and {} are to be refunded",
                asked.line, asked.amount_minor
            );
            return Err(Reject::new(Reason::RefundExceedsCharge, message).field("amount_minor"));
        }
        let amount = (asked.amount_minor > 0).then_some(asked.amount_minor);
        let Share { minor, taxes } = share_of(&price, before, before + units, ordered, amount);
        Ok((minor, taxes, before + units))
    }

    /// The most that a node was allowed to pay offline, minor units.
    pub(super) fn allowed_by_units(&self, line: u32, units: Quantity, with_return: bool) -> Result<i64, Reject> {
        self.check_units(line, units, with_return)?;
        let (ordered, before) = (self.orders.line(line).ordered, refunded_units(&self.supply, line));
        Ok(share_of(&price_of(&self.orders, line), before, before + units, ordered, None).minor)
    }

    /// Checks that so many more units of a line may be refunded.
    fn check_units(&self, line: u32, units: Quantity, with_return: bool) -> Result<(), Reject> {
        let record = self.orders.line(line);
        let (with, without) =
            self.supply.refunds.of_line(line).map_or((0, 0), |known| (known.with_return, known.without_return));
        let returned = record.returned.min(record.shipped);
        let refuse = |message: String| Err(Reject::new(Reason::RefundExceedsUnits, message).field("quantity"));
        if with_return && with + units > returned {
            return refuse(format!(
                "{returned} units of line {} came back, {with} of them are refunded, and {units} more are asked for",
                record.line
            ));
        }
        if !with_return && returned + without + units > record.shipped {
            return refuse(format!(
                "{} units of line {} were shipped, {returned} came back, {without} are refunded without return, and \
                 {units} more are asked for",
                record.shipped, record.line
            ));
        }
        if with + without + units > record.shipped {
            return refuse(format!(
                "{} units of line {} were shipped, {} are refunded, and {units} more are asked for",
                record.shipped,
                record.line,
                with + without
            ));
        }
        Ok(())
    }
}

fn refunded_units(supply: &SupplyState, line: u32) -> Quantity {
    supply.refunds.of_line(line).map_or(0, |refunds| refunds.with_return + refunds.without_return)
}

fn price_of(orders: &Orders, line: u32) -> LinePrice {
    let record = orders.line(line);
    let order = State::order_body(&orders[record.order]);
    let price = order.lines.into_iter().find(|given| given.line == record.line).and_then(|given| given.price);
    price.unwrap_or_default()
}

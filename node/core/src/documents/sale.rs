//! Sales at the counter: sold goods, returned goods, refunds.
//!
//! Must not know: returns that are not part of a sale.

use std::collections::BTreeMap;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::{
    CounterRefundPaid, CounterSaleLine, LinePromotion, SaleDetails, SaleUnits, SoldAtCounter, TenderKind, TenderPart,
};
use stockmesh_proto::till::paid_minor;
use stockmesh_types::quantity::positive;
use stockmesh_types::{Charge, Quantity, Reason, Reject, StockKey, share};

use super::tenders::{deduct, in_refund_order};

/// Longest record of a sale: it must fit into one value of the store.
const MAX_SALE_BYTES: usize = 64 * 1024;

/// A sale at the counter.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SaleDocument {
    /// Hash of its content, without its time; empty: not known.
    #[prost(bytes = "vec", tag = "1")]
    pub content: Vec<u8>,
    /// The whole sale was voided.
    #[prost(bool, tag = "2")]
    pub voided: bool,
    /// Some of its goods were returned here.
    #[prost(bool, tag = "3")]
    pub returned: bool,
    /// Hash of the latest conflicting content under the sale's number; empty: none.
    #[prost(bytes = "vec", tag = "4")]
    pub conflict: Vec<u8>,
    /// The exception raised for that conflict.
    #[prost(string, tag = "5")]
    pub exception_id: String,
    /// Lines; none: booked by a version that did not keep them.
    #[prost(message, repeated, tag = "6")]
    pub lines: Vec<SoldLine>,
    /// ISO 4217 code of every amount.
    #[prost(string, tag = "7")]
    pub currency_code: String,
    /// Paid back for goods that came back, or kept as a fee, minor units.
    #[prost(int64, tag = "8")]
    pub refunded_minor: i64,
    /// Refunds by other nodes.
    #[prost(message, repeated, tag = "9")]
    pub elsewhere: Vec<RefundElsewhere>,
    /// Tenders, gift cards and customer. Only a sale with details has the fields below.
    #[prost(message, optional, tag = "10")]
    pub details: Option<SaleDetails>,
    /// Money received in each tender, less refunds in that tender.
    #[prost(message, repeated, tag = "11")]
    pub refundable: Vec<TenderPart>,
    /// Tender of its fact.
    #[prost(enumeration = "common::Tender", tag = "12")]
    pub tender: i32,
    /// Time of the sale, milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "13")]
    pub sold_time_ms: i64,
}

/// A line of a sale.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SoldLine {
    /// Stock key.
    #[prost(message, optional, tag = "1")]
    pub stock_key: Option<common::StockKey>,
    /// Base units.
    #[prost(int64, tag = "2")]
    pub quantity: Quantity,
    /// Price paid for the whole line, tax included, minor units.
    #[prost(int64, tag = "3")]
    pub paid_minor: i64,
    /// Base units that came back.
    #[prost(int64, tag = "4")]
    pub returned: Quantity,
    /// Units that left, where lots or serial numbers tell them apart.
    #[prost(message, repeated, tag = "5")]
    pub units: Vec<common::UnitGroup>,
    /// Paid back while the customer keeps the goods, minor units.
    #[prost(int64, tag = "6")]
    pub allowed_minor: i64,
    /// Price of the whole line, if it has promotions or its sale has details.
    #[prost(message, optional, tag = "7")]
    pub price: Option<common::LinePrice>,
    /// Promotions within its discount.
    #[prost(message, repeated, tag = "8")]
    pub promotions: Vec<LinePromotion>,
    /// Name of the bundle that it is a part of; empty: none.
    #[prost(string, tag = "9")]
    pub bundle: String,
    /// Due with its next return, minor units; negative: paid ahead. Its units differ by rounding, so a refund that is given up shifts the prices of
    /// those that came back meanwhile.
    #[prost(sint64, tag = "10")]
    pub carried_minor: i64,
}

impl SoldLine {
    /// Price of the first `units`, as finance credits them. Without the line's price, it is rounded up.
    fn price_of(&self, units: Quantity) -> i64 {
        if let Some(price) = &self.price {
            // Finance rounds each amount of a price. For units of a few pence, more units could then cost less.
            let roundings = 3 + price.taxes.len() as i64;
            if self.paid_minor < self.quantity.saturating_mul(roundings) {
                return share(self.paid_minor, 0, units, self.quantity);
            }
            return Charge::from(price).part(0, units, self.quantity).owed_minor();
        }
        let whole = i128::from(self.quantity.max(1));
        let exact = i128::from(self.paid_minor) * i128::from(units);
        i64::try_from((exact + whole - 1).div_euclid(whole)).unwrap_or(i64::MAX)
    }

    /// Amount due for the returned units. Units that the customer kept after a refund count as returned last.
    pub(super) fn returned_minor(&self) -> i64 {
        (self.price_of(self.returned) - self.carried_minor).min(self.paid_minor - self.allowed_minor)
    }

    fn take_back(&mut self, units: Quantity) {
        if units > 0 {
            let before_minor = self.returned_minor();
            self.returned += units;
            self.carried_minor = (self.price_of(self.returned) - before_minor).min(0);
        }
    }

    /// Undoes a return that was to cost `minor`. All others keep their amounts.
    pub(super) fn give_up(&mut self, units: Quantity, minor: i64) {
        let others_minor = self.returned_minor() - minor;
        self.returned -= units;
        self.carried_minor = self.price_of(self.returned) - others_minor;
    }

    /// The maximum refund for `units` that the customer keeps.
    fn allowable_minor(&self, units: Quantity) -> i64 {
        self.price_of(units).min(self.paid_minor - self.allowed_minor - self.returned_minor())
    }

    /// Refund for `units` that the customer still has, rounded down so that it never exceeds the amount due.
    #[must_use]
    pub fn payable_minor(&self, units: Quantity) -> i64 {
        let left = self.quantity - self.returned;
        let whole = i128::from(self.paid_minor - self.allowed_minor - self.returned_minor());
        i64::try_from(whole * i128::from(units.min(left)) / i128::from(left.max(1))).unwrap_or(i64::MAX)
    }
}

/// Hash that distinguishes till documents under the same number. It omits the time, because tills resend a document later. It omits lots, bins and
/// bundles, because the node adds them.
#[must_use]
pub fn sale_content(fact: &SoldAtCounter) -> Vec<u8> {
    let mut said = SoldAtCounter { sold_time_ms: 0, ..fact.clone() };
    for line in &mut said.lines {
        line.bundle.clear();
        let serials: Vec<String> = line.units.drain(..).flat_map(|group| group.serials).collect();
        if !serials.is_empty() {
            line.units.push(common::UnitGroup { serials, ..common::UnitGroup::default() });
        }
    }
    Sha256::digest(said.encode_to_vec())[..16].to_vec()
}

impl SaleDocument {
    /// A sale of which only the content hash is known.
    #[must_use]
    pub fn of(content: Vec<u8>) -> Self {
        Self { content, ..Self::default() }
    }

    /// Builds a sale from its fact.
    #[must_use]
    pub fn sold(fact: &SoldAtCounter) -> Self {
        let line = |line: &CounterSaleLine| SoldLine {
            stock_key: line.stock_key.clone(),
            quantity: line.quantity,
            paid_minor: line.price.as_ref().map_or(0, paid_minor),
            units: line.units.clone(),
            price: line.price.clone().filter(|_| fact.details.is_some() || !line.promotions.is_empty()),
            promotions: line.promotions.clone(),
            bundle: line.bundle.clone(),
            ..SoldLine::default()
        };
        let mut document = Self {
            lines: fact.lines.iter().map(line).collect(),
            currency_code: fact.currency_code.clone(),
            ..Self::of(sale_content(fact))
        };
        if fact.details.is_some() {
            document.details.clone_from(&fact.details);
            (document.tender, document.sold_time_ms) = (fact.tender, fact.sold_time_ms);
        }
        if document.encoded_len() > MAX_SALE_BYTES {
            document.lines.iter_mut().for_each(|line| line.units.clear());
        }
        document
    }

    /// The sale as it was booked; `None` for a sale without details.
    #[must_use]
    pub fn fact(&self, sale_id: &str) -> Option<SoldAtCounter> {
        let line = |SoldLine { stock_key, quantity, price, units, promotions, bundle, .. }| CounterSaleLine {
            stock_key,
            quantity,
            price,
            units,
            promotions,
            bundle,
        };
        Some(SoldAtCounter {
            details: Some(self.details.clone()?),
            sale_id: sale_id.to_owned(),
            currency_code: self.currency_code.clone(),
            lines: self.lines.iter().cloned().map(line).collect(),
            tender: self.tender,
            sold_time_ms: self.sold_time_ms,
        })
    }

    /// The tenders that a refund goes to unless it names others, in order, each with the most that it takes.
    #[must_use]
    pub fn refundable_tenders(&self) -> Vec<TenderPart> {
        self.refundable
            .iter()
            .filter(|part| part.amount_minor > 0 && part.kind() != TenderKind::Exchange)
            .cloned()
            .collect()
    }

    /// A marketplace sold and shipped the goods, and decides their refunds.
    #[must_use]
    pub fn is_of_marketplace(&self) -> bool {
        self.details.as_ref().is_some_and(|details| !details.channel.is_empty())
    }

    /// Its lines are known.
    #[must_use]
    pub fn is_known(&self) -> bool {
        !self.lines.is_empty() || self.details.is_some()
    }

    /// A returned serial number that did not leave on this sale. `None` also if the sale lacks the number of any unit of these goods.
    #[must_use]
    pub fn other_serial<'a>(
        &self,
        stock_key: &Option<common::StockKey>,
        back: &'a [common::UnitGroup],
    ) -> Option<&'a String> {
        let lines = self.lines.iter().filter(|line| line.stock_key == *stock_key);
        let sold: Vec<_> = lines.clone().flat_map(|line| &line.units).flat_map(|group| &group.serials).collect();
        let is_known = !sold.is_empty() && i64::try_from(sold.len()) == Ok(lines.map(|line| line.quantity).sum());
        back.iter().flat_map(|group| &group.serials).find(|serial| is_known && !sold.contains(serial))
    }

    /// Records returned units of a line, from 1. With line 0, the most expensive line of the goods is used first.
    ///
    /// # Errors
    /// [`Reason::ExceedsReturnable`].
    pub fn take_back(&mut self, stock_key: &StockKey, line: u32, quantity: Quantity) -> Result<(), Reject> {
        let lines = self.dearest_first(&Some(stock_key.into()), line);
        let sold: Quantity = lines.iter().map(|line| line.quantity).sum();
        let back: Quantity = lines.iter().map(|line| line.returned).sum();
        if quantity > sold - back {
            let message =
                format!("{sold} units of {stock_key} were sold, {back} came back, and {quantity} more are given");
            return Err(Reject::new(Reason::ExceedsReturnable, message).field("quantity"));
        }
        let mut left = quantity;
        for line in lines {
            let here = left.min(line.quantity - line.returned);
            line.take_back(here);
            left -= here;
        }
        self.returned = true;
        Ok(())
    }

    /// The named line, or for 0 all lines of a stock key, in the order in which returns use them.
    pub(crate) fn dearest_first(&mut self, stock_key: &Option<common::StockKey>, named: u32) -> Vec<&mut SoldLine> {
        let fitting =
            (1..).zip(&mut self.lines).filter(|(n, line)| line.stock_key == *stock_key && [0, *n].contains(&named));
        let mut lines: Vec<&mut SoldLine> = fitting.map(|(_, line)| line).collect();
        lines.sort_by(|a, b| {
            let each = |of: &SoldLine, other: &SoldLine| i128::from(of.paid_minor) * i128::from(other.quantity);
            each(b, a).cmp(&each(a, b))
        });
        lines
    }

    /// Refunds goods that the customer keeps, up to their price less earlier refunds. After an error, drop the document.
    ///
    /// # Errors
    /// [`Reason::ExceedsReturnable`], [`Reason::RefundExceedsCharge`], and a reject for an invalid line.
    pub fn allow(&mut self, units: &[SaleUnits], minor: i64) -> Result<(), Reject> {
        let (mut goods, mut most) = (BTreeMap::<StockKey, Quantity>::new(), Vec::new());
        for SaleUnits { stock_key, quantity, sale_line: _ } in units {
            *goods.entry(convert::stock_key(stock_key, "stock_key")?).or_default() += positive(*quantity, "quantity")?;
        }
        for (stock_key, quantity) in &goods {
            let mut left = *quantity;
            for line in self.dearest_first(&Some(stock_key.into()), 0) {
                let here = left.min(line.quantity - line.returned);
                most.push(line.allowable_minor(here));
                left -= here;
            }
            if left > 0 {
                let message =
                    format!("the customer has {} units of {stock_key}, {quantity} are given", quantity - left);
                return Err(Reject::new(Reason::ExceedsReturnable, message).field("lines"));
            }
        }
        let whole: i64 = most.iter().sum();
        if minor > whole {
            let message = format!("{whole} minor units are left of what was paid for the goods, {minor} asked");
            return Err(Reject::new(Reason::RefundExceedsCharge, message).field("refund.minor"));
        }
        let (mut at, mut most) = (0, most.into_iter());
        for stock_key in goods.keys() {
            for (line, part) in self.dearest_first(&Some(stock_key.into()), 0).into_iter().zip(&mut most) {
                line.allowed_minor += share(minor, at, at + part, whole);
                at += part;
            }
        }
        Ok(())
    }

    /// A sale as another site sees it, from its fact and its paid refunds. A refund that does not fit is left out.
    #[must_use]
    pub fn replayed(fact: &SoldAtCounter, refunds: &[CounterRefundPaid]) -> Self {
        let mut sale = Self { refundable: in_refund_order(&fact.tenders()), ..Self::sold(fact) };
        for refund in refunds {
            let mut next = sale.clone();
            let applied = if refund.return_ids.is_empty() {
                next.allow(&refund.units, refund.amount_minor)
            } else {
                next.refunded_minor += refund.amount_minor + refund.fee_minor;
                next.take_all_back(&refund.units)
            };
            if applied.is_ok() {
                refund.tenders().iter().for_each(|part| deduct(&mut next.refundable, part));
                sale = next;
            }
        }
        sale
    }

    /// As [`Self::take_back`], for several goods. After an error, drop the document.
    ///
    /// # Errors
    /// Also a reject for invalid units.
    pub fn take_all_back(&mut self, units: &[SaleUnits]) -> Result<(), Reject> {
        units.iter().try_for_each(|SaleUnits { stock_key, quantity, sale_line }| {
            self.take_back(&convert::stock_key(stock_key, "stock_key")?, *sale_line, positive(*quantity, "quantity")?)
        })
    }

    /// Paid back for goods that the customer keeps, minor units.
    #[must_use]
    pub fn allowed_minor(&self) -> i64 {
        self.lines.iter().map(|line| line.allowed_minor).sum()
    }

    /// Refund still due for returned units, minor units.
    #[must_use]
    pub fn refundable_minor(&self) -> i64 {
        let paid = self.lines.iter().fold(0_i64, |sum, line| sum.saturating_add(line.returned_minor()));
        paid.saturating_sub(self.refunded_minor)
    }
}

/// A refund that another node gives, or has paid.
#[derive(Clone, PartialEq, prost::Message)]
pub struct RefundElsewhere {
    /// Node.
    #[prost(string, tag = "1")]
    pub node: String,
    /// Refund id, unique at that node.
    #[prost(string, tag = "2")]
    pub refund_id: String,
    /// Goods that come back there.
    #[prost(message, repeated, tag = "3")]
    pub units: Vec<SaleUnits>,
    /// Part of the paid price that the refund uses up, minor units.
    #[prost(int64, tag = "4")]
    pub minor: i64,
    /// Money of the sale's tenders that is set aside for it, until it is paid.
    #[prost(message, repeated, tag = "5")]
    pub tenders: Vec<TenderPart>,
    /// Its part of each line, until it is paid. Earlier releases stored none.
    #[prost(message, repeated, tag = "6")]
    pub lines: Vec<LineShare>,
}

/// The part of a sale's line that is set aside for a refund.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct LineShare {
    /// Index of the line.
    #[prost(uint32, tag = "1")]
    pub index: u32,
    /// Base units.
    #[prost(int64, tag = "2")]
    pub units: Quantity,
    /// Their price, minor units.
    #[prost(int64, tag = "3")]
    pub minor: i64,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three for 10.00, and 4.00 went back for a scratched one.
    #[test]
    fn people_pay_no_more_than_is_left_of_the_price() {
        let mut line = SoldLine { quantity: 3, paid_minor: 1_000, ..SoldLine::default() };
        assert_eq!([1, 2, 3, 4].map(|units| line.payable_minor(units)), [333, 666, 1_000, 1_000]);
        line.allowed_minor = 400;
        assert_eq!([1, 3].map(|units| line.payable_minor(units)), [200, 600]);
        line.returned = 1;
        assert_eq!([1, 2].map(|units| line.payable_minor(units)), [133, 266]);
        line.returned = 3;
        assert_eq!(line.payable_minor(1), 0);
    }
}

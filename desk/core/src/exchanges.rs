//! Exchanges: builds the order for the replacement goods, and works out how the old goods pay for it.
//!
//! The refund of the old goods pays for the new order. If the replacement is sent at once, the old goods are refunded before they come back. Old
//! goods that will never come back are refunded as if the customer kept them.
//!
//! Must not know: the caller, stock.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{
    DeliveryTerms, LinePrice, Order, OrderLine, PaymentTerms, ShortagePolicy, StockKey, TaxLine,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::prices::{order_total_minor, set_taxes};
use stockmesh_types::{Charge, Reason, Reject, Terms};

use crate::effects::Standing;
use crate::other_units::ShippedUnits;
use crate::story::Told;

/// Where the old goods are, and when they pay for the new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Basis {
    /// Returned and not yet refunded: the credit applies at once.
    Back,
    /// To be returned later: the credit applies at once.
    Trusted,
    /// To be returned: the credit applies once a site has inspected the goods.
    Awaited,
    /// Never to be returned: the credit applies at once.
    Gone,
}

impl Basis {
    /// Every value.
    pub const ALL: [Self; 4] = [Self::Back, Self::Trusted, Self::Awaited, Self::Gone];

    /// The name stored in tables.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Back => "back",
            Self::Trusted => "trusted",
            Self::Awaited => "awaited",
            Self::Gone => "gone",
        }
    }

    /// Parses a stored name.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|basis| basis.word() == word)
    }

    /// The customer sends the old goods back.
    #[must_use]
    pub fn expects_return(self) -> bool {
        matches!(self, Self::Trusted | Self::Awaited)
    }

    /// Whether the refund is for goods that were or will be returned.
    #[must_use]
    pub fn with_return(self) -> bool {
        self != Self::Gone
    }
}

/// A requested exchange.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wish {
    /// Line whose goods are replaced.
    pub line: u32,
    /// Base units that are replaced.
    pub units: i64,
    /// New item; empty: the same goods.
    pub item: String,
    /// Base units of the new item; 0: as many as are replaced.
    pub new_units: i64,
    /// Price of the new goods as the customer sees it, minor units; `None`: the worth of the old ones.
    pub price_minor: Option<i64>,
    /// The new goods ship only after a site has inspected the old goods.
    pub after_inspection: bool,
    /// The old goods don't come back.
    pub keeps: bool,
}

/// An exchange as it is carried out.
#[derive(Clone, Debug, PartialEq)]
pub struct Exchange {
    /// Basis.
    pub basis: Basis,
    /// Worth of the old goods, minor units.
    pub credit_minor: i64,
    /// The new order, with the id that the caller gave.
    pub order: Order,
}

/// Splits a price against a credit: the amount that the customer pays, and the credit that is refunded, minor units.
#[must_use]
pub fn difference(credit_minor: i64, price_minor: i64) -> (i64, i64) {
    ((price_minor - credit_minor).max(0), (credit_minor - price_minor).max(0))
}

/// Rates of the taxes of a price.
fn rates(price: &LinePrice) -> Vec<TaxLine> {
    price.taxes.iter().map(|tax| TaxLine { taxable_minor: 0, tax_minor: 0, ..tax.clone() }).collect()
}

impl Exchange {
    /// Price of the new goods, minor units.
    #[must_use]
    pub fn price_minor(&self) -> i64 {
        order_total_minor(&self.order)
    }

    /// Works an exchange out.
    ///
    /// # Errors
    /// [`Reason::UnknownOrderLine`], [`Reason::QuantityNotPositive`], [`Reason::NothingToExchange`], [`Reason::ExchangeNotPriced`].
    pub fn of(standing: &Standing, wish: &Wish, new_order_id: &str) -> Result<Self, Reject> {
        let old = standing.status.order.as_ref().ok_or_else(|| Reject::new(Reason::UnknownOrder, "no such order"))?;
        let line = old.lines.iter().find(|line| line.line == wish.line).ok_or_else(|| {
            let message = format!("order {} has no line {}", old.order_id, wish.line);
            Reject::new(Reason::UnknownOrderLine, message).field("line")
        })?;
        if wish.units <= 0 || wish.new_units < 0 {
            return Err(Reject::new(Reason::QuantityNotPositive, "an exchange is of 1 unit or more").field("quantity"));
        }
        let (basis, credit_minor) = basis(standing, wish)?;
        let had_price = line.price.as_ref().is_some_and(|price| Charge::from(price).owed_minor() > 0);
        if credit_minor == 0 && had_price && wish.price_minor.is_none() {
            let message = "the price of these goods went back before: say what the new ones cost";
            return Err(Reject::new(Reason::NothingToExchange, message).field("price"));
        }
        let price_minor = wish.price_minor.unwrap_or(credit_minor);
        if price_minor < 0 {
            return Err(Reject::new(Reason::ExchangeNotPriced, "a price is 0 or more").field("price.minor"));
        }
        let taxes = line.price.as_ref().map(rates).unwrap_or_default();
        let mut price = LinePrice { sales_minor: price_minor, taxes_inside: !taxes.is_empty(), ..LinePrice::default() };
        set_taxes(&mut price, &taxes)?;
        let stock_key = match wish.item.as_str() {
            "" => line.stock_key.clone(),
            item => Some(StockKey { item: item.to_owned(), ..StockKey::default() }),
        };
        let goods = OrderLine {
            line: 1,
            stock_key,
            quantity: if wish.new_units == 0 { wish.units } else { wish.new_units },
            price: Some(price),
            ..OrderLine::default()
        };
        // The day that was wished for the old goods is over.
        let delivery = old.delivery.clone().map(|terms| DeliveryTerms {
            deliver_by: String::new(),
            ship_by: String::new(),
            ..terms
        });
        let on_account = standing.terms() == Terms::OnAccount;
        let payment_terms = if on_account { PaymentTerms::OnAccount } else { PaymentTerms::Prepaid };
        let order = Order {
            order_id: new_order_id.to_owned(),
            channel: old.channel.clone(),
            customer: old.customer.clone(),
            ship_to: old.ship_to.clone(),
            currency_code: old.currency_code.clone(),
            lines: vec![goods],
            shortage_policy: ShortagePolicy::Backorder.into(),
            payment_terms: payment_terms.into(),
            delivery: delivery.filter(|terms| *terms != DeliveryTerms::default()),
            ..Order::default()
        };
        Ok(Self { basis, credit_minor, order })
    }
}

/// Units of a line that were refunded as returned, by any refund but `own`.
#[must_use]
pub fn refunded_by_others(facts: &[Told], line: u32, own: &str) -> i64 {
    let refunds = facts.iter().filter_map(|told| match told.body.fact.as_ref()? {
        Fact::RefundCommitted(of) if of.line == line && of.with_return && of.refund_id != own => {
            Some(((of.node.as_str(), &of.refund_id), of.quantity))
        }
        Fact::RefundPaidOffline(of) if of.line == line && !of.return_id.is_empty() => {
            Some(((told.participant.as_str(), &of.refund_id), of.quantity))
        }
        _ => None,
    });
    // A restored service may tell a refund again.
    refunds.collect::<BTreeMap<_, _>>().into_values().sum()
}

/// Where the units are, and their worth.
fn basis(standing: &Standing, wish: &Wish) -> Result<(Basis, i64), Reject> {
    let Wish { line, units, .. } = *wish;
    let (back, kept) = (standing.due_for_returns(line).0, standing.kept(line));
    if units <= back {
        return Ok((Basis::Back, standing.worth_of_returns(line, units)));
    }
    if units <= kept {
        let basis = match (wish.keeps, wish.after_inspection) {
            (true, _) => Basis::Gone,
            (false, true) => Basis::Awaited,
            (false, false) => Basis::Trusted,
        };
        let is_gone = basis == Basis::Gone;
        let worth_minor =
            if is_gone { standing.allowable_minor(line, units) } else { standing.worth_of_returns(line, units) };
        return Ok((basis, worth_minor));
    }
    let message = format!(
        "of line {line} the customer has {kept} units, and {back} came back without a refund: {units} are to be exchanged"
    );
    Err(Reject::new(Reason::NothingToExchange, message).field("quantity"))
}

/// Units of a line that were returned and inspected.
#[must_use]
pub fn inspected(facts: &[Told], line: u32) -> i64 {
    let shipped = ShippedUnits::of(facts);
    let returns: Vec<(&str, &str)> = facts
        .iter()
        .filter(|told| !shipped.excludes(told))
        .filter_map(|told| match &told.body.fact {
            Some(Fact::ReturnReceived(back)) if back.line == line => {
                Some((told.participant.as_str(), back.return_id.as_str()))
            }
            _ => None,
        })
        .collect();
    let looked_at = facts.iter().filter_map(|told| match &told.body.fact {
        Some(Fact::ReturnInspected(inspected)) => {
            returns.contains(&(told.participant.as_str(), inspected.return_id.as_str())).then_some(inspected.quantity)
        }
        _ => None,
    });
    looked_at.sum()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{PartyRef, TaxRegime};
    use stockmesh_proto::coordinator::v1::{GetRefundsResponse, LineRefunds, OrderStatus};

    use super::*;

    /// Three mugs shipped, for 36.00 with 20 % VAT. `returned` of them came back, and nothing is refunded.
    fn mugs(returned: i64) -> Standing {
        let mut price = LinePrice { sales_minor: 3_600, taxes_inside: true, ..LinePrice::default() };
        let regime = TaxRegime::Vat.into();
        let vat = TaxLine { jurisdiction: "GB".into(), regime, rate_ppm: 200_000, ..TaxLine::default() };
        set_taxes(&mut price, &[vat]).unwrap();
        let stock_key = Some(StockKey { item: "MUG".into(), ..StockKey::default() });
        let delivery =
            DeliveryTerms { deliver_by: "2026-12-01".into(), service: "next-day".into(), ..Default::default() };
        let order = Order {
            order_id: "o-1".into(),
            customer: Some(PartyRef { id: "c-1".into() }),
            currency_code: "GBP".into(),
            lines: vec![OrderLine { line: 1, quantity: 3, price: Some(price), stock_key, ..OrderLine::default() }],
            delivery: Some(delivery),
            payment_terms: PaymentTerms::OnShipment.into(),
            ..Order::default()
        };
        let refunds = LineRefunds { line: 1, shipped: 3, returned, refundable_minor: 3_600, ..LineRefunds::default() };
        Standing {
            status: OrderStatus { order: Some(order), ..OrderStatus::default() },
            refunds: GetRefundsResponse { lines: vec![refunds], ..GetRefundsResponse::default() },
        }
    }

    fn wish(units: i64) -> Wish {
        Wish { line: 1, units, ..Wish::default() }
    }

    #[test]
    fn the_same_goods_cost_nothing_more() {
        let exchange = Exchange::of(&mugs(0), &wish(1), "o-1-x1").unwrap();
        assert_eq!((exchange.basis, exchange.credit_minor, exchange.price_minor()), (Basis::Trusted, 1_200, 1_200));
        let Order { order_id, lines, payment_terms, delivery, customer, .. } = exchange.order;
        assert_eq!((order_id.as_str(), lines[0].quantity, payment_terms), ("o-1-x1", 1, PaymentTerms::Prepaid.into()));
        assert_eq!((lines[0].stock_key.as_ref().unwrap().item.as_str(), customer.unwrap().id.as_str()), ("MUG", "c-1"));
        let price = lines[0].price.as_ref().unwrap();
        assert_eq!((price.sales_minor, price.taxes[0].tax_minor), (1_000, 200));
        let delivery = delivery.unwrap();
        assert_eq!((delivery.service.as_str(), delivery.deliver_by.as_str()), ("next-day", ""));
    }

    /// A glass for 15.00, or a plate for 9.50, in place of a mug for 12.00.
    #[test]
    fn the_difference_is_paid_or_goes_back() {
        for (price_minor, expected) in [(1_500, (300, 0)), (950, (0, 250)), (0, (0, 1_200))] {
            let wish = Wish { item: "OTHER".into(), price_minor: Some(price_minor), ..wish(1) };
            let exchange = Exchange::of(&mugs(0), &wish, "x").unwrap();
            assert_eq!(difference(exchange.credit_minor, exchange.price_minor()), expected);
            let price = exchange.order.lines[0].price.as_ref().unwrap();
            assert_eq!(Charge::from(price).owed_minor(), price_minor);
        }
        let below = Wish { price_minor: Some(-1), ..wish(1) };
        assert_eq!(Exchange::of(&mugs(0), &below, "x").unwrap_err().reason, Reason::ExchangeNotPriced);
    }

    #[test]
    fn goods_that_came_back_pay_as_a_return() {
        let basis = |returned, wish: &Wish| Exchange::of(&mugs(returned), wish, "x").map(|exchange| exchange.basis);
        let later = Wish { after_inspection: true, ..wish(2) };
        assert_eq!(basis(2, &later), Ok(Basis::Back), "they are there already");
        assert_eq!((basis(0, &later), basis(0, &Wish { keeps: true, ..later })), (Ok(Basis::Awaited), Ok(Basis::Gone)));
        // Two came back, and one is with the customer.
        assert_eq!(basis(2, &wish(3)).unwrap_err().reason, Reason::NothingToExchange);
        assert_eq!(basis(0, &wish(4)).unwrap_err().field, "quantity");
        assert_eq!(basis(0, &Wish { line: 9, ..wish(1) }).unwrap_err().reason, Reason::UnknownOrderLine);
        let half = Exchange::of(&mugs(2), &wish(1), "x").unwrap();
        assert_eq!(half.credit_minor, 1_200, "one of the two");
    }

    /// Two of three mugs were exchanged at once, and are on their way back. 12.00 are left of the price.
    #[test]
    fn goods_are_not_exchanged_twice() {
        let mut standing = mugs(0);
        (standing.refunds.lines[0].refunded_with_return, standing.refunds.lines[0].refundable_minor) = (2, 1_200);
        assert_eq!(Exchange::of(&standing, &wish(1), "x").unwrap().credit_minor, 1_200);
        assert_eq!(Exchange::of(&standing, &wish(2), "x").unwrap_err().reason, Reason::NothingToExchange);
        // The price of the third one went back as well, and the customer keeps it.
        standing.refunds.lines[0].refundable_minor = 0;
        assert_eq!(Exchange::of(&standing, &wish(1), "x").unwrap_err().field, "price");
        let bought = Wish { price_minor: Some(900), ..wish(1) };
        assert_eq!(Exchange::of(&standing, &bought, "x").unwrap().price_minor(), 900);
    }

    #[test]
    fn words_read_back() {
        assert!(Basis::ALL.into_iter().all(|basis| Basis::from_word(basis.word()) == Some(basis)));
    }
}

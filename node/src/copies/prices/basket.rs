//! A till's basket, and the arithmetic from an offer to the lines of a sale: typed prices, manual discounts, taxes.
//!
//! Must not know: where prices and promotions come from.

use stockmesh_pricing::promotions::{percent_of, spread};
use stockmesh_pricing::seen_minor;
use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::convert::{self, MAX_AMOUNT_MINOR};
use stockmesh_proto::desk::v1::OfferVerdict;
use stockmesh_proto::feed::v1::{CounterSaleLine, LinePromotion};
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::quantity::positive;
use stockmesh_types::{OrderId, Reason, Reject};

use super::CounterPrice;
use crate::actor::MAX_LINES;
use crate::copies::promotions::{Offer, OfferedLine};

const WHOLE_PPM: u32 = 1_000_000;
const MAX_CODES: usize = 20;
/// Longest code, and longest customer id.
const MAX_NAME_BYTES: usize = 200;

/// A discount that a person gives. It comes after promotions, and takes at most what is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manual {
    PercentPpm(u32),
    AmountMinor(i64),
}

#[derive(Clone, Debug, Default)]
pub struct BasketLine {
    /// The goods. Its price and promotions are ignored.
    pub line: CounterSaleLine,
    /// Replaces the list price. The line then takes part in no promotion.
    pub typed_each_minor: Option<i64>,
    /// Jurisdiction and rate (parts per million) of the tax, for goods that have no rate.
    pub typed_tax: Option<(String, u32)>,
    pub discount: Option<Manual>,
    /// In a paid basket, the [`PricedLine::total_minor`] that the customer saw.
    pub shown_minor: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub struct Basket {
    /// Promotions are held for it; empty: none apply.
    pub sale_id: String,
    pub lines: Vec<BasketLine>,
    pub discount: Option<Manual>,
    pub codes: Vec<String>,
    pub customer_id: String,
    /// 0: now.
    pub time_ms: i64,
    /// The customer pays the shown amounts. Only promotions that explain them apply.
    pub paid: bool,
}

/// Amounts are as the customer sees them: without tax if the prices are.
#[derive(Clone, Debug, Default)]
pub struct PricedLine {
    /// Ready for `Sell` and `RecordSale`. Its manual discounts are a last promotion without id and name.
    pub line: CounterSaleLine,
    /// List price or typed price.
    pub each_minor: i64,
    /// Manual discounts, with its part of the basket's.
    pub manual_minor: i64,
    /// After all discounts.
    pub total_minor: i64,
    /// Reduction that neither the list nor a promotion explains.
    pub cut_minor: i64,
    /// The item has no list price.
    pub unlisted: bool,
    /// Lowest price of the 30 days before a reduction.
    pub prior_each_minor: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub struct PricedBasket {
    /// In the basket's order.
    pub lines: Vec<PricedLine>,
    /// With tax.
    pub due_minor: i64,
    pub tax_minor: i64,
    pub verdicts: Vec<OfferVerdict>,
    pub cut_minor: i64,
    /// A shown amount differs from the node's.
    pub as_shown: bool,
}

pub(super) fn check_amount(minor: i64, field: &str) -> Result<(), Reject> {
    if (0..=MAX_AMOUNT_MINOR).contains(&minor) {
        return Ok(());
    }
    let reason = if minor < 0 { Reason::AmountNegative } else { Reason::AmountTooLarge };
    Err(Reject::new(reason, format!("an amount has 0 to {MAX_AMOUNT_MINOR} minor units, not {minor}")).field(field))
}

fn manual_minor(discount: Option<Manual>, of_minor: i64) -> Result<i64, Reject> {
    match discount {
        None => Ok(0),
        Some(Manual::AmountMinor(minor)) => check_amount(minor, "discount").map(|()| minor.min(of_minor)),
        Some(Manual::PercentPpm(ppm @ ..=WHOLE_PPM)) => Ok(percent_of(of_minor, ppm)),
        Some(Manual::PercentPpm(_)) => {
            Err(Reject::new(Reason::InvalidValue, "a discount is at most 100 %").field("discount"))
        }
    }
}

impl BasketLine {
    fn check(&self) -> Result<(), Reject> {
        let quantity = positive(self.line.quantity, "quantity")?;
        convert::stock_key(&self.line.stock_key, "stock_key")?;
        check_amount(self.typed_each_minor.unwrap_or(0).saturating_mul(quantity), "price")?;
        check_amount(self.shown_minor.unwrap_or(0), "price")?;
        manual_minor(self.discount, 0).map(drop)
    }

    /// The line before the basket's discount, without taxes.
    fn priced(&self, offered: &OfferedLine) -> Result<PricedLine, Reject> {
        let mut line = CounterSaleLine { promotions: offered.promotions.clone(), ..self.line.clone() };
        line.stock_key.get_or_insert_default().item.clone_from(&offered.item);
        let each_minor = self.typed_each_minor.or(offered.each_minor).unwrap_or(0);
        let promoted_minor = each_minor * line.quantity - offered.discount_minor();
        let manual_minor = manual_minor(self.discount, promoted_minor)?;
        let (total_minor, unlisted) = (promoted_minor - manual_minor, offered.each_minor.is_none());
        Ok(PricedLine { line, each_minor, manual_minor, total_minor, unlisted, ..PricedLine::default() })
    }
}

impl PricedLine {
    /// Charges another amount. Discounts that leave room for it stay; otherwise it is the line's price.
    fn charge(&mut self, shown_minor: i64) {
        let promoted_minor = self.total_minor + self.manual_minor;
        if shown_minor <= promoted_minor && (self.manual_minor > 0 || !self.line.promotions.is_empty()) {
            self.manual_minor = promoted_minor - shown_minor;
        } else {
            self.line.promotions.clear();
            (self.each_minor, self.manual_minor) = (shown_minor / self.line.quantity, 0);
        }
        self.total_minor = shown_minor;
    }
}

impl Basket {
    pub fn check(&self) -> Result<(), Reject> {
        if !self.sale_id.is_empty() {
            OrderId::new(&self.sale_id).map_err(|reject| reject.field("sale_id"))?;
        } else if !(self.codes.is_empty() && self.customer_id.is_empty()) {
            return Err(Reject::new(Reason::MissingField, "codes and customers need a sale_id").field("sale_id"));
        }
        let longest_code = self.codes.iter().map(String::len).max().unwrap_or(0);
        for (field, reason, size, most, unit) in [
            ("lines", Reason::TooManyLines, self.lines.len(), MAX_LINES, "lines"),
            ("codes", Reason::TooManyLines, self.codes.len(), MAX_CODES, "codes"),
            ("codes", Reason::InvalidValue, longest_code, MAX_NAME_BYTES, "bytes in a code"),
            ("customer_id", Reason::InvalidValue, self.customer_id.len(), MAX_NAME_BYTES, "bytes in a customer's id"),
        ] {
            if size > most {
                return Err(Reject::new(reason, format!("{size} {unit}, at most {most}")).field(field));
            }
        }
        manual_minor(self.discount, 0)?;
        let mut lines = self.lines.iter().enumerate();
        lines.try_for_each(|(n, line)| line.check().map_err(|reject| reject.within(&format!("lines[{n}]"))))
    }

    /// Prices a checked basket by an offer for its goods. `prices` has each line's taxes.
    pub(crate) fn priced(&self, offer: &Offer, prices: &[CounterPrice]) -> Result<PricedBasket, Reject> {
        let lines = self.lines.iter().zip(&offer.lines).map(|(line, offered)| line.priced(offered));
        let mut lines = lines.collect::<Result<Vec<_>, _>>()?;
        // The odd minor unit must not depend on the order of scanning.
        let mut order: Vec<usize> = (0..lines.len()).collect();
        order.sort_by_key(|at| (&offer.lines[*at].item, lines[*at].total_minor));
        let weights: Vec<i64> = order.iter().map(|at| lines[*at].total_minor).collect();
        for (at, part) in order.into_iter().zip(spread(manual_minor(self.discount, weights.iter().sum())?, &weights)) {
            lines[at].manual_minor += part;
            lines[at].total_minor -= part;
        }
        let mut basket = PricedBasket::default();
        for (at, mut priced) in lines.into_iter().enumerate() {
            if let Some(shown) = self.lines[at].shown_minor.filter(|shown| self.paid && *shown != priced.total_minor) {
                priced.charge(shown);
                basket.as_shown = true;
            }
            // The price keeps discounts without tax, and a receipt needs them as the customer saw them.
            let manual = LinePromotion { discount_minor: priced.manual_minor, ..LinePromotion::default() };
            priced.line.promotions.extend((priced.manual_minor > 0).then_some(manual));
            let promotions = priced.line.promotions.iter().map(|promotion| promotion.discount_minor);
            let (discount_minor, offered) = (promotions.sum::<i64>(), &offer.lines[at]);
            let (sales_minor, taxes_inside) = (priced.total_minor + discount_minor, offered.taxes_inside);
            let mut price = LinePrice { sales_minor, discount_minor, taxes_inside, ..LinePrice::default() };
            set_taxes(&mut price, &prices[at].taxes)?;
            priced.cut_minor = (offered.total_minor().unwrap_or(sales_minor) - priced.total_minor).max(0);
            basket.cut_minor += priced.cut_minor;
            basket.due_minor += seen_minor(&price, true);
            basket.tax_minor += price.taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
            priced.line.price = Some(price);
            basket.lines.push(priced);
        }
        Ok(basket)
    }
}

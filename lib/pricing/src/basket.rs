//! Prices a basket of goods, exact to the currency's minor unit.
//!
//! An item's price may depend on the quantity. The quantity that counts is the item's total over all lines. Taxes are added later, because they
//! depend on the place that an order ships to.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::LinePrice;
use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_types::quantity::positive;
use stockmesh_types::{Reason, Reject};

use crate::list::{Found, Market, PriceList};
use crate::scope::Scope;

/// Goods to be priced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted<'a> {
    /// Item.
    pub item: &'a str,
    /// Base units.
    pub quantity: i64,
}

/// A priced line.
#[derive(Clone, Debug, PartialEq)]
pub struct Priced<'a> {
    /// The price found in the list.
    pub found: Found<'a>,
    /// Price of a base unit, minor units.
    pub each_minor: i64,
    /// Price of the line, without taxes.
    pub price: LinePrice,
}

/// Refuses goods without a price.
fn no_price(item: &str, market: &Market<'_>) -> Reject {
    let Market { channel, currency, day } = market;
    let channel = Scope::of(channel).channel;
    let place = if channel.is_empty() { String::new() } else { format!(" in channel {channel}") };
    Reject::new(Reason::NoPrice, format!("the list has no price of {item} in {currency}{place} on {day}"))
}

/// Units of each item.
pub(crate) fn units<'a>(lines: impl Iterator<Item = Wanted<'a>>) -> BTreeMap<&'a str, i64> {
    let mut units: BTreeMap<&str, i64> = BTreeMap::new();
    for Wanted { item, quantity } in lines {
        let of_item = units.entry(item).or_default();
        *of_item = of_item.saturating_add(quantity);
    }
    units
}

/// Prices a basket. Field paths in a refusal begin with `lines`.
///
/// # Errors
/// [`Reason::NoPrice`], [`Reason::QuantityNotPositive`], [`Reason::QuantityTooLarge`], [`Reason::AmountTooLarge`].
pub fn price_basket<'a>(
    list: &'a PriceList,
    market: &Market<'_>,
    lines: &[Wanted<'_>],
) -> Result<Vec<Priced<'a>>, Reject> {
    let units = units(lines.iter().copied());
    let price = |wanted: &Wanted<'_>| {
        let quantity = positive(wanted.quantity, "quantity")?;
        let listed = list.find(wanted.item, market).zip(list.charged(wanted.item, market));
        let (found, charged) = listed.ok_or_else(|| no_price(wanted.item, market).field("item"))?;
        let each_minor = charged.each_minor(units.get(wanted.item).copied().unwrap_or(quantity));
        let sales_minor = each_minor.checked_mul(quantity).filter(|minor| *minor <= MAX_AMOUNT_MINOR);
        let sales_minor = sales_minor.ok_or_else(|| {
            let message = format!("{quantity} units of {} cost more than a line may", wanted.item);
            Reject::new(Reason::AmountTooLarge, message).field("quantity")
        })?;
        let price = LinePrice { sales_minor, taxes_inside: charged.taxes_inside, ..LinePrice::default() };
        Ok(Priced { found, each_minor, price })
    };
    let priced = lines.iter().enumerate();
    priced.map(|(n, wanted)| price(wanted).map_err(|reject: Reject| reject.within(&format!("lines[{n}]")))).collect()
}

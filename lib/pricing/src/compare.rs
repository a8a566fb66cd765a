//! Compares orders with the price list, and finds lines on which the customer pays a different price.
//!
//! Customers keep a basket for a while, so the price of the order's day and the price of the day before are both accepted. Shops price lines
//! separately or together, so a line may be priced by its own quantity or by its item's total quantity. Shops round taxes differently, so a
//! difference of one minor unit per line is tolerated.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1 as wire;
use stockmesh_types::{BusinessDate, Charge, Currency, share};

use crate::basket::{Wanted, units};
use crate::list::{Market, PriceList};

/// 100 % in parts per million.
const WHOLE_PPM: i64 = 1_000_000;

/// Terms of a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms<'a> {
    /// Sales channel.
    pub channel: &'a str,
    /// Currency.
    pub currency: Currency,
    /// Day of the order.
    pub day: BusinessDate,
    /// Discount that shops may give, in parts per million.
    pub discount_ppm: u32,
}

/// A line whose price differs from the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Number of the line.
    pub line: u32,
    /// Item.
    pub item: String,
    /// Amount that the customer owes for the line, in minor units. Excludes tax if the list's prices do.
    pub told_minor: i64,
    /// The amount according to the list; `None`: the list has no price for these goods.
    pub listed_minor: Option<i64>,
}

/// Amount that a customer owes for a line: with its taxes, or without.
#[must_use]
pub fn seen_minor(price: &wire::LinePrice, with_taxes: bool) -> i64 {
    let charge = Charge::from(price);
    if with_taxes { charge.owed_minor() } else { charge.owed_minor() - charge.tax_minor() }
}

/// The item of a line, if the list can price it. Used goods have no list price.
pub(crate) fn listed_item(line: &wire::OrderLine) -> Option<&str> {
    let key = line.stock_key.as_ref()?;
    (key.grade() != wire::Grade::Refurbished).then_some(key.item.as_str())
}

fn is_within(told_minor: i64, listed_minor: i64, discount_ppm: u32) -> bool {
    let discount_minor = share(listed_minor, 0, i64::from(discount_ppm).min(WHOLE_PPM), WHOLE_PPM);
    (listed_minor - discount_minor - 1..=listed_minor + 1).contains(&told_minor)
}

fn difference(
    list: &PriceList,
    terms: &Terms<'_>,
    units: &BTreeMap<&str, i64>,
    line: &wire::OrderLine,
) -> Option<Difference> {
    let price = line.price.clone().unwrap_or_default();
    let item = line.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
    let together = units.get(item.as_str()).copied().unwrap_or(line.quantity);
    let mut nearest: Option<(i64, i64)> = None;
    for day in [terms.day, terms.day.plus_days(-1)] {
        let market = Market { channel: terms.channel, currency: terms.currency, day };
        let Some(listed) = listed_item(line).and_then(|item| list.charged(item, &market)) else { continue };
        let told_minor = seen_minor(&price, listed.taxes_inside);
        for quantity in [line.quantity, together] {
            let listed_minor = listed.each_minor(quantity).saturating_mul(line.quantity);
            if is_within(told_minor, listed_minor, terms.discount_ppm) {
                return None;
            }
            nearest = nearest.or(Some((told_minor, listed_minor)));
        }
    }
    let (told_minor, listed_minor) =
        nearest.map_or((seen_minor(&price, true), None), |(told, listed)| (told, Some(listed)));
    Some(Difference { line: line.line, item, told_minor, listed_minor })
}

/// Lines of an order whose price is not that of the list.
#[must_use]
pub fn differences(list: &PriceList, terms: &Terms<'_>, lines: &[wire::OrderLine]) -> Vec<Difference> {
    let units =
        units(lines.iter().filter_map(|line| Some(Wanted { item: listed_item(line)?, quantity: line.quantity })));
    lines.iter().filter_map(|line| difference(list, terms, &units, line)).collect()
}

//! Lowest recent counter prices, used to refund goods without a receipt.
//!
//! A node knows its own prices, even with its link cut. Each item has a document with the lowest price of each week. Voiding a sale removes
//! its price. Otherwise a mistyped price would be paid back for weeks.
//!
//! Must not know: returns.

use stockmesh_proto::common::v1 as common;
use stockmesh_types::{Currency, LogTime, Money, OrderId, Quantity, StockKey};

use super::sale::{SaleDocument, SoldLine};

/// Weeks for which a price counts as recent, after its own week.
pub const RECENT_WEEKS: i64 = 13;

/// Lowest prices of an item.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SoldPrices {
    /// By stock key, currency and week.
    #[prost(message, repeated, tag = "1")]
    pub lowest: Vec<SoldPrice>,
}

/// The lowest price of a week.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SoldPrice {
    /// Stock key.
    #[prost(message, optional, tag = "1")]
    pub stock_key: Option<common::StockKey>,
    /// ISO 4217 code.
    #[prost(string, tag = "2")]
    pub currency_code: String,
    /// Weeks since 1970-01-01.
    #[prost(int64, tag = "3")]
    pub week: i64,
    /// Price that the customer paid, tax included, minor units.
    #[prost(int64, tag = "4")]
    pub minor: i64,
    /// Base units that the price was for.
    #[prost(int64, tag = "5")]
    pub quantity: Quantity,
    /// Till document.
    #[prost(string, tag = "6")]
    pub sale_id: String,
}

impl SoldPrice {
    fn is_below(&self, other: &Self) -> bool {
        i128::from(self.minor) * i128::from(other.quantity) < i128::from(other.minor) * i128::from(self.quantity)
    }

    /// The price of `quantity` units, rounded down.
    fn of(&self, quantity: Quantity) -> i64 {
        let exact = i128::from(self.minor) * i128::from(quantity) / i128::from(self.quantity.max(1));
        i64::try_from(exact).unwrap_or(i64::MAX)
    }
}

impl SoldPrices {
    /// Records a price. Returns false if it is not the lowest of its week.
    fn note(&mut self, price: SoldPrice) -> bool {
        let week = price.week;
        let same = |one: &&mut SoldPrice| {
            (&one.stock_key, &one.currency_code, one.week) == (&price.stock_key, &price.currency_code, week)
        };
        match self.lowest.iter_mut().find(same) {
            Some(known) if price.is_below(known) => *known = price,
            Some(_) => return false,
            None => {
                self.lowest.retain(|one| one.week >= week - RECENT_WEEKS);
                self.lowest.push(price);
            }
        }
        true
    }

    /// The lowest recent price of `quantity` units, in the currency of the latest sale.
    #[must_use]
    pub fn lowest(&self, stock_key: &StockKey, quantity: Quantity, now: LogTime) -> Option<Money> {
        let (wire, since) = (Some(common::StockKey::from(stock_key)), week(now) - RECENT_WEEKS);
        let recent = || self.lowest.iter().filter(|one| one.stock_key == wire && one.week >= since);
        let latest = recent().max_by_key(|one| one.week)?;
        let alike = recent().filter(|one| one.currency_code == latest.currency_code);
        let lowest = alike.reduce(|low, one| if one.is_below(low) { one } else { low })?;
        Some(Money { currency: Currency::new(&lowest.currency_code).ok()?, minor: lowest.of(quantity) })
    }
}

fn week(time: LogTime) -> i64 {
    time.date().days().div_euclid(7)
}

/// The item price documents that a sale changes. `known` reads one item's document.
pub(crate) fn noted(
    sale: &SaleDocument,
    sale_id: &str,
    sold: LogTime,
    known: impl Fn(&OrderId) -> Option<SoldPrices>,
) -> Vec<(OrderId, SoldPrices)> {
    let price = |line: &SoldLine| SoldPrice {
        stock_key: line.stock_key.clone(),
        currency_code: sale.currency_code.clone(),
        week: week(sold),
        minor: line.paid_minor,
        quantity: line.quantity,
        sale_id: sale_id.to_owned(),
    };
    // A gift has no price.
    let priced = sale.lines.iter().filter(|line| line.paid_minor > 0 && line.quantity > 0);
    changed(priced.map(|line| (line, price(line))), known, |prices, price| prices.note(price))
}

/// The item price documents that voiding a sale changes.
pub(crate) fn forgotten(
    sale: &SaleDocument,
    sale_id: &str,
    known: impl Fn(&OrderId) -> Option<SoldPrices>,
) -> Vec<(OrderId, SoldPrices)> {
    changed(sale.lines.iter().map(|line| (line, ())), known, |prices, ()| {
        let before = prices.lowest.len();
        prices.lowest.retain(|one| one.sale_id != sale_id);
        prices.lowest.len() != before
    })
}

fn changed<'a, T>(
    lines: impl Iterator<Item = (&'a SoldLine, T)>,
    known: impl Fn(&OrderId) -> Option<SoldPrices>,
    change: impl Fn(&mut SoldPrices, T) -> bool,
) -> Vec<(OrderId, SoldPrices)> {
    let mut documents: Vec<(OrderId, SoldPrices, bool)> = Vec::new();
    for (line, with) in lines {
        // Items and documents are written in the same letters.
        let Some(id) = line.stock_key.as_ref().and_then(|key| OrderId::new(&key.item).ok()) else { continue };
        let at = documents.iter().position(|(of, ..)| *of == id).unwrap_or_else(|| {
            let prices = known(&id).unwrap_or_default();
            documents.push((id, prices, false));
            documents.len() - 1
        });
        let (_, prices, is_changed) = &mut documents[at];
        *is_changed |= change(prices, with);
    }
    let changed = documents.into_iter().filter(|(.., is_changed)| *is_changed);
    changed.map(|(id, prices, _)| (id, prices)).collect()
}

#[cfg(test)]
mod tests {
    use stockmesh_types::{Grade, ItemId};

    use super::*;

    const WEEK_MS: i64 = 7 * 24 * 60 * 60 * 1_000;

    fn key() -> StockKey {
        StockKey::new(ItemId::new("MUG").unwrap(), Grade::New, String::new(), String::new()).unwrap()
    }

    fn price(week: i64, minor: i64, quantity: Quantity) -> SoldPrice {
        let (stock_key, currency_code) = (Some((&key()).into()), "GBP".to_owned());
        SoldPrice { stock_key, currency_code, week, minor, quantity, sale_id: format!("T-{minor}") }
    }

    #[test]
    fn the_lowest_price_of_the_last_weeks_counts_for_any_number_of_units() {
        let mut prices = SoldPrices::default();
        for (week, minor, quantity, lower) in [
            (100, 500, 1, true),
            (104, 1_000, 1, true),
            (104, 1_500, 2, true),
            (104, 800, 1, false),
            (105, 900, 1, true),
        ] {
            assert_eq!(prices.note(price(week, minor, quantity)), lower, "{week} {minor}");
        }
        let at =
            |week: i64, quantity| prices.lowest(&key(), quantity, LogTime(week * WEEK_MS)).map(|money| money.minor);
        assert_eq!((at(113, 1), at(114, 1), at(114, 3), at(118, 1)), (Some(500), Some(750), Some(2_250), Some(900)));
        assert_eq!(at(119, 1), None);
    }

    #[test]
    fn old_weeks_make_room() {
        let mut prices = SoldPrices::default();
        for week in 0..500 {
            prices.note(price(week, 100 + week, 1));
        }
        assert_eq!(prices.lowest.len(), 14);
    }
}

//! The price list, and the precedence of several prices for the same goods.
//!
//! 1. A price for the channel itself comes before a price for all channels.
//! 2. Next, the shortest period wins: a day's offer before a month's, and a month's before an open-ended price.
//! 3. Among equally long periods, the latest start wins.
//!
//! Must not know: quantities.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

use stockmesh_types::{BusinessDate, Currency};

use crate::price::Price;

/// Place and day of a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Market<'a> {
    /// Sales channel; empty: only prices for all channels count.
    pub channel: &'a str,
    /// Currency.
    pub currency: Currency,
    /// Day.
    pub day: BusinessDate,
}

/// Why a price wins over the runner-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// There is no other price.
    Only,
    /// The price is the channel's own.
    OwnChannel,
    /// Its period is shorter.
    ShorterPeriod,
    /// It began later.
    LaterStart,
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Only => "the only price on this day",
            Self::OwnChannel => "the price of the channel itself",
            Self::ShorterPeriod => "the price with the shortest period",
            Self::LaterStart => "the price that began last",
        })
    }
}

/// The price that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found<'a> {
    /// Price.
    pub price: &'a Price,
    /// Why it counts.
    pub why: Why,
}

/// Prices by item.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PriceList(BTreeMap<String, Vec<Price>>);

impl FromIterator<Price> for PriceList {
    fn from_iter<I: IntoIterator<Item = Price>>(prices: I) -> Self {
        let mut list = Self::default();
        prices.into_iter().for_each(|price| _ = list.set(price));
        list
    }
}

/// Orders two prices for the same market by precedence, and returns the deciding rule.
fn compare(one: &Price, other: &Price) -> (Ordering, Why) {
    let rules = [
        (other.channel.is_empty().cmp(&one.channel.is_empty()), Why::OwnChannel),
        (other.period.length().cmp(&one.period.length()), Why::ShorterPeriod),
        (one.period.from.cmp(&other.period.from), Why::LaterStart),
    ];
    rules.into_iter().find(|(order, _)| order.is_ne()).unwrap_or((Ordering::Equal, Why::Only))
}

impl PriceList {
    /// Sets a price. Returns the price that it replaces, which has the same item, channel, currency and days.
    pub fn set(&mut self, price: Price) -> Option<Price> {
        let prices = self.0.entry(price.item.clone()).or_default();
        match prices.iter_mut().find(|known| known.is_same(&price)) {
            Some(known) => Some(std::mem::replace(known, price)),
            None => {
                prices.push(price);
                None
            }
        }
    }

    /// Removes a price from the list. The amounts of `price` are ignored.
    pub fn withdraw(&mut self, price: &Price) -> Option<Price> {
        let prices = self.0.get_mut(&price.item)?;
        let at = prices.iter().position(|known| known.is_same(price))?;
        let withdrawn = prices.swap_remove(at);
        if prices.is_empty() {
            self.0.remove(&price.item);
        }
        Some(withdrawn)
    }

    /// Prices of an item.
    #[must_use]
    pub fn of_item(&self, item: &str) -> &[Price] {
        self.0.get(item).map(Vec::as_slice).unwrap_or_default()
    }

    /// Every price, by item.
    pub fn iter(&self) -> impl Iterator<Item = &Price> {
        self.0.values().flatten()
    }

    /// Whether there is no price.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Finds the price of an item that applies in a market, if any.
    #[must_use]
    pub fn find(&self, item: &str, market: &Market<'_>) -> Option<Found<'_>> {
        let fits = |price: &&Price| {
            (price.channel.is_empty() || price.channel == market.channel)
                && price.currency == market.currency
                && price.period.has(market.day)
        };
        let mut fitting: Vec<&Price> = self.0.get(item)?.iter().filter(fits).collect();
        fitting.sort_by(|one, other| compare(other, one).0);
        let (price, next) = (*fitting.first()?, fitting.get(1));
        Some(Found { price, why: next.map_or(Why::Only, |next| compare(price, next).1) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::{Period, Step};

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn price(channel: &str, from: &str, until: &str, each_minor: i64) -> Price {
        Price {
            item: "MUG-1".into(),
            channel: channel.into(),
            currency: Currency::new("GBP").unwrap(),
            period: Period { from: day(from), until: (!until.is_empty()).then(|| day(until)) },
            taxes_inside: true,
            steps: vec![Step { from_quantity: 1, each_minor }],
            tax_ppm: None,
        }
    }

    #[test]
    fn the_price_that_counts_is_told_with_its_reason() {
        let list: PriceList = [
            price("", "2026-01-01", "", 900),
            price("", "2026-12-10", "", 950),
            price("", "2026-12-01", "2026-12-31", 700),
            price("", "2026-12-24", "2026-12-24", 500),
            price("wholesale", "2026-01-01", "", 600),
        ]
        .into_iter()
        .collect();
        for (channel, on, found) in [
            ("web", "2025-12-31", None),
            ("web", "2026-06-01", Some((900, Why::Only))),
            ("web", "2026-12-09", Some((700, Why::ShorterPeriod))),
            ("web", "2026-12-24", Some((500, Why::ShorterPeriod))),
            ("web", "2027-01-01", Some((950, Why::LaterStart))),
            ("wholesale", "2026-12-24", Some((600, Why::OwnChannel))),
            ("", "2026-06-01", Some((900, Why::Only))),
        ] {
            let market = Market { channel, currency: Currency::new("GBP").unwrap(), day: day(on) };
            let got = list.find("MUG-1", &market).map(|found| (found.price.each_minor(1), found.why));
            assert_eq!(got, found, "{channel} {on}");
            assert_eq!(list.find("MUG-2", &market), None);
        }
        let euros = Market { channel: "web", currency: Currency::new("EUR").unwrap(), day: day("2026-06-01") };
        assert_eq!(list.find("MUG-1", &euros), None);
    }

    #[test]
    fn one_price_takes_the_place_of_another() {
        let mut list = PriceList::default();
        assert_eq!(list.set(price("", "2026-01-01", "", 900)), None);
        let before = list.set(price("", "2026-01-01", "", 950)).unwrap();
        assert_eq!((before.each_minor(1), list.iter().count()), (900, 1));
        assert_eq!(list.withdraw(&price("", "2026-01-02", "", 0)), None);
        assert_eq!(list.withdraw(&price("", "2026-01-01", "", 0)).unwrap().each_minor(1), 950);
        assert!(list.is_empty());
    }
}

//! The price list, and the precedence of several prices for the same goods.
//!
//! 1. A customer group's price comes first, then a country's, then the channel's own, and last a price for all channels.
//! 2. Next, the shortest period wins: a day's offer before a month's, and a month's before an open-ended price.
//! 3. Among equally long periods, the latest start wins.
//!
//! An offer never raises a quantity price, and a customer group never pays more than the public: see [`PriceList::charged`].
//!
//! Must not know: baskets.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

use stockmesh_types::{BusinessDate, Currency};

use crate::price::{Price, Step, WHOLE_PPM};
use crate::scope::Scope;

/// Place and day of a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Market<'a> {
    /// Sales channel, or the key of a narrower [`Scope`]; empty: only prices for all channels count.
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
    /// The price is the channel's own, or has an otherwise narrower [`Scope`].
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

impl Found<'_> {
    /// The reason in words.
    #[must_use]
    pub fn reason(&self) -> String {
        match Scope::of(&self.price.channel) {
            scope if self.why != Why::OwnChannel || scope.is_general() => self.why.to_string(),
            Scope { group: "", .. } => "the price of the country".to_owned(),
            _ => "the price of the customer group".to_owned(),
        }
    }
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
    let breadth = |price: &Price| {
        let Scope { channel, group, country } = Scope::of(&price.channel);
        [group, country, channel].map(str::is_empty)
    };
    let rules = [
        (breadth(other).cmp(&breadth(one)), Why::OwnChannel),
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

    /// Gives an item's prices the tax rate of a sale, by which [`Self::charged`] compares those with and without tax.
    pub fn set_tax_rate(&mut self, item: &str, tax_ppm: u32) {
        self.0.get_mut(item).into_iter().flatten().for_each(|price| price.tax_ppm = Some(tax_ppm));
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

    /// Prices of an item that fit a market, by precedence.
    fn fitting(&self, item: &str, market: &Market<'_>) -> Vec<&Price> {
        let scope = Scope::of(market.channel);
        let fits = |price: &&Price| {
            Scope::of(&price.channel).covers(&scope)
                && price.currency == market.currency
                && price.period.has(market.day)
        };
        let mut fitting: Vec<&Price> = self.of_item(item).iter().filter(fits).collect();
        fitting.sort_by(|one, other| compare(other, one).0);
        fitting
    }

    /// Finds the price of an item that applies in a market, if any, as it was entered. [`Self::charged`] has the amounts that customers pay.
    #[must_use]
    pub fn find(&self, item: &str, market: &Market<'_>) -> Option<Found<'_>> {
        let fitting = self.fitting(item, market);
        let (price, next) = (*fitting.first()?, fitting.get(1));
        Some(Found { price, why: next.map_or(Why::Only, |next| compare(price, next).1) })
    }

    /// The price that [`Self::find`] finds, with the amounts that customers pay.
    ///
    /// An offer is a price with a last day that asks no more for a single unit than a price that it displaces. The quantity breaks of the
    /// displaced prices stay in force where they are lower than the offer. Prices with and without tax are not compared.
    ///
    /// A customer group pays the public's amounts where those are lower. If only one of the two prices includes tax, the public's is converted at
    /// their tax rate, and rounded down. Without a rate, it counts where it is lower whatever the rate.
    #[must_use]
    pub fn charged(&self, item: &str, market: &Market<'_>) -> Option<Cow<'_, Price>> {
        let own = self.with_breaks(item, market)?;
        if Scope::of(&own.channel).group.is_empty() {
            return Some(own);
        }
        let channel = Scope { group: "", ..Scope::of(market.channel) }.key();
        let Some(public) = self.with_breaks(item, &Market { channel: &channel, ..*market }) else { return Some(own) };
        let tax_ppm = if public.taxes_inside == own.taxes_inside { Some(0) } else { public.tax_ppm.or(own.tax_ppm) };
        let Some(tax_ppm) = tax_ppm else {
            let is_lower = |step: &Step| public.each_minor(step.from_quantity) <= step.each_minor;
            let is_cheaper = public.taxes_inside && own.steps.iter().all(is_lower);
            return Some(if is_cheaper { public } else { own });
        };
        let (net, gross) = (i64::from(WHOLE_PPM), i64::from(WHOLE_PPM) + i64::from(tax_ppm));
        let (to, from) = if own.taxes_inside { (gross, net) } else { (net, gross) };
        let converted = |step: &Step| Step { each_minor: step.each_minor.saturating_mul(to) / from, ..*step };
        let steps = lowest(own.steps.iter().copied().chain(public.steps.iter().map(converted)).collect());
        Some(Cow::Owned(Price { steps, ..own.into_owned() }))
    }

    fn with_breaks(&self, item: &str, market: &Market<'_>) -> Option<Cow<'_, Price>> {
        let mut fitting = self.fitting(item, market);
        // Prices behind the first open-ended price were replaced for good.
        if let Some(regular) = fitting.iter().position(|price| price.period.until.is_none()) {
            fitting.truncate(regular + 1);
        }
        let (price, displaced) = fitting.split_first()?;
        let displaced = displaced.iter().filter(|other| other.taxes_inside == price.taxes_inside);
        if displaced.clone().all(|other| other.each_minor(1) < price.each_minor(1)) {
            return Some(Cow::Borrowed(*price));
        }
        let breaks = displaced.flat_map(|other| other.steps.iter().skip(1));
        let steps = lowest(price.steps.iter().chain(breaks).copied().collect());
        Some(Cow::Owned(Price { steps, ..(*price).clone() }))
    }
}

/// The steps that give the lowest amount at each quantity.
fn lowest(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| (step.from_quantity, step.each_minor));
    steps.dedup_by(|next, kept| next.each_minor >= kept.each_minor);
    steps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::Period;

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
            price("/trade/", "2026-01-01", "", 650),
            price("//IE", "2026-01-01", "", 990),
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
            ("wholesale/trade/IE", "2026-06-01", Some((650, Why::OwnChannel))),
            ("wholesale/staff/IE", "2026-06-01", Some((990, Why::OwnChannel))),
            ("web/staff/GB", "2026-06-01", Some((900, Why::Only))),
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

    #[test]
    fn an_offer_never_raises_a_quantity_price() {
        let stepped = |price: Price, from_quantity, each_minor| Price {
            steps: vec![price.steps[0], Step { from_quantity, each_minor }],
            ..price
        };
        let replaced = stepped(price("", "2025-01-01", "", 1_000), 2, 100);
        let regular = stepped(price("", "2026-01-01", "", 1_400), 6, 900);
        let today = |channel, each_minor| price(channel, "2026-12-24", "2026-12-24", each_minor);
        let month = price("", "2026-12-01", "2026-12-31", 1_100);
        let market = Market { channel: "web", currency: Currency::new("GBP").unwrap(), day: day("2026-12-24") };
        for (case, more, for_1_6_and_20) in [
            ("an offer", vec![today("", 1_200)], [1_200, 900, 900]),
            ("the channel's offer", vec![today("web", 1_200)], [1_200, 900, 900]),
            ("an offer below the break", vec![today("", 800)], [800, 800, 800]),
            ("an offer with breaks", vec![stepped(today("", 1_200), 20, 700)], [1_200, 900, 700]),
            ("an offer within an offer", vec![month, today("", 1_200)], [1_200, 900, 900]),
            ("a surcharge", vec![today("", 1_600)], [1_600, 1_600, 1_600]),
            ("a new regular price", vec![price("", "2026-12-01", "", 1_200)], [1_200, 1_200, 1_200]),
            ("a channel without breaks", vec![price("web", "2026-01-01", "", 1_300), today("web", 1_200)], [1_200; 3]),
            ("an offer without tax", vec![Price { taxes_inside: false, ..today("", 1_000) }], [1_000; 3]),
        ] {
            let list: PriceList = [replaced.clone(), regular.clone()].into_iter().chain(more).collect();
            let charged = list.charged("MUG-1", &market).unwrap();
            assert_eq!([1, 6, 20].map(|units| charged.each_minor(units)), for_1_6_and_20, "{case}");
        }
    }

    #[test]
    fn a_group_never_pays_more_than_the_public() {
        let market =
            Market { channel: "web/trade/GB", currency: Currency::new("GBP").unwrap(), day: day("2026-12-24") };
        for (offer_minor, has_tax, paid) in
            [(700, true, (700, true)), (850, true, (800, true)), (700, false, (700, true)), (990, false, (800, false))]
        {
            let own = Price { taxes_inside: has_tax, ..price("/trade/", "2026-01-01", "", 800) };
            let offer = price("", "2026-12-01", "2026-12-31", offer_minor);
            let list: PriceList = [price("", "2026-01-01", "", 1_000), offer, own].into_iter().collect();
            let charged = list.charged("MUG-1", &market).unwrap();
            assert_eq!((charged.each_minor(1), charged.taxes_inside), paid, "{offer_minor} {has_tax}");
        }
        // At 20 %, 8.00 without tax are 9.60.
        for (offer_minor, has_tax, paid_minor) in
            [(900, false, 750), (959, false, 799), (990, false, 800), (650, true, 780), (700, true, 800)]
        {
            let own = Price { taxes_inside: has_tax, ..price("/trade/", "2026-01-01", "", 800) };
            let offer = Price { taxes_inside: !has_tax, ..price("", "2026-12-01", "2026-12-31", offer_minor) };
            let mut list: PriceList = [offer, own].into_iter().collect();
            list.set_tax_rate("MUG-1", 200_000);
            let charged = list.charged("MUG-1", &market).unwrap();
            assert_eq!((charged.each_minor(1), charged.taxes_inside), (paid_minor, has_tax), "{offer_minor}");
        }
    }
}

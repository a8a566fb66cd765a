//! Measures a change of prices on what customers pay, against the last approved prices. Small changes in a row therefore add up.
//!
//! Must not know: who approves, the limit.

use std::borrow::Cow;
use std::collections::BTreeSet;

use stockmesh_pricing::{Market, Price, PriceList, Scope};
use stockmesh_proto::finance::v1::KnownExchangeRate;
use stockmesh_types::{BusinessDate, Currency};

use crate::purchases::limits::{convert, market_rate};

/// 100 % in parts per million.
const WHOLE_PPM: i64 = 1_000_000;

/// The prices that a second person approved, and the first prices of goods.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApprovedPrices {
    /// The list that approved changes alone would give.
    pub list: PriceList,
    /// Approved prices that were withdrawn. A price that is set anew is measured against them.
    pub withdrawn: PriceList,
}

impl ApprovedPrices {
    fn of_goods<'a>(&'a self, price: &Price) -> impl Iterator<Item = &'a Price> + use<'a> {
        let currency = price.currency;
        let all = self.list.of_item(&price.item).iter().chain(self.withdrawn.of_item(&price.item));
        all.filter(move |known| known.currency == currency)
    }

    /// Whether the item of a price never had a price in its currency.
    #[must_use]
    pub fn is_first(&self, price: &Price) -> bool {
        self.of_goods(price).next().is_none()
    }

    /// The currencies in which an item has approved prices.
    #[must_use]
    pub fn currencies(&self, item: &str) -> BTreeSet<Currency> {
        self.list.of_item(item).iter().chain(self.withdrawn.of_item(item)).map(|known| known.currency).collect()
    }

    /// The largest difference of a price from its item's approved prices in other currencies, in parts per million; `None`: no rate compares them.
    #[must_use]
    pub fn measure_abroad(&self, price: &Price, rates: &[KnownExchangeRate], today: BusinessDate) -> Option<i64> {
        let measured = |currency: Currency| {
            let (from, to) = (currency.code(), price.currency.code());
            let rate = market_rate(rates, from, to, today)?;
            let market = Market { channel: &price.channel, currency, day: price.period.from };
            let mut approved = self.reference(&Price { currency, ..price.clone() }, &market)?.into_owned();
            for step in &mut approved.steps {
                step.each_minor = convert(step.each_minor, from, to, rate)?;
            }
            Some(change_ppm(&approved, None, price))
        };
        self.currencies(&price.item).into_iter().filter_map(measured).max()
    }

    /// The approved price in a market. Where none applies, the nearest: of the same channel, already begun, and ending last.
    fn reference(&self, price: &Price, market: &Market<'_>) -> Option<Cow<'_, Price>> {
        let nearness = |known: &&Price| {
            let is_own = known.channel == market.channel;
            let covers = Scope::of(&known.channel).covers(&Scope::of(market.channel));
            let last_day = known.period.until.map_or(i64::MAX, BusinessDate::days);
            (covers, known.period.from <= market.day, last_day, is_own, known.period.from)
        };
        let nearest = || self.of_goods(price).max_by_key(nearness).map(Cow::Borrowed);
        self.list.charged(&price.item, market).or_else(nearest)
    }

    /// The largest change that customers see in the period of a price that is set or withdrawn, in parts per million of the approved price, and that
    /// approved price. Amounts that are the same `before` and `after` do not count.
    pub(super) fn measure(&self, before: &PriceList, after: &PriceList, price: &Price) -> (i64, Option<Price>) {
        let item = price.item.as_str();
        let known = || [before, after, &self.list].into_iter().flat_map(|list| list.of_item(item));
        let turns = known().flat_map(|known| {
            let next = known.period.until.map(|until| until.plus_days(1));
            [Some(known.period.from), next]
        });
        let days: BTreeSet<BusinessDate> = turns.flatten().filter(|day| price.period.has(*day)).collect();
        // A price for all channels also shows in channels with prices of their own: between their periods, and by its quantity breaks.
        // Likewise, a group's price displaces those of channels and countries.
        let own = Scope::of(&price.channel);
        let channels: BTreeSet<String> =
            known().filter_map(|known| Some(own.intersect(&Scope::of(&known.channel))?.key())).collect();
        let measured = |market: Market<'_>| {
            let [old, new] = [before, after].map(|list| list.charged(item, &market));
            let approved = self.reference(price, &market);
            let ppm = match (&new, &approved) {
                (Some(new), Some(approved)) => change_ppm(approved, old.as_deref(), new),
                // Goods that cost nothing are looked at, also when they are new.
                (Some(new), None) if new.steps.iter().any(|step| step.each_minor == 0) => WHOLE_PPM,
                (None, _) if old.is_some() => WHOLE_PPM,
                _ => 0,
            };
            (ppm, approved)
        };
        let currency = price.currency;
        let markets =
            days.iter().flat_map(|&day| channels.iter().map(move |channel| Market { channel, currency, day }));
        let largest = markets.map(measured).filter(|(ppm, _)| *ppm > 0).max_by_key(|(ppm, _)| *ppm);
        largest.map_or((0, None), |(ppm, approved)| (ppm, approved.map(Cow::into_owned)))
    }
}

/// The gross price of a unit, in millionths of a minor unit. Tax of an unknown rate is left out.
fn paid(price: &Price, quantity: i64) -> i128 {
    let tax_ppm = price.tax_ppm.filter(|_| !price.taxes_inside).unwrap_or(0);
    i128::from(price.each_minor(quantity)) * (i128::from(WHOLE_PPM) + i128::from(tax_ppm))
}

/// Whether two prices can be compared: not if one includes tax, and the other adds tax of an unknown rate.
fn is_comparable(one: &Price, other: &Price) -> bool {
    one.taxes_inside == other.taxes_inside || [one, other].iter().all(|of| of.taxes_inside || of.tax_ppm.is_some())
}

/// The largest difference of `new` from `approved`, parts per million, over the quantities at which `new` differs from `old`.
fn change_ppm(approved: &Price, old: Option<&Price>, new: &Price) -> i64 {
    let quantities = [approved, new].into_iter().chain(old).flat_map(|of| &of.steps).map(|step| step.from_quantity);
    let differs =
        |quantity: &i64| old.is_none_or(|old| !is_comparable(old, new) || paid(old, *quantity) != paid(new, *quantity));
    let change = |quantity| match (paid(approved, quantity), paid(new, quantity)) {
        _ if !is_comparable(approved, new) => WHOLE_PPM,
        (from, to) if from == to => 0,
        (0, _) => WHOLE_PPM,
        (from, to) => i64::try_from((from - to).abs() * i128::from(WHOLE_PPM) / from).unwrap_or(i64::MAX),
    };
    quantities.filter(differs).map(change).max().unwrap_or(0)
}

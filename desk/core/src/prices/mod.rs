//! Changes of the price list: which prices differ, by how much, and whether a second person must approve.
//!
//! Must not know: the caller, where the list is kept.

pub mod adjustment;
mod approved;
pub mod delivery;
pub mod markdown;
pub mod orders;
pub mod quoted;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_pricing::{Market, Price, PriceList, Scope};
use stockmesh_proto::desk::v1 as wire;
use stockmesh_types::{BusinessDate, Reason, Reject};

pub use approved::ApprovedPrices;

/// Maximum prices per change.
pub const MOST: usize = 100_000;

/// A requested change, in request order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    /// Prices that are set.
    pub prices: Vec<Price>,
    /// Prices that are withdrawn; they have no amounts.
    pub withdrawn: Vec<Price>,
    /// A price that names no tax rate drops that of the price before it.
    pub clears_tax_rates: bool,
}

/// A price that changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changed {
    /// The price in force on the first day; `None`: there was none.
    pub before: Option<Price>,
    /// `None`: the price is withdrawn.
    pub after: Option<Price>,
    /// The largest change of what a customer pays on any of its days, parts per million of the last approved price.
    pub change_ppm: i64,
    /// The last approved price, where it differs from `before`.
    pub approved: Option<Price>,
}

impl From<&Changed> for wire::PriceDifference {
    fn from(changed: &Changed) -> Self {
        let Changed { before, after, change_ppm, approved } = changed;
        let [before, after, approved] = [before, after, approved].map(|price| price.as_ref().map(Into::into));
        Self { before, after, change_ppm: *change_ppm, approved }
    }
}

impl Wanted {
    /// Reads a request. Also returns every error with its index; withdrawn prices are numbered after the prices that are set.
    #[must_use]
    pub fn read(request: &wire::ChangePricesRequest, today: BusinessDate) -> (Self, Vec<(usize, Reject)>) {
        let mut wanted = Self { clears_tax_rates: request.clear_tax_rates, ..Self::default() };
        let (mut faults, mut seen) = (Vec::new(), BTreeSet::new());
        let mut take = |at: usize, read: Result<Price, Reject>, to: &mut Vec<Price>| match read {
            Ok(price) => {
                if seen.insert((price.item.clone(), price.channel.clone(), price.currency, price.period)) {
                    return to.push(price);
                }
                let message = format!("{} has a price for the same channel, currency and days before", price.item);
                faults.push((at, Reject::new(Reason::PriceTwice, message).field("item")));
            }
            Err(reject) => faults.push((at, reject)),
        };
        for (at, price) in request.prices.iter().enumerate() {
            take(at, Price::read(price, today), &mut wanted.prices);
        }
        for (at, price) in request.withdrawn.iter().enumerate() {
            take(request.prices.len() + at, Price::read_terms(price, today), &mut wanted.withdrawn);
        }
        (wanted, faults)
    }

    /// The affected items.
    #[must_use]
    pub fn items(&self) -> BTreeSet<&str> {
        self.prices.iter().chain(&self.withdrawn).map(|price| price.item.as_str()).collect()
    }
}

fn market(price: &Price) -> Market<'_> {
    Market { channel: &price.channel, currency: price.currency, day: price.period.from }
}

/// Whether an open-ended price merely repeats the price in force. Resending a list therefore changes nothing.
fn is_in_force(list: &PriceList, price: &Price) -> bool {
    let is_open = |known: &&Price| {
        (&known.channel, known.currency, known.period.until) == (&price.channel, price.currency, None)
            && known.period.from <= price.period.from
    };
    let known = list.of_item(&price.item).iter().filter(is_open).max_by_key(|known| known.period.from);
    price.period.until.is_none() && known.is_some_and(|known| known.costs_the_same(price))
}

/// Applies a change to the list, and returns the prices that differ.
pub fn change(list: &mut PriceList, approved: &ApprovedPrices, wanted: &Wanted) -> Vec<Changed> {
    let (was, mut changed) = (list.clone(), Vec::new());
    for price in &wanted.withdrawn {
        let Some(before) = list.withdraw(price) else { continue };
        changed.push(Changed { before: Some(before), after: None, change_ppm: 0, approved: None });
    }
    for asked in &wanted.prices {
        let counted = list.find(&asked.item, &market(asked)).map(|found| found.price.clone());
        // A tax that is left out stays: tills would not know it.
        let tax_ppm =
            asked.tax_ppm.or(counted.as_ref().and_then(|counted| counted.tax_ppm).filter(|_| !wanted.clears_tax_rates));
        let price = Price { tax_ppm, ..asked.clone() };
        if is_in_force(list, &price) {
            continue;
        }
        let replaced = list.set(price.clone());
        if replaced.as_ref().is_some_and(|known| known.costs_the_same(&price)) {
            continue;
        }
        changed.push(Changed { before: replaced.or(counted), after: Some(price), change_ppm: 0, approved: None });
    }
    for one in &mut changed {
        let Some(price) = one.after.as_ref().or(one.before.as_ref()) else { continue };
        let (change_ppm, reference) = approved.measure(&was, list, price);
        one.change_ppm = change_ppm;
        one.approved = reference.filter(|of| one.before.as_ref().is_none_or(|before| !before.costs_the_same(of)));
    }
    changed
}

/// Whether a change needs a second person's approval. `limit_ppm`: the largest change that one person may make alone.
#[must_use]
pub fn needs_second(changed: &[Changed], limit_ppm: Option<u32>) -> bool {
    limit_ppm.is_some_and(|limit| changed.iter().any(|one| one.change_ppm > i64::from(limit)))
}

/// Prices in force on a day, by channel and currency, each with the reason. With a channel: the prices that apply there. Without: the price of each
/// channel, group and country that has its own.
#[must_use]
pub fn counting(
    list: &PriceList,
    item: &str,
    channel: Option<&str>,
    currency_code: &str,
    day: BusinessDate,
) -> Vec<wire::ListedPrice> {
    let mut markets = BTreeMap::new();
    for price in
        list.of_item(item).iter().filter(|price| currency_code.is_empty() || price.currency.code() == currency_code)
    {
        markets.insert((channel.unwrap_or(&price.channel), price.currency.code()), price.currency);
    }
    let found = markets.into_iter().filter_map(|((of, _), currency)| {
        let market = Market { channel: of, currency, day };
        let (found, charged) = list.find(item, &market).zip(list.charged(item, &market))?;
        let is_shown = channel.is_some() || found.price.channel == of;
        is_shown.then(|| wire::ListedPrice { price: Some(charged.as_ref().into()), why: found.reason() })
    });
    found.collect()
}

/// Like [`counting`], with only the prices that the customers of a scope pay. Without a channel: in each channel.
#[must_use]
pub fn paid_by(
    list: &PriceList,
    item: &str,
    scope: Scope<'_>,
    currency_code: &str,
    day: BusinessDate,
) -> Vec<wire::ListedPrice> {
    let in_channel = |channel| counting(list, item, Some(&Scope { channel, ..scope }.key()), currency_code, day);
    if !scope.channel.is_empty() {
        return in_channel(scope.channel);
    }
    let channels: BTreeSet<&str> = list.of_item(item).iter().map(|price| Scope::of(&price.channel).channel).collect();
    let own =
        |channel| in_channel(channel).into_iter().filter(move |one| one.price.iter().all(|of| of.channel == channel));
    channels.into_iter().flat_map(own).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn price(item: &str, channel: &str, days: (&str, &str), each_minor: i64) -> wire::Price {
        wire::Price {
            item: item.into(),
            channel: channel.into(),
            currency_code: "GBP".into(),
            from_date: days.0.into(),
            until_date: days.1.into(),
            taxes_inside: true,
            steps: vec![wire::PriceStep { from_quantity: 1, each_minor }],
            ..wire::Price::default()
        }
    }

    fn wanted(prices: Vec<wire::Price>, today: &str) -> Wanted {
        let request = wire::ChangePricesRequest { prices, ..wire::ChangePricesRequest::default() };
        let (wanted, faults) = Wanted::read(&request, day(today));
        assert!(faults.is_empty(), "{faults:?}");
        wanted
    }

    /// Changes a list whose prices are all approved.
    fn change(list: &mut PriceList, wanted: &Wanted) -> Vec<Changed> {
        let approved = ApprovedPrices { list: list.clone(), ..ApprovedPrices::default() };
        super::change(list, &approved, wanted)
    }

    fn changes(changed: &[Changed]) -> Vec<(i64, i64, i64)> {
        let each = |price: &Option<Price>| price.as_ref().map_or(-1, |price| price.each_minor(1));
        changed.iter().map(|one| (each(&one.before), each(&one.after), one.change_ppm)).collect()
    }

    #[test]
    fn a_list_that_is_sent_again_changes_what_differs() {
        let mut list = PriceList::default();
        let sent = |mug, today| wanted(vec![price("MUG", "", ("", ""), mug), price("TEA", "", ("", ""), 650)], today);
        assert_eq!(changes(&change(&mut list, &sent(900, "2026-12-01"))), [(-1, 900, 0), (-1, 650, 0)]);
        assert_eq!(changes(&change(&mut list, &sent(900, "2026-12-08"))), []);
        assert_eq!(changes(&change(&mut list, &sent(990, "2026-12-15"))), [(900, 990, 100_000)]);
        // Back within the same day, as after a typing error.
        assert_eq!(changes(&change(&mut list, &sent(900, "2026-12-15"))), [(990, 900, 90_909)]);
        let counted = |on| counting(&list, "MUG", Some("web"), "", day(on)).len();
        assert_eq!([counted("2026-11-30"), counted("2026-12-02"), counted("2026-12-20")], [0, 1, 1]);
    }

    #[test]
    fn a_tax_that_is_left_out_stays() {
        let mut list = PriceList::default();
        let taxed = wire::Price { tax_ppm: Some(200_000), ..price("MUG", "", ("", ""), 900) };
        change(&mut list, &wanted(vec![taxed], "2026-12-01"));
        let changed = change(&mut list, &wanted(vec![price("MUG", "", ("", ""), 950)], "2026-12-08"));
        assert_eq!(changed[0].after.as_ref().and_then(|after| after.tax_ppm), Some(200_000));
        assert!(change(&mut list, &wanted(vec![price("MUG", "", ("", ""), 950)], "2026-12-09")).is_empty());
    }

    #[test]
    fn an_offer_is_compared_with_the_price_that_it_replaces() {
        let mut list = PriceList::default();
        change(&mut list, &wanted(vec![price("MUG", "", ("", ""), 1_000)], "2026-12-01"));
        let offer = wanted(vec![price("MUG", "web", ("2026-12-24", "2026-12-26"), 750)], "2026-12-01");
        let changed = change(&mut list, &offer);
        assert_eq!(changes(&changed), [(1_000, 750, 250_000)]);
        assert_eq!(
            [None, Some(250_000), Some(249_999)].map(|limit| needs_second(&changed, limit)),
            [false, false, true]
        );
        // Without the offer the old price counts again: a third more.
        let withdrawn = Wanted { withdrawn: offer.prices.clone(), ..Wanted::default() };
        assert_eq!(changes(&change(&mut list, &withdrawn)), [(750, -1, 333_333)]);
        let free = change(&mut list, &wanted(vec![price("PEN", "", ("", ""), 0)], "2026-12-01"));
        assert!(needs_second(&free, Some(500_000)));
    }

    /// Ways to sell a mug for a tenth of its price that look like a small change on their first day.
    #[test]
    fn a_price_that_counts_later_or_comes_after_none_needs_a_second_person() {
        let first = [price("MUG", "", ("2026-12-01", ""), 1_000), price("MUG", "", ("2026-12-24", "2026-12-26"), 100)];
        let limited = |wanted: &Wanted| {
            let mut list = PriceList::default();
            change(&mut list, &self::wanted(first.to_vec(), "2026-12-01"));
            needs_second(&change(&mut list, wanted), Some(300_000))
        };
        for (days, each_minor, waits) in [
            (("2026-11-01", "2026-12-31"), 100, true),
            (("2026-12-25", ""), 100, true),
            (("2026-12-25", ""), 900, false),
            // It ends before the list begins.
            (("2026-11-01", "2026-11-30"), 100, true),
            (("2026-11-01", "2026-11-30"), 900, false),
        ] {
            assert_eq!(limited(&wanted(vec![price("MUG", "", days, each_minor)], "2026-12-01")), waits, "{days:?}");
        }
        let withdrawn = wanted(vec![first[0].clone()], "2026-12-01").prices;
        assert!(limited(&Wanted { withdrawn, ..Wanted::default() }), "the goods would have no price");
    }

    #[test]
    fn all_faults_are_told_at_once() {
        let prices = vec![
            price("MUG", "", ("", ""), 900),
            price("MUG", "", ("2026-12-01", ""), 950),
            price("a b", "", ("", ""), 1),
            price("TEA", "", ("", ""), -1),
        ];
        let withdrawn = vec![price("TEA", "", ("x", ""), 0)];
        let request = wire::ChangePricesRequest { prices, withdrawn, ..wire::ChangePricesRequest::default() };
        let (wanted, faults) = Wanted::read(&request, day("2026-12-01"));
        assert_eq!(wanted.prices.len(), 1);
        let told: Vec<_> = faults.iter().map(|(at, reject)| (*at, reject.reason)).collect();
        let reasons = [Reason::PriceTwice, Reason::InvalidId, Reason::InvalidValue, Reason::InvalidDate];
        assert_eq!(told, (1..).zip(reasons).collect::<Vec<_>>());
    }
}

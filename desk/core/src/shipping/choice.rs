//! Chooses a parcel's carrier service: the cheapest that arrives as promised.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::OrderPromised;
use stockmesh_proto::feed::v1::entry_body::Fact;

use crate::story::Told;

/// Decimal places kept of a price.
const PLACES: usize = 5;
/// Lowest price that is no placeholder: 0.02.
const LEAST_PRICE: i64 = 2_000;

/// Offer of a carrier for one parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rate {
    /// Id used to buy the rate.
    pub id: String,
    /// Carrier.
    pub carrier: String,
    /// Service.
    pub service: String,
    /// Price, hundred-thousandths of the currency.
    pub price: i64,
    /// ISO 4217 code.
    pub currency_code: String,
    /// Days until delivery; `None`: not stated.
    pub days: Option<i64>,
}

/// A price as carriers write it: `6.07`.
#[must_use]
pub fn price_of(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let is_number = |part: &str| part.bytes().all(|digit| digit.is_ascii_digit());
    if whole.is_empty() || !is_number(whole) || !is_number(fraction) {
        return None;
    }
    let fraction: String = fraction.chars().chain("00000".chars()).take(PLACES).collect();
    format!("{whole}{fraction}").parse().ok()
}

impl Rate {
    /// Whether the price is a quote. Carriers that bill an account list all their services at 0.01, whether or not they suit the parcel.
    #[must_use]
    pub fn is_priced(&self) -> bool {
        self.price >= LEAST_PRICE
    }

    /// Position of the entry of `allowed` that names this very service, as `DPDUK/ParcelDpdNextDay` does.
    fn named_at(&self, allowed: &[String]) -> Option<usize> {
        let name = format!("{}/{}", self.carrier, self.service);
        allowed.iter().position(|entry| entry.eq_ignore_ascii_case(&name))
    }

    /// Position of the entry of `allowed` that allows this service, by its name or its carrier's. An empty list allows any.
    #[must_use]
    pub fn allowed_at(&self, allowed: &[String]) -> Option<usize> {
        let by_carrier = || allowed.iter().position(|entry| entry.eq_ignore_ascii_case(&self.carrier));
        self.named_at(allowed).or_else(by_carrier).or(allowed.is_empty().then_some(0))
    }
}

/// Whether `allowed` allows any service of a carrier.
#[must_use]
pub fn allows_carrier(allowed: &[String], carrier: &str) -> bool {
    let is_of_carrier = |entry: &String| entry.split('/').next().is_some_and(|name| name.eq_ignore_ascii_case(carrier));
    allowed.is_empty() || allowed.iter().any(is_of_carrier)
}

/// The rates that may be bought, best first: the cheapest that arrives within `days`, or else the fastest.
///
/// A rate without a price counts only if `allowed` names its service, or if there is no other. It can't be compared, so the order of `allowed` then
/// decides before the price. Only one currency counts: that of the first entry of `allowed` with a price, and then that of most rates.
#[must_use]
pub fn rank<'a>(rates: &'a [Rate], allowed: &[String], days: Option<i64>) -> Vec<&'a Rate> {
    let mut rates: Vec<_> = rates.iter().filter(|rate| rate.allowed_at(allowed).is_some()).collect();
    if rates.len() == 1 {
        return rates;
    }
    let mut counts = BTreeMap::<&str, usize>::new();
    let priced: Vec<&Rate> = rates.iter().copied().filter(|rate| rate.is_priced()).collect();
    for rate in &priced {
        *counts.entry(&rate.currency_code).or_default() += 1;
    }
    let currencies = priced.iter().map(|rate| (rate.allowed_at(allowed), rate.currency_code.as_str()));
    let currency = currencies.min_by_key(|(at, code)| (*at, Reverse(counts[code]), *code)).map(|(_, code)| code);
    rates.retain(|rate| {
        if rate.is_priced() { currency == Some(rate.currency_code.as_str()) } else { rate.named_at(allowed).is_some() }
    });
    let are_comparable = rates.iter().all(|rate| rate.is_priced());
    rates.sort_by_key(|rate| {
        let days_if_late = rate.days.filter(|takes| days.is_some_and(|wanted| *takes > wanted));
        (days_if_late, rate.allowed_at(allowed).filter(|_| !are_comparable), rate.price)
    });
    rates
}

/// The delivery day last promised to the customer for a node's goods; empty: none.
#[must_use]
pub fn promised_day(facts: &[Told], node: &str) -> String {
    let promises = facts.iter().filter_map(|told| match &told.body.fact {
        Some(Fact::OrderPromised(promised)) => Some((told.body.time_ms, promised)),
        _ => None,
    });
    let day_in = |promised: &OrderPromised| {
        let part = promised.parts.iter().find(|part| part.node == node);
        part.map(|part| part.delivery_date.clone()).filter(|day| !day.is_empty())
    };
    let days = promises.filter_map(|(time_ms, promised)| Some((time_ms, day_in(promised)?)));
    days.max_by_key(|(time_ms, _)| *time_ms).map(|(_, day)| day).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(id: &str, price: &str, days: i64) -> Rate {
        let (carrier, service) = id.split_once('/').unwrap();
        let (carrier, service, currency_code) = (carrier.into(), service.into(), "GBP".into());
        let days = Some(days).filter(|days| *days > 0);
        Rate { id: id.into(), carrier, service, price: price_of(price).unwrap(), currency_code, days }
    }

    #[test]
    fn the_cheapest_service_that_keeps_the_promise_is_bought() {
        let rates = [
            Rate { currency_code: "EUR".into(), ..rate("PostNL/Standard", "1.00", 3) },
            rate("RoyalMail/Tracked48", "3.10", 2),
            rate("RoyalMail/Tracked24", "3.95", 1),
            rate("DPDUK/ParcelDpdNextDay", "5.2", 1),
            rate("Evri/Standard", "2.49999", 4),
        ];
        for (allowed, days, chosen) in [
            (&[][..], None, Some("Evri/Standard")),
            (&[], Some(4), Some("Evri/Standard")),
            (&[], Some(2), Some("RoyalMail/Tracked48")),
            (&["dpduk"], Some(2), Some("DPDUK/ParcelDpdNextDay")),
            (&["DPDUK", "RoyalMail/Tracked24"], Some(2), Some("RoyalMail/Tracked24")),
            // The promise is lost: the fastest comes closest.
            (&["Evri", "RoyalMail/tracked48"], Some(1), Some("RoyalMail/Tracked48")),
            (&["UPS"], None, None),
            (&["PostNL", "RoyalMail"], None, Some("PostNL/Standard")),
        ] {
            let allowed: Vec<_> = allowed.iter().map(|name: &&str| (*name).to_owned()).collect();
            let found = rank(&rates, &allowed, days).first().map(|rate| rate.id.as_str());
            assert_eq!(found, chosen, "{allowed:?} in {days:?} days");
        }
        assert_eq!(rank(&[rate("A/B", "2", 1), rate("A/C", "1", 0)], &[], Some(1))[0].id, "A/C");
        assert_eq!(["", ".5", "1,20", "-1", "6.07"].map(price_of), [None, None, None, None, Some(607_000)]);
    }

    #[test]
    fn a_placeholder_is_no_price() {
        let (letter, slow, fast, dpd) = ("RM/Letter", "RM/Tracked48", "RM/Tracked24", "DPD/NextDay");
        let rates = [rate(letter, "0.01", 0), rate(fast, "0.01", 1), rate(slow, "0.01", 2), rate(dpd, "5.20", 1)];
        let cases: [(&[&str], i64, &[&str]); 6] = [
            (&[], 2, &[dpd]),
            (&["RM"], 2, &[]),
            (&["RM", slow], 2, &[slow]),
            (&[slow, "DPD", fast], 2, &[slow, dpd, fast]),
            (&[slow, "DPD", fast], 1, &[dpd, fast, slow]),
            (&[fast, slow], 2, &[fast, slow]),
        ];
        for (allowed, days, expected) in cases {
            let allowed: Vec<_> = allowed.iter().map(|name| (*name).to_owned()).collect();
            let ranked: Vec<_> = rank(&rates, &allowed, Some(days)).iter().map(|rate| rate.id.as_str()).collect();
            assert_eq!(ranked, expected, "{allowed:?} in {days} days");
        }
        assert_eq!(rank(&rates[..1], &[], None).len(), 1, "the only service needs no price");
    }
}

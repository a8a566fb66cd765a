//! Chooses a parcel's carrier service: the cheapest that arrives as promised.

use stockmesh_proto::feed::v1::OrderPromised;
use stockmesh_proto::feed::v1::entry_body::Fact;

use crate::story::Told;

/// Decimal places kept of a price.
const PLACES: usize = 5;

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

/// Whether a rate's service may be bought. `DPDUK` allows all services of a carrier, `DPDUK/NextDay` just one. An empty list allows any.
fn is_allowed(rate: &Rate, allowed: &[String]) -> bool {
    let fits = |name: &String| match name.split_once('/') {
        Some((carrier, service)) => {
            rate.carrier.eq_ignore_ascii_case(carrier) && rate.service.eq_ignore_ascii_case(service)
        }
        None => rate.carrier.eq_ignore_ascii_case(name),
    };
    allowed.is_empty() || allowed.iter().any(fits)
}

/// The cheapest rate that arrives within `days`, or else the fastest. Rates in a currency other than the first rate's are ignored.
#[must_use]
pub fn choose<'a>(rates: &'a [Rate], allowed: &[String], days: Option<i64>) -> Option<&'a Rate> {
    let mut rates: Vec<_> = rates.iter().filter(|rate| is_allowed(rate, allowed)).collect();
    let currency = rates.first().map(|rate| rate.currency_code.clone())?;
    rates.retain(|rate| rate.currency_code == currency);
    let is_late = |rate: &Rate| days.zip(rate.days).is_some_and(|(wanted, takes)| takes > wanted);
    let in_time = rates.iter().filter(|rate| !is_late(rate)).min_by_key(|rate| rate.price);
    in_time.or_else(|| rates.iter().min_by_key(|rate| (rate.days, rate.price))).copied()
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
            rate("RoyalMail/Tracked48", "3.10", 2),
            rate("RoyalMail/Tracked24", "3.95", 1),
            rate("DPDUK/NextDay", "5.2", 1),
            rate("Evri/Standard", "2.49999", 4),
            Rate { currency_code: "EUR".into(), ..rate("PostNL/Standard", "1.00", 3) },
        ];
        for (allowed, days, chosen) in [
            (&[][..], None, Some("Evri/Standard")),
            (&[], Some(4), Some("Evri/Standard")),
            (&[], Some(2), Some("RoyalMail/Tracked48")),
            (&["dpduk"], Some(2), Some("DPDUK/NextDay")),
            (&["DPDUK", "RoyalMail/Tracked24"], Some(2), Some("RoyalMail/Tracked24")),
            // The promise is lost: the fastest comes closest.
            (&["Evri", "RoyalMail/tracked48"], Some(1), Some("RoyalMail/Tracked48")),
            (&["UPS"], None, None),
        ] {
            let allowed: Vec<_> = allowed.iter().map(|name: &&str| (*name).to_owned()).collect();
            let found = choose(&rates, &allowed, days).map(|rate| rate.id.as_str());
            assert_eq!(found, chosen, "{allowed:?} in {days:?} days");
        }
        assert_eq!(choose(&[rate("A/B", "1", 0)], &[], Some(1)).map(|rate| rate.price), Some(100_000));
        assert_eq!(["", ".5", "1,20", "-1", "6.07"].map(price_of), [None, None, None, None, Some(607_000)]);
    }
}

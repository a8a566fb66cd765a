//! Daily exchange rates, substitutes for days without a rate, and monthly means. Pure arithmetic.
//!
//! Must not know: documents, where rates are stored.

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use stockmesh_types::{BusinessDate, Currency, Reason, Reject};

use crate::currencies::{ExchangeRate, MonthRates, read_rate};
use crate::period::Period;

/// Days for which a rate substitutes on following days without a rate, such as weekends and holidays.
pub const MAX_AGE_DAYS: i64 = 10;

/// Daily rates: the base currency, and units of the currency for one unit of the base.
#[derive(Clone, Debug, Default)]
pub struct RateTable(BTreeMap<(Currency, BusinessDate), (Currency, Decimal)>);

impl RateTable {
    /// Adds a rate. Unreadable rates are skipped; the books never accepted such a rate.
    pub fn insert(&mut self, rate: &ExchangeRate) {
        if let Ok(units) = read_rate(&rate.rate) {
            self.0.insert((rate.currency, rate.date), (rate.base, units));
        }
    }

    /// Units of `to` for one unit of `from` on a day, if both have rates against the same base.
    #[must_use]
    pub fn cross(&self, from: Currency, to: Currency, date: BusinessDate) -> Option<Decimal> {
        if from == to {
            return Some(Decimal::ONE);
        }
        match (self.0.get(&(from, date)), self.0.get(&(to, date))) {
            (Some((one, from)), Some((other, to))) if one == other => to.checked_div(*from),
            (Some((base, from)), None) if *base == to => Decimal::ONE.checked_div(*from),
            (None, Some((base, to))) if *base == from => Some(*to),
            _ => None,
        }
    }

    /// Rate of a day, or the latest earlier rate that is recent enough to substitute.
    #[must_use]
    pub fn latest(&self, from: Currency, to: Currency, date: BusinessDate) -> Option<Decimal> {
        let days = (date.days() - MAX_AGE_DAYS..=date.days()).rev();
        days.map(BusinessDate::from_days).find_map(|day| self.cross(from, to, day))
    }

    /// The mean rate of a month's days, and the rate at its end.
    ///
    /// # Errors
    /// [`Reason::UnknownExchangeRate`] when none is known for its end.
    pub fn of_month(&self, period: Period, from: Currency, to: Currency) -> Result<MonthRates, Reject> {
        self.of_days((period.first_day(), period.last_day()), from, to)
    }

    /// The same for a month that is not over yet, and so is cut short.
    ///
    /// # Errors
    /// As for [`Self::of_month`].
    pub fn of_days(
        &self,
        (first, last): (BusinessDate, BusinessDate),
        from: Currency,
        to: Currency,
    ) -> Result<MonthRates, Reject> {
        if from == to {
            return Ok(MonthRates { mean: Decimal::ONE, closing: Decimal::ONE });
        }
        let Some(closing) = self.latest(from, to, last) else { return Err(missing(from, to, last)) };
        let days = first.days()..=last.days();
        let rates: Vec<Decimal> = days.filter_map(|day| self.cross(from, to, BusinessDate::from_days(day))).collect();
        // The closing rate, of a day before the month, stands in when no day of it has one.
        let mean = match i64::try_from(rates.len()) {
            Ok(count) if count > 0 => rates.iter().sum::<Decimal>() / Decimal::from(count),
            _ => closing,
        };
        Ok(MonthRates { mean, closing })
    }
}

/// Error that names the rate to submit.
pub(crate) fn missing(from: Currency, to: Currency, date: BusinessDate) -> Reject {
    let message = format!(
        "no rate of {from} in {to} is known for {date}, or the {MAX_AGE_DAYS} days before it: `stockmesh-finance \
         currencies rates` takes them"
    );
    Reject::new(Reason::UnknownExchangeRate, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(code: &str) -> Currency {
        Currency::new(code).unwrap()
    }

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    #[test]
    fn days_without_a_rate_take_the_last_one_for_a_while() {
        let mut table = RateTable::default();
        for (code, date, rate) in
            [("GBP", "2026-01-15", "0.84"), ("GBP", "2026-01-30", "0.88"), ("USD", "2026-01-30", "1.1")]
        {
            let (base, currency, date) = (of("EUR"), of(code), day(date));
            table.insert(&ExchangeRate { seq: 1, base, currency, date, rate: rate.into(), source: "ECB".into() });
        }
        let shown = |rate: Option<Decimal>| rate.map(|rate| rate.normalize().to_string());
        for (from, to, date, expected) in [
            ("EUR", "GBP", "2026-01-15", Some("0.84")),
            ("EUR", "GBP", "2026-01-25", Some("0.84")),
            ("EUR", "GBP", "2026-01-26", None),
            ("USD", "GBP", "2026-02-01", Some("0.8")),
            ("GBP", "GBP", "2020-01-01", Some("1")),
            ("GBP", "JPY", "2026-01-30", None),
        ] {
            assert_eq!(shown(table.latest(of(from), of(to), day(date))).as_deref(), expected, "{from} {to} {date}");
        }
        let january = table.of_month(Period::parse("2026-01").unwrap(), of("EUR"), of("GBP")).unwrap();
        assert_eq!((january.mean, january.closing), (Decimal::new(86, 2), Decimal::new(88, 2)));
        let february = table.of_month(Period::parse("2026-02").unwrap(), of("EUR"), of("GBP"));
        assert_eq!(february.unwrap_err().reason, Reason::UnknownExchangeRate);
    }
}

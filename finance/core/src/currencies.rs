//! Foreign currencies (IAS 21): conversion at a rate, and exchange differences. Pure arithmetic.
//!
//! Every entry is in one currency. An entity's debts and claims in a foreign currency are a *position*. A month's transactions are valued at the
//! month's mean rate (IAS 21.22). Currency that was exchanged is valued at its proceeds, and the remaining position at the closing rate (21.23). The
//! difference between these two values and the value of the transactions is a gain or loss (21.28). A customer prepayment keeps the rate of its
//! payment day until it is earned, even in a later month (IFRIC 22.8).
//!
//! Must not know: documents, entries.

use std::collections::BTreeMap;

use rust_decimal::{Decimal, RoundingStrategy};
use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

use crate::accounts::{Role, chart_line, section_of};
use crate::period::Period;
use crate::sections::Section;

/// Maximum decimal places of a rate.
pub(crate) const MAX_SCALE: u32 = 12;

/// The rates of a month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MonthRates {
    /// Mean rate of its days, used for the business of the month (IAS 21.22).
    pub mean: Decimal,
    /// Rate at its end.
    pub closing: Decimal,
}

/// A rate of a day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExchangeRate {
    /// Sequence number in the office's feed; lists are sorted by it.
    pub seq: u64,
    /// Base currency of the rate.
    pub base: Currency,
    /// Currency.
    pub currency: Currency,
    /// Day.
    pub date: BusinessDate,
    /// Units of the currency for one unit of the base, in major units, as a decimal.
    pub rate: String,
    /// Publisher.
    pub source: String,
}

/// Reads a rate: above 0, with a bounded number of digits.
///
/// # Errors
/// [`Reason::InvalidValue`].
pub fn read_rate(text: &str) -> Result<Decimal, Reject> {
    let rate = Decimal::from_str_exact(text).ok().map(|rate| rate.normalize());
    rate.filter(|rate| *rate > Decimal::ZERO && *rate < Decimal::from(1_000_000_000) && rate.scale() <= MAX_SCALE)
        .ok_or_else(|| {
            let shown: String = text.chars().take(40).collect();
            Reject::new(Reason::InvalidValue, format!("{shown:?} is no exchange rate: write it like 1.0842"))
        })
}

/// Converts an amount, rounding half to even. `rate` is major units of `to` for one major unit of `from`.
///
/// # Errors
/// [`Reason::AmountTooLarge`].
pub fn convert(minor: i64, from: Currency, to: Currency, rate: Decimal) -> Result<i64, Reject> {
    let too_large =
        || Reject::new(Reason::AmountTooLarge, format!("{minor} minor units of {from} are too many in {to}"));
    let exact = Decimal::new(minor, from.exponent()).checked_mul(rate).ok_or_else(too_large)?;
    let minor = exact.checked_mul(Decimal::from(10_i64.pow(to.exponent()))).ok_or_else(too_large)?;
    i64::try_from(minor.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven)).map_err(|_| too_large())
}

/// Exchanges with the entity's own currency in a month.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchanged {
    /// Amount of the currency sold, minor units; negative: bought.
    pub sold_minor: i64,
    /// Proceeds, minor units of the entity's own currency.
    pub brought_minor: i64,
    /// New debt for goods that are valued in the entity's own currency, minor units.
    #[serde(default, skip_serializing_if = "crate::records::is_zero")]
    pub owed_minor: i64,
    /// Value of those goods on arrival, minor units of the entity's own currency.
    #[serde(default, skip_serializing_if = "crate::records::is_zero")]
    pub worth_minor: i64,
}

impl Exchanged {
    fn add(&mut self, other: &Self) {
        self.sold_minor += other.sold_minor;
        self.brought_minor += other.brought_minor;
        self.owed_minor += other.owed_minor;
        self.worth_minor += other.worth_minor;
    }
}

/// Debts and assets of an entity in a foreign currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Legal entity.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Month of the last valuation; none: never valued.
    pub period: Option<Period>,
    /// Assets less debts at that valuation, minor units.
    pub amount_minor: i64,
    /// Value of that amount, minor units of the entity's own currency.
    pub carried_minor: i64,
    /// Exchanges since the last valuation, by month.
    pub exchanged: BTreeMap<Period, Exchanged>,
    /// Customer prepayments since the last valuation, by day, minor units.
    #[serde(default)]
    pub paid_ahead: BTreeMap<BusinessDate, i64>,
    /// Rate at which it was valued.
    pub closing_rate: String,
    /// Mean rate of that month.
    pub mean_rate: String,
    /// Gain on the currency that was sold, minor units of the entity's own currency.
    pub realised_minor: i64,
    /// Gain on the currency that was left.
    pub unrealised_minor: i64,
}

impl Position {
    /// Of nothing yet.
    #[must_use]
    pub fn new(entity: LegalEntity, currency: Currency) -> Self {
        Self {
            entity,
            currency,
            period: None,
            amount_minor: 0,
            carried_minor: 0,
            exchanged: BTreeMap::new(),
            paid_ahead: BTreeMap::new(),
            closing_rate: String::new(),
            mean_rate: String::new(),
            realised_minor: 0,
            unrealised_minor: 0,
        }
    }

    /// Adds exchanges of a day.
    pub(crate) fn exchange(&mut self, day: BusinessDate, more: Exchanged) {
        self.exchanged.entry(Period::of(day)).or_default().add(&more);
    }

    /// Takes out customers' prepayments up to the end of a month, by day.
    pub fn take_paid_ahead(&mut self, period: Period) -> BTreeMap<BusinessDate, i64> {
        let later = self.paid_ahead.split_off(&period.next().first_day());
        std::mem::replace(&mut self.paid_ahead, later)
    }

    /// Values `amount_minor`, the assets less debts at the end of a month, and records the gain or loss. `dated`: amounts that have their own rate.
    ///
    /// # Errors
    /// [`Reason::AmountTooLarge`].
    pub fn value(
        &mut self,
        period: Period,
        amount_minor: i64,
        functional: Currency,
        MonthRates { mean, closing }: MonthRates,
        dated: &[(i64, Decimal)],
    ) -> Result<(), Reject> {
        let later = self.exchanged.split_off(&period.next());
        let mut sum = Exchanged::default();
        std::mem::replace(&mut self.exchanged, later).values().for_each(|one| sum.add(one));
        let Exchanged { sold_minor, brought_minor, owed_minor, worth_minor: goods_minor } = sum;
        // Other movements are valued at the mean rate of the month.
        let moved_minor = amount_minor - self.amount_minor + sold_minor;
        let before_minor = self.amount_minor + moved_minor;
        // A debt for goods has the rate at which these were measured (IAS 21.21).
        let (mut rest_minor, mut cost_minor) = (moved_minor + owed_minor, self.carried_minor - goods_minor);
        for (minor, rate) in dated {
            rest_minor -= minor;
            cost_minor += convert(*minor, self.currency, functional, *rate)?;
        }
        cost_minor += convert(rest_minor, self.currency, functional, mean)?;
        let worth_minor = convert(amount_minor, self.currency, functional, closing)?;
        let gain_minor = worth_minor - (cost_minor - brought_minor);
        // Only a sale that lowers the position realises a gain.
        let sells = sold_minor != 0 && before_minor.signum() == sold_minor.signum();
        self.realised_minor = if sells && sold_minor.abs() <= before_minor.abs() {
            let part = Decimal::from(cost_minor) * Decimal::from(sold_minor) / Decimal::from(before_minor);
            let part = part.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven);
            brought_minor - i64::try_from(part).unwrap_or(brought_minor)
        } else {
            0
        };
        self.unrealised_minor = gain_minor - self.realised_minor;
        (self.period, self.amount_minor, self.carried_minor) = (Some(period), amount_minor, worth_minor);
        (self.mean_rate, self.closing_rate) = (shown(mean), shown(closing));
        Ok(())
    }
}

fn shown(rate: Decimal) -> String {
    rate.round_dp(MAX_SCALE).normalize().to_string()
}

/// Whether an account is monetary: money, or claims and debts that are paid in money (IAS 21.16). Goods, deposits for goods and prepayments are
/// non-monetary, and are never revalued (IFRIC 22).
#[must_use]
pub fn is_monetary(account: &str) -> bool {
    let of = |name: &str| account == name || account.strip_prefix(name).is_some_and(|rest| rest.starts_with(':'));
    if [chart_line(Role::RightToReturn).name, chart_line(Role::UnreceivedStock).name, "Assets:Prepayments"]
        .into_iter()
        .any(of)
    {
        return false;
    }
    match section_of(account) {
        Some(
            Section::TradeReceivables
            | Section::TaxReceivables
            | Section::DueFromGroup
            | Section::OtherReceivables
            | Section::Cash
            | Section::TradePayables
            | Section::RefundLiabilities
            | Section::TaxLiabilities
            | Section::OtherLiabilities
            | Section::Provisions
            | Section::Borrowings,
        ) => true,
        Some(_) | None => false,
    }
}

/// Record key of a currency's rate of a day.
#[must_use]
pub fn rate_key(currency: Currency, date: BusinessDate) -> String {
    format!("rate:{currency}:{date}")
}

/// Record key of a position.
#[must_use]
pub fn position_key(entity: &LegalEntity, currency: Currency) -> String {
    format!("position:{entity}:{currency}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_follow_the_digits_of_their_currencies() {
        let of = |code| Currency::new(code).unwrap();
        for (minor, from, to, rate, expected) in [
            (10_000, "EUR", "GBP", "0.85", 8_500),
            (10_000, "EUR", "JPY", "161.255", 16_126), // 16125.5 to even
            (1_000, "JPY", "EUR", "0.0062", 620),
            (1_234, "KWD", "EUR", "3", 370),   // 3.702 in cents
            (-333, "EUR", "GBP", "0.5", -166), // -166.5 to even
        ] {
            assert_eq!(convert(minor, of(from), of(to), read_rate(rate).unwrap()), Ok(expected), "{minor} {from}");
        }
        for wrong in ["", "0", "-1", "1,08", "1e3", "0.0000000000001", "1000000000"] {
            assert!(read_rate(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn money_is_monetary_and_goods_are_not() {
        for (account, monetary) in [
            ("Assets:Bank:Main", true),
            ("Assets:AccountsReceivable", true),
            ("Liabilities:Grni", true),
            ("Liabilities:TaxPayable:GB", true),
            ("Assets:Inventory:Dc-1", false),
            ("Liabilities:CustomerDeposits", false),
            ("Liabilities:GiftCards:Main", false),
            ("Assets:Prepayments:Rent", false),
            ("Income:Sales:Web", false),
            ("Equity:CurrencyExchange", false),
        ] {
            assert_eq!(is_monetary(account), monetary, "{account}");
        }
    }
}

//! Consolidated statements in the group's currency, for entities whose books are in different currencies (IAS 21.39 to 41).
//!
//! First, transactions in foreign currencies are measured in the entity's own currency (21.21 to 28), month by month. Income and expenses use the
//! mean rate, money uses the closing rate, and goods and deposits use the rate of their day. Then these figures are translated into the group's
//! currency. Assets and debts use the closing rate, income and expenses use the mean rate of their month, and equity uses the rate of its day. The
//! remaining difference is the translation reserve; its change is other comprehensive income.
//!
//! ```text
//!   account movements --> Measured: an entity, month by month --> Cut: all entities at the end of a month --> lines of statements
//! ```
//!
//! None of this is posted, so no entity's books have the reserve. The reserve never absorbs an imbalance of the books. Prepayments in a foreign
//! currency become revenue at the mean rate of the month that earns them. The difference from their own rate (IFRIC 22.8) is shown with exchange
//! differences. So the profit is right, but revenue may be off by that difference.
//!
//! Must not know: entries, where rates and balances are stored.

use std::collections::BTreeMap;

use rust_decimal::{Decimal, RoundingStrategy};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, Reason, Reject};

use crate::accounts::{
    CURRENCY_EXCHANGE, EXCHANGE_DIFFERENCES, Role, TRANSLATION_RESERVE, chart_line, is_eliminated, section_of,
};
use crate::currencies::{MonthRates, is_monetary};
use crate::period::Period;
use crate::rates::{RateTable, missing};
use crate::sections::{Section, Total};
use crate::statements::Moved;

/// Movement of an account on a day. Accounts other than equity may have the sum of a month, on any day of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DatedMove {
    /// Legal entity.
    pub entity: LegalEntity,
    /// Currency.
    pub currency: Currency,
    /// Account.
    pub account: String,
    /// Day.
    pub date: BusinessDate,
    /// Debits less credits, minor units.
    pub amount_minor: i64,
}

/// Currency and rates of a group's statements.
#[derive(Clone, Copy, Debug)]
pub struct Presentation<'a> {
    /// The currency of the group's statements.
    pub currency: Currency,
    /// Currency of each entity's books. An entity whose books are all in one currency need not be named.
    pub functional: &'a BTreeMap<LegalEntity, Currency>,
    /// Rates.
    pub rates: &'a RateTable,
    /// Day on which the statements are made: a month that is not over ends there.
    pub today: BusinessDate,
}

/// Monthly rates, each computed once.
struct Months<'a> {
    of: Presentation<'a>,
    known: BTreeMap<(Period, Currency, Currency), MonthRates>,
}

impl Months<'_> {
    fn rates(&mut self, period: Period, from: Currency, to: Currency) -> Result<MonthRates, Reject> {
        if let Some(rates) = self.known.get(&(period, from, to)) {
            return Ok(*rates);
        }
        let days = (period.first_day(), period.last_day().min(self.of.today));
        let rates = self.of.rates.of_days(days, from, to)?;
        self.known.insert((period, from, to), rates);
        Ok(rates)
    }

    fn mean(&mut self, period: Period, from: Currency, to: Currency) -> Result<Decimal, Reject> {
        Ok(self.rates(period, from, to)?.mean)
    }

    fn closing(&mut self, period: Period, from: Currency, to: Currency) -> Result<Decimal, Reject> {
        Ok(self.rates(period, from, to)?.closing)
    }

    /// The rate of a day.
    fn on(&self, date: BusinessDate, from: Currency, to: Currency) -> Result<Decimal, Reject> {
        self.of.rates.latest(from, to, date).ok_or_else(|| missing(from, to, date))
    }
}

/// Whether an account is translated at daily rates, and so needs its movements by day. True for equity.
#[must_use]
pub fn takes_rate_of_day(account: &str) -> bool {
    matches!(treatment(account), Treatment::Equity)
}

/// How an account is measured and translated.
enum Treatment {
    /// Counter-account of exchanges between two currencies: their gain or loss is computed here.
    Exchange,
    /// Income and expenses.
    Result,
    /// Paid in by owners, or kept for them.
    Equity,
    /// Monetary assets and debts.
    Money,
    /// Non-monetary assets and debts.
    Goods(Section),
}

fn treatment(account: &str) -> Treatment {
    match section_of(account) {
        _ if account == CURRENCY_EXCHANGE => Treatment::Exchange,
        Some(section) if section.is_result() => Treatment::Result,
        Some(section) if section.line().total == Total::Equity => Treatment::Equity,
        Some(section) if !is_monetary(account) => Treatment::Goods(section),
        // Statements name an account that the chart does not know.
        Some(_) | None => Treatment::Money,
    }
}

/// Non-monetary items of one section and currency, at their historical value.
#[derive(Clone, Copy, Debug, Default)]
struct Pool {
    amount: Decimal,
    worth: Decimal,
}

impl Pool {
    /// Adds a month's increase at its mean rate, or takes a decrease off at the average historical value. Returns the
    /// excess of that value over the value at the month's rate.
    fn change(&mut self, amount: Decimal, mean: Decimal) -> Result<Decimal, Reject> {
        let at_mean = times(amount, mean)?;
        let takes = !self.amount.is_zero() && self.amount.is_sign_positive() != amount.is_sign_positive();
        let worth = if !takes {
            at_mean
        } else if amount.abs() <= self.amount.abs() {
            times(self.worth, amount)? / self.amount
        } else {
            times(self.amount + amount, mean)? - self.worth
        };
        self.amount += amount;
        self.worth += worth;
        Ok(worth - at_mean)
    }
}

/// An entity's books, measured in its own currency up to the end of a month.
#[derive(Default)]
struct Measured {
    /// Balances of assets and debts, by currency and account, major units.
    balances: BTreeMap<(Currency, String), Decimal>,
    /// Non-monetary items by currency, section, and whether consolidation leaves them out.
    pools: BTreeMap<(Currency, Section, bool), Pool>,
    /// Value of all `balances` in the entity's own currency.
    worth: Decimal,
    /// Results and equity, in the group's currency.
    earned: BTreeMap<String, Decimal>,
}

impl Measured {
    fn earn(&mut self, account: &str, amount: Decimal) {
        *self.earned.entry(account.to_owned()).or_default() += amount;
    }

    /// Adds a month. A remainder in the entity's own currency is an exchange gain or loss that no result account has. It comes from items not valued
    /// yet, and from differences between daily rates and the monthly mean (21.28).
    fn month(
        &mut self,
        period: Period,
        moves: &[&DatedMove],
        own: Currency,
        rates: &mut Months<'_>,
    ) -> Result<(), Reject> {
        let group = rates.of.currency;
        let (mut flows, mut unbalanced) = (Decimal::ZERO, BTreeMap::<Currency, Decimal>::new());
        let mut pooled = BTreeMap::<(Currency, Section, bool), Decimal>::new();
        for one in moves {
            let DatedMove { entity: _, currency, account, date, amount_minor } = one;
            let amount = Decimal::new(*amount_minor, currency.exponent());
            *unbalanced.entry(*currency).or_default() += amount;
            match treatment(account) {
                Treatment::Exchange => continue,
                Treatment::Result => {
                    let worth = times(amount, rates.mean(period, *currency, own)?)?;
                    flows += worth;
                    self.earn(account, times(worth, rates.mean(period, own, group)?)?);
                    continue;
                }
                Treatment::Equity => {
                    let worth = times(amount, rates.on(*date, *currency, own)?)?;
                    flows += worth;
                    self.earn(account, times(worth, rates.on(*date, own, group)?)?);
                    continue;
                }
                Treatment::Money => {}
                // Goods in the entity's own currency need no rate.
                Treatment::Goods(_) if *currency == own => {}
                Treatment::Goods(section) => {
                    *pooled.entry((*currency, section, is_eliminated(account))).or_default() += amount;
                }
            }
            *self.balances.entry((*currency, account.clone())).or_default() += amount;
        }
        for (key, amount) in pooled.into_iter().filter(|(_, amount)| !amount.is_zero()) {
            let (currency, section, eliminated) = key;
            let more = self.pools.entry(key).or_default().change(amount, rates.mean(period, currency, own)?)?;
            // Goods left at their historical cost, and so did their cost enter the result (IAS 2.34).
            if section == Section::Inventories && !more.is_zero() {
                flows -= more;
                let role = if eliminated { Role::IntercompanyMarkupUsed } else { Role::CostOfGoodsSold };
                let mean = rates.mean(period, own, group)?;
                self.earn(chart_line(role).name, times(-more, mean)?);
            }
        }
        let worth = self.worths(period, own, rates)?.into_values().sum::<Decimal>();
        let mut left = std::mem::replace(&mut self.worth, worth) - worth - flows;
        for (currency, amount) in unbalanced.into_iter().filter(|(_, amount)| !amount.is_zero()) {
            left += times(amount, rates.closing(period, currency, own)?)?;
        }
        if !left.is_zero() {
            self.earn(EXCHANGE_DIFFERENCES, times(left, rates.mean(period, own, group)?)?);
        }
        Ok(())
    }

    /// Value of assets and debts at the end of a month, in the entity's own currency.
    fn worths(
        &self,
        period: Period,
        own: Currency,
        rates: &mut Months<'_>,
    ) -> Result<BTreeMap<(Currency, &str), Decimal>, Reject> {
        let mut worths = BTreeMap::new();
        for ((currency, account), amount) in self.balances.iter().filter(|(_, amount)| !amount.is_zero()) {
            let pool = match treatment(account) {
                Treatment::Goods(section) => self.pools.get(&(*currency, section, is_eliminated(account))),
                _ => None,
            };
            let worth = match pool.filter(|pool| !pool.amount.is_zero()) {
                Some(pool) => times(pool.worth, *amount)? / pool.amount,
                None => times(*amount, rates.closing(period, *currency, own)?)?,
            };
            worths.insert((*currency, account.as_str()), worth);
        }
        Ok(worths)
    }
}

/// All entities at the end of a month, in the group's currency.
#[derive(Default)]
struct Cut {
    /// The statements cover a single entity, so intra-group debts and business stay in.
    of_one: bool,
    lines: BTreeMap<String, Decimal>,
    /// Debts between entities, by currency: the sum in that currency, and the translated amounts by account.
    due: BTreeMap<Currency, (Decimal, BTreeMap<String, Decimal>)>,
}

impl Cut {
    fn add(
        &mut self,
        period: Period,
        measured: &Measured,
        own: Currency,
        rates: &mut Months<'_>,
    ) -> Result<(), Reject> {
        let closing = rates.closing(period, own, rates.of.currency)?;
        for (account, amount) in &measured.earned {
            *self.lines.entry(account.clone()).or_default() += amount;
        }
        for ((currency, account), worth) in measured.worths(period, own, rates)? {
            let amount = times(worth, closing)?;
            let lines = if section_of(account) == Some(Section::DueFromGroup) && !self.of_one {
                let (sum, lines) = self.due.entry(currency).or_default();
                *sum += measured.balances.get(&(currency, account.to_owned())).copied().unwrap_or_default();
                lines
            } else {
                &mut self.lines
            };
            *lines.entry(account.to_owned()).or_default() += amount;
        }
        Ok(())
    }

    /// Minor units by account, with the reserve. `unbalanced`: imbalance of the books themselves. Debts between
    /// entities that both sides state alike are eliminated (IFRS 10.B86c).
    fn finish(self, unbalanced: Decimal, currency: Currency) -> Result<BTreeMap<String, i64>, Reject> {
        let Self { of_one, mut lines, due } = self;
        for (account, amount) in due.into_values().filter(|(sum, _)| !sum.is_zero()).flat_map(|(_, lines)| lines) {
            *lines.entry(account).or_default() += amount;
        }
        let mut minor = BTreeMap::new();
        let mut reserve = to_minor(unbalanced, currency)?;
        for (account, amount) in lines.into_iter().filter(|(account, _)| of_one || !is_eliminated(account)) {
            let amount = to_minor(amount, currency)?;
            reserve = reserve.checked_sub(amount).ok_or_else(too_large)?;
            minor.insert(account, amount);
        }
        // Of one entity in its own currency only differences of rounding are left.
        let rest = if of_one { EXCHANGE_DIFFERENCES } else { TRANSLATION_RESERVE };
        *minor.entry(rest.to_owned()).or_default() += reserve;
        Ok(minor)
    }
}

/// Movements of a group's accounts in the group's currency: before the first of `months`, and from the first to the second. Intra-group business and
/// debts are left out. Both statements are built from these movements.
///
/// # Errors
/// [`Reason::UnknownExchangeRate`] where a rate is missing, [`Reason::UnknownEntity`] for an entity with books in several currencies and no stated
/// currency of its own, [`Reason::AmountTooLarge`].
pub fn translated(moves: &[DatedMove], months: (Period, Period), of: Presentation<'_>) -> Result<Vec<Moved>, Reject> {
    translate(moves, months, of, false)
}

/// The same for a single entity, including its intra-group business. Gives the entity's own statements when its books are in several currencies (IAS
/// 21.21).
///
/// # Errors
/// As for [`translated`].
pub fn translated_alone(
    moves: &[DatedMove],
    months: (Period, Period),
    of: Presentation<'_>,
) -> Result<Vec<Moved>, Reject> {
    translate(moves, months, of, true)
}

fn translate(
    moves: &[DatedMove],
    (from, to): (Period, Period),
    of: Presentation<'_>,
    of_one: bool,
) -> Result<Vec<Moved>, Reject> {
    let mut entities = BTreeMap::<&LegalEntity, BTreeMap<Period, Vec<&DatedMove>>>::new();
    for one in moves.iter().filter(|one| Period::of(one.date) <= to) {
        entities.entry(&one.entity).or_default().entry(Period::of(one.date)).or_default().push(one);
    }
    let cut = || Cut { of_one, ..Cut::default() };
    let (mut before, mut within) = (cut(), cut());
    let rates = &mut Months { of, known: BTreeMap::new() };
    for (entity, months) in entities {
        let own = functional(entity, &months, of)?;
        let mut measured = Measured::default();
        let mut period = months.keys().next().copied().unwrap_or(to);
        while period <= to {
            measured.month(period, months.get(&period).map_or(&[], Vec::as_slice), own, rates)?;
            if period.next() == from {
                before.add(period, &measured, own, rates)?;
            }
            period = period.next();
        }
        within.add(to, &measured, own, rates)?;
    }
    let before = before.finish(unbalanced(moves, from.previous(), rates, of_one)?, of.currency)?;
    let mut rows = within.finish(unbalanced(moves, to, rates, of_one)?, of.currency)?;
    for account in before.keys() {
        rows.entry(account.clone()).or_default();
    }
    let row = |(account, minor): (String, i64)| {
        let before_minor = before.get(&account).copied().unwrap_or_default();
        Moved { before_minor, within_minor: minor - before_minor, account }
    };
    Ok(rows.into_iter().map(row).collect())
}

/// The currency that an entity keeps its books in.
fn functional(
    entity: &LegalEntity,
    months: &BTreeMap<Period, Vec<&DatedMove>>,
    of: Presentation<'_>,
) -> Result<Currency, Reject> {
    if let Some(own) = of.functional.get(entity) {
        return Ok(*own);
    }
    let mut currencies = months.values().flatten().map(|one| one.currency);
    let first = currencies.next().unwrap_or(of.currency);
    if currencies.all(|currency| currency == first) {
        return Ok(first);
    }
    let message = format!(
        "{entity} has books in several currencies, and the settings don't say which is its own: \
         `accounting.functional_currencies`"
    );
    Err(Reject::new(Reason::UnknownEntity, message))
}

/// Imbalance of all books together at the end of a month, without the accounts that consolidation leaves out: 0 in intact books.
fn unbalanced(moves: &[DatedMove], period: Period, rates: &mut Months<'_>, of_one: bool) -> Result<Decimal, Reject> {
    let mut sums = BTreeMap::<Currency, i128>::new();
    let counts = |one: &&DatedMove| Period::of(one.date) <= period && (of_one || !is_eliminated(&one.account));
    for one in moves.iter().filter(counts) {
        *sums.entry(one.currency).or_default() += i128::from(one.amount_minor);
    }
    let mut all = Decimal::ZERO;
    for (currency, sum) in sums.into_iter().filter(|(_, sum)| *sum != 0) {
        let minor = i64::try_from(sum).map_err(|_| too_large())?;
        let closing = rates.closing(period, currency, rates.of.currency)?;
        all += times(Decimal::new(minor, currency.exponent()), closing)?;
    }
    Ok(all)
}

fn too_large() -> Reject {
    Reject::new(Reason::AmountTooLarge, "an amount is too large to be translated")
}

fn times(amount: Decimal, rate: Decimal) -> Result<Decimal, Reject> {
    amount.checked_mul(rate).ok_or_else(too_large)
}

fn to_minor(amount: Decimal, currency: Currency) -> Result<i64, Reject> {
    let minor = times(amount, Decimal::from(10_i64.pow(currency.exponent())))?;
    i64::try_from(minor.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven)).map_err(|_| too_large())
}

//! Factors for weekday, holiday, price and season, and the weeks into which they fold a series.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::effect::{Effect, Evidence};
use crate::forecast::HORIZON_DAYS;
use crate::math::{Regression, ratio};
use crate::season::Seasons;
use crate::series::{Calendar, Grain, Period, Pool, Series};

/// Older history is ignored: five years.
pub(crate) const MAX_WEEKS: i64 = 261;
/// Share of a price change that customers get used to in a week: half of it in a quarter.
const PRICE_ADAPTATION: f64 = 0.05;
const BROAD_POOLS: [Pool; 3] = [Pool::All, Pool::Category, Pool::Site];

/// Seven days of a series. Exposure is the sum of the days' factors: 1 for an ordinary week with stock.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Week {
    /// Sales of the periods with stock.
    pub units: f64,
    pub exposure: f64,
    /// Share of the week that had stock.
    pub share: f64,
    pub sold_out: SoldOut,
    /// Logarithm of the accustomed price over this week's.
    pub cut: f64,
}

/// The periods of a week that had sales and ran out of stock.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SoldOut {
    pub units: f64,
    pub exposure: f64,
    pub share: f64,
    pub periods: f64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HolidayLift {
    /// First days of its periods.
    days: Vec<i64>,
    lift: Effect,
}

/// Days are counted since 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Factors {
    pub grain: Grain,
    /// The day after the last period that was fitted.
    pub end: i64,
    weekdays: [Effect; 7],
    holidays: Vec<HolidayLift>,
    elasticity: Effect,
    /// Share of a price cut that is still there a week later.
    cut_persistence: f64,
    pub seasons: Seasons,
}

impl Factors {
    /// Fits everything but the seasons of single items.
    pub fn fit(calendar: &Calendar, sample: &[&Series]) -> Self {
        let Calendar { grain, today, .. } = *calendar;
        let first = sample.iter().find(|series| !series.periods.is_empty()).map_or(today, |series| series.first);
        let (weekdays, holidays, elasticity, seasons) = Default::default();
        let mut factors =
            Self { grain, end: first.days(), weekdays, holidays, elasticity, cut_persistence: 1.0, seasons };
        factors.end = factors.period_start(today.days());
        factors.fit_holidays(calendar, sample);
        if grain == Grain::Day {
            let evidence: Vec<_> = sample.iter().map(|series| factors.weekday_evidence(series)).collect();
            factors.weekdays =
                std::array::from_fn(|day| Effect::fit(&BROAD_POOLS, sample, evidence.iter().map(|days| days[day])));
        }
        factors.fit_seasons(sample);
        if sample.iter().any(|series| series.prices.len() > 1) {
            // Promotions and peaks often coincide, so each is estimated net of the other.
            (0..3).for_each(|_| factors.refine_prices(sample));
            factors.fit_seasons(sample);
        }
        factors
    }

    /// First day of the period that holds `day`.
    pub fn period_start(&self, day: i64) -> i64 {
        day - (day - self.end).rem_euclid(self.grain.days())
    }

    fn weekday_evidence(&self, series: &Series) -> [Evidence; 7] {
        let mut evidence = [Evidence::default(); 7];
        let days = series.before(self.end, self.grain);
        // The first day often is the first sale, which would favour its weekday.
        let weeks = days.get(1..).unwrap_or_default().rchunks_exact(7).take(52);
        let holidays = self.of_days(series, series.first.days(), days.len());
        for (week, factors) in weeks.zip(holidays.rchunks(7)).filter(|(week, _)| week.iter().all(|day| day.in_stock)) {
            let mean = week.iter().map(|day| f64::from(day.units)).sum::<f64>() / factors.iter().sum::<f64>();
            for ((day, period), factor) in (series.day_of(days.len(), self.grain)..).zip(week).zip(factors) {
                evidence[day.rem_euclid(7) as usize].add(1.0, f64::from(period.units), mean * factor);
            }
        }
        evidence
    }

    fn fit_holidays(&mut self, calendar: &Calendar, sample: &[&Series]) {
        let names: BTreeMap<i64, &str> = calendar
            .holidays
            .iter()
            .map(|holiday| (self.period_start(holiday.date.days()), holiday.name.as_str()))
            .collect();
        let mut by_name: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
        names.iter().for_each(|(day, name)| by_name.entry(name).or_default().push(*day));
        by_name.retain(|_, days| days.last().is_some_and(|last| *last >= self.end));
        for days in by_name.into_values() {
            let evidence = sample.iter().map(|series| self.holiday_evidence(series, &days, &names));
            let lift = Effect::fit(&BROAD_POOLS, sample, evidence);
            self.holidays.push(HolidayLift { days, lift });
        }
    }

    /// Compares each of `days` with the same weekday of the weeks around it.
    fn holiday_evidence(&self, series: &Series, days: &[i64], holidays: &BTreeMap<i64, &str>) -> Evidence {
        let periods = series.before(self.end, self.grain);
        let sold = |day: i64| {
            let period = periods.get(usize::try_from((day - series.first.days()) / self.grain.days()).ok()?)?;
            period.in_stock.then_some(f64::from(period.units))
        };
        let mut evidence = Evidence::default();
        for day in days {
            let around = (-3..=3).map(|weeks| day + 7 * weeks).filter(|day| !holidays.contains_key(day));
            let around: Vec<f64> = around.filter_map(sold).collect();
            if let Some(units) = sold(*day).filter(|_| !around.is_empty()) {
                evidence.add(1.0, units, around.iter().sum::<f64>() / around.len() as f64);
            }
        }
        evidence
    }

    fn fit_seasons(&mut self, sample: &[&Series]) {
        self.seasons = Seasons::default();
        for pool in BROAD_POOLS {
            let layer = Seasons::layer(pool, sample.iter().map(|series| (*series, self.weeks(series, self.end))));
            self.seasons.push(layer);
        }
    }

    /// One Newton step for the elasticity. Weeks are compared within a quarter, so that a trend is not taken for an effect of price.
    fn refine_prices(&mut self, sample: &[&Series]) {
        let mut persistence = Regression::EMPTY;
        let evidence = sample.iter().map(|series| {
            let (weeks, mut evidence) = (self.weeks(series, self.end), Evidence::default());
            weeks.windows(2).for_each(|pair| persistence.add(&[pair[0].cut], pair[1].cut, 1.0));
            for quarter in weeks.rchunks(13) {
                let exposure = quarter.iter().map(|week| week.exposure).sum();
                let level = ratio(quarter.iter().map(|week| week.units).sum(), exposure);
                let cut = ratio(quarter.iter().map(|week| week.cut * week.exposure).sum(), exposure);
                quarter.iter().for_each(|week| evidence.add(week.cut - cut, week.units, level * week.exposure));
            }
            evidence.shifted(self.elasticity(series))
        });
        self.elasticity = Effect::fit(&[Pool::All, Pool::Category, Pool::Item], sample, evidence);
        self.cut_persistence = persistence.solve([1.0], 1.0)[0].clamp(0.0, 1.0 - PRICE_ADAPTATION);
    }

    fn elasticity(&self, series: &Series) -> f64 {
        self.elasticity.of(series).clamp(0.0, 6.0)
    }

    /// Weekday and holiday factors of `count` days.
    pub fn of_days(&self, series: &Series, from: i64, count: usize) -> Vec<f64> {
        let mut week = self.weekdays.each_ref().map(|effect| (1.0 + effect.of(series)).max(0.001));
        week.rotate_left(from.rem_euclid(7) as usize);
        let mean = week.iter().sum::<f64>() / 7.0;
        let mut factors = week.map(|factor| factor / mean).repeat(count.div_ceil(7));
        factors.truncate(count);
        for holiday in &self.holidays {
            let factor = (1.0 + holiday.lift.of(series)).max(0.001);
            let days = holiday.days.iter().flat_map(|day| day - from..day - from + self.grain.days());
            days.filter(|day| (0..count as i64).contains(day)).for_each(|day| factors[day as usize] *= factor);
        }
        factors
    }

    /// Season factors of `count` weeks.
    pub fn of_weeks(&self, series: &Series, from: i64, count: usize) -> Vec<f64> {
        self.seasons.of(series, (from - self.end + 3).div_euclid(7), count)
    }

    /// Price factors of the days from `today` on. Unless a price is planned, a running cut fades as past cuts did.
    pub fn of_prices(&self, series: &Series, today: i64) -> Vec<f64> {
        let (elasticity, days) = (self.elasticity(series), HORIZON_DAYS as usize);
        let past = 7 * weeks_between(series.first.days(), today).max(1);
        let Some(cuts) = cuts(series, today - past as i64, past + days) else { return vec![1.0; days] };
        if series.prices.last().is_some_and(|price| price.from.days() < today) {
            let year: Vec<f64> = cuts[..past].iter().rev().step_by(7).take(52).copied().collect();
            // Promotions add more than the weeks between them lack, and will come again.
            let mean = year.iter().map(|cut| price_factor(elasticity, *cut)).sum::<f64>() / year.len() as f64;
            let lift = mean / price_factor(elasticity, year.iter().sum::<f64>() / year.len() as f64);
            let week = |ahead: i32| {
                let left = self.cut_persistence.powi(ahead);
                [price_factor(elasticity, left * year[0]) * (lift + left * left * (1.0 - lift)); 7]
            };
            return (1..).flat_map(week).take(days).collect();
        }
        let runs = cuts[past..].chunk_by(|left, right| left == right);
        runs.flat_map(|run| std::iter::repeat_n(price_factor(elasticity, run[0]), run.len())).collect()
    }

    /// The weeks from a series' listing until the morning of `end`, oldest first.
    pub fn weeks(&self, series: &Series, end: i64) -> Vec<Week> {
        let periods = series.before(end, self.grain);
        let count = if periods.is_empty() { 0 } else { weeks_between(series.first.days(), end) };
        let (start, step) = (end - 7 * count as i64, self.grain.days());
        let (days, seasons) = (self.of_days(series, start, 7 * count), self.of_weeks(series, start, count));
        let (cuts, elasticity) = (cuts(series, start, 7 * count), self.elasticity(series));
        let (mut next, share) = ((start - series.first.days()) / step, step as f64 / 7.0);
        let fold = |(at, season): (usize, &f64)| {
            let cut = cuts.as_ref().map_or(0.0, |cuts| cuts[7 * at..][..7].iter().sum::<f64>() / 7.0);
            let (mut week, factor) = (Week { cut, ..Week::default() }, season * price_factor(elasticity, cut));
            for day in days[7 * at..][..7].iter().step_by(step as usize) {
                if let Some(period) = usize::try_from(next).ok().and_then(|at| periods.get(at)) {
                    week.add(*period, share, factor * day);
                }
                next += 1;
            }
            week
        };
        seasons.iter().enumerate().map(fold).collect()
    }
}

impl Week {
    fn add(&mut self, period: Period, share: f64, factor: f64) {
        if period.in_stock {
            self.units += f64::from(period.units);
            self.exposure += share * factor;
            self.share += share;
        } else if period.units > 0 {
            self.sold_out.units += f64::from(period.units);
            self.sold_out.exposure += share * factor;
            self.sold_out.share += share;
            self.sold_out.periods += 1.0;
        }
    }
}

fn weeks_between(first: i64, end: i64) -> usize {
    ((end - first + 6) / 7).clamp(0, MAX_WEEKS) as usize
}

/// Bounded, so that a mistyped price can't cause an absurd order.
fn price_factor(elasticity: f64, cut: f64) -> f64 {
    if cut == 0.0 { 1.0 } else { (elasticity * cut).clamp(-1.0, 2.0).exp() }
}

/// For each of `count` days, the logarithm of the accustomed price over the day's; `None` if the price never changes.
fn cuts(series: &Series, from: i64, count: usize) -> Option<Vec<f64>> {
    let mut changes = series.prices.iter().filter(|price| price.amount > 0).peekable();
    let mut price = (changes.next()?.amount as f64).ln();
    changes.peek()?;
    let mut accustomed = price;
    let cut = |day: i64| {
        while let Some(change) = changes.next_if(|change| change.from.days() <= from + day) {
            price = (change.amount as f64).ln();
        }
        let cut = (accustomed - price).clamp(-1.0, 1.0);
        if day % 7 == 6 {
            accustomed -= PRICE_ADAPTATION * cut;
        }
        cut
    };
    Some((0..count as i64).map(cut).collect())
}

//! Replays past weeks under lost sales, with our rule and the usual ones. Each order knows only the sales before its day.

use stockmesh_tables::Fault;
use stockmesh_types::BusinessDate;

use super::{Policy, Trial};
use crate::math::{ratio, scattered};
use crate::{Arrival, Calendar, Forecast, Grain, Model, Series, Target};

/// History that the first order needs.
const MIN_HISTORY_DAYS: i64 = 28;

/// An ordering rule with its setting.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Rule {
    /// [`crate::order`].
    Stockmesh(Target),
    /// Tops up stock and orders to the SBA forecast over lead time and review, plus this many standard deviations.
    BaseStock(f64),
    /// Tops up to this multiple of the demand over lead time and review, at the average of eight weeks.
    Cover(f64),
}

/// A rule's results over all series.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Outcome {
    /// The rule.
    pub rule: Rule,
    /// Units sold.
    pub sold: i64,
    /// Units of demand that found no stock.
    pub lost: i64,
    /// Average units in stock at the end of a day.
    pub stock: f64,
}

impl Outcome {
    /// Share of demand that was met.
    #[must_use]
    pub fn fill_rate(&self) -> f64 {
        1.0 - ratio(self.lost as f64, (self.sold + self.lost) as f64)
    }
}

/// Weekly figures of the usual rules. They too leave out periods without stock.
#[derive(Default)]
struct Textbook {
    sba: f64,
    /// Smoothed squared error of `sba`.
    variance: f64,
    average: f64,
}

impl Textbook {
    fn of(series: &Series, grain: Grain) -> Self {
        let observed = series.periods.iter().filter(|period| period.in_stock);
        let (units, per_week) =
            (Vec::from_iter(observed.map(|period| f64::from(period.units))), 7 / grain.days() as usize);
        let weeks = units.rchunks_exact(per_week.min(units.len()).max(1)).rev();
        let weeks: Vec<f64> =
            weeks.map(|week| week.iter().sum::<f64>() * per_week as f64 / week.len() as f64).collect();
        let average = ratio(weeks.iter().rev().take(8).sum(), weeks.len().min(8) as f64);
        let Some((&(mut size), later)) = weeks.split_first() else { return Self::default() };
        let (mut interval, mut since, mut variance) = (1.0, 0.0, size);
        for (count, units) in (1..).zip(later) {
            variance += ((units - 0.95 * size / interval).powi(2) - variance) / f64::from(count.min(26));
            since += 1.0;
            if *units > 0.0 {
                size += 0.1 * (units - size);
                interval += 0.1 * (std::mem::take(&mut since) - interval);
            }
        }
        Self { sba: 0.95 * size / interval, variance, average }
    }
}

#[derive(Clone, Copy)]
struct Delivery {
    due: i64,
    arrives: i64,
    units: i64,
}

/// A series under one rule.
#[derive(Clone, Default)]
struct Shelf {
    on_hand: i64,
    deliveries: Vec<Delivery>,
}

impl Shelf {
    fn order(&self, rule: Rule, policy: &Policy, day: i64, forecast: &Forecast, textbook: &Textbook) -> i64 {
        let weeks = f64::from(policy.lead_days + policy.review_days) / 7.0;
        let Textbook { sba, variance, average } = textbook;
        let level = match rule {
            Rule::Stockmesh(target) => {
                let arrival =
                    |delivery: &Delivery| Arrival { day: (delivery.due - day).max(0) as u32, units: delivery.units };
                let incoming: Vec<Arrival> = self.deliveries.iter().map(arrival).collect();
                return Policy { target, ..*policy }.order(forecast, self.on_hand, &incoming);
            }
            Rule::BaseStock(z) => {
                sba * weeks + z * (variance * weeks + (sba / 7.0).powi(2) * policy.lead_variance()).sqrt()
            }
            Rule::Cover(multiple) => multiple * average * weeks,
        };
        (level.round() as i64 - self.on_hand - self.deliveries.iter().map(|delivery| delivery.units).sum::<i64>())
            .max(0)
    }

    /// Receives a day's deliveries, and returns the units sold.
    fn sell(&mut self, day: i64, demand: i64) -> i64 {
        let arrived = self.deliveries.extract_if(.., |delivery| delivery.arrives <= day);
        self.on_hand += arrived.map(|delivery| delivery.units).sum::<i64>();
        let sold = demand.min(self.on_hand);
        self.on_hand -= sold;
        sold
    }
}

/// A day's recorded sales. Those of a week are spread evenly.
fn demand(series: &Series, grain: Grain, day: i64) -> i64 {
    let (since, step) = (day - series.first.days(), grain.days());
    let period = usize::try_from(since.div_euclid(step)).ok().and_then(|at| series.periods.get(at));
    let until = |days: i64| (period.map_or(0, |period| i64::from(period.units)) * days + step / 2) / step;
    until(since.rem_euclid(step) + 1) - until(since.rem_euclid(step))
}

/// A series as it was known on the morning of `day`.
fn known(series: &Series, grain: Grain, day: i64) -> Series {
    let mut known = series.clone();
    known.periods.truncate(series.before(day, grain).len());
    known.prices.retain(|price| price.from.days() + grain.days() <= day);
    known
}

fn rules(policy: &Policy) -> impl Iterator<Item = Rule> {
    let costs = |lost_sale: f64| Target::Costs { lost_sale, holding_per_week: 1.0 };
    let ours =
        [policy.target].into_iter().chain([1.0, 2.0, 4.0, 8.0, 15.0, 30.0, 60.0].map(costs)).map(Rule::Stockmesh);
    ours.chain([0.0, 0.25, 0.5, 0.75, 1.0, 1.5, 2.0, 3.0].map(Rule::BaseStock))
        .chain([1.0, 1.25, 1.5, 2.0, 3.0].map(Rule::Cover))
}

impl Trial {
    /// Replays the last `weeks`, after a run-in from empty shelves that is not counted. The first outcome is that of `policy`.
    ///
    /// # Errors
    /// The history is too short.
    pub fn backtest(&self, policy: &Policy, weeks: u32) -> Result<Vec<Outcome>, Fault> {
        let (series, grain) = (self.series(), self.calendar.grain);
        let counted = self.end - 7 * i64::from(weeks);
        let start = counted - i64::from((policy.lead_days + 2 * policy.review_days).next_multiple_of(7));
        let first = series.iter().map(|series| series.first.days()).min().unwrap_or(self.end);
        if start - first < MIN_HISTORY_DAYS {
            let (has, needs) = ((self.end - first) / 7, (self.end - start + MIN_HISTORY_DAYS) / 7);
            return Err(Fault::file(format!("it has {has} weeks of sales, and a backtest of {weeks} needs {needs}")));
        }
        let mut outcomes: Vec<Outcome> =
            rules(policy).map(|rule| Outcome { rule, sold: 0, lost: 0, stock: 0.0 }).collect();
        let mut shelves = vec![vec![Shelf::default(); outcomes.len()]; series.len()];
        let mut model = None;
        for day in start..self.end {
            if (day - start) % 7 == 0 {
                model = None;
            }
            if (day - start) % i64::from(policy.review_days.max(1)) == 0 {
                let calendar = Calendar { today: BusinessDate::from_days(day), ..self.calendar.clone() };
                let fit = || Model::fit(&calendar, series.len(), |at| known(series[at], grain, day));
                self.review(model.get_or_insert_with(fit), policy, day, &mut shelves);
            }
            for (series, shelves) in series.iter().zip(&mut shelves) {
                let demand = demand(series, grain, day);
                for (shelf, outcome) in shelves.iter_mut().zip(&mut outcomes) {
                    let sold = shelf.sell(day, demand);
                    if day >= counted {
                        outcome.sold += sold;
                        outcome.lost += demand - sold;
                        outcome.stock += shelf.on_hand as f64 / (self.end - counted) as f64;
                    }
                }
            }
        }
        Ok(outcomes)
    }

    /// Places a day's orders. All rules meet the same delays.
    fn review(&self, model: &Model, policy: &Policy, day: i64, shelves: &mut [Vec<Shelf>]) {
        let (grain, spread) = (self.calendar.grain, i64::from(policy.lead_spread_days));
        for (at, (series, shelves)) in self.series().into_iter().zip(shelves).enumerate() {
            let series = known(series, grain, day);
            if series.periods.is_empty() {
                continue;
            }
            let (forecast, textbook) =
                (model.forecast(&series, BusinessDate::from_days(day)), Textbook::of(&series, grain));
            let due = day + i64::from(policy.lead_days);
            let draw = scattered((at + (self.end - day) as usize).pow(2));
            let arrives = due - spread + (draw * (2 * spread + 1) as f64) as i64;
            for (shelf, rule) in shelves.iter_mut().zip(rules(policy)) {
                let units = shelf.order(rule, policy, day, &forecast, &textbook);
                shelf.deliveries.push(Delivery { due, arrives, units });
            }
        }
    }
}

//! The level of the coming weeks: a regression on a series' smoothed levels and on the recent course of its item, site and business.
//!
//! The weights are learned for each class and horizon, by forecasting from each of the past weeks.

use std::array::from_fn;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::factors::Week;
use crate::math::{Regression, dot, ratio};
use crate::series::{Pool, Series};
use crate::smoother::{CLASSES, SETTLED, SPEEDS, Smoother, YOUNG_WEEKS};

/// Past weeks from which forecasts are tried.
pub(crate) const ORIGINS: usize = 104;
/// For each week ahead, its set of weights. Later weeks use the last.
const HORIZON_OF: [usize; 8] = [0, 1, 2, 2, 3, 3, 3, 3];
const HORIZONS: usize = 4;
/// Prior standard deviation of a weight.
const WEIGHT_DEVIATION: f64 = 0.1;
/// Errors beyond this many standard deviations are outliers.
const OUTLIER: f64 = 3.0;
const POOLS: [Pool; 3] = [Pool::All, Pool::Site, Pool::Item];
/// The fastest speeds, which are followed for groups too.
const GROUP_SPEEDS: usize = 3;
const FEATURES: usize = SPEEDS + 3 + POOLS.len() * GROUP_SPEEDS;

/// Sums over a group's series after one week, weighted by their precision.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Course {
    base: f32,
    excess: [f32; GROUP_SPEEDS],
}

/// How far each group's recent sales lie above its level, week by week, latest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Momentum([BTreeMap<String, Vec<Course>>; POOLS.len()]);

impl Momentum {
    /// Adds a series, and returns its last state.
    pub fn add(&mut self, series: &Series, weeks: &[Week]) -> Smoother {
        let groups = self.0.iter_mut().zip(POOLS).map(|(groups, pool)| groups.entry(pool.key(series).to_owned()));
        let mut groups: Vec<_> =
            groups.map(|group| group.or_insert_with(|| vec![Course::default(); ORIGINS])).collect();
        let mut state = Smoother::default();
        for (week, back) in weeks.iter().zip((0..weeks.len()).rev()) {
            state.update(week);
            if back >= ORIGINS || state.age < YOUNG_WEEKS || week.share + week.sold_out.share == 0.0 {
                continue;
            }
            let weight = 1.0 / state.dispersion();
            for course in groups.iter_mut().map(|group| &mut group[back]) {
                course.base += (weight * state.base) as f32;
                for (excess, level) in course.excess.iter_mut().zip(state.levels) {
                    *excess += (weight * (level - state.base)) as f32;
                }
            }
        }
        state
    }

    /// Forgets all but the last weeks.
    pub fn truncate(&mut self, weeks: usize) {
        self.0.iter_mut().flat_map(BTreeMap::values_mut).for_each(|group| *group = group[..weeks].to_vec());
    }

    /// The state of a series after each of its last `count` weeks, which end `late` weeks after the fitted history.
    pub fn origins(&self, series: &Series, weeks: &[Week], count: usize, late: usize) -> Vec<Origin> {
        let groups: [_; POOLS.len()] = from_fn(|at| self.0[at].get(POOLS[at].key(series)));
        let (mut state, mut origins) = (Smoother::default(), Vec::with_capacity(count));
        for (week, back) in weeks.iter().zip((0..weeks.len()).rev()) {
            let before = state;
            state.update(week);
            if back < count && state.age > 0.0 {
                let courses = groups.map(|group| group?.get(back.checked_sub(late)?).copied());
                let (units, exposure) = before.demand(week);
                let share = week.share + week.sold_out.share;
                origins.push(Origin {
                    state,
                    class: state.class(),
                    features: features(&state, courses),
                    units,
                    exposure,
                    share,
                });
            }
        }
        origins
    }
}

/// Possible corrections of the base level, in units.
fn features(state: &Smoother, courses: [Option<Course>; POOLS.len()]) -> [f64; FEATURES] {
    let own = state.levels.iter().map(|level| level - state.base);
    let youth = 1.0 / (1.0 + state.age);
    let other = [state.outliers(), if state.class() < SETTLED { state.base } else { 0.0 }, youth * state.base];
    // Ten sales' worth of no change keep small groups quiet.
    let relative = |course: Course| course.excess.map(|excess| state.base * f64::from(excess / (course.base + 10.0)));
    let mut all = own.chain(other).chain(courses.into_iter().flat_map(|course| relative(course.unwrap_or_default())));
    from_fn(|_| all.next().unwrap_or_default())
}

/// A week of a series, and what was known at its end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub state: Smoother,
    pub class: usize,
    features: [f64; FEATURES],
    pub units: f64,
    pub exposure: f64,
    /// Share of the week that was observed.
    pub share: f64,
}

/// Weights of the features, by class and horizon.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Weights {
    classes: [[[f64; FEATURES]; HORIZONS]; CLASSES],
    /// Relative correction of each class.
    lifts: [f64; CLASSES],
}

impl Weights {
    pub fn fit(histories: &[&[Origin]]) -> Self {
        let weights = Self::default().refined(histories).refined(histories);
        // Discounting outliers makes forecasts too low, and sums of many series would show it.
        let mut lifts = [Regression::EMPTY; CLASSES];
        for pair in histories.iter().flat_map(|history| history.windows(2)).filter(|pair| pair[0].class >= SETTLED) {
            let expected = weights.level(&pair[0], 0) * pair[1].exposure;
            lifts[pair[0].class].add(&[1.0], ratio(pair[1].units, expected) - 1.0, expected);
        }
        Self { lifts: lifts.map(|lift| lift.solve([0.0], 0.05)[0]), ..weights }
    }

    /// One round of reweighted least squares. Errors count in units, as costs do, and outliers less than squared (Huber).
    fn refined(&self, histories: &[&[Origin]]) -> Self {
        let mut classes = vec![[Regression::EMPTY; HORIZONS]; CLASSES];
        let mut pooled = [Regression::EMPTY; HORIZONS];
        for history in histories {
            for (at, origin) in history.iter().enumerate() {
                let Smoother { base, .. } = origin.state;
                let recency = 1.0 - 0.75 * (history.len() - at) as f64 / ORIGINS as f64;
                let deviation = (origin.state.dispersion() * base.max(origin.state.levels[4]).max(0.1)).sqrt();
                for (ahead, week) in history[at + 1..].iter().take(HORIZON_OF.len()).enumerate() {
                    // Weeks that share their weights take turns.
                    let horizon = HORIZON_OF[ahead];
                    if week.exposure == 0.0 || !(at + ahead).is_multiple_of([1, 1, 2, 4][horizon]) {
                        continue;
                    }
                    let level = ratio(week.units, week.exposure);
                    let error = (level - self.level(origin, ahead)).abs() * week.exposure.sqrt();
                    let weight = recency * week.exposure / deviation.max(error / OUTLIER);
                    classes[origin.class][horizon].add(&origin.features, level - base, weight);
                    if origin.class >= SETTLED {
                        pooled[horizon].add(&origin.features, level - base, weight);
                    }
                }
            }
        }
        let pooled = pooled.map(|regression| regression.solve([0.0; FEATURES], WEIGHT_DEVIATION));
        Self {
            lifts: self.lifts,
            classes: from_fn(|class| {
                from_fn(|horizon| classes[class][horizon].solve(pooled[horizon], WEIGHT_DEVIATION))
            }),
        }
    }

    /// Units in an ordinary week, `ahead` weeks after the next.
    pub fn level(&self, origin: &Origin, ahead: usize) -> f64 {
        let weights = &self.classes[origin.class][HORIZON_OF.get(ahead).copied().unwrap_or(HORIZONS - 1)];
        let base = origin.state.base;
        (base + dot(weights, &origin.features)).clamp(0.05 * base, 5.0 * base) * (1.0 + self.lifts[origin.class])
    }
}

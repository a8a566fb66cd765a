//! The yearly season, in layers: all series, category, site, item. Each layer explains what those before it have left.
//!
//! A week's factor comes from the same time of the *other* years, and counts as far as other years have predicted each other. So a
//! one-off surge does not become a season, and past errors are not flattered.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::factors::Week;
use crate::math::{Regression, dot, ratio};
use crate::series::{Pool, Series};

const WEEKS_A_YEAR: f64 = 365.25 / 7.0;
const YEAR: usize = 52;
/// Half-widths in weeks of the triangular kernels: for a sharp peak, a month, a quarter.
const WIDTHS: [f64; 3] = [1.0, 3.0, 8.0];
/// Prior standard deviation of a kernel's weight.
const WEIGHT_DEVIATION: f64 = 0.2;
/// Weights of the kernels until two years can be compared.
const PRIOR: [f64; 3] = [0.3, 0.3, 0.2];

/// Each group's factors, from a year ahead back to its first week.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Layer {
    pool: Pool,
    groups: BTreeMap<String, Vec<f32>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Seasons(Vec<Layer>);

impl Seasons {
    pub fn push(&mut self, layer: Layer) {
        self.0.push(layer);
    }

    /// Factors of `count` weeks. Week 0 is the first after the fitted history.
    pub fn of(&self, series: &Series, from: i64, count: usize) -> Vec<f64> {
        let mut factors = vec![1.0; count];
        for group in self.0.iter().filter_map(|layer| layer.groups.get(layer.pool.key(series))) {
            for (week, factor) in (from..).zip(&mut factors) {
                let at = YEAR as i64 - 1 - if week < 0 { week } else { week % YEAR as i64 };
                *factor *= group.get(at as usize).map_or(1.0, |factor| f64::from(*factor));
            }
        }
        factors
    }

    /// Fits a layer to weeks whose exposure holds the earlier layers.
    pub fn layer<S: Borrow<Series>>(pool: Pool, all: impl Iterator<Item = (S, Vec<Week>)>) -> Layer {
        let mut groups: BTreeMap<String, Group> = BTreeMap::new();
        for (series, weeks) in all.filter(|(_, weeks)| weeks.len() >= YEAR / 2) {
            groups.entry(pool.key(series.borrow()).to_owned()).or_default().add(&weeks);
        }
        if pool != Pool::All && groups.len() == 1 {
            groups.clear();
        }
        groups.retain(|_, group| group.0.len() >= YEAR);
        groups.values_mut().for_each(Group::detrend);
        let mut pooled = Regression::EMPTY;
        groups.values().for_each(|group| group.compare_years(&group.signals(), &mut pooled));
        let prior = PRIOR.map(|weight| if pool == Pool::Item { weight / 4.0 } else { weight });
        let weights = pooled.solve(prior, WEIGHT_DEVIATION);
        Layer { pool, groups: groups.into_iter().map(|(key, group)| (key, group.factors(weights))).collect() }
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Total {
    units: f64,
    expected: f64,
    /// Variance of `units` from the noise of single series.
    noise: f64,
}

/// Weekly totals of a group, latest first.
#[derive(Default)]
struct Group(Vec<Total>);

impl Group {
    /// Adds a series, each week against the mean of the year around it.
    fn add(&mut self, weeks: &[Week]) {
        self.0.resize(self.0.len().max(weeks.len()), Total::default());
        let mut sums = vec![[0.0; 3]; weeks.len() + 1];
        for (at, week) in weeks.iter().enumerate() {
            let before = &weeks[at.saturating_sub(1)];
            let step = week.units * before.exposure - before.units * week.exposure;
            let noise = ratio(step * step, before.exposure * (before.exposure + week.exposure));
            sums[at + 1] = [sums[at][0] + week.units, sums[at][1] + week.exposure, sums[at][2] + noise];
        }
        let [units, _, noise] = sums[weeks.len()];
        let (dispersion, span) = (ratio(noise, units), YEAR.min(weeks.len()));
        let weight = 1.0 / dispersion.max(1.0);
        for ((at, week), total) in weeks.iter().enumerate().rev().zip(&mut self.0) {
            let from = at.saturating_sub(YEAR / 2).min(weeks.len() - span);
            let (low, high) = (sums[from], sums[from + span]);
            let expected = week.exposure * ratio(high[0] - low[0], high[1] - low[1]);
            total.units += weight * week.units;
            total.expected += weight * expected;
            total.noise += weight * weight * dispersion * expected;
        }
    }

    /// The first and last half year have no centred mean, so growth would pass for a season there.
    fn detrend(&mut self) {
        let count = self.0.len();
        let off_centre = |at: usize| at as f64 - at.clamp(YEAR / 2, count - YEAR / 2) as f64;
        let lag = if count >= YEAR + 4 { YEAR } else { YEAR - 12 };
        let slope = |at: usize| {
            let [late, early] = [at, at + lag].map(|at| (self.0[at].units + 1.0) / (self.0[at].expected + 1.0));
            let distance = off_centre(at + lag) - off_centre(at);
            (distance >= 13.0).then(|| (early / late).ln() / distance)
        };
        let mut slopes: Vec<f64> = (0..count - lag).filter_map(slope).collect();
        slopes.sort_by(f64::total_cmp);
        let slope = slopes.get(slopes.len() / 2).map_or(0.0, |slope| slope.clamp(-0.02, 0.02));
        self.0.iter_mut().enumerate().for_each(|(at, total)| total.expected *= (slope * off_centre(at)).exp());
    }

    /// Whether the history holds the same week of another year.
    fn has_other_year(&self, back: i64) -> bool {
        back >= YEAR as i64 || back + (YEAR as i64) < self.0.len() as i64
    }

    /// For each week from a year ahead backwards, the relative excess of other years under each kernel, shrunk by its noise.
    fn signals(&self) -> Vec<[f64; 3]> {
        let sum = |value: fn(&Total) -> f64| self.0.iter().map(value).sum::<f64>();
        let noise = ratio(sum(|total| total.noise), sum(|total| total.expected));
        let excess = sum(|total| (total.units - total.expected).powi(2) - total.noise);
        let strength = ratio(excess, sum(|total| total.expected.powi(2))).max(0.01);
        let signal = |back: i64| WIDTHS.map(|width| self.excess(back, width, noise / strength));
        (-(YEAR as i64)..self.0.len() as i64).map(signal).collect()
    }

    fn excess(&self, back: i64, width: f64, shrinkage: f64) -> f64 {
        let (mut excess, mut expected) = (0.0, shrinkage);
        let count = self.0.len() as i64;
        let years = -back / YEAR as i64 - 1..=(count - back) / YEAR as i64 + 1;
        for year in years.filter(|year| *year != 0 || !self.has_other_year(back)) {
            let centre = back as f64 + year as f64 * WEEKS_A_YEAR;
            for at in ((centre - width) as i64).max(0)..((centre + width) as i64 + 1).min(count) {
                let (total, weight) = (self.0[at as usize], (1.0 - (at as f64 - centre).abs() / width).max(0.0));
                excess += weight * (total.units - total.expected);
                expected += weight * total.expected;
            }
        }
        ratio(excess, expected)
    }

    fn compare_years(&self, signals: &[[f64; 3]], regression: &mut Regression<3>) {
        for ((back, total), signal) in (0..).zip(&self.0).zip(&signals[YEAR..]) {
            if self.has_other_year(back) && total.expected > 1e-6 {
                // Variance grows with the square of a peak: unweighted, a few peaks would set the weights of all groups.
                let weight = total.expected / (1.0 + signal[1].max(0.0)).powi(2);
                regression.add(signal, total.units / total.expected - 1.0, weight);
            }
        }
    }

    fn factors(&self, pooled: [f64; 3]) -> Vec<f32> {
        let (signals, mut own) = (self.signals(), Regression::EMPTY);
        self.compare_years(&signals, &mut own);
        let weights = own.solve(pooled, WEIGHT_DEVIATION);
        let total: f64 = weights.iter().sum();
        let scale = if total > 0.0 { 1.0 / total.max(1.0) } else { 0.0 };
        signals.iter().map(|signal| (1.0 + scale * dot(signal, &weights)).max(0.05) as f32).collect()
    }
}

//! The spread around a forecast, learned from the errors of forecasts from past weeks.

use std::array::from_fn;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::demand::{Law, Score, Shape};
use crate::level::{Origin, Weights};
use crate::math::{Regression, dot, ratio, scattered};
use crate::smoother::{CLASSES, Smoother};

/// Weeks with sales after which a series' own dispersion counts as much as the usual one.
const PRIOR_SALES: f64 = 10.0;
/// Lengths in weeks of the windows that have a shape of their own.
const WINDOWS: [usize; 3] = [1, 2, 4];

/// The spread of one forecast. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Spread {
    /// Variance over mean in a week of `volume` units.
    pub dispersion: f64,
    /// 0: the dispersion is the same at any volume.
    pub volume: f64,
    pub lot: u32,
    pub errors: Errors,
    /// Correlation of the errors of an item's sites.
    pub across_sites: f64,
}

/// How the errors of a class behave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Errors {
    /// Correlation of the errors of two weeks: the share of variance that is uncertainty of the level.
    pub correlation: f64,
    /// Relative growth of variance for each week ahead.
    pub growth: f64,
    shapes: [Shape; WINDOWS.len()],
}

impl Spread {
    /// Variance in a window of `weeks` that begins `ahead` weeks from now.
    pub fn variance(&self, mean: f64, ahead: f64, weeks: f64) -> f64 {
        // Beyond Poisson, dispersion grows with volume (Taylor's law).
        let busy = if self.volume > 0.0 { ratio(mean, weeks * self.volume).sqrt().max(0.5) } else { 1.0 };
        let dispersion = self.dispersion + (self.dispersion - f64::from(self.lot)).max(0.0) * (busy - 1.0);
        mean * dispersion * (1.0 + self.errors.growth * ahead) * (1.0 + self.errors.correlation * (weeks - 1.0))
    }

    /// Correlation of a window's demand with the error of the level.
    pub fn loading(&self, weeks: f64) -> f64 {
        let correlation = self.errors.correlation;
        ratio(weeks * correlation, 1.0 + (weeks - 1.0) * correlation).sqrt()
    }

    pub fn shape(&self, weeks: f64) -> &Shape {
        &self.errors.shapes[usize::from(weeks > 1.5) + usize::from(weeks > 3.0)]
    }
}

/// The recent weeks of a series in the sample.
pub(crate) struct History<'a> {
    pub item: &'a str,
    pub lot: u32,
    pub origins: Vec<Origin>,
}

/// The spreads of all classes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Spreads {
    /// The logarithm of the usual dispersion, as a function of [`traits`].
    usual: [f64; 3],
    classes: [Errors; CLASSES],
    across_sites: f64,
}

fn traits(volume: f64, lot: u32) -> [f64; 3] {
    [1.0, volume.ln_1p(), f64::from(lot).ln()]
}

impl Spreads {
    pub fn fit(histories: &[History<'_>], weights: &Weights) -> Self {
        let mut usual = Regression::EMPTY;
        for history in histories {
            for Origin { state, .. } in history.origins.iter().filter(|origin| origin.state.age > 2.0) {
                usual.add(&traits(state.volume(), history.lot), state.dispersion().ln(), state.selling());
            }
        }
        let mut spreads = Self { usual: usual.solve([0.0; 3], 1.0), ..Self::default() };
        spreads.fit_correlations(histories, weights);
        spreads.fit_shapes(histories, weights);
        spreads
    }

    /// A series' own dispersion counts the more, the more weeks with sales it rests on.
    pub fn of(&self, state: &Smoother, level: f64, lot: u32) -> Spread {
        let volume = if state.age < 1.0 { level } else { state.volume() };
        let sales = (state.age - 1.0).clamp(0.0, 30.0) * state.selling();
        let trust = sales / (sales + PRIOR_SALES);
        let usual = dot(&self.usual, &traits(volume, lot)).max(0.0);
        let mut dispersion = (trust * state.dispersion().ln() + (1.0 - trust) * usual).exp();
        // The level of a like may be off by half.
        dispersion += (1.0 - state.age).max(0.0) * level / 4.0;
        let mut errors = self.classes[state.class()];
        errors.correlation = errors.correlation.max(1.0 / (2.0 + state.age));
        Spread { dispersion, volume, lot, errors, across_sites: self.across_sites }
    }

    fn fit_correlations(&mut self, histories: &[History<'_>], weights: &Weights) {
        let mut classes = [Moments::default(); CLASSES];
        let (mut last_site, mut sites) = (BTreeMap::new(), Regression::EMPTY);
        for history in histories {
            for (back, weeks) in history.origins.windows(4).rev().enumerate() {
                let spread = self.of(&weeks[0].state, weeks[0].state.base, history.lot);
                let error = |ahead: usize| {
                    let Trial { units, mean, variance } = Trial::of(weeks, weights, &spread, ahead, 1)?;
                    Some(((units - mean) / variance.sqrt()).clamp(-4.0, 4.0))
                };
                let [Some(first), Some(second), Some(third)] = from_fn(error) else { continue };
                let moments = &mut classes[weeks[0].class];
                moments.first += first * first;
                moments.third += third * third;
                moments.mixed += (first * second + second * third + first * third) / 3.0;
                if let Some(other) = last_site.insert((history.item, back), first) {
                    sites.add(&[other], first, 1.0);
                }
            }
        }
        self.across_sites = sites.solve([0.1], 0.1)[0].clamp(0.0, 1.0);
        for (errors, Moments { first, third, mixed }) in self.classes.iter_mut().zip(classes) {
            // The prior is worth 100 errors, with a correlation of 0.1 and a growth of 0.02.
            errors.correlation = ((mixed + 10.0) / ((first + third) / 2.0 + 100.0)).clamp(0.0, 0.9);
            errors.growth = (((third + 104.0) / (first + 100.0) - 1.0) / 2.0).clamp(0.0, 0.5);
        }
    }

    fn fit_shapes(&mut self, histories: &[History<'_>], weights: &Weights) {
        let mut scores: [[Vec<Score>; WINDOWS.len()]; CLASSES] = Default::default();
        for history in histories {
            for (at, origin) in history.origins.iter().enumerate() {
                let spread = self.of(&origin.state, origin.state.base, history.lot);
                for (scores, length) in scores[origin.class].iter_mut().zip(WINDOWS) {
                    let ahead = if length == 1 { at % 3 } else { 0 };
                    let Some(trial) = Trial::of(&history.origins[at..], weights, &spread, ahead, length) else {
                        continue;
                    };
                    let z =
                        Law::new(trial.mean, trial.variance, history.lot).score(trial.units, scattered(scores.len()));
                    scores.push(Score { z: z as f32, weight: trial.variance.sqrt() as f32 });
                }
            }
        }
        for (errors, scores) in self.classes.iter_mut().zip(scores) {
            errors.shapes = scores.map(|mut scores| Shape::fit(&mut scores));
        }
    }
}

/// Sums of products of the standardised errors one to three weeks ahead.
#[derive(Clone, Copy, Default)]
struct Moments {
    first: f64,
    third: f64,
    mixed: f64,
}

/// A past forecast, and the demand that came.
struct Trial {
    units: f64,
    mean: f64,
    variance: f64,
}

impl Trial {
    /// Forecasts from the first of `weeks`; `None` if the window was not observed.
    fn of(weeks: &[Origin], weights: &Weights, spread: &Spread, ahead: usize, length: usize) -> Option<Self> {
        let window = weeks.get(1 + ahead..1 + ahead + length)?;
        let mean: f64 =
            (ahead..).zip(window).map(|(ahead, week)| weights.level(&weeks[0], ahead) * week.exposure).sum();
        let units = window.iter().map(|week| week.units).sum();
        let is_observed = mean > 1e-6 && window.iter().all(|week| week.share > 0.5);
        is_observed.then(|| Self { units, mean, variance: spread.variance(mean, ahead as f64, length as f64) })
    }
}

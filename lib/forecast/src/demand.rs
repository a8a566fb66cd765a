//! The distribution of demand over a window: a negative binomial in lots, bent to the shape that past errors had.

use std::array::from_fn;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use crate::math::{normal_cdf, normal_quantile};

/// Equally likely outcomes that stand for a distribution. Prime, for the lattice of scenarios.
pub(crate) const OUTCOMES: usize = 509;
const KNOTS: usize = 17;
const KNOT_STEP: f64 = 0.4;
/// Counts of a greater dispersion are taken in coarser steps.
const MAX_DISPERSION: f64 = 64.0;
const MAX_COUNT: usize = 2_000;
/// Sums of outcomes must not overflow.
pub(crate) const MAX_UNITS: i64 = 1 << 44;

/// The normal score of each outcome.
pub(crate) static SCORES: LazyLock<[f64; OUTCOMES]> = LazyLock::new(|| from_fn(|at| normal_quantile(probability(at))));
static KNOT_PROBABILITIES: LazyLock<[f64; KNOTS]> = LazyLock::new(|| Shape::default().0.map(normal_cdf));

fn probability(outcome: usize) -> f64 {
    (outcome as f64 + 0.5) / OUTCOMES as f64
}

/// Quantiles of the normal scores that actual demand had under its [`Law`], at evenly spaced scores. The default changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Shape([f64; KNOTS]);

impl Default for Shape {
    fn default() -> Self {
        Self(from_fn(|at| (at as f64 - (KNOTS / 2) as f64) * KNOT_STEP))
    }
}

/// The normal score of an actual demand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Score {
    pub z: f32,
    pub weight: f32,
}

impl Shape {
    /// Few scores leave the shape near the default.
    pub fn fit(scores: &mut [Score]) -> Self {
        scores.sort_unstable_by(|left, right| left.z.total_cmp(&right.z));
        let mut total = 0.0;
        let add = |score: &Score| {
            total += f64::from(score.weight);
            total
        };
        let sums: Vec<f64> = scores.iter().map(add).collect();
        let trust = scores.len() as f64 / (scores.len() as f64 + 200.0);
        Self(Self::default().0.map(|z| {
            let seen = scores.get(sums.partition_point(|sum| *sum < total * normal_cdf(z)));
            seen.map_or(z, |seen| z + trust * (f64::from(seen.z) - z))
        }))
    }
}

/// Maps ascending `points` by the line through the knots.
fn interpolate(from: [f64; KNOTS], to: [f64; KNOTS], points: impl Iterator<Item = f64>) -> impl Iterator<Item = f64> {
    let slopes: [f64; KNOTS - 1] = from_fn(|at| (to[at + 1] - to[at]) / (from[at + 1] - from[at]));
    let mut at = 0;
    points.map(move |point| {
        while at < KNOTS - 2 && point > from[at + 1] {
            at += 1;
        }
        to[at] + slopes[at] * (point - from[at])
    })
}

/// A distribution of counts of `step` units.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Law {
    step: f64,
    mean: f64,
    dispersion: f64,
}

impl Law {
    /// `mean` and `variance` are positive.
    pub fn new(mean: f64, variance: f64, lot: u32) -> Self {
        let in_steps = |step: f64| Self { step, mean: mean / step, dispersion: variance / mean / step };
        let law = in_steps(f64::from(lot));
        if law.is_large() { law } else { in_steps(law.step * (law.dispersion / MAX_DISPERSION).ceil()) }
    }

    /// Whether the cube root is as good as normal (Wilson and Hilferty).
    fn is_large(&self) -> bool {
        self.mean > 50.0 && self.mean > 2.0 * self.dispersion
    }

    /// Standard deviation of the cube root of count over mean.
    fn root_deviation(&self) -> f64 {
        (self.dispersion / self.mean).sqrt() / 3.0
    }

    /// The probability of at most 0, 1, 2, …: binomial below Poisson's dispersion, negative binomial above (Panjer's recursion).
    fn cumulative(&self) -> impl Iterator<Item = f64> {
        let dispersion = if self.dispersion < 0.99 {
            (1.0 - self.mean / (self.mean / (1.0 - self.dispersion)).ceil()).max(1e-4)
        } else {
            self.dispersion.max(1.0001)
        };
        let (size, odds) = (self.mean / (dispersion - 1.0), 1.0 - 1.0 / dispersion);
        let (mut mass, mut sum) = (dispersion.powf(-size), 0.0);
        (0..MAX_COUNT).map(move |count| {
            sum = if mass < 1e-12 && sum > 0.5 { 1.0 } else { sum + mass };
            mass *= odds * (size + count as f64) / (count as f64 + 1.0);
            sum
        })
    }

    /// The normal score of an actual demand. `within` places it between 0 and 1 in its count's probability.
    pub fn score(&self, units: f64, within: f64) -> f64 {
        let count = (units / self.step).round();
        if self.is_large() {
            let deviation = self.root_deviation();
            return (((count + within - 0.5).max(0.0) / self.mean).cbrt() - 1.0) / deviation + deviation;
        }
        let mut sums = std::iter::once(0.0).chain(self.cumulative()).skip(count as usize);
        let (below, up_to) = (sums.next().unwrap_or(1.0), sums.next().unwrap_or(1.0));
        normal_quantile(below + within * (up_to - below))
    }

    pub fn demand(&self, shape: &Shape) -> Demand {
        let step = self.step as i64;
        let units = |count: i64| count.saturating_mul(step).clamp(0, MAX_UNITS);
        if self.is_large() {
            let deviation = self.root_deviation();
            let scores = interpolate(Shape::default().0, shape.0, SCORES.iter().copied());
            return Demand(
                scores.map(|z| units((self.mean * (1.0 + deviation * (z - deviation)).powi(3) + 0.5) as i64)).collect(),
            );
        }
        let (mut sums, mut sum, mut count) = (self.cumulative(), -1.0, -1);
        let quantile = |p: f64| {
            while sum < p {
                (sum, count) = (sums.next().unwrap_or(f64::MAX), count + 1);
            }
            units(count)
        };
        Demand(
            interpolate(*KNOT_PROBABILITIES, shape.0.map(normal_cdf), (0..OUTCOMES).map(probability))
                .map(quantile)
                .collect(),
        )
    }
}

/// A distribution of whole units. It resolves probabilities to 0.002.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Demand(pub(crate) Vec<i64>);

/// The place of the `p` quantile among ascending outcomes.
pub(crate) fn rank(p: f64) -> usize {
    ((p * OUTCOMES as f64) as usize).min(OUTCOMES - 1)
}

/// The mean of a value for each outcome.
pub(crate) fn expected(values: impl Iterator<Item = i64>) -> f64 {
    values.sum::<i64>() as f64 / OUTCOMES as f64
}

impl Demand {
    /// The least quantity that suffices with probability `p`.
    #[must_use]
    pub fn quantile(&self, p: f64) -> i64 {
        self.0[rank(p)]
    }

    /// Expected demand beyond `units`.
    #[must_use]
    pub fn shortage(&self, units: i64) -> f64 {
        expected(self.0.iter().map(|demand| (demand - units.max(-MAX_UNITS)).max(0)))
    }
}

//! The normal distribution and ridge regression.

/// `above / below`, or 0 if `below` is about 0.
pub(crate) fn ratio(above: f64, below: f64) -> f64 {
    if below > 1e-12 { above / below } else { 0.0 }
}

/// A sequence that covers 0 to 1 evenly and has no period: multiples of the golden ratio.
pub(crate) fn scattered(index: usize) -> f64 {
    (0.5 + index as f64 * 0.618_033_988_749_895).fract()
}

pub(crate) fn normal_density(z: f64) -> f64 {
    (-z * z / 2.0).exp() / std::f64::consts::TAU.sqrt()
}

/// Accurate to 1e-7.
pub(crate) fn normal_cdf(z: f64) -> f64 {
    let t = 1.0 / (1.0 + 0.231_641_9 * z.abs());
    let terms = [1.330_274_429, -1.821_255_978, 1.781_477_937, -0.356_563_782, 0.319_381_530];
    let tail = normal_density(z) * terms.iter().fold(0.0, |sum, term| (sum + term) * t);
    if z < 0.0 { tail } else { 1.0 - tail }
}

/// Accurate to 5e-4.
pub(crate) fn normal_quantile(p: f64) -> f64 {
    let t = (-2.0 * p.min(1.0 - p).max(1e-9).ln()).sqrt();
    let z =
        t - (2.515_517 + t * (0.802_853 + t * 0.010_328)) / (1.0 + t * (1.432_788 + t * (0.189_269 + t * 0.001_308)));
    z.copysign(p - 0.5)
}

pub(crate) fn dot(left: &[f64], right: &[f64]) -> f64 {
    left.iter().zip(right).map(|(left, right)| left * right).sum()
}

/// Normal equations of weighted least squares.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Regression<const N: usize> {
    xx: [[f64; N]; N],
    xy: [f64; N],
    yy: f64,
    count: f64,
}

impl<const N: usize> Regression<N> {
    pub const EMPTY: Self = Self { xx: [[0.0; N]; N], xy: [0.0; N], yy: 0.0, count: 0.0 };

    pub fn add(&mut self, x: &[f64; N], y: f64, weight: f64) {
        for ((row, xy), left) in self.xx.iter_mut().zip(&mut self.xy).zip(x) {
            row.iter_mut().zip(x).for_each(|(cell, right)| *cell += weight * left * right);
            *xy += weight * left * y;
        }
        self.yy += weight * y * y;
        self.count += 1.0;
    }

    /// The coefficients, given that each lies about `deviation` from its `prior`.
    pub fn solve(&self, prior: [f64; N], deviation: f64) -> [f64; N] {
        let penalty = ratio(self.yy, self.count) / (deviation * deviation) + 1e-6;
        let (mut left, mut right) = (self.xx, self.xy);
        for (at, prior) in prior.iter().enumerate() {
            left[at][at] += penalty;
            right[at] += penalty * prior;
        }
        // The matrix is positive definite, so elimination needs no pivoting.
        for at in 0..N {
            let (pivot, value) = (left[at], right[at]);
            for other in (0..N).filter(|other| *other != at) {
                let factor = ratio(left[other][at], pivot[at]);
                left[other].iter_mut().zip(pivot).for_each(|(cell, pivot)| *cell -= factor * pivot);
                right[other] -= factor * value;
            }
        }
        std::array::from_fn(|at| ratio(right[at], left[at][at]))
    }
}

//! Exponential smoothing of one series at several speeds at once, net of its factors.

use crate::factors::{SoldOut, Week};
use crate::math::{dot, normal_cdf, normal_density, ratio};

pub(crate) const SPEEDS: usize = 5;
/// Weight that the past keeps each week. The memories are about 1, 3, 8, 20 and 50 weeks.
const DECAYS: [f64; SPEEDS] = [0.1, 0.67, 0.875, 0.95, 0.98];
/// The mix of speeds that learning starts from.
const PRIOR: [f64; SPEEDS] = [0.0, 0.2, 0.3, 0.3, 0.2];
/// Number of classes that [`Smoother::class`] tells apart.
pub(crate) const CLASSES: usize = 7;
/// The first class of series that are neither young nor have stopped selling.
pub(crate) const SETTLED: usize = 2;
/// A series is young for this many observed weeks.
pub(crate) const YOUNG_WEEKS: f64 = 6.0;

/// A ratio of two fading sums.
#[derive(Clone, Copy, Debug, Default)]
struct Fading {
    above: f64,
    below: f64,
}

impl Fading {
    fn add(&mut self, above: f64, below: f64, decay: f64) {
        *self = Self { above: self.above * decay + above, below: self.below * decay + below };
    }

    fn value(self) -> f64 {
        ratio(self.above, self.below)
    }
}

/// The state of a series after some week. Levels are units in an ordinary week.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Smoother {
    sums: [Fading; SPEEDS],
    pub levels: [f64; SPEEDS],
    /// The prior mix of `levels`.
    pub base: f64,
    /// Units beyond two standard deviations.
    outliers: Fading,
    /// Squared errors over units, with a short and a long memory.
    errors: [Fading; 2],
    /// Weekly units with their factors.
    volume: Fading,
    /// Share of weeks with a sale.
    selling: Fading,
    /// Weeks observed.
    pub age: f64,
    /// Weeks with a sale that were to be expected since the last one.
    silence: f64,
}

impl Smoother {
    /// Takes in a week. Time stands still while there is no stock.
    pub fn update(&mut self, week: &Week) {
        let (units, exposure) = self.demand(week);
        let share = week.share + week.sold_out.share;
        if share == 0.0 {
            return;
        }
        // A week out of season says little, so it displaces little.
        let decay = |speed: usize| 1.0 - (1.0 - DECAYS[speed]) * share.min(2.0 * exposure);
        if self.age > 0.0 {
            let expected = self.base * exposure;
            let limit = expected + 2.0 * (self.dispersion() * expected).sqrt();
            self.outliers.add((units - limit).max(0.0), exposure, decay(3));
            for (errors, speed) in self.errors.iter_mut().zip([2, 4]) {
                errors.add((units - expected).powi(2), (units + expected) / 2.0, decay(speed));
            }
        }
        self.sums.iter_mut().enumerate().for_each(|(speed, sum)| sum.add(units, exposure, decay(speed)));
        self.levels = self.sums.map(Fading::value);
        self.base = dot(&self.levels, &PRIOR);
        self.volume.add(units, share, decay(3));
        self.silence = if units > 0.0 { 0.0 } else { self.silence + exposure.min(1.0) * self.selling() };
        self.selling.add(if units > 0.0 { share } else { 0.0 }, share, decay(3));
        self.age += share;
    }

    /// A week's demand and exposure, with an estimate for the periods that sold out. Leaving those out would drop the best days, and
    /// each stockout would lower the next order.
    pub fn demand(&self, week: &Week) -> (f64, f64) {
        let SoldOut { units, exposure, periods, .. } = week.sold_out;
        if periods == 0.0 {
            return (week.units, week.exposure);
        }
        let (sold, mean) = (units / periods, self.base * exposure / periods);
        let deviation = (self.errors[1].value() * mean).sqrt();
        let z = ratio(sold - 0.5 - mean, deviation).min(3.0);
        // The mean of a normal distribution above `sold`.
        let demand = sold.max(mean + deviation * normal_density(z) / normal_cdf(-z));
        (week.units + periods * demand, week.exposure + exposure)
    }

    /// Variance over mean of a week's demand; at least that of Poisson.
    pub fn dispersion(&self) -> f64 {
        ((self.errors[0].value() + self.errors[1].value()) / 2.0).max(1.0)
    }

    pub fn outliers(&self) -> f64 {
        self.outliers.value()
    }

    pub fn volume(&self) -> f64 {
        self.volume.value()
    }

    pub fn selling(&self) -> f64 {
        self.selling.value()
    }

    /// Series of a class share their parameters: young ones, those that have stopped selling, and five grades of noise.
    pub fn class(&self) -> usize {
        if self.age < YOUNG_WEEKS {
            return 0;
        }
        if self.silence > 2.5 {
            return 1;
        }
        let (dispersion, volume) = (self.dispersion(), self.volume());
        SETTLED + [0.15, 0.45, 1.35, 4.0].iter().filter(|squared_cv| dispersion > *squared_cv * volume).count()
    }
}

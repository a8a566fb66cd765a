//! Turns a forecast into a cost table, from the probability that the `n`-th unit is demanded and its value in that case.
//!
//! Demand over lead time and review period is Poisson if its variance is at most its mean, and negative binomial otherwise. Probabilities are built
//! outwards from the mode, by the ratio of neighbouring counts. They use only integers, without exponentials or floating point, so they are the same
//! on every machine.
//!
//! Must not know: how forecasts are made.

use stockmesh_types::reject::{Reason, Reject};

use crate::curve::{Curve, MAX_MICRO, Step};

/// The largest mean demand over lead time and review, in thousandths of a unit: 100,000 units.
pub const MAX_MEAN_MILLI: i64 = 100_000_000;
/// The largest variance, as a multiple of the mean: tails grow with it.
pub const MAX_VARIANCE_TO_MEAN: i64 = 1_000;

/// Weight of the most likely count; other weights are fractions of it. A count with a weight below 1 is treated as impossible.
const MODE: u128 = 1 << 60;
const PPM: i64 = 1_000_000;

/// Demand at one node over lead time and review.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demand {
    /// Expected units, in thousandths.
    pub mean_milli: i64,
    /// Variance, in thousandths of a unit squared.
    pub variance_milli: i64,
}

/// Overage and underage costs: of a unit left unsold, and of a unit of unmet demand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnitWorth {
    /// Cost of holding one unit over the period, in micro.
    pub hold_micro: i64,
    /// Cost of one lost sale, in micro.
    pub lost_micro: i64,
}

impl Demand {
    fn check(self) -> Result<(), Reject> {
        let fields = [
            ("mean_milli", self.mean_milli, MAX_MEAN_MILLI),
            ("variance_milli", self.variance_milli, self.mean_milli.saturating_mul(MAX_VARIANCE_TO_MEAN)),
        ];
        for (field, value, most) in fields {
            if !(0..=most).contains(&value) {
                let message = format!("{value} is not from 0 to {most}");
                return Err(Reject::new(Reason::InvalidCostTable, message).field(field));
            }
        }
        Ok(())
    }

    /// Weight of `count + 1` as a fraction of the weight of `count`: (numerator, denominator).
    fn ratio(self, count: i64) -> (u128, u128) {
        // Both are checked not to be negative.
        let (mean, variance) = (self.mean_milli.unsigned_abs(), self.variance_milli.unsigned_abs());
        let count = u128::from(count.unsigned_abs());
        let (mean, variance) = (u128::from(mean), u128::from(variance));
        if variance <= mean {
            (mean, 1_000 * (count + 1))
        } else {
            // r = mean^2 / (variance - mean); share = 1 - mean / variance; ratio = (count + r) share / (count + 1).
            let over = variance - mean;
            (count * 1_000 * over + mean * mean, 1_000 * variance * (count + 1))
        }
    }

    /// Probability that demand exceeds `n`, for `n` from 0 until the probability falls below one in a million.
    fn exceeding_ppm(self) -> Vec<i64> {
        if self.mean_milli == 0 {
            return Vec::new();
        }
        let rising = |count: i64| {
            let (up, down) = self.ratio(count);
            up > down
        };
        // The ratio falls as counts rise: the mode is the first count after which weights fall.
        let (mut low, mut high) = (0, self.mean_milli / 1_000 + 1);
        while low < high {
            let middle = low + (high - low) / 2;
            if rising(middle) { low = middle + 1 } else { high = middle }
        }
        let mode = low;
        let mut below = Vec::new();
        let mut weight = MODE;
        for count in (0..mode).rev() {
            let (up, down) = self.ratio(count);
            weight = weight * down / up;
            if weight == 0 {
                break;
            }
            below.push(weight);
        }
        let certain = usize::try_from(mode).unwrap_or(usize::MAX) - below.len();
        let mut weights: Vec<u128> = below.into_iter().rev().collect();
        weight = MODE;
        let mut count = mode;
        while weight > 0 {
            weights.push(weight);
            let (up, down) = self.ratio(count);
            weight = weight * up / down;
            count += 1;
        }
        let total: u128 = weights.iter().sum();
        let mut left = total;
        let mut exceeding = vec![PPM; certain];
        for weight in weights {
            left -= weight;
            let ppm = left * PPM.unsigned_abs() as u128 / total;
            if ppm == 0 {
                break;
            }
            exceeding.push(i64::try_from(ppm).unwrap_or(PPM));
        }
        exceeding
    }

    /// Builds the cost table. The `n`-th unit incurs holding cost if demand is below `n`, and saves a sale otherwise.
    ///
    /// # Errors
    /// [`Reason::InvalidCostTable`] for figures beyond the limits of this module.
    pub fn curve(self, worth: UnitWorth) -> Result<Curve, Reject> {
        self.check()?;
        for (field, value) in [("hold_micro", worth.hold_micro), ("lost_micro", worth.lost_micro)] {
            if !(0..=MAX_MICRO).contains(&value) {
                let message = format!("{value} is not from 0 to {MAX_MICRO}");
                return Err(Reject::new(Reason::InvalidCostTable, message).field(field));
            }
        }
        let mut exceeding = self.exceeding_ppm();
        coarsen(&mut exceeding);
        let mut steps: Vec<Step> = Vec::new();
        for wanted_ppm in exceeding {
            let hold = i128::from(worth.hold_micro) * i128::from(PPM - wanted_ppm);
            let lost = i128::from(worth.lost_micro) * i128::from(wanted_ppm);
            let each_micro = i64::try_from((hold - lost).div_euclid(i128::from(PPM))).unwrap_or(MAX_MICRO);
            match steps.last_mut() {
                Some(last) if last.each_micro == each_micro && last.wanted_ppm == wanted_ppm => last.units += 1,
                _ => steps.push(Step { units: 1, each_micro, wanted_ppm }),
            }
        }
        Ok(Curve { steps, beyond_micro: worth.hold_micro })
    }
}

/// Shortens a long table by giving close neighbours the same probability. At most 1,000 distinct probabilities remain.
fn coarsen(exceeding: &mut [i64]) {
    if exceeding.len() > 1_000 {
        for ppm in exceeding {
            *ppm = (*ppm / 1_000 * 1_000).max(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exceeding(mean_milli: i64, variance_milli: i64) -> Vec<i64> {
        Demand { mean_milli, variance_milli }.exceeding_ppm()
    }

    #[test]
    fn poisson_agrees_with_its_table() {
        // P(X > n) for a mean of 2: 0.864665, 0.593994, 0.323324, 0.142877, 0.052653, 0.016564 (any table of the distribution).
        assert_eq!(exceeding(2_000, 0)[..6], [864_664, 593_994, 323_323, 142_876, 52_653, 16_563]);
        assert_eq!(exceeding(0, 0), []);
    }

    #[test]
    fn geometric_is_the_negative_binomial_of_one() {
        // Mean 1, variance 2: r = 1, P(X > n) = 1/2^(n+1).
        // Rounded down, and the far tail is cut.
        assert_eq!(exceeding(1_000, 2_000)[..4], [499_999, 249_999, 124_999, 62_499]);
    }

    #[test]
    fn a_large_mean_has_a_certain_part_and_ends() {
        let table = exceeding(10_000_000, 10_000_000);
        assert_eq!(table[0], PPM);
        assert!(table.windows(2).all(|pair| pair[0] >= pair[1]));
        // 10,000 expected, standard deviation 100: half exceed the mean, nearly none 5 deviations more.
        assert!((480_000..510_000).contains(&table[10_000]), "{}", table[10_000]);
        assert!((10_400..10_600).contains(&table.len()), "{}", table.len());
        let sum: i64 = table.iter().sum();
        assert!((9_999_000_000..10_001_000_000).contains(&sum), "the sum of P(X > n) is the mean: {sum}");
    }

    #[test]
    fn a_table_is_convex_and_ideal_at_the_critical_ratio() {
        let worth = UnitWorth { hold_micro: 180_000, lost_micro: 700_000 };
        // Newsvendor: mean 50, deviation 8, h 0.18, p 0.70 gives 56.6 with a normal demand; counts with that variance come close.
        let curve = Demand { mean_milli: 50_000, variance_milli: 64_000 }.curve(worth).expect("a curve");
        curve.check().expect("convex");
        assert!((56..=57).contains(&curve.ideal_units()), "{}", curve.ideal_units());
        for mean_milli in [1, 700, 30_000, 5_000_000, MAX_MEAN_MILLI] {
            for variance_milli in [0, mean_milli * 3, mean_milli * MAX_VARIANCE_TO_MEAN] {
                let curve = Demand { mean_milli, variance_milli }.curve(worth).expect("a curve");
                curve.check().unwrap_or_else(|reject| panic!("{mean_milli} {variance_milli}: {reject}"));
            }
        }
    }

    #[test]
    fn figures_beyond_the_limits_are_refused() {
        let worth = UnitWorth { hold_micro: 1, lost_micro: 1 };
        let refused = |demand: Demand, worth| demand.curve(worth).expect_err("refused").field;
        assert_eq!(refused(Demand { mean_milli: -1, variance_milli: 0 }, worth), "mean_milli");
        assert_eq!(
            refused(Demand { mean_milli: 1, variance_milli: MAX_VARIANCE_TO_MEAN + 1 }, worth),
            "variance_milli"
        );
        let worth = UnitWorth { hold_micro: 1, lost_micro: -1 };
        assert_eq!(refused(Demand { mean_milli: 1, variance_milli: 0 }, worth), "lost_micro");
    }
}

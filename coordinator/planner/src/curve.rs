//! The cost of having `n` units at a node: a convex table.
//!
//! The first unit on a shelf prevents the most lost sales, the next a little less, and at some point a further unit stays unsold.
//! Must not know: the source of the figures (`demand` makes them from a forecast; a planner's file may state them).

use serde::{Deserialize, Serialize};
use stockmesh_types::reject::{Reason, Reject};

/// Maximum steps in one table.
pub const MAX_STEPS: usize = 4_096;
/// Maximum units in one table or one stock.
pub const MAX_UNITS: i64 = 1_000_000_000;
/// Maximum cost or value of one unit, in micro.
pub const MAX_MICRO: i64 = 1_000_000_000_000;

/// A run of units of equal value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// How many units.
    pub units: i64,
    /// Cost of each unit, in micro. Negative when the lost sales that the unit is expected to prevent outweigh its holding cost.
    pub each_micro: i64,
    /// Probability that each unit is demanded before the next delivery, in parts per million. Used only to explain proposals.
    #[serde(default)]
    pub wanted_ppm: i64,
}

/// A convex table of the cost of units at a node, from the first unit on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Curve {
    /// Steps from the first unit on; `each_micro` never falls.
    pub steps: Vec<Step>,
    /// Cost of each unit after the last step, in micro. Never negative, or a node would want unlimited units.
    pub beyond_micro: i64,
}

impl Curve {
    /// Refuses a table that is not convex, wants unlimited units, or exceeds the limits of this module.
    ///
    /// # Errors
    /// [`Reason::InvalidCostTable`], with the field.
    pub fn check(&self) -> Result<(), Reject> {
        let refuse = |field: String, message: String| Err(Reject::new(Reason::InvalidCostTable, message).field(field));
        if self.steps.len() > MAX_STEPS {
            return refuse("steps".to_owned(), format!("{} steps are more than {MAX_STEPS}", self.steps.len()));
        }
        let mut last = -MAX_MICRO;
        let mut units = 0;
        for (index, step) in self.steps.iter().enumerate() {
            if step.units < 1 || step.units > MAX_UNITS - units {
                return refuse(format!("steps[{index}].units"), format!("{} is not from 1 to {MAX_UNITS}", step.units));
            }
            units += step.units;
            if step.each_micro < last || step.each_micro > MAX_MICRO {
                return refuse(
                    format!("steps[{index}].each_micro"),
                    format!("{} is not from {last} (the step before) to {MAX_MICRO}", step.each_micro),
                );
            }
            last = step.each_micro;
            if !(0..=1_000_000).contains(&step.wanted_ppm) {
                let message = format!("{} is not from 0 to 1000000", step.wanted_ppm);
                return refuse(format!("steps[{index}].wanted_ppm"), message);
            }
        }
        if self.beyond_micro < last.max(0) || self.beyond_micro > MAX_MICRO {
            let message = format!("{} is not from {} to {MAX_MICRO}", self.beyond_micro, last.max(0));
            return refuse("beyond_micro".to_owned(), message);
        }
        Ok(())
    }

    /// Cost of `units` altogether, in micro.
    #[must_use]
    pub fn cost_micro(&self, units: i64) -> i128 {
        let mut left = units;
        let mut cost = 0;
        for step in &self.steps {
            let taken = left.min(step.units);
            cost += i128::from(taken) * i128::from(step.each_micro);
            left -= taken;
            if left == 0 {
                return cost;
            }
        }
        cost + i128::from(left) * i128::from(self.beyond_micro)
    }

    /// Expected demand for the first `units`, in millionths of a unit.
    #[must_use]
    pub fn wanted_millionths(&self, units: i64) -> i128 {
        let mut left = units;
        let mut wanted = 0;
        for step in &self.steps {
            let taken = left.min(step.units);
            wanted += i128::from(taken) * i128::from(step.wanted_ppm);
            left -= taken;
        }
        wanted
    }

    /// Stock that the node would hold if moving were free: every unit that is worth more than it costs.
    #[must_use]
    pub fn ideal_units(&self) -> i64 {
        self.steps.iter().take_while(|step| step.each_micro < 0).map(|step| step.units).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn curve(steps: &[(i64, i64)], beyond_micro: i64) -> Curve {
        let step = |(units, each_micro): &(i64, i64)| Step { units: *units, each_micro: *each_micro, wanted_ppm: 0 };
        Curve { steps: steps.iter().map(step).collect(), beyond_micro }
    }

    #[test]
    fn a_table_is_read_unit_by_unit() {
        let table = curve(&[(2, -50), (3, -10), (1, 4)], 7);
        let costs: Vec<i128> = (0..9).map(|units| table.cost_micro(units)).collect();
        assert_eq!(costs, [0, -50, -100, -110, -120, -130, -126, -119, -112]);
        assert_eq!(table.ideal_units(), 5);
        assert_eq!(curve(&[], 0).ideal_units(), 0);
    }

    #[test]
    fn what_is_no_convex_table_is_refused_with_its_field() {
        let cases = [
            (curve(&[(2, -5), (1, -6)], 0), "steps[1].each_micro"),
            (curve(&[(0, -5)], 0), "steps[0].units"),
            (curve(&[(MAX_UNITS, -5), (1, -4)], 0), "steps[1].units"),
            (curve(&[(1, -5)], -1), "beyond_micro"),
            (curve(&[(1, 5)], 4), "beyond_micro"),
            (curve(&[(1, -MAX_MICRO - 1)], 0), "steps[0].each_micro"),
        ];
        for (table, field) in cases {
            let reject = table.check().expect_err("it is refused");
            assert_eq!((reject.reason, reject.field.as_str()), (Reason::InvalidCostTable, field), "{table:?}");
        }
        assert_eq!(curve(&[(2, -5), (2, -5), (1, 3)], 3).check(), Ok(()));
    }
}

//! Rules that a node's owner sets for its people and devices.
//!
//! Must not know: the configuration file.

use stockmesh_types::{Currency, Quantity};

/// Rules of a node, from its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// Milliseconds after acceptance within which work may be rejected for the site's own reasons (no capacity, closed); `None`: no deadline.
    pub reject_within_ms: Option<i64>,
    /// Daily limit for refunds paid without asking: currency and minor units. `None`: such refunds are not allowed.
    pub refund_offline: Option<(Currency, i64)>,
    /// Milliseconds that goods wait for a customer where a pickup states no time.
    pub pickup_wait_ms: i64,
    /// Largest difference between ordered and actual weight of a weighed item, parts per million.
    pub weight_tolerance_ppm: u32,
    /// Milliseconds by which a device's clock may be ahead of the node's. After a recovery the node opens this long after its epoch began, so that no
    /// request from before the loss can pass for new.
    pub devices_ahead_ms: i64,
    /// Lost, found or worthless units that one person may correct on a business date without a manager.
    pub correction_units: Quantity,
    /// Units per receipt that a person may book in without a manager or an expected receipt.
    pub unannounced_units: Quantity,
    /// Drawer difference that needs no second person, in minor units of any currency.
    pub cash_difference_minor: i64,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            reject_within_ms: Some(24 * 60 * 60 * 1_000),
            refund_offline: None,
            pickup_wait_ms: 7 * 24 * 60 * 60 * 1_000,
            weight_tolerance_ppm: 50_000,
            devices_ahead_ms: 5 * 60 * 1_000,
            correction_units: 5,
            unannounced_units: 10_000,
            cash_difference_minor: 500,
        }
    }
}

impl Rules {
    /// Tolerance for an `ordered` weight, in grams, rounded down.
    #[must_use]
    pub fn weight_tolerance(&self, ordered: Quantity) -> Quantity {
        let product = i128::from(ordered) * i128::from(self.weight_tolerance_ppm) / 1_000_000;
        // A millionth of a quantity times at most 2^32 still fits, but for quantities that no cell holds.
        Quantity::try_from(product).unwrap_or(Quantity::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tolerances_are_rounded_down() {
        let rules = Rules::default();
        for (ordered, grams) in [(1_000, 50), (19, 0), (20, 1), (1_000_000_000, 50_000_000), (0, 0)] {
            assert_eq!(rules.weight_tolerance(ordered), grams, "{ordered}");
        }
    }
}

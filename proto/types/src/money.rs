//! Money as integer minor units of a currency. Amounts are never floats, and never change currency silently.
//!
//! The system that prices an order computes its tax; the coordinator checks it to the minor unit (`TAX_MISMATCH`). Partial shipments,
//! cancellations and returns get their [`share`] of each amount of the order line.

use std::fmt;

use rust_decimal::{Decimal, RoundingStrategy};
use serde::{Deserialize, Serialize};

use crate::currency::Currency;
use crate::reject::{Reason, Reject};

/// An amount in one currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Money {
    /// Currency.
    pub currency: Currency,
    /// Minor units.
    pub minor: i64,
}

impl Money {
    /// The amount in major units, with its currency's decimal places. A smaller fraction is shown too, if one was stored.
    #[must_use]
    pub fn major(&self) -> Decimal {
        let mut amount = Decimal::new(self.minor, self.currency.exponent());
        if self.minor % self.currency.step_minor() == 0 {
            amount.rescale(self.currency.digits());
        }
        amount
    }
}

impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.major(), self.currency)
    }
}

/// The part of `total` that belongs to units `from..to` of `whole` units, when the total is spread over them in order: `round(total * to / whole) -
/// round(total * from / whole)`, half to even. Parts of any size always add up to the total: no minor unit is lost or created.
///
/// # Panics
/// When `whole` is not positive or `from..to` is not within `0..=whole`: a caller's error, checked where quantities enter.
#[must_use]
pub fn share(total: i64, from: i64, to: i64, whole: i64) -> i64 {
    assert!(whole > 0 && 0 <= from && from <= to && to <= whole, "share {from}..{to} of {whole}");
    let upto = |units: i64| round_half_even(i128::from(total) * i128::from(units), i128::from(whole));
    upto(to) - upto(from)
}

/// `numerator / denominator`, rounded half to even; the quotient of two 64-bit products always fits here.
fn round_half_even(numerator: i128, denominator: i128) -> i64 {
    let floor = numerator.div_euclid(denominator);
    let twice_rest = 2 * numerator.rem_euclid(denominator);
    let up = twice_rest > denominator || (twice_rest == denominator && floor % 2 != 0);
    // |numerator / denominator| <= |total|, which was an i64.
    i64::try_from(floor + i128::from(up)).unwrap_or(i64::MAX)
}

/// Tax on an amount at a rate in parts per million, rounded half to even to the minor unit.
///
/// # Errors
/// [`Reason::AmountTooLarge`] when it does not fit.
pub fn tax_of(taxable_minor: i64, rate_ppm: u32) -> Result<i64, Reject> {
    let exact = Decimal::from(taxable_minor) * Decimal::from(rate_ppm) / Decimal::from(1_000_000);
    let rounded = exact.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven);
    i64::try_from(rounded).map_err(|_| Reject::new(Reason::AmountTooLarge, format!("tax {exact} is too large")))
}

/// A rate in percent, without trailing zeros: `20`, `8.875`.
#[must_use]
pub fn rate_percent(rate_ppm: u32) -> Decimal {
    Decimal::new(rate_ppm.into(), 4).normalize()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn minor_units_follow_iso_4217() {
        for (code, minor, shown) in [
            ("GBP", 1234, "12.34 GBP"),
            ("JPY", 1234, "1234 JPY"),
            ("KWD", -1234, "-1.234 KWD"),
            ("XOF", 123_400, "1234 XOF"),
            ("XOF", 123_450, "1234.50 XOF"),
        ] {
            let currency = Currency::new(code).unwrap();
            assert_eq!(Money { currency, minor }.to_string(), shown);
        }
    }

    #[test]
    fn a_rate_keeps_its_significant_digits_only() {
        let shown = [0, 1, 88_750, 200_000, 1_000_000].map(|ppm| rate_percent(ppm).to_string());
        assert_eq!(shown, ["0", "0.0001", "8.875", "20", "100"]);
    }

    #[test]
    fn tax_is_rounded_half_even() {
        // 17.5 % of 0.20 = 3.5 pence -> 4; of 0.60 = 10.5 -> 10; 20 % of 0.99 = 19.8 -> 20.
        for (taxable, ppm, tax) in [(20, 175_000, 4), (60, 175_000, 10), (99, 200_000, 20), (-20, 175_000, -4)] {
            assert_eq!(tax_of(taxable, ppm).unwrap(), tax, "{taxable} at {ppm}");
        }
    }

    proptest! {
        #[test]
        fn parts_add_up_to_the_whole(total in -1_000_000_000_000i64..1_000_000_000_000, whole in 1i64..10_000, cuts in proptest::collection::vec(0i64..10_000, 0..6)) {
            let mut at: Vec<i64> = cuts.into_iter().map(|c| c % (whole + 1)).chain([0, whole]).collect();
            at.sort_unstable();
            let sum: i64 = at.windows(2).map(|w| share(total, w[0], w[1], whole)).sum();
            prop_assert_eq!(sum, total);
        }
    }
}

//! Converts the files' amounts from exact decimals to minor units. Money is never a float.

use rust_decimal::{Decimal, RoundingStrategy};

/// Hundredths of an amount, rounded half to even; `None` above the maximum value of a line.
#[must_use]
pub fn hundredths(amount: Decimal) -> Option<i64> {
    let exact = amount.checked_mul(Decimal::ONE_HUNDRED)?;
    let minor: i64 = exact.round_dp_with_strategy(0, RoundingStrategy::MidpointNearestEven).try_into().ok()?;
    (minor.abs() <= stockmesh_proto::convert::MAX_AMOUNT_MINOR).then_some(minor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_exact() {
        for (text, want) in
            [("2.55", Some(255)), ("0.29", Some(29)), ("0.125", Some(12)), ("0.135", Some(14)), ("-3", Some(-300))]
        {
            assert_eq!(hundredths(text.parse().unwrap()), want, "{text:?}");
        }
        assert_eq!(hundredths(Decimal::from(10_i64.pow(18))), None);
    }
}

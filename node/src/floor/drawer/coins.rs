//! Notes and coins by currency, as people find them in a drawer. Update a row here when a country changes its denominations.
//!
//! Must not know: drawers.

use stockmesh_types::Currency;

/// Values in circulation, in minor units, the highest first.
const PIECES: &[(&str, &[i64])] = &[
    ("AUD", &[10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10, 5]),
    ("CAD", &[10_000, 5_000, 2_000, 1_000, 500, 200, 100, 25, 10, 5]),
    ("CHF", &[100_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10, 5]),
    ("CZK", &[500_000, 200_000, 100_000, 50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100]),
    ("DKK", &[50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50]),
    ("EUR", &[50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10, 5, 2, 1]),
    ("GBP", &[5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10, 5, 2, 1]),
    ("HUF", &[2_000_000, 1_000_000, 500_000, 200_000, 100_000, 50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500]),
    ("JPY", &[10_000, 5_000, 2_000, 1_000, 500, 100, 50, 10, 5, 1]),
    ("NOK", &[100_000, 50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 100]),
    ("NZD", &[10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10]),
    ("PLN", &[50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 20, 10, 5, 2, 1]),
    ("RON", &[50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 100, 50, 10, 5, 1]),
    ("SEK", &[100_000, 50_000, 20_000, 10_000, 5_000, 2_000, 1_000, 500, 200, 100]),
    ("USD", &[10_000, 5_000, 2_000, 1_000, 500, 200, 100, 50, 25, 10, 5, 1]),
];

/// Denominations of a currency in minor units, highest first. A currency without a row gets the 1-2-5 series up to 500.
#[must_use]
pub fn pieces(currency: Currency) -> Vec<i64> {
    if let Some((_, pieces)) = PIECES.iter().find(|(code, _)| *code == currency.code()) {
        return pieces.to_vec();
    }
    let highest = 100 * 10_i64.pow(currency.exponent());
    let sizes = std::iter::successors(Some(highest), |size| (*size >= 10).then_some(size / 10));
    sizes.flat_map(|size| [5 * size, 2 * size, size]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_fall_down_to_the_smallest_coin() {
        for (code, values) in PIECES {
            assert!(Currency::new(code).is_ok() && values.windows(2).all(|pair| pair[0] > pair[1]), "{code}");
            assert!(values.len() <= 50, "{code}: a count takes no more");
        }
        let other = pieces(Currency::new("BRL").unwrap());
        assert_eq!((other.first(), other.last(), other.len()), (Some(&50_000), Some(&1), 15));
        assert_eq!(pieces(Currency::new("KRW").unwrap()), [500, 200, 100, 50, 20, 10, 5, 2, 1]);
    }
}

//! Numbers in machine-written files: one decimal separator, no thousands separator.

use rust_decimal::Decimal;
use stockmesh_types::{Currency, Money};

/// Minor units of an amount like `336.9`, `-12` or `+3.50`.
///
/// # Errors
/// The text is not a number, or has more decimals than the currency.
pub(crate) fn minor(text: &str, currency: Currency) -> Result<i64, String> {
    let value = number(text)?;
    let digits = currency.digits();
    if value.scale() > digits {
        return Err(format!("{text:?} has more than {digits} decimals, which {currency} does not have"));
    }
    let mut scaled = value;
    scaled.rescale(currency.exponent());
    let whole = (scaled.scale() == currency.exponent()).then(|| i64::try_from(scaled.mantissa()).ok()).flatten();
    whole.ok_or_else(|| format!("{text:?} is beyond any amount"))
}

/// Like [`minor`], with a decimal comma, as in `9,` and `9,50`.
///
/// # Errors
/// The errors of [`minor`].
pub(crate) fn minor_with_comma(text: &str, currency: Currency) -> Result<i64, String> {
    let plain = text.replace(',', ".");
    minor(plain.trim_end_matches('.'), currency)
}

/// Parses a number and drops its trailing zeros.
///
/// # Errors
/// It is none.
pub(crate) fn number(text: &str) -> Result<Decimal, String> {
    let digits = text.trim().trim_start_matches('+');
    let plain = digits.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-'));
    let value = Decimal::from_str_exact(digits).ok().filter(|_| plain);
    value.map(|value| value.normalize()).ok_or_else(|| format!("{text:?} is not a number"))
}

/// Parts per million of a percentage like `7` or `5.5`.
///
/// # Errors
/// The text is not a percentage from 0 to 100.
pub(crate) fn percent(text: &str) -> Result<u32, String> {
    let ppm = number(text)?.checked_mul(Decimal::from(10_000)).unwrap_or(Decimal::MAX).normalize();
    let whole = u32::try_from(ppm).ok().filter(|whole| *whole <= 1_000_000 && ppm.scale() == 0);
    whole.ok_or_else(|| format!("{text:?} is not a percentage from 0 to 100"))
}

/// Formats an amount for display.
pub(crate) fn shown(minor: i64, currency: Currency) -> String {
    Money { currency, minor }.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_have_the_decimals_of_their_currency() {
        let (eur, jpy) = (Currency::new("EUR").unwrap(), Currency::new("JPY").unwrap());
        for (text, currency, expected) in [
            ("336.9", eur, Some(33_690)),
            ("1.200", eur, Some(120)),
            ("+3", eur, Some(300)),
            ("-0.05", eur, Some(-5)),
            ("2700", jpy, Some(2_700)),
            ("27.5", jpy, None),
            ("1.005", eur, None),
            ("1,5", eur, None),
            ("", eur, None),
            ("99999999999999999999", eur, None),
        ] {
            assert_eq!(minor(text, currency).ok(), expected, "{text}");
        }
        for (text, expected) in [("9,", 900), ("11,8", 1_180), ("000000000025,00", 2_500), ("1849,75", 184_975)] {
            assert_eq!(minor_with_comma(text, eur), Ok(expected), "{text}");
        }
    }

    #[test]
    fn percentages_are_parts_per_million() {
        assert_eq!([percent("7"), percent("5.5"), percent("0.00")], [Ok(70_000), Ok(55_000), Ok(0)]);
        for wrong in ["101", "-1", "x", "7.00001"] {
            assert!(percent(wrong).is_err(), "{wrong}");
        }
    }
}

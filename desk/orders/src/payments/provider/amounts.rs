//! Amounts in Stripe's minor units. Most currencies follow ISO 4217, but some have a different number of decimals.

use stockmesh_types::Currency;

/// Currencies without decimals at Stripe.
const WHOLE: &str = "BIF CLP DJF GNF JPY KMF KRW MGA PYG RWF VND VUV XAF XOF XPF";
/// Currencies with three decimals at Stripe.
const THOUSANDTHS: &str = "BHD JOD KWD OMR TND";

fn exponent(currency: Currency) -> u32 {
    let stands_in = |list: &str| list.split(' ').any(|code| code == currency.code());
    match () {
        () if stands_in(WHOLE) => 0,
        () if stands_in(THOUSANDTHS) => 3,
        () => 2,
    }
}

/// Converts our amount to Stripe's units; `None`: it has a fraction that Stripe can't represent.
pub fn theirs(currency_code: &str, minor: i64) -> Option<i64> {
    let currency = Currency::new(currency_code).ok()?;
    convert(minor, currency.exponent(), exponent(currency))
}

/// The way back.
pub fn ours(currency_code: &str, amount: i64) -> Option<i64> {
    let currency = Currency::new(currency_code).ok()?;
    convert(amount, exponent(currency), currency.exponent())
}

fn convert(amount: i64, from: u32, to: u32) -> Option<i64> {
    let factor = 10_i64.checked_pow(from.abs_diff(to))?;
    if to >= from {
        return amount.checked_mul(factor);
    }
    (amount % factor == 0).then_some(amount / factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_those_that_the_customer_saw() {
        for (code, minor, amount) in [
            ("GBP", 1_234, Some(1_234)),
            ("JPY", 500, Some(500)),
            // We keep hundredths, and Stripe none.
            ("MGA", 50_000, Some(500)),
            ("XOF", 150_050, None),
            // Stripe kept hundredths of these when they lost them.
            ("ISK", 5, Some(500)),
            ("UGX", 7, Some(700)),
            ("KWD", 12_340, Some(12_340)),
            ("pounds", 1, None),
        ] {
            assert_eq!(theirs(code, minor), amount, "{code}");
            if let Some(amount) = amount {
                assert_eq!(ours(code, amount), Some(minor), "{code}");
            }
        }
    }
}

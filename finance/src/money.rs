//! Amounts as text, with the digits of their currency.

use stockmesh_types::{Currency, Money};

/// `12.34`, without the currency.
pub fn decimal(minor: i64, currency: Currency) -> String {
    Money { currency, minor }.major().to_string()
}

/// Like [`decimal`], with the currency given as a code. An invalid code gives the plain minor units.
pub fn decimal_of(minor: i64, currency_code: &str) -> String {
    Currency::new(currency_code).map_or_else(|_| minor.to_string(), |currency| decimal(minor, currency))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_follow_the_currency() {
        for (minor, code, shown) in
            [(-5, "GBP", "-0.05"), (1_234, "JPY", "1234"), (1_234, "KWD", "1.234"), (0, "GBP", "0.00"), (7, "", "7")]
        {
            assert_eq!(decimal_of(minor, code), shown, "{minor} {code}");
        }
    }
}

//! Currencies of ISO 4217, and their decimal places.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::reject::{Reason, Reject};

/// An ISO 4217 currency code. Stored data may hold a code that no currency has; [`Self::entered`] refuses such codes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Currency([u8; 3]);

/// Currencies in ISO 4217 list one with two decimal places, as of 2026.
const HUNDREDTHS: &str = "\
AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF CHE CHF CHW CNY COP COU CRC CUP \
CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF IDR ILS INR IRR JMD KES KGS KHR KPW KYD \
KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR \
PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD USN UYU \
UZS VED VES WST XCD XCG YER ZAR ZMW ZWG";

/// Codes that were withdrawn since 2020: books of their last years are still kept.
const WITHDRAWN: &str = "ANG BGN CUC HRK SLL ZWL";

/// Currencies with another number of decimal places: code and places.
const DIGITS: [(&str, u32); 26] = [
    ("BHD", 3),
    ("BIF", 0),
    ("CLF", 4),
    ("CLP", 0),
    ("DJF", 0),
    ("GNF", 0),
    ("IQD", 3),
    ("ISK", 0),
    ("JOD", 3),
    ("JPY", 0),
    ("KMF", 0),
    ("KRW", 0),
    ("KWD", 3),
    ("LYD", 3),
    ("OMR", 3),
    ("PYG", 0),
    ("RWF", 0),
    ("TND", 3),
    ("UGX", 0),
    ("UYI", 0),
    ("UYW", 4),
    ("VND", 0),
    ("VUV", 0),
    ("XAF", 0),
    ("XOF", 0),
    ("XPF", 0),
];

/// Currencies without a minor unit whose amounts are still stored in hundredths, because earlier releases stored them that way.
const KEPT_IN_HUNDREDTHS: [&str; 2] = ["UYI", "XOF"];

impl Currency {
    /// Reads a code of three capital letters.
    ///
    /// # Errors
    /// [`Reason::InvalidCurrency`].
    pub fn new(code: &str) -> Result<Self, Reject> {
        match code.as_bytes() {
            [a, b, c] if [a, b, c].iter().all(|x| x.is_ascii_uppercase()) => Ok(Self([*a, *b, *c])),
            _ => {
                let shown: String = code.chars().take(20).collect();
                Err(Reject::new(
                    Reason::InvalidCurrency,
                    format!("currency {shown:?} is not an ISO 4217 code of three capital letters"),
                )
                .field("currency_code"))
            }
        }
    }

    /// Reads a user-entered code, which must belong to a real currency. Stored codes are read by [`Self::new`].
    ///
    /// # Errors
    /// [`Reason::InvalidCurrency`], which suggests the intended currency if the letters reveal it.
    pub fn entered(code: &str) -> Result<Self, Reject> {
        let currency = Self::new(code)?;
        if currency.is_known() {
            return Ok(currency);
        }
        let sorted = |code: &str| {
            let mut letters: Vec<char> = code.chars().collect();
            letters.sort_unstable();
            letters
        };
        let meant = HUNDREDTHS.split(' ').find(|known| sorted(known) == sorted(code));
        let hint = meant.map_or_else(String::new, |meant| format!(": is it {meant}?"));
        let message = format!("{code} is no currency of ISO 4217{hint}");
        Err(Reject::new(Reason::InvalidCurrency, message).field("currency_code"))
    }

    /// Whether a currency has this code, or had it until lately.
    #[must_use]
    pub fn is_known(&self) -> bool {
        // Every order is asked for its currency: three letters and a space at a time, no texts are made.
        let named = |list: &str| list.as_bytes().chunks(4).any(|known| known.first_chunk() == Some(&self.0));
        named(HUNDREDTHS) || named(WITHDRAWN) || DIGITS.iter().any(|(known, _)| known.as_bytes() == self.0)
    }

    /// The code.
    #[must_use]
    pub fn code(&self) -> &str {
        // The constructor admits ASCII letters only.
        std::str::from_utf8(&self.0).unwrap_or("XXX")
    }

    /// Decimal places of the currency: 2 for most, 0 for the yen, 3 for the Kuwaiti dinar.
    #[must_use]
    pub fn digits(&self) -> u32 {
        let code = self.code();
        DIGITS.iter().find(|(c, _)| *c == code).map_or(2, |(_, digits)| *digits)
    }

    /// Decimal places of the stored minor units. Equals [`Self::digits`], except for two currencies.
    #[must_use]
    pub fn exponent(&self) -> u32 {
        if KEPT_IN_HUNDREDTHS.contains(&self.code()) { 2 } else { self.digits() }
    }

    /// The part of an amount that a card reader charges or refunds, minor units. Card payments have no third decimal.
    #[must_use]
    pub fn by_card_minor(&self, minor: i64) -> i64 {
        minor - minor % 10_i64.pow(self.exponent().saturating_sub(2))
    }

    /// The currency's smallest real amount, in stored minor units. It is 1, except for currencies that are stored in smaller units.
    #[must_use]
    pub fn step_minor(&self) -> i64 {
        10_i64.pow(self.exponent() - self.digits())
    }
}

impl TryFrom<String> for Currency {
    type Error = Reject;
    fn try_from(code: String) -> Result<Self, Reject> {
        Self::new(&code)
    }
}

impl From<Currency> for String {
    fn from(currency: Currency) -> Self {
        currency.code().to_owned()
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl fmt::Debug for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// ISO 4217, list one: every currency that does not have two decimal places.
    #[test]
    fn digits_are_those_of_iso_4217() {
        for (digits, codes) in [
            (0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF"),
            (3, "BHD IQD JOD KWD LYD OMR TND"),
            (4, "CLF UYW"),
            (2, HUNDREDTHS),
            (2, WITHDRAWN),
        ] {
            for code in codes.split(' ') {
                let currency = Currency::entered(code).unwrap();
                assert_eq!(currency.digits(), digits, "{code}");
                let kept = if KEPT_IN_HUNDREDTHS.contains(&code) { (2, 100) } else { (digits, 1) };
                assert_eq!((currency.exponent(), currency.step_minor()), kept, "{code}");
            }
        }
        assert_eq!(HUNDREDTHS.split(' ').count() + DIGITS.len(), 164);
    }

    #[test]
    fn a_mistyped_code_is_read_and_not_entered() {
        for (code, hint) in [("GPB", "is it GBP?"), ("ERU", "is it EUR?"), ("XXX", "ISO 4217"), ("XAU", "ISO 4217")] {
            assert_eq!(Currency::new(code).unwrap().to_string(), code);
            let reject = Currency::entered(code).unwrap_err();
            assert_eq!(reject.reason, Reason::InvalidCurrency);
            assert!(reject.message.ends_with(hint), "{}", reject.message);
        }
        for wrong in ["", "gbp", "GB", "GBPX", "G1P"] {
            assert_eq!(Currency::new(wrong).unwrap_err().reason, Reason::InvalidCurrency);
        }
    }
}

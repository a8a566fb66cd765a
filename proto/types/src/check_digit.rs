//! Check digits of GS1 codes and IBANs.
//!
//! Must not know: what the codes name.

/// The digit that follows the ASCII digits of a GTIN or an SSCC.
#[must_use]
pub fn gs1_check_digit(digits: &str) -> u32 {
    let weighted = digits.bytes().rev().zip([3, 1].into_iter().cycle());
    (10 - weighted.map(|(digit, weight)| u32::from(digit - b'0') * weight).sum::<u32>() % 10) % 10
}

/// Whether ASCII digits end with their [`gs1_check_digit`].
#[must_use]
pub fn has_gs1_check_digit(code: &str) -> bool {
    let (digits, last) = code.split_at(code.len().saturating_sub(1));
    last.parse() == Ok(gs1_check_digit(digits))
}

/// ISO 7064, MOD 97-10, of the values of digits (0 to 9) and letters (10 to 35).
#[must_use]
pub fn mod_97(values: &[u32]) -> u32 {
    values.iter().fold(0, |rest, value| (rest * if *value < 10 { 10 } else { 100 } + value) % 97)
}

/// Whether the check digits of an IBAN fit. Its form and length are not checked.
#[must_use]
pub fn has_iban_check_digits(iban: &str) -> bool {
    let turned = iban.chars().skip(4).chain(iban.chars().take(4));
    mod_97(&Vec::from_iter(turned.filter_map(|letter| letter.to_digit(36)))) == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_examples_pass_and_a_wrong_digit_fails() {
        // An ISBN, an EAN-8, a UPC-A, a GTIN-14.
        for good in ["9780201379624", "96385074", "036000291452", "10614141543219"] {
            assert!(has_gs1_check_digit(good), "{good}");
        }
        for wrong in ["9780201379625", "96385075", "036000291453", "10614141543210"] {
            assert!(!has_gs1_check_digit(wrong), "{wrong}");
        }
        assert_eq!(["GB82WEST12345698765432", "GB82WEST12345698765423"].map(has_iban_check_digits), [true, false]);
    }
}

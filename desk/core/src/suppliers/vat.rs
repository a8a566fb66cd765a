//! The form and the check digits of VAT numbers. No tax office is asked whether a number is registered.

use stockmesh_types::check_digit::mod_97;
use stockmesh_types::{Reject, invalid};

/// A country's numbers.
struct Scheme {
    prefix: &'static str,
    /// Forms after the prefix: `9` is a digit, and `?` a digit or a letter.
    forms: &'static str,
    /// Gets the values of the characters of a number in such a form; `A` is 10.
    is_valid: fn(&[u32]) -> bool,
}

const fn scheme(prefix: &'static str, forms: &'static str, is_valid: fn(&[u32]) -> bool) -> Scheme {
    Scheme { prefix, forms, is_valid }
}

const BRITISH_FORMS: &str = "999999999 999999999999 GD999 HA999";
const SCHEMES: &[Scheme] = &[
    scheme("AT", "U99999999", |digits| (luhn(&digits[1..8]) + digits[8]) % 10 == 6),
    scheme("BE", "9999999999", |digits| (mod_97(&digits[..8]) + mod_97(&digits[8..])).is_multiple_of(97)),
    scheme("DE", "999999999", german),
    scheme("DK", "99999999", |digits| weighted(digits, &[2, 7, 6, 5, 4, 3, 2, 1]).is_multiple_of(11)),
    scheme("FI", "99999999", |digits| weighted(digits, &[7, 9, 10, 5, 8, 4, 2, 1]).is_multiple_of(11)),
    scheme("FR", "??999999999", french),
    scheme("GB", BRITISH_FORMS, british),
    scheme("IT", "99999999999", |digits| luhn(digits) == 0),
    scheme("NL", "999999999B99", dutch),
    scheme("PL", "9999999999", |digits| weighted(digits, &[6, 5, 7, 2, 3, 4, 5, 6, 7]) % 11 == digits[9]),
    scheme("PT", "999999999", |digits| (11 - weighted(digits, &DESCENDING) % 11) % 11 % 10 == digits[8]),
    scheme("SE", "999999999901", |digits| luhn(&digits[..10]) == 0),
    scheme("XI", BRITISH_FORMS, british),
];
const DESCENDING: [u32; 8] = [9, 8, 7, 6, 5, 4, 3, 2];
/// Countries whose numbers have their code as a prefix, and whose digits are not checked.
const UNCHECKED: &str = "BG CY CZ EE ES HR HU IE LT LU LV MT NO RO SI SK";

fn weighted(digits: &[u32], weights: &[u32]) -> u32 {
    digits.iter().zip(weights).map(|(digit, weight)| digit * weight).sum()
}

fn luhn(digits: &[u32]) -> u32 {
    let products = digits.iter().rev().zip([1, 2].into_iter().cycle()).map(|(digit, weight)| digit * weight);
    products.map(|product: u32| product / 10 + product % 10).sum::<u32>() % 10
}

/// Numbers of government bodies have no check digits. Newer numbers are shifted by 55.
fn british(digits: &[u32]) -> bool {
    digits.len() == 5 || matches!(weighted(digits, &[8, 7, 6, 5, 4, 3, 2, 10, 1]) % 97, 0 | 42 | 55)
}

/// ISO 7064, MOD 11,10.
fn german(digits: &[u32]) -> bool {
    digits.iter().fold(5, |rest, digit| ((if rest == 0 { 10 } else { rest }) * 2 % 11 + digit) % 10) == 1
}

/// Behind a key with a letter, only the company's number is checked.
fn french(digits: &[u32]) -> bool {
    let (key, company) = digits.split_at(2);
    if key.iter().any(|value| *value > 9) {
        return luhn(company) == 0;
    }
    weighted(key, &[10, 1]) == (12 + 3 * mod_97(company)) % 97
}

/// Sole traders' numbers are checked like an IBAN, with the prefix.
fn dutch(digits: &[u32]) -> bool {
    const NL: &[u32] = &[23, 21];
    weighted(digits, &DESCENDING) % 11 == digits[8] || mod_97(&[NL, digits].concat()) == 1
}

impl Scheme {
    fn of(number: &str) -> Option<&'static Self> {
        SCHEMES.iter().find(|scheme| number.starts_with(scheme.prefix))
    }

    fn fits(&self, number: &str) -> bool {
        let rest = &number[self.prefix.len()..];
        let matches = |(wanted, given): (char, char)| match wanted {
            '9' => given.is_ascii_digit(),
            '?' => true,
            _ => given == wanted,
        };
        self.forms.split(' ').any(|form| form.len() == rest.len() && form.chars().zip(rest.chars()).all(matches))
    }
}

/// Whether [`vat_number`] has verified the check digits of this result.
#[must_use]
pub fn has_check_digits(number: &str) -> bool {
    Scheme::of(number).is_some_and(|scheme| scheme.fits(number))
}

/// Normalises a VAT or tax number, which may be empty. `country` is that of the supplier's address, and supplies a missing prefix.
///
/// # Errors
/// `INVALID_VALUE` for a wrong form or wrong check digits.
pub fn vat_number(text: &str, country: &str) -> Result<String, Reject> {
    let refuse = |message: &str| Err(invalid("vat_number", message));
    let mut number = text.replace(|letter: char| letter.is_whitespace() || ".-/".contains(letter), "").to_uppercase();
    if number.is_empty() {
        return Ok(number);
    }
    if !(4..=20).contains(&number.len()) || !number.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return refuse("a VAT number has 4 to 20 letters and digits");
    }
    let uses_prefix = Scheme::of(country).is_some() || UNCHECKED.split(' ').any(|code| code == country);
    if uses_prefix && number.bytes().take(2).any(|byte| byte.is_ascii_digit()) {
        number.insert_str(0, country);
    }
    let digits: Vec<u32> = number.chars().skip(2).filter_map(|letter| letter.to_digit(36)).collect();
    match Scheme::of(&number) {
        Some(scheme) if scheme.fits(&number) && !(scheme.is_valid)(&digits) => {
            refuse("the VAT number's check digits are wrong: look for a mistyped digit")
        }
        // A tax number from elsewhere may begin with the same letters.
        Some(scheme) if !scheme.fits(&number) && (uses_prefix || country.is_empty()) => {
            let form = scheme.forms.split(' ').next().unwrap_or_default().replace('?', "9");
            refuse(&format!("this country's VAT numbers look like {}{form}", scheme.prefix))
        }
        _ => Ok(number),
    }
}

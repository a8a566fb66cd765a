//! Serial shipping container codes (GS1): 18 digits that uniquely identify a parcel.

use stockmesh_types::check_digit::gs1_check_digit;

/// Digits before the check digit.
const DIGITS: usize = 17;

/// Whether a text can be a GS1 company prefix.
#[must_use]
pub fn is_prefix(text: &str) -> bool {
    (6..=12).contains(&text.len()) && text.bytes().all(|digit| digit.is_ascii_digit())
}

/// A parcel's code. `serial` may be any number; only the digits that fit are used. `None`: the prefix is invalid.
#[must_use]
pub fn sscc(prefix: &str, serial: u64) -> Option<String> {
    if !is_prefix(prefix) {
        return None;
    }
    // One digit of the serial number stands before the prefix: the extension digit.
    let room = DIGITS - prefix.len();
    let digits = format!("{serial:020}");
    let (extension, rest) = digits[digits.len() - room..].split_at(1);
    let code = format!("{extension}{prefix}{rest}");
    Some(format!("{code}{}", gs1_check_digit(&code)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_gs1() {
        // The example of the EPC Tag Data Standard: urn:epc:id:sscc:0614141.1234567890.
        assert_eq!(sscc("0614141", 1_234_567_890).as_deref(), Some("106141412345678908"));
        assert_eq!(
            sscc("0614141", 991_234_567_890).as_deref(),
            Some("106141412345678908"),
            "further digits are left out"
        );
        assert_eq!(sscc("061414112345", 7).map(|code| code.len()), Some(18));
        for wrong in ["", "06141", "0614141123456", "06141a1"] {
            assert_eq!(sscc(wrong, 1), None, "{wrong}");
        }
    }
}

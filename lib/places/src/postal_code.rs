//! Reads postal codes as people write them: their shape, their beginnings and their area.
//!
//! Must not know: towns, zones, rules.

use stockmesh_types::{Reason, Reject};

use crate::canonical;
use crate::table::{AREAS, Bytes, KEY_BYTES, find};

/// The postal codes of a country.
struct Format {
    country: &'static str,
    name: &'static str,
    example: &'static str,
    /// `9` is a digit, `A` a letter and `X` either. An outward code or a routing key counts as a code.
    shapes: &'static [&'static str],
}

const fn format(
    country: &'static str,
    name: &'static str,
    example: &'static str,
    shapes: &'static [&'static str],
) -> Format {
    Format { country, name, example, shapes }
}

const FOUR: &[&str] = &["9999"];
const FIVE: &[&str] = &["99999"];
const BRITISH: &[&str] = &["A9", "A9X", "AA9", "AA9X", "A99AA", "A9X9AA", "AA99AA", "AA9X9AA"];

static FORMATS: [Format; 29] = [
    format("GB", "the United Kingdom", "LS1 4AP", BRITISH),
    format("IE", "Ireland", "D02 X285", &["A9X", "A9XAXXX"]),
    format("US", "the United States", "10001 or 10001-2345", &["99999", "999999999"]),
    format("AT", "Austria", "1010", FOUR),
    format("BE", "Belgium", "1000", FOUR),
    format("BG", "Bulgaria", "1000", FOUR),
    format("CY", "Cyprus", "1010", FOUR),
    format("CZ", "Czechia", "110 00", FIVE),
    format("DE", "Germany", "10115", FIVE),
    format("DK", "Denmark", "1050", FOUR),
    format("EE", "Estonia", "10111", FIVE),
    format("ES", "Spain", "28001", FIVE),
    format("FI", "Finland", "00100", FIVE),
    format("FR", "France", "75001", FIVE),
    format("GR", "Greece", "105 57", FIVE),
    format("HR", "Croatia", "10000", FIVE),
    format("HU", "Hungary", "1051", FOUR),
    format("IT", "Italy", "00184", FIVE),
    format("LT", "Lithuania", "LT-01100", FIVE),
    format("LU", "Luxembourg", "L-1111", FOUR),
    format("LV", "Latvia", "LV-1050", FOUR),
    format("MT", "Malta", "VLT 1117", &["AAA9999"]),
    format("NL", "the Netherlands", "1012 AB", &["9999", "9999AA"]),
    format("PL", "Poland", "00-001", FIVE),
    format("PT", "Portugal", "1100-148", &["9999", "9999999"]),
    format("RO", "Romania", "010011", &["999999"]),
    format("SE", "Sweden", "111 20", FIVE),
    format("SI", "Slovenia", "1000", FOUR),
    format("SK", "Slovakia", "811 01", FIVE),
];

impl Format {
    fn of(country: &str) -> Option<&'static Self> {
        FORMATS.iter().find(|format| format.country == country)
    }

    fn has_beginning(&self, code: &[u8]) -> bool {
        self.shapes.iter().any(|shape| begins(shape, code))
    }

    fn has(&self, code: &[u8]) -> bool {
        self.shapes.iter().any(|shape| shape.len() == code.len() && begins(shape, code))
    }

    /// Whether a code is one digit short, as a spreadsheet leaves `01067`.
    fn lacks_zero(&self, code: &[u8]) -> bool {
        let digits = self.shapes[0].len();
        digits > 4 && code.len() + 1 == digits && code[0] != b'0' && code.iter().all(u8::is_ascii_digit)
    }
}

fn begins(shape: &str, code: &[u8]) -> bool {
    let fits = |(kind, sign): (u8, &u8)| kind == b'X' || (kind == b'9') == sign.is_ascii_digit();
    code.len() <= shape.len() && shape.bytes().zip(code).all(fits)
}

/// The first letters and digits of a code, in capitals.
#[derive(Default)]
struct Code {
    signs: [u8; 16],
    length: usize,
    /// Position of the last blank between signs; 0: none.
    blank: usize,
}

impl Code {
    /// Drops the country's mark before digits: `LV-1050`, `D-10115`.
    fn read(country: &str, text: &str) -> Self {
        let mut code = Self::default();
        let mut after_blank = false;
        for sign in text.chars() {
            if sign.is_ascii_alphanumeric() && code.length < code.signs.len() {
                code.blank = if after_blank { code.length } else { code.blank };
                code.signs[code.length] = sign.to_ascii_uppercase() as u8;
                code.length += 1;
            }
            after_blank = sign.is_whitespace();
        }
        let mark = letters(code.signs());
        let is_marked = (1..code.length.min(3)).contains(&mark) && country.as_bytes().starts_with(&code.signs[..mark]);
        if is_marked && Format::of(country).is_some_and(|format| format.shapes[0].starts_with('9')) {
            code.signs.copy_within(mark.., 0);
            code.length -= mark;
        }
        code
    }

    fn signs(&self) -> &[u8] {
        &self.signs[..self.length]
    }

    /// The parts of a British code or of its beginning: area `SW`, district `1A` and inward code `2AA`.
    fn british(&self) -> (&[u8], &[u8], &[u8]) {
        let (area, rest) = self.signs().split_at(letters(self.signs()));
        let inward = match rest.iter().rposition(u8::is_ascii_digit) {
            Some(at @ 2..) => at,
            // `PA20` is a district; `PA2 0` and `PA20A` lie in PA2.
            Some(1) if rest.len() > 2 || self.blank == area.len() + 1 => 1,
            _ => rest.len(),
        };
        (area, &rest[..inward], &rest[inward..])
    }
}

/// Number of leading letters.
fn letters(signs: &[u8]) -> usize {
    signs.iter().take_while(|sign| sign.is_ascii_alphabetic()).count()
}

/// `1` for the district `1A`.
fn number_of(district: &[u8]) -> &[u8] {
    &district[..district.iter().take_while(|sign| sign.is_ascii_digit()).count()]
}

/// Whether the table has a country's postal codes and towns.
#[must_use]
pub fn has_postal_codes(country_code: &str) -> bool {
    Format::of(canonical(country_code)).is_some()
}

/// The smallest known area of a code or of its leading part, and that of the code with a leading zero that it may have lost.
pub(crate) fn areas(country: &str, postal_code: &str) -> [Option<&'static Bytes>; 2] {
    let code = Code::read(country, postal_code);
    let signs = code.signs();
    let Some(format) = Format::of(country).filter(|format| format.has_beginning(signs)) else { return [None; 2] };
    let exactly = |key: &[u8]| find(AREAS, country, key).first();
    if country == "GB" {
        let (area, district, _) = code.british();
        return [exactly(&signs[..area.len() + number_of(district).len()]).or_else(|| exactly(area)), None];
    }
    let longest = |signs: &[u8]| (1..=signs.len().min(KEY_BYTES)).rev().find_map(|length| exactly(&signs[..length]));
    [longest(signs), if format.lacks_zero(signs) { longest(&[b"0", signs].concat()) } else { None }]
}

/// Whether a postal code begins with a prefix, whatever their case, blanks and hyphens.
///
/// A British prefix names a whole area, district or sector: `B` does not take `BT1 1AA`, nor `PA2` `PA20 1AA`; `SW1` takes `SW1A 2AA`.
#[must_use]
pub fn has_prefix(country_code: &str, postal_code: &str, prefix: &str) -> bool {
    let country = canonical(country_code);
    let (code, prefix) = (Code::read(country, postal_code), Code::read(country, prefix));
    if prefix.length == 0 || !code.signs().starts_with(prefix.signs()) {
        return false;
    }
    if !matches!(country, "GB" | "GG" | "IM" | "JE") {
        return true;
    }
    let (area, district, _) = code.british();
    match prefix.british() {
        (wanted, [], _) => wanted == area,
        (_, wanted, []) => wanted == district || wanted == number_of(district),
        (_, wanted, _) => wanted == district,
    }
}

/// Checks that a postal code has its country's shape. An empty code passes, and so does any code of a country outside the table.
///
/// # Errors
/// [`Reason::InvalidPlace`], at `postal_code`.
pub fn check_postal_code(country_code: &str, postal_code: &str) -> Result<(), Reject> {
    let Some(format) = Format::of(canonical(country_code)) else { return Ok(()) };
    let code = Code::read(format.country, postal_code);
    let signs = code.signs();
    let is_special = format.country == "GB" && (signs.starts_with(b"BFPO") || signs == b"GIR0AA");
    if postal_code.trim().is_empty() || format.has(signs) || is_special {
        return Ok(());
    }
    let hint = match lookalike(signs) {
        Some(other) => format!("; it looks like one of {}", other.name),
        None if format.lacks_zero(signs) => "; a spreadsheet may have dropped a leading 0".to_owned(),
        None => String::new(),
    };
    Err(refusal(format, postal_code, "is not a postcode", &hint).field("postal_code"))
}

/// The country whose codes look like this one. Digits alone fit too many countries to name one.
fn lookalike(signs: &[u8]) -> Option<&'static Format> {
    FORMATS.iter().find(|other| signs.iter().any(u8::is_ascii_alphabetic) && other.has(signs))
}

/// Like [`check_postal_code`], but refuses only a code of another country: a customer may know just a part of theirs.
///
/// # Errors
/// [`Reason::InvalidPlace`].
pub fn check_postal_country(country_code: &str, postal_code: &str) -> Result<(), Reject> {
    let is_of_a_country = lookalike(Code::read(canonical(country_code), postal_code).signs()).is_some();
    if is_of_a_country { check_postal_code(country_code, postal_code) } else { Ok(()) }
}

/// Checks that some postal code of the country can begin with a prefix. Any prefix passes in a country outside the table.
///
/// # Errors
/// [`Reason::InvalidPlace`].
pub fn check_postal_prefix(country_code: &str, prefix: &str) -> Result<(), Reject> {
    let Some(format) = Format::of(canonical(country_code)) else { return Ok(()) };
    let code = Code::read(format.country, prefix);
    let after_digit = prefix.trim_start_matches(|sign: char| !sign.is_ascii_digit());
    let before_hyphen = after_digit.find(['-', '–']);
    let is_range = before_hyphen.is_some_and(|at| !matches!((format.country, at), ("PL", 2) | ("PT", 4) | ("US", 5)));
    let is_forces = format.country == "GB" && code.signs().starts_with(b"BFPO");
    if prefix.trim().is_empty() || is_forces || (code.length > 0 && !is_range && format.has_beginning(code.signs())) {
        return Ok(());
    }
    let hint = if is_range { "; list each beginning of a range" } else { "" };
    Err(refusal(format, prefix, "does not begin a postcode", hint))
}

fn refusal(format: &Format, text: &str, fault: &str, hint: &str) -> Reject {
    let shown: String = text.trim().chars().take(20).collect();
    let Format { name, example, .. } = format;
    Reject::new(Reason::InvalidPlace, format!("{shown:?} {fault} of {name}, where they look like {example}{hint}"))
}

//! Parses single values, such as command-line options. There is no file to reveal their style, so an ambiguous text is refused.

use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;
use stockmesh_types::{BusinessDate, Country, Currency};

use crate::date::{self, DateOrder};
use crate::heading::plain;
use crate::number::{self, Digits, NumberStyle, Typed};

/// Currency signs and their codes. Some signs stand for several currencies.
const SIGNS: [(&str, &str); 24] = [
    ("£", "GBP EGP FKP GIP SHP LBP"),
    ("€", "EUR"),
    ("$", "USD AUD CAD NZD SGD HKD TWD MXN ARS CLP COP BBD BMD BSD BZD FJD JMD XCD"),
    ("us$", "USD"),
    ("a$", "AUD"),
    ("c$", "CAD"),
    ("r$", "BRL"),
    ("¥", "JPY CNY"),
    ("元", "CNY"),
    ("円", "JPY"),
    ("₹", "INR"),
    ("rs", "INR PKR LKR NPR MUR"),
    ("kr", "SEK NOK DKK ISK"),
    ("zł", "PLN"),
    ("kč", "CZK"),
    ("ft", "HUF"),
    ("lei", "RON"),
    ("fr", "CHF"),
    ("sfr", "CHF"),
    ("r", "ZAR"),
    ("₺", "TRY"),
    ("₪", "ILS"),
    ("₩", "KRW"),
    ("₴", "UAH"),
];

/// Words for yes, and words for no.
const YES: [&str; 14] =
    ["true", "yes", "y", "t", "1", "x", "ja", "j", "oui", "wahr", "vrai", "verdadero", "vero", "waar"];
const NO: [&str; 13] = ["false", "no", "n", "f", "0", "nein", "nee", "non", "falsch", "faux", "falso", "onwaar", "nej"];

/// Unit of a measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// Grams.
    Mass,
    /// Cubic centimetres.
    Volume,
}

impl Measure {
    /// Size of `unit`, in the measure's smallest unit.
    fn factor(self, unit: &str) -> Option<i64> {
        let unit = unit.trim_end_matches('.').to_lowercase();
        match (self, unit.as_str()) {
            (Self::Mass, "g" | "gr" | "gram" | "grams" | "gramm") => Some(1),
            (Self::Mass, "kg" | "kgs" | "kilo" | "kilos") => Some(1_000),
            (Self::Mass, "t") => Some(1_000_000),
            (Self::Volume, "cm3" | "cm³" | "ccm" | "cc" | "ml") => Some(1),
            (Self::Volume, "l" | "dm3" | "dm³" | "litre" | "litres" | "liter") => Some(1_000),
            (Self::Volume, "m3" | "m³" | "cbm") => Some(1_000_000),
            _ => None,
        }
    }

    fn units(self) -> &'static str {
        match self {
            Self::Mass => "g, kg or t",
            Self::Volume => "cm3, l or m3",
        }
    }
}

/// Text as a message shows it.
pub(crate) fn shown(text: &str) -> String {
    let mut shown: String = text.chars().take(40).collect();
    if shown.len() < text.len() {
        shown.push('…');
    }
    format!("{shown:?}")
}

/// Scales a value to an integer in units of 10^-`exponent`.
fn scaled(value: Decimal, exponent: u32) -> Option<i64> {
    let mut value = value.normalize();
    (value.scale() <= exponent).then(|| value.rescale(exponent))?;
    // Beyond 28 digits the scale stays what it was.
    if value.scale() == exponent { i64::try_from(value.mantissa()).ok() } else { None }
}

/// Whether a heading has the sign of another currency, or ends with the code of one: `Price €`, `Price (EUR)`.
pub(crate) fn names_other_currency(heading: &str, currency: Currency) -> bool {
    let is_other = |codes: &str| codes.split(' ').all(|code| code != currency.code());
    let mut signs = heading.matches(|letter: char| letter == '$' || !(letter.is_ascii() || letter.is_alphabetic()));
    let last = heading.trim_end_matches([')', ']']).rsplit([' ', '(', '[', '_']).next().unwrap_or_default();
    // As a heading, or at its end, `ALL` is a word.
    let may_be_code = last.len() == 3 && last != "ALL" && last.bytes().all(|byte| byte.is_ascii_uppercase());
    signs.any(|sign| SIGNS.iter().any(|(known, codes)| *known == sign && is_other(codes)))
        || (may_be_code && Currency::new(last).is_ok_and(|named| named != currency && named.is_known()))
}

/// Reads an amount in major units. A currency sign or code beside the amount must match `currency`.
pub(crate) fn price_of(text: &str, typed: Typed, style: NumberStyle, currency: Currency) -> Result<Decimal, String> {
    let Typed { reading, beside } = typed;
    let sign = beside.trim_end_matches('.').to_lowercase();
    let is_of = |codes: &str| codes.split(' ').any(|code| code == currency.code());
    let fits = sign.is_empty()
        || sign.eq_ignore_ascii_case(currency.code())
        || SIGNS.iter().any(|(known, codes)| *known == sign && is_of(codes));
    if !fits {
        return Err(format!("{} is not an amount in {currency}", shown(text)));
    }
    let value = reading.resolve(style, Digits::Money(currency.digits()));
    value.map(|value| value.normalize()).map_err(|why| format!("{} {why}", shown(text)))
}

/// Reads an amount in major units, and returns minor units.
pub(crate) fn amount_of(text: &str, typed: Typed, style: NumberStyle, currency: Currency) -> Result<i64, String> {
    let value = price_of(text, typed, style, currency)?;
    let digits = currency.digits();
    if value.scale() > digits {
        return Err(format!("{} has more than {digits} decimals, which {currency} does not have", shown(text)));
    }
    scaled(value, currency.exponent()).ok_or_else(|| format!("{} is beyond any amount", shown(text)))
}

/// Reads a number with up to `decimals` decimals, scaled to an integer in units of the last decimal.
pub(crate) fn decimal_of(text: &str, typed: Typed, style: NumberStyle, decimals: u32) -> Result<i64, String> {
    if !typed.beside.is_empty() {
        return Err(format!("{} is not a plain number", shown(text)));
    }
    let value =
        typed.reading.resolve(style, Digits::Measure(decimals)).map_err(|why| format!("{} {why}", shown(text)))?;
    if value.normalize().scale() > decimals {
        return Err(match decimals {
            0 => format!("{} is not a whole number", shown(text)),
            _ => format!("{} has more than {decimals} decimals", shown(text)),
        });
    }
    scaled(value, decimals).ok_or_else(|| format!("{} is beyond what can be counted", shown(text)))
}

/// A number with all of its decimals.
pub(crate) fn exact_of(text: &str, typed: Typed, style: NumberStyle) -> Result<Decimal, String> {
    if !typed.beside.is_empty() {
        return Err(format!("{} is not a plain number", shown(text)));
    }
    let value = typed.reading.resolve(style, Digits::Measure(28)).map_err(|why| format!("{} {why}", shown(text)))?;
    Ok(value.normalize())
}

/// Reads a mass or volume in its smallest unit. A number without a unit is multiplied by `each`.
pub(crate) fn measure_of(
    text: &str,
    typed: Typed,
    style: NumberStyle,
    (measure, each): (Measure, i64),
) -> Result<i64, String> {
    let Typed { reading, beside } = typed;
    let each = if beside.is_empty() { Some(each) } else { measure.factor(&beside) };
    let each =
        each.ok_or_else(|| format!("{} has a unit that is not known here: write {}", shown(text), measure.units()))?;
    // A thousand grams have three decimals as a kilogram.
    let digits = Digits::Measure(each.ilog10());
    let value = reading.resolve(style, digits).map_err(|why| format!("{} {why}", shown(text)))?;
    let whole = value.checked_mul(Decimal::from(each)).filter(Decimal::is_integer);
    whole.and_then(|whole| whole.to_i64()).ok_or_else(|| {
        let unit = if measure == Measure::Mass { "grams" } else { "cubic centimetres" };
        format!("{} is not a whole number of {unit}", shown(text))
    })
}

/// A share in parts per million: `20`, `17.5` and `7,25 %` are percentages.
pub(crate) fn percent_of(text: &str, typed: Typed, style: NumberStyle) -> Result<u32, String> {
    let wrong = || no_percentage(text);
    let Typed { reading, beside } = typed;
    if !matches!(beside.as_str(), "" | "%") {
        return Err(wrong());
    }
    let value = reading.resolve(style, Digits::Measure(4)).map_err(|why| format!("{} {why}", shown(text)))?;
    let ppm = scaled(value, 4).and_then(|ppm| u32::try_from(ppm).ok());
    ppm.filter(|ppm| *ppm <= 1_000_000).ok_or_else(wrong)
}

fn no_percentage(text: &str) -> String {
    format!("{} is not a percentage from 0 to 100 with up to 4 decimals, like 7.25", shown(text))
}

/// Parses an amount in major units into minor units: `1200.50`, `1,200.50`, `£12`, `-3`.
///
/// # Errors
/// The text is not an amount in this currency, or is ambiguous.
pub fn amount(text: &str, currency: Currency) -> Result<i64, String> {
    let typed = number::read(text)
        .ok_or_else(|| format!("{} is not an amount in {currency}: write it like 1200.50", shown(text)))?;
    amount_of(text, typed, NumberStyle::default(), currency)
}

/// A whole number: `1200`, `1,234,567`, `350.0`.
///
/// # Errors
/// The text is not a whole number, or is ambiguous.
pub fn whole(text: &str) -> Result<i64, String> {
    let typed = number::read(text).ok_or_else(|| format!("{} is not a number", shown(text)))?;
    decimal_of(text, typed, NumberStyle::default(), 0)
}

/// A share in parts per million, from a percentage: `20`, `17.5`, `7.25%`.
///
/// # Errors
/// The text is not a percentage from 0 to 100 with up to four decimals.
pub fn percent(text: &str) -> Result<u32, String> {
    percent_of(text, number::read(text).ok_or_else(|| no_percentage(text))?, NumberStyle::default())
}

/// A day: `2026-12-31`, `31.12.2026`, `31 Dec 2026`.
///
/// # Errors
/// The text is not a date, or is ambiguous.
pub fn day(text: &str) -> Result<BusinessDate, String> {
    day_of(text, None)
}

/// The order of day and month: `day first` or `month first`.
///
/// # Errors
/// It is neither.
pub fn date_order(text: &str) -> Result<DateOrder, String> {
    word(text, &[("day first", DateOrder::DayFirst), ("month first", DateOrder::MonthFirst)])
}

/// Whether a text is a date, in either order of day and month.
#[must_use]
pub fn is_day(text: &str) -> bool {
    day_of(text, Some(DateOrder::DayFirst)).is_ok()
}

pub(crate) fn day_of(text: &str, order: Option<DateOrder>) -> Result<BusinessDate, String> {
    let (date, _) = date::timed(text).ok_or_else(|| no_day(text))?;
    date::read(date).ok_or_else(|| no_day(text))?.resolve(order).map_err(|why| format!("{} {why}", shown(text)))
}

pub(crate) fn no_day(text: &str) -> String {
    // Days that a spreadsheet counts from the end of 1899 on.
    let serial = text.trim().parse::<i64>().ok().filter(|serial| (20_000..80_000).contains(serial));
    match serial {
        Some(serial) => {
            let date = BusinessDate::from_days(serial - 25_569);
            format!("{} is a spreadsheet's number of a day, perhaps {date}: format the column as a date", shown(text))
        }
        None => format!("{} is not a date like 2026-12-31", shown(text)),
    }
}

/// `true`, `yes`, `ja`, `x`, `1`, …, and their opposites.
///
/// # Errors
/// It is neither.
pub fn yes(text: &str) -> Result<bool, String> {
    let word = plain(text);
    match (YES.contains(&word.as_str()), NO.contains(&word.as_str())) {
        (true, _) => Ok(true),
        (_, true) => Ok(false),
        _ if matches!(text.trim(), "✓" | "✔" | "☑") => Ok(true),
        _ => Err(format!("{} is neither yes nor no", shown(text))),
    }
}

/// The code of a country, from any of its names.
///
/// # Errors
/// The text names no country.
pub fn country(text: &str) -> Result<String, String> {
    Country::entered(text).map(|country| country.code().to_owned()).map_err(|reject| reject.message)
}

/// Matches one of `words`, ignoring case, blanks and dashes.
///
/// # Errors
/// No word matches; the message lists them all.
pub fn word<T: Copy>(text: &str, words: &[(&str, T)]) -> Result<T, String> {
    let wanted = plain(text);
    let found = words.iter().find(|(word, _)| plain(word) == wanted);
    found.map(|(_, value)| *value).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        format!("{} is none of {}", shown(text), words.join(", "))
    })
}

/// Reads a code verbatim: an item, a barcode, a reference.
///
/// # Errors
/// A spreadsheet treated the code as a number and shortened it.
pub fn code(text: &str) -> Result<String, String> {
    let text = text.trim();
    // Both keep spreadsheets from taking digits for a number.
    let formula = text.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
    let marked = text.strip_prefix('\'').filter(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
    let text = formula.or(marked).unwrap_or(text);
    let shortened = text.to_uppercase().split_once("E+").is_some_and(|(digits, exponent)| {
        let number = |text: &str| {
            !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b','))
        };
        number(digits) && number(exponent)
    });
    if shortened {
        let why = "a spreadsheet shortened it: format the column as text, and enter the code again";
        return Err(format!("{} is not a code any more: {why}", shown(text)));
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn currency(code: &str) -> Currency {
        Currency::new(code).unwrap()
    }

    #[test]
    fn amounts_are_exact_in_the_digits_of_their_currency() {
        for (text, code, minor) in [
            ("1200", "GBP", Some(120_000)),
            ("1200.5", "GBP", Some(120_050)),
            (" -0.05 ", "GBP", Some(-5)),
            ("1,234.56", "GBP", Some(123_456)),
            ("1.234,56", "EUR", Some(123_456)),
            ("£12", "GBP", Some(1_200)),
            ("12,50 €", "EUR", Some(1_250)),
            ("12.50 EUR", "EUR", Some(1_250)),
            ("£12", "EUR", None),
            ("12 kg", "EUR", None),
            ("1.200", "GBP", None),
            ("1,200", "GBP", None),
            ("1.005", "GBP", None),
            ("12.345", "GBP", None),
            ("0.125", "GBP", None),
            ("7", "JPY", Some(7)),
            ("7.5", "JPY", None),
            ("7", "XOF", Some(700)),
            ("1.200", "KWD", Some(1_200)),
            ("1,200", "KWD", None),
            ("", "GBP", None),
            ("99999999999999999999", "GBP", None),
        ] {
            assert_eq!(amount(text, currency(code)).ok(), minor, "{text:?} {code}");
        }
        assert!(amount("1.200", currency("GBP")).unwrap_err().contains("can mean 1200 or 1.2"));
    }

    #[test]
    fn shares_are_percentages() {
        for (text, ppm) in [("20", 200_000), ("17.5", 175_000), ("7,25 %", 72_500), ("0", 0), ("100%", 1_000_000)] {
            assert_eq!(percent(text), Ok(ppm), "{text}");
        }
        for wrong in ["", "x", "101", "-1", "1.00001", "20 kg"] {
            assert!(percent(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn masses_and_volumes_take_their_unit() {
        let read = |text: &str, measure, each| {
            measure_of(text, number::read(text).unwrap(), NumberStyle::default(), (measure, each))
        };
        for (text, measure, each, expected) in [
            ("350", Measure::Mass, 1, 350),
            ("350.0", Measure::Mass, 1, 350),
            ("350 g", Measure::Mass, 1, 350),
            ("0.35kg", Measure::Mass, 1, 350),
            ("800.5", Measure::Mass, 1_000, 800_500),
            ("1,5 l", Measure::Volume, 1, 1_500),
        ] {
            assert_eq!(read(text, measure, each), Ok(expected), "{text}");
        }
        for (text, wrong) in [("1.5", "whole number of grams"), ("12 lb", "g, kg or t"), ("1.800", "1800 or 1.8")] {
            assert!(read(text, Measure::Mass, 1).unwrap_err().contains(wrong), "{text}");
        }
    }

    #[test]
    fn words_codes_and_days_are_read_as_they_are_typed() {
        for (text, is) in [("TRUE", true), ("Ja", true), (" x ", true), ("✓", true), ("FALSCH", false), ("0", false)]
        {
            assert_eq!(yes(text), Ok(is), "{text}");
        }
        assert!(yes("maybe").is_err() && yes("").is_err());
        let words = [("reserve-held", 1), ("sale", 2)];
        assert_eq!((word("Reserve Held", &words), word("SALE", &words)), (Ok(1), Ok(2)));
        assert_eq!(word("gift", &words).unwrap_err(), "\"gift\" is none of reserve-held, sale");
        for (text, taken) in [("00451", "00451"), ("=\"00451\"", "00451"), ("'00451", "00451"), ("12E5", "12E5")] {
            assert_eq!(code(text).as_deref(), Ok(taken));
        }
        for text in ["4.00638E+12", "4,00638E+12", "1E+05"] {
            assert!(code(text).unwrap_err().contains("shortened"), "{text}");
        }
        assert_eq!(day("31.12.2026").map(|day| day.to_string()).as_deref(), Ok("2026-12-31"));
        assert!(day("46358").unwrap_err().contains("2026-12-02"));
        assert!(day("03/12/2026").unwrap_err().contains("2026-12-03 or 2026-03-12"));
    }
}

//! Numbers as people and spreadsheets write them: `1,234.56`, `1.234,56`, `1 234,56`, `(9.90)`, `£12`, `350.0`.
//!
//! `1.200` can mean 1200 or 1.2. Such a text keeps both readings until the number style of its file decides. If the style does not decide, the text
//! is refused.

use rust_decimal::Decimal;

/// The decimal mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// `1.5`
    Point,
    /// `1,5`
    Comma,
}

impl Mark {
    fn of(character: char) -> Self {
        if character == ',' { Self::Comma } else { Self::Point }
    }

    fn other(self) -> Self {
        match self {
            Self::Point => Self::Comma,
            Self::Comma => Self::Point,
        }
    }
}

/// How the numbers of a file are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NumberStyle {
    /// `None`: no number reveals the mark, or the rows disagree.
    pub decimal: Option<Mark>,
    /// The most decimals in any unambiguous number of the file.
    pub decimals: u32,
}

/// The possible meanings of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    /// One meaning, with the decimal mark and the number of decimals that the text shows.
    Sure { value: Decimal, decimal: Option<Mark>, decimals: u32 },
    /// Three digits after a single mark, which may separate decimals or thousands.
    Either { mark: Mark, parted: Decimal, whole: Decimal },
    /// A number that a spreadsheet shortened, like `1.22E+03`. `known` counts the decimals shown; it is negative when whole digits are missing.
    Short { value: Decimal, known: i64 },
}

/// A number, and the currency or unit beside it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Typed {
    pub reading: Reading,
    pub beside: String,
}

/// How many decimals a value may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Digits {
    /// Money in a currency with this many decimals.
    Money(u32),
    /// A measure with up to this many decimals; 0 for whole numbers.
    Measure(u32),
}

impl Digits {
    pub fn most(self) -> u32 {
        match self {
            Self::Money(most) | Self::Measure(most) => most,
        }
    }
}

/// Maps variant forms of digits, signs and blanks to the plain forms.
fn plain(character: char) -> char {
    match character {
        '\u{ff10}'..='\u{ff19}' => char::from(b'0' + u8::try_from(u32::from(character) - 0xff10).unwrap_or(0)),
        '\u{ff0e}' => '.',
        '\u{ff0c}' => ',',
        '\u{2212}' | '\u{2013}' | '\u{ff0d}' => '-',
        '\u{a0}' | '\u{2007}' | '\u{2009}' | '\u{202f}' | '\t' => ' ',
        '\u{2019}' => '\'',
        other => other,
    }
}

/// Parses a number; `None`: the text is not a number.
pub(crate) fn read(text: &str) -> Option<Typed> {
    let text: String = text.chars().map(plain).collect();
    let text = text.trim();
    let in_brackets = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    let text = in_brackets.unwrap_or(text).trim();
    let digit = |character: char| character.is_ascii_digit();
    // The 3 of `cm3` belongs to the unit.
    let number = text.strip_suffix('3').filter(|rest| rest.ends_with(['m', 'M'])).unwrap_or(text);
    let (mut from, to) = (number.find(digit)?, number.rfind(digit)? + 1);
    // `.5`, and not the full stop of `Fr.5`.
    let before = &text[..from];
    if before.ends_with(['.', ',']) && !before.trim_end_matches(['.', ',']).ends_with(char::is_alphabetic) {
        from -= 1;
    }
    let (before, behind) = (&text[..from], &text[to..]);
    if behind.starts_with(['.', ',']) {
        return None;
    }
    let minuses = before.matches('-').count() + behind.matches('-').count() + usize::from(in_brackets.is_some());
    if minuses > 1 {
        return None;
    }
    let word = |side: &str| side.replace(['-', '+'], "").trim().to_owned();
    let beside = match (word(before), word(behind)) {
        (one, none) | (none, one) if none.is_empty() => one,
        _ => return None,
    };
    let reading = amount(&text[from..to])?;
    Some(Typed { reading: if minuses == 1 { reading.negative() } else { reading }, beside })
}

/// Reads a number that a program wrote: a point before decimals, nothing between thousands.
pub(crate) fn exact(text: &str) -> Option<Typed> {
    let (digits, beside) = text.strip_suffix('%').map_or((text, ""), |digits| (digits, "%"));
    let value = Decimal::from_str_exact(digits).ok()?;
    let reading = Reading::Sure { value, decimal: None, decimals: value.scale() };
    Some(Typed { reading, beside: beside.to_owned() })
}

fn amount(text: &str) -> Option<Reading> {
    if let Some((digits, exponent)) = text.split_once(['e', 'E']) {
        return short(digits, exponent, text.contains('E'));
    }
    let blank = text.chars().find(|character| matches!(character, ' ' | '\''));
    if let Some(blank) = blank {
        // Between thousands, so that a mark can only stand before decimals.
        let (whole, mark, part) = parted(text);
        return sure(&grouped(whole, blank)?, mark, part);
    }
    let (points, commas) = (text.matches('.').count(), text.matches(',').count());
    let (whole, mark, part) = parted(text);
    match (points + commas, mark) {
        (0, _) | (_, None) => sure(text, None, ""),
        (1, Some(mark)) => {
            let parted = decimal(whole, part)?;
            let thousands = part.len() == 3 && (1..=3).contains(&whole.len()) && !whole.starts_with('0');
            if !thousands {
                return sure(whole, Some(mark), part);
            }
            Some(Reading::Either { mark, parted, whole: decimal(&format!("{whole}{part}"), "")? })
        }
        // 1,234,567 or 1.234.567
        (_, Some(mark)) if points == 0 || commas == 0 => {
            let separator = if mark == Mark::Comma { ',' } else { '.' };
            let value = decimal(&grouped(text, separator)?, "")?;
            Some(Reading::Sure { value, decimal: Some(mark.other()), decimals: 0 })
        }
        (_, Some(mark)) => {
            let separator = if mark == Mark::Comma { '.' } else { ',' };
            sure(&grouped(whole, separator)?, Some(mark), part)
        }
    }
}

/// Splits a text at its last mark: the text before, the mark, and the text after.
fn parted(text: &str) -> (&str, Option<Mark>, &str) {
    match text.rfind(['.', ',']) {
        Some(at) => (&text[..at], text[at..].chars().next().map(Mark::of), &text[at + 1..]),
        None => (text, None, ""),
    }
}

fn sure(whole: &str, decimal_mark: Option<Mark>, part: &str) -> Option<Reading> {
    let value = decimal(whole, part)?;
    Some(Reading::Sure { value, decimal: decimal_mark, decimals: u32::try_from(part.len()).ok()? })
}

fn decimal(whole: &str, part: &str) -> Option<Decimal> {
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if !digits(whole) || !digits(part) || (whole.is_empty() && part.is_empty()) {
        return None;
    }
    let whole = if whole.is_empty() { "0" } else { whole };
    let text = if part.is_empty() { whole.to_owned() } else { format!("{whole}.{part}") };
    Decimal::from_str_exact(&text).ok()
}

/// Removes the separators between digit groups. Groups have three digits, or, as in India, two digits before the last group.
fn grouped(text: &str, separator: char) -> Option<String> {
    let groups: Vec<&str> = text.split(separator).collect();
    let fits = |(at, group): (usize, &&str)| match group.len() {
        3 => true,
        2 => at + 1 < groups.len(),
        1 => at == 0,
        _ => groups.len() == 1,
    };
    groups.iter().enumerate().all(fits).then(|| groups.concat())
}

fn short(digits: &str, exponent: &str, is_large: bool) -> Option<Reading> {
    let is_shown = is_large && exponent.starts_with(['+', '-']);
    let exponent: i32 = exponent.parse().ok()?;
    let (whole, _, part) = parted(digits);
    let value = decimal(whole, part)?;
    let power = 10_i64.checked_pow(exponent.unsigned_abs()).map(Decimal::from);
    let value = match power {
        Some(power) if exponent < 0 => value.checked_div(power)?,
        Some(power) => value.checked_mul(power)?,
        // How some programs write nothing at all.
        None if exponent < 0 => Decimal::ZERO,
        None => return None,
    };
    // Programs write all digits there are, spreadsheets as many as the format has.
    let known = if is_shown { i64::try_from(part.len()).ok()? - i64::from(exponent) } else { i64::MAX };
    Some(Reading::Short { value: value.normalize(), known })
}

impl Reading {
    fn negative(self) -> Self {
        match self {
            Self::Sure { value, decimal, decimals } => Self::Sure { value: -value, decimal, decimals },
            Self::Either { mark, parted, whole } => Self::Either { mark, parted: -parted, whole: -whole },
            Self::Short { value, known } => Self::Short { value: -value, known },
        }
    }

    /// The value in a file of this style.
    ///
    /// # Errors
    /// The style does not decide; the message names both meanings.
    pub fn resolve(self, style: NumberStyle, digits: Digits) -> Result<Decimal, String> {
        let (mark, parted, whole) = match self {
            Self::Sure { value, .. } => return Ok(value),
            Self::Short { value, known } if known >= i64::from(digits.most()) => return Ok(value),
            Self::Short { .. } => {
                return Err("was shortened by a spreadsheet: show all of its digits, and save the file again".into());
            }
            Self::Either { mark, parted, whole } => (mark, parted, whole),
        };
        let has_three = digits.most() >= 3 || style.decimals >= 3;
        // A number with many decimals, such as a rate, in a file of which no number shows any: the separator of fields is no proof.
        let is_guess = style.decimals == 0 && digits.most() > 3;
        match style.decimal {
            Some(decimal) if decimal != mark && !is_guess => Ok(whole),
            Some(decimal) if decimal == mark && has_three => Ok(parted),
            None if mark == Mark::Point && matches!(digits, Digits::Money(3..)) => Ok(parted),
            _ => {
                // Three digits behind a separator are what leaves it open.
                let parted = parted.normalize();
                let plain = if parted.scale() == 3 { format!("{parted}0") } else { parted.to_string() };
                Err(format!("can mean {whole} or {plain}: write it as one of them"))
            }
        }
    }
}

/// Infers the style from a file's numbers. `assumed` is the decimal mark that the field separator suggests.
pub(crate) fn style_of(numbers: impl Iterator<Item = Reading>, assumed: Option<Mark>) -> NumberStyle {
    let (mut seen, mut most, mut disagree) = (None, 0, false);
    for reading in numbers {
        if let Reading::Sure { decimal: Some(mark), decimals, .. } = reading {
            disagree |= seen.is_some_and(|seen| seen != mark);
            seen = Some(mark);
            most = most.max(decimals);
        }
    }
    NumberStyle { decimal: if disagree { None } else { seen.or(assumed) }, decimals: most }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POINT: NumberStyle = NumberStyle { decimal: Some(Mark::Point), decimals: 2 };
    const COMMA: NumberStyle = NumberStyle { decimal: Some(Mark::Comma), decimals: 2 };
    const UNKNOWN: NumberStyle = NumberStyle { decimal: None, decimals: 0 };

    fn value(text: &str, style: NumberStyle, digits: Digits) -> Result<String, String> {
        let typed = read(text).ok_or("none")?;
        typed.reading.resolve(style, digits).map(|value| value.normalize().to_string())
    }

    #[test]
    fn numbers_with_one_meaning_need_no_style() {
        for (text, expected) in [
            ("1234.56", "1234.56"),
            ("1,234.56", "1234.56"),
            ("1.234,56", "1234.56"),
            ("1 234,56", "1234.56"),
            ("1\u{202f}234,56", "1234.56"),
            ("1'234.56", "1234.56"),
            ("12,34,567.89", "1234567.89"),
            ("1.234.567", "1234567"),
            ("350.0", "350"),
            ("0,125", "0.125"),
            ("1234.500", "1234.5"),
            (".5", "0.5"),
            ("(9.90)", "-9.9"),
            ("9.90-", "-9.9"),
            ("\u{2212}9.90", "-9.9"),
            ("$-9.90", "-9.9"),
            ("- £ 9.90", "-9.9"),
            ("Fr.12.50", "12.5"),
            ("12,5 kg", "12.5"),
            ("\u{ff13}\u{ff15}\u{ff10}", "350"),
            ("1e5", "100000"),
            ("1e-30", "0"),
            ("2.210E+03", "2210"),
            ("1500 cm3", "1500"),
            ("2 m3", "2"),
        ] {
            assert_eq!(value(text, UNKNOWN, Digits::Measure(0)).as_deref(), Ok(expected), "{text}");
        }
        for text in ["", "-", "x", "1,23,4.5", "12,", "12,-", "--3", "(-3)", "3 x 12", "12-13", "1.2.3", "1 23", "NaN"]
        {
            assert_eq!(read(text), None, "{text}");
        }
        assert_eq!(read("12.50 EUR").unwrap().beside, "EUR");
    }

    /// Some programs write semicolons between fields, and points in numbers.
    #[test]
    fn the_separator_of_fields_does_not_decide_about_rates() {
        let guessed = NumberStyle { decimal: Some(Mark::Comma), decimals: 0 };
        assert!(value("1.084", guessed, Digits::Measure(9)).unwrap_err().contains("1084 or 1.0840"));
        assert_eq!(value("1.084", COMMA, Digits::Measure(9)).as_deref(), Ok("1084"));
        assert_eq!(value("1.200", guessed, Digits::Money(2)).as_deref(), Ok("1200"));
    }

    #[test]
    fn the_style_decides_between_thousands_and_decimals() {
        let thousand = Ok("1200".to_owned());
        let cases = [
            ("1.200", COMMA, Digits::Money(2), thousand.clone()),
            ("1,200", POINT, Digits::Money(2), thousand.clone()),
            ("1.200", COMMA, Digits::Measure(3), thousand.clone()),
            ("1.200", COMMA, Digits::Money(3), thousand),
            ("1.200", POINT, Digits::Measure(3), Ok("1.2".to_owned())),
            ("1.200", UNKNOWN, Digits::Money(3), Ok("1.2".to_owned())),
            // All decimals of the file have three places.
            ("1.200", NumberStyle { decimals: 3, ..POINT }, Digits::Money(2), Ok("1.2".to_owned())),
        ];
        for (text, style, digits, expected) in cases {
            assert_eq!(value(text, style, digits), expected, "{text} {style:?} {digits:?}");
        }
        for (text, style, digits) in [
            ("1.200", POINT, Digits::Money(2)),
            ("1,200", COMMA, Digits::Measure(0)),
            ("1.200", UNKNOWN, Digits::Measure(3)),
            ("1,200", UNKNOWN, Digits::Money(3)),
        ] {
            let wrong = value(text, style, digits).unwrap_err();
            assert!(wrong.contains("1200 or 1.2"), "{wrong}");
        }
    }

    #[test]
    fn numbers_that_lost_digits_are_refused() {
        for (text, digits) in [("4.00638E+12", 0), ("1.22E+03", 0), ("1E+05", 0), ("2.210E+03", 2)] {
            assert!(value(text, UNKNOWN, Digits::Measure(digits)).unwrap_err().contains("shortened"), "{text}");
        }
        assert_eq!(value("1.22346E+03", UNKNOWN, Digits::Money(2)).as_deref(), Ok("1223.46"));
    }

    #[test]
    fn a_style_is_what_the_rows_agree_on() {
        let style = |texts: &[&str], assumed| style_of(texts.iter().map(|text| read(text).unwrap().reading), assumed);
        assert_eq!(style(&["1.200", "3,5"], None), NumberStyle { decimal: Some(Mark::Comma), decimals: 1 });
        assert_eq!(style(&["1.200", "12"], Some(Mark::Comma)).decimal, Some(Mark::Comma));
        assert_eq!(style(&["1,234,567"], None).decimal, Some(Mark::Point));
        assert_eq!(style(&["3.5", "3,5"], Some(Mark::Comma)).decimal, None);
    }
}

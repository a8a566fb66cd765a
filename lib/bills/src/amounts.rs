//! Numbers in the notations of Europe and America, currencies, and rows of quantity, price and amount.

use serde::{Deserialize, Serialize};
use stockmesh_types::Currency;

use crate::labels::{Label, tokens};
use crate::layout::{Layout, Phrase, only};
use crate::{Line, MAX_LINES};

/// Codes that are no common words.
const CODES: &str =
    "EUR GBP USD CHF PLN CZK SEK DKK NOK HUF RON BGN ISK CAD AUD NZD JPY CNY HKD SGD INR ZAR BRL MXN AED";
const SIGNS: [(&str, &str); 8] = [
    ("€", "EUR"),
    ("£", "GBP"),
    ("US$", "USD"),
    ("US Dollar", "USD"),
    ("₹", "INR"),
    ("R$", "BRL"),
    ("zł", "PLN"),
    ("Kč", "CZK"),
];
const MINUS: [char; 3] = ['-', '−', '–'];
const MAX_DIGITS: usize = 10;

/// A printed amount, in hundredths of its currency, which may be unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amount(pub i64);

impl Amount {
    /// In minor units. `None` for a fraction of one, and for currencies with three decimals, which look like thousands.
    #[must_use]
    pub fn minor(self, currency_code: &str) -> Option<i64> {
        let unit = 10_i64.pow(2_u32.checked_sub(Currency::new(currency_code).ok()?.exponent())?);
        (self.0 % unit == 0).then_some(self.0 / unit)
    }
}

/// A number in a text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Number {
    /// Without its sign.
    pub hundredths: i64,
    pub is_negative: bool,
    pub is_percent: bool,
    pub has_cents: bool,
    /// Byte offset.
    pub start: usize,
}

/// Reads digits with their separators.
fn parse(text: &str) -> Option<Number> {
    let (whole, cents) = text.rsplit_once(['.', ',']).filter(|(_, cents)| cents.len() <= 2).unwrap_or((text, ""));
    let groups: Vec<&str> = whole.split(|letter: char| !letter.is_ascii_digit()).collect();
    let is_grouped = groups[0].len() <= 3 && groups[1..].iter().all(|group| group.len() == 3);
    let digits = groups.concat();
    if groups.len() > 1 && !is_grouped || digits.len() > MAX_DIGITS || digits.len() > 1 && digits.starts_with('0') {
        return None;
    }
    let hundredths = format!("{digits}{cents:0<2}").parse().ok()?;
    Some(Number { hundredths, is_negative: false, is_percent: false, has_cents: cents.len() == 2, start: 0 })
}

fn is_currency(word: &str) -> bool {
    let mut names = CODES.split(' ').chain(["zł", "Kč", "kr", "Ft", "Rs", "euro", "euros", "US", "R"]);
    names.any(|name| name.eq_ignore_ascii_case(word))
}

/// Words other than currencies.
pub(crate) fn count_words(text: &str) -> usize {
    text.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty() && !is_currency(word)).count()
}

/// The numbers of a text, other than parts of codes and dates.
pub(crate) fn find(text: &str) -> Vec<Number> {
    let mut spans: Vec<std::ops::Range<usize>> = Vec::new();
    for token in tokens(text).iter().filter(|token| text.as_bytes()[token.start].is_ascii_digit()) {
        let continues = |last: &&mut std::ops::Range<usize>| match &text[last.end..token.start] {
            "." | "," | "'" | "’" => true,
            " " => token.folded.len() == 3 && !text[last.start..last.end].contains(['.', ',']),
            _ => false,
        };
        match spans.last_mut().filter(continues) {
            Some(last) => last.end = token.end,
            None => spans.push(token.start..token.end),
        }
    }
    let is_code =
        |part: Option<&str>| part.is_some_and(|part| count_words(part) > 0 || part.contains(char::is_numeric));
    let number = |span: std::ops::Range<usize>| {
        let (before, after) = (&text[..span.start], &text[span.end..]);
        let is_percent = after.trim_start().starts_with('%');
        if !is_percent && (is_code(before.rsplit([' ', ':']).next()) || is_code(after.split(' ').next())) {
            return None;
        }
        let sign = before.trim_end_matches([' ', '€', '£', '$']);
        // A dash between a label and its amount is no sign.
        let has_minus = sign.ends_with(MINUS) && (count_words(sign) == 0 || !before[sign.len()..].starts_with(' '));
        let is_negative = has_minus || after.starts_with(MINUS) || sign == "(";
        Some(Number { is_negative, is_percent, start: span.start, ..parse(&text[span])? })
    };
    spans.into_iter().filter_map(number).collect()
}

fn currencies(phrase: &Phrase) -> impl Iterator<Item = &'static str> {
    let words = || phrase.text.split(|letter: char| !letter.is_alphabetic());
    let codes = words().filter(|word| word.len() == 3).filter_map(|word| CODES.split(' ').find(|code| *code == word));
    let has =
        move |sign: &str| if is_currency(sign) { words().any(|word| word == sign) } else { phrase.text.contains(sign) };
    codes.chain(SIGNS.into_iter().filter(move |(sign, _)| has(sign)).map(|(_, code)| code))
}

/// The currency beside the total, or else the document's only one.
pub(crate) fn currency(layout: &Layout, total_row: Option<usize>) -> Option<&'static str> {
    let row = total_row.map_or(&[][..], |row| &layout.rows[row]);
    let is_dollar = row.iter().any(|phrase| phrase.text.contains('$'));
    let anywhere = layout.phrases().flat_map(currencies).filter(|code| !is_dollar || code.ends_with('D'));
    only(row.iter().flat_map(currencies)).or_else(|| only(anywhere))
}

fn line(row: &[Phrase]) -> Option<Line> {
    let cells = row.iter().filter(|phrase| count_words(&phrase.text) <= 1);
    let numbers: Vec<Number> = cells.flat_map(|phrase| find(&phrase.text)).filter(|n| !n.is_percent).take(8).collect();
    let product = |at: usize| {
        let (amount, factors) = (numbers[at], &numbers[..at]);
        let is_quantity = |(at, quantity): &(usize, &Number)| {
            let gives_amount =
                |price: &Number| (quantity.hundredths / 100).checked_mul(price.hundredths) == Some(amount.hundredths);
            let mut prices = factors.iter().enumerate().filter(|(other, price)| other != at && price.has_cents);
            quantity.hundredths % 100 == 0 && prices.any(|(_, price)| gives_amount(price))
        };
        let (_, quantity) = factors.iter().enumerate().find(is_quantity).filter(|_| amount.hundredths > 0)?;
        Some((quantity.hundredths / 100, Amount(amount.hundredths)))
    };
    // The number of the first line, times any repeated amount, is a product too.
    let (quantity, amount) = (2..numbers.len()).filter_map(product).max_by_key(|(quantity, _)| *quantity)?;
    let text = row.iter().map(|phrase| phrase.text.as_str()).collect::<Vec<_>>().join(" ");
    Some(Line { text, quantity, amount })
}

pub(crate) fn lines(layout: &Layout) -> Vec<Line> {
    let is_sum = |row: &[Phrase]| row[0].first_label().is_some_and(|span| span.label == Label::Total);
    layout.rows.iter().filter(|row| !is_sum(row)).filter_map(|row| line(row)).take(MAX_LINES).collect()
}

//! Finance's findings and dates as people read them. Finance writes codes and minor units, and stores its texts, so they are reworded here.
//!
//! Must not know: any page.

use kit::web::Period;
use kit::web::locale::Locale;
use kit::web::problem::{for_people, without_command};
use stockmesh_types::{BusinessDate, Currency};

/// Listed one by one, because a SKU may look like a code.
const CODES: [&str; 16] = [
    "AMOUNT_DIFFERS",
    "BOOKED_TWICE",
    "DUPLICATE_INVOICE",
    "FEE_DIFFERS",
    "MORE_THAN_OPEN",
    "NOTHING_OPEN",
    "NOT_CLASSIFIED",
    "NOT_MATCHED",
    "NOT_ON_STATEMENT",
    "NOT_PAID_OUT",
    "NOT_RECEIVED",
    "NO_PURCHASE_ORDER",
    "OTHER_SUPPLIER",
    "PRICE_DIFFERENCE",
    "TAX_DIFFERENCE",
    "UNKNOWN_EXCHANGE_RATE",
];
const PHRASES: [(&str, &str); 7] = [
    ("Equity:OpeningBalances is on no purchase order", "an opening balance needs approval"),
    ("node/", "site "),
    ("coordinator/", "coordinator "),
    ("is late: its last fact is of", "has not finished the month: it last reported on"),
    ("nothing says that no more of", "more of"),
    (" is to come", " may follow"),
    (" \"\" ", " "),
];

/// Splits a word from the punctuation after it.
fn punctuated(word: &str) -> (&str, &str) {
    word.split_at(word.trim_end_matches(['.', ',', ':', ';', ')']).len())
}

fn is_currency(code: &str) -> bool {
    Currency::new(code).is_ok_and(|currency| currency.is_known())
}

fn is_decimal(word: &str) -> bool {
    let digits = word.strip_prefix('-').unwrap_or(word);
    digits.starts_with(|first: char| first.is_ascii_digit())
        && digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// Rewords an amount or a code at the start of `words`, and tells how many words that took.
fn reworded(locale: &Locale, words: &[&str], currency: &str) -> Option<(String, usize)> {
    let money = |minor: &str, code: &str| {
        minor.parse::<i64>().ok().filter(|_| is_currency(code)).map(|minor| locale.money(minor, code))
    };
    let code_in_words = |code: &str| code.to_lowercase().replace('_', " ");
    match *words {
        [one, "and", other, code, "minor", units, ..] => {
            Some((format!("{} and {}{}", money(one, code)?, money(other, code)?, punctuated(units).1), 6))
        }
        // The kit rewords an amount that names its own currency.
        [_, "minor", "units", "of", code, ..] if is_currency(punctuated(code).0) => None,
        [minor, "minor", units, ..] => Some((money(minor, currency)? + punctuated(units).1, 3)),
        [ordered, "by", "the", "order;", allowed, "may", ..] => {
            Some((format!("{} by the order; {}", money(ordered, currency)?, money(allowed, currency)?), 5))
        }
        ["which", minor, "are", open, ..] if punctuated(open).0 == "open" => {
            Some((format!("which {} is", money(minor, currency)?), 3))
        }
        [code, amount, ..] if CODES.contains(&code) && is_decimal(punctuated(amount).0) => {
            Some((code_in_words(code) + punctuated(amount).1, 2))
        }
        [code, ..] if CODES.contains(&punctuated(code).0) => Some((code_in_words(code), 1)),
        [amount, code, ..] if is_decimal(amount) && amount.contains('.') && is_currency(punctuated(code).0) => {
            let (code, end) = punctuated(code);
            Some((locale.amount(amount, code) + end, 2))
        }
        _ => None,
    }
}

/// A finding with money for its minor units, and words for its codes. Without `currency`, the one that ends the text counts.
pub fn with_money(locale: &Locale, text: &str, currency: &str) -> String {
    let words: Vec<&str> = text.split(' ').collect();
    let currency = if currency.is_empty() { words.last().copied().unwrap_or_default() } else { currency };
    let (mut plain, mut at) = (Vec::new(), 0);
    while at < words.len() {
        let (part, taken) = reworded(locale, &words[at..], currency).unwrap_or_else(|| (words[at].to_owned(), 1));
        plain.push(part);
        at += taken;
    }
    plain.join(" ")
}

/// A finding as a sentence for a page.
pub fn finding(locale: &Locale, text: &str, currency: &str) -> String {
    let text = with_money(locale, without_command(text), currency);
    let text = PHRASES.iter().fold(text, |text, (theirs, ours)| text.replace(theirs, ours));
    locale.with_site_names(&for_people(&text))
}

/// A day with its year, which decides the books that a document goes into. Other text stays as it is.
pub fn full_day(locale: &Locale, date: &str) -> String {
    BusinessDate::parse(date).map_or_else(|_| date.to_owned(), |day| locale.period(Period { first: day, last: day }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_show_money_and_neither_codes_nor_minor_units() {
        for (text, currency, shown) in [
            (
                "-594 minor units for order 1003, of which 0 are open",
                "GBP",
                "-£5.94 for order 1003, of which £0.00 is open.",
            ),
            (
                "NOTHING_OPEN: line 1: 2367 minor units for order 7: 23.67 GBP",
                "",
                "Nothing open: line 1: £23.67 for order 7: £23.67.",
            ),
            (
                "bill B: DUPLICATE_INVOICE 120000 (same number: 120000 and 500 EUR minor units, 0 days apart)",
                "",
                "Bill B: duplicate invoice (same number: €1,200.00 and €5.00, 0 days apart).",
            ),
            (
                "for 60 units, 120000 by the order; 2400 may differ",
                "GBP",
                "For 60 units, £1,200.00 by the order; £24.00 may differ.",
            ),
            ("MUG_BLUE has 1250 minor units of EUR", "GBP", "MUG_BLUE has €12.50."),
        ] {
            assert_eq!(finding(&Locale::default(), text, currency).replace('−', "-"), shown);
        }
    }

    #[test]
    fn a_document_shows_its_year() {
        assert_eq!(full_day(&Locale::default(), "2062-01-01"), "1 Jan 2062");
    }
}

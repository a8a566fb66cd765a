//! Finance's findings and dates as people read them. Finance writes codes and minor units, and stores its texts, so they are reworded here.
//!
//! Must not know: any page.

use kit::web::Period;
use kit::web::locale::Locale;
use kit::web::problem::{for_people, punctuated, rephrased, without_command};
use stockmesh_types::{BusinessDate, Currency};

/// Listed one by one, because a SKU may look like a code.
const CODES: [&str; 18] = [
    "AMOUNT_DIFFERS",
    "BOOKED_TWICE",
    "DUPLICATE_INVOICE",
    "FEE_DIFFERS",
    "MORE_THAN_OPEN",
    "NOTHING_OPEN",
    "NOT_BILLED",
    "NOT_CLASSIFIED",
    "NOT_INVOICED",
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
/// Rules for [`rephrased`]. `month 2027-01` becomes the month's name.
const PHRASES: &[(&str, &str)] = &[
    ("Equity:OpeningBalances is on no purchase order", "an opening balance needs approval"),
    ("import VAT is on no purchase order", "import VAT needs approval: compare it with the customs declaration"),
    ("carriage is on no purchase order", "carriage needs approval: compare it with the freight of the purchase order"),
    (
        "node/{} is late: its last fact is of {}, and nothing says that no more of {} is to come",
        "month {2} is not over at {0}",
    ),
    (
        "coordinator/{} is late: its last fact is of {}, and nothing says that no more of {} is to come",
        "month {2} is not over for orders",
    ),
    ("coordinator/{} ", "the order service "),
    (" is late: it has sent nothing", " has reported nothing yet"),
    (" has come to ", " has reported up to "),
    ("layers are compared, node by node", "each site's stock is compared with its account"),
    (
        "NOT_INVOICED: {} units of {}, receipt {} of {}, on order {}, line {}:",
        "no bill yet for {0} units of {1}, received on {3} for order {4}:",
    ),
    ("NOT_PAID_OUT: order {}, captured on ", "order {0} is not paid out yet, and was charged on "),
    (
        "NOT_MATCHED: statement {}, line {}: {*} is no payment, payout, voucher or exchange of this account",
        "bank line {2} is not matched",
    ),
    ("invoice {}, number {*} of supplier ", "bill {1} from supplier "),
    ("journal {}, number ", "journal "),
    (
        "the supplier's invoice {} has the same number {*}: {*} days apart",
        "the supplier has another bill with this number",
    ),
    (
        "the supplier's invoice {} has the near number {*}: {*} days apart",
        "the supplier's bill {1} has a similar number and amount",
    ),
    ("the supplier's invoice {}, number {*}, has the same", "the supplier's bill {1} has the same"),
    ("this statement waits for an owner", "only an owner can post a line of this size to an account"),
    (
        "{} prepared this statement: another person must approve it",
        "the line is on a statement that {0} imported, so somebody else posts it",
    ),
    ("the amount of a part is 0, or too large", "an amount is 0, or too large: correct it, or remove its row"),
    ("the books of {} are closed up to the day before {}: ", "the books are closed before {1}: "),
    (" \"\" ", " "),
];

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

/// Names the days, and each month that follows the word "month". A date after "like" shows how to type one.
fn with_dates(locale: &Locale, text: &str) -> String {
    let (mut words, mut before) = (Vec::new(), "");
    for word in text.split(' ') {
        let (bare, end) = punctuated(word);
        let month = if before.eq_ignore_ascii_case("month") { locale.month(bare) } else { bare.to_owned() };
        if month == bare {
            words.push(if before == "like" { word.to_owned() } else { full_day(locale, bare) + end });
        } else {
            words.pop();
            words.push(month + end);
        }
        before = word;
    }
    words.join(" ")
}

/// A finding as a sentence for a page.
pub fn finding(locale: &Locale, text: &str, currency: &str) -> String {
    let text = with_money(locale, &rephrased(without_command(text), PHRASES), currency);
    locale.with_site_names(&with_dates(locale, &for_people(&text)))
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
            (
                "coordinator/1 is late: its last fact is of 2027-01-02, and nothing says that no more of 2027-01 is to come",
                "",
                "January 2027 is not over for orders.",
            ),
            (
                "NOT_INVOICED: 1 units of SOCK, receipt floor-96363e6fb1 of 2027-01-02, on order PO-1, line 2: 4.00 GBP",
                "",
                "No bill yet for 1 unit of SOCK, received on 2 Jan 2027 for order PO-1: £4.00.",
            ),
            ("line 1: Expenses:Rent is on no purchase order", "GBP", "Line 1: Rent is on no purchase order."),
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

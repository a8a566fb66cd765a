//! Candidate documents for a bank statement line, ranked by amount, text and date. Each candidate states why it matches.
//!
//! Must not know: the source of documents, people's decisions.

use stockmesh_types::{BusinessDate, Currency, Money};

use crate::records::BankItem;

/// Maximum candidates for one line.
pub const MOST: usize = 5;
/// Days between a document and its line, at most.
pub const MOST_DAYS: i64 = 60;

/// Fewest letters and digits that an id needs to match as a substring of a text.
const SHORTEST_PART: usize = 5;
/// Maximum words of a text that are tried as ids.
const MOST_WORDS: usize = 16;

/// Points for each kind of evidence; 100 in total.
const SAME_AMOUNT: u32 = 50;
const NAMED: u32 = 30;
const PARTLY_NAMED: u32 = 20;
const PARTY: u32 = 10;
const NEAR: u32 = 10;
const WITHIN_DAYS: u32 = 5;
/// Points at which a candidate may be accepted without checking the others.
const CLEAR: u32 = SAME_AMOUNT + PARTY + NEAR;

/// A payment, payout, voucher or side of an exchange that is on no bank statement yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unbanked {
    /// Kind of its record: `payment`, `payout`, `voucher`, `exchange`.
    pub kind: String,
    /// Id.
    pub id: String,
    /// Provider or supplier; may be empty.
    pub party: String,
    /// Day.
    pub date: BusinessDate,
    /// Minor units at the bank, by the books: positive comes in.
    pub amount_minor: i64,
}

/// A document that may match a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// Document.
    pub document: Unbanked,
    /// Likelihood, from 0 to 100.
    pub points: u32,
    /// Evidence for the match, strongest first.
    pub reasons: Vec<String>,
    /// The document has the line's amount, and no other document is as likely.
    pub is_clear: bool,
}

/// Keeps only letters and digits, in upper case.
#[must_use]
pub fn squeezed(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

/// A rule's text as an erasure leaves it: other letters of the same widths. They follow from the text, so the erased document that removes a rule
/// still finds it in a restored backup.
#[must_use]
pub fn masked_rule(text: &str) -> String {
    let mix = |state: u64, byte: u8| (state ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    let mut state = squeezed(text).bytes().fold(0xcbf2_9ce4_8422_2325, mix);
    let mask = |letter: char| {
        if !letter.is_alphanumeric() {
            return letter;
        }
        state = mix(state, 1);
        let first = ['a', 'а', 'ａ', '𝐚'][letter.len_utf8() - 1];
        (first..).nth(usize::from(state.to_be_bytes()[1] % 26)).unwrap_or(first)
    };
    text.chars().map(mask).collect()
}

fn has_digit(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Words of a text that may be document ids: runs of id characters that contain a digit. A word with slashes is tried both whole and split at the
/// slashes.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_of_id = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '_' | '-' | '/');
    let pieces = |word: &'_ str| word.contains('/');
    let whole = text.split(move |letter| !is_of_id(letter));
    let parted = text.split(move |letter| !is_of_id(letter)).filter(move |word| pieces(word));
    let words = whole.chain(parted.flat_map(|word| word.split('/')));
    let trimmed = words.map(|word| word.trim_matches(['.', '_', '-', '/']));
    trimmed.filter(|word| word.len() > 1 && has_digit(word)).take(MOST_WORDS)
}

/// A line's words, in the forms that they are compared in.
struct Said<'a> {
    item: &'a BankItem,
    /// Reference and text, letters and digits alone.
    squeezed: String,
}

impl Said<'_> {
    /// Points for an id that the text has, and the reason.
    fn named(&self, id: &str) -> Option<(u32, String)> {
        let BankItem { reference, text, .. } = self.item;
        if words(reference).chain(words(text)).any(|word| word.eq_ignore_ascii_case(id)) {
            return Some((NAMED, format!("the text names {id}")));
        }
        let whole = squeezed(id);
        if whole.len() >= SHORTEST_PART && has_digit(&whole) && self.squeezed.contains(&whole) {
            return Some((NAMED, format!("the text names {id}")));
        }
        // Banks cut long ids, and take the letters before the number away.
        let parts = id.split(|letter: char| !letter.is_ascii_alphanumeric()).map(squeezed);
        let long = parts.filter(|part| part.len() >= SHORTEST_PART && has_digit(part));
        let part = long.filter(|part| self.squeezed.contains(part.as_str())).max_by_key(String::len);
        let cut = || {
            let words = words(reference).chain(words(text)).map(squeezed);
            words.filter(|word| word.len() > SHORTEST_PART && whole.starts_with(word.as_str())).max_by_key(String::len)
        };
        part.or_else(cut).map(|part| (PARTLY_NAMED, format!("the text has {part} of {id}")))
    }

    /// Points for the name of a provider or supplier, and the reason.
    fn party(&self, party: &str) -> Option<(u32, String)> {
        let name = squeezed(party);
        let is_named = name.len() > 2 && self.squeezed.contains(&name);
        is_named.then(|| (PARTY, format!("the text names {party}")))
    }
}

/// Points for the days between a document and the line, and the reason.
fn dated(line: BusinessDate, document: BusinessDate) -> (u32, String) {
    let days = line.days() - document.days();
    let apart = match days.unsigned_abs() {
        0 => return (NEAR, "it is of the same day".to_owned()),
        1 => "1 day".to_owned(),
        more => format!("{more} days"),
    };
    let points = match days.unsigned_abs() {
        1..=3 => NEAR,
        4..=10 => WITHIN_DAYS,
        _ => 0,
    };
    (points, format!("it is {apart} {}", if days > 0 { "older" } else { "younger" }))
}

/// Ranks the documents that may match a line, likeliest first; at most [`MOST`]. A document with a different amount is included only when the text
/// names it.
#[must_use]
pub fn candidates(line: &BankItem, documents: &[Unbanked], currency: Currency) -> Vec<Candidate> {
    let said = Said { item: line, squeezed: squeezed(&format!("{} {}", line.reference, line.text)) };
    let mut found: Vec<Candidate> = documents
        .iter()
        .filter(|document| (document.amount_minor > 0) == (line.amount_minor > 0))
        .filter(|document| (line.date.days() - document.date.days()).abs() <= MOST_DAYS)
        .filter_map(|document| {
            let same = document.amount_minor == line.amount_minor;
            let named = said.named(&document.id);
            if !same && named.is_none() {
                return None;
            }
            let amount = if same {
                (SAME_AMOUNT, "it has the same amount".to_owned())
            } else {
                let books = Money { currency, minor: document.amount_minor };
                (0, format!("it is {books} in the books"))
            };
            let signs = [Some(amount), named, said.party(&document.party), Some(dated(line.date, document.date))];
            let signs: Vec<_> = signs.into_iter().flatten().collect();
            let points = signs.iter().map(|(points, _)| points).sum();
            let reasons = signs.into_iter().map(|(_, reason)| reason).collect();
            Some(Candidate { document: document.clone(), points, reasons, is_clear: same && points >= CLEAR })
        })
        .collect();
    let apart = |one: &Candidate| (line.date.days() - one.document.date.days()).abs();
    found.sort_by(|a, b| {
        let order = b.points.cmp(&a.points).then_with(|| apart(a).cmp(&apart(b)));
        order.then_with(|| a.document.id.cmp(&b.document.id))
    });
    // Two that are equally likely are a question for a person.
    let best = found.first().map(|one| one.points);
    let is_alone = found.get(1).is_none_or(|second| Some(second.points) != best);
    for (at, one) in found.iter_mut().enumerate() {
        one.is_clear &= at == 0 && is_alone;
    }
    found.truncate(MOST);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(text: &str) -> BusinessDate {
        BusinessDate::parse(text).unwrap()
    }

    fn line(amount_minor: i64, reference: &str, text: &str) -> BankItem {
        let (reference, text) = (reference.to_owned(), text.to_owned());
        BankItem { date: day("2026-01-20"), amount_minor, reference, text, document: String::new(), matched: None }
    }

    fn document(id: &str, party: &str, date: &str, amount_minor: i64) -> Unbanked {
        let (kind, id, party) = ("payout".to_owned(), id.to_owned(), party.to_owned());
        Unbanked { kind, id, party, date: day(date), amount_minor }
    }

    fn ranked(line: &BankItem, documents: &[Unbanked]) -> Vec<(String, u32, bool)> {
        let found = candidates(line, documents, Currency::new("GBP").unwrap());
        found.into_iter().map(|one| (one.document.id, one.points, one.is_clear)).collect()
    }

    #[test]
    fn a_payout_is_found_by_amount_text_and_date() {
        let books = [
            document("ST-77", "Stripe", "2026-01-19", 2_346),
            document("ST-78", "Stripe", "2026-01-20", 2_346),
            document("ST-79", "Stripe", "2026-01-19", 9_900),
            document("PAY-1", "acme", "2026-01-19", -2_346),
        ];
        let named = line(2_346, "", "STRIPE PAYOUT ST-77");
        let of = |id: &str, points, is_clear| (id.to_owned(), points, is_clear);
        assert_eq!(ranked(&named, &books), [of("ST-77", 100, true), of("ST-78", 70, false)]);
        let why = &candidates(&named, &books, Currency::new("GBP").unwrap())[0].reasons;
        let reasons = ["it has the same amount", "the text names ST-77", "the text names Stripe", "it is 1 day older"];
        assert_eq!(why, &reasons);
        // Without the id both are as likely: a person looks.
        let bare = line(2_346, "", "STRIPE");
        assert_eq!(ranked(&bare, &books), [of("ST-78", 70, false), of("ST-77", 70, false)]);
        assert_eq!(ranked(&bare, &books[..1]), [of("ST-77", 70, true)]);
        // The amount alone is no proof.
        assert_eq!(ranked(&line(9_900, "", "TRANSFER"), &books), [of("ST-79", 60, false)]);
        assert_eq!(ranked(&line(-2_346, "ACME", ""), &books), [of("PAY-1", 70, true)]);
        assert!(ranked(&line(5, "", "STRIPE"), &books).is_empty());
    }

    #[test]
    fn banks_write_ids_in_their_own_way() {
        for (id, text, points) in [
            ("ST-77", "payout:st-77/2026", 90),
            ("ST-77", "PAYOUT ST 77 A", 60),
            ("po_1MabCDEF234", "STRIPE PO1MABCDEF234", 90),
            ("po_1MabCDEF234", "PO 1MABCDEF234 X", 90),
            ("po_1MabCDEF234", "REF 1MABCDEF234", 80),
            ("po_1MabCDEF234", "REF PO1MABCD", 80),
            ("91000000001", "SHOPIFY 91000000001", 90),
            ("7", "ROOM 7", 60),
            ("2026", "January 2026", 90),
        ] {
            let books = [document(id, "", "2026-01-20", 1_000)];
            let found = ranked(&line(1_000, "", text), &books);
            assert_eq!(found[0].1, points, "{id} in {text:?}");
        }
    }

    #[test]
    fn another_amount_is_shown_when_the_text_names_the_document() {
        let books = [document("ST-77", "Stripe", "2026-01-19", 2_346)];
        let found = candidates(&line(2_300, "ST-77", ""), &books, Currency::new("GBP").unwrap());
        assert_eq!((found[0].is_clear, found[0].reasons[0].as_str()), (false, "it is 23.46 GBP in the books"));
        assert!(ranked(&line(2_300, "", "STRIPE"), &books).is_empty());
        // A document of another season is another one.
        let old = [document("ST-77", "Stripe", "2025-11-01", 2_346)];
        assert!(ranked(&line(2_346, "ST-77", ""), &old).is_empty());
    }
}

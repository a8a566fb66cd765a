//! Splits records and queries into words, and matches them. Case, accents, punctuation and leading zeros don't count.
//!
//! The index stores these words: after a change here, add a migration that empties `search_backfill`, so that records are indexed again.
//! Must not know: the database.

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::{decompose_canonical, is_combining_mark};

use crate::keys::{Keys, hex};

/// Letters of a word that count.
const MAX_LETTERS: usize = 32;
/// Terms of a query that count.
const MAX_TERMS: usize = 12;
/// A word that changes between letters and digits more often is a random code, whose parts nobody searches for.
const MAX_PARTS: usize = 4;

/// Letters that stripping accents does not settle, each with its short and its long spelling.
const SPELLINGS: [(char, [&str; 2]); 14] = [
    ('ä', ["a", "ae"]),
    ('ö', ["o", "oe"]),
    ('ü', ["u", "ue"]),
    ('å', ["a", "aa"]),
    ('ø', ["o", "oe"]),
    ('đ', ["d", "dj"]),
    ('æ', ["ae"; 2]),
    ('œ', ["oe"; 2]),
    ('ß', ["ss"; 2]),
    ('þ', ["th"; 2]),
    ('ð', ["d"; 2]),
    ('ł', ["l"; 2]),
    ('ı', ["i"; 2]),
    ('ς', ["σ"; 2]),
];

/// Quality of a match, the better first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Match {
    /// Every term is a whole word.
    Whole,
    /// Some term is only the beginning of a word.
    Part,
}

/// The words by which a record is found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Words(pub(super) BTreeSet<String>);

impl Words {
    /// Adds the words of a text. `SHOP1002` is found by `1002` too, and `O'Brien` by `brien`.
    #[must_use]
    pub fn with(mut self, text: &str) -> Self {
        self.0.extend(runs(text).iter().flat_map(|run| endings(run)).flat_map(spellings));
        self
    }

    /// Adds a barcode. A number matches only in full: otherwise size `42` would find every German product.
    #[must_use]
    pub fn with_barcode(mut self, code: &str) -> Self {
        if !is_number(code) {
            return self.with(code);
        }
        self.0.insert(in_full(&normalised(code, 0)));
        self
    }

    /// Adds a text that only [`Query::exact`] finds. For a [`PersonalIndex`](super::PersonalIndex).
    #[must_use]
    pub fn with_exact(mut self, keys: &Keys, text: &str) -> Self {
        self.0.insert(exact(keys, text));
        self
    }

    /// The stored form, in which a blank precedes each word.
    pub(super) fn joined(&self) -> String {
        self.0.iter().flat_map(|word| [" ", word.as_str()]).collect()
    }
}

/// The spellings of one word of a query.
pub(super) type Term = BTreeSet<String>;

/// A typed text. A record matches if each term begins one of its words. A text without words matches nothing.
#[derive(Clone, Debug)]
pub struct Query(pub(super) Vec<Term>);

impl Query {
    /// Takes any text.
    #[must_use]
    pub fn new(text: &str) -> Self {
        let term = |run: &String| {
            let mut term = spellings(run);
            term.extend(is_number(run).then(|| in_full(&normalised(run, 0))));
            term
        };
        Self(runs(text).iter().map(term).filter(|term| !term.is_empty()).take(MAX_TERMS).collect())
    }

    /// Finds the records that have all these texts from [`Words::with_exact`].
    #[must_use]
    pub fn exact(keys: &Keys, texts: impl Iterator<Item = String>) -> Self {
        Self(texts.map(|text| Term::from([exact(keys, &text)])).collect())
    }

    /// `None`: the record does not match.
    #[must_use]
    pub fn matches(&self, words: &Words) -> Option<Match> {
        self.matches_joined(&words.joined())
    }

    pub(super) fn matches_joined(&self, words: &str) -> Option<Match> {
        let mut worst: Option<Match> = None;
        for term in &self.0 {
            let rests = term
                .iter()
                .flat_map(|start| words.split(' ').filter_map(move |word| word.strip_prefix(start.as_str())));
            let best = rests.map(|rest| if rest.is_empty() { Match::Whole } else { Match::Part }).min()?;
            worst = worst.max(Some(best));
        }
        worst
    }
}

fn is_apostrophe(letter: char) -> bool {
    matches!(letter, '\'' | '’')
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Encloses a number, so that it neither begins another word nor is begun by one.
fn in_full(number: &str) -> String {
    format!("#{number}#")
}

/// The words of a text as it spells them, in lower case.
fn runs(text: &str) -> Vec<String> {
    let lower: String =
        if text.is_ascii() { text.to_ascii_lowercase() } else { text.nfkc().flat_map(char::to_lowercase).collect() };
    let is_gap = |letter: char| !(letter.is_alphanumeric() || is_combining_mark(letter) || is_apostrophe(letter));
    lower.split(is_gap).filter(|run| !run.is_empty()).map(str::to_owned).collect()
}

/// A run, and its rest after each apostrophe and each change between letters and digits.
fn endings(run: &str) -> Vec<&str> {
    let mut endings = vec![run];
    for (before, (at, letter)) in run.chars().zip(run.char_indices().skip(1)) {
        if is_apostrophe(before) || before.is_ascii_digit() != letter.is_ascii_digit() {
            endings.push(&run[at..]);
        }
    }
    if endings.len() > MAX_PARTS {
        endings.truncate(1);
    }
    endings
}

/// `muller` and `mueller` for `müller`; one spelling for most words.
fn spellings(run: &str) -> BTreeSet<String> {
    let columns = if run.is_ascii() { 0..1 } else { 0..2 };
    columns.map(|column| normalised(run, column)).filter(|word| !word.is_empty()).collect()
}

/// Only the letters and digits of a run, by one column of [`SPELLINGS`].
fn normalised(run: &str, column: usize) -> String {
    let mut word = String::new();
    for letter in run.chars() {
        if letter.is_ascii_alphanumeric() {
            word.push(letter);
            continue;
        }
        match SPELLINGS.iter().find(|(known, _)| *known == letter) {
            Some((_, spelled)) => word.push_str(spelled[column]),
            None => decompose_canonical(letter, |part| {
                if part.is_alphanumeric() && !is_combining_mark(part) {
                    word.push(part);
                }
            }),
        }
    }
    let zeros = word.as_bytes().windows(2).take_while(|pair| pair[0] == b'0' && pair[1].is_ascii_digit()).count();
    word[zeros..].chars().take(MAX_LETTERS).collect()
}

/// A word that nobody can type. It is hashed, so that its first letters tell it from others.
fn exact(keys: &Keys, text: &str) -> String {
    format!("={}", hex(&keys.word(text)))
}

#[cfg(test)]
mod tests {
    use super::Match::{Part, Whole};
    use super::*;

    fn words(text: &str) -> Words {
        Words::default().with(text)
    }

    #[test]
    fn each_term_must_begin_a_word() {
        for (record, query, expected) in [
            ("SHOP-1002", "1002", Some(Whole)),
            ("SHOP-1002", " shop-1002 ", Some(Whole)),
            ("SHOP-10029", "#1002", Some(Part)),
            ("SHOP-21002", "1002", None),
            ("SHOP1002", "shop 1002", Some(Part)),
            ("SHOP-001002", "1002", Some(Whole)),
            ("SHOP-0", "000", Some(Whole)),
            ("Hoodie, blue", "BLU hood", Some(Part)),
            ("Hoodie, red", "hood blu", None),
            ("Hoodie", "oodie", None),
            ("Hoodie", "hoodies", None),
            ("O’Brien", "o'bri", Some(Part)),
            ("O'Brien", "brien", Some(Whole)),
            ("Hoodie", "", None),
            ("Hoodie", "% _ '", None),
        ] {
            assert_eq!(Query::new(query).matches(&words(record)), expected, "{query:?} in {record:?}");
        }
    }

    #[test]
    fn accents_match_in_either_spelling() {
        for (record, queries) in [
            ("Müller", &["muell", "müll", "mull", "MU\u{308}LL"][..]),
            ("Mueller", &["müll"]),
            ("Bjork", &["björk"]),
            ("Weißkopf", &["weiss"]),
            ("Zoë Łukasz-Ørsted", &["zoe lukasz orsted", "oerst"]),
            ("İPEK", &["ipek"]),
            ("ΝΊΚΟΣ", &["νικος"]),
        ] {
            for query in queries {
                assert!(Query::new(query).matches(&words(record)).is_some(), "{query:?} in {record:?}");
            }
        }
        assert_eq!(Query::new("shoe").matches(&words("shop")), None, "a typed `oe` is no umlaut");
    }

    #[test]
    fn a_barcode_matches_in_full_and_in_any_of_its_lengths() {
        let item = words("Jeans").with_barcode("036000291452").with_barcode("BOX-7");
        let found = |query| Query::new(query).matches(&item).is_some();
        assert_eq!(["036000291452", "00036000291452", "box-7"].map(found), [true; 3]);
        assert_eq!(["jeans 36", "03600029145"].map(found), [false; 2]);
    }

    #[test]
    fn a_record_has_few_words_and_short_ones() {
        assert_eq!(words("SHOP-1002").joined(), " 1002 shop");
        assert_eq!(words("order_01J9X3K4M5").joined(), " 1j9x3k4m5 order");
        let long = "x".repeat(200);
        assert_eq!(words(&long).joined().len(), 1 + MAX_LETTERS);
        assert_eq!(Query::new(&long).matches(&words(&long)), Some(Whole));
    }
}

//! The kind and number of a document, and the order that it refers to.

use crate::labels::{Label, fold};
use crate::layout::{Layout, only, without_punctuation};
use crate::{Kind, amounts, dates};

/// The longest number that the books take.
const MAX_NUMBER_CHARS: usize = 40;

fn has_digit(text: &str) -> bool {
    text.contains(|letter: char| letter.is_ascii_digit())
}

/// The document number that a text begins with: `INV-17`, `FV 12/2026`, `2026 0017`.
fn reference(text: &str) -> Option<String> {
    let words: Vec<&str> = text.split(' ').collect();
    let is_series = words[0].len() <= 4 && words[0].bytes().all(|byte| byte.is_ascii_uppercase());
    let is_part = |word: &&&str| (has_digit(word) || **word == "/") && dates::leading(word).is_none();
    let length = usize::from(is_series) + words.iter().skip(is_series.into()).take_while(is_part).count();
    let number = words[..length].join(" ").trim_end_matches(|letter: char| !letter.is_alphanumeric()).to_owned();
    let is_money = matches!(amounts::find(&number)[..], [found] if found.has_cents);
    let is_clean = number.chars().all(|letter| letter.is_alphanumeric() || " -/._".contains(letter));
    let fits = has_digit(&number) && is_clean && number.chars().count() <= MAX_NUMBER_CHARS;
    (fits && !is_money && dates::leading(text).is_none()).then_some(number)
}

/// Like [`reference`], for a vague label: below "Invoice", "12 High Street" is an address.
fn lone_reference(text: &str) -> Option<String> {
    let (labels, mut text) = (crate::labels::find(text), text);
    if let Some(span) = labels.first().filter(|span| span.is_first && span.label == Label::Number) {
        text = without_punctuation(&text[span.end..]);
    }
    let number = reference(text)?;
    let rest = without_punctuation(&text[number.len()..]);
    (rest.is_empty() || !dates::all(rest).is_empty()).then_some(number)
}

/// The first title decides, because a bill may name its quote, and a credit note its bill.
pub(crate) fn kind(layout: &Layout) -> Kind {
    let mut titles = layout.phrases().filter_map(|phrase| {
        let span = phrase.first_label()?;
        let rest = without_punctuation(&phrase.text[span.end..]);
        let kind = match span.label {
            Label::Title => Kind::Bill,
            Label::CreditTitle | Label::CreditNumber => Kind::CreditNote,
            Label::ProFormaTitle => Kind::ProForma,
            Label::BillNumber if !rest.is_empty() && !phrase.text.contains(':') => Kind::Bill,
            _ => return None,
        };
        (rest.is_empty() || lone_reference(rest).is_some()).then_some(kind)
    });
    titles.next().unwrap_or_default()
}

pub(crate) fn number(layout: &Layout, kind: Kind) -> Option<String> {
    let labelled = |label| layout.values(label, reference).into_iter().next();
    let titled = |label| layout.values(label, lone_reference).into_iter().next();
    let own = match kind {
        Kind::Bill => None,
        Kind::CreditNote => labelled(Label::CreditNumber).or_else(|| titled(Label::CreditTitle)),
        Kind::ProForma => titled(Label::ProFormaTitle),
    };
    // "No." also heads the column of line numbers.
    let bare = || only(layout.values(Label::Number, lone_reference).into_iter().filter(|number| number.len() > 2));
    own.or_else(|| labelled(Label::BillNumber)).or_else(|| titled(Label::Title)).or_else(bare)
}

pub(crate) fn purchase_order(layout: &Layout) -> Option<String> {
    let ours = layout.values(Label::PurchaseOrder, reference);
    only(if ours.is_empty() { layout.values(Label::Order, lone_reference) } else { ours })
}

/// Whether it is titled or numbered in another language than English.
pub(crate) fn is_continental(layout: &Layout) -> bool {
    let stems = ["rechnung", "factu", "faktur", "fattura", "fatura"];
    layout.phrases().any(|phrase| {
        let label = phrase.first_label().map(|span| fold(&phrase.text[..span.end])).unwrap_or_default();
        stems.iter().any(|stem| label.contains(stem))
    })
}

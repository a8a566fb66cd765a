//! Dates in figures and in words, and the order of day and month.

use stockmesh_types::BusinessDate;

use crate::labels::{Label, Token, tokens};
use crate::layout::{Layout, only};
use crate::{Date, header};

/// Three or more first letters of a name stand for it, if they fit one month only.
const MONTHS: [&str; 12] = [
    "january januari janner janvier enero gennaio janeiro stycznia ledna",
    "february februari fevrier febrero febbraio fevereiro lutego unora",
    "march marzo mrz mars maart mrt marco marca marts brezna",
    "aprile avril abril kwietnia dubna",
    "mayo maio mei maggio maja kvetna",
    "june junio juin giugno junho czerwca cervna",
    "july julio juillet luglio julho lipca cervence",
    "augustus augusti aout agosto sierpnia srpna",
    "september septembre septiembre settembre setembro wrzesnia zari",
    "october oktober octobre octubre ottobre outubro pazdziernika rijna",
    "november novembre noviembre novembro listopada listopadu",
    "december dezember decembre diciembre dicembre dezembro desember grudnia prosince",
];
/// Words within a date, or between a label and its date.
const FILLERS: &str = "st nd rd th er of de del on at by le du am vom zum den dnia \
                       monday tuesday wednesday thursday friday saturday sunday mon tue wed thu fri sat sun";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    DayFirst,
    MonthFirst,
}

/// The meanings of a printed date in each order.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct PrintedDate {
    day_first: Option<BusinessDate>,
    month_first: Option<BusinessDate>,
}

impl PrintedDate {
    fn resolve(self, order: Option<Order>) -> Option<Date> {
        let day = match (self.day_first, self.month_first, order) {
            (Some(a), Some(b), None) if a != b => return Some(Date::Either(a.to_string(), b.to_string())),
            (_, Some(day), Some(Order::MonthFirst)) => day,
            (a, b, _) => a.or(b)?,
        };
        Some(Date::Certain(day.to_string()))
    }
}

fn month(word: &str) -> Option<String> {
    let fits = |names: &str| word.len() >= 3 && names.split(' ').any(|name| name.starts_with(word));
    only((1..).zip(MONTHS).filter(|(_, names)| fits(names))).map(|(number, _): (u8, _)| number.to_string())
}

fn day(year: &str, month: &str, day: &str) -> Option<BusinessDate> {
    let year = if year.len() == 2 { format!("20{year}") } else { year.to_owned() };
    BusinessDate::parse(&format!("{year}-{month:0>2}-{day:0>2}")).ok().filter(|_| year.starts_with("20"))
}

fn parse(text: &str, parts: &[Token]) -> Option<PrintedDate> {
    let [first, second, third, ..] = parts else { return None };
    let [a, b, c] = [first, second, third].map(|token| token.folded.as_str());
    // A document number may begin like a date.
    let rest = text[third.end..].trim_start_matches(['-', '/']);
    if !c.starts_with(char::is_numeric) || rest.starts_with(char::is_alphanumeric) && rest != "r." {
        return None;
    }
    let mark = text[first.end..second.start].trim();
    let is_numeric = [".", "/", "-"].contains(&mark) && text[second.end..third.start].trim() == mark;
    let (day_first, month_first) = match (month(a), month(b)) {
        (Some(month), _) => [day(c, &month, b); 2].into(),
        (_, Some(month)) => [day(c, &month, a); 2].into(),
        _ if !is_numeric => return None,
        _ if a.len() == 4 => [day(a, b, c); 2].into(),
        _ if mark == "." => [day(c, b, a); 2].into(),
        _ => (day(c, b, a), day(c, a, b)),
    };
    day_first.or(month_first).map(|_| PrintedDate { day_first, month_first })
}

fn parts(text: &str) -> Vec<Token> {
    tokens(text).into_iter().filter(|token| !FILLERS.split(' ').any(|word| word == token.folded)).collect()
}

/// The date that a text begins with.
pub(crate) fn leading(text: &str) -> Option<PrintedDate> {
    parse(text, &parts(text))
}

pub(crate) fn all(text: &str) -> Vec<PrintedDate> {
    let begins_word = |parts: &&[Token]| parts[0].start == 0 || text[..parts[0].start].ends_with([' ', ':', '(']);
    parts(text).windows(3).filter(begins_word).filter_map(|parts| parse(text, parts)).collect()
}

/// The order that the document's dates prove, or else the one of its language or of the pound.
pub(crate) fn order(layout: &Layout, currency: Option<&str>) -> Option<Order> {
    // A British sort code looks like a date.
    let rows = layout
        .rows
        .iter()
        .filter(|row| row.iter().flat_map(|phrase| &phrase.labels).all(|span| span.label != Label::SortCode));
    let proof = |date: PrintedDate| match (date.day_first, date.month_first) {
        (_, None) => Some(Order::DayFirst),
        (None, _) => Some(Order::MonthFirst),
        _ => None,
    };
    let proofs: Vec<Order> = rows.flatten().flat_map(|phrase| all(&phrase.text)).filter_map(proof).collect();
    if proofs.is_empty() && (currency == Some("GBP") || header::is_continental(layout)) {
        return Some(Order::DayFirst);
    }
    only(proofs)
}

pub(crate) fn issued(layout: &Layout, order: Option<Order>) -> Option<Date> {
    let labelled = |label| layout.values(label, leading).into_iter().next();
    // "Invoice 17 of 3 May 2026"
    let in_title = || {
        let is_title =
            |label| matches!(label, Label::Title | Label::BillNumber | Label::CreditTitle | Label::CreditNumber);
        let mut titles = layout
            .phrases()
            .filter(|phrase| matches!(phrase.labels[..], [span] if span.is_first && is_title(span.label)));
        titles.find_map(|phrase| only(all(&phrase.text)))
    };
    // A letter's date has no label.
    let sole = || {
        let due = layout.values(Label::DueDate, leading).into_iter().next();
        only(layout.phrases().flat_map(|phrase| all(&phrase.text)).filter(|date| Some(*date) != due))
    };
    labelled(Label::BillDate).or_else(in_title).or_else(|| labelled(Label::Date)).or_else(sole)?.resolve(order)
}

pub(crate) fn due(layout: &Layout, order: Option<Order>) -> Option<Date> {
    let mut dates = layout.values(Label::DueDate, leading);
    dates.extend(layout.values(Label::Payable, leading));
    only(dates.into_iter().filter_map(|date| date.resolve(order)))
}

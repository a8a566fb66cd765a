//! Reads typed lists and measures: weekdays, dates, countries, postcodes and weights.
//!
//! Must not know: the form or file that they come from.

use std::collections::BTreeSet;

use kit::web::locale::Locale;
use kit::web::{Entries, Field};
use stockmesh_proto::coordinator::v1::DateRange;
use stockmesh_tables::typed;
use stockmesh_types::{Reason, Reject};

use super::review::check_prefixes;
use crate::sites::week::read_days;

const UNITS: [(&str, f64); 9] = [
    ("kg", 1_000.0),
    ("kgs", 1_000.0),
    ("kilos", 1_000.0),
    ("g", 1.0),
    ("gram", 1.0),
    ("grams", 1.0),
    ("lb", 453.592_37),
    ("lbs", 453.592_37),
    ("oz", 28.349_523),
];
const MAX_GRAMS: f64 = 1e9;

pub fn invalid(message: impl Into<String>) -> Reject {
    Reject::new(Reason::InvalidValue, message.into())
}

/// Reads a field's text with `read`, and marks the field if that fails.
pub fn read<T>(
    entries: &Entries,
    field: &Field<'_>,
    read: impl FnOnce(&str) -> Result<T, String>,
) -> Result<T, Reject> {
    read(&entries.text(field)?).map_err(|message| entries.blame(field, invalid(message)))
}

fn items(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ';', '\n']).map(str::trim).filter(|item| !item.is_empty())
}

fn distinct<T: Ord + Clone>(mut all: Vec<T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    all.retain(|one| seen.insert(one.clone()));
    all
}

/// `Mon-Fri, Sun`; an empty text has no days.
pub fn weekdays(text: &str) -> Result<Vec<u32>, String> {
    if text.is_empty() { Ok(Vec::new()) } else { read_days(text).map_err(|reject| reject.message) }
}

pub fn dates(text: &str) -> Result<Vec<String>, String> {
    items(text).map(|item| typed::day(item).map(|day| day.to_string())).collect()
}

/// Two optional date fields as a range.
pub fn range(entries: &Entries, first: &Field<'_>, last: &Field<'_>) -> Result<Option<DateRange>, Reject> {
    let range = DateRange { first_date: entries.text(first)?, last_date: entries.text(last)? };
    if !range.last_date.is_empty() && range.last_date < range.first_date {
        return Err(entries.blame(last, invalid("the last day is before the first")));
    }
    Ok(Some(range).filter(|range| *range != DateRange::default()))
}

/// Codes of countries, from their names or codes.
pub fn countries(text: &str) -> Result<Vec<String>, String> {
    items(text).map(typed::country).collect::<Result<_, _>>().map(distinct)
}

/// Countries as [`countries`] reads them again.
pub fn written_countries(locale: &Locale, codes: &[String]) -> String {
    let written = |code: &String| {
        Some(locale.country(code))
            .filter(|name| countries(name) == Ok(vec![code.clone()]))
            .unwrap_or_else(|| code.clone())
    };
    codes.iter().map(written).collect::<Vec<_>>().join(", ")
}

pub fn listed_prefixes(text: &str) -> Vec<String> {
    distinct(items(text).map(|item| item.trim_end_matches('*').to_uppercase()).collect())
}

/// Beginnings of postcodes of these countries.
pub fn prefixes(text: &str, countries: &[String]) -> Result<Vec<String>, String> {
    let prefixes = listed_prefixes(text);
    if countries.is_empty() && !prefixes.is_empty() {
        return Err("postcodes need their country".to_owned());
    }
    check_prefixes(countries, &prefixes).map_err(|reject| reject.message)?;
    Ok(prefixes)
}

pub fn is_unit(word: &str) -> bool {
    UNITS.iter().any(|(name, _)| word.eq_ignore_ascii_case(name))
}

/// Grams of the unit of weight that a text names.
pub fn unit(text: &str) -> Option<f64> {
    let text = text.to_lowercase();
    let mut words = text.split(|letter: char| !letter.is_alphabetic());
    words.find_map(|word| UNITS.iter().find(|(name, _)| *name == word)).map(|(_, grams)| *grams)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Weight {
    pub grams: i64,
    /// Grams of its last decimal, so that `2.01 kg` is known to follow `2 kg`.
    pub step: i64,
}

/// `2 kg`, `500g`, `1,5` in the unit `usual`.
pub fn weight(text: &str, usual: Option<f64>) -> Result<Weight, String> {
    let text = text.trim();
    let wrong = || format!("{text:?} is no weight like 2 kg or 500 g");
    let (number, rest) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let number: String = number.split_whitespace().collect();
    if number.is_empty() || (!rest.is_empty() && !is_unit(rest.trim_end_matches('.'))) {
        return Err(wrong());
    }
    let each = unit(rest)
        .or(usual)
        .ok_or_else(|| format!("{text:?} has no unit: write kg or g behind it, or in its heading"))?;
    let (whole, decimals) = number.split_once(['.', ',']).unwrap_or((&number, ""));
    // Grams have no thousandths, so three digits are a group.
    let (whole, decimals) = if each < 2.0 && decimals.len() == 3 {
        (format!("{whole}{decimals}"), "")
    } else {
        (whole.to_owned(), decimals)
    };
    let is_plain = whole.bytes().chain(decimals.bytes()).all(|byte| byte.is_ascii_digit());
    let value = format!("{whole}.{decimals}").parse::<f64>().ok().filter(|value| is_plain && value * each <= MAX_GRAMS);
    let step = if decimals.is_empty() { 1.0 } else { decimals.bytes().fold(each, |step, _| step / 10.0) };
    Ok(Weight { grams: (value.ok_or_else(wrong)? * each).round() as i64, step: (step.ceil() as i64).max(1) })
}

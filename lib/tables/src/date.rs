//! Dates and times as people and spreadsheets write them: `2026-12-31`, `31.12.2026`, `12/31/2026 9:15`, `31 Dec 2026`.
//!
//! `03/12/2026` may be in December or in March. Such a text keeps both readings until the other dates of its file decide.

use std::ops::RangeInclusive;

use stockmesh_types::BusinessDate;

/// Order of the numbers in a date with slashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// `31/12/2026`
    DayFirst,
    /// `12/31/2026`
    MonthFirst,
}

/// The possible meanings of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    /// One meaning, and the date order that the text reveals.
    Sure(BusinessDate, Option<DateOrder>),
    /// Both readings are valid dates.
    Either { day_first: BusinessDate, month_first: BusinessDate },
}

/// Prefixes of month names in English, German, French, Spanish, Italian, Dutch and Portuguese.
const MONTHS: [&str; 12] = [
    "jan jän ene gen",
    "feb fév fev",
    "mar mär maa mrz",
    "apr avr abr",
    "may mai mei mag",
    "jun juin giu",
    "jul juil lug",
    "aug aoû aou ago",
    "sep set",
    "oct okt ott out",
    "nov",
    "dec déc dez dic",
];

fn month_of(name: &str) -> Option<u32> {
    let name = name.trim_end_matches('.').to_lowercase();
    if name.chars().count() < 3 || !name.chars().all(char::is_alphabetic) {
        return None;
    }
    let named = |starts: &&str| starts.split(' ').any(|start| name.starts_with(start));
    (1..).zip(MONTHS.iter()).find(|(_, starts)| named(starts)).map(|(month, _)| month)
}

fn day(year: u32, month: u32, day: u32) -> Option<BusinessDate> {
    // Years of two digits are those of this century.
    let year = if year < 100 { 2000 + year } else { year };
    (1900..=2999).contains(&year).then(|| BusinessDate::parse(&format!("{year:04}-{month:02}-{day:02}")).ok()).flatten()
}

/// Parses a date; `None`: the text is not a date.
pub(crate) fn read(text: &str) -> Option<Reading> {
    let text = text.trim();
    let sure = |date: Option<BusinessDate>| date.map(|date| Reading::Sure(date, None));
    if text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return sure(day(text[..4].parse().ok()?, text[4..6].parse().ok()?, text[6..].parse().ok()?));
    }
    let parts: Vec<&str> =
        text.split(['-', '/', '.', ' ', ',', '\u{a0}']).map(str::trim).filter(|part| !part.is_empty()).collect();
    let [first, second, third] = parts.as_slice() else { return None };
    let number = |part: &str| part.parse::<u32>().ok().filter(|_| part.len() <= 4);
    if let Some(month) = month_of(second) {
        let (first, third) = (number(first)?, number(third)?);
        return sure(if first > 31 { day(first, month, third) } else { day(third, month, first) });
    }
    if let Some(month) = month_of(first) {
        return sure(day(number(third)?, month, number(second)?));
    }
    if first.len() == 4 {
        return sure(day(number(first)?, number(second)?, number(third)?));
    }
    let (first, second) = (number(first)?, number(second)?);
    // `26-12-31` begins with its year, and `26.12.31` ends with it: the one is not guessed at.
    let year = number(third).filter(|_| third.len() == 4 || (third.len() == 2 && !text.contains('-')))?;
    let (day_first, month_first) = (day(year, second, first), day(year, first, second));
    if text.contains('.') {
        return sure(day_first);
    }
    match (day_first, month_first) {
        (Some(day_first), Some(month_first)) if day_first == month_first => sure(Some(day_first)),
        (Some(day_first), Some(month_first)) => Some(Reading::Either { day_first, month_first }),
        (Some(date), None) => Some(Reading::Sure(date, Some(DateOrder::DayFirst))),
        (None, Some(date)) => Some(Reading::Sure(date, Some(DateOrder::MonthFirst))),
        (None, None) => None,
    }
}

/// Splits a text into its date and its time of day, in milliseconds (0 without a time). `None`: the text after the date is not a time.
pub(crate) fn timed(text: &str) -> Option<(&str, i64)> {
    let text = text.trim();
    let Some(colon) = text.find(':') else { return Some((text, 0)) };
    let (begins, between) = text[..colon].char_indices().rev().find(|(_, character)| !character.is_ascii_digit())?;
    let (date, time) = (text[..begins].trim(), text[begins + between.len_utf8()..].trim());
    let (time, later) = match time.to_ascii_lowercase() {
        small if small.ends_with("am") => (time[..time.len() - 2].trim(), Some(0)),
        small if small.ends_with("pm") => (time[..time.len() - 2].trim(), Some(12)),
        _ => (time.trim_end_matches(['Z', 'z']), None),
    };
    let (clock, ahead) = match time.rfind(['+', '-']) {
        Some(at) => (time[..at].trim(), offset_ms(&time[at..])?),
        None => (time, 0),
    };
    let mut parts = clock.split(':');
    let (hour, minute) = (parts.next()?.parse::<i64>().ok()?, parts.next()?.parse::<i64>().ok()?);
    let (second, part) = match parts.next() {
        Some(second) => second.split_once('.').unwrap_or((second, "")),
        None => ("0", ""),
    };
    let second = second.parse::<i64>().ok()?;
    let thousandths: i64 = format!("{:0<3}", part.chars().take(3).collect::<String>()).parse().ok()?;
    let hour = match later {
        Some(later) if (1..=12).contains(&hour) => hour % 12 + later,
        Some(_) => return None,
        None => hour,
    };
    let within = (0..24).contains(&hour) && (0..60).contains(&minute) && (0..60).contains(&second);
    let of_day = ((hour * 60 + minute) * 60 + second) * 1_000 + thousandths;
    (within && parts.next().is_none()).then_some((date, of_day - ahead))
}

/// `+01:00`, `-0500`
fn offset_ms(text: &str) -> Option<i64> {
    let digits: String = text[1..].chars().filter(|character| *character != ':').collect();
    let (hours, minutes) = match digits.len() {
        2 => (digits.as_str(), "0"),
        4 => digits.split_at(2),
        _ => return None,
    };
    let ms = (hours.parse::<i64>().ok()? * 60 + minutes.parse::<i64>().ok()?) * 60_000;
    Some(if text.starts_with('-') { -ms } else { ms })
}

impl Reading {
    /// The date in a file whose dates have this order.
    ///
    /// # Errors
    /// The date is ambiguous; the message names both meanings.
    pub fn resolve(self, order: Option<DateOrder>) -> Result<BusinessDate, String> {
        match (self, order) {
            (Self::Sure(date, _), _) => Ok(date),
            (Self::Either { day_first, .. }, Some(DateOrder::DayFirst)) => Ok(day_first),
            (Self::Either { month_first, .. }, Some(DateOrder::MonthFirst)) => Ok(month_first),
            (Self::Either { day_first, month_first }, None) => {
                Err(format!("can mean {day_first} or {month_first}: write it as one of them"))
            }
        }
    }

    /// The date order that the text reveals, given that every date lies within `days`.
    fn order(self, days: Option<&RangeInclusive<BusinessDate>>) -> Option<DateOrder> {
        match self {
            Self::Sure(_, order) => order,
            Self::Either { day_first, month_first } => {
                let days = days?;
                match (days.contains(&day_first), days.contains(&month_first)) {
                    (true, false) => Some(DateOrder::DayFirst),
                    (false, true) => Some(DateOrder::MonthFirst),
                    _ => None,
                }
            }
        }
    }
}

/// The order that the dates of a file agree on.
pub(crate) fn order_of(
    dates: impl Iterator<Item = Reading>,
    days: Option<&RangeInclusive<BusinessDate>>,
) -> Option<DateOrder> {
    let mut seen = None;
    for order in dates.filter_map(|date| date.order(days)) {
        if seen.is_some_and(|seen| seen != order) {
            return None;
        }
        seen = Some(order);
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    fn date(text: &str, order: Option<DateOrder>) -> Option<String> {
        read(text)?.resolve(order).ok().map(|date| date.to_string())
    }

    #[test]
    fn dates_with_one_meaning_need_no_order() {
        for text in [
            "2026-12-31",
            "2026/12/31",
            "2026-12-31 ",
            "20261231",
            "31.12.2026",
            "31.12.26",
            "31/12/2026",
            "12/31/2026",
            "31-12-2026",
            "31 Dec 2026",
            "31-Dec-26",
            "31. Dezember 2026",
            "31 décembre 2026",
            "Dec 31, 2026",
            "December 31 2026",
            "2026-Dec-31",
        ] {
            assert_eq!(date(text, None).as_deref(), Some("2026-12-31"), "{text}");
        }
        for text in [
            "",
            "46358",
            "2026-13-01",
            "30.02.2026",
            "31/31/2026",
            "yesterday",
            "1/2",
            "2026-12",
            "1.2.3.2026",
            "26-12-31",
        ] {
            assert_eq!(date(text, Some(DateOrder::DayFirst)), None, "{text}");
        }
    }

    #[test]
    fn the_other_dates_decide_between_day_and_month() {
        assert_eq!(date("03/12/2026", Some(DateOrder::DayFirst)).as_deref(), Some("2026-12-03"));
        assert_eq!(date("03/12/2026", Some(DateOrder::MonthFirst)).as_deref(), Some("2026-03-12"));
        assert!(read("03/12/2026").unwrap().resolve(None).unwrap_err().contains("2026-12-03 or 2026-03-12"));
        assert_eq!(date("03/03/2026", None).as_deref(), Some("2026-03-03"));
        // Dots are written where the day comes first.
        assert_eq!(date("03.12.2026", Some(DateOrder::MonthFirst)).as_deref(), Some("2026-12-03"));
        let order = |texts: &[&str], days| order_of(texts.iter().filter_map(|text| read(text)), days);
        assert_eq!(order(&["03/12/2026", "13/12/2026"], None), Some(DateOrder::DayFirst));
        assert_eq!(order(&["03/12/2026", "12/13/2026"], None), Some(DateOrder::MonthFirst));
        assert_eq!(order(&["13/12/2026", "12/13/2026"], None), None);
        let day = |text| BusinessDate::parse(text).unwrap();
        let december = day("2026-12-01")..=day("2026-12-31");
        assert_eq!(order(&["03/12/2026"], Some(&december)), Some(DateOrder::DayFirst));
        assert_eq!(order(&["12/03/2026"], Some(&december)), Some(DateOrder::MonthFirst));
    }

    #[test]
    fn times_stand_behind_their_date() {
        let at = |hour: i64, minute: i64, second: i64| ((hour * 60 + minute) * 60 + second) * 1_000;
        for (text, date, ms) in [
            ("2026-12-31", "2026-12-31", 0),
            ("2026-12-31 09:15", "2026-12-31", at(9, 15, 0)),
            ("2026-12-31T09:15:07Z", "2026-12-31", at(9, 15, 7)),
            ("2026-12-31T09:15:07.250Z", "2026-12-31", at(9, 15, 7) + 250),
            ("2026-12-31T09:15:07+01:00", "2026-12-31", at(8, 15, 7)),
            ("2026-12-31 09:15:00 -0500", "2026-12-31", at(14, 15, 0)),
            ("12/31/2026 9:15 PM", "12/31/2026", at(21, 15, 0)),
            ("12/31/2026 12:05am", "12/31/2026", at(0, 5, 0)),
            ("31 Dec 2026 09:15", "31 Dec 2026", at(9, 15, 0)),
        ] {
            assert_eq!(timed(text), Some((date, ms)), "{text}");
        }
        for text in ["2026-12-31 24:00", "2026-12-31 9:60", "2026-12-31 13:00 PM", "2026-12-31 09:15:00:00", "9:15"] {
            assert_eq!(timed(text), None, "{text}");
        }
    }
}

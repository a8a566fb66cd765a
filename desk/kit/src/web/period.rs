//! The days that a report or list covers, kept in the address as `period=30d`, or as `from` and `to`.
//!
//! Must not know: the figures of those days.

use maud::{Html, html};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject};

use super::request::{Form, Visitor};
use super::{Editor, Field, Icon, hidden, texts};

const FROM: Field = Field::date("from", texts::FROM);
const TO: Field = Field::date("to", texts::TO);
/// Parameters that choose a period.
pub(super) const PARAMETERS: [&str; 3] = ["period", "from", "to"];
/// Periods with a button of their own; the others are in the menu.
const BUTTONS: usize = 4;
/// Longest period. Charts have a point for each day.
const MAX_YEARS: i64 = 10;

/// A range of days, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    /// First day.
    pub first: BusinessDate,
    /// Last day.
    pub last: BusinessDate,
}

impl Period {
    /// The period of the visitor's address, or else the one named `default`. Periods up to now include today; a year is 365 days.
    ///
    /// # Errors
    /// An unknown name; dates that are missing, in the wrong order or too far apart.
    pub fn of(visitor: &Visitor, default: &str) -> Result<Self, Reject> {
        let now = now_ms();
        let today = BusinessDate::parse(&visitor.locale.date(now)).unwrap_or_else(|_| LogTime(now).date());
        Self::read(&visitor.query, default, today)
    }

    /// Like [`Self::of`], for a list that covers all days unless a period is chosen.
    ///
    /// # Errors
    /// As [`Self::of`].
    pub fn chosen(visitor: &Visitor) -> Result<Option<Self>, Reject> {
        let is_chosen = has_dates(&visitor.query) || !visitor.query.get("period").is_empty();
        is_chosen.then(|| Self::of(visitor, "")).transpose()
    }

    fn read(query: &Form, default: &str, today: BusinessDate) -> Result<Self, Reject> {
        if has_dates(query) {
            let day = |field: Field<'_>| {
                field.check(query.get(field.name)).and_then(|()| BusinessDate::parse(query.get(field.name)))
            };
            let period = Self { first: day(FROM)?, last: day(TO)? };
            let is_valid = (1..=MAX_YEARS * 366).contains(&period.days());
            let refusal = || Reject::new(Reason::InvalidDate, texts::no_period(MAX_YEARS)).field(TO.name);
            return if is_valid { Ok(period) } else { Err(refusal()) };
        }
        let yesterday = today.plus_days(-1);
        let (first, last) = match name(query, default) {
            "today" => (today, today),
            "yesterday" => (yesterday, yesterday),
            "7d" => (today.plus_days(-6), today),
            "30d" => (today.plus_days(-29), today),
            "month" => (today.month_start(0), today),
            "last-month" => (today.month_start(-1), today.month_start(-1).month_end()),
            "year" => (today.plus_days(-364), today),
            other => {
                let names = texts::PERIODS.map(|(name, _)| name);
                return Err(texts::not_one_of(texts::PERIOD, other, &names).field("period"));
            }
        };
        Ok(Self { first, last })
    }

    /// Number of days.
    #[must_use]
    pub fn days(self) -> i64 {
        self.last.days() - self.first.days() + 1
    }

    /// The same weekdays 52 weeks earlier.
    #[must_use]
    pub fn last_year(self) -> Self {
        let earlier = |day: BusinessDate| day.plus_days(-52 * 7);
        Self { first: earlier(self.first), last: earlier(self.last) }
    }
}

fn has_dates(query: &Form) -> bool {
    !query.get(FROM.name).is_empty() || !query.get(TO.name).is_empty()
}

fn name<'a>(query: &'a Form, default: &'a str) -> &'a str {
    Some(query.get("period")).filter(|name| !name.is_empty()).unwrap_or(default)
}

/// The buttons that choose a period, for the actions of a [`Head`](super::Head). An empty `default` goes with [`Period::chosen`].
pub fn period_picker(visitor: &Visitor, default: &str) -> Html {
    let query = &visitor.query;
    let current = (!has_dates(query)).then(|| name(query, default));
    let link = |name: &str| query.address_with(&visitor.path, &[("period", name), (FROM.name, ""), (TO.name, "")]);
    let (buttons, others) = texts::PERIODS.split_at(BUTTONS);
    let mut others = others.to_vec();
    others.extend(default.is_empty().then_some(("", texts::ALL_TIME)));
    let summary = match (current, Period::of(visitor, default)) {
        (None, Ok(period)) => visitor.locale.period(period),
        _ => others.iter().find(|(name, _)| Some(*name) == current).map_or(texts::DATES, |other| other.1).to_owned(),
    };
    let editor = Editor::submitted(&visitor.locale, query);
    html! {
        nav.segments aria-label=(texts::PERIOD) {
            @for (name, label) in buttons { a href=(link(name)) aria-current=[(Some(*name) == current).then_some("true")] { (label) } }
        }
        details.menu {
            summary.button { (summary) (Icon::DOWN) }
            div {
                @for (name, label) in &others { a href=(link(name)) { (label) } }
                form.body action=(visitor.path) {
                    (hidden(&query.kept(&PARAMETERS))) (editor.field(&FROM)) (editor.field(&TO)) button { (texts::SHOW) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(query: &str) -> Result<String, String> {
        let (query, today) = (Form::of(&format!("/?{query}").parse().unwrap()), BusinessDate::parse("2028-03-10"));
        let period = Period::read(&query, "30d", today.unwrap()).map_err(|reject| reject.field)?;
        Ok(format!("{} {}", period.first, period.last))
    }

    #[test]
    fn named_periods_count_back_from_today_and_dates_take_precedence() {
        for (query, days) in [
            ("", "2028-02-10 2028-03-10"),
            ("period=today", "2028-03-10 2028-03-10"),
            ("period=yesterday", "2028-03-09 2028-03-09"),
            ("period=7d", "2028-03-04 2028-03-10"),
            ("period=month", "2028-03-01 2028-03-10"),
            ("period=last-month", "2028-02-01 2028-02-29"),
            ("period=year", "2027-03-12 2028-03-10"),
            ("period=year&from=2026-01-05&to=2026-01-05", "2026-01-05 2026-01-05"),
        ] {
            assert_eq!(read(query).as_deref(), Ok(days), "{query}");
        }
    }

    #[test]
    fn a_bad_period_names_its_parameter() {
        for (query, field) in [
            ("period=ever", "period"),
            ("to=2026-01-05", "from"),
            ("from=2026-01-05&to=2026-01-04", "to"),
            ("from=0001-01-01&to=2026-01-04", "to"),
        ] {
            assert_eq!(read(query), Err(field.to_owned()), "{query}");
        }
    }
}

//! Parts that the lists share: tabs, filters by legal entity, currency and due date, and the limit on rows.
//!
//! The lists are sorted and added up in memory, because finance pages only in its own order. Must not know: any document.

use std::collections::BTreeMap;

use kit::web::locale::Locale;
use kit::web::request::{Visitor, address};
use kit::web::{Cell, Column, Field, Tone, notice, tabs};
use maud::{Html, html};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::finance::today;
use super::names::entity_name;
use super::{PAYABLES, RECEIVABLES, bills, invoices, journals, payments, payouts, runs, suspense, texts as say};

pub(super) const SEARCH: Field = Field::search("q", say::SEARCH);
pub(super) const ENTITY: Field = Field::text("entity", say::ENTITY);
pub(super) const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3).path("currency_code");
pub(super) const DUE_FROM: Field = Field::date("due_from", say::DUE_FROM);
pub(super) const DUE_TO: Field = Field::date("due_to", say::DUE_BY);

/// Pages of 1,000 rows that a list reads: of open documents, of past ones, and for a file.
pub(super) const OPEN_PAGES: usize = 10;
const PAST_PAGES: usize = 1;
const EXPORT_PAGES: usize = 100;
/// Days after today that count as soon, as in finance's amounts due.
const SOON_DAYS: i64 = 7;

type Tabs = &'static [(&'static str, &'static str)];

pub(super) const PAYABLE_TABS: Tabs = &[
    (PAYABLES, say::SUPPLIERS),
    (bills::ADDRESS, say::BILLS),
    (runs::ADDRESS, runs::TITLE),
    (payments::ADDRESS, say::PAYMENTS),
];
pub(super) const RECEIVABLE_TABS: Tabs = &[(RECEIVABLES, say::CUSTOMERS), (invoices::ADDRESS, say::INVOICES)];
pub(super) const JOURNAL_TABS: Tabs = &[
    ("/journal", say::ENTRIES),
    (journals::ADDRESS, say::MANUAL_JOURNALS),
    (suspense::ADDRESS, say::SUSPENSE),
    (payouts::ADDRESS, say::PAYOUT_DIFFERENCES),
];

/// The tabs of a list, and a warning if it is incomplete.
pub(super) fn top(visitor: &Visitor, pages: Tabs, is_cut: bool) -> Html {
    let links: Vec<(String, &str)> = pages.iter().map(|(path, label)| ((*path).to_owned(), *label)).collect();
    let current = pages.iter().position(|(path, _)| *path == visitor.path).unwrap_or(0);
    html! { (tabs(say::SECTIONS, &links, current)) @if is_cut { (notice(Tone::Care, say::CUT)) } }
}

/// A filter's value. Lists read it before they open, because their columns depend on the rows.
pub(super) fn chosen(visitor: &Visitor, field: &Field<'_>) -> String {
    let value = visitor.query.get(field.name).trim();
    if field.name == CURRENCY.name { value.to_uppercase() } else { value.to_owned() }
}

/// The filter by supplier or customer. `party` has the chosen id with its name, which the filter then shows.
pub(super) fn party_filter<'a>(field: &Field<'a>, party: &'a [(&'a str, &'a str); 1]) -> (Field<'a>, &'static str) {
    let (name, label) = (field.name, field.label);
    (if party[0].0.is_empty() { Field::text(name, label) } else { Field::choice(name, label, party) }, "")
}

/// Whether a filter is empty or has this value.
pub(super) fn admits(visitor: &Visitor, field: &Field<'_>, value: &str) -> bool {
    let wanted = chosen(visitor, field);
    wanted.is_empty() || wanted == value
}

pub(super) fn page_limit(visitor: &Visitor, is_past: bool) -> usize {
    match (visitor.query.get("export"), is_past) {
        ("", true) => PAST_PAGES,
        ("", false) => OPEN_PAGES,
        _ => EXPORT_PAGES,
    }
}

/// Refuses an incomplete file, which could not say that it is one.
pub(super) fn check_whole(is_cut: bool) -> Result<(), Reject> {
    if is_cut { Err(Reject::new(Reason::TooManyLines, say::TOO_LONG)) } else { Ok(()) }
}

/// Due dates, both ends included; an empty end is open.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct DueRange {
    pub from: String,
    pub to: String,
}

impl DueRange {
    /// The range from and to so many days after today.
    pub fn around(today: BusinessDate, from: Option<i64>, to: Option<i64>) -> Self {
        let day = |days: Option<i64>| days.map(|days| today.plus_days(days).to_string());
        Self { from: day(from).unwrap_or_default(), to: day(to).unwrap_or_default() }
    }

    /// The days that both the view and the filters select.
    pub fn of(visitor: &Visitor) -> Result<Self, Reject> {
        let view = Self::of_view(visitor.query.get("view"), BusinessDate::parse(&today(visitor))?);
        Ok(view.within(chosen(visitor, &DUE_FROM), chosen(visitor, &DUE_TO)))
    }

    fn of_view(view: &str, today: BusinessDate) -> Self {
        match view {
            "overdue" => Self::around(today, None, Some(-1)),
            "soon" => Self::around(today, Some(0), Some(SOON_DAYS)),
            "later" => Self::around(today, Some(SOON_DAYS + 1), None),
            _ => Self::around(today, None, None),
        }
    }

    fn within(self, from: String, to: String) -> Self {
        let to = [self.to, to].into_iter().filter(|day| !day.is_empty()).min().unwrap_or_default();
        Self { from: self.from.max(from), to }
    }

    pub fn is_empty(&self) -> bool {
        !self.to.is_empty() && self.from > self.to
    }

    pub fn contains(&self, day: &str) -> bool {
        self.from.as_str() <= day && (self.to.is_empty() || day <= self.to.as_str())
    }
}

/// Amounts by legal entity and currency.
pub(super) struct Sums(BTreeMap<(String, String), i64>);

impl Sums {
    pub fn of<'a>(amounts: impl Iterator<Item = (&'a String, &'a String, i64)>) -> Self {
        let mut sums = BTreeMap::new();
        for (entity, currency, minor) in amounts {
            let sum: &mut i64 = sums.entry((entity.clone(), currency.clone())).or_default();
            *sum = sum.saturating_add(minor);
        }
        Self(sums)
    }

    pub fn has_one_entity(&self) -> bool {
        self.0.keys().next().map(|key| &key.0) == self.0.keys().next_back().map(|key| &key.0)
    }

    pub fn shown(&self, locale: &Locale) -> String {
        let one = |((entity, currency), minor): (&(String, String), &i64)| {
            let amount = locale.money(*minor, currency);
            if self.has_one_entity() { amount } else { format!("{amount} ({})", entity_name(entity)) }
        };
        let sums: Vec<String> = self.0.iter().filter(|(_, minor)| **minor != 0).map(one).collect();
        if sums.is_empty() { say::NOTHING.to_owned() } else { sums.join(", ") }
    }
}

pub(super) const fn sorted(label: &'static str, name: &'static str) -> Column<'static> {
    Column::new(label, name).sort(name)
}

/// A column of money. A list adds up by currency alone, so it has a total only within one legal entity.
pub(super) const fn summed(label: &'static str, name: &'static str, has_one_entity: bool) -> Column<'static> {
    if has_one_entity { sorted(label, name).total() } else { sorted(label, name) }
}

/// The column of the legal entity, which pages show only if there are several.
pub(super) const fn entity_column(has_one_entity: bool) -> Column<'static> {
    if has_one_entity { Column::export_only("entity") } else { sorted(say::ENTITY, "entity") }
}

pub(super) fn due_cell(due_date: &str, is_open: bool, today: &str) -> Cell {
    Cell::day(due_date).note(if is_open && !due_date.is_empty() && due_date < today { say::OVERDUE } else { "" })
}

/// A link to a journal entry; empty for the number 0.
pub(super) fn entry_cell(number: u64) -> Cell {
    if number == 0 { Cell::default() } else { Cell::text(number.to_string()).link(entry_address(number)) }
}

pub(super) fn entry_address(number: u64) -> String {
    address("/journal", &[("number", &number.to_string())])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_due_date_is_in_exactly_one_view() {
        let today = BusinessDate::parse("2026-03-01").unwrap();
        for (day, view) in
            [("2026-02-28", "overdue"), ("2026-03-01", "soon"), ("2026-03-08", "soon"), ("2026-03-09", "later")]
        {
            let views = ["overdue", "soon", "later"].into_iter();
            assert_eq!(views.filter(|view| DueRange::of_view(view, today).contains(day)).collect::<Vec<_>>(), [view]);
        }
        assert!(DueRange::of_view("overdue", today).within("2026-03-01".to_owned(), String::new()).is_empty());
    }

    #[test]
    fn amounts_of_two_legal_entities_stay_apart() {
        let [retail, trade, pounds] = ["retail", "trade", "GBP"].map(String::from);
        let sums = Sums::of([(&retail, &pounds, 100), (&trade, &pounds, 250), (&retail, &pounds, 50)].into_iter());
        assert_eq!(sums.shown(&Locale::default()), "£1.50 (retail), £2.50 (trade)");
    }
}

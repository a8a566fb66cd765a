//! Finds the payouts that an export's dates may have cut in two.
//!
//! Providers export transactions by their own dates, and pay them out some days later. So the first payouts of an export lack earlier rows, and the
//! last ones lack later rows. Few exports state a payout's total, and an export of one whole payout looks like an export of half a payout.

use std::collections::BTreeMap;

use stockmesh_tables::{Row, Table, typed};
use stockmesh_types::BusinessDate;

/// Days by which the payouts of one day's sales may differ: cards and wallets settle at different speeds, and weekends add to that.
const SPREAD_DAYS: i64 = 4;

/// Middle of the note on a payout that is likely to be cut.
const INCOMPLETE: &str = " may be incomplete: ";

/// The note on a payout that is likely to be cut. [`take_incomplete`] finds it again.
pub(super) fn incomplete(id: &str, why: &str) -> String {
    format!("payout {id}{INCOMPLETE}{why}")
}

/// Removes the notes on payouts that are likely to be cut from a file's notes, and returns the reasons by payout id. Such a payout is among the
/// file's documents, but should be booked only if a person confirms it.
pub fn take_incomplete(notes: &mut Vec<String>) -> BTreeMap<String, String> {
    let mut reasons = BTreeMap::new();
    notes.retain(|note| {
        let parts = note.strip_prefix("payout ").and_then(|rest| rest.split_once(INCOMPLETE));
        reasons.extend(parts.map(|(id, why)| (id.to_owned(), format!("it{INCOMPLETE}{why}"))));
        parts.is_none()
    });
    reasons
}

/// Day of a row's transaction. Nothing is booked by it, so a day that can't be read is no fault.
pub(super) fn day_of(table: &Table, column: &'static str) -> impl Fn(&Row<'_>) -> Option<BusinessDate> {
    let is_order_known = table.layout().dates.is_some();
    move |row| {
        let text = row.text(column);
        if is_order_known && typed::is_day(&text) { row.day(column) } else { typed::day(&text).ok() }
    }
}

/// An end of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Edge {
    Start,
    End,
}

/// The days of an export's rows.
#[derive(Default)]
pub(super) struct Span {
    /// First and last day of a transaction; `None`: the file does not date them.
    days: Option<(BusinessDate, BusinessDate)>,
    /// For each paid row: whether it is no sale, its day, and its payout's date. Sales sort first.
    paid: Vec<(bool, Option<BusinessDate>, BusinessDate)>,
}

impl Span {
    pub(super) fn add_day(&mut self, day: Option<BusinessDate>) {
        if let Some(day) = day {
            self.days = Some(self.days.map_or((day, day), |(first, last)| (first.min(day), last.max(day))));
        }
    }

    pub(super) fn add_paid(&mut self, is_sale: bool, day: Option<BusinessDate>, paid_on: BusinessDate) {
        self.paid.push((!is_sale, day, paid_on));
    }

    /// Returns a function that gives the edge at which a payout of some date lies.
    pub(super) fn edges(&self) -> impl Fn(BusinessDate) -> Option<Edge> + use<> {
        // Refunds are deducted sooner than sales are paid, so the first day's sales show how far earlier rows can reach.
        let start = self.paid.iter().min().and_then(|&(kind, day, soonest)| {
            let same_day = self.paid.iter().filter(|row| day.is_some() && (row.0, row.1) == (kind, day));
            let dates = same_day.map(|row| row.2).filter(|date| date.days() <= soonest.days() + SPREAD_DAYS);
            dates.chain([soonest]).max()
        });
        let after = self.days.map(|(_, last)| BusinessDate::from_days(last.days() + 1));
        let end = after.or_else(|| self.paid.iter().map(|row| row.2).max());
        let ends_with_month = self.is_at_month(Edge::End);
        move |date| match (Some(date) <= start, end.is_some_and(|end| date >= end)) {
            (true, true) if ends_with_month => Some(Edge::End),
            (true, _) => Some(Edge::Start),
            (false, true) => Some(Edge::End),
            (false, false) => None,
        }
    }

    /// Whether an edge is that of a calendar month, as in most exports by date.
    pub(super) fn is_at_month(&self, edge: Edge) -> bool {
        self.days.is_some_and(|(first, last)| {
            let day = if edge == Edge::Start { first } else { BusinessDate::from_days(last.days() + 1) };
            day.civil().2 == 1
        })
    }

    /// The cause of a cut at an edge, and the remedy.
    pub(super) fn why(&self, edge: Edge) -> String {
        match (edge, self.days) {
            (Edge::Start, Some((first, _))) => format!("the export begins on {first}. Export from a week earlier"),
            (Edge::End, Some((_, last))) => format!("the export ends on {last}. Export up to the payout's date"),
            (Edge::Start, None) => "the export begins with it. Export from a week earlier".to_owned(),
            (Edge::End, None) => "the export ends with it. Export up to a later payout".to_owned(),
        }
    }
}

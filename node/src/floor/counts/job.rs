//! The job of counting.

use stockmesh_node_core::site::{CountId, Inbound};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::{CountState, InboundKind};
use stockmesh_proto::node::v1::{Count, CountLine};
use stockmesh_types::{Reason, Reject};

use crate::floor::jobs::{Job, Kind, Line, line_of};
use crate::floor::texts::{Texts, filled};
use crate::warehouse::refills;
use crate::writer::View;

/// Deliveries that the lines of a count are compared with.
const MOST_DELIVERIES: usize = 500;

/// A count's note, or else the first of its bins or items.
#[must_use]
pub fn count_title(view: &View<'_>, t: &Texts, count: &Count) -> String {
    let Some(scope) = count.scope.as_ref().filter(|_| count.reference.is_empty()) else {
        return count.reference.clone();
    };
    let key = convert::stock_key(&scope.stock_keys.first().cloned(), "stock_key");
    let name = key.map_or_else(
        |_| scope.bins.first().unwrap_or(&scope.zone).clone(),
        |key| line_of(view, &key, String::new()).name,
    );
    match scope.stock_keys.len() + scope.bins.len() {
        0 | 1 => name,
        all => filled(t.counts.and_more, &[("name", &name), ("n", &(all - 1))]),
    }
}

/// The goods of a count's lines. Picked units have left the shelf and are still on record, so the lines remind of them, and of deliveries that
/// may be here without being on record.
///
/// # Errors
/// A line has no valid stock key.
pub fn count_lines(view: &View<'_>, t: &Texts, lines: &[CountLine]) -> Result<Vec<Line>, Reject> {
    let picked = refills::picked(view);
    let today = view.state.date_of(view.now);
    let is_due = |inbound: &Inbound| !inbound.expected_date.is_empty() && inbound.expected_date <= today.to_string();
    let awaited =
        view.state.site().awaited(MOST_DELIVERIES, today, |_, of| of.kind() == InboundKind::Transfer || is_due(of));
    let goods = |line: &CountLine| {
        let owed = awaited.iter().filter_map(|inbound| {
            let of_key = inbound.lines.iter().filter(|of| of.stock_key == line.stock_key);
            let units: i64 = of_key.map(|of| (of.expected - of.received).max(0)).sum();
            let is_transfer = inbound.kind() == InboundKind::Transfer;
            let text = if is_transfer { t.counts.owed_by_transfer } else { t.counts.owed_by_supplier };
            (units > 0).then(|| filled(text, &[("n", &units), ("id", &inbound.reference)]))
        });
        let key = convert::stock_key(&line.stock_key, "stock_key")?;
        let lot = (!line.lot.is_empty()).then(|| filled(t.stock.lot, &[("lot", &line.lot)]));
        // Picks that named their bin are off its record.
        let on_record = |units: &i64| units - if line.bin.is_empty() { 0 } else { refills::unbinned(view, &key) };
        let units = picked.get(&key).map(on_record).filter(|units| *units > 0);
        let picked = units.map(|units| t.n(t.counts.include_picked, units));
        let notes: Vec<_> = lot.into_iter().chain(picked).chain(owed.take(2)).collect();
        Ok(Line {
            place: line.bin.clone(),
            note: notes.join(" · "),
            spare: 0,
            ..line_of(view, &key, line.line.to_string())
        })
    };
    lines.iter().map(goods).collect()
}

/// The job of counting a count's remaining lines. The expected quantity is hidden.
///
/// # Errors
/// [`Reason::UnknownCount`].
pub fn count(view: &View<'_>, t: &Texts, id: CountId) -> Result<Job, Reject> {
    let found = view.state.site().show_count(id).filter(|count| count.state() != CountState::InReview);
    let mut found = found.ok_or_else(|| Reject::new(Reason::UnknownCount, format!("count {id} is finished")))?;
    found.lines.retain(|line| !line.has_figure);
    let is_of_bins = found.scope.as_ref().is_some_and(|scope| scope.stock_keys.is_empty());
    let fields = |what: &str| [("do", what.to_owned()), ("count", id.to_string())].into();
    Ok(Job {
        url: format!("/count?id={id}"),
        title: count_title(view, t, &found),
        lines: count_lines(view, t, &found.lines)?,
        finish: fields("count"),
        close: Some(fields("count-finish")),
        next: "/count".to_owned(),
        field: "seen",
        end: "finish_count",
        kind: Kind { open: is_of_bins && found.state() != CountState::Recount, counts: true, ..Kind::default() },
        ..Job::default()
    })
}

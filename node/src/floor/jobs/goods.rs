//! Receiving and counting.

use stockmesh_node_core::site::CountId;
use stockmesh_node_core::site::views::HoldingFilter;
use stockmesh_proto::convert;
use stockmesh_types::{OrderId, Reason, Reject, StockKey};

use super::{Job, Kind, Line, line_of};
use crate::floor::texts::{Texts, filled};
use crate::writer::View;

/// The bin with the most sellable units of a stock key; empty: no bin has any.
#[must_use]
pub fn home_bin(view: &View<'_>, key: &StockKey) -> String {
    let filter = HoldingFilter { item: Some(key.item.clone()), bin: None };
    let held = view.state.holdings(None, 200, &filter).entries;
    let here = held.into_iter().filter(|holding| !holding.bin.is_empty() && holding.stock_key == Some(key.into()));
    here.max_by_key(|holding| holding.quantity).map(|holding| holding.bin).unwrap_or_default()
}

/// The job of receiving a delivery's outstanding goods.
///
/// # Errors
/// [`Reason::InvalidValue`] for a delivery that was not announced.
pub fn receive(view: &View<'_>, t: &Texts, id: &OrderId) -> Result<Job, Reject> {
    let today = view.state.date_of(view.now);
    let found = view.state.site().list_inbounds(None, 1, Some(id), today).entries.pop().filter(|found| !found.closed);
    let Some(inbound) = found else {
        let message = format!("delivery {id} is not expected here, or is finished");
        return Err(Reject::new(Reason::InvalidValue, message));
    };
    let mut lines = Vec::new();
    for line in inbound.lines.iter().filter(|line| line.received < line.expected) {
        let key = convert::stock_key(&line.stock_key, "stock_key")?;
        lines.push(Line {
            quantity: Some(line.expected - line.received),
            to: home_bin(view, &key),
            ..line_of(view, &key, line.line.to_string())
        });
    }
    let fields = |what: &str| [("do", what.to_owned()), ("delivery", id.to_string())].into();
    Ok(Job {
        url: format!("/receive?delivery={}", stockmesh_service::web::forms::encoded(id.as_str())),
        title: t.delivery(&inbound.reference, &inbound.source),
        lines,
        finish: fields("receive"),
        close: Some(fields("close")),
        next: "/receive".to_owned(),
        then: "then_home",
        field: "came",
        end: "finish_delivery",
        kind: Kind { more: true, damaged: true, later: true, ..Kind::default() },
        ..Job::default()
    })
}

/// The job of counting a count's remaining lines. The expected quantity is hidden.
///
/// # Errors
/// [`Reason::UnknownCount`].
pub fn count(view: &View<'_>, t: &Texts, id: CountId) -> Result<Job, Reject> {
    let found = view.state.site().show_count(id).ok_or_else(|| {
        let message = format!("count {id} is finished, or there is none");
        Reject::new(Reason::UnknownCount, message)
    })?;
    let mut lines = Vec::new();
    for line in found.lines.iter().filter(|line| !line.has_figure) {
        let key = convert::stock_key(&line.stock_key, "stock_key")?;
        lines.push(Line { place: line.bin.clone(), ..line_of(view, &key, line.line.to_string()) });
    }
    let fields = |what: &str| [("do", what.to_owned()), ("count", id.to_string())].into();
    let title =
        if found.reference.is_empty() { filled(t.count_of_shelf, &[("id", &id)]) } else { found.reference.clone() };
    Ok(Job {
        url: format!("/count?id={id}"),
        title,
        lines,
        finish: fields("count"),
        close: Some(fields("count-finish")),
        next: "/count".to_owned(),
        then: "then_home",
        field: "seen",
        end: "finish_count",
        kind: Kind { more: true, open: true, counts: true, ..Kind::default() },
        ..Job::default()
    })
}

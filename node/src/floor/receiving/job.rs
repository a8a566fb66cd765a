//! The job of receiving.

use stockmesh_proto::convert;
use stockmesh_types::{OrderId, Reason, Reject};

use super::{Senders, address};
use crate::floor::jobs::{Job, Kind, Line, line_of};
use crate::floor::stock::bins::home_bin;
use crate::floor::texts::Texts;
use crate::writer::View;

/// The job of receiving a delivery.
///
/// # Errors
/// [`Reason::InboundClosed`] for a delivery that is closed, or was not announced.
pub(in crate::floor) fn receive(view: &View<'_>, t: &Texts, id: &OrderId, senders: &Senders) -> Result<Job, Reject> {
    let today = view.state.date_of(view.now);
    let found = view.state.site().list_inbounds(None, 1, Some(id), today).entries.pop().filter(|found| !found.closed);
    let inbound = found.ok_or_else(|| Reject::new(Reason::InboundClosed, format!("{id} is not expected here")))?;
    let mut lines = Vec::new();
    // A transfer that was called back keeps the lines that had arrived in full, with nothing to expect.
    for line in inbound.lines.iter().filter(|line| line.expected > 0 || line.received > 0) {
        let key = convert::stock_key(&line.stock_key, "stock_key")?;
        lines.push(Line {
            quantity: Some((line.expected - line.received).max(0)),
            received: line.received.min(line.expected),
            to: home_bin(view, &key),
            ..line_of(view, &key, line.line.to_string())
        });
    }
    Ok(Job {
        url: address(id.as_str()),
        title: senders.title(t, &inbound),
        lines,
        finish: [("do", "receive".to_owned()), ("delivery", id.to_string())].into(),
        next: "/receive".to_owned(),
        field: "came",
        end: "finish_delivery",
        kind: Kind { damaged: true, ..Kind::default() },
        ..Job::default()
    })
}

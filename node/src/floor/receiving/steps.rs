//! Steps of receiving a delivery, and closing it.

use stockmesh_proto::common::v1::{Condition, UnitGroup};
use stockmesh_proto::feed::v1::{InboundKind, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::*;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::{address, outstanding};
use crate::floor::steps::{Doing, Done};
use crate::floor::texts::filled;

/// The delivery that a step is about.
async fn expected(doing: &Doing<'_>) -> Result<Inbound, Reject> {
    let inbound_id = doing.form.get("delivery").to_owned();
    let request =
        ListInboundsRequest { node: doing.site(), inbound_id: inbound_id.clone(), ..ListInboundsRequest::default() };
    let found = doing.before().call(request).await?;
    found.inbounds.into_iter().next().ok_or_else(|| {
        Reject::new(Reason::InboundClosed, format!("delivery {inbound_id} is not expected here")).field("delivery")
    })
}

/// Units that arrived intact and damaged, by line.
type Came<'a> = (&'a ExpectedLine, i64, i64, Vec<UnitGroup>);

fn came<'a>(doing: &Doing<'_>, inbound: &'a Inbound) -> Result<Vec<Came<'a>>, Reject> {
    let (good, bad) = (doing.form.lines("line")?, doing.form.lines("bad")?);
    let of = |list: &[(&str, i64)], line: &str| list.iter().find(|(id, _)| *id == line).map_or(0, |(_, units)| *units);
    let mut found = Vec::new();
    for line in &inbound.lines {
        let id = line.line.to_string();
        let (good, bad) = (of(&good, &id), of(&bad, &id));
        if good > 0 || bad > 0 {
            found.push((line, good, bad, doing.form.units(&id, doing.today)?));
        }
    }
    Ok(found)
}

pub(in crate::floor) async fn receive(doing: &Doing<'_>) -> Result<Done, Reject> {
    let inbound = expected(doing).await?;
    let came = came(doing, &inbound)?;
    let all: i64 = came.iter().map(|(_, good, bad, _)| good + bad).sum();
    let held = if inbound.kind() == InboundKind::Transfer {
        let line = |(line, good, bad, units): &Came<'_>| TransferReceiptLine {
            line: line.line,
            stock_key: line.stock_key.clone(),
            quantity: *good,
            damaged: *bad,
            units: units.clone(),
            ..TransferReceiptLine::default()
        };
        let request = ReceiveTransferRequest {
            node: doing.site(),
            request_id: doing.request_id.clone(),
            receipt_id: doing.document("floor"),
            transfer_id: inbound.reference.clone(),
            source_node: inbound.source.clone(),
            lines: came.iter().map(line).collect(),
        };
        doing.node().call(request).await?.exception_ids
    } else {
        let line = |line: &ExpectedLine, quantity, condition: Condition, units| ReceiptLine {
            stock_key: line.stock_key.clone(),
            quantity,
            condition: condition.into(),
            inbound_line: line.line,
            units,
            ..ReceiptLine::default()
        };
        let lines = came.iter().flat_map(|(of, good, bad, units)| {
            let good = (*good > 0).then(|| line(of, *good, Condition::Sellable, units.clone()));
            good.into_iter().chain((*bad > 0).then(|| line(of, *bad, Condition::Damaged, Vec::new())))
        });
        let request = ReceiveStockRequest {
            node: doing.site(),
            request_id: doing.request_id.clone(),
            receipt_id: doing.document("floor"),
            kind: ReceiptKind::PurchaseOrder.into(),
            reference: inbound.reference.clone(),
            lines: lines.collect(),
            inbound_id: inbound.inbound_id.clone(),
            ..ReceiveStockRequest::default()
        };
        doing.node().call(request).await?.exception_ids
    };
    let t = doing.t();
    let said = t.n(if held.is_empty() { t.said_received } else { t.said_received_held }, all);
    match expected(doing).await.map_or(0, |now| if now.closed { 0 } else { outstanding(&now) }) {
        0 => Done::said(said),
        left => Done::said(format!("{said}. {}", t.n(t.receiving.still_expected, left))),
    }
}

/// Books a transfer's missing units as short. Closing alone would leave them in transit, and in the books, for good.
async fn report_lost(doing: &Doing<'_>, inbound: &Inbound) -> Result<(), Reject> {
    let lost = inbound.lines.iter().filter(|line| line.expected > line.received).map(|line| TransferReceiptLine {
        line: line.line,
        stock_key: line.stock_key.clone(),
        short: line.expected - line.received,
        ..TransferReceiptLine::default()
    });
    let request = ReceiveTransferRequest {
        node: doing.site(),
        request_id: new_request_id(),
        receipt_id: doing.document("short"),
        transfer_id: inbound.reference.clone(),
        source_node: inbound.source.clone(),
        lines: lost.collect(),
    };
    match doing.before().call(request).await {
        // They were reported already, by an earlier sending of this step or by another system.
        Err(reject) if [Reason::DocumentIdReused, Reason::ExceedsShipped].contains(&reject.reason) => Ok(()),
        answer => answer.map(drop),
    }
}

/// Closes a delivery to further goods, unless a colleague is scanning it, or has booked some since the person looked.
pub(in crate::floor) async fn close(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (job, handheld) = (address(doing.form.get("delivery")), doing.form.get("handheld"));
    if let Some(name) = doing.floor.team.others(&doing.person.node, &job, handheld).first() {
        return Err(Reject::new(Reason::InvalidValue, filled(doing.t().receiving.still_receiving, &[("name", name)])));
    }
    let inbound = expected(doing).await?;
    let missing = outstanding(&inbound);
    if doing.form.number("missing").is_ok_and(|seen| seen != missing) {
        return Err(Reject::new(Reason::RevisionChanged, format!("{missing} units are missing now")));
    }
    if inbound.kind() == InboundKind::Transfer && !inbound.closed && missing > 0 {
        report_lost(doing, &inbound).await?;
    }
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    let request = CloseInboundRequest { node, request_id, inbound_id: doing.form.get("delivery").to_owned() };
    doing.node().call(request).await?;
    Done::said(doing.t().said_closed)
}

//! Steps for the site's goods: receiving, putting away, counting, and resolving refused steps.

use stockmesh_node_core::site::CountId;
use stockmesh_proto::common::v1::{Condition, UnitGroup};
use stockmesh_proto::feed::v1::{CountState, InboundKind, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::*;
use stockmesh_types::{Reason, Reject};

use super::{Doing, Done};
use crate::floor::texts::filled;
use crate::grpc::parse::stock_key_of_token;
use crate::writer::RefusedChange;

/// The delivery that a step is about.
async fn expected(doing: &Doing<'_>) -> Result<Inbound, Reject> {
    let inbound_id = doing.form.get("delivery").to_owned();
    let request =
        ListInboundsRequest { node: doing.site(), inbound_id: inbound_id.clone(), ..ListInboundsRequest::default() };
    let found = doing.before().call(request).await?;
    found.inbounds.into_iter().next().ok_or_else(|| {
        Reject::new(Reason::InvalidValue, format!("delivery {inbound_id} is not expected here")).field("delivery")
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

pub(super) async fn receive(doing: &Doing<'_>) -> Result<Done, Reject> {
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
    Done::said(t.n(if held.is_empty() { t.said_received } else { t.said_received_held }, all))
}

/// Closes a delivery to further goods.
pub(super) async fn close(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    let request = CloseInboundRequest { node, request_id, inbound_id: doing.form.get("delivery").to_owned() };
    doing.node().call(request).await?;
    Done::said(doing.t().said_closed)
}

/// Puts units into a bin.
pub(super) async fn put(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (quantity, from, to_bin) = (doing.form.number("quantity")?, doing.form.get("from"), doing.form.get("bin"));
    let key = stock_key_of_token(doing.form.get("item"))?;
    let group = UnitGroup { quantity, bin: from.to_owned(), ..UnitGroup::default() };
    let request = PutAwayStockRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        stock_key: Some((&key).into()),
        quantity,
        units: if from.is_empty() { Vec::new() } else { vec![group] },
        to_bin: to_bin.to_owned(),
        ..PutAwayStockRequest::default()
    };
    doing.node().call(request).await?;
    Done::said(filled(doing.t().said_put, &[("n", &quantity), ("bin", &to_bin)]))
}

pub(super) async fn count_start(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    let request = StartCountRequest { node, request_id, count_id: doing.form.get("count").to_owned() };
    doing.node().call(request).await?;
    Done::said(doing.t().said_counting)
}

/// Records the quantities of a count. A line id that is not a number stands for unexpected goods. Quantities carry no feed position: the handheld's
/// earlier steps, if sent only now, come after every entry that the handheld knew.
pub(super) async fn count(doing: &Doing<'_>) -> Result<Done, Reject> {
    let mut figures = Vec::new();
    for (id, counted) in doing.form.lines("line")? {
        let units = doing.form.units(id, doing.today)?;
        let serials = units.into_iter().flat_map(|group| group.serials).collect();
        let figure = CountFigure { counted, serials, ..CountFigure::default() };
        figures.push(match id.parse() {
            Ok(line) => CountFigure { line, ..figure },
            Err(_) => CountFigure { stock_key: Some((&stock_key_of_token(id)?).into()), ..figure },
        });
    }
    let id: CountId = doing.form.get("count").parse()?;
    let node = &doing.floor.hosted(&doing.person.node)?.node;
    // A handheld out of reach counts what was only asked for.
    if node.read(move |view| Ok(view.state.site().count(id).map(|count| count.state()))).await?
        == Some(CountState::Requested)
    {
        let request = StartCountRequest {
            node: doing.site(),
            request_id: stockmesh_service::request::new_request_id(),
            count_id: id.to_string(),
        };
        doing.before().call(request).await?;
    }
    let request = RecordCountRequest {
        node: doing.site(),
        request_id: doing.request_id.clone(),
        count_id: id.to_string(),
        figures,
    };
    doing.node().call(request).await?;
    Done::said(doing.t().said_counted)
}

pub(super) async fn count_finish(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    let id: CountId = doing.form.get("count").parse()?;
    let request = FinishCountRequest { node, request_id, count_id: id.to_string() };
    let finished = doing.node().call(request).await?;
    let differs = finished.count.is_some_and(|count| count.state() == CountState::InReview);
    Done::said(if differs { doing.t().said_count_differs } else { doing.t().said_count_fits })
}

/// Marks a refused step as resolved.
pub(super) async fn put_right(doing: &Doing<'_>) -> Result<Done, Reject> {
    let number = doing.form.number("refused")?.unsigned_abs();
    let node = &doing.floor.hosted(&doing.person.node)?.node;
    match node.refused(RefusedChange::Settle(number)).await {
        Err(reject) if reject.reason != Reason::UnknownRefusedStep => Err(reject),
        _ => Done::said(doing.t().said_put_right),
    }
}

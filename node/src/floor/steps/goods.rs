//! Steps for the site's goods: receiving, bins, and resolving refused steps.

use stockmesh_node_core::site::{self, Label};
use stockmesh_proto::common::v1::{Condition, UnitGroup};
use stockmesh_proto::feed::v1::{Bin, InboundKind, ReceiptKind, ReceiptLine};
use stockmesh_proto::node::v1::*;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{AllocationId, Reason, Reject};

use super::{Doing, Done, Form};
use crate::engine::handhelds::refused_steps;
use crate::floor::jobs::out::back_to;
use crate::floor::scan::{Place, target_of};
use crate::floor::stock::deliveries::{address, outstanding};
use crate::floor::texts::filled;
use crate::grpc::parse::stock_key_of_token;
use crate::warehouse::{equipment, refills};
use crate::writer::{RefusedChange, View};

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
    let said = t.n(if held.is_empty() { t.said_received } else { t.said_received_held }, all);
    match expected(doing).await.map_or(0, |now| if now.closed { 0 } else { outstanding(&now) }) {
        0 => Done::said(said),
        left => Done::said(format!("{said}. {}", t.n(t.inbound.still_expected, left))),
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
pub(super) async fn close(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (job, handheld) = (address(doing.form.get("delivery")), doing.form.get("handheld"));
    if let Some(name) = doing.floor.team.others(&doing.person.node, &job, handheld).first() {
        return Err(Reject::new(Reason::InvalidValue, filled(doing.t().inbound.still_receiving, &[("name", name)])));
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

/// Creates a bin. It takes the zone of the bin before it by name, and follows that one on the picking route.
pub(super) async fn new_bin(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, is_reserve) = (doing.t(), doing.form.get("kind") == "reserve");
    let name = Label::new(doing.form.get("bin"), "bin")
        .map_err(|reject| Reject::new(reject.reason, t.inbound.bin_name).field("bin"))?;
    let look = move |view: &View<'_>| {
        let spellings = [name.to_string(), name.as_str().to_uppercase(), name.as_str().to_lowercase()];
        if spellings.iter().any(|code| target_of(view, code, &Place::default()).is_ok()) {
            return Err(Reject::new(Reason::CodeInUse, t.inbound.name_taken).field("bin"));
        }
        let before = view.state.site().bin_before(&name);
        let zone = before.filter(|bin| !bin.is_reserve()).map(|bin| bin.zone.to_string()).unwrap_or_default();
        let zone = if is_reserve { site::Bin::RESERVE.to_owned() } else { zone };
        let walk_order = before.map_or(0, |bin| bin.walk_order);
        Ok(Bin { bin: name.to_string(), zone, accessible: before.is_some_and(|bin| bin.accessible), walk_order })
    };
    let set = vec![doing.floor.look(doing.person, "StockService/SetBins", look).await?];
    doing
        .node()
        .call(SetBinsRequest { node: doing.site(), request_id: doing.request_id.clone(), set, removed: Vec::new() })
        .await?;
    Done::said(t.inbound.said_bin)
}

/// Marks a refused step as resolved.
pub(super) async fn put_right(doing: &Doing<'_>) -> Result<Done, Reject> {
    let number = doing.form.number("refused")?.unsigned_abs();
    let node = &doing.floor.hosted(&doing.person.node)?.node;
    let (node_name, request_id) = (doing.site(), doing.request_id.clone());
    if let Some(request) = node.read(move |view| Ok(put_back(view, number))).await? {
        doing.before().call(PutAwayStockRequest { node: node_name, request_id, ..request }).await?;
    }
    match node.refused(RefusedChange::Settle(number)).await {
        Err(reject) if reject.reason != Reason::UnknownRefusedStep => Err(reject),
        _ => Done::said(doing.t().said_put_right),
    }
}

/// The move that books a task's units into their bin again, where picks take them off its record. Other people's picks stay out of it.
fn put_back(view: &View<'_>, number: u64) -> Option<PutAwayStockRequest> {
    let (_, task) = refused_steps(view.archive).into_iter().find(|(known, _)| *known == number)?;
    let form = Some(Form::of(&task.form)).filter(|form| form.get("bin").is_empty())?;
    let id: AllocationId = form.get("allocation").parse().ok()?;
    let key = view.state.open_allocation(id).cloned().or_else(|| view.archive.allocation(id))?.stock_key.clone();
    let spare = refills::unbinned(view, &key) - refills::picked(view).get(&key).unwrap_or(&0);
    let (quantity, to_bin) = (task.units.min(spare), back_to(view, &form, &key));
    let has_serials = view.state.item(&key.item)?.attributes.as_ref().is_some_and(|known| known.track_serials);
    let is_moved =
        quantity > 0 && !to_bin.is_empty() && !has_serials && !equipment::read(view.archive).trolleys.is_empty();
    is_moved.then(|| PutAwayStockRequest {
        stock_key: Some((&key).into()),
        quantity,
        to_bin,
        ..PutAwayStockRequest::default()
    })
}

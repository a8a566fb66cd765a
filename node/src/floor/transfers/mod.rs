//! Transfers of a site: the list of open ones, and a request for goods from another site. A request is a draft at the coordinator, which a planner
//! approves at the desk. The sending site then picks and packs it like an order.
//!
//! Must not know: how a transfer is received.

pub(super) mod texts;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use maud::html;
use stockmesh_node_core::site::scan::read;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{ListTransfersRequest, Transfer, TransferLine, TransferState};
use stockmesh_proto::desk::v1::RequestTransferRequest;
use stockmesh_service::access::judge;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ItemId, Quantity, Reason, Reject, StockKey};

use super::Floor;
use super::frame::page::{Head, page, redirect, refused};
use super::items::shown;
use super::jobs::{Job, Line, line_of};
use super::lists::{goods_row, links, next_of};
use super::people::Person;
use super::steps::Form;
use super::texts::filled;
use super::waiting::orders;
use crate::writer::View;

/// Most lines of a request.
const MOST_LINES: usize = 100;

/// Whether a person may request goods for their site.
#[must_use]
pub fn may_request(person: &Person) -> bool {
    let judged = judge("stockmesh.coordinator.v1.TransferService/CreateTransfer", &person.credentials);
    judged.is_ok_and(|site| site.check(&person.node).is_ok())
}

/// Open transfers to the person's site, each with its state in words; `None`: the coordinator does not answer.
async fn incoming(floor: &Floor, person: &Person) -> Option<Vec<(Transfer, &'static str)>> {
    let (network, t) = (floor.network.as_ref().filter(|_| floor.is_linked(&person.node))?, &person.texts.transfers);
    let mut found = Vec::new();
    for (state, words) in [
        (TransferState::Draft, t.awaits_approval),
        (TransferState::ReadyToShip, t.ready_to_ship),
        (TransferState::InTransit, t.in_transit),
        (TransferState::PartiallyReceived, t.partially_received),
    ] {
        let destination_node = person.node.to_string();
        let request = &ListTransfersRequest { state: state.into(), destination_node, ..Default::default() };
        let ask = |channel| async move { TransferServiceClient::new(channel).list_transfers(request.clone()).await };
        found.extend(network.call(ask).await.ok()?.transfers.into_iter().map(|transfer| (transfer, words)));
    }
    Some(found)
}

/// The list of transfers. With a query, the request that it holds.
pub async fn transfers(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let shown = match uri.query() {
        Some(query) => request_page(&floor, &person, &Form::of(query), None).await,
        None => list(&floor, &person).await,
    };
    shown.unwrap_or_else(|reject| refused(&floor, &person, &reject))
}

async fn list(floor: &Floor, person: &Person) -> Result<Response, Reject> {
    let (t, sites) = (&person.texts.transfers, floor.api.sites());
    let open = floor.look(person, "NodeService/ListTasks", |view| Ok(orders(view))).await?;
    let mut rows = Vec::new();
    for order in open.iter().filter(|order| !order.destination.is_empty()).take(200) {
        let to = filled(t.to_site, &[("site", &sites.name(&order.destination))]);
        rows.push((next_of(order), to, person.texts.order(order.order_id.as_str()), order.units.to_string()));
    }
    let incoming = incoming(floor, person).await;
    let main = html! {
        h1 { (t.transfers) }
        section { h2 { (t.to_send) } @if rows.is_empty() { p { (t.no_transfers) } } @else { (links(&rows)) } }
        section {
            h2 { (t.incoming) }
            @match incoming.as_deref() {
                None => { p { (t.needs_link) } }
                Some([]) => { p { (t.no_transfers) } }
                Some(all) => { ul.lines { @for (transfer, state) in all { li {
                    span { (filled(t.from_site, &[("site", &sites.name(&transfer.source_node))])) } " "
                    b { (transfer.lines.iter().map(|line| line.quantity - line.cancelled).sum::<i64>()) } " "
                    small { (transfer.transfer_id) " · " (state) }
                } } } }
            }
        }
        @if !may_request(person) { p { (t.managers_request) } }
    };
    let foot = html! { @if may_request(person) { a.button.main href="/transfer?item=" { (t.request_stock) } } };
    Ok(page(floor, person, Head { title: t.transfers, ..Head::default() }, &main, &foot))
}

/// The units of each item in a request. A quantity of 0 removes its item.
fn wanted(form: &Form) -> Result<BTreeMap<ItemId, Quantity>, Reject> {
    let lines = form.lines("line")?;
    if lines.len() > MOST_LINES {
        return Err(Reject::new(Reason::TooManyLines, format!("a request has at most {MOST_LINES} items")));
    }
    lines.into_iter().filter(|(_, units)| *units != 0).map(|(item, units)| Ok((ItemId::new(item)?, units))).collect()
}

/// A request in the making. `item` (of a link) or `code` (of a scan) is added to it.
async fn request_page(
    floor: &Floor,
    person: &Person,
    form: &Form,
    refusal: Option<Reject>,
) -> Result<Response, Reject> {
    let (t, sites) = (&person.texts.transfers, floor.api.sites());
    if !may_request(person) {
        return list(floor, person).await;
    }
    let (mut wanted, code) = (wanted(form)?, [form.get("item"), form.get("code")].concat());
    let look = move |view: &View<'_>| {
        let today = view.state.date_of(view.now);
        let mut add = || -> Result<(), Reject> {
            let found = view.state.resolve(&read(&code, today)?)?;
            let units = wanted.entry(ItemId::new(&found.item)?).or_default();
            *units = units.saturating_add(1);
            Ok(())
        };
        let unknown = if code.is_empty() { None } else { add().err() };
        let line = |(item, units): (ItemId, Quantity)| Line {
            quantity: Some(units),
            ..line_of(view, &StockKey::of(item.clone()), item.to_string())
        };
        Ok((Job { lines: wanted.into_iter().map(line).collect(), ..Job::default() }, unknown, today))
    };
    let (mut goods, unknown, today) = floor.look(person, "StockService/ResolveScan", look).await?;
    floor.describe(person, shown(&mut goods)).await;
    // A request that got no answer keeps its number, so that sending it again makes no second transfer.
    let (date, random) = (today.to_string().replace('-', ""), new_request_id().to_uppercase());
    let fresh = format!("TR-{}-{}", &date[2..], &random[random.len() - 8..]);
    let number = if refusal.is_some() { form.get("number") } else { fresh.as_str() };
    let words = |reject: Reject| match reject.reason {
        Reason::NoAnswer => t.needs_link.to_owned(),
        _ => person.texts.refusal(&reject),
    };
    let others = sites.all().into_iter().filter(|site| site != person.node.as_str());
    let main = html! {
        @if let Some(said) = refusal.or(unknown).map(words) { p.said.stop role="alert" { (said) } }
        h1 { (t.request_stock) }
        form action="/transfer" data-scan="code" {
            input type="hidden" name="number" value=(number);
            label for="from" { (t.from) }
            select #from name="from" {
                @for site in others { option value=(site) selected[site == form.get("from")] { (sites.name(&site)) } }
            }
            label for="code" { (t.scan_or_sku) }
            div.field { input #code name="code" autocomplete="off" data-takes="codes"; button { (t.add_item) } }
            @if !goods.lines.is_empty() {
                ul.lines { @for line in &goods.lines { (goods_row(line, Some(1_000_000))) } }
                button.main formmethod="post" { (t.send_request) }
            }
            p { (t.planner_approves) }
        }
    };
    Ok(page(floor, person, Head { title: t.request_stock, ..Head::default() }, &main, &html! {}))
}

/// Sends a request. The desk and the coordinator check the person's roles.
pub async fn request(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let sent = async {
        let line = |(line, (item, quantity)): (u32, (ItemId, Quantity))| TransferLine {
            line,
            stock_key: Some((&StockKey::of(item)).into()),
            quantity,
            ..TransferLine::default()
        };
        let transfer = Some(Transfer {
            transfer_id: form.get("number").to_owned(),
            source_node: form.get("from").to_owned(),
            destination_node: person.node.to_string(),
            lines: (1..).zip(wanted(&form)?).map(line).collect(),
            ..Transfer::default()
        });
        let request =
            RequestTransferRequest { node: person.node.to_string(), person: person.name().to_owned(), transfer };
        floor.api.sites().request_transfer(&request).await
    };
    let Err(reject) = sent.await else { return redirect("/transfer") };
    request_page(&floor, &person, &form, Some(reject)).await.unwrap_or_else(|reject| refused(&floor, &person, &reject))
}

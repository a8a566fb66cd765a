//! The buyer's view of a supplier's request, with the customer orders that it affects, and the decision.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use desk_catalog::items::catalog;
use futures::{StreamExt as _, TryStreamExt as _};
use kit::Desk;
use kit::store::{Connection, Stop, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, encoded};
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Cell, Change, Column, Editor, Field, Reply, Table, Tone, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{due_date, is_open};
use stockmesh_desk_core::supplier_changes::{Impact, LineChange, drops_all};
use stockmesh_office_proto::v1::{
    AmendPurchaseRequest, ConfirmPurchaseRequest, Purchase, PurchaseLineDate, PurchaseLineEntry,
};
use stockmesh_proto::coordinator::v1::GetOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_types::{Principal, Reason, Reject};

use super::responses::{self, SupplierResponse};
use super::texts as say;
use crate::purchases::documents::texts as paper;
use crate::purchases::{self, Actor};

pub const DECIDE: &str = "/purchase-orders/supplier-change";
const ORDERS: &str = "stockmesh.desk.v1.OrderStoryService/FindOrders";
/// Customer orders that one view asks the coordinator about.
const MAX_ORDERS: usize = 100;
const AT_ONCE: usize = 8;
/// Not a one-line field, where Enter would press Decline.
const MESSAGE: Field = Field::area("message", "Message to the supplier", 2).optional().max_length(500);

/// Units of a customer order that wait for the purchase order.
struct Affected {
    order_id: String,
    item: String,
    units: i64,
    impact: Impact,
}

async fn affected(
    client: &ServiceClient,
    order_id: String,
    inbound_id: &str,
    impacts: &BTreeMap<String, Impact>,
) -> Result<Vec<Affected>, Reject> {
    let request = GetOrderRequest { order_id: order_id.clone() };
    let status = ask!(client, coordinator, OrderServiceClient::get_order, request).await?.status.unwrap_or_default();
    let rows = status.lines.into_iter().filter_map(|line| {
        let (item, claims) =
            (line.stock_key?.item, line.expectations.iter().filter(|one| one.inbound_id == inbound_id));
        let (units, impact) = (claims.map(|one| one.quantity).sum(), impacts.get(&item)?.clone());
        (units > 0).then(|| Affected { order_id: order_id.clone(), item, units, impact })
    });
    Ok(rows.collect())
}

/// The customer orders that the changes delay or leave short, by the coordinator's current claims.
async fn customers(visitor: &Visitor, order: &Purchase, changes: &[LineChange]) -> Result<Html, Reject> {
    let (client, mut impacts, mut claimed) = (visitor.client(), BTreeMap::new(), 0);
    for line in purchases::placed(&client, &order.purchase_order_id).await?.lines {
        if let Some(impact) =
            changes.iter().find(|change| change.line == line.line).and_then(|change| change.impact(order, line.claimed))
        {
            impacts.insert(line.stock_key.unwrap_or_default().item, impact);
            claimed += line.claimed;
        }
    }
    if claimed == 0 {
        return Ok(html! { p.body { (say::NOBODY_AFFECTED) } });
    }
    let items = serde_json::json!(impacts.keys().collect::<Vec<_>>()).to_string();
    let sql = "SELECT DISTINCT order_id FROM order_backorder WHERE item IN (SELECT value FROM json_each(?1)) ORDER BY order_id LIMIT ?2";
    let ids: Vec<String> =
        visitor.desk.readers.read(move |connection| Ok(connection.all(sql, params![items, MAX_ORDERS])?)).await?;
    let inbound_id = format!("po/{}", order.purchase_order_id);
    let asked: Vec<_> = ids.into_iter().map(|id| affected(&client, id, &inbound_id, &impacts)).collect();
    let rows: Vec<Affected> = futures::stream::iter(asked).buffered(AT_ONCE).try_concat().await?;
    let table = Table::<Affected>::new()
        .column(say::CUSTOMER_ORDER, |row| {
            let cell = Cell::text(&row.order_id);
            if client.may(ORDERS) { cell.link(format!("/orders/{}", encoded(&row.order_id))) } else { cell }
        })
        .column(paper::ITEM, |row| Cell::text(&row.item))
        .column(paper::UNITS, |row| Cell::number(row.units))
        .column(say::EFFECT, |row| Cell::text(say::impact(&row.impact, &visitor.locale)));
    let (count, unlisted) = (
        rows.iter().map(|row| &row.order_id).collect::<BTreeSet<_>>().len(),
        claimed - rows.iter().map(|row| row.units).sum::<i64>(),
    );
    Ok(html! {
        @if count > 0 { p.body { b { (say::affects(count)) } } (table.render(&visitor.locale, &rows)) }
        @if unlisted > 0 { p.body { (say::more_wait(unlisted)) } }
    })
}

fn differences(visitor: &Visitor, order: &Purchase, changes: &[LineChange], names: &BTreeMap<String, String>) -> Html {
    let locale = &visitor.locale;
    let line = |change: &LineChange| change.line_in(order).cloned().unwrap_or_default();
    let cell = |before: String, after: Option<String>| {
        Cell::markup(html! { @if let Some(after) = after { del { (before) } " " ins { (after) } } @else { (before) } })
    };
    let table = Table::<LineChange>::new()
        .column(paper::ITEM, |change| {
            Cell::text(names.get(&line(change).item).cloned().unwrap_or_default()).note(line(change).item)
        })
        .column(Column::page_only(paper::UNITS).class("number"), |change| {
            cell(locale.number(line(change).quantity), change.quantity.map(|units| locale.number(units)))
        })
        .column(paper::DELIVERY, |change| {
            cell(locale.day(due_date(order, &line(change))), change.date.as_ref().map(|date| locale.day(date)))
        });
    table.render(locale, changes)
}

/// The request that waits; empty if none does, or the visitor may not see it.
pub async fn card(visitor: &Visitor, order: &Purchase) -> Result<Html, Reject> {
    let (client, id) = (visitor.client(), order.purchase_order_id.clone());
    let waiting = visitor.desk.readers.read(move |connection| Ok(responses::waiting(connection, &id)?)).await?;
    let Some(response) = waiting.filter(|_| is_open(order) && client.may(purchases::LIST)) else { return Ok(html! {}) };
    let changes: Vec<LineChange> = response.changes.iter().filter_map(|change| change.against(order)).collect();
    let names = catalog::fresh_names(&visitor.desk, order.lines.iter().map(|line| line.item.clone()).collect()).await?;
    let customers = soon(customers(visitor, order, &changes)).await;
    let may_decide = client.may(purchases::AMEND);
    let change = Change {
        title: if response.changes.is_empty() { say::MESSAGE_TITLE } else { say::REQUEST_TITLE },
        by: visitor.locale.time(response.time_ms),
        differences: html! {
            @if !changes.is_empty() {
                (differences(visitor, order, &changes, &names))
                (customers.unwrap_or_else(|reject| html! { div.body { (notice(Tone::Care, say::effect_unknown(&reject.message))) } }))
            }
            @if may_decide { div.body { (Editor::new(&visitor.locale).field(&MESSAGE)) } }
        },
        reason: &response.comment,
        actions: html! { @if may_decide {
            button name="do" value="decline" { (say::DECLINE) }
            button.main name="do" value="accept" { (if drops_all(order, &changes) { say::CANCEL_ORDER } else { say::ACCEPT }) }
        } @else { (say::BUYER_DECIDES) } },
    };
    let version = order.version.to_string();
    Ok(post_form(
        DECIDE,
        &[("id", &order.purchase_order_id), ("version", &version), ("response", &response.request_id)],
        html! { (change) },
    ))
}

/// Confirms the dates and amends the quantities, in the buyer's name. Returns whether the quantities wait for approval.
fn accept(connection: &Connection, actor: &Actor, order: &Purchase, response: &SupplierResponse) -> Result<bool, Stop> {
    let changes: Vec<LineChange> = response.changes.iter().filter_map(|change| change.against(order)).collect();
    let date = |change: &LineChange| Some(PurchaseLineDate { line: change.line, expected_date: change.date.clone()? });
    let entry = |change: &LineChange| {
        Some(PurchaseLineEntry { line: change.line, quantity: change.quantity?, ..Default::default() })
    };
    let confirmation = ConfirmPurchaseRequest {
        purchase_order_id: order.purchase_order_id.clone(),
        lines: changes.iter().filter_map(date).collect(),
        supplier_reference: response.reference.clone(),
        ..Default::default()
    };
    purchases::confirm(connection, actor, &confirmation)?;
    let amendment = AmendPurchaseRequest {
        purchase_order_id: confirmation.purchase_order_id,
        lines: changes.iter().filter_map(entry).collect(),
        reason: say::AMENDMENT_REASON.to_owned(),
        by_supplier: true,
        ..Default::default()
    };
    Ok(!amendment.lines.is_empty() && purchases::amend(connection, actor, &amendment)?.amendment.is_some())
}

fn apply(connection: &Connection, desk: &Desk, by: &Principal, form: &Form, message: &str) -> Result<Flash, Stop> {
    let (id, actor) = (form.get("id"), Actor::new(desk, by));
    let order = purchases::get(connection, id)?;
    let response = responses::waiting(connection, id)?.filter(|response| response.request_id == form.get("response"));
    let response = response.ok_or_else(|| Reject::new(Reason::SupplierChangeDecided, say::DECIDED))?;
    if form.number("version") != Some(order.version) || !is_open(&order) {
        return Err(Reject::new(Reason::PurchaseOrderState, paper::CHANGED_SINCE).into());
    }
    let decision = match form.get("do") {
        "decline" => say::DECLINED,
        "accept" if drops_all(&order, &response.changes) => {
            purchases::cancel_for_supplier(connection, &actor, id, say::NOTHING_COMES)?;
            say::CALLED_OFF
        }
        "accept" if accept(connection, &actor, &order, &response)? => say::FORWARDED,
        "accept" => say::ACCEPTED,
        _ => return Err(Reject::new(Reason::MissingField, paper::NO_ACTION).into()),
    };
    let outcome = format!("{} {message}", decision.for_supplier).trim().to_owned();
    let order = purchases::get(connection, id)?;
    responses::settle(connection, id, &outcome, (form.get("do") == "accept").then_some(order.revision))?;
    purchases::note(connection, &actor, id, decision.for_buyer, message)?;
    let is_mailed = purchases::documents::reply(connection, desk, by, &order, outcome)?;
    Ok(Flash::done(decision.for_buyer).with(if is_mailed { say::TOLD_BY_MAIL } else { say::TOLD_ON_PAGE }))
}

pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    visitor.may(purchases::AMEND)?;
    let (desk, by, back) =
        (Arc::clone(&visitor.desk), visitor.credentials.caller.principal().clone(), purchases::link(form.get("id")));
    let message = Editor::submitted(&visitor.locale, &form).text(&MESSAGE);
    let outcome = visitor.desk.writer.run(move |connection| apply(connection, &desk, &by, &form, &message?)).await;
    Ok(visitor.finish(&back, outcome))
}

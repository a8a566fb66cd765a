//! One purchase order, to read. It comes from the coordinator, which also has the closed ones.

use kit::web::request::{Visitor, address};
use kit::web::service_client::{ask, is_down, soon};
use kit::web::{Cell, Column, Head, Reply, Table, Tone, badge, card, facts, notice};
use maud::html;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::coordinator::v1::supply_service_client::SupplyServiceClient;
use stockmesh_proto::coordinator::v1::{GetPurchaseOrderRequest, PurchaseOrderLine, PurchaseOrderState};

use super::parts::{ItemFacts, due_cell, is_past, item_of};
use super::{incoming, texts as say};
use crate::sales::today;

pub const ADDRESS: &str = "/incoming/purchase-order";
const GET: &str = "stockmesh.coordinator.v1.SupplyService/GetPurchaseOrder";
const AMEND: &str = "stockmesh.coordinator.v1.SupplyService/AmendPurchaseOrder";

pub fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    let (client, locale, id) = (visitor.client(), &visitor.locale, visitor.query.get("id").trim());
    let request = GetPurchaseOrderRequest { purchase_order_id: id.to_owned() };
    let order = match soon(ask!(client, coordinator, SupplyServiceClient::get_purchase_order, request)).await {
        Ok(answer) => answer.purchase_order.unwrap_or_default(),
        Err(reject) if is_down(&reject) => {
            let lines = html! { a href=(address(incoming::ADDRESS, &[("q", id)])) { (say::SEE_OPEN_LINES) } };
            let content = notice(Tone::Care, html! { (say::ORDER_DOWN) " " (lines) });
            return Ok(visitor.page(Head::new(say::PURCHASE_ORDER), content));
        }
        Err(reject) => return Err(reject.into()),
    };
    let items: Vec<String> = order.lines.iter().map(|line| item_of(line.stock_key.as_ref()).to_owned()).collect();
    let items = ItemFacts::read(&visitor.desk, items, Vec::new()).await?;
    let (tone, state) = match order.state() {
        PurchaseOrderState::Open | PurchaseOrderState::Unspecified => (Tone::Info, say::ORDERED),
        PurchaseOrderState::PartiallyReceived => (Tone::Care, say::PARTIALLY_RECEIVED),
        PurchaseOrderState::Received => (Tone::Fine, say::RECEIVED),
        PurchaseOrderState::Closed => (Tone::Neutral, say::CLOSED),
        PurchaseOrderState::Cancelled => (Tone::Neutral, say::CANCELLED),
    };
    let sum = |of: fn(&PurchaseOrderLine) -> i64| order.lines.iter().map(of).fold(0, i64::saturating_add);
    let total = PurchaseOrderLine {
        quantity: sum(|line| line.quantity),
        received: sum(|line| line.received),
        claimed: sum(|line| line.claimed),
        cost_minor: sum(|line| line.cost_minor),
        ..Default::default()
    };
    let (is_open, today) = (order.closed_time_ms == 0, today(&visitor.desk).to_string());
    let progress =
        |line: &PurchaseOrderLine| say::part_of(&locale.number(line.received), &locale.number(line.quantity));
    let table = Table::<PurchaseOrderLine>::new()
        .column(say::ITEM, |line| {
            if line.stock_key.is_some() { items.line(line.stock_key.as_ref()) } else { Cell::text(say::TOTAL) }
        })
        .column(say::EXPECTED, |line| {
            let date = if line.expected_date.is_empty() { &order.expected_date } else { &line.expected_date };
            let is_late = is_open && line.received < line.quantity && is_past(date, &today);
            if line.stock_key.is_some() { due_cell(locale, date, is_late) } else { Cell::default() }
        })
        .column(Column::page_only(say::RECEIVED).class("number"), |line| Cell::text(progress(line)))
        .column(say::CLAIMED, |line| Cell::number(line.claimed))
        .column(say::COST, |line| Cell::money(line.cost_minor, &order.currency_code));
    let site = locale.site(&order.node);
    let details = facts(&[
        (say::SUPPLIER, &order.supplier),
        (say::DELIVER_TO, &site),
        (say::EXPECTED, &locale.day(&order.expected_date)),
        (say::ORDERED, &locale.time(order.created_time_ms)),
        (say::BY, &principal_text(order.created_by.as_ref())),
        (say::CLOSED, &html! { @if !is_open { (locale.time(order.closed_time_ms)) } }),
    ]);
    let is_overdue = is_open && order.late;
    let head = Head::new(&order.purchase_order_id)
        .badges(html! { (badge(tone, state)) @if is_overdue { " " (badge(Tone::Stop, say::LATE)) } })
        .line(say::order_line(&order.supplier, &site, &progress(&total)));
    let lines = card(say::ITEMS, table.render_with_totals(locale, &order.lines, &[total]));
    let content = html! {
        @if is_overdue && client.may_at(AMEND, &order.node) { (notice(Tone::Care, html! { a href="/today" { (say::LATE_ON_TODAY) } })) }
        div.split { (lines) (card(say::DETAILS, details)) }
    };
    Ok(visitor.page(head, content))
}

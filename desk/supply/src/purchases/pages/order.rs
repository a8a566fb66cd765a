//! An order's page: its lines, details and history, with the cards of sending and bills.

use std::cmp::Reverse;

use desk_base::sales::today;
use kit::store::Connection;
use kit::web::fill_slot;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Cell, Column, Head, Reply, Table, Tone, badge, card, facts, history, notice};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{due_date, is_open, next_due_date, total_minor};
use stockmesh_office_proto::v1::{
    GetPurchaseResponse, Purchase, PurchaseEvent, PurchaseLine, PurchaseReceipt, Supplier,
};
use stockmesh_proto::common::v1::StockKey;

use super::PurchaseBillsSlot;
use super::components::{or_nothing, per_unit, person, state_badge, totals};
use super::{actions, texts as say};
use crate::purchases::{self, AMEND, Actor, GET, commands, supplier_portal};
use crate::stock::LIST_LEVELS;
use crate::stock::pages::{ItemFacts, due_cell, item_cell};
use crate::suppliers;

/// Changes that an entry of the history lists.
const MAX_CHANGES: usize = 12;

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    let (desk, locale, actor) = (&visitor.desk, &visitor.locale, Actor::of(&visitor.client()));
    let GetPurchaseResponse { purchase, events, receipts } =
        commands::show(desk, visitor.query.get("id").trim().to_owned()).await?;
    let order = &purchase.unwrap_or_default();
    let copy = order.clone();
    let read = move |connection: &Connection| {
        let supplier = suppliers::resolve(connection, &copy.supplier_id)?.unwrap_or_default();
        Ok((supplier, purchases::may_approve(connection, &actor, &copy)?))
    };
    let (supplier, is_second) = desk.readers.read(read).await?;
    let items = ItemFacts::read(desk, order.lines.iter().map(|line| line.item.clone()).collect(), Vec::new()).await?;
    let bills = PurchaseBillsSlot(order.clone());
    let (supplier_change, sending, bills) = tokio::try_join!(
        supplier_portal::card(&visitor, order),
        purchases::documents::card(&visitor, order),
        fill_slot(&visitor, &bills)
    )?;
    let content = html! {
        (notices(&visitor, order)) (actions::approval(&visitor, order, is_second)) (supplier_change)
        div.split {
            div.stack { (lines_card(&visitor, order, &items)) (bills) (history_card(locale, order, events, &receipts)) }
            div.stack { (sending) (details_card(&visitor, order, &supplier)) (actions::actions_card(&visitor, order)) }
        }
    };
    Ok(visitor.page(head(&visitor, order, &supplier), content))
}

fn head(visitor: &Visitor, order: &Purchase, supplier: &Supplier) -> Head {
    let locale = &visitor.locale;
    let sum = |of: fn(&PurchaseLine) -> i64| locale.number(order.lines.iter().map(of).sum());
    let received = say::part_of(&sum(|line| line.received.min(line.quantity)), &sum(|line| line.quantity));
    let in_full = order.lines.iter().filter(|line| line.received >= line.quantity).count();
    let is_late = is_open(order) && next_due_date(order) < today(&visitor.desk).to_string().as_str();
    Head::new(&order.purchase_order_id)
        .badges(html! { (state_badge(order.state(), order.is_external)) @if is_late { " " (badge(Tone::Stop, say::LATE)) } })
        .line(html! {
            (say::route(&supplier.name, &locale.site(&order.node)))
            @if order.is_placed { " " (say::progress(&received, in_full, order.lines.len())) }
        })
        .actions(actions::head_buttons(visitor, order))
}

fn notices(visitor: &Visitor, order: &Purchase) -> Html {
    html! {
        @if order.is_syncing { (notice(Tone::Info, say::SYNCING)) }
        @if !order.refusal.is_empty() {
            (notice(Tone::Stop, html! {
                b { (say::NOT_PASSED_ON) } " " (order.refusal) @if order.closed_time_ms == 0 { " " (say::MEND) }
                @if visitor.client().may(AMEND) { (actions::form(order, html! { button name="do" value="dismiss" { (say::DISMISS) } })) }
            }))
        }
    }
}

/// The unit cost, marked if it is not the list price.
fn cost_cell(locale: &Locale, order: &Purchase, line: &PurchaseLine) -> Cell {
    let price = |minor| locale.amount(&per_unit(minor, line.quantity, &order.currency_code), &order.currency_code);
    let cell = Cell::text(price(line.cost_minor));
    match line.list_cost_minor {
        Some(listed) if listed != line.cost_minor => {
            cell.shown(html! { mark { (price(line.cost_minor)) } }).note(say::list_price(&price(listed)))
        }
        None if !order.is_placed => cell.note(say::NOT_LISTED),
        _ => cell,
    }
}

fn date_cell(locale: &Locale, order: &Purchase, line: &PurchaseLine, today: &str) -> Cell {
    let (date, first) = (due_date(order, line), &line.first_promised_date);
    let cell = due_cell(locale, date, is_open(order) && line.received < line.quantity && date < today);
    if first.is_empty() || first == date { cell } else { cell.note(say::first_promised(&locale.day(first))) }
}

fn lines_card(visitor: &Visitor, order: &Purchase, items: &ItemFacts) -> Html {
    let (locale, today, sees_stock) =
        (&visitor.locale, today(&visitor.desk).to_string(), visitor.client().may(LIST_LEVELS));
    let mut table = Table::<PurchaseLine>::new()
        .column(say::ITEM, |line| {
            let key = StockKey { item: line.item.clone(), ..line.stock_key.clone().unwrap_or_default() };
            if sees_stock { items.line(Some(&key)) } else { item_cell(&line.item, items.name(&line.item)) }
        })
        .column(say::EXPECTED, |line| date_cell(locale, order, line, &today))
        .column(say::QUANTITY, |&PurchaseLine { quantity, pack_size, .. }| {
            let is_packed = pack_size > 1 && quantity % pack_size == 0;
            Cell::number(quantity).note(if is_packed {
                say::packs(&locale.number(quantity / pack_size), pack_size)
            } else {
                String::new()
            })
        });
    if order.is_placed {
        table = table.column(say::RECEIVED, |line| {
            Cell::number(line.received).note(if line.claimed > 0 {
                say::claimed(&locale.number(line.claimed))
            } else {
                String::new()
            })
        });
    }
    let table = table
        .column(Column::page_only(say::UNIT_COST).class("number"), |line| cost_cell(locale, order, line))
        .column(say::AMOUNT, |line| Cell::money(line.cost_minor, &order.currency_code));
    let totals = totals(locale, total_minor(order) - order.freight_minor, order.freight_minor, &order.currency_code);
    card(say::ITEMS, html! { (table.render(locale, &order.lines)) (totals) })
}

fn details_card(visitor: &Visitor, order: &Purchase, supplier: &Supplier) -> Html {
    let name = html! {
        @if visitor.client().may(suppliers::READ) { a href=(suppliers::address(&supplier.supplier_id)) { (supplier.name) } } @else { (supplier.name) }
    };
    let details = facts(&[
        (say::SUPPLIER, &name),
        (say::DELIVER_TO, &visitor.locale.site(&order.node)),
        (say::PAYMENT_TERMS, &html! { @if supplier.payment_days > 0 { (say::net_days(supplier.payment_days)) } }),
        (say::REFERENCE, &order.supplier_reference),
        (say::CREATED_BY, &person(&order.created_by)),
        (say::REVISION, &html! { @if order.revision > 1 { (order.revision) } }),
        (say::NOTE, &order.note),
    ]);
    card(say::DETAILS, details)
}

/// The lines of one receipt or reversal as an event.
fn receipt_event(locale: &Locale, lines: &[PurchaseReceipt]) -> PurchaseEvent {
    let damaged: i64 = lines.iter().map(|line| line.damaged).sum();
    let units = damaged + lines.iter().map(|line| line.good).sum::<i64>();
    let summary = match damaged {
        _ if units == 0 => say::refused(&locale.number(-lines.iter().map(|line| line.received).sum::<i64>())),
        _ if units < 0 => say::reversed(&locale.number(-units)),
        0 => say::arrived(&locale.number(units)),
        _ => say::arrived(&locale.number(units)) + &say::damaged(&locale.number(damaged)),
    };
    let mut items: Vec<String> = lines.iter().map(|line| locale.sku(&line.item)).collect();
    items.dedup();
    PurchaseEvent { time_ms: lines[0].time_ms, summary, note: items.join(", "), ..Default::default() }
}

fn history_card(
    locale: &Locale,
    order: &Purchase,
    mut events: Vec<PurchaseEvent>,
    receipts: &[PurchaseReceipt],
) -> Html {
    events.extend(receipts.chunk_by(|one, next| one.time_ms == next.time_ms).map(|lines| receipt_event(locale, lines)));
    if order.is_external {
        let (time_ms, actor) = (order.created_time_ms, order.created_by.clone());
        events.push(PurchaseEvent { time_ms, actor, summary: say::EXTERNAL.to_owned(), ..Default::default() });
    }
    events.sort_by_key(|event| Reverse(event.time_ms));
    let entry = |PurchaseEvent { time_ms, actor, summary, note, changes }| {
        let what = html! {
            (summary) @if !note.is_empty() { ": " (note) }
            @for change in changes.iter().take(MAX_CHANGES) {
                small { (change.field) ": " (or_nothing(&change.before)) " → " (or_nothing(&change.after)) }
            }
            @if changes.len() > MAX_CHANGES { small { "…" } }
        };
        (what, html! { @if !actor.is_empty() { (person(&actor)) ", " } (locale.time(time_ms)) })
    };
    card(say::HISTORY, history(events.into_iter().map(entry)))
}

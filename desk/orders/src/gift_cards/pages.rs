//! The page of gift cards: one card with its history, the latest cards, and the amounts that no card covers.
//!
//! A number is sent by POST and never shown again, so it stays out of addresses, logs and the browser's history.

use kit::store::{from_row, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Field, Head, Reply, Table, card, facts, post_form};
use maud::{Markup, html};
use stockmesh_desk_core::gift_cards::{LOAD_VOIDED, LOADED, SPEND_VOIDED};
use stockmesh_types::Reject;

use super::entries::{self, EXPIRED, Entry, ORDER};
use super::{STORE_CREDIT, hash, shown, stored, unknown};

pub const TITLE: &str = "Gift cards";
pub const ADDRESS: &str = "/gift-cards";
pub const WRITE_OFF_ADDRESS: &str = "/gift-cards/write-off";
pub const GET: &str = "stockmesh.desk.v1.GiftCardService/GetGiftCard";
const WRITE_OFF: &str = "stockmesh.desk.v1.GiftCardService/WriteOffGiftCardAmount";

const NUMBER: Field =
    Field::text("number", "Card number").hint("Scan or type the number of a gift card or store credit.");

/// Money that a till put onto a card, with the card's present balance.
struct Load {
    time_ms: i64,
    node: String,
    document: String,
    ending: String,
    program: String,
    currency: String,
    amount_minor: i64,
    balance_minor: i64,
}

from_row! { Load { time_ms, node, document, ending, program, currency, amount_minor, balance_minor } }

fn kind(program: &str) -> &'static str {
    if program == STORE_CREDIT { "Store credit" } else { "Gift card" }
}

/// A site with the number on its receipt: `3-0042` for `till-1.3-0042.k7fq`.
fn receipt(node: &str, document: &str) -> Cell {
    let is_number = |part: &&str| part.split_once('-').is_some_and(|(series, _)| series.parse::<u32>().is_ok());
    Cell::site(node).note(format!("Receipt {}", document.split('.').nth(1).filter(is_number).unwrap_or(document)))
}

async fn latest(visitor: &Visitor) -> Result<Markup, Reject> {
    let sql = "SELECT time_ms, node, document, ending, program, gift_card.currency AS currency, amount_minor, balance_minor \
               FROM gift_card_entry JOIN gift_card ON gift_card.number = gift_card_entry.card \
               WHERE state = 'booked' AND amount_minor > 0 AND cause <> ?1 ORDER BY gift_card_entry.number DESC LIMIT 50";
    let loads: Vec<Load> =
        visitor.desk.readers.read(move |connection| Ok(connection.all(sql, params![ORDER])?)).await?;
    let table = Table::<Load>::new()
        .column(Column::page_only("Card"), |load| Cell::text(format!("…{}", load.ending)).note(kind(&load.program)))
        .column(Column::page_only("Time"), |load| Cell::time(load.time_ms))
        .column(Column::page_only("Where"), |load| receipt(&load.node, &load.document))
        .column(Column::page_only("Amount"), |load| Cell::money(load.amount_minor, &load.currency))
        .column(Column::page_only("Balance now"), |load| Cell::money(load.balance_minor, &load.currency));
    Ok(html! { @if !loads.is_empty() { (card("Recently sold or credited", table.render(&visitor.locale, &loads))) } })
}

fn event(entry: &Entry) -> Cell {
    let cell = Cell::text(match entry.moved.cause.as_str() {
        LOADED => "Sold or topped up",
        LOAD_VOIDED | SPEND_VOIDED => "Sale voided",
        EXPIRED => "Expired",
        _ if entry.moved.amount_minor < 0 => "Spent",
        _ => "Refund",
    });
    match entry.state.as_str() {
        "booked" => cell,
        "writing-off" | "written-off" => cell.note("Written off"),
        _ => cell.note(format!("Not covered by card …{}", entry.moved.ending)),
    }
}

fn table<'a>() -> Table<'a, Entry> {
    Table::<Entry>::new()
        .column(Column::page_only("Time"), |entry| Cell::time(entry.time_ms))
        .column(Column::page_only("Event"), event)
        .column(Column::page_only("Where"), |Entry { moved, .. }| match moved.cause.as_str() {
            ORDER => Cell::text(format!("Order {}", moved.document)),
            EXPIRED => Cell::text(""),
            _ => receipt(&moved.node, &moved.document),
        })
        .column(Column::page_only("Amount"), |entry| Cell::money(entry.moved.amount_minor, &entry.moved.currency))
}

async fn look_up(visitor: &Visitor, number: &str) -> Result<Markup, Reject> {
    let key = hash(&visitor.desk.keys, number);
    let read = visitor.desk.readers.read(move |connection| {
        Ok((stored(connection, &key)?.ok_or_else(unknown)?, entries::of_card(connection, &key)?))
    });
    let ((known, history), locale) = (read.await?, &visitor.locale);
    let kind = kind(&known.program);
    let last_day =
        if known.expires_on.is_empty() { "No expiry date".to_owned() } else { locale.day(&known.expires_on) };
    let details = facts(&[
        ("Balance", &locale.money(known.balance_minor, &known.currency)),
        ("Available now", &locale.money(known.available_minor(), &known.currency)),
        ("Valid until", &last_day),
    ]);
    Ok(html! {
        (card(&format!("{kind} {}", shown(number)), details))
        @if !history.is_empty() { (card("History", table().render(locale, &history))) }
    })
}

async fn page(visitor: &Visitor, refusal: Option<Reject>, found: Markup) -> Reply {
    let mut uncovered = Vec::new();
    if visitor.client().may(WRITE_OFF) {
        uncovered = visitor.desk.readers.read(|connection| Ok(entries::in_state(connection, "uncovered")?)).await?;
    }
    let editor = Editor::new(&visitor.locale);
    if let Some(reject) = refusal {
        editor.refuse(reject);
    }
    let table = table().column(Column::page_only("Action"), |entry| {
        Cell::markup(post_form(
            WRITE_OFF_ADDRESS,
            &[("entry", &entry.number.to_string())],
            html! { button { "Write off" } },
        ))
    });
    let fields = html! { div.body { (editor.field(&NUMBER)) button.main { "Look up" } } };
    let main = html! { div.narrow.stack {
        (editor.form(ADDRESS, card("Find a card", fields)))
        @if !uncovered.is_empty() { (card("Amounts that no card covers", table.render(&visitor.locale, &uncovered))) }
        (found)
    } };
    Ok(visitor.page(Head::new(TITLE), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    page(&visitor, None, latest(&visitor).await?).await
}

pub async fn find(visitor: Visitor, form: Form) -> Reply {
    visitor.may(GET)?;
    match look_up(&visitor, form.get(NUMBER.name)).await {
        Ok(found) => page(&visitor, None, found).await,
        Err(reject) => page(&visitor, Some(reject), html! {}).await,
    }
}

pub async fn write_off(visitor: Visitor, form: Form) -> Reply {
    visitor.may(WRITE_OFF)?;
    let (by, entry) = (visitor.client().credentials().caller.principal().clone(), form.number("entry").unwrap_or(0));
    let done = visitor.desk.writer.run(move |connection| entries::write_off(connection, entry, &by)).await;
    Ok(visitor.finish(ADDRESS, done.map(|()| Flash::done("Written off as a till difference."))))
}

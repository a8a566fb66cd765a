//! Pages of gift cards: their list, one card with its history, and the amounts that no card covers.
//!
//! A number is sent by POST and never shown again, so it stays out of addresses, logs and the browser's history.

use crate::receipts;
use axum::response::Response;
use kit::store::{FromRow, Row, from_row, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::texts::count;
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Selection, Table, card, export_menu, facts, post_form};
use maud::{Html, html};
use stockmesh_desk_core::gift_cards::{LOAD_VOIDED, LOADED, SPEND_VOIDED};
use stockmesh_proto::till::receipt_number;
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

const CARD: Field = Field::hidden("card");
const ENDING: Field = Field::search("q", "Last four characters");
const CARDS: List = List {
    views: &[
        ("open", "With balance", "balance_minor > 0"),
        ("spent", "Used up", "balance_minor <= 0"),
        ("all", "All", ""),
    ],
    filters: &[(ENDING, "lower(ending) LIKE ? ESCAPE '!'")],
    empty: "No gift card has a balance. Tills sell gift cards, and give store credit.",
};

/// A card, by its first entry. An imported card has none until it is used.
struct ListedCard {
    number: i64,
    time_ms: i64,
    node: String,
    ending: String,
    program: String,
    currency: String,
    balance_minor: i64,
    expires_on: String,
}

from_row! { ListedCard { number, time_ms, node, ending, program, currency, balance_minor, expires_on } }

const LISTED_CARDS: &str = "(SELECT entry.number AS number, time_ms, node, program, gift_card.currency AS currency, balance_minor, expires_on, \
    (SELECT max(ending) FROM gift_card_entry AS other WHERE other.card = entry.card) AS ending \
    FROM gift_card_entry AS entry JOIN gift_card ON gift_card.number = entry.card \
    WHERE NOT EXISTS (SELECT 1 FROM gift_card_entry AS earlier WHERE earlier.card = entry.card AND earlier.number < entry.number)) AS card";

fn kind(program: &str) -> &'static str {
    if program == STORE_CREDIT { "Store credit" } else { "Gift card" }
}

fn receipt(visitor: &Visitor, node: &str, document: &str) -> Cell {
    let cell = Cell::text(format!("Receipt {}", receipt_number(document))).note(visitor.locale.site(node));
    if visitor.client().may_at(receipts::LIST, node) { cell.link(receipts::link(node, document)) } else { cell }
}

fn name(program: &str, ending: &str) -> String {
    if ending.is_empty() { kind(program).to_owned() } else { format!("{} …{ending}", kind(program)) }
}

fn cards_table() -> Table<'static, ListedCard> {
    Table::<ListedCard>::new()
        .column(Column::new("Card", "card"), |card| {
            Cell::text(name(&card.program, &card.ending)).link(format!("{ADDRESS}?card={}", card.number))
        })
        .column(Column::new("Issued", "issued").sort("number"), |card| Cell::time(card.time_ms))
        .column(Column::new("Site", "site"), |card| Cell::site(&card.node))
        .column(Column::new("Valid until", "valid_until"), |card| Cell::day(&card.expires_on))
        .column(Column::new("Balance", "balance"), |card| Cell::money(card.balance_minor, &card.currency))
}

/// The balances of all cards, imported ones too.
async fn outstanding(visitor: &Visitor) -> Result<Html, Reject> {
    let sql = "SELECT currency, count(*) AS cards, sum(balance_minor) AS minor FROM gift_card WHERE balance_minor > 0 GROUP BY currency ORDER BY currency";
    let sum = |row: &Row<'_>| Ok((row.get::<String>("currency")?, row.get::<i64>("cards")?, row.get::<i64>("minor")?));
    let sums = visitor.desk.readers.read(move |connection| Ok(connection.all_with(sql, params![], sum)?)).await?;
    Ok(html! { @for (currency, cards, minor) in &sums {
        (visitor.locale.money(*minor, currency)) " outstanding on " (count(*cards, "card", "cards")) ". "
    } })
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

fn table(visitor: &Visitor) -> Table<'_, Entry> {
    Table::<Entry>::new()
        .column(Column::page_only("Time"), |entry| Cell::time(entry.time_ms))
        .column(Column::page_only("Event"), event)
        .column(Column::page_only("Where"), |Entry { moved, .. }| match moved.cause.as_str() {
            ORDER => Cell::text(format!("Order {}", moved.document)),
            EXPIRED => Cell::text(""),
            _ => receipt(visitor, &moved.node, &moved.document),
        })
        .column(Column::page_only("Amount"), |entry| Cell::money(entry.moved.amount_minor, &entry.moved.currency))
}

/// The page of the card that is stored under `key`.
async fn card_page(visitor: &Visitor, key: Vec<u8>, ending: &str) -> Result<Response, Reject> {
    let read = visitor.desk.readers.read(move |connection| {
        Ok((stored(connection, &key)?.ok_or_else(unknown)?, entries::of_card(connection, &key)?))
    });
    let ((known, history), locale) = (read.await?, &visitor.locale);
    let last_day =
        if known.expires_on.is_empty() { "No expiry date".to_owned() } else { locale.day(&known.expires_on) };
    let details = facts(&[
        ("Balance", &locale.money(known.balance_minor, &known.currency)),
        ("Available now", &locale.money(known.available_minor(), &known.currency)),
        ("Valid until", &last_day),
    ]);
    let content = html! { div.split {
        div.stack { (card("History", html! { @if history.is_empty() { p.empty { "Not used here yet." } } @else { (table(visitor).render(locale, &history)) } })) }
        div.stack { (card("Details", details)) }
    } };
    let all = html! { a.button href=(ADDRESS) { "All gift cards" } };
    Ok(visitor.page(Head::new(name(&known.program, ending)).actions(all), content))
}

async fn page(visitor: &Visitor, refusal: Option<Reject>) -> Reply {
    let list = CARDS.open(visitor, cards_table())?.sorted_by("-issued")?;
    let load = |selection: Selection| {
        visitor.desk.readers.read(move |connection| {
            selection.select(connection, LISTED_CARDS, &["number"], |row| ListedCard::from_row(row).map(Some))
        })
    };
    if list.is_export() {
        return list.export("gift-cards", load).await;
    }
    let (cards, outstanding) = (load(list.selection()).await?, outstanding(visitor).await?);
    let mut uncovered = Vec::new();
    if visitor.client().may(WRITE_OFF) {
        uncovered = visitor.desk.readers.read(|connection| Ok(entries::in_state(connection, "uncovered")?)).await?;
    }
    let editor = Editor::new(&visitor.locale);
    if let Some(reject) = refusal {
        editor.refuse(reject);
    }
    let table = table(visitor).column(Column::page_only("Action"), |entry| {
        Cell::markup(post_form(
            WRITE_OFF_ADDRESS,
            &[("entry", &entry.number.to_string())],
            html! { button { "Write off" } },
        ))
    });
    let fields = html! { div.body { (editor.field(&NUMBER)) button.main { "Look up" } } };
    let main = html! {
        @if !uncovered.is_empty() { (card("Amounts that no card covers", table.render(&visitor.locale, &uncovered))) }
        div.split { (list.card(&cards, html! {})) (editor.form(ADDRESS, card("Find a card", fields))) }
    };
    Ok(visitor.page(Head::new(TITLE).line(outstanding).actions(export_menu(visitor)), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    let Some(entry) = visitor.query.number::<i64>(CARD.name) else { return page(&visitor, None).await };
    let sql = "SELECT card, (SELECT max(ending) FROM gift_card_entry AS other WHERE other.card = entry.card) AS ending \
               FROM gift_card_entry AS entry WHERE number = ?1 AND card IS NOT NULL";
    let card = |row: &Row<'_>| Ok((row.get::<Vec<u8>>("card")?, row.get::<String>("ending")?));
    let found =
        visitor.desk.readers.read(move |connection| Ok(connection.optional_with(sql, params![entry], card)?)).await?;
    let (key, ending) = found.ok_or_else(unknown)?;
    Ok(card_page(&visitor, key, &ending).await?)
}

pub async fn find(visitor: Visitor, form: Form) -> Reply {
    visitor.may(GET)?;
    let number = form.get(NUMBER.name);
    match card_page(&visitor, hash(&visitor.desk.keys, number), shown(number).trim_start_matches('…')).await {
        Ok(found) => Ok(found),
        Err(reject) => page(&visitor, Some(reject)).await,
    }
}

pub async fn write_off(visitor: Visitor, form: Form) -> Reply {
    visitor.may(WRITE_OFF)?;
    let (by, entry) = (visitor.client().credentials().caller.principal().clone(), form.number("entry").unwrap_or(0));
    let done = visitor.desk.writer.run(move |connection| entries::write_off(connection, entry, &by)).await;
    Ok(visitor.finish(ADDRESS, done.map(|()| Flash::done("Written off as a till difference."))))
}

//! Pages of gift cards: their list, one card with its history, and the amounts that no card covers.
//!
//! A number is sent by POST and never shown again, so it stays out of addresses, logs and the browser's history.

use crate::receipts;
use axum::response::Response;
use kit::approvals::{self, Decision};
use kit::keys::hex;
use kit::store::{Connection, FromRow, Row, from_row, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::texts::count;
use kit::web::{
    Cell, Column, Editor, Field, Head, List, Reply, Selection, Table, Tone, card, export_menu, facts, hidden, notice,
    post_form,
};
use maud::{Html, html};
use stockmesh_desk_core::gift_cards::{CardMove, LOAD_VOIDED, LOADED, SPEND_VOIDED};
use stockmesh_proto::till::receipt_number;
use stockmesh_types::Reject;

use super::blocks::{self, MOVED, Replacement};
use super::entries::{self, EXPIRED, Entry, ORDER};
use super::{STORE_CREDIT, hash, shown, stored, unknown};

pub const TITLE: &str = "Gift cards";
pub const ADDRESS: &str = "/gift-cards";
pub const WRITE_OFF_ADDRESS: &str = "/gift-cards/write-off";
pub const CHANGE_ADDRESS: &str = "/gift-cards/change";
pub const GET: &str = "stockmesh.desk.v1.GiftCardService/GetGiftCard";
const BLOCK: &str = "stockmesh.desk.v1.GiftCardService/BlockGiftCard";
const REPLACE: &str = "stockmesh.desk.v1.GiftCardService/ReplaceGiftCard";
pub const DECIDE: &str = "stockmesh.desk.v1.GiftCardService/DecideGiftCardReplacement";
const WRITE_OFF: &str = "stockmesh.desk.v1.GiftCardService/WriteOffGiftCardAmount";

const NUMBER: Field =
    Field::text("number", "Card number").hint("Scan or type the number of a gift card or store credit.");

const NEW_NUMBER: Field = Field::text("new_number", "New card's number").hint("Scan a card that was never sold.");

/// Cause of the line that shows a block in a history. No such entry is stored.
const BLOCKED: &str = "blocked";

const CARD: Field = Field::hidden("card");
const ENDING: Field = Field::search("q", "Last four characters");
const CARDS: List = List {
    views: &[
        ("open", "With balance", "balance_minor > 0"),
        ("spent", "Used up", "balance_minor <= 0"),
        ("blocked", "Blocked", "blocked = 1"),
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
    blocked: bool,
}

from_row! { ListedCard { number, time_ms, node, ending, program, currency, balance_minor, expires_on, blocked } }

const LISTED_CARDS: &str = "(SELECT entry.number AS number, time_ms, node, program, gift_card.currency AS currency, balance_minor, expires_on, blocked, \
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

pub fn card_address(card: &[u8]) -> String {
    format!("{ADDRESS}?id={}", hex(card))
}

pub fn name(program: &str, ending: &str) -> String {
    if ending.is_empty() { kind(program).to_owned() } else { format!("{} …{ending}", kind(program)) }
}

fn cards_table() -> Table<'static, ListedCard> {
    Table::<ListedCard>::new()
        .column(Column::new("Card", "card"), |card| {
            let cell = Cell::text(name(&card.program, &card.ending)).link(format!("{ADDRESS}?card={}", card.number));
            if card.blocked { cell.note("Blocked") } else { cell }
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
        MOVED => "Card replaced",
        BLOCKED => "Card blocked",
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
            EXPIRED | MOVED | BLOCKED => Cell::text(""),
            _ => receipt(visitor, &moved.node, &moved.document),
        })
        .column(Column::page_only("Amount"), |Entry { moved, .. }| {
            if moved.cause == BLOCKED { Cell::text("") } else { Cell::money(moved.amount_minor, &moved.currency) }
        })
}

/// Puts the present block into a history, which has the latest entry first.
fn add_block(history: &mut Vec<Entry>, time_ms: i64) {
    let moved = CardMove { cause: BLOCKED.to_owned(), ..CardMove::default() };
    let at = history.iter().take_while(|entry| entry.time_ms >= time_ms).count();
    history.insert(at, Entry { number: 0, state: "booked".to_owned(), time_ms, happened_on: String::new(), moved });
}

/// The next step for a card that is lost or stolen. `is_second`: the visitor could approve its replacement.
fn loss_card(
    visitor: &Visitor,
    id: &str,
    is_blocked: bool,
    replacement: Option<&Replacement>,
    is_second: bool,
) -> Html {
    let content = match replacement {
        Some(made) if made.moved_ms > 0 => {
            html! { p { "Replaced by card …" (made.ending) ", which also gets later refunds." } }
        }
        Some(asked) => html! {
            p { "The balance moves to card …" (asked.ending) " once a second person has approved." }
            (post_form(CHANGE_ADDRESS, &[("id", id), ("replacement", asked.id.as_str())], html! { div.row {
                @if is_second { button.main name="do" value="approve" { "Approve" } }
                button name="do" value="reject" { "Reject" }
            } }))
        },
        None if is_blocked => {
            let editor = Editor::new(&visitor.locale);
            let fields = html! { (hidden(&[("id", id)])) (editor.field(&NEW_NUMBER)) button.main name="do" value="replace" { "Move balance" } };
            html! {
                (editor.form(CHANGE_ADDRESS, fields))
                (post_form(CHANGE_ADDRESS, &[("id", id)], html! { button name="do" value="unblock" { "Unblock" } }))
            }
        }
        None => post_form(CHANGE_ADDRESS, &[("id", id)], html! { button name="do" value="block" { "Block card" } }),
    };
    card("Lost or stolen", html! { div.body.stack { (content) } })
}

/// The page of the card that is stored under `key`.
async fn card_page(visitor: &Visitor, key: Vec<u8>, ending: &str) -> Result<Response, Reject> {
    let (id, by) = (hex(&key), visitor.client().credentials().caller.principal().clone());
    let read = visitor.desk.readers.read(move |connection| {
        let replacement = blocks::replacement(connection, &key)?;
        let is_second = replacement.as_ref().is_some_and(|asked| {
            approvals::check(connection, &blocks::RULES, &asked.id, Decision::Approve, &by).is_ok()
        });
        Ok((
            stored(connection, &key)?.ok_or_else(unknown)?,
            entries::of_card(connection, &key)?,
            replacement,
            is_second,
        ))
    });
    let ((known, mut history, replacement, is_second), locale) = (read.await?, &visitor.locale);
    if known.blocked && known.blocked_ms > 0 {
        add_block(&mut history, known.blocked_ms);
    }
    let last_day =
        if known.expires_on.is_empty() { "No expiry date".to_owned() } else { locale.day(&known.expires_on) };
    let details = facts(&[
        ("Balance", &locale.money(known.balance_minor, &known.currency)),
        ("Available now", &locale.money(known.available_minor(), &known.currency)),
        ("Valid until", &last_day),
    ]);
    let content = html! { @if known.blocked { (notice(Tone::Stop, "This card is blocked, and pays nothing.")) } div.split {
        div.stack { (card("History", html! { @if history.is_empty() { p.empty { "Not used here yet." } } @else { (table(visitor).render(locale, &history)) } })) }
        div.stack {
            (card("Details", details))
            @if visitor.client().may(BLOCK) { (loss_card(visitor, &id, known.blocked, replacement.as_ref(), is_second)) }
        }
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
    let (entry, id) = (visitor.query.number::<i64>(CARD.name), blocks::key(visitor.query.get("id")));
    if entry.is_none() && id.is_empty() {
        return page(&visitor, None).await;
    }
    let read = move |connection: &Connection| {
        let sql = "SELECT card FROM gift_card_entry WHERE number = ?1 AND card IS NOT NULL";
        let listed: Option<Vec<u8>> = connection.optional(sql, params![entry.unwrap_or(0)])?;
        let key = listed.unwrap_or(id);
        Ok((entries::ending(connection, &key)?, key))
    };
    let (ending, key) = visitor.desk.readers.read(read).await?;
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

pub async fn change(visitor: Visitor, form: Form) -> Reply {
    let [step, number, replacement] = ["do", NEW_NUMBER.name, "replacement"].map(|name| form.get(name).to_owned());
    visitor.may(match step.as_str() {
        "block" | "unblock" => BLOCK,
        "replace" => REPLACE,
        _ => DECIDE,
    })?;
    let (by, card) = (visitor.client().credentials().caller.principal().clone(), blocks::key(form.get("id")));
    let (back, desk) = (card_address(&card), std::sync::Arc::clone(&visitor.desk));
    let work = move |connection: &Connection| match step.as_str() {
        "block" => blocks::block(connection, &card, true, &by).map(|()| "Card blocked."),
        "unblock" => blocks::block(connection, &card, false, &by).map(|()| "Card unblocked."),
        "replace" => blocks::request(connection, &desk.keys, &card, &number, &by)
            .map(|(_, waits)| if waits { "Sent for approval." } else { "Balance moved." }),
        "approve" => blocks::decide(connection, &desk.keys, &replacement, true, &by).map(|()| "Balance moved."),
        _ => blocks::decide(connection, &desk.keys, &replacement, false, &by).map(|()| "Replacement rejected."),
    };
    let done = visitor.desk.writer.run(work).await;
    Ok(visitor.finish(&back, done.map(Flash::done)))
}

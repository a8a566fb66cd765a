//! Prints on the till's receipt printer, else on the office printer, else in the browser. Also opens the drawer, and sets printers up.
//!
//! Must not know: layouts.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use maud::html;
use rusqlite::OptionalExtension;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::TenderKind;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::entry::{Entry, Kind};
use super::layout::{till_name, title};
use super::{MANAGES, SELLS, answer, entries, letterhead, report};
use crate::engine::handhelds::refused_steps;
use crate::engine::opened_ms;
use crate::floor::Floor;
use crate::floor::frame::page::{Head, page, refused};
use crate::floor::people::Person;
use crate::floor::returns::refunds;
use crate::floor::steps::Form;
use crate::floor::till::counter;
use crate::paper::printers::ReceiptPrinter;
use crate::paper::roll::{DRAWER_KICK, Row, to_escpos, to_html, to_pdf};
use crate::writer::View;

/// Age up to which a cash sale opens the drawer.
const KICK_MS: i64 = 2 * 60_000;
/// Time after its booking in which a sale's original prints the numbers of its gift cards.
const VOUCHER_MS: i64 = 15 * 60_000;

async fn printer_of(floor: &Floor, person: &Person, drawer: &str) -> Result<Option<ReceiptPrinter>, Reject> {
    let Some(journal) = floor.journals.get(&person.node) else { return Ok(None) };
    let (sql, drawer) = ("SELECT address FROM printer WHERE drawer = ?1", drawer.to_owned());
    let address = journal.with(move |file| file.query_row(sql, [drawer], |row| row.get::<_, String>(0)).optional());
    Ok(address.await?.as_deref().and_then(ReceiptPrinter::at))
}

/// Records or withdraws a thing that happens once for an entry. `false`: nothing changed.
async fn mark(floor: &Floor, person: &Person, entry: &Entry, what: &str, is_done: bool) -> Result<bool, Reject> {
    let Some(journal) = floor.journals.get(&person.node) else { return Ok(false) };
    let key = format!("{what} {} {}", entry.kind, entry.id);
    let sql = if is_done { "INSERT OR IGNORE INTO once VALUES (?1)" } else { "DELETE FROM once WHERE what = ?1" };
    Ok(journal.with(move |file| file.execute(sql, [key])).await? > 0)
}

async fn output(floor: &Floor, person: &Person, drawer: &str, name: &str, rows: &[Row]) -> Result<Value, Reject> {
    match (printer_of(floor, person, drawer).await?, &floor.office_printer) {
        (Some(printer), _) => printer.send(&to_escpos(rows)).await?,
        (None, Some(printer)) => printer.print(name, &to_pdf(rows)).await?,
        (None, None) => return Ok(json!({ "ok": true, "html": to_html(rows).into_string() })),
    }
    Ok(json!({ "ok": true, "said": person.texts.receipts.printing }))
}

/// Name, amount and number of the cards that were just loaded. A number is as good as money, so only the cashier gets it.
async fn new_cards(floor: &Floor, person: &Person, entry: &Entry) -> Result<Vec<[String; 3]>, Reject> {
    let (t, mut cards, mut found) = (person.texts, Vec::new(), Vec::new());
    if entry.person != person.name() || now_ms() - entry.booked_ms > VOUCHER_MS {
        return Ok(found);
    }
    match entry.kind() {
        Kind::Sale => cards.extend(entry.loads.iter().map(|load| (&load.card, load.amount_minor, load.store_credit))),
        Kind::Return => {
            let credits = entry.tenders.iter().filter(|tender| tender.kind() == TenderKind::StoreCredit);
            cards.extend(credits.map(|tender| (&tender.card, tender.amount_minor, true)));
        }
        Kind::Void | Kind::Payment | Kind::OrderMoney | Kind::Count => {}
    }
    for (card, minor, is_credit) in cards {
        let Some(card) = card else { continue };
        let Some(number) = floor.hosted(&person.node)?.card_number(card).await else { continue };
        let name = if is_credit { t.receipts.store_credit } else { t.receipts.gift_card };
        found.push([name.to_owned(), t.money(minor, &entry.currency), number]);
    }
    Ok(found)
}

/// The numbers of the store credit that a booked refund has made.
pub(in crate::floor) async fn new_credit(floor: &Floor, person: &Person, refund_id: &str) -> Vec<String> {
    let refund =
        entries(floor, person, refund_id).await.unwrap_or_default().into_iter().find(|entry| entry.id == refund_id);
    let cards = new_cards(floor, person, &refund.unwrap_or_default()).await.unwrap_or_default();
    cards.into_iter().map(|[.., number]| number).collect()
}

async fn vouchers(floor: &Floor, person: &Person, entry: &Entry) -> Result<Vec<Row>, Reject> {
    let mut rows = Vec::new();
    for [name, amount, number] in new_cards(floor, person, entry).await? {
        rows.push(Row::Cut);
        rows.extend(letterhead(floor, person).rows());
        rows.extend([Row::Total(name, amount), Row::Barcode(number.clone())]);
        rows.extend([Row::Title(number), Row::Centre(person.texts.receipts.like_cash.to_owned())]);
    }
    Ok(rows)
}

/// Whether a till made an unknown sale before the last recovery. One that arrived only afterwards is a refused step, which a person decides.
async fn is_lost(floor: &Floor, person: &Person, form: &Form) -> Result<bool, Reject> {
    let (id, sold_ms) = (form.get("sale").to_owned(), form.get("sold_ms").parse().unwrap_or(i64::MAX));
    let look = move |view: &View<'_>| {
        let is_refused = refused_steps(view.archive).into_iter().any(|(_, task)| task.form.contains(id.as_str()));
        Ok(sold_ms < opened_ms(view.archive) && !is_refused)
    };
    floor.look(person, SELLS, look).await
}

async fn print_receipt(floor: &Floor, person: &Person, drawer: &str, form: &Form) -> Result<Value, Reject> {
    let found = entries(floor, person, form.get("sale")).await;
    let is_unknown = found.as_ref().is_err_and(|reject| reject.reason == Reason::UnknownSale);
    if is_unknown && is_lost(floor, person, form).await? {
        return Ok(json!({ "ok": false, "said": person.texts.receipts.sale_lost }));
    }
    let found = found?;
    let last = found.last().cloned().unwrap_or_default();
    // A kick that fails is not repeated: by then the cashier has used the key.
    if found.iter().any(Entry::has_cash)
        && last.person == person.name()
        && now_ms() - last.time_ms < KICK_MS
        && mark(floor, person, &last, "kick", true).await?
        && let Some(printer) = printer_of(floor, person, last.till()).await?
    {
        printer.send(DRAWER_KICK).await?;
    }
    if form.get("paper") == "no" {
        return Ok(json!({ "ok": true, "has_goods": last.kind() == Kind::Sale && !last.lines.is_empty() }));
    }
    if form.get("gift") == "yes" {
        if last.kind() != Kind::Sale || last.lines.is_empty() {
            return Err(Reject::new(Reason::InvalidValue, person.texts.receipts.no_gift_receipt));
        }
        let rows = letterhead(floor, person).gift_receipt(&last);
        return output(floor, person, drawer, person.texts.receipts.receipt_gift, &rows).await;
    }
    let is_original = last.booked_ms > 0 && mark(floor, person, &last, "print", true).await?;
    let mut rows = letterhead(floor, person).receipt(&found, !is_original);
    if is_original {
        for entry in &found {
            rows.extend(vouchers(floor, person, entry).await?);
        }
    }
    let printed = output(floor, person, drawer, &title(person.texts, &found), &rows).await;
    if printed.is_err() && is_original {
        mark(floor, person, &last, "print", false).await?;
    }
    printed
}

/// Prints a receipt (`sale`), the refunds of an order (`refund`), or a report (`day`).
pub(super) async fn print(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, form: Form) -> Response {
    let drawer = counter::drawer(&floor, &person, &headers);
    let printed = async {
        let (name, body) = match (form.get("refund"), form.get("day")) {
            ("", "") => return print_receipt(&floor, &person, &drawer, &form).await,
            ("", day) => report::of_day(&floor, &person, day).await?,
            (refund, _) => refunds::rows(&floor, &person, refund).await?,
        };
        let rows = [letterhead(&floor, &person).rows(), vec![Row::Title(name.clone())], body].concat();
        output(&floor, &person, &drawer, &name, &rows).await
    };
    answer(&person, printed.await)
}

async fn printer_page(floor: &Floor, person: &Person, form: &Form, outcome: Result<&str, Reject>) -> Response {
    if let Err(reject) = floor.judged(person, MANAGES) {
        return refused(floor, person, &reject);
    }
    let (t, mut tills) = (person.texts, Vec::new());
    let drawers = floor.drawers(&person.node);
    for drawer in &drawers {
        let stored = printer_of(floor, person, drawer).await.ok().flatten().map(|printer| printer.0.to_string());
        let typed = (form.get("drawer") == drawer).then(|| form.get("address").to_owned());
        tills.push((drawer, typed.or(stored)));
    }
    let main = html! {
        @match &outcome {
            Ok("") => {},
            Ok(said) => p.said.fine role="status" { (said) },
            Err(reject) => p.said.stop role="alert" { (t.refusal(reject)) },
        }
        h1 { (t.receipts.printer) }
        p { (t.receipts.printer_help) }
        @for (drawer, address) in tills {
            form method="post" action="/printer" {
                input type="hidden" name="drawer" value=(drawer);
                label for={ "at-" (drawer) } { (t.n(t.receipts.printer_address, till_name(t, drawer))) }
                input id={ "at-" (drawer) } name="address" value=[address] autocomplete="off" maxlength="60";
                button { (t.receipts.test_and_save) }
            }
        }
    };
    let status = if outcome.is_ok() { StatusCode::OK } else { StatusCode::CONFLICT };
    let head = Head { title: t.receipts.printer, ..Head::default() };
    (status, page(floor, person, head, &main, &html! { a.button href="/" { (t.home) } })).into_response()
}

pub(super) async fn printers(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    printer_page(&floor, &person, &Form::default(), Ok("")).await
}

/// Stores a till's printer once it has taken a test slip.
pub(super) async fn set_printer(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let (t, drawer, address) = (person.texts, form.get("drawer").to_owned(), form.get("address").to_owned());
    let stored = async {
        floor.judged(&person, MANAGES)?;
        if !floor.drawers(&person.node).contains(&drawer) {
            return Err(Reject::new(Reason::InvalidValue, "this site has no such till").field("drawer"));
        }
        let said = if address.is_empty() { t.receipts.printer_removed } else { t.receipts.printer_saved };
        if !address.is_empty() {
            let wrong = || Reject::new(Reason::InvalidValue, t.receipts.printer_wrong).field("address");
            let mut rows = letterhead(&floor, &person).rows();
            rows.extend([
                Row::Title(till_name(t, &drawer)),
                Row::Centre("£ € ä é ß".to_owned()),
                Row::Barcode("TEST".to_owned()),
            ]);
            ReceiptPrinter::at(&address).ok_or_else(wrong)?.send(&to_escpos(&rows)).await?;
        }
        let journal = floor.journal(&person.node).await?;
        journal.with(move |file| file.execute("REPLACE INTO printer VALUES (?1, ?2)", [drawer, address])).await?;
        Ok(said)
    };
    printer_page(&floor, &person, &form, stored.await).await
}

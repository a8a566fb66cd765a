//! The pages of recent sales and of one receipt.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use maud::{Html, html};
use rusqlite::params;
use serde_json::{Value, json};
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::Reject;

use super::entry::{Entry, Kind};
use super::journal::select;
use super::layout::{kind_name, title};
use super::{SELLS, entries, letterhead, search};
use crate::floor::frame::page::{Head, huge, page, redirect, refused};
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::{Floor, json_answer, query};
use crate::paper::roll::to_html;

/// Entries on a page of recent sales.
const PAGE: u32 = 30;

/// The place where `receipt.js` draws the buttons that print and mail a receipt.
#[must_use]
pub fn actions(id: &str) -> Html {
    html! { div data-receipt=(id) {} }
}

/// Answers a script.
pub(in crate::floor) fn answer(person: &Person, outcome: Result<Value, Reject>) -> Response {
    json_answer(&outcome.unwrap_or_else(|reject| json!({ "ok": false, "said": person.texts.refusal(&reject) })))
}

/// Gives a device a new series of receipt numbers.
pub(super) async fn series(State(floor): State<Arc<Floor>>, person: Person, _: Form) -> Response {
    let drawn = async {
        floor.judged(&person, SELLS)?;
        let next = floor.journal(&person.node).await?.with(|file| {
            file.execute("UPDATE state SET series = series + 1", [])?;
            file.query_row("SELECT series FROM state", [], |row| row.get::<_, i64>(0))
        });
        let series = next.await?;
        Ok(json!({ "ok": true, "series": series }))
    };
    answer(&person, drawn.await)
}

fn address(entry: &Entry) -> String {
    format!("/receipt?sale={}", encoded(entry.receipt()))
}

async fn recent(floor: &Floor, person: &Person, skip: u32) -> Result<Vec<Entry>, Reject> {
    floor.judged(person, SELLS)?;
    let clause = "WHERE kind < ?1 ORDER BY position DESC LIMIT ?2 OFFSET ?3";
    let journal = floor.journal(&person.node).await?;
    journal.with(move |file| select(file, clause, params![Kind::OrderMoney as i32, PAGE, skip])).await
}

/// Lists no tenders, which would add up to the cash that a blind count expects.
pub(super) async fn sales(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (t, typed, skip) = (person.texts, query(&uri, "q"), query(&uri, "skip").parse().unwrap_or(0));
    let found =
        if typed.is_empty() { recent(&floor, &person, skip).await } else { search(&floor, &person, &typed).await };
    let found = match found {
        Ok(found) => found,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    if let Some(first) = found.first().filter(|_| !typed.is_empty())
        && found.iter().all(|entry| entry.receipt() == first.receipt())
    {
        return redirect(&address(first));
    }
    let (r, clock, now) = (&t.receipts, floor.clock(&person.node), now_ms());
    let main = html! {
        h1 { (r.recent_sales) }
        form role="search" action="/sales" data-scan="q" {
            label for="q" { (r.number) }
            div.field { input id="q" name="q" value=(typed) autocomplete="off" data-takes="codes"; button { (t.find) } }
        }
        @if found.is_empty() { p { (if typed.is_empty() { r.no_sales } else { r.no_receipt }) } }
        ul.work.receipts { @for entry in &found {
            li { a href=(address(entry)) {
                b { (kind_name(t, entry.kind())) " " (entry.number()) } " "
                small { (clock.time(entry.time_ms, now, t)) " · " (entry.person) @for name in entry.names.iter().take(3) { " · " (name) } } " "
                span.count { (t.money(entry.sign() * entry.total_minor(), &entry.currency)) }
            } }
        } }
    };
    let foot = html! {
        @if found.len() == PAGE as usize { a.button href={ "/sales?skip=" (skip.saturating_add(PAGE)) } { (r.older) } }
        a.button.main href="/sell" { (r.to_till) }
    };
    page(&floor, &person, Head { title: r.recent_sales, ..Head::default() }, &main, &foot)
}

pub(super) async fn receipt(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (t, id) = (person.texts, query(&uri, "sale"));
    let found = match entries(&floor, &person, &id).await {
        Ok(found) => found,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let (r, title) = (&t.receipts, title(t, &found));
    let main = html! {
        h1.unseen { (title) }
        @for entry in found.iter().filter(|entry| entry.kind() == Kind::Payment) {
            @for change in entry.tenders.iter().map(|tender| tender.change_minor()).filter(|change| *change > 0) {
                section.plate { p { (r.change) " " (huge(&t.money(change, &entry.currency))) } }
            }
        }
        (actions(&id))
        (to_html(&letterhead(&floor, &person).receipt(&found, false)))
    };
    let foot = html! {
        @if found.iter().any(|entry| entry.kind() == Kind::Sale) {
            a.button href={ "/return?sale=" (encoded(&id)) } { (r.return_or_void) }
        }
        a.button.main href="/sell" { (r.to_till) }
    };
    page(&floor, &person, Head { title: &title, ..Head::default() }, &main, &foot)
}

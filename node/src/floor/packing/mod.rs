//! The packing table: the orders that wait there, by trolley, and the station whose printer a handheld uses.

pub mod parcels;
pub(super) mod steps;
pub(super) mod texts;

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::{Html, html};
use stockmesh_service::web::forms::{cookie, pairs};
use stockmesh_types::OrderId;

use super::frame::page::{Head, huge, page, redirect, refused, step};
use super::lists::{job, job_page, links, order_rows};
use super::people::Person;
use super::steps::Form;
use super::texts::filled;
use super::waiting::{Stage, Waiting, look};
use super::warehouse::trolley_address;
use super::{Floor, handheld, picking, query};
use crate::warehouse::batches::{Load, loads};
use crate::writer::View;
use parcels::{address, desk_has_carrier};

const STATION: &str = "floor_station";

/// The packing station of a handheld; empty: none.
pub(super) fn station(headers: &HeaderMap) -> String {
    let text = format!("name={}", cookie(headers, STATION).unwrap_or_default());
    pairs(&text).next().map(|(_, name)| name).unwrap_or_default()
}

pub(super) async fn choose_station(State(floor): State<Arc<Floor>>, _: Person, form: Form) -> Response {
    let name = Some(form.get("name")).filter(|name| floor.settings.stations.contains_key(*name)).unwrap_or_default();
    super::frame::page::remember(&floor, (STATION, name), "/pack")
}

fn stations(floor: &Floor, person: &Person, chosen: &str) -> Html {
    let (t, all) = (&person.texts.warehouse, &floor.settings.stations);
    html! {
        @if !all.is_empty() {
            section {
                h2 { @if all.contains_key(chosen) { (filled(t.prints_at, &[("name", &chosen)])) } @else { (t.choose_station) } }
                form.papers.wrap method="post" action="/station" {
                    @for name in all.keys().filter(|name| *name != chosen) { button name="name" value=(name) { (name) } }
                }
            }
        }
    }
}

async fn parcel_page(floor: &Floor, person: &Person, headers: &HeaderMap, order: OrderId) -> Response {
    let (t, of) = (person.texts, order.clone());
    let running = move |view: &View<'_>| {
        Ok(loads(view).into_iter().find(|load| load.is_picking() && load.batch.slot(of.as_str()).is_some()))
    };
    if let Ok(Some(load)) = floor.look(person, "NodeService/ShipItems", running).await {
        return redirect(&trolley_address(&load.batch.trolley));
    }
    let has_carrier = desk_has_carrier(floor, person).await;
    let look = move |view: &View<'_>| picking::job::pack(view, t, &order, has_carrier, &loads(view));
    job_page(floor, person, job(floor, person, headers, "NodeService/ShipItems", look).await)
}

/// Orders and goods that keep a trolley from being free, though they can't be packed.
fn leftovers(floor: &Floor, person: &Person, waiting: &Waiting, load: &Load) -> Html {
    let (t, here) = (person.texts, |stage| waiting.at(stage).filter(|order| order.trolley == load.batch.trolley));
    let rows = |path, stage| order_rows(floor, person, path, waiting.now_ms, here(stage));
    let (unpicked, held) = (rows("/pick", Stage::Pick), rows("/pack", Stage::Held));
    html! {
        @if !load.put_backs.is_empty() { a.team-banner href="/refused" { (t.warehouse.has_cancelled) } }
        @if !unpicked.is_empty() { section { h2 { (t.warehouse.lack_units) } (links(&unpicked)) } }
        @if !held.is_empty() { section { h2 { (t.warehouse.on_hold) } (links(&held)) } }
        @if load.put_backs.is_empty() && here(Stage::Pack).next().is_none() {
            form method="post" action="/do" {
                (step("batch-clear", "/pack"))
                input type="hidden" name="batch" value=(load.batch.number);
                p { (t.warehouse.clear_how) }
                button { (t.warehouse.clear) }
            }
        }
    }
}

/// Packing: one order, the orders of a trolley, or all that is ready.
pub(super) async fn pack(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    let (t, w) = (person.texts, &person.texts.warehouse);
    if let Ok(order) = OrderId::new(&query(&uri, "order")) {
        return parcel_page(&floor, &person, &headers, order).await;
    }
    let handheld = handheld(&headers);
    let waiting = match floor.look(&person, "NodeService/ListTasks", move |view| Ok(look(view, &handheld))).await {
        Ok(waiting) => waiting,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let (last, asked) = (query(&uri, "last"), query(&uri, "trolley"));
    let parked = || waiting.loads.iter().filter(|load| !load.is_picking());
    let load = parked().find(|load| load.batch.trolley == asked);
    let trolley = load.map_or("", |load| &load.batch.trolley);
    let on = |trolley: &str| waiting.at(Stage::Pack).filter(|order| order.trolley == trolley).collect::<Vec<_>>();
    let rows = order_rows(&floor, &person, "/pack", waiting.now_ms, on(trolley).into_iter());
    let trolley_row = |load: &Load| {
        let (name, orders) = (&load.batch.trolley, on(&load.batch.trolley));
        let cut_off = orders.iter().filter_map(|order| order.cut_off_ms).min();
        let time =
            cut_off.map(|time| filled(t.by, &[("time", &floor.clock(&person.node).time(time, waiting.now_ms, t))]));
        let small = if orders.is_empty() { w.needs_look.to_owned() } else { time.unwrap_or_default() };
        (cut_off.unwrap_or(i64::MAX), (format!("/pack?trolley={name}"), name.clone(), small, orders.len().to_string()))
    };
    let mut trolleys: Vec<_> = parked().filter(|_| load.is_none()).map(trolley_row).collect();
    trolleys.sort();
    let trolleys: Vec<_> = trolleys.into_iter().map(|(_, row)| row).collect();
    let note = match query(&uri, "note").as_str() {
        "taken" => w.colleagues_have_it,
        "other" if load.is_some() => w.not_of_trolley,
        "other" => w.trolley_first,
        "empty" => w.tote_is_empty,
        _ => "",
    };
    let is_emptied =
        !last.is_empty() && !asked.is_empty() && waiting.loads.iter().all(|load| load.batch.trolley != asked);
    let main = html! {
        @if !note.is_empty() { p.said.stop role="alert" { (note) } }
        section.plate data-trolley=(trolley) {
            @if load.is_some() { h1 { (t.pack) " " (huge(trolley)) } @if !rows.is_empty() { p { (w.scan_tote) } } }
            @else if !trolleys.is_empty() { h1 { (w.scan_trolley_or_tote) } }
            @else if rows.is_empty() { h1 { (t.nothing_to_pack) } }
            @else { h1 { (t.scan_to_pack) } p { (t.finds_order) } }
            @if is_emptied { p { (filled(w.is_empty_again, &[("name", &asked)])) } }
        }
        @if !last.is_empty() {
            p { a href=(address("/parcel", &last, "")) { (filled(t.packing.papers_of, &[("order", &t.order(&last))])) } }
        }
        @if !trolleys.is_empty() { section { h2 { (w.trolleys_to_pack) } (links(&trolleys)) } }
        @if !rows.is_empty() { section #orders { h2 { (t.n(t.orders_to_pack, rows.len())) } (links(&rows)) } }
        @if let Some(load) = load { (leftovers(&floor, &person, &waiting, load)) }
        (stations(&floor, &person, &station(&headers)))
    };
    let picks = waiting.at(Stage::Pick).any(|order| !order.is_in_batch) && floor.may(&person, "NodeService/PickItems");
    let foot = html! {
        @if load.is_some() { a.button href="/pack" { (w.other_trolleys) } } @else { a.button href="/" { (t.home) } }
        @if let Some(first) = rows.first().filter(|_| load.is_some()) { a.button.main href=(first.0) data-first="" { (t.next_order) } }
        @if picks && load.is_none() && rows.is_empty() && trolleys.is_empty() { a.button.main href="/pick" { (t.pick) } }
    };
    let head =
        Head { title: t.pack, taken: waiting.taken, keep: last.is_empty() && note.is_empty(), ..Head::default() };
    page(&floor, &person, head, &main, &foot)
}

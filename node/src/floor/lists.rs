//! Lists of work, with links to the jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use maud::{Html, html};
use stockmesh_proto::node::v1::Trolley;
use stockmesh_types::{OrderId, Reject};

use super::frame::page::{Head, json, page, redirect, refused, step};
use super::items::shown;
use super::jobs::{Job, Line, plain};
use super::people::Person;
use super::picking::job::Walk;
use super::texts::filled;
use super::waiting::{OpenOrder, Stage, look};
use super::warehouse::{batch_rows, trolley_address};
use super::{Floor, handheld, picking, query};
use crate::engine::handhelds::last_step;
use crate::warehouse::batches::{Load, loads};
use crate::warehouse::equipment;
use crate::writer::View;

/// A page that scripts render.
pub fn job_page(floor: &Floor, person: &Person, job: Result<Job, Reject>) -> Response {
    let mut job = match job {
        Ok(job) => job,
        Err(reject) => return refused(floor, person, &reject),
    };
    job.site = person.node.to_string();
    let main = html! {
        noscript { (plain(person.texts, &job)) }
        div #work {}
        script #job type="application/json" { (json(&job)) }
    };
    // A batch is younger than the handheld's bundle of jobs.
    let keep = job.kind.walk && !job.url.starts_with("/pick?order=");
    let head = Head { title: &job.title, taken: job.taken, keep, ..Head::default() };
    page(floor, person, head, &main, &html! {})
}

/// Looks up a job, with the handheld's last step that the job reflects.
pub async fn job(
    floor: &Floor,
    person: &Person,
    headers: &HeaderMap,
    method: &str,
    of: impl FnOnce(&View<'_>) -> Result<Job, Reject> + Send + 'static,
) -> Result<Job, Reject> {
    let handheld = handheld(headers);
    let look = move |view: &View<'_>| Ok(Job { taken: last_step(view.archive, &handheld), ..of(view)? });
    let mut job = floor.look(person, method, look).await?;
    floor.describe(person, shown(&mut job)).await;
    Ok(job)
}

/// A list of links to jobs, each with its figure.
pub fn links(rows: &[(String, String, String, String)]) -> Html {
    html! {
        ul.work {
            @for (href, name, small, count) in rows {
                li { a href=(href) data-job="" { b { (name) } " " small { (small) } " " span.count { (count) } } }
            }
        }
    }
}

/// Goods as a row of a list. With `most`, their quantity is a field of the surrounding form.
pub fn goods_row(line: &Line, most: Option<i64>) -> Html {
    html! {
        li.goods-row {
            span {
                @if !line.appearance.picture.is_empty() { img src=(line.appearance.picture) alt=""; }
                span { (line.name) " " small { (line.item) } }
            }
            " "
            @if let Some(most) = most {
                input.few type="number" name=(format!("line.{}", line.id)) aria-label=(line.name) min="0" max=(most) value=[line.quantity] required;
            } @else {
                b { (line.quantity.unwrap_or(0)) }
            }
        }
    }
}

/// A page without work.
pub fn nothing(floor: &Floor, person: &Person, headline: &str, taken: u64) -> Response {
    let t = person.texts;
    let main = html! { section.plate { h1 { (headline) } } };
    let foot = html! { a.button.main href="/" { (t.home) } };
    page(floor, person, Head { title: headline, taken, keep: true, ..Head::default() }, &main, &foot)
}

/// Orders as rows for [`links`].
pub(super) fn order_rows<'a>(
    floor: &Floor,
    person: &Person,
    path: &str,
    now_ms: i64,
    orders: impl Iterator<Item = &'a OpenOrder>,
) -> Vec<(String, String, String, String)> {
    let t = person.texts;
    let by = |order: &OpenOrder| {
        if !order.destination.is_empty() {
            return filled(t.transfers.to_site, &[("site", &floor.api.sites().name(&order.destination))]);
        }
        let time = order.cut_off_ms.map(|time| floor.clock(&person.node).time(time, now_ms, t));
        time.map_or_else(String::new, |time| filled(t.by, &[("time", &time)]))
    };
    let row = |order: &OpenOrder| {
        let href = format!("{path}?order={}", order.order_id);
        let small = [order.place.clone(), by(order)].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>();
        (href, t.order(order.order_id.as_str()), small.join(" · "), order.units.to_string())
    };
    orders.take(200).map(row).collect()
}

/// The job of a pick. An order of a running batch, and a batch of somebody else, lead to their trolley.
async fn walk_page(floor: &Floor, person: &Person, headers: &HeaderMap, walk: Walk) -> Response {
    let (t, name, handheld) = (person.texts, person.name().to_owned(), handheld(headers));
    let look = move |view: &View<'_>| {
        let loads = loads(view);
        let is_other = |load: &&Load| match &walk {
            Walk::Order(order) => load.is_picking() && load.batch.slot(order.as_str()).is_some(),
            Walk::Wave(_) => false,
            Walk::Batch(number) => load.batch.number == *number && load.batch.picker != name,
        };
        Ok(match loads.iter().find(is_other) {
            Some(load) => Err(trolley_address(&load.batch.trolley)),
            None => {
                Ok(Job { taken: last_step(view.archive, &handheld), ..picking::job::pick(view, t, &walk, &loads)? })
            }
        })
    };
    match floor.look(person, "FulfillmentService/GetPickList", look).await {
        Ok(Err(address)) => redirect(&address),
        Ok(Ok(mut job)) => {
            floor.describe(person, shown(&mut job)).await;
            job_page(floor, person, Ok(job))
        }
        Err(reject) => refused(floor, person, &reject),
    }
}

/// Picking: an order, a batch, or the choice between them.
pub async fn pick(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    let t = person.texts;
    let order = OrderId::new(&query(&uri, "order")).ok().map(Walk::Order);
    let walk = order
        .or(query(&uri, "wave").parse().ok().map(Walk::Wave))
        .or(query(&uri, "batch").parse().ok().map(Walk::Batch));
    if let Some(walk) = walk {
        return walk_page(&floor, &person, &headers, walk).await;
    }
    let handheld = handheld(&headers);
    let read = move |view: &View<'_>| {
        let mut waves: BTreeMap<u64, BTreeSet<OrderId>> = BTreeMap::new();
        for (_, work) in view.state.open_work().filter(|(_, work)| work.to_pick() > 0) {
            waves.entry(work.handling.wave).or_default().insert(work.order_id.clone());
        }
        Ok((look(view, &handheld), waves, equipment::read(view.archive).trolleys))
    };
    let (waiting, mut waves, trolleys) = match floor.look(&person, "NodeService/ListTasks", read).await {
        Ok(found) => found,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let has_free_work = waves.remove(&0).is_some();
    let owners = floor.team.owners(&person.node, waiting.now_ms);
    let wave_row = |(number, orders): (&u64, &BTreeSet<OrderId>)| {
        let picker = orders.iter().find_map(|order| owners.get(&format!("/pick?order={order}")));
        (
            format!("/pick?wave={number}"),
            t.warehouse.resume_batch.to_owned(),
            picker.cloned().unwrap_or_default(),
            orders.len().to_string(),
        )
    };
    let mut begun: Vec<_> = waves.iter().map(wave_row).collect();
    begun.extend(batch_rows(t, &waiting, person.name()));
    let free: Vec<_> = waiting.at(Stage::Pick).filter(|order| !order.is_in_batch).collect();
    let rows = order_rows(&floor, &person, "/pick", waiting.now_ms, free.iter().copied());
    let packs = waiting.at(Stage::Pack).next().is_some() && floor.may(&person, "NodeService/ShipItems");
    let is_empty = |trolley: &&Trolley| waiting.loads.iter().all(|load| load.batch.trolley != trolley.name);
    let empty_row = |one: &Trolley| {
        (trolley_address(&one.name), one.name.clone(), t.n(t.warehouse.totes, one.totes), String::new())
    };
    let empty: Vec<_> = trolleys.iter().filter(is_empty).map(empty_row).collect();
    let main = html! {
        section.plate {
            @if !free.is_empty() {
                h1 { (t.n(t.orders_to_pick, free.len())) }
                p { @if trolleys.is_empty() { (t.one_walk) } @else if empty.is_empty() { (t.warehouse.no_trolley) } @else { (t.warehouse.scan_trolley) } }
            } @else if begun.is_empty() { h1 { (t.nothing_to_pick) } } @else { h1 { (t.warehouse.all_in_batches) } }
        }
        @if !begun.is_empty() { section { h2 { (t.warehouse.open_batches) } (links(&begun)) } }
        @if !rows.is_empty() {
            @if !empty.is_empty() { section { h2 { (t.warehouse.empty_trolleys) } (links(&empty)) } }
            section #orders { h2 { (t.one_by_one) } (links(&rows)) }
        }
    };
    let foot = html! {
        @if let Some(first) = rows.first() {
            a.button href=(first.0) data-first="" { (t.first_order) }
            @if trolleys.is_empty() && has_free_work {
                form method="post" action="/do" {
                    (step("wave", "/pick"))
                    input type="hidden" name="by" value=[waiting.next_cut_off_ms()];
                    button.main { (t.start_walk) }
                }
            } @else if let Some(first) = begun.first().filter(|_| trolleys.is_empty()) {
                a.button.main href=(first.0) { (t.warehouse.resume_batch) }
            }
        } @else {
            a.button.main[!packs] href="/" { (t.home) }
            @if packs { a.button.main href="/pack" { (t.pack) } }
        }
    };
    let head = Head { title: t.pick, taken: waiting.taken, keep: true, ..Head::default() };
    page(&floor, &person, head, &main, &foot)
}

/// The page of an order's next task at this site.
#[must_use]
pub fn next_of(order: &OpenOrder) -> String {
    let path = match order.stage {
        Stage::Pick => "/pick",
        Stage::Pack | Stage::Held => "/pack",
        Stage::SetAside => "/set-aside",
        Stage::Staged => "/pickup",
    };
    format!("{path}?order={}", order.order_id)
}

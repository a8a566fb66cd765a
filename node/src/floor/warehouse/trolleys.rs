//! A trolley's page, the list of batches, and the list of refills.

use axum::response::Response;
use maud::html;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Reason, Reject};

use super::LEADS;
use crate::floor::frame::page::{huge, redirect};
use crate::floor::frame::visit::{Link, Visit, fields};
use crate::floor::jobs::line_of;
use crate::floor::lists::{links, nothing};
use crate::floor::texts::{Texts, filled};
use crate::floor::waiting::Waiting;
use crate::warehouse::batches::{Load, loads};
use crate::warehouse::{equipment, refills};
use crate::writer::View;

const MOST_REFILLS: usize = 200;

pub(in crate::floor) fn trolley_address(name: &str) -> String {
    format!("/trolley?name={}", encoded(name))
}

/// The batches that are not at packing yet: the person's own first, then those without a picker.
pub(in crate::floor) fn batch_rows(t: &Texts, waiting: &Waiting, person: &str) -> Vec<Link> {
    let is_open = |load: &&Load| load.is_picking() || load.batch.picker == person;
    let mut open: Vec<&Load> = waiting.loads.iter().filter(is_open).collect();
    open.sort_by_key(|load| (load.batch.picker != person, !load.batch.picker.is_empty()));
    let row = |load: &Load| {
        let (w, batch) = (&t.warehouse, &load.batch);
        let (href, small) = match batch.picker.as_str() {
            picker if picker == person => (format!("/pick?batch={}", batch.number), w.your_batch.to_owned()),
            "" => (trolley_address(&batch.trolley), w.needs_picker.to_owned()),
            picker => (trolley_address(&batch.trolley), filled(w.picks_it, &[("name", &picker)])),
        };
        (href, filled(w.trolley, &[("name", &batch.trolley)]), small, load.to_pick.to_string())
    };
    open.into_iter().map(row).collect()
}

/// An empty trolley, or somebody else's. A scan on the list of picks sends the form by itself.
pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, w, name) = (visit.t, &visit.t.warehouse, visit.query("name"));
    let look = move |view: &View<'_>| {
        let trolley = equipment::read(view.archive).trolleys.into_iter().find(|trolley| trolley.name == name);
        let trolley = trolley.ok_or_else(|| Reject::new(Reason::UnknownScan, format!("there is no trolley {name}")))?;
        Ok((trolley, loads(view).into_iter().find(|load| load.batch.trolley == name)))
    };
    let (trolley, load) = visit.look("NodeService/ListTasks", look).await?;
    let at = visit.query("at");
    match &load {
        Some(load) if load.batch.picker == visit.person.name() && (load.is_picking() || at != "pack") => {
            return Ok(redirect(&format!("/pick?batch={}", load.batch.number)));
        }
        Some(load) if !load.is_picking() => return Ok(redirect(&format!("/pack?trolley={}", trolley.name))),
        _ => {}
    }
    let picker = load.as_ref().map_or("", |load| &load.batch.picker);
    let main = html! {
        section.plate {
            h1 { (w.trolley_word) " " (huge(&trolley.name)) }
            @if let Some(load) = &load {
                p #picker { @if picker.is_empty() { (w.needs_picker) } @else { (filled(w.picks_it, &[("name", &picker)])) } }
                p { (t.n(t.orders, load.batch.slots.len())) " · " (filled(w.picked_of, &[("n", &load.picked), ("of", &(load.picked + load.to_pick))])) }
            } @else {
                p { (w.empty) " · " (t.n(w.totes, trolley.totes)) }
            }
        }
        form #start method="post" action="/do" data-auto[at == "pick" && picker.is_empty()] {
            (fields("batch-start", "/pick", &[("trolley", &trolley.name), ("from", picker)]))
            @if load.is_none() {
                label for="orders" { (w.most_orders) }
                input id="orders" name="orders" inputmode="numeric" autocomplete="off" placeholder=(w.as_many_as_fit);
            } @else if !picker.is_empty() {
                p { (w.take_over_how) }
                button { (t.picking.team_take_over) }
            }
        }
        @if let Some(load) = load.as_ref().filter(|_| !picker.is_empty() && visit.may(LEADS)) {
            form method="post" action="/do" {
                (fields("batch-back", "/board", &[("batch", &load.batch.number.to_string())]))
                button { (w.wh_give_back) }
            }
        }
    };
    let foot = html! {
        a.button.main[!picker.is_empty()] href=(if at == "pack" { "/pack" } else { "/pick" }) { (w.other_trolleys) }
        @if picker.is_empty() { button.main form="start" { @if load.is_some() { (w.resume_batch) } @else { (t.start_walk) } } }
    };
    Ok(visit.page(&trolley.name, &main, &foot))
}

/// Pick bins that waiting orders would empty. Each row leads to its move.
pub(super) async fn refills(visit: Visit) -> Result<Response, Reject> {
    let (t, w) = (visit.t, &visit.t.warehouse);
    let look = |view: &View<'_>| {
        let due = refills::due(view).into_iter().take(MOST_REFILLS);
        Ok(due.map(|refill| (line_of(view, &refill.key, String::new()), refill)).collect::<Vec<_>>())
    };
    let mut due = visit.look("StockService/PutAwayStock", look).await?;
    visit.describe(due.iter_mut().map(|(goods, _)| goods).collect()).await;
    let row = |(goods, refill): (crate::floor::jobs::Line, refills::Refill)| {
        let (item, from, to) = (encoded(&goods.item), encoded(&refill.from), encoded(&refill.to));
        let way = filled(
            if refill.to.is_empty() { w.to_any_bin } else { w.from_to },
            &[("from", &refill.from), ("to", &refill.to)],
        );
        (
            format!("/item?item={item}&from={from}&to={to}&refill={}", refill.units),
            goods.name,
            way,
            refill.units.to_string(),
        )
    };
    let rows: Vec<Link> = due.into_iter().map(row).collect();
    let Some(first) = rows.first() else { return Ok(nothing(&visit.floor, &visit.person, w.no_refills, 0)) };
    let main = html! { section.plate { h1 { (w.refill) } p { (w.refill_why) } } (links(&rows)) };
    Ok(visit.page(
        w.refill,
        &main,
        &html! { a.button href="/" { (t.home) } a.button.main href=(first.0) { (w.first_refill) } },
    ))
}

//! Pages for steps (staff actions) that the node refused, and the end-of-day page that lists open work.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use maud::html;
use stockmesh_types::{AllocationId, Reason};

use super::frame::page::{Head, huge as plate_text, page, refused as refusal_page, step};
use super::people::Person;
use super::picking::job::{back_to, tote_of};
use super::steps::Form;
use super::texts::{Texts, filled, sentence};
use super::waiting::{Stage, Waiting, look};
use super::{Floor, handheld};
use crate::engine::handhelds::{RefusedStep, refused_steps};
use crate::warehouse::batches;
use crate::writer::View;

/// The task that a refused step leaves for a person.
struct ToDo {
    number: u64,
    head: String,
    huge: String,
    name: String,
    why: String,
    person: String,
    made_ms: i64,
}

/// Picked goods that may not ship are put back. Any other step is checked and done again.
fn to_do(view: &View<'_>, t: &Texts, number: u64, step: RefusedStep) -> ToDo {
    let form = Form::of(&step.form);
    let work = form.get("allocation").parse::<AllocationId>().ok();
    let work = work.and_then(|id| view.state.open_allocation(id).cloned().or_else(|| view.archive.allocation(id)));
    let gone = [Reason::UnknownAllocation, Reason::ExceedsAllocation].map(Reason::number).contains(&step.reason);
    let worded = t.refusals.iter().find(|(reason, _)| reason.number() == step.reason).map(|(_, text)| *text);
    let why = gone.then_some(t.not_wanted).or(worded).map_or_else(|| sentence(&step.message), str::to_owned);
    let made_ms = if step.done_time_ms > 0 { step.done_time_ms } else { step.made_time_ms };
    let person = step.person;
    if let ("pick", Some(work)) = (form.get("do"), &work) {
        let name = view.state.item(&work.stock_key.item).map(|item| item.description.clone());
        // An older release kept the units in the form.
        let units = if step.units > 0 { step.units } else { form.number("quantity").unwrap_or(1) };
        let bin = back_to(view, &form, &work.stock_key);
        let name = name.unwrap_or_else(|| work.stock_key.item.to_string());
        let tote = tote_of(&batches::stored(view.archive), work.order_id.as_str());
        let tote =
            if tote.is_empty() { tote } else { format!(" {}.", filled(t.warehouse.wh_in_tote, &[("tote", &tote)])) };
        let why = if work.handling.pickup_id.is_empty() { why.as_str() } else { t.pickups.unpack_bag };
        let why = format!("{}.{tote} {why}", t.order(work.order_id.as_str()));
        return ToDo { number, head: t.n(t.put_back, units), huge: bin, name, why, person, made_ms };
    }
    let head = t.again(form.get("do")).to_owned();
    let name = Some(form.get("order")).filter(|id| !id.is_empty()).map(|id| t.order(id)).unwrap_or_default();
    ToDo { number, head, huge: String::new(), name, why, person, made_ms }
}

/// Refused steps, one after the other.
pub async fn refused(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let t = person.texts;
    let look = move |view: &View<'_>| {
        let waiting = refused_steps(view.archive);
        let more = waiting.len().saturating_sub(1);
        Ok((waiting.into_iter().next().map(|(number, step)| to_do(view, t, number, step)), more, view.now.0))
    };
    let (first, more, now_ms) = match floor.look(&person, "ExceptionService/ListExceptions", look).await {
        Ok(found) => found,
        Err(reject) => return refusal_page(&floor, &person, &reject),
    };
    let Some(ToDo { number, head, huge, name, why, person: maker, made_ms }) = first else {
        let main = html! { section.plate { h1 { (t.nothing_refused) } } };
        let foot = html! { a.button.main href="/" { (t.home) } };
        return page(&floor, &person, Head { title: t.put_right, ..Head::default() }, &main, &foot);
    };
    let when = floor.clock(&person.node).time(made_ms, now_ms, t);
    let main = html! {
        section.plate {
            h1 { (head) @if !huge.is_empty() { " " (plate_text(&huge)) } }
            @if !name.is_empty() { p { (name) } }
        }
        p { (why) }
        @if !maker.is_empty() { p { (filled(t.made_by, &[("person", &maker), ("time", &when)])) } }
        @if more > 0 { p { (t.n(t.more_refused, more)) } }
    };
    let foot = html! {
        form method="post" action="/do" {
            (step("put-right", "/refused"))
            input type="hidden" name="refused" value=(number);
            button.main { (t.it_is_done) }
        }
    };
    page(&floor, &person, Head { title: t.put_right, ..Head::default() }, &main, &foot)
}

/// Open work at the end of the day, as name, page and count.
fn open(t: &Texts, waiting: &Waiting, today: &str) -> Vec<(String, &'static str, usize)> {
    // An order that leaves tomorrow is no work of today.
    let end_ms = waiting.now_ms + 6 * 3_600_000;
    let due = |stage| waiting.at(stage).filter(|order| order.cut_off_ms.is_some_and(|time| time < end_ms)).count();
    let expected = waiting
        .deliveries
        .iter()
        .filter(|delivery| !delivery.expected_date.is_empty() && *delivery.expected_date <= *today);
    let overdue = waiting.pickups.iter().filter(|pickup| pickup.expires_time_ms <= waiting.now_ms).count();
    let all = [
        (t.put_right, "/refused", waiting.refused.len()),
        (t.to_pick_today, "/pick", due(Stage::Pick)),
        (t.to_pack_today, "/pack", due(Stage::Pack)),
        (t.to_set_aside, "/pickup", waiting.at(Stage::SetAside).count()),
        (t.not_fetched, "/pickup", overdue),
        (t.not_arrived, "/receive", expected.count()),
        (t.to_count, "/count", waiting.counts.len()),
        (t.in_no_bin, "/put-away", waiting.loose.len()),
        (t.refunds_open, "/refund", waiting.refunds),
        (t.drawer_open, "/drawer", waiting.open_drawers),
        (t.drawer_unsigned, "/drawer", waiting.unsigned_drawers),
    ];
    all.into_iter().filter(|(.., count)| *count > 0).map(|(name, href, count)| (name.to_owned(), href, count)).collect()
}

/// The end of the day.
pub async fn end(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap) -> Response {
    let (t, handheld) = (person.texts, handheld(&headers));
    let found = floor
        .look(&person, "NodeService/ListTasks", move |view| {
            Ok((look(view, &handheld), view.state.date_of(view.now).to_string()))
        })
        .await;
    let (waiting, today) = match found {
        Ok(found) => found,
        Err(reject) => return refusal_page(&floor, &person, &reject),
    };
    let open = open(t, &waiting, &today);
    let unsent: Vec<_> = floor.handhelds(&person.node).into_iter().filter(|seen| seen.unsent > 0).collect();
    let clock = floor.clock(&person.node);
    let main = html! {
        section.plate { h1 { (t.open_things(open.len() + unsent.len())) } }
        ul.work {
            @for (name, href, count) in &open { li { a href=(href) { b { (name) } " " span.count { (count) } } } }
        }
        @if !unsent.is_empty() {
            section { h2 { (t.unsent) }
                ol.lines { @for seen in &unsent {
                    li { span { (seen.person) } " " b { (seen.unsent) } " " small { (filled(t.last_seen, &[("time", &clock.time(seen.time_ms, waiting.now_ms, t))])) } }
                } }
            }
        }
    };
    let has_till = floor.settings.counter.is_some() && floor.may(&person, super::receipts::SELLS);
    let has_carrier = super::packing::parcels::desk_has_carrier(&floor, &person).await;
    let foot = html! {
        a.button href="/" { (t.home) }
        @if has_carrier { a.button href="/manifest" { (t.warehouse.manifests) } }
        @if has_till { a.button.main href="/report" { (t.receipts.day_report) } }
    };
    let head = Head { title: t.end_of_day, taken: waiting.taken, keep: true, ..Head::default() };
    page(&floor, &person, head, &main, &foot)
}

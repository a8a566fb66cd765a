//! Pickups: goods are set aside for a customer, found by name, order or code, and handed over.

pub(super) mod steps;
pub(super) mod texts;

use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::{IntoResponse, Response};
use maud::html;
use ring::rand::{SecureRandom, SystemRandom};
use stockmesh_proto::convert;
use stockmesh_proto::node::v1::{ListPickupsRequest, Pickup};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{OrderId, Reason, Reject};

use super::frame::page::{Head, huge, page, redirect, refused, step};
use super::items::shown;
use super::jobs::{Job, Line, line_of};
use super::lists::goods_row;
use super::people::Person;
use super::texts::{Texts, filled};
use super::waiting::{Stage, orders};
use super::{Floor, query};
use crate::paper::{Canvas, bag_label};
use crate::writer::View;

/// Pickups that wait, with the names of their customers, and the units that are still to be handed over.
async fn waiting(floor: &Floor, person: &Person) -> Result<Vec<Pickup>, Reject> {
    let request =
        ListPickupsRequest { node: person.node.to_string(), page_size: 1_000, ..ListPickupsRequest::default() };
    let mut all = floor.inside(person, None).call(request).await?.pickups;
    let look = move |view: &View<'_>| {
        for line in all.iter_mut().flat_map(|pickup| &mut pickup.lines) {
            let work = view.state.open_allocation(convert::allocation_id(&line.allocation, "allocation")?);
            line.quantity = work.map_or(0, |work| work.left());
        }
        Ok(all)
    };
    floor.look(person, "PickupService/ListPickups", look).await
}

/// The picked goods of an order that are in a pickup, or without `pickup_id` in none.
async fn goods(floor: &Floor, person: &Person, order: &str, pickup_id: &str) -> Result<Vec<Line>, Reject> {
    let method = if pickup_id.is_empty() { "PickupService/StagePickup" } else { "PickupService/ListPickups" };
    let (order, pickup_id) = (OrderId::new(order)?, pickup_id.to_owned());
    let look = move |view: &View<'_>| {
        let mut job = Job::default();
        for (id, work) in view.state.work_of_order(&order, view.archive)? {
            let units = work.left() - work.to_pick();
            if units > 0 && work.handling.pickup_id == pickup_id {
                job.lines.push(Line { quantity: Some(units), ..line_of(view, &work.stock_key, id.to_string()) });
            }
        }
        Ok(job)
    };
    let mut job = floor.look(person, method, look).await?;
    floor.describe(person, shown(&mut job)).await;
    Ok(job.lines)
}

/// The label for the bag of a pickup.
pub(super) async fn label(floor: &Floor, person: &Person, pickup_id: &str) -> Result<Canvas, Reject> {
    let found = waiting(floor, person).await?.into_iter().find(|pickup| pickup.pickup_id == pickup_id);
    let t = person.texts;
    let pickup = found.ok_or_else(|| Reject::new(Reason::UnknownPickup, t.nobody_found))?;
    let until = t.day(&floor.clock(&person.node).day(pickup.expires_time_ms));
    let units: i64 = pickup.lines.iter().map(|line| line.quantity).sum();
    let mut notes = vec![t.n(t.items, units), filled(t.pickups.keep_until, &[("date", &until)])];
    notes.extend((pickup.minimum_age_years > 0).then(|| t.n(t.age, pickup.minimum_age_years)));
    let name = if pickup.recipient_name.is_empty() { &pickup.order_id } else { &pickup.recipient_name };
    Ok(bag_label(t.pickup, name, &pickup.order_id, &notes))
}

/// A bag label as a document.
pub async fn bag(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    match label(&floor, &person, &query(&uri, "pickup")).await {
        Ok(label) => ([("content-type", "application/pdf")], label.to_pdf()).into_response(),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

fn who<'a>(t: &Texts, pickup: &'a Pickup) -> &'a str {
    if pickup.recipient_name.is_empty() { t.customer } else { &pickup.recipient_name }
}

/// Finds pickups by name, order or number. A single match opens directly.
pub async fn pickups(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let t = person.texts;
    let all = match waiting(&floor, &person).await {
        Ok(all) => all,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let (id, order, wanted) = (query(&uri, "id"), query(&uri, "order"), query(&uri, "who"));
    if let Some(pickup) = all.iter().find(|pickup| pickup.pickup_id == id || pickup.order_id == order) {
        return one(&floor, &person, pickup, all.len(), &query(&uri, "code")).await;
    }
    let words: Vec<String> = wanted.to_lowercase().split_whitespace().map(str::to_owned).collect();
    let fits = |pickup: &&Pickup| {
        let text = format!("{} {}", pickup.recipient_name, pickup.order_id).to_lowercase();
        words.iter().all(|word| text.contains(word.as_str()))
    };
    let found: Vec<&Pickup> = all.iter().filter(fits).take(100).collect();
    if let ([only], false) = (found.as_slice(), wanted.is_empty()) {
        return redirect(&format!("/pickup?id={}", encoded(&only.pickup_id)));
    }
    let to_do = |view: &View<'_>| {
        Ok(orders(view).into_iter().filter(|order| order.stage == Stage::SetAside).collect::<Vec<_>>())
    };
    let aside = floor.look(&person, "PickupService/StagePickup", to_do).await.unwrap_or_default();
    let main = html! {
        form #find role="search" action="/pickup" data-scan="who" {
            h1 { label for="who" { (t.who) } }
            div.field { input id="who" name="who" value=(wanted) autocomplete="off" enterkeyhint="search"; button { (t.find) } }
        }
        @if found.is_empty() { section.plate { h1 { (if all.is_empty() { t.no_pickups } else { t.nobody_found }) } } }
        @if !aside.is_empty() {
            section { h2 { (t.to_set_aside) }
                ul.work { @for order in &aside {
                    li { a href=(format!("/set-aside?order={}", order.order_id)) { b { (t.order(order.order_id.as_str())) } " " span.count { (order.units) } } }
                } }
            }
        }
        @if !found.is_empty() {
            section { h2 { (t.n(t.waiting_for, found.len())) }
                ul.work { @for pickup in found {
                    li { a href=(format!("/pickup?id={}", encoded(&pickup.pickup_id))) {
                        b { (who(t, pickup)) } " " small { (t.order(&pickup.order_id)) } " "
                        span.count { (pickup.lines.iter().map(|line| line.quantity).sum::<i64>()) }
                    } }
                } }
            }
        }
    };
    let head = Head { title: t.pickup, keep: true, ..Head::default() };
    page(&floor, &person, head, &main, &html! { a.button href="/" { (t.home) } })
}

/// The page of one pickup. `code` is the code that the customer has shown.
async fn one(floor: &Floor, person: &Person, pickup: &Pickup, all: usize, code: &str) -> Response {
    let t = person.texts;
    let goods = match goods(floor, person, &pickup.order_id, &pickup.pickup_id).await {
        Ok(goods) => goods,
        Err(reject) => return refused(floor, person, &reject),
    };
    let units: i64 = goods.iter().filter_map(|line| line.quantity).sum();
    let age = pickup.minimum_age_years;
    let may_be_unpaid = floor.settings.counter.is_some()
        && floor.is_linked(&person.node)
        && super::desk::amount_due(floor, person, &pickup.order_id).await.is_none_or(|due| due.minor > 0);
    let main = html! {
        section.plate {
            h1 { (t.n(t.fetch, units)) " " (huge(&pickup.order_id)) }
            p { (filled(t.bag_of, &[("name", &who(t, pickup))])) }
        }
        form #hand-over method="post" action="/do" data-scan="code" {
            (step("hand-over", "/pickup"))
            input type="hidden" name="pickup" value=(pickup.pickup_id);
            ul.lines { @for line in &goods { (goods_row(line, line.quantity.filter(|_| units > 1))) } }
            @if units > 1 { small { (t.pickups.take_part) } }
            @if age > 0 { label.tick { input type="checkbox" name="age" value="yes" required; " " (t.n(t.saw_age, age)) } }
            label for="code" { (t.their_code) }
            input id="code" name="code" value=(code) inputmode="numeric" autocomplete="off" data-takes="codes";
        }
        form.papers method="post" action="/do" {
            (step("bag", &format!("/pickup?id={}", encoded(&pickup.pickup_id))))
            input type="hidden" name="pickup" value=(pickup.pickup_id);
            @if floor.printer.is_some() { button { (t.pickups.print_bag) } }
            a.button href=(format!("/bag.pdf?pickup={}", encoded(&pickup.pickup_id))) { (t.pickups.open_bag) }
        }
        @if may_be_unpaid {
            a.button href=(format!("/order/pay?order={}", encoded(&pickup.order_id))) { (t.receipts.pay_order) }
        }
        @if all > 1 { p { a href="/pickup" { (t.n(t.others_wait, all - 1)) } } }
    };
    // Enter in a field presses the first button.
    let foot = html! {
        button.main form="hand-over" { (t.hand_over) }
        button form="hand-over" name="identity" value="yes" { (t.no_code) " " small { (t.saw_card) } }
    };
    page(floor, person, Head { title: t.hand_over, ..Head::default() }, &main, &foot)
}

/// A new code for an order's customer; empty: the desk sends the code. `None`: the system's random number source failed.
async fn code_for(floor: &Floor, person: &Person, order: &str) -> Option<String> {
    let recipients = floor.hosted(&person.node).ok().and_then(|hosted| hosted.recipients.as_ref());
    if let Some(recipients) = recipients
        && recipients.pickup_code(order).await.is_ok_and(|code| code.is_some())
    {
        return Some(String::new());
    }
    let mut bytes = [0; 8];
    SystemRandom::new().fill(&mut bytes).ok()?;
    Some(format!("{:06}", u64::from_be_bytes(bytes) % 1_000_000))
}

/// Sets the goods of an order aside, under a code that the customer brings.
pub async fn set_aside(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let t = person.texts;
    let order = query(&uri, "order");
    let goods = match goods(&floor, &person, &order, "").await {
        Ok(goods) if goods.is_empty() => return redirect(&format!("/pickup?order={}", encoded(&order))),
        Ok(goods) => goods,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let Some(code) = code_for(&floor, &person, &order).await else { return redirect("/") };
    let main = html! {
        section.plate {
            @if let Some((first, rest)) = code.split_at_checked(3) {
                h1 { (t.code_is) " " (huge(&format!("{first} {rest}"))) }
                p { (t.tell_code) }
            } @else {
                h1 { (t.code_by_mail) }
                p { (t.mail_tells_code) }
            }
        }
        ul.lines { @for line in &goods { (goods_row(line, None)) } }
        @if floor.printer.is_none() { p { (filled(t.write_on_bag, &[("order", &order)])) } }
    };
    let foot = html! {
        form method="post" action="/do" {
            (step("set-aside", &format!("/pickup?order={}", encoded(&order))))
            input type="hidden" name="order" value=(order);
            input type="hidden" name="code" value=(code);
            button.main { (t.set_aside) }
        }
    };
    page(&floor, &person, Head { title: t.set_aside, ..Head::default() }, &main, &foot)
}

//! Receiving: expected deliveries, the report of a shortage, and deliveries without an order.
//!
//! Finishing books only one person's scans, and leaves the rest expected. So the parts that several people scan add up in any order.

pub(super) mod findings;
pub(super) mod job;
pub(super) mod office;
pub(super) mod steps;
pub(super) mod texts;

use std::collections::BTreeMap;

use axum::response::Response;
use maud::html;
use stockmesh_proto::feed::v1::InboundKind;
use stockmesh_proto::node::v1::Inbound;
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{OrderId, Reject};

use super::frame::page::{Head, huge, page};
use super::frame::visit::{Link, Visit, fields};
use super::jobs::{Job, Kind};
use super::lists::{job, job_page, links};
use super::people::Person;
use super::texts::Texts;
use super::{Floor, handheld, waiting};
use crate::copies::sites::Sites;

const RECEIVE: &str = "NodeService/ReceiveStock";

/// Names of suppliers and sites.
pub struct Senders {
    suppliers: BTreeMap<String, String>,
    sites: Sites,
    here: String,
}

pub fn address(inbound_id: &str) -> String {
    format!("/receive?delivery={}", encoded(inbound_id))
}

/// Units that are still expected.
pub fn outstanding(delivery: &Inbound) -> i64 {
    delivery.lines.iter().map(|line| (line.expected - line.received).max(0)).sum()
}

impl Senders {
    pub async fn of(floor: &Floor, person: &Person) -> Self {
        let suppliers = floor.items(person).suppliers().await.suppliers.into_iter();
        Self {
            suppliers: suppliers.map(|one| (one.reference, one.name)).collect(),
            sites: floor.api.sites().clone(),
            here: person.node.to_string(),
        }
    }

    pub fn supplier<'a>(&'a self, reference: &'a str) -> &'a str {
        self.suppliers.get(reference).map_or(reference, String::as_str)
    }

    pub fn title(&self, t: &Texts, delivery: &Inbound) -> String {
        match delivery.kind() {
            // A transfer that was called back comes home.
            InboundKind::Transfer if delivery.source == self.here => t.delivery(&delivery.reference, ""),
            InboundKind::Transfer => t.delivery(&delivery.reference, &self.sites.name(&delivery.source)),
            _ => t.delivery(&delivery.reference, self.supplier(&delivery.source)),
        }
    }

    pub(super) fn links(&self, visit: &Visit, deliveries: &[Inbound]) -> Vec<Link> {
        let today = visit.floor.clock(&visit.person.node).day(now_ms());
        let link = |delivery: &Inbound| {
            let when = visit.t.expected(&delivery.expected_date, delivery.late, &today);
            (address(&delivery.inbound_id), self.title(visit.t, delivery), when, outstanding(delivery).to_string())
        };
        deliveries.iter().take(200).map(link).collect()
    }
}

async fn job_of(visit: &Visit, id: OrderId) -> Result<Job, Reject> {
    let (t, senders) = (visit.t, Senders::of(&visit.floor, &visit.person).await);
    job(&visit.floor, &visit.person, &visit.headers, RECEIVE, move |view| job::receive(view, t, &id, &senders)).await
}

/// One delivery, or the list of those that are expected.
pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, floor, person) = (visit.t, &visit.floor, &visit.person);
    if let Ok(id) = OrderId::new(&visit.query("delivery")) {
        return Ok(job_page(floor, person, job_of(&visit, id).await));
    }
    let handheld = handheld(&visit.headers);
    let waiting = visit.look("InboundService/ListInbounds", move |view| Ok(waiting::look(view, &handheld))).await?;
    let rows = Senders::of(floor, person).await.links(&visit, &waiting.deliveries);
    let main = html! {
        section.plate { @if rows.is_empty() { h1 { (t.nothing_expected) } } @else { h1 { (t.scan_delivery) } p { (t.or_choose) } } }
        (links(&rows))
    };
    let foot = html! {
        a.button href="/" { (t.home) }
        @if floor.api.sites().desk().is_some() { a.button href="/receive/unordered" { (t.receiving.unordered) } }
    };
    Ok(page(
        floor,
        person,
        Head { title: t.receive, taken: waiting.taken, keep: true, ..Head::default() },
        &main,
        &foot,
    ))
}

/// Asks before a delivery is closed with units missing.
pub(super) async fn close(visit: Visit) -> Result<Response, Reject> {
    let (t, id) = (visit.t, visit.query("delivery"));
    let job = job_of(&visit, OrderId::new(&id)?).await?;
    let missing: i64 = job.lines.iter().filter_map(|line| line.quantity).sum();
    let main = html! {
        section.plate { h1 { (job.title) " " (huge(&t.n(t.n_gone, missing))) } }
        ol.lines { @for line in &job.lines { @if let Some(units @ 1..) = line.quantity { li { span { (line.name) } " " b { (units) } } } } }
        p { (t.receiving.close_effect) }
    };
    let foot = html! {
        a.button href=(job.url) { (t.receiving.keep_open) }
        form method="post" action="/do" {
            (fields("close", "/receive", &[("delivery", &id), ("missing", &missing.to_string())]))
            button { (t.receiving.close_delivery) }
        }
    };
    Ok(visit.page(&job.title, &main, &foot))
}

/// A delivery without an order: first its supplier and its note, then the job of scanning it.
pub(super) async fn unordered(visit: Visit) -> Result<Response, Reject> {
    let (t, floor, person) = (visit.t, &visit.floor, &visit.person);
    floor.judged(person, RECEIVE)?;
    let mut suppliers = floor.items(person).suppliers().await.suppliers;
    suppliers.retain(|supplier| supplier.active);
    let (chosen, note) = (visit.query("supplier"), visit.query("note"));
    if let Some(supplier) = suppliers.iter().find(|supplier| supplier.reference == chosen) {
        // Only a warning, and only at the start: two people may share a delivery.
        let is_repeat = visit.query("new") == "yes" && floor.items(person).knows_note(&chosen, &note).await?;
        let job = Job {
            url: format!("/receive/unordered?supplier={}&note={}", encoded(&chosen), encoded(&note)),
            title: t.delivery(&note, &supplier.name),
            finish: [("do", "unordered".to_owned()), ("supplier", chosen), ("note", note)].into(),
            next: "/held".to_owned(),
            field: "came",
            end: "finish_delivery",
            kind: Kind { open: true, ..Kind::default() },
            ..Job::default()
        };
        if is_repeat {
            let main =
                html! { section.plate { h1 { (job.title) } } p.said.stop role="alert" { (t.receiving.note_known) } };
            let foot =
                html! { a.button href=(job.url) { (t.receiving.scan_more) } a.button.main href="/" { (t.home) } };
            return Ok(visit.page(t.receiving.unordered, &main, &foot));
        }
        return Ok(job_page(floor, person, Ok(job)));
    }
    let main = html! {
        section.plate { h1 { (t.receiving.unordered) } p { (t.receiving.unordered_how) } }
        form #sender action="/receive/unordered" {
            input type="hidden" name="new" value="yes";
            label for="supplier" { (t.receiving.supplier) }
            select id="supplier" name="supplier" required {
                option value="" { (t.receiving.choose_supplier) }
                @for supplier in &suppliers { option value=(supplier.reference) { (supplier.name) } }
            }
            label for="note" { (t.receiving.delivery_note) }
            input id="note" name="note" autocomplete="off" maxlength="64" data-takes="codes" required;
        }
    };
    Ok(visit.page(t.receiving.unordered, &main, &html! { button.main form="sender" { (t.start) } }))
}

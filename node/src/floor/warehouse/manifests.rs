//! The day's manifests, which the desk gets from the carriers.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use maud::html;
use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{FetchManifestsRequest, FetchManifestsResponse};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::reject_of;
use stockmesh_types::{Reason, Reject};

use crate::floor::Floor;
use crate::floor::frame::page::{Head, page, redirect, refused};
use crate::floor::frame::visit::Visit;
use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::texts::filled;

/// A carrier may take long over a thousand parcels.
const DEADLINE: Duration = Duration::from_secs(40);

async fn fetch(floor: &Floor, person: &Person, close: bool, file_of: u64) -> Result<FetchManifestsResponse, Reject> {
    floor.judged(person, "FulfillmentService/CreateLabel")?;
    let unreached = || Reject::new(Reason::CarrierSilent, person.texts.transfers.needs_link);
    let desk = floor.api.sites().desk().ok_or_else(unreached)?.clone();
    let desk = if close { desk.with_deadline(DEADLINE) } else { desk };
    let since_time_ms = floor.clock(&person.node).midnight_ms(now_ms());
    let request = &FetchManifestsRequest { node: person.node.to_string(), since_time_ms, close, file_of };
    let ask = |channel| async move {
        SiteServiceClient::new(channel)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .fetch_manifests(request.clone())
            .await
    };
    desk.call(ask).await.map_err(|status| reject_of(&status).unwrap_or_else(unreached))
}

fn listed(floor: &Floor, person: &Person, found: &FetchManifestsResponse) -> Response {
    let (t, w) = (person.texts, &person.texts.warehouse);
    let (open, closed): (Vec<_>, Vec<_>) = found.manifests.iter().partition(|one| one.number == 0);
    let waiting: u32 = open.iter().map(|one| one.parcels).sum();
    let main = html! {
        @for one in open.iter().filter(|one| !one.trouble.is_empty()) { p.said.stop role="alert" { (one.carrier) ": " (one.trouble) } }
        section.plate {
            h1 { @if waiting > 0 { (t.n(w.not_manifested, waiting)) } @else if closed.is_empty() { (w.no_parcels) } @else { (w.all_manifested) } }
            @if waiting > 0 { p { (w.manifest_how) } }
        }
        @if waiting > 0 { ul.lines { @for one in &open { li { span { (one.carrier) } " " b { (one.parcels) } } } } }
        @if !closed.is_empty() {
            section {
                h2 { (w.manifests) }
                ul.work {
                    @for one in &closed {
                        @let time = floor.clock(&person.node).time(one.closed_time_ms, now_ms(), t);
                        li { a href={ "/manifest.pdf?number=" (one.number) } {
                            b { (one.carrier) } " " small { (filled(w.closed_at, &[("time", &time)])) } " " span.count { (one.parcels) }
                        } }
                    }
                }
            }
        }
    };
    let foot = html! {
        a.button.main[waiting == 0] href="/" { (t.home) }
        @if waiting > 0 { form method="post" action="/manifest" { button.main { (w.close_manifest) } } }
    };
    page(floor, person, Head { title: w.manifests, ..Head::default() }, &main, &foot)
}

pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    Ok(listed(&visit.floor, &visit.person, &fetch(&visit.floor, &visit.person, false, 0).await?))
}

/// A second tap finds no parcel left.
pub(super) async fn close(State(floor): State<Arc<Floor>>, person: Person, _: Form) -> Response {
    match fetch(&floor, &person, true, 0).await {
        Ok(found) if found.manifests.iter().any(|one| !one.trouble.is_empty()) => listed(&floor, &person, &found),
        Ok(_) => redirect("/manifest"),
        Err(reject) => refused(&floor, &person, &reject),
    }
}

pub(super) async fn file(visit: Visit) -> Result<Response, Reject> {
    let found =
        fetch(&visit.floor, &visit.person, false, visit.query("number").parse().unwrap_or(u64::MAX).max(1)).await?;
    Ok(([("content-type", "application/pdf")], found.pdf).into_response())
}

//! The page Imports: a file is recognised, mapped, previewed and booked with its uploader's roles.
//!
//! ```text
//!   upload ──▶ drafts (stashed) ──▶ job: recognise, columns ──▶ sheets, documents ──▶ Outcome ──▶ preview
//!                                                                     └── on Import ──▶ the owner of the data; history
//! ```
//!
//! A preview and a booking are the same run, so a booking checks everything again. Must not know: formats of files, rules of booking.

mod columns;
mod documents;
mod drafts;
mod history;
mod job;
mod kinds;
mod outcome;
mod pages;
mod preview;
mod products;
mod recognise;
mod sheets;
mod sites;
mod statements;
mod supplier_prices;
#[cfg(test)]
mod tests;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::config::Section;
use kit::jobs::Task;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::import_service_server::ImportServiceServer;
use tonic::service::RoutesBuilder;

pub struct Imports;

const ADDRESS: &str = "/imports";
/// Anyone who may call this method may see the pages.
const SHOW: &str = "stockmesh.office.v1.ImportService/ListImports";
/// Size of a request: that of an upload.
const MAX_REQUEST_BYTES: usize = 32 << 20;

impl Capability for Imports {
    fn name(&self) -> &'static str {
        "imports"
    }

    fn migrations(&self) -> &'static [&'static str] {
        history::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("imports", |_: &products::Settings| Ok(())))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = ImportServiceServer::new(history::Handlers(desk.into()));
        routes.add_service(service.max_decoding_message_size(MAX_REQUEST_BYTES));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let steps = products::run::STEPS.map(|step| products::run::task(desk, step));
        steps.into_iter().chain([drafts::task(desk)]).collect()
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: ADDRESS, title: texts::IMPORTS, icon: Icon::IMPORTS, group: "", method: SHOW, rank: 70 }]
    }
}

//! Pages for the people responsible for the books: a month's closing checklist and everything that blocks it. All pages work from the
//! keyboard.
//!
//! Finance has the books, the rules and the records. These pages call finance on behalf of the viewer, and store only an accountant's codes.
//! Must not know: posting rules.

mod actions;
mod approvals;
mod books;
mod entries;
mod export;
mod links;
mod pages;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::service_client::ServiceClient;
use kit::{Capability, Desk};

pub struct Close;

/// Anyone who may call this method may see the pages.
pub const SHOW: &str = "stockmesh.finance.v1.CloseService/GetCloseStatus";

impl Capability for Close {
    fn name(&self) -> &'static str {
        "close"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[export::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn approvals<'a>(&self, client: &'a ServiceClient) -> Vec<kit::approvals::Source<'a>> {
        approvals::sources(client)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination { path: "/books", title: "Close", icon: Icon::BOOKS, group: "Finance", method: SHOW, rank: 64 }]
    }
}

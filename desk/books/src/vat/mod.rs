//! VAT returns: their list, each return with the entries behind its figures, and the form of an entity's financial year and VAT periods.
//!
//! Finance makes and keeps the returns. The desk shows them in the viewer's name, and stores nothing.
//! Must not know: how a figure comes about.

mod entries;
mod list;
mod periods;
mod rates;
mod show;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};

pub use list::due_card;
pub use texts::VAT as TITLE;

/// Anyone who may call this method may see the pages.
pub const LIST: &str = "stockmesh.finance.v1.VatService/ListVatReturns";
const FILE: &str = "stockmesh.finance.v1.VatService/FileVatReturn";

pub struct Vat;

impl Capability for Vat {
    fn name(&self) -> &'static str {
        "vat"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(list::ADDRESS, get(list::show))
            .route(show::ADDRESS, get(show::show).post(show::decide))
            .route(entries::ADDRESS, get(entries::show))
            .route(periods::ADDRESS, get(periods::show).post(periods::save))
            .route(rates::ADDRESS, get(rates::show).post(rates::save))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: list::ADDRESS,
            title: texts::VAT,
            icon: Icon::REPORTS,
            group: "Finance",
            method: LIST,
            rank: 65,
        }]
    }
}

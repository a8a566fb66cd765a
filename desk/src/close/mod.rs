//! Pages for the people responsible for the books: a month's closing checklist and everything that blocks it. All pages work from the
//! keyboard.
//!
//! Finance has the books, the rules and the records. These pages call finance on behalf of the viewer, and store nothing.
//! Must not know: posting rules.

mod acts;
mod bank;
mod books;
mod documents;
mod entries;
mod pages;

use std::sync::Arc;

use axum::Router;
use tonic::service::RoutesBuilder;

use crate::capability::{Capability, Desk};

/// The capability.
pub struct Close;

/// Anyone who may call this method may see the pages.
pub const SHOW: &str = "stockmesh.finance.v1.CloseService/GetCloseStatus";

impl Capability for Close {
    fn name(&self) -> &'static str {
        "close"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[]
    }

    fn methods(&self, _: &Arc<Desk>, _: &mut RoutesBuilder) {}

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }
}

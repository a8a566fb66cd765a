//! The customer's own order page, which needs no account. It tracks parcels, shows payments and refunds, takes payment of the amount owed,
//! and starts returns.
//!
//! The page shows only what the messages already tell: no name, no address, and no site except the pickup site.
//! Must not know: tables, and the templates of messages.

mod routes;
mod texts;
mod view;

use std::sync::Arc;

use axum::Router;
use kit::{Capability, Desk};

pub struct PortalPages;

impl Capability for PortalPages {
    fn name(&self) -> &'static str {
        "portal_pages"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        routes::routes(desk)
    }
}

//! Order entry for the phone and for trade customers.
//!
//! ```text
//!   form ── draft ──▶ list prices ── quote ──▶ total, promised day, credit ── the same as shown? ── place ──▶ orders::place
//! ```
//!
//! The browser holds the draft. Each form gets one order number, so it makes one order however often it is sent.
//! Must not know: how orders are sourced, taxed or paid.

mod draft;
mod pages;
mod place;
mod quote;
mod texts;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::{Capability, Desk};

pub(crate) use draft::Entered;
pub(crate) use place::Submission;
pub(crate) use quote::quote_order;

const ADDRESS: &str = "/new-order";
const PLACED: &str = "/new-order/placed";

pub struct NewOrder;

impl Capability for NewOrder {
    fn name(&self) -> &'static str {
        "new_order"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[place::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(pages::begin).post(pages::submit))
            .route(PLACED, get(pages::placed))
            .with_state(Arc::clone(desk))
    }
}

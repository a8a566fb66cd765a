//! The supplier's page of a purchase order, which needs no account, and the buyer's decision on the changes asked for there.
//!
//! The buyer knows the link too. So the page itself changes no quantity, price or date: a change waits until a buyer accepts it, and is then that
//! buyer's amendment, with its usual approval.
//! Must not know: the rules of approval, or how an invoice is read.

mod answer;
mod inbox;
mod responses;
mod review;
mod shipment;
mod texts;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::problems::Source;
use kit::{Capability, Desk};

pub use inbox::{InvoiceInbox, NewDocument, Upload};
pub use review::card;

pub struct SupplierPortal;

impl Capability for SupplierPortal {
    fn name(&self) -> &'static str {
        "supplier_portal"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[responses::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::new("supplier_changes", crate::purchases::LIST, responses::problems)]
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route("/supplier/{token}", get(view::show))
            .route("/supplier/{token}/file", get(view::download))
            .route("/supplier/{token}/answer", get(answer::show).post(answer::submit))
            .route("/supplier/{token}/shipment", get(shipment::show).post(shipment::submit))
            .route("/supplier/{token}/invoice", get(view::show).post(view::upload))
            .route(review::DECIDE, post(review::decide))
            .with_state(Arc::clone(desk))
    }
}

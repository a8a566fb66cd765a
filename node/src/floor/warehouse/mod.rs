//! Pages of a site that picks to totes: a trolley, refills, equipment, the lead's board, and carriers' manifests.
//!
//! Must not know: how batches are chosen. Pages only read; their forms are steps.

mod board;
mod equipment;
mod manifests;
pub(super) mod steps;
pub(super) mod texts;
mod trolleys;

use std::sync::Arc;

use axum::Router;

use super::Floor;
use super::frame::visit::shows;
pub(super) use trolleys::{batch_rows, trolley_address};

/// Leads need the right to this method.
pub(super) const LEADS: &str = "FulfillmentService/SetEquipment";

pub(super) fn routes() -> Router<Arc<Floor>> {
    Router::new()
        .route("/trolley", shows(trolleys::show))
        .route("/refill", shows(trolleys::refills))
        .route("/equipment", shows(equipment::show))
        .route("/equipment.pdf", shows(equipment::labels))
        .route("/board", shows(board::show))
        .route("/manifest", shows(manifests::show).post(manifests::close))
        .route("/manifest.pdf", shows(manifests::file))
}

//! Purchase orders on their way to the supplier: files, the letterhead, the link to the supplier's page, and sending.
//!
//! ```text
//!   Send, or a new revision of a sent order ──▶ dispatch ── job ──▶ mail with PDF and link | partner's folder ──▶ marked as sent
//! ```
//!
//! Must not know: the rules of approval, or what suppliers do on their page.

mod delivery;
mod dispatches;
mod document;
mod grpc;
mod letterhead;
pub(crate) mod links;
mod pages;
mod pdf;
pub(crate) mod texts;

use kit::restore_log::{Entry, Missing, Origin, Replay};
use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::config::Section;
use kit::jobs::Task;
use kit::problems::Source;
use kit::store::{Connection, StoreError, params};
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::purchase_document_service_server::PurchaseDocumentServiceServer;
use tonic::service::RoutesBuilder;

pub use dispatches::{SupplierFolders, reply};
pub(crate) use document::{Document, FORMATS};
pub use letterhead::{all as letterheads, find as letterhead_of};
pub(crate) use pages::{card, pdf_address};
pub use pdf::typeset;

/// Name of the problems of orders that were not sent.
pub const PROBLEMS: &str = "purchase_sending";
/// Callers of this method may download an order.
pub(crate) const GET: &str = "stockmesh.office.v1.PurchaseDocumentService/GetPurchaseDocument";
const SEND: &str = "stockmesh.office.v1.PurchaseDocumentService/SendPurchase";
const SET_LETTERHEAD: &str = "stockmesh.office.v1.PurchaseDocumentService/SetLetterhead";

pub struct PurchaseDocuments;

impl Capability for PurchaseDocuments {
    fn name(&self) -> &'static str {
        "purchase_documents"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[letterhead::MIGRATION, links::MIGRATION, dispatches::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::optional("supplier_pages", links::Settings::check))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(PurchaseDocumentServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        delivery::tasks(desk)
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::new(PROBLEMS, crate::purchases::GET, dispatches::problems)]
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(pages::FILE, get(pages::download))
            .route(pages::ACT, post(pages::act))
            .route(letterhead::ADDRESS, get(letterhead::show).post(letterhead::save))
            .with_state(Arc::clone(desk))
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        Ok(links::replay(with.connection, entry)?)
    }

    fn restored(&self, connection: &Connection, origin: Origin) -> Result<(), StoreError> {
        dispatches::hold_unsure(connection, origin)
    }

    fn missing(&self, connection: &Connection, since_ms: i64, until_ms: i64) -> Result<Option<Missing>, StoreError> {
        let advice = "These purchase orders are back without their approvals and sending. Ask their suppliers before you order again";
        let sql =
            "SELECT id FROM purchase WHERE created_ms BETWEEN ?1 AND ?2 AND is_external = 1 ORDER BY created_ms, id";
        Ok(Some(Missing { advice, names: connection.all(sql, params![since_ms, until_ms])? }))
    }

    fn assume_worst(&self, with: &Replay<'_>, since: &str) -> Result<(), StoreError> {
        let text = format!(
            "Ask your suppliers for the purchase orders that they got since {since}, before you order again. Enter the missing ones, and mark them as sent by hand"
        );
        kit::restore_log::checks::add(with.connection, "purchases", &text)
    }
}

//! The inbox of suppliers' bills in PDF. `intake` stores a file with what `reader` finds in it. `review` shows it beside the `proposal` and its
//! `flags`, and a person enters the bill.
//!
//! The document decides the id of its bill, so finance takes it once. Nothing that a document says changes a supplier's record.
//! Must not know: layouts of bills, posting rules.

mod flags;
mod intake;
mod list;
mod proposal;
mod reader;
mod review;
mod tables;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use desk_supply::purchases::pages::PurchaseBillsSlot;
use desk_supply::purchases::supplier_portal::InvoiceInbox;
use kit::StartError;
use kit::TypeMap;
use kit::config::Config;
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Counting, Icon, Waiting};
use kit::web::{Filling, Slot};
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::bill_inbox_service_server::BillInboxServiceServer;
use stockmesh_types::Reject;
use tonic::service::RoutesBuilder;

pub use reader::reader_main;

use crate::bookkeeping::DOCUMENT_ADDRESS;

const ADDRESS: &str = "/bill-inbox";
const UPLOAD: &str = "stockmesh.office.v1.BillInboxService/UploadBillDocument";
const READ: &str = "stockmesh.office.v1.BillInboxService/ListBillDocuments";

pub struct BillInbox;

fn link(document_id: &str) -> String {
    address(DOCUMENT_ADDRESS, &[("id", document_id)])
}

async fn count_waiting(visitor: &Visitor) -> Result<Waiting, Reject> {
    let count = visitor.desk.readers.read(|connection| Ok(tables::count_waiting(connection)?)).await?;
    Ok(Waiting { count, late: 0, label: texts::COUNT_LABEL })
}

impl Capability for BillInbox {
    fn name(&self) -> &'static str {
        "bill_inbox"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(InvoiceInbox {
            max_bytes: intake::MAX_DOCUMENT_BYTES,
            receive: |desk, document| Box::pin(intake::receive(desk, document)),
            uploads: tables::supplier_uploads,
        });
        Ok(())
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(BillInboxServiceServer::new(list::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list::show).post(list::upload))
            .route(DOCUMENT_ADDRESS, get(review::show).post(review::submit))
            .route(review::FILE, get(review::file))
            .route(review::DISCARD, post(review::discard))
            .route(review::REOPEN, post(review::reopen))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::INBOX,
            icon: Icon::INBOX,
            group: "Finance",
            method: READ,
            rank: 61,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == ADDRESS && visitor.client().may(UPLOAD)).then(|| Box::pin(count_waiting(visitor)) as Counting<'a>)
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        Some(Box::pin(list::card(visitor, &slot.downcast_ref::<PurchaseBillsSlot>()?.0)))
    }
}

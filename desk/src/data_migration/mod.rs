//! Migration from another system. The documents of a migration (a "move") are stored and then executed through the ordinary public methods. Each row
//! is remembered, so a second run books nothing twice.
//!
//! ```text
//!   command line ── rows ──▶ tables: new, booked, changed
//!                ── documents ──▶ tables: begun ── carry_out ──▶ coordinator, finance, sites, this desk ──▶ tables: done, or gone
//!   second person ── approve ──▶ finance
//! ```
//!
//! A document is stored before it is carried out, with the id of its request. After a crash the next run carries it out again under the same
//! id, which takes effect once.
//!
//! [`rehearse`] and [`book`] are the client's side, which the command and the page Imports share.
//! Must not know: the formats of files, which `stockmesh_desk_core::data_migration` reads.

mod approve;
pub mod book;
mod calls;
mod carry_out;
mod check;
mod governed;
mod grpc;
mod opened;
pub mod rehearse;
mod stock;
mod tables;

use std::sync::Arc;

use kit::{Capability, Desk};
use stockmesh_proto::desk::v1::move_in_service_server::MoveInServiceServer;
use stockmesh_service::MAX_MESSAGE_BYTES;
use tonic::service::RoutesBuilder;

pub struct DataMigration;

impl Capability for DataMigration {
    fn name(&self) -> &'static str {
        "moving"
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = MoveInServiceServer::new(grpc::Handlers::new(desk));
        let service = service.max_decoding_message_size(MAX_MESSAGE_BYTES);
        routes.add_service(service.max_encoding_message_size(MAX_MESSAGE_BYTES));
    }
}

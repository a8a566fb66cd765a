//! One list of the exceptions of all services. Each exception is mailed to the people who resolve it, at once or in a daily digest, and is published
//! to other systems.
//!
//! ```text
//!   facts of nodes and the coordinator ────────┐                      ┌─ grpc ──▶ ListOpenExceptions, GET /v1/exceptions
//!   problems of all capabilities ──────────────┼─ gather ──▶ open ────┼─ work ──▶ mails to people
//!   differences in the books (finance) ────────┘          exceptions  └─ events ──▶ webhooks
//! ```
//!
//! A digest also counts waiting approvals, if its recipient asks for them.
//! Must not know: how exceptions are closed; which capabilities have problems.

mod descriptions;
mod gather;
mod grpc;
pub mod subjects;
mod tables;
mod work;

use std::sync::Arc;

use kit::jobs::Task;
use kit::{Capability, Desk};
use stockmesh_proto::desk::v1::alert_service_server::AlertServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use tonic::service::RoutesBuilder;

/// Differences in the books are shown to anyone who may call this method.
const OF_BOOKS: &str = "stockmesh.finance.v1.LedgerService/GetDifferences";

pub struct Alerts;

impl Capability for Alerts {
    fn name(&self) -> &'static str {
        "alerts"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION, tables::TOPICS]
    }

    /// Keeps the facts for [`gather`], which reads them at its own pace, so that a rebuild notifies nobody twice.
    fn uses(&self, _: &str, fact: &Fact) -> bool {
        matches!(fact, Fact::ExceptionRaised(_) | Fact::ExceptionResolved(_))
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(AlertServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![work::task(desk)]
    }

    fn problems(&self, _: &Desk) -> Vec<kit::problems::Source> {
        vec![kit::problems::Source::capped(gather::BOOKS, OF_BOOKS, gather::of_books)]
    }
}

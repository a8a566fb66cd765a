//! Retention: periods after which personal data is erased. `policy` keeps the periods, `expired` finds the data, and `sweep` erases it daily.
//!
//! Customers go through the same erasure as by hand, so sites, notes, the search and restores follow. Must not know: the content of personal data.

mod expired;
mod methods;
mod pages;
mod policy;
mod sweep;
#[cfg(test)]
mod tests;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::config::Config;
use kit::jobs::Task;
use kit::keys::Keys;
use kit::store::Connection;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Counting, Icon, Waiting};
use kit::{Capability, Desk, StartError};
use stockmesh_office_proto::v1::retention_service_server::RetentionServiceServer;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use tonic::service::RoutesBuilder;

pub struct Retention;

const ADDRESS: &str = "/settings/retention";
const SHOW: &str = "stockmesh.office.v1.RetentionService/GetRetention";
const SET: &str = "stockmesh.office.v1.RetentionService/SetRetention";
/// Only callers of this method may set or shorten the period of invoices.
const ERASE_RECIPIENTS: &str = "stockmesh.finance.v1.BillingService/EraseCustomerDetails";

async fn count_pending(visitor: &Visitor) -> Result<Waiting, Reject> {
    let count = methods::get(&visitor.desk).await?.pending.is_some().into();
    Ok(Waiting { count, late: 0, label: texts::ABOUT_TO_START })
}

impl Capability for Retention {
    fn name(&self) -> &'static str {
        "retention"
    }

    fn migrations(&self) -> &'static [&'static str] {
        policy::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn recover(&self, connection: &Connection, _: &Config, _: &Keys) -> Result<(), StartError> {
        Ok(policy::wait_after_restore(connection, now_ms())?)
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(RetentionServiceServer::new(methods::Handlers(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        vec![sweep::task(desk)]
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == ADDRESS).then_some("How long personal data is kept")
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::RETENTION,
            icon: Icon::RETENTION,
            group: "Settings",
            method: SHOW,
            rank: 85,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == ADDRESS).then(|| Box::pin(count_pending(visitor)) as Counting<'a>)
    }
}

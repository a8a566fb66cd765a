//! Stock counts of all sites, with their lines and states, from the sites' facts. Requests, reviews and cancellations are decisions for sites.
//!
//! A site names a line only when it is counted, so uncounted lines are known by their number alone.
//! Must not know: the value of stock; how a decision reaches its site.

mod facts;
mod grpc;
pub mod pages;
mod tables;
#[cfg(test)]
mod tests;
mod texts;
pub mod views;

use std::sync::Arc;

use axum::Router;
use kit::store::{Arrived, Connection, StoreError};
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Counting, Icon, Search};
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::stock_count_service_server::StockCountServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use tonic::service::RoutesBuilder;

const NAME: &str = "counts";

pub struct Counts;

impl Capability for Counts {
    fn name(&self) -> &'static str {
        NAME
    }

    fn migrations(&self) -> &'static [&'static str] {
        tables::MIGRATIONS
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        participant.starts_with("node/") && facts::is_used(fact)
    }

    fn needs_history(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        match arrived.participant.strip_prefix("node/") {
            Some(node) => facts::apply(connection, node, arrived.body, arrived.fact),
            None => Ok(()),
        }
    }

    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        connection.execute_batch("DELETE FROM site_count; DELETE FROM site_count_line; DELETE FROM site_count_recovery")
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(StockCountServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: pages::ADDRESS,
            title: texts::COUNTS,
            icon: Icon::COUNTS,
            group: "Inventory",
            method: views::LIST,
            rank: 33,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, _: &str) -> Option<Counting<'a>> {
        Some(Box::pin(pages::waiting(visitor)))
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let hits = Box::pin(pages::hits(visitor, text));
        visitor.client().may(views::GET).then(|| Search { group: texts::COUNTS, all: pages::ADDRESS.to_owned(), hits })
    }
}

//! Till sales in the office: receipts with their lines, tenders and refunds, and the counts, pay-ins and pay-outs of drawers. All of it follows from the sites' facts.
//!
//! Sums of sales are not made here: they come from the books. Must not know: orders, stock levels.

mod drawers;
mod grpc;
mod list_page;
pub(crate) mod purchases;
mod receipt_page;
mod tables;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::store::{Arrived, Connection, StoreError};
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Icon, Search};
use kit::{Capability, Desk};
pub(crate) use list_page::customer_card;
use stockmesh_office_proto::v1::till_receipt_service_server::TillReceiptServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use tonic::service::RoutesBuilder;

const ADDRESS: &str = "/receipts";
const RECEIPT: &str = "/receipts/receipt";
const DRAWERS: &str = "/receipts/drawers";
pub(crate) const LIST: &str = "stockmesh.office.v1.TillReceiptService/ListTillReceipts";
const LIST_COUNTS: &str = "stockmesh.office.v1.TillReceiptService/ListDrawerCounts";

pub struct Receipts;

pub(crate) fn link(node: &str, id: &str) -> String {
    address(RECEIPT, &[("site", node), ("id", id)])
}

impl Capability for Receipts {
    fn name(&self) -> &'static str {
        "receipts"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION, tables::VOID_REASONS, tables::VOIDERS, tables::CASH_MOVEMENTS]
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        use Fact::{CashMoved, CounterRefundPaid, DrawerCounted, SaleRecorded, SaleVoided, SoldAtCounter};
        participant.starts_with("node/")
            && match fact {
                SoldAtCounter(_) | SaleRecorded(_) | SaleVoided(_) | CounterRefundPaid(_) | DrawerCounted(_) => true,
                CashMoved(moved) => tables::is_listed(moved),
                _ => false,
            }
    }

    fn needs_history(&self) -> bool {
        true
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        let Some(node) = arrived.participant.strip_prefix("node/") else { return Ok(()) };
        tables::apply(connection, node, arrived.body, arrived.fact)
    }

    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        connection.execute_batch("DELETE FROM till_receipt; DELETE FROM drawer_count; DELETE FROM drawer_movement")
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(TillReceiptServiceServer::new(grpc::Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(ADDRESS, get(list_page::show))
            .route(RECEIPT, get(receipt_page::show))
            .route(DRAWERS, get(drawers::show))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::RECEIPTS,
            icon: Icon::INBOX,
            group: "Sales",
            method: LIST,
            rank: 21,
        }]
    }

    fn search<'a>(&self, visitor: &'a Visitor, text: &'a str) -> Option<Search<'a>> {
        let (all, hits) = (address(ADDRESS, &[("q", text)]), Box::pin(list_page::hits(visitor, text)));
        visitor.client().may(LIST).then(|| Search { group: texts::RECEIPTS, all, hits })
    }
}

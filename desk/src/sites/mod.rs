//! The desk's service for sites. A node dials the desk to fetch the names and addresses for its own orders, and the badges of its staff. The node
//! also reports its "matters": requests at the site that await a second person's approval.
//!
//! An order concerns a node once the order was promised at that node, or the node accepted it. Names and addresses stay out of feeds, because feeds
//! are permanent. A node deletes names and addresses in due course, and at once when the desk reports that a customer was erased.
//! Must not know: tables of customers, orders, people and decisions (it asks [`crate::customers`] and the others).

mod grpc;

use std::sync::Arc;

use stockmesh_desk_core::about::about;
use stockmesh_proto::desk::v1::site_service_server::SiteServiceServer;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::MAX_MESSAGE_BYTES;
use tonic::service::RoutesBuilder;

use crate::capability::{Capability, Desk};
use crate::store::{Arrived, Connection, StoreError, params};

/// The capability.
pub struct Sites;

const MIGRATIONS: &[&str] = &["
-- Orders that concern a node.
CREATE TABLE site_order (
    order_id TEXT NOT NULL,
    node TEXT NOT NULL,
    PRIMARY KEY (order_id, node)
) STRICT, WITHOUT ROWID;
"];

/// Whether an order concerns a node.
fn concerns(connection: &Connection, order_id: &str, node: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM site_order WHERE order_id = ?1 AND node = ?2", params![order_id, node])
}

/// Whether any order concerns a node. Scans the table.
///
/// # Errors
/// See [`StoreError`].
pub fn has_orders(connection: &Connection, node: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM site_order WHERE node = ?1", params![node])
}

impl Capability for Sites {
    fn name(&self) -> &'static str {
        "sites"
    }

    fn migrations(&self) -> &'static [&'static str] {
        MIGRATIONS
    }

    fn uses(&self, participant: &str, fact: &Fact) -> bool {
        // Transfers have no customer.
        matches!(fact, Fact::OrderPromised(_) | Fact::AllocationAccepted(_)) && about(participant, fact).is_some()
    }

    fn apply(&self, connection: &Connection, arrived: &Arrived<'_>) -> Result<(), StoreError> {
        let note = |order_id: &str, node: &str| -> Result<(), StoreError> {
            let sql = "INSERT INTO site_order (order_id, node) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            connection.execute(sql, params![order_id, node])
        };
        match arrived.fact {
            Fact::OrderPromised(promised) => {
                promised.parts.iter().try_for_each(|part| note(&promised.order_id, &part.node))
            }
            // Orders older than the desk are known by this fact alone.
            Fact::AllocationAccepted(accepted) => match arrived.participant.strip_prefix("node/") {
                Some(node) => note(&accepted.order_id, node),
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn reset(&self, connection: &Connection) -> Result<(), StoreError> {
        connection.execute_batch("DELETE FROM site_order")
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = SiteServiceServer::new(grpc::Road(Arc::clone(desk)));
        routes.add_service(service.max_encoding_message_size(MAX_MESSAGE_BYTES));
    }
}

//! The orders that concern each site. An order concerns a node once it was promised at that node, or the node accepted it.
//!
//! Must not know: other capabilities.

use kit::Capability;
use kit::store::{Arrived, Connection, StoreError, params};
use stockmesh_desk_core::about::about;
use stockmesh_proto::feed::v1::entry_body::Fact;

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
pub fn concerns(connection: &Connection, order_id: &str, node: &str) -> Result<bool, StoreError> {
    connection.exists("SELECT 1 FROM site_order WHERE order_id = ?1 AND node = ?2", params![order_id, node])
}

/// Whether any order concerns a node. Scans the table.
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
}

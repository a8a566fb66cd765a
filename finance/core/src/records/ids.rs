//! Record keys, and their human-readable forms.

use serde::{Deserialize, Serialize};
use stockmesh_types::{ItemId, NodeId, StockKey};

/// A sale: an order (`order:<id>`) or a till document (`sale:<node>:<id>`).
pub type SaleId = String;

/// Record key of an order's sale.
#[must_use]
pub fn order_key(order_id: &str) -> SaleId {
    format!("order:{order_id}")
}

/// Record key of a till document's sale.
#[must_use]
pub fn counter_key(node: &str, sale_id: &str) -> SaleId {
    format!("sale:{node}:{sale_id}")
}

/// Human-readable form of a document's key: `order O1`, `counter sale C1 at st-1`, `receipt R1 at dc-1`.
#[must_use]
pub fn spoken(key: &str) -> String {
    let (kind, rest) = key.split_once(':').unwrap_or((key, ""));
    match (kind, rest.split_once(':')) {
        ("order", _) | (_, None) => format!("{kind} {rest}"),
        ("sale", Some((node, id))) => format!("counter sale {id} at {node}"),
        ("passage", Some((kind, rest))) => {
            let (node, id) = rest.split_once(':').unwrap_or((rest, ""));
            let id = id.rsplit_once(':').map_or(id, |(id, _)| id);
            format!("{kind} {id} at {node}")
        }
        ("decline", Some((node, id))) => {
            let allocation = id.rsplit_once(':').map_or(id, |(allocation, _)| allocation);
            format!("decline of allocation {allocation} at {node}")
        }
        (_, Some((node, id))) => format!("{kind} {id} at {node}"),
    }
}

/// Stock of one stock key at one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CellKey {
    /// Node.
    pub node: NodeId,
    /// Stock key.
    pub stock_key: StockKey,
}

impl CellKey {
    /// Item.
    #[must_use]
    pub fn item(&self) -> &ItemId {
        &self.stock_key.item
    }
}

/// An issue, one removal of units from stock: a line of a shipment or counter sale, or a loss. `<document>:<n>`.
pub type IssueId = String;

#[allow(clippy::trivially_copy_pass_by_ref)] // As serde asks.
pub(crate) fn is_zero(number: &i64) -> bool {
    *number == 0
}

/// A return: `return:<node>:<id>`.
pub type ReturnId = String;

/// Record key of a return.
#[must_use]
pub fn return_key(node: &str, return_id: &str) -> ReturnId {
    format!("return:{node}:{return_id}")
}

/// A passage: `passage:<kind>:<node>:<document>:<n>`.
pub type PassageId = String;

/// Record key of a passage. It never collides with a return's key.
#[must_use]
pub fn passage_key(kind: &str, node: &str, document: &str, line: usize) -> PassageId {
    format!("passage:{kind}:{node}:{document}:{line}")
}

/// A line of a transfer: `<source node>:<transfer>:<line>`.
pub type TransitId = String;

/// Record key of a line of a transfer.
#[must_use]
pub fn transit_key(source: &NodeId, transfer_id: &str, line: u32) -> TransitId {
    format!("{source}:{transfer_id}:{line}")
}

/// Goods held in receiving: `<node>:<exception>`.
pub type HeldId = String;

/// Record key of held goods.
#[must_use]
pub fn held_key(node: &NodeId, exception_id: &str) -> HeldId {
    format!("{node}:{exception_id}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_do_not_read_keys() {
        for (key, text) in [
            (order_key("536378"), "order 536378"),
            (order_key("2026:7"), "order 2026:7"),
            (counter_key("st-1", "C1"), "counter sale C1 at st-1"),
            (return_key("dc-1", "C536379-3"), "return C536379-3 at dc-1"),
            ("receipt:dc-1:R:1".to_owned(), "receipt R:1 at dc-1"),
            ("adjustment:dc-1:A1".to_owned(), "adjustment A1 at dc-1"),
            (passage_key("void", "st-1", "V:1", 0), "void V:1 at st-1"),
            ("decline:dc-1:k1-9-0:2".to_owned(), "decline of allocation k1-9-0 at dc-1"),
        ] {
            assert_eq!(spoken(&key), text);
        }
    }
}

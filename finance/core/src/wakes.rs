//! Keys that wake facts in suspense. Each such fact waits for one key, such as the registration of a node. It is retried when another fact or a
//! document brings that key.

use stockmesh_types::NodeId;

use crate::records::{HeldId, IssueId, SaleId, TransitId};

/// Any legal entity.
pub(crate) const ENTITY: &str = "entity";
/// Any exchange rate, because two rates may give the missing one.
pub(crate) const RATES: &str = "rates";
/// Corrections of stored values.
pub(crate) const CORRECTED: &str = "corrected";

/// Registration of a node.
pub(crate) fn node(node: &NodeId) -> String {
    format!("node:{node}")
}

/// Opening of a node's epoch.
pub(crate) fn epoch(node: &NodeId, epoch: u64) -> String {
    format!("epoch:{node}:{epoch}")
}

/// Last entry of a sealed epoch that any service has.
pub(crate) fn sealed(node: &NodeId, epoch: u64) -> String {
    format!("sealed:{node}:{epoch}")
}

/// Line of an order that is not known yet.
pub(crate) fn line(order: &SaleId, line: u32) -> String {
    format!("{order}+{line}")
}

/// Shipment of a line.
pub(crate) fn shipped(sale: &SaleId, line: u32) -> String {
    format!("shipped:{sale}:{line}")
}

/// First shipment of an order, which earns its charges. Lines are numbered from 1.
pub(crate) fn earned(sale: &SaleId) -> String {
    shipped(sale, 0)
}

/// Currency of an issue's cost.
pub(crate) fn cost(issue: &IssueId) -> String {
    format!("cost:{issue}")
}

/// Shipment of a transfer's line.
pub(crate) fn transit(line: &TransitId) -> String {
    format!("transit:{line}")
}

/// Receipt of goods that are held.
pub(crate) fn held(goods: &HeldId) -> String {
    format!("held:{goods}")
}

/// Decision of people about a fact.
pub(crate) fn resolution(id: &str) -> String {
    format!("resolution:{id}")
}

//! Updates a purchase order after a node has reversed a goods receipt, or refused goods. The units are expected again if they never came, if the
//! supplier replaces them, or if they were refused.
//!
//! Must not know: the original receipts. The node checks the reversed units against its own bookings.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::{PurchaseOrder, PurchaseOrderState};
use stockmesh_proto::feed::v1::{InboundAnnounced, ReceiptDecision, ReceiptDifferenceResolved, StockWrittenOff};
use stockmesh_types::{ExceptionCode, Quantity, StockKey};

use super::{Stop, Tx};
use crate::supply::PURCHASE_PREFIX;

const REFUSALS_LEVEL: u32 = 6;

impl Tx<'_> {
    pub(super) fn stock_written_off(&mut self, node: u32, fact: &StockWrittenOff) -> Result<(), Stop> {
        let reversed = fact.reversed.as_ref().filter(|reversed| reversed.expected_again);
        let Some(reversed) = reversed.filter(|_| self.state.feature_level() >= 4) else { return Ok(()) };
        let name = match reversed.inbound_id.strip_prefix(PURCHASE_PREFIX) {
            Some(name) => name,
            None if reversed.inbound_id.is_empty() => reversed.receipt_reference.as_str(),
            None => return Ok(()),
        };
        self.expect_units(node, name, (reversed.inbound_line, &fact.stock_key), fact.quantity)
    }

    pub(super) fn receipt_difference_resolved(
        &mut self,
        node: u32,
        fact: &ReceiptDifferenceResolved,
    ) -> Result<(), Stop> {
        let is_owed = fact.decision() == ReceiptDecision::Refuse && self.state.feature_level() >= REFUSALS_LEVEL;
        match fact.inbound_id.strip_prefix(PURCHASE_PREFIX).filter(|_| is_owed) {
            Some(name) => self.expect_units(node, name, (fact.inbound_line, &fact.stock_key), fact.quantity),
            None => Ok(()),
        }
    }

    fn expect_units(
        &mut self,
        node: u32,
        name: &str,
        (line, key): (u32, &Option<common::StockKey>),
        quantity: Quantity,
    ) -> Result<(), Stop> {
        let orders = &self.state.supply.purchase_orders;
        let known = orders.number(name).and_then(|number| Some((number, orders.get(number)?.clone())));
        // Receipts may name purchase orders that only the buyer's own system knows.
        let Some((number, before)) = known.filter(|(_, order)| order.node == self.state.nodes[node].id.as_str()) else {
            return Ok(());
        };
        let Ok(stock_key) = convert::stock_key(key, "stock_key") else { return Ok(()) };
        let mut order = before.clone();
        expect_again(&mut order, line, &stock_key, quantity.max(0));
        if order.lines.iter().all(|line| line.received <= line.quantity) {
            let id = format!("{PURCHASE_PREFIX}{name}");
            let about = ("inbound", id.as_str(), 0);
            self.settle_incident(ExceptionCode::OverReceipt, &before.node, about, "what was too much was taken back");
        }
        let done = order.lines.iter().all(|line| line.received >= line.quantity);
        let ended = before.closed_time_ms != 0;
        // One that people closed or called off stays so: nobody waits for its goods.
        if done || (ended && before.state() != PurchaseOrderState::Received) {
            return self.put_purchase_order(number, Some(&before), order);
        }
        let nothing_came = order.lines.iter().all(|line| line.received == 0);
        let state = if nothing_came { PurchaseOrderState::Open } else { PurchaseOrderState::PartiallyReceived };
        order.state = state.into();
        if !ended {
            return self.put_purchase_order(number, Some(&before), order);
        }
        (order.closed_time_ms, order.late) = (0, false);
        self.save_purchase_order(number, Some(before), order)
    }
}

/// Lowers the arrived units of the named line, or else of the lines with these goods, last line first. Excess units go before expected units. Nodes
/// count the same way.
fn expect_again(order: &mut PurchaseOrder, named: u32, stock_key: &StockKey, quantity: Quantity) {
    let (key, mut left) = (Some(stock_key.into()), quantity);
    for beyond_only in [true, false] {
        for line in order.lines.iter_mut().rev().filter(|line| line.stock_key == key) {
            let spare = if beyond_only { line.received - line.quantity } else { line.received };
            let here = if named == 0 || line.line == named { left.min(spare.max(0)) } else { 0 };
            line.received -= here;
            left -= here;
        }
    }
}

/// Announces an expected receipt as open again, with its arrived units: the node may have forgotten it.
pub(super) fn reopen(announced: &mut InboundAnnounced, order: &PurchaseOrder) {
    announced.reopened = true;
    for (line, known) in announced.lines.iter_mut().zip(&order.lines) {
        line.received_quantity = known.received;
    }
}

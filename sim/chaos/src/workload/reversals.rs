//! Reversed receipts: booked by mistake, or for goods that go back to the supplier.

use stockmesh_node_core::Command;
use stockmesh_node_core::command::{ReverseReceipt, ReversedLine};
use stockmesh_node_core::site::Asked;
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::ReversalReason;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::OrderId;

use super::one_of;
use super::people::Look;

/// Reverses the whole remainder of a receipt, or some unpromised units of plain goods.
pub(super) fn reverse(look: &mut Look<'_>) -> Option<Command> {
    let receipts = look.shown.iter().filter_map(|shown| match &shown.fact {
        Fact::StockReceived(fact) => Some(fact),
        _ => None,
    });
    let receipts: Vec<_> = receipts.collect();
    let receipt = *one_of(look.random, &receipts)?;
    let line = one_of(look.random, &receipt.lines)?;
    let stock_key = convert::stock_key(&line.stock_key, "stock_key").ok()?;
    let free = look.state.cell(&stock_key).map_or(0, |cell| cell.kept()).min(line.quantity);
    let some = free > 0 && line.units.is_empty() && look.dice(4) > 0;
    let quantity = some.then(|| Asked::base(look.part(free)));
    let lines = vec![ReversedLine { stock_key, quantity, condition: None, units: Vec::new() }];
    Some(Command::ReverseReceipt(ReverseReceipt {
        reversal_id: look.document()?,
        receipt_id: OrderId::new(&receipt.receipt_id).ok()?,
        reason: if look.dice(2) == 0 { ReversalReason::Mistake } else { ReversalReason::ToSupplier },
        lines: if some { lines } else { Vec::new() },
        reference: String::new(),
        replaced: look.dice(3) == 0,
        elsewhere: None,
    }))
}

//! Goods that are still to arrive, from the coordinator's purchase orders and transfers.
//!
//! Must not know: claims of waiting orders on these goods.

use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::{PurchaseOrder, PurchaseOrderState, Transfer, TransferState};
use stockmesh_types::{BusinessDate, Quantity, share};

/// Kind of a document, in tables and in the API.
pub const PURCHASE_ORDER: &str = "purchase_order";
/// Kind of a document, in tables and in the API.
pub const TRANSFER: &str = "transfer";

/// A line of a purchase order or transfer with units still to arrive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncomingLine {
    /// Number in its document.
    pub line: u32,
    /// SKU.
    pub item: String,
    /// Site that receives the goods.
    pub node: String,
    /// The supplier, or the site that the goods come from.
    pub origin: String,
    /// `None`: not known.
    pub due: Option<BusinessDate>,
    /// Base units still to arrive.
    pub quantity: Quantity,
    /// Base units of the whole line, less the cancelled ones.
    pub ordered: Quantity,
    /// Purchase cost of the units still to arrive, without tax; 0 for a transfer.
    pub cost_minor: i64,
    /// Empty for a transfer.
    pub currency_code: String,
}

fn item_of(key: Option<&StockKey>) -> String {
    key.map(|key| key.item.clone()).unwrap_or_default()
}

/// The open lines of a purchase order. Too much on one line makes up for no other.
#[must_use]
pub fn purchase_order_lines(order: &PurchaseOrder) -> Vec<IncomingLine> {
    let is_open = matches!(order.state(), PurchaseOrderState::Open | PurchaseOrderState::PartiallyReceived);
    let open = order.lines.iter().filter(|line| is_open && line.quantity > line.received.max(0));
    open.map(|line| {
        let date = if line.expected_date.is_empty() { &order.expected_date } else { &line.expected_date };
        let received = line.received.max(0);
        IncomingLine {
            line: line.line,
            item: item_of(line.stock_key.as_ref()),
            node: order.node.clone(),
            origin: order.supplier.clone(),
            due: BusinessDate::parse(date).ok(),
            quantity: line.quantity - received,
            ordered: line.quantity,
            cost_minor: share(line.cost_minor, received, line.quantity, line.quantity),
            currency_code: order.currency_code.clone(),
        }
    })
    .collect()
}

/// The open lines of a transfer. They count from its release, when their units stop being available at the source.
#[must_use]
pub fn transfer_lines(transfer: &Transfer) -> Vec<IncomingLine> {
    match transfer.state() {
        TransferState::ReadyToShip | TransferState::InTransit | TransferState::PartiallyReceived => {}
        TransferState::Draft | TransferState::Received | TransferState::Cancelled | TransferState::Unspecified => {
            return Vec::new();
        }
    }
    let is_called_back = !transfer.called_back_from.is_empty();
    let origin = if is_called_back { &transfer.called_back_from } else { &transfer.source_node };
    let lines = transfer.lines.iter().map(|line| {
        // After a call-back, units that have not left stay where they are.
        let sent = if is_called_back { line.shipped } else { line.quantity - line.cancelled };
        IncomingLine {
            line: line.line,
            item: item_of(line.stock_key.as_ref()),
            node: transfer.destination_node.clone(),
            origin: origin.clone(),
            due: BusinessDate::parse(&transfer.expected_date).ok(),
            quantity: sent - line.received - line.damaged - line.short - line.elsewhere,
            ordered: line.quantity - line.cancelled,
            cost_minor: 0,
            currency_code: String::new(),
        }
    });
    lines.filter(|line| line.quantity > 0).collect()
}

//! Receipts by line, and what follows from them: the supply still to come, and each line's delivery record.
//!
//! Receipts come from the sites' facts, as stock does. So a unit leaves the supply in the transaction in which it enters stock, whenever the
//! coordinator hears of it. Must not know: stock levels.

use stockmesh_office_proto::v1::{Purchase, PurchaseLine, PurchaseReceipt, PurchaseState};
use stockmesh_types::{BusinessDate, LogTime};

use super::pricing::Price;
use super::{due_date, line_of};

/// Units of one line that are not in stock yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenSupply {
    /// Order.
    pub purchase_order_id: String,
    /// Line.
    pub line: u32,
    /// The order's state; `Waiting` for the increase of a waiting amendment.
    pub state: PurchaseState,
    /// Supplier.
    pub supplier_id: String,
    /// SKU.
    pub item: String,
    /// Site that receives the goods.
    pub node: String,
    /// Delivery date.
    pub due: BusinessDate,
    /// Base units.
    pub quantity: i64,
}

/// The supply of one line, before receipts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SupplyLine {
    /// Number in its order.
    pub line: u32,
    /// SKU.
    pub item: String,
    /// Base units ordered.
    pub quantity: i64,
    /// Their cost.
    pub cost_minor: i64,
    /// Base units that will have entered stock in the end. For an ended order, those that arrived.
    pub expected: i64,
    /// Further base units of a waiting amendment.
    pub requested: i64,
    /// ISO 8601.
    pub due_date: String,
}

impl SupplyLine {
    /// Base units not yet in stock, given attributed receipts. Too much on one line makes up for no other.
    #[must_use]
    pub fn outstanding(&self, receipts: &[PurchaseReceipt]) -> i64 {
        let received: i64 = receipts.iter().filter(|one| one.line == self.line).map(|one| one.received).sum();
        (self.expected - received.max(0)).max(0)
    }
}

/// An order's lines as supply, with the new lines of a waiting amendment.
#[must_use]
pub fn supply_lines(order: &Purchase) -> Vec<SupplyLine> {
    let has_ended = order.closed_time_ms != 0 || order.state() == PurchaseState::Rejected;
    let changes = order.amendment.as_ref().map_or(&[][..], |amendment| &amendment.lines);
    let added = changes.iter().filter(|line| line_of(order, line.line).is_none());
    let added = added.map(|line| PurchaseLine { quantity: 0, cost_minor: 0, ..line.clone() });
    let supply = |line: PurchaseLine| SupplyLine {
        line: line.line,
        quantity: line.quantity,
        cost_minor: line.cost_minor,
        expected: if has_ended { line.received.min(line.quantity) } else { line.quantity },
        requested: changes
            .iter()
            .find(|new| new.line == line.line)
            .map_or(0, |new| (new.quantity - line.quantity).max(0)),
        due_date: due_date(order, &line).to_owned(),
        item: line.item,
    };
    order.lines.iter().cloned().chain(added).map(supply).collect()
}

/// Gives each receipt its line, as the coordinator does: the named one, else the item's first line that lacks units. A reversal takes the item's
/// last line that has some.
pub fn attribute(lines: &[SupplyLine], receipts: &mut [PurchaseReceipt]) {
    let mut received = vec![0; lines.len()];
    for receipt in receipts {
        let of_item = || (0..lines.len()).filter(|at| lines[*at].item == receipt.item && lines[*at].quantity > 0);
        let fitting = match receipt.received {
            1.. => of_item().find(|at| received[*at] < lines[*at].quantity),
            _ => of_item().rfind(|at| received[*at] > 0),
        };
        let found = of_item().find(|at| lines[*at].line == receipt.line).or(fitting).or(of_item().next());
        receipt.line = found.map_or(0, |at| lines[at].line);
        if let Some(at) = found {
            received[at] += receipt.received;
        }
    }
}

/// How one line was delivered. Quantities are base units, net of reversals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// Order.
    pub purchase_order_id: String,
    /// Line.
    pub line: u32,
    /// SKU.
    pub item: String,
    /// Site that receives the goods.
    pub node: String,
    /// The order's state.
    pub state: PurchaseState,
    /// Day of the draft, in UTC.
    pub created: BusinessDate,
    /// Day on which the order was first sent, or else approved, in UTC.
    pub sent: BusinessDate,
    /// The date that was ordered.
    pub first_promised: BusinessDate,
    /// Units that the order has now.
    pub ordered: i64,
    /// Units that it had before the supplier cut the line; `None`: they did not.
    pub before_cut: Option<i64>,
    /// Units that arrived undamaged.
    pub good: i64,
    /// Units that arrived damaged.
    pub damaged: i64,
    /// Good units that arrived by the first promise.
    pub good_on_time: i64,
    /// Day of the first receipt that was not wholly reversed.
    pub first_receipt: Option<BusinessDate>,
    /// Day of the last such receipt.
    pub last_receipt: Option<BusinessDate>,
    /// Cost of the ordered units.
    pub cost_minor: i64,
    /// Their cost at the price that was first approved.
    pub first_cost_minor: i64,
}

/// A line's receipts, each less its reversals.
fn net_receipts(line: u32, receipts: &[PurchaseReceipt]) -> Vec<PurchaseReceipt> {
    let mut net: Vec<PurchaseReceipt> = Vec::new();
    for receipt in receipts.iter().filter(|receipt| receipt.line == line) {
        match net.iter_mut().find(|first| first.receipt_id == receipt.receipt_id) {
            Some(first) => (first.good, first.damaged) = (first.good + receipt.good, first.damaged + receipt.damaged),
            None => net.push(receipt.clone()),
        }
    }
    net.retain(|receipt| receipt.good + receipt.damaged > 0);
    // Units may have changed their condition before they went back.
    for receipt in &mut net {
        let units = receipt.good + receipt.damaged;
        receipt.damaged = receipt.damaged.clamp(0, units);
        receipt.good = units - receipt.damaged;
    }
    net
}

/// The delivery record of each approved line, from attributed receipts.
#[must_use]
pub fn deliveries(order: &Purchase, receipts: &[PurchaseReceipt]) -> Vec<Delivery> {
    let sent_ms = if order.sent_time_ms == 0 { order.approved_time_ms } else { order.sent_time_ms };
    let delivery = |line: &PurchaseLine| {
        let net = net_receipts(line.line, receipts);
        let days = || net.iter().filter_map(|receipt| BusinessDate::parse(&receipt.date).ok());
        Some(Delivery {
            purchase_order_id: order.purchase_order_id.clone(),
            line: line.line,
            item: line.item.clone(),
            node: order.node.clone(),
            state: order.state(),
            created: LogTime(order.created_time_ms).date(),
            sent: LogTime(sent_ms).date(),
            first_promised: BusinessDate::parse(&line.first_promised_date).ok()?,
            ordered: line.quantity,
            before_cut: order.cut_lines.iter().find(|cut| cut.line == line.line).map(|cut| cut.quantity),
            good: net.iter().map(|receipt| receipt.good).sum(),
            damaged: net.iter().map(|receipt| receipt.damaged).sum(),
            good_on_time: net.iter().filter(|one| one.date <= line.first_promised_date).map(|one| one.good).sum(),
            first_receipt: days().min(),
            last_receipt: days().max(),
            cost_minor: line.cost_minor,
            first_cost_minor: Price { quantity: line.first_quantity, cost_minor: line.first_cost_minor }
                .times(line.quantity),
        })
    };
    let dropped = order.cut_lines.iter().filter(|cut| line_of(order, cut.line).is_none());
    let dropped: Vec<PurchaseLine> =
        dropped.map(|cut| PurchaseLine { quantity: 0, cost_minor: 0, ..cut.clone() }).collect();
    order.lines.iter().chain(&dropped).filter_map(delivery).collect()
}

//! Keeps the desk's order and the coordinator's alike. The next call follows from comparing the two, so a repeat after a crash does nothing twice.
//!
//! The desk's content wins while `is_syncing` is set, and the coordinator's otherwise. Must not know: how calls are made or signed.

use stockmesh_office_proto::v1::{Purchase, PurchaseLine, PurchaseState};
use stockmesh_proto::common::v1::{Grade, StockKey};
use stockmesh_proto::convert::principal;
use stockmesh_proto::coordinator::v1::{
    AmendPurchaseOrderRequest, ClosePurchaseOrderRequest, PurchaseOrder, PurchaseOrderLine, PurchaseOrderState,
};

use super::states::{end, progress, record_approved};
use super::{has_receipts, is_open, line_of};

/// A call to the coordinator, without its request id and signature.
#[derive(Clone, Debug, PartialEq)]
pub enum Call {
    /// It lacks the order.
    Create(PurchaseOrder),
    /// Its lines or dates differ.
    Amend(AmendPurchaseOrderRequest),
    /// It still expects goods.
    Close(ClosePurchaseOrderRequest),
}

fn plain_key(item: &str) -> StockKey {
    StockKey { item: item.to_owned(), grade: Grade::New.into(), ..Default::default() }
}

fn placed_line(line: &PurchaseLine) -> PurchaseOrderLine {
    PurchaseOrderLine {
        line: line.line,
        stock_key: Some(line.stock_key.clone().unwrap_or_else(|| plain_key(&line.item))),
        quantity: line.quantity,
        cost_minor: line.cost_minor,
        expected_date: line.expected_date.clone(),
        ..Default::default()
    }
}

/// The order as the coordinator takes it.
#[must_use]
pub fn to_place(order: &Purchase) -> PurchaseOrder {
    PurchaseOrder {
        purchase_order_id: order.purchase_order_id.clone(),
        supplier: order.supplier_id.clone(),
        node: order.node.clone(),
        currency_code: order.currency_code.clone(),
        expected_date: order.expected_date.clone(),
        lines: order.lines.iter().map(placed_line).collect(),
        ..Default::default()
    }
}

fn item_of(line: &PurchaseOrderLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| &key.item)
}

fn has_amounts(placed: &PurchaseOrder, line: &PurchaseLine, date: Option<&str>) -> bool {
    placed.lines.iter().any(|other| {
        (other.line, item_of(other), other.quantity, other.cost_minor)
            == (line.line, &line.item, line.quantity, line.cost_minor)
            && date.is_none_or(|date| date == other.expected_date)
    })
}

/// The amendment that gives the coordinator's order the desk's content; `None`: they agree.
fn difference(order: &Purchase, placed: &PurchaseOrder) -> Option<AmendPurchaseOrderRequest> {
    let changed = order.lines.iter().filter(|line| !has_amounts(placed, line, Some(&line.expected_date)));
    let removed = placed.lines.iter().filter(|line| line_of(order, line.line).is_none());
    let removals = removed.map(|line| PurchaseOrderLine { quantity: 0, ..line.clone() });
    let lines: Vec<PurchaseOrderLine> = changed.map(placed_line).chain(removals).collect();
    (!lines.is_empty() || order.expected_date != placed.expected_date).then(|| AmendPurchaseOrderRequest {
        purchase_order_id: order.purchase_order_id.clone(),
        revision: placed.revision,
        expected_date: order.expected_date.clone(),
        lines,
        ..Default::default()
    })
}

/// Whether both order the same goods from the same supplier, whatever their dates.
#[must_use]
pub fn has_same_goods(order: &Purchase, placed: &PurchaseOrder) -> bool {
    (&order.supplier_id, &order.node, &order.currency_code) == (&placed.supplier, &placed.node, &placed.currency_code)
        && order.lines.len() == placed.lines.len()
        && order.lines.iter().all(|line| has_amounts(placed, line, None))
}

/// Whether the coordinator's order is this one, rather than another that took its number.
#[must_use]
pub fn is_same(order: &Purchase, placed: &PurchaseOrder) -> bool {
    order.is_placed || (order.approved_time_ms > 0 && has_same_goods(order, placed))
}

fn is_called_off(order: &Purchase) -> bool {
    matches!(order.state(), PurchaseState::Closed | PurchaseState::Cancelled)
}

fn is_given_up(order: &Purchase) -> bool {
    is_called_off(order) && order.lines.iter().any(|line| line.received < line.quantity)
}

/// The next call; `None`: the coordinator needs none.
#[must_use]
pub fn next_call(order: &Purchase, placed: Option<&PurchaseOrder>) -> Option<Call> {
    let Some(placed) = placed else {
        // This also places an order again that a restored coordinator has lost.
        return (is_open(order) && !order.is_external && !has_receipts(order)).then(|| Call::Create(to_place(order)));
    };
    if !is_same(order, placed) {
        return None;
    }
    if let Some(amendment) = difference(order, placed).filter(|_| order.is_syncing) {
        return Some(Call::Amend(amendment));
    }
    let cancel = placed.lines.iter().all(|line| line.received == 0);
    let close =
        ClosePurchaseOrderRequest { purchase_order_id: order.purchase_order_id.clone(), cancel, ..Default::default() };
    (is_called_off(order) && placed.closed_time_ms == 0).then_some(Call::Close(close))
}

fn followed_line(order: &Purchase, placed: &PurchaseOrderLine) -> PurchaseLine {
    let item = item_of(placed);
    let old = line_of(order, placed.line).filter(|old| old.item == item).cloned().unwrap_or_default();
    let is_changed = (old.quantity, old.cost_minor) != (placed.quantity, placed.cost_minor);
    PurchaseLine {
        line: placed.line,
        item: item.to_owned(),
        stock_key: placed.stock_key.clone().filter(|key| *key != plain_key(item)),
        quantity: placed.quantity,
        cost_minor: placed.cost_minor,
        expected_date: placed.expected_date.clone(),
        received: placed.received,
        claimed: placed.claimed,
        pack_size: old.pack_size.max(1),
        list_cost_minor: old.list_cost_minor.filter(|_| !is_changed),
        value_minor: if is_changed { placed.cost_minor } else { old.value_minor },
        ..old
    }
}

/// A draft with the content of an order in the coordinator's form.
#[must_use]
pub fn draft_of(given: &PurchaseOrder) -> Purchase {
    let empty = Purchase::default();
    Purchase {
        purchase_order_id: given.purchase_order_id.clone(),
        state: PurchaseState::Draft.into(),
        supplier_id: given.supplier.clone(),
        node: given.node.clone(),
        currency_code: given.currency_code.clone(),
        expected_date: given.expected_date.clone(),
        lines: given
            .lines
            .iter()
            .map(|line| PurchaseLine { received: 0, claimed: 0, ..followed_line(&empty, line) })
            .collect(),
        ..empty
    }
}

/// The desk's record of an order that was created at the coordinator.
#[must_use]
pub fn external(placed: &PurchaseOrder) -> Purchase {
    let mut order = Purchase {
        version: 1,
        revision: 1,
        is_external: true,
        created_by: placed.created_by.as_ref().and_then(principal).map(|by| by.to_string()).unwrap_or_default(),
        created_time_ms: placed.created_time_ms,
        approved_time_ms: placed.created_time_ms,
        ..draft_of(placed)
    };
    follow(&mut order, placed);
    order
}

/// Takes over the coordinator's content, receipts and state. An order that the desk has called off stays so.
pub fn follow(order: &mut Purchase, placed: &PurchaseOrder) {
    order.version += u64::from(difference(order, placed).is_some());
    // A waiting amendment was assessed against the amounts as they were.
    if !has_same_goods(order, placed) || placed.closed_time_ms != 0 {
        order.amendment = None;
    }
    order.lines = placed.lines.iter().map(|line| followed_line(order, line)).collect();
    order.expected_date.clone_from(&placed.expected_date);
    record_approved(order);
    order.is_placed = true;
    order.is_syncing = is_called_off(order) && placed.closed_time_ms == 0;
    if order.is_syncing {
        return;
    }
    let (was_open, was_given_up) = (is_open(order), is_given_up(order));
    order.closed_time_ms = placed.closed_time_ms;
    order.set_state(match placed.state() {
        PurchaseOrderState::Open | PurchaseOrderState::PartiallyReceived | PurchaseOrderState::Unspecified => {
            progress(order)
        }
        PurchaseOrderState::Received => PurchaseState::Received,
        PurchaseOrderState::Closed => PurchaseState::Closed,
        PurchaseOrderState::Cancelled => PurchaseState::Cancelled,
    });
    // A site can close an order short too. Unless the supplier hears of it, they deliver the rest.
    let is_revised = (was_open && is_given_up(order)) || (was_given_up && is_open(order));
    order.revision += u32::from(order.sent_time_ms > 0 && is_revised);
}

/// Settles an order that the coordinator lacks and won't get. A new one becomes a draft again, so that its buyer can mend it.
pub fn give_up(order: &mut Purchase, now_ms: i64) {
    order.is_syncing = false;
    if order.closed_time_ms != 0 {
        return;
    }
    order.version += 1;
    if order.is_placed {
        return end(order, now_ms);
    }
    order.set_state(PurchaseState::Draft);
    (order.approved_time_ms, order.approved_minor, order.revision, order.assessment) = (0, 0, 0, None);
    for line in &mut order.lines {
        (line.approved_minor, line.first_quantity, line.first_promised_date) = (0, 0, String::new());
    }
}

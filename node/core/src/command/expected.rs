//! Receiving goods against expected receipts.
//!
//! A line's *claim* is the number of expected units that orders wait for. Units that become sellable fill the claim first. A single feed entry books
//! these units in and grants the coordinator the right to promise them. So no walk-in customer can buy them in between.
//!
//! Must not know: how receipts are announced.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_types::{ExceptionCode, OrderId, Quantity, Reason, Reject, StockKey};

use crate::draft::Draft;
use crate::site::raise::Raise;
use crate::site::{Condition, ExceptionId, HeldUnits, Inbound, UnitGroup, key_of};

/// Prefix of the numbers of expected receipts that purchase orders announced.
pub(super) const PURCHASE_PREFIX: &str = "po/";
/// Prefix of the numbers of expected receipts that transfers announced.
const TRANSFER_PREFIX: &str = "transfer/";

/// The current state of an expected receipt.
///
/// # Errors
/// [`Reason::UnknownInbound`].
pub(super) fn known(draft: &Draft<'_>, id: &OrderId) -> Result<Inbound, Reject> {
    draft.site.inbounds.get(id).cloned().ok_or_else(|| {
        let node = &draft.state().identity().node;
        let message =
            format!("node {node} expects no receipt {id}: list what it expects, or receive without naming one");
        Reject::new(Reason::UnknownInbound, message).field("inbound_id")
    })
}

/// Id under which a transfer is announced.
pub(super) fn id_of_transfer(transfer_id: &OrderId) -> String {
    format!("{TRANSFER_PREFIX}{transfer_id}")
}

/// The transfer behind an expected receipt.
pub(super) fn transfer_of(inbound_id: &str) -> Option<OrderId> {
    OrderId::new(inbound_id.strip_prefix(TRANSFER_PREFIX)?).ok()
}

/// An exception about an expected receipt.
pub(super) fn about<'a>(code: ExceptionCode, id: &'a str) -> Raise<'a> {
    Raise {
        code,
        stock_key: None,
        quantity: 0,
        document_kind: "inbound",
        document_id: id,
        line: 0,
        description: String::new(),
    }
}

/// Base units of a transfer line known to have been shipped here; 0 if the transfer is closed or unannounced.
pub(super) fn shipped_so_far(draft: &Draft<'_>, transfer_id: &OrderId, line: u32, key: &StockKey) -> Quantity {
    let open = announced(draft, transfer_id).filter(|inbound| !inbound.closed);
    open.map_or(0, |inbound| expected_of(&inbound, line, key))
}

/// The announcement of a transfer, closed or not.
pub(super) fn announced(draft: &Draft<'_>, transfer_id: &OrderId) -> Option<Inbound> {
    let id = OrderId::new(&id_of_transfer(transfer_id)).ok()?;
    draft.site.inbounds.get(&id).cloned()
}

/// Units of a stock key that a line expects.
pub(super) fn expected_of(inbound: &Inbound, line: u32, key: &StockKey) -> Quantity {
    let known = inbound.lines.iter().find(|known| known.line == line);
    known.filter(|known| key_of(&known.stock_key).as_ref() == Some(key)).map_or(0, |known| known.expected)
}

/// Fills a line's claim from units that became sellable: rights for the units that orders wait for are granted in this entry.
///
/// A revision may have changed the line to other goods. These units do not fill a claim on the other goods.
pub(super) fn fill_claim(draft: &mut Draft<'_>, inbound_id: &str, line: u32, key: &StockKey, sellable: Quantity) {
    let Ok(id) = OrderId::new(inbound_id) else { return };
    let Some(mut inbound) = draft.site.inbounds.get(&id).cloned() else { return };
    let Some(known) = inbound.lines.iter_mut().find(|known| known.line == line) else { return };
    if key_of(&known.stock_key).as_ref() != Some(key) {
        return;
    }
    let filled = sellable.min(known.claimed);
    if filled > 0 {
        known.claimed -= filled;
        draft.grant_ahead(key, filled);
        draft.site.inbounds.put(id, inbound);
    }
}

/// Counts arrived units against the transfer's announcement, if any, and grants rights for the units that orders wait for.
pub(super) fn transfer_came(
    draft: &mut Draft<'_>,
    transfer_id: &OrderId,
    line: u32,
    key: &StockKey,
    sellable: Quantity,
    damaged: Quantity,
) {
    let inbound_id = id_of_transfer(transfer_id);
    let Ok(id) = OrderId::new(&inbound_id) else { return };
    let Some(mut inbound) = draft.site.inbounds.get(&id).cloned() else { return };
    let known = inbound.lines.iter_mut().find(|known| known.line == line);
    let Some(known) = known.filter(|known| key_of(&known.stock_key).as_ref() == Some(key)) else { return };
    known.received += sellable + damaged;
    draft.site.inbounds.put(id, inbound);
    fill_claim(draft, &inbound_id, line, key, sellable);
}

/// Arrived units of one line, split into accepted and held.
pub(super) struct Came {
    /// Accepted in the condition in which they arrived.
    pub(super) taken: Quantity,
    /// Held in receiving.
    pub(super) held: Quantity,
    /// Costs of the accepted and the held units, if the announcement states a cost.
    pub(super) costs: Option<(common::Money, common::Money)>,
}

/// Books units that came against a line of an expected receipt. Damaged and excess units are held.
///
/// # Errors
/// [`Reason::UnknownInboundLine`].
pub(super) fn book_against(
    draft: &mut Draft<'_>,
    id: &OrderId,
    line: u32,
    key: &StockKey,
    quantity: Quantity,
    condition: Condition,
) -> Result<Came, Reject> {
    let mut inbound = known(draft, id)?;
    if inbound.kind() == feed::InboundKind::Transfer {
        let message = format!("{id} is a transfer: receive it as one");
        return Err(Reject::new(Reason::InvalidValue, message).field("inbound_id"));
    }
    let closed = inbound.closed;
    let Some(known) = inbound.lines.iter_mut().find(|known| known.line == line) else {
        let message = format!("{id} has no line {line}");
        return Err(Reject::new(Reason::UnknownInboundLine, message).field("inbound_line"));
    };
    if key_of(&known.stock_key).as_ref() != Some(key) {
        let message = format!("line {line} of {id} is of another stock key than {key}");
        return Err(Reject::new(Reason::UnknownInboundLine, message).field("inbound_line"));
    }
    let open = if closed { 0 } else { (known.expected - known.received).max(0) };
    let taken = if condition == Condition::Damaged { 0 } else { quantity.min(open) };
    let before = known.received;
    known.received += quantity;
    let cost = known.cost.as_ref().filter(|_| known.expected > 0);
    let costs = cost.map(|cost| {
        let upto = |units: Quantity| cost_upto(cost.minor, units, known.expected);
        let part = |from, to| common::Money { currency_code: cost.currency_code.clone(), minor: upto(to) - upto(from) };
        (part(before, before + taken), part(before + taken, before + quantity))
    });
    draft.site.inbounds.put(id.clone(), inbound);
    if condition == Condition::Sellable {
        fill_claim(draft, id.as_str(), line, key, taken);
    }
    Ok(Came { taken, held: quantity - taken, costs })
}

/// Handles a receipt that names a purchase order but not its expected receipt. The goods count against the expected receipt, as they do at the
/// coordinator, and none are held.
pub(super) fn came_by_reference(draft: &mut Draft<'_>, reference: &str, booked: &[feed::ReceiptLine]) {
    let Ok(id) = OrderId::new(&format!("{PURCHASE_PREFIX}{reference}")) else { return };
    for came in booked {
        let Some(mut inbound) = draft.site.inbounds.get(&id).cloned() else { return };
        let of_key = || inbound.lines.iter().filter(|line| line.stock_key == came.stock_key);
        let open = of_key().find(|line| line.received < line.expected).or_else(|| of_key().next());
        let (Some(n), Some(key)) = (open.map(|line| line.line), key_of(&came.stock_key)) else { continue };
        for line in inbound.lines.iter_mut().filter(|line| line.line == n) {
            line.received += came.quantity;
        }
        draft.site.inbounds.put(id.clone(), inbound);
        if came.condition() == common::Condition::Sellable {
            fill_claim(draft, id.as_str(), n, &key, came.quantity);
        }
    }
}

/// Cost of the first `units` of a line whose `expected` units cost `total`. Rounded down, so that parts add up. Excess units have the same unit
/// price.
fn cost_upto(total: i64, units: Quantity, expected: Quantity) -> i64 {
    let exact = i128::from(total) * i128::from(units) / i128::from(expected.max(1));
    i64::try_from(exact).unwrap_or(i64::MAX)
}

/// Holds units of a receipt in receiving, and raises an exception with the reason.
pub(super) fn hold(
    draft: &mut Draft<'_>,
    id: &OrderId,
    line: u32,
    key: &StockKey,
    receipt: &OrderId,
    damaged: bool,
    units: &[UnitGroup],
) -> ExceptionId {
    let quantity = UnitGroup::total(units);
    let held = HeldUnits {
        quantity,
        damaged,
        receipt_id: receipt.to_string(),
        inbound_id: id.to_string(),
        inbound_line: line,
        parts: 0,
        units: UnitGroup::to_wire(units),
    };
    let (code, what) = match damaged {
        true => (ExceptionCode::DamagedInTransit, "arrived damaged"),
        false => (ExceptionCode::OverReceipt, "are more than was expected"),
    };
    let raise = Raise {
        stock_key: Some(key),
        quantity,
        line,
        description: format!("receipt {receipt}: {quantity} units {what}; they wait in receiving"),
        ..about(code, id.as_str())
    };
    draft.raise(raise, Some(held))
}

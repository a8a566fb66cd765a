//! Compares returned units with the shipped units by serial number and lot. The comparison is made only if the node recorded these numbers for every
//! shipped unit.
//!
//! Mismatched units are accepted too, because the customer can't be sent away with them. An open exception keeps them
//! from sale until a person decides.
//!
//! Must not know: how returns are booked.

use stockmesh_proto::common::v1 as common;
use stockmesh_types::{AllocationId, ExceptionCode, NodeId, OrderId, Quantity, Reason, Reject, StockKey};

use crate::allocation::Allocation;
use crate::documents::{Document, DocumentKind, OrderLine};
use crate::draft::Draft;
use crate::site::{Exception, Topic, UnitGroup};

/// Document kind in the exceptions about mismatched units.
const ABOUT: &str = "return";

/// Work of this node for a line of an order, open or closed.
pub(super) fn work_of_line(draft: &Draft<'_>, order_id: &OrderId, line: u32) -> Vec<(AllocationId, Allocation)> {
    let mut work = Vec::new();
    draft.archive().tasks(0, Some(order_id), &mut |_, id| {
        work.extend(draft.peek_allocation(id).filter(|known| known.line == line).map(|known| (id, known)));
        true
    });
    work
}

/// Describes a named serial number or lot that no unit of the line had; `None`: no mismatch is known.
pub(super) fn stranger(draft: &Draft<'_>, bought_on: &OrderLine, named: &[UnitGroup]) -> Option<String> {
    let work = work_of_line(draft, &OrderId::new(&bought_on.order_id).ok()?, bought_on.line);
    let shipped: Quantity = work.iter().map(|(_, known)| known.shipped).sum();
    let left: Vec<&common::UnitGroup> = work.iter().flat_map(|(_, known)| &known.left_units).collect();
    let serials = left.iter().flat_map(|group| &group.serials);
    let lots: Quantity = left.iter().filter(|group| !group.lot.is_empty()).map(|group| group.quantity).sum();
    if i64::try_from(serials.clone().count()) == Ok(shipped) {
        let mut given = named.iter().flat_map(|group| &group.serials);
        if let Some(other) = given.find(|given| !serials.clone().any(|serial| serial == given.as_str())) {
            return Some(format!("serial number {other}"));
        }
    }
    let other = named.iter().map(|group| &group.lot).filter(|lot| !lot.is_none() && lots == shipped);
    let mut other = other.filter(|lot| !left.iter().any(|group| group.lot == lot.as_str()));
    other.next().map(|lot| format!("lot {lot}"))
}

/// Describes a named serial number that did not leave on a counter sale of this node; `None`: no mismatch is known.
pub(super) fn stranger_to_sale(
    draft: &Draft<'_>,
    (sale_id, node): (&OrderId, &NodeId),
    stock_key: &StockKey,
    named: &[common::UnitGroup],
) -> Option<String> {
    if node != draft.node() || named.is_empty() {
        return None;
    }
    let Document::Sale(sale) = draft.document(DocumentKind::Sale, sale_id)? else { return None };
    let serial = sale.other_serial(&Some(stock_key.into()), named)?;
    Some(format!("serial number {serial} came back, and did not leave on sale {sale_id}"))
}

/// Raises an exception because the returned units differ from the shipped units. Returns its number.
pub(super) fn tell(
    draft: &mut Draft<'_>,
    return_id: &OrderId,
    bought_on: &OrderLine,
    (stock_key, quantity): (&StockKey, Quantity),
    stranger: &str,
) -> String {
    let OrderLine { order_id, line } = bought_on;
    let words = format!(
        "{stranger} came back on line {line} of order {order_id}, and did not leave on it: the goods wait until this is decided"
    );
    draft.except(ExceptionCode::ReturnFraudSuspected, Some(stock_key), quantity, ABOUT, return_id.as_str(), words)
}

/// Checks that the units of a return may be resold.
///
/// # Errors
/// [`Reason::OtherUnits`].
pub(super) fn may_be_sold_again(
    draft: &Draft<'_>,
    return_id: &OrderId,
    bought_on: &OrderLine,
    named: &[UnitGroup],
) -> Result<(), Reject> {
    let suspects = |open: &Exception| {
        let raised = open.raised.as_ref();
        raised.is_some_and(|raised| {
            raised.code() == common::ExceptionCode::ReturnFraudSuspected && raised.document_kind == ABOUT
        })
    };
    if let Some(id) = draft.site.exceptions_about(&[Topic::Document(return_id.to_string())], suspects).keys().next() {
        let message = format!(
            "other units came back by return {return_id} than had left: look at them, and close exception {id} first, or write them off"
        );
        return Err(Reject::new(Reason::OtherUnits, message).field("disposition"));
    }
    // A return may be taken without names, and named when somebody looks at it.
    match stranger(draft, bought_on, named) {
        None => Ok(()),
        Some(stranger) => {
            let OrderLine { order_id, line } = bought_on;
            let message = format!(
                "{stranger} did not leave on line {line} of order {order_id}: name the units that did, or write these off; \
                 `adjust --reason found` books in what is yours all the same"
            );
            Err(Reject::new(Reason::OtherUnits, message).field("units"))
        }
    }
}

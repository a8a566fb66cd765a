//! Commands for a fulfillment order, which is a node's work for one order. They hold, resume or reject the work, or report that a picker found too
//! few units.
//!
//! Must not know: waves, pickups. Their commands check for holds themselves.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    AdjustReason, DeclineReason, FulfillmentHeld, FulfillmentResumed, ItemPicked, StockAdjusted,
};
use stockmesh_proto::node::v1::{
    HoldFulfillmentOrderResponse, PickWeighedResponse, RejectFulfillmentOrderResponse, ReportShortPickResponse,
    ResumeFulfillmentOrderResponse, ShortPickReason,
};
use stockmesh_types::{AllocationId, ExceptionCode, OrderId, Quantity, Reason, Reject};

use super::decline::{check_in_time, decline};
use crate::draft::Draft;
use crate::effects::Answer;
use crate::outbound::{Hold, OutboundKey, OutboundValue};
use crate::site::Condition;

/// Holds the work for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HoldFulfillmentOrder {
    /// Order.
    pub order_id: OrderId,
    /// Reason, for people.
    pub reason: String,
}

impl HoldFulfillmentOrder {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { order_id, reason } = self;
        draft.require_open(&order_id)?;
        draft.outbound.put(OutboundKey::Hold(order_id.clone()), OutboundValue::Hold(Hold { reason: reason.clone() }));
        draft.say(Fact::FulfillmentHeld(FulfillmentHeld { order_id: order_id.to_string(), reason }));
        let fulfillment_order = Some(draft.fulfillment_order(&order_id));
        Ok(Answer::FulfillmentHeld(HoldFulfillmentOrderResponse { fulfillment_order }))
    }
}

/// Releases the hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResumeFulfillmentOrder {
    /// Order.
    pub order_id: OrderId,
}

impl ResumeFulfillmentOrder {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { order_id } = self;
        draft.require_open(&order_id)?;
        if draft.outbound.hold(&order_id).is_none() {
            let message = format!("the work for order {order_id} does not wait");
            return Err(Reject::new(Reason::NotOnHold, message).field("order_id"));
        }
        draft.outbound.remove(OutboundKey::Hold(order_id.clone()));
        draft.say(Fact::FulfillmentResumed(FulfillmentResumed { order_id: order_id.to_string() }));
        let fulfillment_order = Some(draft.fulfillment_order(&order_id));
        Ok(Answer::FulfillmentResumed(ResumeFulfillmentOrderResponse { fulfillment_order }))
    }
}

/// Rejects the rest of the work for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectFulfillmentOrder {
    /// Order.
    pub order_id: OrderId,
    /// Reason, which determines the effect on stock.
    pub reason: DeclineReason,
}

impl RejectFulfillmentOrder {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { order_id, reason } = self;
        let open = draft.require_open(&order_id)?;
        for id in &open {
            check_in_time(draft, *id, reason)?;
        }
        let mut exception_ids = Vec::new();
        for id in open {
            let left = draft.allocation(id)?.left();
            let missing = decline(draft, id, left, reason)?;
            exception_ids.extend(missing.map(|missing| missing.report(draft, None)));
        }
        draft.settle();
        let fulfillment_order = Some(draft.fulfillment_order(&order_id));
        Ok(Answer::FulfillmentRejected(RejectFulfillmentOrderResponse { fulfillment_order, exception_ids }))
    }
}

/// Reports a short pick: fewer units were found than requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportShortPick {
    /// Allocation.
    pub allocation: AllocationId,
    /// Base units found and picked now.
    pub found: Quantity,
    /// Reason for the shortage.
    pub reason: ShortPickReason,
}

impl ReportShortPick {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { allocation: id, found, reason } = self;
        draft.require_not_held(id)?;
        let allocation = draft.allocation(id)?;
        let (to_pick, stock_key) = (allocation.to_pick(), allocation.stock_key.clone());
        if found >= to_pick {
            let message = format!("{found} units were found, and {to_pick} are to pick: nothing is short");
            return Err(Reject::new(Reason::NothingShort, message).field("found"));
        }
        let (declined, words) = match reason {
            ShortPickReason::NothingThere if found > 0 => {
                let message = format!("{found} units were found: the reason is SOME_MISSING");
                return Err(Reject::new(Reason::InvalidValue, message).field("reason"));
            }
            ShortPickReason::SomeMissing if found == 0 => {
                let message = "no unit was found: the reason is NOTHING_THERE";
                return Err(Reject::new(Reason::InvalidValue, message).field("reason"));
            }
            ShortPickReason::NothingThere | ShortPickReason::SomeMissing => (DeclineReason::NotFound, "not there"),
            ShortPickReason::Damaged => (DeclineReason::Damaged, "damaged"),
            ShortPickReason::Unspecified => {
                return Err(Reject::new(Reason::UnspecifiedEnum, "reason is not stated").field("reason"));
            }
        };
        if found > 0 {
            pick(draft, id, found)?;
        }
        let short = to_pick - found;
        let order_id = draft.allocation(id)?.order_id.clone();
        let missing = decline(draft, id, short, declined)?;
        let words = format!("{short} of {to_pick} units of {stock_key} to pick for {order_id} were {words}");
        let exception_id = match missing {
            Some(missing) => missing.report(draft, Some(words)),
            None => {
                let code = ExceptionCode::ShortPick;
                draft.except(code, Some(&stock_key), short, "allocation", &id.to_string(), words)
            }
        };
        draft.settle();
        Ok(Answer::ShortPick(ReportShortPickResponse { task: Some(draft.task(id)?), exception_id }))
    }
}

fn pick(draft: &mut Draft<'_>, id: AllocationId, quantity: Quantity) -> Result<(), Reject> {
    let allocation = draft.allocation(id)?;
    allocation.pick(quantity);
    let picked_total = allocation.picked;
    draft.say(Fact::ItemPicked(ItemPicked { allocation: Some(id.into()), picked_total }));
    Ok(())
}

/// Picks the remainder of a weighed item, at its actual weight.
///
/// If the piece is lighter, within the tolerance, the difference is cancelled on the order. If it is heavier, the surplus ships too, and is booked
/// out of retained stock as given away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PickWeighed {
    /// Allocation.
    pub allocation: AllocationId,
    /// Weight, grams, positive.
    pub weight_grams: Quantity,
}

impl PickWeighed {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { allocation: id, weight_grams } = self;
        draft.require_not_held(id)?;
        let allocation = draft.allocation(id)?;
        let (to_pick, stock_key) = (allocation.to_pick(), allocation.stock_key.clone());
        if to_pick == 0 {
            return Err(super::ship::exceeds(id, "to pick", 0, weight_grams).field("weight_grams"));
        }
        if !draft.item_attributes(&stock_key.item).is_some_and(|attributes| attributes.weighed) {
            let message = format!("{} is not sold by weight: use PickItems", stock_key.item);
            return Err(Reject::new(Reason::NotWeighed, message).field("allocation"));
        }
        let tolerance = draft.state().rules().weight_tolerance(to_pick);
        let (under, over) = ((to_pick - weight_grams).max(0), (weight_grams - to_pick).max(0));
        if under.max(over) > tolerance {
            let message = format!(
                "{weight_grams} g were picked of {to_pick} g ordered, and {tolerance} g may differ: take another piece, or report a \
                 short pick"
            );
            return Err(Reject::new(Reason::OutsideTolerance, message).field("weight_grams"));
        }
        pick(draft, id, to_pick - under)?;
        if under > 0 {
            drop(decline(draft, id, under, DeclineReason::CatchWeight)?);
        }
        if over > 0 {
            let cell = draft.cell(&stock_key);
            let retained = cell.retained().min(cell.on_hand).max(0);
            if retained < over {
                let message = format!("{over} g go beyond the order, and {retained} g of {stock_key} are not promised");
                return Err(Reject::new(Reason::InsufficientRetained, message).field("weight_grams"));
            }
            cell.take(Condition::Sellable, over);
            cell.correct(-over);
            let picked = draft.allocation(id)?.picked;
            // The picked quantity grows with each such pick: the number never comes again.
            let adjustment_id = draft.part_id(id, format!("overweight/{picked}"));
            draft.say(Fact::StockAdjusted(StockAdjusted {
                adjustment_id,
                stock_key: Some((&stock_key).into()),
                delta: -over,
                reason: AdjustReason::Loss.into(),
                ..StockAdjusted::default()
            }));
        }
        draft.settle();
        let response = PickWeighedResponse { task: Some(draft.task(id)?), under_grams: under, over_grams: over };
        Ok(Answer::PickedByWeight(response))
    }
}

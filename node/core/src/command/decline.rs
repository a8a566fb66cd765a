//! DeclineAllocation: the node will not ship part of an allocation.
//!
//! The reason NOT_FOUND takes the units off sellable stock, and the reason DAMAGED moves them to damaged stock. In both cases they can no longer be
//! promised. An earlier shortfall may have left fewer units on hand than are declined. Then only the units on hand are lost; the rest is cancelled,
//! and counts towards the shortfall. Some callers may report a loss, but not book it. Units that they don't find are quarantined, and are booked as
//! lost once a manager has decided.

use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AdjustReason, AllocationDeclined, DeclineReason};
use stockmesh_proto::node::v1::DeclineAllocationResponse;
use stockmesh_types::{AllocationId, ExceptionCode, OrderId, Quantity, Reason, Reject, StockKey};

use super::losses::{self, BookedAs, SetAside};
use super::ship::exceeds;
use crate::draft::Draft;
use crate::effects::Answer;
use crate::site::raise::Raise;
use crate::site::{Condition, TakeRule, UnitGroup};

/// Declines work.
#[derive(Clone, Debug, PartialEq)]
pub struct DeclineAllocation {
    /// Allocation.
    pub allocation: AllocationId,
    /// Units that will not be shipped, positive.
    pub quantity: Quantity,
    /// Why.
    pub reason: DeclineReason,
}

impl DeclineAllocation {
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { allocation: id, quantity, reason } = self;
        let left = draft.allocation(id)?.left();
        if quantity > left {
            return Err(exceeds(id, "left", left, quantity));
        }
        check_in_time(draft, id, reason)?;
        let aside = decline(draft, id, quantity, reason)?;
        let exception_id = aside.map(|aside| aside.report(draft, None)).unwrap_or_default();
        draft.settle();
        Ok(Answer::Declined(DeclineAllocationResponse { task: Some(draft.task(id)?), exception_id }))
    }
}

/// Checks that a person may give this reason. The site's own reasons (no capacity, closed) have a deadline, because a customer relies on the promise.
pub(super) fn check_in_time(draft: &mut Draft<'_>, id: AllocationId, reason: DeclineReason) -> Result<(), Reject> {
    let message = match reason {
        DeclineReason::NotFound | DeclineReason::Damaged => return Ok(()),
        DeclineReason::NoCapacity | DeclineReason::Closed => {
            let Some(within) = draft.state().rules().reject_within_ms else { return Ok(()) };
            let accepted = draft.allocation(id)?.accepted_time.0;
            if draft.meta.time.0 - accepted <= within {
                return Ok(());
            }
            let message = format!("{id} could be rejected because of the site within {} min: ship it", within / 60_000);
            return Err(Reject::new(Reason::RejectedTooLate, message).field("reason"));
        }
        DeclineReason::PickupExpired => "a pickup that is over is declined by ExpirePickups",
        DeclineReason::CatchWeight => "a lighter piece is declined by PickWeighed",
        DeclineReason::Unspecified => "reason is not stated",
    };
    Err(Reject::new(Reason::InvalidValue, message).field("reason"))
}

/// Units missing at picking, more than the caller may book as lost.
#[must_use]
pub(super) struct Missing {
    allocation: AllocationId,
    stock_key: StockKey,
    units: Vec<UnitGroup>,
}

impl Missing {
    /// Raises an exception for a manager's decision, and returns it. `description` says what happened; `None`: the default text.
    pub(super) fn report(self, draft: &mut Draft<'_>, description: Option<String>) -> String {
        let Self { allocation, stock_key, units } = self;
        let quantity = UnitGroup::total(&units);
        let work =
            draft.allocation(allocation).map_or_else(|_| allocation.to_string(), |work| work.order_id.to_string());
        let usual = || format!("{quantity} units of {stock_key} to pick for {work} were not there");
        let raise = Raise {
            code: ExceptionCode::ShortPick,
            stock_key: Some(&stock_key),
            quantity,
            document_kind: "allocation",
            document_id: &allocation.to_string(),
            line: 0,
            description: format!("{}: they are quarantined until a manager decides", description.unwrap_or_else(usual)),
        };
        losses::report(draft, raise, &units, BookedAs::Adjusted(AdjustReason::Loss), "").to_string()
    }
}

/// Declines remaining units of an allocation; the caller has checked that enough remain. Returns the units that need a manager's decision.
pub(super) fn decline(
    draft: &mut Draft<'_>,
    id: AllocationId,
    quantity: Quantity,
    reason: DeclineReason,
) -> Result<Option<Missing>, Reject> {
    let stock_key = draft.allocation(id)?.stock_key.clone();
    let waits = reason == DeclineReason::NotFound && draft.reporter.is_some();
    let cell = draft.cell(&stock_key);
    cell.cancel(quantity);
    let here = quantity.min(cell.on_hand);
    let lost = match reason {
        DeclineReason::NotFound if waits => here,
        DeclineReason::NotFound => {
            cell.take(Condition::Sellable, here);
            cell.correct(-here);
            here
        }
        DeclineReason::Damaged => {
            cell.take(Condition::Sellable, here);
            cell.put(Condition::Damaged, here);
            here
        }
        DeclineReason::NoCapacity
        | DeclineReason::Closed
        | DeclineReason::PickupExpired
        | DeclineReason::CatchWeight
        | DeclineReason::Unspecified => 0,
    };
    let allocation = draft.allocation(id)?;
    allocation.cancel(quantity, lost);
    let (cancelled_total, lost_total) = (allocation.cancelled, allocation.lost);
    draft.say(Fact::AllocationDeclined(AllocationDeclined {
        allocation: Some(id.into()),
        cancelled_total,
        lost_total,
        reason: reason.into(),
        stock_key: Some((&stock_key).into()),
        lost_quantity: if waits { 0 } else { lost },
    }));
    if !waits || lost == 0 {
        return Ok(None);
    }
    let movement_id = OrderId::new(&draft.part_id(id, format!("missing/{lost_total}")))?;
    let aside = SetAside {
        movement_id: &movement_id,
        stock_key: &stock_key,
        quantity: lost,
        units: &[],
        reference: String::new(),
        entered: None,
    };
    let units = aside.take(draft, TakeRule::RECORDED)?;
    Ok(Some(Missing { allocation: id, stock_key, units }))
}

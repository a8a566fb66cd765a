//! Order holds.

use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::{ApproveCreditRequest, ApprovePricesRequest, HoldOrderRequest, LiftHoldRequest};
use stockmesh_types::{OrderId, Reason, Reject, RequestId};

use crate::rights::hold_reason;

/// Characters of a note.
const MAX_NOTE: usize = 200;

fn named(request_id: &str, order_id: &str) -> Result<(), Reject> {
    RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?;
    OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    Ok(())
}

/// Checks the holds that an order begins with.
///
/// # Errors
/// [`Reason::UnspecifiedEnum`], [`Reason::InvalidValue`] for a duplicate hold.
pub fn order_holds(holds: &[i32]) -> Result<(), Reject> {
    for (n, hold) in holds.iter().enumerate() {
        let at = || format!("holds[{n}]");
        hold_reason(*hold).map_err(|reject| reject.field(at()))?;
        if holds[..n].contains(hold) {
            return Err(Reject::new(Reason::InvalidValue, "the hold stands twice").field(at()));
        }
    }
    Ok(())
}

/// Checks the shape of a request to put an order on hold.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn hold_order(request: &HoldOrderRequest) -> Result<(), Reject> {
    let HoldOrderRequest { request_id, order_id, reason, note, only_note: _ } = request;
    named(request_id, order_id)?;
    hold_reason(*reason)?;
    if note.chars().count() > MAX_NOTE {
        let message = format!("the note is longer than {MAX_NOTE} characters");
        return Err(Reject::new(Reason::TextTooLong, message).field("note"));
    }
    Ok(())
}

/// Checks the shape of a request to end a hold.
///
/// # Errors
/// The field that is missing or wrong, with its path; [`Reason::NotAllowed`] for a hold for credit or prices, which
/// takes [`approve_credit`] or [`approve_prices`].
pub fn lift_hold(request: &LiftHoldRequest) -> Result<(), Reject> {
    let LiftHoldRequest { request_id, order_id, reason } = request;
    named(request_id, order_id)?;
    let message = match hold_reason(*reason)? {
        HoldReason::Credit => {
            "a hold for credit ends when credit is approved: by finance, or by a controller (ApproveCredit)"
        }
        HoldReason::Price => {
            "a hold for prices ends when they are approved: by the desk, or by another person (ApprovePrices)"
        }
        _ => return Ok(()),
    };
    Err(Reject::new(Reason::NotAllowed, message).field("reason"))
}

/// Checks the shape of a credit approval.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn approve_credit(request: &ApproveCreditRequest) -> Result<(), Reject> {
    named(&request.request_id, &request.order_id)
}

/// Checks the shape of an approval of prices.
///
/// # Errors
/// The field that is missing or wrong, with its path.
pub fn approve_prices(request: &ApprovePricesRequest) -> Result<(), Reject> {
    named(&request.request_id, &request.order_id)
}

//! Texts of the form of a return, and of a review's page.

use kit::web::Tone;
use stockmesh_office_proto::v1::ReturnReviewState;

pub const RETURN_ITEMS: &str = "Return items";
pub const RETURN_TO: &str = "Return to";
pub const CREATE: &str = "Create return";
pub const NOTHING: &str = "enter a quantity to return";
pub const LATER: &str = "Stock and payments do not change until the goods are back.";
pub const ANY_SITE: &str = "any site";
pub const REQUEST: &str = "Request";
pub const REQUESTED_BY: &str = "Requested by";
pub const DECIDED_BY: &str = "Decided by";
pub const NEW_ITEM: &str = "New item";
pub const SAME_ITEM: &str = "Same item";
pub const NEW_PRICE: &str = "Price of the new items";
pub const OLD_GOODS: &str = "Old items";
pub const PAYS: &str = "Pays for order";
pub const APPROVE: &str = "Approve";
pub const REJECT: &str = "Reject";
pub const WITHDRAW: &str = "Withdraw";
pub const WHY_IT_WAITS: &str = "The customer's return risk was high at the request. Approving carries it out at once.";
pub const SOMEBODY_ELSE: &str = "Another store manager, customer service, loss prevention or a controller decides.";
pub const OVER_LIMIT: &str = "the refund is above the requester's limit, so it waits for approval on Today once more";

kit::texts! {
    comes_back(goods: &str, site: &str, day: &str) = "The customer returns {goods} to {site}, by {day}.";
    at_most(units: i64) = "at most {units} can still come back";
    up_to(units: i64) = "Up to {units}.";
    created(number: &str) = "Return {number} created";
}

pub fn old_goods(keeps: bool, after_inspection: bool) -> &'static str {
    match (keeps, after_inspection) {
        (true, _) => "Do not come back",
        (false, true) => "Come back, and are inspected before the new items ship",
        (false, false) => "Come back; the new items ship at once",
    }
}

pub fn state(state: ReturnReviewState) -> (Tone, &'static str) {
    match state {
        ReturnReviewState::Pending | ReturnReviewState::Unspecified => (Tone::Care, "Awaiting approval"),
        ReturnReviewState::Approved => (Tone::Info, "Approved, being carried out"),
        ReturnReviewState::Done => (Tone::Fine, "Approved and carried out"),
        ReturnReviewState::Failed => (Tone::Stop, "Approved, but refused"),
        ReturnReviewState::Rejected => (Tone::Neutral, "Rejected"),
    }
}

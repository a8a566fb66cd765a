//! Texts about orders that the pages of several capabilities share.

use kit::web::texts::count;
use stockmesh_proto::common::v1::HoldReason;

pub(crate) const ORDER: &str = "Order";
pub(crate) const ACTIONS: &str = "Actions";
pub(crate) const STATUS: &str = "Status";
pub const ITEM: &str = "Item";
pub const QUANTITY: &str = "Quantity";
pub(crate) const REVIEW: &str = "Review";
pub(crate) const NOT_DONE: &str = "Not done";
pub(crate) const NO_ANSWER: &str = "No answer yet";
pub(crate) const SEND_AGAIN: &str = "Press the button again: it takes effect only once.";
pub(crate) const MARKDOWN: &str = "A price below the regular one counts against your limit, and is refused above it.";

kit::texts! {
    back(order: &str) = "Back to order {order}";
}

pub fn refund_of(order: &str) -> String {
    format!("Refund of order {order}")
}

pub fn units(number: i64) -> String {
    count(number, "unit", "units")
}

pub fn title(order: &str) -> String {
    format!("{ORDER} {order}")
}

/// Reasons for which people put orders on hold.
pub(crate) const HOLDS: [(HoldReason, &str); 4] = [
    (HoldReason::Review, "Manual review"),
    (HoldReason::Address, "Address check"),
    (HoldReason::Payment, "Payment check"),
    (HoldReason::Fraud, "Suspected fraud"),
];

pub(crate) fn hold(reason: HoldReason) -> &'static str {
    match reason {
        HoldReason::Credit => "Credit check",
        HoldReason::Price => "Price approval",
        other => HOLDS.iter().find(|(known, _)| *known == other).map_or("On hold", |(_, text)| text),
    }
}

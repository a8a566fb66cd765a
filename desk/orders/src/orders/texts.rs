//! Texts about orders that the pages of several capabilities share.

use kit::web::texts::count;

pub const ORDER: &str = "Order";
pub const ACTIONS: &str = "Actions";
pub const STATUS: &str = "Status";
pub const ITEM: &str = "Item";
pub const QUANTITY: &str = "Quantity";
pub const REVIEW: &str = "Review";
pub const NOT_DONE: &str = "Not done";
pub const NO_ANSWER: &str = "No answer yet";
pub const SEND_AGAIN: &str = "Press the button again: it takes effect only once.";
pub const MARKDOWN: &str = "A price below the regular one counts against your limit, and is refused above it.";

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

//! Texts about orders that the pages of several capabilities share.

use kit::web::texts::count;

pub const ORDER: &str = "Order";
pub const ASKED_AGAIN: &str = "No answer yet";
pub const BACK: &str = "Back to the order";
pub const FOR: &str = "For";
pub const MARKDOWN: &str = "A price below the regular one counts against your limit, and is refused above it.";
pub const SEE: &str = "See what it does";
pub const UNITS: &str = "Units";
pub const NOT_DONE: &str = "Not done";

pub fn title(order: &str) -> String {
    format!("{ORDER} {order}")
}

pub fn units(number: i64) -> String {
    count(number, "unit", "units")
}

pub fn refund_of(order: &str) -> String {
    format!("Refund of order {order}")
}

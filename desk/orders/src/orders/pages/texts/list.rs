//! Texts of the list of orders, and of its bulk actions.

use kit::web::texts::count;
use stockmesh_office_proto::v1::OrderDelayReason;

pub const DUE: &str = "Due";
pub const CHANNEL: &str = "Channel";
pub const NEW_ORDER: &str = "New order";
pub const ALL_CUSTOMERS: &str = "Show all customers";
pub const INCOMPLETE: &str = "The list is being filled, so orders are missing and counts are too low.";
pub const BACK: &str = "Back to the list";
pub const LEFT_OUT: &str = "It can't be read now, and is left out.";
pub const NO_HOLD: &str = "it has no hold that you may release";
pub const NO_HOLD_SHOWN: &str = "It has no hold that you may release.";
pub const GOES_TO_SITES: &str = "It goes to a site as soon as there is stock.";

kit::texts! {
    of_customer(name: &str) = "Orders of {name}.";
    late(days: i64) = "{} late", count(days, "day", "days");
    orders(number: usize) = "{}", count(number as i64, "order", "orders");
    releases(holds: &str) = "Releases: {holds}.";
    stays_held(holds: &str) = "It stays on hold for: {holds}.";
}

pub fn standing([late, held, waiting, to_ship]: &[String; 4]) -> String {
    format!("{to_ship} to ship, {late} late, {held} on hold, {waiting} waiting for stock")
}

pub fn bulk_button(verb: &str, number: usize) -> String {
    format!("{} {}", verb.trim_end_matches(" holds"), orders(number))
}

pub fn delay(reason: OrderDelayReason) -> &'static str {
    match reason {
        OrderDelayReason::OnHold => "On hold",
        OrderDelayReason::OutOfStock => "Out of stock",
        OrderDelayReason::Moved => "Moved to another site",
        OrderDelayReason::NotReady => "Not ready for pickup",
        OrderDelayReason::NotShipped | OrderDelayReason::Unspecified => "Not shipped",
    }
}

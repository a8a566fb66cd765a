//! Texts of exchanges on the page of an order.

use kit::web::texts::names;
use stockmesh_proto::desk::v1::NewGoods;

use crate::orders::texts::units;

pub const EXCHANGE: &str = "Exchange something, or send it again";
pub const EXCHANGES: &str = "Exchanges";
pub const ITEM: &str = "Other item (empty: the same again)";
pub const PRICE: &str = "Price of the new goods (empty: no difference)";
pub const WHEN: &str = "New goods leave";
pub const AT_ONCE: &str = "at once";
pub const INSPECTED: &str = "once the old ones are back and looked at";
pub const KEEPS: &str = "The old goods don't come back: lost, or of no use";
pub const LIMIT: &str = "If the refund of the old goods is above your limit, a second person decides.";
pub const GO_ON: &str = "Go on";
/// Headings of the list.
pub const LIST: [&str; 3] = ["Order", "Replaces", "Where it stands"];

/// Where the new goods come from, and when they arrive. `day`: the delivery day; may be empty.
pub fn goods(goods: &NewGoods, name: &str, day: &str) -> String {
    let NewGoods { quantity, nodes, waiting, .. } = goods;
    let what = if *quantity == 1 { name.to_owned() } else { format!("{quantity} × {name}") };
    let from = names(nodes.iter().map(String::as_str));
    match (nodes.is_empty(), day, waiting) {
        (true, ..) => format!("{what} is not in stock anywhere: it waits until it is."),
        (false, "", 0) => format!("{what} leaves {from}."),
        (false, day, 0) => format!("{what} leaves {from}, and arrives by {day}."),
        (false, _, waiting) => {
            format!("{what} leaves {from}, as far as it is there: {} wait for stock.", units(*waiting))
        }
    }
}

/// Fate of the old goods.
pub fn old(name: &str, comes_back: bool, waits: bool, keeps: bool) -> String {
    match (comes_back, waits, keeps) {
        (true, true, _) => format!("The new goods leave once {name} is back, and a site has looked at it."),
        (true, false, _) => format!("They send {name} back. Nothing more is refunded for it then."),
        (false, _, true) => format!("{name} does not come back."),
        (false, _, false) => format!("{name} is back already."),
    }
}

/// The difference that the customer pays or gets back. Both arguments are amounts; empty: none.
pub fn difference(due: &str, back: &str, takes_card: bool) -> String {
    match (due, back, takes_card) {
        ("", "", _) => "Nothing is paid, and nothing goes back.".to_owned(),
        ("", back, _) => format!("{back} goes back, the way it was paid."),
        (due, _, true) => format!("{due} more is taken from the card that they paid with."),
        (due, _, false) => format!("They owe {due} more: the new order waits until it is paid, or waived."),
    }
}

/// The new goods cost more than the old ones.
pub fn dearer(amount: &str) -> String {
    format!("for {amount} more")
}

pub fn button(sends_again: bool) -> &'static str {
    if sends_again { "Send it again" } else { "Exchange it" }
}

pub fn arranged(new_order: &str) -> String {
    format!("Arranged, as order {new_order}")
}

pub fn state(state: &str) -> &str {
    match state {
        "arranging" => "Being arranged",
        "returning" => "Waits for the old goods",
        "approving" => "Waits for a second person",
        "done" => "Arranged",
        "refused" => "Nothing came of it",
        other => other,
    }
}

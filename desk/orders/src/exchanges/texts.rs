//! Texts of exchanges on the page of an order.

use kit::web::texts::names;
use stockmesh_proto::desk::v1::NewGoods;

use crate::orders::texts::units;

pub const EXCHANGE: &str = "Exchange or replace";
pub const EXCHANGES: &str = "Exchanges";
pub const ITEM: &str = "New item";
pub const ITEM_HINT: &str = "Name, SKU or barcode. Leave empty to send the same item again.";
pub const PRICE: &str = "Price of the new items";
pub const PRICE_HINT: &str = "Leave empty for an even exchange, or for the list price if that differs.";
pub const WHEN: &str = "Ship the new items";
pub const TIMES: [(&str, &str); 2] = [("at-once", "At once"), ("inspected", "After the return is inspected")];
pub const KEEPS: &str = "No return: lost or unusable";
pub const LIMIT: &str = "If the refund of the old items is above your limit, it needs approval.";
pub const RESUME: &str = "Resume";
pub const REPLACES: &str = "Replaces";

kit::texts! {
    dearer(amount: &str) = "for {amount} more";
    by_the_list(new: &str, old: &str) = "The new items cost {new} on the price list. The old ones are worth {old}.";
    arranged(new_order: &str) = "Replacement order {new_order} created";
}

/// Where the new goods come from, and when they arrive. `day`: the delivery day; may be empty.
pub fn goods(goods: &NewGoods, name: &str, day: &str) -> String {
    let NewGoods { quantity, nodes, waiting, .. } = goods;
    let what = if *quantity == 1 { name.to_owned() } else { format!("{quantity} × {name}") };
    let from = names(nodes.iter().map(String::as_str));
    match (nodes.is_empty(), day, waiting) {
        (true, ..) => format!("{what} is not in stock anywhere: it waits until it is."),
        (false, "", 0) => format!("{what} ships from {from}."),
        (false, day, 0) => format!("{what} ships from {from}, and arrives by {day}."),
        (false, _, waiting) => {
            format!("{what} ships from {from}, as far as it is there: {} wait for stock.", units(*waiting))
        }
    }
}

/// Fate of the old goods.
pub fn old(name: &str, comes_back: bool, waits: bool, keeps: bool) -> String {
    match (comes_back, waits, keeps) {
        (true, true, _) => format!("The new items ship once {name} is returned and inspected."),
        (true, false, _) => format!("They send {name} back. Nothing more is refunded for it then."),
        (false, _, true) => format!("{name} does not come back."),
        (false, _, false) => format!("{name} is back already."),
    }
}

/// The difference that the customer pays or gets back. Both arguments are amounts; empty: none.
pub fn difference(due: &str, back: &str, takes_card: bool) -> String {
    match (due, back, takes_card) {
        ("", "", _) => "Nothing to pay, and nothing to refund.".to_owned(),
        ("", back, _) => format!("{back} is refunded to the original payment method."),
        (due, _, true) => format!("{due} more is taken from the card that they paid with."),
        (due, _, false) => format!("They owe {due} more: the new order waits until it is paid, or waived."),
    }
}

pub fn button(sends_again: bool) -> &'static str {
    if sends_again { "Send replacement" } else { "Create exchange" }
}

pub fn state(state: &str) -> &str {
    match state {
        "arranging" => "Being arranged",
        "returning" => "Awaiting return",
        "approving" => "Awaiting approval",
        "done" => "Arranged",
        "refused" => "Rejected",
        other => other,
    }
}

//! Texts for order amendments: additional goods, delivery, address.

use kit::web::texts::names;
use stockmesh_proto::common::v1::OrderLine;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::Terms;

pub const ADD: &str = "Add goods";
pub const DELIVERY: &str = "Change the delivery";
pub const ADDRESS: &str = "Change the address";
pub const AT_SITES: &str = "It is refused once a site has the order: cancel the goods then, and order them anew.";
pub const ITEM: &str = "Item";
pub const PRICE: &str = "Total for all units, tax included";
pub const SERVICE: &str = "Service (empty: any)";
pub const DELIVER_BY: &str = "There by";
pub const PICKUP: &str = "Fetched at (empty: it is shipped)";
pub const STREET: &str = "Street and number";
pub const MORE: &str = "Further line";
pub const CITY: &str = "City";
pub const POSTAL_CODE: &str = "Postal code";
pub const REGION: &str = "Region";
pub const COUNTRY: &str = "Country, two letters";
pub const SURE: &str = "Change the order?";
pub const CHANGE: &str = "Change it";
pub const DONE: &str = "Changed";
pub const NO_ANSWER: &str = "No answer yet. Press the button again: the order is changed once.";
pub const TAX_CHANGES: &str = "The tax on the order changes.";
pub const COSTS_NOTHING: &str = "The price stays as it is.";

pub fn adds(line: &OrderLine) -> String {
    format!("The order gets {} × {}.", line.quantity, line.stock_key.as_ref().map_or("", |key| &key.item))
}

pub fn goes_to(address: &PostalAddress) -> String {
    let PostalAddress { lines, city, postal_code, region, country_code } = address;
    let parts = lines.iter().chain([city, region, postal_code, country_code]).filter(|part| !part.is_empty());
    format!("The order goes to {}.", parts.map(String::as_str).collect::<Vec<_>>().join(", "))
}

/// Sites and day after the change. `is_short`: some units are not free there now, which is irrelevant for goods that the order already has.
pub fn leaves(nodes: &[&str], day: &str, is_short: bool, is_new: bool) -> String {
    let from = names(nodes.iter().copied());
    match (nodes.is_empty() || is_short, is_new, day) {
        (true, true, _) => "Not all of it is in stock: it waits until it is.".to_owned(),
        (true, false, _) => "The day is known afterwards. What is at a site already leaves as planned.".to_owned(),
        (false, _, "") => format!("It leaves {from}."),
        (false, _, day) => format!("It leaves {from}, and arrives by {day}."),
    }
}

/// A site that has the work already.
pub fn at_work(site: &str) -> String {
    format!("{site} has the work already, as it was ordered: cancel what has not left, and order it anew")
}

/// How further goods are paid. `by_terms`: the desk has no payments of the order.
pub fn costs(terms: Terms, by_terms: bool, amount: &str) -> String {
    match terms {
        Terms::Prepaid | Terms::OnShipment if by_terms => {
            format!("{amount} more is due. Collect it where the order was paid: this desk has no payments of it.")
        }
        Terms::Prepaid => format!("{amount} more is due at once. Add a payment of it."),
        Terms::OnShipment => format!("{amount} more is due when it leaves. Add a payment of it."),
        Terms::OnAccount => format!("{amount} more is invoiced."),
    }
}

/// How a lower price reaches the customer. `by_terms`: the desk has no payments of the order.
pub fn costs_less(terms: Terms, by_terms: bool, amount: &str) -> String {
    match terms {
        Terms::Prepaid if by_terms => {
            format!("It costs {amount} less. Refund that where the order was paid: this desk has no payments of it.")
        }
        Terms::Prepaid => {
            format!("It costs {amount} less. What was paid too much shows on the order, to be paid back.")
        }
        Terms::OnShipment | Terms::OnAccount => format!("It costs {amount} less."),
    }
}

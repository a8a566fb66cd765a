//! Texts for order amendments: additional goods, delivery, address.

use kit::web::locale::Locale;
use kit::web::texts::names;
use stockmesh_proto::common::v1::OrderLine;
use stockmesh_proto::coordinator::v1::PendingChange;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::Terms;

pub const ADD: &str = "Add item";
pub const DELIVERY: &str = "Change delivery";
pub const ADDRESS: &str = "Change address";
pub const HAS_LEFT: &str = "A parcel has left: cancel what has not shipped, and order it again";
pub const ANY_SERVICE: &str = "Any";
pub const PRICE: &str = "Total price";
pub const PRICE_HINT: &str = "For all units, tax included. Leave empty for the list price, less promotions.";
pub const ITEM_HINT: &str = "Name, SKU or barcode.";
pub const SERVICE: &str = "Delivery service";
pub const DELIVER_BY: &str = "Deliver by";
pub const PICKUP: &str = "Pickup site";
pub const NO_PICKUP: &str = "None: ship it";
pub const STREET: &str = "Street and number";
pub const MORE: &str = "Address line 2";
pub const CITY: &str = "City";
pub const POSTAL_CODE: &str = "Postal code";
pub const REGION: &str = "Region";
pub const COUNTRY: &str = "Country";
pub const CHANGE: &str = "Update order";
pub const DONE: &str = "Order updated";
pub const SENT: &str = "Change sent to the site";
pub const TAX_CHANGES: &str = "The tax on the order changes.";
pub const OTHER_TAX_AREA: &str = "The new address is in another tax area, so the tax within the price can change.";
pub const COSTS_NOTHING: &str = "The price stays as it is.";

kit::texts! {
    adds(line: &OrderLine, locale: &Locale) = "The order gets {} × {}.", line.quantity, locale.sku(line.stock_key.as_ref().map_or("", |key| &key.item));
    at_work(site: &str) = "{site} has the work already, as it was ordered: cancel what has not shipped, and order it again";
    packed(site: &str) = "{site} has packed the order: cancel it, and order it again";
    cancelling(site: &str) = "A cancellation waits for {site} to confirm. Until then the goods are shown as leaving, and they still may.";
    works_on(site: &str) = "{site} has the earlier goods already, and ships them without waiting. The added goods may leave in a parcel of their own.";
    gives_back(site: &str) = "{site} has the order, and picks it again with the change. If the parcel leaves first, the order stays as it is, and you are told.";
}

/// A change that waits for sites.
pub fn pending(change: &PendingChange) -> String {
    let what = if change.ship_to.is_some() { "address" } else { "delivery" };
    let sites = names(change.nodes.iter().map(String::as_str));
    format!("The new {what} waits for {sites} to confirm. A parcel that leaves first goes as it was ordered.")
}

pub fn goes_to(address: &PostalAddress, locale: &Locale) -> String {
    let PostalAddress { lines, city, postal_code, region, country_code } = address;
    let country = locale.country(country_code);
    let parts = lines.iter().chain([city, region, postal_code, &country]).filter(|part| !part.is_empty());
    format!("The order goes to {}.", parts.map(String::as_str).collect::<Vec<_>>().join(", "))
}

/// Sites and day after the change. `is_short`: some units are not free there now, which is irrelevant for goods that the order already has.
pub fn leaves(nodes: &[&str], day: &str, is_short: bool, is_new: bool) -> String {
    let from = names(nodes.iter().copied());
    match (nodes.is_empty() || is_short, is_new, day) {
        (true, true, _) => "Not all of it is in stock: it waits until it is.".to_owned(),
        (true, false, _) => "The order keeps its goods. Site and day are known afterwards.".to_owned(),
        (false, _, "") => format!("It ships from {from}."),
        (false, _, day) => format!("It ships from {from}, and arrives by {day}."),
    }
}

/// How further goods are paid. `by_terms`: the desk has no payments of the order. `is_split`: a site ships the earlier goods meanwhile.
pub fn costs(terms: Terms, by_terms: bool, is_split: bool, amount: &str) -> String {
    let waits = if is_split { "the added goods wait" } else { "the order waits" };
    match terms {
        Terms::Prepaid | Terms::OnShipment if by_terms => {
            format!(
                "{amount} more is due, and {waits} for it. Collect it where the order was paid, then mark it as collected."
            )
        }
        Terms::Prepaid | Terms::OnShipment => {
            format!("{amount} more is due, and {waits} for it. Record it on the order, or send the payment link.")
        }
        Terms::OnAccount => format!("{amount} more is invoiced."),
    }
}

/// How a lower price reaches the customer. `by_terms`: the desk has no payments of the order.
pub fn costs_less(terms: Terms, by_terms: bool, amount: &str) -> String {
    match terms {
        Terms::Prepaid if by_terms => {
            format!("It costs {amount} less. Refund that where the order was paid: no payment is recorded here.")
        }
        Terms::Prepaid => {
            format!("It costs {amount} less. What was paid too much shows on the order, to be paid back.")
        }
        Terms::OnShipment | Terms::OnAccount => format!("It costs {amount} less."),
    }
}

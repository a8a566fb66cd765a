//! Texts of the customers' pages.

use kit::web::locale::Locale;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::{Customer, CustomerDetails};

pub(crate) const CUSTOMERS: &str = "Customers";
pub(crate) const CUSTOMER: &str = "Customer";
pub(crate) const NEW_CUSTOMER: &str = "New customer";
pub(crate) const NEW_ORDER: &str = "New order";
pub(crate) const SEARCH: &str = "Name, e-mail address or phone number";
pub(crate) const NO_CUSTOMERS: &str = "No customers to show";
pub(crate) const NO_EXPORT: &str = "only customer service, auditors and store managers of all sites export customers";
pub(crate) const NEWEST_FIRST: &str = "The newest customers come first.";
pub(crate) const SEARCH_FIRST: &str = "Search by name, e-mail address or phone number.";
pub(crate) const BEST_FIRST: &str = "Best matches first, 100 at most.";
pub(crate) const INCOMPLETE: &str = "The list of orders is being built. Some orders are missing from these figures.";

pub(crate) const NAME: &str = "Name";
pub(crate) const EMAIL: &str = "E-mail";
pub(crate) const PHONE: &str = "Phone";
pub(crate) const ADDRESS: &str = "Address";
pub(crate) const STREET: &str = "Street and number";
pub(crate) const CITY: &str = "City";
pub(crate) const REGION: &str = "Region";
pub(crate) const POSTAL_CODE: &str = "Postal code";
pub(crate) const COUNTRY: &str = "Country";
pub const NUMBER: &str = "Customer number";
pub(crate) const GROUP: &str = "Customer group";
pub(crate) const GROUP_TITLE: &str = "Prices and promotions";
pub(crate) const GROUP_HINT: &str = "Such as trade or staff. Empty: none.";
pub(crate) const SET_GROUP: &str = "Set group";
pub(crate) const ALSO: &str = "Merged with";
pub(crate) const DETAILS: &str = "Details";
pub(crate) const INCOMPLETE_ADDRESS: &str = "An address needs a street, a city and a country.";

pub(crate) const ORDERS: &str = "Orders";
pub(crate) const ORDER: &str = "Order";
pub(crate) const SPENT: &str = "Ordered, less refunds";
pub(crate) const LAST_ORDER: &str = "Last order";
pub(crate) const DATE: &str = "Date";
pub(crate) const STATUS: &str = "Status";
pub const TOTAL: &str = "Total";
pub(crate) const ALL_ORDERS: &str = "All orders";
pub(crate) const NO_ORDERS: &str = "No orders yet";
pub(crate) const RETURNS: &str = "Returns";
pub(crate) const RETURN: &str = "Return";
pub(crate) const REFUNDED: &str = "Refunded";
pub(crate) const ALL_RETURNS: &str = "All returns";
pub(crate) const NO_RETURNS: &str = "No returns";

pub(crate) const ON_ACCOUNT: &str = "On account";
pub(crate) const TERMS: &str = "Payment terms";
pub(crate) const LIMIT: &str = "Credit limit";
pub(crate) const OPEN: &str = "Open invoices";
pub(crate) const OVERDUE: &str = "Of which overdue";
pub(crate) const ON_ORDER: &str = "Ordered, not shipped";
pub(crate) const CREDIT_LEFT: &str = "Credit left";
pub const INVOICES: &str = "Invoices and terms";
pub(crate) const NO_BILLING: &str = "This customer has no billing details, so their invoice won't be a valid tax document. An AR clerk enters them under Receivables, before the order ships.";
pub(crate) const BILLING_UNKNOWN: &str = "A valid invoice needs the customer's billing details. For a new account, an AR clerk enters them under Receivables, before the order ships.";
pub(crate) const ADD_BILLING: &str = "Add billing details";
pub const NO_BOOKS: &str = "Terms and credit can't be shown right now.";

pub(crate) const EDIT: &str = "Edit";
pub(crate) const MORE: &str = "More actions";
pub(crate) const SAVE: &str = "Save customer";
pub(crate) const SAVED: &str = "Customer saved";
pub(crate) const CREATE_EFFECT: &str = "The customer gets no message.";
pub(crate) const EDIT_EFFECT: &str =
    "Open orders follow a correction within the postal code. After a move they keep the old address.";
pub(crate) const CHANGED: &str =
    "Somebody changed this customer meanwhile. Compare with what is stored now, and save again to replace it.";
pub(crate) const NOW_STORED: &str = "Stored now";
pub(crate) const DUPLICATE: &str = "This may be a customer you already have.";
pub(crate) const DIFFERENT: &str = "This is a different person";
pub(crate) const CONFIRM_DIFFERENT: &str = "Open the existing customer, or tick that this is a different person.";

pub(crate) const MERGE: &str = "Merge with a duplicate";
pub(crate) const FIND_DUPLICATE: &str = "Find the duplicate";
pub(crate) const NO_DUPLICATE: &str = "No other customer matches.";
pub(crate) const STAYS: &str = "Keep";
pub(crate) const GOES: &str = "Merge away";
pub(crate) const SWAP: &str = "Keep this one instead";
pub(crate) const MERGE_EFFECTS: [&str; 4] = [
    "The duplicate's name, e-mail address, phone number and address are deleted. A search for whole words of the name, the whole e-mail address or the whole phone number still finds the customer.",
    "Orders and returns of both show under the customer who stays. Each order keeps its delivery address.",
    "Invoices, terms and credit limits stay with each customer number.",
    "A merge can't be undone.",
];
pub(crate) const MERGE_NOW: &str = "Merge customers";
pub(crate) const MERGED: &str = "Customers merged";
pub(crate) const SAME_CUSTOMER: &str = "These two are one customer already.";
pub(crate) const CANCEL: &str = "Cancel";

pub(crate) const DOWNLOAD: &str = "Download data";
pub(crate) const DOWNLOAD_LATER: &str = "The list of orders is being built. Try again in a few minutes.";
pub(crate) const ERASE: &str = "Erase customer";
pub(crate) const ERASED_DATA: &str = "Erased for good";
pub(crate) const KEPT_DATA: &str = "Kept";
pub(crate) const ERASE_GOES: [&str; 4] = [
    "Name, e-mail address, phone number and address, also of merged customers",
    "The delivery addresses of their orders",
    "Notes and reasons on their orders",
    "Their details in the names of imported files and in the audit log",
];
pub(crate) const ERASE_STAYS: [&str; 3] = [
    "Orders, returns and payments, under the customer number, with country and postal code",
    "Invoices, with the billing details on them",
    "Mail already sent, and copies at shops, carriers and the payment provider",
];
pub(crate) const ERASE_FINAL: &str = "An erasure can't be undone, not even from a backup.";
pub(crate) const ERASE_WAITS: &str = "These orders still need the address. Ship or cancel them first:";
pub(crate) const ERASED: &str = "Customer erased";
pub(crate) const ERASE_UNCONFIRMED: &str =
    "The details are erased here, but the standby copy has not confirmed it. Erase again to make sure.";
pub(crate) const ERASE_AGAIN: &str = "Erase again";
pub(crate) const GUEST: &str = "Guest";
pub(crate) const GUEST_OF: &str = "This person gave a customer's e-mail address for order";
pub(crate) const ERASE_GUEST: &str = "Erase guest";
pub(crate) const ERASE_GUEST_EFFECT: &str =
    "Their name, phone number, address and notes leave all their orders. The customer stays.";
pub(crate) const GUEST_ERASED: &str = "Guest erased";
pub(crate) const NO_DETAILS: &str = "No details are stored for this customer: they were erased, or never given.";

kit::texts! {
    edit(name: &str) = "Edit {name}";
    erase(name: &str) = "Erase {name}?";
    default_limit(amount: &str) = "{amount} (default)";
    days(days: u32) = "{days} days";
}

pub(crate) fn name(customer: &Customer) -> &str {
    let name = customer.details.as_ref().map_or("", |details| details.name.as_str());
    if name.is_empty() { &customer.customer_id } else { name }
}

fn joined(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

/// Details that tell a customer from others of the name.
pub(crate) fn contact(customer: &Customer) -> String {
    let CustomerDetails { email, phone, address, .. } = customer.details.clone().unwrap_or_default();
    joined([email, phone, address.unwrap_or_default().city], " · ")
}

pub(crate) fn address(details: &CustomerDetails, locale: &Locale) -> String {
    let Some(home) = details.address.clone() else { return String::new() };
    let country = if home.country_code.is_empty() { String::new() } else { locale.country(&home.country_code) };
    joined(home.lines.into_iter().chain([home.city, home.region, home.postal_code, country]), ", ")
}

/// Amounts of several currencies, side by side.
pub(crate) fn amounts(amounts: &[Money], locale: &Locale) -> String {
    joined(amounts.iter().map(|amount| locale.money(amount.minor, &amount.currency_code)), " · ")
}

//! Texts of the customers' pages.

use kit::web::locale::Locale;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::desk::v1::{Customer, CustomerDetails};

pub const CUSTOMERS: &str = "Customers";
pub const CUSTOMER: &str = "Customer";
pub const NEW_CUSTOMER: &str = "New customer";
pub const NEW_ORDER: &str = "New order";
pub const SEARCH: &str = "Name, e-mail address or phone number";
pub const NO_CUSTOMERS: &str = "No customers to show";
pub const NO_EXPORT: &str = "only customer service, auditors and store managers of all sites export customers";
pub const NEWEST_FIRST: &str = "The newest customers come first.";
pub const SEARCH_FIRST: &str = "Search by name, e-mail address or phone number.";
pub const BEST_FIRST: &str = "Best matches first, 100 at most.";
pub const INCOMPLETE: &str = "The list of orders is being built. Some orders are missing from these figures.";

pub const NAME: &str = "Name";
pub const EMAIL: &str = "E-mail";
pub const PHONE: &str = "Phone";
pub const ADDRESS: &str = "Address";
pub const STREET: &str = "Street and number";
pub const CITY: &str = "City";
pub const REGION: &str = "Region";
pub const POSTAL_CODE: &str = "Postal code";
pub const COUNTRY: &str = "Country";
pub const NUMBER: &str = "Customer number";
pub const GROUP: &str = "Customer group";
pub const GROUP_TITLE: &str = "Prices and promotions";
pub const GROUP_HINT: &str = "Such as trade or staff. Empty: none.";
pub const SET_GROUP: &str = "Set group";
pub const ALSO: &str = "Merged with";
pub const DETAILS: &str = "Details";
pub const INCOMPLETE_ADDRESS: &str = "An address needs a street, a city and a country.";

pub const ORDERS: &str = "Orders";
pub const ORDER: &str = "Order";
pub const SPENT: &str = "Ordered, less refunds";
pub const LAST_ORDER: &str = "Last order";
pub const DATE: &str = "Date";
pub const STATUS: &str = "Status";
pub const TOTAL: &str = "Total";
pub const ALL_ORDERS: &str = "All orders";
pub const NO_ORDERS: &str = "No orders yet";
pub const RETURNS: &str = "Returns";
pub const RETURN: &str = "Return";
pub const REFUNDED: &str = "Refunded";
pub const ALL_RETURNS: &str = "All returns";
pub const NO_RETURNS: &str = "No returns";

pub const ON_ACCOUNT: &str = "On account";
pub const TERMS: &str = "Payment terms";
pub const LIMIT: &str = "Credit limit";
pub const OPEN: &str = "Open invoices";
pub const OVERDUE: &str = "Of which overdue";
pub const ON_ORDER: &str = "Ordered, not shipped";
pub const CREDIT_LEFT: &str = "Credit left";
pub const INVOICES: &str = "Invoices and terms";
pub const NO_BILLING: &str = "This customer has no billing details, so their invoice won't be a valid tax document. An AR clerk enters them under Receivables, before the order ships.";
pub const BILLING_UNKNOWN: &str = "A valid invoice needs the customer's billing details. For a new account, an AR clerk enters them under Receivables, before the order ships.";
pub const ADD_BILLING: &str = "Add billing details";
pub const NO_BOOKS: &str = "Terms and credit can't be shown right now.";

pub const EDIT: &str = "Edit";
pub const MORE: &str = "More actions";
pub const SAVE: &str = "Save customer";
pub const SAVED: &str = "Customer saved";
pub const CREATE_EFFECT: &str = "The customer gets no message.";
pub const EDIT_EFFECT: &str =
    "Open orders follow a correction within the postal code. After a move they keep the old address.";
pub const CHANGED: &str =
    "Somebody changed this customer meanwhile. Compare with what is stored now, and save again to replace it.";
pub const NOW_STORED: &str = "Stored now";
pub const DUPLICATE: &str = "This may be a customer you already have.";
pub const DIFFERENT: &str = "This is a different person";
pub const CONFIRM_DIFFERENT: &str = "Open the existing customer, or tick that this is a different person.";

pub const MERGE: &str = "Merge with a duplicate";
pub const FIND_DUPLICATE: &str = "Find the duplicate";
pub const NO_DUPLICATE: &str = "No other customer matches.";
pub const STAYS: &str = "Stays";
pub const GOES: &str = "Goes";
pub const SWAP: &str = "Keep this one instead";
pub const MERGE_EFFECTS: [&str; 4] = [
    "The duplicate's name, e-mail address, phone number and address are deleted. A search for them still finds the customer.",
    "Orders and returns of both show under the customer who stays. Each order keeps its delivery address.",
    "Invoices, terms and credit limits stay with each customer number.",
    "A merge can't be undone.",
];
pub const MERGE_NOW: &str = "Merge customers";
pub const MERGED: &str = "Customers merged";
pub const SAME_CUSTOMER: &str = "These two are one customer already.";
pub const CANCEL: &str = "Cancel";

pub const ERASE: &str = "Erase customer";
pub const ERASE_GOES: [&str; 3] = [
    "Name, e-mail address, phone number and address, also of merged customers",
    "The delivery addresses of their orders",
    "Notes on their orders",
];
pub const ERASE_STAYS: [&str; 3] = [
    "Orders, returns and payments, under the customer number, with country and postal code",
    "Invoices, with the billing details on them",
    "Mail already sent, and copies at shops, carriers and the payment provider",
];
pub const ERASE_FINAL: &str = "An erasure can't be undone, not even from a backup.";
pub const ERASE_WAITS: &str = "These orders still need the address. Ship or cancel them first:";
pub const ERASED: &str = "Customer erased";
pub const ERASE_UNCONFIRMED: &str =
    "The details are erased here, but the standby copy has not confirmed it. Erase again to make sure.";
pub const ERASE_AGAIN: &str = "Erase again";
pub const NO_DETAILS: &str = "No details are stored for this customer: they were erased, or never given.";

kit::texts! {
    edit(name: &str) = "Edit {name}";
    erase(name: &str) = "Erase {name}?";
    default_limit(amount: &str) = "{amount} (default)";
    days(days: u32) = "{days} days";
}

pub fn name(customer: &Customer) -> &str {
    let name = customer.details.as_ref().map_or("", |details| details.name.as_str());
    if name.is_empty() { &customer.customer_id } else { name }
}

fn joined(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

/// Details that tell a customer from others of the name.
pub fn contact(customer: &Customer) -> String {
    let CustomerDetails { email, phone, address, .. } = customer.details.clone().unwrap_or_default();
    joined([email, phone, address.unwrap_or_default().city], " · ")
}

pub fn address(details: &CustomerDetails, locale: &Locale) -> String {
    let Some(home) = details.address.clone() else { return String::new() };
    let country = if home.country_code.is_empty() { String::new() } else { locale.country(&home.country_code) };
    joined(home.lines.into_iter().chain([home.city, home.region, home.postal_code, country]), ", ")
}

/// Amounts of several currencies, side by side.
pub fn amounts(amounts: &[Money], locale: &Locale) -> String {
    joined(amounts.iter().map(|amount| locale.money(amount.minor, &amount.currency_code)), " · ")
}

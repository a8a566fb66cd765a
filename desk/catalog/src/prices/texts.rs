//! Texts of the price pages.

use kit::texts;
use kit::web::country_name;
use kit::web::locale::Locale;
use kit::web::texts::count;
use stockmesh_proto::desk::v1::Price;

pub const OPEN_ITEM: &str = "Open the item";
pub const TITLE: &str = "Prices";
pub const ALL: &str = "All";
pub const OFFERS: &str = "Offers";
pub const SCOPED: &str = "Groups and countries";
pub const FILTER: &str = "Filter by name or SKU";
pub const EMPTY: &str = "There are no prices yet.";
pub const ITEM: &str = "Item";
pub const ITEMS: &str = "Items";
pub const CHANNEL: &str = "Channel";
pub const DAY: &str = "Day";
pub const DAYS: &str = "Days";
pub const QUANTITY: &str = "From quantity";
pub const PRICE: &str = "Price";
pub const NO_PRICE: &str = "No price";
pub const FIRST_DAY: &str = "First day";
pub const LAST_DAY: &str = "Last day";
pub const WHY: &str = "Why this price";
pub const OVERRIDES: &str = "Prices changed at the till";

pub const NOT_RUNNING: &str = "The promotion of this code is not running.";
pub const NEEDS_ORDER: &str = "This offer is limited: ask for a quote with an order id.";

pub const BEFORE: &str = "Before";
pub const AFTER: &str = "After";
pub const APPROVE: &str = "Approve change";
pub const REJECT: &str = "Reject";
pub const REJECTED: &str = "Change rejected";
pub const WITHDRAW_CHANGE: &str = "Withdraw change";
pub const YOURS: &str = "You asked for this change, so somebody else approves it.";

pub const IN_FORCE: &str = "Prices today";
pub const ALL_PRICES: &str = "All prices";
pub const DETAILS: &str = "Details";
pub const SKU: &str = "SKU";
pub const NAME: &str = "Name";
pub const TAX_RATE: &str = "Tax rate";
pub const HISTORY: &str = "History";
pub const WITHDRAW: &str = "Withdraw";
pub const CHANGE_ONE: &str = "Change price";

pub const CHANGE: &str = "Change prices";
pub const TERMS: &str = "For all these prices";
pub const REASON: &str = "Reason";
pub const CURRENCY: &str = "Currency";
pub const CHANNEL_HINT: &str = "Empty: every channel.";
pub const FIRST_DAY_HINT: &str = "Empty: today.";
pub const LAST_DAY_HINT: &str = "Empty: until another price begins.";
pub const INSIDE: &str = "Prices include tax";
pub const CURRENT_PRICE: &str = "Current price";
pub const NEW_PRICE: &str = "New price";
pub const BREAKS: &str = "Quantity breaks";
pub const BREAKS_LIKE: &str = "Quantity breaks, like 10: 8.50; 50: 7.90";
pub const PICK: &str = "Add an item by name, SKU or barcode";
pub const NO_LINES: &str = "add at least one item";

pub const GROUP: &str = "Customer group";
pub const GROUP_HINT: &str = "Empty: every customer.";
pub const COUNTRY: &str = "Country";
pub const COUNTRY_HINT: &str = "Empty: every country.";
pub const REDUCTIONS: &str = "Reduced now";
pub const SINCE: &str = "Since";
pub const PRIOR: &str = "Lowest price of the 30 days before";
pub const SAVING: &str = "Saving you may advertise";

pub const BY_RULE: &str = "Change by rule";
pub const RULE: &str = "Rule";
pub const CATEGORY: &str = "Category";
pub const SEARCH: &str = "Name or SKU";
pub const SEARCH_HINT: &str = "Empty: all items.";
pub const DIRECTION: &str = "Direction";
pub const UP: &str = "Raise prices";
pub const DOWN: &str = "Lower prices";
pub const BY_PERCENT: &str = "By percent";
pub const BY_AMOUNT: &str = "By amount";
pub const ENDING: &str = "Ending in";
pub const ENDING_HINT: &str = "Such as 0.99. Empty: no rounding.";
pub const COST: &str = "Cost";
pub const MARGIN: &str = "Margin";
pub const NOT_KNOWN: &str = "Not known";
pub const CHANGING: &str = "Prices that change";
pub const BELOW_COST: &str = "Below cost";
pub const NO_MARGIN: &str = "Margin not known";
pub const NO_MARGIN_NOTE: &str = "No stock value or supplier price";
pub const LOWEST_FIRST: &str = "Lowest margins first. A margin is without tax, at the lowest quantity price.";
pub const NO_MATCH: &str = "The rule changes no price.";
pub const PREVIEW_DIFFERS: &str = "The prices differ from the preview. Check the new preview, and save again.";

pub const IMPORT: &str = "Import prices";
pub const PREVIEW: &str = "Preview changes";
pub const NOTHING_YET: &str = "Nothing changes until you accept the preview.";
pub const PREVIEW_TITLE: &str = "Preview";

texts! {
    was(margin: &str) = "was {margin}";
    on(day: &str) = "In force on {day}";
    from(quantity: i64, price: &str) = "{price} from {quantity}";
    percent(ppm: u32) = "{}.{:04}", ppm / 10_000, ppm % 10_000;
    rate(ppm: u32) = "{}%", f64::from(ppm) / 10_000.0;
    last_approved(price: &str) = "last approved: {price}";
    outdated(item: &str) = "The price of {item} has changed since this request. Reject the change, and ask for it again.";
    more(number: usize) = "and {number} more";
    waits_because(doubt: &str) = "This waits because {doubt}.";
    sells_below_cost(sku: &str) = "{sku} would sell below cost";
    is_below_cost(sku: &str) = "The new price of {sku} is below its cost.";
    has_no_rate(sku: &str, currency: &str) = "no exchange rate compares the first {currency} price of {sku} with its others";
    is_out_of_line(sku: &str, currency: &str) = "the first {currency} price of {sku} is far from its price in another currency";
    awaits_approval(number: u32) = "Change of {} awaiting approval", prices(number);
    waits(number: u32) = "The change of {} awaits a second person's approval", prices(number);
    change(number: u32) = "Change {}", prices(number);
    no_break(text: &str) = "“{text:.40}” is not a quantity break: write it like 10: 8.50";
}

pub fn prices(number: u32) -> String {
    count(i64::from(number), "price", "prices")
}

/// The group and the country of a price; empty: it is for everybody.
pub fn customers(price: &Price) -> String {
    let group = (!price.customer_group.is_empty()).then(|| format!("group {}", price.customer_group));
    let country = (!price.country_code.is_empty())
        .then(|| country_name(&price.country_code).unwrap_or(&price.country_code).to_owned());
    group.into_iter().chain(country).collect::<Vec<_>>().join(", ")
}

pub fn channel(price: &Price) -> String {
    let channel =
        if price.channel.is_empty() { "Every channel".to_owned() } else { Locale::default().channel(&price.channel) };
    match customers(price).as_str() {
        "" => channel,
        customers => format!("{channel}, {customers}"),
    }
}

/// Like [`channel`]; empty for the general price.
pub fn scope(price: &Price) -> String {
    if price.channel.is_empty() { customers(price) } else { channel(price) }
}

pub fn taxes(price: &Price) -> &'static str {
    if price.taxes_inside { "incl. tax" } else { "excl. tax" }
}

/// Amounts with the tax that customers pay on top, if any.
pub fn with_tax(amounts: &str, inside: bool, tax_ppm: Option<u32>) -> String {
    match tax_ppm {
        _ if inside => amounts.to_owned(),
        Some(ppm) => format!("{amounts} plus {} tax", rate(ppm)),
        None => format!("{amounts} plus tax"),
    }
}

pub fn days(from: &str, until: &str) -> String {
    if until.is_empty() { format!("from {from}") } else { format!("{from} to {until}") }
}

pub fn changed(number: u32) -> String {
    if number == 0 { "The list has these prices already".to_owned() } else { format!("{} changed", prices(number)) }
}

pub fn limit(client: &kit::web::service_client::ServiceClient) -> String {
    let approver = if client.needs_owner() { "an owner" } else { "a second person" };
    match client.desk.config.get::<super::Settings>().limit_ppm().filter(|_| !client.decides_alone()) {
        Some(ppm) => format!("A price below cost or a change of more than {} needs {approver}'s approval.", rate(ppm)),
        None => "Changes apply without approval.".to_owned(),
    }
}

pub fn people(by: &str, approver: &str) -> String {
    if approver.is_empty() { by.to_owned() } else { format!("{by}, approved by {approver}") }
}

pub const TAX_DIFFERENCES: &str = "Tax differences";
pub const TAX_DIFFERENCES_LINE: &str = "These prices name another tax rate than their item's tax class has. VAT follows the class, at tills and on orders.";
pub const RATES_AGREE: &str = "Every price agrees with its item's tax class";
pub const STANDARD: &str = "standard";
pub const NO_CLASS: &str = "no tax class has this rate";
pub const BY_PRICE: &str = "By the price";
pub const BY_CLASS: &str = "By the class";
pub const REVIEW: &str = "Review tax differences";
pub const WHERE_TO_MEND: &str = "Open Prices to review them.";
pub const PRICE_IS_RIGHT: &str = "Use the price's rate";
pub const CLASS_IS_RIGHT: &str = "Use the class's rate";
pub const ALL_PRICES_RIGHT: &str = "Use the price's rate for all";
pub const ALL_CLASSES_RIGHT: &str = "Use the class's rate for all";
pub const CLASS_FOLLOWS: &str = "Tax class follows the rate that came with the price";
pub const PRICE_FOLLOWS: &str = "The tax class is right";
pub const ALL_MENDED: &str = "The change is saved";
pub const MEND_WAITS: &str = "The change waits for approval";

kit::texts! {
    rates_differ(items: usize) = "{items} {} a price whose tax rate differs from the tax class.", if items == 1 { "item has" } else { "items have" };
    rate_differs(price: &str, class: &str) = "This item's price names {price} tax, and its tax class has {class}.";
    no_class(item: &str, rate: &str) = "No tax class has the {rate} of {item}. Add the rate under Set-up first.";
    mended(items: usize) = "The change of {items} {} is saved. It may need approval.", if items == 1 { "item" } else { "items" };
}

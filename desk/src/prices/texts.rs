//! Texts of the price pages.

use kit::web::texts::count;

pub const TITLE: &str = "Prices";
pub const ITEM: &str = "Item";
pub const CHANNEL: &str = "Channel";
pub const EVERY_CHANNEL: &str = "every channel";
pub const DAY: &str = "Day";
pub const SHOW: &str = "Show";
pub const PRICE: &str = "Price";
pub const TAXES: &str = "Taxes";
pub const DAYS: &str = "Days";
pub const REASON: &str = "Reason";
pub const NOTHING: &str = "No price fits";
pub const MORE: &str = "More";
pub const WAITING: &str = "Wait for a second person";
pub const APPROVE: &str = "Put into the list";
pub const REJECT: &str = "Reject";
pub const YOURS: &str = "You asked for it: another person decides.";
pub const SET: &str = "Set a price";
pub const CURRENCY: &str = "Currency";
pub const FIRST: &str = "First day (empty: today)";
pub const LAST: &str = "Last day (empty: none)";
pub const BY_QUANTITY: &str = "By quantity, like 10: 8.50; 50: 7.90";
pub const INSIDE: &str = "Taxes are in the price";
pub const FILE: &str = "From a file";
pub const CHOOSE: &str = "Workbook or CSV with the columns item and price";
pub const LOOK: &str = "See what changes";
pub const SKIP: &str = "Skip rows with problems";
pub const SKIPPED: &str = "Skipped rows";
pub const BAD_ROWS: &str = "Download rows with problems";
pub const NO_FILE: &str = "Choose a file first";
pub const WRONG_FILE: &str = "Nothing is changed: this file can't be right";
pub const SAME: &str = "The list has these prices already";
pub const LOST: &str = "The file is no longer here: choose it again";
pub const NOT_SET: &str = "Nothing is changed";
pub const CANCEL: &str = "Cancel";
pub const ALL_PRICES: &str = "All prices";
pub const HISTORY: &str = "History";
pub const WITHDRAW: &str = "Withdraw";
pub const BEFORE: &str = "Before";
pub const AFTER: &str = "After";
pub const NONE: &str = "none";
pub const PREPARED: &str = "Preview";
pub const OVERRIDES: &str = "Other prices at counters";
pub const EXPORT_ALL: &str = "Export";
/// Headings of the export.
pub const EXPORT: [&str; 9] =
    ["item", "channel", "currency", "from_quantity", "price", "tax_included", "tax_percent", "from", "until"];

pub fn on(day: &str) -> String {
    format!("Prices on {day}")
}

pub fn taxes(inside: bool) -> &'static str {
    if inside { "in the price" } else { "added" }
}

/// Amounts with the tax that customers pay on top, if any.
pub fn with_tax(amounts: &str, inside: bool, tax_ppm: Option<u32>) -> String {
    match tax_ppm {
        _ if inside => amounts.to_owned(),
        Some(ppm) => format!("{amounts} plus {} % tax", f64::from(ppm) / 10_000.0),
        None => format!("{amounts} plus tax"),
    }
}

pub fn last_approved(price: &str) -> String {
    format!("last approved: {price}")
}

pub fn from(quantity: i64, price: &str) -> String {
    format!("{price} from {quantity}")
}

pub fn days(from: &str, until: &str) -> String {
    if until.is_empty() { format!("from {from}") } else { format!("{from} to {until}") }
}

pub fn prices(number: u32) -> String {
    count(i64::from(number), "price", "prices")
}

pub fn asked(by: &str, number: u32, reason: &str) -> String {
    let reason = if reason.is_empty() { String::new() } else { format!(": {reason}") };
    format!("{by} changes {}{reason}", prices(number))
}

pub fn more(number: u32) -> String {
    format!("and {number} more")
}

pub fn change(number: u32) -> String {
    format!("Change {}", prices(number))
}

pub fn would_change(number: u32, unchanged: u32) -> String {
    format!("{} would change, {unchanged} stay as they are", prices(number))
}

pub fn changed(number: u32) -> String {
    match number {
        0 => SAME.to_owned(),
        _ => format!("{} changed", prices(number)),
    }
}

pub fn waits(number: u32) -> String {
    format!("{} changed by more than one person may: a second person decides", prices(number))
}

pub fn charged(site: &str, sale: &str, by: &str, agreed_by: &str) -> String {
    let agreed = if agreed_by.is_empty() { String::new() } else { format!(", agreed by {agreed_by}") };
    format!("{site}, {sale}, {by}{agreed}")
}

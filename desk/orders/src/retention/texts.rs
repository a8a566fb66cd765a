//! Texts of the retention page.

use kit::texts;

pub const RETENTION: &str = "Retention";
pub const ABOUT_TO_START: &str = "change about to start";
pub const OFF: &str = "Personal data is kept until somebody erases it.";
pub const ON: &str = "Personal data is erased once a day, after these periods.";
pub const PERIODS: &str = "Periods";
pub const IN_FORCE: &str = "In force";
pub const LAST_RUN: &str = "Last run";
pub const NO_RUN: &str = "None has finished yet";
pub const CUSTOMERS: &str = "Customers";
pub const RECIPIENTS: &str = "Invoice recipients";
pub const NOTES: &str = "Notes on orders without a customer";
pub const SIGN_INS: &str = "Failed sign-ins";
pub const SIGN_INS_KEPT: &str = "90 days";
pub const CUSTOMER_MONTHS: &str = "Erase customers after (months)";
pub const CUSTOMER_HINT: &str = "1 to 600, from their last order or change. Nobody with an open order, return, refund or debt is erased. Empty: never.";
pub const INVOICE_YEARS: &str = "Erase invoice recipients after (years)";
pub const INVOICE_HINT: &str =
    "1 to 50, from the end of the year of their last invoice. Only a controller sets or shortens it. Empty: never.";
pub const CONFIRM: &str = "Our law allows keeping invoices for less than 10 years";
pub const NOTE_MONTHS: &str = "Erase notes on orders without a customer after (months)";
pub const NOTE_HINT: &str = "1 to 600, once the order is finished. Other notes go with their customer. Empty: never.";
pub const REMAINS: &str = "What remains";
pub const REMAINS_TEXT: &str = "Orders, amounts and the books stay, without names. Backups keep what they hold until you delete them. \
    Finance's internal logs keep billing details as they were entered.";
pub const SAVE: &str = "Save periods";
pub const REVIEW: &str = "Review";
pub const REVIEW_EFFECT: &str =
    "Before a new or shorter period is saved, you see how much it erases. A longer one applies at once.";
pub const SAVE_EFFECT: &str = "Erasing starts in 24 hours, and can't be undone. Until then you can call it off.";
pub const WOULD_ERASE: &str = "The first run would erase";
pub const SAVED: &str = "Periods saved";
pub const UNCHANGED: &str = "No period was changed";
pub const PENDING: &str = "Erasing is about to start";
pub const STARTS: &str = "Starts";
pub const CALL_OFF: &str = "Call off";
pub const CALLED_OFF: &str = "The change is called off";
pub const OVERDUE: &str =
    "No run has finished for two days. A run needs the order service and finance, and is tried every ten minutes.";
pub const SHOW_LOG: &str = "Show changes";
pub const CHANGED_MEANWHILE: &str = "the periods have changed meanwhile: open the page again";
pub const ONLY_CONTROLLER: &str = "only a controller may set or shorten the period of invoices";

texts! {
    too_long(value: u32, max: u32) = "{value} is more than {max}";
    confirm_first(years: u32) = "many countries require invoices to be kept for up to {years} years: confirm that yours allows less";
    up_to(count: &str) = "Up to {count}";
}

pub fn period(length: u32, unit: &str) -> String {
    match length {
        0 => "Kept".to_owned(),
        1 => format!("1 {unit}"),
        _ => format!("{length} {unit}s"),
    }
}

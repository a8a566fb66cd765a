//! Texts of the books' pages: the checklist of a month, and the items that block its close.

use kit::web::texts::count;

pub const FINANCE: &str = "Finance";
pub const CHECKS: &str = "Checks";
pub const AT_LEAST: &str = "at least";
pub const CLOSE: &str = "Close";
pub const SHOW: &str = "Show";
pub const ENTITY: &str = "Legal entity";
pub const MONTH: &str = "Month";
pub const NO_BOOKS: &str = "The books are empty";
pub const NO_FINANCE: &str = "No finance is configured for this desk";
pub const ACCOUNTS: &str = "Accounts";
pub const ENTRIES: &str = "Entries";
pub const MORE: &str = "Later entries";
pub const NOT_DONE: &str = "Not done";
pub const REASON: &str = "Reason, without names";
pub const SAYS: &str = "Details of this check";
pub const WAIVE: &str = "Accept this check as it is";
pub const WAIVED: &str = "Accepted as it is";
pub const EVERY_ENTRY: &str = "Every entry of the month";
pub const YOURS: &str = "You prepared it: somebody else approves it.";
pub const NOTHING: &str = "Nothing waits here.";
pub const DEBIT: &str = "Debit";
pub const CREDIT: &str = "Credit";
pub const TOTAL: &str = "Total";
pub const EXPORT: &str = "Export these";

/// Keys of the table of bank lines, and what they do.
pub const KEYS: [(&str, &str); 3] = [("Enter", "accept"), ("↓", "other match"), ("Tab", "next line")];
/// Headings of the table of bank lines.
pub const BANK: [&str; 4] = ["On the statement", "Bank", "Books", "Best match, and why"];
pub const ACCEPT: &str = "Accept";
pub const ELSE: &str = "Something else: book it to an account";
pub const ACCOUNT: &str = "Account";
pub const CHOOSE_ACCOUNT: &str = "Choose an account for this bank line.";
pub const BANK_CHARGES: &str = "Expenses:BankCharges";
pub const AS_PROPOSED: &str = "accepted as it was proposed at the desk";
pub const BY_HAND: &str = "booked to this account at the desk";

pub fn handed_in(by: &str) -> String {
    format!("{by} handed it in: somebody else accepts it.")
}

/// Where the bank and the books differ.
pub fn differs(amount: &str, more: bool) -> String {
    format!("{amount} {}", if more { "more" } else { "less" })
}

pub fn bank_lines(number: usize) -> String {
    match number {
        0 => "No bank line waits for you".to_owned(),
        1 => "1 bank line waits for you".to_owned(),
        number => format!("{number} bank lines wait for you"),
    }
}

pub fn accept_clear(number: usize) -> String {
    format!("Accept {number} clear ones")
}

/// Items of the checklist.
const ITEMS: &[(&str, &str)] = &[
    ("CUT_OFF", "Cut-off"),
    ("SUSPENSE", "Facts in suspense"),
    ("STOCK", "Stock as on its accounts"),
    ("UNRECEIVED", "Sold before it was received"),
    ("INTERCOMPANY", "Intercompany"),
    ("GRNI", "Received, not invoiced"),
    ("CONSIGNMENT", "Suppliers' goods that were sold"),
    ("INVOICES", "Invoices that differ"),
    ("PAYABLES", "Payables"),
    ("PAYMENTS", "Payments"),
    ("PAYOUTS", "Payouts"),
    ("PROVIDER_CLEARING", "Due from payment providers"),
    ("REFUNDS_PAYABLE", "Refunds payable"),
    ("GIFT_CARDS", "Gift card balances"),
    ("CASH", "Cash for orders in drawers"),
    ("BANK", "Bank lines and payments without a match"),
    ("OPEN_ORDERS", "Open orders"),
    ("TAX", "Tax"),
    ("TAX_SALES", "Sales in the tax report"),
    ("JOURNALS", "Journals"),
    ("VOUCHERS", "Vouchers"),
    ("CLEARING", "Clearing accounts"),
    ("TRIAL_BALANCE", "Trial balance"),
];

pub fn item(item: &str) -> &str {
    ITEMS.iter().find(|(known, _)| *known == item).map_or(item, |(_, name)| name)
}

pub fn headline(month: &str, closed: bool, failing: usize, checks: usize) -> String {
    match (closed, failing) {
        (true, _) => format!("{month} is closed"),
        (false, 0) => format!("{month} can be closed: all {checks} checks hold"),
        (false, 1) => format!("{month} stays open: 1 of {checks} checks fails"),
        (false, failing) => format!("{month} stays open: {failing} of {checks} checks fail"),
    }
}

pub fn hold(number: usize) -> String {
    if number == 1 { "1 check passes".to_owned() } else { format!("{number} checks pass") }
}

pub const SOFTLY: &str = "Softly, now";
pub const CLOSE_SOFTLY: &str = "Close softly";
pub const ONLY_YOU: &str = "Only you post after it.";
pub const FOR_GOOD: &str = "For good";
pub const CLOSE_FOR_GOOD: &str = "Close for good";
pub const AFTER_SOFT: &str = "Once all checks hold, by another person than who closed it softly.";

pub fn softly_by(who: &str) -> String {
    format!("{who} closed it softly.")
}

pub const REOPEN: &str = "Open it again";
pub const PROPOSE: &str = "Ask for it";
pub const TWO: &str = "It takes a second person.";

pub fn wants_reopened(who: &str, why: &str) -> String {
    format!("{who} asks for it: {why}")
}

pub fn versions(number: u64) -> String {
    count(
        i64::try_from(number).unwrap_or(i64::MAX),
        "trial balance stands",
        "trial balances were made: the last one stands",
    )
}

pub fn approve(amount: &str) -> String {
    format!("Approve {amount}")
}

pub const REJECT: &str = "Reject";
pub const WITHDRAW: &str = "Take it back";
pub const RELEASE: &str = "Pay it as it is";
pub const FROM_DESK: &str = "decided at the desk";

pub fn prepared(by: &str) -> String {
    format!("Prepared by {by}.")
}

pub fn handed(by: &str) -> String {
    format!("Handed in by {by}.")
}

pub fn invoice(number: &str, supplier: &str) -> String {
    format!("Invoice {number} of {supplier}")
}

pub fn payment(supplier: &str) -> String {
    format!("Payment to {supplier}")
}

pub fn entry(number: u64) -> String {
    format!("Entry {number}")
}

/// Confirmations, in the past tense.
pub mod done {
    pub fn accepted(number: usize) -> String {
        super::count(i64::try_from(number).unwrap_or(i64::MAX), "bank line accepted", "bank lines accepted")
    }

    pub const APPROVED: &str = "Approved, and posted";
    pub const REJECTED: &str = "Rejected";
    pub const WAIVED: &str = "Accepted as it is";
    pub const CLOSED_SOFTLY: &str = "Closed softly";
    pub const CLOSED: &str = "Closed for good";
    pub const PROPOSED: &str = "Asked for: a second person opens it";
    pub const REOPENED: &str = "Open again";

    pub fn others_not(number: usize, why: &str) -> String {
        format!("{number} not: {why}")
    }
}

//! Texts of the books' pages: the checklist of a month, and the items that block its close.

pub const TITLE: &str = "Close";
pub const FINANCE: &str = "Finance";
pub const ENTITY: &str = "Legal entity";
pub const MONTH: &str = "Month";
pub const NO_BOOKS: &str = "The books are empty";
pub const NO_FINANCE: &str = "Bookkeeping is not set up for this business";
pub const NOT_DONE: &str = "Not done";
pub const REASON: &str = "Reason";
pub const NO_NAMES: &str = "Leave out people's names.";

pub const CHECKS: &str = "Checks";
pub const AT_LEAST: &str = "at least ";
pub const PASSED: &str = "Passed";
pub const WAIVE: &str = "Waive check";
pub const WAIVE_LATER: &str = "This check can be waived once the month is soft-closed.";
pub const WAIVED: &str = "Waived";

pub const CLOSE: &str = "Close";
pub const SOFT_CLOSE: &str = "Soft close";
pub const ONLY_YOU: &str = "Only you can post after it.";
pub const HARD_CLOSE: &str = "Hard close";
pub const AFTER_SOFT: &str = "Needs all checks to pass, and a second person or an owner who decides alone.";
pub const REOPEN: &str = "Reopen month";
pub const PROPOSE: &str = "Request reopening";
pub const TWO: &str = "Reopening needs a second person, or an owner who decides alone.";

pub const ACCOUNTS: &str = "Accounts";
pub const ENTRIES: &str = "Journal entries";
pub const NO_ENTRIES: &str = "Nothing is posted yet.";
pub const ENTRY: &str = "Entry";
pub const DATE: &str = "Date";
pub const DESCRIPTION: &str = "Description";
pub const ORDER: &str = "Order";
pub const ACCOUNT: &str = "Account";
pub const DEBIT: &str = "Debit";
pub const CREDIT: &str = "Credit";
pub const TOTAL: &str = "Total";

pub const NOTHING: &str = "Nothing waits here.";
pub const FROM_DESK: &str = "decided at the desk";

pub const CHOOSE_ACCOUNT: &str = "Choose an account for this bank line.";
pub const AS_PROPOSED: &str = "accepted as it was proposed at the desk";
pub const BY_HAND: &str = "booked to this account at the desk";

pub const EXPORT: &str = "Export for accountant";
pub const PACKAGE: &str = "Accounting package";
pub const CURRENCY: &str = "Currency";
pub const THEIR_ACCOUNTS: &str = "Accounts in that package";
pub const XERO_CODE: &str = "Account code in Xero";
pub const QUICKBOOKS_NAME: &str = "Account name in QuickBooks";
pub const NO_MOVEMENT: &str = "No account moved in this month.";
pub const EXPORT_NOTE: &str = "The file is one journal with the month's movement on each account, opening balances included. Import it once, after the close. Your codes are remembered.";
pub const DOWNLOAD: &str = "Download journal";

kit::texts! {
    passing(number: usize) = "{number} {}", if number == 1 { "check passes" } else { "checks pass" };
    soft_closed_by(who: &str) = "Soft closed by {who}. {AFTER_SOFT}";
    reopen_requested(who: &str, why: &str) = "Requested by {who}: {why}";
    versions(number: u64) = "The trial balance is final{}.", if number > 1 { format!(", in version {number}") } else { String::new() };
    hard_close_of(month: &str, entity: &str) = "Hard close of {month}{}{entity}", if entity.is_empty() { "" } else { " for " };
    reopening_of(month: &str, entity: &str) = "Reopening of {month}{}{entity}", if entity.is_empty() { "" } else { " for " };
    accepted(number: usize) = "{number} bank {} accepted", if number == 1 { "line" } else { "lines" };
}

/// Items of the checklist.
const ITEMS: &[(&str, &str)] = &[
    ("CUT_OFF", "Cut-off"),
    ("SUSPENSE", "Suspense"),
    ("STOCK", "Stock agrees with the books"),
    ("UNRECEIVED", "Sold before it was received"),
    ("INTERCOMPANY", "Intercompany"),
    ("GRNI", "Received, not invoiced"),
    ("CONSIGNMENT", "Suppliers' goods that were sold"),
    ("INVOICES", "Blocked bills"),
    ("RECEIVABLES", "Receivables"),
    ("PAYABLES", "Payables"),
    ("PAYMENTS", "Payments"),
    ("PAYOUTS", "Payouts"),
    ("PROVIDER_CLEARING", "Due from payment providers"),
    ("REFUNDS_PAYABLE", "Refunds payable"),
    ("GIFT_CARDS", "Gift card balances"),
    ("CASH", "Cash for orders in drawers"),
    ("BANK", "Bank lines and payments without a match"),
    ("BANK_BALANCE", "Bank balances as on the statements"),
    ("UNBANKED", "Takings that have not reached the bank"),
    ("OPEN_ORDERS", "Open orders"),
    ("TAX", "Tax"),
    ("TAX_SALES", "Sales in the tax report"),
    ("UNTAXED_SALES", "Sales without tax"),
    ("VAT_RETURNS", "VAT accounts agree with the returns"),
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
        (false, 0) => format!("{month} can be closed: all {checks} checks pass"),
        (false, 1) => format!("{month} stays open: 1 of {checks} checks fails"),
        (false, failing) => format!("{month} stays open: {failing} of {checks} checks fail"),
    }
}

/// Confirmations, in the past tense.
pub mod done {
    pub const WAIVED: &str = "Check waived";
    pub const SOFT_CLOSED: &str = "Month soft closed";
    pub const CLOSED: &str = "Month closed";
    pub const PROPOSED: &str = "Reopening requested";
    pub const REOPENED: &str = "Month reopened";
}

/// Links from a check to its page.
pub mod go {
    pub const BANK: &str = "Open Bank";
    pub const SUSPENSE: &str = "Settle suspense";
    pub const ENTER_BILL: &str = "Enter bill";
    pub const BLOCKED_BILLS: &str = "Review blocked bills";
    pub const PAYABLES: &str = "Open payables";
    pub const RECEIVABLES: &str = "Open receivables";
    pub const PAYMENTS: &str = "Review payments";
    pub const PAYOUTS: &str = "Review payout differences";
    pub const JOURNALS: &str = "Review journals and vouchers";
    pub const STOCK_VALUE: &str = "Open stock value";
    pub const VAT: &str = "Open VAT returns";
    pub const REPORTS: &str = "Open reports";
    pub const ENTRIES: &str = "Open journal";
}

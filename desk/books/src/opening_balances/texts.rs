//! Texts of the pages of opening balances.

pub const TITLE: &str = "Opening balances";
pub const BANK: &str = "Bank balance";
pub const BANK_NOTE: &str = "Import your first statement, and book its opening balance with one click.";
pub const BALANCES: &str = "Trial balance";
pub const OPEN_BILLS: &str = "Open bills";
pub const OPEN_INVOICES: &str = "Open invoices";
pub const TAB_NOTES: [&str; 3] = [
    "Loans, equipment, VAT and other balances from your old books.",
    "What you still owe suppliers for purchases from before these books.",
    "What customers still owe you for sales from before these books.",
];
pub const DATE: &str = "Balances as of";
pub const DATE_HINT: &str = "The last day of your old books.";
pub const FILE: &str = "Trial balance from your old books";
pub const FILE_HINT: &str = "A workbook or CSV, as your old program exports it. Or add accounts by hand below.";
pub const OTHER_FILE: &str = "Leave it empty to read the same file again, with the columns above.";
pub const FILE_GONE: &str = "The file is no longer kept. Choose it again.";
pub const FIELDS: [(&str, &str); 5] =
    [("account", "Account"), ("name", "Account name"), ("debit", DEBIT), ("credit", CREDIT), ("balance", "Balance")];
pub const READ_FILE: &str = "Read file";
pub const OLD_ACCOUNT: &str = "In the old books";
pub const ACCOUNT: &str = "Account";
pub const DEBIT: &str = "Debit";
pub const CREDIT: &str = "Credit";
pub const CHOOSE: &str = "Choose an account";
pub const ITEMISED: &str = "Left out: entered as stock, open bills or open invoices";
pub const ADD_ACCOUNT: &str = "Add an account";
pub const BALANCES_NOTE: &str = "This prepares one journal against Opening balances, which a controller approves.";
pub const PREPARE: &str = "Prepare journal";
pub const PREPARED: &str = "Journal of opening balances prepared";
pub const NO_BALANCES: &str = "Add an account with a balance, or change one.";
pub const PENDING: &str =
    "A trial balance awaits approval under Journal. Have it approved or rejected before you enter another.";
pub const REPLACES: &str = "A trial balance is posted. The lines below replace it: only their difference is posted.";
pub const ENTERED_ALREADY: &str = "An invoice with this number is entered already.";
pub const SUPPLIER: &str = "Supplier";
pub const CUSTOMER: &str = "Customer";
pub const CUSTOMER_HINT: &str = "The name or e-mail address under Customers.";
pub const NO_SUPPLIER: &str = "Add this supplier under Suppliers first.";
pub const NO_CUSTOMER: &str =
    "No single customer has this name or address. Look it up under Customers, or add the customer there.";
pub const NUMBER: &str = "Number on the document";
pub const DOCUMENT_DATE: &str = "Its date";
pub const DUE: &str = "Due date";
pub const AMOUNT: &str = "Still open, with VAT";
pub const IS_CREDIT: &str = "This is a credit note";
pub const DOCUMENT_NOTE: &str =
    "Its VAT belongs to your old books, so none is posted. A controller approves it, unless it is a credit note.";
pub const ENTER: &str = "Enter";
pub const SEE_WAITING: &str = "See those that wait for approval";

kit::texts! {
    entered(number: &str, is_posted: bool) = "{number} is entered{}", if is_posted { "" } else { ", and waits for approval" };
    too_many(count: usize) = "it has more than {count} accounts with a balance, so split it";
    not_read(why: &str) = "The file is not read: {why}.";
    file_notes(notes: &str) = "About this file: {notes}.";
}

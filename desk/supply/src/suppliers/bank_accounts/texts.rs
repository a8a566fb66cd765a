//! Texts of bank accounts.

pub(super) const ACCOUNT: &str = "Bank account";
pub(super) const ACCOUNTS: &str = "Suppliers' bank accounts";
pub(super) const SUPPLIER: &str = "Supplier";
pub(super) const HOLDER: &str = "Account holder";
pub(super) const HOLDER_HINT: &str = "Exactly as the bank knows the name.";
pub(super) const IBAN: &str = "IBAN";
pub(super) const BIC: &str = "BIC";
pub(super) const BIC_HINT: &str = "Needed outside SEPA.";
pub(super) const WITHOUT_IBAN: &str = "For an account without an IBAN:";
pub(super) const BANK_COUNTRY: &str = "Bank's country";
pub(super) const BANK_CODE: &str = "Sort code or routing number";
pub(super) const NUMBER: &str = "Account number";
pub(super) const TOWN: &str = "Holder's town";
pub(super) const TOWN_HINT: &str = "Banks ask for it on payments abroad.";
pub(super) const COUNTRY: &str = "Holder's country";
pub(super) const ALL: &str = "All";
pub(super) const SEARCH: &str = "Supplier or account";
pub(super) const STATUS: &str = "Status";
pub(super) const PENDING: &str = "Awaiting approval";
pub(super) const UNVERIFIED: &str = "Not verified";
pub(super) const VERIFIED: &str = "Verified";
pub(super) const REJECTED: &str = "Rejected";
pub(super) const REPLACED: &str = "Replaced";
pub(super) const WITHDRAWN: &str = "Withdrawn";
pub(super) const ENTERED: &str = "Entered";
pub(super) const ENTERED_BY: &str = "Entered by";
pub(super) const APPROVED_BY: &str = "Approved by";
pub(super) const DECIDED_BY: &str = "Decided by";
pub(super) const VERIFIED_BY: &str = "Verified by";
pub(super) const HISTORY: &str = "History";
pub(super) const DETAIL: &str = "Detail";
pub(super) const BEFORE: &str = "In use";
pub(super) const AFTER: &str = "New";
pub(super) const OPEN: &str = "Open";
pub(super) const ADD: &str = "Add an account";
pub(super) const CHANGE: &str = "Change the account";
pub(super) const NEW_ACCOUNT: &str = "New bank account";
pub(super) const SUBMIT: &str = "Submit for approval";
pub(super) const SUBMIT_NOTE: &str = "Payment runs pay this account once it is approved and verified.";
pub(super) const APPROVE: &str = "Approve account";
pub(super) const REJECT: &str = "Reject";
pub(super) const REASON: &str = "Reason";
pub(super) const VERIFY: &str = "Mark as verified";
pub(super) const HOW: &str = "Who confirmed it, and how";
pub(super) const WITHDRAW: &str = "Stop payments to this account";
pub(super) const CALL: &str =
    "Call the supplier on a number that you had before. Never use one from the message that announced the account.";
pub(super) const NONE: &str = "No approved account. This supplier can't be in a payment run.";
pub(super) const NOT_PAID: &str = "Payment runs leave this supplier out until the account is verified.";
pub(super) const NO_ACCOUNTS: &str = "No bank accounts yet. Add one on a supplier's page.";
pub(super) const APPROVED: &str = "Account approved";
pub(super) const YOURS: &str = "You entered this account, so another person must check it.";
pub(super) const NO_SUPPLIER: &str = "there is no such supplier";
pub(super) const MERGED: &str = "this supplier was merged: enter the account for the supplier that remains";
pub(super) const NOT_PENDING: &str = "this account does not wait for approval";
pub(super) const NOT_IN_USE: &str = "this account is not in use";
pub(super) const ANOTHER_PENDING: &str =
    "another account of this supplier waits for approval: approve or reject that one first";
pub(super) const PEOPLE_ONLY: &str = "a bank account takes two people, so a system's key can't enter one";
pub(super) const REUSED: &str = "this request came before with another account";

kit::texts! {
    account_of(name: &str) = "Bank account of {name}";
    changed(name: &str, first: &str, second: &str) = "{name} has a new bank account, entered by {first} and approved by {second}";
    shared(names: &str) = "This is also the account of {names}.";
    other_country(bank: &str, seat: &str) = "The bank's country ({bank}) is not the supplier's ({seat}).";
    note_length(field: &str, max: usize) = "write a {field} of 1 to {max} characters";
}

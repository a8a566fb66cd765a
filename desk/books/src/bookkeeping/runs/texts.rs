//! Texts of payment runs.

pub(super) const RUN: &str = "Payment run";
pub(super) const NEW: &str = "New payment run";
pub(super) const NO_RUNS: &str = "No payment runs yet";
pub(super) const ACCOUNTS: &str = "Bank accounts";
pub(super) const READY: &str = "Ready for the bank";
pub(super) const EXPORTED: &str = "Exported";
pub(super) const PAY_FROM: &str = "Pay from";
pub(super) const LEDGER_ACCOUNT: &str = "Ledger account";
pub(super) const PREPARE: &str = "Prepare run";
pub(super) const PREPARE_NOTE: &str =
    "Each supplier gets one payment, less its credit notes. Nothing is posted until the approved run is downloaded.";
pub(super) const NOTHING_DUE: &str = "No bills that a run can pay are due by this day.";
pub(super) const LEFT_OUT: &str = "Due, but not in this run";
pub(super) const NO_ACCOUNT: &str = "No approved bank account";
pub(super) const BLOCKED: &str = "Supplier is blocked";
pub(super) const IN_CREDIT: &str = "Credit notes cover the bills";
pub(super) const NEXT_RUN: &str = "This run is full: prepare another one";
pub(super) const UNVERIFIED: &str = "Bank account not verified: open the supplier to do so";
pub(super) const VERIFY: &str = "Verify the account";
pub(super) const STOPPED: &str = "Stopped";
pub(super) const APPROVAL: &str = "Account approval";
pub(super) const FILE: &str = "Bank file";
pub(super) const PREPARED: &str = "Payment run prepared";
pub(super) const APPROVED: &str = "Payment run approved";
pub(super) const TAKEN_OUT: &str = "Payment taken out. Its bills are open again";
pub(super) const TAKE_OUT: &str = "Take out";
pub(super) const TAKE_OUT_REASON: &str = "Taken out of its payment run";
pub(super) const REJECT: &str = "Reject the run";
pub(super) const CHECK: &str = "Check each amount and account before you approve.";
pub(super) const HAS_PROBLEMS: &str = "Take out the payments that can no longer be made. The others can then go ahead.";
pub(super) const NEXT_STEP: &str = "Next step";
pub(super) const FORMAT: &str = "File format";
pub(super) const DOWNLOAD: &str = "Download bank file";
pub(super) const DOWNLOAD_AGAIN: &str = "Download again";
pub(super) const DOWNLOAD_NOTE: &str = "The download posts the payments. Upload the file to your bank once.";
pub(super) const DOWNLOADS: &str = "Downloads";
pub(super) const NO_FORMAT: &str = "choose the file's format";
pub(super) const NONE_TICKED: &str = "tick at least one bill";
pub(super) const SEEMS_PAID: &str = "A bank line seems to have paid it: match that first";
pub(super) const SOME_SEEM_PAID: &str =
    "A line on a bank statement seems to have paid a bill of this run already. Look under Bank before you go on.";
pub(super) const STALE: &str =
    "a ticked bill went into another payment, or was put on hold, meanwhile: check the list again";

kit::texts! {
    run(day: &str) = "Payment run of {day}";
    exported(by: &str, day: &str) = "{by} downloaded this run on {day}. Another download is a repeat: send it only if the bank has not accepted the first file.";
    approved(first: &str, second: &str, day: &str) = "Entered by {first}, approved by {second} on {day}";
    differs(name: &str) = "the bank account of {name} is no longer the approved one";
    unverified(name: &str) = "nobody has verified the bank account of {name} with the supplier";
    blocked(name: &str) = "{name} is blocked, and can't be paid";
}

//! Numbers and subjects of invoices and credit notes to customers, the same at finance and at the desk.

/// A credit note's `number` is its place in the series of credit notes plus this, so that one number finds any document.
pub const CREDIT_NOTES_AFTER: u64 = 1_000_000_000_000;
/// Stands between the issuer's prefix and that place: `UK-CN-7`.
pub const CREDIT_NOTE_MARK: &str = "CN-";

/// A document's subject without the ids of refunds and vouchers, which mean nothing to its recipient.
#[must_use]
pub fn subject(about: &str) -> &str {
    match about.split_once("refund ") {
        Some(("kept of ", _)) => "Kept of the refund",
        Some(_) => "Price reduction",
        None if about.starts_with("voucher ") => "Price correction",
        None => about,
    }
}

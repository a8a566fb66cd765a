//! Texts of the bill inbox.

pub const ACTIONS: &str = "Actions";
pub const ALREADY_ENTERED: &str = "This document's bill is entered already.";
pub const BILLS: &str = "Bills";
pub const BILLS_MISSING: &str = "Finance does not answer, so bills may be missing here.";
pub const BILL_DATE: &str = "bill date";
pub const BILL_ENTERED: &str = "Bill entered";
pub const CHANGED: &str = "Nothing was saved: somebody discarded or reopened this document meanwhile.";
pub const CHANGE_ORDER: &str = "Match with another purchase order, or none";
pub const CHECKED: &str = "I have checked the warnings at the top";
pub const COUNT_LABEL: &str = "to review";
pub const DATE: &str = "Date";
pub const DISCARD: &str = "Discard";
pub const DISCARDED: &str = "Discarded";
pub const DOCUMENT: &str = "Document";
pub const DOWNLOAD: &str = "Download";
pub const DUE_DATE: &str = "due date";
pub const DUPLICATE: &str = "Possible duplicate:";
pub const ELECTRONIC: &str = ". Read from its electronic invoice (Factur-X).";
pub const EMPTY: &str = "No documents to review";
pub const ENTERED: &str = "Entered";
pub const ENTER_BILL: &str = "Enter bill";
pub const FILE: &str = "Bill or credit note";
pub const FILE_HINT: &str = "A PDF of up to 10 MB, with one bill in it.";
pub const INBOX: &str = "Bill inbox";
pub const INBOX_LINE: &str = "PDFs that you or your suppliers upload. Nothing is posted until you enter the bill.";
pub const LINES_DIFFER: &str = "The lines below differ from the document: not all its rows were recognised. Correct them before you trust the match.";
pub const MATCH_IT: &str = "Match it";
pub const NOT_CHECKED: &str = "Check the warnings, then tick the box.";
pub const NOT_DEDUCTED: &str = "If it is a part of this total, enter it under Already paid.";
pub const NOT_READ: &str = "Could not be read";
pub const NO_BILLS: &str = "No bills yet";
pub const NO_DOCUMENT: &str = "the inbox has no such document";
pub const NO_RATE: &str = "No single tax rate was found. If the bill has tax, enter its rates.";
pub const NO_SUPPLIER: &str =
    "No known supplier was recognised. Choose one, or add them under Suppliers and open this page again.";
pub const NUMBER: &str = "Number";
pub const PREPAID: &str = "Prepaid";
pub const PRO_FORMA: &str = "This looks like a pro forma invoice, quote, statement or reminder. If you enter it as well as the bill, you pay twice.";
pub const PURCHASE_ORDER: &str = "Purchase order";
pub const REASON: &str = "Reason";
pub const REOPEN: &str = "Return to the inbox";
pub const REOPENED: &str = "Returned to the inbox";
pub const SAME_AMOUNT: &str = "has the same total and date.";
pub const SAME_NUMBER: &str = "has the same number.";
pub const SEARCH: &str = "Search";
pub const SUPPLIER: &str = "Supplier";
pub const THE_SUPPLIER: &str = "the supplier";
pub const TOO_COMPLEX: &str = "the PDF is damaged, or too complex to read: print it to a new PDF";
pub const TOTAL: &str = "Total";
pub const TO_REVIEW: &str = "To review";
pub const UPLOAD: &str = "Upload";
pub const UPLOADED: &str = "Uploaded";
pub const UPLOADED_BEFORE: &str = "This file was uploaded before";

kit::texts! {
    ambiguous(name: &str, one: &str, other: &str) = "The {name} is ambiguous: it may mean {one} or {other}.";
    currency_assumed(code: &str) = "The document's currency is not clear. Check that it is {code}.";
    deduction(amount: &str, label: &str, advice: &str) = "Unusual deduction of {amount} (“{label}”). {advice}";
    proposed_as_paid(amount: &str) = "{amount} is proposed as already paid, so payments pay only the rest.";
    discarded(reason: &str) = "Discarded: {reason}";
    due_early(agreed: &str) = "The bill asks for payment earlier than the supplier's terms, which give {agreed}.";
    large_discount(percent: i64) = "It is more than {percent} % of the total.";
    new_account(account: &str, name: &str) = "New bank details: {account} is not the approved account of {name}. Phone them on a number that you \
        already have, because the bill may be forged. Entering it does not change their account.";
    no_account(account: &str, name: &str) = "New bank details: the bill gives {account}, and {name} has no approved account. Confirm it by phone \
        before you add it to the supplier.";
    nothing_to_bill(order: &str) = "Purchase order {order} is unknown, or all its goods are billed already.";
    other_order(order: &str) = "The document refers to order {order}, and is not matched with it.";
    other_sender(sender: &str, chosen: &str) = "The document seems to come from {sender}, not from {chosen}.";
    reader_failed(error: &str) = "the PDF could not be read just now ({error}): try again";
    too_many_uploads(most: usize) = "{most} files for this order wait for review already";
    totals_differ(printed: &str, embedded: &str) = "The printed total is {printed}, but the electronic invoice in the file has {embedded}.";
    type_it(reason: &str) = "{reason}. Type the bill from the document.";
    uploaded_by(by: &str) = "Uploaded by {by}, ";
}

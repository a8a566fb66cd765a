//! Texts of invoices and credit notes, and of their list.

use stockmesh_proto::feed::v1::UntaxedReason;
use stockmesh_proto::finance::v1::{Bill, BillIssuer, BillKind, BillTax};
use stockmesh_types::money::rate_percent;

pub const INVOICES: &str = "Invoices";
pub const DOCUMENT: &str = "Document";
pub const NOT_LISTED: &str = "Invoices can't be shown now, because Finance does not answer.";
pub const NO_SUCH_DOCUMENT: &str = "there is no such invoice or credit note";
pub const NO_DETAILS: &str = "Billing details are missing";
pub const ERASED: &str = "Recipient erased";
pub const NOT_VALID: &str = "This is not a valid tax document without its recipient.";

pub const BILL_TO: &str = "Bill to";
pub const NUMBER: &str = "Number";
pub const CREDIT_TO: &str = "Credit to";
pub const CREDIT_NUMBER: &str = "Credit note number";
pub const DATE: &str = "Date";
pub const SUPPLY_DATE: &str = "Date of supply";
pub const DUE_DATE: &str = "Due date";
pub const ORDER: &str = "Order";
pub const REFERENCE: &str = "Your reference";

pub const DESCRIPTION: &str = "Description";
pub const QUANTITY: &str = "Quantity";
pub const UNIT_PRICE: &str = "Unit price";
pub const DISCOUNT: &str = "Discount";
pub const TAX: &str = "Tax";
pub const EXEMPT: &str = "Exempt";
pub const NET: &str = "Net amount";
pub const NET_TOTAL: &str = "Total excluding tax";
pub const TOTAL: &str = "Total";
pub const COUPONS: &str = "Paid by manufacturers' coupons";
pub const PAID: &str = "Paid with the order";
pub const AMOUNT_DUE: &str = "Amount due";
pub const AMOUNT_CREDITED: &str = "Amount credited";
pub const SET_OFF: &str = "Unless it paid for an exchange, this credit is set off against what is owed for the order. Any remainder is refunded.";
pub const REFUNDED: &str = "The amount is refunded in the way that the sale was paid.";
pub const PAID_AT_TILL: &str = "Paid at the till.";
pub const PAID_WITH_ORDER: &str =
    "Your payments for the order settle this invoice. Pay only what is still open on the order.";
pub const RECEIPT: &str = "Receipt";
pub const ISSUE_INVOICE: &str = "Issue invoice";
pub const REQUESTED: &str = "An invoice is requested, and is issued when the order ships. To ask for payment before then, send the pro forma invoice.";
pub const PRO_FORMA: &str = "Pro forma invoice";
pub const NO_TAX_INVOICE: &str = "This is not a tax invoice. The invoice follows when the order ships.";
pub const PAID_IN_FULL: &str = "Paid in full.";
pub const MAILED: &str = "Mailed";
pub const ELECTRONIC: &str = "E-invoice";
pub const XML: &str = "XML";
pub const REMINDER_START: &str = "Our records show that these invoices are overdue:";
pub const REMINDER_END: &str =
    "Please pay them now, quoting their numbers. If you have paid in the last few days, please ignore this mail.";

kit::texts! {
    as_pdf(title: &str) = "{title} (PDF)";
    vat_number(number: &str) = "VAT number {number}";
    company_number(number: &str) = "Company number {number}";
    amounts_in(currency: &str) = "Amounts are in {currency}. Prices exclude tax.";
    tax_on(tax: &str, base: &str) = "{tax} on {base}";
    no_tax_on(base: &str) = "No tax on {base}";
    exempt(base: &str) = "Exempt from VAT: {base}";
    pay(due: &str, number: &str) = "Please pay by {due}, quoting {number}.";
    pay_ahead(order: &str) = "Please pay in advance, quoting {order}.";
    still_due(amount: &str) = "{amount} of it is still due.";
    corrects(invoices: &str) = "This credit note corrects invoice {invoices}.";
    iban(iban: &str) = "IBAN {iban}";
    mail_subject(title: &str, seller: &str) = "{title} from {seller}";
    greeting(name: &str) = "Dear {name},";
    attached(title: &str, amount: &str) = "{title} for {amount} is attached.";
    reminder_subject(level: u32, seller: &str) = "Payment reminder {level} from {seller}";
    overdue(number: &str, amount: &str, due: &str) = "{number}: {amount}, due on {due}";
    unprintable(first: char) = "No font was found for U+{:04X}. Characters that this copy can't print appear as boxes. \
        The electronic invoice has the full names and addresses.", u32::from(first);
}

pub fn kind(bill: &Bill) -> &'static str {
    match bill.kind() {
        BillKind::CreditNote => "Credit note",
        BillKind::ProForma => PRO_FORMA,
        BillKind::Invoice | BillKind::Unspecified => "Invoice",
    }
}

pub fn title(bill: &Bill) -> String {
    format!("{} {}", kind(bill), bill.bill_id)
}

/// The number that a payer quotes. A bank line pays an order that is not on account by naming it.
pub fn payment_reference(bill: &Bill) -> &str {
    if bill.unpaid_minor > 0 { &bill.order_id } else { &bill.bill_id }
}

/// The name of an order's charge, which a line has in place of an item.
pub fn charge(word: &str) -> Option<&'static str> {
    match word {
        "delivery" => Some("Delivery"),
        "gift-wrap" => Some("Gift wrap"),
        "service" => Some("Service"),
        _ => None,
    }
}

/// A tax rate: `20%`, `5.75%`.
pub fn rate(rate_ppm: u32) -> String {
    format!("{}%", rate_percent(rate_ppm))
}

pub fn tax(tax: &BillTax) -> String {
    format!("{} {} ({})", if tax.vat { "VAT" } else { "Sales tax" }, rate(tax.rate_ppm), tax.jurisdiction)
}

/// The statement that an invoice without VAT must carry.
pub fn untaxed(reason: UntaxedReason) -> &'static str {
    match reason {
        UntaxedReason::Unspecified => "",
        UntaxedReason::ReverseCharge => "Reverse charge: the customer accounts for the VAT.",
        UntaxedReason::IntraCommunity => "Intra-community supply, exempt from VAT.",
        UntaxedReason::Export => "Export, exempt from VAT.",
        UntaxedReason::Exempt => "Exempt from VAT.",
    }
}

/// The account that customers pay to, a line for each way to write it.
pub fn bank_details(issuer: &BillIssuer) -> Vec<String> {
    let pairs: Vec<&str> = (0..3).filter_map(|at| issuer.sort_code.get(2 * at..2 * at + 2)).collect();
    let uk =
        (!pairs.is_empty()).then(|| format!("Sort code {}, account number {}", pairs.join("-"), issuer.account_number));
    uk.into_iter().chain((!issuer.iban.is_empty()).then(|| iban(&issuer.iban))).collect()
}

pub const MARKETPLACE_BUYER: &str = "the books can't forget a name or an address, so they get none of a marketplace's buyer: invoice through the marketplace";

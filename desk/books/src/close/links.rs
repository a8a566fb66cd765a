//! The page on which each check of the close is settled, or at least explained.

use kit::web::request::address;
use kit::web::service_client::ServiceClient;

use super::texts as say;

const ENTER_BILL: &str = "stockmesh.finance.v1.PayableService/ReceiveInvoice";

/// The address and text of a check's link.
pub fn settling(client: &ServiceClient, check: &str, entity: &str) -> (String, &'static str) {
    let none = ("", "");
    let (path, filter, text) = match check {
        "BANK" | "BANK_BALANCE" | "UNBANKED" => ("/bank", none, say::go::BANK),
        "SUSPENSE" => ("/journal/suspense", none, say::go::SUSPENSE),
        "GRNI" if client.may(ENTER_BILL) => ("/payables/new", none, say::go::ENTER_BILL),
        "INVOICES" => ("/payables/bills", ("view", "blocked"), say::go::BLOCKED_BILLS),
        "PAYABLES" | "GRNI" | "CONSIGNMENT" => ("/payables", none, say::go::PAYABLES),
        "RECEIVABLES" => ("/receivables", none, say::go::RECEIVABLES),
        "PAYMENTS" => ("/payables/payments", ("view", "pending"), say::go::PAYMENTS),
        "PAYOUTS" | "PROVIDER_CLEARING" => ("/journal/payouts", none, say::go::PAYOUTS),
        "JOURNALS" | "VOUCHERS" => ("/journal/manual", ("view", "pending"), say::go::JOURNALS),
        "STOCK" | "UNRECEIVED" => ("/reports/stock-value", none, say::go::STOCK_VALUE),
        "UNTAXED_SALES" | "VAT_RETURNS" => ("/vat", none, say::go::VAT),
        "TAX" | "TAX_SALES" | "TRIAL_BALANCE" => ("/reports", none, say::go::REPORTS),
        "REFUNDS_PAYABLE" => ("/journal", ("account", "Liabilities:RefundsPayable"), say::go::ENTRIES),
        "GIFT_CARDS" => ("/journal", ("account", "Liabilities:GiftCards"), say::go::ENTRIES),
        _ => ("/journal", none, say::go::ENTRIES),
    };
    (address(path, &[("entity", entity), filter]), text)
}

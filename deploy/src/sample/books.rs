//! The sample's open bills, and the terms of its trade customer.
//!
//! Must not know: stock and orders.

use stockmesh_proto::feed::v1::{CustomerDetails, SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax};
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{
    ApproveCustomerTermsRequest, ProposeCustomerTermsRequest, ReceiveInvoiceRequest, ReleaseInvoiceRequest,
    SetCustomerDetailsRequest,
};

use super::{CURRENCY, Shop};

pub(super) const TRADE_CUSTOMER: &str = "dales-outfitters";
pub(super) const TRADE_NAME: &str = "Dales Outfitters";
/// Supplier, account, pence without VAT, and days until it is due. They are small, because the books hold only today's sales.
const BILLS: [(&str, &str, i64, i64); 3] = [
    ("example-boxes", "Expenses:Packaging", 8_400, -3),
    ("example-energy", "Expenses:Utilities", 19_250, 5),
    ("example-print", "Expenses:Marketing", 12_000, 21),
];

pub(super) async fn enter(shop: &Shop) -> anyhow::Result<()> {
    for (number, (supplier, account, net_minor, days)) in (1_001_u32..).zip(BILLS) {
        let tax = SupplierInvoiceTax {
            jurisdiction: "GB".into(),
            rate_ppm: 200_000,
            taxable_minor: net_minor,
            tax_minor: net_minor / 5,
            irrecoverable: false,
            ..Default::default()
        };
        let invoice = Some(SupplierInvoiceReceived {
            invoice_id: format!("BILL-{number}"),
            supplier: supplier.into(),
            invoice_number: (7 * number).to_string(),
            entity: shop.entity.clone(),
            currency_code: CURRENCY.into(),
            invoice_date: shop.in_days(days - 30),
            due_date: shop.in_days(days),
            lines: vec![SupplierInvoiceLine { account: account.into(), net_minor, ..Default::default() }],
            total_minor: net_minor + tax.tax_minor,
            taxes: vec![tax],
            ..Default::default()
        });
        let request = ReceiveInvoiceRequest {
            request_id: shop.request_id(&format!("bill {number}")),
            invoice,
            ..Default::default()
        };
        call!(shop.sam.finance, PayableServiceClient, receive_invoice, request)?;
        // A bill without a purchase order waits for a second person.
        let (invoice_id, reason) = (format!("BILL-{number}"), "As agreed".into());
        let request = ReleaseInvoiceRequest {
            request_id: shop.request_id(&format!("release of bill {number}")),
            invoice_id,
            reason,
            ..Default::default()
        };
        call!(shop.owner.finance, PayableServiceClient, release_invoice, request)?;
    }
    let details = Some(CustomerDetails {
        name: TRADE_NAME.into(),
        street: "14 Example Road".into(),
        city: "York".into(),
        postal_code: "YO1 0ZZ".into(),
        country_code: "GB".into(),
        ..Default::default()
    });
    let customer = TRADE_CUSTOMER.into();
    let request = SetCustomerDetailsRequest {
        request_id: shop.request_id("trade customer"),
        customer,
        details,
        ..Default::default()
    };
    call!(shop.sam.finance, BillingServiceClient, set_customer_details, request)?;
    let request = ProposeCustomerTermsRequest {
        request_id: shop.request_id("credit"),
        entity: shop.entity.clone(),
        customer: TRADE_CUSTOMER.into(),
        currency_code: CURRENCY.into(),
        payment_days: 30,
        credit_limit_minor: 500_000,
        reason: "A stockist of many years".into(),
        ..Default::default()
    };
    call!(shop.sam.finance, ReceivableServiceClient, propose_customer_terms, request)?;
    let request = ApproveCustomerTermsRequest {
        request_id: shop.request_id("approval of credit"),
        entity: request.entity,
        customer: request.customer,
        currency_code: request.currency_code,
        ..Default::default()
    };
    call!(shop.owner.finance, ReceivableServiceClient, approve_customer_terms, request).map(drop)
}

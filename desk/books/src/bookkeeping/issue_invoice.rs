//! The form that issues an invoice on request, for an order or a till sale that is not on account.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address, encoded};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, Head, Reply};
use maud::html;
use stockmesh_desk_core::cases::nth_request;
use stockmesh_proto::feed::v1::CustomerDetails;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::{GetCustomerDetailsRequest, IssueInvoiceRequest, SetCustomerDetailsRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::customer_forms::{DETAILS, details_editor, read_details};
use super::finance::{admit, document_id, plain, read};
use super::{invoices, texts as say};
use crate::invoices::{ISSUE, ISSUE_ADDRESS, billed_as, check_billable, typed_details};

const SITE: Field = Field::site("site", say::STORE).path("node");
const RECEIPT: Field = Field::text("receipt", say::RECEIPT_NUMBER).max_length(64).path("sale_id");

/// The order of the address, and its customer; both are empty for a till sale.
fn subject(visitor: &Visitor) -> (&str, &str) {
    (visitor.query.get("order").trim(), visitor.query.get("customer").trim())
}

fn page(visitor: &Visitor, editor: &Editor) -> Reply {
    let (order, customer) = subject(visitor);
    let content = html! {
        div.card { div.body { div.fields {
            @if order.is_empty() { (editor.field(&SITE)) (editor.field(&RECEIPT)) }
            @for field in &DETAILS { (editor.field(field)) }
        } } }
        (editor.savebar(say::ISSUE_NOTE, say::ISSUE_INVOICE))
    };
    let head = if order.is_empty() {
        Head::new(say::INVOICE_TILL_SALE)
    } else {
        Head::new(say::ISSUE_INVOICE).line(say::invoice_for(order))
    };
    Ok(visitor.page(head, editor.form(&address(ISSUE_ADDRESS, &[("order", order), ("customer", customer)]), content)))
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, ISSUE)?;
    let (client, (order, customer)) = (visitor.client(), subject(&visitor));
    check_billable(&visitor.desk, customer).await?;
    let request = GetCustomerDetailsRequest { customer: billed_as(&visitor.desk, customer, order).await? };
    let stored = if customer.is_empty() {
        None
    } else {
        read!(client, BillingServiceClient::get_customer_details, request).await?.details
    };
    let usual = typed_details(&visitor.desk, customer, "").await?;
    let details = match (stored, typed_details(&visitor.desk, customer, order).await?) {
        // They gave a new address with this order.
        (Some(stored), Some(typed)) if typed.name == stored.name && Some(&typed) != usual.as_ref() => {
            let CustomerDetails { street, city, postal_code, country_code, .. } = typed;
            CustomerDetails { street, city, postal_code, country_code, ..stored }
        }
        (stored, typed) => stored.or(typed).unwrap_or_default(),
    };
    page(&visitor, &details_editor(&visitor, customer, details).await?)
}

/// Returns the number of the sale's first invoice; `None`: nothing has shipped.
async fn issue(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<Option<String>, Reject> {
    check_billable(&visitor.desk, subject(visitor).1).await?;
    let (client, (order, customer), details) = (visitor.client(), subject(visitor), Some(read_details(editor)?));
    let (node, sale_id) = if order.is_empty() {
        (editor.text(&SITE)?, editor.text(&RECEIPT)?)
    } else {
        (String::new(), order.to_owned())
    };
    let customer = if customer.is_empty() { document_id("till", &request_id) } else { customer.to_owned() };
    // The details may differ after a refusal, so each attempt is a request of its own. Setting them twice changes nothing.
    let message = SetCustomerDetailsRequest {
        request_id: new_request_id(),
        customer: billed_as(&visitor.desk, &customer, order).await?,
        details,
        person: client.person(),
    };
    ask!(client, finance, BillingServiceClient::set_customer_details, message).await.map_err(plain)?;
    let message = IssueInvoiceRequest {
        request_id: nth_request(&request_id, 1),
        sale_id,
        node,
        customer: customer.clone(),
        person: client.person(),
    };
    match ask!(client, finance, BillingServiceClient::issue_invoice, message).await {
        Ok(answer) => match answer.bills.into_iter().next() {
            Some(bill) if order.is_empty() && bill.customer != customer => Err(editor.blame(
                &RECEIPT,
                Reject::new(Reason::InvalidValue, say::invoiced_already(&bill.bill_id, &bill.customer_name)),
            )),
            bill => Ok(bill.map(|bill| bill.bill_id)),
        },
        Err(reject) if reject.reason == Reason::UnknownOrder && order.is_empty() => {
            Err(editor.blame(&RECEIPT, Reject::new(reject.reason, say::NO_SUCH_SALE)))
        }
        Err(reject) => Err(plain(reject)),
    }
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, ISSUE)?;
    let editor = Editor::submitted(&visitor.locale, &form);
    match issue(&visitor, &editor, form.request()?).await {
        Ok(number) => {
            let next = match subject(&visitor) {
                ("", _) => address(invoices::ADDRESS, &[("view", "all"), ("q", number.as_deref().unwrap_or_default())]),
                (order, _) => format!("/orders/{}", encoded(order)),
            };
            let done = number.map_or_else(|| say::INVOICE_FOLLOWS.to_owned(), |number| say::invoice_issued(&number));
            Ok(visitor.finish(&next, Ok(Flash::done(done))))
        }
        Err(reject) => {
            editor.refuse(reject);
            page(&visitor, &editor)
        }
    }
}

//! A customer's terms and credit, as finance has them.

use kit::web::locale::Locale;
use kit::web::request::address;
use kit::web::service_client::{ServiceClient, ask, soon};
use kit::web::{Tone, facts, notice};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{ListNodesRequest, Node};
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{
    CheckCreditRequest, CheckCreditResponse, CustomerBalance, GetCustomerDetailsRequest,
};
use stockmesh_service::all_pages;
use stockmesh_types::Reject;

use super::texts as say;

/// The form of billing details in the books, and its method.
pub const DETAILS: &str = "/receivables/details";
pub const SET_DETAILS: &str = "stockmesh.finance.v1.BillingService/SetCustomerDetails";
pub const CHECK: &str = "stockmesh.finance.v1.ReceivableService/CheckCredit";

/// All sites, with their places and legal entities.
pub async fn nodes(client: &ServiceClient) -> Result<Vec<Node>, Reject> {
    Ok(all_pages!(nodes, |page_token| {
        let message = ListNodesRequest { page_size: 1_000, page_token };
        soon(ask!(client, coordinator, NetworkServiceClient::list_nodes, message)).await?
    }))
}

pub async fn check(client: &ServiceClient, message: CheckCreditRequest) -> Result<CheckCreditResponse, Reject> {
    soon(ask!(client, finance, ReceivableServiceClient::check_credit, message)).await
}

/// A warning for an order on account, unless finance confirms that it has the customer's billing details.
pub async fn billing_notice(client: &ServiceClient, customer: &str) -> Html {
    let message = GetCustomerDetailsRequest { customer: customer.to_owned() };
    let text = match soon(ask!(client, finance, BillingServiceClient::get_customer_details, message)).await {
        Ok(found) if found.details.is_some() => return html! {},
        Ok(_) => say::NO_BILLING,
        Err(_) => say::BILLING_UNKNOWN,
    };
    // A new tab keeps the form that shows the warning.
    let form = address(DETAILS, &[("id", customer)]);
    let link = html! { @if client.may(SET_DETAILS) { " " a href=(form) target="_blank" { (say::ADD_BILLING) } } };
    notice(Tone::Care, html! { (text) (link) })
}

pub fn render(balance: &CustomerBalance, locale: &Locale) -> Html {
    let money = |minor| locale.money(minor, &balance.currency_code);
    let unless_zero = |minor| if minor == 0 { String::new() } else { money(minor) };
    let limit = if balance.has_limit {
        money(balance.credit_limit_minor)
    } else {
        say::default_limit(&money(balance.available_minor + balance.open_minor + balance.on_order_minor))
    };
    let overdue =
        [balance.days_1_30_minor, balance.days_31_60_minor, balance.days_61_90_minor, balance.days_over_90_minor];
    facts(&[
        (say::TERMS, &say::days(balance.payment_days)),
        (say::LIMIT, &limit),
        (say::OPEN, &money(balance.open_minor)),
        (say::OVERDUE, &unless_zero(overdue.into_iter().sum::<i64>())),
        (say::ON_ORDER, &unless_zero(balance.on_order_minor)),
        (say::CREDIT_LEFT, &money(balance.available_minor)),
    ])
}

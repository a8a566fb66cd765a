//! A customer's terms and credit, as finance has them.

use kit::web::facts;
use kit::web::locale::Locale;
use kit::web::service_client::{ServiceClient, ask, soon};
use maud::Markup;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{ListNodesRequest, Node};
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{CheckCreditRequest, CheckCreditResponse, CustomerBalance};
use stockmesh_types::Reject;

use super::texts as say;

pub const CHECK: &str = "stockmesh.finance.v1.ReceivableService/CheckCredit";

/// All sites, with their places and legal entities.
pub async fn nodes(client: &ServiceClient) -> Result<Vec<Node>, Reject> {
    let (mut nodes, mut page_token) = (Vec::new(), String::new());
    loop {
        let message = ListNodesRequest { page_size: 1_000, page_token };
        let page = soon(ask!(client, coordinator, NetworkServiceClient::list_nodes, message)).await?;
        nodes.extend(page.nodes);
        if page.next_page_token.is_empty() {
            return Ok(nodes);
        }
        page_token = page.next_page_token;
    }
}

pub async fn check(client: &ServiceClient, message: CheckCreditRequest) -> Result<CheckCreditResponse, Reject> {
    soon(ask!(client, finance, ReceivableServiceClient::check_credit, message)).await
}

pub fn render(balance: &CustomerBalance, locale: &Locale) -> Markup {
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

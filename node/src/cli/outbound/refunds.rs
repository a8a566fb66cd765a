//! Verbs for refunds. A refund is either requested from the coordinator, or paid at the site within the site's limit.

use stockmesh_proto::convert::principal_text;
use stockmesh_service::request::{Approval, Rejection};

use super::*;
use crate::cli::refund_args::RefundVerb;

fn refund(client: &Client, refund: Option<Refund>) {
    let refund = refund.unwrap_or_default();
    let people = people_of(&refund);
    show(
        client,
        &[
            ("refund_id", refund.refund_id.clone()),
            ("state", name(refund.state().as_str_name(), "REFUND_STATE_")),
            ("amount_minor", refund.amount_minor.to_string()),
            ("currency_code", refund.currency_code.clone()),
            ("refused_because", refund.refused_because.clone()),
            ("asked_by", people[0].clone()),
            ("cashier", people[1].clone()),
            ("approved_by", people[2].clone()),
        ],
    );
}

/// Caller, cashier, second person.
fn people_of(refund: &Refund) -> [String; 3] {
    let people = refund.people.clone().unwrap_or_default();
    [principal_text(people.asked_by.as_ref()), people.cashier, principal_text(people.approved_by.as_ref())]
}

/// Refunds that wait for approval.
async fn pending(client: &Client) -> Result<(), Failure> {
    let mut request = ListPendingRefundsRequest { node: client.node().await?, page_size: 1_000, ..Default::default() };
    let mut table = Table::new(&[
        "refund",
        "order or sale",
        "line",
        "units",
        "goods",
        "amount (minor)",
        "currency",
        "pay here",
        "asked by",
        "cashier",
    ]);
    let mut rows = Vec::new();
    loop {
        let page =
            ask!(client.cluster, return_service_client::ReturnServiceClient, list_pending_refunds, request.clone())?;
        for refund in page.refunds {
            let [asked_by, cashier, _] = people_of(&refund);
            let with_return = !refund.return_id.is_empty() || refund.without_receipt;
            let of = match (refund.without_receipt, refund.order_id.is_empty()) {
                (true, _) => "no receipt".to_owned(),
                (_, true) => refund.sale_id.clone(),
                _ => refund.order_id.clone(),
            };
            table.push(vec![
                refund.refund_id.clone(),
                of,
                refund.line.to_string(),
                refund.quantity.to_string(),
                if with_return { "came back" } else { "kept" }.to_owned(),
                refund.amount_minor.to_string(),
                refund.currency_code.clone(),
                if refund.pay_offline { "yes" } else { "no" }.to_owned(),
                asked_by.clone(),
                cashier.clone(),
            ]);
            rows.push(json!({
                "refund_id": refund.refund_id, "order_id": refund.order_id, "line": refund.line,
                "quantity": refund.quantity, "return_id": refund.return_id, "amount_minor": refund.amount_minor,
                "currency_code": refund.currency_code, "refunded_before_minor": refund.refunded_before_minor,
                "pay_offline": refund.pay_offline, "sale_id": refund.sale_id, "sale_node": refund.sale_node,
                "without_receipt": refund.without_receipt, "asked_by": asked_by, "cashier": cashier,
            }));
        }
        if page.next_page_token.is_empty() {
            print(client.output, &table, &json!({ "refunds": rows }));
            return Ok(());
        }
        request.page_token = page.next_page_token;
    }
}

impl RefundVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        use return_service_client::ReturnServiceClient as Api;
        match self {
            Self::Request {
                target,
                once,
                order,
                line,
                units,
                reason,
                return_id,
                amount,
                currency,
                pay,
                refund_id,
                cashier,
            } => {
                let client = Client::new(target, call)?;
                let amount = match (amount, currency) {
                    (Some(text), Some(currency)) => Some(money(&text, currency)?),
                    _ => None,
                };
                // Words of releases before the list. For goods that came back any of them will do.
                let known = match reason.as_str() {
                    "return" => feed::RefundReason::Return,
                    "defective" => feed::RefundReason::Defective,
                    "not-delivered" => feed::RefundReason::NotDelivered,
                    "goodwill" => feed::RefundReason::Goodwill,
                    _ => feed::RefundReason::Unspecified,
                };
                let is_of_return = known == feed::RefundReason::Return
                    || (known != feed::RefundReason::Unspecified && !return_id.is_empty());
                let request = RequestRefundRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    refund_id,
                    order_id: order,
                    line,
                    quantity: units,
                    reason: known.into(),
                    reason_code: if is_of_return { String::new() } else { reason },
                    return_id,
                    amount,
                    pay_offline: pay.is_some(),
                    tender: pay.map_or(0, super::super::args::TenderArg::wire),
                    cashier,
                };
                refund(&client, ask!(client.cluster, Api, request_refund, request)?.refund);
            }
            Self::Approve { target, approval: Approval { refund: refund_id, once } } => {
                let client = Client::new(target, call)?;
                let request = ApproveRefundRequest { node: client.node().await?, request_id: once.id(), refund_id };
                let approved = ask!(client.cluster, Api, approve_refund, request)?.refund;
                if let Some(paid) = approved.as_ref().filter(|refund| refund.state() == RefundState::Paid) {
                    let amount = convert::money_text(paid.amount_minor, &paid.currency_code);
                    hint!("goods and money are booked: the customer gets {amount}");
                }
                refund(&client, approved);
            }
            Self::Reject { target, rejection: Rejection { refund: refund_id, note, once } } => {
                let client = Client::new(target, call)?;
                let request =
                    RejectRefundRequest { node: client.node().await?, request_id: once.id(), refund_id, note };
                refund(&client, ask!(client.cluster, Api, reject_refund, request)?.refund);
            }
            Self::Reasons { target } => {
                let client = Client::new(target, call)?;
                let request = ListReturnReasonsRequest { node: client.node().await? };
                let listed = ask!(client.cluster, Api, list_return_reasons, request)?;
                let (table, json) = stockmesh_service::reasons::shown(&listed.reasons);
                print(client.output, &table, &json);
            }
            Self::Pending { target } => pending(&Client::new(target, call)?).await?,
            Self::Show { target, refund_id } => {
                let client = Client::new(target, call)?;
                let request = GetRefundRequest { node: client.node().await?, refund_id };
                refund(&client, ask!(client.cluster, Api, get_refund, request)?.refund);
            }
            Self::Disposition { target, once, return_id, quantity, disposition, outcome, units } => {
                let client = Client::new(target, call)?;
                let request = FinishDispositionRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    finish_id: String::new(),
                    return_id: return_id.clone(),
                    disposition: disposition.wire(),
                    quantity,
                    outcome: outcome.wire(),
                    units: units.groups(quantity),
                };
                client.levels("return_id", &return_id, &ask!(client.cluster, Api, finish_disposition, request)?.levels);
            }
            Self::Return { target, return_id } => {
                let client = Client::new(target, call)?;
                let request = GetReturnRequest { node: client.node().await?, return_id };
                let found = ask!(client.cluster, Api, get_return, request)?.customer_return.unwrap_or_default();
                show(
                    &client,
                    &[
                        ("return_id", found.return_id.clone()),
                        ("stock_key", key(&found.stock_key)),
                        ("quantity", found.quantity.to_string()),
                        ("inspected", found.inspected.to_string()),
                        ("to_refurbish", found.to_refurbish.to_string()),
                        ("to_liquidate", found.to_liquidate.to_string()),
                        ("to_vendor", found.to_vendor.to_string()),
                    ],
                );
            }
        }
        Ok(())
    }
}

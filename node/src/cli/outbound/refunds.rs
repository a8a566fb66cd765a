//! Verbs for refunds. A refund is either requested from the coordinator, or paid at the site within the site's limit.

use super::*;
use crate::cli::refund_args::RefundVerb;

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
                VERBS.show("refund", &ask!(client.cluster, Api, request_refund, request)?, client.output)?;
            }
            Self::Reasons { target } => {
                let client = Client::new(target, call)?;
                let request = ListReturnReasonsRequest { node: client.node().await? };
                let listed = ask!(client.cluster, Api, list_return_reasons, request)?;
                let (table, json) = stockmesh_service::reasons::shown(&listed.reasons);
                print(client.output, &table, &json);
            }
        }
        Ok(())
    }
}

//! `refund request` and `refund cancelled`, which read amounts in the order's currency, and `refund reasons`.

use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{GetRefundsRequest, ListReturnReasonsRequest, RequestRefundRequest};
use stockmesh_service::output::print;

use super::documents::{RequestId, minor};
use super::{Asking, CliError, call};

#[derive(clap::Subcommand, Debug)]
pub(super) enum RefundCommand {
    /// Commit a refund of an order line: at most the shipped, returned and charged units and amounts
    ///
    /// A refund above your role's limit waits for a second person: see `refund pending` and `refund approve`. All refunds of an order count towards
    /// the limit. Refunds of returned goods are summed separately from refunds of goods that the customer keeps.
    Request {
        /// Id of the refund
        refund: String,
        /// Order
        order: String,
        /// Line of the order
        line: u32,
        /// Units to refund
        units: i64,
        /// The goods came back; otherwise the customer keeps them
        #[arg(long)]
        returned: bool,
        /// Amount in major units, tax included; if omitted, the full amount charged for the units
        #[arg(long)]
        amount: Option<String>,
        /// Cashier, if several people share a till
        #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
        cashier: String,
        /// Reason (see `refund reasons`). Its restocking fee is deducted from the price of returned goods
        #[arg(long, value_name = "CODE", default_value = "", hide_default_value = true)]
        reason: String,
        /// Prepaid order to pay with the refund, for an exchange or a replacement. The remainder is paid out
        #[arg(long, value_name = "ORDER", default_value = "", hide_default_value = true)]
        pays: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Commit a refund of the amount paid for cancelled units and charges of a prepaid order
    Cancelled {
        /// Id of the refund
        refund: String,
        /// Order
        order: String,
        /// Amount in major units, tax included; if omitted, the whole amount not yet refunded
        #[arg(long)]
        amount: Option<String>,
        /// Prepaid order to pay with the refund. The remainder is paid out
        #[arg(long, value_name = "ORDER", default_value = "", hide_default_value = true)]
        pays: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Reasons of returns and refunds
    Reasons,
}

pub(super) async fn run_refund(asking: &Asking, command: RefundCommand) -> Result<(), CliError> {
    match command {
        RefundCommand::Request { refund, order, line, units, returned, amount, cashier, reason, pays, request } => {
            let amount_minor = amount_of(asking, amount, &order).await?;
            let message = RequestRefundRequest {
                request_id: request.id(),
                refund_id: refund,
                order_id: order,
                line,
                quantity: units,
                with_return: returned,
                amount_minor,
                cashier,
                pays_order_id: pays,
                reason,
                ..RequestRefundRequest::default()
            };
            request_refund(asking, message).await?;
        }
        RefundCommand::Cancelled { refund, order, amount, pays, request } => {
            let message = RequestRefundRequest {
                request_id: request.id(),
                refund_id: refund,
                amount_minor: amount_of(asking, amount, &order).await?,
                order_id: order,
                cancelled: true,
                pays_order_id: pays,
                ..RequestRefundRequest::default()
            };
            request_refund(asking, message).await?;
        }
        RefundCommand::Reasons => {
            let listed = call!(asking, RefundServiceClient, list_return_reasons, ListReturnReasonsRequest {})?;
            let (table, json) = stockmesh_service::reasons::shown(&listed.reasons);
            print(asking.output, &table, &json);
        }
    }
    Ok(())
}

/// An amount in the currency of an order, minor units; 0 for none.
async fn amount_of(asking: &Asking, amount: Option<String>, order: &str) -> Result<i64, CliError> {
    let Some(amount) = amount else { return Ok(0) };
    let known = GetRefundsRequest { order_id: order.to_owned() };
    let currency = call!(asking, RefundServiceClient, get_refunds, known)?.currency_code;
    minor(&amount, &currency)
}

async fn request_refund(asking: &Asking, message: RequestRefundRequest) -> Result<(), CliError> {
    let refund = call!(asking, RefundServiceClient, request_refund, message)?.refund.unwrap_or_default();
    asking.show("refund", &refund)
}

//! `order hold`, `order lift-hold`, `order approve-credit`, `order held`.

use stockmesh_proto::common::v1::{HoldReason, OrderHold};
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::{
    ApproveCreditRequest, ApprovePricesRequest, HoldOrderRequest, LiftHoldRequest, ListHeldOrdersRequest, OrderStatus,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::drawn_for;
use stockmesh_service::say;
use stockmesh_types::LogTime;

use super::orders::{lines_table, print_dates};
use super::{Asking, CliError, call, json};

/// Reason of a hold.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum ReasonArg {
    /// Payment is not confirmed yet
    Payment,
    /// The order is being screened for fraud
    Fraud,
    /// The order exceeds the customer's credit, or credit is not approved yet
    Credit,
    /// The address is in doubt
    Address,
    /// Somebody wants to review the order
    Review,
    /// The desk has not signed the prices
    Price,
}

impl ReasonArg {
    pub(super) fn wire(self) -> HoldReason {
        match self {
            Self::Payment => HoldReason::Payment,
            Self::Fraud => HoldReason::Fraud,
            Self::Credit => HoldReason::Credit,
            Self::Address => HoldReason::Address,
            Self::Review => HoldReason::Review,
            Self::Price => HoldReason::Price,
        }
    }
}

#[derive(clap::Args, Debug)]
pub(super) struct HoldArgs {
    /// Order id
    order_id: String,
    /// Reason
    #[arg(long, value_enum)]
    reason: ReasonArg,
    /// Note for the people who decide: at most 200 characters, no personal data
    #[arg(long, default_value = "", hide_default_value = true)]
    note: String,
    /// Id of this request, a UUIDv7: give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(super) struct LiftArgs {
    /// Order id
    order_id: String,
    /// Hold to lift; for credit, use `order approve-credit`
    #[arg(long, value_enum)]
    reason: ReasonArg,
    /// Id of this request, a UUIDv7: give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(super) struct ApproveArgs {
    /// Order id
    order_id: String,
    /// Id of this request, a UUIDv7: give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(super) struct HeldArgs {
    /// Only orders with a hold for this reason
    #[arg(long, value_enum)]
    reason: Option<ReasonArg>,
    /// At most this many
    #[arg(long, default_value_t = 100)]
    limit: usize,
}

/// A hold in words.
pub(super) fn told(hold: &OrderHold) -> String {
    let by = if hold.placed_by.is_empty() { String::new() } else { format!(" by {}", hold.placed_by) };
    let note = if hold.note.is_empty() { String::new() } else { format!(": {}", hold.note) };
    format!("{}, since {}{by}{note}", json::hold_reason(hold), LogTime(hold.since_time_ms))
}

fn show(asking: &Asking, status: Option<OrderStatus>) {
    let status = status.unwrap_or_default();
    print(asking.output, &lines_table(&status), &json::order_status(&status));
    print_dates(asking, &status);
}

pub(super) async fn hold(asking: &Asking, args: HoldArgs) -> Result<(), CliError> {
    let HoldArgs { order_id, reason, note, request_id } = args;
    let request_id = request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = HoldOrderRequest { request_id, order_id, reason: reason.wire().into(), note, only_note: false };
    let response = call!(asking, OrderHoldServiceClient, hold_order, request)?;
    show(asking, response.status);
    if response.units_at_nodes > 0 && asking.output == OutputFormat::Table {
        say!("{} units are at work at nodes and go on: cancel them to stop them", response.units_at_nodes);
    }
    Ok(())
}

pub(super) async fn lift(asking: &Asking, args: LiftArgs) -> Result<(), CliError> {
    let LiftArgs { order_id, reason, request_id } = args;
    let request_id = request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = LiftHoldRequest { request_id, order_id, reason: reason.wire().into() };
    show(asking, call!(asking, OrderHoldServiceClient, lift_hold, request)?.status);
    Ok(())
}

pub(super) async fn approve(asking: &Asking, args: ApproveArgs) -> Result<(), CliError> {
    let request_id = args.request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = ApproveCreditRequest { request_id, order_id: args.order_id, judged_lines: 0 };
    show(asking, call!(asking, OrderHoldServiceClient, approve_credit, request)?.status);
    Ok(())
}

pub(super) async fn approve_prices(asking: &Asking, args: ApproveArgs) -> Result<(), CliError> {
    let request_id = args.request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = ApprovePricesRequest { request_id, order_id: args.order_id, judged_lines: 0 };
    show(asking, call!(asking, OrderHoldServiceClient, approve_prices, request)?.status);
    Ok(())
}

pub(super) async fn held(asking: &Asking, args: HeldArgs) -> Result<(), CliError> {
    let reason = args.reason.map_or(HoldReason::Unspecified, ReasonArg::wire).into();
    let (mut orders, mut page_token) = (Vec::new(), String::new());
    while orders.len() < args.limit {
        let page_size = i32::try_from((args.limit - orders.len()).min(1_000)).unwrap_or(1_000);
        let request = ListHeldOrdersRequest { page_size, page_token, reason };
        let response = call!(asking, OrderHoldServiceClient, list_held_orders, request)?;
        orders.extend(response.orders);
        page_token = response.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    let mut table = Table::new(&["order", "channel", "units", "on hold"]);
    for status in &orders {
        let order = status.order.clone().unwrap_or_default();
        let units: i64 = status.lines.iter().map(|line| line.ordered - line.cancelled - line.shipped).sum();
        let holds: Vec<String> = status.holds.iter().map(told).collect();
        table.push(vec![order.order_id, order.channel, units.to_string(), holds.join("; ")]);
    }
    print(asking.output, &table, &orders.iter().map(json::order_status).collect());
    Ok(())
}

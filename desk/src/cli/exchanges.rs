//! `order exchange`, `order resend`, `order exchanges`: goods that are replaced, or sent again.

use serde_json::json;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::exchange_service_client::ExchangeServiceClient;
use stockmesh_proto::desk::v1::{Exchange, ExchangeGoodsRequest, ExchangeTime, ListExchangesRequest};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::{Cluster, ask, moment, say};
use stockmesh_tables::typed;
use stockmesh_types::Currency;

use super::client::Failure;

/// Goods that are replaced
#[derive(clap::Args, Clone, Debug)]
pub(super) struct OldGoods {
    /// Order
    order: String,
    /// Line
    line: u32,
    /// Units that are replaced
    units: i64,
    /// Ship the new goods only after the old goods are back and inspected
    #[arg(long, conflicts_with = "kept")]
    after_inspection: bool,
    /// The old goods don't come back: they were lost, or are of no use
    #[arg(long)]
    kept: bool,
    /// Reason, from the list of return and refund reasons
    #[arg(long, default_value = "")]
    reason: String,
    /// Show the effect on stock and money without changing anything
    #[arg(long)]
    preview: bool,
    /// Request id, for retrying an unanswered request so that it takes effect only once
    #[arg(long, default_value = "", value_name = "UUID")]
    request_id: String,
}

/// An exchange
#[derive(clap::Args, Clone, Debug)]
pub(super) struct ExchangeArgs {
    #[command(flatten)]
    old: OldGoods,
    /// Item that the customer gets
    item: String,
    /// Units of the new item, if they differ from the units replaced
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    new_units: i64,
    /// Price of the new goods as the customer sees it, taxes included: 12.50. Without a price, nothing is charged or refunded
    #[arg(long)]
    price: Option<String>,
    /// Currency of the price
    #[arg(long, default_value = "GBP")]
    currency: String,
}

fn request(old: OldGoods) -> (ExchangeGoodsRequest, bool) {
    let OldGoods { order, line, units, after_inspection, kept, reason, preview, request_id } = old;
    let time = if after_inspection { ExchangeTime::AfterInspection } else { ExchangeTime::AtOnce };
    let request = ExchangeGoodsRequest {
        request_id: if request_id.is_empty() { new_request_id() } else { request_id },
        order_id: order,
        line,
        quantity: units,
        time: time.into(),
        keeps: kept,
        reason,
        ..ExchangeGoodsRequest::default()
    };
    (request, preview)
}

/// Replaces goods with other goods.
pub(super) async fn exchange(cluster: &Cluster, args: ExchangeArgs, output: OutputFormat) -> Result<(), Failure> {
    let ExchangeArgs { old, item, new_units, price, currency } = args;
    let price = match price {
        Some(price) => {
            let currency = Currency::entered(&currency)?;
            let minor = typed::amount(&price, currency).map_err(Failure::Usage)?;
            Some(Money { currency_code: currency.code().to_owned(), minor })
        }
        None => None,
    };
    let (request, preview) = request(old);
    ask(cluster, ExchangeGoodsRequest { item, new_quantity: new_units, price, ..request }, preview, output).await
}

/// Sends the same goods again.
pub(super) async fn resend(cluster: &Cluster, old: OldGoods, output: OutputFormat) -> Result<(), Failure> {
    let (request, preview) = request(old);
    ask(cluster, request, preview, output).await
}

async fn ask(
    cluster: &Cluster,
    request: ExchangeGoodsRequest,
    preview: bool,
    output: OutputFormat,
) -> Result<(), Failure> {
    let exchange = if preview {
        ask!(cluster, ExchangeServiceClient, preview_exchange, request)?.exchange
    } else {
        ask!(cluster, ExchangeServiceClient, exchange_goods, request)?.exchange
    };
    let exchange = exchange.unwrap_or_default();
    if output == OutputFormat::Table
        && let Some(goods) = &exchange.goods
    {
        let from = if goods.nodes.is_empty() {
            "not in stock, and waits until it is".to_owned()
        } else if goods.delivery_date.is_empty() {
            format!("from {}", goods.nodes.join(", "))
        } else {
            format!("from {}, there by {}", goods.nodes.join(", "), goods.delivery_date)
        };
        say!("{} x {}: {from}", goods.quantity, goods.item);
    }
    show(output, std::slice::from_ref(&exchange), &json!(exchange));
    Ok(())
}

/// Lists the exchanges of an order.
pub(super) async fn list(cluster: &Cluster, order_id: String, output: OutputFormat) -> Result<(), Failure> {
    let request = ListExchangesRequest { order_id };
    let exchanges = ask!(cluster, ExchangeServiceClient, list_exchanges, request)?.exchanges;
    show(output, &exchanges, &json!(exchanges));
    Ok(())
}

fn show(output: OutputFormat, exchanges: &[Exchange], json: &serde_json::Value) {
    let mut table =
        Table::new(&["new order", "of order", "line", "units", "state", "price", "pays", "gets back", "since"]);
    for exchange in exchanges {
        let amount = |minor| money_text(minor, &exchange.currency_code);
        let since = if exchange.created_time_ms > 0 { moment::text(exchange.created_time_ms) } else { String::new() };
        table.push(vec![
            exchange.new_order_id.clone(),
            exchange.order_id.clone(),
            exchange.line.to_string(),
            exchange.quantity.to_string(),
            exchange.state.clone(),
            amount(exchange.price_minor),
            amount(exchange.due_minor),
            amount(exchange.back_minor),
            since,
        ]);
    }
    print(output, &table, json);
}

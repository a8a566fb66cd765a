//! `shop`: connected shops and their orders.

use serde_json::json;
use stockmesh_proto::desk::v1::shop_service_client::ShopServiceClient;
use stockmesh_proto::desk::v1::{
    CloseShopProblemRequest, ListShopOrdersRequest, ListShopsRequest, RetryShopOrderRequest, ShopOrder,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, moment};

use super::client::{Failure, Page};

/// Commands for connected shops
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum ShopVerb {
    /// Shops, whether they answer, and how many of their orders wait
    List,
    /// Orders of a shop, by their ids there
    Orders {
        /// Shop, as the settings name it
        shop: String,
        /// Only orders that wait for a person
        #[arg(long)]
        problems: bool,
        #[command(flatten)]
        page: Page,
    },
    /// Check an order again at once
    Retry {
        /// Shop
        shop: String,
        /// Order, by its id in the network or in the shop
        order: String,
    },
    /// Close the exception of an order
    Close {
        /// Shop
        shop: String,
        /// Order, by its id in the network or in the shop
        order: String,
    },
}

fn time(ms: i64) -> String {
    if ms > 0 { moment::text(ms) } else { String::new() }
}

fn show(output: OutputFormat, orders: &[ShopOrder], json: &serde_json::Value) {
    let mut table = Table::new(&["shop", "id", "order", "state", "fails since", "next attempt", "trouble"]);
    for order in orders {
        table.push(vec![
            order.shop.clone(),
            order.id.clone(),
            order.order_id.clone(),
            order.state.clone(),
            time(order.failed_time_ms),
            time(order.next_time_ms),
            order.trouble.clone(),
        ]);
    }
    print(output, &table, json);
}

pub(super) async fn call(cluster: &Cluster, command: ShopVerb, output: OutputFormat) -> Result<(), Failure> {
    let order = match command {
        ShopVerb::List => {
            let shops = ask!(cluster, ShopServiceClient, list_shops, ListShopsRequest {})?.shops;
            let mut table = Table::new(&["shop", "channel", "last answer", "orders", "waiting", "problems", "trouble"]);
            for shop in &shops {
                table.push(vec![
                    shop.name.clone(),
                    shop.channel.clone(),
                    time(shop.heard_time_ms),
                    shop.orders.to_string(),
                    shop.waiting.to_string(),
                    shop.problems.to_string(),
                    shop.trouble.clone(),
                ]);
            }
            print(output, &table, &json!({ "shops": shops }));
            return Ok(());
        }
        ShopVerb::Orders { shop, problems, page: Page { limit, page_token } } => {
            let request = ListShopOrdersRequest { shop, problems, page_size: limit, page_token };
            let answer = ask!(cluster, ShopServiceClient, list_shop_orders, request)?;
            let json = json!({ "orders": answer.orders, "next_page_token": answer.next_page_token });
            show(output, &answer.orders, &json);
            return Ok(());
        }
        ShopVerb::Retry { shop, order } => {
            let request = RetryShopOrderRequest { shop, order_id: order };
            ask!(cluster, ShopServiceClient, retry_shop_order, request)?.order
        }
        ShopVerb::Close { shop, order } => {
            let request = CloseShopProblemRequest { shop, order_id: order };
            ask!(cluster, ShopServiceClient, close_shop_problem, request)?.order
        }
    };
    show(output, order.as_slice(), &json!(order));
    Ok(())
}

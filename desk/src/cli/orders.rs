//! `order`: shows order stories.

use serde_json::json;
use stockmesh_desk_core::story::day;
use stockmesh_proto::desk::v1::order_story_service_client::OrderStoryServiceClient;
use stockmesh_proto::desk::v1::{FindOrdersRequest, GetOrderStoryRequest, OrderStory, StoryParcel};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, moment, say};

use super::client::{Failure, Page};

/// Commands for orders
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum OrderCommand {
    /// The story of an order: parcels, returns, refunds, and each event with its time
    Show {
        /// Order
        id: String,
    },
    /// Find orders by number, tracking number, customer, name, e-mail address or phone number; without a query, list the latest
    Find {
        /// Order, customer, e-mail, phone or tracking number
        #[arg(default_value = "")]
        query: String,
        #[command(flatten)]
        page: Page,
    },
    /// Exchange shipped goods: the refund of the old goods pays for the new goods
    Exchange(super::exchanges::ExchangeArgs),
    /// Send the same goods again: they came back, were lost, or need replacing
    Resend(super::exchanges::OldGoods),
    /// Exchanges of an order
    Exchanges {
        /// Order of old or of new goods
        order: String,
    },
}

pub(super) async fn call(cluster: &Cluster, command: OrderCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        OrderCommand::Show { id } => {
            let request = GetOrderStoryRequest { order_id: id };
            let story = ask!(cluster, OrderStoryServiceClient, get_order_story, request)?.story.unwrap_or_default();
            show(output, &story);
        }
        OrderCommand::Find { query, page: Page { limit, page_token } } => {
            let request = FindOrdersRequest { query, page_size: limit, page_token };
            let answer = ask!(cluster, OrderStoryServiceClient, find_orders, request)?;
            let mut table = Table::new(&["order", "placed", "channel", "customer", "state"]);
            for order in &answer.orders {
                let customer =
                    if order.customer_name.is_empty() { &order.customer_id } else { &order.customer_name }.clone();
                let placed = moment::text(order.placed_time_ms);
                table.push(vec![order.order_id.clone(), placed, order.channel.clone(), customer, order.state.clone()]);
            }
            print(output, &table, &json!(answer));
        }
        OrderCommand::Exchange(args) => return super::exchanges::exchange(cluster, args, output).await,
        OrderCommand::Resend(old) => return super::exchanges::resend(cluster, old, output).await,
        OrderCommand::Exchanges { order } => return super::exchanges::list(cluster, order, output).await,
    }
    Ok(())
}

fn goods(parcel: &StoryParcel) -> String {
    let name = |of: &stockmesh_proto::desk::v1::StoryUnits| {
        let name = if of.description.is_empty() { &of.item } else { &of.description };
        format!("{} x {name}", of.quantity)
    };
    parcel.units.iter().map(name).collect::<Vec<_>>().join(", ")
}

fn show(output: OutputFormat, story: &OrderStory) {
    let mut events = Table::new(&["when", "what", "by"]);
    for event in &story.events {
        events.push(vec![moment::text(event.time_ms), event.text.clone(), event.by.clone()]);
    }
    if output == OutputFormat::Table {
        say!("{} ({})", story.summary, story.state);
        let mut parcels = Table::new(&["parcel", "from", "what is in it", "leaves", "arrives", "tracking"]);
        for parcel in &story.parcels {
            let left = if parcel.left_time_ms > 0 { moment::text(parcel.left_time_ms) } else { day(&parcel.ship_date) };
            let (arrives, tracking) = (day(&parcel.delivery_date), parcel.tracking.clone());
            let at = if parcel.delivery.is_empty() { &parcel.state } else { &parcel.delivery }.replace('_', " ");
            parcels.push(vec![at, parcel.node.clone(), goods(parcel), left, arrives, tracking]);
        }
        print(output, &parcels, &json!(null));
    }
    print(output, &events, &json!(story));
}

//! Counts a named price below the regular one against the person's refund limit. Otherwise an exchange at a penny would give goods away unchecked.

use desk_catalog::prices::{delivery, list_of, today};
use desk_catalog::promotions::unit_costs;
use kit::approvals::is_deciding_owner;
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::prices::markdown::{Replaced, below_cost_minor, markdown_minor, unpriced_item};
use stockmesh_pricing::Market;
use stockmesh_proto::common::v1::{Order, OrderLine};
use stockmesh_proto::convert::money_text;
use stockmesh_types::{Currency, Reason, Reject};

use super::Disbursement;

/// Counts the markdown of goods that join `order`, or replace some of its goods. `id` names the goods, so that a repeat counts nothing twice.
///
/// # Errors
/// `REFUND_NEEDS_APPROVAL`: the markdown is above the person's limit.
pub async fn count_markdown(
    client: &ServiceClient,
    id: &str,
    order: &Order,
    goods: &OrderLine,
    replaced: Option<Replaced>,
) -> Result<(), Reject> {
    let (currency, day) = (Currency::new(&order.currency_code)?, today(&client.desk));
    let old = order.lines.iter().filter(|line| replaced.is_some_and(|replaced| replaced.line == line.line));
    let items: Vec<String> =
        old.chain([goods]).filter_map(|line| Some(line.stock_key.as_ref()?.item.clone())).collect();
    let read = move |connection: &Connection| Ok(list_of(connection, items.iter().map(String::as_str))?);
    let list = client.desk.readers.read(read).await?;
    let market = Market { channel: &order.channel, currency, day };
    let total_minor = match unpriced_item(&list, &market, order, goods) {
        Some(item) => {
            let costs = Box::pin(unit_costs(&client.desk, [item.to_owned()].into(), &order.currency_code)).await?;
            costs.get(item).map_or(0, |cost| below_cost_minor(goods, *cost))
        }
        None => markdown_minor(&list, &market, order, goods, replaced),
    };
    count(client, id, order, total_minor).await
}

/// Counts the delivery of an order that was for pickup, since an order can't get a charge later.
pub async fn count_free_delivery(client: &ServiceClient, order: &Order) -> Result<(), Reject> {
    let by = client.credentials().caller.principal().clone();
    if client.desk.readers.read(move |connection| Ok(is_deciding_owner(connection, &by)?)).await? {
        return Ok(());
    }
    let price = delivery::stated(&client.desk, &order.currency_code).await?;
    let minor = price.markdown_minor(&Order { delivery: None, ..order.clone() }, None);
    count(client, "delivery", order, minor).await
}

async fn count(client: &ServiceClient, id: &str, order: &Order, total_minor: i64) -> Result<(), Reject> {
    if total_minor == 0 {
        return Ok(());
    }
    let disbursement = Disbursement { order_id: order.order_id.clone(), id: format!("markdown-{id}"), total_minor };
    disbursement.count(client).await.map_err(|reject| {
        if reject.reason != Reason::RefundNeedsApproval {
            return reject;
        }
        let amount = money_text(total_minor, &order.currency_code);
        let message =
            format!("the price is {amount} below the regular price, which counts as a refund: {}", reject.message);
        Reject::new(reject.reason, message).field("price")
    })
}

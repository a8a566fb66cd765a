//! Counts a named price below the regular one against the person's refund limit. Otherwise an exchange at a penny would give goods away unchecked.

use desk_base::order_facts;
use desk_catalog::prices::{delivery, list_of, today};
use desk_catalog::promotions::unit_costs;
use kit::approvals::is_deciding_owner;
use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::effects::Standing;
use stockmesh_desk_core::prices::markdown::{Replaced, below_cost_minor, markdown_minor, unpriced_item};
use stockmesh_pricing::{Market, seen_minor};
use stockmesh_proto::common::v1::{LinePrice, Order, OrderLine};
use stockmesh_proto::convert::money_text;
use stockmesh_types::{Currency, Reason, Reject, share};

use super::Disbursement;

/// One id for every missing delivery charge, so that it counts once for an order.
const DELIVERY: &str = "delivery";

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
    count(client, id, order, total_minor, below_regular).await
}

/// Counts the delivery of an order that was for pickup, since an order can't get a charge later.
pub async fn count_free_delivery(client: &ServiceClient, order: &Order) -> Result<(), Reject> {
    let by = client.credentials().caller.principal().clone();
    if client.desk.readers.read(move |connection| Ok(is_deciding_owner(connection, &by)?)).await? {
        return Ok(());
    }
    let price = delivery::stated(&client.desk, &order.currency_code).await?;
    let minor = price.markdown_minor(&Order { delivery: None, ..order.clone() }, None);
    count(client, DELIVERY, order, minor, below_regular).await
}

/// The lines that a cancellation leaves, each at its share of the price that the customer saw.
fn lines_left(standing: &Standing, order: &Order, wanted: &[(u32, i64)]) -> Vec<OrderLine> {
    let cancelled = standing.cancel(wanted).lines;
    let left = |line: &OrderLine| {
        let status = standing.status.lines.iter().find(|status| status.line == line.line)?;
        let units = status.shipped + standing.cancellable(status) - cancelled.get(&line.line).copied().unwrap_or(0);
        let whole_minor = line.price.as_ref().map_or(0, |price| seen_minor(price, price.taxes_inside));
        let sales_minor = share(whole_minor, 0, units.clamp(0, line.quantity), line.quantity.max(1));
        let price = Some(LinePrice { sales_minor, ..LinePrice::default() });
        (units > 0).then(|| OrderLine { quantity: units, price, ..line.clone() })
    };
    order.lines.iter().filter_map(left).collect()
}

/// Counts the delivery of a person's order that a cancellation leaves below the value from which delivery is free.
pub async fn count_kept_delivery(
    client: &ServiceClient,
    standing: &Standing,
    wanted: &[(u32, i64)],
) -> Result<(), Reject> {
    let Some(order) = &standing.status.order else { return Ok(()) };
    let price = delivery::stated(&client.desk, &order.currency_code).await?;
    let left = Order { lines: lines_left(standing, order, wanted), ..order.clone() };
    let minor = price.markdown_minor(&left, None);
    if minor == 0 || left.lines.is_empty() || price.due_minor(order) > 0 {
        return Ok(());
    }
    let (by, order_id) = (client.credentials().caller.principal().clone(), order.order_id.clone());
    let counts = client.desk.readers.read(move |connection| {
        let facts = order_facts::facts(connection, &order_id)?;
        Ok(delivery::is_checked(connection, &order_id, &facts)? && !is_deciding_owner(connection, &by)?)
    });
    if counts.await? { count(client, DELIVERY, order, minor, no_longer_free).await } else { Ok(()) }
}

fn below_regular(amount: &str) -> String {
    format!("the price is {amount} below the regular price")
}

fn no_longer_free(amount: &str) -> String {
    format!("the goods that are left don't reach free delivery, so the order lacks a charge of {amount}")
}

/// `cause` words the amount for a refusal.
async fn count(
    client: &ServiceClient,
    id: &str,
    order: &Order,
    total_minor: i64,
    cause: fn(&str) -> String,
) -> Result<(), Reject> {
    if total_minor == 0 {
        return Ok(());
    }
    let disbursement = Disbursement { order_id: order.order_id.clone(), id: format!("markdown-{id}"), total_minor };
    disbursement.count(client).await.map_err(|reject| {
        if reject.reason != Reason::RefundNeedsApproval {
            return reject;
        }
        let amount = money_text(total_minor, &order.currency_code);
        let message = format!("{}, which counts as a refund: {}", cause(&amount), reject.message);
        Reject::new(reject.reason, message).field("price")
    })
}

//! Reads the list of changed orders, and whole orders with all pages of their connections.

use desk_orders::orders::shop_sync::tables::Changed;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use stockmesh_service::moment;

use super::super::{NEWEST, ShopError, mark};
use super::client::{Page, read};
use super::objects::{ListedOrder, ListedOrders, Order};
use super::{Shopify, gid, number};

impl Shopify {
    /// Orders that changed since a time, up to a page that ends later than that time, and whether there are more.
    pub(super) async fn changed_orders(&self, since_ms: i64) -> Result<(Vec<Changed>, bool), ShopError> {
        let since = moment::text(since_ms.max(0) / 1_000 * 1_000);
        let (mut variables, mut changed) = (json!({ "query": format!("updated_at:>='{since}'") }), Vec::new());
        loop {
            let ListedOrders { orders } =
                self.client.query(include_str!("graphql/changed_orders.graphql"), variables.clone()).await?;
            for ListedOrder { id, updated_at } in &orders.nodes {
                let changed_ms = moment::parse_ms(updated_at).unwrap_or(since_ms);
                let mark = mark(updated_at, changed_ms);
                changed.push(Changed { id: number(id).to_owned(), mark, changed_ms, reservation_id: String::new() });
            }
            match orders.next() {
                Some(after) if variables["after"] == after => return Err(ShopError::silent("the shop repeats a page")),
                Some(after) if changed.last().is_none_or(|last| last.changed_ms <= since_ms) => {
                    variables["after"] = after.into();
                }
                after => return Ok((changed, after.is_some())),
            }
        }
    }

    pub(super) async fn newest_orders(&self) -> Result<Vec<Changed>, ShopError> {
        let ListedOrders { orders } =
            self.client.query(include_str!("graphql/newest_orders.graphql"), json!({ "count": NEWEST })).await?;
        let placed = |ListedOrder { id, updated_at: time }: ListedOrder| Changed {
            id: number(&id).to_owned(),
            mark: String::new(),
            changed_ms: moment::parse_ms(&time).unwrap_or(0),
            reservation_id: String::new(),
        };
        Ok(orders.nodes.into_iter().map(placed).collect())
    }

    /// Adds the further pages of an object's connection.
    async fn complete<T: DeserializeOwned>(
        &self,
        page: &mut Page<T>,
        id: &str,
        document: &'static str,
        pointer: &str,
    ) -> Result<(), ShopError> {
        let Some(variables) = page.next().map(|after| json!({ "id": id, "after": after })) else { return Ok(()) };
        page.nodes.append(&mut self.client.all(document, variables, pointer).await?);
        Ok(())
    }

    pub(super) async fn read_order(&self, id: &str) -> Result<Option<Order>, ShopError> {
        let id = gid("Order", id);
        let mut data: Value = self.client.query(include_str!("graphql/order.graphql"), json!({ "id": id })).await?;
        let Some(mut order) = read::<Option<Order>>(data["order"].take())? else { return Ok(None) };
        if order.shipping_lines.next().is_some() || order.refunds.iter().any(|of| of.transactions.next().is_some()) {
            let why = "it has more than 5 delivery charges, or a refund to more than 10 payments";
            return Err(ShopError::Refused(why.to_owned()));
        }
        let query = include_str!("graphql/order_lines.graphql");
        self.complete(&mut order.line_items, &id, query, "/order/lineItems").await?;
        let query = include_str!("graphql/order_fulfillment_orders.graphql");
        self.complete(&mut order.fulfillment_orders, &id, query, "/order/fulfillmentOrders").await?;
        for of in &mut order.fulfillment_orders.nodes {
            let query = include_str!("graphql/fulfillment_order_lines.graphql");
            self.complete(&mut of.line_items, &of.id, query, "/fulfillmentOrder/lineItems").await?;
        }
        for of in &mut order.fulfillments {
            let query = include_str!("graphql/fulfillment_lines.graphql");
            self.complete(&mut of.fulfillment_line_items, &of.id, query, "/fulfillment/fulfillmentLineItems").await?;
        }
        for of in &mut order.refunds {
            let query = include_str!("graphql/refund_lines.graphql");
            self.complete(&mut of.refund_line_items, &of.id, query, "/refund/refundLineItems").await?;
        }
        order.refunds.sort_by(|one, other| one.created_at.cmp(&other.created_at));
        // Only then is the scope for returns needed.
        if !matches!(order.return_status.as_str(), "" | "NO_RETURN") {
            let query = include_str!("graphql/order_returns.graphql");
            order.returns = self.client.all(query, json!({ "id": id }), "/order/returns").await?;
            order.returns.sort_by(|one, other| one.created_at.cmp(&other.created_at));
        }
        Ok(Some(order))
    }
}

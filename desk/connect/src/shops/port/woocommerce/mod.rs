//! The adapter for WooCommerce shops, through the REST API, version 3.
//!
//! WooCommerce has no parcels, no edits of paid orders and no idempotency keys. So the desk keeps what it has told an order in the order's metadata,
//! and reads the order again before each update.

mod amounts;
mod client;
mod export;
mod objects;
mod order;
mod products;
mod setup;
mod stock;
#[cfg(test)]
mod tests;
mod updates;

use std::collections::BTreeSet;

use desk_orders::orders::shop_sync::tables::Changed;
use kit::http::TrustError;
use stockmesh_desk_core::shops::{InShop, News};
use stockmesh_service::clock::now_ms;
use stockmesh_service::moment;
use stockmesh_types::HOUR_MS;

use super::{
    CatalogSettings, Inventory, Level, LevelOutcome, Listing, NEWEST, Placed, Settings, Shop, ShopError, mark,
};
use crate::shops::matches::Matches;
use client::Client;
use objects::{ListedOrder, Order, Product};

/// Prefix of the reservations that the shop's plugin asks for.
pub const RESERVATION: &str = "woo.";
const LISTED: &str = "_fields=id,status,date_created_gmt,date_modified_gmt,meta_data";

pub struct WooCommerce {
    client: Client,
    settings: Settings,
    matches: Matches,
    stock: stock::Memory,
    pricing: products::Memory,
}

/// The filter `after` or `modified_after` for orders from a time on. It may let some earlier ones through.
///
/// WordPress moves a time with a zone to the shop's, and then compares it with UTC. It reads one without a zone by the shop's clock, and moves it an hour
/// ahead if that clock skipped it, which happens only on nights from Friday to Sunday. It also leaves out the second that is named.
fn since(filter: &str, since_ms: i64) -> String {
    // Day 0 was a Thursday.
    let is_night = matches!((since_ms / HOUR_MS / 24 % 7, since_ms / HOUR_MS % 24), (1..=3, 23 | 0..=3));
    let from_ms = (since_ms / 1_000 - 1) * 1_000 - if is_night { HOUR_MS } else { 0 };
    format!("dates_are_gmt=true&{filter}={}", moment::text(from_ms.max(0)).trim_end_matches('Z'))
}

impl ListedOrder {
    fn change(self, changed_ms: i64) -> Changed {
        let mark = mark(&format!("{} {}", self.date_modified_gmt.0, self.status), self.date_modified_gmt.0);
        Changed { id: self.id.to_string(), mark, changed_ms, reservation_id: self.meta_data.text(order::RESERVATION) }
    }
}

impl WooCommerce {
    /// `secret` belongs to the consumer key in `settings.client_id`.
    pub fn open(settings: &Settings, secret: &str, matches: Matches) -> Result<Self, TrustError> {
        let (client, (stock, pricing)) = (Client::open(settings, secret)?, Default::default());
        Ok(Self { client, settings: settings.clone(), matches, stock, pricing })
    }

    /// Adds the refunds that an order names, the earliest first.
    async fn with_refunds(&self, mut order: Order) -> Result<Order, ShopError> {
        if !order.refund_ids.is_empty() {
            order.refunds = self.client.all(&format!("orders/{}/refunds?dp=6", order.id)).await?;
            let named: BTreeSet<u64> = order.refund_ids.iter().map(|one| one.id).collect();
            order.refunds.retain(|refund| named.contains(&refund.id));
            order.refunds.sort_by_key(|refund| refund.id);
        }
        Ok(order)
    }

    /// An order whose lines have their items as SKUs.
    async fn read_order(&self, id: &str) -> Result<Option<Order>, ShopError> {
        let Ok(id) = id.parse::<u64>() else { return Ok(None) };
        let Some(order) = self.client.find(&format!("orders/{id}?dp=6")).await? else { return Ok(None) };
        let mut order = self.with_refunds(order).await?;
        for line in &mut order.line_items {
            let id = line.variant_id();
            line.sku = self.matches.item_of(&id, &objects::sku_or_id(&line.sku, &id)).await?;
            // Only its product tells that a line needs no shipping.
            if line.product_id > 0 && !self.matches.has_variant(&id).await? {
                let product: Option<Product> = self.client.find(&format!("products/{id}")).await?;
                line.is_virtual = product.is_some_and(|product| product.is_virtual);
            }
        }
        Ok(Some(order))
    }

    fn convert(&self, order: &Order) -> Result<(Placed, InShop), ShopError> {
        order::convert(order, &self.settings.site_directory.all(), now_ms()).map_err(ShopError::Refused)
    }
}

#[tonic::async_trait]
impl Shop for WooCommerce {
    /// Returns all pages at once, by id: the order of times is that of the shop's zone, whose clocks go back once a year.
    async fn changed(&self, since_ms: i64, _: usize) -> Result<(Vec<Changed>, bool), ShopError> {
        let mut changed = Vec::new();
        for status in ["any", "trash"] {
            let path =
                format!("orders?status={status}&{}&orderby=id&order=asc&{LISTED}", since("modified_after", since_ms));
            for order in self.client.all::<ListedOrder>(&path).await? {
                let changed_ms = order.date_modified_gmt.0;
                changed.push(order.change(changed_ms));
            }
        }
        changed.sort_by_key(|one| one.changed_ms);
        Ok((changed, false))
    }

    async fn newest(&self) -> Result<Vec<Changed>, ShopError> {
        let path = format!("orders?status=processing,on-hold,completed&orderby=id&per_page={NEWEST}&{LISTED}");
        let orders: Vec<ListedOrder> = self.client.get(&path).await?;
        Ok(orders
            .into_iter()
            .map(|order| (order.date_created_gmt.0, order))
            .map(|(ms, order)| order.change(ms))
            .collect())
    }

    async fn order(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError> {
        self.read_order(id).await?.map(|order| self.convert(&order)).transpose()
    }

    async fn tell(&self, id: &str, seen: &InShop, news: &News) -> Result<(), ShopError> {
        let Some(order) = self.read_order(id).await? else { return Ok(()) };
        // Staff, or an earlier request whose answer was lost, may just have done the same.
        if self.convert(&order)?.1 == *seen { self.update_order(&order, news).await } else { Ok(()) }
    }

    fn inventory(&self) -> Option<&dyn Inventory> {
        (!self.settings.reserves_at_checkout).then_some(self)
    }

    async fn levels(&self, items: &[String]) -> Result<Vec<Level>, ShopError> {
        self.plain_levels(items).await
    }

    async fn put_levels(&self, levels: &[(Level, i64)]) -> Result<Vec<LevelOutcome>, ShopError> {
        self.put_plain_levels(levels).await
    }

    async fn put_product(&self, listing: &Listing, _: &CatalogSettings) -> Result<(), ShopError> {
        self.send_product(listing).await
    }

    fn made(&self, reservation_id: &str) -> bool {
        self.settings.reserves_at_checkout && reservation_id.starts_with(RESERVATION)
    }
}

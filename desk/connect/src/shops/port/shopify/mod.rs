//! The adapter for Shopify shops, through the Admin GraphQL API. Each operation is a file in `graphql/`.
//!
//! Orders go by the number at the end of their global id, as in webhooks and in the addresses of Shopify's admin.

pub mod client;
mod inventory;
mod objects;
mod order;
mod products;
mod read;
mod returns;
mod setup;
#[cfg(test)]
mod tests;
mod updates;
pub mod webhooks;

use std::collections::BTreeMap;

use desk_orders::orders::shop_sync::tables::Changed;
use kit::http::TrustError;
use stockmesh_desk_core::shops::{InShop, News};
use stockmesh_service::clock::now_ms;

use super::{CatalogSettings, Inventory, Listing, Placed, Settings, Shop, ShopError};
use client::Client;
use objects::Order;

/// Sites by the global ids of their locations. `None`: the whole network.
pub type Sites = BTreeMap<String, Option<String>>;

/// The shop.
pub struct Shopify {
    client: Client,
    sites: Sites,
    settings: Settings,
}

/// The number at the end of a global id.
pub fn number(id: &str) -> &str {
    id.rsplit('/').next().unwrap_or(id)
}

/// The global id of an object, from its number.
pub fn gid(kind: &str, id: &str) -> String {
    format!("gid://shopify/{kind}/{}", number(id))
}

impl Shopify {
    /// Sets it up. `key`: the client secret, or without a client id the access token.
    pub fn open(settings: &Settings, key: &str) -> Result<Self, TrustError> {
        Ok(Self { client: Client::open(settings, key)?, sites: settings.sites(), settings: settings.clone() })
    }

    /// The part of an order that an id names.
    fn convert(&self, id: &str, whole: &Order) -> Result<Option<(Placed, InShop)>, String> {
        let Some(part) = whole.part(returns::parts(id).1)? else { return Ok(None) };
        let (mut placed, mut shop) = order::convert(&part, &self.settings, now_ms())?;
        if returns::parts(id).1.is_empty() {
            placed.exchanges = whole.exchanges().map(|exchange| format!("{id}/{exchange}")).collect();
        }
        // A cancellation in Shopify would end all parts.
        shop.has_own_lines |= whole.exchanges().next().is_some();
        Ok(Some((placed, shop)))
    }
}

#[tonic::async_trait]
impl Shop for Shopify {
    async fn changed(&self, since_ms: i64, _: usize) -> Result<(Vec<Changed>, bool), ShopError> {
        self.changed_orders(since_ms).await
    }

    async fn newest(&self) -> Result<Vec<Changed>, ShopError> {
        self.newest_orders().await
    }

    async fn order(&self, id: &str) -> Result<Option<(Placed, InShop)>, ShopError> {
        let Some(mut order) = self.read_order(returns::parts(id).0).await? else { return Ok(None) };
        for line in &mut order.line_items.nodes {
            if let (Some(matches), Some(variant)) = (&self.settings.matches, &line.variant) {
                line.sku = matches.item_of(&variant.id, &line.sku).await?;
            }
        }
        self.convert(id, &order).map_err(ShopError::Refused)
    }

    async fn tell(&self, id: &str, seen: &InShop, news: &News) -> Result<(), ShopError> {
        let Some(order) = self.read_order(returns::parts(id).0).await? else { return Ok(()) };
        let current = self.convert(id, &order).map_err(ShopError::Refused)?;
        // Staff, or an earlier request whose answer was lost, may just have done the same.
        if current.is_some_and(|(_, shop)| shop == *seen) { self.update_order(id, &order, news).await } else { Ok(()) }
    }

    fn warning(&self, now_ms: i64) -> Option<String> {
        self.client.warning(now_ms)
    }

    fn inventory(&self) -> Option<&dyn Inventory> {
        Some(self)
    }

    async fn put_product(&self, listing: &Listing, _: &CatalogSettings) -> Result<(), ShopError> {
        self.send_product(listing).await
    }

    fn made(&self, _: &str) -> bool {
        false
    }
}

//! Extends [`Shop`] for stored shops: their profiles, variants and webhooks.

use serde::{Deserialize, Serialize};

use super::{Shop, ShopError};
use crate::shops::matches::Variant;

/// The shop as its credentials show it. The desk stores it as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Profile {
    /// Shopify: its permanent address.
    pub myshopify_domain: String,
    pub currency_code: String,
    pub scopes: Vec<String>,
    /// Active locations, or Amazon's marketplaces.
    pub locations: Vec<Location>,
    /// Settings of the shop with which it can't work, each with its remedy.
    pub faults: Vec<String>,
    /// WooCommerce: the plugin is active.
    pub has_plugin: bool,
    /// It sells things that need no shipping.
    pub has_virtual_products: bool,
    /// Amazon: the last day of the client secret.
    pub secret_expiry_date: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Location {
    pub id: String,
    pub name: String,
    pub fulfills_online_orders: bool,
}

#[tonic::async_trait]
pub trait Setup: Shop {
    /// Works with too few rights, so that the missing ones can be named. Changes nothing.
    async fn profile(&self) -> Result<Profile, ShopError>;

    /// A page of all variants or of one product's, and the cursor of the next page.
    async fn variant_page(
        &self,
        product_id: Option<&str>,
        after: Option<String>,
    ) -> Result<(Vec<Variant>, Option<String>), ShopError>;

    /// Subscribes `url` to the missing topics, and removes subscriptions of other addresses that end in `path`. `None` removes all of those.
    async fn subscribe(&self, _path: &str, _url: Option<&str>) -> Result<(), ShopError> {
        Ok(())
    }

    /// Has the shop's checkout reserve at this address, or nowhere.
    async fn direct_checkout(&self, _url: Option<&str>) -> Result<(), ShopError> {
        Ok(())
    }

    /// Products as a file for the import of spreadsheets.
    async fn export(&self, _product_ids: &[String]) -> Result<String, ShopError> {
        Err(ShopError::Refused("export the products in the shop, and import that file".to_owned()))
    }
}

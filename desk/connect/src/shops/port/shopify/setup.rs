//! Reads what connecting a shop needs: its profile and its variants.

use serde::Deserialize;
use serde_json::{Value, json};
use stockmesh_desk_core::shop_setup::has_scope;

use super::super::ShopError;
use super::super::setup::{Profile, Setup};
use super::Shopify;
use super::client::{Page, read};
use super::inventory::VariantNode;
use crate::shops::matches::Variant;

#[derive(Deserialize)]
struct Scope {
    handle: String,
}

#[tonic::async_trait]
impl Setup for Shopify {
    async fn profile(&self) -> Result<Profile, ShopError> {
        let data: Value = self.client.query(include_str!("graphql/shop_profile.graphql"), json!({})).await?;
        let mut profile: Profile = read(data["shop"].clone())?;
        let scopes: Vec<Scope> = read(data["currentAppInstallation"]["accessScopes"].clone())?;
        profile.scopes = scopes.into_iter().map(|scope| scope.handle).collect();
        profile.scopes.sort();
        if has_scope(&profile.scopes, "read_locations") {
            let document = include_str!("graphql/shop_locations.graphql");
            profile.locations = self.client.all(document, json!({}), "/locations").await?;
        }
        Ok(profile)
    }

    async fn subscribe(&self, path: &str, url: Option<&str>) -> Result<(), ShopError> {
        self.set_subscriptions(path, url).await
    }

    async fn variant_page(
        &self,
        product_id: Option<&str>,
        after: Option<String>,
    ) -> Result<(Vec<Variant>, Option<String>), ShopError> {
        // Not by search, which misses a product that was just created.
        let (document, variables, pointer) = match product_id {
            Some(id) => (
                include_str!("graphql/listed_product.graphql"),
                json!({ "after": after, "identifier": { "id": id } }),
                "/product/variants",
            ),
            None => (include_str!("graphql/shop_variants.graphql"), json!({ "after": after }), "/productVariants"),
        };
        let mut data: Value = self.client.query(document, variables).await?;
        let page: Page<VariantNode> = match data.pointer_mut(pointer).map(Value::take) {
            None if product_id.is_some() => return Ok((Vec::new(), None)),
            page => read(page.unwrap_or_default())?,
        };
        let next = page.next().map(str::to_owned);
        Ok((page.nodes.into_iter().map(Variant::from).collect(), next))
    }
}

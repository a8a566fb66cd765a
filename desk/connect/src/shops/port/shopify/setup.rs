//! Reads what connecting a shop needs: its profile and its variants. Writes nothing.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use stockmesh_desk_core::shop_setup::has_scope;

use super::super::ShopError;
use super::Shopify;
use super::client::{Page, read};
use super::inventory::VariantNode;
use crate::shops::matches::Variant;

/// The shop as its app sees it. The desk stores it as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Profile {
    pub myshopify_domain: String,
    pub currency_code: String,
    #[serde(default)]
    pub scopes: Vec<String>,
    /// Active locations.
    #[serde(default)]
    pub locations: Vec<Location>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Location {
    pub id: String,
    pub name: String,
    pub fulfills_online_orders: bool,
}

#[derive(Deserialize)]
struct Scope {
    handle: String,
}

impl Shopify {
    /// Works without any scope, so that missing ones can be named.
    pub async fn profile(&self) -> Result<Profile, ShopError> {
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

    /// A page of all variants or of one product's, and the cursor of the next page.
    pub async fn variant_page(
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

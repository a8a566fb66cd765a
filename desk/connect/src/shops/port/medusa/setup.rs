//! Reads what connecting a shop needs: its currency, its stock locations and its variants. Writes nothing.

use kit::web::request::encoded;
use serde_json::Value;

use super::super::setup::{Location, Profile, Setup};
use super::super::{ShopError, excerpt};
use super::{Medusa, PAGE};
use crate::shops::matches::Variant;

fn text(value: &Value) -> String {
    excerpt(value.as_str().unwrap_or_default())
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl Medusa {
    async fn default_currency(&self) -> Result<String, ShopError> {
        let stores: Value = self.get("stores?fields=*supported_currencies").await.map_err(|error| match error {
            ShopError::Refused(why) => ShopError::Refused(format!("Medusa's admin is not at this address: {why}")),
            silent => silent,
        })?;
        let usual = list(&stores["stores"][0]["supported_currencies"]).find(|one| one["is_default"] == true);
        let usual =
            usual.ok_or_else(|| ShopError::silent("the shop has no default currency: set one under Settings, Store"));
        Ok(text(&usual?["currency_code"]))
    }
}

#[tonic::async_trait]
impl Setup for Medusa {
    async fn profile(&self) -> Result<Profile, ShopError> {
        let currency_code = self.default_currency().await?.to_uppercase();
        let found: Value = self.get(&format!("stock-locations?limit={PAGE}&fields=id,name")).await?;
        let location =
            |one: &Value| Location { id: text(&one["id"]), name: text(&one["name"]), fulfills_online_orders: true };
        let locations: Vec<Location> = list(&found["stock_locations"]).map(location).collect();
        let faults = locations.is_empty().then(|| "the shop has no stock location: make one there".to_owned());
        Ok(Profile { currency_code, locations, faults: faults.into_iter().collect(), ..Profile::default() })
    }

    /// Variants have no barcode here, because Medusa's module reserves by SKU alone.
    async fn variant_page(
        &self,
        product_id: Option<&str>,
        after: Option<String>,
    ) -> Result<(Vec<Variant>, Option<String>), ShopError> {
        let (offset, currency) =
            (after.and_then(|after| after.parse().ok()).unwrap_or(0), self.default_currency().await?);
        let only = product_id.map(|id| format!("&id={}", encoded(id))).unwrap_or_default();
        let fields = "id,title,variants.id,variants.title,variants.sku,variants.manage_inventory,variants.allow_backorder,*variants.prices";
        let found: Value =
            self.get(&format!("products?order=id&limit={PAGE}&offset={offset}&fields={fields}{only}")).await?;
        let variant = |product: &Value, one: &Value| {
            let price = list(&one["prices"])
                .find(|price| price["currency_code"] == currency && price["min_quantity"].is_null());
            let several = list(&product["variants"]).count() > 1;
            Variant {
                variant_id: text(&one["id"]),
                product_id: text(&product["id"]),
                sku: text(&one["sku"]),
                title: text(&product["title"])
                    + &if several { format!(", {}", text(&one["title"])) } else { String::new() },
                price: price.map(|price| price["amount"].to_string()).unwrap_or_default(),
                tracked: one["manage_inventory"] == true,
                oversells: one["allow_backorder"] == true,
                ..Variant::default()
            }
        };
        let all =
            list(&found["products"]).flat_map(|product| list(&product["variants"]).map(|one| variant(product, one)));
        Ok((all.collect(), (list(&found["products"]).count() >= PAGE).then(|| (offset + PAGE).to_string())))
    }
}

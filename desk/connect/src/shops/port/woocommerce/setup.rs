//! Reads a shop's profile and variants, and sets up its webhooks and its plugin.

use axum::http::Method;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::super::setup::{Location, Profile, Setup};
use super::super::{ShopError, excerpt};
use super::WooCommerce;
use super::objects::{Product, Webhook, plain, sku_or_id};
use super::stock::LOCATION;
use crate::shops::matches::Variant;

const TOPICS: [&str; 6] =
    ["order.created", "order.updated", "order.deleted", "product.created", "product.updated", "product.deleted"];
const PLUGIN: &str = "/wc-stockmesh/v1/connection";
/// Products of a page. Each variable one takes a further request.
const PAGE: usize = 50;
const FIELDS: &str =
    "_fields=id,type,name,status,sku,global_unique_id,regular_price,manage_stock,backorders_allowed,virtual";

impl WooCommerce {
    /// A product's variations that need shipping; `None`: it is not variable.
    pub(super) async fn variations(&self, product: &Product) -> Result<Option<Vec<Product>>, ShopError> {
        if product.kind != "variable" {
            return Ok(None);
        }
        let mut all: Vec<Product> =
            self.client.all(&format!("products/{}/variations?orderby=id&order=asc", product.id)).await?;
        all.retain(|one| !one.is_virtual);
        // A variation without a SKU shows that of its parent.
        all.iter_mut().filter(|one| one.sku == product.sku).for_each(|one| one.sku.clear());
        Ok(Some(all))
    }

    pub(super) async fn variants_of(&self, product: &Product) -> Result<Vec<Variant>, ShopError> {
        let variant = |one: &Product, title: String| Variant {
            variant_id: one.id.to_string(),
            product_id: product.id.to_string(),
            inventory_item_id: one.id.to_string(),
            sku: excerpt(&sku_or_id(&one.sku, one.id)),
            barcode: excerpt(&one.global_unique_id),
            title: excerpt(&plain(&title)),
            price: one.regular_price.clone(),
            tracked: one.manage_stock,
            oversells: one.backorders_allowed,
            ..Variant::default()
        };
        let title = |one: &Product| {
            one.attributes.iter().fold(product.name.clone(), |title, of| format!("{title}, {}", of.option))
        };
        Ok(match self.variations(product).await? {
            Some(all) => all.iter().map(|one| variant(one, title(one))).collect(),
            None if product.is_virtual || matches!(product.kind.as_str(), "grouped" | "external") => Vec::new(),
            None => vec![variant(product, product.name.clone())],
        })
    }
}

#[tonic::async_trait]
impl Setup for WooCommerce {
    async fn profile(&self) -> Result<Profile, ShopError> {
        let (general, mut faults) = (self.client.settings("general").await?, Vec::new());
        // An empty batch changes nothing, but needs the right to write.
        match self.client.write::<IgnoredAny>(Method::POST, "webhooks/batch", json!({})).await {
            Err(ShopError::Silent(why)) if why.contains("accept the key") => {
                faults.push("the key may only read: set its permissions to Read/Write in WooCommerce".to_owned());
            }
            other => drop(other?),
        }
        if self.client.settings("products").await?["woocommerce_manage_stock"] == "no" {
            let why = "the shop counts no stock: switch on Manage stock under Settings, Products, Inventory there";
            faults.push(why.to_owned());
        }
        let found: Vec<Product> =
            self.client.get("products?virtual=true&status=publish&per_page=1&_fields=id,virtual").await?;
        Ok(Profile {
            has_virtual_products: found.iter().any(|product| product.is_virtual),
            currency_code: general["woocommerce_currency"].as_str().unwrap_or_default().to_owned(),
            locations: vec![Location {
                id: LOCATION.to_owned(),
                name: "Web shop".to_owned(),
                fulfills_online_orders: true,
            }],
            has_plugin: self.client.find::<IgnoredAny>(PLUGIN).await?.is_some(),
            faults,
            ..Profile::default()
        })
    }

    async fn variant_page(
        &self,
        product_id: Option<&str>,
        after: Option<String>,
    ) -> Result<(Vec<Variant>, Option<String>), ShopError> {
        let offset: usize = after.and_then(|after| after.parse().ok()).unwrap_or(0);
        let only = product_id.map(|id| format!("&include={id}")).unwrap_or_default();
        let path = format!("products?orderby=id&order=asc&per_page={PAGE}&offset={offset}&{FIELDS}{only}");
        let (products, mut variants) = (self.client.get::<Vec<Product>>(&path).await?, Vec::new());
        for product in products.iter().filter(|product| product.kind != "variation") {
            variants.extend(self.variants_of(product).await?);
        }
        Ok((variants, (products.len() >= PAGE).then(|| (offset + PAGE).to_string())))
    }

    async fn subscribe(&self, path: &str, url: Option<&str>) -> Result<(), ShopError> {
        let (secret, mut found) =
            (&self.settings.hook_secret, self.client.all::<Webhook>("webhooks?status=all").await?);
        found.retain(|one| one.delivery_url.ends_with(path));
        let old: Vec<Value> =
            found.iter().filter(|one| Some(one.delivery_url.as_str()) != url).map(|one| json!(one.id)).collect();
        self.client.whole_batch("webhooks", "delete", &old).await?;
        for topic in TOPICS.into_iter().filter(|_| url.is_some()) {
            let fields = json!({ "name": "Stockmesh", "topic": topic, "delivery_url": url, "secret": secret, "status": "active" });
            match found.iter().find(|one| one.topic == topic && Some(one.delivery_url.as_str()) == url) {
                None => self.client.write::<IgnoredAny>(Method::POST, "webhooks", fields).await.map(drop)?,
                // WooCommerce switches one off after some failed deliveries.
                Some(one) if one.status != "active" => {
                    self.client.write::<IgnoredAny>(Method::PUT, &format!("webhooks/{}", one.id), fields).await?;
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    async fn direct_checkout(&self, url: Option<&str>) -> Result<(), ShopError> {
        let Some(before) = self.client.find::<Value>(PLUGIN).await? else { return Ok(()) };
        let (was, url) = (before["url"].as_str().unwrap_or_default(), url.unwrap_or_default());
        let set = |url: &str| {
            self.client.write::<Value>(Method::PUT, PLUGIN, json!({ "url": url, "secret": self.settings.hook_secret }))
        };
        if was.is_empty() && url.is_empty() {
            return Ok(());
        }
        let answer = set(url).await?;
        if url.is_empty() || answer["reachable"] == true {
            return Ok(());
        }
        // An address that never worked would turn every customer away.
        if was != url {
            set(was).await?;
        }
        let why = excerpt(answer["error"].as_str().unwrap_or("no answer"));
        Err(ShopError::Refused(format!(
            "the shop's plugin can't reach Stockmesh at {url} ({why}), so checkouts reserve nothing"
        )))
    }

    async fn export(&self, product_ids: &[String]) -> Result<String, ShopError> {
        self.export_products(product_ids).await
    }
}

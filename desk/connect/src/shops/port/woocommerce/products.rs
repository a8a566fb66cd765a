//! Sends a product to WooCommerce. Each attempt first looks up its SKUs and its slug, so a repeat creates nothing twice. Nothing is deleted.
//!
//! A product that the desk created is marked in its metadata, and follows in everything. One of the shop's own gets prices and new variations.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use axum::http::Method;
use kit::web::request::encoded;
use serde_json::{Value, json};
use stockmesh_desk_core::tax_classes::usual_class;
use tokio::sync::Mutex;

use super::super::{ListedVariant, Listing, ShopError};
use super::WooCommerce;
use super::objects::{Attribute, Named, Product, plain};
use super::stock::collection;
use crate::shops::matches::Variant;

/// Metadata of a product that the desk created: its id here.
const OWNER: &str = "_stockmesh_product";
/// Life of the shop's settings in memory.
const FRESH: Duration = Duration::from_secs(10);

pub type Memory = Mutex<Option<(Pricing, Instant)>>;

/// The shop's settings that a product depends on.
#[derive(Clone)]
pub struct Pricing {
    pub currency: String,
    /// `None`: the shop charges no tax.
    pub includes_tax: Option<bool>,
    /// Slugs.
    tax_classes: Vec<String>,
    /// Grams of its unit of weight.
    pub grams: f64,
}

impl Pricing {
    fn tax_class(&self, listed: &ListedVariant) -> Result<&str, ShopError> {
        let class = listed.tax_class.as_str();
        if class.is_empty() || self.includes_tax.is_none() {
            return Ok("");
        }
        let named =
            |class: &str| self.tax_classes.iter().find(|slug| *slug == class || usual_class(slug) == Some(class));
        // A shop charges nothing for either.
        let slug = named(class).or_else(|| named("zero").filter(|_| class == "exempt"));
        let why = || format!("the shop has no tax class {class}: add it with its rates under Settings, Tax there");
        slug.map(String::as_str).ok_or_else(|| ShopError::Refused(why()))
    }

    /// The fields that follow the item master in a variant that the desk created.
    fn fields(&self, listed: &ListedVariant) -> Result<Value, ShopError> {
        let mut fields = json!({ "tax_class": self.tax_class(listed)? });
        if listed.weight_grams > 0 {
            let weight = format!("{:.3}", listed.weight_grams as f64 / self.grams);
            fields["weight"] = weight.trim_end_matches('0').trim_end_matches('.').into();
        }
        if !listed.barcode.is_empty() && listed.barcode.bytes().all(|byte| byte.is_ascii_digit()) {
            fields["global_unique_id"] = json!(listed.barcode);
        }
        Ok(fields)
    }

    fn new_variant(&self, listed: &ListedVariant) -> Result<Value, ShopError> {
        let mut fields = self.fields(listed)?;
        let more = json!({ "sku": listed.sku, "regular_price": listed.unit_price(), "manage_stock": true, "stock_quantity": 0 });
        merge(&mut fields, more);
        Ok(fields)
    }
}

fn merge(fields: &mut Value, more: Value) {
    if let (Value::Object(fields), Value::Object(more)) = (fields, more) {
        fields.extend(more);
    }
}

/// The attribute of a product that an option stands for.
fn attribute<'a>(product: &'a Product, name: &str) -> Option<&'a Attribute> {
    product.attributes.iter().find(|one| one.variation && plain(&one.name).eq_ignore_ascii_case(name))
}

/// A product's attributes with the values of new variants.
fn attributes(product: &Product, new: &[&ListedVariant]) -> Vec<Value> {
    let extended = |one: &Attribute| {
        let mut options = one.options.clone();
        for (name, value) in new.iter().flat_map(|listed| &listed.options) {
            if attribute(product, name).is_some_and(|named| std::ptr::eq(named, one)) && !options.contains(value) {
                options.push(value.clone());
            }
        }
        json!({ "id": one.id, "name": one.name, "visible": one.visible, "variation": one.variation, "options": options })
    };
    product.attributes.iter().map(extended).collect()
}

impl WooCommerce {
    pub(super) async fn pricing(&self) -> Result<Pricing, ShopError> {
        let mut known = self.pricing.lock().await;
        if let Some((pricing, _)) = known.as_ref().filter(|(_, since)| since.elapsed() < FRESH) {
            return Ok(pricing.clone());
        }
        let general = self.client.settings("general").await?;
        let (mut includes_tax, mut classes) = (None, Vec::<Named>::new());
        if general["woocommerce_calc_taxes"] == "yes" {
            includes_tax = Some(self.client.settings("tax").await?["woocommerce_prices_include_tax"] == "yes");
            classes = self.client.get("taxes/classes").await?;
        }
        let grams = match self.client.settings("products").await?["woocommerce_weight_unit"].as_str() {
            Some("g") => 1.0,
            Some("lbs") => 453.592,
            Some("oz") => 28.3495,
            _ => 1_000.0,
        };
        let currency = general["woocommerce_currency"].as_str().unwrap_or_default().to_owned();
        let pricing =
            Pricing { currency, includes_tax, tax_classes: classes.into_iter().map(|one| one.slug).collect(), grams };
        Ok(known.insert((pricing, Instant::now())).0.clone())
    }

    /// Reads a product and its variants, and stores their matches, so that they get stock.
    async fn read_product(&self, id: &str) -> Result<Option<Product>, ShopError> {
        let product = self.client.find::<Product>(&format!("products/{id}")).await?.filter(|one| one.status != "trash");
        if let Some(product) = &product {
            self.matches.put(self.variants_of(product).await?).await?;
        }
        Ok(product)
    }

    /// Creates a product without its variations, unless an unanswered attempt did.
    async fn find_or_create(
        &self,
        listing: &Listing,
        first: &ListedVariant,
        pricing: &Pricing,
    ) -> Result<u64, ShopError> {
        let slug = listing.handle();
        let found: Vec<Product> = self.client.get(&format!("products?slug={}", encoded(&slug))).await?;
        if let Some(product) = found.first().filter(|_| !slug.is_empty()) {
            let why = format!("another product of the shop has the slug {slug}: give it these SKUs, or another slug");
            return (product.meta_data.text(OWNER) == listing.product_id)
                .then_some(product.id)
                .ok_or(ShopError::Refused(why));
        }
        let mut fields = if first.options.is_empty() {
            pricing.new_variant(first)?
        } else {
            let attribute = |(name, value): &(String, String)| json!({ "name": name, "visible": true, "variation": true, "options": [value] });
            let attributes: Vec<Value> = first.options.iter().map(attribute).collect();
            json!({ "type": "variable", "attributes": attributes, "tax_class": pricing.tax_class(first)? })
        };
        let owner = json!([{ "key": OWNER, "value": listing.product_id }]);
        merge(&mut fields, json!({ "name": listing.title, "slug": slug, "status": "publish", "meta_data": owner }));
        Ok(self.client.write::<Product>(Method::POST, "products", fields).await?.id)
    }

    async fn update_variants(
        &self,
        listing: &Listing,
        product: &Product,
        known: &[Variant],
        pricing: &Pricing,
    ) -> Result<(), ShopError> {
        let (id, is_ours) = (product.id.to_string(), product.meta_data.text(OWNER) == listing.product_id);
        let (mut entries, mut path) = (Vec::new(), String::new());
        for stored in known.iter().filter(|stored| stored.product_id == id) {
            let Some(listed) = listing.variants.iter().find(|listed| listed.sku == stored.item) else { continue };
            let mut fields = if is_ours { pricing.fields(listed)? } else { json!({}) };
            if let Some(price) = listed.new_price(stored) {
                fields["regular_price"] = json!(price);
            }
            if listed.is_phasing_out && stored.oversells {
                fields["backorders"] = json!("no");
            }
            if fields != json!({}) {
                fields["id"] = json!(stored.variant_id.parse::<u64>().ok());
                entries.push(fields);
                path = collection(&id, &stored.variant_id);
            }
        }
        self.client.whole_batch(&path, "update", &entries).await
    }

    /// Comes last, because the shop refuses all of a request for one picture that it can't fetch.
    async fn update_content(&self, listing: &Listing, product: &Product) -> Result<(), ShopError> {
        let mut changes = Vec::new();
        let description = listing.description_html();
        if plain(&product.name) != listing.title || plain(&product.description.replace('\n', "")) != plain(&description)
        {
            changes.push(json!({ "name": listing.title, "description": description }));
        }
        // WordPress copies pictures, so it can't tell which of them it has.
        if product.images.is_empty() && !listing.pictures.is_empty() {
            changes
                .push(json!({ "images": listing.pictures.iter().map(|url| json!({ "src": url })).collect::<Value>() }));
        }
        for fields in changes {
            self.client.write::<Product>(Method::PUT, &format!("products/{}", product.id), fields).await?;
        }
        Ok(())
    }

    async fn add_variations(
        &self,
        products: &[Product],
        new: &[&ListedVariant],
        pricing: &Pricing,
    ) -> Result<(), ShopError> {
        let fits = |product: &&Product| {
            let count = product.attributes.iter().filter(|one| one.variation).count();
            let has = |listed: &&ListedVariant| {
                listed.options.iter().filter_map(|(name, _)| attribute(product, name)).count()
            };
            product.kind == "variable" && new.iter().all(|listed| has(listed) == count && listed.options.len() == count)
        };
        let why = format!(
            "{} has other options than the shop's product: add the SKU in the shop, and send again",
            new[0].sku
        );
        let home = products.iter().find(fits).ok_or(ShopError::Refused(why))?;
        let path = format!("products/{}", home.id);
        self.client.write::<Product>(Method::PUT, &path, json!({ "attributes": attributes(home, new) })).await?;
        let mut entries = Vec::new();
        for listed in new {
            let chosen = |(name, value): &(String, String)| {
                attribute(home, name).map(|one| json!({ "id": one.id, "name": one.name, "option": value }))
            };
            let mut fields = pricing.new_variant(listed)?;
            fields["attributes"] = listed.options.iter().filter_map(chosen).collect();
            entries.push(fields);
        }
        self.client.whole_batch(&format!("{path}/variations"), "create", &entries).await
    }

    pub(super) async fn send_product(&self, listing: &Listing) -> Result<(), ShopError> {
        let skus: Vec<String> = listing.variants.iter().map(|listed| listed.sku.clone()).collect();
        let (pricing, mut known) = (self.pricing().await?, self.matches.of_items(&skus).await?);
        listing.check_prices(&pricing.currency, pricing.includes_tax)?;
        let lacks = |known: &[Variant], listed: &ListedVariant| {
            listed.price.is_some() && known.iter().all(|one| one.item != listed.sku)
        };
        let mut ids: BTreeSet<String> = known.iter().map(|variant| variant.product_id.clone()).collect();
        let unmatched =
            listing.variants.iter().filter(|listed| lacks(&known, listed)).map(|listed| listed.sku.as_str());
        // The shop may have variants that are not matched yet.
        for skus in Vec::from_iter(unmatched).chunks(25) {
            let path = format!("products?sku={}&_fields=id,parent_id", encoded(&skus.join(",")));
            let found = self.client.all::<Product>(&path).await?;
            ids.extend(found.iter().map(|one| if one.parent_id > 0 { one.parent_id } else { one.id }.to_string()));
        }
        let mut products = Vec::new();
        for id in ids {
            products.extend(self.read_product(&id).await?);
        }
        if let Some(first) = listing.variants.iter().find(|listed| products.is_empty() && listed.price.is_some()) {
            let id = self.find_or_create(listing, first, &pricing).await?;
            products.extend(self.read_product(&id.to_string()).await?);
        }
        known = self.matches.of_items(&skus).await?;
        let new: Vec<&ListedVariant> = listing.variants.iter().filter(|listed| lacks(&known, listed)).collect();
        for product in &products {
            self.update_variants(listing, product, &known, &pricing).await?;
        }
        let added = if new.is_empty() { Ok(()) } else { self.add_variations(&products, &new, &pricing).await };
        for product in &products {
            self.matches
                .put(self.variants_of(&self.client.get(&format!("products/{}", product.id)).await?).await?)
                .await?;
            if product.meta_data.text(OWNER) == listing.product_id {
                self.update_content(listing, product).await?;
            }
        }
        added
    }
}

//! Sends a product to Medusa. Each attempt first looks its SKUs up, so a repeat creates nothing twice. Nothing is ever deleted.
//!
//! A product that the desk created is marked by its `external_id`, and follows in everything. A product of the shop's own keeps its options and its
//! status. Medusa has no status for a variant: one without a price can't be bought.

use std::collections::{BTreeMap, BTreeSet};

use kit::web::request::encoded;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use stockmesh_pricing::Price;

use super::{Medusa, NAMED, amount};
use crate::shops::port::{CatalogSettings, ListedVariant, Listing, Shop as _, ShopError};

const FIELDS: &str = "id,external_id,options.id,options.title,options.values.value,variants.id,variants.sku,variants.metadata,\
                      variants.options.option_id,variants.options.value,*variants.prices,variants.prices.price_rules.attribute,\
                      variants.prices.price_rules.value";
/// Name and value of the option of a product without options: Medusa demands one.
const ONLY_OPTION: (&str, &str) = ("Default option", "Default option value");
/// Key in a variant's metadata: the desk has set its price.
const PRICED: &str = "stockmesh_priced";

#[derive(Deserialize)]
struct Products {
    products: Vec<Product>,
}

#[derive(Deserialize)]
struct OneProduct {
    product: Product,
}

#[derive(Deserialize)]
struct Product {
    id: String,
    #[serde(default)]
    external_id: String,
    options: Vec<ProductOption>,
    variants: Vec<Variant>,
}

#[derive(Deserialize)]
struct ProductOption {
    id: String,
    title: String,
    values: Vec<OptionValue>,
}

#[derive(Deserialize)]
struct OptionValue {
    #[serde(default)]
    option_id: String,
    value: String,
}

#[derive(Deserialize)]
struct Variant {
    id: String,
    #[serde(default)]
    sku: String,
    #[serde(default)]
    metadata: Map<String, Value>,
    #[serde(default)]
    options: Vec<OptionValue>,
    #[serde(default)]
    prices: Vec<Map<String, Value>>,
}

#[derive(Deserialize)]
struct Preferences {
    price_preferences: Vec<Preference>,
}

#[derive(Deserialize)]
struct Preference {
    is_tax_inclusive: bool,
}

impl Product {
    fn variant(&self, sku: &str) -> Option<&Variant> {
        self.variants.iter().find(|variant| variant.sku == sku)
    }

    /// A variant's value of each option of this product. An option that the listing no longer has keeps its value.
    fn options_of(&self, listed: &ListedVariant) -> Value {
        let (wanted, stored) = (options(listed), self.variant(&listed.sku));
        let value = |option: &ProductOption| {
            let kept = stored.and_then(|stored| stored.options.iter().find(|value| value.option_id == option.id));
            let kept = kept.or(option.values.first()).map(|kept| kept.value.as_str());
            (option.title.clone(), json!(wanted.get(option.title.as_str()).copied().or(kept)))
        };
        Value::Object(self.options.iter().map(value).collect())
    }
}

fn external_id(listing: &Listing) -> String {
    format!("stockmesh:{}", listing.product_id)
}

fn currency_code(listing: &Listing) -> String {
    listing.currency.code().to_ascii_lowercase()
}

fn or_null(text: &str) -> Value {
    if text.is_empty() { Value::Null } else { json!(text) }
}

fn options(variant: &ListedVariant) -> BTreeMap<&str, &str> {
    if variant.options.is_empty() {
        return BTreeMap::from([ONLY_OPTION]);
    }
    variant.options.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

/// The values of each option, in the order of the variants.
fn option_values<'a>(variants: &[&'a ListedVariant]) -> BTreeMap<&'a str, Vec<&'a str>> {
    let mut all: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, value) in variants.iter().copied().flat_map(options) {
        let values = all.entry(name).or_default();
        if !values.contains(&value) {
            values.push(value);
        }
    }
    all
}

/// One price for each range of quantities.
fn prices(price: &Price) -> Vec<Value> {
    let code = price.currency.code().to_ascii_lowercase();
    let mut prices = Vec::new();
    for (at, step) in price.steps.iter().enumerate() {
        prices.push(json!({
            "currency_code": code, "amount": amount(step.each_minor, price.currency),
            "min_quantity": (at > 0).then_some(step.from_quantity),
            "max_quantity": price.steps.get(at + 1).map(|next| next.from_quantity - 1),
        }));
    }
    prices
}

/// A variant's prices after an update; `None`: they stay, because the list never had a price to replace the shop's own.
fn updated_prices(listing: &Listing, listed: &ListedVariant, stored: &Variant) -> Option<Vec<Value>> {
    if listed.price.is_none() && !listed.is_ended && !stored.metadata.contains_key(PRICED) {
        return None;
    }
    // Medusa deletes the prices that an update leaves out.
    let code = json!(currency_code(listing));
    let others = stored.prices.iter().filter(|price| price.get("currency_code") != Some(&code)).map(|price| {
        let mut kept = price.clone();
        kept.retain(|name, _| {
            ["id", "currency_code", "amount", "min_quantity", "max_quantity", "rules"].contains(&name.as_str())
        });
        Value::Object(kept)
    });
    Some(others.chain(listed.price.iter().flat_map(prices)).collect())
}

fn variant_fields(listed: &ListedVariant) -> Value {
    let values: Vec<&str> = listed.options.iter().map(|(_, value)| value.as_str()).collect();
    let title = if values.is_empty() { listed.name.clone() } else { values.join(" / ") };
    let weight = Some(listed.weight_grams).filter(|grams| *grams > 0);
    json!({ "title": title, "barcode": or_null(&listed.barcode), "weight": weight })
}

/// The fields of a product. In one of the shop's own, nothing is cleared.
fn product_fields(listing: &Listing, is_ours: bool) -> Value {
    let mut fields = json!({ "title": listing.title });
    if is_ours || !listing.description.is_empty() {
        fields["description"] = or_null(&listing.description);
    }
    if is_ours || !listing.pictures.is_empty() {
        fields["images"] = listing.pictures.iter().map(|url| json!({ "url": url })).collect();
        fields["thumbnail"] = json!(listing.pictures.first());
    }
    if is_ours {
        let is_on_sale = listing.variants.iter().any(|variant| variant.price.is_some());
        fields["status"] = json!(if is_on_sale { "published" } else { "draft" });
        fields["metadata"] = json!({ "brand": listing.brand, "category": listing.category });
    }
    fields
}

impl Medusa {
    pub(super) async fn send_product(&self, listing: &Listing, settings: &CatalogSettings) -> Result<(), ShopError> {
        self.check_taxes(listing).await?;
        let found = self.products_with(listing).await?;
        let is_new = |listed: &&ListedVariant| found.iter().all(|product| product.variant(&listed.sku).is_none());
        let new: Vec<&ListedVariant> =
            listing.variants.iter().filter(|listed| listed.price.is_some()).filter(is_new).collect();
        if found.is_empty() {
            return if new.is_empty() { Ok(()) } else { self.create(listing, &new, settings).await };
        }
        let ours = found.iter().find(|product| product.external_id == external_id(listing));
        for product in found.iter().filter(|product| product.external_id != external_id(listing)) {
            self.update(listing, product, false).await?;
        }
        if let Some(ours) = ours {
            let is_here = |listed: &&ListedVariant| ours.variant(&listed.sku).is_some();
            let all: Vec<&ListedVariant> = listing.variants.iter().filter(is_here).chain(new.iter().copied()).collect();
            let extended = self.add_options(ours, &all).await?;
            let ours = extended.as_ref().unwrap_or(ours);
            self.update(listing, ours, true).await?;
            return self.add_variants(ours, &new).await;
        }
        let Some(first) = new.first() else { return Ok(()) };
        let names: BTreeSet<&str> = options(first).into_keys().collect();
        let fits =
            |product: &&Product| product.options.iter().map(|one| one.title.as_str()).collect::<BTreeSet<_>>() == names;
        let home = found.iter().find(fits).ok_or_else(|| {
            let names = names.iter().copied().collect::<Vec<_>>().join(", ");
            ShopError::Refused(format!(
                "{} can't join the shop's product, whose options are not {names}: add the SKU in the shop, and send again",
                first.sku
            ))
        })?;
        let extended = self.add_options(home, &new).await?;
        self.add_variants(extended.as_ref().unwrap_or(home), &new).await
    }

    /// Medusa has one tax setting for all prices of a currency, deliveries included, so the desk doesn't change it.
    async fn check_taxes(&self, listing: &Listing) -> Result<(), ShopError> {
        let path = format!("price-preferences?attribute=currency_code&value={}", currency_code(listing));
        let found: Preferences = self.get(&path).await?;
        let is_inclusive = found.price_preferences.iter().any(|preference| preference.is_tax_inclusive);
        let mut prices = listing.variants.iter().filter_map(|variant| variant.price.as_ref());
        let Some(price) = prices.find(|price| price.taxes_inside != is_inclusive) else { return Ok(()) };
        let (list, shop) = if is_inclusive { ("excludes", "include") } else { ("includes", "exclude") };
        Err(ShopError::Refused(format!(
            "the price of {} {list} tax, but the shop's prices in {} {shop} it: change the price, or the currency's tax-inclusive pricing in the shop",
            price.item, listing.currency
        )))
    }

    /// The shop's products that have any SKU of a listing, each with all its variants.
    async fn products_with(&self, listing: &Listing) -> Result<Vec<Product>, ShopError> {
        let mut found: BTreeMap<String, Product> = BTreeMap::new();
        for variants in listing.variants.chunks(NAMED) {
            let missing =
                variants.iter().filter(|listed| found.values().all(|known| known.variant(&listed.sku).is_none()));
            let skus: Vec<String> = missing.map(|listed| format!("variants[sku][]={}", encoded(&listed.sku))).collect();
            if !skus.is_empty() {
                let page: Products =
                    self.get(&format!("products?limit={NAMED}&fields={FIELDS}&{}", skus.join("&"))).await?;
                found.extend(page.products.into_iter().map(|product| (product.id.clone(), product)));
            }
        }
        Ok(found.into_values().collect())
    }

    /// The id that a setting names, or else that of the shop's only record of this kind.
    async fn chosen(&self, named: Option<&str>, setting: &str) -> Result<String, ShopError> {
        if let Some(id) = named {
            return Ok(id.to_owned());
        }
        let found: Value = self.get(&format!("{}s?limit=2&fields=id", setting.replace('_', "-"))).await?;
        match found[format!("{setting}s")].as_array().map(Vec::as_slice) {
            Some([only]) => Ok(only["id"].as_str().unwrap_or_default().to_owned()),
            _ => Err(ShopError::Refused(format!(
                "the shop has no {}, or several: name one as {setting} in the shop's settings here",
                setting.replace('_', " ")
            ))),
        }
    }

    async fn new_variants(&self, new: &[&ListedVariant], home: Option<&Product>) -> Result<Vec<Value>, ShopError> {
        let skus: Vec<String> = new.iter().map(|listed| listed.sku.clone()).collect();
        // An inventory item may outlive its variant, and Medusa refuses a second one with its SKU.
        let levels = self.levels(&skus).await?;
        let mut variants = Vec::new();
        for listed in new {
            let mut variant = variant_fields(listed);
            variant["sku"] = json!(listed.sku);
            variant["manage_inventory"] = json!(true);
            variant["metadata"] = json!({ PRICED: true });
            variant["options"] = home.map_or_else(|| json!(options(listed)), |home| home.options_of(listed));
            variant["prices"] = listed.price.iter().flat_map(prices).collect();
            if let Some(level) = levels.iter().find(|level| level.item == listed.sku) {
                variant["inventory_items"] = json!([{ "inventory_item_id": level.id, "required_quantity": 1 }]);
            }
            variants.push(variant);
        }
        Ok(variants)
    }

    async fn create(
        &self,
        listing: &Listing,
        new: &[&ListedVariant],
        settings: &CatalogSettings,
    ) -> Result<(), ShopError> {
        let channel = self.chosen(settings.sales_channel.as_deref(), "sales_channel").await?;
        let profile = self.chosen(settings.shipping_profile.as_deref(), "shipping_profile").await?;
        let variants = self.new_variants(new, None).await?;
        let mut product = product_fields(listing, true);
        product["handle"] = json!(listing.handle());
        product["external_id"] = json!(external_id(listing));
        product["sales_channels"] = json!([{ "id": channel }]);
        product["shipping_profile_id"] = json!(profile);
        product["options"] =
            option_values(new).into_iter().map(|(title, values)| json!({ "title": title, "values": values })).collect();
        product["variants"] = json!(variants);
        self.post("products?fields=id", product).await
    }

    /// Adds the options and values that variants need, and returns the product if that changed it.
    async fn add_options(&self, product: &Product, variants: &[&ListedVariant]) -> Result<Option<Product>, ShopError> {
        let (mut add, mut update) = (Vec::new(), Vec::new());
        for (title, mut values) in option_values(variants) {
            let Some(known) = product.options.iter().find(|option| option.title == title) else {
                add.push(json!({ "title": title, "values": values, "is_exclusive": true }));
                continue;
            };
            values.retain(|value| known.values.iter().all(|known| known.value != *value));
            if !values.is_empty() {
                let values: Vec<Value> = values.into_iter().map(|value| json!({ "value": value })).collect();
                update.push(json!({ "product_option_id": known.id, "add": values }));
            }
        }
        if add.is_empty() && update.is_empty() {
            return Ok(None);
        }
        let path = format!("products/{}", encoded(&product.id));
        self.post(&format!("{path}/options/batch?fields=id"), json!({ "add": add, "update": update })).await?;
        Ok(Some(self.get::<OneProduct>(&format!("{path}?fields={FIELDS}")).await?.product))
    }

    async fn add_variants(&self, product: &Product, new: &[&ListedVariant]) -> Result<(), ShopError> {
        if new.is_empty() {
            return Ok(());
        }
        let create = self.new_variants(new, Some(product)).await?;
        self.post(&format!("products/{}/variants/batch?fields=id", encoded(&product.id)), json!({ "create": create }))
            .await
    }

    /// Updates the variants that a product has. Prices go first, so that a product is never published with old ones.
    async fn update(&self, listing: &Listing, product: &Product, is_ours: bool) -> Result<(), ShopError> {
        let (mut update, mut matched) = (Vec::new(), 0);
        for listed in &listing.variants {
            let Some(stored) = product.variant(&listed.sku) else { continue };
            matched += 1;
            let Some(prices) = updated_prices(listing, listed, stored) else { continue };
            let mut variant = json!({});
            if is_ours {
                variant = variant_fields(listed);
                variant["options"] = product.options_of(listed);
            }
            if listed.is_phasing_out {
                variant["allow_backorder"] = json!(false);
            }
            let mut metadata = stored.metadata.clone();
            metadata.insert(PRICED.to_owned(), json!(true));
            variant["id"] = json!(stored.id);
            variant["prices"] = json!(prices);
            variant["metadata"] = Value::Object(metadata);
            update.push(variant);
        }
        let path = format!("products/{}", encoded(&product.id));
        if !update.is_empty() {
            self.post(&format!("{path}/variants/batch?fields=id"), json!({ "update": update })).await?;
        }
        // A product with other SKUs too is not the one that the listing describes.
        if is_ours || matched == product.variants.len() {
            self.post(&format!("{path}?fields=id"), product_fields(listing, is_ours)).await?;
        }
        Ok(())
    }
}

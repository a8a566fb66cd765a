//! Sends a product to Shopify. Each attempt first looks up its SKUs and its handle, so a repeat creates nothing twice.
//!
//! `productSet` only ever creates here: as an update, it deletes the variants and media that its input lacks. A product that the desk created is
//! marked by a metafield. One of the shop's own gets prices, new variants, and the content that it lacks.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::{Value, json};

use super::super::{ListedVariant, Listing, ShopError};
use super::Shopify;
use super::client::Page;
use super::inventory::{MAX_INPUTS, VariantNode};
use crate::shops::matches::Variant;

/// Shopify's option of a product without options.
const ONLY_OPTION: (&str, &str) = ("Title", "Default Title");

#[derive(Deserialize)]
struct ProductAnswer {
    shop: Pricing,
    product: Option<Product>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Pricing {
    currency_code: String,
    taxes_included: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Product {
    id: String,
    title: String,
    description_html: String,
    vendor: String,
    #[serde(default)]
    media_count: Value,
    #[serde(default)]
    owner: Value,
    options: Vec<Value>,
    #[serde(rename = "variants")]
    page: Page<VariantNode>,
    #[serde(skip)]
    variants: Vec<Variant>,
}

impl Product {
    fn is_made_from(&self, listing: &Listing) -> bool {
        self.owner["value"] == listing.product_id
    }

    fn has_options_of(&self, listed: &ListedVariant) -> bool {
        let names: BTreeSet<&str> = self.options.iter().filter_map(|option| option["name"].as_str()).collect();
        names == options(listed).into_iter().map(|(name, _)| name).collect()
    }
}

fn options(listed: &ListedVariant) -> Vec<(&str, &str)> {
    let named: Vec<_> = listed.options.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    if named.is_empty() { vec![ONLY_OPTION] } else { named }
}

/// The fields that follow the item master in a variant that the desk created.
fn variant_fields(listed: &ListedVariant) -> Value {
    let mut fields = json!({});
    // Shopify knows only whether a variant is taxed. Other classes leave the switch as staff set it.
    if matches!(listed.tax_class.as_str(), "zero" | "exempt") {
        fields["taxable"] = json!(false);
    }
    if !listed.barcode.is_empty() {
        fields["barcode"] = json!(listed.barcode);
    }
    if listed.weight_grams > 0 {
        fields["inventoryItem"]["measurement"] = json!({ "weight": { "unit": "GRAMS", "value": listed.weight_grams } });
    }
    fields
}

fn option_values(listed: &ListedVariant) -> Value {
    options(listed).into_iter().map(|(name, value)| json!({ "optionName": name, "name": value })).collect()
}

fn new_variant(listed: &ListedVariant) -> Value {
    let mut fields = variant_fields(listed);
    fields["optionValues"] = option_values(listed);
    fields["price"] = json!(listed.unit_price());
    fields["inventoryItem"]["sku"] = json!(listed.sku);
    fields["inventoryItem"]["tracked"] = json!(true);
    fields["inventoryItem"]["requiresShipping"] = json!(true);
    fields
}

impl Shopify {
    pub(super) async fn send_product(&self, listing: &Listing) -> Result<(), ShopError> {
        let mut skus: Vec<String> = listing.variants.iter().map(|listed| listed.sku.clone()).collect();
        let mut known = self.variants_of(&skus).await?;
        if self.settings.matches.is_some() {
            // The shop may have variants that are not matched yet.
            skus.retain(|sku| known.iter().all(|variant| variant.item != *sku));
            known.extend(self.search_variants(&skus).await?);
        }
        let mut products = Vec::new();
        for id in known.iter().map(|variant| &variant.product_id).collect::<BTreeSet<_>>() {
            products.extend(self.read_product(json!({ "id": id }), listing, &known).await?);
        }
        let mut new: Vec<&ListedVariant> = listing.variants.iter().filter(|listed| listed.price.is_some()).collect();
        if let (true, Some(first)) = (products.is_empty(), new.first()) {
            products.push(self.find_or_create(listing, first).await?);
        }
        for product in &products {
            self.update_product(listing, product).await?;
            new.retain(|listed| product.variants.iter().all(|variant| variant.item != listed.sku));
        }
        let Some(first) = new.first() else { return Ok(()) };
        let why =
            format!("{} has other options than the shop's product: add the SKU in the shop, and send again", first.sku);
        let home = products.iter().find(|product| product.has_options_of(first)).ok_or(ShopError::Refused(why))?;
        let variants: Vec<Value> = new.into_iter().map(new_variant).collect();
        self.write_variants(include_str!("graphql/create_variants.graphql"), home, &variants).await?;
        self.read_product(json!({ "id": home.id }), listing, &known).await.map(drop)
    }

    /// Reads a product with all its variants, and stores their matches, so that they get stock.
    async fn read_product(
        &self,
        identifier: Value,
        listing: &Listing,
        known: &[Variant],
    ) -> Result<Option<Product>, ShopError> {
        let (mut variables, mut variants) = (json!({ "identifier": identifier }), Vec::new());
        loop {
            let answer: ProductAnswer =
                self.client.query(include_str!("graphql/listed_product.graphql"), variables.clone()).await?;
            listing.check_prices(&answer.shop.currency_code, Some(answer.shop.taxes_included))?;
            let Some(mut product) = answer.product else { return Ok(None) };
            for variant in product.page.nodes.drain(..).map(Variant::from) {
                let matched = known.iter().find(|one| one.variant_id == variant.variant_id && one.sku == variant.sku);
                variants.push(Variant { item: matched.map_or(&variant.sku, |one| &one.item).clone(), ..variant });
            }
            variables["after"] = json!(product.page.next());
            if product.page.next().is_none() {
                if let Some(matches) = &self.settings.matches {
                    matches.put(variants.clone()).await?;
                }
                return Ok(Some(Product { variants, ..product }));
            }
        }
    }

    /// Creates a product with its first variant. Unlike the search, the handle finds the product of an unanswered attempt at once.
    async fn find_or_create(&self, listing: &Listing, first: &ListedVariant) -> Result<Product, ShopError> {
        let handle = listing.handle();
        let mut found = self.read_product(json!({ "handle": handle }), listing, &[]).await?;
        if found.is_none() {
            let option = |(name, value)| json!({ "name": name, "values": [{ "name": value }] });
            let input = json!({
                "handle": handle, "title": listing.title, "status": "ACTIVE", "productType": listing.category.rsplit(" > ").next(),
                "productOptions": options(first).into_iter().map(option).collect::<Value>(), "variants": [new_variant(first)],
                "metafields": [{ "namespace": "stockmesh", "key": "product", "type": "single_line_text_field", "value": listing.product_id }],
            });
            self.client
                .mutate::<Value>(include_str!("graphql/create_product.graphql"), json!({ "input": input }))
                .await?;
            found = self.read_product(json!({ "handle": handle }), listing, &[]).await?;
        }
        let why = format!("another product of the shop has the handle {handle}: give it these SKUs, or another handle");
        found.filter(|product| product.is_made_from(listing)).ok_or(ShopError::Refused(why))
    }

    async fn write_variants(
        &self,
        document: &'static str,
        product: &Product,
        variants: &[Value],
    ) -> Result<(), ShopError> {
        for variants in variants.chunks(MAX_INPUTS) {
            self.client.mutate::<Value>(document, json!({ "product": product.id, "variants": variants })).await?;
        }
        Ok(())
    }

    async fn update_product(&self, listing: &Listing, product: &Product) -> Result<(), ShopError> {
        let is_ours = product.is_made_from(listing);
        let mut variants = Vec::new();
        for stored in &product.variants {
            let Some(listed) = listing.variants.iter().find(|listed| listed.sku == stored.item) else { continue };
            let mut fields = if is_ours { variant_fields(listed) } else { json!({}) };
            if is_ours && product.has_options_of(listed) {
                fields["optionValues"] = option_values(listed);
            }
            if let Some(price) = listed.new_price(stored) {
                fields["price"] = json!(price);
            }
            if listed.is_phasing_out && stored.oversells {
                fields["inventoryPolicy"] = json!("DENY");
            }
            if fields != json!({}) {
                fields["id"] = json!(stored.variant_id);
                variants.push(fields);
            }
        }
        self.write_variants(include_str!("graphql/update_variants.graphql"), product, &variants).await?;
        // A product with other SKUs too is not the one that the listing describes.
        let is_listed = |stored: &Variant| listing.variants.iter().any(|listed| listed.sku == stored.item);
        if !is_ours && !product.variants.iter().all(is_listed) {
            return Ok(());
        }
        let mut fields = json!({});
        for (name, stored, wanted) in [
            ("title", &product.title, &listing.title),
            ("descriptionHtml", &product.description_html, &listing.description_html()),
            ("vendor", &product.vendor, &listing.brand),
        ] {
            if !wanted.is_empty() && wanted != stored && (is_ours || stored.is_empty()) {
                fields[name] = json!(wanted);
            }
        }
        // Shopify copies pictures, so it can't tell which of them it has.
        let pictures = listing.pictures.iter().take(MAX_INPUTS).filter(|_| product.media_count["count"] == 0);
        let media: Vec<Value> =
            pictures.map(|url| json!({ "originalSource": url, "mediaContentType": "IMAGE" })).collect();
        if fields == json!({}) && media.is_empty() {
            return Ok(());
        }
        fields["id"] = json!(product.id);
        let variables = json!({ "product": fields, "media": media });
        self.client.mutate::<Value>(include_str!("graphql/update_product.graphql"), variables).await.map(drop)
    }
}

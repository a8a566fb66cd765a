//! Describes a published product for a shop or a feed, with the prices of a market and the public addresses of its pictures.

use std::collections::BTreeMap;
use std::slice::from_ref;

use desk_catalog::prices::bundles::not_for_sale;
use desk_catalog::{items, prices};
use kit::store::{Connection, StoreError};
use stockmesh_desk_core::items::{Product, Status, Variant};
use stockmesh_pricing::Market;
use stockmesh_types::gtin::is_gtin;

use crate::shops::port::{ListedVariant, Listing};

pub const PICTURES: &str = "/public/pictures";

/// A variant's own picture, or its product's first.
pub fn picture_of<'a>(product: &'a Product, variant: &'a Variant) -> Option<&'a str> {
    variant.values.get("picture").lines().chain(product.values.get("pictures").lines()).next()
}

/// The pictures of a product and of its variants, each once.
pub fn pictures(product: &Product) -> Vec<&str> {
    let of_variants = product.variants.iter().flat_map(|variant| variant.values.get("picture").lines());
    let mut all = Vec::new();
    for picture_id in product.values.get("pictures").lines().chain(of_variants) {
        if !all.contains(&picture_id) {
            all.push(picture_id);
        }
    }
    all
}

/// Names and values of a variant's options.
pub fn options(product: &Product, variant: &Variant) -> Vec<(String, String)> {
    let names = product.options().into_iter().filter(|name| !variant.option(name).is_empty());
    names.map(|name| (name.to_owned(), variant.option(name).to_owned())).collect()
}

pub struct Lister<'a> {
    connection: &'a Connection,
    market: Market<'a>,
    /// Public address of the desk; `None`: listings have no pictures.
    url: Option<&'a str>,
    categories: BTreeMap<String, String>,
}

impl<'a> Lister<'a> {
    pub fn new(connection: &'a Connection, market: Market<'a>, url: Option<&'a str>) -> Result<Self, StoreError> {
        let categories = items::categories(connection)?.into_iter().map(|one| (one.category_id, one.path)).collect();
        Ok(Self { connection, market, url, categories })
    }

    /// The listing of a product, without variants if none is published.
    pub fn listing(&self, product_id: &str) -> Result<Listing, StoreError> {
        let product = items::product(self.connection, product_id)?.unwrap_or_default().published();
        let list = prices::list_of(self.connection, product.variants.iter().map(|variant| variant.item.as_str()))?;
        let address = |picture_id: &str| self.url.map(|url| format!("{url}{PICTURES}/{picture_id}"));
        let listed = |variant: &Variant| -> Result<ListedVariant, StoreError> {
            // A bundle ends with any of its parts.
            let is_ended = variant.status() == Status::Ended
                || (variant.is_bundle() && not_for_sale(self.connection, from_ref(&variant.item))?.is_some());
            // A shop would sell weighed goods by their base unit.
            let is_offered = !is_ended && !variant.values.has("weighed");
            let barcodes = variant.values.get("barcodes");
            Ok(ListedVariant {
                sku: variant.item.clone(),
                name: Some(product.name_of(variant))
                    .filter(|name| !name.is_empty())
                    .unwrap_or_else(|| variant.item.clone()),
                options: options(&product, variant),
                barcode: barcodes.lines().find(|code| is_gtin(code)).unwrap_or_default().to_owned(),
                tax_class: variant.values.get("tax_class").to_owned(),
                weight_grams: variant.values.number("weight_grams"),
                picture: picture_of(&product, variant).and_then(address).unwrap_or_default(),
                is_ended,
                is_phasing_out: variant.status() == Status::PhasingOut,
                price: list.charged(&variant.item, &self.market).filter(|_| is_offered).map(|price| price.into_owned()),
            })
        };
        Ok(Listing {
            product_id: product_id.to_owned(),
            title: if product.name().is_empty() { product_id } else { product.name() }.to_owned(),
            description: product.values.get("description").to_owned(),
            brand: product.values.get("brand").to_owned(),
            category: self.categories.get(product.values.get("category")).cloned().unwrap_or_default(),
            pictures: pictures(&product).into_iter().filter_map(address).collect(),
            currency: self.market.currency,
            variants: product.variants.iter().map(listed).collect::<Result<_, _>>()?,
        })
    }
}

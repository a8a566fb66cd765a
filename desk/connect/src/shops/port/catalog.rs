//! Products as a shop should sell them, and the settings that switch this on.

use serde::Deserialize;
use stockmesh_pricing::Price;
use stockmesh_types::Currency;

/// Settings: `[shops.NAME.catalog]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CatalogSettings {
    /// Currency of the prices that the shop gets.
    pub currency: String,
    /// The shop's id of the sales channel for new products. None: the shop has only one.
    #[serde(default)]
    pub sales_channel: Option<String>,
    /// The shop's id of the shipping profile for new products. None: the shop has only one.
    #[serde(default)]
    pub shipping_profile: Option<String>,
}

/// A published product with today's prices. Empty texts stand for none.
#[derive(Clone, Debug)]
pub struct Listing {
    pub product_id: String,
    pub title: String,
    pub description: String,
    pub brand: String,
    /// Path of the category, such as `Clothing > Hoodies`.
    pub category: String,
    /// Addresses of the pictures.
    pub pictures: Vec<String>,
    pub currency: Currency,
    pub variants: Vec<ListedVariant>,
}

#[derive(Clone, Debug, Default)]
pub struct ListedVariant {
    pub sku: String,
    /// Full name, such as `Hoodie, Navy, M`.
    pub name: String,
    /// Names and values of the options, in the product's order.
    pub options: Vec<(String, String)>,
    pub barcode: String,
    pub weight_grams: u64,
    /// Address of its own picture, or of the product's first.
    pub picture: String,
    pub is_ended: bool,
    /// The shop must stop selling it without stock.
    pub is_phasing_out: bool,
    /// Its tax class; empty: the standard one.
    pub tax_class: String,
    /// `None`: it must not be put on sale.
    pub price: Option<Price>,
}

impl Listing {
    /// The product's part of its address in a shop.
    pub fn handle(&self) -> String {
        let words = self.product_id.split(|letter: char| !letter.is_ascii_alphanumeric());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-").to_ascii_lowercase()
    }
}

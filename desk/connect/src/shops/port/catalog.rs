//! Products as a shop should sell them, and the settings that switch this on.

use maud::html;
use serde::Deserialize;
use stockmesh_pricing::Price;
use stockmesh_types::{Currency, Money};

use super::ShopError;
use crate::shops::matches::Variant;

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

impl ListedVariant {
    /// The price of one unit, as a decimal.
    pub fn unit_price(&self) -> Option<String> {
        let price = self.price.as_ref()?;
        Some(Money { currency: price.currency, minor: price.steps.first()?.each_minor }.major().to_string())
    }

    /// The price of one unit, if it differs from the shop's.
    pub fn new_price(&self, stored: &Variant) -> Option<String> {
        // The shop may write more decimal places.
        self.unit_price().filter(|price| price.parse::<f64>() != stored.price.parse())
    }
}

impl Listing {
    /// Refuses prices that differ from a shop's currency or tax setting: its variants have one price. `None`: the shop charges no tax.
    pub fn check_prices(&self, currency_code: &str, includes_tax: Option<bool>) -> Result<(), ShopError> {
        if currency_code != self.currency.code() {
            return Err(ShopError::Refused(format!("the shop's prices are in {currency_code}, not {}", self.currency)));
        }
        let mut prices = self.variants.iter().filter_map(|variant| variant.price.as_ref());
        let Some(price) = prices.find(|price| includes_tax == Some(!price.taxes_inside)) else { return Ok(()) };
        let (list, shop) = if price.taxes_inside { ("includes", "exclude") } else { ("excludes", "include") };
        Err(ShopError::Refused(format!("the price of {} {list} tax, but the shop's prices {shop} it", price.item)))
    }

    pub fn description_html(&self) -> String {
        html! { @for line in self.description.lines().filter(|line| !line.trim().is_empty()) { p { (line) } } }
            .into_string()
    }

    /// The product's part of its address in a shop.
    pub fn handle(&self) -> String {
        let words = self.product_id.split(|letter: char| !letter.is_ascii_alphanumeric());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-").to_ascii_lowercase()
    }
}

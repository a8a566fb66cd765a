//! WooCommerce's objects, as far as they are read.

use kit::http::json::lenient;
use serde::Deserialize;
use serde_json::Value;
use stockmesh_service::moment;
use stockmesh_types::Currency;

use super::super::written;

/// A number that comes as text or as a number. Empty text is 0.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(try_from = "Value")]
pub struct Number(pub f64);

impl TryFrom<Value> for Number {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        let number = match &value {
            Value::String(text) if text.is_empty() => Some(0.0),
            Value::String(text) => text.parse().ok(),
            other => other.as_f64(),
        };
        // Within this range, six decimal places are exact.
        number.filter(|number| number.abs() < 1e9).map(Self).ok_or("expected a number")
    }
}

impl Number {
    /// Minor units with their fraction: WooCommerce rounds only an order's totals.
    pub fn exact(self, currency: Currency) -> f64 {
        self.0 * f64::from(10_u32.pow(currency.exponent()))
    }

    pub fn minor(self, currency: Currency) -> i64 {
        // Halves go up, though their binary form may lie just below.
        (self.exact(currency) + 1e-6_f64.copysign(self.0)).round() as i64
    }

    pub fn units(self) -> i64 {
        self.0.abs().round() as i64
    }
}

/// A time in UTC that is written without its zone, milliseconds since 1970-01-01T00:00:00Z; 0: none.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(from = "String")]
pub struct Time(pub i64);

impl From<String> for Time {
    fn from(text: String) -> Self {
        Self(moment::parse_ms(&format!("{text}Z")).unwrap_or(0))
    }
}

#[derive(Debug, Default, Deserialize)]
pub struct Metadata(Vec<Value>);

impl Metadata {
    /// Empty: there is none.
    pub fn text(&self, key: &str) -> String {
        match self.0.iter().rfind(|entry| entry["key"] == key).map(|entry| &entry["value"]) {
            Some(Value::String(text)) => text.clone(),
            Some(Value::Null) | None => String::new(),
            Some(other) => other.to_string(),
        }
    }
}

/// WordPress's HTML as text on one line.
pub fn plain(html: &str) -> String {
    const ENTITIES: [(&str, &str); 9] = [
        ("&nbsp;", " "),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&#039;", "'"),
        ("&#8217;", "’"),
        ("&#8211;", "–"),
        ("&#038;", "&"),
        ("&amp;", "&"),
    ];
    let mut parts = html.split('<');
    let first = parts.next().unwrap_or_default().to_owned();
    let text = parts.fold(first, |text, part| match part.split_once('>') {
        Some((_, after)) => text + after,
        None => text + "<" + part,
    });
    written(&ENTITIES.iter().fold(text, |text, (entity, letter)| text.replace(entity, letter)))
}

/// Declares structs whose fields may all be absent, as plugins and `_fields` make them.
macro_rules! objects {
    ($($name:ident { $($(#[$with:meta])* $field:ident: $kind:ty),* $(,)? })*) => {$(
        #[derive(Debug, Default, Deserialize)]
        #[serde(default)]
        pub struct $name { $($(#[$with])* pub $field: $kind),* }
    )*};
}

objects! {
    Reference { id: u64 }
    ListedOrder { id: u64, status: String, date_created_gmt: Time, date_modified_gmt: Time, meta_data: Metadata }
    Order {
        id: u64, #[serde(deserialize_with = "lenient")] number: String, status: String, currency: String,
        created_via: String, payment_method: String, payment_method_title: String, customer_note: String,
        date_created_gmt: Time, date_modified_gmt: Time, date_paid_gmt: Time,
        total: Number, total_tax: Number, billing: Address, shipping: Address, meta_data: Metadata,
        line_items: Vec<Line>, shipping_lines: Vec<Line>, fee_lines: Vec<Line>,
        tax_lines: Vec<TaxRate>, coupon_lines: Vec<Coupon>,
        #[serde(rename = "refunds")] refund_ids: Vec<Reference>,
        #[serde(skip)] refunds: Vec<Refund>,
    }
    Address {
        first_name: String, last_name: String, company: String, address_1: String, address_2: String, city: String,
        state: String, postcode: String, country: String, email: String, phone: String,
    }
    Line {
        id: u64, name: String, product_id: u64, variation_id: u64, sku: String, quantity: Number,
        subtotal: Number, total: Number, total_tax: Number, taxes: Vec<Tax>, meta_data: Metadata,
        method_id: String, method_title: String,
        #[serde(skip)] is_virtual: bool,
    }
    Tax { id: u64, total: Number, subtotal: Number }
    TaxRate { rate_id: u64, label: String, rate_percent: Number }
    Coupon { code: String }
    Refund {
        id: u64, amount: Number, date_created_gmt: Time, meta_data: Metadata,
        line_items: Vec<Line>, shipping_lines: Vec<Line>, fee_lines: Vec<Line>,
    }
    Product {
        id: u64, parent_id: u64, #[serde(rename = "type")] kind: String, name: String, status: String, sku: String,
        global_unique_id: String, description: String, #[serde(deserialize_with = "lenient")] regular_price: String,
        tax_status: String, tax_class: String, weight: Number,
        /// A variation that shares its parent's stock has `"parent"`.
        #[serde(deserialize_with = "lenient")] manage_stock: bool,
        stock_quantity: Number, backorders_allowed: bool, #[serde(rename = "virtual")] is_virtual: bool,
        attributes: Vec<Attribute>, categories: Vec<Named>, images: Vec<Picture>, image: Picture, meta_data: Metadata,
        /// Only where the shop's feature Cost of Goods Sold is on.
        cost_of_goods_sold: Cost,
    }
    Cost { total_value: Number }
    Attribute { id: u64, name: String, visible: bool, variation: bool, options: Vec<String>, option: String }
    Named { name: String, slug: String }
    Picture { src: String }
    Webhook { id: u64, topic: String, status: String, delivery_url: String }
}

/// A variant's SKU. One without gets its id: the import gives its item that SKU, and so it matches without a change in the shop.
pub fn sku_or_id(sku: &str, variant_id: impl std::fmt::Display) -> String {
    if sku.trim().is_empty() { format!("WOO-{variant_id}") } else { sku.to_owned() }
}

impl Line {
    pub fn variant_id(&self) -> String {
        if self.variation_id > 0 { self.variation_id } else { self.product_id }.to_string()
    }

    /// In a refund: the id of the order's line.
    pub fn refunded_id(&self) -> String {
        self.meta_data.text("_refunded_item_id")
    }
}

//! Medusa's objects, with the fields that the desk reads. Amounts are in major units, and not rounded.
//!
//! Lists are required: an order without its `refunds` or `fulfillments` would be refunded or shipped twice.
//! Must not know: the network's orders.

use kit::http::json::lenient;
use serde::Deserialize;
use serde_json::Value;

/// Orders stay unread here, so that one of them can't spoil the others.
#[derive(Deserialize)]
pub(super) struct Orders {
    pub orders: Vec<Value>,
}

#[derive(Deserialize)]
pub(super) struct ListedOrder {
    pub id: String,
    #[serde(default, deserialize_with = "lenient")]
    pub updated_at: String,
    #[serde(default, deserialize_with = "lenient")]
    pub metadata: Metadata,
}

/// The desk's entries among those that anybody in the shop may write; empty: none.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Metadata {
    /// Of an order: the reservation that its checkout named.
    pub stockmesh_reservation: String,
    /// Of a fulfillment: the name of its parcel.
    pub stockmesh_parcel: String,
}

#[derive(Deserialize)]
pub(super) struct Order {
    pub display_id: u64,
    pub status: String,
    pub payment_status: String,
    pub created_at: String,
    pub currency_code: String,
    #[serde(default)]
    pub email: String,
    #[serde(default, deserialize_with = "lenient")]
    pub metadata: Metadata,
    pub total: f64,
    /// Optional, because the sum of the lines is checked against it.
    #[serde(default)]
    pub credit_line_total: f64,
    pub summary: Summary,
    pub items: Vec<Item>,
    pub shipping_methods: Vec<ShippingMethod>,
    #[serde(default)]
    pub shipping_address: Address,
    #[serde(default)]
    pub billing_address: Address,
    pub fulfillments: Vec<Fulfillment>,
    pub payment_collections: Vec<PaymentCollection>,
}

#[derive(Deserialize)]
pub(super) struct Summary {
    pub pending_difference: f64,
}

#[derive(Deserialize)]
pub(super) struct Item {
    pub id: String,
    #[serde(default)]
    pub title: String,
    #[serde(default)]
    pub variant_sku: String,
    pub quantity: f64,
    pub unit_price: f64,
    /// Downloads and gift cards stay with the shop.
    #[serde(default = "yes")]
    pub requires_shipping: bool,
    #[serde(flatten)]
    pub price: Price,
}

#[derive(Deserialize)]
pub(super) struct ShippingMethod {
    #[serde(default)]
    pub name: String,
    #[serde(flatten)]
    pub price: Price,
}

#[derive(Deserialize)]
pub(super) struct Price {
    pub total: f64,
    pub original_total: f64,
    pub tax_total: f64,
    pub tax_lines: Vec<TaxLine>,
    #[serde(default, deserialize_with = "lenient")]
    pub adjustments: Vec<Adjustment>,
}

/// A discount.
#[derive(Deserialize)]
pub(super) struct Adjustment {
    pub code: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct TaxLine {
    /// Per cent.
    pub rate: f64,
    #[serde(default)]
    pub code: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Address {
    pub first_name: String,
    pub last_name: String,
    pub company: String,
    pub address_1: String,
    pub address_2: String,
    pub city: String,
    pub postal_code: String,
    pub province: String,
    pub country_code: String,
    pub phone: String,
}

#[derive(Deserialize)]
pub(super) struct Fulfillment {
    pub id: String,
    #[serde(default, deserialize_with = "lenient")]
    pub metadata: Metadata,
    pub shipped_at: Option<String>,
    pub labels: Option<Vec<Value>>,
    pub canceled_at: Option<String>,
    #[serde(default = "yes")]
    pub requires_shipping: bool,
}

impl Fulfillment {
    pub fn is_untracked(&self) -> bool {
        self.shipped_at.is_some() && self.labels.as_ref().is_some_and(Vec::is_empty)
    }
}

#[derive(Deserialize)]
pub(super) struct PaymentCollection {
    pub status: String,
    pub payments: Vec<Payment>,
}

#[derive(Deserialize)]
pub(super) struct Payment {
    pub id: String,
    pub amount: f64,
    pub provider_id: String,
    pub canceled_at: Option<String>,
    pub captures: Vec<Transaction>,
    pub refunds: Vec<Transaction>,
}

/// A capture or a refund.
#[derive(Deserialize)]
pub(super) struct Transaction {
    pub amount: f64,
    #[serde(default)]
    pub note: String,
}

#[derive(Deserialize)]
pub(super) struct OrderChanges {
    pub order_changes: Vec<OrderChange>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct OrderChange {
    pub status: String,
    pub internal_note: String,
}

#[derive(Deserialize)]
pub(super) struct Edit {
    pub order_preview: Preview,
}

#[derive(Deserialize)]
pub(super) struct Preview {
    pub items: Vec<PreviewItem>,
}

#[derive(Deserialize)]
pub(super) struct PreviewItem {
    pub id: String,
    /// Needed only of the line that was just edited.
    pub total: Option<f64>,
}

#[derive(Deserialize)]
pub(super) struct StockLocations {
    pub stock_locations: Vec<Reference>,
}

#[derive(Deserialize)]
pub(super) struct Reference {
    pub id: String,
}

#[derive(Deserialize)]
pub(super) struct InventoryItems {
    pub inventory_items: Vec<InventoryItem>,
}

#[derive(Deserialize)]
pub(super) struct InventoryItem {
    pub id: String,
    #[serde(default)]
    pub sku: String,
    pub location_levels: Vec<LocationLevel>,
}

#[derive(Deserialize)]
pub(super) struct LocationLevel {
    pub location_id: String,
    pub stocked_quantity: f64,
    pub reserved_quantity: f64,
}

#[derive(Default, Deserialize)]
pub(super) struct Error {
    pub message: String,
}

fn yes() -> bool {
    true
}

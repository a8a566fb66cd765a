//! Shopify's objects of orders, as far as they are read.

use serde::Deserialize;
use stockmesh_types::Currency;

use super::client::Page;

/// An amount in the currency that the customer paid in. Amounts in the shop's own currency follow each day's rate, so they don't add up.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(try_from = "serde_json::Value")]
pub struct MoneyBag(f64);

impl TryFrom<serde_json::Value> for MoneyBag {
    type Error = &'static str;

    fn try_from(bag: serde_json::Value) -> Result<Self, Self::Error> {
        let amount = bag["presentmentMoney"]["amount"].as_str().and_then(|text| text.parse::<f64>().ok());
        // Within this range, rounding gives the exact minor units.
        amount.filter(|amount| amount.abs() < 1e11).map(Self).ok_or("presentmentMoney has no valid amount")
    }
}

impl MoneyBag {
    pub fn of(minor: i64, currency: Currency) -> Self {
        Self(minor as f64 / f64::from(10_u32.pow(currency.exponent())))
    }

    pub fn minor(self, currency: Currency) -> i64 {
        (self.0 * f64::from(10_u32.pow(currency.exponent()))).round() as i64
    }
}

/// Declares structs whose fields are camel case in answers.
macro_rules! objects {
    ($($name:ident { $($(#[$with:meta])* $field:ident: $kind:ty),* $(,)? })*) => {$(
        #[derive(Clone, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $name { $($(#[$with])* pub $field: $kind),* }
    )*};
}

objects! {
    Node { id: String }
    ListedOrders { orders: Page<ListedOrder> }
    ListedOrder { id: String, #[serde(alias = "createdAt")] updated_at: String }
    Order {
        name: String, created_at: String, cancelled_at: Option<String>, cancellation: Option<Cancellation>,
        closed: bool, edited: bool, test: bool, merchant_editable: Option<bool>, #[serde(default)] return_status: String,
        #[serde(default)] note: String,
        email: Option<String>, phone: Option<String>, billing_address: Option<Address>, shipping_address: Option<Address>,
        display_financial_status: Option<String>, presentment_currency_code: String, discount_codes: Vec<String>,
        taxes_included: bool, duties_included: bool, total_price_set: MoneyBag, total_capturable_set: MoneyBag,
        #[serde(default)] current_total_duties_set: MoneyBag,
        #[serde(default)] current_total_additional_fees_set: MoneyBag,
        line_items: Page<LineItem>, shipping_lines: Page<ShippingLine>,
        fulfillment_orders: Page<FulfillmentOrder>, fulfillments: Vec<Fulfillment>,
        transactions: Vec<Transaction>, refunds: Vec<Refund>,
        #[serde(skip)] returns: Vec<Return>,
    }
    Return { id: String, name: String, created_at: String, refunds: Page<Node>, exchange_line_items: Page<ExchangeLine> }
    ExchangeLine { #[serde(default)] line_items: Vec<Node> }
    Cancellation { staff_note: Option<String> }
    Address {
        name: Option<String>, company: Option<String>, address1: Option<String>, address2: Option<String>,
        city: Option<String>, zip: Option<String>, province_code: Option<String>, country_code_v2: Option<String>,
        phone: Option<String>,
    }
    LineItem {
        id: String, name: String, #[serde(default)] sku: String, variant: Option<Node>,
        requires_shipping: bool, is_gift_card: bool,
        /// Includes units that were removed or refunded, as its discounts and taxes do.
        quantity: i32,
        current_quantity: i32, original_unit_price_set: MoneyBag, #[serde(flatten)] adjustments: Adjustments,
    }
    ShippingLine { title: String, original_price_set: MoneyBag, #[serde(flatten)] adjustments: Adjustments }
    Adjustments { #[serde(default)] discount_allocations: Vec<Allocation>, tax_lines: Vec<TaxLine> }
    Allocation { allocated_amount_set: MoneyBag }
    TaxLine { title: String, #[serde(default)] rate: f64, price_set: MoneyBag }
    FulfillmentOrder {
        id: String, status: String, delivery_method: Option<DeliveryMethod>, assigned_location: AssignedLocation,
        line_items: Page<FulfillmentOrderLine>,
    }
    DeliveryMethod { method_type: String }
    AssignedLocation { #[serde(default)] country_code: String, location: Option<Node> }
    FulfillmentOrderLine { id: String, remaining_quantity: i64, line_item: Node }
    Fulfillment {
        id: String, status: String, location: Option<Node>, tracking_info: Vec<Tracking>,
        fulfillment_line_items: Page<FulfillmentLine>,
    }
    Tracking { number: Option<String> }
    FulfillmentLine { #[serde(default)] quantity: i64, line_item: Node }
    Transaction {
        id: String, kind: String, status: String, #[serde(default)] gateway: String, parent_transaction: Option<Node>,
        amount_set: MoneyBag,
    }
    Refund {
        id: String, #[serde(default)] created_at: String, #[serde(default)] note: String, transactions: Page<Node>, refund_shipping_lines: Page<Node>,
        refund_line_items: Page<RefundLine>,
    }
    RefundLine { quantity: i64, restock_type: String, line_item: Node, subtotal_set: MoneyBag, total_tax_set: MoneyBag }
    WithJob { job: Option<Job> }
    Job { id: String, done: bool }
    BegunEdit { calculated_order: CalculatedOrder }
    CalculatedOrder { id: String, line_items: Page<CalculatedLine> }
    EditedLine { calculated_line_item: CalculatedLine }
    CalculatedLine { id: String, quantity: i64, #[serde(default)] editable_quantity: i64 }
}

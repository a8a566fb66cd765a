//! The parts of Amazon's orders and listings that the desk reads.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use stockmesh_desk_core::shops::ShopParcel;
use stockmesh_service::moment;

/// Milliseconds since 1970-01-01T00:00:00Z; 0: absent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Time(pub i64);

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(field: D) -> Result<Self, D::Error> {
        moment::parse_ms(&String::deserialize(field)?).map(Self).map_err(|_| D::Error::custom("it is no time"))
    }
}

/// Declares objects whose fields may all be absent.
macro_rules! objects {
    ($($name:ident { $($(#[$note:meta])* $field:ident: $kind:ty),* $(,)? })*) => {$(
        #[derive(Clone, Default, Deserialize)]
        #[serde(rename_all = "camelCase", default)]
        pub struct $name { $($(#[$note])* pub $field: $kind),* }
    )*};
}

objects! {
    OrderPage { orders: Vec<Value>, pagination: Pagination, last_updated_before: Time }
    Pagination { next_token: String }
    Money { amount: String, currency_code: String }
    SalesChannel { channel_name: String, marketplace_id: String, marketplace_name: String }
    Recipient { delivery_address: Address, delivery_preference: Preference }
    Preference { drop_off_location: String, address_instruction: String }
    Address {
        name: String, company_name: String, address_line1: String, address_line2: String, address_line3: String,
        city: String, state_or_region: String, postal_code: String, country_code: String, phone: String,
    }
    OrderProceeds { grand_total: Option<Money>, breakdowns: Vec<Part> }
    Window { latest_date_time: Time }
    Product { title: String, seller_sku: String, condition: Condition, price: Price }
    Condition { condition_type: String }
    Price { unit_price: Money }
    Proceeds { proceeds_total: Option<Money>, breakdowns: Vec<Part> }
    Part { #[serde(rename = "type")] kind: String, subtotal: Money, detailed_breakdowns: Vec<Detail> }
    Detail { subtype: String, value: Money }
    Cancellation { cancellation_request: Option<Value>, cancellation_execution: Option<Value> }
    LineFulfillment { quantity_fulfilled: i64, packing: Packing, shipping: Shipping }
    Packing { gift_option: Gift }
    Gift { gift_message: String, gift_wrap_level: String }
    Shipping { shipping_constraints: Constraints, international_shipping: International }
    Constraints { cash_on_delivery: String }
    International { ioss_number: String }
    Tax { tax_collections: Vec<Collection> }
    Collection { model: String }
    Package { package_status: PackageStatus, tracking_number: String, package_items: Vec<PackageItem> }
    PackageStatus { status: String }
    PackageItem { order_item_id: String, quantity: i64 }

    OfferPage { number_of_results: usize, pagination: Pagination, items: Vec<Offer> }
    Offer {
        sku: String, summaries: Vec<Summary>, attributes: Value, offers: Vec<OfferPrice>,
        fulfillment_availability: Vec<Availability>,
    }
    Summary { product_type: String, condition_type: String, item_name: String, created_date: Time }
    OfferPrice { offer_type: String, price: Value }
    Availability { fulfillment_channel_code: String, quantity: i64 }

    Participations { payload: Vec<Participation> }
    Participation { marketplace: Store, participation: Standing }
    Store { id: String, name: String, default_currency_code: String }
    Standing { is_participating: bool }

    StockPage { payload: StockPayload, pagination: Pagination }
    StockPayload { inventory_summaries: Vec<StockSummary> }
    StockSummary { seller_sku: String, fn_sku: String, inventory_details: StockDetails }
    StockDetails { fulfillable_quantity: i64, reserved_quantity: Reserved, researching_quantity: Researching }
    Reserved { total_reserved_quantity: i64 }
    Researching { total_researching_quantity: i64 }

    ReportPage { reports: Vec<Report>, next_token: String }
    Report { report_id: String, report_document_id: String, data_end_time: Time, created_time: Time }
    Document { url: String, compression_algorithm: String }
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Order {
    pub order_id: String,
    pub created_time: Time,
    pub last_updated_time: Time,
    #[serde(default)]
    pub programs: Vec<String>,
    pub sales_channel: SalesChannel,
    #[serde(default)]
    pub recipient: Recipient,
    #[serde(default)]
    pub proceeds: OrderProceeds,
    pub fulfillment: Fulfillment,
    pub order_items: Vec<Line>,
    #[serde(default)]
    pub packages: Vec<Package>,
    /// Parcels whose confirmation Amazon has accepted. Its order may show them only later.
    #[serde(skip)]
    pub confirmed: Vec<ShopParcel>,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Fulfillment {
    pub fulfillment_status: String,
    #[serde(default)]
    pub fulfilled_by: String,
    #[serde(default)]
    pub fulfillment_service_level: String,
    #[serde(default)]
    pub ship_by_window: Window,
    #[serde(default)]
    pub deliver_by_window: Window,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    pub order_item_id: String,
    pub quantity_ordered: u32,
    pub product: Product,
    #[serde(default)]
    pub proceeds: Proceeds,
    #[serde(default)]
    pub cancellation: Cancellation,
    #[serde(default)]
    pub fulfillment: LineFulfillment,
    #[serde(default)]
    pub tax: Tax,
}

//! Reports parcels to Medusa.
//!
//! A fulfillment takes goods of one shipping profile only, so a parcel becomes one fulfillment for each profile. Each has the parcel's name in its
//! metadata, and becomes a shipment with the parcel's label. The Admin API adds no label to a shipment, so the shop's module has a route for that.

use std::collections::BTreeMap;

use kit::web::request::encoded;
use serde::Deserialize;
use serde_json::{Value, json};
use stockmesh_desk_core::shops::ShopParcel;

use super::objects::{Fulfillment, Reference};
use super::{Medusa, ShopError};

/// Fields of an order that are read.
const FIELDS: &str = "id,items.id,items.variant.product.shipping_profile.id,shipping_methods.shipping_option_id,fulfillments.id,\
    fulfillments.metadata,fulfillments.shipped_at,fulfillments.canceled_at,fulfillments.labels.id,fulfillments.items.line_item_id";

/// An order, as [`FIELDS`] selects it.
#[derive(Deserialize)]
struct Order {
    items: Vec<Item>,
    shipping_methods: Vec<ShippingMethod>,
    fulfillments: Vec<FulfillmentWithItems>,
}

/// A custom line has no variant, and a product may have no profile.
#[derive(Deserialize)]
struct Item {
    id: String,
    variant: Option<Variant>,
}

#[derive(Deserialize)]
struct Variant {
    product: Option<Product>,
}

#[derive(Deserialize)]
struct Product {
    shipping_profile: Option<Reference>,
}

#[derive(Deserialize)]
struct ShippingMethod {
    shipping_option_id: Option<String>,
}

#[derive(Deserialize)]
struct FulfillmentWithItems {
    #[serde(flatten)]
    head: Fulfillment,
    items: Vec<FulfillmentItem>,
}

#[derive(Deserialize)]
struct FulfillmentItem {
    line_item_id: Option<String>,
}

#[derive(Deserialize)]
struct ShippingOptions {
    shipping_options: Vec<ShippingOption>,
}

#[derive(Deserialize)]
struct ShippingOption {
    id: String,
    shipping_profile_id: Option<String>,
}

fn fulfillments<'a>(order: &'a Order, parcel: &ShopParcel) -> Vec<&'a FulfillmentWithItems> {
    let is_it = |of: &Fulfillment| of.metadata.stockmesh_parcel == parcel.name && of.canceled_at.is_none();
    order.fulfillments.iter().filter(|of| is_it(&of.head)).collect()
}

fn has_line(fulfillment: &FulfillmentWithItems, id: &str) -> bool {
    fulfillment.items.iter().any(|item| item.line_item_id.as_deref() == Some(id))
}

fn profile(order: &Order, line_id: &str) -> Option<String> {
    let variant = order.items.iter().find(|item| item.id == line_id)?.variant.as_ref()?;
    Some(variant.product.as_ref()?.shipping_profile.as_ref()?.id.clone())
}

fn item((id, quantity): (&String, &i64)) -> Value {
    json!({ "id": id, "quantity": quantity })
}

impl Medusa {
    /// Reports a parcel. All its fulfillments are made before the first is shipped, so that a half-reported parcel never looks complete.
    pub(super) async fn ship(&self, id: &str, parcel: &ShopParcel) -> Result<(), ShopError> {
        let mut order: Order = self.must_find(id, FIELDS).await?;
        if self.fulfill(id, &order, parcel).await? {
            order = self.must_find(id, FIELDS).await?;
        }
        let made = fulfillments(&order, parcel);
        if made.is_empty() {
            return Err(ShopError::Refused("the shop made no fulfillment".to_owned()));
        }
        let label = json!({ "tracking_number": parcel.tracking, "tracking_url": parcel.url, "label_url": "" });
        for bare in made.iter().filter(|of| of.head.is_untracked() && !parcel.tracking.is_empty()) {
            let path = format!("stockmesh/fulfillments/{}/label", encoded(&bare.head.id));
            self.post(&path, label.clone()).await.map_err(|error| match error {
                ShopError::Refused(why) => ShopError::Refused(format!("late tracking needs the latest module: {why}")),
                other => other,
            })?;
        }
        let labels: Vec<Value> = (!parcel.tracking.is_empty()).then_some(label).into_iter().collect();
        let open: Vec<_> = made.into_iter().filter(|of| of.head.shipped_at.is_none()).collect();
        for (number, fulfillment) in (1..).zip(&open) {
            let items: Vec<Value> = parcel.units.iter().filter(|(id, _)| has_line(fulfillment, id)).map(item).collect();
            // The customer gets one message for the parcel.
            let shipment = json!({ "items": items, "labels": labels, "no_notification": number < open.len() });
            let path = format!("orders/{}/fulfillments/{}/shipments", encoded(id), encoded(&fulfillment.head.id));
            self.post(&path, shipment).await?;
        }
        Ok(())
    }

    /// Makes the fulfillments that a parcel lacks. Returns whether it lacked any.
    async fn fulfill(&self, id: &str, order: &Order, parcel: &ShopParcel) -> Result<bool, ShopError> {
        let (made, options) = (fulfillments(order, parcel), self.options(order).await?);
        let mut missing: BTreeMap<Option<&String>, Vec<Value>> = BTreeMap::new();
        for units in parcel.units.iter().filter(|(id, _)| !made.iter().any(|of| has_line(of, id))) {
            missing.entry(options.get(&profile(order, units.0))).or_default().push(item(units));
        }
        for (option, items) in &missing {
            let mut fulfillment = json!({
                "items": items, "location_id": self.location().await?, "no_notification": true,
                "metadata": { "stockmesh_parcel": parcel.name },
            });
            if let Some(option) = option {
                fulfillment["shipping_option_id"] = json!(option);
            }
            self.post(&format!("orders/{}/fulfillments", encoded(id)), fulfillment).await?;
        }
        Ok(!missing.is_empty())
    }

    /// The order's shipping options, by their profile. Empty for an order with one option, which Medusa takes by default.
    async fn options(&self, order: &Order) -> Result<BTreeMap<Option<String>, String>, ShopError> {
        let ids = order.shipping_methods.iter().filter_map(|method| method.shipping_option_id.as_deref());
        let ids: Vec<String> = ids.filter(|id| !id.is_empty()).map(|id| format!("id[]={}", encoded(id))).collect();
        if ids.len() < 2 {
            return Ok(BTreeMap::new());
        }
        let path = format!("shipping-options?fields=id,shipping_profile_id&limit={}&{}", ids.len(), ids.join("&"));
        let found: ShippingOptions = self.get(&path).await?;
        Ok(found.shipping_options.into_iter().map(|option| (option.shipping_profile_id, option.id)).collect())
    }
}

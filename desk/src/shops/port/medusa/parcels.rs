//! Reports parcels to Medusa.
//!
//! A fulfillment takes goods of one shipping profile only, so a parcel becomes one fulfillment for each profile. Each has the parcel's name in its
//! metadata, and becomes a shipment with the parcel's label.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stockmesh_desk_core::shops::ShopParcel;

use super::order::PARCEL;
use super::{Medusa, Trouble, line};
use crate::http::{list, text};
use crate::web::request::encoded;

/// Fields of an order that are read.
const FIELDS: &str = "id,items.id,items.variant.product.shipping_profile.id,shipping_methods.shipping_option_id,fulfillments.id,\
    fulfillments.metadata,fulfillments.shipped_at,fulfillments.canceled_at,fulfillments.items.line_item_id";

fn fulfillments<'a>(order: &'a Value, parcel: &ShopParcel) -> Vec<&'a Value> {
    let is_it =
        |of: &&Value| text(of, &format!("/metadata/{PARCEL}")) == parcel.name && text(of, "/canceled_at").is_empty();
    list(order, "fulfillments").iter().filter(is_it).collect()
}

fn has_line(fulfillment: &Value, id: &str) -> bool {
    list(fulfillment, "items").iter().any(|item| text(item, "/line_item_id") == id)
}

fn item((id, quantity): (&String, &i64)) -> Value {
    json!({ "id": id, "quantity": quantity })
}

impl Medusa {
    /// Reports a parcel. All its fulfillments are made before the first is shipped, so that a half-reported parcel never looks complete.
    pub(super) async fn ship(&self, id: &str, parcel: &ShopParcel) -> Result<(), Trouble> {
        let mut order = self.must_find(id, FIELDS).await?;
        if self.fulfill(id, &order, parcel).await? {
            order = self.must_find(id, FIELDS).await?;
        }
        let made = fulfillments(&order, parcel);
        if made.is_empty() {
            return Err(Trouble::Refused("the shop made no fulfillment".to_owned()));
        }
        let label = json!({ "tracking_number": parcel.tracking, "tracking_url": parcel.url, "label_url": "" });
        let labels: Vec<Value> = (!parcel.tracking.is_empty()).then_some(label).into_iter().collect();
        let open: Vec<&Value> = made.into_iter().filter(|of| text(of, "/shipped_at").is_empty()).collect();
        for (number, fulfillment) in (1..).zip(&open) {
            let items: Vec<Value> = parcel.units.iter().filter(|(id, _)| has_line(fulfillment, id)).map(item).collect();
            // The customer gets one message for the parcel.
            let shipment = json!({ "items": items, "labels": labels, "no_notification": number < open.len() });
            let path = format!("orders/{}/fulfillments/{}/shipments", encoded(id), encoded(text(fulfillment, "/id")));
            self.post(&path, shipment).await?;
        }
        Ok(())
    }

    /// Makes the fulfillments that a parcel lacks. Returns whether it lacked any.
    async fn fulfill(&self, id: &str, order: &Value, parcel: &ShopParcel) -> Result<bool, Trouble> {
        let (made, options) = (fulfillments(order, parcel), self.options(order).await?);
        let mut missing: BTreeMap<Option<&String>, Vec<Value>> = BTreeMap::new();
        for units in parcel.units.iter().filter(|(id, _)| !made.iter().any(|of| has_line(of, id))) {
            let profile = text(line(order, units.0), "/variant/product/shipping_profile/id");
            missing.entry(options.get(profile)).or_default().push(item(units));
        }
        for (option, items) in &missing {
            let mut fulfillment = json!({
                "items": items, "location_id": self.location().await?, "no_notification": true,
                "metadata": { PARCEL: parcel.name },
            });
            if let Some(option) = option {
                fulfillment["shipping_option_id"] = json!(option);
            }
            self.post(&format!("orders/{}/fulfillments", encoded(id)), fulfillment).await?;
        }
        Ok(!missing.is_empty())
    }

    /// The order's shipping options, by their profile. Empty for an order with one option, which Medusa takes by default.
    async fn options(&self, order: &Value) -> Result<BTreeMap<String, String>, Trouble> {
        let ids = list(order, "shipping_methods").iter().map(|method| text(method, "/shipping_option_id"));
        let ids: Vec<String> = ids.filter(|id| !id.is_empty()).map(|id| format!("id[]={}", encoded(id))).collect();
        if ids.len() < 2 {
            return Ok(BTreeMap::new());
        }
        let path = format!("shipping-options?fields=id,shipping_profile_id&limit={}&{}", ids.len(), ids.join("&"));
        let found = self.get(&path).await?;
        let option = |of: &Value| (text(of, "/shipping_profile_id").to_owned(), text(of, "/id").to_owned());
        Ok(list(&found, "shipping_options").iter().map(option).collect())
    }
}

//! Shopify's webhooks: subscriptions, signatures and payloads.
//!
//! A webhook only names what to read again, so repeats and their order don't matter.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use serde::Deserialize;
use serde_json::{Value, json};

use super::super::ShopError;
use super::{Shopify, gid, number};

const MAX_ID: usize = 64;
/// Keeps personal data out of payloads. Without `updated_at`, Shopify would drop updates as repeats.
const BRIEF: Option<&[&str]> = Some(&["id", "updated_at"]);
/// Topics with their fields. The API can't subscribe to the privacy topics: only an app's configuration can.
const TOPICS: [(&str, Option<&[&str]>); 10] = [
    ("ORDERS_CREATE", BRIEF),
    ("ORDERS_UPDATED", BRIEF),
    ("ORDERS_CANCELLED", BRIEF),
    ("ORDERS_EDITED", None),
    ("REFUNDS_CREATE", Some(&["id", "order_id"])),
    ("PRODUCTS_CREATE", BRIEF),
    ("PRODUCTS_UPDATE", BRIEF),
    ("PRODUCTS_DELETE", None),
    ("INVENTORY_LEVELS_UPDATE", None),
    ("APP_UNINSTALLED", None),
];

/// The subject of a webhook. Orders go by their numbers, the rest by global ids.
#[derive(Debug, PartialEq, Eq)]
pub enum Event {
    Order(String),
    Product(String),
    InventoryItem(String),
    EraseCustomer { orders: Vec<String> },
    DataRequest { id: String, orders: Vec<String> },
    Uninstalled,
    EraseShop,
    Ignored,
}

/// Checks the header `X-Shopify-Hmac-Sha256` against the raw body, in constant time.
pub fn is_signed(secret: &str, body: &[u8], signature: &str) -> bool {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    STANDARD.decode(signature).is_ok_and(|tag| hmac::verify(&key, body, &tag).is_ok())
}

/// `None`: the body does not fit its topic. Headers are not signed, so a privacy request must name its shop in the body.
pub fn event(topic: &str, domain: &str, body: &[u8]) -> Option<Event> {
    let body: Value = serde_json::from_slice(body).ok()?;
    // Ids are strings from version 2027-04, which an app's privacy webhooks may have already.
    let id = |value: &Value| {
        let text = value.as_str().map(|id| number(id).to_owned()).filter(|id| (1..=MAX_ID).contains(&id.len()));
        text.or_else(|| value.as_u64().map(|id| id.to_string()))
    };
    let ids = |field: &str| body[field].as_array().into_iter().flatten().map(id).collect::<Option<Vec<_>>>();
    Some(match topic.split_once('/')? {
        ("orders", "edited") => Event::Order(id(&body["order_edit"]["order_id"])?),
        ("orders", _) => Event::Order(id(&body["id"])?),
        ("refunds", _) => Event::Order(id(&body["order_id"])?),
        ("products", _) => Event::Product(gid("Product", &id(&body["id"])?)),
        ("inventory_levels", _) => Event::InventoryItem(gid("InventoryItem", &id(&body["inventory_item_id"])?)),
        ("app", "uninstalled") => Event::Uninstalled,
        (_, "redact" | "data_request") if body["shop_domain"] != domain => return None,
        ("customers", "redact") => Event::EraseCustomer { orders: ids("orders_to_redact")? },
        ("customers", "data_request") => {
            Event::DataRequest { id: id(&body["data_request"]["id"])?, orders: ids("orders_requested")? }
        }
        ("shop", "redact") if body["customer"].is_null() => Event::EraseShop,
        _ => Event::Ignored,
    })
}

#[derive(Deserialize)]
struct Subscription {
    id: String,
    topic: String,
    uri: String,
}

impl Shopify {
    pub(super) async fn set_subscriptions(&self, path: &str, uri: Option<&str>) -> Result<(), ShopError> {
        let document = include_str!("graphql/webhooks.graphql");
        let found: Vec<Subscription> = self.client.all(document, json!({}), "/webhookSubscriptions").await?;
        for old in &found {
            if old.uri.ends_with(path) && Some(old.uri.as_str()) != uri {
                self.client
                    .mutate::<Value>(include_str!("graphql/webhook_delete.graphql"), json!({ "id": old.id }))
                    .await?;
            }
        }
        let Some(uri) = uri else { return Ok(()) };
        for (topic, fields) in TOPICS {
            if !found.iter().any(|one| one.topic == topic && one.uri == uri) {
                let variables = json!({ "topic": topic, "uri": uri, "fields": fields });
                self.client.mutate::<Value>(include_str!("graphql/webhook_create.graphql"), variables).await?;
            }
        }
        Ok(())
    }
}

//! An in-memory fake of Medusa for tests, with the answers of version 2.21: orders, fulfillments, edits, refunds, stock at one place.
//!
//! It can be down, and lose answers after they took effect.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use crate::web::request::pairs;

/// Its state.
#[derive(Debug, Default)]
pub struct Small {
    pub orders: Vec<Value>,
    /// Stocked units, and the part that orders hold, by SKU.
    pub stock: BTreeMap<String, (Option<i64>, i64)>,
    /// An edit that is under way: its note, and units by line.
    pub edit: Option<(String, BTreeMap<String, i64>)>,
    pub down: bool,
    /// Metadata that orders get after they were read once.
    pub late_metadata: Option<Value>,
    /// The next `POST` to a path with this suffix takes effect, but its answer is lost.
    pub loses: &'static str,
}

/// The state, for a test and the server.
pub type Shared = Arc<Mutex<Small>>;

type Answer = Result<Value, (u16, String)>;

fn refused(message: &str) -> Answer {
    Err((400, message.to_owned()))
}

/// An order of goods at 9.00 each and a delivery at 3.95, all with 20 % of tax in them.
pub fn order(number: i64, payment_status: &str, lines: &[(&str, i64)]) -> Value {
    let tax_lines = json!([{ "rate": 20, "code": "VAT" }]);
    let items = lines.iter().map(|(sku, quantity)| {
        let total = 9 * quantity;
        json!({
            "id": format!("line {sku}"), "title": sku, "variant_sku": sku, "quantity": quantity, "requires_shipping": true, "total": total,
            "original_total": total, "tax_total": total as f64 / 6.0, "tax_lines": tax_lines,
        })
    });
    let items: Vec<Value> = items.collect();
    let total = lines.iter().map(|(_, quantity)| 9 * quantity).sum::<i64>() as f64 + 3.95;
    let captures = if payment_status == "captured" { json!([{ "amount": total }]) } else { json!([]) };
    let payment = json!({ "id": format!("pay_{number}"), "captures": captures, "refunds": [] });
    json!({
        "id": format!("order_{number}"), "display_id": number, "status": "pending", "currency_code": "gbp", "email": "e@example.com",
        "created_at": "2026-12-24T17:16:24.183Z", "updated_at": format!("2026-12-24T17:16:{number:02}.000Z"), "metadata": null,
        "total": total, "credit_line_total": 0, "payment_status": payment_status, "summary": { "pending_difference": 0 }, "items": items,
        "shipping_methods": [{ "name": "Standard", "total": 3.95, "original_total": 3.95, "tax_total": 0.658_333, "tax_lines": tax_lines }],
        "shipping_address": { "first_name": "E.", "last_name": "Example", "company": null, "address_1": "2 Example Road", "address_2": "Flat 3",
                              "city": "Leeds", "country_code": "gb", "province": null, "postal_code": "LS1 1AA", "phone": null },
        "billing_address": null, "fulfillments": [], "payment_collections": [{ "payments": [payment] }],
    })
}

impl Small {
    fn find(&mut self, id: &str) -> Result<&mut Value, (u16, String)> {
        self.orders.iter_mut().find(|order| order["id"] == id).ok_or((404, format!("Order id not found: {id}")))
    }

    fn list(&self, query: &BTreeMap<String, String>) -> Answer {
        let since = query.get("updated_at[$gte]").cloned().unwrap_or_default();
        let is_wanted = |order: &&Value| {
            query.get("id").is_none_or(|id| order["id"] == id.as_str())
                && order["updated_at"].as_str().unwrap() >= since.as_str()
        };
        let skip = query.get("offset").map_or(0, |text| text.parse().unwrap());
        let orders: Vec<&Value> = self.orders.iter().filter(is_wanted).skip(skip).collect();
        Ok(json!({ "orders": orders }))
    }

    fn ship(&mut self, id: &str, path: &[&str], body: &Value) -> Answer {
        let order = self.find(id)?;
        let all = order["fulfillments"].as_array_mut().unwrap();
        match path {
            [] => all.push(json!({
                "id": format!("ful_{}", all.len() + 1), "metadata": body["metadata"], "canceled_at": null, "shipped_at": null,
                "items": body["items"], "location_id": body["location_id"],
            })),
            [fulfillment, "shipments"] => {
                let one = all.iter_mut().find(|one| one["id"] == *fulfillment).unwrap();
                if !one["shipped_at"].is_null() {
                    return refused("Shipment has already been created");
                }
                one["shipped_at"] = json!("2026-12-25T08:00:00.000Z");
                one["labels"] = body["labels"].clone();
            }
            _ => panic!("{path:?}"),
        }
        Ok(json!({ "order": order }))
    }

    fn edit(&mut self, method: &str, path: &[&str], body: &Value) -> Answer {
        match (method, path) {
            ("POST", []) if self.edit.is_some() => return refused("Order already has an existing active order change"),
            ("POST", []) => self.edit = Some((body["internal_note"].as_str().unwrap().to_owned(), BTreeMap::new())),
            ("DELETE", [_]) => self.edit = None,
            ("POST", [_, "items", "item", line]) => {
                let edit = self.edit.as_mut().unwrap();
                edit.1.insert((*line).replace("%20", " "), body["quantity"].as_i64().unwrap());
            }
            ("POST", [id, "confirm"]) => {
                let (_, lines) = self.edit.take().unwrap();
                let order = self.find(id)?;
                let mut less = 0;
                for item in order["items"].as_array_mut().unwrap() {
                    if let Some(units) = lines.get(item["id"].as_str().unwrap()) {
                        less += 9 * (item["quantity"].as_i64().unwrap() - units);
                        item["quantity"] = json!(units);
                    }
                }
                order["items"].as_array_mut().unwrap().retain(|item| item["quantity"] != 0);
                order["summary"]["pending_difference"] = json!(-less);
            }
            _ => panic!("{method} {path:?}"),
        }
        Ok(json!({}))
    }

    fn refund(&mut self, payment: &str, body: &Value) -> Answer {
        let is_it = |order: &&mut Value| order["payment_collections"][0]["payments"][0]["id"] == payment;
        let order = self.orders.iter_mut().find(is_it).unwrap();
        let owed = order["summary"]["pending_difference"].as_f64().unwrap() + body["amount"].as_f64().unwrap();
        order["summary"]["pending_difference"] = json!(owed.min(0.0));
        let refunds = order["payment_collections"][0]["payments"][0]["refunds"].as_array_mut().unwrap();
        refunds.push(body.clone());
        Ok(json!({}))
    }

    fn levels(&self, named: &[String]) -> Answer {
        let items = self.stock.iter().filter(|(sku, _)| named.is_empty() || named.contains(sku)).map(|(sku, (stocked, reserved))| {
            let level = json!({ "location_id": "sloc_1", "stocked_quantity": stocked, "reserved_quantity": reserved });
            json!({ "id": format!("item {sku}"), "sku": sku, "location_levels": stocked.map(|_| level).into_iter().collect::<Vec<_>>() })
        });
        Ok(json!({ "inventory_items": items.collect::<Vec<_>>() }))
    }

    fn put_levels(&mut self, body: &Value) -> Answer {
        for (kind, is_new) in [("create", true), ("update", false)] {
            for level in body[kind].as_array().unwrap() {
                assert_eq!(level["location_id"], "sloc_1");
                let sku = level["inventory_item_id"].as_str().unwrap().strip_prefix("item ").unwrap();
                let known = self.stock.get_mut(sku).unwrap();
                assert_eq!(known.0.is_none(), is_new, "{sku}");
                known.0 = level["stocked_quantity"].as_i64();
            }
        }
        Ok(json!({}))
    }

    fn answer(&mut self, method: &str, path: &[&str], query: &[(String, String)], body: &Value) -> Answer {
        if self.down {
            return Err((503, "later".to_owned()));
        }
        let first: BTreeMap<String, String> = query.iter().cloned().collect();
        let answer = match (method, path) {
            ("GET", ["stock-locations"]) => Ok(json!({ "stock_locations": [{ "id": "sloc_1", "name": "Stockmesh" }] })),
            ("GET", ["inventory-items"]) => {
                let named = query.iter().filter(|(name, _)| name == "sku[]").map(|(_, sku)| sku.clone());
                self.levels(&named.collect::<Vec<_>>())
            }
            ("POST", ["inventory-items", "location-levels", "batch"]) => self.put_levels(body),
            ("GET", ["orders"]) => {
                let listed = self.list(&first);
                if let Some(metadata) = self.late_metadata.take() {
                    self.orders.iter_mut().for_each(|order| order["metadata"] = metadata.clone());
                }
                listed
            }
            ("GET", ["orders", _, "changes"]) => {
                let open = self.edit.iter().map(|(note, _)| json!({ "status": "pending", "internal_note": note }));
                Ok(json!({ "order_changes": open.collect::<Vec<_>>() }))
            }
            ("POST", ["orders", id, "cancel"]) => {
                self.find(id)?["status"] = json!("canceled");
                Ok(json!({}))
            }
            ("POST", ["orders", id, "fulfillments", rest @ ..]) => self.ship(id, rest, body),
            (method, ["order-edits", rest @ ..]) => self.edit(method, rest, body),
            ("POST", ["payments", id, "refund"]) => self.refund(id, body),
            _ => panic!("{method} {path:?} {body}"),
        };
        if method == "POST" && answer.is_ok() && path.last() == Some(&self.loses) {
            self.loses = "";
            return Err((504, "no answer in time".to_owned()));
        }
        answer
    }
}

async fn respond(State(small): State<Shared>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    // `sk_1:` in base64: the key is the name.
    assert_eq!(parts.headers["authorization"], "Basic c2tfMTo=");
    let body = to_bytes(body, 64 * 1_024).await.unwrap();
    let body: Value = if body.is_empty() { Value::Null } else { serde_json::from_slice(&body).unwrap() };
    let path: Vec<&str> = parts.uri.path().strip_prefix("/admin/").unwrap().split('/').collect();
    let query: Vec<(String, String)> = pairs(parts.uri.query().unwrap_or_default()).collect();
    let mut small = small.lock().unwrap_or_else(PoisonError::into_inner);
    let (status, answer) = match small.answer(parts.method.as_str(), &path, &query, &body) {
        Ok(answer) => (200, answer),
        Err((status, message)) => (status, json!({ "type": "not_allowed", "message": message })),
    };
    (StatusCode::from_u16(status).unwrap(), [("content-type", "application/json")], answer.to_string()).into_response()
}

/// The server.
pub fn router(small: &Shared) -> Router {
    Router::new().fallback(respond).with_state(Arc::clone(small))
}

//! An in-memory fake of Medusa for tests, with the answers of version 2.21: orders, fulfillments, edits, refunds, stock at one place.
//!
//! It can be down, and lose answers after they took effect. Its payment provider can fail.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use kit::web::request::pairs;
use serde_json::{Value, json};

use super::fake_products::FakeCatalog;

const NOW: &str = "2026-12-25T08:00:00.000Z";

/// Its state.
#[derive(Debug, Default)]
pub struct FakeMedusa {
    pub orders: Vec<Value>,
    pub catalog: FakeCatalog,
    /// Stocked units, and the part that orders hold, by SKU.
    pub stock: BTreeMap<String, (Option<i64>, i64)>,
    /// An edit that is under way: its note, and the edited lines.
    pub edit: Option<(String, BTreeMap<String, Value>)>,
    pub down: bool,
    /// The payment provider refuses refunds and releases.
    pub provider_down: bool,
    /// Metadata that orders get after they were read once.
    pub late_metadata: Option<Value>,
    /// The next `POST` to a path with this suffix takes effect, but its answer is lost.
    pub loses: &'static str,
}

/// The state, for a test and the server.
pub type Shared = Arc<Mutex<FakeMedusa>>;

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
            "unit_price": 9, "original_total": total, "tax_total": total as f64 / 6.0, "tax_lines": tax_lines,
            "variant": { "product": { "shipping_profile": { "id": "parcels" } } },
        })
    });
    let items: Vec<Value> = items.collect();
    let total = lines.iter().map(|(_, quantity)| 9 * quantity).sum::<i64>() as f64 + 3.95;
    let captures = if payment_status == "captured" { json!([{ "amount": total }]) } else { json!([]) };
    let collected = if payment_status == "captured" { "completed" } else { payment_status };
    let payment = json!({
        "id": format!("pay_{number}"), "provider_id": "pp_card", "amount": total, "canceled_at": null, "captures": captures, "refunds": [],
    });
    json!({
        "id": format!("order_{number}"), "display_id": number, "status": "pending", "currency_code": "gbp", "email": "e@example.com",
        "created_at": "2026-12-24T17:16:24.183Z", "updated_at": format!("2026-12-24T17:16:{number:02}.000Z"), "metadata": null,
        "total": total, "credit_line_total": 0, "payment_status": payment_status, "summary": { "pending_difference": 0 }, "items": items,
        "shipping_methods": [{ "name": "Standard", "shipping_option_id": "so_parcels", "total": 3.95, "original_total": 3.95,
                               "tax_total": 0.658_333, "tax_lines": tax_lines }],
        "shipping_address": { "first_name": "E.", "last_name": "Example", "company": null, "address_1": "2 Example Road", "address_2": "Flat 3",
                              "city": "Leeds", "country_code": "gb", "province": null, "postal_code": "LS1 1AA", "phone": null },
        "billing_address": null, "fulfillments": [], "payment_collections": [{ "status": collected, "payments": [payment] }],
    })
}

fn text<'a>(of: &'a Value, pointer: &str) -> &'a str {
    of.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

fn list<'a>(of: &'a Value, name: &str) -> &'a [Value] {
    of[name].as_array().map(Vec::as_slice).unwrap_or_default()
}

fn number(of: &Value, name: &str) -> f64 {
    of[name].as_f64().unwrap()
}

fn payment(order: &mut Value) -> &mut Value {
    &mut order["payment_collections"][0]["payments"][0]
}

/// Captured and not refunded.
fn held(order: &mut Value) -> f64 {
    let payment = payment(order);
    let sum = |name: &str| list(payment, name).iter().map(|one| number(one, "amount")).sum::<f64>();
    sum("captures") - sum("refunds")
}

/// A line after an edit. It keeps its whole discount.
fn edited(item: &Value, change: &Value) -> Value {
    let price = change["unit_price"].as_f64().unwrap_or_else(|| number(item, "unit_price"));
    let (full, discount) = (price * number(change, "quantity"), number(item, "original_total") - number(item, "total"));
    let mut item = item.clone();
    (item["quantity"], item["unit_price"]) = (change["quantity"].clone(), json!(price));
    (item["original_total"], item["total"]) = (json!(full), json!(full - discount));
    item
}

impl FakeMedusa {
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
        // The option `so_P` belongs to the profile `P`.
        let option =
            body["shipping_option_id"].as_str().unwrap_or(text(order, "/shipping_methods/0/shipping_option_id"));
        let is_named = |item: &&Value| list(body, "items").iter().any(|named| named["id"] == item["id"]);
        let fits =
            |item: &Value| option.strip_prefix("so_") == Some(text(item, "/variant/product/shipping_profile/id"));
        if path.is_empty() && !list(order, "items").iter().filter(is_named).all(fits) {
            return refused("The item has another shipping profile");
        }
        let items =
            list(body, "items").iter().map(|of| json!({ "line_item_id": of["id"], "quantity": of["quantity"] }));
        let items: Vec<Value> = items.collect();
        let all = order["fulfillments"].as_array_mut().unwrap();
        match path {
            [] => all.push(json!({
                "id": format!("ful_{}", all.len() + 1), "metadata": body["metadata"], "canceled_at": null, "shipped_at": null,
                "items": items, "location_id": body["location_id"],
            })),
            [fulfillment, "shipments"] => {
                let one = all.iter_mut().find(|one| one["id"] == *fulfillment).unwrap();
                if !one["shipped_at"].is_null() {
                    return refused("Shipment has already been created");
                }
                one["shipped_at"] = json!(NOW);
                one["labels"] = body["labels"].clone();
                one["no_notification"] = body["no_notification"].clone();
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
            ("POST", [id, "items", "item", line]) => {
                let line = line.replace("%20", " ");
                let item = edited(list(self.find(id)?, "items").iter().find(|item| item["id"] == line).unwrap(), body);
                self.edit.as_mut().unwrap().1.insert(line, item.clone());
                return Ok(json!({ "order_preview": { "items": [item] } }));
            }
            ("POST", [id, "confirm"]) => return self.confirm(id),
            _ => panic!("{method} {path:?}"),
        }
        Ok(json!({}))
    }

    /// Confirms an edit. If money is still due, the authorisation is released, and the shop awaits another payment.
    fn confirm(&mut self, id: &str) -> Answer {
        let (_, mut lines) = self.edit.take().unwrap();
        let order = self.find(id)?;
        let items = order["items"].as_array_mut().unwrap();
        for item in items.iter_mut() {
            if let Some(edited) = lines.remove(text(item, "/id")) {
                *item = edited;
            }
        }
        items.retain(|item| item["quantity"] != 0);
        let priced = list(order, "items").iter().chain(list(order, "shipping_methods"));
        let total: f64 = priced.map(|of| number(of, "total")).sum();
        let due = total - held(order);
        (order["total"], order["summary"]["pending_difference"]) = (json!(total), json!(due));
        if due > 0.0 && list(payment(order), "captures").is_empty() {
            payment(order)["canceled_at"] = json!(NOW);
            order["payment_collections"].as_array_mut().unwrap().push(json!({ "status": "not_paid", "payments": [] }));
        }
        Ok(json!({}))
    }

    /// Cancels an order, whether or not the provider refunds or releases its payment.
    fn cancel(&mut self, id: &str) -> Answer {
        let provider_down = self.provider_down;
        let order = self.find(id)?;
        if list(order, "fulfillments").iter().any(|of| of["canceled_at"].is_null()) {
            return refused("The order has fulfillments");
        }
        order["status"] = json!("canceled");
        if !provider_down {
            let (refund, payment) = (json!({ "amount": held(order), "note": null }), payment(order));
            if list(payment, "captures").is_empty() {
                payment["canceled_at"] = json!(NOW);
            } else {
                payment["refunds"].as_array_mut().unwrap().push(refund);
            }
        }
        Ok(json!({}))
    }

    fn refund(&mut self, id: &str, body: &Value) -> Answer {
        if self.provider_down {
            return Err((500, "An unknown error occurred.".to_owned()));
        }
        let is_it = |order: &&mut Value| order["payment_collections"][0]["payments"][0]["id"] == id;
        let order = self.orders.iter_mut().find(is_it).unwrap();
        payment(order)["refunds"].as_array_mut().unwrap().push(body.clone());
        if order["status"] == "canceled" {
            return refused("The order is cancelled");
        }
        let owed = number(&order["summary"], "pending_difference") + number(body, "amount");
        order["summary"]["pending_difference"] = json!(owed.min(0.0));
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
            ("GET", ["shipping-options"]) => {
                let named = query.iter().filter(|(name, _)| name == "id[]");
                let options = named.map(|(_, id)| json!({ "id": id, "shipping_profile_id": id.strip_prefix("so_") }));
                Ok(json!({ "shipping_options": options.collect::<Vec<_>>() }))
            }
            ("POST", ["orders", id, "cancel"]) => self.cancel(id),
            ("POST", ["orders", id, "fulfillments", rest @ ..]) => self.ship(id, rest, body),
            ("POST", ["stockmesh", "fulfillments", id, "label"]) => {
                let mut all = self.orders.iter_mut().filter_map(|order| order["fulfillments"].as_array_mut()).flatten();
                all.find(|one| one["id"] == *id).unwrap()["labels"] = json!([body]);
                Ok(json!({}))
            }
            (method, ["order-edits", rest @ ..]) => self.edit(method, rest, body),
            ("POST", ["payments", id, "refund"]) => self.refund(id, body),
            _ => self.catalog.answer(method, path, query, body),
        };
        if method == "POST" && answer.is_ok() && path.last() == Some(&self.loses) {
            self.loses = "";
            return Err((504, "no answer in time".to_owned()));
        }
        answer
    }
}

async fn respond(State(fake): State<Shared>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    // `sk_1:` in base64: the key is the name.
    assert_eq!(parts.headers["authorization"], "Basic c2tfMTo=");
    let body = to_bytes(body, 64 * 1_024).await.unwrap();
    let body: Value = if body.is_empty() { Value::Null } else { serde_json::from_slice(&body).unwrap() };
    let path: Vec<&str> = parts.uri.path().strip_prefix("/admin/").unwrap().split('/').collect();
    let query: Vec<(String, String)> = pairs(parts.uri.query().unwrap_or_default()).collect();
    let mut fake = fake.lock().unwrap_or_else(PoisonError::into_inner);
    let (status, answer) = match fake.answer(parts.method.as_str(), &path, &query, &body) {
        Ok(answer) => (200, answer),
        Err((status, message)) => (status, json!({ "type": "not_allowed", "message": message })),
    };
    (StatusCode::from_u16(status).unwrap(), [("content-type", "application/json")], answer.to_string()).into_response()
}

/// The server.
pub fn router(fake: &Shared) -> Router {
    Router::new().fallback(respond).with_state(Arc::clone(fake))
}

//! An in-memory fake of EasyPost for tests, based on its public documentation: shipments, rates, labels in two formats, refunds, trackers,
//! manifests.
//!
//! It can be down, ask for fewer requests, and lose answers after they took effect. Its carrier can fail to rate, give placeholders for prices, and
//! refuse to sell a service that it offered.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

#[derive(Clone, Debug, Default)]
pub struct Shipment {
    /// The request that created the shipment.
    pub asked: Value,
    /// Rates and carriers' messages, as of the shipment's creation.
    pub rates: Vec<Value>,
    pub messages: Vec<Value>,
    /// Rate that was bought.
    pub rate: Value,
    pub refunded: bool,
    /// The manifest that it is on.
    pub scan_form: Value,
    /// Statuses of its scans, a minute apart.
    pub scans: Vec<String>,
}

/// Its state.
#[derive(Debug, Default)]
pub struct FakeEasyPost {
    pub shipments: BTreeMap<String, Shipment>,
    pub requests: usize,
    /// The requests that created manifests.
    pub manifests: Vec<Value>,
    /// The server is down.
    pub down: bool,
    /// The server is rate-limiting.
    pub busy: bool,
    /// The next `POST` to a path with this suffix takes effect, but its answer is lost.
    pub loses: &'static str,
    /// The server goes down when that answer is lost.
    pub dies: bool,
    /// The carrier gives this message instead of rates; empty: it gives rates.
    pub rate_error: &'static str,
    /// The carrier bills an account, so every service costs 0.01.
    pub bills_account: bool,
    /// Services whose purchase is refused, with the message.
    pub unsold: Vec<(&'static str, &'static str)>,
    /// Address of this server, for the files of labels.
    pub url: String,
}

/// The state, for a test and the server.
pub type Shared = Arc<Mutex<FakeEasyPost>>;

fn wrong(status: u16, code: &str, message: &str) -> (u16, Value) {
    (status, json!({ "error": { "code": code, "message": message, "errors": [] } }))
}

impl Shipment {
    /// The tracker, as answers and events have it.
    pub fn tracker(&self, id: &str) -> Value {
        let minute = |n: usize| format!("2026-12-09T10:{n:02}:00Z");
        let detail = |(n, status): (usize, &String)| {
            json!({ "message": status.to_uppercase(), "status": status, "status_detail": "unknown",
                    "datetime": minute(n), "tracking_location": { "city": "LEEDS" } })
        };
        let details: Vec<_> = (1..).zip(&self.scans).map(detail).collect();
        let status = self.scans.last().map_or("unknown", String::as_str);
        json!({
            "id": format!("trk_{id}"), "object": "Tracker", "tracking_code": format!("TRK {id}"), "status": status,
            "status_detail": "unknown", "updated_at": minute(self.scans.len()), "est_delivery_date": "2026-12-10T00:00:00Z",
            "shipment_id": id, "carrier": "RoyalMail", "public_url": "https://track.example/1", "tracking_details": details,
        })
    }

    /// The carrier scans the parcel.
    pub fn scan(&mut self, status: &str) {
        self.scans.push(status.to_owned());
    }
}

impl FakeEasyPost {
    /// Rates and messages of a new shipment. A second carrier always rates, and a third never does.
    fn rate(&self) -> (Vec<Value>, Vec<Value>) {
        let rate = |carrier: &str, service: &str, price: &str, days: i64| {
            json!({ "id": format!("rate_{service}"), "object": "Rate", "carrier": carrier, "service": service,
                    "rate": price, "currency": "GBP", "delivery_days": days })
        };
        let message = |carrier: &str, text: &str| json!({ "carrier": carrier, "type": "rate_error", "message": text });
        let mut rates = vec![rate("DPDUK", "ParcelDpdNextDay", "5.20", 1)];
        let mut messages = vec![message("UPS", "Invalid Authentication Information.")];
        if self.rate_error.is_empty() {
            for (service, price, days) in [("Tracked24", "3.95", 1), ("Tracked48", "3.10", 2)] {
                rates.push(rate("RoyalMail", service, if self.bills_account { "0.01" } else { price }, days));
            }
        } else {
            messages.push(message("RoyalMail", self.rate_error));
        }
        (rates, messages)
    }

    fn show(&self, id: &str, with_files: bool) -> (u16, Value) {
        let Some(shipment) = self.shipments.get(id) else { return wrong(404, "NOT_FOUND", "no such shipment") };
        let place =
            |ending: &str| if with_files { json!(format!("{}/files/{id}.{ending}", self.url)) } else { Value::Null };
        let label = json!({ "object": "PostageLabel", "label_url": "https://files.example/1.png",
                            "label_zpl_url": place("zpl"), "label_pdf_url": place("pdf") });
        let is_bought = shipment.rate.is_object();
        let when_bought = |value: Value| if is_bought { value } else { Value::Null };
        let value = json!({
            "id": id, "object": "Shipment", "reference": shipment.asked["reference"], "rates": shipment.rates,
            "messages": shipment.messages, "forms": [], "scan_form": shipment.scan_form,
            "postage_label": when_bought(label), "selected_rate": shipment.rate,
            "tracking_code": when_bought(json!(format!("TRK {id}"))), "tracker": when_bought(shipment.tracker(id)),
            "refund_status": if shipment.refunded { json!("submitted") } else { Value::Null },
        });
        (200, value)
    }

    fn act(&mut self, method: &str, path: &[&str], body: &Value) -> (u16, Value) {
        match (method, path) {
            ("POST", ["shipments"]) => {
                let asked = body["shipment"].clone();
                if !asked["to_address"]["street1"].as_str().unwrap().starts_with(|letter: char| letter.is_ascii_digit())
                {
                    let field = json!({ "field": "street1", "message": "House number is missing", "suggestion": null });
                    let address = &asked["to_address"];
                    let (street, city) = (address["street1"].as_str().unwrap(), address["city"].as_str().unwrap());
                    let message = format!("Address not found at {street}, {city}");
                    let error = json!({ "code": "ADDRESS.VERIFY.FAILURE", "message": message, "errors": [field] });
                    return (422, json!({ "error": error }));
                }
                assert!(asked["parcel"]["weight"].as_f64().unwrap() > 0.0 && asked["options"]["label_format"] == "PNG");
                let id = format!("shp_{}", self.shipments.len() + 1);
                let (rates, messages) = self.rate();
                self.shipments.insert(id.clone(), Shipment { asked, rates, messages, ..Shipment::default() });
                (201, self.show(&id, false).1)
            }
            ("GET", ["shipments", id]) => self.show(id, false),
            ("GET", ["shipments", id, "label"]) => self.show(id, true),
            ("POST", ["shipments", id, "buy"]) => {
                let shipment = self.shipments.get_mut(*id).unwrap();
                let rate = shipment.rates.iter().find(|rate| rate["id"] == body["rate"]["id"]).unwrap().clone();
                if shipment.rate.is_object() {
                    return wrong(422, "SHIPMENT.POSTAGE.EXISTS", "Postage already exists for this shipment.");
                }
                if let Some((_, message)) = self.unsold.iter().find(|(service, _)| rate["service"] == *service) {
                    return wrong(422, "SHIPMENT.POSTAGE.FAILURE", message);
                }
                shipment.rate = rate;
                shipment.scan("pre_transit");
                self.show(id, false)
            }
            ("POST", ["shipments", id, "refund"]) => {
                self.shipments.get_mut(*id).unwrap().refunded = true;
                self.show(id, false)
            }
            ("POST", ["scan_forms"]) => {
                let ids = body["shipments"].as_array().unwrap().iter().map(|one| one["id"].as_str().unwrap());
                if ids.clone().any(|id| self.shipments[id].scan_form.is_object() || self.shipments[id].refunded) {
                    return wrong(422, "SCAN_FORM.CREATE.FAILURE", "A shipment is refunded, or on another form.");
                }
                self.manifests.push(body.clone());
                let id = format!("sf_{}", self.manifests.len());
                let form = json!({ "id": id, "object": "ScanForm", "status": "created", "message": null, "confirmation": null,
                                   "form_url": format!("{}/files/{id}.pdf", self.url), "form_file_type": null });
                ids.for_each(|id| self.shipments.get_mut(id).unwrap().scan_form = form.clone());
                (200, form)
            }
            ("GET", ["scan_forms", id]) => {
                (200, self.shipments.values().find(|one| one.scan_form["id"] == *id).unwrap().scan_form.clone())
            }
            _ => panic!("{method} {path:?} {body}"),
        }
    }

    fn answer(&mut self, method: &str, path: &[&str], body: &Value) -> (u16, Value) {
        self.requests += 1;
        if self.down {
            return wrong(503, "SERVICE_UNAVAILABLE", "later");
        }
        if self.busy {
            return wrong(429, "RATE_LIMITED", "too many requests");
        }
        let answer = self.act(method, path, body);
        if method == "POST" && path.last() == Some(&self.loses) {
            (self.loses, self.down) = ("", self.dies);
            return wrong(504, "GATEWAY_TIMEOUT", "no answer in time");
        }
        answer
    }

    /// Labels that were bought and not voided.
    pub fn bought(&self) -> usize {
        self.shipments.values().filter(|shipment| shipment.rate.is_object() && !shipment.refunded).count()
    }
}

async fn respond(State(fake): State<Shared>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let path = parts.uri.path().to_owned();
    if let Some(file) = path.strip_prefix("/files/") {
        return format!("label {file}").into_response();
    }
    // `EZTK1:` in base64: the key is the name.
    assert_eq!(parts.headers["authorization"], "Basic RVpUSzE6");
    let body = to_bytes(body, 64 * 1_024).await.unwrap();
    let body: Value = if body.is_empty() { Value::Null } else { serde_json::from_slice(&body).unwrap() };
    let path: Vec<&str> = path.strip_prefix("/v2/").unwrap().split('/').collect();
    let mut fake = fake.lock().unwrap_or_else(PoisonError::into_inner);
    let (status, answer) = fake.answer(parts.method.as_str(), &path, &body);
    let status = StatusCode::from_u16(status).unwrap();
    (status, [("content-type", "application/json"), ("retry-after", "60")], answer.to_string()).into_response()
}

/// The server.
pub fn router(fake: &Shared) -> Router {
    Router::new().fallback(respond).with_state(Arc::clone(fake))
}

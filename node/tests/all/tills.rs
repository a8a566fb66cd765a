//! Tests third-party tills, which send sales and returns as JSON. The documents arrive late, twice and in any order.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use serde_json::{Value, json};
use stockmesh_node::floor::{Floor, router};
use stockmesh_node::grpc::{NodeApi, routes};
use stockmesh_service::clock::now_ms;
use tower_service::Service;

use crate::common::NOON;

const KEY: &str = "key of the first till";

/// A node whose settings name a till.
struct Door {
    router: Router,
    _dir: tempfile::TempDir,
}

impl Door {
    fn new(api: NodeApi) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("till-1.key");
        std::fs::write(&file, format!("{KEY}\n")).unwrap();
        let settings = format!("listen = \"127.0.0.1:0\"\n[tills]\ntill-1 = {file:?}\n");
        let settings = toml::from_str(&settings).unwrap();
        let floor = Floor::new(settings, &[], dir.path(), api.clone(), routes(api), None).unwrap();
        Self { router: router(&Arc::new(floor)), _dir: dir }
    }

    async fn ask(&mut self, key: &str, method: &str, body: &str) -> (StatusCode, Value) {
        let request = Request::post(format!("/v1/{method}")).header("authorization", format!("Bearer {key}"));
        let request = request.body(Body::from(body.to_owned())).unwrap();
        let answer = Service::<Request<Body>>::call(&mut self.router, request).await.unwrap();
        let status = answer.status();
        let text = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        (status, serde_json::from_slice(&text).unwrap())
    }

    /// Outcome of a document, or the reason of its refusal.
    async fn send(&mut self, method: &str, document: &Value) -> String {
        let (_, answer) = self.ask(KEY, &format!("CounterService/{method}"), &document.to_string()).await;
        answer.get("outcome").or_else(|| answer.get("reason")).unwrap().as_str().unwrap().to_owned()
    }
}

fn run(test: impl AsyncFnOnce(Door)) {
    let clock = Arc::new(AtomicI64::new(NOON));
    crate::host::run_by(Arc::clone(&clock), async |api, _| {
        clock.store(now_ms(), Ordering::Relaxed);
        test(Door::new(api)).await;
    });
}

fn sale(id: &str, quantity: i64) -> Value {
    json!({
        "sale_id": id, "currency_code": "EUR", "tender": "cash", "sold_time_ms": NOON,
        "lines": [{ "stock_key": { "item": "A" }, "quantity": quantity, "price": { "sales_minor": 250 * quantity } }],
    })
}

fn back(id: &str, sale: &str, quantity: i64) -> Value {
    json!({
        "return_id": id, "sale_id": sale, "has_happened": true, "tender": "cash",
        "refund": { "currency_code": "EUR", "minor": 250 * quantity },
        "lines": [{ "stock_key": { "item": "A" }, "quantity": quantity, "disposition": "resale" }],
    })
}

#[test]
fn a_till_that_was_cut_off_sends_its_day_in_any_order_and_twice() {
    run(async |mut door| {
        for outcome in ["recorded", "repeated"] {
            // The return stands before its sale.
            for (method, document) in [
                ("ReturnAtCounter", back("b-1", "t-2", 1)),
                ("RecordSale", sale("t-2", 2)),
                ("RecordSale", sale("t-1", 1)),
            ] {
                assert_eq!(door.send(method, &document).await, outcome, "{document}");
            }
        }
        assert_eq!(door.send("RecordSale", &sale("t-1", 2)).await, "conflict");
        assert_eq!(door.send("ReturnAtCounter", &back("b-1", "t-2", 2)).await, "conflict");
        // A person takes the other unit back, and no third one.
        let due = |id: &str| json!({ "refund_due": true, "has_happened": false, "refund": null, "return_id": id });
        let asked = |id: &str| {
            let mut document = back(id, "t-2", 1);
            document.as_object_mut().unwrap().extend(due(id).as_object().unwrap().clone());
            document
        };
        let (status, paid) = door.ask(KEY, "CounterService/ReturnAtCounter", &asked("b-2").to_string()).await;
        assert_eq!((status, &paid["refund"]["amount_minor"]), (StatusCode::OK, &json!(250)), "{paid}");
        assert_eq!(door.send("ReturnAtCounter", &asked("b-3")).await, "EXCEEDS_RETURNABLE");
    });
}

#[test]
fn a_wrong_request_says_what_is_wrong_and_changes_nothing() {
    run(async |mut door| {
        let good = sale("t-1", 1).to_string();
        for (key, method, body, status, reason) in [
            ("another key of no till", "CounterService/RecordSale", good.as_str(), 401, "UNAUTHENTICATED"),
            (KEY, "CounterService/Sel", "{}", 404, "UNKNOWN_METHOD"),
            (KEY, "NodeStoreService/VerifyStore", "{}", 403, "NOT_ALLOWED"),
            (KEY, "CounterService/RecordSale", "{", 400, "INVALID_JSON"),
            (KEY, "CounterService/RecordSale", "{\"sale\": 1}", 400, "UNKNOWN_FIELD"),
            (KEY, "CounterService/RecordSale", "{\"sale_id\": \"t-1\"}", 400, "MISSING_FIELD"),
        ] {
            let (answered, problem) = door.ask(key, method, body).await;
            assert_eq!((answered.as_u16(), problem["reason"].as_str()), (status, Some(reason)), "{problem}");
        }
        assert_eq!(door.send("RecordSale", &sale("t-1", 1)).await, "recorded");
    });
}

#[test]
fn keys_that_could_be_guessed_or_mixed_up_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, key: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, key).unwrap();
        (name.to_owned(), path)
    };
    for (files, why) in [
        (vec![file("till-0", "short")], "at least 16 characters"),
        (vec![file("till-1", KEY), file("till-2", KEY)], "another till has this key"),
        (vec![("till-3".to_owned(), dir.path().join("missing"))], "missing"),
    ] {
        let error = stockmesh_node::floor::till::third_party::Tills::open(&files.into_iter().collect()).unwrap_err();
        assert!(format!("{error:#}").contains(why), "{error:#}");
    }
}

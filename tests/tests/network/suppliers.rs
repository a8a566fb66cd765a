//! Tests that nobody onboards, redirects, unblocks or merges a supplier alone, and that orders use the supplier's packs and currency.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_types::LogTime;

use crate::access::{json_of, system_key};
use crate::desk::rows;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, now_ms};

const KNITS: &str = "northern-knits";

struct Person<'a> {
    world: &'a World,
    headers: String,
}

impl<'a> Person<'a> {
    async fn new(world: &'a World, name: &str, role: &str) -> Self {
        Self { world, headers: format!("{}content-type: application/json\r\n", sign_in(world, name, role).await) }
    }

    /// A method without a service is one of `SupplierService`.
    async fn send(&self, method: &str, request: Value) -> (u16, Value) {
        let service = if method.contains('/') { "" } else { "SupplierService/" };
        json_of(self.world, &format!("POST /v1/{service}{method}"), &self.headers, &request).await
    }

    async fn call(&self, method: &str, request: Value) -> Value {
        let (status, answer) = self.send(method, request).await;
        assert_eq!(status, 200, "{method}: {answer}");
        answer
    }

    async fn is_refused(&self, method: &str, request: Value, reason: &str) {
        let (_, answer) = self.send(method, request).await;
        assert_eq!(answer["reason"], reason, "{method}: {answer}");
    }

    async fn knits(&self) -> Value {
        self.call("GetSupplier", json!({ "supplier_id": KNITS })).await["supplier"].clone()
    }
}

fn approval(answer: &Value) -> Value {
    json!({ "change_id": answer["change_id"], "approve": true })
}

/// The requester is refused, and the other person decides once. Returns the supplier.
async fn approve(requester: &Person<'_>, other: &Person<'_>, answer: &Value) -> Value {
    requester.is_refused("DecideSupplierChange", approval(answer), "SAME_PERSON").await;
    let decided = other.call("DecideSupplierChange", approval(answer)).await;
    other.is_refused("DecideSupplierChange", approval(answer), "SUPPLIER_CHANGE_DECIDED").await;
    decided["supplier"].clone()
}

async fn onboarding(bea: &Person<'_>, cora: &Person<'_>) {
    let new = |name, vat| json!({ "supplier": { "name": name, "vat_number": vat, "currency_code": "USD", "state": "active" } });
    bea.is_refused("CreateSupplier", new("Northern Knits", "GB123456783"), "INVALID_VALUE").await;
    let mut request = new("Northern Knits Ltd", "GB 123 4567 82");
    request["request_id"] = new_request_id().into();
    let (first, second) =
        tokio::join!(bea.call("CreateSupplier", request.clone()), bea.call("CreateSupplier", request));
    assert_eq!((&first, &first["supplier"]["state"]), (&second, &json!("pending")));
    bea.is_refused("CreateSupplier", new("Nothern Knits", ""), "SUPPLIER_EXISTS").await;
    bea.is_refused("CreateSupplier", new("Wool House", "GB123456782"), "SUPPLIER_EXISTS").await;
    assert_eq!(approve(bea, cora, &first).await["state"], "active");
}

async fn changes(bea: &Person<'_>, cora: &Person<'_>) {
    let mut wanted = bea.knits().await;
    (wanted["lead_time_days"], wanted["order_email"]) = (9.into(), "orders@knits.example".into());
    let waiting = bea.call("UpdateSupplier", json!({ "supplier": wanted })).await;
    assert_eq!(waiting["supplier"]["lead_time_days"], 9);
    assert_ne!(waiting["supplier"]["order_email"], wanted["order_email"]);
    // The approver can't put a value of her own into the waiting change.
    (wanted["version"], wanted["order_email"]) = (0.into(), "cora@other.example".into());
    cora.is_refused("UpdateSupplier", json!({ "supplier": wanted }), "REVISION_CHANGED").await;
    assert_eq!(approve(bea, cora, &waiting).await["order_email"], "orders@knits.example");

    let block = json!({ "supplier_id": KNITS, "reason": "Recall" });
    assert_eq!(bea.call("BlockSupplier", block.clone()).await["supplier"]["state"], "blocked");
    let earlier = bea.call("UnblockSupplier", json!({ "supplier_id": KNITS })).await;
    cora.call("BlockSupplier", block).await;
    cora.is_refused("DecideSupplierChange", approval(&earlier), "SUPPLIER_CHANGE_DECIDED").await;
    let later = bea.call("UnblockSupplier", json!({ "supplier_id": KNITS })).await;
    assert_eq!(approve(bea, cora, &later).await["state"], "active");
}

async fn prices(bea: &Person<'_>, cora: &Person<'_>) {
    let item = |sku| json!({ "item": sku, "pack_units": 10, "prices": [{ "pack_price_minor": 2_400 }] });
    let items = json!({ "supplier_id": KNITS, "items": [item("MUG-1"), item("NONE")] });
    bea.is_refused("SetSupplierItems", items, "UNKNOWN_ITEM").await;
    assert!(rows(&bea.call("ListSupplierItems", json!({})).await, "items").is_empty());
    bea.call("SetSupplierItems", json!({ "supplier_id": KNITS, "items": [item("MUG-1")] })).await;
    let draft = json!({ "supplier_id": KNITS, "node": "dc-1", "lines": [{ "item": "MUG-1", "quantity": 40 }] });
    let order = &bea.call("PurchaseService/SavePurchase", json!({ "draft": draft })).await["purchase"];
    assert_eq!((&order["currency_code"], &order["lines"][0]["cost_minor"]), (&json!("USD"), &json!(9_600)));

    let mut wanted = bea.knits().await;
    wanted["currency_code"] = "GBP".into();
    approve(bea, cora, &bea.call("UpdateSupplier", json!({ "supplier": wanted })).await).await;
    let mug = &bea.call("ListSupplierItems", json!({ "item": "MUG-1" })).await["items"][0];
    assert!(mug["pack_units"] == 10 && rows(mug, "prices").is_empty(), "dollars don't become pounds: {mug}");
}

/// Enters an order and a bill under two other spellings.
async fn old_names(bea: &Person<'_>, cora: &Person<'_>) {
    let today = LogTime(now_ms()).date().to_string();
    let line = json!({ "line": 1, "stock_key": { "item": "MUG-1" }, "quantity": 5, "cost_minor": 500 });
    let order = json!({
        "purchase_order_id": "OLD-1", "supplier": "Northern Knits", "node": "dc-1", "currency_code": "GBP", "expected_date": today, "lines": [line],
    });
    bea.call("SupplyService/CreatePurchaseOrder", json!({ "purchase_order": order })).await;
    let bill = json!({
        "invoice_id": "I-1", "supplier": "NKNITS", "invoice_number": "1", "entity": "retail", "currency_code": "GBP", "invoice_date": today,
        "due_date": today, "lines": [{ "account": "Expenses:Packaging", "net_minor": 100 }], "total_minor": 100,
    });
    cora.call("PayableService/ReceiveInvoice", json!({ "invoice": bill })).await;
}

async fn merges(bea: &Person<'_>, cora: &Person<'_>) {
    let duplicates = eventually("both names have records", || async {
        let found = rows(&bea.call("ListSuppliers", json!({ "state": "unapproved" })).await, "suppliers").to_vec();
        if found.len() == 2 { Ok(found) } else { Err(format!("{found:?}")) }
    })
    .await;
    let draft = json!({ "supplier_id": "Northern Knits", "node": "dc-1", "lines": [{ "item": "MUG-1", "quantity": 40, "line_cost_minor": 400 }] });
    let saved = bea.call("PurchaseService/SavePurchase", json!({ "draft": draft })).await;
    assert_eq!(saved["purchase"]["supplier_id"], KNITS, "the old order's text does not hide the approved supplier");
    for id in duplicates.iter().map(|duplicate| &duplicate["supplier_id"]) {
        let backwards = json!({ "supplier_id": KNITS, "into_supplier_id": id });
        bea.is_refused("MergeSuppliers", backwards, "SUPPLIER_NOT_ACTIVE").await;
        let waiting = bea.call("MergeSuppliers", json!({ "supplier_id": id, "into_supplier_id": KNITS })).await;
        assert_eq!(approve(bea, cora, &waiting).await["merged_into"], KNITS);
    }
    let survivor = bea.call("GetSupplier", json!({ "supplier_id": KNITS })).await;
    assert_eq!(survivor["references"], json!(["NKNITS", "Northern Knits", KNITS, "northern-knits-2"]));
    assert_eq!(rows(&bea.call("ListSuppliers", json!({})).await, "suppliers").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_supplier_is_onboarded_changed_and_merged_by_two_people() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    let (bea, cora) = (Person::new(&world, "bea", "buyer").await, Person::new(&world, "cora", "controller").await);
    onboarding(&bea, &cora).await;
    old_names(&bea, &cora).await;
    changes(&bea, &cora).await;
    prices(&bea, &cora).await;
    merges(&bea, &cora).await;

    let erp = Person { world: &world, headers: system_key(&world, "erp", &["buyer"]).await };
    let created = erp.call("CreateSupplier", json!({ "supplier": { "name": "Acme", "currency_code": "GBP" } })).await;
    assert_eq!(created["supplier"]["state"], "unapproved");
    erp.is_refused("MergeSuppliers", json!({ "supplier_id": "acme", "into_supplier_id": KNITS }), "NOT_ALLOWED").await;
    assert_eq!(
        approve(&bea, &cora, &bea.call("UpdateSupplier", json!({ "supplier": created["supplier"] })).await).await["state"],
        "active"
    );
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

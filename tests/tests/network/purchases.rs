//! Tests purchase orders against real services: approval by amount, receipts, orders of other systems, and an outage with a crash.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_sim::network::config::{DESK_PROCESS, replica_name};
use stockmesh_types::PrincipalKind;

use crate::access::{json_of, system_key};
use crate::desk::{Desk, rows};
use crate::signed_in::sign_in;
use crate::world::{World, create_items, eventually};

const ITEMS: [&str; 3] = ["LAMP-1", "MUG-1", "RUG-1"];
/// An item that no site stocks.
const UNRANGED: &str = "VASE-1";
const APPROVED: &str = "approved";
const WAITING: &str = "waiting";
const DRAFT: &str = "draft";

/// A network, and the cookies of two buyers and a controller.
struct Office {
    world: World,
    bea: String,
    ben: String,
    cora: String,
}

fn draft(supplier_id: &str, lines: Value) -> Value {
    json!({ "supplier_id": supplier_id, "node": "dc-1", "lines": lines })
}

fn one(item: &str, minor: i64) -> Value {
    json!([{ "item": item, "quantity": 1, "line_cost_minor": minor }])
}

/// A request about this version of an order.
fn about(order: &Value, mut request: Value) -> Value {
    request["purchase_order_id"] = order["purchase_order_id"].clone();
    request["version"] = order["version"].clone();
    request
}

fn approval(order: &Value) -> Value {
    about(order, json!({ "approve": true }))
}

impl Office {
    async fn try_call(&self, who: &str, method: &str, request: &Value) -> Result<Value, String> {
        let service = if method.contains('/') { "" } else { "PurchaseService/" };
        let headers = format!("{who}content-type: application/json\r\n");
        let (status, answer) = json_of(&self.world, &format!("POST /v1/{service}{method}"), &headers, request).await;
        if status == 200 { Ok(answer) } else { Err(format!("{method} {request}: {answer}")) }
    }

    async fn call(&self, who: &str, method: &str, request: Value) -> Value {
        self.try_call(who, method, &request).await.unwrap()
    }

    async fn step(&self, who: &str, method: &str, request: Value) -> Value {
        self.call(who, method, request).await["purchase"].take()
    }

    async fn refuses(&self, who: &str, method: &str, request: Value, reason: &str) {
        let refusal = self.try_call(who, method, &request).await.unwrap_err();
        assert!(refusal.contains(reason), "{refusal}");
    }

    async fn order(&self, supplier_id: &str, lines: Value) -> Value {
        self.step(&self.bea, "SavePurchase", json!({ "draft": draft(supplier_id, lines), "submit": true })).await
    }

    async fn until(&self, method: &str, request: Value, holds: impl Fn(&Value) -> bool) -> Value {
        eventually(method, || async {
            let answer = self.try_call(&self.bea, method, &request).await?;
            if holds(&answer) { Ok(answer) } else { Err(answer.to_string()) }
        })
        .await
    }

    /// The order once nothing is on its way to the coordinator.
    async fn settled(&self, order: &Value) -> Value {
        let request = json!({ "purchase_order_id": order["purchase_order_id"] });
        self.until("GetPurchase", request, |answer| answer["purchase"]["is_syncing"] == false).await["purchase"].take()
    }

    async fn at_coordinator(&self, order: &Value) -> Value {
        let request = json!({ "purchase_order_id": self.settled(order).await["purchase_order_id"] });
        self.call(&self.bea, "SupplyService/GetPurchaseOrder", request).await["purchase_order"].take()
    }

    async fn approve_supplier(&self, method: &str, request: Value) {
        let change = self.call(&self.bea, &format!("SupplierService/{method}"), request).await;
        let decision = json!({ "change_id": change["change_id"], "approve": true });
        self.call(&self.cora, "SupplierService/DecideSupplierChange", decision).await;
    }

    async fn add_supplier(&self, id: &str, currency_code: &str) {
        let supplier = json!({ "supplier_id": id, "name": id, "currency_code": currency_code, "lead_time_days": 5 });
        self.approve_supplier("CreateSupplier", json!({ "supplier": supplier, "accept_similar": true })).await;
    }
}

/// Sets a limit of 5,000, with dollars at 6.
async fn limits_take_two_people(office: &Office, key: &str) {
    let Office { bea, cora, .. } = office;
    let limits = json!({ "limits": { "limit": { "currency_code": "GBP", "minor": 500_000 }, "rates": [{ "currency_code": "USD", "rate": "6" }] } });
    let decision = async || json!({ "change_id": office.call(bea, "GetPurchaseLimits", json!({})).await["change_id"], "approve": true });
    office.refuses(key, "ChangePurchaseLimits", limits.clone(), "NOT_ALLOWED").await;
    office.call(cora, "ChangePurchaseLimits", limits.clone()).await;
    office.refuses(cora, "DecidePurchaseLimits", decision().await, "SAME_PERSON").await;
    assert_eq!(office.call(bea, "GetPurchaseLimits", json!({})).await["limits"]["limit"]["minor"], 100_000);
    office.call(bea, "ChangePurchaseLimits", limits).await;
    office.call(cora, "DecidePurchaseLimits", decision().await).await;
}

async fn rates_in_finance_only_raise_an_order(office: &Office) {
    office.add_supplier("dollars", "USD").await;
    for (date, dollars_a_pound, value_minor) in [("2020-01-02", "1000", 2_400_000), ("2020-01-03", "0.125", 3_200_000)]
    {
        let rates = json!({ "source": "bank", "date": date, "base_currency_code": "GBP", "rates": [{ "currency_code": "USD", "rate": dollars_a_pound }] });
        office.call(&office.cora, "CurrencyService/ReceiveExchangeRates", json!({ "rates": rates })).await;
        let order = office.order("dollars", one("RUG-1", 400_000)).await;
        assert_eq!(json!([order["state"], order["assessment"]["value_minor"]]), json!([WAITING, value_minor]));
    }
}

async fn amendments_and_copies_need_their_own_approval(office: &Office, key: &str) {
    let Office { bea, ben, cora, .. } = office;
    office.add_supplier("lamps", "GBP").await;
    let content = draft("lamps", json!([{ "item": "LAMP-1", "quantity": 100, "line_cost_minor": 490_000 }]));
    let request = json!({ "request_id": new_request_id(), "draft": content, "submit": true });
    let order = office.settled(&office.step(bea, "SavePurchase", request.clone()).await).await;
    assert_eq!((&order["state"], &office.step(bea, "SavePurchase", request).await), (&json!(APPROVED), &order));

    let amended =
        office.step(bea, "AmendPurchase", about(&order, json!({ "lines": [{ "line": 1, "quantity": 120 }] }))).await;
    assert_eq!(office.at_coordinator(&order).await["lines"][0]["quantity"], 100);
    office.refuses(bea, "DecidePurchase", approval(&amended), "SAME_PERSON").await;
    office.refuses(cora, "DecidePurchase", approval(&order), "REVISION_CHANGED").await;
    office.step(cora, "DecidePurchase", approval(&amended)).await;
    assert_eq!(office.at_coordinator(&order).await["lines"][0]["cost_minor"], 588_000);

    // Ben edits Bea's copy, and understates its price.
    let copy = office.step(bea, "DuplicatePurchase", json!({ "purchase_order_id": order["purchase_order_id"] })).await;
    assert_eq!(copy["state"], DRAFT);
    let cheap = draft("lamps", json!([{ "item": "LAMP-1", "quantity": 1_000, "line_cost_minor": 1 }]));
    let edited = office.step(ben, "SavePurchase", about(&copy, json!({ "draft": cheap }))).await;
    office.refuses(bea, "SubmitPurchase", about(&copy, json!({})), "REVISION_CHANGED").await;
    let submitted = office.step(bea, "SubmitPurchase", about(&edited, json!({}))).await;
    assert_eq!(submitted["assessment"]["value_minor"], 4_900_000);
    office.refuses(ben, "DecidePurchase", approval(&submitted), "SAME_PERSON").await;

    let by_key = office.step(key, "SavePurchase", json!({ "draft": content, "submit": true })).await;
    let once = office.step(bea, "DecidePurchase", approval(&by_key)).await;
    office.refuses(bea, "DecidePurchase", approval(&once), "SAME_PERSON").await;
    assert_eq!(office.step(ben, "DecidePurchase", approval(&once)).await["state"], APPROVED);
}

async fn a_day_adds_up_over_cancelled_orders_and_merged_names(office: &Office) {
    office.add_supplier("rugs", "GBP").await;
    office.add_supplier("carpets", "GBP").await;
    let first = office.order("carpets", one("RUG-1", 300_000)).await;
    assert_eq!(first["state"], APPROVED);
    office.step(&office.bea, "ClosePurchase", about(&office.settled(&first).await, json!({}))).await;
    assert_eq!(office.at_coordinator(&first).await["state"], "cancelled");
    office.approve_supplier("MergeSuppliers", json!({ "supplier_id": "carpets", "into_supplier_id": "rugs" })).await;
    let second = office.order("rugs", one("RUG-1", 300_000)).await;
    assert_eq!(second["assessment"]["verdict"], "above_daily_limit");
    for (supplier, item, reason) in [("nobody", "RUG-1", "UNKNOWN_SUPPLIER"), ("rugs", UNRANGED, "NOT_RANGED")] {
        office
            .refuses(
                &office.bea,
                "SavePurchase",
                json!({ "draft": draft(supplier, one(item, 1)), "submit": true }),
                reason,
            )
            .await;
    }
}

/// Another system takes the number of a draft. Its order is followed, received in part, amended and closed.
async fn an_order_of_another_system_is_followed(office: &Office) {
    let bea = &office.bea;
    let own = office.step(bea, "SavePurchase", json!({ "draft": draft("rugs", one("RUG-1", 77)) })).await;
    let id = own["purchase_order_id"].as_str().unwrap();
    let line =
        |(line, item)| json!({ "line": line, "stock_key": { "item": item }, "quantity": 10, "cost_minor": 1_000 });
    let lines: Vec<Value> = (1..).zip(ITEMS).map(line).collect();
    let given = json!({ "purchase_order_id": id, "supplier": "Old Name", "node": "dc-1", "currency_code": "GBP", "expected_date": "2099-01-01", "lines": lines });
    office.call(bea, "SupplyService/CreatePurchaseOrder", json!({ "purchase_order": given })).await;
    let site = Desk::of(&office.world).joined_by(PrincipalKind::User, "sam", "store-manager@dc-1");
    eventually("the site expects the order", || async {
        let said = site.try_node("dc-1", &["inbound", "receive", id, "1", "30"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    site.node("dc-1", &["inbound", "receive", id, "2", "2", "--condition", "damaged"]).await;
    site.node("dc-1", &["inbound", "receive", id, "3", "5"]).await;
    office.until("ListPurchases", json!({ "query": "old name" }), |list| list["purchases"][0]["received"] == 17).await;
    let drafts = office.call(bea, "ListPurchases", json!({ "view": "drafts" })).await;
    assert!(matches!(rows(&drafts, "purchases"), [moved] if moved["total"]["minor"] == 77), "{drafts}");

    let sum =
        |answer: &Value, name: &str| rows(answer, "receipts").iter().filter_map(|one| one[name].as_i64()).sum::<i64>();
    let request = json!({ "purchase_order_id": id });
    let found = office
        .until("GetPurchase", request.clone(), |answer| (sum(answer, "good"), sum(answer, "damaged")) == (35, 2))
        .await;
    let last = rows(&found, "receipts").last().unwrap()["receipt_id"].as_str().unwrap();
    site.node("dc-1", &["reverse", last, "RUG-1", "5", "--reason", "mistake"]).await;
    let order = &office.until("GetPurchase", request, |answer| sum(answer, "good") == 30).await["purchase"];

    let change = |order, quantity: i64| about(order, json!({ "lines": [{ "line": 2, "quantity": quantity }] }));
    office.refuses(bea, "AmendPurchase", change(order, 1), "BELOW_RECEIVED").await;
    let cut = &office.step(bea, "AmendPurchase", change(order, 8)).await;
    let raised = office.step(bea, "AmendPurchase", change(cut, 11)).await;
    assert_eq!(raised["assessment"]["verdict"], "supplier_not_approved");
    office.step(bea, "ClosePurchase", about(&raised, json!({}))).await;
    let closed = office.at_coordinator(order).await;
    assert_eq!(json!([closed["state"], closed["lines"][1]["quantity"]]), json!(["closed", 8]));
}

async fn orders_outlast_an_outage_and_a_crash(office: &mut Office) {
    office.add_supplier("mugs", "GBP").await;
    for replica in 1..=2 {
        office.world.network.kill(&replica_name(replica)).await.unwrap();
    }
    let (good, bad) =
        tokio::join!(office.order("mugs", one("MUG-1", 100)), office.order("mugs", one(UNRANGED, 400_000)));
    assert_eq!(json!([good["is_syncing"], bad["state"]]), json!([true, APPROVED]));
    office.world.network.kill(DESK_PROCESS).await.unwrap();
    for name in (1..=2).map(replica_name).chain([DESK_PROCESS.to_owned()]) {
        office.world.network.restart(&name).await.unwrap();
    }
    assert_eq!(office.at_coordinator(&good).await["revision"], 1);
    let refused = office.settled(&bad).await;
    assert!(refused["state"] == DRAFT && refused["refusal"].to_string().contains(UNRANGED), "{refused}");
    // The refused order no longer counts towards the day.
    let mended = about(&refused, json!({ "draft": draft("mugs", one("RUG-1", 400_000)), "submit": true }));
    let mended = office.step(&office.bea, "SavePurchase", mended).await;
    assert_eq!(office.at_coordinator(&mended).await["lines"][0]["cost_minor"], 400_000);
}

/// A mug costs 2.00 in the books, and sells for 12.00. A hat costs as much, and sells for 60.00.
#[tokio::test(flavor = "multi_thread")]
async fn a_small_order_at_a_false_price_lowers_no_later_order() {
    let world = crate::checkout::Shop::open("").await.world;
    let (bea, cora) = (sign_in(&world, "bea", "buyer").await, sign_in(&world, "cora", "controller").await);
    let office = Office { world, ben: bea.clone(), bea, cora };
    office.add_supplier("cheap", "GBP").await;
    for (item, value_minor) in [("MUG-1", 200_000), ("HAT", 600_000)] {
        assert_ne!(office.settled(&office.order("cheap", one(item, 1)).await).await["state"], WAITING);
        let order = office.order("cheap", json!([{ "item": item, "quantity": 1_000, "line_cost_minor": 1_000 }])).await;
        assert_eq!(json!([order["state"], order["assessment"]["value_minor"]]), json!([WAITING, value_minor]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_coordinator_gets_what_was_approved_and_gets_it_once() {
    let world = World::start_with_desk().await;
    world.clients.create_items(create_items(&[UNRANGED])).await.unwrap();
    world.master_data(&ITEMS).await;
    let (bea, ben) = (sign_in(&world, "bea", "buyer").await, sign_in(&world, "ben", "buyer").await);
    let (cora, key) = (sign_in(&world, "cora", "controller").await, system_key(&world, "erp", &["buyer"]).await);
    let mut office = Office { world, bea, ben, cora };
    limits_take_two_people(&office, &key).await;
    rates_in_finance_only_raise_an_order(&office).await;
    amendments_and_copies_need_their_own_approval(&office, &key).await;
    a_day_adds_up_over_cancelled_orders_and_merged_names(&office).await;
    an_order_of_another_system_is_followed(&office).await;
    orders_outlast_an_outage_and_a_crash(&mut office).await;

    // Without finance's costs, nothing passes as within the limit.
    office.add_supplier("mats", "GBP").await;
    office.world.network.stop("finance").await.unwrap();
    let small = json!({ "draft": draft("mats", one("RUG-1", 100)), "submit": true });
    office.refuses(&office.bea, "SavePurchase", small, "finance does not answer").await;
    assert_eq!(office.order("mats", one("RUG-1", 600_000)).await["state"], WAITING);
}

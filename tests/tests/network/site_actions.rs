//! Tests that the office requests and reviews a store's count, and decides about the goods that the store holds.

use serde_json::{Value, json};
use stockmesh_service::request::new_request_id;
use stockmesh_types::PrincipalKind;

use crate::customers::ask;
use crate::desk::{Desk, rows};
use crate::import_page::wait_for;
use crate::signed_in::sign_in;
use crate::world::{World, eventually};

const MUG: &str = "MUG-1";
const STORE: &str = "store-1";
const ORDER: &str = "purchase_order,supplier,node,expected_date,item,units,cost
PO-17,S-1,store-1,2030-01-15,MUG-1,24,60.00
";

/// Calls a method of the desk until its answer is the awaited one.
async fn until(person: &Desk, method: &str, request: Value, is_awaited: impl Fn(&Value) -> bool) -> Value {
    let request = request.to_string();
    eventually(method, || async {
        let said = person.try_office(&["call", method, "--json", &request]).await;
        if said.done && is_awaited(&said.answer) { Ok(said.answer) } else { Err(format!("{said:?}")) }
    })
    .await
}

/// Sends a decision, and returns it with the store's answer. Every poll repeats the request, which must change nothing.
async fn decide(person: &Desk, decision: Value) -> Value {
    let request = json!({ "node": STORE, "decision_id": new_request_id(), "decision": decision });
    let answer = until(person, "DecisionService/Decide", request, |answer| answer["decision"]["state"] != "sent").await;
    answer["decision"].clone()
}

/// The count, once its first line has been counted so often and is in review.
async fn in_review(person: &Desk, count_id: &str, attempts: u32) -> Value {
    let request = json!({ "node": STORE, "count_id": count_id });
    let is_there =
        |answer: &Value| answer["count"]["state"] == "in_review" && answer["lines"][0]["attempts"] == attempts;
    until(person, "StockCountService/GetStockCount", request, is_there).await
}

fn review(seen: &Value, approved: bool) -> Value {
    let review = json!({ "count_id": seen["count"]["count_id"], "approved": approved });
    json!({ "checked_count": { "review": review, "exception_id": seen["count"]["exception_id"] } })
}

#[tokio::test(flavor = "multi_thread")]
async fn the_office_reviews_a_count_and_decides_about_held_goods() {
    let world = World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let desk = Desk::of(&world);
    let manager = desk.joined_by(PrincipalKind::User, "mona", "store-manager");
    let counter = desk.joined_by(PrincipalKind::User, "cora", "store-manager@store-1");
    let buyer = desk.joined_by(PrincipalKind::User, "bea", "buyer");

    // Six mugs too many arrive, and four of the others break.
    let file = world.network.dir().join("order.csv");
    std::fs::write(&file, ORDER).unwrap();
    desk.coordinator(&["purchase", "import", file.to_str().unwrap()]).await;
    eventually("the store expects the order", || async {
        let said = desk.try_node(STORE, &["inbound", "receive", "po/PO-17", "1", "30"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    counter.node(STORE, &["adjust", MUG, "-4", "--reason", "damage"]).await;

    let requested = decide(&manager, json!({ "count_request": { "all": true, "reference": "Stocktake" } })).await;
    let [count_id] = rows(&requested, "count_ids") else { panic!("{requested}") };
    let count_id = count_id.as_str().unwrap();
    counter.node(STORE, &["count", "start", count_id]).await;
    counter.node(STORE, &["count", "record", count_id, "1", "19"]).await;
    counter.node(STORE, &["count", "finish", count_id]).await;
    let first = in_review(&manager, count_id, 1).await;
    assert_eq!((&first["lines"][0]["expected"], &first["lines"][0]["difference"]), (&json!(20), &json!(-1)), "{first}");
    let own = in_review(&counter, count_id, 1).await;
    assert_eq!((&own["count"]["is_own"], &own["lines"][0]["expected"]), (&json!(true), &json!(0)), "{own}");

    // The count changes while the manager's page still shows the first figure.
    assert_eq!(decide(&manager, review(&first, false)).await["state"], "done");
    counter.node(STORE, &["count", "record", count_id, "1", "12"]).await;
    counter.node(STORE, &["count", "finish", count_id]).await;
    assert_eq!(decide(&manager, review(&first, true)).await["reason"], "REVISION_CHANGED");
    assert_eq!(world.level(STORE, MUG).await.on_hand, 20);
    let statuses = manager.office(&["call", "SiteActionService/ListDecisionStatuses", "--subject", "count/"]).await;
    assert!(statuses["statuses"][0]["status"].as_str().is_some_and(|text| text.starts_with("Not done")), "{statuses}");
    let second = in_review(&manager, count_id, 2).await;
    assert_eq!(decide(&manager, review(&second, true)).await["state"], "done");
    assert_eq!(world.level(STORE, MUG).await.on_hand, 12);

    let held = until(&buyer, "SiteActionService/ListHeldGoods", json!({}), |held| rows(held, "goods").len() == 2).await;
    let (surplus, broken) = (&held["goods"][0]["goods"], &held["goods"][1]["goods"]);
    let accept = json!({ "exception_id": surplus["exception_id"], "held": 6, "quantity": 6, "decision": "accept" });
    assert_eq!(decide(&buyer, json!({ "receiving": accept })).await["state"], "done");
    let write_off = json!({ "stock": broken["stock"], "quantity": 3, "action": "write_off" });
    assert_eq!(decide(&manager, json!({ "held_stock": write_off })).await["state"], "done");
    let level = world.level(STORE, MUG).await;
    assert_eq!((level.on_hand, level.in_receiving, level.damaged), (18, 0, 1));
    let held = buyer.office(&["call", "SiteActionService/ListHeldGoods"]).await;
    assert_eq!((rows(&held, "goods").len(), &held["goods"][0]["goods"]["stock"]["quantity"]), (1, &json!(1)), "{held}");

    let is_approved = |list: &Value| rows(list, "counts").len() == 1 && list["counts"][0]["state"] == "approved";
    until(&manager, "StockCountService/ListStockCounts", json!({}), is_approved).await;
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

/// The rest of the first attribute value that follows `start`.
fn after(page: &str, start: &str) -> String {
    let (_, rest) = page.split_once(start).expect(page);
    rest.split('"').next().unwrap().replace("&amp;", "&")
}

async fn post(world: &World, cookie: &str, address: &str, form: &str) -> String {
    let headers = format!("{cookie}content-type: application/x-www-form-urlencoded\r\n");
    ask(world, &format!("POST {address}"), &headers, form).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_surplus_on_today_names_its_supplier_and_pages_decide_it_and_a_count() {
    let world = &World::start_with_desk().await;
    world.master_data(&[MUG]).await;
    let desk = Desk::of(world);
    let counter = desk.joined_by(PrincipalKind::User, "cora", "store-manager@store-1");
    let manager = &sign_in(world, "mona", "store-manager").await;
    let buyer = &sign_in(world, "bea", "buyer").await;
    let auditor = &sign_in(world, "audrey", "auditor").await;
    let file = world.network.dir().join("order.csv");
    std::fs::write(&file, ORDER).unwrap();
    desk.coordinator(&["purchase", "import", file.to_str().unwrap()]).await;
    eventually("the store expects the order", || async {
        let said = desk.try_node(STORE, &["inbound", "receive", "po/PO-17", "1", "30"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;

    let today = wait_for(world, buyer, "/today", "Purchase order PO-17 from S-1").await;
    assert!(today.contains("/purchase-orders/order?id=PO-17") && today.contains("/stock/item?item=MUG-1"), "{today}");
    let held = wait_for(world, buyer, "/held-goods", "/held-goods/decide").await;
    let decide = &format!("/held-goods/decide{}", after(&held, "/held-goods/decide"));
    let accept = |quantity: i64| format!("request={}&held=6&action=accept&quantity={quantity}", new_request_id());
    assert!(post(world, auditor, decide, &accept(6)).await.starts_with("HTTP/1.1 403"));
    assert!(post(world, buyer, decide, &accept(7)).await.contains("aria-invalid"));
    let four = accept(4);
    for _ in 0..2 {
        assert!(post(world, buyer, decide, &four).await.starts_with("HTTP/1.1 303"));
    }
    wait_for(world, buyer, "/held-goods", "2 units are held").await;
    // The page of a second person still shows six.
    post(world, manager, decide, &accept(2)).await;
    wait_for(world, manager, decide, "It changed at the site meanwhile").await;
    let level = world.level(STORE, MUG).await;
    assert_eq!((level.on_hand, level.in_receiving), (28, 2));

    wait_for(world, manager, "/counts/new", "Request count").await;
    let request = format!("request={}&site={STORE}&items%5B0%5D.item={MUG}&do=save", new_request_id());
    assert!(post(world, buyer, "/counts/new", &request).await.starts_with("HTTP/1.1 403"));
    assert!(post(world, manager, "/counts/new", &request).await.starts_with("HTTP/1.1 303"));
    let counts = wait_for(world, manager, "/counts", "/counts/count?").await;
    let count = &format!("/counts/count?{}", after(&counts, "/counts/count?"));
    let (_, count_id) = count.split_once("&id=").unwrap();
    counter.node(STORE, &["count", "start", count_id]).await;
    counter.node(STORE, &["count", "record", count_id, "1", "20"]).await;
    counter.node(STORE, &["count", "finish", count_id]).await;
    let review = wait_for(world, manager, count, "Approve count").await;
    assert!(!wait_for(world, auditor, count, "In review").await.contains("Approve count"));
    let exception = after(&review, "name=\"exception\" value=\"");
    post(world, manager, count, &format!("request={}&exception={exception}&do=approve", new_request_id())).await;
    wait_for(world, manager, "/counts?view=approved", "/counts/count?").await;
    assert_eq!(world.level(STORE, MUG).await.on_hand, 20);
}

//! Tests the lists of orders and returns with real processes: an order from its placing to its return, a till's return, and the erasure of a note.

use serde_json::{Value, json};
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::restores::{ITEM, sale};
use crate::world::{STORE_RESERVE, World, eventually, shipment, web_order};

async fn call(desk: &Desk, method: &str, request: Value) -> Value {
    desk.office(&["call", method, "--json", &request.to_string()]).await
}

/// Waits until a list has one row, in this state.
async fn only_row(desk: &Desk, (method, list): (&str, &str), request: Value, state: &str) -> Value {
    eventually(&format!("{method} {request} has a row in state {state}"), || async {
        let answer = call(desk, method, request.clone()).await;
        match rows(&answer, list) {
            [row] if row["state"] == state => Ok(row.clone()),
            _ => Err(answer.to_string()),
        }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_and_its_return_are_listed_at_each_step_and_its_note_is_erased_with_the_customer() {
    const ORDERS: (&str, &str) = ("OrderListService/ListOrders", "orders");
    const RETURNS: (&str, &str) = ("ReturnListService/ListReturns", "returns");
    let world = World::start_with_desk().await;
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 20, 400).await;
    world.receive("store-1", ITEM, STORE_RESERVE, 400).await;
    world.wait_until_available(ITEM, 20).await;
    let site = Desk::of(&world);
    let dana = site.joined_by(PrincipalKind::User, "dana", "customer-service");
    let planner = site.joined_by(PrincipalKind::User, "paul", "planner");
    call(&dana, "CustomerService/SetCustomer", json!({ "customer_id": "c-1", "details": { "name": "Ann Example" } }))
        .await;

    world.place(&web_order("WEB-1", &[(ITEM, 2)])).await.unwrap();
    let to_ship = json!({ "view": "to_ship", "node": "dc-1" });
    let order = only_row(&dana, ORDERS, to_ship.clone(), "to_ship").await;
    assert_eq!((&order["customer_name"], &order["total_minor"]), (&json!("Ann Example"), &json!(2_400)), "{order}");
    assert_eq!(only_row(&planner, ORDERS, to_ship, "to_ship").await["customer_name"], "");
    let refused = planner.try_office(&["call", ORDERS.0, "--customer-id", "c-1"]).await;
    assert!(refused.complaint.contains("NOT_ALLOWED"), "{refused:?}");
    let totals = call(&planner, "OrderListService/GetOrderViewTotals", json!({})).await;
    let total = rows(&totals, "views").iter().find(|total| total["view"] == "to_ship").expect("every view is there");
    assert_eq!(total["totals"], json!([{ "currency_code": "GBP", "minor": 2_400 }]));
    for (node, task) in &world.work_of("WEB-1", 2).await {
        world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
    }
    only_row(&dana, ORDERS, json!({}), "shipped").await;
    world.settle().await;

    let authorisation =
        json!({ "authorisation_id": "R-1", "order_id": "WEB-1", "lines": [{ "line": 1, "quantity": 1 }] });
    let request = json!({ "authorisation": authorisation }).to_string();
    dana.coordinator(&["call", "RefundService/AuthoriseReturn", "--json", &request]).await;
    let of_customer = json!({ "customer_id": "c-1" });
    assert_eq!(only_row(&dana, RETURNS, of_customer.clone(), "expected").await["lines"][0]["item"], ITEM);
    site.node("dc-1", &["return", "receive", ITEM, "1", "--order", "WEB-1", "--line", "1", "--return-id", "B-1"]).await;
    site.node("dc-1", &["return", "inspect", "B-1", "1", "--disposition", "resale"]).await;
    only_row(&dana, RETURNS, of_customer.clone(), "to_refund").await;
    world.settle().await;
    dana.coordinator(&["refund", "request", "F-1", "WEB-1", "1", "1", "--returned"]).await;
    // The order was paid elsewhere, so a person pays its refund.
    eventually("the refund is paid", || async {
        let said = dana.try_office(&["payment", "confirm", "1"]).await;
        if said.done { Ok(()) } else { Err(said.complaint) }
    })
    .await;
    only_row(&dana, RETURNS, of_customer.clone(), "done").await;
    let done = call(&dana, "ReturnListService/GetListedReturn", json!({ "return_id": "R-1" })).await;
    assert_eq!(done["listed_return"]["refunded"]["minor"], 1_200, "{done}");
    let orders = call(&dana, ORDERS.0, of_customer.clone()).await;
    assert_eq!(orders["customer_totals"]["spent"][0]["minor"], 1_200, "{orders}");
    let risk = call(&dana, "ReturnListService/GetReturnRisk", of_customer).await;
    assert_eq!((&risk["risk"]["level"], &risk["risk"]["returned_units"]), (&json!("low"), &json!(1)), "{risk}");

    world.clients.sell_at_counter(sale("store-1", "TILL-1", 1)).await.unwrap();
    let lines = json!([{ "stock_key": { "item": ITEM }, "quantity": 1, "disposition": "resale" }]);
    let request =
        json!({ "return_id": "T-1", "sale_id": "TILL-1", "lines": lines, "refund_due": true, "tender": "card" });
    site.node("store-1", &["call", "CounterService/ReturnAtCounter", "--json", &request.to_string()]).await;
    let at_till = only_row(&planner, RETURNS, json!({ "node": "store-1" }), "done").await;
    assert_eq!((&at_till["number"], &at_till["sale_id"]), (&json!("T-1"), &json!("TILL-1")), "{at_till}");
    let counts = call(&planner, "ReturnListService/GetReturnCounts", json!({})).await;
    assert!(rows(&counts, "states").contains(&json!({ "state": "done", "returns": 2 })), "{counts}");

    call(&dana, "OrderListService/AddOrderNote", json!({ "order_id": "WEB-1", "text": "Ann rang" })).await;
    let notes = || call(&dana, "OrderListService/ListOrderNotes", json!({ "order_id": "WEB-1" }));
    assert_eq!(notes().await["notes"][0]["text"], "Ann rang");
    dana.office(&["customer", "erase", "c-1"]).await;
    assert_eq!(notes().await["notes"], json!([]));
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}

//! Tests the controls that join a site's floor and the office: the return risk, and blind counts.

use serde_json::json;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::PrincipalKind;

use crate::channels::{ask_floor, associate, shows, start_with_floor};
use crate::customers::ask;
use crate::desk::Desk;
use crate::messages::between;
use crate::order_pages::post;
use crate::restores::ITEM;
use crate::signed_in::sign_in;
use crate::world::{eventually, now_ms, shipment, web_order};

#[tokio::test(flavor = "multi_thread")]
async fn a_high_return_risk_stops_the_floor_and_other_tills_and_a_blind_count_closes_stock_to_its_counters() {
    let (world, floor) = &start_with_floor().await;
    let desk = Desk::of(world);
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 200, 400).await;
    world.wait_until_available(ITEM, 200).await;
    let (dana, ash) = (&sign_in(world, "dana", "customer-service").await, &associate(world, floor).await);
    for id in ["W-1", "W-2", "W-3", "W-4", "W-5"] {
        world.place(&web_order(id, &[(ITEM, 30)])).await.unwrap();
        for (node, task) in &world.work_of(id, 30).await {
            world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
        }
        world.settle().await;
        let page = format!("GET /orders/{id}");
        shows("the order has shipped", &["Refund without return"], || ask(world, &page, dana, "")).await;
        let allow = format!("request={}&do=allow&of=line-1&units=1&amount=6.00", new_request_id());
        post(world, dana, &format!("/orders/{id}/do"), &allow).await;
    }
    shows("the risk is high", &["High, 60 of 100"], || ask(world, "GET /orders/W-1", dana, "")).await;
    let form =
        shows("the floor has the order", &["line.1@"], || ask_floor(floor, "GET /return?sale=W-1", ash, "")).await;
    let line = encoded(between(&form, "name=\"line.", "\""));
    // A desk that is slow to answer holds no refund up.
    eventually("a refund of 12.00 waits", || async {
        let back = format!("do=return-order&order=W-1&line.{line}=1&request={}&then=/", new_request_id());
        let answer = ask_floor(floor, "POST /do", ash, &back).await;
        world.settle().await;
        let waiting = desk.node("store-1", &["refund", "pending"]).await.to_string();
        if waiting.contains("W-1") { Ok(()) } else { Err(answer) }
    })
    .await;

    let (sam, item) = (sign_in(world, "sam", "associate@store-1").await, format!("GET /stock/item?item={ITEM}"));
    let counter = desk.joined_by(PrincipalKind::User, "sam", "associate@store-1");
    let list = ["call", "NodeService/ListStock", "--json", "{}"];
    shows("the stock shows", &["HTTP/1.1 200"], || ask(world, &item, &sam, "")).await;
    counter.node("store-1", &list).await;
    desk.node("store-1", &["count", "request", "--item", ITEM]).await;
    assert!(counter.try_node("store-1", &list).await.complaint.contains("is being counted"));
    shows("the office hides the stock", &["blind count is open"], || ask(world, &item, &sam, "")).await;
    assert!(ask(world, &item, dana, "").await.starts_with("HTTP/1.1 200"));

    // Another maker's till, with an order and with a receipt of the same customer.
    let till = desk.joined_by(PrincipalKind::System, "till", "point-of-sale");
    let goods = json!({ "item": ITEM });
    let line = json!({ "stock_key": goods, "quantity": 100, "price": { "sales_minor": 1_000 } });
    let details = json!({ "customer_id": "c-1", "tenders": [{ "kind": "cash", "amount_minor": 1_000 }] });
    let sale = json!({ "sale_id": "T-1", "currency_code": "GBP", "sold_time_ms": now_ms(), "lines": [line], "details": details });
    till.node("store-1", &["call", "CounterService/RecordSale", "--json", &sale.to_string()]).await;
    world.settle().await;
    let (penny, line) = (json!({ "currency_code": "GBP", "minor": 1 }), json!({ "stock_key": goods, "quantity": 1 }));
    let of_order = json!({ "order_id": "W-2", "line": 1, "quantity": 1, "reason": "goodwill", "amount": penny });
    let of_sale = json!({ "sale_id": "T-1", "lines": [line], "refund_due": true, "tender": "cash" });
    for (method, request) in [("ReturnService/RequestRefund", of_order), ("CounterService/ReturnAtCounter", of_sale)] {
        let request = request.to_string();
        eventually("a till's refund waits", || async {
            let complaint = till.try_node("store-1", &["call", method, "--json", &request]).await.complaint;
            let waits = complaint.contains("REFUND_NEEDS_APPROVAL") && complaint.contains("return risk is high");
            if waits { Ok(()) } else { Err(format!("{method}: {complaint}")) }
        })
        .await;
    }
}

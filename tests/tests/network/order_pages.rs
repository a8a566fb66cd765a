//! Tests the pages of orders and returns over HTTP: bulk actions, holds, a plain return, waivers, and the second person for a customer with a high return risk.

use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{PrincipalKind, Reason};

use crate::customers::ask;
use crate::desk::Desk;
use crate::import_page::wait_for;
use crate::restores::ITEM;
use crate::signed_in::sign_in;
use crate::world::{World, eventually, shipment, web_order};

pub async fn post(world: &World, cookie: &str, path: &str, form: &str) -> String {
    let headers = format!("{cookie}content-type: application/x-www-form-urlencoded\r\n");
    let answer = ask(world, &format!("POST {path}"), &headers, form).await;
    match answer.lines().find_map(|line| line.strip_prefix("location: ")) {
        Some(next) => ask(world, &format!("GET {next}"), cookie, "").await,
        None => answer,
    }
}

#[track_caller]
fn has(page: &str, text: &str) {
    assert!(page.contains(text), "no {text:?} in {page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_high_return_risk_holds_refunds_and_returns_back_until_a_second_person_approves_them_once() {
    let world = &World::start_with_desk().await;
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 20, 400).await;
    world.wait_until_available(ITEM, 20).await;
    let dana = &sign_in(world, "dana", "customer-service").await;
    let cora = &sign_in(world, "cora", "controller").await;
    let orders = ["W-1", "W-2", "W-3", "W-4", "W-5"];
    for id in orders {
        world.place(&web_order(id, &[(ITEM, 2)])).await.unwrap();
        for (node, task) in &world.work_of(id, 2).await {
            world.clients.ship_items(shipment(node, task, task.quantity)).await.unwrap();
        }
    }
    world.place(&web_order("W-6", &[(ITEM, 1)])).await.unwrap();
    world.settle().await;

    wait_for(world, dana, "/orders", "W-6").await;
    has(&post(world, dana, "/orders", "do=cancel&key=W-6").await, "£12.00 is owed to the customer then");
    let cancel = format!("request={}&do=cancel&key=W-6&sure=1", new_request_id());
    has(&post(world, cora, "/orders", &cancel).await, "HTTP/1.1 403");
    has(&post(world, dana, "/orders", &cancel).await, "1 order cancelled");

    wait_for(world, dana, "/orders/W-1", "Return items").await;
    has(&post(world, dana, "/orders/W-1/return", "back.1=3&reason=undeliverable").await, "most 2 can still come back");
    let too_much = ask(world, "GET /orders/W-1/do?do=allow&of=line-1&units=1&amount=12.01", dana, "").await;
    has(&too_much, "£12.01 is more than the £12.00");

    // Five orders with a refund without return make a high score.
    let allow = |request: &str, amount: &str| format!("request={request}&do=allow&of=line-1&units=1&amount={amount}");
    for id in orders {
        wait_for(world, dana, &format!("/orders/{id}"), "Refund without return").await;
        // Two people answer the same complaint at once.
        let (address, forms) =
            (format!("/orders/{id}/do"), [0; 2].map(|_| allow(&new_request_id(), "6.00") + "&refunds=0"));
        let (one, other) = tokio::join!(post(world, dana, &address, &forms[0]), post(world, dana, &address, &forms[1]));
        let answers = one + &other;
        has(&answers, "£6.00 granted");
        has(&answers, "got another refund meanwhile");
    }
    wait_for(world, dana, "/orders/W-1", "High, 60 of 100").await;

    let request = new_request_id();
    has(&post(world, dana, "/orders/W-1/do", &allow(&request, "1.23")).await, "awaits approval by a second person");
    wait_for(world, cora, "/today", "Refund without return, order W-1").await;
    let approve = format!("id=refund-desk-{request}&do=approve");
    has(&post(world, dana, "/returns/review", &approve).await, "Not done");
    assert!(!ask(world, "GET /orders/W-1", dana, "").await.contains("−£1.23"));
    for _ in 0..2 {
        has(&post(world, cora, "/returns/review", &approve).await, "Approved and carried out");
    }
    let page = post(world, dana, "/orders/W-1/do", &allow(&request, "1.23")).await;
    has(&page, "carried out already");
    assert_eq!(ask(world, "GET /orders/W-1", dana, "").await.matches("−£1.23").count(), 1);

    let headers = format!("{dana}content-type: application/json\r\n");
    let body = r#"{"authorisation":{"authorisation_id":"R-7","order_id":"W-2","lines":[{"line":1,"quantity":1}]}}"#;
    has(&ask(world, "POST /v1/RefundService/AuthoriseReturn", &headers, body).await, "REFUND_NEEDS_APPROVAL");
    has(&post(world, cora, "/returns/review", "id=return-R-7&do=approve").await, "Approved and carried out");
    wait_for(world, dana, "/returns?view=expected&q=R-7", "/returns/return?id=R-7").await;
    has(
        &post(world, dana, "/returns/cancel", &format!("request={}&id=R-7", new_request_id())).await,
        "Return cancelled",
    );
    wait_for(world, dana, "/returns?view=cancelled", "/returns/return?id=R-7").await;

    let terminal = Desk::of(world).joined_by(PrincipalKind::User, "dirk", "customer-service");
    has(&terminal.try_office(&["order", "resend", "W-3", "1", "1"]).await.complaint, "REFUND_NEEDS_APPROVAL");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_stops_the_site_that_has_the_order_until_its_last_reason_is_released() {
    let world = &World::start_with_desk().await;
    let desk = crate::desk::Desk::of(world);
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 20, 400).await;
    world.wait_until_available(ITEM, 20).await;
    let is_held_for = |order: &'static str, reason: &'static str| {
        eventually(reason, move || async move {
            let (_, task) = world.work_of(order, 2).await.remove(0);
            if task.hold_reason == reason { Ok(task) } else { Err(task.hold_reason) }
        })
    };
    for id in ["W-1", "W-2"] {
        world.place(&web_order(id, &[(ITEM, 2)])).await.unwrap();
        is_held_for(id, "").await;
    }
    world.settle().await;
    desk.node(
        "dc-1",
        &["call", "FulfillmentService/HoldFulfillmentOrder", "--order-id", "W-2", "--reason", "crushed box"],
    )
    .await;
    for (order, reason) in [("W-2", "fraud"), ("W-1", "fraud"), ("W-1", "review")] {
        desk.coordinator(&["order", "hold", order, "--reason", reason]).await;
    }
    let task = is_held_for("W-1", "Office: Suspected fraud").await;
    let refused = world.clients.ship_items(shipment("dc-1", &task, 2)).await.unwrap_err();
    assert_eq!(known_reason(&refused), Some(Reason::OnHold));

    // The site ends its own hold, and the office's takes its place.
    is_held_for("W-2", "crushed box").await;
    desk.node("dc-1", &["call", "FulfillmentService/ResumeFulfillmentOrder", "--order-id", "W-2"]).await;
    is_held_for("W-2", "Office: Suspected fraud").await;

    // Notices arrive in order, so W-1 has had its own when W-2 goes on.
    for order in ["W-1", "W-2"] {
        desk.coordinator(&["order", "lift-hold", order, "--reason", "fraud"]).await;
    }
    is_held_for("W-2", "").await;
    is_held_for("W-1", "Office: Suspected fraud").await;
    desk.coordinator(&["order", "lift-hold", "W-1", "--reason", "review"]).await;
    let task = is_held_for("W-1", "").await;
    world.clients.ship_items(shipment("dc-1", &task, 2)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_controller_decides_a_waiver_from_today_without_access_to_its_order() {
    let world = &World::start_with_desk().await;
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 20, 400).await;
    world.wait_until_available(ITEM, 20).await;
    let dana = &sign_in(world, "dana", "customer-service").await;
    let cora = &sign_in(world, "cora", "controller").await;
    world.place(&web_order("W-1", &[(ITEM, 1)])).await.unwrap();
    wait_for(world, dana, "/orders/W-1", "£12.00").await;
    let desk = Desk::of(world);
    desk.office(&["payment", "add", "p-1", "W-1", "7.00", "--kind", "cash", "--site", "store-1"]).await;
    has(&ask(world, "GET /orders/W-1", cora, "").await, "HTTP/1.1 403");

    for (id, decision, answer) in [("w-1", "reject", "Nothing is waived"), ("w-2", "approve", "Waived")] {
        desk.office(&["payment", "waive", id, "W-1", "--reason", "goodwill"]).await;
        let path = format!("/today/waiver?id={id}");
        wait_for(world, cora, "/today", &format!("href=\"{path}\"")).await;
        let page = ask(world, &format!("GET {path}"), cora, "").await;
        has(&page, "Waive £5.00");
        has(&page, "goodwill");
        for _double_click in 0..2 {
            has(&post(world, cora, "/today/waiver", &format!("id={id}&do={decision}")).await, answer);
        }
        has(&ask(world, &format!("GET {path}"), cora, "").await, "decided already");
    }
    for stale in ["id=w-1&do=approve", "id=w-2&do=reject", "id=p-1&do=reject"] {
        has(&post(world, cora, "/today/waiver", stale).await, "Not done");
    }
    wait_for(world, dana, "/orders/W-1", "£12.00, all settled").await;
}

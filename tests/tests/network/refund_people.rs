//! Tests that a till may refund only small amounts on its own, both at the coordinator and at a node. A second person approves larger refunds, and
//! finance records who asked and who approved.

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::world::{World, eventually, web_order};

const MUG: &str = "MUG-1";

fn row<'a>(rows: &'a [Value], name: &str, value: &str) -> Option<&'a Value> {
    rows.iter().find(|row| row[name] == json!(value))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_till_refunds_little_alone_and_a_second_person_approves_the_rest() {
    let world = World::start().await;
    let desk = Desk::of(&world);
    let till = desk.joined_by(PrincipalKind::System, "till", "point-of-sale");
    let dana = desk.joined_by(PrincipalKind::User, "dana", "store-manager");
    world.master_data(&[MUG]).await;
    world.receive("dc-1", MUG, 20, 500).await;
    world.wait_until_available(MUG, 20).await;
    // Each mug costs 12.00, tax included.
    world.place(&web_order("DEAR", &[(MUG, 12)])).await.unwrap();
    for (node, _) in world.work_of("DEAR", 12).await {
        desk.node(&node, &["ship", "--order", "DEAR"]).await;
    }
    // Until the coordinator knows that they have left, there is nothing to refund.
    world.wait_until_order("DEAR", OrderState::Shipped).await;

    // At the coordinator.
    let request = ["refund", "request", "r-1", "DEAR", "1", "5", "--cashier", "maya"];
    let said = till.try_coordinator(&request).await;
    assert!(!said.done, "60.00 are above the limit of a till");
    for words in ["REFUND_NEEDS_APPROVAL", "60.00 GBP", "50.00 GBP", "store-manager"] {
        assert!(said.complaint.contains(words), "{words}: {}", said.complaint);
    }
    let waiting = dana.coordinator(&["refund", "pending"]).await;
    assert_eq!(waiting[0]["refund_id"], json!("r-1"));
    assert!(!till.try_coordinator(&["refund", "approve", "r-1"]).await.done, "a till approves nothing");
    dana.coordinator(&["refund", "approve", "r-1"]).await;
    let known = desk.coordinator(&["refund", "get", "DEAR"]).await;
    let refund = row(rows(&known["refunds"], ""), "refund_id", "r-1").expect("it is given");
    assert_eq!(
        [&refund["amount_minor"], &refund["asked_by"], &refund["cashier"], &refund["approved_by"]],
        [&json!(6_000), &json!("system/till"), &json!("maya"), &json!("dana")]
    );
    assert!(!dana.try_coordinator(&["refund", "approve", "r-1"]).await.done, "it is given once");

    // At a node, which does not know what the mugs cost. The order has its refunds already: one more mug is too much for the till.
    let request = ["refund", "request", "--order", "DEAR", "--line", "1", "--units", "1", "--reason", "defective"];
    till.node("store-1", &[&request[..], &["--refund-id", "r-2", "--cashier", "maya"]].concat()).await;
    let stands = |state: &'static str| {
        let desk = &desk;
        eventually("the refund of the node", move || async move {
            let found = desk.node("store-1", &["refund", "show", "r-2"]).await;
            if found["state"] == json!(state) { Ok(found) } else { Err(found.to_string()) }
        })
    };
    assert_eq!(stands("waiting_for_approval").await["amount_minor"], json!("1200"));
    assert_eq!(dana.node("store-1", &["refund", "pending"]).await["refunds"][0]["refund_id"], json!("r-2"));
    dana.node("store-1", &["refund", "approve", "r-2"]).await;
    assert_eq!(stands("committed").await["approved_by"], json!("dana"));

    // In the books.
    let overrides = eventually("finance names the people of both refunds", || async {
        let report = desk.finance(&["report", "overrides"]).await;
        let all: Vec<Value> = rows(&report, "overrides").to_vec();
        if all.len() == 2 { Ok(all) } else { Err(report.to_string()) }
    })
    .await;
    for (one, amount_minor) in overrides.iter().zip([6_000, 1_200]) {
        assert_eq!(
            [&one["kind"], &one["by"], &one["prepared_by"], &one["cashier"], &one["amount_minor"]],
            [&json!("refund approved"), &json!("dana"), &json!("system/till"), &json!("maya"), &json!(amount_minor)]
        );
    }
}

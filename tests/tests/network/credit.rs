//! Tests customers who buy on account: their orders wait for finance's credit decision, which is automatic and changes with their debt.

use serde_json::Value;
use stockmesh_proto::common::v1::PaymentTerms;
use stockmesh_sim::network::ServiceKind;
use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, rows};
use crate::world::{World, eventually, web_order};

/// Nobody may owe more than 100.00.
const LIMIT: &str =
    "\n[accounting.receivables]\npayment_days = 30\ncredit_limit_minor = 10000\ndunning_days = [7]\nstop_level = 1\n";
const NETWORK: &str = "[[channel]]\nname = \"web\"\ncredit_check = true\n";

async fn order_on_account(world: &World, order_id: &str, units: i64) {
    let mut order = web_order(order_id, &[("X", units)]);
    order.payment_terms = PaymentTerms::OnAccount.into();
    let status = world.place(&order).await.expect("it is promised");
    assert_eq!(status.holds.len(), 1, "it waits for credit: {status:?}");
}

/// The note of the only hold of an order, once there is one.
async fn refusal(desk: &Desk, order_id: &str) -> String {
    eventually(&format!("finance says why {order_id} waits"), || async {
        let held = desk.coordinator(&["order", "held", "--reason", "credit"]).await;
        let of_order = |row: &&Value| row["order_id"] == order_id;
        let row = rows(&held, "orders").iter().find(of_order).cloned().unwrap_or_default();
        let note = row["holds"][0]["note"].as_str().unwrap_or_default().to_owned();
        if note.is_empty() { Err(row.to_string()) } else { Ok(note) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn orders_on_account_leave_when_finance_says_so() {
    let mut world = World::start().await;
    let finance = world.network.addresses().into_iter().find(|(_, kind, _, _)| *kind == ServiceKind::Finance);
    let finance = finance.expect("the network has a finance").0;
    let config = world.network.dir().join("config").join(format!("{finance}.toml"));
    let text = std::fs::read_to_string(&config).expect("there is a config");
    std::fs::write(&config, text + LIMIT).expect("the config is written");
    world.network.stop(&finance).await.expect("finance stops");
    world.network.restart(&finance).await.expect("finance starts with other settings");
    let desk = Desk::of(&world);
    let file = world.network.dir().join("network.toml");
    std::fs::write(&file, NETWORK).expect("a file is written");
    desk.coordinator(&["network", "import", &file.display().to_string()]).await;
    world.master_data(&["X"]).await;
    world.receive("dc-1", "X", 100, 500).await;
    world.wait_until_available("X", 100).await;

    // 48.00 fits, and goes out without anybody's doing. 72.00 more do not.
    order_on_account(&world, "A-1", 4).await;
    world.work_of("A-1", 4).await;
    order_on_account(&world, "A-2", 6).await;
    let note = refusal(&desk, "A-2").await;
    assert_eq!(note, "0 minor units are open, 4800 on order, 7200 would be added, and the limit is 10000");
    let tried = desk.try_coordinator(&["order", "lift-hold", "A-2", "--reason", "credit"]).await;
    assert!(!tried.done && tried.complaint.contains("NOT_ALLOWED"), "{tried:?}");

    // A controller takes it on themselves for one order; another goes when the customer wants less.
    order_on_account(&world, "A-3", 20).await;
    refusal(&desk, "A-3").await;
    let refused = desk.try_coordinator(&["order", "approve-credit", "A-3"]).await;
    assert!(!refused.done && refused.complaint.contains("a person must"), "{refused:?}");
    let controller = desk.joined_by(PrincipalKind::User, "carla", "controller");
    controller.coordinator(&["order", "approve-credit", "A-3"]).await;
    world.work_of("A-3", 20).await;
    assert_eq!(world.order("A-2").await.holds.len(), 1);
    desk.coordinator(&["order", "cancel", "A-1"]).await;
    desk.coordinator(&["order", "cancel", "A-3"]).await;
    world.work_of("A-2", 6).await;
    let held = desk.coordinator(&["order", "held"]).await;
    assert!(rows(&held, "orders").is_empty(), "{held}");
}

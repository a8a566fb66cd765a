//! Tests the loss of the coordinator group with all its disks, and its restore from a backup that lacks its latest work. Nodes and finance report
//! their state to it. Nothing is promised twice, and everything can be shipped.

use std::path::PathBuf;
use std::process::{Command, Output};

use serde_json::Value;
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::{CancelLine, CancelOrderRequest, OrderState};
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{Principal, PrincipalKind, Reason};

use crate::desk::{Desk, rows};
use crate::world::{World, balance, eventually, shipment, web_order};

const ITEM: &str = "MUG-1";
const COST_MINOR: i64 = 250;
const REPLICAS: [u32; 3] = [1, 2, 3];

fn config_of(world: &World, replica: u32) -> PathBuf {
    world.network.dir().join("config").join(format!("coordinator-{replica}.toml"))
}

/// Runs a verb of the coordinator that contacts no service.
fn offline(words: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
    command.args(["service", "coordinator"]).args(words).output().unwrap()
}

pub fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

async fn ship_all(world: &World, order_id: &str, units: i64) {
    for (node, task) in world.work_of(order_id, units).await {
        let left = task.quantity - task.shipped - task.cancelled;
        world.clients.ship_items(shipment(&node, &task, left)).await.expect("units leave");
    }
    world.wait_until_order(order_id, OrderState::Shipped).await;
}

/// Like `ship_all`, while only the distribution center is up.
async fn ship_from_dc(world: &World, order_id: &str) {
    let task = eventually("the distribution center has the work", || async {
        let tasks = world.clients.all_tasks("dc-1", false).await.expect("tasks are listed");
        tasks.into_iter().find(|task| task.order_id == order_id).ok_or_else(|| "not yet".to_owned())
    })
    .await;
    world.clients.ship_items(shipment("dc-1", &task, task.quantity)).await.expect("units leave");
    world.wait_until_order(order_id, OrderState::Shipped).await;
}

/// Runs a verb of the coordinator as a person of this name, against the first replica.
pub fn verb_of(world: &World, who: &str, words: &[&str]) -> Output {
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let person = Principal { kind: PrincipalKind::User, id: who.to_owned() };
    let known = ca.files_of(who);
    let files = if known.cert.as_ref().is_some_and(|cert| cert.exists()) {
        known
    } else {
        ca.issue(who, &[person], &[]).unwrap().files
    };
    let addresses = world.network.addresses();
    let (_, _, address, _) = addresses.iter().find(|(name, ..)| name == "coordinator-1").unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
    command.args(["service", "coordinator"]).args(words).env("STOCKMESH_COORDINATOR", address);
    for (name, file) in [("CA", &files.ca), ("CERT", &files.cert), ("KEY", &files.key)] {
        command.env(format!("STOCKMESH_TLS_{name}"), file.as_ref().unwrap());
    }
    command.output().unwrap()
}

async fn cancel(world: &World, order_id: &str, quantity: i64) {
    let request = CancelOrderRequest {
        request_id: new_request_id(),
        order_id: order_id.into(),
        lines: vec![CancelLine { line: 1, quantity }],
    };
    world.clients.cancel_order(request).await.expect("a cancellation");
    world.wait_until_order(order_id, OrderState::Cancelled).await;
}

/// Kills every replica, and takes their folders away.
async fn lose_the_group(world: &mut World) {
    for replica in REPLICAS {
        let name = format!("coordinator-{replica}");
        world.network.kill(&name).await.unwrap();
        std::fs::remove_dir_all(world.network.dir().join("data").join(&name)).unwrap();
    }
}

/// Restores the first replica from the backup, and starts it. Returns the verb's output.
async fn restore_the_group(world: &mut World, backup: &str) -> Value {
    let config = config_of(world, 1);
    let words = ["cluster", "restore", "--file", backup, "--config", config.to_str().unwrap(), "--output", "json"];
    let output = offline(&words);
    assert!(output.status.success(), "{}", said(&output));
    let again = offline(&words);
    assert!(!again.status.success() && said(&again).contains("holds something"), "{}", said(&again));
    world.network.restart("coordinator-1").await.unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

async fn status(desk: &Desk) -> Value {
    desk.coordinator(&["cluster", "restore-status"]).await
}

/// Waits until the restored group has nothing left to wait for.
async fn restored(desk: &Desk) {
    eventually("every report is in", || async {
        let status = status(desk).await;
        let over = status["restoring"] == Value::Bool(false) && status["working"] == Value::Bool(false);
        if over { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
}

/// The other replicas join the restored group on fresh folders.
async fn others_join(world: &mut World) {
    for replica in &REPLICAS[1..] {
        let (path, id) = (config_of(world, *replica), replica.to_string());
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("join = true\nincarnation = 2\n{text}")).unwrap();
        let name = format!("coordinator-{replica}");
        let addresses = world.network.addresses();
        let (_, _, address, _) = addresses.iter().find(|(of, ..)| *of == name).unwrap();
        let added = verb_of(world, "olga", &["cluster", "member", "add", &id, "--at", address]);
        assert!(added.status.success(), "{}", said(&added));
        world.network.restart(&name).await.unwrap();
        eventually("the new replica votes", || async {
            let promoted = verb_of(world, "olga", &["cluster", "member", "promote", &id]);
            if promoted.status.success() { Ok(()) } else { Err(said(&promoted)) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_group_goes_on_from_a_backup_and_knows_again_what_it_did_since() {
    let mut world = World::start().await;
    let desk = Desk::of(&world);
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 40, COST_MINOR).await;
    world.receive("store-1", ITEM, 16, COST_MINOR).await;
    world.wait_until_available(ITEM, 50).await;
    world.place(&web_order("OPEN-BEFORE", &[(ITEM, 3)])).await.unwrap();
    world.place(&web_order("SHIPPED-BEFORE", &[(ITEM, 2)])).await.unwrap();
    ship_all(&world, "SHIPPED-BEFORE", 2).await;
    let backup = world.network.dir().join("group.backup");
    let backup = backup.to_str().unwrap();
    desk.coordinator(&["cluster", "backup", backup]).await;

    // Events since the backup: orders that ship, that don't, that are cancelled; a part of an older one; goods; an
    // order that waits for more than there is.
    world.place(&web_order("SHIPPED-SINCE", &[(ITEM, 4)])).await.unwrap();
    ship_all(&world, "SHIPPED-SINCE", 4).await;
    // Its client leaves the time to the coordinator.
    let sent = Order { placed_time_ms: 0, ..web_order("OPEN-SINCE", &[(ITEM, 5)]) };
    world.place(&sent).await.unwrap();
    world.place(&web_order("CANCELLED-SINCE", &[(ITEM, 6)])).await.unwrap();
    world.work_of("CANCELLED-SINCE", 6).await;
    cancel(&world, "CANCELLED-SINCE", 6).await;
    let (node, task) = world.work_of("OPEN-BEFORE", 3).await.swap_remove(0);
    world.clients.ship_items(shipment(&node, &task, 1)).await.expect("a part leaves");
    world.receive("dc-1", ITEM, 5, COST_MINOR).await;
    world.work_of("OPEN-SINCE", 5).await;
    world.wait_until_available(ITEM, 50 + 5 - 3 - 2 - 4 - 5).await;
    world.settle().await;
    let (free, books) = (world.available(ITEM).await, world.trial_balance().await);

    lose_the_group(&mut world).await;
    let told = restore_the_group(&mut world, backup).await;
    assert_eq!((told["incarnation"].as_u64(), told["nodes_missing"].as_u64()), (Some(2), Some(2)), "{told}");
    restored(&desk).await;
    assert_eq!(status(&desk).await["incarnation"].as_u64(), Some(2));

    // It is as if nothing had been.
    world.wait_until_available(ITEM, free).await;
    world.wait_until_order("SHIPPED-SINCE", OrderState::Shipped).await;
    world.wait_until_order("CANCELLED-SINCE", OrderState::Cancelled).await;
    let known = world.order("OPEN-SINCE").await;
    for order in [&sent, known.order.as_ref().unwrap()] {
        let repeated = world.place(order).await.unwrap();
        let (now, before) = (&repeated.lines[0].allocations, &known.lines[0].allocations);
        assert_eq!(now.len(), before.len(), "a repeat promises nothing anew");
    }
    assert_eq!(world.available(ITEM).await, free);
    let other = world.place(&web_order("OPEN-SINCE", &[(ITEM, 7)])).await.unwrap_err();
    assert_eq!(known_reason(&other), Some(Reason::OrderIdReused), "{other}");
    let inventory = |of: &[_]| balance(of, "Assets:Inventory");
    assert_eq!(inventory(&world.trial_balance().await), inventory(&books));

    others_join(&mut world).await;
    world.network.kill("coordinator-1").await.unwrap();
    world.place(&web_order("AFTER", &[(ITEM, free)])).await.expect("the two others go on");
    world.network.restart("coordinator-1").await.unwrap();

    // Everything can be shipped, each unit once.
    for (order, units) in [("OPEN-BEFORE", 3), ("OPEN-SINCE", 5), ("AFTER", free)] {
        ship_all(&world, order, units).await;
    }
    world.settle().await;
    let (dc, store) = (world.level("dc-1", ITEM).await, world.level("store-1", ITEM).await);
    // The rest is the store's reserve for its counter.
    assert_eq!((dc.on_hand, store.on_hand), (0, crate::world::STORE_RESERVE));
    assert_eq!((dc.outstanding + store.outstanding, world.available(ITEM).await), (0, 0), "rights agree");
    assert_eq!(inventory(&world.trial_balance().await), (dc.on_hand + store.on_hand) * COST_MINOR);
    assert_eq!(world.log_lines(&["ERROR"]), [""; 0]);
    world.network.shut_down().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_will_never_report_is_given_up_and_the_others_go_on() {
    let mut world = World::start_keeping(0).await;
    let desk = Desk::of(&world);
    world.master_data(&[ITEM]).await;
    world.receive("dc-1", ITEM, 10, COST_MINOR).await;
    world.wait_until_available(ITEM, 10).await;
    let backup = world.network.dir().join("group.backup");
    let backup = backup.to_str().unwrap();
    desk.coordinator(&["cluster", "backup", backup]).await;
    // Finance hears nothing of what comes, nor will the store ever report.
    world.network.kill("finance").await.unwrap();
    world.place(&web_order("NODE-KNOWS", &[(ITEM, 4)])).await.unwrap();
    world.work_of("NODE-KNOWS", 4).await;
    let process = world.network.process_of_node("store-1").unwrap().to_owned();
    world.network.kill(&process).await.unwrap();
    lose_the_group(&mut world).await;
    restore_the_group(&mut world, backup).await;

    // Nothing is promised before the one node has reported, and nodes come after finance.
    let waiting = status(&desk).await;
    assert_eq!(rows(&waiting, "finance_missing"), [Value::from("finance/main")], "{waiting}");
    assert_eq!(world.available(ITEM).await, 0);
    let words = ["order", "place", "--id", "TOO-EARLY", "--line", "MUG-1=1@4.95", "--country", "GB", "--deadline", "1"];
    eventually("an order hears why it waits", || async {
        // The last word may be of a replica that is gone, when the one that is there was slow.
        let early = desk.try_coordinator(&words).await;
        assert!(!early.done, "promised before the node has reported");
        if early.complaint.contains("restored from a backup") { Ok(()) } else { Err(early.complaint) }
    })
    .await;
    let gone = desk.coordinator(&["cluster", "restore-give-up", "finance/main", "--reason", "its disk burnt"]).await;
    assert_eq!(rows(&gone, "finance_missing").len(), 0, "{gone}");
    eventually("the distribution center has reported", || async {
        let status = status(&desk).await;
        if rows(&status, "nodes_missing") == [Value::from("store-1")] { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    world.wait_until_available(ITEM, 6).await;

    // Two people give the store up.
    for (who, words) in [
        ("ann", vec!["node", "retire", "propose", "store-1", "--reason", "it burnt down"]),
        ("bob", vec!["node", "retire", "approve", "store-1"]),
    ] {
        let output = verb_of(&world, who, &words);
        assert!(output.status.success(), "{}", said(&output));
    }
    restored(&desk).await;
    // The order that only its node knew is an order again, and people hear of it; it ships once.
    let known = world.order("NODE-KNOWS").await;
    assert_eq!((known.lines.len(), known.lines[0].ordered), (1, 4), "{known:?}");
    let raised = desk.coordinator(&["exception", "list"]).await;
    let told = raised.to_string();
    assert!(told.contains("NODE-KNOWS") && told.contains("gave up the report of finance/main"), "{told}");
    ship_from_dc(&world, "NODE-KNOWS").await;
    world.place(&web_order("AFTER", &[(ITEM, 6)])).await.unwrap();
    ship_from_dc(&world, "AFTER").await;
    let dc = world.level("dc-1", ITEM).await;
    assert_eq!((dc.on_hand, dc.shipped_total), (0, 10));
    // Finance comes back, and goes over to the new incarnation without having reported.
    world.network.restart("finance").await.unwrap();
    eventually("finance follows the new feed", || async {
        let heard = world.trial_balance().await;
        if balance(&heard, "Assets:Inventory") < 10 * COST_MINOR { Ok(()) } else { Err(format!("{heard:?}")) }
    })
    .await;
    world.network.shut_down().await.unwrap();
}

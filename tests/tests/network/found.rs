//! Tests a node that two people retire while it is still running. The node's status says that it was retired. Once it is reinstated, it rejoins by a
//! recovery of its existing database.

use serde_json::Value;
use stockmesh_proto::node::v1::RecoveryStage;

use crate::desk::Desk;
use crate::group_restores::{said, verb_of};
use crate::restores::{count_and_open, recovery};
use crate::world::{World, eventually, web_order};

const NODE: &str = "dc-1";
const ITEM: &str = "MUG-1";

async fn status(desk: &Desk) -> Value {
    desk.node(NODE, &["status"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_given_up_alive_says_so_and_comes_back_without_a_restart() {
    let world = World::start().await;
    let desk = Desk::of(&world);
    world.master_data(&[ITEM]).await;
    world.receive(NODE, ITEM, 20, 250).await;
    world.wait_until_available(ITEM, 20).await;
    world.place(&web_order("BEFORE", &[(ITEM, 5)])).await.expect("it is promised");
    world.work_of("BEFORE", 5).await;
    for (who, words) in [
        ("ann", vec!["node", "retire", "propose", NODE, "--reason", "nobody answers"]),
        ("ben", vec!["node", "retire", "approve", NODE]),
    ] {
        let output = verb_of(&world, who, &words);
        assert!(output.status.success(), "{}", said(&output));
    }
    world.wait_until_available(ITEM, 0).await;
    eventually("the node says what became of it", || async {
        let status = status(&desk).await;
        let said = status["links"][0]["last_error"].as_str().unwrap_or_default().contains("node retire reinstate dc-1");
        if said && status["recovering"] == false { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    // It serves its own counter meanwhile.
    world.receive(NODE, ITEM, 5, 250).await;

    desk.coordinator(&["node", "retire", "reinstate", NODE]).await;
    eventually("the node goes into its recovery by itself", || async {
        let status = status(&desk).await;
        if status["recovering"] == true { Ok(()) } else { Err(status.to_string()) }
    })
    .await;
    let waiting = eventually("the recovery waits for people", || async {
        let found = recovery(&world, NODE).await;
        if found.stage() == RecoveryStage::Waiting { Ok(found) } else { Err(format!("{found:?}")) }
    })
    .await;
    assert!(waiting.why.contains("epoch 1 of this store is over"), "{waiting:?}");
    desk.node(NODE, &["recovery", "begin"]).await;
    eventually("the audit", || async {
        let found = recovery(&world, NODE).await;
        if found.stage() == RecoveryStage::Auditing { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;
    assert_eq!(count_and_open(&world, NODE, 25).await, 0, "it has forgotten nothing");
    // It was asked to cancel the order's work while nobody listened: the coordinator hears of it now, and promises the units anew.
    eventually("the order has work again", || async {
        let tasks = world.clients.all_tasks(NODE, false).await.map_err(|status| status.to_string())?;
        let open: i64 = tasks.iter().map(|task| task.quantity - task.cancelled).sum();
        if open == 5 { Ok(()) } else { Err(format!("{open} units are open: {tasks:?}")) }
    })
    .await;
    // 25 less those, and less the 5 that the node got back: they stay with it until goods arrive.
    world.wait_until_available(ITEM, 15).await;
}

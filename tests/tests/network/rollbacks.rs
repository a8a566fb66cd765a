//! Tests the step with which `stockmesh-sim faults` prepares the rollback of a node's store.

use stockmesh_sim::demo::rollback::{stop_once_heard, unheard};
use stockmesh_sim::network::config::FINANCE_PROCESS;

use crate::world::{World, eventually, place, web_order};

#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_stopped_for_a_rollback_only_when_finance_has_every_entry() {
    let mut world = World::start_relayed().await;
    world.master_data(&["MUG-1"]).await;
    let name = world.network.process_of_node("dc-1").unwrap().to_owned();
    let to_finance = (name.clone(), FINANCE_PROCESS.to_owned());
    world.network.relays().set_open(&to_finance, false);
    world.receive("dc-1", "MUG-1", 10, 250).await;
    world.network.stop(&name).await.unwrap();
    let lacking = unheard(&mut world.network, &name).await.unwrap();
    assert!(matches!(&lacking[..], [line] if line.contains("dc-1")), "{lacking:?}");

    world.network.relays().set_open(&to_finance, true);
    world.network.restart(&name).await.unwrap();
    stop_once_heard(&mut world.network, &name).await.unwrap();
    assert_eq!(unheard(&mut world.network, &name).await.unwrap(), [""; 0]);

    // The links to the coordinator are healed.
    world.network.restart(&name).await.unwrap();
    world.wait_until_available("MUG-1", 10).await;
    place(&world.clients, &web_order("AFTER-1", &[("MUG-1", 1)])).await.unwrap();
    eventually("the node has the work", || async {
        let tasks = world.clients.all_tasks("dc-1", true).await.unwrap();
        if tasks.len() == 1 { Ok(()) } else { Err(format!("{tasks:?}")) }
    })
    .await;
}

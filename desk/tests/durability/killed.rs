//! Tests killing the desk repeatedly, at any point, while orders run. In the end its stories equal, byte for byte, the stories of an undisturbed desk
//! and the stories rebuilt from its facts.
//!
//! Runs a few rounds by default; set `STOCKMESH_KILL_ROUNDS=300` for more.

use std::time::Duration;

use kit::store::{Store, take_entries};
use kit::testing::location_of;
use stockmesh_desk::CAPABILITIES;

use crate::facts::stories;
use crate::network::Network;
use crate::process::Machine;

/// Orders of a round.
const ROUND: u64 = 12;

fn rounds() -> u64 {
    std::env::var("STOCKMESH_KILL_ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(5)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stories_have_the_same_bytes_however_often_the_desk_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let mut desk = machine.start();
    for round in 0..rounds() {
        for part in 0..4 {
            network.order(ROUND / 4);
            // Somewhere in the round, on the wall clock: the moment is another one in every run, and must not matter.
            tokio::time::sleep(Duration::from_micros((round * 7_919 + part * 3_001) % 40_000)).await;
        }
        desk.kill();
        desk = machine.start();
    }
    network.settled(&desk).await;
    drop(desk);

    let ours = stories(&location_of(&machine.data()).reader().unwrap());
    assert_eq!(ours.len() as u64, network.orders());

    // Feeds one after the other, and not as they came.
    let undisturbed = dir.path().join("undisturbed");
    let store = Store::open(&undisturbed, "main", CAPABILITIES).unwrap();
    let transaction = store.connection().transaction().unwrap();
    for (feed, entries) in network.followed().into_iter().rev() {
        take_entries(&transaction, CAPABILITIES, &feed, &entries).map_err(|stop| format!("{stop:?}")).unwrap();
    }
    transaction.commit().unwrap();
    let theirs = stories(store.connection());
    drop(store);
    let differs = ours.iter().zip(&theirs).find(|(ours, theirs)| ours != theirs);
    assert_eq!((differs, ours.len()), (None, theirs.len()));

    machine.rebuild();
    assert_eq!(stories(&location_of(&machine.data()).reader().unwrap()), ours);
}

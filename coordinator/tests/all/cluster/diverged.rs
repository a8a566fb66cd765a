//! Tests that a replica whose state has diverged stops and refuses to reopen. The group keeps working.

use std::path::Path;

use prost::Message;
use stockmesh_coordinator::driver::{self, Beginning};
use stockmesh_coordinator::replica::Committed;
use stockmesh_coordinator::replica::hashes::INTERVAL;
use stockmesh_coordinator::replica::members::Members;
use stockmesh_coordinator::serve::Stop;
use stockmesh_coordinator::storage::identity::{FORMAT, Identity};
use stockmesh_coordinator::storage::snapshots::Place;
use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_proto::raft::v1::{Command, LogEntry, RecallRights, command};

use super::group::*;

/// Gives a replica a snapshot with valid checksums, but with a state that the log never produced.
fn falsify(data_dir: &Path, replica_id: u64) {
    let identity = Identity { format: FORMAT, group: 1, incarnation: 1, replica_id };
    let opened = driver::open(data_dir, identity, &Beginning::default(), 1).unwrap();
    let place = Place { index: 1, term: raft::Storage::term(&opened.log, 1).unwrap() };
    // It is refused, as the group has not begun; what was refused is part of the hash.
    let command = Command { kind: Some(command::Kind::RecallRights(RecallRights::default())), ..Command::default() };
    let entry = LogEntry { commands: vec![command], ..LogEntry::default() };
    let committed = Committed { index: 1, term: place.term, data: entry.encode_to_vec().into(), proposal: None };
    opened.machine.apply(&[committed]).unwrap();
    let members = Members { conf: opened.log.members(), directory: opened.settings.directory.clone() };
    opened.machine.begin_snapshot(identity, place, &members).write(&opened.snapshots).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_whose_state_differs_stops_for_good_and_the_group_goes_on() {
    let mut group = Group::start(10_000).await;
    stock(&group, &[("MUG-1", 10_000)]).await;
    let leader = group.leader().await;
    let wrong = (leader + 1) % 3;
    group.stop(wrong, Stop::Gracefully).await;
    falsify(&group.data_dir(wrong), group.ids[wrong]);
    group.restart(wrong).await;
    let mut placed = 0;
    while !group.has_ended(wrong) {
        place(&group, order(&format!("D{placed}"), "MUG-1", 1)).await;
        placed += 1;
        assert!(placed < 4 * INTERVAL, "it goes on with a state that is wrong");
    }
    let fault = group.ended(wrong).await.unwrap_err().to_string();
    assert!(fault.contains("differs from that of replicas"), "{fault}");

    // A supervisor starts it again.
    for _ in 0..2 {
        group.restart(wrong).await;
        let fault = group.ended(wrong).await.unwrap_err().to_string();
        for said in ["differs from that of replicas", "cluster member remove", "new id"] {
            assert!(fault.contains(said), "{fault}");
        }
    }
    let id = format!("D{placed}");
    assert_eq!(place(&group, order(&id, "MUG-1", 1)).await.status.unwrap().state, i32::from(OrderState::Promised));
    let leader = group.leader().await;
    assert_eq!(get(&group, leader, "D0").await.state, i32::from(OrderState::Promised));
    group.end().await;
}

//! Tests that order ids survive replacement and restore. A replica that forgot an id would promise stock for its order a second time.
//!
//! With `STOCKMESH_ORDERS=250000`, a part of the id index is only on disk. That takes minutes.

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::coordinator::v1::TransferLeadershipRequest;
use stockmesh_proto::coordinator::v1::member_service_client::MemberServiceClient;
use stockmesh_proto::coordinator::v1::order_outcome::Outcome;
use stockmesh_types::{LogTime, OrderId};

use super::backups::{INCREMENTAL, cluster, open_restored, restore_alone};
use super::group::*;
use super::members::replace;
use super::streams::place_all;

/// Orders of one stream, which is repeated as a whole after a change of leader.
const STREAM: usize = 500;

fn id(n: usize) -> String {
    format!("L-{n}")
}

/// Sends every order. Returns the number of orders that the group took for new.
async fn send_all(group: &Group, count: usize) -> usize {
    let mut new = 0;
    for first in (0..count).step_by(STREAM) {
        let orders: Vec<_> = (first..count.min(first + STREAM)).map(|n| order(&id(n), "MUG-1", 1)).collect();
        new += eventually("a stream to be placed", || async {
            let outcomes = place_all(group, group.leader().await, &orders).await.ok()?;
            let is_new = |outcome: &Vec<Outcome>| match &outcome[..] {
                [Outcome::Placed(placed)] => Some(usize::from(!placed.already_placed)),
                _ => None,
            };
            orders.iter().map(|order| is_new(outcomes.get(&order.order_id)?)).sum::<Option<usize>>()
        })
        .await;
    }
    new
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_replica_and_a_restored_one_know_every_order_id() {
    let count: usize = std::env::var("STOCKMESH_ORDERS").map_or(1_000, |text| text.parse().unwrap());
    let (mut group, folder) = (Group::start(200).await, tempfile::tempdir().unwrap());
    stock(&group, &[("MUG-1", count as i64 + 7)]).await;
    send_all(&group, count).await;

    let lost = (group.leader().await + 1) % 3;
    group.stop(lost, Stop::AtOnce).await;
    let fresh = replace(&mut group, lost, 4).await;
    eventually("the new replica to lead", || async {
        let leader = group.leader().await;
        let request = TransferLeadershipRequest { replica_id: 4 };
        // It is refused until the membership change is over.
        let _ = MemberServiceClient::new(group.channel(leader)).transfer_leadership(request).await;
        (leader == fresh).then_some(())
    })
    .await;
    assert_eq!(send_all(&group, count).await, 0);
    assert_eq!(available(&group, fresh, "MUG-1").await, 7);
    group.agree().await;

    let file = |name: &str| folder.path().join(name);
    cluster(&group, INCREMENTAL, &file("incremental")).await.unwrap();
    cluster(&group, &["backup"], &file("whole")).await.unwrap();
    group.end().await;
    for name in ["incremental", "whole"] {
        let data_dir = file(&format!("{name}-restored"));
        restore_alone(&file(name), &data_dir, LogTime(stockmesh_service::clock::now_ms()));
        let opened = open_restored(&data_dir);
        let state = opened.machine.state();
        let is_known = |n: &usize| state.read().order(&OrderId::new(&id(*n)).unwrap()).is_some();
        assert_eq!((0..=count).find(|n| !is_known(n)), Some(count), "{name}");
    }
}

//! Tests a replica's limits on waiting requests: excess requests are refused at once with a retry delay, and accepted ones are answered.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures::FutureExt;
use stockmesh_coordinator::driver::{
    self, Beginning, Control, Driver, DriverOptions, Handle, Inbox, Peers, SnapshotPolicy,
};
use stockmesh_coordinator::leader::OrderRequest;
use stockmesh_coordinator::replica::members::Members;
use stockmesh_coordinator::storage::identity::{FORMAT, Identity};
use stockmesh_proto::coordinator::v1::PlaceOrderRequest;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_service::status::to_status;
use stockmesh_types::{Principal, Reason};
use tonic_types::StatusExt;

use super::group::{Group, order, stock};

/// Requests that may wait, as `driver::handle` states it.
const QUEUE: usize = 4_096;

struct Nobody;

impl Peers for Nobody {
    fn send(&mut self, _: raft::eraftpb::Message) -> bool {
        true
    }

    fn members(&mut self, _: &Members) {}
}

/// Replica 1 of these voters, not running yet.
fn stalled(folder: &Path, voters: Vec<u64>) -> (Driver<Nobody>, Inbox, Handle) {
    let identity = Identity { format: FORMAT, group: 1, incarnation: 1, replica_id: 1 };
    let beginning = Beginning { voters, addresses: BTreeMap::new() };
    let opened = driver::open(folder, identity, &beginning, 1).unwrap();
    let options = DriverOptions {
        tick: Duration::from_millis(10),
        snapshots: SnapshotPolicy { every_entries: 1_000, every_bytes: 1 << 20, keep_entries: 10 },
        finance: Vec::new(),
        desks: Vec::new(),
        clock: || 1_795_000_000_000,
    };
    Driver::new(opened, Nobody, options).unwrap()
}

#[tokio::test]
async fn a_stalled_follower_sends_its_callers_to_another_replica() {
    let folder = tempfile::tempdir().unwrap();
    let (driver, inbox, handle) = stalled(folder.path(), vec![1, 2, 3]);
    let mut read = Box::pin(handle.linearize());
    assert!(read.as_mut().now_or_never().is_none());
    // Longer than a request may wait, as during the replay of a log.
    tokio::time::sleep(Duration::from_millis(600)).await;
    let thread = std::thread::spawn(move || driver.run(inbox));
    assert_eq!(read.await.unwrap_err().reason, Reason::NotLeader);
    handle.tell(Control::Stop).await;
    thread.join().unwrap().unwrap();
}

#[tokio::test]
async fn what_does_not_fit_is_refused_at_once_and_what_was_taken_is_answered() {
    let folder = tempfile::tempdir().unwrap();
    let (driver, inbox, handle) = stalled(folder.path(), vec![1]);
    // Nobody takes them yet: the queue fills up.
    let request = |n: usize| OrderRequest {
        principal: Principal::insecure(),
        order: order(&format!("O{n}"), "MUG-1", 1),
        encoded: None,
        hash: [0; 32],
        incarnation: 0,
        reservation_id: String::new(),
        holds: Vec::new(),
        tax_difference: String::new(),
    };
    let (mut waiting, mut refused) = (Vec::new(), 0);
    for n in 0..10 * QUEUE {
        let mut placing = Box::pin(handle.place_order(request(n).into()));
        match placing.as_mut().now_or_never() {
            None => waiting.push(placing),
            Some(outcome) => {
                let reject = outcome.unwrap_err();
                assert_eq!(reject.reason, Reason::Overloaded);
                let status = to_status(&reject);
                assert_eq!(status.code(), tonic::Code::ResourceExhausted);
                assert!(status.get_details_retry_info().unwrap().retry_delay.is_some());
                refused += 1;
            }
        }
    }
    assert_eq!((waiting.len(), refused), (QUEUE, 9 * QUEUE));
    let thread = std::thread::spawn(move || driver.run(inbox));
    for placing in waiting {
        // It leads nothing yet, or it has no such item, or the order waited too long: the reject says which.
        let reject = placing.await.unwrap_err();
        assert!(
            matches!(
                reject.reason,
                Reason::NotLeader
                    | Reason::ClockOff
                    | Reason::GroupNotInitialized
                    | Reason::UnknownItem
                    | Reason::Overloaded
            ),
            "{reject}"
        );
    }
    // And it goes on: there is room again.
    let next = handle.place_order(request(0).into()).await.unwrap_err();
    assert_ne!(next.reason, Reason::ShuttingDown);
    handle.tell(Control::Stop).await;
    thread.join().unwrap().unwrap();
}

/// A slow machine may refuse some of these orders for their wait, which is another limit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_connection_takes_two_thousand_orders_at_once() {
    let group = Group::start(1_000).await;
    stock(&group, &[("MUG-1", 2_000)]).await;
    let client = OrderServiceClient::new(group.channel(group.leader().await));
    let place = |n: usize| {
        let request = PlaceOrderRequest { order: Some(order(&format!("O{n}"), "MUG-1", 1)), ..Default::default() };
        let mut client = client.clone();
        async move { client.place_order(request).await.err() }
    };
    let refusals = futures::future::join_all((0..2_000).map(place)).await;
    let at_limit = refusals.iter().flatten().filter(|status| status.message().contains("calls of this connection"));
    assert_eq!(at_limit.count(), 0);
    group.end().await;
}

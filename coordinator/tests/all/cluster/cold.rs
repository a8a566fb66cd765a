//! Tests that orders that were evicted to disk can still be read, listed and resubmitted, even after crashes. A damaged piece stops the replica with
//! an error. No snapshot refers to the pieces in this test, so a restart rebuilds them from the log.

use std::path::PathBuf;

use stockmesh_proto::common::v1::OrderLine;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetOrderRequest, ListOrdersRequest, OrderState};

use super::group::*;
use super::processes::{Processes, place_by};

const ORDERS: usize = 600;

fn id(n: usize) -> String {
    format!("COLD-{n}")
}

/// A replica's files of evicted records, with their lengths.
fn files(processes: &Processes, at: usize) -> Vec<(PathBuf, u64)> {
    let folder = processes.group.data_dir(at).join("snapshots/pieces");
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
    entries.map(|entry| (entry.path(), entry.metadata().unwrap().len())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_replica_saves_the_older_records_of_a_peak_before_any_snapshot() {
    let processes = Processes::start_with("").await;
    stock(&processes.group, &[("MUG-1", 1)]).await;
    for n in 0..320 {
        let mut large = order(&id(n), "MUG-1", 1);
        large.lines = (1..=250).map(|line| OrderLine { line, ..large.lines[0].clone() }).collect();
        place(&processes.group, large).await;
    }
    for at in 0..3 {
        let bytes = || files(&processes, at).iter().map(|(_, bytes)| bytes).sum::<u64>();
        eventually("records on disk", || async { (bytes() > 100_000).then_some(()) }).await;
        let folders = std::fs::read_dir(processes.group.data_dir(at).join("snapshots")).unwrap();
        assert_eq!(folders.count(), 1, "only the pieces");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn orders_leave_memory_and_are_answered_from_disk() {
    let mut processes = Processes::start_with("order_memory_minutes = 0\n").await;
    stock(&processes.group, &[("MUG-1", 1_000_000)]).await;
    let client = processes.group.client();
    for first in (0..ORDERS).step_by(20) {
        let placing = (first..first + 20).map(|n| {
            let client = client.clone();
            tokio::spawn(async move { place_by(&client, &id(n), "MUG-1").await.unwrap() })
        });
        for placed in placing.collect::<Vec<_>>() {
            placed.await.unwrap();
        }
    }
    processes.agree().await;
    for at in 0..3 {
        // Four full chunks of 128 orders, and one of 512 lines and allocations each.
        let bytes: u64 = files(&processes, at).iter().map(|(_, bytes)| bytes).sum();
        assert!(bytes > 512 * 100, "{bytes} bytes of replica {at} are on disk");
    }
    let expected = get(&processes.group, 0, &id(3)).await;
    assert_eq!(expected.lines[0].allocations.len(), 1);
    for at in 0..3 {
        assert_eq!(get(&processes.group, at, &id(3)).await, expected);
        for (state, count) in
            [(OrderState::Unspecified, ORDERS), (OrderState::Promised, ORDERS), (OrderState::Shipped, 0)]
        {
            let request = ListOrdersRequest { page_size: 1_000, page_token: String::new(), state: state.into() };
            let listed = OrderServiceClient::new(processes.group.channel(at)).list_orders(request).await.unwrap();
            assert_eq!(listed.into_inner().orders.len(), count);
        }
    }
    let again = place(&processes.group, order(&id(3), "MUG-1", 1)).await;
    assert_eq!((again.already_placed, again.status), (true, Some(expected)));

    // A replica that crashes rebuilds its evicted records from the log, and reaches the same state.
    let killed = (processes.leader().await + 1) % 3;
    processes.kill(killed);
    processes.spawn(killed);
    processes.leader().await;
    processes.agree().await;
    assert_eq!(get(&processes.group, killed, &id(5)).await.lines[0].allocations.len(), 1);

    // Damaged records give no answers: the replica stops, and makes them anew when it starts.
    let damaged = killed;
    for (path, bytes) in files(&processes, damaged) {
        let mut content = std::fs::read(&path).unwrap();
        content[20..].fill(0xff);
        assert_eq!(content.len() as u64, bytes);
        // In place: the replica has it open.
        let file = std::fs::File::options().write(true).open(&path).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&file, &content, 0).unwrap();
    }
    let request = GetOrderRequest { order_id: id(300) };
    let asked = OrderServiceClient::new(processes.group.channel(damaged)).get_order(request).await;
    assert!(asked.is_err(), "an answer from damaged records: {asked:?}");
    let status = processes.ended(damaged).await;
    let log = processes.log(damaged);
    assert!(!status.success() && log.contains("ERROR") && log.contains("is damaged at"), "{status}: {log}");
    processes.spawn(damaged);
    processes.leader().await;
    processes.agree().await;
    assert_eq!(
        get(&processes.group, damaged, &id(300)).await,
        get(&processes.group, (damaged + 1) % 3, &id(300)).await
    );
}

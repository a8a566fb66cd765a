//! Tests a desk that is behind when the coordinator group is restored. It finds the facts that it missed in finance's archive, each once.

use std::ops::Range;
use std::time::{Duration, Instant};

use desk_base::order_facts::facts;
use kit::testing::location_of;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::FeedId;

use crate::facts::{feed, order_id, placed, to_desk};
use crate::network::{BEFORE, Network, PATIENCE};
use crate::process::{Desk, Machine};

fn to_finance(epoch: u64) -> FeedId {
    FeedId { epoch, ..feed("coordinator/1", "finance/main") }
}

/// Places orders, four in each millisecond. Order `n` is entry `n + 1` of the first feed to finance, and entry `n - 3` of that to the desk.
fn tell(network: &Network, feed: &FeedId, orders: Range<u64>, is_resent: bool) {
    for n in orders {
        let first_seq = if feed.destination == "desk/main" { n - 3 } else { n + 1 };
        let (time_ms, carried_seq) = (100 + i64::try_from(n / 4).unwrap(), if is_resent { first_seq } else { 0 });
        network.append(feed, &EntryBody { time_ms, carried_seq, fact: Some(placed(n)), ..EntryBody::default() });
    }
}

async fn read_up_to(desk: &Desk, cursors: &[(&FeedId, u64)]) {
    let end = Instant::now() + PATIENCE;
    loop {
        let status = desk.json(&["status"]);
        let is_read = |(feed, seq): &(&FeedId, u64)| {
            let mut feeds = status["feeds"].as_array().unwrap().iter();
            feeds.any(|one| one["destination"] == *feed.destination && one["epoch"] == feed.epoch && one["seq"] == *seq)
        };
        if cursors.iter().all(is_read) {
            return;
        }
        assert!(Instant::now() < end, "{status:#}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_that_was_behind_a_restored_group_has_every_order_once() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start().await;
    let machine = Machine::on_either_store(&dir.path().join("desk"), &network.address);
    let (old_own, old_books) = (to_desk(), to_finance(1));
    let (own, books) = (FeedId { epoch: 2, ..to_desk() }, to_finance(2));

    // The desk's file ends in the middle of a millisecond, and finance had not heard of the last four orders.
    tell(&network, &old_own, BEFORE..30, false);
    tell(&network, &old_books, BEFORE..76, false);
    let mut desk = machine.start();
    read_up_to(&desk, &[(&old_own, 26), (&old_books, BEFORE)]).await;
    desk.kill();

    // The restored group has nothing to tell the desk yet.
    network.restore_group(2);
    tell(&network, &books, 74..80, true);
    let desk = machine.start();
    read_up_to(&desk, &[(&old_books, 76), (&books, 6)]).await;

    // It resends two orders that the desk has found meanwhile, and takes a new one.
    tell(&network, &own, 78..80, true);
    for feed in [&books, &own] {
        tell(&network, feed, 80..81, false);
    }
    read_up_to(&desk, &[(&own, 3)]).await;
    let file = location_of(&machine.data()).reader().unwrap();
    let times_told: Vec<usize> = (0..81).map(|n| facts(&file, &order_id(n)).unwrap().len()).collect();
    assert_eq!(times_told, [1; 81]);
}

//! Tests that finance can resume its feed after a restore from a backup that is some days old. This works at any replica, whichever replica leads or
//! was replaced meanwhile.

use std::sync::{Arc, Mutex};

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_service::Dialer;
use stockmesh_service::link::{FeedSink, HelloInfo, LinkState, run_pull};
use stockmesh_types::{FeedId, Reason, Reject};
use tokio::sync::watch;

use super::group::*;
use super::members::replace;

fn feed() -> FeedId {
    FeedId { participant: "coordinator/1".to_owned(), destination: "finance/main".to_owned(), epoch: 1 }
}

/// Mock books: the received entries, and the cursor.
struct Books(Mutex<(Vec<FeedEntry>, Head)>);

impl Books {
    fn restored(entries: &[FeedEntry], head: Head) -> Arc<Self> {
        Arc::new(Self(Mutex::new((entries.to_vec(), head))))
    }

    fn head(&self) -> Head {
        self.0.lock().unwrap().1
    }

    fn entries(&self) -> Vec<FeedEntry> {
        self.0.lock().unwrap().0.clone()
    }
}

impl FeedSink for Books {
    async fn cursor(&self, _: &FeedId) -> Result<Head, Reject> {
        Ok(self.head())
    }

    async fn apply(&self, feed: &FeedId, entries: Vec<FeedEntry>) -> Result<Head, Reject> {
        let (kept, head) = &mut *self.0.lock().unwrap();
        for entry in entries {
            let accepted = head.accept(feed, &entry);
            if accepted.map_err(|error| Reject::new(Reason::FeedForked, error.to_string()))?.is_some() {
                kept.push(entry);
            }
        }
        Ok(*head)
    }
}

/// Lets books follow these replicas until `done`.
async fn follow(group: &Group, books: &Arc<Books>, at: &[usize], done: impl Fn(&LinkState) -> bool) {
    let (state, (down, shutdown)) = (Arc::new(LinkState::new()), watch::channel(false));
    let addresses = at.iter().map(|at| group.addresses[*at].clone()).collect();
    let hello = HelloInfo { group: 1, incarnation: 0 };
    let dialer = Dialer::new(group.asker.clone());
    let pull =
        run_pull(books.clone(), feed(), "coordinator/1".to_owned(), dialer, addresses, hello, state.clone(), shutdown);
    let link = tokio::spawn(pull);
    eventually("finance to be where it is wanted", || async { done(&state).then_some(()) }).await;
    down.send(true).unwrap();
    link.await.unwrap();
}

/// Number of finance's last entry after `orders` orders: the node's registration, then each order and its cancelled lines.
fn entries_after(orders: u64) -> u64 {
    1 + orders * 2_001
}

/// Places orders of half a MiB each. A feed segment holds 4 MiB.
async fn place_large(group: &Group, numbers: std::ops::Range<u32>) {
    let tax = wire::TaxLine {
        jurisdiction: "US-OH".to_owned(),
        regime: wire::TaxRegime::SalesTax.into(),
        rate_ppm: 1_000_000,
        taxable_minor: 10_000_000_000,
        tax_minor: 10_000_000_000,
    };
    let price = wire::LinePrice { sales_minor: 10_000_000_000, taxes: vec![tax; 8], ..wire::LinePrice::default() };
    for n in numbers {
        // Nobody has the item, and nobody waits for it: placing them is little work.
        let mut large = order(&format!("L{n}"), "MUG-2", 1);
        large.shortage_policy = wire::ShortagePolicy::Cancel.into();
        let line = wire::OrderLine { price: Some(price.clone()), ..large.lines[0].clone() };
        large.lines = (1..=2_000).map(|number| wire::OrderLine { line: number, ..line.clone() }).collect();
        place(group, large).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn finance_comes_back_with_an_older_cursor_and_gets_everything_since() {
    let mut group = Group::start(60).await;
    stock(&group, &[("MUG-2", 0)]).await;
    let books = Books::restored(&[], Head::START);
    place_large(&group, 0..5).await;
    follow(&group, &books, &[0, 1, 2], |state| state.applied_seq() == entries_after(5)).await;
    let (entries, head) = (books.entries(), books.head());

    // Finance confirms two segments more, which every replica takes note of.
    place_large(&group, 5..12).await;
    follow(&group, &books, &[0, 1, 2], |state| state.applied_seq() == entries_after(12)).await;
    place_large(&group, 12..13).await;
    let last = entries_after(13);
    follow(&group, &books, &[0, 1, 2], |state| state.applied_seq() >= last).await;

    for at in 0..3 {
        let first = group.data_dir(at).join("outbox/finance.main/00000000000000000001.feed");
        eventually("the first entries to be confirmed", || async { (!first.exists()).then_some(()) }).await;
        let restored = Books::restored(&entries, head);
        follow(&group, &restored, &[at], |state| state.applied_seq() == last).await;
        assert_eq!(restored.entries(), books.entries(), "replica {}", group.ids[at]);
    }

    // Another leads, and one was replaced by a fresh one, which a snapshot brought up.
    let leader = group.leader().await;
    group.stop(leader, Stop::AtOnce).await;
    let fresh = replace(&mut group, leader, 4).await;
    // It fetches them piece by piece, the newest first, and refuses finance until then.
    let kept = group.data_dir(fresh).join("outbox/kept/finance.main");
    let first = format!("{:020}-", 1);
    eventually("the fresh replica to have what finance confirmed", || async {
        let mut names = std::fs::read_dir(&kept).ok()?.flatten().map(|file| file.file_name());
        names.any(|name| name.to_string_lossy().starts_with(&first)).then_some(())
    })
    .await;
    let restored = Books::restored(&entries, head);
    follow(&group, &restored, &[fresh], |state| state.applied_seq() == last).await;
    assert_eq!(restored.entries(), books.entries());

    // One that keeps nothing says so, and what is to be done.
    group.feed_retention_days = 0;
    group.stop(fresh, Stop::Gracefully).await;
    group.restart(fresh).await;
    // Files expire with a logged acknowledgement. A link may end before it sends one, and one during a snapshot is skipped.
    let placed = std::cell::Cell::new(13);
    eventually("nothing to be kept", || async {
        let next = placed.replace(placed.get() + 1);
        place_large(&group, next..next + 1).await;
        follow(&group, &books, &[fresh], |state| state.applied_seq() == entries_after(u64::from(next) + 1)).await;
        std::fs::read_dir(&kept).ok()?.next().is_none().then_some(())
    })
    .await;
    let late = Books::restored(&entries, head);
    let refused = |state: &LinkState| {
        let error = state.last_error();
        error.contains("FEED_GAP") && error.contains("restore the consumer from a newer backup")
    };
    follow(&group, &late, &[fresh], refused).await;
    assert_eq!(late.entries(), entries);
    group.end().await;
}

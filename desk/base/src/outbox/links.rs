//! Tracks the latest position of each outgoing feed of the desk, and wakes the links that wait for new entries.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kit::Desk;
use kit::jobs::{Pace, Task};
use kit::store::Connection;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_service::link::{FeedSource, LinkError};
use stockmesh_types::{FeedId, Reason, Reject};
use tokio::sync::watch;

use super::tables::{Sent, all_standing, confirm, read};

const REFRESH: Duration = Duration::from_millis(100);

/// A feed as its links see it.
pub(super) struct LinkedFeed {
    pub feed: FeedId,
    head: watch::Sender<Head>,
    seq: watch::Sender<u64>,
    /// Last entry that the destination has.
    had: AtomicU64,
}

/// Feeds by destination. A desk that has just started learns them when their consumers report.
#[derive(Default)]
pub struct Links(Mutex<BTreeMap<String, Arc<LinkedFeed>>>);

impl Links {
    /// Wakes the link of a feed that has new entries. Call it once the entries are durable.
    pub fn tell(&self, sent: &Sent) {
        let Sent { feed, head, had } = sent;
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = known.get(&feed.destination).filter(|known| known.feed == *feed) {
            known.had.fetch_max(had.seq, Ordering::Relaxed);
            // Two transactions may be told in another order.
            let moved = known.head.send_if_modified(|now| {
                let moves = head.seq > now.seq;
                if moves {
                    *now = *head;
                }
                moves
            });
            if moved {
                known.seq.send_replace(head.seq);
            }
            return;
        }
        let new = LinkedFeed {
            feed: feed.clone(),
            head: watch::Sender::new(*head),
            seq: watch::Sender::new(head.seq),
            had: AtomicU64::new(had.seq),
        };
        known.insert(feed.destination.clone(), Arc::new(new));
    }

    pub(super) fn known(&self, destination: &str) -> Option<Arc<LinkedFeed>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(destination).cloned()
    }
}

/// Learns of the entries that other desks have added.
pub(super) async fn refresh(desk: &Desk) -> Result<(), Reject> {
    if desk.fleet.is_shared() {
        let id = desk.config.id.clone();
        let feeds = desk.readers.read(move |connection| Ok(all_standing(connection, &id)?)).await?;
        feeds.iter().for_each(|sent| desk.get::<Links>().tell(sent));
    }
    Ok(())
}

pub(super) fn task(desk: &Arc<Desk>) -> Option<Task> {
    let task = Task::periodic("outbox", REFRESH, Arc::clone(desk), |desk| {
        Box::pin(async { Ok(refresh(desk).await.map(|()| Pace::Idle)?) })
    });
    desk.fleet.is_shared().then(|| task.on_every_desk())
}

/// A feed of this desk, for the link that serves it.
pub(super) struct Source {
    pub desk: Arc<Desk>,
    pub known: Arc<LinkedFeed>,
}

impl FeedSource for Source {
    fn feed(&self) -> FeedId {
        self.known.feed.clone()
    }

    fn head(&self) -> Head {
        *self.known.head.borrow()
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.known.seq.subscribe()
    }

    async fn read(&self, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, LinkError> {
        let destination = self.known.feed.destination.clone();
        let entries = move |connection: &Connection| Ok(read(connection, &destination, after, max_bytes)?);
        let mut entries = self.desk.readers.read(entries).await?;
        // The link would refuse the acknowledgement of an entry that it was not told of yet.
        let head = self.head();
        entries.retain(|entry| entry.seq <= head.seq);
        if entries.first().is_none_or(|entry| entry.seq != after + 1) {
            let message = format!("entry {} of {} was confirmed, and is no longer kept", after + 1, self.known.feed);
            return Err(Reject::new(Reason::FeedGap, message).into());
        }
        Ok(entries)
    }

    async fn acknowledged(&self, _peer: &str, cursor: Head) -> Result<(), LinkError> {
        if cursor.seq <= self.known.had.load(Ordering::Relaxed) {
            return Ok(());
        }
        let (id, feed) = (self.desk.config.id.clone(), self.known.feed.clone());
        self.desk.writer.run(move |connection| confirm(connection, &id, &feed, cursor)).await?;
        self.known.had.fetch_max(cursor.seq, Ordering::Relaxed);
        Ok(())
    }
}

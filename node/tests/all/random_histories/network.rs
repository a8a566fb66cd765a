//! The coordinator's end of the feeds, and the messages in flight, which may be lost, duplicated and reordered.

use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::FeedId;

use super::common::NOON;
use super::histories::coordinator::Coordinator;

/// The coordinator: its feed to the node, and its cursor in the node's feed.
pub struct Peer {
    pub coordinator: Coordinator,
    pub heard: Head,
    feed: FeedId,
    head: Head,
    pub entries: Vec<FeedEntry>,
}

impl Peer {
    pub fn new() -> Self {
        let feed = FeedId { participant: "coordinator/1".into(), destination: "node/dc-1".into(), epoch: 1 };
        let mut peer = Self {
            coordinator: Coordinator::default(),
            heard: Head::START,
            feed,
            head: Head::START,
            entries: Vec::new(),
        };
        peer.coordinator.range();
        peer.speak();
        peer
    }

    pub fn feed(&self) -> &FeedId {
        &self.feed
    }

    pub fn head(&self) -> Head {
        self.head
    }

    fn say(&mut self, fact: Fact) {
        let body = EntryBody { time_ms: NOON, group: 1, incarnation: 1, fact: Some(fact), ..EntryBody::default() };
        let entry = self.head.append(&self.feed, &body);
        self.entries.push(entry);
    }

    /// Appends the coordinator's decisions to its feed.
    pub fn speak(&mut self) {
        while let Some(fact) = self.coordinator.outbox.pop_front() {
            self.say(fact);
        }
    }

    /// Takes a message with the node's entries; entries that do not follow on are refused.
    pub fn hear(&mut self, feed: &FeedId, entries: &[FeedEntry]) {
        for entry in entries {
            let mut next = self.heard;
            match next.accept(feed, entry) {
                Ok(Some(body)) => {
                    self.heard = next;
                    self.coordinator.heard += 1;
                    assert_eq!(self.coordinator.heard as u64, next.seq, "I7: an entry took effect twice, or none");
                    self.coordinator.hear(&body.fact.expect("every entry says something"));
                }
                Ok(None) => {}
                Err(ChainError::Gap { .. }) => return,
                Err(error) => panic!("I7: {error}"),
            }
        }
    }
}

/// Messages in flight in one direction.
#[derive(Default)]
pub struct Wire(Vec<Vec<FeedEntry>>);

/// Most messages in flight.
const ROOM: usize = 12;

impl Wire {
    pub fn send(&mut self, entries: Vec<FeedEntry>) {
        if !entries.is_empty() {
            self.0.push(entries);
        }
        if self.0.len() > ROOM {
            self.0.remove(0);
        }
    }

    pub fn deliver(&mut self, n: usize, again: bool) -> Vec<FeedEntry> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let n = n % self.0.len();
        if again { self.0[n].clone() } else { self.0.remove(n) }
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }
}

//! State between two writes of the store: facts in suspense, the last posted entry of each feed, and keys that have just become known. Facts that
//! wait for one of these keys are retried.
//!
//! Must not know: the meaning of facts, other tables.

use std::collections::{BTreeMap, VecDeque};

use stockmesh_types::FeedId;

use super::Changes;
use crate::journal::Source;
use crate::records::Suspended;

pub(super) struct Waiting {
    /// Number of the last suspended fact.
    last: u64,
    /// Facts in suspense now.
    count: u64,
    /// Changed facts by number; `None`: no longer in suspense.
    changed: BTreeMap<u64, Option<Suspended>>,
    /// Last entries of feeds that were posted since the last write.
    feeds: BTreeMap<FeedId, u64>,
    /// Keys that became known while the present fact was posted: facts that wait for them are tried again.
    pub(super) known: VecDeque<String>,
}

impl Waiting {
    pub(super) fn new(last: u64, count: u64) -> Self {
        Self { last, count, changed: BTreeMap::new(), feeds: BTreeMap::new(), known: VecDeque::new() }
    }

    pub(super) fn last(&self) -> u64 {
        self.last
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// Adds a new fact, or updates a fact that keeps waiting.
    pub(super) fn suspend(&mut self, suspended: Suspended) {
        if suspended.id > self.last {
            self.last = suspended.id;
            self.count += 1;
        }
        self.changed.insert(suspended.id, Some(suspended));
    }

    pub(super) fn release(&mut self, id: u64) {
        self.count = self.count.saturating_sub(1);
        self.changed.insert(id, None);
    }

    /// Whether a fact changed since the last write.
    pub(super) fn has_changed(&self, id: u64) -> bool {
        self.changed.contains_key(&id)
    }

    /// Changed waiting facts with numbers after `after`.
    pub(super) fn unwritten(&self, after: u64) -> impl Iterator<Item = &Suspended> {
        self.changed.range(after + 1..).filter_map(|(_, one)| one.as_ref())
    }

    pub(super) fn note_posted(&mut self, source: &Source) {
        match self.feeds.get_mut(&source.feed) {
            Some(seq) => *seq = source.seq,
            None => {
                self.feeds.insert(source.feed.clone(), source.seq);
            }
        }
    }

    /// Last entry of a feed that was posted since the last write.
    pub(super) fn posted_seq(&self, feed: &FeedId) -> Option<u64> {
        self.feeds.get(feed).copied()
    }

    pub(super) fn take(&mut self, changes: &mut Changes) {
        changes.feeds = std::mem::take(&mut self.feeds);
        changes.suspense = std::mem::take(&mut self.changed);
    }
}

//! Facts in suspense (not yet postable), the keys whose arrival triggers their retry, and the position up to which each feed is posted.

use std::collections::VecDeque;

use stockmesh_types::FeedId;

use super::{Keeper, Read};
use crate::journal::Source;
use crate::outcome::Fault;
use crate::records::{Records, Suspended};

pub(crate) trait Suspense: Keeper {
    /// Announces a key. Facts that wait for it are retried once the current fact is posted.
    fn wake(&mut self, key: String) {
        self.rows_mut().0.waiting.known.push_back(key);
    }

    /// Keys that became known since the last call.
    fn take_known(&mut self) -> VecDeque<String> {
        std::mem::take(&mut self.rows_mut().0.waiting.known)
    }

    /// Whether any fact is in suspense.
    fn has_suspended(&self) -> bool {
        self.rows().0.waiting.count() > 0
    }

    /// Number of the next suspended fact.
    fn next_suspended(&self) -> u64 {
        self.rows().0.waiting.last() + 1
    }

    /// Suspends a new fact, or updates a fact that keeps waiting.
    fn suspend(&mut self, suspended: Suspended) {
        let rows = self.rows_mut().0;
        rows.entries.pause_fact(&suspended.source);
        rows.waiting.suspend(suspended);
    }

    /// Takes a suspended fact out, as it is posted.
    fn release(&mut self, id: u64) {
        self.rows_mut().0.waiting.release(id);
    }

    /// A suspended fact, by its position in its feed.
    fn suspended(&self, source: &Source) -> Read<Option<Suspended>, Self> {
        let (rows, store) = self.rows();
        if let Some(one) = rows.waiting.unwritten(0).find(|one| one.source == *source) {
            return Ok(Some(one.clone()));
        }
        let stored = store.suspended(source).map_err(Fault::Records)?;
        Ok(stored.filter(|one| !rows.waiting.has_changed(one.id)))
    }

    /// The next suspended fact after `after` that waits for `key`, whether stored or unwritten.
    fn next_waiting(&self, key: &str, after: u64) -> Read<Option<Suspended>, Self> {
        let (rows, store) = self.rows();
        let mut stored = after;
        let from_store = loop {
            match store.waiting(key, stored).map_err(Fault::Records)? {
                Some(found) if rows.waiting.has_changed(found.id) => stored = found.id,
                other => break other,
            }
        };
        let unwritten = rows.waiting.unwritten(after).find(|one| one.waits_for == key);
        Ok(match (from_store, unwritten) {
            (Some(stored), Some(unwritten)) if unwritten.id < stored.id => Some(unwritten.clone()),
            (Some(stored), _) => Some(stored),
            (None, unwritten) => unwritten.cloned(),
        })
    }

    /// Notes that an entry of a feed was posted.
    fn note_posted(&mut self, source: &Source) {
        self.rows_mut().0.waiting.note_posted(source);
    }

    /// Last entry of a feed that was posted; 0: none.
    fn posted_seq(&self, feed: &FeedId) -> Read<u64, Self> {
        let (rows, store) = self.rows();
        match rows.waiting.posted_seq(feed) {
            Some(seq) => Ok(seq),
            None => store.feed_seq(feed).map_err(Fault::Records),
        }
    }
}

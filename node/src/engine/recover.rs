//! The engine's part of a recovery: replays the lost tail of the old history into the feed and the state, then begins a new epoch.
//!
//! Must not know: the services that kept the history, links.

use std::collections::BTreeMap;

use prost::Message;
use stockmesh_node_core::recovery::{Welcome, WelcomeWork};
use stockmesh_node_core::{Archive, Change, Context, Key, Standing};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{BusinessDate, FeedId, LogTime, Principal, PrincipalKind, Reason, Reject};

use super::retention::{CheckpointValue, checkpoint_change};
use super::{Engine, Overlay, chain_reject};
use crate::store::{Store, StoreError};

/// Record of a recovery in the store.
#[derive(Clone, PartialEq, prost::Message)]
pub struct RecoveryValue {
    /// Its id, a UUID; empty for a store that was restored and not recovered yet.
    #[prost(string, tag = "1")]
    pub recovery_id: String,
    /// Last entry of the epoch before.
    #[prost(uint64, tag = "2")]
    pub sealed_seq: u64,
    /// First entry of that epoch that no service has; 0: none.
    #[prost(uint64, tag = "3")]
    pub lost_from_seq: u64,
    /// When the node was opened after the recovery, milliseconds since 1970-01-01T00:00:00Z; 0: not opened, or opened by an older release.
    #[prost(int64, tag = "4")]
    pub opened_time_ms: i64,
}

impl RecoveryValue {
    /// Reads a store's record; `None` if the store was never restored.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn read(store: &dyn Store) -> Result<Option<Self>, StoreError> {
        let Some(value) = store.get(&Key::Recovery.encode())? else { return Ok(None) };
        let value = Self::decode(value.as_slice());
        value.map(Some).map_err(|error| StoreError::Damaged(format!("what it says of its recovery: {error}")))
    }
}

/// When the node was opened after its last recovery, milliseconds since 1970-01-01T00:00:00Z; 0: it had no recovery. The stock that was counted then
/// may already reflect people's earlier work.
#[must_use]
pub fn opened_ms(archive: &dyn Archive) -> i64 {
    let value = archive.get(&Key::Recovery.encode());
    value.and_then(|value| RecoveryValue::decode(value.as_slice()).ok()).map_or(0, |value| value.opened_time_ms)
}

/// Last entry of the epoch that the last recovery ended; 0: the node had none.
#[must_use]
pub fn sealed_seq(archive: &dyn Archive) -> u64 {
    let value = archive.get(&Key::Recovery.encode());
    value.and_then(|value| RecoveryValue::decode(value.as_slice()).ok()).map_or(0, |value| value.sealed_seq)
}

/// The coordinator's Welcome into a new epoch, with the feed to resume.
#[derive(Clone, Debug, PartialEq)]
pub struct Beginning {
    /// Of the core.
    pub welcome: Welcome,
    /// The coordinator's feed to this node.
    pub work_feed: FeedId,
    /// Position in that feed at which the node resumes.
    pub work_cursor: Head,
}

impl Engine {
    fn own_context(&self, now: LogTime, business_date: BusinessDate) -> Context {
        let principal = Principal { kind: PrincipalKind::Node, id: self.state.identity().node.to_string() };
        Context {
            now,
            business_date,
            principal,
            standing: Standing::Routine,
            request: None,
            checks: stockmesh_node_core::Checks::default(),
        }
    }

    /// Replays the node's own entries that other services kept, into the open group. Skips entries that the store already has.
    ///
    /// # Errors
    /// [`Reason::FeedForked`] when they are of another history, [`Reason::FeedGap`], [`Reason::UnknownFact`].
    pub fn replay(&mut self, epoch: u64, entries: &[FeedEntry]) -> Result<Head, Reject> {
        if epoch < self.feed.epoch {
            return Ok(self.head);
        }
        let feed = FeedId { epoch, ..self.feed.clone() };
        let mut head = if epoch > self.feed.epoch { Head::START } else { self.head };
        let (mut bodies, mut new): (Vec<EntryBody>, Vec<&FeedEntry>) = (Vec::new(), Vec::new());
        for entry in entries {
            if let Some(body) = head.accept(&feed, entry).map_err(chain_reject)? {
                bodies.push(body);
                new.push(entry);
            }
        }
        let overlay = Overlay::new(&*self.store, &self.batch);
        let replayed = self.state.replay(&bodies, &overlay);
        if let Some(fault) = overlay.fault() {
            self.failed(fault);
            return Err(Reject::new(Reason::ShuttingDown, "the store failed"));
        }
        let replayed = replayed.map_err(|error| Reject::new(Reason::UnknownFact, error.to_string()))?;
        if !replayed.passed_over.is_empty() {
            tracing::warn!(node = %self.state.identity().node, facts = ?replayed.passed_over,
                "facts of the old history whose effect on stock is not taken over: counts decide");
        }
        for change in &replayed.changes {
            let (key, value) = change.encode();
            self.put(key, value);
        }
        if !new.is_empty() {
            // They may be of a release that wrote plain words. The next start moves these.
            self.put(Key::WordsMoved.encode(), None);
        }
        for entry in new {
            self.put(Key::FeedEntry { epoch, seq: entry.seq }.encode(), Some(entry.encode_to_vec()));
        }
        if epoch > self.feed.epoch {
            self.first_seq = 1;
        }
        (self.feed, self.head) = (feed, head);
        self.state.set_position(head.seq);
        Ok(head)
    }

    /// Takes settled allocations of a Welcome into the open group. It changes no counter, so an interrupted recovery may repeat it.
    ///
    /// # Errors
    /// [`Reason::ShuttingDown`] when the store fails.
    pub fn describe_settled(&mut self, settled: Vec<WelcomeWork>) -> Result<Head, Reject> {
        let overlay = Overlay::new(&*self.store, &self.batch);
        let changes = settled.into_iter().filter_map(|work| self.state.describe_settled(work, &overlay));
        let changes: Vec<Change> = changes.collect();
        if let Some(fault) = overlay.fault() {
            self.failed(fault);
            return Err(Reject::new(Reason::ShuttingDown, "the store failed"));
        }
        for change in &changes {
            let (key, value) = change.encode();
            self.put(key, value);
        }
        Ok(self.head)
    }

    /// Begins a new epoch, into the open group: one durable switch.
    ///
    /// # Errors
    /// A reject for invalid content. Nothing changes then.
    pub fn begin_epoch(&mut self, now: LogTime, beginning: Beginning) -> Result<Head, Reject> {
        let Beginning { welcome, work_feed, work_cursor } = beginning;
        let refuse = |what: String| Err(Reject::new(Reason::StaleEpoch, what));
        if welcome.epoch.0 <= self.feed.epoch {
            return refuse(format!("epoch {} of the Welcome is not after {}", welcome.epoch, self.feed.epoch));
        }
        let context = self.own_context(now, self.state.date_of(now));
        let value = RecoveryValue {
            recovery_id: welcome.recovery_id.clone(),
            sealed_seq: welcome.sealed.seq,
            lost_from_seq: welcome.lost_from_seq,
            opened_time_ms: 0,
        };
        let epoch = welcome.epoch.0;
        let mut state = self.state.clone();
        let overlay = Overlay::new(&*self.store, &self.batch);
        let begun = state.begin_epoch(&context, welcome, &overlay);
        if let Some(fault) = overlay.fault() {
            self.failed(fault);
            return Err(Reject::new(Reason::ShuttingDown, "the store failed"));
        }
        let effects = begun?;
        if let Some(flaw) = state.flaw() {
            return refuse(format!("the Welcome and the store do not go together: {flaw}"));
        }
        self.state = state;
        self.feed.epoch = epoch;
        (self.head, self.first_seq) = (Head::START, 1);
        for change in &effects.changes {
            let (key, value) = change.encode();
            self.put(key, value);
        }
        self.append(&effects.entries);
        self.put_cursor(&work_feed, work_cursor);
        self.put(Key::Recovery.encode(), Some(value.encode_to_vec()));
        self.restart_retention();
        self.put_checkpoint().map_err(|error| {
            self.failed(error);
            Reject::new(Reason::ShuttingDown, "the store failed")
        })?;
        Ok(self.head)
    }

    /// Records the time at which the audit ended, in the open group.
    pub(super) fn note_opened(&mut self, now: LogTime) {
        let value = self.archive().get(&Key::Recovery.encode());
        if let Some(Ok(value)) = value.map(|value| RecoveryValue::decode(value.as_slice())) {
            let value = RecoveryValue { opened_time_ms: now.0, ..value };
            self.put(Key::Recovery.encode(), Some(value.encode_to_vec()));
        }
    }

    /// Writes the checkpoint from which the feed is folded.
    fn put_checkpoint(&mut self) -> Result<(), StoreError> {
        let mut checkpoint: BTreeMap<Vec<u8>, Option<Vec<u8>>> = BTreeMap::new();
        self.store.scan(&[b'z', 3], &[b'z', 5], &mut |key, _| {
            checkpoint.insert(key.to_vec(), None);
            true
        })?;
        let cells = self.state.cells().map(|(key, cell)| Change::Cell(key.clone(), *cell));
        let work = self.state.open_work().map(|(id, allocation)| Change::Allocation(id, allocation.clone()));
        checkpoint.extend(cells.chain(work).filter_map(|change| checkpoint_change(&change)));
        for (key, value) in checkpoint {
            self.put(key, value);
        }
        let value = CheckpointValue {
            epoch: self.feed.epoch,
            seq: self.head.seq,
            hash: self.head.hash.0.to_vec(),
            accepted: self.state.meta().accepted,
        };
        self.put(Key::Checkpoint.encode(), Some(value.encode_to_vec()));
        Ok(())
    }
}

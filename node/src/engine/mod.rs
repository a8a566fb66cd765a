//! The engine: a node's state, its feed, its cursors, and the open group (the writes that are not yet handed to the store).
//!
//! The engine is synchronous and independent of the actor. Tests drive the same struct with a store that loses unsynced writes. Every change and
//! every feed entry of a command goes into the open group. [`Engine::take_group`] hands the group out as one batch. No part of a group may be shown
//! to anyone until the group is durable.
//!
//! Must not know: threads, sockets, clocks.

pub mod handhelds;
mod migrate;
mod moving;
mod open;
mod overlay;
mod recover;
mod retention;
mod verify;

use std::collections::BTreeMap;
use std::sync::Arc;

use prost::Message;
use stockmesh_node_core::command::{Command, CoordinatorFact, Work};
use stockmesh_node_core::site::SitePolicy;
use stockmesh_node_core::{Answer, Archive, Context, Key, LocalDays, NodeState, Rules, Standing, change};
use stockmesh_proto::entry::{ChainError, Head};
use stockmesh_proto::feed::v1::{EntryBody, FeedEntry};
use stockmesh_types::{
    BusinessDate, ChainHash, FeedId, Incarnation, LogTime, Principal, PrincipalKind, Reason, Reject, RequestId,
};

pub use open::{OpenError, Opened, RecoveryReason, open};

pub use migrate::FORMAT;
pub(crate) use moving::{BLOCK, moving};
pub use overlay::Overlay;
pub use recover::{Beginning, RecoveryValue, opened_ms, sealed_seq};
pub(crate) use retention::CheckpointValue;
use retention::Retention;
pub use retention::{Consumer, TRIM_STEP};
pub use verify::{Verification, Verified, verify_stopped};

use crate::store::{Batch, Mark, Store, StoreError};

/// Head of the node's feed, as stored.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct FeedHeadValue {
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    #[prost(uint64, tag = "2")]
    pub seq: u64,
    #[prost(bytes = "vec", tag = "3")]
    pub hash: Vec<u8>,
    /// First entry that is still kept.
    #[prost(uint64, tag = "4")]
    pub first_seq: u64,
    /// Groups that were written, so that the value differs after each.
    #[prost(uint64, tag = "5")]
    pub groups: u64,
}

/// Writes that become durable together, and the feed entries that are published afterwards.
#[derive(Debug)]
pub struct Group {
    /// Writes.
    pub batch: Batch,
    /// Entries that the batch adds to the feed.
    pub entries: Vec<FeedEntry>,
    /// Where the feed ends afterwards.
    pub mark: Mark,
}

/// See the module.
pub struct Engine {
    store: Arc<dyn Store>,
    state: NodeState,
    feed: FeedId,
    head: Head,
    first_seq: u64,
    groups: u64,
    cursors: BTreeMap<FeedId, Head>,
    batch: Batch,
    entries: Vec<FeedEntry>,
    group_bytes: usize,
    /// A store fault from a lookup. Once it is set, no group is handed out.
    fault: Option<StoreError>,
    retention: Retention,
    notes: moving::Notes,
    /// Held by readers that read the feed from its checkpoint. No entry is removed meanwhile.
    pin: Arc<()>,
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine").field("feed", &self.feed).field("head", &self.head).finish_non_exhaustive()
    }
}

impl Engine {
    pub(crate) fn new(
        store: Arc<dyn Store>,
        mut state: NodeState,
        feed: FeedId,
        head: Head,
        first_seq: u64,
        cursors: BTreeMap<FeedId, Head>,
        retention: Retention,
    ) -> Self {
        state.set_position(head.seq);
        Self {
            store,
            state,
            feed,
            head,
            first_seq,
            groups: 0,
            cursors,
            batch: Batch::new(),
            entries: Vec::new(),
            group_bytes: 0,
            fault: None,
            retention,
            notes: moving::Notes::default(),
            pin: Arc::new(()),
        }
    }

    /// Applies the site's settings.
    pub fn set_site_policy(&mut self, policy: SitePolicy) {
        self.state.set_site_policy(policy);
    }

    /// The state, including the open group's changes, which the store lacks.
    #[must_use]
    pub fn state(&self) -> &NodeState {
        &self.state
    }

    /// Sets the rules of the node's configuration.
    pub fn set_rules(&mut self, rules: Rules) {
        self.state.set_rules(rules);
    }

    /// Makes a retail store keep a share of each item for its counter. Used when the configuration sets no floors.
    pub fn keep_share(&mut self) {
        self.state.keep_share();
    }

    /// Sets the boundaries of the site's business days.
    pub fn set_days(&mut self, days: LocalDays) {
        self.state.set_days(days);
    }

    /// The own feed.
    #[must_use]
    pub fn feed(&self) -> &FeedId {
        &self.feed
    }

    /// Head of the node's feed, including the open group.
    #[must_use]
    pub fn head(&self) -> Head {
        self.head
    }

    /// Bytes of the open group: the actor closes it before it grows large.
    #[must_use]
    pub fn group_bytes(&self) -> usize {
        self.group_bytes
    }

    /// Records that are not kept in memory: the store, overlaid with the open group.
    #[must_use]
    pub fn archive(&self) -> Overlay<'_> {
        Overlay::new(&*self.store, &self.batch)
    }

    /// Runs a lookup. A store fault is recorded, and the open group is then never handed out.
    fn look<T>(&mut self, look: impl FnOnce(&dyn Archive) -> T) -> T {
        let archive = self.archive();
        let found = look(&archive);
        if let Some(fault) = archive.fault() {
            self.failed(fault);
        }
        found
    }

    /// Whether a request with this id took effect. Handling it again writes nothing.
    pub(crate) fn remembers(&mut self, id: RequestId) -> bool {
        self.look(|archive| archive.request(id)).is_some()
    }

    /// Executes a command into the open group. A repeated request gets its original answer.
    ///
    /// # Errors
    /// A business refusal, which changes nothing.
    pub fn handle(&mut self, context: &Context, command: Command) -> Result<Answer, Reject> {
        self.handle_late(context, None, command)
    }

    fn handle_late(
        &mut self,
        context: &Context,
        happened: Option<LogTime>,
        command: Command,
    ) -> Result<Answer, Reject> {
        let was_audited = self.state.meta().audit.is_some();
        let in_bags = if matches!(command, Command::ExpirePickups(_)) { self.in_bags() } else { Vec::new() };
        let overlay = Overlay::new(&*self.store, &self.batch);
        let handled = self.state.handle_late(context, happened, command, &overlay);
        if let Some(fault) = overlay.fault() {
            // The outcome is not valid. The group is never handed out, so nobody is told.
            self.failed(fault);
            return Err(Reject::new(Reason::ShuttingDown, "the store failed, the outcome is unknown"));
        }
        let effects = handled?;
        for change in &effects.changes {
            let (key, value) = change.encode();
            self.put(key, value);
        }
        self.append(&effects.entries);
        for (id, before) in in_bags {
            self.ask_to_put_back(context.now, id, before - self.off_shelf(id));
        }
        if was_audited && self.state.meta().audit.is_none() {
            self.note_opened(context.now);
        }
        match effects.answer {
            Answer::Repeated(id) => self.remembered(id),
            answer => Ok(answer),
        }
    }

    fn append(&mut self, bodies: &[EntryBody]) {
        for body in bodies {
            let entry = self.head.append(&self.feed, body);
            let key = Key::FeedEntry { epoch: self.feed.epoch, seq: entry.seq }.encode();
            self.put(key, Some(entry.encode_to_vec()));
            self.note_movements(entry.seq, body);
            self.entries.push(entry);
        }
    }

    /// Records a store fault from a lookup. No group is handed out afterwards.
    pub(crate) fn failed(&mut self, fault: StoreError) {
        self.fault.get_or_insert(fault);
    }

    /// The original answer to a request.
    fn remembered(&mut self, id: RequestId) -> Result<Answer, Reject> {
        let value = self.look(|archive| archive.get(&Key::Request(id).encode()));
        let answer = value.as_deref().and_then(change::split_request).and_then(|(_, answer)| Answer::decode(answer));
        answer.ok_or_else(|| {
            Reject::new(Reason::RequestExpired, "the request took effect, and its answer is no longer kept: look it up")
        })
    }

    /// The node's cursor in the coordinator's feed, including the open group.
    ///
    /// # Errors
    /// [`Reason::UnknownFeed`] for a feed that is not for this node, [`Reason::StaleIncarnation`] for a feed that has ended.
    pub fn cursor(&self, feed: &FeedId) -> Result<Head, Reject> {
        let identity = self.state.identity();
        let group = format!("coordinator/{}", identity.group);
        if feed.participant != group || feed.destination != self.feed.participant {
            let message = format!("{feed} is not {group} -> {}", self.feed.participant);
            return Err(Reject::new(Reason::UnknownFeed, message));
        }
        let known = u64::from(self.state.meta().incarnation.0);
        if feed.epoch < known {
            let message = format!("incarnation {} of the group is over: {known} was met", feed.epoch);
            return Err(Reject::new(Reason::StaleIncarnation, message));
        }
        Ok(self.cursors.get(feed).copied().unwrap_or(Head::START))
    }

    /// Applies entries of the coordinator's feed exactly once: an entry's effect and the cursor go into the same group. Stops at the first entry that
    /// can't be applied. The entries before it stay applied.
    ///
    /// # Errors
    /// [`Reason::FeedGap`], [`Reason::FeedForked`], [`Reason::UnknownFact`], and rejects of the command.
    pub fn follow(
        &mut self,
        now: LogTime,
        business_date: BusinessDate,
        feed: &FeedId,
        entries: &[FeedEntry],
    ) -> Result<Head, Reject> {
        let mut cursor = self.cursor(feed)?;
        let principal = Principal { kind: PrincipalKind::Coordinator, id: self.state.identity().group.to_string() };
        let context = Context {
            now,
            business_date,
            principal,
            standing: Standing::Routine,
            request: None,
            checks: stockmesh_node_core::Checks::default(),
        };
        for entry in entries {
            let mut next = cursor;
            let Some(body) = next.accept(feed, entry).map_err(chain_reject)? else { continue };
            if self.took_before(feed, &body) {
                cursor = next;
                self.put_cursor(feed, cursor);
                continue;
            }
            let fact = self.coordinator_fact(feed, &body).map_err(|reject| at_entry(feed, entry.seq, reject))?;
            let picked = if let Work::Cancel { id, .. } = fact.work { Some((id, self.off_shelf(id))) } else { None };
            let command = Command::FollowCoordinator(fact);
            self.handle(&context, command).map_err(|reject| at_entry(feed, entry.seq, reject))?;
            if let Some((id, before)) = picked {
                self.ask_to_put_back(now, id, before - self.off_shelf(id));
            }
            cursor = next;
            self.put_cursor(feed, cursor);
        }
        Ok(cursor)
    }

    /// Whether the node already applied a carried-over entry. A coordinator group that is restored from a backup begins its new feed with the old
    /// feed's entries that this node may lack.
    fn took_before(&self, feed: &FeedId, body: &EntryBody) -> bool {
        // Not `body.incarnation`: an entry that is carried over twice has its number in the feed between.
        let before = || FeedId { epoch: feed.epoch.saturating_sub(1), ..feed.clone() };
        body.carried_seq > 0 && self.cursors.get(&before()).is_some_and(|cursor| cursor.seq >= body.carried_seq)
    }

    fn coordinator_fact(&self, feed: &FeedId, body: &EntryBody) -> Result<CoordinatorFact, Reject> {
        let incarnation = u32::try_from(feed.epoch).map_err(|_| {
            Reject::new(Reason::StaleIncarnation, format!("incarnation {} is beyond what can be", feed.epoch))
        })?;
        Ok(CoordinatorFact { incarnation: Incarnation(incarnation), work: Work::from_fact(body.fact.as_ref())? })
    }

    fn put_cursor(&mut self, feed: &FeedId, cursor: Head) {
        let value = [cursor.seq.to_be_bytes().as_slice(), &cursor.hash.0].concat();
        self.put(Key::Cursor(feed.clone()).encode(), Some(value));
        self.cursors.insert(feed.clone(), cursor);
    }

    fn put(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        self.group_bytes += key.len() + value.as_ref().map_or(0, Vec::len);
        self.batch.insert(key, value);
    }

    /// Closes the open group and returns it; `None` if it is empty. The group must be written before any other command runs.
    ///
    /// # Errors
    /// A store fault that occurred while the group was built. No part of the group may be written.
    pub fn take_group(&mut self) -> Result<Option<Group>, StoreError> {
        if let Some(fault) = self.fault.take() {
            return Err(fault);
        }
        if self.batch.is_empty() {
            return Ok(None);
        }
        self.groups += 1;
        let head = FeedHeadValue {
            epoch: self.feed.epoch,
            seq: self.head.seq,
            hash: self.head.hash.0.to_vec(),
            first_seq: self.first_seq,
            groups: self.groups,
        };
        self.put(Key::FeedHead.encode(), Some(head.encode_to_vec()));
        self.group_bytes = 0;
        Ok(Some(Group {
            batch: std::mem::take(&mut self.batch),
            entries: std::mem::take(&mut self.entries),
            mark: Mark { epoch: self.feed.epoch, head: self.head },
        }))
    }

    /// Oldest retained entry of the node's feed.
    #[must_use]
    pub fn first_seq(&self) -> u64 {
        self.first_seq
    }

    /// The store.
    #[must_use]
    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }
}

/// Adds the failed entry's position to a reject, so that an operator can find the entry in both logs.
fn at_entry(feed: &FeedId, seq: u64, reject: Reject) -> Reject {
    Reject { message: format!("entry {seq} of {feed}: {}", reject.message), ..reject }
}

fn chain_reject(error: ChainError) -> Reject {
    let reason = match error {
        ChainError::Gap { .. } => Reason::FeedGap,
        ChainError::Forked { .. } => Reason::FeedForked,
        ChainError::Undecodable { .. } => Reason::UnknownFact,
    };
    Reject::new(reason, error.to_string())
}

/// Decodes a stored entry; `None` if it is damaged.
pub(crate) fn decode_entry(value: &[u8]) -> Option<FeedEntry> {
    FeedEntry::decode(value).ok()
}

/// Decodes a stored cursor; `None` if it is damaged.
pub(crate) fn decode_cursor(value: &[u8]) -> Option<Head> {
    let (seq, hash) = value.split_first_chunk::<8>()?;
    Some(Head { seq: u64::from_be_bytes(*seq), hash: ChainHash::from_bytes(hash)? })
}

/// Entries of a feed in the store.
pub(crate) fn read_feed(
    store: &dyn Store,
    epoch: u64,
    after: u64,
    upto: u64,
    max_bytes: usize,
) -> Result<Vec<FeedEntry>, StoreError> {
    let from = Key::FeedEntry { epoch, seq: after.saturating_add(1) }.encode();
    let to = Key::FeedEntry { epoch, seq: upto.saturating_add(1) }.encode();
    let (mut entries, mut bytes) = (Vec::new(), 0);
    store.scan(&from, &to, &mut |_, value| {
        let Some(entry) = decode_entry(value) else {
            // A gap shows to the link, which refuses to go on; the start-up check names the entry.
            return false;
        };
        bytes += value.len();
        entries.push(entry);
        bytes < max_bytes
    })?;
    Ok(entries)
}

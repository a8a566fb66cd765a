//! The state machine that the log drives: the core's state and the feeds that it emits, advanced together.
//!
//! One thread applies; readers hold the read lock while they copy an answer. Must not know: Raft's messages, waiting callers.

use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use stockmesh_coordinator_core::{Answer, Notice, State};
use stockmesh_types::Reject;

use crate::changes::Changes;
use crate::chunks::{STATE_FILE, feed_file, read_state};
use crate::fault::Fault;
use crate::outbox::Outbox;
use crate::replica::Committed;
use crate::replica::hashes::{Digest, HashWatch};
use crate::replica::members::Members;
use crate::restore_log::{Change, EntryLog, Position};
use crate::storage::StorageFault;
use crate::storage::identity::{FORMAT, Identity};
use crate::storage::snapshots::{Manifest, Place, ROOT, Snapshots};
use crate::taking::SnapshotJob;

/// The state, shared with readers.
#[derive(Clone, Default)]
pub struct SharedState(pub(crate) Arc<RwLock<State>>);

impl SharedState {
    /// Locks the state for reading. Hold the lock only to copy an answer, because `apply` waits meanwhile.
    pub fn read(&self) -> RwLockReadGuard<'_, State> {
        // Only a panic of the applying thread poisons it, and that ends the process.
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// A copy for a longer read. It can't find orders by id: see [`State::without_order_ids`]. Drop it right after the read, because it keeps every
    /// part that changes meanwhile, in memory and on disk.
    #[must_use]
    pub fn copy(&self) -> State {
        self.read().without_order_ids()
    }
}

/// Outcome of one of our own entries.
#[derive(Debug)]
pub struct Done {
    /// The proposal number, if a caller waits here.
    pub proposal: Option<u64>,
    /// One outcome per command.
    pub outcomes: Vec<Result<Answer, Reject>>,
}

/// Results of applied entries.
#[derive(Debug)]
pub struct Landed {
    /// One result per entry that held commands.
    pub done: Vec<Done>,
    /// The state's digest at the indices at which replicas compare it.
    pub hashes: Vec<(u64, Digest)>,
}

/// State and feeds.
pub struct Machine {
    state: SharedState,
    changes: Changes,
    outbox: Arc<Outbox>,
    /// Minutes of log time without a change before order records are evicted from memory.
    order_memory_minutes: u32,
    restore_log: Option<EntryLog>,
}

impl Machine {
    /// Creates the machine on an opened outbox, before any entry is applied. Evicted records are stored beside the snapshots.
    #[must_use]
    pub fn new(outbox: Arc<Outbox>, snapshots: &Snapshots) -> Self {
        let mut state = State::new();
        state.keep_in(snapshots.store());
        Self {
            state: SharedState(Arc::new(RwLock::new(state))),
            changes: Changes::default(),
            outbox,
            order_memory_minutes: u32::MAX,
            restore_log: None,
        }
    }

    /// Sets how long unchanged order records stay in memory, in minutes of log time. Until this is called, only records in a snapshot are evicted.
    pub fn set_order_memory(&mut self, minutes: u32) {
        self.order_memory_minutes = minutes;
    }

    /// Writes each entry that is applied from now on to the restore log.
    pub fn set_restore_log(&mut self, log: EntryLog) {
        self.restore_log = Some(log);
    }

    /// The state, for readers.
    #[must_use]
    pub fn state(&self) -> SharedState {
        self.state.clone()
    }

    /// Stock keys that changed lately.
    #[must_use]
    pub fn changes(&self) -> Changes {
        self.changes.clone()
    }

    /// The feeds.
    #[must_use]
    pub fn outbox(&self) -> &Arc<Outbox> {
        &self.outbox
    }

    /// Evicts records that reads have loaded, also while no entry is applied. Never waits for a reader.
    pub fn cool(&self) {
        if let Ok(mut state) = self.state.0.try_write() {
            state.cool(self.order_memory_minutes);
        }
    }

    /// Applies committed entries in order, and makes the entries that they emitted readable.
    ///
    /// # Errors
    /// [`Fault`]: the replica must stop.
    pub fn apply(&self, entries: &[Committed]) -> Result<Landed, Fault> {
        let (mut hashes, mut changes) = (Vec::new(), Vec::new());
        let mut emitted = Vec::with_capacity(entries.len());
        let (mut done, mut notices) = (Vec::with_capacity(entries.len()), Vec::new());
        let now = {
            let mut state = self.state.0.write().unwrap_or_else(PoisonError::into_inner);
            for Committed { index, term: _, data, proposal } in entries {
                // Empty: a new leader's first entry.
                if !data.is_empty() {
                    let before = self.restore_log.as_ref().map(|_| Position::of(&state));
                    let applied = state.apply_logged(*index, data)?;
                    let (time_ms, after) = (state.log_time().0, Position::of(&state));
                    changes.extend(before.map(|before| Change { time_ms, before, after, entry: data.clone() }));
                    if applied.touched_all {
                        self.changes.forget(*index);
                    } else {
                        self.changes.note(*index, &applied.touched);
                    }
                    emitted.push(applied.emitted);
                    notices.extend(applied.notices);
                    done.push(Done { proposal: *proposal, outcomes: applied.outcomes });
                    state.cool_after(data.len(), self.order_memory_minutes);
                }
                if HashWatch::is_due(*index) {
                    hashes.push((*index, state.digest()));
                }
            }
            state.log_time()
        };
        // Before any fact or answer leaves.
        if let Some(log) = &self.restore_log {
            log.append(&changes);
        }
        emitted.into_iter().try_for_each(|emitted| self.outbox.take_applied(&emitted))?;
        for outcome in done.iter().flat_map(|done| &done.outcomes) {
            if let Ok(Answer::FeedAcknowledged { destination, cursor }) = outcome {
                self.outbox.acknowledge(destination, cursor.seq, now)?;
            }
        }
        notices.iter().for_each(tell);
        Ok(Landed { done, hashes })
    }

    /// Replaces state and feeds by a snapshot on disk.
    ///
    /// # Errors
    /// [`Fault`]: the replica must stop.
    pub fn install(&self, snapshots: &Snapshots, place: Place) -> Result<Manifest, Fault> {
        let manifest = snapshots.verify(place)?;
        let state = load(snapshots, place, &manifest)?;
        self.outbox.install(state.feed_heads(), state.log_time(), |destination| {
            snapshots.file_if_there(place, &feed_file(destination))
        })?;
        let index = state.applied_index();
        *self.state.0.write().unwrap_or_else(PoisonError::into_inner) = state;
        self.changes.forget(index);
        Ok(manifest)
    }

    /// Begins a snapshot, to be written on another thread. The snapshot shares the state's memory.
    #[must_use]
    pub fn begin_snapshot(&self, identity: Identity, place: Place, members: &Members) -> SnapshotJob {
        let manifest = Manifest {
            format: FORMAT,
            group: identity.group,
            incarnation: identity.incarnation,
            index: place.index,
            term: place.term,
            voters: members.conf.voters.clone(),
            learners: members.conf.learners.clone(),
            voters_outgoing: members.conf.voters_outgoing.clone(),
            learners_next: members.conf.learners_next.clone(),
            directory: Manifest::members_of(&members.directory),
            files: Vec::new(),
        };
        SnapshotJob::of(&self.state.read(), &self.outbox, manifest)
    }
}

/// Loads the state from a snapshot on disk. A snapshot of pieces is opened without reading its orders.
///
/// # Errors
/// I/O and damage.
pub(crate) fn load(snapshots: &Snapshots, place: Place, manifest: &Manifest) -> Result<State, Fault> {
    if !manifest.has(ROOT) {
        return read_state(Some(snapshots.store()), snapshots.file(place, STATE_FILE)?);
    }
    let opened = State::open_saved(&snapshots.store(), &snapshots.read(place, ROOT)?);
    // As for a file that is damaged: an older snapshot may do.
    let (state, needed) = opened.map_err(|error| StorageFault::Corrupt(error.to_string()))?;
    snapshots.keep(place, needed);
    Ok(state)
}

/// Writes a notice from `apply` to the operators' log. Every replica does so, because each has its own such log.
fn tell(notice: &Notice) {
    match notice {
        Notice::NodeConnected { node, epoch } => tracing::info!(%node, %epoch, "node connected for the first time"),
        Notice::Shortfall { node, stock_key, level } => {
            tracing::info!(%node, stock_key, level, "node reported a shortfall level");
        }
        Notice::Declined { node, allocation, quantity } => {
            // One for each order: `exception list` has the cases for people.
            tracing::debug!(%node, %allocation, quantity, "node declined work");
        }
        Notice::HistoryLost { node, epoch, from_seq, to_seq } => {
            tracing::error!(%node, %epoch, from_seq, to_seq, "entries of the node's history exist nowhere: recount");
        }
        Notice::LateFacts { node, epoch, to_seq } => {
            tracing::warn!(%node, %epoch, to_seq, "facts of an epoch that is over surfaced, and have no effect");
        }
        Notice::ShippedTwice { node, allocation, quantity } => {
            tracing::warn!(%node, %allocation, quantity, "a lost node had shipped units that two people gave up: the customer may have them twice");
        }
        other => tracing::info!(notice = ?other, "oddity in a node's facts"),
    }
}

//! The Raft log, on raft-engine.
//!
//! Layout, by raft-engine's "region":
//!
//! ```text
//!   region 1           keys: hard_state, members (eraftpb: of the beginning, or of the last installed snapshot), bounds (three u64, big-endian: generation, index, term)
//!   region 2 + g       the entries of generation g
//! ```
//!
//! `bounds` names the last entry that is *no longer* in the log: compacted, or covered by an installed snapshot. An installed snapshot replaces
//! the whole log by beginning a new generation, in one write. Generations are needed because raft-engine can't drop a tail, and a cleaned region
//! must not be reused.
//!
//! Limits: old files are kept until a scrub, or reused once they take 256 MiB. On Linux, only the last megabytes stay in the page cache.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use raft::eraftpb::{ConfState, Entry, HardState, Snapshot, SnapshotMetadata};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};
use raft_engine::internals::PurgeHook;
use raft_engine::{Command, Config, Engine, LogBatch, MessageExt, ReadableSize};
use tokio::sync::watch;

use super::StorageFault;
use behind::{Behind, Later};
use files::Files;

mod behind;
mod files;
mod scrub;
mod spare;
#[cfg(test)]
mod tests;

const STATE_REGION: u64 = 1;
const FIRST_LOG_REGION: u64 = 2;
const HARD_STATE: &[u8] = b"hard_state";
const MEMBERS: &[u8] = b"members";
const BOUNDS: &[u8] = b"bounds";

/// Limits, by count and by bytes, on the recent entries cached in memory. Followers and `apply` ask for these entries next.
const RECENT_ENTRIES: usize = 4_096;
const RECENT_BYTES: usize = 16 << 20;
/// Approximate bytes that one round of the driver reads from files for followers. Raft would read 64 MiB at once, while orders and heartbeats wait.
const READ_IN_A_ROUND: usize = 4 << 20;

#[derive(Clone)]
struct Entries;

impl MessageExt for Entries {
    type Entry = Entry;
    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

struct Kept {
    hard_state: HardState,
    members: ConfState,
    generation: u64,
    /// Last entry before the log: index and term.
    before: (u64, u64),
    last_index: u64,
    /// Entries up to this index are in the engine. Later entries are in memory, waiting to be written.
    engine_index: u64,
    recent: VecDeque<Entry>,
    recent_bytes: usize,
    /// The newest snapshot on disk, as offered to followers: its position and members, with the member directory as its data.
    snapshot: Option<Snapshot>,
    /// Every write is synced: a scrub copies no value that a later write has replaced, and deletes its file.
    is_scrubbing: bool,
}

struct Inner {
    engine: Arc<Engine<Files>>,
    folder: PathBuf,
    /// Counts the writes that are in a file, but not yet in the engine's index.
    unindexed: Arc<PurgeHook>,
    kept: Arc<RwLock<Kept>>,
    behind: Behind,
    /// Bytes read from files since [`DiskLog::begin_round`].
    read: AtomicUsize,
}

/// The log of one replica. Clones share it; one thread writes.
#[derive(Clone)]
pub struct DiskLog(Arc<Inner>);

/// One durable write.
#[derive(Debug, Default)]
pub struct Write {
    /// Replaces the whole log.
    pub snapshot: Option<SnapshotMetadata>,
    /// Entries that replace the log from their first index on.
    pub entries: Vec<Entry>,
    /// Term, vote, commit.
    pub hard_state: Option<HardState>,
}

impl DiskLog {
    /// Opens or makes the log in `folder`. A fresh one begins with `voters` as its members.
    ///
    /// # Errors
    /// I/O and corruption.
    pub fn open(folder: &Path, voters: &[u64]) -> Result<Self, StorageFault> {
        super::make_folder(folder)?;
        let config = Config {
            dir: folder.to_string_lossy().into_owned(),
            target_file_size: ReadableSize::mb(32),
            // The engine reuses files only up to this size. It must hold the kept tail and a snapshot interval of full entries. A reused file needs
            // no new pages, and its sync writes no block map.
            purge_threshold: ReadableSize::mb(256),
            // Imports are compressed; of orders that wait together it took 4 % of the time of the thread that applies them.
            batch_compression_threshold: ReadableSize::mb(1),
            ..Config::default()
        };
        let unindexed = Arc::new(PurgeHook::default());
        let engine = Engine::open_with(config, Arc::new(Files), vec![unindexed.clone()])?;
        let hard_state: Option<HardState> = engine.get_message(STATE_REGION, HARD_STATE)?;
        let members: Option<ConfState> = engine.get_message(STATE_REGION, MEMBERS)?;
        let bounds = engine.get(STATE_REGION, BOUNDS).map(|bytes| decode_bounds(&bytes)).transpose()?;
        let fresh = members.is_none();
        let (generation, before) = bounds.unwrap_or((0, (0, 0)));
        let last_index = engine.last_index(FIRST_LOG_REGION + generation).unwrap_or(before.0).max(before.0);
        let engine = Arc::new(engine);
        let log = Self(Arc::new(Inner {
            behind: Behind::default(),
            read: AtomicUsize::new(0),
            engine,
            folder: folder.to_owned(),
            unindexed,
            kept: Arc::new(RwLock::new(Kept {
                is_scrubbing: false,
                hard_state: hard_state.unwrap_or_default(),
                members: members.unwrap_or_default(),
                generation,
                before,
                last_index,
                engine_index: last_index,
                recent: VecDeque::new(),
                recent_bytes: 0,
                snapshot: None,
            })),
        }));
        if fresh {
            let members = ConfState { voters: voters.to_vec(), ..ConfState::default() };
            let mut batch = LogBatch::default();
            batch.put_message(STATE_REGION, MEMBERS.to_vec(), &members)?;
            log.0.engine.write(&mut batch, true)?;
            log.kept_mut().members = members;
        }
        let kept = log.kept();
        if let Some(first) = log.0.engine.first_index(FIRST_LOG_REGION + generation)
            && first > kept.before.0 + 1
        {
            return Err(StorageFault::Corrupt(format!(
                "log begins at {first}, and everything up to {} only is known to be in a snapshot",
                kept.before.0
            )));
        }
        if kept.hard_state.commit > kept.last_index {
            return Err(StorageFault::Corrupt(format!(
                "log ends at {}, before the committed index {}: entries that were synced are gone",
                kept.last_index, kept.hard_state.commit
            )));
        }
        drop(kept);
        // Only now is the log known to be whole without the files that the engine skipped.
        if !fresh {
            spare::remove_skipped(folder)?;
        }
        Ok(log)
    }

    /// Adds entries to the log at once, and writes them in the background. [`DiskLog::written`] reports when they are durable. Later writes are
    /// ordered after them.
    ///
    /// # Errors
    /// I/O: the process must stop, because what is on disk is not known any more.
    pub fn write_behind(
        &self,
        number: u64,
        entries: Vec<Entry>,
        hard_state: Option<HardState>,
    ) -> Result<(), StorageFault> {
        let mut kept = self.kept_mut();
        let (first, last) = match (entries.first(), entries.last()) {
            (Some(first), Some(last)) => (first.index, last.index),
            _ => return Ok(()),
        };
        if let Some(state) = hard_state {
            kept.hard_state = state;
        }
        // With them goes what the commit index has become since it was last written.
        let (region, hard_state) = (FIRST_LOG_REGION + kept.generation, kept.hard_state_upto(last));
        // Their contents are shared.
        let later = Later::Entries { number, region, entries: entries.clone(), hard_state };
        kept.engine_index = kept.engine_index.min(first - 1);
        kept.remember(entries);
        drop(kept);
        self.0.behind.add(&self.0.engine, &self.0.kept, later)
    }

    /// The number of the last durable write from [`DiskLog::write_behind`]. Call [`DiskLog::check`] when it changes.
    #[must_use]
    pub fn written(&self) -> watch::Receiver<u64> {
        self.0.behind.written()
    }

    /// Checks that background writes have not failed.
    ///
    /// # Errors
    /// Reports a failed write of the log's own thread: the process must stop.
    pub fn check(&self) -> Result<(), StorageFault> {
        self.0.behind.check()
    }

    /// Performs the whole write at once. If `sync` is set, the write is durable when this returns.
    ///
    /// # Errors
    /// I/O: the process must stop, because what is on disk is not known any more.
    pub fn write(&self, write: Write, sync: bool) -> Result<(), StorageFault> {
        let Write { snapshot, entries, hard_state } = write;
        if !sync && snapshot.is_none() && entries.is_empty() && self.0.behind.is_busy() {
            // Only the commit index moved. It goes with the next entries, or when the log is cut.
            if let Some(state) = hard_state {
                self.kept_mut().hard_state = state;
            }
            return Ok(());
        }
        self.0.behind.finish()?;
        let mut kept = self.kept_mut();
        let mut batch = LogBatch::default();
        let (mut generation, mut before) = (kept.generation, kept.before);
        let mut members = None;
        let mut hard_state = hard_state;
        if let Some(metadata) = &snapshot {
            batch.add_command(FIRST_LOG_REGION + generation, Command::Clean);
            generation += 1;
            before = (metadata.index, metadata.term);
            batch.put(STATE_REGION, BOUNDS.to_vec(), encode_bounds(generation, before))?;
            members = Some(metadata.get_conf_state().clone());
            // Raft's own hard state of this turn says so as well; the disk must never name a commit before the log.
            let state = hard_state.get_or_insert_with(|| kept.hard_state.clone());
            state.commit = state.commit.max(metadata.index);
        }
        batch.add_entries::<Entries>(FIRST_LOG_REGION + generation, &entries)?;
        if let Some(state) = &hard_state {
            batch.put_message(STATE_REGION, HARD_STATE.to_vec(), state)?;
        }
        if let Some(members) = &members {
            batch.put_message(STATE_REGION, MEMBERS.to_vec(), members)?;
        }
        self.0.engine.write(&mut batch, sync || kept.is_scrubbing)?;
        // Memory follows the disk, never the other way round.
        if snapshot.is_some() {
            kept.recent.clear();
            kept.recent_bytes = 0;
            kept.last_index = before.0;
            kept.engine_index = before.0;
        }
        (kept.generation, kept.before) = (generation, before);
        if let Some(state) = hard_state {
            kept.hard_state = state;
        }
        if let Some(members) = members {
            kept.members = members;
        }
        kept.engine_index = entries.last().map_or(kept.engine_index, |entry| entry.index);
        kept.remember(entries);
        Ok(())
    }

    /// Writes the commit index, unsynced: Raft finds it again after a crash.
    ///
    /// # Errors
    /// I/O.
    pub fn write_commit(&self, commit: u64) -> Result<(), StorageFault> {
        let mut state = self.kept().hard_state.clone();
        state.commit = commit;
        self.write(Write { hard_state: Some(state), ..Write::default() }, false)
    }

    /// Allows further reads from files for followers. Raft asks again at a follower's next answer.
    pub fn begin_round(&self) {
        self.0.read.store(0, Ordering::Relaxed);
    }

    /// Drops the cached entries before `index`, which nobody is expected to ask for. They stay readable from files.
    pub fn uncache_before(&self, index: u64) {
        let mut kept = self.kept_mut();
        while kept.recent.front().is_some_and(|entry| entry.index < index && entry.index <= kept.engine_index) {
            kept.forget_oldest();
        }
    }

    /// Offers this snapshot to followers that are too far behind.
    pub fn offer_snapshot(&self, snapshot: Snapshot) {
        self.kept_mut().snapshot = Some(snapshot);
    }

    /// Sets the members to those of the state machine's snapshot. Later changes are replayed from the log. Without this, the members would be newer
    /// than the state, and the same changes would be applied twice.
    pub fn stand_at(&self, members: ConfState) {
        self.kept_mut().members = members;
    }

    /// Drops entries up to and including `index`. A synced snapshot must cover them.
    ///
    /// # Errors
    /// I/O, and an index that is not in the log.
    pub fn compact(&self, index: u64) -> Result<(), StorageFault> {
        if index <= self.kept().before.0 {
            return Ok(());
        }
        let term = self.term(index)?;
        let mut kept = self.kept_mut();
        let mut batch = LogBatch::default();
        let before = (index, term);
        batch.put(STATE_REGION, BOUNDS.to_vec(), encode_bounds(kept.generation, before))?;
        batch.add_command(FIRST_LOG_REGION + kept.generation, Command::Compact { index: index + 1 });
        // A start takes no snapshot beyond the commit index that it finds.
        let state = kept.hard_state_upto(kept.engine_index);
        batch.put_message(STATE_REGION, HARD_STATE.to_vec(), &state)?;
        kept.before = before;
        while kept.recent.front().is_some_and(|entry| entry.index <= index) {
            kept.forget_oldest();
        }
        drop(kept);
        // Unsynced: a crash before it reaches the disk leaves a longer log, which is as good.
        if self.0.behind.is_busy() {
            return self.0.behind.add(&self.0.engine, &self.0.kept, Later::Other(batch));
        }
        self.0.engine.write(&mut batch, false)?;
        Ok(())
    }

    /// Gives disk space back to the file system. Slow: not for the thread that runs the replica.
    ///
    /// # Errors
    /// I/O.
    pub fn purge(&self) -> Result<(), StorageFault> {
        self.0.engine.purge_expired_files()?;
        Ok(())
    }

    /// Last entry that is not in the log any more: index and term.
    #[must_use]
    pub fn before(&self) -> (u64, u64) {
        self.kept().before
    }

    /// Term, vote, commit, as written last.
    #[must_use]
    pub fn hard_state(&self) -> HardState {
        self.kept().hard_state.clone()
    }

    /// The members of the state's snapshot, or the initial members.
    #[must_use]
    pub fn members(&self) -> ConfState {
        self.kept().members.clone()
    }

    // A poisoned lock means that a thread panicked while it wrote: what is kept may be half a change, so panic as well.
    fn kept(&self) -> RwLockReadGuard<'_, Kept> {
        self.0.kept.read().expect("no thread panicked while it changed the log")
    }

    fn kept_mut(&self) -> RwLockWriteGuard<'_, Kept> {
        self.0.kept.write().expect("no thread panicked while it changed the log")
    }
}

impl Kept {
    fn remember(&mut self, entries: Vec<Entry>) {
        let Some(first) = entries.first().map(|entry| entry.index) else { return };
        while self.recent.back().is_some_and(|entry| entry.index >= first) {
            if let Some(entry) = self.recent.pop_back() {
                self.recent_bytes -= entry.data.len();
            }
        }
        for entry in entries {
            self.last_index = entry.index;
            self.recent_bytes += entry.data.len();
            self.recent.push_back(entry);
        }
        while (self.recent.len() > RECENT_ENTRIES || (self.recent_bytes > RECENT_BYTES && self.recent.len() > 1))
            && self.recent.front().is_some_and(|entry| entry.index <= self.engine_index)
        {
            self.forget_oldest();
        }
    }

    /// Entries up to here are in the engine now.
    fn in_engine(&mut self, index: u64) {
        self.engine_index = self.engine_index.max(index);
    }

    /// The hard state to write with entries up to `index`. The commit index on disk must never exceed the log on disk.
    fn hard_state_upto(&self, index: u64) -> HardState {
        let mut state = self.hard_state.clone();
        state.commit = state.commit.min(index);
        state
    }

    fn forget_oldest(&mut self) {
        if let Some(entry) = self.recent.pop_front() {
            self.recent_bytes -= entry.data.len();
        }
    }

    fn recent(&self, index: u64) -> Option<usize> {
        let first = self.recent.front()?.index;
        usize::try_from(index.checked_sub(first)?).ok().filter(|at| *at < self.recent.len())
    }
}

fn encode_bounds(generation: u64, before: (u64, u64)) -> Vec<u8> {
    [generation, before.0, before.1].iter().flat_map(|number| number.to_be_bytes()).collect()
}

fn decode_bounds(bytes: &[u8]) -> Result<(u64, (u64, u64)), StorageFault> {
    let numbers: Vec<u64> = bytes.as_chunks::<8>().0.iter().map(|chunk| u64::from_be_bytes(*chunk)).collect();
    match numbers[..] {
        [generation, index, term] if bytes.len() == 24 => Ok((generation, (index, term))),
        _ => Err(StorageFault::Corrupt("the log's bounds are not three numbers".to_owned())),
    }
}

fn names(snapshot: &Snapshot, member: u64) -> bool {
    let conf = snapshot.get_metadata().get_conf_state();
    [&conf.voters, &conf.learners, &conf.voters_outgoing].iter().any(|ids| ids.contains(&member))
}

fn other(error: raft_engine::Error) -> raft::Error {
    raft::Error::Store(match error {
        raft_engine::Error::EntryCompacted => StorageError::Compacted,
        error => StorageError::Other(Box::new(error)),
    })
}

/// Reads, and retries once on failure. raft-engine first looks up an entry's file and then opens it. In between, a purge on another thread may move
/// the entry and remove the file. A purge moves an entry only once, so a second failure is a fault.
fn read_again<T>(read: impl Fn() -> raft_engine::Result<T>) -> raft::Result<T> {
    read().or_else(|error| {
        tracing::debug!(%error, "reading the log once more: its files may have been purged");
        read().map_err(other)
    })
}

impl Storage for DiskLog {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let kept = self.kept();
        Ok(RaftState::new(kept.hard_state.clone(), kept.members.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let max_size = max_size.into();
        let kept = self.kept();
        if low <= kept.before.0 {
            return Err(raft::Error::Store(StorageError::Compacted));
        }
        if high > kept.last_index + 1 {
            return Err(raft::Error::Store(StorageError::Unavailable));
        }
        let mut entries: Vec<Entry> = if let (Some(from), Some(to)) = (kept.recent(low), kept.recent(high - 1)) {
            // One that is far behind takes thousands a piece at a time: only that piece is copied. It is cut to size below.
            let (most, mut bytes) = (max_size.unwrap_or(u64::MAX), 0);
            let fits = |entry: &&Entry| {
                let within = bytes <= most;
                bytes += entry.data.len() as u64;
                within
            };
            kept.recent.range(from..=to).take_while(fits).cloned().collect()
        } else if context.can_async() && self.0.read.load(Ordering::Relaxed) >= READ_IN_A_ROUND {
            return Err(raft::Error::Store(StorageError::LogTemporarilyUnavailable));
        } else {
            let limit = max_size.and_then(|size| usize::try_from(size).ok());
            let region = FIRST_LOG_REGION + kept.generation;
            // Later ones are in memory only. Fewer than were asked for are as good as a limit that was reached.
            let high = high.min(kept.engine_index + 1);
            let entries = read_again(|| {
                let mut entries = Vec::new();
                self.0.engine.fetch_entries_to::<Entries>(region, low, high, limit, &mut entries)?;
                Ok(entries)
            })?;
            self.0.read.fetch_add(entries.iter().map(|entry| entry.data.len()).sum(), Ordering::Relaxed);
            entries
        };
        raft::util::limit_size(&mut entries, max_size);
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        let kept = self.kept();
        if index == kept.before.0 {
            return Ok(kept.before.1);
        }
        if index < kept.before.0 {
            return Err(raft::Error::Store(StorageError::Compacted));
        }
        if let Some(at) = kept.recent(index) {
            return Ok(kept.recent[at].term);
        }
        let region = FIRST_LOG_REGION + kept.generation;
        let entry = read_again(|| self.0.engine.get_entry::<Entries>(region, index))?;
        entry.map(|entry| entry.term).ok_or(raft::Error::Store(StorageError::Unavailable))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.kept().before.0 + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.kept().last_index)
    }

    /// The position of the newest snapshot on disk, with the member directory as its data. The snapshot's files reach the follower on a separate
    /// stream.
    fn snapshot(&self, request_index: u64, to: u64) -> raft::Result<Snapshot> {
        match &self.kept().snapshot {
            // A replica that has joined since would not take it: its name is not among the members. The next one will do.
            Some(snapshot) if snapshot.get_metadata().index >= request_index && names(snapshot, to) => {
                Ok(snapshot.clone())
            }
            _ => Err(raft::Error::Store(StorageError::SnapshotTemporarilyUnavailable)),
        }
    }
}

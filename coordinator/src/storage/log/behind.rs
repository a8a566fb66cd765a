//! The log's own thread: it writes and syncs new entries while the driver does other work.
//!
//! One queue is processed in order. Waiting entries are encoded on this thread and combined into one write with one sync. [`Behind::written`] is
//! the number of the last durable write. The queue is bounded, so a caller blocks when the disk is far behind.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, RwLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use raft::eraftpb::{Entry, HardState};
use raft_engine::{Engine, LogBatch};
use tokio::sync::watch;

use super::{Entries, Files, HARD_STATE, Kept, STATE_REGION};
use crate::storage::StorageFault;

/// Most writes combined into one.
const AT_ONCE: usize = 64;
/// Queued entry bytes at which a caller blocks. A leader keeps sending while a follower's disk hangs, one message per heartbeat.
const MAX_BYTES: usize = 64 << 20;
/// Longer writes are logged. Orders wait for them, and are refused as overloaded after half a second.
const SLOW: Duration = Duration::from_millis(100);

/// A queued write.
pub(super) enum Later {
    /// One or more entries of a region, synced together with the hard state.
    Entries { number: u64, region: u64, entries: Vec<Entry>, hard_state: HardState },
    /// Anything else: unsynced.
    Other(LogBatch),
}

impl Later {
    /// Adds this write to the combined batch. An error leaves the batch unchanged.
    fn add_to(&mut self, batch: &mut LogBatch) -> raft_engine::Result<()> {
        match self {
            Self::Entries { number: _, region, entries, hard_state } => {
                batch.add_entries::<Entries>(*region, entries)?;
                batch.put_message(STATE_REGION, HARD_STATE.to_vec(), hard_state)
            }
            Self::Other(other) => batch.merge(other),
        }
    }

    /// The write's number and last index, if it holds entries.
    fn end(&self) -> Option<(u64, u64)> {
        match self {
            Self::Entries { number, entries, .. } => entries.last().map(|last| (*number, last.index)),
            Self::Other(_) => None,
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Entries { entries, .. } => entries.iter().map(|entry| entry.data.len()).sum(),
            Self::Other(_) => 0,
        }
    }
}

/// The queue and its thread, which begins with the first write.
pub(super) struct Behind {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

struct Shared {
    queue: Mutex<Queue>,
    /// The queue changed.
    changed: Condvar,
    written: watch::Sender<u64>,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Later>,
    writing: bool,
    /// Bytes of entries that wait or are being written.
    bytes: usize,
    closed: bool,
    failed: Option<String>,
}

impl Default for Behind {
    fn default() -> Self {
        let shared = Shared { queue: Mutex::default(), changed: Condvar::new(), written: watch::channel(0).0 };
        Self { shared: Arc::new(shared), thread: Mutex::default() }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Queue {
    fn check(&self) -> Result<(), StorageFault> {
        let failed = self.failed.as_ref();
        failed.map_or(Ok(()), |what| Err(StorageFault::Corrupt(format!("the log could not be written: {what}"))))
    }
}

impl Behind {
    /// Adds a write; first waits for room.
    pub fn add(&self, engine: &Arc<Engine<Files>>, kept: &Arc<RwLock<Kept>>, later: Later) -> Result<(), StorageFault> {
        let mut thread = lock(&self.thread);
        if thread.is_none() {
            let (shared, engine, kept) = (self.shared.clone(), engine.clone(), kept.clone());
            let begun = std::thread::Builder::new().name("log".to_owned()).spawn(move || shared.run(&engine, &kept));
            *thread = Some(begun.map_err(|error| StorageFault::Corrupt(format!("no thread for the log: {error}")))?);
        }
        drop(thread);
        let mut queue = lock(&self.shared.queue);
        while queue.failed.is_none() && queue.bytes >= MAX_BYTES {
            queue = self.shared.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.check()?;
        queue.bytes += later.bytes();
        queue.waiting.push_back(later);
        self.shared.changed.notify_all();
        Ok(())
    }

    /// Whether any write is queued or in progress.
    pub fn is_busy(&self) -> bool {
        let queue = lock(&self.shared.queue);
        queue.writing || !queue.waiting.is_empty()
    }

    /// Waits until all queued writes are done.
    pub fn finish(&self) -> Result<(), StorageFault> {
        let mut queue = lock(&self.shared.queue);
        while queue.failed.is_none() && (queue.writing || !queue.waiting.is_empty()) {
            queue = self.shared.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.check()
    }

    pub fn written(&self) -> watch::Receiver<u64> {
        self.shared.written.subscribe()
    }

    /// Reports a failed write. On a failure, [`Behind::written`] wakes its receivers with an unchanged number.
    pub fn check(&self) -> Result<(), StorageFault> {
        lock(&self.shared.queue).check()
    }
}

impl Drop for Behind {
    fn drop(&mut self) {
        lock(&self.shared.queue).closed = true;
        self.shared.changed.notify_all();
        // It holds the engine, and whoever opens the folder next must not find that locked.
        if let Some(thread) = lock(&self.thread).take()
            && thread.join().is_err()
        {
            tracing::error!("the thread that writes the log panicked");
        }
    }
}

impl Shared {
    fn run(&self, engine: &Engine<Files>, kept: &RwLock<Kept>) {
        // Raft-engine panics when a sync fails: then nobody waits for ever.
        let _ended = Ended(self);
        // Empty after each write, and keeps its room.
        let mut batch = LogBatch::default();
        while let Some(mut all) = self.next() {
            let entries = all.iter().rev().find_map(Later::end);
            let bytes: usize = all.iter().map(Later::bytes).sum();
            let mut write = || {
                for later in &mut all {
                    if later.add_to(&mut batch).is_err() {
                        // Full: two writes, then, of which the second is synced.
                        engine.write(&mut batch, false)?;
                        later.add_to(&mut batch)?;
                    }
                }
                engine.write(&mut batch, entries.is_some())
            };
            let began = Instant::now();
            let written = write();
            if began.elapsed() > SLOW {
                tracing::info!(ms = began.elapsed().as_millis(), bytes, "the disk was slow to sync the log");
            }
            if let (Ok(_), Some((_, last))) = (&written, entries) {
                kept.write().unwrap_or_else(PoisonError::into_inner).in_engine(last);
            }
            let mut queue = lock(&self.queue);
            (queue.writing, queue.bytes) = (false, queue.bytes - bytes);
            queue.failed = written.err().map(|error| error.to_string());
            let failed = queue.failed.is_some();
            // Before [`Behind::finish`] returns.
            match entries {
                // Receivers wake up and ask [`Behind::check`]. The number stays: it says what is durable.
                _ if failed => self.written.send_modify(|_| ()),
                Some((number, _)) => _ = self.written.send_replace(number),
                None => {}
            }
            drop(queue);
            self.changed.notify_all();
            if failed {
                return;
            }
        }
    }

    fn next(&self) -> Option<Vec<Later>> {
        let mut queue = lock(&self.queue);
        while queue.waiting.is_empty() {
            if queue.closed {
                return None;
            }
            queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.writing = true;
        let count = queue.waiting.len().min(AT_ONCE);
        Some(queue.waiting.drain(..count).collect())
    }
}

/// Signals that the thread has ended, for whatever reason.
struct Ended<'a>(&'a Shared);

impl Drop for Ended<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            lock(&self.0.queue).failed = Some("its thread panicked: see the message above".to_owned());
            self.0.changed.notify_all();
            self.0.written.send_modify(|_| ());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::Duration;

    use raft::eraftpb::{Entry, HardState};
    use raft::{GetEntriesContext, Storage};

    use super::super::{DiskLog, FIRST_LOG_REGION, Write};
    use super::Later;

    fn entries(range: std::ops::RangeInclusive<u64>, term: u64) -> Vec<Entry> {
        let entry = |index| Entry { index, term, data: vec![7; 3_000].into(), ..Entry::default() };
        range.map(entry).collect()
    }

    fn hard_state(commit: u64) -> HardState {
        HardState { term: 1, vote: 1, commit, ..HardState::default() }
    }

    fn read(log: &DiskLog) -> Vec<(u64, u64)> {
        let (mut all, mut at) = (Vec::new(), log.first_index().unwrap());
        while at <= log.last_index().unwrap() {
            let some = log.entries(at, log.last_index().unwrap() + 1, None, GetEntriesContext::empty(false)).unwrap();
            assert!(!some.is_empty(), "one at least, from {at}");
            at += some.len() as u64;
            all.extend(some.iter().map(|entry| (entry.index, entry.term)));
        }
        all
    }

    #[test]
    fn entries_are_there_at_once_and_durable_when_it_is_said() {
        let folder = tempfile::tempdir().unwrap();
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        let mut written = log.written();
        for number in 1..=6_000u64 {
            log.write_behind(number, entries(number..=number, 1), Some(hard_state(number - 1))).unwrap();
            assert_eq!(log.term(number).unwrap(), 1);
        }
        // More than is kept in memory otherwise.
        assert_eq!(read(&log), (1..=6_000).map(|index| (index, 1)).collect::<Vec<_>>());
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(written.wait_for(|number| *number == 6_000)).unwrap();
        log.check().unwrap();
        log.compact(100).unwrap();
        assert_eq!(log.entries(101, 103, None, GetEntriesContext::empty(false)).unwrap().len(), 2);
        drop(log);
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        assert_eq!((log.last_index().unwrap(), log.hard_state().commit), (6_000, 5_999));
    }

    #[test]
    fn a_disk_that_is_far_behind_stops_the_caller() {
        let folder = tempfile::tempdir().unwrap();
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        let (data, added) = (bytes::Bytes::from(vec![7; 1 << 20]), AtomicU64::new(0));
        // No write ends while this is locked.
        let hangs = log.kept();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                for number in 1..=70 {
                    let entries = vec![Entry { index: number, term: 1, data: data.clone(), ..Entry::default() }];
                    let later = Later::Entries { number, region: FIRST_LOG_REGION, entries, hard_state: hard_state(0) };
                    log.0.behind.add(&log.0.engine, &log.0.kept, later).unwrap();
                    added.store(number, Ordering::SeqCst);
                }
            });
            while added.load(Ordering::SeqCst) < 64 {
                std::thread::yield_now();
            }
            std::thread::sleep(Duration::from_millis(50));
            assert_eq!(added.load(Ordering::SeqCst), 64);
            drop(hangs);
        });
        log.0.behind.finish().unwrap();
        assert_eq!((added.into_inner(), *log.written().borrow()), (70, 70));
    }

    #[test]
    fn what_is_written_at_once_comes_after_what_was_left_to_the_thread() {
        let folder = tempfile::tempdir().unwrap();
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        log.write_behind(1, entries(1..=10, 1), None).unwrap();
        // Only the commit index: nobody waits for it, and it is there with the log's next cut.
        log.write_commit(9).unwrap();
        log.write_behind(2, entries(11..=20, 1), None).unwrap();
        // Another leader's entries in place of some of these.
        log.write(Write { entries: entries(15..=16, 2), hard_state: Some(hard_state(9)), snapshot: None }, true)
            .unwrap();
        assert_eq!(*log.written().borrow(), 2);
        log.compact(8).unwrap();
        let expected: Vec<_> = (9..=14).map(|index| (index, 1)).chain([(15, 2), (16, 2)]).collect();
        assert_eq!(read(&log), expected);
        drop(log);
        let log = DiskLog::open(folder.path(), &[1]).unwrap();
        assert_eq!((read(&log), log.hard_state().commit), (expected, 9));
    }
}

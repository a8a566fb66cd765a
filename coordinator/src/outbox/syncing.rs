//! Syncs feed files soon after they are written, on its own thread.
//!
//! No answer depends on this sync, because the log can reproduce the entries. Without the sync, the kernel would eventually flush the files of all
//! feeds at once and delay the log's sync. The file with the most unsynced bytes goes first.
//!
//! The thread also releases full files from the page cache, one at a time. Releasing all files of a snapshot at once would delay orders.
//!
//! Limits: on Linux, up to 50 files a second are released. Their next read goes to the disk.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::destination::sync_files;
use super::lock;
use crate::storage::{StorageFault, cache};

/// Most files that wait. Further files are left to the kernel.
const MOST_FILES: usize = 4_096;
/// Pause after each file. It leaves the disk to the log, and lets a busy feed's writes share a sync.
const PAUSE: Duration = Duration::from_millis(20);

/// Unsynced bytes by file.
#[derive(Default)]
struct Unsynced(BTreeMap<PathBuf, u64>);

impl Unsynced {
    fn add(&mut self, path: PathBuf, bytes: u64) {
        if self.0.len() < MOST_FILES || self.0.contains_key(&path) {
            *self.0.entry(path).or_default() += bytes;
        }
    }

    fn take_largest(&mut self) -> Option<PathBuf> {
        let largest = self.0.iter().max_by_key(|(_, bytes)| **bytes)?.0.clone();
        self.0.remove(&largest);
        Some(largest)
    }
}

#[derive(Default)]
struct Shared {
    unsynced: Mutex<Unsynced>,
    /// Synced files that are to leave the page cache.
    full: Mutex<VecDeque<PathBuf>>,
    /// Keeps a failed sync. A later sync would not report the failure again, and the data may be lost.
    failed: Mutex<Option<StorageFault>>,
}

/// Handle to the sync thread, which starts with the first file.
#[derive(Default)]
pub(super) struct Syncing {
    wake: Mutex<Option<SyncSender<()>>>,
    shared: Arc<Shared>,
}

impl Syncing {
    /// Queues a file for syncing, after this many bytes were written to it.
    pub fn ask(&self, path: PathBuf, bytes: u64) {
        lock(&self.shared.unsynced).add(path, bytes);
        self.wake();
    }

    /// Queues a synced file for release from the page cache.
    pub fn release(&self, path: PathBuf) {
        let mut full = lock(&self.shared.full);
        if full.len() < MOST_FILES {
            full.push_back(path);
        }
        drop(full);
        self.wake();
    }

    fn wake(&self) {
        let mut wake = lock(&self.wake);
        if wake.is_none() {
            let (sender, woken) = sync_channel(1);
            let shared = self.shared.clone();
            let spawned = std::thread::Builder::new().name("feeds".to_owned()).spawn(move || shared.run(&woken));
            *wake = spawned.is_ok().then_some(sender);
        }
        if let Some(wake) = &*wake {
            // Full: the thread is woken already.
            let _ = wake.try_send(());
        }
    }

    /// Reports a failure since the last call. Waits for a sync in progress.
    pub fn check(&self) -> Result<(), StorageFault> {
        lock(&self.shared.failed).take().map_or(Ok(()), Err)
    }
}

impl Drop for Syncing {
    fn drop(&mut self) {
        lock(&self.shared.unsynced).0.clear();
        lock(&self.shared.full).clear();
    }
}

impl Shared {
    fn run(&self, woken: &Receiver<()>) {
        while woken.recv().is_ok() {
            while self.step() {
                std::thread::sleep(PAUSE);
            }
        }
    }

    /// Syncs one file, and releases one. Returns false if no file waits.
    fn step(&self) -> bool {
        let unsynced = lock(&self.unsynced).take_largest();
        let synced = unsynced.map(|path| self.sync(path));
        let full = lock(&self.full).pop_front();
        let released = full.map(|path| cache::release_file(&path));
        synced.or(released).is_some()
    }

    fn sync(&self, path: PathBuf) {
        // Locked meanwhile: a snapshot's own sync of the file may succeed, because this one consumed the error.
        let mut failed = lock(&self.failed);
        if let Err(fault) = sync_files(&[path]) {
            tracing::error!(%fault, "a feed could not be synced");
            *failed = Some(fault);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use stockmesh_coordinator_core::Emitted;
    use stockmesh_proto::entry::Head;
    use stockmesh_types::FeedId;

    use super::*;
    use crate::outbox::Outbox;

    #[test]
    fn the_file_with_most_unsynced_bytes_goes_first_and_the_queue_is_bounded() {
        let mut unsynced = Unsynced::default();
        for n in 0..MOST_FILES {
            unsynced.add(n.to_string().into(), 10);
        }
        for (name, bytes) in [("further", 900), ("7", 30), ("8", 20), ("8", 20)] {
            unsynced.add(name.into(), bytes);
        }
        let order: Vec<_> = std::iter::from_fn(|| unsynced.take_largest()).collect();
        assert_eq!((&order[..2], order.len()), (&["8".into(), "7".into()][..], MOST_FILES));
    }

    /// Fifty feeds with a megabyte each stall the log as much as one feed with fifty.
    #[test]
    fn every_written_feed_is_queued_however_little_it_has() {
        let folder = tempfile::tempdir().unwrap();
        let outbox = Outbox::open(folder.path()).unwrap();
        // Stops the thread at its first file.
        let _held = lock(&outbox.syncing.shared.failed);
        for n in 0..5 {
            let destination = format!("node/dc-{n}");
            let feed = FeedId { participant: "coordinator/1".into(), destination: destination.clone(), epoch: 1 };
            let entry = { Head::START }.append_encoded(&feed, vec![0; 300 << 10].into());
            outbox.take(&[Emitted { destination: destination.into(), entry }]).unwrap();
        }
        assert!(lock(&outbox.syncing.shared.unsynced).0.len() >= 4);
    }

    #[test]
    fn each_step_releases_one_file_however_many_wait_for_a_sync() {
        let shared = Shared::default();
        for name in ["gone-1", "gone-2"] {
            lock(&shared.unsynced).add(name.into(), 1);
        }
        lock(&shared.full).extend(["gone-3", "gone-4", "gone-5"].map(PathBuf::from));
        let left = std::iter::from_fn(|| shared.step().then(|| lock(&shared.full).len()));
        assert_eq!(left.collect::<Vec<_>>(), [2, 1, 0]);
    }

    #[test]
    fn a_failed_sync_is_reported_once() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let syncing = Syncing::default();
        syncing.ask(file.path().join("below a file"), 1);
        let end = Instant::now() + Duration::from_secs(60);
        let fault = loop {
            if let Err(fault) = syncing.check() {
                break fault.to_string();
            }
            assert!(Instant::now() < end, "the failure is not reported");
            std::thread::sleep(PAUSE);
        };
        assert!(fault.contains("below a file"), "{fault}");
        assert_eq!(syncing.check().map_err(|again| again.to_string()), Ok(()), "it is reported only once");
    }
}

//! Syncs feed files soon after they are written, on its own thread.
//!
//! No answer depends on this sync, because the log can reproduce the entries. Without the sync, the kernel would eventually flush all the entries at
//! once and delay the log's sync.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};

use super::destination::sync_files;
use super::lock;
use crate::storage::StorageFault;

/// Capacity of the queue. Further files are left to the kernel.
const QUEUE: usize = 64;

/// Handle to the sync thread, which starts with the first file.
#[derive(Default)]
pub(super) struct Syncing {
    files: Mutex<Option<SyncSender<PathBuf>>>,
    /// Keeps a failed sync. A later sync would not report the failure again, and the data may be lost.
    failed: Arc<Mutex<Option<StorageFault>>>,
}

impl Syncing {
    /// Queues a file for syncing.
    pub fn ask(&self, path: PathBuf) {
        let mut files = lock(&self.files);
        if files.is_none() {
            let (sender, receiver) = sync_channel(QUEUE);
            let failed = self.failed.clone();
            let spawned = std::thread::Builder::new().name("feeds".to_owned()).spawn(move || run(&receiver, &failed));
            *files = spawned.is_ok().then_some(sender);
        }
        if let Some(files) = &*files {
            // Full: the next megabyte asks again.
            let _ = files.try_send(path);
        }
    }

    /// Reports a failure since the last call.
    pub fn check(&self) -> Result<(), StorageFault> {
        lock(&self.failed).take().map_or(Ok(()), Err)
    }
}

fn run(files: &Receiver<PathBuf>, failed: &Mutex<Option<StorageFault>>) {
    while let Ok(path) = files.recv() {
        if let Err(fault) = sync_files(&[path]) {
            tracing::error!(%fault, "a feed could not be synced");
            *lock(failed) = Some(fault);
        }
    }
}

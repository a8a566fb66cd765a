//! Removes all bytes of compacted entries from the log's folder, while the log is written.

use std::time::{Duration, Instant};

use raft_engine::internals::{EventListener, LogQueue};

use super::{DiskLog, FIRST_LOG_REGION, spare};
use crate::storage::{StorageFault, steps, sync_folder};

/// How long a queued write may take.
const TIMEOUT: Duration = Duration::from_secs(60);

impl DiskLog {
    /// Whether the entries up to `index` have left the queue of [`DiskLog::write_behind`].
    #[must_use]
    pub fn has_written(&self, index: u64) -> bool {
        self.kept().engine_index >= index
    }

    /// Makes the last compaction durable, copies the remaining entries to a new file, and deletes the older files. Slow. No purge or compaction
    /// may run meanwhile.
    ///
    /// # Errors
    /// I/O; the engine panics on its own.
    pub fn scrub(&self) -> Result<(), StorageFault> {
        self.kept_mut().is_scrubbing = true;
        let done = self.rewrite_files();
        self.kept_mut().is_scrubbing = false;
        done
    }

    fn rewrite_files(&self) -> Result<(), StorageFault> {
        let (engine, folder) = (&self.0.engine, &self.0.folder);
        let (purger, files) = (engine.purge_manager(), || engine.file_span(LogQueue::Append));
        wait_until(|| {
            let kept = self.kept();
            engine.first_index(FIRST_LOG_REGION + kept.generation).is_none_or(|first| first > kept.before.0)
        })?;
        // A reused file would keep its old bytes behind the new ones.
        spare::remove_before(folder, files().0)?;
        // Only syncs the newest file and begins another. In one go, the engine would delete a write that it has not indexed yet.
        purger.must_rewrite_append_queue(None, Some(1));
        let closed = files().1 - 1;
        wait_until(|| {
            self.0.unindexed.first_file_not_ready_for_purge(LogQueue::Append).is_none_or(|file| file > closed)
        })?;
        // Earlier copies go first, and durably: without the record of their compaction, a start would take them for the log.
        purger.must_rewrite_rewrite_queue();
        sync_folder(folder)?;
        steps::done("earlier copies of entries are removed");
        purger.must_rewrite_append_queue(Some(closed), None);
        steps::done("the entries are copied");
        spare::remove_before(folder, files().0)?;
        sync_folder(folder)
    }
}

fn wait_until(is_done: impl Fn() -> bool) -> Result<(), StorageFault> {
    let end = Instant::now() + TIMEOUT;
    while !is_done() {
        if Instant::now() > end {
            return Err(StorageFault::Corrupt("a write to the log does not end".to_owned()));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

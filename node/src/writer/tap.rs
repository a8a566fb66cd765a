//! The tap: copies each group of writes to the running backup. Only one backup runs at a time.
//!
//! The tap is bounded. A backup that falls behind is aborted, so the writer never waits.
//!
//! Must not know: the content of groups.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stockmesh_types::{Reason, Reject};

use crate::store::Batch;

/// Most bytes of writes that are queued for a backup.
pub const MAX_BYTES: usize = 64 * 1024 * 1024;

#[derive(Debug, Default)]
struct Open {
    batches: Vec<Batch>,
    bytes: usize,
    /// The backup ends here: later groups are not part of it.
    ended: bool,
}

/// See the module.
#[derive(Debug, Default)]
pub struct Tap {
    open: Mutex<Option<Open>>,
}

/// Guard that keeps the tap open until dropped.
#[derive(Debug)]
pub struct Tapping(Arc<Tap>);

impl Tap {
    fn open(&self) -> MutexGuard<'_, Option<Open>> {
        // A panic anywhere ends the process; what is here stays consistent between two calls.
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens the tap, which records every group that becomes visible from now on.
    ///
    /// # Errors
    /// [`Reason::BackupUnderWay`].
    pub fn begin(self: &Arc<Self>) -> Result<Tapping, Reject> {
        let mut open = self.open();
        if open.is_some() {
            let message = "a backup of the node is being taken: wait until it is done";
            return Err(Reject::new(Reason::BackupUnderWay, message));
        }
        *open = Some(Open::default());
        Ok(Tapping(Arc::clone(self)))
    }

    /// Records a group after it was written, so that a scan after a drain sees every drained group.
    pub fn note(&self, batch: Batch) {
        let mut open = self.open();
        let Some(open) = open.as_mut().filter(|open| !open.ended) else { return };
        open.bytes += batch.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, Vec::len)).sum::<usize>();
        if open.bytes > MAX_BYTES {
            // Broken off: nobody needs the noted groups any more.
            open.batches = Vec::new();
        } else {
            open.batches.push(batch);
        }
    }
}

impl Tap {
    /// Groups that are written from now on are not part of the backup.
    pub fn end(&self) {
        if let Some(open) = self.open().as_mut() {
            open.ended = true;
        }
    }
}

impl Tapping {
    /// Returns the groups recorded since the last call.
    ///
    /// # Errors
    /// The backup fell behind by this many bytes.
    pub fn drain(&self) -> Result<Vec<Batch>, usize> {
        let mut open = self.0.open();
        let Some(open) = open.as_mut() else { return Ok(Vec::new()) };
        if open.bytes > MAX_BYTES {
            return Err(open.bytes);
        }
        open.bytes = 0;
        Ok(std::mem::take(&mut open.batches))
    }
}

impl Drop for Tapping {
    fn drop(&mut self) {
        *self.0.open() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(key: u8, bytes: usize) -> Batch {
        Batch::from([(vec![key], Some(vec![0; bytes]))])
    }

    #[test]
    fn groups_are_noted_while_one_backup_is_taken_and_never_without_bound() {
        let tap = Arc::new(Tap::default());
        tap.note(batch(1, 1));
        let tapping = tap.begin().unwrap();
        assert_eq!(tap.begin().unwrap_err().reason, Reason::BackupUnderWay);
        assert_eq!(tapping.drain().unwrap(), []);
        tap.note(batch(2, 1));
        tap.note(batch(3, 1));
        assert_eq!(tapping.drain().unwrap(), [batch(2, 1), batch(3, 1)]);
        tap.note(batch(4, 1));
        tap.end();
        tap.note(batch(5, 1));
        assert_eq!(tapping.drain().unwrap(), [batch(4, 1)]);
        drop(tapping);
        let tapping = tap.begin().unwrap();
        for _ in 0..3 {
            tap.note(batch(4, MAX_BYTES / 2));
        }
        assert!(tapping.drain().unwrap_err() > MAX_BYTES);
        drop(tapping);
        tap.note(batch(5, 1));
        assert_eq!(tap.begin().unwrap().drain().unwrap(), []);
    }
}

//! Saves older records of orders ahead of the next snapshot, on its own thread. See [`Unsaved`].
//!
//! The driver hands records over with each tick. So the writes are small, follow the pace of orders, and fall at different times on each replica.
//! No snapshot names these pieces yet: a start discards them, and the log reproduces their records.

use std::sync::Arc;

use stockmesh_coordinator_core::{Bookmark, ColdStore, State, Unsaved};

use super::PIECES_LEVEL;
use crate::fault::Fault;
use crate::storage::gradual::SYNCED_AT_ONCE;
use crate::storage::pieces::Pieces;
use crate::threads::Worker;

/// Bytes that may stay unsynced between two ticks. Every replica writes the same bytes, so large syncs would delay the logs of all at once.
const LEFT_UNSYNCED: u64 = SYNCED_AT_ONCE / 4;

/// Handle to the thread.
pub(crate) struct Ahead {
    bookmark: Bookmark,
    pieces: Arc<Pieces>,
    /// `None`: it has finished.
    worker: Option<Worker>,
}

impl Ahead {
    pub fn begin(pieces: Arc<Pieces>) -> std::io::Result<Self> {
        Ok(Self { bookmark: Bookmark::default(), pieces, worker: Some(Worker::begin("records")?) })
    }

    /// Leaves all present records to a snapshot.
    pub fn skip(&mut self, state: &State) {
        self.bookmark = state.bookmark();
    }

    /// Hands over the records that have aged. Never waits: while the thread is behind, they stay for a later call.
    pub fn tick(&mut self, state: &State) -> Result<(), Fault> {
        // A whole snapshot would read them all back.
        let Some(worker) = self.worker.as_ref().filter(|_| state.feature_level() >= PIECES_LEVEL) else {
            return Ok(());
        };
        let ((unsaved, after), pieces) = (state.unsaved(self.bookmark), self.pieces.clone());
        if unsaved.is_empty() || worker.offer(move || save(unsaved, &pieces)) {
            self.bookmark = after;
        }
        worker.check()
    }

    /// Waits for the last write, because this process may open the folder again.
    pub fn finish(&mut self) {
        if self.worker.take().is_some_and(|worker| worker.finish().is_err()) {
            tracing::error!("the thread that saves records ahead of a snapshot panicked");
        }
    }
}

fn save(unsaved: Unsaved, pieces: &Arc<Pieces>) {
    // The driver learns of a failure from `Pieces::check`.
    let sync = |beyond| _ = pieces.sync_beyond(beyond);
    unsaved.save(&(pieces.clone() as Arc<dyn ColdStore>), &mut || sync(SYNCED_AT_ONCE));
    sync(LEFT_UNSYNCED);
}

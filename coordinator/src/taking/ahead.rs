//! Saves older records of orders ahead of the next snapshot, on its own thread. See [`Unsaved`].
//!
//! The driver hands records over with each tick. So the writes are small, follow the pace of orders, and fall at different times on each replica.
//! No snapshot names these pieces yet: a start discards them, and the log reproduces their records.

use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;

use stockmesh_coordinator_core::{Bookmark, ColdStore, State, Unsaved};

use super::PIECES_LEVEL;
use crate::storage::gradual::SYNCED_AT_ONCE;
use crate::storage::pieces::Pieces;

/// Bytes that may stay unsynced between two ticks. Every replica writes the same bytes, so large syncs would delay the logs of all at once.
const LEFT_UNSYNCED: u64 = SYNCED_AT_ONCE / 4;

/// Handle to the thread.
pub(crate) struct Ahead {
    bookmark: Bookmark,
    /// `None`: it has finished.
    running: Option<(SyncSender<Unsaved>, JoinHandle<()>)>,
}

impl Ahead {
    pub fn begin(pieces: Arc<Pieces>) -> std::io::Result<Self> {
        let (sender, handed) = sync_channel(1);
        let work = move || handed.into_iter().for_each(|unsaved| save(unsaved, &pieces));
        let thread = std::thread::Builder::new().name("records".to_owned()).spawn(work)?;
        Ok(Self { bookmark: Bookmark::default(), running: Some((sender, thread)) })
    }

    /// Leaves all present records to a snapshot.
    pub fn skip(&mut self, state: &State) {
        self.bookmark = state.bookmark();
    }

    /// Hands over the records that have aged. Never waits: while the thread is behind, they stay for a later call.
    pub fn tick(&mut self, state: &State) {
        // A whole snapshot would read them all back.
        let Some((sender, _)) = self.running.as_ref().filter(|_| state.feature_level() >= PIECES_LEVEL) else { return };
        let (unsaved, after) = state.unsaved(self.bookmark);
        if unsaved.is_empty() || sender.try_send(unsaved).is_ok() {
            self.bookmark = after;
        }
    }

    /// Waits for the last write, because this process may open the folder again.
    pub fn finish(&mut self) {
        let Some((sender, thread)) = self.running.take() else { return };
        drop(sender);
        if thread.join().is_err() {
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

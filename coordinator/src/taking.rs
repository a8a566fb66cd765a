//! Takes a snapshot on its own thread, gradually writing the changes since the last one to disk.
//!
//! In a group below [`PIECES_LEVEL`], a replica may still be rolled back to a release that can't read such incremental snapshots. So each snapshot of
//! such a group holds the whole state and every pending feed.

mod ahead;
mod pace;
#[cfg(test)]
mod tests;

use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use stockmesh_coordinator_core::{FeedStanding, Snapshot, State};

use crate::chunks::{STATE_FILE, feed_file, write_chunk};
use crate::fault::Fault;
use crate::machine::load;
use crate::outbox::{Outbox, Pin};
use crate::storage::partial::Partial;
use crate::storage::snapshots::{Manifest, Place, ROOT, Snapshots};
use crate::storage::{StorageFault, backup, steps};
pub(crate) use ahead::Ahead;
pub(crate) use pace::Pace;
pub use pace::Spread;

/// The first feature level at which every replica reads snapshots of pieces.
const PIECES_LEVEL: u32 = 4;

/// A snapshot to be written.
pub struct SnapshotJob {
    snapshot: Snapshot,
    outbox: Arc<Outbox>,
    /// For a whole snapshot: prevents deletion of feeds before they are copied.
    _pin: Option<Pin>,
    manifest: Manifest,
    spread: Option<Spread>,
}

impl SnapshotJob {
    /// Creates a job for a state and its feeds. Call it on the thread that acknowledges, if there is one.
    pub(crate) fn of(state: &State, outbox: &Arc<Outbox>, manifest: Manifest) -> Self {
        let pin = (state.feature_level() < PIECES_LEVEL).then(|| outbox.pin());
        Self { snapshot: state.snapshot().to_be_written(), outbox: outbox.clone(), _pin: pin, manifest, spread: None }
    }

    /// Throttles a snapshot of pieces in favour of orders. Without this it runs at full speed, as a restore should.
    #[must_use]
    pub fn spread(self, spread: Spread) -> Self {
        Self { spread: Some(spread), ..self }
    }

    /// Writes the snapshot, and syncs the feeds up to it. The log may then be compacted up to the snapshot.
    ///
    /// # Errors
    /// I/O.
    pub fn write(self, snapshots: &Snapshots) -> Result<Manifest, Fault> {
        if self.snapshot.state().feature_level() < PIECES_LEVEL {
            sync_feeds(&self.outbox)?;
            // Records that left memory lie there as well, and go when they are not needed.
            snapshots.pieces().seal()?;
            return self.write_whole(snapshots);
        }
        let mut pace = Pace::new(snapshots.pieces(), self.spread);
        let saved = self.snapshot.save(&snapshots.store(), &mut || pace.pause());
        steps::done("pieces are written");
        snapshots.pieces().tidy(&mut || pace.pause())?;
        steps::done("pieces are moved");
        let saved = saved.ok_or_else(|| StorageFault::Corrupt("pieces could not be written: see above".to_owned()))?;
        snapshots.pieces().seal()?;
        // Only now, because the snapshot held on to memory until it was saved.
        sync_feeds(&self.outbox)?;
        let mut partial = snapshots.begin("taken")?;
        add_root(&mut partial, &saved.root)?;
        let manifest = partial.finish(self.manifest)?;
        snapshots.keep(manifest.place(), saved.needed);
        Ok(manifest)
    }

    /// Writes the whole state into one file, and copies every feed with pending entries.
    fn write_whole(self, snapshots: &Snapshots) -> Result<Manifest, Fault> {
        let mut partial = snapshots.begin("taken")?;
        partial.add(STATE_FILE, |out| {
            for chunk in self.snapshot.chunks() {
                write_chunk(&chunk, out).map_err(StorageFault::io("could not write", Path::new(STATE_FILE)))?;
            }
            Ok(())
        })?;
        add_feeds(&mut partial, &self.outbox, self.snapshot.state().feed_heads())?;
        Ok(partial.finish(self.manifest)?)
    }
}

fn sync_feeds(outbox: &Outbox) -> Result<(), Fault> {
    outbox.sync()?;
    steps::done("feeds are synced");
    Ok(())
}

fn add_root(partial: &mut Partial, root: &[u8]) -> Result<(), StorageFault> {
    partial.add(ROOT, |out| out.write_all(root).map_err(StorageFault::io("could not write", Path::new(ROOT))))
}

/// Copies every feed with unacknowledged entries.
fn add_feeds(
    partial: &mut Partial,
    outbox: &Outbox,
    feeds: impl IntoIterator<Item = FeedStanding>,
) -> Result<(), StorageFault> {
    for standing in feeds.into_iter().filter(|standing| standing.acknowledged.seq < standing.head.seq) {
        partial.add(&feed_file(&standing.feed.destination), |out| {
            outbox.export(&standing, out).map_err(|fault| StorageFault::Corrupt(fault.to_string()))
        })?;
    }
    Ok(())
}

/// The content of a backup file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupKind {
    /// The whole state. A snapshot of pieces is first rewritten as a temporary whole snapshot.
    Whole,
    /// The snapshot's root. The receiver fetches the pieces that it lacks.
    Incremental,
}

/// Writes a backup of a snapshot. The outbox must have been pinned since before that snapshot.
///
/// # Errors
/// I/O and damage; feeds that lost entries since the snapshot.
pub fn back_up(
    snapshots: &Snapshots,
    place: Place,
    outbox: &Arc<Outbox>,
    kind: BackupKind,
    out: &mut dyn Write,
) -> Result<Manifest, Fault> {
    let _hold = snapshots.hold(place);
    let Some(needed) = snapshots.needed(place)? else { return Ok(backup::write(snapshots, place, out)?) };
    let (manifest, root) = (snapshots.manifest(place)?, snapshots.read(place, ROOT)?);
    let (beside, feeds) = (snapshots.beside()?, needed.feeds(&root)?);
    match kind {
        BackupKind::Whole => {
            let snapshot = load(snapshots, place, &manifest)?.snapshot().to_be_written();
            SnapshotJob { snapshot, outbox: outbox.clone(), _pin: None, manifest, spread: None }
                .write_whole(beside.snapshots())?;
        }
        BackupKind::Incremental => {
            let mut partial = beside.snapshots().begin("taken")?;
            add_root(&mut partial, &root)?;
            add_feeds(&mut partial, outbox, feeds.iter().cloned())?;
            partial.finish(manifest)?;
        }
    }
    // After the copy, because entries are only ever removed.
    feeds.iter().try_for_each(|standing| outbox.check_unacknowledged(standing))?;
    Ok(backup::write(beside.snapshots(), place, out)?)
}

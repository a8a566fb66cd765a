//! Takes snapshots and compacts the log.
//!
//! A snapshot is written on its own thread, from a clone of the state that shares all unchanged records. The log is compacted only after the
//! snapshot is synced, and keeps a tail.
//!
//! The next snapshot waits until the log has grown by as many bytes as the previous snapshot wrote. After a cheap snapshot ([`CHEAP`]) there is no
//! such wait. An incremental snapshot (made of *pieces*) waits at most until the log reaches its configured size. It writes only changes, so a longer
//! wait would just enlarge the snapshot and the log that a restart replays. A snapshot of the whole state costs the same however long it waits, so
//! the log may grow to [`LONGEST_WHOLE`] times its configured size.
//!
//! Replicas apply the same log at the same time, so they stagger their snapshots. After a start, the first snapshots are spread over one snapshot
//! interval, and later snapshots stay apart. So snapshots never slow orders on a majority at once by competing for processors and disks.

use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use super::{Control, Driver, Peers, SnapshotPolicy};
use crate::fault::Fault;
use crate::storage::snapshots::{Manifest, Place, ROOT, Snapshots};
use crate::taking::Spread;

/// Snapshots that write at most this many bytes count as free.
const CHEAP: u64 = 4 << 20;
/// A log this many times its configured size is compacted even by a whole snapshot, because a restart replays it.
const LONGEST_WHOLE: u64 = 4;
/// How long a stopping replica waits for its snapshot. The next start removes an unfinished one.
const STOP_PATIENCE: Duration = Duration::from_secs(5);

/// A snapshot that is being written.
pub(super) struct Running {
    spread: Spread,
    /// Closes after the last write.
    written: Receiver<()>,
}

impl Running {
    /// Waits for the last write, because this process may open the folder again.
    pub(super) fn finish(self) {
        self.spread.hurry();
        let _ = self.written.recv_timeout(STOP_PATIENCE);
    }
}

/// Bytes that snapshots write.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Costs {
    /// Bytes written for the last snapshot, also ahead of it; `None`: no snapshot since the start.
    last: Option<u64>,
    /// Total bytes of pieces written when the last snapshot was taken or installed.
    before: u64,
    /// The last snapshot wrote the whole state, as groups below feature level 4 do.
    whole: bool,
}

impl Costs {
    fn taken(&mut self, manifest: &Manifest, snapshots: &Snapshots) {
        let files: u64 = manifest.files.iter().map(|file| file.bytes).sum();
        self.whole = !manifest.has(ROOT);
        let before = std::mem::replace(&mut self.before, snapshots.pieces().written());
        self.last = Some(files + if self.whole { 0 } else { self.before - before });
    }

    /// Received and scrubbed pieces are no cost of the next snapshot.
    pub(super) fn installed(&mut self, snapshots: &Snapshots) {
        self.before = snapshots.pieces().written();
    }
}

/// Scales logged entries or bytes by a voter's rank, to stagger the voters' first snapshots.
fn spread(logged: u64, rank: usize, voters: usize) -> u64 {
    let voters = voters.max(1) as u64;
    logged.saturating_mul(voters) / (voters + rank as u64)
}

impl SnapshotPolicy {
    /// Whether enough was logged to justify a snapshot, assuming that it costs as much as the last.
    fn is_due(&self, entries: u64, bytes: u64, costs: Costs) -> bool {
        let asked = entries >= self.every_entries || bytes >= self.every_bytes;
        let last = costs.last.unwrap_or(0);
        let longest = self.every_bytes.saturating_mul(if costs.whole { LONGEST_WHOLE } else { 1 });
        asked && (last <= CHEAP || bytes >= last.min(longest))
    }
}

impl<P: Peers> Driver<P> {
    /// The number of voters before this replica.
    pub(super) fn rank(&self) -> usize {
        self.replica.members().conf.voters.iter().take_while(|voter| **voter != self.identity.replica_id).count()
    }

    /// Begins a snapshot when one is due.
    pub(super) fn maybe_snapshot(&mut self) -> Result<(), Fault> {
        let policy = self.options.snapshots;
        let (index, term) = self.replica.applied();
        let entries = index.saturating_sub(self.last_snapshot.index);
        let counted = |logged| match self.snapshot_costs.last {
            Some(_) => logged,
            None => spread(logged, self.rank(), self.replica.members().conf.voters.len()),
        };
        let is_due = policy.is_due(counted(entries), counted(self.applied_bytes), self.snapshot_costs);
        if let Some(running) = &self.snapshotting {
            running.spread.keep_up_with(self.applied_bytes);
            // The next snapshot is wanted now, or is due soon.
            if self.snapshot_wanted || self.applied_bytes >= policy.every_bytes / 2 {
                running.spread.hurry();
            }
            return Ok(());
        }
        if entries == 0 || self.scrub.step.is_some() || !(self.snapshot_wanted || is_due) {
            return Ok(());
        }
        let Some(control) = self.control.upgrade() else { return Ok(()) };
        let place = Place { index, term };
        let interval = std::mem::replace(&mut self.snapshot_begun, Instant::now()).elapsed();
        let expected = self.snapshot_costs.last.unwrap_or(0).max(self.applied_bytes);
        let spread = if self.snapshot_wanted { Spread::default() } else { Spread::new(expected, interval) };
        let job = self.machine.begin_snapshot(self.identity, place, self.replica.members()).spread(spread.clone());
        let snapshots = self.snapshots.clone();
        self.ahead.skip(&self.machine.state().read());
        let (writing, written) = channel();
        self.snapshotting = Some(Running { spread, written });
        self.snapshot_wanted = false;
        self.applied_bytes = 0;
        let write = move || {
            let taken = job.write(&snapshots);
            drop(writing);
            // The driver has stopped when this fails: nobody is left to tell.
            let _ = control.blocking_send(Control::SnapshotTaken { place, taken });
        };
        let is_begun = self.snapshot_worker.offer(write);
        debug_assert!(is_begun, "the last snapshot has ended, so no job waits");
        Ok(())
    }

    /// Handles a snapshot that was written and synced, or that failed.
    pub(super) fn snapshot_taken(&mut self, place: Place, taken: Result<Manifest, Fault>) -> Result<(), Fault> {
        self.snapshotting = None;
        if place <= self.last_snapshot {
            // A newer one was installed meanwhile, and may have replaced feeds while this one was written.
            return Ok(());
        }
        let manifest = taken?;
        let before = std::mem::replace(&mut self.last_snapshot, place);
        self.log.offer_snapshot(manifest.announcement()?);
        // Behind the snapshot only, which is synced, and so are the feeds up to it.
        // A peer that is being sent an older one goes on from there, and would otherwise need this one as well, and so on.
        let sent = self.transfers.values().map(|(hold, _)| hold.place().index).min().unwrap_or(place.index);
        self.log.compact(place.index.saturating_sub(self.options.snapshots.keep_entries).min(sent))?;
        self.snapshot_costs.taken(&manifest, &self.snapshots);
        tracing::info!(index = place.index, written = self.snapshot_costs.last.unwrap_or(0), "took a snapshot");
        let (log, snapshots, earlier) = (self.log.clone(), self.snapshots.clone(), self.purge.take());
        let purge = std::thread::Builder::new()
            .name("log-purge".to_owned())
            .spawn(move || {
                // A scrub and a stop wait for the latest purge only.
                drop(earlier.map(std::thread::JoinHandle::join));
                if let Err(error) = snapshots.remove_before(before).and_then(|()| log.purge()) {
                    tracing::warn!(%error, "old snapshots, or old files of the log, could not be removed: the disk fills up");
                }
            })
            .map_err(Fault::Thread)?;
        self.purge = Some(purge);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopping_replica_waits_for_the_last_write_of_its_snapshot() {
        let ((writing, written), (write, disk)) = (channel(), channel());
        std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(20));
            write.send("root").unwrap();
            drop(writing);
        });
        Running { spread: Spread::default(), written }.finish();
        assert_eq!(disk.try_recv(), Ok("root"));
    }

    #[test]
    fn pieces_saved_ahead_count_for_their_snapshot_and_received_pieces_do_not() {
        let folder = tempfile::tempdir().unwrap();
        let (snapshots, mut costs) = (Snapshots::open(folder.path()).unwrap(), Costs::default());
        let manifest = serde_json::json!({
            "format": 1, "group": 1, "incarnation": 1, "index": 9, "term": 1, "voters": [1], "learners": [],
            "files": [{ "name": ROOT, "bytes": 7, "crc32": 0, "sha256": "" }],
        });
        let manifest = serde_json::from_value(manifest).unwrap();
        let put = |bytes: usize| snapshots.store().put(&vec![1; bytes]).unwrap();
        put(5_000);
        costs.installed(&snapshots);
        for bytes in [300, 20] {
            put(bytes);
            costs.taken(&manifest, &snapshots);
            assert_eq!(costs.last, Some(7 + bytes as u64));
        }
    }

    #[test]
    fn a_whole_snapshot_writes_no_more_than_was_logged_unless_the_log_grows_too_long() {
        let policy = SnapshotPolicy { every_entries: 100, every_bytes: 64 << 20, keep_entries: 10 };
        let costs = |last: u64| Costs { last: Some(last << 20), before: 0, whole: true };
        let due = |entries, mib: u64, last| policy.is_due(entries, mib << 20, costs(last));
        assert!(due(100, 0, 0) && due(100, 0, 4) && !due(99, 63, 0), "as often as asked for while it is cheap");
        assert!(due(1, 64, 0));
        assert!(!due(1_000, 19, 20) && due(1_000, 20, 20), "as much was logged as it writes");
        assert!(!due(1_000, 255, 10_000) && due(1_000, 256, 10_000), "however much it writes");
    }

    /// New orders take more bytes in a snapshot than in the log, so each snapshot writes more than was logged for it.
    #[test]
    fn snapshots_of_pieces_do_not_drift_apart_under_steady_orders() {
        let policy = SnapshotPolicy { every_entries: 100, every_bytes: 64 << 20, keep_entries: 10 };
        let mut costs = Costs::default();
        let mut logged = Vec::new();
        for _ in 0..6 {
            let mib = (1..).find(|mib| policy.is_due(mib * 20, mib << 20, costs)).unwrap();
            costs.last = Some((3 * mib) << 20);
            logged.push(mib);
        }
        assert_eq!(logged, [5, 15, 45, 64, 64, 64], "MiB of log that a restart replays at most");
    }

    #[test]
    fn first_snapshots_of_voters_are_spread_over_the_distance_between_two() {
        let policy = SnapshotPolicy { every_entries: 60, every_bytes: 64 << 20, keep_entries: 10 };
        let first = |rank| (0..).find(|entries| policy.is_due(spread(*entries, rank, 3), 0, Costs::default()));
        assert_eq!([0, 1, 2].map(first), [Some(60), Some(80), Some(100)]);
        assert_eq!(spread(60, 0, 0), 60, "before the members are known");
    }
}

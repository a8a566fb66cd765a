//! Scrubs the replica's folder: deletes or rewrites the files that may hold words which the state no longer has.
//!
//! ```text
//!   due ──> a snapshot ──> followers catch up ──> feeds, log, older snapshots ──> packs, a part at a time ──> next due time
//! ```
//!
//! Each step runs on a thread of its own, and never beside a snapshot or a purge. After a crash the stored time is still due, so the scrub repeats.
//!
//! Limits: a scrub copies the whole state on disk. It runs every 30 days, and minutes after an erasure, but at most once a day between two starts.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

use stockmesh_coordinator_core::FeedStanding;

use super::{CATCH_UP_TICKS, Driver, Peers};
use crate::fault::Fault;
use crate::outbox::reads_again;
use crate::storage::StorageFault;
use crate::storage::snapshots::Place;
use crate::taking::{Pace, Spread};

const MINUTE_MS: i64 = 60_000;
const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
/// Longest time between two scrubs. A hold's note ends without an erasure.
const PERIOD_MS: i64 = 30 * DAY_MS;

pub(super) struct Scrub {
    /// Holds `due_ms`, except during a scrub.
    file: PathBuf,
    due_ms: i64,
    earliest_ms: i64,
    /// The minute in which the feeds' retention was last applied.
    minute: i64,
    phase: Phase,
    /// Words may have left the state since the last tick.
    pub is_wanted: bool,
    /// The running step. It returns whether it was the last.
    pub step: Option<JoinHandle<Result<bool, Fault>>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Idle,
    /// Waits for a snapshot that covers `index`, and then gives followers `ticks` to read the log.
    Covering {
        index: u64,
        ticks: u32,
    },
    Moving,
}

impl Scrub {
    /// A used folder without a readable due time, such as an earlier release's, is scrubbed soon.
    pub fn open(data_dir: &Path, is_fresh: bool, now_ms: i64) -> Result<Self, StorageFault> {
        let file = data_dir.join("scrub-due");
        let stored = std::fs::read_to_string(&file).ok().and_then(|text| text.strip_suffix('\n')?.parse().ok());
        let due_ms = stored.unwrap_or(i64::MAX).min(now_ms + PERIOD_MS);
        let (minute, is_wanted) = (now_ms / MINUTE_MS, stored.is_none() && !is_fresh);
        let scrub = Self { file, due_ms, earliest_ms: 0, minute, phase: Phase::Idle, is_wanted, step: None };
        if is_fresh {
            scrub.store()?;
        }
        Ok(scrub)
    }

    fn store(&self) -> Result<(), StorageFault> {
        std::fs::File::create(&self.file)
            .and_then(|mut file| writeln!(file, "{}", self.due_ms).and_then(|()| file.sync_all()))
            .map_err(StorageFault::io("could not write", &self.file))
    }
}

impl<P: Peers> Driver<P> {
    /// Advances the scrub. Call it every tick.
    pub(super) fn scrub(&mut self) -> Result<(), Fault> {
        let now_ms = (self.options.clock)();
        if std::mem::replace(&mut self.scrub.minute, now_ms / MINUTE_MS) != now_ms / MINUTE_MS {
            self.expire_feeds()?;
        }
        if std::mem::take(&mut self.scrub.is_wanted) {
            // The delay gathers an erasure's commands, and keeps the voters' scrubs apart.
            let wanted_ms = (now_ms + (1 + self.rank() as i64) * MINUTE_MS).max(self.scrub.earliest_ms);
            if wanted_ms < self.scrub.due_ms {
                self.scrub.due_ms = wanted_ms;
                if self.scrub.phase == Phase::Idle {
                    self.scrub.store()?;
                }
            }
        }
        if let Some(step) = self.scrub.step.take_if(|step| step.is_finished()) {
            // The next step waits for the next tick, so that a due snapshot goes first.
            return self.step_ended(step.join().map_err(|_| Fault::Panicked("scrub"))?);
        }
        let is_purging = self.purge.as_ref().is_some_and(|purge| !purge.is_finished());
        let may_step = self.scrub.step.is_none() && self.snapshotting.is_none() && !is_purging;
        match self.scrub.phase {
            Phase::Idle if now_ms >= self.scrub.due_ms => {
                let index = self.replica.applied().0;
                (self.scrub.due_ms, self.scrub.earliest_ms) = (now_ms + PERIOD_MS, now_ms + DAY_MS);
                self.scrub.phase = Phase::Covering { index, ticks: CATCH_UP_TICKS };
                self.snapshot_wanted |= self.last_snapshot.index < index;
            }
            Phase::Covering { index, .. } if self.last_snapshot.index < index => {}
            Phase::Covering { index, ticks: ticks @ 1.. } => {
                self.scrub.phase = Phase::Covering { index, ticks: ticks - 1 };
            }
            // A backup or a transfer needs its older snapshot. A start takes no snapshot beyond the log on disk.
            Phase::Covering { index, .. }
                if may_step
                    && !self.snapshots.is_held_before(index)
                    && self.log.has_written(self.last_snapshot.index) =>
            {
                self.log.compact(index)?;
                self.begin_step(Some(index))?;
            }
            Phase::Moving if may_step => self.begin_step(None)?,
            Phase::Idle | Phase::Covering { .. } | Phase::Moving => {}
        }
        Ok(())
    }

    /// Repeats the latest acknowledgements, because an idle feed gets no new one to remove its files.
    fn expire_feeds(&self) -> Result<(), Fault> {
        let state = self.machine.state();
        let state = state.read();
        let retained = state.feed_heads().filter(|standing| reads_again(&standing.feed.destination));
        for FeedStanding { feed, acknowledged, .. } in retained {
            self.machine.outbox().acknowledge(&feed.destination, acknowledged.seq, state.log_time())?;
        }
        Ok(())
    }

    /// The first step gets the index up to which the log is compacted.
    fn begin_step(&mut self, compacted: Option<u64>) -> Result<(), Fault> {
        let (outbox, log, snapshots) = (self.machine.outbox().clone(), self.log.clone(), self.snapshots.clone());
        let step = move || {
            let pieces = snapshots.pieces();
            if let Some(index) = compacted {
                outbox.close_segments()?;
                // First the log: until its compaction is durable, a start may need an older snapshot.
                log.scrub()?;
                snapshots.remove_before(Place { index, term: 0 })?;
                pieces.retire_packs();
            }
            let mut pace = Pace::new(pieces, Some(Spread::default()));
            Ok(pieces.empty_retired(&mut || pace.pause())?)
        };
        self.scrub.step =
            Some(std::thread::Builder::new().name("scrub".to_owned()).spawn(step).map_err(Fault::Thread)?);
        self.scrub.phase = Phase::Moving;
        Ok(())
    }

    fn step_ended(&mut self, is_last: Result<bool, Fault>) -> Result<(), Fault> {
        self.snapshot_costs.installed(&self.snapshots);
        match is_last {
            Ok(false) => return Ok(()),
            Ok(true) => tracing::info!("scrubbed the folder"),
            // A stop would repeat at every start, though no order may ever need the damaged piece.
            Err(Fault::Storage(fault)) => {
                tracing::error!(%fault, "erased words may remain in old files: check the disk. The next try is in a day");
                self.scrub.due_ms = self.scrub.earliest_ms;
            }
            Err(fault) => return Err(fault),
        }
        // A second snapshot gives a start one to fall back on again.
        self.snapshot_wanted = true;
        self.scrub.phase = Phase::Idle;
        Ok(self.scrub.store()?)
    }
}

//! Schedules scrubs of the replica's folder. A scrub deletes or rewrites the files that may hold words which the state no longer has.
//!
//! ```text
//!   due ──> a snapshot ──> followers catch up ──> log, older snapshots ──> feeds and packs, a part at a time ──> next due time
//! ```
//!
//! Each step runs on a thread of its own, and never beside a snapshot or a purge. After a crash the stored time is still due, so the scrub repeats.
//!
//! Limits: a scrub copies the whole state on disk. It runs every 30 days, and within a minute of an erasure if the [`Budget`] allows.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use stockmesh_coordinator_core::FeedStanding;

use super::{CATCH_UP_TICKS, Driver, Peers};
use crate::fault::Fault;
use crate::outbox::reads_again;
use crate::scrub::ScrubJob;
use crate::storage::StorageFault;

const MINUTE_MS: i64 = 60_000;
const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
/// Longest time between two scrubs. A hold's note ends without an erasure.
const PERIOD_MS: i64 = 30 * DAY_MS;
/// Gathers an erasure's commands, and keeps the voters' scrubs apart.
const DELAY_MS: i64 = 15_000;

/// Limits scrubs to 1 % of the time. A minute of work can be saved up, so a small replica's scrubs never wait.
struct Budget {
    /// When the work so far is earned.
    earned: Instant,
}

impl Budget {
    const PARTS: u32 = 100;
    const SAVED: Duration = Duration::from_secs(60);

    fn spend(&mut self, now: Instant, work: Duration) {
        self.earned = self.earned.max(now) + work * Self::PARTS;
    }

    fn allows(&self, now: Instant) -> bool {
        self.earned <= now + Self::SAVED * Self::PARTS
    }
}

/// A step's duration, and the rest of its job; `None`: it was the last.
type Stepped = (Duration, Result<Option<ScrubJob>, Fault>);

pub(super) struct Scrub {
    /// Holds `due_ms`, except during a scrub.
    file: PathBuf,
    due_ms: i64,
    budget: Budget,
    /// The minute in which the feeds' retention was last applied.
    minute: i64,
    phase: Phase,
    /// Words may have left the state since the last tick.
    pub is_wanted: bool,
    /// The job between two steps.
    job: Option<ScrubJob>,
    pub step: Option<JoinHandle<Stepped>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Idle,
    /// Waits for a snapshot that covers `index`, and then gives lagging followers `ticks` to read the log.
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
        let budget = Budget { earned: Instant::now() };
        let scrub = Self { file, due_ms, budget, minute, phase: Phase::Idle, is_wanted, job: None, step: None };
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
            let wanted_ms = now_ms + (1 + self.rank() as i64) * DELAY_MS;
            if wanted_ms < self.scrub.due_ms {
                self.scrub.due_ms = wanted_ms;
                if self.scrub.phase == Phase::Idle {
                    self.scrub.store()?;
                }
            }
        }
        if let Some(step) = self.scrub.step.take_if(|step| step.is_finished()) {
            let (work, rest) = step.join().map_err(|_| Fault::Panicked("scrub"))?;
            self.scrub.budget.spend(Instant::now(), work);
            // The next step waits for the next tick, so that a due snapshot goes first.
            return self.step_ended(rest, now_ms);
        }
        let is_purging = self.purge.as_ref().is_some_and(|purge| !purge.is_finished());
        let may_step = self.scrub.step.is_none() && self.snapshotting.is_none() && !is_purging;
        match self.scrub.phase {
            Phase::Idle if now_ms >= self.scrub.due_ms && self.scrub.budget.allows(Instant::now()) => {
                let index = self.replica.applied().0;
                self.scrub.due_ms = now_ms + PERIOD_MS;
                self.scrub.phase = Phase::Covering { index, ticks: CATCH_UP_TICKS };
                self.snapshot_wanted |= self.last_snapshot.index < index;
            }
            Phase::Covering { index, .. } if self.last_snapshot.index < index => {}
            Phase::Covering { index, ticks: ticks @ 1.. } if self.has_follower_before(index) => {
                self.scrub.phase = Phase::Covering { index, ticks: ticks - 1 };
            }
            // A backup or a transfer needs its older snapshot. A start takes no snapshot beyond the log on disk.
            Phase::Covering { index, .. }
                if may_step
                    && !self.snapshots.is_held_before(index)
                    && self.log.has_written(self.last_snapshot.index) =>
            {
                self.log.compact(index)?;
                self.scrub.job = Some(ScrubJob::new(&self.machine, &self.log, &self.snapshots, index));
                self.begin_step()?;
            }
            Phase::Moving if may_step => self.begin_step()?,
            Phase::Idle | Phase::Covering { .. } | Phase::Moving => {}
        }
        Ok(())
    }

    fn has_follower_before(&self, index: u64) -> bool {
        let mut members = self.replica.members().addresses();
        members.any(|(member, _)| self.replica.matched(member).is_some_and(|matched| matched < index))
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

    fn begin_step(&mut self) -> Result<(), Fault> {
        let Some(mut job) = self.scrub.job.take() else { return Ok(()) };
        let step = move || {
            let begun = Instant::now();
            let rest = job.step().map(|is_last| (!is_last).then_some(job));
            (begun.elapsed(), rest)
        };
        self.scrub.step =
            Some(std::thread::Builder::new().name("scrub".to_owned()).spawn(step).map_err(Fault::Thread)?);
        self.scrub.phase = Phase::Moving;
        Ok(())
    }

    fn step_ended(&mut self, rest: Result<Option<ScrubJob>, Fault>, now_ms: i64) -> Result<(), Fault> {
        self.snapshot_costs.installed(&self.snapshots);
        match rest {
            Ok(Some(job)) => {
                self.scrub.job = Some(job);
                return Ok(());
            }
            Ok(None) => tracing::info!("scrubbed the folder"),
            // A stop would repeat at every start, though no order may ever need the damaged piece.
            Err(Fault::Storage(fault)) => {
                tracing::error!(%fault, "erased words may remain in old files: check the disk. The next try is in a day");
                self.scrub.due_ms = self.scrub.due_ms.min(now_ms + DAY_MS);
            }
            Err(fault) => return Err(fault),
        }
        // A second snapshot gives a start one to fall back on again.
        self.snapshot_wanted = true;
        self.scrub.phase = Phase::Idle;
        Ok(self.scrub.store()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cheap_scrubs_never_wait_and_costly_ones_take_a_hundredth_of_the_time() {
        let (begun, seconds) = (Instant::now(), Duration::from_secs);
        let mut budget = Budget { earned: begun };
        for _ in 0..10 {
            budget.spend(begun, seconds(5));
            assert!(budget.allows(begun));
        }
        // A quiet month saves no more than the minute.
        let later = begun + seconds(30 * 86_400);
        budget.spend(later, seconds(600));
        assert_eq!([53_999, 54_000].map(|waited| budget.allows(later + seconds(waited))), [false, true]);
    }
}

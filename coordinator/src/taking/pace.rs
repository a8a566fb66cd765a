//! Throttles a snapshot in favour of orders. It syncs a little at a time, and then rests as long as it has worked.
//!
//! That alone takes half a processor, which delays orders. So a routine snapshot is also spread over a part of the time until the next one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::storage::gradual::SYNCED_AT_ONCE;
use crate::storage::pieces::Pieces;

/// Longest rest after a sync.
const REST: Duration = Duration::from_millis(50);
/// Longest spread, because changed records take their memory twice until the snapshot ends.
const LONGEST: Duration = Duration::from_secs(8);
/// Bytes a second that orders hardly notice. No snapshot is slowed below this rate.
const SLOWEST: u64 = 8 << 20;

/// The least time for a snapshot's expected bytes. Half as many again keep that pace, because a snapshot often outgrows the last. Further bytes are
/// not slowed. The default slows nothing.
#[derive(Clone, Debug, Default)]
pub struct Spread {
    bytes: u64,
    period: Duration,
    /// Shared by clones.
    is_hurried: Arc<AtomicBool>,
}

impl Spread {
    /// Spreads `bytes` over a quarter of the `interval` between snapshots. So the snapshots of three replicas stay apart.
    #[must_use]
    pub fn new(bytes: u64, interval: Duration) -> Self {
        let slowest = Duration::from_secs_f64(bytes as f64 / SLOWEST as f64);
        Self { bytes, period: (interval / 4).min(slowest).min(LONGEST * 2 / 3), is_hurried: Arc::default() }
    }

    /// Ends the spread, because somebody waits for the snapshot.
    pub fn hurry(&self) {
        self.is_hurried.store(true, Ordering::Relaxed);
    }

    /// The least time for the first `written` bytes.
    fn time_for(&self, written: u64) -> Duration {
        if self.is_hurried.load(Ordering::Relaxed) {
            return Duration::ZERO;
        }
        self.period.mul_f64(written.min(self.bytes + self.bytes / 2) as f64 / self.bytes.max(1) as f64)
    }
}

pub(super) struct Pace<'a> {
    pieces: &'a Pieces,
    /// `None`: no order waits, so nothing is throttled.
    spread: Option<Spread>,
    /// The snapshot's start, and the store's written bytes then.
    begun: (Instant, u64),
    /// End of the last rest.
    since: Instant,
    /// Time worked since the last sync, less the rests.
    owed: Duration,
}

impl<'a> Pace<'a> {
    pub fn new(pieces: &'a Pieces, spread: Option<Spread>) -> Self {
        let since = Instant::now();
        Self { pieces, spread, begun: (since, pieces.written()), since, owed: Duration::ZERO }
    }

    /// Call it after each write.
    pub fn pause(&mut self) {
        let Some(spread) = &self.spread else { return };
        // The snapshot's seal reports a failure.
        let has_synced = self.pieces.sync_beyond(SYNCED_AT_ONCE).unwrap_or(false);
        self.owed += self.since.elapsed();
        let (begun, before) = self.begun;
        let due = spread.time_for(self.pieces.written().saturating_sub(before));
        let mut rest = due.saturating_sub(begun.elapsed());
        if has_synced {
            rest = rest.max(std::mem::take(&mut self.owed).min(REST));
        } else {
            self.owed = self.owed.saturating_sub(rest);
        }
        std::thread::sleep(rest);
        self.since = Instant::now();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_snapshot_can_be_hurried() {
        let of_driver = Spread::new(80 << 20, Duration::from_secs(20));
        let of_job = of_driver.clone();
        assert!(!of_job.time_for(1 << 20).is_zero());
        of_driver.hurry();
        assert!(of_job.time_for(1 << 20).is_zero());
    }

    #[test]
    fn a_snapshot_is_spread_evenly_and_within_bounds() {
        let ms = |expected_mib: u64, interval_s, written_mib: u64| {
            Spread::new(expected_mib << 20, Duration::from_secs(interval_s)).time_for(written_mib << 20).as_millis()
        };
        assert_eq!([0, 20, 80].map(|written| ms(80, 20, written)), [0, 1_250, 5_000]);
        assert_eq!([100, 120, 5_000].map(|written| ms(80, 20, written)), [6_250, 7_500, 7_500], "unexpected bytes");
        assert_eq!(ms(1, 86_400, 1), 125, "a small snapshot after a quiet day");
        assert_eq!([5_000, 9_000].map(|written| ms(5_000, 86_400, written)), [5_333, 7_999], "a large one");
        assert_eq!(ms(0, 20, 80), 0);
        assert_eq!(Spread::default().time_for(u64::MAX), Duration::ZERO);
    }
}

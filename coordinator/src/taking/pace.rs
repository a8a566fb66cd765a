//! Throttles a snapshot in favour of orders. It syncs a little at a time, and then rests as long as it has worked.
//!
//! That alone takes half a processor, which delays orders. So a routine snapshot is also spread over a part of the time until the next one.
//! It keeps up with the log, because orders that arrive meanwhile take more memory.
//!
//! Limits: a routine snapshot is spread over up to 8 s. A stopping replica waits up to 5 s for its snapshot.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::storage::gradual::SYNCED_AT_ONCE;
use crate::storage::pieces::Pieces;

/// Longest rest after a sync.
const REST: Duration = Duration::from_millis(50);
/// Longest spread, because changed records take their memory twice until the snapshot ends.
const LONGEST: Duration = Duration::from_secs(8);
/// Bytes a second that orders hardly notice. No snapshot is slowed below this rate.
const SLOWEST: u64 = 8 << 20;
/// A snapshot takes one of so many parts of an interval. So the snapshots of three replicas stay apart.
const PARTS: u32 = 4;
/// A resting snapshot checks its pace this often.
const CHECKED: Duration = Duration::from_millis(10);

/// The least time for a snapshot's expected bytes. Half as many again keep that pace, because a snapshot often outgrows the last. Further bytes are
/// not slowed. The default slows nothing.
#[derive(Clone, Debug, Default)]
pub struct Spread {
    bytes: u64,
    period: Duration,
    /// So many bytes are not slowed. Shared by clones.
    hurried: Arc<AtomicU64>,
}

impl Spread {
    /// Spreads `bytes` over a part of the `interval` between snapshots.
    #[must_use]
    pub fn new(bytes: u64, interval: Duration) -> Self {
        let slowest = Duration::from_secs_f64(bytes as f64 / SLOWEST as f64);
        Self { bytes, period: (interval / PARTS).min(slowest).min(LONGEST * 2 / 3), hurried: Arc::default() }
    }

    /// Ends the spread, because somebody waits for the snapshot.
    pub fn hurry(&self) {
        self.hurried.store(u64::MAX, Ordering::Relaxed);
    }

    /// Notes the bytes logged since the snapshot began. A snapshot that began in a quiet time so speeds up in a peak.
    pub fn keep_up_with(&self, logged: u64) {
        self.hurried.fetch_max(logged.saturating_mul(PARTS.into()), Ordering::Relaxed);
    }

    /// The least time for the first `written` bytes.
    fn time_for(&self, written: u64) -> Duration {
        if written <= self.hurried.load(Ordering::Relaxed) {
            return Duration::ZERO;
        }
        self.period.mul_f64(written.min(self.bytes + self.bytes / 2) as f64 / self.bytes.max(1) as f64)
    }
}

pub(crate) struct Pace<'a> {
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
        let ((begun, before), resting) = (self.begun, Instant::now());
        let written = self.pieces.written().saturating_sub(before);
        while let Some(early) = spread.time_for(written).checked_sub(begun.elapsed()).filter(|early| !early.is_zero()) {
            std::thread::sleep(early.min(CHECKED));
        }
        if has_synced {
            std::thread::sleep(std::mem::take(&mut self.owed).min(REST).saturating_sub(resting.elapsed()));
        } else {
            self.owed = self.owed.saturating_sub(resting.elapsed());
        }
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
        of_driver.keep_up_with(0);
        assert!(of_job.time_for(1 << 20).is_zero());
    }

    #[test]
    fn a_snapshot_keeps_up_with_a_peak_of_orders() {
        let spread = Spread::new(80 << 20, Duration::from_secs(3_600));
        spread.keep_up_with(2 << 20);
        assert_eq!([8, 9].map(|mib| spread.time_for(mib << 20).is_zero()), [true, false]);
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

//! Amazon's rate limits: a token bucket for each operation.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::lock;

/// Share of a rate that is used. Requests do not arrive as evenly as they leave.
const MARGIN: f64 = 0.9;
/// A waiter looks again this often, because an answer may raise the rate.
const LONGEST_SLEEP: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    Marketplaces,
    SearchOrders,
    GetOrder,
    ConfirmShipment,
    SearchListings,
    PatchListing,
    ListReports,
    GetDocument,
    GetStock,
}

impl Operation {
    /// The published requests per second and burst.
    fn plan(self) -> (f64, f64) {
        match self {
            Self::Marketplaces => (0.016, 15.0),
            Self::SearchOrders => (0.0056, 20.0),
            Self::GetOrder => (0.5, 30.0),
            Self::ConfirmShipment => (2.0, 10.0),
            Self::SearchListings | Self::PatchListing => (5.0, 5.0),
            Self::ListReports => (0.0222, 10.0),
            Self::GetDocument => (0.0167, 15.0),
            Self::GetStock => (2.0, 2.0),
        }
    }
}

struct Bucket {
    per_second: f64,
    burst: f64,
    tokens: f64,
    filled: Instant,
    /// The last turn that was given to a request that was put off.
    booked: Instant,
}

impl Bucket {
    fn new(operation: Operation, now: Instant) -> Self {
        let (per_second, burst) = operation.plan();
        Self { per_second, burst, tokens: burst, filled: now, booked: now }
    }

    fn fill(&mut self, now: Instant) {
        let seconds = now.saturating_duration_since(self.filled).as_secs_f64();
        (self.tokens, self.filled) = ((self.tokens + seconds * self.per_second * MARGIN).min(self.burst), now);
    }

    /// Takes a token, or returns the time until there is one.
    fn take(&mut self, now: Instant) -> Result<(), Duration> {
        self.fill(now);
        if self.tokens < 1.0 {
            return Err(Duration::from_secs_f64((1.0 - self.tokens) / (self.per_second * MARGIN)));
        }
        self.tokens -= 1.0;
        Ok(())
    }

    /// `None`: a token is there. Otherwise the time until a turn, after all that were given before.
    fn put_off(&mut self, now: Instant) -> Option<Duration> {
        self.fill(now);
        if self.tokens >= 1.0 {
            return None;
        }
        self.booked = self.booked.max(now) + Duration::from_secs_f64(1.0 / (self.per_second * MARGIN));
        Some(self.booked - now)
    }

    fn note(&mut self, stated_rate: Option<f64>, is_throttled: bool, now: Instant) {
        self.fill(now);
        self.per_second = stated_rate.filter(|rate| (0.001..=10_000.0).contains(rate)).unwrap_or(self.per_second);
        if is_throttled {
            self.tokens = 0.0;
        }
    }
}

#[derive(Default)]
pub struct Limits(Mutex<BTreeMap<Operation, Bucket>>);

impl Limits {
    fn with<T>(&self, operation: Operation, act: impl FnOnce(&mut Bucket, Instant) -> T) -> T {
        let (mut buckets, now) = (lock(&self.0), Instant::now());
        act(buckets.entry(operation).or_insert_with(|| Bucket::new(operation, now)), now)
    }

    /// Waits for the turn of a request.
    pub async fn admit(&self, operation: Operation) {
        while let Err(wait) = self.with(operation, Bucket::take) {
            tokio::time::sleep(wait.min(LONGEST_SLEEP)).await;
        }
    }

    /// The pause after which a request that is in no hurry should be tried; `None`: it would not wait now.
    pub fn put_off(&self, operation: Operation) -> Option<Duration> {
        self.with(operation, Bucket::put_off)
    }

    /// Learns from an answer. Amazon gives some sellers other rates, and a restart forgets the tokens that were used.
    pub fn note(&self, operation: Operation, stated_rate: Option<f64>, is_throttled: bool) {
        self.with(operation, |bucket, now| bucket.note(stated_rate, is_throttled, now));
    }

    /// The time in which Amazon grants this many requests.
    pub fn time_for(&self, operation: Operation, requests: f64) -> Duration {
        self.with(operation, |bucket, _| Duration::from_secs_f64(requests / bucket.per_second))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Requests that are admitted within some seconds, when one is tried ten times a second.
    fn admitted(bucket: &mut Bucket, start: Instant, seconds: u64) -> usize {
        (0..seconds * 10).filter(|tenth| bucket.take(start + Duration::from_millis(tenth * 100)).is_ok()).count()
    }

    #[test]
    fn a_burst_is_followed_by_less_than_the_rate() {
        let start = Instant::now();
        let mut bucket = Bucket::new(Operation::SearchOrders, start);
        // Amazon grants 20 at once, and 20 more in an hour.
        assert_eq!(admitted(&mut bucket, start, 3_600), 20 + 18);
        let next_week = start + Duration::from_secs(7 * 86_400);
        assert_eq!(admitted(&mut bucket, next_week, 10), 20);
    }

    #[test]
    fn requests_that_are_put_off_get_turns_at_the_rate() {
        let start = Instant::now();
        let mut bucket = Bucket::new(Operation::GetOrder, start);
        assert_eq!(bucket.put_off(start), None);
        bucket.note(None, true, start);
        assert_eq!([(); 3].map(|()| bucket.put_off(start).unwrap().as_secs()), [2, 4, 6]);
    }

    #[test]
    fn a_throttled_request_empties_the_bucket_and_a_stated_rate_replaces_the_published_one() {
        let start = Instant::now();
        let mut bucket = Bucket::new(Operation::SearchOrders, start);
        bucket.note(None, true, start);
        assert_eq!(bucket.take(start).map_err(|wait| wait.as_secs()), Err(198));
        for nonsense in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            bucket.note(Some(nonsense), false, start);
        }
        assert_eq!(bucket.take(start).map_err(|wait| wait.as_secs()), Err(198));
        bucket.note(Some(1.0), false, start);
        assert_eq!(admitted(&mut bucket, start, 10), 8);
    }
}

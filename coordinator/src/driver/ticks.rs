//! The driver's ticks, which also come while it never waits.
//!
//! A runtime of one thread fires its timers only when its task waits or yields. A busy driver always finds work, and would go without a tick for
//! most of a second. It would then send no heartbeat, and save no records ahead. So the clock is read before the timer is asked.

use std::pin::Pin;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep};

/// Delay that is the timer's own imprecision. Such a delay does not move later ticks.
const PUNCTUAL: Duration = Duration::from_millis(5);

/// See the module.
pub(super) struct Ticks {
    length: Duration,
    timer: Pin<Box<Sleep>>,
}

impl Ticks {
    /// The first tick is due at once.
    pub(super) fn new(length: Duration) -> Self {
        Self { length, timer: Box::pin(sleep(Duration::ZERO)) }
    }

    /// Waits for the next tick, and returns the time at which it was due. A cancelled wait loses no tick.
    pub(super) async fn next(&mut self) -> Instant {
        let due = self.timer.deadline();
        if Instant::now() < due {
            self.timer.as_mut().await;
        }
        self.timer.as_mut().reset(due + until_next(self.length, due.elapsed()));
        due
    }
}

/// Time from a tick that came `late` to the next one. Ticks that a stall missed are dropped: a burst would start an election for nothing.
fn until_next(length: Duration, late: Duration) -> Duration {
    if late > PUNCTUAL { late + length } else { length }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_task_that_never_waits_gets_its_ticks() {
        let length = Duration::from_millis(2);
        let mut ticks = Ticks::new(length);
        for _ in 0..3 {
            std::thread::sleep(length);
            assert!(ticks.next().now_or_never().is_some());
        }
    }

    #[tokio::test]
    async fn a_cancelled_wait_does_not_move_the_tick() {
        let mut ticks = Ticks::new(Duration::from_secs(3_600));
        ticks.next().await;
        let due = ticks.timer.deadline();
        assert_eq!((ticks.next().now_or_never(), ticks.timer.deadline()), (None, due));
    }

    #[test]
    fn ticks_keep_their_pace_and_a_stall_causes_no_burst() {
        let ms = Duration::from_millis;
        assert_eq!([0, 5, 6, 500].map(|late| until_next(ms(50), ms(late)).as_millis()), [50, 50, 56, 550]);
    }
}

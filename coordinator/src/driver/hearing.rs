//! Detects starved ticks, in which this replica had no processor time to receive from its peers.
//!
//! On a busy machine, messages wait in sockets while the driver's thread counts ticks. The replica would then mistake a live leader for dead, and
//! leadership would keep moving. So each tick starts a small task on the runtime that serves the sockets. The next tick is starved if that task has
//! not run yet, or if the tick itself is late.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::runtime::Handle;

/// See the module.
pub(super) struct Hearing {
    runtime: Handle,
    /// Number of the last task that was started.
    started: u64,
    /// Number of the last task that ran.
    ran: Arc<AtomicU64>,
    /// Delay at which a tick counts as starved.
    late: Duration,
}

impl Hearing {
    /// Watches the current runtime.
    pub(super) fn new(late: Duration) -> Self {
        Self { runtime: Handle::current(), started: 0, ran: Arc::default(), late }
    }

    /// Whether there was time to receive messages since the last tick. `late` is this tick's delay.
    pub(super) fn had_time(&mut self, late: Duration) -> bool {
        let heard = self.ran.load(Ordering::Relaxed) == self.started;
        if heard {
            self.started += 1;
            let (number, ran) = (self.started, self.ran.clone());
            self.runtime.spawn(async move { ran.store(number, Ordering::Relaxed) });
        }
        heard && late < self.late
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_tick_is_starved_when_it_is_late_or_nobody_served_the_sockets() {
        let mut hearing = Hearing::new(Duration::from_millis(25));
        assert!(hearing.had_time(Duration::ZERO));
        assert!(!hearing.had_time(Duration::ZERO), "nothing ran since");
        tokio::task::yield_now().await;
        assert!(hearing.had_time(Duration::from_millis(24)));
        tokio::task::yield_now().await;
        assert!(!hearing.had_time(Duration::from_millis(25)));
        tokio::task::yield_now().await;
        assert!(hearing.had_time(Duration::ZERO));
    }
}

//! The polling interval while a run waits for the network. It grows with the wait, because each poll takes processor time from the network.

use std::time::Duration;

/// Pause at the beginning of a wait.
const SHORTEST: Duration = Duration::from_millis(50);
/// Pause of a long wait.
const LONGEST: Duration = Duration::from_millis(500);
/// A pause is at most the time waited so far, divided by this.
const PART: u32 = 10;

/// The next pause, given the time waited so far.
#[must_use]
pub fn pause(waited: Duration) -> Duration {
    (waited / PART).clamp(SHORTEST, LONGEST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_waits_take_few_looks() {
        let (mut waited, mut looks) = (Duration::ZERO, 0);
        while waited < Duration::from_secs(100) {
            let next = pause(waited);
            assert!(next <= SHORTEST.max(waited / PART), "{next:?} after {waited:?}");
            (waited, looks) = (waited + next, looks + 1);
        }
        assert!(looks < 250, "{looks}");
    }
}

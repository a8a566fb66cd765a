//! Consecutive wrong PINs for one badge, and the resulting lockout.
//!
//! A PIN is short, yet guessing it must take years. So the lockout delay is reset only by the correct PIN or a new PIN, never by waiting.
//! Must not know: the PINs themselves.

/// Wrong PINs in a row before the badge is locked.
const FREE: u32 = 5;
/// First wait; each further wrong PIN doubles it.
const FIRST_WAIT_MS: i64 = 60_000;
const LONGEST_WAIT_MS: i64 = 24 * 3_600_000;

/// Wrong PINs in a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tries {
    /// Number.
    pub wrong: u32,
    /// Time of the last wrong PIN, milliseconds since 1970-01-01T00:00:00Z.
    pub last_ms: i64,
}

impl Tries {
    /// Remaining lockout, milliseconds; 0: the badge is not locked.
    pub fn wait_ms(self, now_ms: i64) -> i64 {
        if self.wrong < FREE {
            return 0;
        }
        let wait_ms = (FIRST_WAIT_MS << (self.wrong - FREE).min(16)).min(LONGEST_WAIT_MS);
        // A clock that was set back does not lock it for longer.
        (self.last_ms + wait_ms - now_ms).clamp(0, wait_ms)
    }

    /// With one more.
    pub fn and_one(self, now_ms: i64) -> Self {
        Self { wrong: self.wrong.saturating_add(1), last_ms: now_ms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guessing_takes_ever_longer() {
        let (mut tries, mut now_ms) = (Tries::default(), 1_000_000);
        let mut minutes = Vec::new();
        for _ in 0..18 {
            now_ms += tries.wait_ms(now_ms);
            tries = tries.and_one(now_ms);
            minutes.push(tries.wait_ms(now_ms) / 60_000);
        }
        assert_eq!(minutes, [0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 1_440, 1_440, 1_440]);
        assert_eq!(tries.wait_ms(0), LONGEST_WAIT_MS, "the clock was set back");
        assert_eq!(tries.wait_ms(now_ms + LONGEST_WAIT_MS), 0);
    }
}

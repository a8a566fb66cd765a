//! The retry policy, as data: the delay before the next try of anything that failed.
//!
//! Must not know: the clock, or what failed.

/// Delays after consecutive failures, milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backoff {
    /// Each delay is a multiple of the one before, up to a limit.
    Exponential {
        /// Delay after the first failure.
        first_ms: i64,
        /// Growth from one failure to the next.
        factor: i64,
        /// Upper limit of all delays.
        longest_ms: i64,
    },
    /// A fixed schedule, whose last delay repeats.
    Schedule(&'static [i64]),
}

impl Backoff {
    /// The same delay after every failure.
    #[must_use]
    pub const fn constant(delay_ms: i64) -> Self {
        Self::Exponential { first_ms: delay_ms, factor: 1, longest_ms: delay_ms }
    }

    /// A delay that doubles with every failure.
    #[must_use]
    pub const fn doubling(first_ms: i64, longest_ms: i64) -> Self {
        Self::Exponential { first_ms, factor: 2, longest_ms }
    }

    /// Delay after a failure that `earlier` failures preceded.
    #[must_use]
    pub fn delay_ms(self, earlier: u32) -> i64 {
        match self {
            Self::Exponential { first_ms, factor, longest_ms } => {
                first_ms.saturating_mul(factor.saturating_pow(earlier)).min(longest_ms)
            }
            Self::Schedule(delays_ms) => delays_ms.get(earlier as usize).or(delays_ms.last()).copied().unwrap_or(0),
        }
    }

    /// Like [`Self::delay_ms`], for callers that give up; `None`: the schedule is used up.
    #[must_use]
    pub fn next_ms(self, earlier: u32) -> Option<i64> {
        match self {
            Self::Exponential { .. } => Some(self.delay_ms(earlier)),
            Self::Schedule(delays_ms) => delays_ms.get(earlier as usize).copied(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EARLIER: [u32; 5] = [0, 1, 2, 3, u32::MAX];

    #[test]
    fn a_delay_grows_by_its_factor_up_to_the_longest() {
        assert_eq!(EARLIER.map(|earlier| Backoff::doubling(5, 30).delay_ms(earlier)), [5, 10, 20, 30, 30]);
        assert_eq!(EARLIER.map(|earlier| Backoff::constant(5).next_ms(earlier)), [Some(5); 5]);
    }

    #[test]
    fn a_schedule_repeats_its_last_delay_or_ends() {
        let schedule = Backoff::Schedule(&[1, 7]);
        assert_eq!(EARLIER.map(|earlier| schedule.delay_ms(earlier)), [1, 7, 7, 7, 7]);
        assert_eq!(EARLIER.map(|earlier| schedule.next_ms(earlier)), [Some(1), Some(7), None, None, None]);
    }
}

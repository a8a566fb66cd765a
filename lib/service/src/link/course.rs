//! Decides how long a feed link waits between connection attempts (dials), and when it reports an outage. Uses no clock or sockets.
//!
//! The delay resets only after a dial that transferred entries. A peer that accepts the handshake and then refuses gets the same backoff as a peer
//! that is down.

use std::time::Duration;

use tokio::time::Instant;

use crate::client::{Backoff, jittered};

/// Bounds of the delay between dials.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// Duration after which an outage is reported as needing attention.
const TELL_AFTER: Duration = Duration::from_secs(10);
/// Leader hints followed in a row without a good dial, before backing off.
const MAX_HINTS: u32 = 3;
/// Pause between two rounds over the addresses while none has the next entries.
const LACKING_REST: Duration = Duration::from_secs(60);

/// Side that lacks the next entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lacking {
    /// This side's own feed lacks the entries, so trying another address does not help.
    Here,
    /// The peer lacks the entries; another replica may have them.
    There,
}

/// How a dial ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialled {
    /// Entries were transferred, or the connection stayed up for a while.
    Good,
    /// The dial transferred nothing, and the connection did not last.
    Vain {
        /// Set if the dial failed because the next entries are missing.
        lacking: Option<Lacking>,
    },
}

/// Reports about an outage. Each is given once, and `LacksEntries` may follow `Down`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum News {
    /// The link transfers nothing.
    Down,
    /// No address has the next entries.
    LacksEntries,
}

/// Next step of a link that is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Next {
    /// Delay before the next dial.
    pub delay: Duration,
    /// To be told now.
    pub news: Option<News>,
    /// The next entries are persistently missing at every address.
    pub lacks_entries: bool,
}

struct Outage {
    since: Instant,
    /// Consecutive dials that failed because the next entries are missing.
    lacking: usize,
    told: Option<News>,
}

/// Redial state of one link across its addresses.
pub(super) struct Course {
    addresses: usize,
    turn: usize,
    hints: u32,
    backoff: Backoff,
    outage: Option<Outage>,
}

impl Course {
    /// Creates the state for a link with `addresses` addresses, at least one.
    pub(super) fn new(addresses: usize) -> Self {
        Self { addresses, turn: 0, hints: 0, backoff: Backoff::new(BACKOFF), outage: None }
    }

    /// Index of the next address, when no leader was named.
    pub(super) fn address(&self) -> usize {
        self.turn % self.addresses
    }

    /// Decides the next step after a dial that ended at `now`. `leader`: the peer named a leader, which is dialled next.
    pub(super) fn after(&mut self, now: Instant, dialled: Dialled, leader: bool) -> Next {
        let lacking = match dialled {
            Dialled::Good => {
                self.backoff.reset();
                (self.hints, self.outage) = (0, None);
                None
            }
            Dialled::Vain { lacking } => lacking,
        };
        let outage = self.outage.get_or_insert(Outage { since: now, lacking: 0, told: None });
        outage.lacking = match lacking {
            Some(Lacking::Here) => self.addresses,
            Some(Lacking::There) => outage.lacking.saturating_add(1),
            // A replica that names the leader says nothing about entries.
            None if leader => outage.lacking,
            None => 0,
        };
        let long = now.duration_since(outage.since) >= TELL_AFTER;
        let lacks_entries = long && outage.lacking >= self.addresses;
        let found = if lacks_entries { News::LacksEntries } else { News::Down };
        let news = (long && outage.told < Some(found)).then_some(found);
        outage.told = outage.told.max(news);

        self.turn = self.turn.wrapping_add(1);
        self.hints = if leader { self.hints.saturating_add(1) } else { self.hints };
        let delay = if leader && self.hints <= MAX_HINTS {
            Duration::ZERO
        } else if lacks_entries && self.address() == 0 {
            jittered(LACKING_REST)
        } else {
            self.backoff.delay()
        };
        Next { delay, news, lacks_entries }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Dials for `seconds`, with each dial ending at once. Returns the number of dials and the reports.
    fn dial(course: &mut Course, seconds: u64, ends: impl Fn(usize) -> Dialled) -> (usize, Vec<News>, bool) {
        let mut now = Instant::now();
        let end = now + Duration::from_secs(seconds);
        let (mut dials, mut told, mut lacks_entries) = (0, Vec::new(), false);
        while now < end {
            let next = course.after(now, ends(course.address()), false);
            dials += 1;
            told.extend(next.news);
            lacks_entries = next.lacks_entries;
            now += next.delay;
        }
        (dials, told, lacks_entries)
    }

    #[test]
    fn a_peer_that_welcomes_and_refuses_is_dialled_ever_more_seldom() {
        let vain = |_| Dialled::Vain { lacking: None };
        let (dials, told, lacks_entries) = dial(&mut Course::new(1), 600, vain);
        // Every 1 to 2 s, after some at the beginning.
        assert!((300..=610).contains(&dials), "{dials}");
        assert_eq!((told, lacks_entries), (vec![News::Down], false));
    }

    #[test]
    fn a_good_dial_begins_anew() {
        let mut course = Course::new(1);
        dial(&mut course, 60, |_| Dialled::Vain { lacking: None });
        let next = course.after(Instant::now(), Dialled::Good, false);
        assert!(next.delay <= BACKOFF.0);
        let (_, told, _) = dial(&mut course, 60, |_| Dialled::Vain { lacking: None });
        assert_eq!(told, [News::Down], "the next outage is told as well");
    }

    #[test]
    fn entries_that_nobody_has_are_told_once_and_asked_for_once_a_minute() {
        for (addresses, whose) in [(3, Lacking::There), (1, Lacking::There), (3, Lacking::Here)] {
            let lacking = |_| Dialled::Vain { lacking: Some(whose) };
            let (dials, told, lacks_entries) = dial(&mut Course::new(addresses), 3_600, lacking);
            assert!(dials <= 20 + 121 * addresses, "{dials} dials in an hour over {addresses}");
            assert_eq!((told, lacks_entries), (vec![News::LacksEntries], true));
        }
    }

    #[test]
    fn one_replica_that_may_have_them_and_is_down_is_waited_for() {
        let one_is_down = |address| Dialled::Vain { lacking: (address > 0).then_some(Lacking::There) };
        let (dials, told, lacks_entries) = dial(&mut Course::new(3), 600, one_is_down);
        assert!(dials > 300, "{dials}");
        assert_eq!((told, lacks_entries), (vec![News::Down], false));
    }
}

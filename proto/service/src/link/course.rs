//! Delays between dials of a link, and reports of an outage. Uses no clock or sockets.
//!
//! The delay resets only after a dial that transferred entries. A peer that welcomes and then refuses gets the same
//! backoff as a peer that is down.

use std::time::Duration;

use tokio::time::Instant;

use crate::client::{Backoff, jittered};

/// Bounds of the delay between dials.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// An outage that lasts this long is for somebody to look at.
const TELL_AFTER: Duration = Duration::from_secs(10);
/// Leaders followed in a row without a good dial: then slow down.
const MAX_HINTS: u32 = 3;
/// Rest between two rounds over the addresses while none has the entries that come next.
const LACKING_REST: Duration = Duration::from_secs(60);

/// Side that lacks the next entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lacking {
    /// This side's own feed: no other address changes that.
    Here,
    /// The other side: another replica may have them.
    There,
}

/// How a dial ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialled {
    /// Entries got over the link, or the connection stood for a while.
    Good,
    /// Nothing of the kind.
    Vain {
        /// Because the entries that come next are not there.
        lacking: Option<Lacking>,
    },
}

/// Messages about an outage, each given once; the second may follow the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum News {
    /// Nothing gets over the link.
    Down,
    /// No address has the entries that come next.
    LacksEntries,
}

/// Next step of a link that is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Next {
    /// Before the next dial.
    pub delay: Duration,
    /// To be told now.
    pub news: Option<News>,
    /// No address has the entries that come next, and that lasts.
    pub lacks_entries: bool,
}

struct Outage {
    since: Instant,
    /// Dials in a row that ended because the entries that come next are not there.
    lacking: usize,
    told: Option<News>,
}

/// The course of one link over its addresses.
pub(super) struct Course {
    addresses: usize,
    turn: usize,
    hints: u32,
    backoff: Backoff,
    outage: Option<Outage>,
}

impl Course {
    /// Over so many addresses, one at least.
    pub(super) fn new(addresses: usize) -> Self {
        Self { addresses, turn: 0, hints: 0, backoff: Backoff::new(BACKOFF), outage: None }
    }

    /// Index of the next address, when no leader was named.
    pub(super) fn address(&self) -> usize {
        self.turn % self.addresses
    }

    /// After a dial that ended at `now`. `leader`: the other side named one, which is asked next.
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

    /// Dials for some time, each of which ends at once; gives their number and what people were told.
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

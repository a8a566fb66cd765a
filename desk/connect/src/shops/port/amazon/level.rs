//! Follows the quantity of one offer, to tell Amazon's sales from the desk's own writes.
//!
//! Amazon lowers a quantity at the sale, and lists the order minutes later. So a fall counts as sold until orders explain it, or until they would
//! have. A write has no condition, and takes effect some time after it is accepted, so it may hide a sale. Units therefore stay set aside until all
//! orders from before a lower level are read. Must not know: the clock, the network.

/// Writes in a row that had no effect, before a person is told.
const MISSES: u32 = 2;

/// Milliseconds since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy)]
pub struct Times {
    pub now_ms: i64,
    /// The orders of all sales up to this time are read.
    pub reported_ms: i64,
    /// A write from before this time is not going to take effect.
    pub overdue_ms: i64,
}

#[derive(Clone, Copy)]
struct Fall {
    after_ms: i64,
    by_ms: i64,
    units: i64,
}

#[derive(Clone, Copy)]
struct Write {
    to: i64,
    sent_ms: i64,
    is_accepted: bool,
}

#[derive(Clone)]
pub struct Level {
    seen: i64,
    seen_ms: i64,
    falls: Vec<Fall>,
    /// It has not been read back.
    write: Option<Write>,
    /// Sales up to this time may have left no fall, so the level must not rise before their orders are read.
    blind_ms: i64,
    /// When a lower level was last read back.
    lowered_ms: i64,
    misses: u32,
}

impl Level {
    pub fn new(units: i64, now_ms: i64) -> Self {
        Self {
            seen: units,
            seen_ms: now_ms,
            falls: Vec::new(),
            write: None,
            blind_ms: now_ms,
            lowered_ms: 0,
            misses: 0,
        }
    }

    /// Takes a reading, and returns the units by which the level fell without a write.
    pub fn observe(&mut self, units: i64, times: Times) -> i64 {
        let mut expected = self.seen;
        match self.write {
            Some(Write { to, .. }) if to <= self.seen && units <= to => {
                (expected, self.write, self.misses, self.lowered_ms) = (to, None, 0, times.now_ms);
            }
            Some(Write { to, .. }) if to > self.seen && units > self.seen => {
                (expected, self.write, self.misses) = (to, None, 0)
            }
            Some(Write { sent_ms, .. }) if sent_ms < times.overdue_ms => {
                self.abandon(times.now_ms);
                self.misses += 1;
            }
            _ => {}
        }
        let fallen = (expected - units).max(0);
        self.falls.retain(|fall| fall.by_ms > times.reported_ms);
        self.falls.extend((fallen > 0).then_some(Fall { after_ms: self.seen_ms, by_ms: times.now_ms, units: fallen }));
        (self.seen, self.seen_ms) = (units, times.now_ms);
        fallen
    }

    /// A rise that never showed may have been applied, and sold at once.
    fn abandon(&mut self, now_ms: i64) {
        if self.write.take().is_some_and(|write| write.to > self.seen) {
            self.blind_ms = now_ms;
        }
    }

    /// The quantity that Amazon has, or is about to have.
    pub fn shown(&self) -> i64 {
        self.write.filter(|write| write.is_accepted).map_or(self.seen, |write| write.to)
    }

    /// Units that have sold, and whose orders are not among `sales`: the time and the units of each known one.
    pub fn unreported(&self, sales: &[(i64, i64)]) -> i64 {
        let Some(first) = self.falls.first() else { return 0 };
        // Amazon's times have whole seconds.
        let explaining = sales.iter().filter(|(sold_ms, _)| *sold_ms >= first.after_ms / 1_000 * 1_000);
        (self.falls.iter().map(|fall| fall.units).sum::<i64>() - explaining.map(|(_, units)| units).sum::<i64>()).max(0)
    }

    /// Whether this quantity can be written now without undoing a sale that is known or suspected.
    pub fn takes(&self, to: i64, times: Times) -> bool {
        match self.write {
            Some(write) if to == write.to => !write.is_accepted && to < self.seen,
            Some(write) => to < write.to && (to < self.seen || to == 0),
            None => to < self.seen || (to > self.seen && self.blind_ms <= times.reported_ms),
        }
    }

    /// Notes a write before it is sent: its answer may be lost.
    pub fn send(&mut self, to: i64, now_ms: i64) {
        self.abandon(now_ms);
        self.write = Some(Write { to, sent_ms: now_ms, is_accepted: false });
    }

    pub fn accept(&mut self) {
        self.write.iter_mut().for_each(|write| write.is_accepted = true);
    }

    pub fn is_written(&self) -> bool {
        self.write.is_none()
    }

    pub fn is_ignored(&self) -> bool {
        self.misses >= MISSES
    }

    /// Whether no sale can still turn up that the level and the known orders leave out.
    pub fn is_settled(&self, times: Times) -> bool {
        self.is_written() && self.blind_ms.max(self.lowered_ms) <= times.reported_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: i64 = 300;

    /// A second at which orders are read as far as they can be.
    fn at(second: i64) -> Times {
        Times { now_ms: second * 1_000, reported_ms: (second - DELAY) * 1_000, overdue_ms: (second - DELAY) * 1_000 }
    }

    /// A level that has been watched for longer than the delay, at second 1,000.
    fn watched(units: i64) -> Level {
        let mut level = Level::new(units, 0);
        level.observe(units, at(1_000));
        level
    }

    fn write(level: &mut Level, to: i64, second: i64) {
        assert!(level.takes(to, at(second)));
        level.send(to, second * 1_000);
        level.accept();
    }

    #[test]
    fn a_level_that_was_just_found_falls_at_once_and_rises_only_after_the_delay() {
        let level = Level::new(2, 1_000_000);
        assert_eq!([1, 3].map(|to| level.takes(to, at(1_001))), [true, false]);
        assert!(!level.is_settled(at(1_001)));
        assert!(level.takes(3, at(1_300)) && level.is_settled(at(1_300)));
    }

    #[test]
    fn a_fall_counts_as_sold_until_orders_explain_it_or_would_have() {
        let mut level = watched(5);
        assert_eq!(level.observe(2, at(1_060)), 3);
        let (earlier_sale, its_sale) = ((900_000, 4), (1_030_000, 1));
        assert_eq!([level.unreported(&[earlier_sale]), level.unreported(&[earlier_sale, its_sale])], [3, 2]);
        // No order is read meanwhile.
        level.observe(2, Times { reported_ms: 0, ..at(9_000) });
        assert_eq!(level.unreported(&[]), 3);
        level.observe(2, at(9_001));
        assert_eq!(level.unreported(&[]), 0);
    }

    #[test]
    fn a_lower_level_settles_a_delay_after_it_was_read_back() {
        let mut level = watched(5);
        write(&mut level, 2, 1_000);
        assert_eq!((level.observe(5, at(1_100)), level.shown(), level.is_written()), (0, 2, false));
        assert_eq!((level.observe(1, at(1_200)), level.is_written()), (1, true));
        assert_eq!([1_499, 1_500].map(|second| level.is_settled(at(second))), [false, true]);
    }

    #[test]
    fn a_rise_that_never_shows_may_have_sold_and_is_not_repeated_before_its_orders() {
        let mut level = watched(1);
        write(&mut level, 3, 1_000);
        assert_eq!([0, 2, 4].map(|to| level.takes(to, at(1_010))), [true, false, false]);
        level.observe(1, at(1_301));
        assert!(!level.takes(3, at(1_302)) && !level.is_settled(at(1_302)) && !level.is_ignored());
        write(&mut level, 3, 1_601);
        level.observe(1, at(1_902));
        assert!(level.is_ignored());
    }

    #[test]
    fn a_lower_level_without_an_answer_is_sent_again_and_is_no_sale() {
        let mut level = watched(500);
        level.send(40, 1_000_000);
        assert!(level.shown() == 500 && level.takes(40, at(1_005)));
        assert_eq!(level.observe(40, at(1_010)), 0);
    }
}

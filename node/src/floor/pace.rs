//! How fast people pick and pack, and when the waiting work will be done.
//!
//! The last hour is kept in memory alone: it is a guide for a lead, and no record of anybody's work.
//!
//! Must not know: orders.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use stockmesh_types::{NodeId, Quantity};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
/// Somebody without a step for this long has stopped.
pub const IDLE_MS: i64 = 15 * MINUTE_MS;
/// Shortest time over which a rate is taken, so that two quick scans promise nothing.
const SHORTEST_MS: i64 = 5 * MINUTE_MS;

/// Units by kind of work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Units {
    /// Picking.
    pub pick: Quantity,
    /// Packing.
    pub pack: Quantity,
}

impl std::ops::AddAssign for Units {
    fn add_assign(&mut self, other: Self) {
        (self.pick, self.pack) = (self.pick + other.pick, self.pack + other.pack);
    }
}

/// A person's last hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// Units an hour.
    pub hourly: Units,
    /// Start of the minute of their last step.
    pub last_ms: i64,
}

/// Units by the start of their minute.
type Minutes = BTreeMap<i64, Units>;

/// See the module.
#[derive(Debug)]
pub struct Pace {
    /// Nothing before this time is known.
    pub since_ms: i64,
    people: Mutex<BTreeMap<(NodeId, String), Minutes>>,
}

impl Pace {
    /// Without any work.
    #[must_use]
    pub fn new(now_ms: i64) -> Self {
        Self { since_ms: now_ms, people: Mutex::default() }
    }

    /// Notes a step.
    pub fn note(&self, node: &NodeId, person: &str, time_ms: i64, units: Units) {
        let mut people = self.people.lock().unwrap_or_else(PoisonError::into_inner);
        let minutes = people.entry((node.clone(), person.to_owned())).or_default();
        *minutes.entry(time_ms - time_ms.rem_euclid(MINUTE_MS)).or_default() += units;
        minutes.retain(|minute, _| *minute > time_ms - HOUR_MS);
    }

    /// The people who worked at a site in the last hour.
    #[must_use]
    pub fn rates(&self, node: &NodeId, now_ms: i64) -> BTreeMap<String, Rate> {
        let rate = |minutes: &Minutes| {
            let mut recent = minutes.range(now_ms - HOUR_MS..);
            let (first_ms, last_ms) = (*recent.clone().next()?.0, *recent.clone().next_back()?.0);
            let mut units = Units::default();
            recent.by_ref().for_each(|(_, more)| units += *more);
            let hourly = |units: Quantity| units.max(0).saturating_mul(HOUR_MS) / (now_ms - first_ms).max(SHORTEST_MS);
            Some(Rate { hourly: Units { pick: hourly(units.pick), pack: hourly(units.pack) }, last_ms })
        };
        let people = self.people.lock().unwrap_or_else(PoisonError::into_inner);
        let here = people.iter().filter(|((site, _), _)| site == node);
        here.filter_map(|((_, person), minutes)| Some((person.clone(), rate(minutes)?))).collect()
    }
}

/// Units an hour of the people who are still at work.
#[must_use]
pub fn of_site(rates: &BTreeMap<String, Rate>, now_ms: i64) -> Units {
    let mut all = Units::default();
    rates.values().filter(|rate| now_ms - rate.last_ms < IDLE_MS).for_each(|rate| all += rate.hourly);
    all
}

/// When work will be done, with pickers and packers side by side; `None`: nobody does a part of it.
#[must_use]
pub fn done_ms(left: Units, hourly: Units, now_ms: i64) -> Option<i64> {
    let needs_ms =
        |units: Quantity, rate| if units == 0 { Some(0) } else { units.saturating_mul(HOUR_MS).checked_div(rate) };
    Some(now_ms.saturating_add(needs_ms(left.pick, hourly.pick)?.max(needs_ms(left.pack, hourly.pack)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slower_work_of_those_still_there_decides_the_end() {
        let (pace, node, now_ms) = (Pace::new(0), NodeId::new("dc-1").unwrap(), 120 * MINUTE_MS);
        for (person, minute, pick, pack) in
            [("ann", 10, 999, 0), ("ann", 90, 20, 0), ("ann", 119, 30, 0), ("bob", 119, 0, 5), ("gone", 100, 70, 0)]
        {
            pace.note(&node, person, minute * MINUTE_MS, Units { pick, pack });
        }
        let hourly = of_site(&pace.rates(&node, now_ms), now_ms);
        assert_eq!(hourly, Units { pick: 100, pack: 60 });
        assert_eq!(done_ms(Units { pick: 100, pack: 120 }, hourly, now_ms), Some(now_ms + 2 * HOUR_MS));
        assert_eq!(done_ms(Units { pick: 0, pack: 1 }, Units { pick: 9, pack: 0 }, now_ms), None);
    }
}

//! Calendars in local time. Offsets are data: no replica asks its machine for a time zone.

use stockmesh_proto::coordinator::v1 as api;
use stockmesh_types::{BusinessDate, DAY_MS, MINUTE_MS};

/// Monday to Friday.
const WORKING_DAYS: u8 = 0b001_1111;

/// A calendar prepared for queries. Days count from 1970-01-01, local.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Calendar {
    /// Monday is bit 0.
    weekdays: u8,
    /// Sorted.
    holidays: Vec<i64>,
    extra_days: Vec<i64>,
    /// UTC offsets, earliest first: the start time, and the milliseconds that local time is ahead of UTC.
    offsets: Vec<(i64, i64)>,
}

/// Local days in a row, both included.
#[derive(Clone, Copy, Debug)]
pub(super) struct Days {
    pub first: Option<i64>,
    pub last: Option<i64>,
}

impl Days {
    /// From a range that was checked; without one, every day.
    pub fn of(range: Option<&api::DateRange>) -> Self {
        let day = |date: &str| BusinessDate::parse(date).ok().map(BusinessDate::days);
        Self { first: range.and_then(|of| day(&of.first_date)), last: range.and_then(|of| day(&of.last_date)) }
    }

    pub fn contains(self, day: i64) -> bool {
        self.first.is_none_or(|first| first <= day) && self.last.is_none_or(|last| day <= last)
    }
}

/// Days of the week as bits; `none` when nothing is named.
pub(super) fn weekday_bits(weekdays: &[u32], none: u8) -> u8 {
    // They were checked to be 1 to 7.
    if weekdays.is_empty() { none } else { weekdays.iter().fold(0, |bits, day| bits | 1 << (day.clamp(&1, &7) - 1)) }
}

/// Whether a day's day of the week is among some bits.
pub(super) fn on_weekday(bits: u8, day: i64) -> bool {
    bits & (1 << BusinessDate::from_days(day).weekday()) != 0
}

impl Calendar {
    /// From data that was checked.
    pub fn of(data: &api::Calendar) -> Self {
        let api::Calendar { name: _, time_zone: _, weekdays, holidays, extra_days, offsets } = data;
        let days = |dates: &[String]| -> Vec<i64> {
            let mut days: Vec<i64> =
                dates.iter().filter_map(|date| BusinessDate::parse(date).ok()).map(BusinessDate::days).collect();
            days.sort_unstable();
            days
        };
        let offset = |of: &api::OffsetChange| (of.from_time_ms, i64::from(of.offset_seconds) * 1_000);
        Self {
            weekdays: weekday_bits(weekdays, WORKING_DAYS),
            holidays: days(holidays),
            extra_days: days(extra_days),
            offsets: offsets.iter().map(offset).collect(),
        }
    }

    fn offset_at(&self, time_ms: i64) -> i64 {
        let next = self.offsets.partition_point(|(from_ms, _)| *from_ms <= time_ms);
        // Before the first change that is known its offset is the best guess.
        self.offsets.get(next.saturating_sub(1)).map_or(0, |(_, offset_ms)| *offset_ms)
    }

    /// The local day and minute of a moment.
    pub fn local(&self, time_ms: i64) -> (i64, u32) {
        let local_ms = time_ms + self.offset_at(time_ms);
        let minute = local_ms.rem_euclid(DAY_MS) / MINUTE_MS;
        (local_ms.div_euclid(DAY_MS), u32::try_from(minute).unwrap_or(0))
    }

    /// The moment of a local time. A repeated local time gives the earlier moment. A skipped local time is moved later by the length of the clock
    /// change.
    pub fn moment(&self, day: i64, minute: u32) -> i64 {
        let local_ms = day * DAY_MS + i64::from(minute) * MINUTE_MS;
        let (before, after) = (self.offset_at(local_ms - DAY_MS), self.offset_at(local_ms + DAY_MS));
        let found = [before, after].into_iter().map(|offset_ms| (local_ms - offset_ms, offset_ms));
        let found = found.into_iter().find(|(time_ms, offset_ms)| self.offset_at(*time_ms) == *offset_ms);
        found.map_or(local_ms - before, |(time_ms, _)| time_ms)
    }

    pub fn is_open(&self, day: i64) -> bool {
        let listed = |days: &Vec<i64>| days.binary_search(&day).is_ok();
        listed(&self.extra_days) || (on_weekday(self.weekdays, day) && !listed(&self.holidays))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(text: &str) -> i64 {
        BusinessDate::parse(text).unwrap().days()
    }

    fn london() -> Calendar {
        // Summer time began on 2026-03-29 at 01:00 UTC and ended on 2026-10-25 at 01:00 UTC.
        let change = |from: &str, offset_seconds| api::OffsetChange {
            from_time_ms: day(from) * DAY_MS + 3_600_000,
            offset_seconds,
        };
        Calendar::of(&api::Calendar {
            holidays: vec!["2026-12-25".into()],
            extra_days: vec!["2026-12-20".into()],
            offsets: vec![change("2025-10-26", 0), change("2026-03-29", 3_600), change("2026-10-25", 0)],
            ..api::Calendar::default()
        })
    }

    #[test]
    fn local_times_and_back() {
        let london = london();
        let at = |date: &str, minute: i64| day(date) * DAY_MS + minute * MINUTE_MS;
        // (UTC, local day, local minute)
        let cases = [
            (at("2026-03-28", 960), "2026-03-28", 960),
            (at("2026-03-29", 59), "2026-03-29", 59),
            (at("2026-03-29", 60), "2026-03-29", 120),
            (at("2026-07-01", 1_400), "2026-07-02", 20),
            (at("2026-10-25", 0), "2026-10-25", 60),
            (at("2026-10-25", 61), "2026-10-25", 61),
            (at("2026-12-01", 0), "2026-12-01", 0),
        ];
        for (utc_ms, date, minute) in cases {
            assert_eq!(london.local(utc_ms), (day(date), minute));
        }
        for (utc_ms, date, minute) in
            cases.into_iter().filter(|(_, date, minute)| (*date, *minute) != ("2026-10-25", 61))
        {
            assert_eq!(london.moment(day(date), minute), utc_ms, "{date} {minute}");
        }
        assert_eq!(london.moment(day("2026-10-25"), 61), at("2026-10-25", 1), "shown twice: the first");
        assert_eq!(
            london.moment(day("2026-03-29"), 90),
            at("2026-03-29", 90),
            "never shown: half an hour after the change"
        );
    }

    #[test]
    fn open_days() {
        let london = london();
        let open = ["2026-12-18", "2026-12-20", "2026-12-24", "2026-12-28"];
        let closed = ["2026-12-19", "2026-12-25", "2026-12-26", "2026-12-27"];
        assert!(open.iter().all(|date| london.is_open(day(date))));
        assert!(closed.iter().all(|date| !london.is_open(day(date))));
    }
}

//! The business days of a site: they begin and end by its own clock, and may last beyond midnight.
//!
//! Must not know: time zones by name. Their offsets are data.

use stockmesh_types::{BusinessDate, LogTime};

/// Maps times to a site's local days. The default is UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalDays {
    /// Offsets from UTC in seconds, in time order, each with its start in milliseconds since 1970-01-01T00:00:00Z. The first offset also applies
    /// before its start.
    pub offsets: Vec<(i64, i32)>,
    /// How long a day goes on after midnight, milliseconds.
    pub ends_after_midnight_ms: i64,
}

impl LocalDays {
    /// The business date at a time.
    #[must_use]
    pub fn date(&self, time: LogTime) -> BusinessDate {
        let begun = self.offsets.partition_point(|(from_ms, _)| *from_ms <= time.0);
        let seconds = self.offsets.get(begun.saturating_sub(1)).map_or(0, |(_, seconds)| *seconds);
        LogTime(time.0 + i64::from(seconds) * 1_000 - self.ends_after_midnight_ms).date()
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::HOUR_MS;

    use super::*;

    #[test]
    fn days_end_by_the_clock_of_the_site() {
        // 2026-11-21T12:00:00Z.
        let noon = 1_795_262_400_000;
        let auckland =
            LocalDays { offsets: vec![(0, 12 * 3_600), (noon - HOUR_MS, 13 * 3_600)], ..LocalDays::default() };
        let los_angeles = LocalDays { offsets: vec![(0, -8 * 3_600)], ends_after_midnight_ms: 3 * HOUR_MS };
        for (days, hours, date) in [
            (&LocalDays::default(), 11, "2026-11-21"),
            (&LocalDays::default(), 12, "2026-11-22"),
            (&auckland, -2, "2026-11-21"),
            (&auckland, -1, "2026-11-22"),
            (&los_angeles, 22, "2026-11-21"),
            (&los_angeles, 23, "2026-11-22"),
        ] {
            assert_eq!(days.date(LogTime(noon + hours * HOUR_MS)).to_string(), date, "{days:?} {hours}");
        }
    }
}

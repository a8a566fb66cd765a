//! Times as the site's clock shows them.

use stockmesh_service::time_zones;
use stockmesh_types::LogTime;

use super::texts::Texts;

/// The clock of a site. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct SiteClock {
    /// Name of the time zone.
    pub zone: String,
    /// Offsets from UTC in seconds, each with the moment from which it holds.
    offsets: Vec<(i64, i32)>,
    /// How long a business day goes on after midnight.
    overrun_ms: i64,
}

impl SiteClock {
    /// The clock of the configured time zone; none: UTC.
    #[must_use]
    pub fn of(zone: Option<&str>, now_ms: i64) -> Self {
        let offsets = zone.and_then(|zone| time_zones::offsets(zone, now_ms)).unwrap_or_default();
        Self { zone: zone.unwrap_or("UTC").to_owned(), offsets, overrun_ms: 0 }
    }

    /// The clock of a site whose business days end some minutes after midnight.
    #[must_use]
    pub fn with_overrun(self, minutes: i64) -> Self {
        Self { overrun_ms: minutes * 60_000, ..self }
    }

    /// The day to which the books count a moment.
    #[must_use]
    pub fn business_day(&self, ms: i64) -> String {
        LogTime(self.local_ms(ms) - self.overrun_ms).date().to_string()
    }

    fn local_ms(&self, ms: i64) -> i64 {
        let begun = self.offsets.partition_point(|(from_ms, _)| *from_ms <= ms);
        let seconds = self.offsets.get(begun.saturating_sub(1)).map_or(0, |(_, seconds)| *seconds);
        ms + i64::from(seconds) * 1_000
    }

    /// The start of a moment's day.
    #[must_use]
    pub fn midnight_ms(&self, ms: i64) -> i64 {
        ms - self.local_ms(ms).rem_euclid(86_400_000)
    }

    /// The day: `2026-11-21`.
    #[must_use]
    pub fn day(&self, ms: i64) -> String {
        LogTime(self.local_ms(ms)).date().to_string()
    }

    /// Hour and minute: `07:30`. Includes the date if the day differs from that of `now_ms`.
    #[must_use]
    pub fn time(&self, ms: i64, now_ms: i64, t: &Texts) -> String {
        let local = self.local_ms(ms);
        let minutes = local.div_euclid(60_000).rem_euclid(1_440);
        let time = format!("{:02}:{:02}", minutes / 60, minutes % 60);
        let date = LogTime(local).date();
        if date == LogTime(self.local_ms(now_ms)).date() {
            time
        } else {
            format!("{} {time}", t.day(&date.to_string()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_the_site() {
        // 2026-11-21T12:00:00Z.
        let noon = 1_795_262_400_000;
        let clock = SiteClock::of(Some("Asia/Kolkata"), noon);
        let t = Texts::of("en");
        assert_eq!(clock.time(noon, noon, t), "17:30");
        assert_eq!(clock.time(noon + 7 * 3_600_000, noon, t), "22 Nov 00:30");
        assert_eq!(clock.day(noon + 7 * 3_600_000), "2026-11-22");
        assert_eq!(clock.with_overrun(60).business_day(noon + 7 * 3_600_000), "2026-11-21");
        assert_eq!(SiteClock::of(None, noon).time(noon, noon, t), "12:00");
    }
}

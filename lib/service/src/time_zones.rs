//! Time zone offsets, from the IANA database built into the program. The services' cores receive them as data.

use jiff::Timestamp;
use jiff::tz::TimeZoneDatabase;
use stockmesh_types::DAY_MS;

/// Days before now (and, in `AFTER`, after now) for which offset changes are listed.
const BEFORE: i64 = 400;
const AFTER: i64 = 3_660;

/// Returns a time zone's UTC offsets in seconds, in chronological order. Each comes with its start time, in milliseconds since 1970-01-01T00:00:00Z.
/// `None`: there is no such time zone.
#[must_use]
pub fn offsets(time_zone: &str, now_ms: i64) -> Option<Vec<(i64, i32)>> {
    let zone = TimeZoneDatabase::bundled().get(time_zone).ok().filter(|_| !time_zone.is_empty())?;
    let first = Timestamp::from_millisecond(now_ms - BEFORE * DAY_MS).ok()?;
    let end_ms = now_ms + AFTER * DAY_MS;
    let mut changes = vec![(first.as_millisecond(), zone.to_offset(first).seconds())];
    let later = zone.following(first).map(|next| (next.timestamp().as_millisecond(), next.offset().seconds()));
    changes.extend(later.take_while(|(from_ms, _)| *from_ms < end_ms));
    // A change of the name alone is none.
    changes.dedup_by_key(|(_, seconds)| *seconds);
    Some(changes)
}

/// Converts a local time, given as if it were UTC, to the actual time under these offsets. An ambiguous local time resolves to the later time.
/// Without offsets, local time is UTC.
#[must_use]
pub fn moment_of(shown_ms: i64, offsets: &[(i64, i32)]) -> i64 {
    let moment = |seconds: i32| shown_ms - i64::from(seconds) * 1_000;
    let held = offsets.iter().rev().find(|(from_ms, seconds)| moment(*seconds) >= *from_ms);
    held.or(offsets.first()).map_or(shown_ms, |(_, seconds)| moment(*seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_in_a_zone_tells_the_moment() {
        let ms = |text: &str| text.parse::<Timestamp>().unwrap().as_millisecond();
        let london = offsets("Europe/London", ms("2026-12-24T12:00:00Z")).unwrap();
        for (shown, moment) in [
            ("2026-07-01T23:30:00Z", "2026-07-01T22:30:00Z"),
            ("2026-12-01T23:30:00Z", "2026-12-01T23:30:00Z"),
            // It shows this twice.
            ("2026-10-25T01:30:00Z", "2026-10-25T01:30:00Z"),
        ] {
            assert_eq!(moment_of(ms(shown), &london), ms(moment), "{shown}");
        }
        assert_eq!(moment_of(7, &[]), 7);
    }
}

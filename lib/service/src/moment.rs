//! Parses points in time given on a command line.

use jiff::Timestamp;

/// Placeholder in the help of an option that takes a point in time.
pub const FORMS: &str = "TIME";

/// Parses a time into milliseconds since 1970-01-01T00:00:00Z. Accepts RFC 3339 with a UTC offset (`2026-11-22T17:30:00Z`, `2026-11-22T18:30+01:00`),
/// or the milliseconds themselves.
///
/// # Errors
/// A message for the user. A missing offset is an error too, because the time zone would be ambiguous.
pub fn parse_ms(text: &str) -> Result<i64, String> {
    if let Ok(ms) = text.parse() {
        return Ok(ms);
    }
    text.parse::<Timestamp>().map(Timestamp::as_millisecond).map_err(|_| {
        "give a time with its offset from UTC (2026-11-22T17:30:00Z, 2026-11-22T18:30:00+01:00), or milliseconds since 1970"
            .to_owned()
    })
}

/// Formats a time in UTC: `2026-11-22T17:30:00Z`.
#[must_use]
pub fn text(ms: i64) -> String {
    Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |moment| moment.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments() {
        assert_eq!(text(1_795_368_600_000), "2026-11-22T17:30:00Z");
        // 1,795,368,600 s: `date -u -d 2026-11-22T17:30:00Z +%s`.
        for text in ["2026-11-22T17:30:00Z", "2026-11-22T18:30:00+01:00", "2026-11-22 17:30Z", "1795368600000"] {
            assert_eq!(parse_ms(text), Ok(1_795_368_600_000), "{text}");
        }
        assert_eq!(parse_ms("-1"), Ok(-1));
        for text in ["2026-11-22T17:30:00", "2026-11-22", "17:30", "tomorrow", ""] {
            assert!(parse_ms(text).unwrap_err().contains("offset from UTC"), "{text}");
        }
    }
}

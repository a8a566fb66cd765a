//! Rules for a site's pauses and closures. They begin and end at the site's own midnights, and never overlap.
//!
//! Must not know: the clock, pages, services.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use stockmesh_proto::coordinator::v1::NodeClosure;
use stockmesh_types::{Reason, Reject};

use super::texts as say;

/// The end of a closure for good.
const NEVER: i64 = i64::MAX;

/// Days are the site's own, and included.
#[derive(Clone, Copy, Debug)]
pub enum Change {
    /// Replaces an earlier pause.
    Pause { last: Date },
    /// Without `first`, from today; without `last`, for good.
    Close { first: Option<Date>, last: Option<Date> },
    /// Ends the pause and the closure in force. Later closures stay.
    Reopen,
    /// Drops the closure that begins at this time.
    Cancel { from_ms: i64 },
}

pub fn date_at(time_ms: i64, zone: &TimeZone) -> Date {
    zone.to_datetime(Timestamp::from_millisecond(time_ms).unwrap_or(Timestamp::MAX)).date()
}

/// From the beginning of `first` to the end of `last`.
fn span(first: Date, last: Option<Date>, today: Date, zone: &TimeZone) -> Result<(i64, i64), Reject> {
    let invalid = |field: &str, message: &str| Reject::new(Reason::InvalidValue, message).field(field);
    let midnight = |day: Date| Some(day.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_millisecond());
    let from_ms = midnight(first.max(today)).ok_or_else(|| invalid("first", say::TOO_FAR))?;
    match last {
        None => Ok((from_ms, NEVER)),
        Some(last) if last < today => Err(invalid("last", say::DAY_IS_OVER)),
        Some(last) if last < first => Err(invalid("last", say::ENDS_BEFORE)),
        Some(last) => {
            Ok((from_ms, last.tomorrow().ok().and_then(midnight).ok_or_else(|| invalid("last", say::TOO_FAR))?))
        }
    }
}

/// A site's closures after a change, earliest first. Closures that touch become one, and a pause fills only the days between them.
pub fn changed(
    closures: &[NodeClosure],
    change: Change,
    zone: &TimeZone,
    now_ms: i64,
) -> Result<Vec<NodeClosure>, Reject> {
    let spans = |pause: bool| -> Vec<(i64, i64)> {
        let span =
            |one: &NodeClosure| (one.from_time_ms, if one.until_time_ms == 0 { NEVER } else { one.until_time_ms });
        closures.iter().filter(|one| one.pause == pause).map(span).filter(|(_, until_ms)| *until_ms > now_ms).collect()
    };
    let (mut paused, mut closed, today) = (spans(true), spans(false), date_at(now_ms, zone));
    match change {
        Change::Pause { last } => paused = vec![span(today, Some(last), today, zone)?],
        Change::Close { first, last } => closed.push(span(first.unwrap_or(today), last, today, zone)?),
        Change::Reopen => {
            paused.clear();
            closed.retain(|(from_ms, _)| *from_ms > now_ms);
        }
        Change::Cancel { from_ms } => {
            paused.retain(|span| span.0 != from_ms);
            closed.retain(|span| span.0 != from_ms);
        }
    }
    closed.sort_unstable();
    closed.dedup_by(|next, earlier| {
        let touches = next.0 <= earlier.1;
        if touches {
            earlier.1 = earlier.1.max(next.1);
        }
        touches
    });
    for (from_ms, until_ms) in closed.iter().copied() {
        let around = |(start, end): (i64, i64)| [(start, end.min(from_ms)), (start.max(until_ms), end)];
        paused = paused.into_iter().flat_map(around).filter(|(start, end)| start < end && *end > now_ms).collect();
    }
    let closure = |(from_time_ms, until_ms): (i64, i64), pause: bool| NodeClosure {
        from_time_ms,
        until_time_ms: if until_ms == NEVER { 0 } else { until_ms },
        pause,
    };
    let mut all: Vec<NodeClosure> = closed.into_iter().map(|span| closure(span, false)).collect();
    all.extend(paused.into_iter().map(|span| closure(span, true)));
    all.sort_by_key(|one| one.from_time_ms);
    Ok(all)
}

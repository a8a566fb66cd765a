//! Rules for a site's details and opening hours, and the description of a change for the audit log.
//!
//! Must not know: tables, callers.

use kit::web::country_name;
use stockmesh_desk_core::customers;
use stockmesh_office_proto::v1::{OpeningHours, SiteDetails, SiteProfile};
use stockmesh_proto::convert::short_text;
use stockmesh_proto::coordinator::v1::NodeClosure;
use stockmesh_proto::desk::v1::CustomerDetails;
use stockmesh_service::time_zones::offsets;
use stockmesh_types::time::{WEEKDAYS, clock};
use stockmesh_types::{Reason, Reject};

use super::texts as say;

pub const MAX_NAME: usize = 60;
const MAX_SPANS_A_DAY: usize = 4;
const DAY_MINUTES: u32 = 24 * 60;

/// The name on pages: the id until the site is named.
pub fn name(site: &SiteProfile) -> &str {
    site.details.as_ref().map(|details| details.name.as_str()).filter(|name| !name.is_empty()).unwrap_or(&site.node)
}

/// The pause or closure in force. Of several, the one that ends last.
pub fn closure_at(closures: &[NodeClosure], now_ms: i64) -> Option<&NodeClosure> {
    let end_ms = |closure: &NodeClosure| if closure.until_time_ms == 0 { i64::MAX } else { closure.until_time_ms };
    closures.iter().filter(|one| (one.from_time_ms..end_ms(one)).contains(&now_ms)).max_by_key(|one| end_ms(one))
}

pub fn is_closed_for_good(closures: &[NodeClosure], now_ms: i64) -> bool {
    closure_at(closures, now_ms).is_some_and(|closure| closure.until_time_ms == 0)
}

/// Checks details, and returns them as they are stored.
pub fn checked_details(details: SiteDetails, now_ms: i64) -> Result<SiteDetails, Reject> {
    let SiteDetails { name, address, time_zone } = details;
    short_text(&name, MAX_NAME, "name")?;
    let located = customers::with_one_code(CustomerDetails { address, ..CustomerDetails::default() });
    customers::check(&located)?;
    if let Some(address) = located.address.as_ref().filter(|address| !address.country_code.is_empty()) {
        country_name(&address.country_code).map_err(|reject| reject.field("address.country_code"))?;
        stockmesh_places::check_postal_code(&address.country_code, &address.postal_code)
            .map_err(|reject| reject.field("address.postal_code"))?;
    }
    if !time_zone.is_empty() && offsets(&time_zone, now_ms).is_none() {
        return Err(Reject::new(Reason::InvalidValue, say::NO_TIME_ZONE).field("time_zone"));
    }
    Ok(SiteDetails { name: name.trim().to_owned(), address: located.address, time_zone })
}

/// Refuses a name that people could take for another site. Ids count too, because a site shows its id again when its name is removed.
pub fn check_unique<'a>(site: &SiteProfile, all: impl IntoIterator<Item = &'a SiteProfile>) -> Result<(), Reject> {
    let wanted = name(site).to_lowercase();
    let is_taken = |other: &&SiteProfile| other.node == wanted || name(other).to_lowercase() == wanted;
    match all.into_iter().filter(|other| other.node != site.node).find(is_taken) {
        Some(other) if name(site) != site.node => {
            Err(Reject::new(Reason::InvalidValue, say::name_taken(name(other))).field("details.name"))
        }
        _ => Ok(()),
    }
}

/// Checks opening hours, and returns them in the order of the week.
pub fn checked_hours(mut hours: Vec<OpeningHours>) -> Result<Vec<OpeningHours>, Reject> {
    for (at, span) in hours.iter().enumerate() {
        let earlier = || hours[..at].iter().filter(|other| other.weekday == span.weekday);
        let fault = if !(1..=7).contains(&span.weekday) {
            say::NO_WEEKDAY.to_owned()
        } else if span.opens_minute >= span.closes_minute || span.closes_minute > DAY_MINUTES {
            say::NO_SPAN.to_owned()
        } else if earlier()
            .any(|other| other.opens_minute < span.closes_minute && span.opens_minute < other.closes_minute)
        {
            say::OVERLAP.to_owned()
        } else if earlier().count() >= MAX_SPANS_A_DAY {
            say::too_many_spans(MAX_SPANS_A_DAY)
        } else {
            continue;
        };
        return Err(Reject::new(Reason::InvalidValue, fault).field(format!("hours[{at}]")));
    }
    hours.sort_by_key(|span| (span.weekday, span.opens_minute));
    Ok(hours)
}

/// Reads a time as a minute of the day: `9`, `17:30`, `5.30pm`.
pub fn read_time(text: &str) -> Option<u32> {
    let text = text.trim().to_lowercase();
    let half = [("am", 0), ("pm", 12)].into_iter().find_map(|(end, hours)| Some((text.strip_suffix(end)?, hours)));
    let time = half.map_or(text.as_str(), |(time, _)| time).trim();
    let (hour, minute) = time.split_once([':', '.']).unwrap_or((time, "00"));
    // Spreadsheets add seconds.
    let minute = minute.strip_suffix(":00").unwrap_or(minute);
    let minute = minute.parse::<u8>().ok().filter(|number| *number < 60 && minute.len() == 2)?;
    let hour = match (hour.parse::<u8>().ok()?, half) {
        (hour @ 1..=12, Some((_, hours))) => hour % 12 + hours,
        (_, Some(_)) => return None,
        (hour, None) => hour,
    };
    Some(u32::from(hour) * 60 + u32::from(minute))
}

/// Reads a day's hours as people type them: `9-13, 14:00-17:30`, `9am to 5pm`. An empty text or `closed` has none.
pub fn read_day(weekday: u32, text: &str) -> Result<Vec<OpeningHours>, Reject> {
    let span = |text: &str| {
        let (opens, closes) = text.split_once(['-', '–', '—']).or_else(|| text.split_once(" to "))?;
        // `1-5pm` does not open at one in the night.
        let has_half = |time: &str| time.trim().ends_with(['m', 'M']);
        let (opens_minute, closes_minute) = (read_time(opens)?, read_time(closes)?);
        let closes_minute = if closes_minute == 0 { DAY_MINUTES } else { closes_minute };
        (has_half(opens) == has_half(closes)).then_some(OpeningHours { weekday, opens_minute, closes_minute })
    };
    if text.is_empty() || text.eq_ignore_ascii_case(say::CLOSED) {
        return Ok(Vec::new());
    }
    let spans: Option<Vec<OpeningHours>> = text.split(',').map(span).collect();
    checked_hours(spans.ok_or_else(|| Reject::new(Reason::InvalidValue, say::NO_HOURS))?)
}

/// A day's hours in the form that [`read_day`] reads; empty: closed.
pub fn written_day(weekday: u32, hours: &[OpeningHours]) -> String {
    let spans = hours.iter().filter(|span| span.weekday == weekday);
    let spans: Vec<String> =
        spans.map(|span| format!("{}–{}", clock(span.opens_minute), clock(span.closes_minute))).collect();
    spans.join(", ")
}

/// The address in one line.
pub fn written_address(site: &SiteProfile) -> String {
    let Some(address) = site.details.as_ref().and_then(|details| details.address.as_ref()) else {
        return String::new();
    };
    let country = country_name(&address.country_code).unwrap_or(address.country_code.as_str());
    let lines = address.lines.iter().chain([&address.city, &address.region, &address.postal_code]);
    let parts: Vec<&str> = lines.map(String::as_str).chain([country]).filter(|part| !part.is_empty()).collect();
    parts.join(", ")
}

/// Each value that differs, before and after.
pub fn differences(before: &SiteProfile, after: &SiteProfile) -> Vec<(&'static str, String, String)> {
    let values = |site: &SiteProfile| {
        let SiteDetails { name, address: _, time_zone } = site.details.clone().unwrap_or_default();
        let mut values = vec![(say::NAME, name), (say::ADDRESS, written_address(site)), (say::TIME_ZONE, time_zone)];
        values.extend((1..).zip(WEEKDAYS).map(|(weekday, label)| (label, written_day(weekday, &site.hours))));
        values
    };
    let pairs = values(before).into_iter().zip(values(after));
    pairs.filter(|(old, new)| old != new).map(|((label, old), (_, new))| (label, old, new)).collect()
}

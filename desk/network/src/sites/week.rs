//! A site's terms as people write them in a cell or a field: weekdays, a week's hours, a cut-off, a capacity.
//!
//! Each reader takes what its writer gives. Must not know: sites, pages, files.

use desk_base::sites::rules::{checked_hours, read_day, read_time, written_day};
use stockmesh_office_proto::v1::OpeningHours;
use stockmesh_types::time::{WEEKDAYS, clock};
use stockmesh_types::{Reason, Reject};

use super::texts as say;

const MAX_SHIPMENTS: u32 = 1_000_000;
const DAY_MINUTES: u32 = 24 * 60;

fn invalid(message: &str) -> Reject {
    Reject::new(Reason::InvalidValue, message)
}

/// Whether a text takes a value away.
pub fn is_none(text: &str) -> bool {
    [say::NONE, say::NO_LIMIT, "unlimited", "-"].iter().any(|word| text.trim().eq_ignore_ascii_case(word))
}

fn weekday(word: &str) -> Option<u32> {
    let is_meant = |name: &str| word.len() > 1 && format!("{}s", name.to_lowercase()).starts_with(word);
    (1..).zip(WEEKDAYS).find(|(_, name)| is_meant(name)).map(|(day, _)| day)
}

/// Reads weekdays, 1 (Monday) to 7: `Mon-Fri`, `Sat to Mon`, `Mon, Wed & Fri`, `daily`.
pub fn read_days(text: &str) -> Result<Vec<u32>, Reject> {
    let text = text.to_lowercase().replace("every day", "daily").replace(['-', '–', '—'], " to ");
    let words = text.split([' ', '\n', ',', ';', '/', '&', '+', ':', '.']).filter(|word| !["", "and"].contains(word));
    let (mut days, mut is_range) = (Vec::<u32>::new(), false);
    for word in words {
        match (word, weekday(word), days.last().copied()) {
            ("to", _, Some(_)) if !is_range => is_range = true,
            (_, Some(last), Some(first)) if is_range => {
                days.extend((1..=(last + 7 - first) % 7).map(|later| (first + later - 1) % 7 + 1));
                is_range = false;
            }
            (_, Some(day), _) => days.push(day),
            ("daily", ..) if !is_range => days.extend(1..=7),
            ("weekdays", ..) if !is_range => days.extend(1..=5),
            ("weekend" | "weekends", ..) if !is_range => days.extend(6..=7),
            _ => return Err(invalid(say::NO_DAYS)),
        }
    }
    days.sort_unstable();
    days.dedup();
    if days.is_empty() || is_range { Err(invalid(say::NO_DAYS)) } else { Ok(days) }
}

pub fn written_days(days: &[u32]) -> String {
    let days: Vec<u32> = (1..=7).filter(|day| days.contains(day)).collect();
    let name = |day: &u32| &WEEKDAYS[*day as usize - 1][..3];
    let run = |run: &[u32]| match run {
        [first, _, .., last] => format!("{}–{}", name(first), name(last)),
        _ => run.iter().map(name).collect::<Vec<_>>().join(", "),
    };
    days.chunk_by(|day, next| day + 1 == *next).map(run).collect::<Vec<_>>().join(", ")
}

/// Reads a week's hours: `Mon-Fri 9-17:30; Sat 9-13, 14-16; Sun closed`. Days that are left out are closed.
pub fn read_week(text: &str) -> Result<Vec<OpeningHours>, Reject> {
    if is_none(text) {
        return Ok(Vec::new());
    }
    let text = text.to_lowercase().replace("24/7", "daily 0-24");
    let (mut hours, mut days, mut has_times) = (Vec::new(), Vec::new(), false);
    for part in text.split([';', ',', '\n', '|']).map(str::trim).filter(|part| !part.is_empty()) {
        let at = part.find(|letter: char| letter.is_ascii_digit()).or_else(|| part.find("closed"));
        let (named, times) = part.split_at(at.unwrap_or(part.len()));
        if !named.is_empty() {
            if has_times {
                days.clear();
            }
            days.extend(read_days(named).map_err(|_| invalid(say::NO_WEEK))?);
        }
        has_times = !times.is_empty();
        if days.is_empty() {
            return Err(invalid(say::NO_WEEK));
        }
        for day in &days {
            hours.extend(read_day(*day, times)?);
        }
    }
    if has_times { checked_hours(hours) } else { Err(invalid(say::NO_WEEK)) }
}

pub fn written_week(hours: &[OpeningHours]) -> String {
    let days: Vec<(u32, String)> = (1..=7).map(|day| (day, written_day(day, hours))).collect();
    let runs = days.chunk_by(|one, next| one.1 == next.1).filter(|run| !run[0].1.is_empty());
    let run = |run: &[(u32, String)]| {
        format!("{} {}", written_days(&run.iter().map(|(day, _)| *day).collect::<Vec<_>>()), run[0].1)
    };
    runs.map(run).collect::<Vec<_>>().join("; ")
}

/// Reads a cut-off as a minute of the day; 0: the site ships no parcels.
pub fn read_cut_off(text: &str) -> Result<u32, Reject> {
    match read_time(text) {
        _ if is_none(text) => Ok(0),
        Some(0) => Ok(DAY_MINUTES),
        Some(minute @ ..=DAY_MINUTES) => Ok(minute),
        _ => Err(invalid(say::NO_CUT_OFF)),
    }
}

pub fn written_cut_off(minute: u32) -> String {
    if minute == 0 { say::NONE.to_owned() } else { clock(minute) }
}

/// Reads the shipments of a day; 0: no limit. A typed 0 is refused, because people mean the opposite by it.
pub fn read_capacity(text: &str) -> Result<u32, Reject> {
    if is_none(text) { Ok(0) } else { checked_capacity(text.trim().parse().unwrap_or(0)) }
}

pub fn checked_capacity(shipments: i64) -> Result<u32, Reject> {
    let shipments = u32::try_from(shipments).ok().filter(|shipments| (1..=MAX_SHIPMENTS).contains(shipments));
    shipments.ok_or_else(|| invalid(say::NO_CAPACITY))
}

pub fn written_capacity(shipments: u32) -> String {
    if shipments == 0 { say::NO_LIMIT.to_owned() } else { shipments.to_string() }
}

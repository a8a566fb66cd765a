//! Texts of the sites page: figures, their trend, and how a site compares.

pub const TITLE: &str = "Sites";
pub const FINANCE: &str = "Finance";
pub const NO_SITES: &str = "No site has figures yet";
pub const SITE: &str = "Site";
pub const TIME: &str = "Time";
pub const SHOW: &str = "Show";
pub const FIGURE: &str = "Figure";
pub const LAST: &str = "Last 7 days";
pub const ALL_SITES: &str = "All sites";
pub const COMPARED: &str = "Compared";
pub const NO_TREND: &str = "a trend takes two weeks with figures";
pub const NOT_KNOWN: &str = "–";
/// Headings of the export.
pub const EXPORT: [&str; 8] = ["site", "figure", "since", "value", "unit", "all sites", "formula", "sources"];

pub fn weeks(number: u32) -> String {
    format!("{number} weeks to today")
}

pub fn trend(number: u32) -> String {
    format!("{number} weeks,")
}

pub fn export(number: usize) -> String {
    format!("Export {number} figures")
}

pub fn chart(name: &str, weeks: u32, now: &str) -> String {
    format!("{name} of the last {weeks} weeks, now {now}")
}

pub fn headline(site: &str, name: &str, here: &str, all: &str) -> String {
    format!("{name} at {site}: {here}, at all sites {all}")
}

pub fn all_well(site: &str) -> String {
    format!("{site}: nothing is worse than elsewhere")
}

/// How a figure differs; `Some(true)`: it is better.
pub fn compared(amount: &str, better: Option<bool>, with_sites: bool) -> String {
    let than = if with_sites { "" } else { " than in the weeks before" };
    match better {
        Some(true) => format!("{amount} better{than}"),
        Some(false) => format!("{amount} worse{than}"),
        None => format!("{amount} apart{than}"),
    }
}

pub fn unit(value: &str, unit: &str) -> String {
    match unit {
        "percent" => format!("{value} %"),
        "hours" => format!("{value} h"),
        "days" => format!("{value} days"),
        _ => value.to_owned(),
    }
}

pub fn difference(value: &str, unit: &str) -> String {
    match unit {
        "percent" => format!("{value} points"),
        other => self::unit(value, other),
    }
}

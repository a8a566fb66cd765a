//! Texts of the site performance page: figures, their trend, and how a site compares.

pub const TITLE: &str = "Site performance";
pub const FINANCE: &str = "Finance";
pub const NO_SITES: &str = "No site has figures yet";
pub const SITE: &str = "Site";
pub const PERIOD: &str = "Period";
/// Periods that the page offers, in weeks.
pub const PERIODS: [(&str, &str); 2] = [("13", "Last 13 weeks"), ("52", "Last 52 weeks")];
pub const FIGURE: &str = "Figure";
pub const TREND: &str = "Trend (dashed: all sites)";
pub const LAST: &str = "Last 7 days";
pub const ALL_SITES: &str = "All sites";
pub const COMPARED: &str = "Compared";
pub const NO_TREND: &str = "a trend takes two weeks with figures";
pub const WITHHELD: &str = "Not for your role";
pub const NOT_KNOWN: &str = "–";

kit::texts! {
    chart(name: &str, weeks: u32, now: &str) = "{name} of the last {weeks} weeks, now {now}";
    headline(site: &str, name: &str, here: &str, all: &str) = "{name} at {site}: {here}, at all sites {all}";
    shortages(out: i64, low: i64) = "Items here now: {out} out of stock, {low} low";
    all_well(site: &str) = "{site}: in line with other sites";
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

/// A formula of finance, in the words of pages.
pub fn formula(formula: &str) -> String {
    formula.replace("node", "site").replace("stock key", "item")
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

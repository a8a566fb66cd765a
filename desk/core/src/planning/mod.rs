//! Planners' settings, rules and overrides: their checks, and what they mean for one item at one site.
//!
//! Forecasts and proposals are computed in `stockmesh_forecast` and `stockmesh_replenishment`. Must not know: tables, the clock.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

use stockmesh_forecast::{HORIZON_DAYS, Series};
use stockmesh_office_proto::v1::{ForecastOverride, PlanRule, PlanSettings, StockingMethod};
use stockmesh_replenishment::{Rule, Segment};
use stockmesh_types::{BusinessDate, Currency, MAX_QUANTITY, Quantity, Reason, Reject, invalid};

use crate::demand::estimated_units;

const MAX_HOLIDAYS: i64 = 500;
const MAX_REVIEW_DAYS: i64 = 90;
const MAX_TRANSFER_DAYS: i64 = 60;
const MAX_MINOR: i64 = 1_000_000_000_000_000;
/// Rows in one request.
const MAX_ROWS: usize = 1_000;

/// Refuses a number outside its range.
pub fn check_range(field: &str, value: impl Into<i64>, range: RangeInclusive<i64>) -> Result<(), Reject> {
    let message = || format!("{} must be {} to {}", field.replace('_', " "), range.start(), range.end());
    if range.contains(&value.into()) { Ok(()) } else { Err(invalid(field, message())) }
}

fn check_text(field: &str, text: &str, limit: usize) -> Result<(), Reject> {
    match text.chars().count() {
        _ if text.trim().is_empty() => Err(Reject::new(Reason::MissingField, format!("the {field} is missing"))),
        length if length > limit => {
            Err(Reject::new(Reason::TextTooLong, format!("the {field} has over {limit} characters")))
        }
        _ if text.contains(char::is_control) => Err(invalid(field, format!("the {field} must be one line of text"))),
        _ => Ok(()),
    }
    .map_err(|reject| reject.field(field))
}

/// Refuses a request's list if it is empty, too long, or has a key twice.
pub fn check_keys<K: Ord>(field: &str, mut keys: impl ExactSizeIterator<Item = K>) -> Result<(), Reject> {
    let mut seen = BTreeSet::new();
    match keys.len() {
        0 => Err(Reject::new(Reason::MissingField, "nothing is chosen").field(field)),
        1..=MAX_ROWS => keys.position(|key| !seen.insert(key)).map_or(Ok(()), |index| {
            Err(Reject::new(Reason::DuplicateLine, "this entry is given twice").field(format!("{field}[{index}]")))
        }),
        _ => Err(Reject::new(Reason::TooManyLines, format!("choose at most {MAX_ROWS} at once")).field(field)),
    }
}

/// Days since 1970-01-01 of a request's date.
pub fn day_of(field: &str, date: &str) -> Result<i64, Reject> {
    BusinessDate::parse(date).map(BusinessDate::days).map_err(|reject| reject.field(field))
}

/// Fills in what is not set.
#[must_use]
pub fn with_defaults(settings: PlanSettings, currency_code: &str) -> PlanSettings {
    let or = |value: u32, default: u32| if value == 0 { default } else { value };
    let whole_unit = Currency::new(currency_code).map_or(100, |currency| 10_i64.pow(currency.exponent()));
    PlanSettings {
        review_days: or(settings.review_days, 7),
        transfer_days: or(settings.transfer_days, 2),
        holding_percent: or(settings.holding_percent, 25),
        overstock_days: or(settings.overstock_days, 180),
        stockout_alert_minor: Some(settings.stockout_alert_minor)
            .filter(|minor| *minor > 0)
            .unwrap_or(500 * whole_unit),
        version: settings.version.max(1),
        ..settings
    }
}

/// Checks all but whether the sites exist.
pub fn check_settings(settings: &PlanSettings) -> Result<(), Reject> {
    let check_days = |review_days: u32, transfer_days: u32| {
        check_range("review_days", review_days, 0..=MAX_REVIEW_DAYS)?;
        check_range("transfer_days", transfer_days, 0..=MAX_TRANSFER_DAYS)
    };
    check_days(settings.review_days, settings.transfer_days)?;
    check_range("holding_percent", settings.holding_percent, 0..=200)?;
    check_range("overstock_days", settings.overstock_days, 0..=HORIZON_DAYS.into())?;
    check_range("monthly_budget_minor", settings.monthly_budget_minor, 0..=MAX_MINOR)?;
    check_range("automatic_refill_minor", settings.automatic_refill_minor, 0..=MAX_MINOR)?;
    check_range("stockout_alert_minor", settings.stockout_alert_minor, 0..=MAX_MINOR)?;
    check_range("holidays", settings.holidays.len() as i64, 0..=MAX_HOLIDAYS)?;
    for (index, holiday) in settings.holidays.iter().enumerate() {
        let checked = day_of("date", &holiday.date).and(check_text("name", &holiday.name, 60));
        checked.map_err(|reject| reject.within(&format!("holidays[{index}]")))?;
    }
    if !settings.sites.is_empty() {
        check_keys("sites", settings.sites.iter().map(|site| &site.node))?;
    }
    let refilled = settings.sites.iter().filter(|site| !site.warehouse.is_empty() && site.warehouse != site.node);
    let refilled: BTreeSet<&String> = refilled.map(|site| &site.node).collect();
    for (index, site) in settings.sites.iter().enumerate() {
        let at = |reject: Reject| reject.within(&format!("sites[{index}]"));
        check_days(site.review_days, site.transfer_days).map_err(at)?;
        if refilled.contains(&site.warehouse) {
            return Err(at(invalid("warehouse", "this site is refilled by another: choose one that buys for itself")));
        }
    }
    Ok(())
}

/// Checks all but whether the items and the site exist.
pub fn check_rule(rule: &PlanRule) -> Result<(), Reject> {
    if (rule.item.is_empty() || !rule.segment.is_empty()) && Segment::parse(&rule.segment).is_none() {
        return Err(invalid(
            "segment",
            format!("the segment must be one of {}", Segment::ALL.map(Segment::code).join(", ")),
        ));
    }
    if !rule.item.is_empty() && !rule.node.is_empty() && !rule.segment.is_empty() {
        return Err(invalid("segment", "an item has one segment at all sites"));
    }
    if !rule.like_item.is_empty() && (rule.item.is_empty() || !rule.node.is_empty() || rule.like_item == rule.item) {
        return Err(invalid("like_item", "an item can be like one other item, at all sites"));
    }
    check_range("storage_units", rule.storage_units, 0..=MAX_QUANTITY)?;
    match StockingMethod::try_from(rule.method).map_err(|_| invalid("method", "there is no such method"))? {
        StockingMethod::Service => check_range("service_permille", rule.service_permille, 500..=999),
        StockingMethod::MinMax => {
            check_range("minimum", rule.minimum, 0..=MAX_QUANTITY)?;
            check_range("maximum", rule.maximum, rule.minimum.max(1)..=MAX_QUANTITY)
        }
        StockingMethod::Unspecified if (rule.service_permille, rule.minimum, rule.maximum) != (0, 0, 0) => {
            Err(Reject::new(Reason::UnspecifiedEnum, "choose the method that these figures are for").field("method"))
        }
        StockingMethod::Unspecified | StockingMethod::Costs | StockingMethod::NotStocked => Ok(()),
    }
}

/// An item at a site, as far as its rule depends on it.
#[derive(Clone, Copy, Debug)]
pub struct RuleSubject<'a> {
    /// The site; empty: any.
    pub node: &'a str,
    /// The item's segment.
    pub segment: Segment,
    /// Another site refills this one.
    pub has_warehouse: bool,
    /// The minimum on the stock pages, where 0 says that the item is not needed.
    pub minimum: Option<Quantity>,
}

/// The narrowest rule with a method, and the narrowest storage limit. `rules` are those of the item and of segments.
pub fn rule_in_force<'a>(rules: impl IntoIterator<Item = &'a PlanRule>, subject: RuleSubject<'_>) -> PlanRule {
    let RuleSubject { node, segment, has_warehouse, minimum } = subject;
    let mut rules: Vec<&PlanRule> =
        rules.into_iter().filter(|rule| rule.node.is_empty() || rule.node == node).collect();
    rules.retain(|rule| !rule.item.is_empty() || rule.segment == segment.code());
    rules.sort_by_key(|rule| (rule.item.is_empty(), rule.node.is_empty()));
    let storage_units = rules.iter().map(|rule| rule.storage_units).find(|units| *units > 0).unwrap_or(0);
    let excludes = |rule: &PlanRule| rule.warehouses_only && has_warehouse && minimum.is_none();
    let chosen = rules.into_iter().find(|rule| rule.method() != StockingMethod::Unspecified || excludes(rule));
    let mut rule = chosen.cloned().unwrap_or_else(|| default_rule(segment));
    if excludes(&rule) || (minimum == Some(0) && rule.item.is_empty()) {
        rule.set_method(StockingMethod::NotStocked);
    }
    PlanRule { storage_units, ..rule }
}

/// A segment's rule until a planner sets one.
#[must_use]
pub fn default_rule(segment: Segment) -> PlanRule {
    let rule =
        PlanRule { segment: segment.code().to_owned(), method: StockingMethod::Costs.into(), ..PlanRule::default() };
    let Rule::Service { permille } = segment.default_rule() else { return rule };
    PlanRule { method: StockingMethod::Service.into(), service_permille: permille, ..rule }
}

/// A rule in force, as replenishment takes it.
#[must_use]
pub fn stocking(rule: &PlanRule) -> Rule {
    match rule.method() {
        StockingMethod::Service => Rule::Service { permille: rule.service_permille },
        StockingMethod::Costs | StockingMethod::Unspecified => Rule::Costs,
        StockingMethod::MinMax => Rule::MinMax { min: rule.minimum, max: rule.maximum },
        StockingMethod::NotStocked => Rule::NotStocked,
    }
}

/// Checks an override, and returns its days, counted from today.
pub fn check_override(given: &ForecastOverride, today: i64) -> Result<Range<u32>, Reject> {
    let (first, last) =
        (day_of("first_date", &given.first_date)? - today, day_of("last_date", &given.last_date)? - today);
    if first < 0 {
        return Err(invalid("first_date", "an override can't begin in the past"));
    }
    if !(first..HORIZON_DAYS.into()).contains(&last) {
        return Err(invalid(
            "last_date",
            format!("the last day must be from the first on, and within {HORIZON_DAYS} days"),
        ));
    }
    check_range("quantity", given.quantity, 0..=MAX_QUANTITY)?;
    check_text("reason", &given.reason, 200)?;
    Ok(first as u32..last as u32 + 1)
}

/// Adds to an override whether it helped, once the series covers its days.
#[must_use]
pub fn scored(stored: ForecastOverride, series: &Series) -> ForecastOverride {
    let index = |date: &str| usize::try_from(BusinessDate::parse(date).ok()?.days() - series.first.days()).ok();
    let days = index(&stored.first_date).zip(index(&stored.last_date));
    let actual_quantity = days.and_then(|(first, last)| estimated_units(series.periods.get(first..=last)?));
    let gain =
        actual_quantity.map(|actual| (stored.computed_quantity - actual).abs() - (stored.quantity - actual).abs());
    ForecastOverride { actual_quantity, gain, ..stored }
}

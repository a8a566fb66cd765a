//! Risks that show in past sales: a site that stops selling, and a margin that falls.

use crate::{Action, Day, Risk, RiskKind};

/// The weeks that show what a site usually sells on a weekday.
const USUAL_WEEKS: usize = 4;
const MIN_FALL_POINTS: f64 = 5.0;
/// The margin of fewer units is chance.
const MIN_UNITS: i64 = 10;

/// Reports a site that has sold nothing since a weekday on which it sold in each of the four weeks before.
/// `daily_sales_minor` ends yesterday. The risk's units are the trading days missed.
pub fn silent_site(site: &str, today: Day, daily_sales_minor: &[i64]) -> Option<Risk> {
    let first_silent = daily_sales_minor.iter().rposition(|sales| *sales != 0)? + 1;
    let before = &daily_sales_minor[first_silent.checked_sub(USUAL_WEEKS * 7)?..first_silent];
    let usual = |day: usize| {
        let weekdays = || before.iter().skip(day % 7).step_by(7);
        weekdays().all(|sales| *sales > 0).then(|| weekdays().sum::<i64>() / USUAL_WEEKS as i64)
    };
    let silent_days = daily_sales_minor.len() - first_silent;
    let missed: Vec<i64> = (0..silent_days).filter_map(usual).collect();
    (!missed.is_empty()).then(|| Risk {
        kind: RiskKind::SilentSite,
        item: String::new(),
        site: site.to_owned(),
        day: today - silent_days as i64,
        units: missed.len() as i64,
        amount_minor: missed.iter().sum(),
        action: Action::CheckSite,
    })
}

/// An item's sales in a period.
#[derive(Clone, Copy, Debug, Default)]
pub struct Margin {
    /// Units sold.
    pub units: i64,
    /// Sales without tax.
    pub net_minor: i64,
    /// The cost of the goods sold, or 0 if unknown.
    pub cost_minor: i64,
}

impl Margin {
    fn percent(self) -> Option<f64> {
        let is_known = self.units >= MIN_UNITS && self.net_minor > 0 && self.cost_minor > 0;
        is_known.then(|| (self.net_minor - self.cost_minor) as f64 * 100.0 / self.net_minor as f64)
    }
}

/// Reports a margin that has fallen by five points or more.
pub fn falling_margin(item: &str, today: Day, before: Margin, recent: Margin) -> Option<Risk> {
    let (from, to) = (before.percent()?, recent.percent()?);
    (from - to >= MIN_FALL_POINTS).then(|| Risk {
        kind: RiskKind::FallingMargin,
        item: item.to_owned(),
        site: String::new(),
        day: today,
        units: recent.units,
        amount_minor: ((from - to) / 100.0 * recent.net_minor as f64).round() as i64,
        action: Action::ReviewPrice { from_percent: from.round() as i64, to_percent: to.round() as i64 },
    })
}

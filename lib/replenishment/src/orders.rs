//! Rules across items: suppliers' minimum orders, and the budget. Each first undoes its earlier effect.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::{Note, Proposal, Source};

/// Lines grow towards their `max_units` in this many steps.
const TOP_UP_STEPS: i64 = 28;

impl Proposal {
    /// Changes the quantity, and the value with it.
    pub fn set_units(&mut self, units: i64) {
        self.value_minor = match (&self.source, self.prices.cost_minor(units)) {
            (Source::Supplier { rate: Some(rate), .. }, Some(cost)) => (cost as f64 * rate).round() as i64,
            _ => (self.value_minor / self.units.max(1)).saturating_mul(units),
        };
        self.units = units;
    }
}

/// Raises the lines of each order that is below `minimum_minor(supplier, site)`, in the supplier's currency, by equal
/// days of demand. If that is not enough, the lines stay as they are and say what is missing.
pub fn reach_minimum_orders(proposals: &mut [Proposal], minimum_minor: impl Fn(&str, &str) -> i64) {
    let mut orders: BTreeMap<(String, String), Vec<&mut Proposal>> = BTreeMap::new();
    for line in proposals {
        let Source::Supplier { id, .. } = &line.source else { continue };
        let order = orders.entry((id.clone(), line.site.clone())).or_default();
        let added: i64 = line.notes.iter().map(|note| if let Note::ToppedUp(units) = note { *units } else { 0 }).sum();
        line.set_units(line.units - added);
        line.notes.retain(|note| !matches!(note, Note::ToppedUp(_) | Note::BelowMinimumOrder(_)));
        order.push(line);
    }
    for ((supplier, site), mut lines) in orders {
        let total = lines.iter().filter_map(|line| line.cost_minor()).fold(0, i64::saturating_add);
        let missing = minimum_minor(&supplier, &site).saturating_sub(total);
        if missing <= 0 {
            continue;
        }
        lines.sort_by(|a, b| a.item.cmp(&b.item));
        let Some(raised) = top_up(&lines, missing) else {
            lines.iter_mut().for_each(|line| line.notes.push(Note::BelowMinimumOrder(missing)));
            continue;
        };
        for (line, units) in lines.into_iter().zip(raised).filter(|(line, units)| *units > line.units) {
            line.notes.push(Note::ToppedUp(units - line.units));
            line.set_units(units);
        }
    }
}

/// The lines' quantities once they cost `missing_minor` more.
fn top_up(lines: &[&mut Proposal], mut missing_minor: i64) -> Option<Vec<i64>> {
    let mut raised: Vec<i64> = lines.iter().map(|line| line.units).collect();
    for step in 1..=TOP_UP_STEPS {
        for (at, line) in lines.iter().enumerate() {
            let units = line.prices.round_down(line.units + (line.max_units - line.units) * step / TOP_UP_STEPS);
            let Some((before, after)) = line.prices.cost_minor(raised[at]).zip(line.prices.cost_minor(units)) else {
                continue;
            };
            raised[at] = units;
            missing_minor -= after - before;
            if missing_minor <= 0 {
                return Some(raised);
            }
        }
    }
    None
}

/// Marks the purchases that `left_minor` does not pay for. The money goes to the most urgent first, and among those to
/// the most sales saved for their cost. `None` means no budget.
pub fn apply_budget(proposals: &mut [Proposal], left_minor: Option<i64>) {
    proposals.iter_mut().for_each(|line| line.notes.retain(|note| *note != Note::OverBudget));
    let Some(mut left) = left_minor else { return };
    let mut purchases: Vec<_> =
        proposals.iter_mut().filter(|line| matches!(line.source, Source::Supplier { .. })).collect();
    purchases.sort_by_cached_key(|line| {
        let payback = i128::from(line.at_risk_minor) * 1000 / i128::from(line.value_minor.max(1));
        (line.order_by, Reverse(payback), line.item.clone(), line.site.clone())
    });
    for line in purchases {
        if line.value_minor <= left {
            left -= line.value_minor;
        } else {
            line.notes.push(Note::OverBudget);
        }
    }
}

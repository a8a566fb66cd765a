//! A check of the close: the sales of the tax report equal the net revenue of the income statement, after the differences that the tax ledger
//! records.
//!
//! Must not know: the checklist's form.

use std::collections::BTreeMap;

use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::settings::practice::SALES_RECONCILED;
use stockmesh_finance_core::taxes::{TaxKind, is_revenue};
use stockmesh_finance_core::vat::sorting::self_accounted;
use stockmesh_types::LogTime;

use crate::money::decimal_of;
use crate::store::{Reader, StoreError};
use crate::vat_return::LAST_ENTRY;

/// Differences between the two figures, as people read them.
const EXPLAINED: [(TaxKind, &str); 3] = [
    (TaxKind::LeviedAgain, "counted again for a further tax"),
    (TaxKind::OutsideRevenue, "taxed and no revenue (gift cards, fees, sales within the group)"),
    (TaxKind::UntaxedRevenue, "revenue outside the tax report (estimates, points, journals)"),
];

/// Figures of one currency, minor units.
#[derive(Default)]
struct Figures {
    bases: BTreeMap<TaxKind, i64>,
    revenue_minor: i64,
}

/// Whether a release that recorded no differences may have posted to a period.
fn is_of_earlier_release(reader: &Reader, period: Period) -> Result<bool, StoreError> {
    let history = reader.posting_settings()?;
    let begins = history.iter().find(|(_, settings)| settings.practice >= SALES_RECONCILED);
    let last_ms = reader.arrived_before(begins.map_or(u64::MAX, |(row, _)| *row))?;
    Ok(last_ms.is_some_and(|last_ms| period <= Period::of(LogTime(last_ms).date())))
}

/// Compares the two figures of a month in each currency. Returns faults and notes.
///
/// # Errors
/// See [`StoreError`].
pub(crate) fn compare(reader: &Reader, entity: &str, period: Period) -> Result<(Vec<String>, Vec<String>), StoreError> {
    let mut all: BTreeMap<String, Figures> = BTreeMap::new();
    for (key, sums) in reader.taxes(entity, period, period)?.iter().filter(|(key, _)| key.kind.in_revenue() != 0) {
        *all.entry(key.currency.to_string()).or_default().bases.entry(key.kind).or_default() += sums.base_minor;
    }
    // A purchase under the reverse charge is no sale in the report, and so no difference either.
    for sum in reader.tax_sums(entity, period, LAST_ENTRY)?.into_values().flatten().map(|sum| sum.total) {
        if self_accounted(&sum.line.rule).is_some() {
            *all.entry(sum.currency.to_string()).or_default().bases.entry(sum.line.kind).or_default() -= sum.base_minor;
        }
    }
    for ((_, currency), rows) in reader.moved(entity, period, period)? {
        for row in rows.iter().filter(|row| row.within_minor != 0 && is_revenue(&row.account)) {
            all.entry(currency.clone()).or_default().revenue_minor -= row.within_minor;
        }
    }
    let (mut faults, mut notes) = (Vec::new(), Vec::new());
    for (currency, Figures { bases, revenue_minor }) in all {
        let amount = |minor| format!("{} {currency}", decimal_of(minor, &currency));
        let signed = |kind: TaxKind| kind.in_revenue() * bases.get(&kind).copied().unwrap_or(0);
        let expected_minor: i64 = TaxKind::ALL.into_iter().map(signed).sum();
        let sales_minor = expected_minor - EXPLAINED.iter().map(|(kind, _)| signed(*kind)).sum::<i64>();
        let (sales, revenue) = (amount(sales_minor), amount(revenue_minor));
        notes.push(format!(
            "sales less returns in the tax report: {sales}; net revenue in the income statement: {revenue}"
        ));
        let explained = EXPLAINED.iter().filter(|(kind, _)| signed(*kind) != 0);
        notes.extend(explained.map(|(kind, what)| format!("{what}: {}", amount(signed(*kind)))));
        if expected_minor == revenue_minor {
            continue;
        }
        let text =
            format!("the tax report differs from the income statement by {}", amount(expected_minor - revenue_minor));
        if is_of_earlier_release(reader, period)? {
            notes.push(format!("{text}: an earlier release posted to this month, and recorded no reasons"));
        } else {
            faults.push(text);
        }
    }
    Ok((faults, notes))
}

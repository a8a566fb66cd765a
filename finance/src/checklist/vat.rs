//! The check of a close that the VAT accounts of the entity's country equal its returns. In a month they move by the VAT that returns take, and by
//! what settles it: filings, payments, refunds and opening balances. Any other VAT would never be paid or reclaimed.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use stockmesh_finance_core::accounts::{BANK, EXCHANGE_DIFFERENCES, Role, TAX_ASSESSED, VAT_DUE, chart_line};
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::taxes::{TaxKind, tax_account};
use stockmesh_finance_core::vat::sorting::{Line, Sorter};
use stockmesh_finance_core::vat::{Row, RowKey, Scheme};

use super::{Checked, Fault, item};
use crate::money::decimal_of;
use crate::store::{Reader, StoreError, TaxLine};
use crate::vat_return::{LAST_ENTRY, Lookups};

const NAME: &str = "VAT_RETURNS";
const MAX_ENTRIES_SHOWN: usize = 20;

/// A month's movements in one currency, minor units. Positive: more is owed.
#[derive(Default)]
struct Movements {
    accounts_minor: i64,
    returns_minor: i64,
    settled_minor: i64,
    /// Manual postings outside the returns, on the accounts of input tax and of output tax: their entries and amounts.
    loose: [Vec<(u64, i64)>; 2],
}

impl Movements {
    fn add_row(&mut self, stored: &TaxLine, (key, sign): (RowKey, i64)) {
        self.returns_minor += Row { key, base_minor: 0, tax_minor: sign * stored.tax_minor }.owed_minor();
    }
}

/// Whether a posting outside the returns settles VAT, or stands for VAT from before the books. One from before VAT returns has no entry to tell by.
fn is_settlement(reader: &Reader, line: &Line) -> Result<bool, StoreError> {
    let accounts = reader.accounts_of_entry(line.entry)?;
    let has = |root: &str| accounts.iter().any(|account| account.starts_with(root));
    let [input, output, opening] =
        [Role::InputTax, Role::TaxPayable, Role::MigrationClearing].map(|role| chart_line(role).name);
    Ok(line.entry == 0
        || ["Equity:", opening, VAT_DUE, TAX_ASSESSED, EXCHANGE_DIFFERENCES].into_iter().any(has)
        || (has(output) && (has(input) || has(BANK))))
}

fn movements(
    reader: &Reader,
    (entity, country): (&str, &str),
    period: Period,
) -> Result<BTreeMap<String, Movements>, StoreError> {
    let mut all = BTreeMap::<String, Movements>::new();
    let accounts = [TaxKind::Supplies, TaxKind::Prepayments, TaxKind::Purchases].map(|kind| tax_account(kind, country));
    for ((_, currency), rows) in reader.moved(entity, period, period)? {
        for row in rows.iter().filter(|row| accounts.contains(&row.account)) {
            all.entry(currency.clone()).or_default().accounts_minor -= row.within_minor;
        }
    }
    // Sites abroad only move the country's VAT from this return to the OSS return.
    let sorter =
        Sorter { country: country.to_owned(), marketplaces: Default::default(), sites_abroad: BTreeMap::new() };
    let (span, mut to_read) = ((Scheme::Domestic, period), Vec::new());
    for (group, sums) in reader.tax_sums(entity, period, LAST_ENTRY)? {
        if group.jurisdiction != country {
            continue;
        }
        let rows: Result<Vec<_>, _> = sums.iter().map(|sum| sorter.sort(sum, span, &sum.total.line)).collect();
        let Ok(rows) = rows else {
            to_read.push(group);
            continue;
        };
        for (sum, row) in sums.iter().zip(rows).filter_map(|(sum, row)| Some((sum, row?))) {
            all.entry(group.currency.to_string()).or_default().add_row(&sum.total, row);
        }
    }
    let lookups = Lookups { reader, entity, vat_ids: None };
    let _ = reader.visit_tax_lines(entity, ((period, 0, i64::MIN), LAST_ENTRY), Some(&to_read), &mut |stored| {
        let (line, month) = (&stored.line, all.entry(stored.currency.to_string()).or_default());
        let owed_minor = if line.kind.is_output() { stored.tax_minor } else { -stored.tax_minor };
        match sorter.sort(&lookups, span, line)? {
            Some(row) => month.add_row(&stored, row),
            None if owed_minor == 0 || !matches!(line.kind, TaxKind::OutputAdjustments | TaxKind::InputAdjustments) => {
            }
            None if is_settlement(reader, line)? => month.settled_minor += owed_minor,
            None => month.loose[usize::from(line.kind.is_output())].push((line.entry, owed_minor)),
        }
        Ok(ControlFlow::Continue(()))
    })?;
    // Postings that lower an account's balance on the whole are a payment or a refund, or undo each other.
    for month in all.values_mut() {
        for (loose, balance_sign) in month.loose.iter_mut().zip([-1, 1]) {
            let sum_minor: i64 = loose.iter().map(|(_, minor)| minor).sum();
            if sum_minor.signum() != balance_sign {
                month.settled_minor += sum_minor;
                loose.clear();
            }
        }
    }
    Ok(all)
}

pub(super) fn check(reader: &Reader, entity: &str, period: Period) -> Result<Checked, StoreError> {
    let (settings, mut faults, mut notes) = (reader.present_settings()?, Vec::<Fault>::new(), Vec::new());
    let Some(country) = settings.country_of(entity).filter(|country| !Scheme::all_of(country).is_empty()) else {
        return Ok(item(NAME, faults, notes));
    };
    for (currency, month) in movements(reader, (entity, country), period)? {
        let amount = |minor| format!("{} {currency}", decimal_of(minor, &currency));
        let [accounts, returns, settled] = [month.accounts_minor, month.returns_minor, month.settled_minor].map(amount);
        notes
            .push(format!("VAT owed changed by {accounts}: {returns} in returns, {settled} filed, paid or brought in"));
        let rest_minor = month.accounts_minor - month.returns_minor - month.settled_minor;
        if rest_minor != 0 || month.loose.iter().any(|loose| !loose.is_empty()) {
            let text = format!("{} on the VAT accounts is in no return", amount(rest_minor.abs()));
            faults.push(Fault { text, amount: Some((currency.clone(), rest_minor)) });
        }
        let loose = month.loose.iter().flatten().take(MAX_ENTRIES_SHOWN);
        notes.extend(
            loose.map(|(entry, minor)| format!("entry {entry} has {} outside the returns", amount(minor.abs()))),
        );
    }
    Ok(item(NAME, faults, notes))
}

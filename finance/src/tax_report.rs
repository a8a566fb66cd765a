//! The tax report: the tax ledger by jurisdiction and rate, and the movements of the tax accounts beside it.
//!
//! Must not know: gRPC, where books are kept.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use stockmesh_finance_core::Settings;
use stockmesh_finance_core::accounts::part;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::taxes::{TaxKey, TaxKind, TaxSums, tax_account};
use stockmesh_finance_core::vat::Scheme;
use stockmesh_finance_core::vat::sorting::{Sorter, self_accounted};

use crate::store::{Reader, StoreError, TaxLine};
use crate::vat_return::{LAST_ENTRY, Lookups, visit_untaxed};

/// Tax treatment of goods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Treatment {
    /// At the rate of the row.
    Taxed,
    /// At a rate of 0.
    ZeroRated,
    /// Outside the taxable amount.
    Exempt,
    /// A marketplace remits the tax.
    Marketplace,
    /// The lines state no tax.
    NotStated,
    /// At the seller's rate of 0, to the row's country.
    SentAbroad,
    /// Tax that the business owes on its own purchases. It has no base, because nothing was sold.
    DueOnPurchases,
    /// VAT that a return takes from import VAT paid, bad debts and journals.
    Adjusted,
}

/// Key of a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowKey {
    /// Legal entity.
    pub entity: String,
    /// Currency code.
    pub currency: String,
    /// Jurisdiction that levies it; empty: none is stated.
    pub jurisdiction: String,
    /// Rate, parts per million.
    pub rate_ppm: u32,
    /// Treatment.
    pub treatment: Treatment,
}

/// Bases and taxes of a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Row {
    /// Supplies.
    pub supplies: TaxSums,
    /// Returns; negative.
    pub returns: TaxSums,
    /// Prepayments, net of supplies and cancellations.
    pub prepayments: TaxSums,
    /// Purchases.
    pub purchases: TaxSums,
}

impl Row {
    /// The column of a kind; `None`: it has none.
    fn column(kind: TaxKind) -> Option<fn(&mut Self) -> &mut TaxSums> {
        match kind {
            TaxKind::Supplies | TaxKind::ExemptSupplies => Some(|row| &mut row.supplies),
            TaxKind::Returns | TaxKind::ExemptReturns => Some(|row| &mut row.returns),
            TaxKind::Prepayments => Some(|row| &mut row.prepayments),
            TaxKind::Purchases => Some(|row| &mut row.purchases),
            TaxKind::OutputAdjustments
            | TaxKind::InputAdjustments
            | TaxKind::LeviedAgain
            | TaxKind::OutsideRevenue
            | TaxKind::UntaxedRevenue => None,
        }
    }

    fn is_empty(&self) -> bool {
        let columns = [self.supplies, self.returns, self.prepayments, self.purchases];
        columns.iter().all(|sums| (sums.base_minor, sums.tax_minor) == (0, 0))
    }
}

/// Tax owed to the authorities of one jurisdiction, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Total {
    /// Output tax.
    pub output_minor: i64,
    /// Input tax.
    pub input_minor: i64,
    /// Postings on the accounts that are in no row, such as payments: credits positive.
    pub adjustments_minor: i64,
    /// Movement of the accounts: credits positive.
    pub accounts_minor: i64,
}

impl Total {
    /// Tax to be remitted.
    #[must_use]
    pub fn owed_minor(&self) -> i64 {
        self.output_minor - self.input_minor
    }

    /// Movement of the accounts that the report does not explain.
    #[must_use]
    pub fn difference_minor(&self) -> i64 {
        self.accounts_minor - self.owed_minor() - self.adjustments_minor
    }
}

/// Entity, currency code, jurisdiction as accounts name it.
pub type TotalKey = (String, String, String);

/// The report for a range of months.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaxReport {
    /// By jurisdiction, rate and treatment.
    pub rows: BTreeMap<RowKey, Row>,
    /// By jurisdiction.
    pub totals: BTreeMap<TotalKey, Total>,
}

/// A marketplace remits no VAT of the seller's own country.
fn treatment(key: &TaxKey, settings: &Settings) -> Treatment {
    let is_own =
        settings.country_of(&key.entity).is_some_and(|own| own == key.jurisdiction && !Scheme::all_of(own).is_empty());
    if key.rate_ppm > 0 {
        Treatment::Taxed
    } else if settings.facilitated_channels.contains(&key.channel) && !is_own {
        Treatment::Marketplace
    } else if key.jurisdiction.is_empty() {
        Treatment::NotStated
    } else if matches!(key.kind, TaxKind::ExemptSupplies | TaxKind::ExemptReturns) {
        Treatment::Exempt
    } else {
        Treatment::ZeroRated
    }
}

impl TaxReport {
    /// Builds the report from the tax ledger. Accounts are added by [`Self::add_account`].
    #[must_use]
    pub fn of(taxes: &BTreeMap<TaxKey, TaxSums>, settings: &Settings) -> Self {
        let mut report = Self::default();
        for (key, sums) in taxes {
            let currency = key.currency.to_string();
            if sums.tax_minor != 0 {
                let account = tax_account(key.kind, &key.jurisdiction);
                let total = report.total(&key.entity, &currency, &account);
                match key.kind {
                    TaxKind::Purchases => total.input_minor += sums.tax_minor,
                    TaxKind::OutputAdjustments => total.adjustments_minor += sums.tax_minor,
                    TaxKind::InputAdjustments => total.adjustments_minor -= sums.tax_minor,
                    _ => total.output_minor += sums.tax_minor,
                }
            }
            let row_key = RowKey {
                entity: key.entity.clone(),
                currency,
                jurisdiction: key.jurisdiction.clone(),
                rate_ppm: key.rate_ppm,
                treatment: treatment(key, settings),
            };
            if let Some(column) = Row::column(key.kind) {
                column(report.rows.entry(row_key).or_default()).add(sums);
            }
        }
        report
    }

    fn take_from_marketplace(&mut self, entity: &str, stored: &TaxLine) {
        for (treatment, sign) in [(Treatment::Marketplace, -1), (Treatment::NotStated, 1)] {
            let (entity, currency) = (entity.to_owned(), stored.currency.to_string());
            let row = self
                .rows
                .entry(RowKey { entity, currency, jurisdiction: String::new(), rate_ppm: 0, treatment })
                .or_default();
            let sums = if stored.line.kind == TaxKind::Returns { &mut row.returns } else { &mut row.supplies };
            sums.base_minor += sign * stored.base_minor;
        }
    }

    /// Moves lines from the row of their rate to one with another jurisdiction and treatment.
    fn set_apart(&mut self, entity: &str, stored: &TaxLine, jurisdiction: &str, treatment: Treatment) {
        let TaxLine { line, base_minor, tax_minor, .. } = stored;
        let Some(column) = Row::column(line.kind) else { return };
        let usual = RowKey {
            entity: entity.to_owned(),
            currency: stored.currency.to_string(),
            jurisdiction: line.jurisdiction.clone(),
            rate_ppm: line.rate_ppm,
            treatment: if line.rate_ppm > 0 { Treatment::Taxed } else { Treatment::ZeroRated },
        };
        let row = self.rows.entry(usual.clone()).or_default();
        column(row).add(&TaxSums { base_minor: -base_minor, tax_minor: -tax_minor, lines: 0 });
        if row.is_empty() {
            self.rows.remove(&usual);
        }
        let base_minor = if treatment == Treatment::DueOnPurchases { 0 } else { *base_minor };
        let key = RowKey { jurisdiction: jurisdiction.to_owned(), treatment, ..usual };
        column(self.rows.entry(key).or_default()).add(&TaxSums { base_minor, tax_minor: *tax_minor, lines: 0 });
    }

    /// Counts an adjustment as tax of the period.
    fn declare(&mut self, entity: &str, stored: &TaxLine) {
        let (TaxLine { line, tax_minor, .. }, currency) = (stored, stored.currency.to_string());
        let total = self.total(entity, &currency, &tax_account(line.kind, &line.jurisdiction));
        let (own, sign) =
            if line.kind.is_output() { (&mut total.output_minor, 1) } else { (&mut total.input_minor, -1) };
        *own += tax_minor;
        total.adjustments_minor -= sign * tax_minor;
        let (entity, jurisdiction) = (entity.to_owned(), line.jurisdiction.clone());
        let key = RowKey { entity, currency, jurisdiction, rate_ppm: 0, treatment: Treatment::Adjusted };
        let row = self.rows.entry(key).or_default();
        let sums = if line.kind.is_output() { &mut row.supplies } else { &mut row.purchases };
        sums.tax_minor += tax_minor;
    }

    /// Tells a month's lines apart as the VAT return does, by their rules and destinations.
    fn follow_return(
        &mut self,
        reader: &Reader,
        sorter: &Sorter,
        entity: &str,
        month: Period,
    ) -> Result<(), StoreError> {
        let mut adjustments = Vec::new();
        for (group, sums) in reader.tax_sums(entity, month, LAST_ENTRY)? {
            match group.kind {
                TaxKind::OutputAdjustments | TaxKind::InputAdjustments => adjustments.push(group),
                TaxKind::Supplies | TaxKind::Returns | TaxKind::Prepayments => {
                    for sum in sums {
                        let is_abroad = !sum.destination.is_empty() && sum.destination != sorter.country;
                        if self_accounted(&sum.total.line.rule).is_some() {
                            self.set_apart(entity, &sum.total, &group.jurisdiction, Treatment::DueOnPurchases);
                        } else if is_abroad && group.jurisdiction == sorter.country {
                            self.set_apart(entity, &sum.total, &sum.destination, Treatment::SentAbroad);
                        }
                    }
                }
                _ => {}
            }
        }
        let (lookups, start) = (Lookups { reader, entity, vat_ids: None }, (month, 0, i64::MIN));
        let _ = reader.visit_tax_lines(entity, (start, LAST_ENTRY), Some(&adjustments), &mut |stored| {
            if stored.tax_minor != 0 && sorter.sort(&lookups, (Scheme::Domestic, month), &stored.line)?.is_some() {
                self.declare(entity, &stored);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(())
    }

    fn total(&mut self, entity: &str, currency: &str, account: &str) -> &mut Total {
        let jurisdiction = account.rsplit(':').next().unwrap_or_default();
        self.totals.entry((entity.to_owned(), currency.to_owned(), jurisdiction.to_owned())).or_default()
    }

    /// Adds the movement of an account, debits less credits. Only tax accounts count.
    pub fn add_account(&mut self, entity: &str, currency: &str, account: &str, moved_minor: i64) {
        let is_tax = TaxKind::ALL.iter().any(|kind| {
            let name = tax_account(*kind, "");
            let root = name.strip_suffix(part("").as_str()).unwrap_or(&name);
            account.starts_with(root)
        });
        if is_tax && moved_minor != 0 {
            self.total(entity, currency, account).accounts_minor -= moved_minor;
        }
    }
}

/// The tax report of an entity, or of all when it is empty.
///
/// # Errors
/// See [`StoreError`].
pub fn tax_report(reader: &Reader, entity: &str, from: Period, to: Period) -> Result<TaxReport, StoreError> {
    let settings = reader.present_settings()?;
    let taxes = reader.taxes(entity, from, to)?;
    let mut report = TaxReport::of(&taxes, &settings);
    // The sums don't tell where untaxed goods went. Sales taxes are remitted by marketplaces at home too.
    let is_vat = |name: &&String| settings.country_of(name).is_some_and(|own| !Scheme::all_of(own).is_empty());
    let sellers =
        report.rows.keys().filter(|key| key.treatment == Treatment::Marketplace && key.jurisdiction.is_empty());
    for seller in sellers.map(|key| &key.entity).filter(is_vat).cloned().collect::<BTreeSet<_>>() {
        visit_untaxed(reader, &seller, (from, to), |stored| {
            let is_known = stored.line.entry != 0;
            if is_known && settings.facilitated_channels.contains(&stored.line.channel) {
                report.take_from_marketplace(&seller, &stored);
            }
        })?;
    }
    let months: BTreeSet<_> = taxes.keys().map(|key| (&key.entity, key.period)).collect();
    for (seller, month) in months.into_iter().filter(|(seller, _)| is_vat(seller)) {
        let country = settings.country_of(seller).unwrap_or_default().to_owned();
        let sorter = Sorter { country, marketplaces: BTreeSet::new(), sites_abroad: BTreeMap::new() };
        report.follow_return(reader, &sorter, seller, month)?;
    }
    for ((entity, currency), rows) in reader.moved(entity, from, to)? {
        for row in rows {
            report.add_account(&entity, &currency, &row.account, row.within_minor);
        }
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Currency;

    use super::*;

    fn key(kind: TaxKind, jurisdiction: &str, rate_ppm: u32, channel: &str) -> TaxKey {
        TaxKey {
            entity: "uk".into(),
            currency: Currency::new("GBP").unwrap(),
            period: Period::parse("2026-01").unwrap(),
            kind,
            jurisdiction: jurisdiction.into(),
            rate_ppm,
            channel: channel.into(),
        }
    }

    #[test]
    fn rows_are_told_apart_by_treatment_and_tie_with_accounts() {
        let sums = |base_minor, tax_minor| TaxSums { base_minor, tax_minor, lines: 1 };
        let taxes = [
            (key(TaxKind::Supplies, "GB", 200_000, "web"), sums(1_000, 200)),
            (key(TaxKind::Returns, "GB", 200_000, "web"), sums(-100, -20)),
            (key(TaxKind::Supplies, "GB", 0, "web"), sums(500, 0)),
            (key(TaxKind::ExemptSupplies, "GB", 0, "web"), sums(30, 0)),
            (key(TaxKind::UntaxedRevenue, "", 0, "web"), sums(9, 0)),
            (key(TaxKind::Supplies, "GB", 0, "amazon"), sums(700, 0)),
            (key(TaxKind::Supplies, "", 0, "web"), sums(50, 0)),
            (key(TaxKind::Purchases, "GB", 200_000, ""), sums(400, 80)),
            (key(TaxKind::OutputAdjustments, "GB", 0, ""), sums(0, -100)),
        ];
        let mut report = TaxReport::of(
            &taxes.into(),
            &Settings { facilitated_channels: ["amazon".to_owned()].into(), ..Settings::default() },
        );
        let shown: Vec<_> = report
            .rows
            .iter()
            .map(|(key, row)| (key.jurisdiction.as_str(), key.rate_ppm, key.treatment, row.supplies.base_minor))
            .collect();
        let expected = [
            ("", 0, Treatment::NotStated, 50),
            ("GB", 0, Treatment::ZeroRated, 500),
            ("GB", 0, Treatment::Exempt, 30),
            ("GB", 0, Treatment::Marketplace, 700),
            ("GB", 200_000, Treatment::Taxed, 1_000),
        ];
        assert_eq!(shown, expected);
        // Owed 180 less 80 recovered; 100 of it were paid.
        report.add_account("uk", "GBP", "Liabilities:TaxPayable:GB", -80);
        report.add_account("uk", "GBP", "Assets:InputTax:GB", 80);
        report.add_account("uk", "GBP", "Assets:Bank:Main", 9);
        let total = report.totals[&("uk".into(), "GBP".into(), "GB".into())];
        assert_eq!((total.owed_minor(), total.adjustments_minor, total.accounts_minor), (100, -100, 0));
        assert_eq!((total.difference_minor(), report.totals.len()), (0, 1));
    }
}

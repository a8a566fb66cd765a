//! The tax report: the tax ledger by jurisdiction and rate, and the movements of the tax accounts beside it.
//!
//! Must not know: gRPC, where books are kept.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::Settings;
use stockmesh_finance_core::accounts::part;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::taxes::{TaxKey, TaxKind, TaxSums, tax_account};
use stockmesh_finance_core::vat::Scheme;

use crate::store::{Reader, StoreError, TaxLine};
use crate::vat_return::visit_untaxed;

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

/// Tax owed to the authorities of one jurisdiction, minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Total {
    /// Output tax.
    pub output_minor: i64,
    /// Input tax.
    pub input_minor: i64,
    /// Manual postings on the accounts: credits positive.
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
            let column: fn(&mut Row) -> &mut TaxSums = match key.kind {
                TaxKind::Supplies | TaxKind::ExemptSupplies => |row| &mut row.supplies,
                TaxKind::Returns | TaxKind::ExemptReturns => |row| &mut row.returns,
                TaxKind::Prepayments => |row| &mut row.prepayments,
                TaxKind::Purchases => |row| &mut row.purchases,
                TaxKind::OutputAdjustments
                | TaxKind::InputAdjustments
                | TaxKind::LeviedAgain
                | TaxKind::OutsideRevenue
                | TaxKind::UntaxedRevenue => continue,
            };
            column(report.rows.entry(row_key).or_default()).add(sums);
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
    let mut report = TaxReport::of(&reader.taxes(entity, from, to)?, &settings);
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

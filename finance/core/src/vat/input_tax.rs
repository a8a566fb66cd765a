//! Compares the VAT on a supplier's invoice with the business's tax rates, and with the classes of its items. VAT that was charged wrongly can't be
//! reclaimed, so a difference takes a second person.
//!
//! Must not know: where rates and classes come from.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::{Place, TaxRegime};
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_proto::feed::v1::{SupplierInvoiceReceived, SupplierInvoiceTax, TaxPayer};
use stockmesh_proto::tax_rates::TaxRates;
use stockmesh_types::money::{rate_percent, tax_of};
use stockmesh_types::{BusinessDate, levied_by};

/// An invoice may be dated this long after its supply, at the rates of then.
const LOOK_BACK_DAYS: i64 = 92;

fn percent(rate_ppm: u32) -> String {
    format!("{}%", rate_percent(rate_ppm))
}

/// The taxes of an invoice that a table can judge, by country. `own_country` stands for an empty jurisdiction.
#[must_use]
pub fn judged<'a>(
    invoice: &'a SupplierInvoiceReceived,
    table: &TaxRateTable,
    own_country: &str,
) -> BTreeMap<String, Vec<&'a SupplierInvoiceTax>> {
    let mut taxes: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for tax in invoice.taxes.iter().filter(|tax| tax.tax_minor != 0 && !invoice.credit_note) {
        let country = if tax.jurisdiction.is_empty() { own_country.to_owned() } else { levied_by(&tax.jurisdiction) };
        // A business that charges no tax has only rates of 0, and its suppliers still charge theirs.
        let mut rows = table.rows.iter().filter(|row| row.country_code == country && row.postal_code.is_empty());
        if rows.any(|row| row.rate_ppm > 0 && row.regime() != TaxRegime::SalesTax) {
            taxes.entry(country).or_default().push(tax);
        }
    }
    taxes
}

/// The difference, for people; `None`: there is none. `classes` has the tax class of each item.
#[must_use]
pub fn difference(
    invoice: &SupplierInvoiceReceived,
    (table, own_country): (&TaxRateTable, &str),
    classes: &BTreeMap<String, String>,
) -> Option<String> {
    let (rates, day) = (TaxRates::from(table), BusinessDate::parse(&invoice.invoice_date).ok()?);
    let days = [day, day.plus_days(-LOOK_BACK_DAYS)];
    judged(invoice, table, own_country).into_iter().find_map(|(country, taxes)| {
        let place = Place { country_code: country.clone(), ..Place::default() };
        let rates_of = |class: &str| -> BTreeSet<u32> {
            let found = days.iter().filter_map(|day| rates.taxes(&place, class, *day).ok()).flatten();
            found.filter(|tax| tax.jurisdiction == country).map(|tax| tax.rate_ppm).collect()
        };
        let rows = table.rows.iter().filter(|row| row.country_code == country);
        let known: BTreeSet<u32> = rows.flat_map(|row| rates_of(&row.tax_class)).collect();
        // The table begins after this invoice.
        let highest = *known.last()?;
        if let Some(tax) = taxes.iter().find(|tax| !known.contains(&tax.rate_ppm)) {
            let known: Vec<String> = known.iter().rev().map(|rate| percent(*rate)).collect();
            return Some(format!(
                "VAT of {} is charged, and the rates of {country} are {}",
                percent(tax.rate_ppm),
                known.join(", ")
            ));
        }
        // Import VAT is on the customs value, which the lines don't have.
        if taxes.iter().any(|tax| tax.payer() == TaxPayer::PostponedImport) {
            return None;
        }
        let (mut least, mut most, mut example) = (0_i128, 0_i128, None);
        for line in &invoice.lines {
            let item = line.stock_key.as_ref().map(|key| &key.item);
            let own = item.and_then(|item| classes.get(item)).map(|class| rates_of(class)).unwrap_or_default();
            least += i128::from(line.net_minor) * i128::from(own.first().copied().unwrap_or(0));
            most += i128::from(line.net_minor) * i128::from(own.last().copied().unwrap_or(highest));
            if let (Some(item), Some(rate)) = (item, own.last())
                && taxes.iter().all(|tax| !own.contains(&tax.rate_ppm))
            {
                example.get_or_insert(format!(": the tax class of {item} has {}", percent(*rate)));
            }
        }
        // Rates times bases, which suppliers may round to a whole unit. The rounding of each tax is checked when it is read.
        let stated: i128 = taxes.iter().map(|tax| i128::from(tax.taxable_minor) * i128::from(tax.rate_ppm)).sum();
        let slack = 100 * i128::from(highest);
        let side = match stated {
            _ if stated > most + slack => "more",
            _ if stated < least - slack => "less",
            _ => return None,
        };
        Some(format!("it has {side} VAT than the tax classes of its items give{}", example.unwrap_or_default()))
    })
}

/// Whether the buyer owes a tax whose rate the invoice leaves to them.
#[must_use]
pub fn lacks_rate(tax: &SupplierInvoiceTax) -> bool {
    tax.payer() != TaxPayer::Unspecified && (tax.rate_ppm, tax.tax_minor) == (0, 0)
}

/// The invoice's taxes, with the buyer's own rates where it [lacks one](lacks_rate): by the items' classes if the tax is on all lines, and else the
/// standard rate. A rate of 0 leaves no tax.
#[must_use]
pub fn at_own_rates(
    invoice: &SupplierInvoiceReceived,
    (table, own_country): (&TaxRateTable, &str),
    classes: &BTreeMap<String, String>,
) -> Vec<SupplierInvoiceTax> {
    // The core refuses such a date.
    let Ok(day) = BusinessDate::parse(&invoice.invoice_date) else { return invoice.taxes.clone() };
    let (rates, place) = (TaxRates::from(table), Place { country_code: own_country.to_owned(), ..Place::default() });
    let rate_of = |class: &str| {
        let found = rates.taxes(&place, class, day).into_iter().flatten();
        found.filter(|tax| tax.jurisdiction == own_country).map(|tax| tax.rate_ppm).max().unwrap_or(0)
    };
    let mut by_class = BTreeMap::<u32, i64>::new();
    for line in &invoice.lines {
        let class = line.stock_key.as_ref().and_then(|key| classes.get(&key.item));
        let base_minor = by_class.entry(rate_of(class.map_or("", String::as_str))).or_default();
        *base_minor = base_minor.saturating_add(line.net_minor);
    }
    let net_minor = by_class.values().copied().fold(0, i64::saturating_add);
    let (open, mut taxes): (Vec<_>, Vec<_>) = invoice.taxes.iter().cloned().partition(lacks_rate);
    for tax in open {
        let bases =
            if tax.taxable_minor == net_minor { by_class.clone() } else { [(rate_of(""), tax.taxable_minor)].into() };
        for (rate_ppm, taxable_minor) in bases {
            let tax_minor = tax_of(taxable_minor, rate_ppm).unwrap_or(0);
            taxes.extend((tax_minor != 0).then(|| SupplierInvoiceTax {
                rate_ppm,
                taxable_minor,
                tax_minor,
                ..tax.clone()
            }));
        }
    }
    taxes
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::StockKey;
    use stockmesh_proto::coordinator::v1::TaxRateRow;
    use stockmesh_proto::feed::v1::SupplierInvoiceLine;

    use super::*;

    #[test]
    fn a_bill_keeps_to_the_rates_of_its_country_and_the_classes_of_its_items() {
        let rate = |(class, rate_ppm): (&str, u32)| TaxRateRow {
            country_code: "GB".into(),
            tax_class: class.into(),
            rate_ppm,
            ..Default::default()
        };
        let table = TaxRateTable { rows: [("", 200_000), ("reduced", 50_000), ("zero", 0)].map(rate).into() };
        let classes =
            BTreeMap::from([("MUG", ""), ("MAP", "zero")].map(|(item, class)| (item.to_owned(), class.to_owned())));
        // Each line is 100.00; an empty item is an expense.
        let judge = |items: &[&str], (country, rate_ppm, taxable_minor): (&str, u32, i64)| {
            let line = |item: &&str| SupplierInvoiceLine {
                stock_key: (!item.is_empty()).then(|| StockKey { item: (*item).into(), ..Default::default() }),
                net_minor: 10_000,
                ..Default::default()
            };
            let tax_minor = taxable_minor * i64::from(rate_ppm) / 1_000_000;
            let tax = SupplierInvoiceTax {
                jurisdiction: country.into(),
                rate_ppm,
                taxable_minor,
                tax_minor,
                ..Default::default()
            };
            let (lines, taxes) = (items.iter().map(line).collect(), vec![tax]);
            let invoice =
                SupplierInvoiceReceived { invoice_date: "2026-05-01".into(), lines, taxes, ..Default::default() };
            difference(&invoice, (&table, "GB"), &classes).unwrap_or_default()
        };
        for (items, tax, expected) in [
            (&["MUG"][..], ("GB", 200_000, 10_000), ""),
            (&["MUG", "MAP"], ("GB", 200_000, 10_000), ""),
            (&["MAP", ""], ("GB", 200_000, 10_000), ""),
            (&[""], ("GB", 50_000, 10_000), ""),
            (&["MUG"], ("GB", 0, 10_000), ""),
            (&["MUG"], ("FR", 1_000_000, 10_000), ""),
            (&["MUG"], ("GB", 1_000_000, 10_000), "VAT of 100% is charged, and the rates of GB are 20%, 5%, 0%"),
            (
                &["MUG", "MAP"],
                ("GB", 200_000, 20_000),
                "it has more VAT than the tax classes of its items give: the tax class of MAP has 0%",
            ),
            (
                &["MUG"],
                ("", 50_000, 10_000),
                "it has less VAT than the tax classes of its items give: the tax class of MUG has 20%",
            ),
        ] {
            assert_eq!(judge(items, tax), expected, "{items:?} {tax:?}");
        }

        let owed = |items: &[&str], country: &str| {
            let line = |item: &&str| SupplierInvoiceLine {
                stock_key: Some(StockKey { item: (*item).into(), ..Default::default() }),
                net_minor: 10_000,
                ..Default::default()
            };
            let payer = TaxPayer::ReverseCharge.into();
            let taxes = vec![SupplierInvoiceTax { taxable_minor: 20_000, payer, ..Default::default() }];
            let lines = items.iter().map(line).collect();
            let invoice =
                SupplierInvoiceReceived { invoice_date: "2026-05-01".into(), lines, taxes, ..Default::default() };
            at_own_rates(&invoice, (&table, country), &classes).iter().map(|tax| tax.tax_minor).collect::<Vec<_>>()
        };
        assert_eq!(owed(&["MUG", "MUG"], "GB"), [4_000]);
        assert_eq!(owed(&["MUG", "MAP"], "GB"), [2_000]);
        assert!(owed(&["MUG", "MUG"], "US").is_empty());
    }
}

//! Tax rates for money that no priced line explains: a refund without a receipt, a purchase from the drawer.
//!
//! Must not know: amounts.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::{TaxLine, TaxRegime};
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_types::BusinessDate;

use super::{CounterPrice, SitePrices};

impl SitePrices {
    /// The rates at which the counter sells an item, with or without a price in the list.
    pub(crate) fn rates_of(&self, item: &str, class: &str, day: BusinessDate) -> Option<Vec<TaxLine>> {
        let unlisted = |_| self.taxed(self.unlisted(&self.of_day(day)), item, class, day);
        self.of(item, class, day).or_else(unlisted).ok().map(|price| price.taxes)
    }

    /// The VAT of each tax class that bears some here. Sales tax on a purchase is not reclaimed.
    pub(crate) fn purchase_rates(&self, day: BusinessDate) -> BTreeMap<String, Vec<TaxLine>> {
        let Some(kept) = &self.0 else { return BTreeMap::new() };
        let rows = TaxRateTable::from(&*kept.terms.group.tax_rates()).rows;
        let classes: BTreeSet<String> = rows.into_iter().map(|row| row.tax_class).collect();
        let rates = |class: String| {
            let untaxed = CounterPrice { steps: Vec::new(), taxes: Vec::new(), taxes_inside: true };
            let mut taxes = self.taxed(untaxed, "a purchase", &class, day).ok()?.taxes;
            taxes.retain(|tax| tax.regime() == TaxRegime::Vat && tax.rate_ppm > 0);
            (!taxes.is_empty()).then_some((class, taxes))
        };
        classes.into_iter().filter_map(rates).collect()
    }
}

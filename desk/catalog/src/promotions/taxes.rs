//! The tax within list prices, which margins leave out.

use std::collections::{BTreeMap, BTreeSet};

use kit::Desk;
use kit::store::{Connection, StoreError};
use stockmesh_pricing::{Price, PriceList, Scope};
use stockmesh_proto::coordinator::v1::TaxRateRow;
use stockmesh_proto::tax_rates::EXEMPT;
use stockmesh_types::{BusinessDate, Reject};

use crate::items::catalog::tax_class;
use crate::items::tax_table;

/// Rates for whole countries on a day, by country and tax class.
pub struct TaxRates(BTreeMap<String, BTreeMap<String, u32>>);

impl TaxRates {
    /// Without `countries`, all count.
    pub async fn load(desk: &Desk, countries: &[String], day: BusinessDate) -> Result<Self, Reject> {
        let (mut rows, mut rates) = (tax_table(desk).await?.rows, Self(BTreeMap::new()));
        rows.sort_by(|one, other| one.from_date.cmp(&other.from_date));
        let date = day.to_string();
        for TaxRateRow { country_code, postal_code, tax_class, from_date, rate_ppm, .. } in rows {
            if postal_code.is_empty()
                && from_date <= date
                && (countries.is_empty() || countries.contains(&country_code))
            {
                rates.0.entry(country_code).or_default().insert(tax_class, rate_ppm);
            }
        }
        Ok(rates)
    }

    /// The rate of a class in a country, or without one its highest.
    pub fn of_class(&self, country: &str, tax_class: &str) -> Option<u32> {
        let possible = self.0.iter().filter(|(code, _)| country.is_empty() || *code == country);
        possible.filter_map(|(_, rates)| rates.get(tax_class).or(rates.get(""))).max().copied()
    }

    /// Gives their class's rate to the items that have prices both with and without tax, so that a group's price and the public's compare.
    pub fn set_in(&self, connection: &Connection, list: &mut PriceList, scope: Scope<'_>) -> Result<(), StoreError> {
        let is_mixed =
            |price: &&Price| !price.taxes_inside && list.of_item(&price.item).iter().any(|one| one.taxes_inside);
        let mixed = list.iter().filter(|_| !scope.group.is_empty()).filter(is_mixed);
        let items: BTreeSet<String> = mixed.map(|price| price.item.clone()).collect();
        for item in items {
            let class = tax_class(connection, &item)?;
            if let Some(tax_ppm) = if class == EXEMPT { Some(0) } else { self.of_class(scope.country, &class) } {
                list.set_tax_rate(&item, tax_ppm);
            }
        }
        Ok(())
    }

    /// The rate that a price states, or else the highest that it may include.
    pub fn included_ppm(&self, price: &Price, tax_class: &str) -> u32 {
        let highest = || self.of_class(Scope::of(&price.channel).country, tax_class);
        if price.taxes_inside { price.tax_ppm.or_else(highest).unwrap_or(0) } else { 0 }
    }
}

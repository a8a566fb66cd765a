//! The tax within list prices, which margins leave out.

use std::collections::BTreeMap;

use kit::Desk;
use stockmesh_pricing::{Price, Scope};
use stockmesh_proto::coordinator::v1::TaxRateRow;
use stockmesh_types::{BusinessDate, Reject};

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

    /// The rate that a price states, or else the highest that it may include.
    pub fn included_ppm(&self, price: &Price, tax_class: &str) -> u32 {
        let country = Scope::of(&price.channel).country;
        let possible = self.0.iter().filter(|(code, _)| country.is_empty() || *code == country);
        let highest = || possible.filter_map(|(_, rates)| rates.get(tax_class).or(rates.get(""))).max().copied();
        if price.taxes_inside { price.tax_ppm.or_else(highest).unwrap_or(0) } else { 0 }
    }
}

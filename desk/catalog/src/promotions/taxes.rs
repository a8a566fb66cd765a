//! The tax within list prices, which margins leave out.

use std::collections::BTreeMap;

use kit::Desk;
use kit::web::service_client::{refusal, soon};
use stockmesh_pricing::{Price, Scope};
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::{GetBusinessSettingsRequest, TaxRateRow};
use stockmesh_types::{BusinessDate, Reject};

/// Rates for whole countries on a day, by country and tax class.
pub struct TaxRates(BTreeMap<String, BTreeMap<String, u32>>);

impl TaxRates {
    /// Without `countries`, all count.
    pub async fn load(desk: &Desk, countries: &[String], day: BusinessDate) -> Result<Self, Reject> {
        let get = |channel| async move {
            BusinessSettingsServiceClient::new(channel)
                .get_business_settings(GetBusinessSettingsRequest::default())
                .await
        };
        let answer = soon(async { desk.coordinator.call(get).await.map_err(|status| refusal(&status)) }).await?;
        let (mut rows, mut rates) =
            (answer.settings.unwrap_or_default().tax_rates.unwrap_or_default().rows, Self(BTreeMap::new()));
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

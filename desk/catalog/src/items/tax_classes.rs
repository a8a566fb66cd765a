//! The tax classes that an item may have, and their rates.

use std::collections::BTreeSet;

use desk_base::launcher;
use kit::Desk;
use kit::web::service_client::{ServiceClient, ask, refusal, soon};
use stockmesh_desk_core::usual_rates;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::{GetBusinessSettingsRequest, TaxRateTable};
use stockmesh_proto::tax_rates::EXEMPT;
use stockmesh_types::Reject;

/// The tax classes that have a rate. The standard class is the empty one.
pub async fn tax_classes(client: &ServiceClient) -> Result<BTreeSet<String>, Reject> {
    let request = GetBusinessSettingsRequest::default();
    let found = ask!(client, coordinator, BusinessSettingsServiceClient::get_business_settings, request).await?;
    let rates = found.settings.and_then(|settings| settings.tax_rates).unwrap_or_default();
    let exempt = (!rates.rows.is_empty()).then(|| EXEMPT.to_owned());
    Ok(rates.rows.into_iter().map(|row| row.tax_class).chain(exempt).collect())
}

/// The tax rates, asked for in the desk's own name.
pub async fn tax_table(desk: &Desk) -> Result<TaxRateTable, Reject> {
    let get = |channel| async move {
        BusinessSettingsServiceClient::new(channel).get_business_settings(GetBusinessSettingsRequest::default()).await
    };
    let answer = soon(async { desk.coordinator.call(get).await.map_err(|status| refusal(&status)) }).await?;
    Ok(answer.settings.unwrap_or_default().tax_rates.unwrap_or_default())
}

/// The country whose rates a business's files and prices mean: the company's, or without Set-up the first with rates in the pages' currency.
pub async fn tax_country(desk: &Desk, table: &TaxRateTable) -> Result<String, Reject> {
    let address = launcher::business(desk).await?.and_then(|business| business.company?.address);
    let own = address.map(|address| address.country_code).filter(|code| !code.is_empty());
    let of_currency = || {
        let locale = desk.locale();
        let is_own =
            |code: &&String| usual_rates::country(code).is_some_and(|usual| usual.currency_code == locale.currency());
        let countries = table.rows.iter().map(|row| &row.country_code);
        countries.clone().find(is_own).or(countries.clone().next()).cloned()
    };
    Ok(own.or_else(of_currency).unwrap_or_default())
}

//! The tax classes that an item may have.

use std::collections::BTreeSet;

use kit::web::service_client::{ServiceClient, ask};
use stockmesh_proto::coordinator::v1::GetBusinessSettingsRequest;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_types::Reject;

/// The tax classes that have a rate. The standard class is the empty one.
pub async fn tax_classes(client: &ServiceClient) -> Result<BTreeSet<String>, Reject> {
    let request = GetBusinessSettingsRequest::default();
    let found = ask!(client, coordinator, BusinessSettingsServiceClient::get_business_settings, request).await?;
    let rates = found.settings.and_then(|settings| settings.tax_rates).unwrap_or_default();
    Ok(rates.rows.into_iter().map(|row| row.tax_class).collect())
}

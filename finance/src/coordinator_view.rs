//! The facts that the coordinator owns: the tax rates, the classes and names of items, and the countries of sites. Finance asks when it needs them. While
//! the coordinator is down, its last answers stand.
//!
//! Must not know: gRPC methods of finance, the books.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stockmesh_finance_core::records::Bill;
use stockmesh_finance_core::vat::input_tax::{difference, judged};
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{GetBusinessSettingsRequest, GetItemRequest, ListNodesRequest, TaxRateTable};
use stockmesh_proto::feed::v1::SupplierInvoiceReceived;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_types::{Reason, country_code};

/// Below the time that a page waits for finance.
const TIMEOUT: Duration = Duration::from_secs(2);
const UNCHECKED: &str = "its VAT could not be checked, because the tax rates and classes were out of reach";

#[derive(Default)]
struct LastAnswers {
    rates: Option<TaxRateTable>,
    countries: Option<BTreeMap<String, String>>,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct CoordinatorView {
    /// `None`: finance runs without a coordinator.
    coordinator: Option<Cluster>,
    last: Arc<Mutex<LastAnswers>>,
}

impl CoordinatorView {
    /// Connects at its first use.
    #[must_use]
    pub fn new(security: Security, addresses: Vec<String>) -> Self {
        let coordinator = (!addresses.is_empty()).then(|| Cluster::new(Dialer::new(security), addresses, TIMEOUT));
        Self { coordinator, last: Arc::default() }
    }

    fn last(&self) -> MutexGuard<'_, LastAnswers> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why an invoice's VAT needs a second person; empty: it does not. `own_country` is that of the invoice's entity.
    pub(crate) async fn tax_difference(&self, invoice: &SupplierInvoiceReceived, own_country: &str) -> String {
        let has_tax = !invoice.credit_note && invoice.taxes.iter().any(|tax| tax.tax_minor != 0);
        let Some(coordinator) = self.coordinator.as_ref().filter(|_| has_tax) else { return String::new() };
        let get = |channel| async move {
            BusinessSettingsServiceClient::new(channel)
                .get_business_settings(GetBusinessSettingsRequest::default())
                .await
        };
        if let Ok(answer) = coordinator.call(get).await {
            self.last().rates = Some(answer.settings.and_then(|settings| settings.tax_rates).unwrap_or_default());
        }
        let Some(table) = self.last().rates.clone() else { return UNCHECKED.to_owned() };
        if judged(invoice, &table, own_country).is_empty() {
            return String::new();
        }
        let mut classes = BTreeMap::new();
        // The core refuses an invoice with more lines.
        for key in invoice
            .lines
            .iter()
            .take(stockmesh_finance_core::limits::INVOICE_LINES)
            .filter_map(|line| line.stock_key.as_ref())
        {
            let request = &GetItemRequest { item: key.item.clone() };
            match coordinator
                .call(|channel| async move { ItemServiceClient::new(channel).get_item(request.clone()).await })
                .await
            {
                Ok(answer) => {
                    let attributes = answer.item.and_then(|item| item.attributes).unwrap_or_default();
                    classes.insert(key.item.clone(), attributes.tax_class);
                }
                Err(status) if known_reason(&status) == Some(Reason::UnknownItem) => {}
                Err(_) => return UNCHECKED.to_owned(),
            }
        }
        difference(invoice, (&table, own_country), &classes).unwrap_or_default()
    }

    /// The names of a document's items, as far as the coordinator answers.
    pub(crate) async fn item_names(&self, bill: &Bill) -> BTreeMap<String, String> {
        let mut names = BTreeMap::new();
        let Some(coordinator) = &self.coordinator else { return names };
        for line in &bill.lines {
            let request = &GetItemRequest { item: line.item.clone() };
            match coordinator
                .call(|channel| async move { ItemServiceClient::new(channel).get_item(request.clone()).await })
                .await
            {
                Ok(answer) => names.extend(answer.item.map(|item| (line.item.clone(), item.description))),
                Err(status)
                    if status.code() == tonic::Code::NotFound || status.code() == tonic::Code::InvalidArgument => {}
                Err(_) => break,
            }
        }
        names.retain(|_, name: &mut String| !name.trim().is_empty());
        names
    }

    /// The country of each site; `None`: the coordinator has not answered since finance started.
    pub(crate) async fn site_countries(&self) -> Option<BTreeMap<String, String>> {
        let Some(coordinator) = &self.coordinator else { return Some(BTreeMap::new()) };
        let (mut countries, mut request) =
            (BTreeMap::new(), ListNodesRequest { page_size: 1_000, ..Default::default() });
        loop {
            let message = &request;
            let list = |channel| async move { NetworkServiceClient::new(channel).list_nodes(message.clone()).await };
            let Ok(page) = coordinator.call(list).await else { return self.last().countries.clone() };
            for node in page.nodes {
                countries.insert(node.node, country_code(&node.place.unwrap_or_default().country_code).to_owned());
            }
            if page.next_page_token.is_empty() {
                return Some(self.last().countries.insert(countries).clone());
            }
            request.page_token = page.next_page_token;
        }
    }
}

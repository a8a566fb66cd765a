//! The facts that the coordinator owns: the tax rates, the classes and names of items, and the countries of sites. Finance asks when it needs them. While
//! the coordinator is down, its last answers stand.
//!
//! Must not know: gRPC methods of finance, the books.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stockmesh_finance_core::records::Bill;
use stockmesh_finance_core::settings::{GroupTax, ItemTaxRates};
use stockmesh_finance_core::vat::input_tax::{at_own_rates, difference, judged, lacks_rate};
use stockmesh_finance_core::vat::{Scheme, territory};
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::business_settings_service_client::BusinessSettingsServiceClient;
use stockmesh_proto::coordinator::v1::catalog_service_client::CatalogServiceClient;
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetBusinessSettingsRequest, GetItemRequest, ListItemsRequest, ListNodesRequest, TaxRateTable,
};
use stockmesh_proto::feed::v1::SupplierInvoiceReceived;
use stockmesh_proto::tax_rates::TaxRates;
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::known_reason;
use stockmesh_service::{Cluster, Dialer, Security, all_pages};
use stockmesh_types::{LogTime, PrincipalKind, Reason, Reject, country_code};

use crate::writer::WriterHandle;

/// Below the time that a page waits for finance.
const TIMEOUT: Duration = Duration::from_secs(2);
const RATES_INTERVAL: Duration = Duration::from_secs(10);
const UNCHECKED: &str = "its VAT could not be checked, because the tax rates and classes were out of reach";

#[derive(Default)]
struct LastAnswers {
    rates: Option<TaxRateTable>,
    countries: Option<BTreeMap<String, String>>,
}

/// Today's rates of the items that have a class, in the country of each tax. Classes without a rate there are left out.
fn item_rates(taxes: &[GroupTax], rates: &TaxRates, classes: &BTreeMap<String, String>) -> ItemTaxRates {
    let day = LogTime(now_ms()).date();
    let of_tax = |tax: &GroupTax| {
        let place = Place { country_code: tax.jurisdiction.chars().take(2).collect(), ..Place::default() };
        let rate = |(item, class): (&String, &String)| {
            Some((item.clone(), rates.taxes(&place, class, day).ok()?.iter().map(|tax| tax.rate_ppm).sum::<u32>()))
        };
        (tax.jurisdiction.clone(), classes.iter().filter_map(rate).collect::<BTreeMap<_, _>>())
    };
    taxes.iter().map(of_tax).collect()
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
    pub fn new(security: &Security, addresses: Vec<String>) -> Self {
        let coordinator = (!addresses.is_empty())
            .then(|| Cluster::new(Dialer::of(PrincipalKind::Coordinator, security), addresses, TIMEOUT));
        Self { coordinator, last: Arc::default() }
    }

    fn last(&self) -> MutexGuard<'_, LastAnswers> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The tax rates; `None`: the coordinator has not answered since finance started.
    async fn rates(&self) -> Option<TaxRateTable> {
        let get = |channel| async move {
            BusinessSettingsServiceClient::new(channel)
                .get_business_settings(GetBusinessSettingsRequest::default())
                .await
        };
        if let Ok(answer) = self.coordinator.as_ref()?.call(get).await {
            self.last().rates = Some(answer.settings.and_then(|settings| settings.tax_rates).unwrap_or_default());
        }
        self.last().rates.clone()
    }

    /// The tax classes of an invoice's items; `None`: they are out of reach.
    async fn classes(&self, invoice: &SupplierInvoiceReceived) -> Option<BTreeMap<String, String>> {
        let (coordinator, mut classes) = (self.coordinator.as_ref()?, BTreeMap::new());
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
                Err(_) => return None,
            }
        }
        Some(classes)
    }

    /// Puts in the rates of the taxes that an invoice leaves to its buyer. An entity without VAT returns owes none.
    pub(crate) async fn add_own_rates(
        &self,
        invoice: &mut SupplierInvoiceReceived,
        own_country: &str,
    ) -> Result<(), Reject> {
        if Scheme::all_of(own_country).is_empty() {
            invoice.taxes.retain(|tax| !lacks_rate(tax));
        } else if invoice.taxes.iter().any(lacks_rate) {
            let (Some(table), Some(classes)) = (self.rates().await, self.classes(invoice).await) else {
                let message =
                    "the buyer owes the VAT, and the tax rates are out of reach: try again, or enter its rate";
                return Err(Reject::new(Reason::TaxMismatch, message).field("invoice.taxes"));
            };
            invoice.taxes = at_own_rates(invoice, (&table, own_country), &classes);
        }
        Ok(())
    }

    /// Why an invoice's VAT needs a second person; empty: it does not. `own_country` is that of the invoice's entity.
    pub(crate) async fn tax_difference(&self, invoice: &SupplierInvoiceReceived, own_country: &str) -> String {
        let has_tax = !invoice.credit_note && invoice.taxes.iter().any(|tax| tax.tax_minor != 0);
        if !has_tax || self.coordinator.is_none() {
            return String::new();
        }
        let Some(table) = self.rates().await else { return UNCHECKED.to_owned() };
        if judged(invoice, &table, own_country).is_empty() {
            return String::new();
        }
        let Some(classes) = self.classes(invoice).await else { return UNCHECKED.to_owned() };
        difference(invoice, (&table, own_country), &classes).unwrap_or_default()
    }

    /// The items that have a tax class, with that class; `None`: the coordinator does not answer, or its count of `changes` is the same.
    async fn all_classes(&self, changes: &mut Option<u64>) -> Option<BTreeMap<String, String>> {
        let (mut classes, mut first) = (BTreeMap::new(), None);
        let mut request = ListItemsRequest { page_size: 1, ..Default::default() };
        loop {
            let message = &request;
            let list = |channel| async move { CatalogServiceClient::new(channel).list_items(message.clone()).await };
            let page = self.coordinator.as_ref()?.call(list).await.ok()?;
            if *changes == Some(*first.get_or_insert(page.changes)) {
                return None;
            }
            let all = page.items.into_iter().filter_map(|item| Some((item.item, item.attributes?.tax_class)));
            classes.extend(all.filter(|(_, class)| !class.is_empty()));
            if page.next_page_token.is_empty() {
                *changes = first;
                return Some(classes);
            }
            (request.page_size, request.page_token) = (1_000, page.next_page_token);
        }
    }

    /// Keeps the rates of items in sales within the group in step with their classes. It ends only if there are no such `taxes`.
    pub(crate) async fn follow_item_rates(self, taxes: Vec<GroupTax>, writer: WriterHandle) {
        if taxes.is_empty() {
            return;
        }
        let (mut changes, mut classes) = (None, None);
        loop {
            classes = self.all_classes(&mut changes).await.or(classes);
            if let (Some(table), Some(classes)) = (self.rates().await, &classes) {
                writer.set_item_tax_rates(item_rates(&taxes, &TaxRates::from(&table), classes)).await;
            }
            tokio::time::sleep(RATES_INTERVAL).await;
        }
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

    /// The [`territory`] of each site; `None`: the coordinator has not answered since finance started.
    pub(crate) async fn site_countries(&self) -> Option<BTreeMap<String, String>> {
        let Some(coordinator) = &self.coordinator else { return Some(BTreeMap::new()) };
        let nodes = all_pages!(nodes, |page_token| {
            let request = &ListNodesRequest { page_size: 1_000, page_token };
            let list = |channel| async move { NetworkServiceClient::new(channel).list_nodes(request.clone()).await };
            let Ok(page) = coordinator.call(list).await else { return self.last().countries.clone() };
            page
        });
        let countries = nodes.into_iter().map(|node| {
            let place = node.place.unwrap_or_default();
            (node.node, territory(country_code(&place.country_code), &place.postal_code).to_owned())
        });
        Some(self.last().countries.insert(countries.collect()).clone())
    }
}

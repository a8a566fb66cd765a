//! Data for a month's page: the closing checklist.

use std::collections::BTreeSet;

use kit::web::request::{Form, address};
use kit::web::service_client::{ServiceClient, ask, soon};
use stockmesh_proto::finance::v1::close_service_client::CloseServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::{CloseFaults, GetCloseStatusRequest, GetTrialBalanceRequest, PeriodClose};
use stockmesh_types::Reject;

/// A month of a legal entity.
#[derive(Clone, Debug)]
pub struct Month {
    /// Legal entities that have books.
    pub entities: Vec<String>,
    pub close: PeriodClose,
    pub faults: Vec<CloseFaults>,
    /// The selected check.
    pub check: String,
}

/// The selection in the URL; empty fields take their defaults.
#[derive(Debug)]
pub struct MonthQuery {
    pub entity: String,
    pub period: String,
    pub check: String,
}

impl MonthQuery {
    pub fn of(form: &Form) -> Self {
        let field = |name: &str| form.get(name).to_owned();
        Self { entity: field("entity"), period: field("period"), check: field("check") }
    }

    pub fn fields(&self) -> [(&str, &str); 3] {
        [("entity", &self.entity), ("period", &self.period), ("check", &self.check)]
    }

    /// A page about this month, with one more parameter.
    pub fn address(&self, path: &str, parameter: (&str, &str)) -> String {
        address(path, &[("entity", &self.entity), ("period", &self.period), parameter])
    }
}

async fn status(client: &ServiceClient, entity: &str, period: &str) -> Result<(PeriodClose, Vec<CloseFaults>), Reject> {
    let message = GetCloseStatusRequest { entity: entity.to_owned(), period: period.to_owned() };
    let answer = ask!(client, finance, CloseServiceClient::get_close_status, message).await?;
    Ok((answer.close.unwrap_or_default(), answer.faults))
}

/// Legal entities that have books.
async fn entities(client: &ServiceClient) -> Result<Vec<String>, Reject> {
    let message = GetTrialBalanceRequest { entity: String::new() };
    let balances = ask!(client, finance, LedgerServiceClient::get_trial_balance, message).await?.balances;
    let entities: BTreeSet<String> = balances.into_iter().map(|balance| balance.entity).collect();
    Ok(entities.into_iter().collect())
}

/// Loads a month, by default the next month to close. `None`: nothing has been posted yet.
///
/// # Errors
/// Finance refuses, or does not answer.
pub async fn look(client: &ServiceClient, query: &MonthQuery) -> Result<Option<Month>, Reject> {
    let look = async {
        let entities = entities(client).await?;
        let Some(first) = entities.first() else { return Ok(None) };
        let entity = if query.entity.is_empty() { first.clone() } else { query.entity.clone() };
        let (close, faults) = status(client, &entity, &query.period).await?;
        // The first check that people can work on, unless another one is asked for.
        let workable = ["BANK", "INVOICES", "JOURNALS", "PAYMENTS"];
        let fails = |item: &str| faults.iter().any(|fault| fault.item == item);
        let first = workable.into_iter().find(|item| fails(item)).map(str::to_owned);
        let first = first.or_else(|| faults.first().map(|fault| fault.item.clone()));
        let check = if query.check.is_empty() { first.unwrap_or_default() } else { query.check.clone() };
        Ok(Some(Month { entities, close, faults, check }))
    };
    soon(look).await
}

//! Calls the desk: for the catalog and the loans every few seconds, and at once when a basket needs it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rusqlite::Connection;
use stockmesh_pricing::budgets::{Grant, Limited, Quota};
use stockmesh_proto::desk::v1::site_promotion_service_client::SitePromotionServiceClient;
use stockmesh_proto::desk::v1::{BudgetGrant, BudgetReport, FetchPromotionsRequest, SettleBudgetsRequest};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::file::{self, Outcome};
use super::{SitePromotions, lock, sales};
use crate::copies::polling::{Round, RoundError};

/// Reports, and closed sales, in one request.
const AT_ONCE: usize = 500;

type Client = SitePromotionServiceClient<Channel>;

/// Requests that report everything new, and the accounts of `wanted`. There is at least one.
pub fn requests(
    connection: &Connection,
    node: &str,
    mut wanted: BTreeMap<String, Quota>,
) -> Outcome<Vec<SettleBudgetsRequest>> {
    for id in file::keys(connection, "SELECT promotion_id FROM account WHERE unreported = 1", [])? {
        wanted.entry(id).or_default();
    }
    let borrower_id = file::borrower_id(connection)?;
    let empty = SettleBudgetsRequest { node: node.to_owned(), borrower_id, ..Default::default() };
    let mut requests = vec![empty; wanted.len().div_ceil(AT_ONCE).max(1)];
    for (at, (promotion_id, wanted)) in wanted.into_iter().enumerate() {
        let account = Some(file::account(connection, &promotion_id)?.into());
        requests[at / AT_ONCE].reports.push(BudgetReport { promotion_id, account, wanted: wanted.into() });
    }
    let sql = format!("SELECT sale_id FROM sale WHERE unreported = 1 LIMIT {AT_ONCE}");
    for sale_id in file::keys(connection, &sql, [])? {
        requests[0].closed.push(sales::closed(connection, sale_id)?);
    }
    Ok(requests)
}

/// Stores the answer to a request.
pub fn accept(connection: &Connection, request: &SettleBudgetsRequest, grants: &[BudgetGrant]) -> Outcome<()> {
    if file::borrower_id(connection)? != request.borrower_id {
        return Ok(());
    }
    for one in grants {
        let (id, grant) = (&one.promotion_id, Grant::from(one));
        let accepted = file::change_account(connection, id, |account| account.accept(&grant).map(|()| *account))?;
        let Ok(account) = accepted else { return file::start_anew(connection) };
        if account == grant.reported {
            let sql = "UPDATE account SET unreported = 0 WHERE promotion_id = ?1 AND unreported = 1";
            connection.prepare_cached(sql)?.execute([id])?;
        }
    }
    for sale in &request.closed {
        // It may have been voided meanwhile.
        if sales::closed(connection, sale.sale_id.clone())? == *sale {
            connection.prepare_cached("UPDATE sale SET unreported = 0 WHERE sale_id = ?1")?.execute([&sale.sale_id])?;
        }
    }
    Ok(())
}

impl SitePromotions {
    async fn call<R, F>(&self, call: impl Fn(Client) -> F) -> Result<R, Status>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        let answer = self.desk.call(|channel| call(Client::new(channel))).await;
        self.is_linked.store(answer.is_ok(), Ordering::Relaxed);
        answer
    }

    /// Calls the desk unless it is known to be away.
    pub(super) async fn ask<R, F>(&self, call: impl Fn(Client) -> F) -> Option<R>
    where
        F: Future<Output = Result<Response<R>, Status>>,
    {
        if self.is_linked.load(Ordering::Relaxed) { self.call(call).await.ok() } else { None }
    }

    /// Reports to the desk and takes its grants; `false`: it did not answer.
    pub(super) async fn settle(&self, wanted: BTreeMap<String, Quota>) -> Result<bool, Reject> {
        let node = self.counter.node.to_string();
        for request in self.with(move |connection| requests(connection, &node, wanted)).await? {
            let sent = &request;
            let answer = self.ask(|mut desk| async move { desk.settle_budgets(sent.clone()).await }).await;
            let Some(answer) = answer else { return Ok(false) };
            for grant in &answer.grants {
                lock(&self.remaining).insert(grant.promotion_id.clone(), grant.remaining.into());
            }
            self.with(move |connection| accept(connection, &request, &answer.grants)).await?;
        }
        Ok(true)
    }

    /// The version and bytes of a changed catalog.
    async fn fetch_catalog(&self) -> Result<Option<(String, Vec<u8>)>, Status> {
        let (mut version, mut body) = (String::new(), Vec::new());
        loop {
            let request = &FetchPromotionsRequest {
                node: self.counter.node.to_string(),
                channel: self.counter.channel.clone(),
                currency_code: self.counter.currency.code().to_owned(),
                country_code: self.counter.country.clone(),
                known_version: self.catalog().version.clone(),
                offset: u32::try_from(body.len()).unwrap_or(u32::MAX),
            };
            let answer = self.call(|mut desk| async move { desk.fetch_promotions(request.clone()).await }).await?;
            // After a change between two parts, the next round starts over.
            if answer.version == request.known_version || (!body.is_empty() && answer.version != version) {
                return Ok(None);
            }
            version = answer.version;
            body.extend(answer.part);
            if !answer.more {
                return Ok(Some((version, body)));
            }
        }
    }

    pub async fn refresh(&self) -> Round {
        self.with(|connection| sales::sweep(connection, now_ms())).await?;
        let fetched = self.fetch_catalog().await?;
        if let Some((version, body)) = fetched {
            let catalog = self.with(move |connection| file::set_catalog(connection, version, &body)).await?;
            *lock(&self.catalog) = Arc::new(catalog);
            lock(&self.remaining).clear();
        }
        let (catalog, mut borrowed) = (self.catalog(), BTreeMap::new());
        for rule in catalog.rules.iter() {
            if self.counter.offers(rule) && catalog.limits(rule.id()).lent != Limited::default() {
                borrowed.insert(rule.id().to_owned(), Quota::ZERO);
            }
        }
        // The second report tells at once what the first answer has recalled.
        let has_loans = !borrowed.is_empty();
        let is_settled = self.settle(borrowed).await? && (!has_loans || self.settle(BTreeMap::new()).await?);
        if is_settled { Ok(()) } else { Err(RoundError::Peer("the desk took no report on budgets".to_owned())) }
    }
}

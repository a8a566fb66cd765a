//! Compares a warehouse's last stock report with the stock of its node. Differences become exceptions. Stock is never corrected automatically: a
//! person must book the difference as a stock count.

use std::collections::BTreeMap;

use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::partners::stock::{differences, ours};
use stockmesh_desk_core::partners::work::allocation;
use stockmesh_proto::desk::v1::CountStockDifferenceResponse;
use stockmesh_proto::feed::v1::CountState;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};

use super::Partner;
use super::tables::{orders, stock};
use crate::shops::site_client::Site;

impl Partner {
    /// Compares the stock, if there is a report.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn compare(&self) -> Result<(), Reject> {
        let Some((warehouse, cluster)) = self.warehouse() else { return Ok(()) };
        let partner = self.name.clone();
        let read = move |connection: &Connection| {
            let is_there = stock::last_report(connection, &partner)?.is_some();
            Ok((is_there, stock::reported(connection, &partner)?, stock::moved_since(connection, &partner)?))
        };
        let (true, reported, moved) = self.desk.readers.read(read).await? else { return Ok(()) };
        let site = Site { cluster, node: &warehouse.node, client: self.own_client() };
        // Reports of what can be sold may leave out open orders.
        let open = if reported.values().any(|theirs| theirs.on_hand.is_none()) {
            self.open(&site).await?
        } else {
            BTreeMap::new()
        };
        let ours = ours(&site.stock("").await?, &open);
        let found = differences(&reported, &ours, &moved, !warehouse.partial_stock);
        let (partner, now) = (self.name.clone(), now_ms());
        self.desk.writer.run(move |connection| Ok(stock::stand(connection, &partner, &found, now)?)).await
    }

    /// Units by item that the warehouse was told to send.
    async fn open(&self, site: &Site<'_>) -> Result<BTreeMap<String, i64>, Reject> {
        let tasks = site.tasks("", true).await?;
        let (partner, names) = (self.name.clone(), tasks.iter().map(allocation).collect::<Vec<_>>());
        let told = self.desk.readers.read(move |connection| Ok(orders::told(connection, &partner, &names)?)).await?;
        let mut units: BTreeMap<String, i64> = BTreeMap::new();
        for task in tasks.iter().filter(|task| told.contains(&allocation(task))) {
            let item = task.stock_key.as_ref().map(|key| key.item.clone()).unwrap_or_default();
            *units.entry(item).or_default() += task.quantity - task.shipped - task.cancelled;
        }
        Ok(units)
    }

    /// Turns a difference into a count, requested by a person and counted by the warehouse.
    ///
    /// # Errors
    /// [`Reason::NoStockDifference`], the refusal of the node.
    pub async fn count(&self, credentials: Credentials, item: &str) -> Result<CountStockDifferenceResponse, Reject> {
        let unknown =
            || Reject::new(Reason::UnknownPartner, format!("partner {} has no warehouse", self.name)).field("partner");
        let (warehouse, cluster) = self.warehouse().ok_or_else(unknown)?;
        let partner = self.name.clone();
        let known = self.desk.readers.read(move |connection| Ok(stock::differences(connection, &partner)?)).await?;
        let difference = known.into_iter().find(|one| one.item == item).ok_or_else(|| {
            let message =
                format!("the last report of {} agrees with the stock of {item}, or does not have it", self.name);
            Reject::new(Reason::NoStockDifference, message).field("item")
        })?;
        let person = Site { cluster, node: &warehouse.node, client: ServiceClient::of(&self.desk, credentials) };
        let mut levels = person.stock(item).await?;
        levels.retain(|level| level.stock_key.as_ref().is_some_and(|key| key.item == item));
        let several = || {
            let message = format!("{item} has stock of several grades or owners at {}: count it there", warehouse.node);
            Reject::new(Reason::NoStockDifference, message).field("item")
        };
        let [level] = levels.as_slice() else { return Err(several()) };
        let key = level.stock_key.clone().unwrap_or_default();
        // Goods that moved since the report are in both figures.
        let counted = level.on_hand + difference.theirs - difference.ours;
        if counted < 0 {
            let message = format!("{item} has fewer sellable units than are missing: count it at {}", warehouse.node);
            return Err(Reject::new(Reason::NoStockDifference, message).field("item"));
        }
        let reference = format!("stock report of {}, {}", self.name, difference.reported);
        let count_id = person.request_count(&key, reference).await?;
        let counter = Site { cluster, node: &warehouse.node, client: self.own_client() };
        let state = match counter.count(&count_id, counted).await? {
            CountState::Approved => "approved",
            _ => "in review",
        };
        self.compare().await?;
        Ok(CountStockDifferenceResponse { count_id, state: state.to_owned() })
    }
}

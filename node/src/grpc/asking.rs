//! Asks the coordinator for promise rights that no order holds, before the node refuses a counter sale or a receipt reversal. The units are on the
//! shelf; only the rights to them are at the coordinator.
//!
//! Must not know: access rules, the value of units.

use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::time::Duration;

use stockmesh_node_core::command::{Command, RecallUnits};
use stockmesh_node_core::{Answer, Cell};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1::ReverseReceiptRequest;
use stockmesh_service::status::known_reason;
use stockmesh_types::{Quantity, Reason, Reject, RequestId, StockKey};
use tonic::{Request, Status};

use super::bundles::SaleRequest;
use super::prices::Entered;
use super::{Change, Hosted, NodeApi};
use crate::actor::By;
use crate::writer::View;

/// How long to wait while a customer stands at the till. The coordinator usually answers in a tenth of this time.
const PATIENCE: Duration = Duration::from_millis(1_500);
/// Polling interval for the coordinator's answer.
const LOOK: Duration = Duration::from_millis(20);

/// Units of a sale by stock key.
type Wanted = BTreeMap<StockKey, Quantity>;

fn wanted(lines: &[CounterSaleLine]) -> Result<Wanted, Reject> {
    let mut wanted = Wanted::new();
    for line in lines {
        *wanted.entry(convert::stock_key(&line.stock_key, "stock_key")?).or_default() += line.quantity;
    }
    Ok(wanted)
}

/// The stock keys with too few retained units, each with the number of missing units; `true`: that many units can be recalled.
fn lacking(wanted: &Wanted, cell: impl Fn(&StockKey) -> Cell) -> Vec<(StockKey, Quantity, bool)> {
    let lacks = wanted.iter().map(|(key, quantity)| (key, quantity - cell(key).kept(), cell(key).recallable()));
    let lacks = lacks.filter(|(_, lacks, _)| *lacks > 0);
    lacks.map(|(key, lacks, recallable)| (key.clone(), lacks, lacks <= recallable)).collect()
}

impl Hosted {
    /// Whether the links to the coordinator are up in both directions.
    #[must_use]
    pub fn has_coordinator(&self) -> bool {
        let links = self.links.read().unwrap_or_else(PoisonError::into_inner);
        let mut links = links.iter().filter(|link| link.peer.starts_with("coordinator/"));
        links.any(|link| link.push.connected() && link.pull.as_ref().is_some_and(|pull| pull.connected()))
    }

    async fn lacking(&self, wanted: &Wanted) -> Result<Vec<(StockKey, Quantity, bool)>, Reject> {
        let wanted = wanted.clone();
        self.node.read(move |view| Ok(lacking(&wanted, |key| view.state.cell(key).copied().unwrap_or_default()))).await
    }

    /// The goods of a sale that have too few retained units.
    pub(crate) async fn short_goods(&self, lines: &[CounterSaleLine]) -> Result<Vec<StockKey>, Reject> {
        Ok(self.lacking(&wanted(lines)?).await?.into_iter().map(|(key, _, _)| key).collect())
    }

    /// Asks the coordinator for the missing units. Returns whether they arrived in time.
    async fn recall(&self, by: &By, wanted: &Wanted, what: &str) -> bool {
        let lacks = self.lacking(wanted).await.unwrap_or_default();
        if !self.has_coordinator() || lacks.iter().any(|(_, _, possible)| !possible) {
            return false;
        }
        for (stock_key, quantity, _) in lacks {
            let recall = Command::RecallUnits(RecallUnits { stock_key, quantity, reference: what.to_owned() });
            if self.node.command(by.clone(), None, recall).await.is_err() {
                return false;
            }
        }
        let until = tokio::time::Instant::now() + PATIENCE;
        while !self.lacking(wanted).await.is_ok_and(|lacks| lacks.is_empty()) {
            if tokio::time::Instant::now() >= until {
                return false;
            }
            tokio::time::sleep(LOOK).await;
        }
        true
    }

    /// Checks the goods of a sale that is not paid yet, with the recall that the sale would make.
    pub(crate) async fn check_goods(&self, by: &By, lines: &[CounterSaleLine]) -> Result<(), Reject> {
        let check = || {
            let lines = lines.to_vec();
            self.node.read(move |view: &View<'_>| view.state.check_goods(view.now, &lines, view.archive))
        };
        let checked = check().await;
        let is_short = checked.as_ref().is_err_and(|reject| reject.reason == Reason::InsufficientRetained);
        if is_short && self.recall(by, &wanted(lines)?, "sale").await { check().await } else { checked }
    }
}

impl NodeApi {
    /// Sells, if necessary after recalling units that no order holds. A repeat with the same request id gets the original answer.
    pub(super) async fn sell_or_ask<R: SaleRequest>(&self, request: &Request<R>) -> Result<Answer, Status>
    where
        for<'a> Entered<'a>: From<&'a R>,
    {
        match self.sell_once(request).await {
            Err(refused) if known_reason(&refused) == Some(Reason::InsufficientRetained) => {
                let parts = self.unbundled(request).await?;
                let booked = parts.as_ref().unwrap_or(request);
                let Ok(wanted) = wanted(booked.get_ref().lines()) else { return Err(refused) };
                let overrides = self.overrides(request, request.get_ref().into()).await?;
                let sold = self.ask_and_repeat(booked, refused, wanted, "sale").await?;
                overrides.report().await;
                Ok(sold)
            }
            done => done,
        }
    }

    /// Reverses a receipt, with the same recall if necessary.
    pub(super) async fn reverse_or_ask(&self, request: &Request<ReverseReceiptRequest>) -> Result<Answer, Status> {
        let refused = match self.change(request).await {
            Err(refused) if known_reason(&refused) == Some(Reason::InsufficientRetained) => refused,
            done => return done,
        };
        let body = request.get_ref();
        let command = RequestId::new(&body.request_id).and_then(|id| body.command(id));
        let Ok(Command::ReverseReceipt(reverse)) = command else { return Err(refused) };
        let wanted = self.look(request, &body.node, move |view| Ok(reverse.sellable(view.state, view.archive))).await;
        let Ok(wanted) = wanted else { return Err(refused) };
        self.ask_and_repeat(request, refused, wanted, "reversal").await
    }

    /// Asks the coordinator for the missing units, and repeats the request once they arrive. `refused`: the request's first answer.
    async fn ask_and_repeat<R: Change>(
        &self,
        request: &Request<R>,
        refused: Status,
        wanted: Wanted,
        what: &str,
    ) -> Result<Answer, Status> {
        let Ok((hosted, _, by)) = self.admit(request, request.get_ref().node()) else { return Err(refused) };
        if !hosted.recall(&by, &wanted, what).await {
            return Err(refused);
        }
        self.change(request).await
    }
}

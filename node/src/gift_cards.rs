//! The node's side of gift cards, whose balances are at the desk.
//!
//! ```text
//!   hold at the desk ──▶ book the sale ──▶ its fact reaches the desk, which takes the amount and ends the hold
//!                    └─▶ no sale (refused, or the node died): the node releases the hold
//! ```
//!
//! A hold never expires, because only the node knows whether the sale was booked. The node stores nothing about holds: it lists them at the desk, and
//! compares them with its sales.
//! Must not know: requests, prices.

use std::sync::Arc;

use stockmesh_node_core::DocumentKind;
use stockmesh_node_core::documents::Document;
use stockmesh_proto::desk::v1::site_gift_card_service_client::SiteGiftCardServiceClient as Client;
use stockmesh_proto::desk::v1::{
    CardHold, FetchCardBalanceRequest, FetchCardBalanceResponse, HoldCardsRequest, ReleaseCardsRequest,
};
use stockmesh_service::Cluster;
use stockmesh_service::status::{explain, is_retryable, reject_of};
use stockmesh_types::{NodeId, OrderId, Reason, Reject};
use tokio::sync::{RwLock, RwLockReadGuard, watch};
use tonic::Status;

use crate::actor::NodeHandle;
use crate::copies::polling::{RoundError, poll};
use crate::writer::View;

/// The desk's gift cards, for the nodes of a process. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct GiftCards {
    desk: Option<Cluster>,
    /// Shared by sales from their hold until they are booked or refused. Holds are judged only while no sale is in between.
    selling: Arc<RwLock<()>>,
}

pub(crate) fn offline(why: &str) -> Reject {
    Reject::new(Reason::GiftCardsOffline, format!("gift cards need the desk: {why}"))
}

fn refusal(status: Status) -> Reject {
    reject_of(&status).filter(|_| !is_retryable(&status)).unwrap_or_else(|| offline(&explain(&status)))
}

/// Whether a fact of this node will end the hold.
fn is_booked(view: &View<'_>, hold: &CardHold) -> bool {
    let id = OrderId::new(&hold.sale_id).ok();
    match id.and_then(|id| view.archive.document(DocumentKind::Sale, &id)) {
        Some(Document::Sale(sale)) if hold.for_void => sale.voided,
        Some(Document::Sale(sale)) => sale.details.iter().flat_map(|of| &of.tenders).any(|part| part.card.is_some()),
        _ => false,
    }
}

impl GiftCards {
    /// The cards of this desk.
    #[must_use]
    pub fn at(desk: Cluster) -> Self {
        Self { desk: Some(desk), selling: Arc::default() }
    }

    pub(crate) fn desk(&self) -> Result<&Cluster, Reject> {
        self.desk.as_ref().ok_or_else(|| offline("this node has none"))
    }

    pub(crate) async fn balance(&self, request: &FetchCardBalanceRequest) -> Result<FetchCardBalanceResponse, Reject> {
        let fetch = |channel| async move { Client::new(channel).fetch_card_balance(request.clone()).await };
        self.desk()?.call(fetch).await.map_err(refusal)
    }

    /// Holds amounts. Keep the guard until the node has booked or refused the sale.
    pub(crate) async fn hold(&self, request: &HoldCardsRequest) -> Result<RwLockReadGuard<'_, ()>, Reject> {
        let selling = self.selling.read().await;
        let hold = |channel| async move { Client::new(channel).hold_cards(request.clone()).await };
        self.desk()?.call(hold).await.map_err(refusal)?;
        Ok(selling)
    }

    async fn release(&self, id: &str, holds: Vec<CardHold>) -> Result<Vec<CardHold>, Reject> {
        let request = &ReleaseCardsRequest { node: id.to_owned(), holds };
        let release = |channel| async move { Client::new(channel).release_cards(request.clone()).await };
        Ok(self.desk()?.call(release).await.map_err(refusal)?.holds)
    }

    /// Releases the holds of sales that were not booked. A sale that begins after the list gives its hold a new token, and so keeps it.
    pub(crate) async fn release_unused(&self, id: &str, node: &NodeHandle) -> Result<(), Reject> {
        let mut holds = self.release(id, Vec::new()).await?;
        if holds.is_empty() {
            return Ok(());
        }
        drop(self.selling.write().await);
        let unused = node.read(move |view| {
            // A recovering node may yet get the sale back from its feed.
            holds.retain(|hold| view.recovering.is_none() && !is_booked(view, hold));
            Ok(holds)
        });
        let unused = unused.await?;
        if !unused.is_empty() {
            self.release(id, unused).await?;
        }
        Ok(())
    }

    /// Releases a node's unused holds until shutdown.
    pub async fn follow(self, id: NodeId, node: NodeHandle, stopping: watch::Receiver<bool>) {
        let round = || async {
            self.release_unused(id.as_str(), &node).await.map_err(|reject| RoundError::Peer(reject.to_string()))
        };
        poll(&id, "holds of gift cards", round, stopping).await;
    }
}

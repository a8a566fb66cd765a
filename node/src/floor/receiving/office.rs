//! The floor's calls to the desk about goods. Findings are sent until the office has decided, and then take effect here.
//!
//! ```text
//!   barcode ───▶ change of the item master ──┬─ approved, and the item has come with it ─▶ the local code goes
//!                                            └─ rejected ────────────────────────────────▶ the local code goes, staff are told
//!   delivery ──▶ purchase order ─────────────┬─ approved, and announced here ────────────▶ received against it
//!                                            └─ rejected ────────────────────────────────▶ staff are told
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use stockmesh_node_core::command::{ReceiptLine, ReceiveStock, ReceivedCondition, SetLocalBarcode};
use stockmesh_node_core::site::{Asked, Inbound, UnitGroup};
use stockmesh_node_core::{Command, Standing};
use stockmesh_proto::desk::v1::site_finding::About;
use stockmesh_proto::desk::v1::site_goods_service_client::SiteGoodsServiceClient;
use stockmesh_proto::desk::v1::{
    FetchItemStockRequest, FetchSuppliersRequest, FindingState, FoundBarcode, ReportFindingRequest, SiteStock,
    UnorderedDelivery,
};
use stockmesh_proto::feed::v1::ReceiptKind;
use stockmesh_service::Cluster;
use stockmesh_types::gtin::lookup_code;
use stockmesh_types::{ItemId, NodeId, OrderId, Principal, PrincipalKind, Reject, StockKey};
use tokio::sync::watch;

use crate::copies::items::Finding;
use crate::copies::polling::{Round, poll};
use crate::floor::Floor;
use crate::floor::steps::is_later;
use crate::grpc::Hosted;
use crate::writer::{By, View};

/// Longest wait of an item's page for the other sites' stock.
const TIMEOUT: Duration = Duration::from_millis(800);

/// `None`: the desk does not answer.
pub(in crate::floor) async fn stock_elsewhere(floor: &Floor, node: &NodeId, item: &str) -> Option<Vec<SiteStock>> {
    let request = &FetchItemStockRequest { node: node.to_string(), item: item.to_owned() };
    let ask = |channel| async move { SiteGoodsServiceClient::new(channel).fetch_item_stock(request.clone()).await };
    Some(tokio::time::timeout(TIMEOUT, floor.api.sites().desk()?.call(ask)).await.ok()?.ok()?.sites)
}

/// Runs a command that a repeat does not change, in the name of the person who made a finding.
async fn run(hosted: &Hosted, person: &str, command: Command) -> Result<(), Reject> {
    let principal = Principal { kind: PrincipalKind::User, id: person.to_owned() };
    hosted.node.command(By { standing: Standing::Associate, ..By::from(principal) }, None, command).await.map(drop)
}

pub async fn set_barcode(hosted: &Hosted, person: &str, found: &FoundBarcode, attached: bool) -> Result<(), Reject> {
    let set = SetLocalBarcode { item: ItemId::new(&found.item)?, code: found.code.clone(), attached };
    run(hosted, person, Command::SetLocalBarcode(set)).await
}

fn receipt(key: &str, id: OrderId, order: Inbound, delivery: &UnorderedDelivery) -> Result<Command, Reject> {
    let mut lines = Vec::new();
    for line in &delivery.lines {
        let stock_key = StockKey::of(ItemId::new(&line.item)?);
        let ordered = order.lines.iter().find(|ordered| ordered.stock_key == Some((&stock_key).into()));
        let (inbound_line, units) =
            (ordered.map_or(0, |ordered| ordered.line), UnitGroup::of_wire(&line.units, "units")?);
        let (quantity, condition) = (Asked::base(line.quantity), ReceivedCondition::Sellable);
        lines.push(ReceiptLine { stock_key, quantity, condition, cost: None, inbound_line, units });
    }
    let (receipt_id, kind) = (OrderId::new(key)?, ReceiptKind::PurchaseOrder);
    Ok(Command::ReceiveStock(ReceiveStock { receipt_id, kind, reference: order.reference, lines, inbound: Some(id) }))
}

/// Carries out the office's decision. Returns whether the finding is settled.
async fn carry_out(hosted: &Hosted, Finding { key, report, answer }: &Finding) -> Result<bool, Reject> {
    match (&report.about, answer.state()) {
        (Some(About::Barcode(found)), FindingState::Rejected) => {
            set_barcode(hosted, &report.person, found, false).await.map(|()| false)
        }
        (Some(About::Barcode(found)), FindingState::Approved) => {
            let (item, code) = (ItemId::new(&found.item)?, lookup_code(&found.code));
            let has_come = move |view: &View<'_>| {
                let attributes = view.state.item(&item).and_then(|item| item.attributes.as_ref());
                Ok(attributes.is_some_and(|of| of.scan_codes.iter().any(|known| lookup_code(&known.code) == code)))
            };
            if !hosted.node.read(has_come).await? {
                return Ok(false);
            }
            set_barcode(hosted, &report.person, found, false).await.map(|()| true)
        }
        (Some(About::Delivery(delivery)), FindingState::Approved) => {
            let id = OrderId::new(&format!("po/{}", answer.purchase_order_id))?;
            let announced =
                hosted.node.read(move |view| Ok(view.state.site().inbound(&id).cloned().zip(Some(id)))).await?;
            let Some((order, id)) = announced else { return Ok(false) };
            // Otherwise somebody has scanned the goods again.
            if order.lines.iter().all(|line| line.received == 0) {
                run(hosted, &report.person, receipt(key, id, order, delivery)?).await?;
            }
            Ok(true)
        }
        _ => Ok(false),
    }
}

async fn round(desk: &Cluster, node: &NodeId, hosted: &Hosted) -> Round {
    let request = &FetchSuppliersRequest { node: node.to_string(), version: hosted.items.suppliers().await.version };
    let ask = |channel| async move { SiteGoodsServiceClient::new(channel).fetch_suppliers(request.clone()).await };
    let list = desk.call(ask).await?;
    if list.version != request.version {
        hosted.items.set_suppliers(list).await?;
    }
    let mut items = BTreeSet::new();
    for mut finding in hosted.items.findings().await {
        // A change names all barcodes of its item, so a second one must wait for the first.
        if finding.answer.state() == FindingState::Rejected
            || matches!(&finding.report.about, Some(About::Barcode(found)) if !items.insert(found.item.clone()))
        {
            continue;
        }
        let request = &ReportFindingRequest { node: node.to_string(), finding: Some(finding.report.clone()) };
        let ask = |channel| async move { SiteGoodsServiceClient::new(channel).report_finding(request.clone()).await };
        let answer = desk.call(ask).await?;
        let before = std::mem::replace(&mut finding.answer, answer);
        let is_settled = match carry_out(hosted, &finding).await {
            Err(reject) if !is_later(&reject) => {
                tracing::info!(%node, error = %reject, "a finding can't be booked as it was scanned: its order waits as any delivery");
                true
            }
            outcome => outcome?,
        };
        if is_settled || before != finding.answer {
            hosted.items.update_finding(&finding.key, (!is_settled).then_some(&finding)).await?;
        }
    }
    Ok(())
}

/// Calls for every node of the process until shutdown.
pub async fn follow(floor: &Floor, stopping: watch::Receiver<bool>) {
    let Some(desk) = floor.api.sites().desk() else { return };
    let mut polls = Vec::new();
    for (node, hosted) in floor.api.nodes() {
        polls.push(poll(node, "suppliers and findings", move || round(desk, node, hosted), stopping.clone()));
    }
    futures::future::join_all(polls).await;
}

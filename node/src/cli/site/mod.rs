//! Verbs about stock, expected receipts, counts and the node's own feed.
//!
//! Must not know: how arguments are read, how a node is reached.

pub(crate) mod args;
mod counts;
mod epcis;
mod export;
mod import;
mod opening;
mod reverse;

use args::{InboundStep, SiteVerb};
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::inbound_service_client::InboundServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_service::program::{CallFlags, wait};
use stockmesh_service::{ask, hint};

use super::client::{Client, pages};
use super::lines::wire;
use super::{Failure, VERBS};

impl SiteVerb {
    pub(crate) fn run(self, call: &CallFlags) -> Result<(), Failure> {
        wait(Box::pin(self.execute(call)))
    }

    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Move { target, once, item, quantity, from, to, reason, reference, mut units } => {
                let client = Client::new(target, call)?;
                let (item, scan) = client.find(item).await?;
                scan.fill(&mut units);
                let (quantity, entered) = units.quantity(quantity);
                let request = MoveStockRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    stock_key: wire(&item),
                    quantity,
                    entered,
                    from: from.wire(),
                    to: to.map_or(0, args::ConditionArg::wire),
                    reason: reason.wire(),
                    reference,
                    units: units.groups(),
                };
                let done = ask!(client.cluster, StockServiceClient, move_stock, request)?;
                client.corrected("movement_id", &done.movement_id, done.level.as_slice(), &done.exception_id)?;
            }
            Self::PutAway { target, once, item, quantity, to, condition, mut units } => {
                let client = Client::new(target, call)?;
                let (item, scan) = client.find(item).await?;
                scan.fill(&mut units);
                let (quantity, entered) = units.quantity(quantity);
                let request = PutAwayStockRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    stock_key: wire(&item),
                    quantity,
                    entered,
                    condition: condition.wire(),
                    units: units.groups(),
                    to_bin: to,
                };
                let done = ask!(client.cluster, StockServiceClient, put_away_stock, request)?;
                VERBS.show("put away", &done, client.output)?;
            }
            Self::Reverse(reverse) => reverse.execute(call).await?,
            Self::Recall { target, once, item, quantity, reference } => {
                let client = Client::new(target, call)?;
                let (item, scan) = client.find(item).await?;
                let (node, request_id, stock_key) = (client.node().await?, once.id(), wire(&item));
                let quantity = scan.units(quantity);
                let request = RecallUnitsRequest { node, request_id, stock_key, quantity, reference };
                let id = request.request_id.clone();
                let done = ask!(client.cluster, StockServiceClient, recall_units, request)?;
                client.levels("recall_id", &id, done.level.as_slice())?;
                hint!("asked for: `stock --item {}` shows them as retained when they are kept here", item.item);
            }
            Self::Inbound { step } => step.execute(call).await?,
            Self::Count { step } => step.execute(call).await?,
            Self::Feed { step } => step.execute(call).await?,
            Self::ImportStock(args) => import::run(&args, call).await?,
        }
        Ok(())
    }
}

impl InboundStep {
    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::List { target, id } => {
                let client = Client::new(target, call)?;
                let node = client.node().await?;
                let id = if id.is_empty() { id } else { expected(&client, &node, id).await?.0 };
                let request = ListInboundsRequest { node, inbound_id: id, ..Default::default() };
                let inbounds = pages!(client, InboundServiceClient, list_inbounds, request, inbounds);
                VERBS.show("inbounds", &ListInboundsResponse { inbounds, ..Default::default() }, client.output)?;
            }
            Self::Receive { target, once, id, line, quantity, condition, receipt_id, units } => {
                let client = Client::new(target, call)?;
                let node = client.node().await?;
                let (id, inbound) = expected(&client, &node, id).await?;
                let stock_key = line_key(&id, &inbound, line)?;
                let (quantity, entered) = units.quantity(quantity);
                let line = feed::ReceiptLine {
                    stock_key: Some(stock_key),
                    quantity,
                    entered,
                    condition: condition.wire(),
                    units: units.groups(),
                    inbound_line: line,
                    ..Default::default()
                };
                let request = ReceiveStockRequest {
                    node,
                    request_id: once.id(),
                    receipt_id,
                    kind: feed::ReceiptKind::PurchaseOrder.into(),
                    reference: id.clone(),
                    lines: vec![line],
                    inbound_id: id,
                    ..Default::default()
                };
                let done = ask!(client.cluster, NodeServiceClient, receive_stock, request)?;
                client.levels("receipt_id", &done.receipt_id, &done.levels)?;
                for exception in &done.exception_ids {
                    hint!("held in receiving by {exception}: decide with `inbound resolve {exception}`");
                }
            }
        }
        Ok(())
    }
}

/// Finds an expected receipt by its id, or by the purchase order number on the supplier's papers.
async fn expected(client: &Client, node: &str, id: String) -> Result<(String, Vec<Inbound>), Failure> {
    for id in [id.clone(), format!("po/{id}")] {
        let request = ListInboundsRequest { node: node.to_owned(), inbound_id: id.clone(), ..Default::default() };
        let found = ask!(client.cluster, InboundServiceClient, list_inbounds, request)?.inbounds;
        if !found.is_empty() {
            return Ok((id, found));
        }
    }
    Ok((id, Vec::new()))
}

/// The stock key of a line of an expected receipt.
fn line_key(id: &str, inbounds: &[Inbound], line: u32) -> Result<common::StockKey, Failure> {
    let lines = inbounds.iter().flat_map(|inbound| &inbound.lines);
    let key = lines.clone().find(|known| known.line == line).and_then(|known| known.stock_key.clone());
    key.ok_or_else(|| {
        let known: Vec<String> = lines.map(|line| line.line.to_string()).collect();
        let known = if known.is_empty() { "nothing is expected under that id".to_owned() } else { known.join(", ") };
        Failure::Usage(format!("{id} has no line {line} here: {known}"))
    })
}

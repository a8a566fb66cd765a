//! `reverse`: reverses a receipt.
//!
//! Must not know: which units may be reversed; the node's refusal gives the quantities.

use clap::Args;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::inbound_service_client::InboundServiceClient;
use stockmesh_proto::node::v1::{ReverseReceiptRequest, ReversedLine};
use stockmesh_service::program::CallFlags;
use stockmesh_service::{ask, hint};

use super::args::{ConditionArg, UnitArgs};
use crate::cli::Failure;
use crate::cli::args::{Once, Target, values};
use crate::cli::client::Client;
use crate::cli::items::{Named, item};
use crate::cli::lines::wire;

/// A receipt, and the goods to reverse.
#[derive(Clone, Debug, Args)]
pub(crate) struct ReverseArgs {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    once: Once,
    /// Receipt
    receipt: String,
    /// Item, or ITEM+refurbished+owner:NAME+life:CLASS, or a scanned code [default: all remaining goods of the receipt]
    #[arg(value_parser = item)]
    item: Option<Named>,
    /// Units, or packs with --pack [default: the receipt's remaining units of the item]
    quantity: Option<i64>,
    /// Reason
    #[arg(long, value_enum)]
    reason: ReversalArg,
    /// Current condition of the units [default: the condition that they were booked in]
    #[arg(long, value_enum, requires = "item")]
    condition: Option<ConditionArg>,
    /// The supplier replaces the returned goods: the purchase order waits for the replacements
    #[arg(long)]
    replaced: bool,
    /// Note, like the supplier's return authorisation
    #[arg(long, default_value = "")]
    reference: String,
    #[command(flatten)]
    units: UnitArgs,
}

values!(ReversalArg => feed::ReversalReason {
    /// The units never came
    Mistake,
    /// The units go back to their supplier
    ToSupplier,
});

impl ReverseArgs {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        let Self { target, once, receipt, item, quantity, reason, condition, replaced, reference, mut units } = self;
        let client = Client::new(target, call)?;
        let mut lines = Vec::new();
        if let Some(item) = item {
            let (stock_key, scan) = client.find(item).await?;
            scan.fill(&mut units);
            let (quantity, entered) = quantity.map_or((0, None), |quantity| units.quantity(quantity));
            let condition = condition.map_or(0, ConditionArg::wire);
            lines.push(ReversedLine {
                stock_key: wire(&stock_key),
                quantity,
                entered,
                condition,
                units: units.groups(),
            });
        }
        let request = ReverseReceiptRequest {
            node: client.node().await?,
            request_id: once.id(),
            receipt_id: receipt.clone(),
            reason: reason.wire(),
            lines,
            reference,
            replaced,
            ..Default::default()
        };
        let done = ask!(client.cluster, InboundServiceClient, reverse_receipt, request)?;
        client.levels("reversal_id", &done.reversal_id, &done.levels)?;
        hint!("receipt {receipt} has {} units left", done.left);
        Ok(())
    }
}

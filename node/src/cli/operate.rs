//! Operator verbs: store maintenance and node recovery.
//!
//! Must not know: how maintenance and recovery work.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::json;
use stockmesh_proto::node::v1::node_store_service_client::NodeStoreServiceClient;
use stockmesh_proto::node::v1::recovery_service_client::RecoveryServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_service::ask;
use stockmesh_service::output::{EXIT_REFUSED, Table, print};
use stockmesh_service::program::{CallFlags, wait};
use stockmesh_types::StockKey;

use super::Failure;
use super::args::{Once, Target};
use super::client::Client;
use super::lines::{AllocationLine, allocation_line, stock_key};
use super::store_files::{self, StoppedVerb};

/// Work on a store while its node serves.
#[derive(Debug, Subcommand)]
pub(crate) enum StoreVerb {
    /// Show the state of the store, and the consumers that its feed waits for
    Status {
        #[command(flatten)]
        target: Target,
    },
    /// Recompute the feed's hash chain, replay its facts, and compare the result with the stock. Exit status 1: something differs
    Verify {
        #[command(flatten)]
        target: Target,
    },
    /// Write a point-in-time backup of the store to a file while the node keeps running
    ///
    /// The file carries checksums and a version. Restore it with `store restore`.
    Backup {
        #[command(flatten)]
        target: Target,
        /// File to write; it must not exist
        #[arg(long)]
        file: PathBuf,
    },
    #[command(flatten)]
    Stopped(StoppedVerb),
    /// Stop keeping entries for a consumer that is permanently gone
    RetireConsumer {
        #[command(flatten)]
        target: Target,
        /// Consumer, as `store status` names it: finance/old
        peer: String,
    },
}

/// The recovery of a node whose store was restored, replaced, or is behind its marker.
#[derive(Debug, Subcommand)]
pub(crate) enum RecoveryVerb {
    /// Show the progress of the recovery
    Status {
        #[command(flatten)]
        target: Target,
    },
    /// Begin the recovery from the store as it is. If a newer store exists, restore that store instead
    ///
    /// Fetches the store's missing entries from finance, seals the old epoch at the coordinator, and begins a new epoch. Then record the shipments on
    /// the manifests (audit-shipment) and the stock on the shelves (audit-stock), and open the node.
    Begin {
        #[command(flatten)]
        target: Target,
    },
    /// Record a shipment that left and is not in the records
    AuditShipment {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Shipment number of the manifest
        #[arg(long)]
        shipment_id: String,
        /// Units of an allocation: ALLOCATION=QTY
        #[arg(long = "line", value_name = "ALLOCATION=QTY", required = true, value_parser = allocation_line)]
        lines: Vec<AllocationLine>,
        /// Carrier
        #[arg(long, default_value = "")]
        carrier: String,
        /// Tracking number
        #[arg(long, default_value = "")]
        tracking: String,
    },
    /// Record how many sellable units are on the shelf, including picked and packed units
    AuditStock {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Stock key
        #[arg(value_parser = stock_key)]
        stock_key: StockKey,
        /// Units counted
        sellable: i64,
    },
    /// End the recovery: the node answers cancellation requests, reports shortfalls, and serves again
    Open {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
    },
}

fn pairs(client: &Client, pairs: &[(&str, String)]) {
    let mut table = Table::new(&["what", "value"]);
    for (what, value) in pairs {
        table.push(vec![(*what).to_owned(), value.clone()]);
    }
    let fields = pairs.iter().map(|(what, value)| (what.replace(' ', "_"), json!(value)));
    print(client.output, &table, &serde_json::Value::Object(fields.collect()));
}

impl StoreVerb {
    pub(crate) fn run(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Stopped(verb) => verb.run(),
            online => wait(Box::pin(online.execute(call))),
        }
    }

    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Stopped(_) => {}
            Self::Backup { target, file } => store_files::backup(&Client::new(target, call)?, &file).await?,
            Self::Status { target } => {
                let client = Client::new(target, call)?;
                let request = GetStoreStatusRequest { node: client.node().await? };
                let status = ask!(client.cluster, NodeStoreServiceClient, get_store_status, request)?;
                show_status(&client, &status);
            }
            Self::Verify { target } => {
                let client = Client::new(target, call)?;
                let request = VerifyStoreRequest { node: client.node().await? };
                let verified = ask!(client.cluster, NodeStoreServiceClient, verify_store, request)?;
                pairs(
                    &client,
                    &[
                        ("from entry", verified.from_seq.to_string()),
                        ("entries", verified.entries_checked.to_string()),
                        ("cells", verified.cells_checked.to_string()),
                        ("allocations", verified.allocations_checked.to_string()),
                        ("findings", verified.findings.join("\n")),
                    ],
                );
                if !verified.findings.is_empty() {
                    // The findings are on the screen.
                    std::process::exit(i32::from(EXIT_REFUSED));
                }
            }
            Self::RetireConsumer { target, peer } => {
                let client = Client::new(target, call)?;
                let request = RetireConsumerRequest { node: client.node().await?, peer: peer.clone() };
                ask!(client.cluster, NodeStoreServiceClient, retire_consumer, request)?;
                pairs(&client, &[("retired", peer)]);
            }
        }
        Ok(())
    }
}

fn show_status(client: &Client, status: &GetStoreStatusResponse) {
    let mut facts = vec![
        ("format", status.format.to_string()),
        ("epoch", status.epoch.to_string()),
        ("first entry", status.first_seq.to_string()),
        ("last entry", status.last_seq.to_string()),
        ("checkpoint", status.checkpoint_seq.to_string()),
        ("store bytes", status.store_bytes.to_string()),
        ("free bytes", status.free_bytes.to_string()),
        ("read only", status.read_only.to_string()),
        ("retention days", status.retention_days.to_string()),
    ];
    let consumers: Vec<String> = status
        .consumers
        .iter()
        .map(|of| {
            let gone = if of.configured { "" } else { ", not in the config" };
            format!("{} has {}, {} behind{gone}", of.peer, of.acknowledged_seq, of.entries_behind)
        })
        .collect();
    facts.push(("consumers", consumers.join("\n")));
    pairs(client, &facts);
}

/// Next step of a recovery.
fn next_of(stage: RecoveryStage) -> &'static str {
    match stage {
        RecoveryStage::Waiting => "put a newer store back if there is one, or else: stockmesh-node recovery begin",
        RecoveryStage::Fenced => "nothing: it opens, or waits for people, once the coordinator answers",
        RecoveryStage::Sealing | RecoveryStage::Welcome => "nothing: it goes on by itself",
        RecoveryStage::Auditing => {
            "record what left and what is on the shelves (recovery audit-shipment, audit-stock), then: stockmesh-node recovery open"
        }
        RecoveryStage::None | RecoveryStage::Unspecified => "",
    }
}

impl RecoveryVerb {
    pub(crate) fn run(self, call: &CallFlags) -> Result<(), Failure> {
        wait(Box::pin(self.execute(call)))
    }

    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Status { target } => {
                let client = Client::new(target, call)?;
                let request = GetRecoveryRequest { node: client.node().await? };
                let found = ask!(client.cluster, RecoveryServiceClient, get_recovery, request)?;
                let next = next_of(found.stage());
                let stage = found.stage().as_str_name().trim_start_matches("RECOVERY_STAGE_").to_lowercase();
                pairs(
                    &client,
                    &[
                        ("stage", stage),
                        ("next", next.to_owned()),
                        ("why", found.why),
                        ("recovery id", found.recovery_id),
                        ("epoch", found.epoch.to_string()),
                        ("replayed entries", found.replayed_entries.to_string()),
                        ("sealed entry", found.sealed_seq.to_string()),
                        ("lost from entry", found.lost_from_seq.to_string()),
                        ("open tasks", found.open_tasks.to_string()),
                        ("audited shipments", found.audited_shipments.to_string()),
                        ("counted stock keys", found.counted_stock_keys.to_string()),
                        ("last error", found.last_error),
                    ],
                );
            }
            Self::Begin { target } => {
                let client = Client::new(target, call)?;
                let request = BeginRecoveryRequest { node: client.node().await? };
                let begun = ask!(client.cluster, RecoveryServiceClient, begin_recovery, request)?;
                pairs(&client, &[("recovery id", begun.recovery_id)]);
            }
            Self::AuditShipment { target, once, shipment_id, lines, carrier, tracking } => {
                let client = Client::new(target, call)?;
                let line = |line: AllocationLine| AuditedLine {
                    allocation: Some(line.allocation.into()),
                    quantity: line.quantity,
                };
                let request = AuditShipmentRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    shipment_id,
                    lines: lines.into_iter().map(line).collect(),
                    carrier,
                    tracking,
                };
                let audited = ask!(client.cluster, RecoveryServiceClient, audit_shipment, request)?;
                pairs(&client, &[("units", audited.units.to_string())]);
            }
            Self::AuditStock { target, once, stock_key, sellable } => {
                let client = Client::new(target, call)?;
                let request = AuditStockRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    stock_key: Some((&stock_key).into()),
                    sellable,
                };
                let audited = ask!(client.cluster, RecoveryServiceClient, audit_stock, request)?;
                pairs(&client, &[("difference", audited.difference.to_string())]);
            }
            Self::Open { target, once } => {
                let client = Client::new(target, call)?;
                let request = OpenNodeRequest { node: client.node().await?, request_id: once.id() };
                let opened = ask!(client.cluster, RecoveryServiceClient, open_node, request)?;
                pairs(
                    &client,
                    &[
                        ("cancellations answered", opened.cancellations_answered.to_string()),
                        ("shortfalls", opened.shortfalls.to_string()),
                    ],
                );
            }
        }
        Ok(())
    }
}

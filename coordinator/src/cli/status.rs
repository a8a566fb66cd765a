//! `atp …`, `cells …`, `rights …`, `cluster …`.

use std::time::Duration;

use futures::future::join_all;
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::cluster_service_client::ClusterServiceClient;
use stockmesh_proto::coordinator::v1::{
    BatchGetAvailabilityRequest, Cell, GetAvailabilityRequest, GetClusterStatusRequest, GetClusterStatusResponse,
    ListCellsRequest, ReadConsistency, RecallRightsRequest, WatchAvailabilityRequest,
};
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::drawn_for;
use stockmesh_service::status::{explain, not_leader};
use tonic::Status;

use super::order_file::key;
use super::policy::{self, MetricsArgs, PolicyCommand};
use super::{Asking, CliError, call, json};

/// Timeout for one replica's status.
const ONE_PATIENCE: Duration = Duration::from_secs(3);

#[derive(clap::Subcommand, Debug)]
pub(super) enum AtpCommand {
    /// Show units that can be promised now, by node
    Get {
        /// Items
        #[arg(required = true)]
        items: Vec<String>,
        /// Read the latest committed state, rather than this replica's possibly stale state
        #[arg(long)]
        linearizable: bool,
        /// For this sales channel: count its nodes only, less its safety stock and units protected for other channels
        #[arg(long)]
        channel: Option<String>,
    },
    /// Totals of items over all nodes, with their staleness
    Totals {
        /// Items, up to 10,000
        #[arg(required = true)]
        items: Vec<String>,
        /// Ask the leader first if the replica's state may be older than this; 0: accept any staleness
        #[arg(long, value_name = "MS", default_value_t = 0)]
        max_staleness_ms: u32,
        /// For this sales channel: count its nodes only, less its safety stock and units protected for other channels
        #[arg(long)]
        channel: Option<String>,
    },
    /// Show totals, then each change as it happens; continues at another replica if the stream ends
    Watch {
        /// Items; none: all
        items: Vec<String>,
        /// Gather changes for this long, 10 to 60,000
        #[arg(long, value_name = "MS", default_value_t = 100)]
        interval_ms: u32,
        /// Exit after showing everything once
        #[arg(long)]
        once: bool,
        /// For this sales channel: count its nodes only, less its safety stock and units protected for other channels
        #[arg(long)]
        channel: Option<String>,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum CellsCommand {
    /// Rights granted, promised and free
    List {
        /// Only this node
        #[arg(long)]
        node: Option<String>,
        /// Only this item
        #[arg(long)]
        item: Option<String>,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum RightsCommand {
    /// How much nodes keep back for their counters
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Rights stuck at silent nodes, and counter sales lost to promises
    Metrics(MetricsArgs),
    /// Give free rights back to a node, for its counter
    Recall {
        /// Node
        node: String,
        /// Item
        item: String,
        /// Units
        quantity: i64,
        /// Id of this request, a UUIDv7: give it again to repeat the request
        #[arg(long, value_name = "UUID")]
        request_id: Option<String>,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum ClusterCommand {
    /// Show each given replica's view of the group: leader, term, log, state
    Status,
    /// Members of the group: voters, learners, removed ones
    #[command(subcommand)]
    Member(super::members::MemberCommand),
    /// Write a backup of the running group to a file, and read it back
    Backup {
        /// File that does not exist yet
        file: std::path::PathBuf,
        /// Fetch only the parts that earlier backups in the file's folder lack. The file needs the folder `pieces` beside it
        #[arg(long)]
        incremental: bool,
    },
    /// Check a backup as a restore would, and show its content; works offline
    VerifyBackup {
        /// Backup file
        file: std::path::PathBuf,
    },
    /// Restore a lost group: write a replica's folder from a backup. Offline; overwrites nothing
    Restore(super::restore::RestoreArgs),
    /// Show the nodes and finance services that have not yet reported to a restored group
    RestoreStatus,
    /// Give up a participant that will never report to a restored group: facts known only to it stay lost
    RestoreGiveUp(super::restore::GiveUpArgs),
    /// Hand leadership to another voter: before the leader's machine goes down, or because its clock is off
    Transfer {
        /// Replica id of the voter; if omitted, the voter with the most of the log
        #[arg(long, default_value_t = 0, hide_default_value = true)]
        to: u64,
    },
    /// Allow the new functions of this release, once every replica runs it. There is no way back
    RaiseLevel {
        /// Feature level; if omitted, the highest that all members support
        #[arg(long, default_value_t = 0, hide_default_value = true)]
        level: u32,
    },
}

pub(super) async fn run_atp(asking: &Asking, command: AtpCommand) -> Result<(), CliError> {
    let stock_keys = |items: &[String]| items.iter().map(|item| key(item)).collect();
    let (items, linearizable, channel) = match command {
        AtpCommand::Get { items, linearizable, channel } => (items, linearizable, channel),
        AtpCommand::Totals { items, max_staleness_ms, channel } => {
            let channel = channel.unwrap_or_default();
            let request = BatchGetAvailabilityRequest { stock_keys: stock_keys(&items), max_staleness_ms, channel };
            return super::bulk::totals(asking, &items, request).await;
        }
        AtpCommand::Watch { items, interval_ms, once, channel } => {
            let (stock_keys, channel) = (stock_keys(&items), channel.unwrap_or_default());
            let request = WatchAvailabilityRequest { stock_keys, resume_after: None, interval_ms, channel };
            return super::bulk::watch(asking, request, once).await;
        }
    };
    let consistency = if linearizable { ReadConsistency::Linearizable } else { ReadConsistency::Local };
    let request = GetAvailabilityRequest {
        stock_keys: stock_keys(&items),
        consistency: consistency.into(),
        channel: channel.unwrap_or_default(),
    };
    let response = call!(asking, AvailabilityServiceClient, get_availability, request)?;
    let mut table = Table::new(&["item", "available", "waiting", "from"]);
    for availability in &response.availability {
        let from: Vec<String> =
            availability.nodes.iter().map(|node| format!("{} {}", node.available, node.node)).collect();
        table.push(vec![
            availability.stock_key.as_ref().map_or_else(String::new, json::stock_key_text),
            availability.available_to_fulfill.to_string(),
            availability.backordered.to_string(),
            from.join(", "),
        ]);
    }
    let value = serde_json::json!({
        "as_of_time_ms": response.as_of_time_ms,
        "as_of_index": response.as_of_index,
        "availability": response.availability.iter().map(json::availability).collect::<Vec<_>>(),
    });
    print(asking.output, &table, &value);
    Ok(())
}

pub(super) async fn run_cells(asking: &Asking, command: CellsCommand) -> Result<(), CliError> {
    let CellsCommand::List { node, item } = command;
    let (node, item) = (node.unwrap_or_default(), item.unwrap_or_default());
    let (mut cells, mut page_token) = (Vec::new(), String::new());
    loop {
        let request = ListCellsRequest { page_size: 1_000, page_token, node: node.clone(), item: item.clone() };
        let response = call!(asking, AvailabilityServiceClient, list_cells, request)?;
        cells.extend(response.cells);
        page_token = response.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    print(asking.output, &cells_table(&cells), &cells.iter().map(json::cell).collect());
    Ok(())
}

pub(super) async fn run_rights(asking: &Asking, command: RightsCommand) -> Result<(), CliError> {
    let (node, item, quantity, request_id) = match command {
        RightsCommand::Policy(command) => return policy::run_policy(asking, command).await,
        RightsCommand::Metrics(args) => return policy::run_metrics(asking, args).await,
        RightsCommand::Recall { node, item, quantity, request_id } => (node, item, quantity, request_id),
    };
    let request_id = request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = RecallRightsRequest { request_id, node, stock_key: Some(key(&item)), quantity };
    let cell = call!(asking, AvailabilityServiceClient, recall_rights, request)?.cell.unwrap_or_default();
    print(asking.output, &cells_table(std::slice::from_ref(&cell)), &json::cell(&cell));
    Ok(())
}

fn cells_table(cells: &[Cell]) -> Table {
    let mut table =
        Table::new(&["node", "item", "granted", "returned", "shipped", "open", "held", "free", "shortfall"]);
    for cell in cells {
        let id = cell.id.clone().unwrap_or_default();
        let numbers =
            [cell.granted, cell.returned, cell.shipped, cell.open, cell.held, cell.free, cell.shortfall_level];
        let mut row = vec![id.node, id.stock_key.as_ref().map_or_else(String::new, json::stock_key_text)];
        row.extend(numbers.iter().map(i64::to_string));
        table.push(row);
    }
    table
}

pub(super) async fn run_cluster(asking: &Asking, command: ClusterCommand) -> Result<(), CliError> {
    match command {
        ClusterCommand::Status => cluster_status(asking).await,
        ClusterCommand::Backup { file, incremental } => super::backup::take(asking, file, incremental).await,
        ClusterCommand::VerifyBackup { file } => super::backup::check(asking.output, &file),
        // Done before: nobody is asked.
        ClusterCommand::Restore(args) => super::restore::run(asking.output, args),
        ClusterCommand::RestoreStatus => super::restore::status(asking).await,
        ClusterCommand::RestoreGiveUp(args) => super::restore::give_up(asking, args).await,
        ClusterCommand::Member(command) => super::members::run(asking, command).await,
        ClusterCommand::Transfer { to } => super::members::transfer(asking, to).await,
        ClusterCommand::RaiseLevel { level } => super::members::raise_level(asking, level).await,
    }
}

async fn cluster_status(asking: &Asking) -> Result<(), CliError> {
    let mut table = Table::new(&[
        "address",
        "replica",
        "role",
        "term",
        "committed",
        "applied",
        "orders",
        "open",
        "waiting",
        "state",
    ]);
    let (mut values, mut answered, mut last) = (Vec::new(), 0, None);
    // All at once: one that is silent takes its own time, not that of the others.
    let answers = join_all(asking.addresses.iter().map(|address| ask_one(asking, address))).await;
    let mut leaderless = true;
    for (address, answer) in asking.addresses.iter().zip(answers) {
        match answer {
            Ok(status) => {
                answered += 1;
                leaderless &= status.leader_id == 0;
                table.push(row_of(address, &status));
                let mut value = json::cluster(&status);
                value["address"] = address.as_str().into();
                values.push(value);
            }
            Err(status) => {
                let mut row = vec![address.clone(), "?".to_owned(), "no answer".to_owned()];
                row.resize(10, String::new());
                table.push(row);
                values.push(serde_json::json!({ "address": address, "error": explain(&status) }));
                last = Some(status);
            }
        }
    }
    match last {
        Some(status) if answered == 0 => Err(status.into()),
        _ => {
            print(asking.output, &table, &values.into());
            // Programs look at the exit code.
            if leaderless { Err(not_leader(None).into()) } else { Ok(()) }
        }
    }
}

fn row_of(address: &str, status: &GetClusterStatusResponse) -> Vec<String> {
    let role = if status.leader_id == status.replica_id {
        "leader".to_owned()
    } else if status.leader_id == 0 {
        "no leader known".to_owned()
    } else {
        format!("follows {}", status.leader_id)
    };
    vec![
        address.to_owned(),
        status.replica_id.to_string(),
        role,
        status.term.to_string(),
        status.commit_index.to_string(),
        status.applied_index.to_string(),
        status.orders.to_string(),
        status.open_orders.to_string(),
        status.backordered_units.to_string(),
        status.state_hash.chars().take(12).collect(),
    ]
}

/// Asks exactly this replica. The cluster client would fail over to the next.
async fn ask_one(asking: &Asking, address: &str) -> Result<GetClusterStatusResponse, Status> {
    let channel = asking.dialer.channel(address).map_err(|error| Status::invalid_argument(error.to_string()))?;
    let call = async { ClusterServiceClient::new(channel).get_cluster_status(GetClusterStatusRequest {}).await };
    // Over connecting too: the machine of a process that is stopped takes connections, and nobody shakes hands.
    match tokio::time::timeout(ONE_PATIENCE, call).await {
        Ok(answer) => answer.map(tonic::Response::into_inner),
        Err(_) => {
            Err(Status::deadline_exceeded(format!("{address} did not answer within {} s", ONE_PATIENCE.as_secs())))
        }
    }
}

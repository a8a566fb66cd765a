//! `cluster …`: the state of each replica, backups and restores.

use std::time::Duration;

use futures::future::join_all;
use stockmesh_proto::coordinator::v1::cluster_service_client::ClusterServiceClient;
use stockmesh_proto::coordinator::v1::{GetClusterStatusRequest, GetClusterStatusResponse};
use stockmesh_service::output::{Table, print};
use stockmesh_service::status::{explain, not_leader};
use tonic::Status;

use super::{Asking, CliError, json};

/// Timeout for one replica's status.
const ONE_PATIENCE: Duration = Duration::from_secs(3);

#[derive(clap::Subcommand, Debug)]
pub(super) enum ClusterCommand {
    /// Show each given replica's view of the group: leader, term, log, state
    Status,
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
    /// Give up a participant that will never report to a restored group: facts known only to it stay lost
    RestoreGiveUp(super::restore::GiveUpArgs),
}

pub(super) async fn run_cluster(asking: &Asking, command: ClusterCommand) -> Result<(), CliError> {
    match command {
        ClusterCommand::Status => cluster_status(asking).await,
        ClusterCommand::Backup { file, incremental } => super::backup::take(asking, file, incremental).await,
        ClusterCommand::VerifyBackup { file } => super::backup::check(asking.output, &file),
        // Done before: nobody is asked.
        ClusterCommand::Restore(args) => super::restore::run(asking.output, args),
        ClusterCommand::RestoreGiveUp(args) => super::restore::give_up(asking, args).await,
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

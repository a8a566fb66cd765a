//! `cluster restore`, `cluster restore-status`, `cluster restore-give-up`: restore a group from a backup.

use std::path::PathBuf;

use stockmesh_proto::coordinator::v1::GiveUpReportRequest;
use stockmesh_proto::coordinator::v1::group_restore_service_client::GroupRestoreServiceClient;
use stockmesh_service::clock::now_ms;
use stockmesh_service::config::load_toml;
use stockmesh_service::hint;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::drawn_for;
use stockmesh_types::LogTime;

use super::{Asking, CliError, call};
use crate::config::Config;
use crate::restore::{Restored, restore};

#[derive(clap::Args, Debug)]
#[command(after_long_help = "WHEN A GROUP IS LOST (a majority of its replicas lost their disks):
  1. Stop every process of the old group for good, and move its folders away: they are of a life that is over.
  2. On the machine of one replica, whose folder is fresh:
     stockmesh-coordinator cluster restore --file GROUP.backup --config coordinator-1.toml
     stockmesh-coordinator serve --config coordinator-1.toml
  3. Nodes and finance find it at their configured addresses, refuse the old incarnation from then on, and report by themselves:
     stockmesh-coordinator cluster restore-status
     A node that will never report is given up by two people (`node retire propose|approve`): nothing is promised from it, and
     what it owed is reserved elsewhere, but leaves only when two people accept duplicates. A finance service that will never
     report: `cluster restore-give-up finance/ID`. Nodes that were registered after the backup are registered again.
  4. The other replicas join with fresh folders, `join = true` and `incarnation = N` (as this command says) in their files:
     `cluster member add ID --at HOST:PORT`, `serve`, `cluster member promote ID`.
  5. `exception list` shows what people must look into.
Until every report is in, orders that name no incarnation, cancellations and orders that wait get GROUP_RESTORING; each cell
can be promised from as soon as its node has reported it.")]
pub(super) struct RestoreArgs {
    /// The backup
    #[arg(long, value_name = "FILE")]
    file: PathBuf,
    /// Configuration of the replica whose folder is written
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Write this folder instead of the configuration's
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
}

#[derive(clap::Args, Debug)]
pub(super) struct GiveUpArgs {
    /// finance/ID, or node/ID of a node that was registered after the backup and will not be registered again
    #[arg(value_parser = participant)]
    participant: String,
    /// Reason
    #[arg(long)]
    reason: String,
    /// Person; needed under --insecure-dev only, where no certificate names one
    #[arg(long, default_value = "")]
    person: String,
    /// Give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

fn participant(text: &str) -> Result<String, String> {
    match text.split_once('/') {
        Some(("finance" | "node", id)) if !id.is_empty() => Ok(text.to_owned()),
        _ => Err("give finance/ID or node/ID, as `cluster restore-status` names them".to_owned()),
    }
}

/// Writes a replica's folder from a backup.
pub(super) fn run(output: OutputFormat, args: RestoreArgs) -> Result<(), CliError> {
    let mut config: Config = load_toml(&args.config).map_err(CliError::usage)?;
    if let Some(data_dir) = args.data_dir {
        config.data_dir = data_dir;
    }
    config.check().map_err(CliError::usage)?;
    let now = LogTime(now_ms());
    let data_dir = config.data_dir.clone();
    let restored = restore(&args.file, &config, &data_dir, now, &mut |step| hint!("{step} …"));
    let Restored {
        group,
        incarnation,
        index,
        backup_time_ms,
        restored_time_ms,
        has_gap,
        carried,
        nodes_missing,
        finance_missing,
    } = restored.map_err(CliError::usage)?;
    let lost_s = (now.0 - restored_time_ms) / 1_000;
    let mut table = Table::new(&["restored", &data_dir.display().to_string()]);
    for (name, value) in [
        ("group", group.to_string()),
        ("incarnation", incarnation.to_string()),
        ("log index", index.to_string()),
        ("log time of the backup (ms)", backup_time_ms.to_string()),
        ("restored up to log time (ms)", restored_time_ms.to_string()),
        ("seconds since", lost_s.to_string()),
        ("the restore log has a gap then", if has_gap { "yes" } else { "no" }.to_owned()),
        ("feed entries carried over", carried.to_string()),
        ("nodes to report", nodes_missing.to_string()),
        ("finance to report", finance_missing.join(", ")),
    ] {
        table.push(vec![name.to_owned(), value]);
    }
    let value = serde_json::json!({
        "data_dir": data_dir.display().to_string(), "group": group, "incarnation": incarnation, "index": index,
        "backup_time_ms": backup_time_ms, "carried_entries": carried, "nodes_missing": nodes_missing,
        "finance_missing": finance_missing, "restored_time_ms": restored_time_ms, "log_gap": has_gap,
    });
    print(output, &table, &value);
    hint!(
        "next: serve --config {}; then `cluster restore-status`. The other replicas join with `join = true` and \
         `incarnation = {incarnation}`: see `cluster restore --help`",
        args.config.display()
    );
    Ok(())
}

/// Gives up a participant that will never report.
pub(super) async fn give_up(asking: &Asking, args: GiveUpArgs) -> Result<(), CliError> {
    let GiveUpArgs { participant, reason, person, request_id } = args;
    let request_id = request_id.unwrap_or_else(|| drawn_for("--request-id"));
    let request = GiveUpReportRequest { request_id, participant: participant.clone(), reason, person };
    let response = call!(asking, GroupRestoreServiceClient, give_up_report, request)?;
    let mut table = Table::new(&["given up", "finance still missing"]);
    table.push(vec![participant.clone(), response.finance_missing.join(", ")]);
    let value = serde_json::json!({ "given_up": participant, "finance_missing": response.finance_missing });
    print(asking.output, &table, &value);
    Ok(())
}

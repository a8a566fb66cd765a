//! The part of a restore that needs running services: each site's recovery, and the reports to the restored coordinator.
//!
//! Each step follows from the services' state, so an interrupted run continues.
//! Must not know: files.

use std::collections::BTreeMap;
use std::time::Duration;

use stockmesh_proto::coordinator::v1::GetRestoreRequest;
use stockmesh_proto::coordinator::v1::group_restore_service_client::GroupRestoreServiceClient;
use stockmesh_proto::node::v1::recovery_service_client::RecoveryServiceClient;
use stockmesh_proto::node::v1::{BeginRecoveryRequest, GetRecoveryRequest, OpenNodeRequest, RecoveryStage};
use stockmesh_service::ask;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;
use tokio::time::Instant;

use super::services::{Services, hosted, node_id, refused};
use crate::business::Business;
use crate::process::ServiceKind;
use crate::settings::ProcessSettings;
use crate::tell;

const POLL: Duration = Duration::from_secs(1);
/// Time between two lines of progress.
const TOLD_EVERY: Duration = Duration::from_secs(15);
/// A node's default for `rules.devices_ahead_seconds`.
const DEVICES_AHEAD_SECONDS: i64 = 300;

/// The wait of a site that needs nothing but time. It is told once for all sites.
const OPENS_LATER: &str = "opens later";

/// Opens all sites of this machine side by side. With `audit`, people open them.
pub(super) async fn recover(services: &Services, audit: bool) -> anyhow::Result<()> {
    tell("Recovering the sites. If this is interrupted, the same command continues it.");
    let mut closed: Vec<&ProcessSettings> = services.of(ServiceKind::Node).collect();
    let (mut recovered, mut next_line) = (BTreeMap::new(), Instant::now() + 3 * POLL);
    let mut is_told = false;
    loop {
        let (mut waits, mut still_closed) = (Vec::new(), Vec::new());
        for node in closed {
            match advance(services, node, audit, &mut recovered).await {
                Ok(None) => {
                    tell(format!("  {} is open", node_id(node)));
                    continue;
                }
                Ok(Some(wait)) if wait == OPENS_LATER => {
                    if !std::mem::replace(&mut is_told, true) {
                        let ahead = hosted(node, "rules.devices_ahead_seconds").and_then(toml::Value::as_integer);
                        let seconds = ahead.unwrap_or(DEVICES_AHEAD_SECONDS);
                        tell(format!(
                            "  The sites open in at most {seconds} seconds, so that a till whose clock is ahead can't book a sale twice."
                        ));
                    }
                }
                Ok(Some(wait)) => waits.push(format!("{} {wait}", node_id(node))),
                // A restored group refuses much until it has its reports.
                Err(error) => waits.push(format!("{} is tried again: {error:#}", node_id(node))),
            }
            still_closed.push(node);
        }
        closed = still_closed;
        if closed.is_empty() {
            match missing_reports(services).await? {
                Some(wait) => waits.push(wait),
                None => return Ok(()),
            }
        }
        if Instant::now() >= next_line {
            waits.iter().for_each(|wait| tell(format!("  {wait}")));
            next_line = Instant::now() + TOLD_EVERY;
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Takes a site's next step, and returns what it waits for; `None`: it is open. `recovered` notes when each began its new epoch.
async fn advance(
    services: &Services,
    process: &ProcessSettings,
    audit: bool,
    recovered: &mut BTreeMap<String, Instant>,
) -> anyhow::Result<Option<String>> {
    let (client, node) = (services.client_of(process), node_id(process).to_owned());
    let request = GetRecoveryRequest { node: node.clone() };
    let recovery = ask!(client, RecoveryServiceClient, get_recovery, request).map_err(refused)?;
    match recovery.stage() {
        RecoveryStage::None => return Ok(None),
        RecoveryStage::Auditing => {}
        stage => {
            if stage == RecoveryStage::Waiting {
                let request = BeginRecoveryRequest { node };
                ask!(client, RecoveryServiceClient, begin_recovery, request).map_err(refused)?;
            }
            return Ok(Some(format!(
                "has fetched {} later records. {}",
                recovery.replayed_entries, recovery.last_error
            )));
        }
    }
    if !recovered.contains_key(&node) && recovery.lost_from_seq != 0 {
        tell(format!("  {node} lost records that the books lack too: count its stock"));
    }
    let waited = recovered.entry(node.clone()).or_insert_with(Instant::now).elapsed();
    if audit {
        return Ok(Some(format!("waits for its audit and `recovery open`, at {}", process.address)));
    }
    let request = OpenNodeRequest { node, request_id: new_request_id() };
    match ask!(client, RecoveryServiceClient, open_node, request) {
        Ok(_) => Ok(None),
        // The next round sees whether it has opened.
        Err(status) if known_reason(&status) == Some(Reason::OutcomeUnknown) => Ok(Some("is opening".to_owned())),
        Err(status) if known_reason(&status) == Some(Reason::Recovering) => {
            let ahead = hosted(process, "rules.devices_ahead_seconds").and_then(toml::Value::as_integer);
            ahead
                .unwrap_or(DEVICES_AHEAD_SECONDS)
                .unsigned_abs()
                .checked_sub(waited.as_secs())
                .ok_or_else(|| refused(status))?;
            Ok(Some(OPENS_LATER.to_owned()))
        }
        Err(status) => Err(refused(status)),
    }
}

/// The reports that this machine still owes a restored group; `None`: all are in.
async fn missing_reports(services: &Services) -> anyhow::Result<Option<String>> {
    if !services.is_main() {
        return Ok(None);
    }
    let group = services.client(ServiceKind::Coordinator);
    let restore = ask!(group, GroupRestoreServiceClient, get_restore, GetRestoreRequest::default()).map_err(refused)?;
    let is_here = |id: &String| services.of(ServiceKind::Node).any(|node| node_id(node) == id);
    let (mut here, elsewhere): (Vec<String>, Vec<String>) = restore.nodes_missing.into_iter().partition(is_here);
    here.extend(restore.finance_missing);
    if restore.restoring && (!here.is_empty() || elsewhere.is_empty()) {
        return Ok(Some(format!("the coordinator is taking in reports {}", here.join(", "))));
    }
    // The coordinator's log knows of sites that the backup's description of the business lacks.
    let sites = Business::load(&services.folder)?.map(|business| business.sites).unwrap_or_default();
    let (elsewhere, mut newer): (Vec<String>, Vec<String>) =
        elsewhere.into_iter().partition(|id| sites.iter().any(|site| site.id == *id));
    newer.extend(restore.nodes_unregistered);
    if !elsewhere.is_empty() {
        tell(format!(
            "New orders are refused until these sites on other machines have connected: {}",
            elsewhere.join(", ")
        ));
    }
    if !newer.is_empty() {
        tell(format!(
            "New orders are refused until you add these sites again, which are newer than the backup: {}",
            newer.join(", ")
        ));
    }
    Ok(None)
}

//! An operator's steps around the rollback of a node's store: the stop before it, and the recovery after it.
//!
//! A node recovers its history from finance. An entry that finance lacks is lost, and the books then list a gap for a person to resolve. The checks
//! of a run expect no such gap, so a store is rolled back only when finance has every entry.

use std::time::Duration;

use stockmesh_node::backup::folder::Folder;
use stockmesh_node::store::{Mark, MarkerFile};
use stockmesh_proto::finance::v1::GetPostingStatusRequest;
use stockmesh_proto::node::v1::recovery_service_client::RecoveryServiceClient;
use stockmesh_proto::node::v1::{
    BeginRecoveryRequest, GetNodeStatusRequest, GetRecoveryRequest, OpenNodeRequest, RecoveryStage,
};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{NodeId, Reason};
use tokio::time::Instant;

use super::DemoError;
use super::context::{CallError, Context, Tried};
use super::quiet::{QuietError, last_life};
use crate::network::config::FINANCE_PROCESS;
use crate::network::{Clients, Network, NetworkError, patiently};

/// Polling interval for a state that is waited for.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// How long finance may take to catch up, and how long a recovery may take.
const PATIENCE: Duration = Duration::from_secs(60);

/// Stops a process of nodes at a moment when finance has every entry that they acknowledged.
///
/// # Errors
/// A process that does not stop or start, a call that fails, or a finance that does not catch up.
pub async fn stop_once_heard(network: &mut Network, name: &str) -> Result<(), DemoError> {
    let (nodes, end) = (network.process(name)?.nodes().to_vec(), Instant::now() + PATIENCE);
    // A node answers the coordinator's work with entries, also while its people rest.
    let links = network.relays().links().filter(|(from, to)| from == name && to != FINANCE_PROCESS);
    let links: Vec<_> = links.cloned().collect();
    links.iter().for_each(|link| network.relays().set_open(link, false));
    loop {
        for node in &nodes {
            while Instant::now() < end && !is_heard(network.clients(), node).await? {
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }
        network.stop(name).await?;
        let state = unheard(network, name).await?.join("\n");
        if state.is_empty() {
            links.iter().for_each(|link| network.relays().set_open(link, true));
            return Ok(());
        }
        if Instant::now() >= end {
            let what = "finance to hear a node before its rollback";
            return Err(QuietError::Stalled { what, seconds: PATIENCE.as_secs(), state }.into());
        }
        network.restart(name).await?;
    }
}

/// Whether finance has acknowledged a running node's latest entry.
async fn is_heard(clients: &Clients, node: &str) -> Result<bool, CallError> {
    let status = clients.get_node_status(GetNodeStatusRequest { node: node.to_owned() }).await;
    let status = status.tried(format!("the status of {node} can't be read"))?;
    Ok(status.links.iter().any(|link| link.peer.starts_with("finance/") && link.acknowledged_seq >= status.feed_seq))
}

/// One line for each node of a stopped process that acknowledged entries which finance lacks.
///
/// # Errors
/// A marker that can't be read, a call that fails.
pub async fn unheard(network: &mut Network, name: &str) -> Result<Vec<String>, DemoError> {
    let (nodes, data) = (network.process(name)?.nodes().to_vec(), network.dir().join("data").join(name));
    let status = patiently(|| network.clients().get_posting_status(GetPostingStatusRequest {})).await;
    let cursors = status.tried("the posting status can't be read")?.cursors;
    let mut lines = Vec::new();
    for node in nodes {
        let failed = |source| NetworkError::Io { what: format!("the marker of {node} can't be read"), source };
        let id = NodeId::new(&node).map_err(std::io::Error::other).map_err(failed)?;
        let marker = MarkerFile::open(&Folder::new(&data, &id).marker).map_err(std::io::Error::other);
        let Some(Mark { epoch, head }) = marker.map_err(failed)?.1 else { continue };
        let cursor = last_life(&cursors, &format!("node/{node}"));
        let cursor = cursor.filter(|cursor| cursor.feed.as_ref().is_some_and(|feed| feed.epoch == epoch));
        let heard = cursor.and_then(|cursor| cursor.position.as_ref()).map_or(0, |position| position.seq);
        if heard < head.seq {
            lines.push(format!("  {node}: {heard} of {}", head.seq));
        }
    }
    Ok(lines)
}

/// Recovers a node whose store was rolled back, as an operator would. The audit finds stock as recorded.
pub(super) async fn recover(context: &Context, node: &str) -> Result<(), CallError> {
    let cluster = context.clients.node(node).tried("a node is missing")?;
    let end = Instant::now() + PATIENCE;
    loop {
        let request = GetRecoveryRequest { node: node.to_owned() };
        let asked = cluster.call(|channel| {
            let request = request.clone();
            async move { RecoveryServiceClient::new(channel).get_recovery(request).await }
        });
        let found = asked.await.tried(format!("the recovery of {node} can't be read"))?;
        match found.stage() {
            RecoveryStage::None => return Ok(()),
            RecoveryStage::Waiting => {
                let request = BeginRecoveryRequest { node: node.to_owned() };
                let begun = cluster.call(|channel| {
                    let request = request.clone();
                    async move { RecoveryServiceClient::new(channel).begin_recovery(request).await }
                });
                begun.await.tried(format!("{node} can't begin to recover: {}", found.last_error))?;
            }
            RecoveryStage::Auditing => {
                let request = OpenNodeRequest { node: node.to_owned(), request_id: new_request_id() };
                let opened = cluster.call(|channel| {
                    let request = request.clone();
                    async move { RecoveryServiceClient::new(channel).open_node(request).await }
                });
                let opened = opened.await;
                // The node opens only when no request from before the loss can pass for a new one.
                let is_early = opened.as_ref().is_err_and(|status| known_reason(status) == Some(Reason::Recovering));
                if !is_early || Instant::now() > end {
                    return opened.map(drop).tried(format!("{node} can't be opened"));
                }
            }
            _ if Instant::now() > end => {
                let message = format!("it stands at {found:?}");
                return Err(tonic::Status::deadline_exceeded(message)).tried(format!("{node} does not recover"));
            }
            _ => {}
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

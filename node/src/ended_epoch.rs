//! Handles a node that still serves after the coordinator ended its epoch (the current run of its feed). This has two causes: two people have
//! declared the node lost, or another copy of the node runs under the same name.
//!
//! A node that was declared lost keeps selling its own stock, and its status says how to reinstate it. Once reinstated, the node is fenced: it
//! accepts no more changes, and begins a recovery. If another copy runs under its name, the node is also fenced and recovers.
//!
//! Must not know: the steps of a recovery.

use std::time::Duration;

use stockmesh_proto::coordinator::v1::node_recovery_service_client::NodeRecoveryServiceClient;
use stockmesh_proto::coordinator::v1::{GetEpochRequest, GetEpochResponse, NodeStanding};
use stockmesh_service::Cluster;
use stockmesh_service::link::LinkState;
use stockmesh_types::NodeId;

use crate::actor::NodeHandle;
use crate::links::PeerLinks;
use crate::writer::RecoveryStep;

/// Polling interval while the node is given up as lost.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Meaning of the coordinator's answer for a node in epoch `own`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// The epoch goes on: the link has halted for another reason.
    GoesOn,
    /// Two people gave the node up, and nobody has reinstated it.
    Lost,
    /// The coordinator has moved the node to this epoch, so the node needs a recovery.
    Over(u64),
}

fn verdict(own: u64, known: &GetEpochResponse) -> Verdict {
    if known.epoch <= own {
        Verdict::GoesOn
    } else if known.standing() == NodeStanding::Lost && !known.reinstated {
        Verdict::Lost
    } else {
        Verdict::Over(known.epoch)
    }
}

/// Completes when a link has halted.
async fn halted(link: &LinkState) {
    if link.watch().wait_for(|now| now.halted).await.is_err() {
        // The link is gone: it will not say so any more.
        std::future::pending().await
    }
}

/// Completes once the node is fenced because its epoch is over. `links` are the links to the coordinator.
pub async fn fence(node: &NodeHandle, id: &NodeId, coordinator: &Cluster, links: &PeerLinks) {
    // A node that has nothing to say hears of it by its work.
    let pull = links.pull.as_ref().unwrap_or(&links.push);
    let link = tokio::select! {
        () = halted(&links.push) => &links.push,
        () = halted(pull) => pull,
    };
    let own = node.tail().feed().epoch;
    let mut told = false;
    loop {
        let request = GetEpochRequest { node: id.to_string() };
        let known = coordinator.call(|channel| {
            let request = request.clone();
            async move { NodeRecoveryServiceClient::new(channel).get_epoch(request).await }
        });
        match known.await.map(|known| verdict(own, &known)) {
            Ok(Verdict::GoesOn) => return std::future::pending().await,
            Ok(Verdict::Over(epoch)) => match node.recover(RecoveryStep::Fence { epoch }).await {
                Ok(_) => return,
                Err(reject) => tracing::warn!(node = %id, %reject, "the node can't be fenced yet: it is tried again"),
            },
            Ok(Verdict::Lost) if !told => {
                told = true;
                let what = format!(
                    "two people gave this node up as lost: it sells on from its own stock, and nothing is promised from it. \
                     Bring it back with `stockmesh-coordinator node retire reinstate {id}`, then recover it"
                );
                tracing::error!(node = %id, "{what}");
                link.down(&what);
            }
            // No answer: it is asked again.
            Ok(Verdict::Lost) | Err(_) => {}
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_fenced_once_its_epoch_is_over_and_it_does_not_count_as_lost() {
        let known = |epoch, standing: NodeStanding, reinstated| GetEpochResponse {
            epoch,
            standing: standing.into(),
            reinstated,
            ..GetEpochResponse::default()
        };
        for (known, expected) in [
            (known(0, NodeStanding::Unspecified, false), Verdict::GoesOn),
            (known(2, NodeStanding::Unspecified, false), Verdict::GoesOn),
            (known(3, NodeStanding::Lost, false), Verdict::Lost),
            (known(3, NodeStanding::Lost, true), Verdict::Over(3)),
            // Another store has taken over.
            (known(3, NodeStanding::Recovering, false), Verdict::Over(3)),
            (known(4, NodeStanding::Unspecified, false), Verdict::Over(4)),
        ] {
            assert_eq!(verdict(2, &known), expected, "{known:?}");
        }
    }
}

//! Describes a node's links for its status.

use stockmesh_proto::node::v1::LinkStatus;
use stockmesh_service::link::LinkSnapshot;

use crate::copies::recipients::Recipients;
use crate::links::PeerLinks;

/// Name of the desk among the peers of a node.
pub(super) const DESK: &str = "desk";

/// Status of the link to the desk. The link carries no feed entries, so it is only up or down.
pub(super) fn desk_status(recipients: &Recipients) -> LinkStatus {
    let LinkSnapshot { connected, last_error, .. } = recipients.link().snapshot();
    LinkStatus { peer: DESK.to_owned(), connected, last_error, ..LinkStatus::default() }
}

pub(super) fn link_status(links: &PeerLinks) -> LinkStatus {
    let PeerLinks { peer, push, pull } = links;
    let pushed = push.snapshot();
    let pulled = pull.as_ref().map(|pull| pull.snapshot());
    let needs_person = pushed.needs_person() || pulled.as_ref().is_some_and(LinkSnapshot::needs_person);
    let errors = [Some(pushed.last_error), pulled.as_ref().map(|pulled| pulled.last_error.clone())];
    let errors: Vec<String> = errors.into_iter().flatten().filter(|error| !error.is_empty()).collect();
    LinkStatus {
        peer: peer.clone(),
        connected: pushed.connected && pulled.as_ref().is_none_or(|pulled| pulled.connected),
        acknowledged_seq: pushed.acknowledged_seq,
        applied_seq: pulled.map_or(0, |pulled| pulled.applied_seq),
        last_error: errors.join("; "),
        needs_person,
    }
}

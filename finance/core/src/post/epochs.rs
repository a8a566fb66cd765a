//! Node epochs: a restored node continues its feed in a new epoch. Its old epoch is *sealed*: the last valid entry is fixed.
//!
//! Missing entries of a sealed epoch are listed in suspense until they arrive; lost entries stay listed for a person to resolve. Entries after the
//! seal go to suspense, and are never posted silently. Facts of the new epoch wait until the coordinator declares that epoch open. So the old epoch
//! is always sealed before they post, whichever feed arrives first.

use stockmesh_proto::feed::v1::NodeEpochOpened;
use stockmesh_types::{FeedId, NodeId, Reason, Reject};

use super::incoming::{Incoming, check_coordinator, registered};
use crate::journal::Source;
use crate::outcome::Wait;
use crate::records::{Node, Sealed, Stage};
use crate::tables::{Nodes, Posted, Read, Suspense};
use crate::wakes;

/// The feed of a node's epoch.
fn feed_of(node: &NodeId, epoch: u64) -> FeedId {
    FeedId { participant: format!("node/{node}"), destination: String::new(), epoch }
}

pub(super) fn node_epoch_opened<B: Nodes + Suspense>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &NodeEpochOpened,
    stage: Stage,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = NodeId::new(&fact.node)?;
    let mut node = registered(books, &id, Stage::Whole)?;
    if stage != Stage::Note {
        if fact.epoch <= node.epoch {
            // Heard before.
            return Ok(());
        }
        if fact.sealed_epoch >= fact.epoch {
            let message = format!("epoch {} of node {id} can't follow {}", fact.epoch, fact.sealed_epoch);
            return Err(Reject::new(Reason::InvalidValue, message).field("sealed_epoch").into());
        }
        let lost = fact.lost_from_seq > 0 && fact.lost_from_seq <= fact.sealed_seq;
        let expected_seq = if lost { fact.lost_from_seq - 1 } else { fact.sealed_seq };
        let sealed = Sealed { epoch: fact.sealed_epoch, seq: fact.sealed_seq, expected_seq };
        books.wake(wakes::epoch(&id, fact.epoch));
        node = books.open_epoch(id.clone(), node, sealed, fact.epoch);
    }
    check_seal(books, &id, &node, fact)
}

/// Lists a sealed epoch's missing entries, and its posted entries that lie beyond the seal.
fn check_seal<B: Suspense>(books: &mut B, id: &NodeId, node: &Node, fact: &NodeEpochOpened) -> Posted<(), B> {
    let Some(sealed) = node.sealed.iter().find(|sealed| sealed.epoch == fact.sealed_epoch) else { return Ok(()) };
    let Sealed { epoch, seq, expected_seq } = *sealed;
    let posted = books.posted_seq(&feed_of(id, epoch))?;
    if posted < expected_seq {
        let message = format!(
            "entries {} to {expected_seq} of epoch {epoch} of node {id} have not come yet: the epoch is sealed at {seq}",
            posted + 1
        );
        return Err(Wait::partner(Stage::Note, "FEED_GAP", wakes::sealed(id, epoch), message).into());
    }
    if posted > seq {
        let message = format!(
            "entries {} to {posted} of epoch {epoch} of node {id} are posted, and the epoch is sealed at {seq}: compare \
             what they say with the recount",
            seq + 1
        );
        return Err(Wait::person(Stage::Note, "FEED_BEYOND_SEAL", message).into());
    }
    if posted < seq {
        let message = format!(
            "entries {} to {seq} of epoch {epoch} of node {id} are lost: nobody holds them, and the recount decided",
            posted + 1
        );
        return Err(Wait::person(Stage::Note, "FEED_GAP", message).into());
    }
    Ok(())
}

/// Wakes the check for gaps when the last expected entry of a sealed epoch arrives.
pub(super) fn note_sealed<B: Nodes + Suspense>(books: &mut B, source: &Source) -> Read<(), B> {
    if !books.has_suspended() {
        return Ok(());
    }
    let Some(Ok(id)) = source.feed.participant.strip_prefix("node/").map(NodeId::new) else { return Ok(()) };
    let Some(node) = books.node(&id)?.filter(|node| source.feed.epoch < node.epoch) else { return Ok(()) };
    let complete = |sealed: &&Sealed| sealed.epoch == source.feed.epoch && sealed.expected_seq == source.seq;
    if let Some(sealed) = node.sealed.iter().find(complete) {
        books.wake(wakes::sealed(&id, sealed.epoch));
    }
    Ok(())
}

//! Recovery records of each node: its epoch, and whether its stock may be promised (its *standing*). A node without a record is in its first epoch,
//! and open for promises.

use std::sync::Arc;

use stockmesh_proto::entry::Head;

use super::broken::BrokenPromises;
use super::{PolicyState, RestoreState, Scope};
use crate::cow::CowMap;
use crate::records::{KeyRecord, Marks};
use stockmesh_types::Quantity;

/// Maximum recoveries per node. Every id is remembered, about 120 bytes each.
pub(crate) const MAX_RECOVERIES: usize = 1_000;

/// Nodes' epochs and fences, and the background work that they cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecoveryState {
    /// By dense index of the node. A node without a record is open and in its first epoch.
    nodes: CowMap<u32, NodeRights, 16>,
    /// Nodes with `fenced` set, so that they need not be searched: the few that recover or were just lost.
    fenced: CowMap<u32, (), 64>,
    /// Work that one command could not do, oldest first.
    works: CowMap<u64, Work, 16>,
    pub broken: BrokenPromises,
    /// Grant policies of nodes.
    pub policy: PolicyState,
    /// Restore from a backup, with the reports that it waits for.
    pub restore: RestoreState,
}

/// The rights of one node beyond their counters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeRights {
    pub standing: Standing,
    /// Nothing is promised from its cells, whatever they hold.
    pub fenced: bool,
    /// Every epoch that was opened here, oldest first. Each recovery id is accepted once.
    pub recoveries: Vec<Recovery>,
    /// Late facts of epochs that were over: one record for each epoch.
    pub late: Vec<LateFacts>,
    pub retirement: Option<Retirement>,
    /// Duplicates were once accepted for this node, so units shipped beyond its allocations do not indicate a fork.
    pub signed: bool,
    /// Log time of the node's latest entry in the log, milliseconds; 0: never.
    pub heard_ms: i64,
    /// Cumulative units that its counter asked for, and got back.
    pub recall_requested: Quantity,
    pub recall_returned: Quantity,
}

/// Whether a node's rights can be used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Standing {
    /// They can.
    #[default]
    Open,
    /// The node has not opened in its new epoch.
    Recovering,
    /// Two people declared the node lost: its feed is refused.
    Lost,
    /// The node was found, and has not begun its recovery: its feed is refused.
    Found,
}

/// An epoch that was opened by a recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Recovery {
    /// Drawn by the node; zeros: the epoch ended because the node was lost.
    pub id: [u8; 16],
    /// The new epoch.
    pub epoch: u64,
    /// Where the epoch before ended.
    pub sealed: Head,
    /// First entry of that epoch whose body is lost; 0: none.
    pub lost_from: u64,
    /// Head of our feed to the node when the epoch was opened. The Welcome covers all earlier entries.
    pub work: Head,
}

/// Facts that surfaced after their epoch was sealed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LateFacts {
    pub epoch: u64,
    /// Where the feed that surfaced ended.
    pub to_seq: u64,
}

/// A node that people give up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Retirement {
    pub reason: String,
    pub proposed_by: String,
    /// Empty: nobody yet, here and in the fields below.
    pub approved_by: String,
    pub duplicates_proposed_by: String,
    pub duplicates_accepted_by: String,
}

/// Background work, done in logged steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// A node was unfenced: queues that may use its rights are checked, key by key.
    Reopen { node: u32, next_key: u32 },
    /// A node is lost: its free rights go back, and its promises are asked back, cell by cell.
    Retire { node: u32, next_key: u32 },
    /// Duplicates were accepted: units that the lost node has not answered for count as cancelled, allocation by allocation.
    Sign { node: u32, next_key: u32 },
    /// A policy keeps more units back: free rights go back, cell by cell.
    Raise { scope: Scope, units: Quantity, next_key: u32, next_node: u32 },
    /// A policy changed: nodes are told, one by one.
    Announce { scope: Scope, next_node: u32 },
    /// A node's last report page arrived after a restore of the group: cells that no page named are empty at the node.
    CloseReport { node: u32, next_key: u32 },
    /// Every report is in, after a restore of the group: excess units are asked back, queues are looked at.
    Reconcile { next_key: u32 },
    /// A customer cancelled more than one command may touch: the lines, with the units still to cancel.
    Cancel { lines: Arc<[(u32, Quantity)]> },
}

impl RecoveryState {
    /// The record of a node that has one.
    pub fn rights(&self, node: u32) -> Option<&NodeRights> {
        self.nodes.get(&node)
    }

    /// The recovery with this id, of a node.
    pub fn find(&self, node: u32, id: &[u8; 16]) -> Option<&Recovery> {
        self.rights(node)?.recoveries.iter().find(|recovery| recovery.id == *id)
    }

    /// Whether a sealed epoch's feed holds entries beyond the seal that are not noted yet.
    pub fn is_late(&self, node: u32, epoch: u64, to_seq: u64) -> bool {
        let Some(rights) = self.rights(node) else { return false };
        let sealed = rights.recoveries.iter().find(|recovery| recovery.epoch == epoch + 1);
        let noted = rights.late.iter().find(|late| late.epoch == epoch).map_or(0, |late| late.to_seq);
        sealed.is_some_and(|sealed| to_seq > sealed.sealed.seq.max(noted))
    }

    pub fn all_rights(&self) -> &CowMap<u32, NodeRights, 16> {
        &self.nodes
    }

    pub fn works(&self) -> &CowMap<u64, Work, 16> {
        &self.works
    }

    /// Some node is fenced.
    #[cfg(test)]
    pub fn has_fenced(&self) -> bool {
        !self.fenced.is_empty()
    }

    /// Numbers of records by kind, for snapshots: rights, works, substitutes, policies, velocities.
    pub fn counts(&self) -> [usize; 5] {
        // The rest has records of its own, or follows from these.
        let Self { nodes, fenced: _, works, broken, policy, restore: _ } = self;
        let substitutes = broken.substitutes().len();
        [nodes.len(), works.len(), substitutes, policy.policies().len(), policy.velocities().len()]
    }

    pub fn standing(&self, node: u32) -> Standing {
        self.nodes.get(&node).map_or(Standing::Open, |rights| rights.standing)
    }

    /// The record of a node, made now when there is none.
    pub fn of(&mut self, node: u32) -> &mut NodeRights {
        if self.nodes.get(&node).is_none() {
            self.nodes.insert(node, NodeRights::default());
        }
        match self.nodes.get_mut(&node) {
            Some(rights) => rights,
            None => unreachable!("a record that was just put in"),
        }
    }

    /// Nothing is promised from this node now.
    pub fn is_fenced(&self, node: u32) -> bool {
        !self.fenced.is_empty() && self.fenced.get(&node).is_some()
    }

    /// Free units of a stock key that can be promised: units of fenced nodes can't.
    pub fn free_of(&self, key: &KeyRecord) -> Quantity {
        let fenced = self.fenced.iter().filter_map(|(node, ())| key.cells.get(node));
        key.free_total - fenced.map(|cell| cell.free()).sum::<Quantity>()
    }

    /// Sets whether anything may be promised from a node.
    pub fn set_fenced(&mut self, node: u32, fenced: bool) {
        self.of(node).fenced = fenced;
        if fenced {
            self.fenced.insert(node, ());
        } else {
            self.fenced.remove(&node);
        }
    }

    /// Marks for a node's record, after its standing or epoch changed.
    pub fn marks(&self, node: u32) -> Marks {
        let Some(rights) = self.nodes.get(&node) else { return Marks::default() };
        Marks {
            // Far fewer than 2^32: they are bounded.
            life: u32::try_from(rights.recoveries.len()).unwrap_or(u32::MAX),
            gone: matches!(rights.standing, Standing::Lost | Standing::Found),
        }
    }

    /// The next work to continue: the oldest. Cancellations wait until a restored group has all reports, because units that seem to wait may be at a
    /// node.
    pub fn next_work(&self) -> Option<&(u64, Work)> {
        let waits = self.restore.waits();
        self.works.iter().find(|(_, work)| !(waits && matches!(work, Work::Cancel { .. })))
    }

    /// Restores the record of a node.
    pub fn restore_rights(&mut self, node: u32, rights: NodeRights) {
        if rights.fenced {
            self.fenced.insert(node, ());
        }
        self.nodes.insert(node, rights);
    }

    /// Stores the remainder of a piece of work; `None`: the work is done.
    pub fn put_work(&mut self, number: u64, work: Option<Work>) {
        match work {
            Some(work) => _ = self.works.insert(number, work),
            None => _ = self.works.remove(&number),
        }
    }

    /// Queues work behind the work that waits already.
    pub fn queue(&mut self, work: Work) {
        let next = self.works.iter().last().map_or(0, |(number, _)| number + 1);
        self.works.insert(next, work);
    }
}

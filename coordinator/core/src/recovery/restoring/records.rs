//! Reports that a group waits for after it was restored from a backup.

use stockmesh_proto::entry::Head;
use stockmesh_types::{NodeId, Quantity, Reason, Reject};

use crate::cow::CowMap;

/// Reports that a restored group waits for.
#[derive(Clone, Debug, Default)]
pub(crate) struct RestoreState {
    /// Progress of each node's report, by dense index. Removed once the node's feed is applied up to the reported position.
    pub(in crate::recovery) reports: CowMap<u32, Report, 16>,
    /// Finance services whose tail is missing, by dense index of the destination and incarnation. A backup taken during a restore lacks the tails of
    /// several incarnations.
    pub(in crate::recovery) ledgers: CowMap<(u32, u32), Ledger, 16>,
    /// Nodes that finance heard of after the backup: they report once they are registered again.
    pub(in crate::recovery) unregistered: CowMap<NodeId, (), 16>,
    /// Cells `(node, key)` that were reported, until the node's report is complete.
    pub(in crate::recovery) reported: CowMap<(u32, u32), (), 64>,
    /// Units of lines that the ledger shows as cancelled for customers, and that no node's report accounts for yet.
    pub(in crate::recovery) cancelled: CowMap<u32, Quantity, 64>,
    /// Lines with more units live than are wanted.
    pub(in crate::recovery) excess: CowMap<u32, (), 64>,
    /// Units of lines that a node will not ship, for an unknown reason. They are not sourced again.
    pub(in crate::recovery) unexplained: CowMap<u32, Quantity, 64>,
    /// Allocations of partly reported cells: O(allocations of one cell for each node that reports).
    pub(in crate::recovery) parts: CowMap<u32, (), 64>,
    /// Allocations that were not released in the backup, and that may be at their node.
    pub(in crate::recovery) untold: CowMap<u32, (), 64>,
}

/// Progress of a node's report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    /// Page that is next.
    pub page: u32,
    /// The node's epoch, once it began.
    pub epoch: u64,
    /// The epoch is the backup's, so the counters of both can be compared.
    pub same_epoch: bool,
    pub recovering: bool,
    /// Where its feed ended.
    pub head: Head,
    /// All pages are in.
    pub ended: bool,
    /// All pages are in and processed.
    pub complete: bool,
    /// Allocations that only the node knew.
    pub adopted: u32,
}

impl Default for Report {
    fn default() -> Self {
        let head = Head::START;
        Self { page: 0, epoch: 0, same_epoch: true, recovering: false, head, ended: false, complete: false, adopted: 0 }
    }
}

/// Progress of a finance service's report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ledger {
    /// The incarnation whose feed it is.
    pub incarnation: u32,
    /// We have its feed up to here.
    pub cursor: Head,
    /// The service's acknowledged position when the backup was taken.
    pub acknowledged: u64,
}

impl RestoreState {
    /// Whether reports are missing. Until they arrive, only work on reported cells continues.
    pub fn waits(&self) -> bool {
        !self.ledgers.is_empty()
            || !self.unregistered.is_empty()
            || self.reports.iter().any(|(_, report)| !report.complete)
    }

    /// Finance has not handed back yet the entries that the backup lacks.
    pub fn awaits_finance(&self) -> bool {
        !self.ledgers.is_empty()
    }

    /// How far the report of a node is.
    pub fn report(&self, node: u32) -> Option<&Report> {
        self.reports.get(&node)
    }

    /// Whether this allocation's cell is partly reported.
    #[cfg(test)]
    pub fn is_in_parts(&self, allocation: u32) -> bool {
        self.parts.get(&allocation).is_some()
    }

    /// The report of this node is missing.
    pub fn awaits_report(&self, node: u32) -> bool {
        !self.reports.is_empty() && self.reports.get(&node).is_some_and(|report| !report.complete)
    }

    /// Lines with more units live than are wanted.
    pub fn excess(&self) -> &CowMap<u32, (), 64> {
        &self.excess
    }

    /// Notes whether more units of a line are live than are wanted.
    pub fn set_excess(&mut self, line: u32, excess: bool) {
        if excess {
            self.excess.insert(line, ());
        } else {
            self.excess.remove(&line);
        }
    }

    /// Drops a node's report once its feed is applied up to the report's end.
    pub fn forget_report(&mut self, node: u32, applied_seq: u64) {
        let over = |report: &Report| report.complete && applied_seq >= report.head.seq;
        if !self.reports.is_empty() && self.reports.get(&node).is_some_and(over) {
            self.reports.remove(&node);
        }
    }

    /// Whether the node has yet to report the cell. The node may never have heard of the cell's work.
    pub fn is_unreported(&self, node: u32, key: u32) -> bool {
        self.awaits_report(node) && self.reported.get(&(node, key)).is_none()
    }

    /// Facts of this node up to this entry are in its report already.
    pub fn reported_up_to(&self, node: u32) -> u64 {
        self.reports.get(&node).map_or(0, |report| report.head.seq)
    }
}

/// The answer to requests that have to wait for reports.
pub(crate) fn restoring(what: &str) -> Reject {
    let message = format!("the group was restored from a backup and waits for reports: {what}; repeat in a moment");
    Reject::new(Reason::GroupRestoring, message)
}

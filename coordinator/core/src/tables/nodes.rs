//! Nodes of the network: registration data, feed cursors, and the items that each may handle.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use stockmesh_proto::entry::Head;
use stockmesh_types::{Reason, Reject};

use crate::cow::CowVec;
use crate::index::IdIndex;
use crate::records::{Marks, NodeFixed, NodeRecord};

/// Nodes with coordinates, by country and postal area.
pub(crate) type Areas = BTreeMap<(String, String), Vec<u32>>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Nodes {
    rows: CowVec<NodeRecord, 16>,
    by_id: IdIndex,
    /// Nodes without any costs.
    unpriced: usize,
    /// Computed when a decision first needs it; `apply` only clears it.
    areas: Arc<OnceLock<Areas>>,
}

impl Deref for Nodes {
    type Target = CowVec<NodeRecord, 16>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl Nodes {
    /// The dense index of a node.
    pub fn find(&self, node: &str) -> Option<u32> {
        self.by_id.get(node)
    }

    /// The dense index of a node that must be registered.
    pub fn known(&self, node: &str, field: &str) -> Result<u32, Reject> {
        self.find(node).ok_or_else(|| {
            let shown: String = node.chars().take(80).collect();
            Reject::new(Reason::UnknownNode, format!("node {shown:?} is not registered: register it first"))
                .field(field)
        })
    }

    /// The id of a node; empty for an unknown index.
    pub fn name(&self, node: u32) -> String {
        self.get(node).map(|record| record.id.to_string()).unwrap_or_default()
    }

    /// Nodes by postal area.
    pub fn areas(&self, work_out: impl FnOnce(&Self) -> Areas) -> &Areas {
        self.areas.get_or_init(|| work_out(self))
    }

    /// Adds a new node. `None` if the index would overflow.
    pub fn add(&mut self, record: NodeRecord) -> Option<u32> {
        let id = record.id.clone();
        self.unpriced += usize::from(record.fixed.is_unpriced());
        let index = self.rows.push(record)?;
        self.by_id.insert(id.as_str(), index);
        self.areas = Arc::default();
        Some(index)
    }

    /// Replaces the place and costs of a node.
    pub fn change(&mut self, node: u32, fixed: NodeFixed) {
        let row = &mut self.rows[node];
        self.unpriced = self.unpriced + usize::from(fixed.is_unpriced()) - usize::from(row.fixed.is_unpriced());
        (row.fixed, row.direction) = (Arc::new(fixed), Arc::default());
        self.areas = Arc::default();
    }

    /// Whether some node has no costs, so that costs alone can't rank the nodes.
    pub fn has_unpriced(&self) -> bool {
        self.unpriced > 0
    }

    /// Lets the node handle an item. Returns whether that is new.
    pub fn range(&mut self, node: u32, item: u32) -> bool {
        self.rows[node].ranged.insert(item, ()).is_none()
    }

    /// Advances the node's feed cursor. Returns whether the epoch is new.
    pub fn apply_up_to(&mut self, node: u32, epoch: u64, cursor: Head) -> bool {
        let row = &mut self.rows[node];
        row.cursor = cursor;
        std::mem::replace(&mut row.epoch, epoch) != epoch
    }

    /// Ends the node's current epoch and begins another. Returns the old feed's last position.
    pub fn begin_epoch(&mut self, node: u32, epoch: u64) -> Head {
        let row = &mut self.rows[node];
        row.epoch = epoch;
        std::mem::replace(&mut row.cursor, Head::START)
    }

    pub fn mark(&mut self, node: u32, marks: Marks) {
        self.rows[node].marks = marks;
    }
}

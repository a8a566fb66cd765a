//! Nodes as finance knows them: their entity, and their epochs.

use serde::{Deserialize, Serialize};
use stockmesh_types::{BusinessDate, LegalEntity};

/// An epoch of a node that is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// The epoch.
    pub epoch: u64,
    /// Its last entry.
    pub seq: u64,
    /// Last entry of the epoch that another service has. Later entries are lost.
    pub expected_seq: u64,
}

/// A node, as registered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// Legal entity that has its stock in the books.
    pub entity: LegalEntity,
    /// The open epoch.
    #[serde(default = "first_epoch")]
    pub epoch: u64,
    /// Earlier epochs, one for each restore of the node.
    #[serde(default)]
    pub sealed: Vec<Sealed>,
    /// The last business day that it marked as complete.
    #[serde(default)]
    pub marked: Option<BusinessDate>,
    /// The node belongs to a drop-ship supplier: its goods are the supplier's until they are sold.
    #[serde(default)]
    pub drop_ship: bool,
}

fn first_epoch() -> u64 {
    1
}

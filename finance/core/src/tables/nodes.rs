//! Nodes, as the coordinator registered them.

use std::collections::BTreeSet;

use stockmesh_types::{BusinessDate, LegalEntity, NodeId};

use super::{Keeper, Read};
use crate::outcome::Fault;
use crate::records::{Node, Records, Sealed};

pub(crate) trait Nodes: Keeper {
    fn node(&mut self, id: &NodeId) -> Read<Option<Node>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.nodes.get(id, || store.node(id))?.cloned())
    }

    fn node_ids(&self) -> Read<BTreeSet<NodeId>, Self> {
        let (rows, store) = self.rows();
        let stored = store.node_ids().map_err(Fault::Records)?;
        Ok(stored.into_iter().chain(rows.nodes.unwritten().iter().cloned()).collect())
    }

    /// Entity of the first node that was registered: it holds deposits, unless the settings name another.
    fn first_entity(&self) -> Option<&LegalEntity> {
        self.rows().0.first_entity.as_ref()
    }

    fn register_node(&mut self, id: NodeId, entity: LegalEntity, drop_ship: bool) {
        let rows = self.rows_mut().0;
        rows.first_entity.get_or_insert_with(|| entity.clone());
        rows.nodes.put(id, Node { entity, epoch: 1, sealed: Vec::new(), marked: None, drop_ship });
    }

    /// Seals a node's epoch, and opens a later epoch.
    fn open_epoch(&mut self, id: NodeId, node: Node, sealed: Sealed, epoch: u64) -> Node {
        let mut node = Node { epoch, ..node };
        node.sealed.push(sealed);
        self.rows_mut().0.nodes.put(id, node.clone());
        node
    }

    /// Records the last business day that the node marked as complete.
    fn mark_day(&mut self, id: NodeId, node: Node, day: Option<BusinessDate>) {
        self.rows_mut().0.nodes.put(id, Node { marked: day, ..node });
    }
}

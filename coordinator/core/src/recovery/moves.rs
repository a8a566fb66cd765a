//! Moves an order to other nodes after its work was released. Each original node is asked to cancel its work. Until that node answers, the units are
//! reserved at the new nodes, as they are for a broken promise. From feature level 7 on this serves only changes of the pickup node: see `reroute`.
//!
//! Must not know: why an order moves.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::convert::allocation_id;
use stockmesh_proto::raft::v1::Substitute;
use stockmesh_types::{Quantity, Reason, Reject};

use crate::State;
use crate::apply::commit_order::rights_changed;
use crate::apply::{Stop, Tx};
use crate::records::AllocationRecord;

/// A moving allocation, with the nodes where its units are reserved.
pub(crate) type Moved = (u32, Vec<(u32, Quantity)>);

impl State {
    /// Released allocations of an order without a cancellation request, at one node or at all nodes.
    pub(crate) fn movable(&self, order: u32, from_node: &str) -> Result<Vec<u32>, Reject> {
        let from = if from_node.is_empty() { None } else { Some(self.nodes.known(from_node, "from_node")?) };
        let mut movable = Vec::new();
        for (_, line) in self.orders.lines_of(&self.orders[order]) {
            let moves = |record: &AllocationRecord| {
                record.released && record.unasked() > 0 && from.is_none_or(|from| record.node == from)
            };
            let of_line = self.orders.indexed_allocations_of(line).filter(|(_, record)| moves(record));
            movable.extend(of_line.map(|(index, _)| index));
        }
        if !movable.is_empty() {
            return Ok(movable);
        }
        let message = format!("no node works on order {}: amend it instead", self.orders[order].id);
        Err(Reject::new(Reason::NothingToCancel, message).field("from_node"))
    }

    /// Checks the proposed reservations against the current rights.
    pub(crate) fn check_move(
        &self,
        order: u32,
        from_node: &str,
        substitutes: &[Substitute],
    ) -> Result<Vec<Moved>, Reject> {
        let mut moved: BTreeMap<u32, Vec<(u32, Quantity)>> =
            self.movable(order, from_node)?.into_iter().map(|allocation| (allocation, Vec::new())).collect();
        let mut taken: BTreeMap<(u32, u32), Quantity> = BTreeMap::new();
        for Substitute { allocation, node_index, quantity } in substitutes {
            let id = allocation_id(allocation, "substitutes.allocation")?;
            let index = self.orders.allocation_index(id).ok_or_else(rights_changed)?;
            let reserved = moved.get_mut(&index).ok_or_else(rights_changed)?;
            let record = self.orders.allocation(index);
            let key = self.orders.line(record.line).key;
            let taken = taken.entry((key, *node_index)).or_default();
            *taken += quantity;
            reserved.push((*node_index, *quantity));
            let units: Quantity = reserved.iter().map(|(_, units)| units).sum();
            let free = self.keys.cell(key, *node_index).map_or(0, |cell| cell.free());
            let holds = *quantity > 0 && units <= record.unasked() && *taken <= free;
            if !holds || *node_index == record.node || self.recovery.is_fenced(*node_index) {
                return Err(rights_changed());
            }
        }
        Ok(moved.into_iter().collect())
    }
}

impl Tx<'_> {
    /// Asks nodes to cancel units that move, and reserves them elsewhere. Returns the units asked.
    pub(crate) fn ask_to_move(&mut self, moved: &[Moved]) -> Result<Quantity, Stop> {
        let mut requested = 0;
        for (allocation, reserved) in moved {
            let record = *self.state.orders.allocation(*allocation);
            let line = *self.state.orders.line(record.line);
            let (key, units) = (line.key, record.unasked());
            // A signature about the silence of an earlier node says nothing of this one.
            self.state.holds.forget_first(line.order);
            self.state.holds.begins_to_move(*allocation);
            self.ask_back(*allocation, units, CancelReason::PromiseBroken);
            self.change_cell(key, record.node, |cell| cell.asked += units)?;
            for (node, units) in reserved {
                self.hold(*allocation, key, *node, *units)?;
            }
            self.fit_substitutes(*allocation)?;
            requested += units;
        }
        Ok(requested)
    }
}

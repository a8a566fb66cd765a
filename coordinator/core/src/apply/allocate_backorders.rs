//! `AllocateBackorders`: allocates stock to backorders. Allocations that are still valid are committed; the other units stay in the queue.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::SourcingCost;
use stockmesh_proto::raft::v1::{AllocateBackorders, BackorderPromise, Promise};
use stockmesh_types::{Reason, Reject};

use super::emit::Delivery;
use super::{Stop, Tx};
use crate::State;
use crate::answer::Answer;
use crate::rights::NewAllocation;
use crate::validate::MAX_CELLS;

impl Tx<'_> {
    pub(super) fn allocate_backorders(&mut self, command: &AllocateBackorders) -> Result<Answer, Stop> {
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("promises wait for all of them").into());
        }
        if command.promises.len() > MAX_CELLS {
            let message = format!("{} promises, and a command holds at most {MAX_CELLS}", command.promises.len());
            return Err(Reject::new(Reason::TooManyCells, message).field("promises").into());
        }
        let (mut promised, mut left_out) = (0, 0);
        // An order is decoded once, however many of its lines are promised.
        let mut bodies = BTreeMap::new();
        for BackorderPromise { order_id, promise, shipment } in &command.promises {
            let holds = promise.as_ref().and_then(|promise| self.holds(order_id, promise));
            let holds = holds.filter(|_| self.check_room(shipment.as_slice()).is_ok());
            let (Some(line), Some(promise)) = (holds, promise) else {
                left_out += 1;
                continue;
            };
            let index = self.state.orders.line(line).order;
            let order = bodies.entry(index).or_insert_with(|| State::order_body(&self.state.orders[index]));
            self.promise_waiting(order, line, promise.node_index, promise.quantity, shipment.as_slice())?;
            promised += promise.quantity;
        }
        Ok(Answer::BackordersAllocated { promised, left_out })
    }

    /// Carries out a checked promise for waiting units of a line. `shipments`: their days, unless those are planned.
    pub(super) fn promise_waiting(
        &mut self,
        order: &Order,
        line: u32,
        node: u32,
        quantity: i64,
        shipments: &[SourcingCost],
    ) -> Result<(), Stop> {
        self.set_waiting(line, self.state.orders.line(line).waiting - quantity);
        self.plan_shipments(self.state.orders.line(line).order, shipments);
        let delivery = Delivery::of(order);
        self.open_allocation(&NewAllocation { line, node, quantity, order: order.into(), delivery: &delivery })?;
        self.claim_met(self.state.orders.line(line).key, node, quantity);
        Ok(())
    }

    /// Returns the line of a promise if enough units wait, the cell has the rights, and the node did not decline the line.
    fn holds(&self, order_id: &str, promise: &Promise) -> Option<u32> {
        let Promise { line, node_index, quantity } = *promise;
        let order = &self.state.orders[self.state.orders.by_id(order_id)?];
        let index = self.state.orders.line_index(order, line)?;
        let record = self.state.orders.line(index);
        let free = self.state.keys.cell(record.key, node_index)?.free();
        let holds = quantity > 0
            && quantity <= record.waiting
            && quantity <= free
            && !self.state.recovery.is_fenced(node_index)
            && !(record.excludes && self.state.excludes(record, node_index));
        holds.then_some(index)
    }
}

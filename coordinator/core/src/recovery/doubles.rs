//! `AcceptDoubleDelivery`: handles an order that is moving away from a node that does not answer. Two people accept that the customer may get the
//! goods twice. The units reserved elsewhere then become work there. Promise rights allow no other way to ship without the node's answer.
//!
//! The silent node keeps its units as work, so that no other order is promised them. The units become free once the node confirms their cancellation.
//! If they had already shipped, the customer gets the goods twice.

use std::sync::Arc;

use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::DuplicatesAccepted;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1::AcceptDoubleDelivery;
use stockmesh_types::{Principal, Quantity, Reason, Reject, is_person, is_second_person};

use crate::State;
use crate::answer::Answer;
use crate::apply::{Stop, Tx};

impl State {
    /// Allocations of a moving order that await their node's answer, with the units reserved elsewhere.
    fn unanswered(&self, order: u32) -> Vec<(u32, Quantity)> {
        let mut found = Vec::new();
        for (_, line) in self.orders.lines_of(&self.orders[order]) {
            let moving = self.orders.indexed_allocations_of(line).filter(|(index, _)| self.holds.is_moving(*index));
            let reserved =
                |index: u32| (index, self.recovery.broken.substitutes_of(index).map(|(_, units)| units).sum());
            found.extend(moving.map(|(index, _)| reserved(index)).filter(|(_, units)| *units > 0));
        }
        found
    }
}

impl Tx<'_> {
    pub(crate) fn accept_double_delivery(&mut self, command: &AcceptDoubleDelivery) -> Result<Answer, Stop> {
        let AcceptDoubleDelivery { order_id } = command;
        if self.state.recovery.restore.waits() {
            return Err(super::restoring("units that seem to wait may be at a node").into());
        }
        let order = self.state.orders.named(order_id)?;
        let waiting = self.state.unanswered(order);
        if waiting.is_empty() {
            let message = format!(
                "order {order_id} waits for no node with its units reserved elsewhere: move it first, and accept this when the node does not \
                 answer"
            );
            return Err(Reject::new(Reason::NothingToCancel, message).field("order_id").into());
        }
        let person = self.principal.as_ref().and_then(convert::principal).filter(is_person);
        let Some(person) = person else {
            let message = "two people accept that a customer may get goods twice: a system can't";
            return Err(Reject::new(Reason::NotAllowed, message).into());
        };
        let Some(first) = self.state.holds.first_to_accept(order) else {
            self.state.holds.accept_first(order, Arc::from(person.to_string()));
            return Ok(Answer::OrderCancelled { order, cancelled: 0, requested: 0 });
        };
        if Principal::parse(&first).is_some_and(|first| !is_second_person(&first, &person)) {
            let message = format!("{person} accepted this before: it takes a second person");
            return Err(Reject::new(Reason::SamePerson, message).into());
        }
        self.state.holds.forget_first(order);
        let mut left = 0;
        for (allocation, reserved) in waiting {
            let record = *self.state.orders.allocation(allocation);
            let units = self.open_substitutes(allocation, reserved)?;
            // More is live than is wanted, until the node answers.
            let waiting = self.state.orders.line(record.line).waiting;
            self.set_waiting(record.line, waiting - units);
            self.fit_substitutes(allocation)?;
            let fact = DuplicatesAccepted {
                node: self.state.nodes.name(record.node),
                proposed_by: first.to_string(),
                accepted_by: person.to_string(),
            };
            self.emit_finance(&Fact::DuplicatesAccepted(fact));
            left += units;
        }
        Ok(Answer::OrderCancelled { order, cancelled: 0, requested: left })
    }
}

//! Supply for pickup orders. Such an order can use only units that are at its pickup node or will arrive there. So arriving units go to pickup orders
//! first, and other orders claim the rest.
//!
//! Units in transit belong to no customer. If a transfer is lost or short, a new transfer is created.

use stockmesh_proto::coordinator::v1::{Transfer, TransferLine, TransferState};
use stockmesh_types::Quantity;

use super::claims::Coming;
use super::{TRANSFER_PREFIX, day_of};
use crate::State;
use crate::apply::{Tx, accounted};
use crate::logged::pickup_of;
use crate::records::{Declined, NONE};

impl State {
    /// The pickup node of an order; `None`: the order is shipped.
    pub(crate) fn fetched_at(&self, order: u32) -> Option<u32> {
        let record = &self.orders[order];
        if record.is_pickup { self.nodes.find(pickup_of(record.order())) } else { None }
    }

    /// Notes a change in a line's waiting units; both counts are 0 or more.
    pub(crate) fn fetched_changed(&mut self, line: u32, before: Quantity, after: Quantity) {
        let record = *self.orders.line(line);
        if before == after || (before > 0 && !record.fetched) {
            return;
        }
        let Some(node) = self.fetched_at(record.order) else { return };
        if record.fetched {
            self.supply.fetched.remove(record.key, node, line, before);
        }
        if after > 0 {
            self.supply.fetched.add(record.key, node, line, after);
        }
        self.orders.set_fetched(line, after > 0);
    }

    /// Lines of a stock key in released transfers to a node, each with its transfer.
    fn transferred(&self, key: u32, node: u32) -> impl Iterator<Item = (&Transfer, &TransferLine)> {
        let transfers = self.supply.transfers_to(node).filter_map(|number| self.supply.transfers.get(number));
        let released = transfers.filter(|of| of.state != i32::from(TransferState::Draft));
        let lines = released.flat_map(|of| of.lines.iter().map(move |line| (of, line)));
        lines.filter(move |(_, line)| line.stock_key.as_ref().and_then(|of| self.wire_key_index(of)) == Some(key))
    }

    /// Units of a stock key that transfers bring to a node, whether they have left or not.
    pub(crate) fn coming_by_transfer(&self, key: u32, node: u32) -> Quantity {
        let lines = self.transferred(key, node);
        lines.map(|(_, line)| line.quantity - line.cancelled - accounted(line)).sum()
    }

    /// Units that transfers will bring to a node, and that have not left.
    pub(super) fn still_to_leave(&self, key: u32, node: u32) -> Vec<Coming> {
        let to_leave = |line: &TransferLine| line.quantity - line.cancelled - line.shipped;
        let lines = self.transferred(key, node).filter(|(_, line)| to_leave(line) > 0);
        let with = |of: &Transfer| Some((day_of(&of.expected_date), format!("{TRANSFER_PREFIX}{}", of.transfer_id)));
        lines.map(|(of, line)| Coming { units: to_leave(line), node, with: with(of) }).collect()
    }

    /// Notes where an open transfer goes, and that it changed.
    pub(crate) fn note_transfer(&mut self, number: u64, transfer: &Transfer) {
        let Some(node) = self.nodes.find(&transfer.destination_node) else { return };
        self.supply.set_goes_to(node, number, transfer.closed_time_ms == 0);
        if !self.supply.fetched.is_empty() {
            for stock_key in transfer.lines.iter().filter_map(|line| line.stock_key.as_ref()) {
                if let Some(key) = self.wire_key_index(stock_key) {
                    self.supply.fetched.look_at_cell(key, node);
                }
            }
        }
    }

    /// The pickup node of a transfer that was created for pickups.
    fn brings_to(&self, order: u32) -> Option<u32> {
        let transfer = self.supply.transfers.get(self.supply.transfer_of_order(order)?)?;
        self.nodes.find(&transfer.destination_node).filter(|_| transfer.for_pickups)
    }
}

impl Tx<'_> {
    /// Removes an order's waiting lines from the pickup totals before its pickup node changes, or adds them back afterwards (`waits`).
    pub(crate) fn change_pickup(&mut self, order: u32, waits: bool) {
        let lines: Vec<u32> = self.state.orders.lines_of(&self.state.orders[order]).map(|(line, _)| line).collect();
        for line in lines {
            let (waiting, key) = (self.state.orders.line(line).waiting.max(0), self.state.orders.line(line).key);
            let (before, after) = if waits { (0, waiting) } else { (waiting, 0) };
            self.state.fetched_changed(line, before, after);
            self.touch_claims(key);
            self.state.keys.stir(key).rose = self.index;
            self.refresh_ready(key);
        }
    }

    /// Lets pickup lines ask a node again after goods that it lacked have arrived.
    pub(super) fn ask_again(&mut self, key: u32, node: u32) {
        if self.state.supply.fetched.at(key, node).lines == 0 {
            return;
        }
        let lines: Vec<u32> = self.state.supply.fetched.lines(key, node).collect();
        for line in lines.into_iter().filter(|line| self.state.orders.line(*line).excludes).collect::<Vec<_>>() {
            let mut next = self.state.orders.line(line).first_allocation;
            while next != NONE {
                let allocation = *self.state.orders.allocation(next);
                if allocation.node == node {
                    self.state.orders.forgive(next, Declined::ForGood);
                }
                next = allocation.next_of_line;
            }
            self.refresh_excludes(line);
        }
    }

    /// Notes that a node declined to send goods to a pickup node. Other nodes are asked until its next day.
    pub(crate) fn transfer_declined(&mut self, allocation: u32) {
        let record = *self.state.orders.allocation(allocation);
        let line = *self.state.orders.line(record.line);
        if record.declined == Declined::ForNow && self.state.brings_to(line.order).is_some() {
            let until_ms = self.state.next_day_ms(record.node);
            self.state.supply.fetched.refuse(line.key, record.node, until_ms);
        }
    }

    /// Lets a source that declined be asked again, once its next day has begun.
    pub(crate) fn ask_source_again(&mut self, line: u32, node: u32) {
        let line = *self.state.orders.line(line);
        if let Some(destination) = self.state.brings_to(line.order) {
            self.state.supply.fetched.ask_again(line.key, node);
            self.state.supply.fetched.look_at_cell(line.key, destination);
        }
    }
}

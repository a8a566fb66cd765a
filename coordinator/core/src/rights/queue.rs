//! The backorder queue of a stock key: lines that wait, in the order in which their orders were committed.
//!
//! `ready` lists the keys where a waiting line can use free rights, which saves a search.

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_types::Quantity;

use crate::State;
use crate::apply::Tx;
use crate::records::{Declined, KeyRecord, LineRecord, NONE};

impl State {
    /// Whether a node declined part of this line and is excluded from it, for now or for good.
    pub(crate) fn excludes(&self, line: &LineRecord, node: u32) -> bool {
        self.orders.allocations_of(line).any(|of| of.node == node && self.keeps_out(of.declined))
    }

    /// Whether a decline excludes its node from the line. Missing and damaged units leave the node's stock, so the node may ship its other units.
    /// Groups at an earlier level never asked the node again.
    pub(crate) fn keeps_out(&self, declined: Declined) -> bool {
        match declined {
            Declined::No => false,
            Declined::ForNow => true,
            Declined::ForGood => self.feature_level() < 4,
        }
    }

    /// Whether a waiting line of this key can use free rights. A line that excludes no node can use all of them. A pickup line can use only its
    /// node's.
    pub(crate) fn is_ready(&self, key: u32) -> bool {
        let record = &self.keys[key];
        if record.waiting.is_empty() || self.recovery.free_of(record) <= 0 {
            return false;
        }
        let excluding = record.waiting_excluding as usize;
        if record.waiting.len() - self.supply.fetched.of_key(key).lines > excluding {
            return true;
        }
        let can = |line: u32| self.usable(record, self.orders.line(line)) > 0;
        let there = |node: u32| record.cells.get(&node).is_some_and(|cell| cell.free() > 0);
        let fetched = &self.supply.fetched;
        fetched.nodes(key).any(|(node, _)| there(node) && fetched.lines(key, node).any(can))
            || (excluding > 0 && record.waiting.iter().any(|(line, ())| !self.orders.line(*line).fetched && can(*line)))
    }

    /// Free units of a stock key that a line may use.
    pub(crate) fn usable(&self, key: &KeyRecord, line: &LineRecord) -> Quantity {
        if line.fetched {
            let node = self.fetched_at(line.order).filter(|node| !self.recovery.is_fenced(*node));
            let node = node.filter(|node| !(line.excludes && self.excludes(line, *node)));
            return node.and_then(|node| key.cells.get(&node)).map_or(0, |cell| cell.free());
        }
        if !line.excludes {
            return self.recovery.free_of(key);
        }
        // Each node counts once, however often it declined.
        let mut nodes: Vec<u32> =
            self.orders.allocations_of(line).filter(|of| self.keeps_out(of.declined)).map(|of| of.node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        // Free units of fenced nodes are left out already.
        nodes.retain(|node| !self.recovery.is_fenced(*node));
        let excluded: Quantity = nodes.iter().filter_map(|node| key.cells.get(node)).map(|cell| cell.free()).sum();
        self.recovery.free_of(key) - excluded
    }
}

impl Tx<'_> {
    /// Changes the waiting units of a line. A negative value counts live units in excess of the order.
    pub(crate) fn set_waiting(&mut self, line: u32, waiting: Quantity) {
        let record = self.state.orders.set_waiting(line, waiting);
        let LineRecord { key, order, waiting: before, excludes, fetched, .. } = record;
        self.promise_changed(order);
        // Below 0: more is live than is wanted, as may be after a restore of the group.
        if waiting < 0 || before < 0 {
            self.state.recovery.restore.set_excess(line, waiting < 0);
        }
        if (waiting < 0) != (before < 0) {
            // Excess units need no substitute.
            let mut next = self.state.orders.line(line).first_allocation;
            while next != NONE {
                self.note_wanting(next);
                next = self.state.orders.allocation(next).next_of_line;
            }
        }
        if waiting < 0 || before < 0 {
            self.count_beyond(line);
        }
        self.state.keys.queue(line, &record, waiting);
        match (before > 0, waiting > 0) {
            (false, true) => self.note_came_back(line),
            (true, false) => {
                let stirred = self.state.keys.stir(key);
                if fetched {
                    stirred.rose = self.index;
                }
                if excludes {
                    stirred.loosened = self.index;
                }
                if excludes || self.state.feature_level() >= 4 {
                    self.promise_kept(line);
                }
            }
            (false, false) | (true, true) => {}
        }
        self.state.fetched_changed(line, before.max(0), waiting.max(0));
        if before != waiting {
            self.touch(key);
        }
        self.refresh_ready(key);
        self.touch_claims(key);
        if (before > 0) != (waiting > 0) {
            self.regroup(line);
        }
    }

    /// Marks a changed order's waiting lines for another look, because other nodes may serve them now.
    pub(crate) fn waits_anew(&mut self, order: u32) {
        let lines = self.state.orders.lines_of(&self.state.orders[order]).filter(|(_, line)| line.waiting > 0);
        let lines: Vec<(u32, u32)> = lines.map(|(index, line)| (line.key, index)).collect();
        for (key, line) in lines {
            self.state.keys.note_came_back(key, line, self.index);
        }
    }

    /// Notes that a line began to wait. The leader finds only a new order's lines by itself, at the end of the queue.
    fn note_came_back(&mut self, line: u32) {
        let LineRecord { order, key, first_allocation, .. } = *self.state.orders.line(line);
        if first_allocation != NONE || order as usize + 1 != self.state.orders.len() {
            self.state.keys.note_came_back(key, line, self.index);
        }
    }

    /// From now on the line excludes a node: it can't use every cell of its key.
    pub(crate) fn set_excludes(&mut self, line: u32) {
        let LineRecord { key, waiting, excludes, .. } = *self.state.orders.line(line);
        if excludes {
            return;
        }
        self.state.orders.set_excludes(line, true);
        if waiting > 0 {
            self.state.keys.count_excluding(key, true);
            self.refresh_ready(key);
        }
    }

    /// Rechecks whether a line excludes any node, after a node that declined it may be asked again.
    pub(crate) fn refresh_excludes(&mut self, line: u32) {
        let record = *self.state.orders.line(line);
        let excludes = self.state.orders.allocations_of(&record).any(|of| self.state.keeps_out(of.declined));
        if record.excludes && !excludes {
            self.state.orders.set_excludes(line, false);
            if record.waiting > 0 {
                self.state.keys.count_excluding(record.key, false);
            }
        }
        self.state.keys.stir(record.key).loosened = self.index;
        self.refresh_ready(record.key);
    }

    /// Notes whether a waiting line of this key can use free rights.
    pub(crate) fn refresh_ready(&mut self, key: u32) {
        self.state.keys.set_ready(key, self.state.is_ready(key));
        self.refresh_substitutable(key);
    }

    /// Queues units that a node will not ship for sourcing again, at their order's position. If the order does not wait, units that nothing covers
    /// now are cancelled.
    pub(crate) fn source_anew(&mut self, line: u32, units: Quantity) {
        if units == 0 {
            return;
        }
        let record = *self.state.orders.line(line);
        // After a restore of the group more may have been live than was wanted: that is over first. Groups of an earlier level cancelled it
        // on the order once more.
        let excess = if self.state.feature_level() >= 3 { (-record.waiting).clamp(0, units) } else { 0 };
        let units = units - excess;
        let mut waits = units;
        if self.state.supply.transfer_of_order(record.order).is_some() {
            // Its source is part of the request: no other node can stand in.
            waits = 0;
        } else if self.state.orders[record.order].cancels_shortage {
            let key = &self.state.keys[record.key];
            let covered = (self.state.usable(key, &record) - key.waiting_total).max(0);
            waits = units.min(covered);
        }
        self.set_waiting(line, record.waiting + excess + waits);
        self.cancel_for_good(line, units - waits, CancelReason::Shortage);
    }

    /// Cancels units of a line that will not be supplied, and tells finance. The units must already have left the queue and every allocation.
    pub(crate) fn cancel_for_good(&mut self, line: u32, units: Quantity, reason: CancelReason) {
        if units == 0 {
            return;
        }
        self.state.orders.cancel_units(line, units);
        let order = self.state.orders.line(line).order;
        self.close_units(order, units);
        if self.state.orders[order].open_units == 0 {
            self.emptied.push(order);
        } else if reason != CancelReason::Customer {
            self.short_orders.insert(order);
        }
        self.promise_changed(order);
        // Finance knows orders of customers; a transfer's goods stay where they are.
        if self.state.supply.transfer_of_order(order).is_none() {
            self.emit_line_cancelled(line, reason);
        }
    }
}

//! Lines that ship together: their work is released to nodes once all of the lines' units are promised.
//!
//! The units are promised like all others, and stay with the order while it waits for the rest. Released work is not stopped. If a group of lines
//! becomes short again, the group waits only if no node is working on it.
//! Must not know: where the missing units come from.

use std::collections::{BTreeMap, BTreeSet};

use crate::State;
use crate::apply::Tx;
use crate::logged::OrderParts;
use crate::records::LineRecord;
use crate::tables::Orders;

impl State {
    /// The group that a line leaves with; 0: it leaves by itself.
    fn ship_group(&self, line: u32) -> u32 {
        let LineRecord { order, line: number, .. } = *self.orders.line(line);
        if !self.holds.has_groups(order) {
            return 0;
        }
        // It was read when the order was placed.
        let parts = OrderParts::read(self.orders[order].order()).unwrap_or_default();
        parts.lines.iter().find(|line| line.line == number).map_or(0, |line| line.ship_group)
    }

    /// Whether a line is held back because other lines of its group are not promised yet.
    pub(crate) fn awaits_others(&self, line: u32) -> bool {
        let order = self.orders.line(line).order;
        self.holds.has_incomplete(order) && self.holds.is_incomplete(order, self.ship_group(line))
    }
}

/// Lines of an order that leave together, dense indices.
fn lines_of_group(orders: &Orders, order: u32, group: u32) -> Vec<u32> {
    let body = State::order_body(&orders[order]);
    let numbers: BTreeSet<u32> =
        body.lines.iter().filter(|line| line.ship_group == group).map(|line| line.line).collect();
    let lines = orders.lines_of(&orders[order]);
    lines.filter(|(_, line)| numbers.contains(&line.line)).map(|(index, _)| index).collect()
}

impl Tx<'_> {
    /// Records the groups of an order's new lines, and whether each group will have waiting units.
    pub(crate) fn begin_groups(&mut self, order: u32, lines: impl Iterator<Item = (u32, bool)>) {
        let mut groups: BTreeMap<u32, bool> = BTreeMap::new();
        for (group, lacks) in lines.filter(|(group, _)| *group > 0) {
            *groups.entry(group).or_default() |= lacks;
        }
        for (group, lacks) in groups {
            let waits = lacks || self.state.holds.is_incomplete(order, group);
            self.state.holds.set_group(order, group, waits);
        }
    }

    /// Updates whether a line's group is complete, after the line began or stopped waiting.
    pub(crate) fn regroup(&mut self, line: u32) {
        let LineRecord { order, waiting, .. } = *self.state.orders.line(line);
        // One more line that waits changes nothing where every group lacks something.
        if waiting > 0 && self.state.holds.all_incomplete(order) {
            return;
        }
        let group = self.state.ship_group(line);
        if group == 0 {
            return;
        }
        let order = self.state.orders.line(line).order;
        let lines = lines_of_group(&self.state.orders, order, group);
        let lacks = lines.iter().any(|line| self.state.orders.line(*line).waiting > 0);
        if lacks == self.state.holds.is_incomplete(order, group) {
            return;
        }
        let allocations =
            || lines.iter().flat_map(|line| self.state.orders.allocations_of(self.state.orders.line(*line)));
        if lacks && allocations().any(|one| one.released && (one.open() > 0 || one.shipped > 0)) {
            return;
        }
        let unheard = allocations().filter(|one| !one.released && one.open() > 0);
        let nodes: BTreeSet<u32> = unheard.map(|one| one.node).collect();
        self.state.holds.set_group(order, group, lacks);
        if !lacks {
            nodes.into_iter().for_each(|node| self.state.tell_later(order, node));
        }
    }
}

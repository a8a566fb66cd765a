//! Gives an order's promised units other nodes or other dates, from feature level 7 on.
//!
//! Unreleased units move at once. Released work is asked back, and its units are reserved at the new nodes until the answer comes. Units that stay
//! at their node are *kept*: with its answer they become new work there, and are never free in between.
//! Must not know: how the nodes were chosen.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_proto::convert::allocation_id;
use stockmesh_proto::coordinator::v1::SourcingCost;
use stockmesh_proto::raft::v1::{AddedPromise, AmendOrder, Reroute, Substitute};
use stockmesh_types::{Quantity, Reason, Reject};

use crate::State;
use crate::apply::commit_order::rights_changed;
use crate::apply::{Delivery, Stop, Tx};
use crate::records::{AllocationRecord, Declined};
use crate::rights::{Cancelled, NewAllocation};

/// Units of an allocation by node.
pub(crate) type Placed = BTreeMap<u32, Quantity>;

/// Units of an allocation that its customer still wants.
pub(crate) fn wanted_units(allocation: &AllocationRecord) -> Quantity {
    allocation.open() - allocation.ask_customer
}

impl State {
    /// Allocations whose units a move or a change gives new nodes or dates. A change concerns all of them.
    pub(crate) fn reroutable(&self, order: u32, asked: &AmendOrder) -> Result<Vec<u32>, Reject> {
        if asked.backordered {
            return Ok(Vec::new());
        }
        let from =
            (!asked.from_node.is_empty()).then(|| self.nodes.known(&asked.from_node, "from_node")).transpose()?;
        let (to, is_change) = (self.targets(asked)?, self.is_change(order, asked));
        let concerned = |of: &AllocationRecord| {
            // Work at a chosen node stays as it is, unless it is on its way out.
            let stays = to.contains(&of.node) && of.breakable() == 0;
            wanted_units(of) > 0 && (is_change || (from.is_none_or(|from| of.node == from) && !stays))
        };
        // A line with more live units than were ordered waits for a node's answer.
        let lines = self.orders.lines_of(&self.orders[order]).filter(|(_, line)| line.waiting >= 0);
        let allocations = lines.flat_map(|(_, line)| self.orders.indexed_allocations_of(line));
        let found: Vec<u32> = allocations.filter(|(_, of)| concerned(of)).map(|(index, _)| index).collect();
        let record = &self.orders[order];
        if !asked.moves || !(found.is_empty() || record.is_transfer()) {
            return Ok(found);
        }
        let (field, message) = match (from, to.is_empty()) {
            (Some(_), _) => ("from_node", format!("{} has nothing of order {} to ship", asked.from_node, record.id)),
            (None, false) => ("to_nodes", format!("no other node has anything of order {} to ship", record.id)),
            (None, true) => ("from_node", format!("no node has anything of order {} to ship", record.id)),
        };
        Err(Reject::new(Reason::NothingToCancel, message).field(field))
    }

    /// The nodes that a move names.
    pub(crate) fn targets(&self, asked: &AmendOrder) -> Result<Vec<u32>, Reject> {
        asked.to_nodes.iter().map(|node| self.nodes.known(node, "to_nodes")).collect()
    }

    /// Checks a decision against the order and the rights as they are now. Returns the new nodes of each allocation.
    pub(crate) fn check_reroute(
        &self,
        order: u32,
        asked: &AmendOrder,
        reroute: &Reroute,
    ) -> Result<BTreeMap<u32, Placed>, Reject> {
        let mut moved: BTreeMap<u32, Placed> =
            self.reroutable(order, asked)?.into_iter().map(|allocation| (allocation, Placed::new())).collect();
        for Substitute { allocation, node_index, quantity } in &reroute.units {
            let index = self.orders.allocation_index(allocation_id(allocation, "reroute.units.allocation")?);
            let placed = index.and_then(|index| moved.get_mut(&index)).ok_or_else(rights_changed)?;
            if *quantity <= 0 || placed.insert(*node_index, *quantity).is_some() {
                return Err(rights_changed());
            }
        }
        let mut taken: BTreeMap<(u32, u32), Quantity> = BTreeMap::new();
        for (allocation, placed) in &moved {
            let record = self.orders.allocation(*allocation);
            let key = self.orders.line(record.line).key;
            if placed.values().fold(0, |sum, units| Quantity::saturating_add(sum, *units)) != wanted_units(record) {
                return Err(rights_changed());
            }
            for (node, units) in placed.iter().filter(|(node, _)| **node != record.node) {
                let more = (units - self.recovery.broken.units(*allocation, *node)).max(0);
                let taken = taken.entry((key, *node)).or_default();
                *taken += more;
                let free = self.keys.cell(key, *node).map_or(0, |cell| cell.free());
                if more > 0 && (*taken > free || self.recovery.is_fenced(*node)) {
                    return Err(rights_changed());
                }
            }
        }
        let mut promised: BTreeMap<u32, Quantity> = BTreeMap::new();
        for AddedPromise { line, node_index, quantity } in &reroute.promises {
            let index = self.orders.line_index(&self.orders[order], *line).ok_or_else(rights_changed)?;
            let (record, promised) = (self.orders.line(index), promised.entry(index).or_default());
            let taken = taken.entry((record.key, *node_index)).or_default();
            let free = self.keys.cell(record.key, *node_index).map_or(0, |cell| cell.free());
            let most = (record.waiting - *promised).min(free - *taken);
            if !(1..=most).contains(quantity) || self.recovery.is_fenced(*node_index) {
                return Err(rights_changed());
            }
            (*promised, *taken) = (*promised + quantity, *taken + quantity);
        }
        Ok(moved)
    }

    /// Parts of a decision for nodes that have no planned shipment of the order.
    pub(crate) fn unplanned(&self, order: u32, parts: &[SourcingCost]) -> Vec<SourcingCost> {
        let is_new = |(node, _): (u32, i64)| self.network.planned(order, node).is_none();
        parts.iter().filter(|part| self.dated(part).is_some_and(is_new)).cloned().collect()
    }

    /// Whether a node holds units for an order until another node has answered.
    pub(crate) fn stands_in(&self, order: u32, node: u32) -> bool {
        let lines = self.orders.lines_of(&self.orders[order]);
        let mut allocations = lines.flat_map(|(_, line)| self.orders.indexed_allocations_of(line));
        !self.recovery.broken.substitutes().is_empty()
            && allocations.any(|(allocation, _)| self.recovery.broken.units(allocation, node) > 0)
    }

    /// Kept units among the `units` that a node has just given back for a move or a change.
    pub(crate) fn units_to_keep(&self, allocation: u32, word: &Cancelled, units: Quantity, lost: Quantity) -> Quantity {
        let kept = self.holds.reroutes.kept(allocation);
        let record = self.orders.allocation(allocation);
        if kept == 0
            || word.declined != Declined::No
            || word.for_good.is_some()
            || self.nodes[record.node].marks.gone
            || self.orders.line(record.line).waiting < 0
        {
            return 0;
        }
        let held: Quantity = self.recovery.broken.substitutes_of(allocation).map(|(_, units)| units).sum();
        kept.min(units - held.max(lost)).max(0)
    }
}

impl Tx<'_> {
    /// Carries out a checked decision. `replans`: nodes that ship for the order already get its new dates too. Returns the units asked back.
    pub(crate) fn reroute(
        &mut self,
        order: u32,
        moved: &BTreeMap<u32, Placed>,
        shipments: &[SourcingCost],
        replans: bool,
    ) -> Result<Quantity, Stop> {
        for (node, _) in shipments.iter().filter_map(|part| self.state.dated(part)).collect::<Vec<_>>() {
            if replans {
                self.end_shipment(order, node);
            }
        }
        self.plan_shipments(order, shipments);
        let (mut requested, mut withdrawn) = (0, Vec::new());
        for (allocation, placed) in moved {
            let record = *self.state.orders.allocation(*allocation);
            if record.released {
                requested += self.ask_to_reroute(*allocation, placed)?;
                continue;
            }
            let body = State::order_body(&self.state.orders[order]);
            let delivery = Delivery::of(&body);
            for (&node, &quantity) in placed.iter().filter(|(node, _)| **node != record.node) {
                let new =
                    NewAllocation { line: record.line, node, quantity, order: (&body).into(), delivery: &delivery };
                self.open_allocation(&new)?;
                withdrawn.push((*allocation, quantity));
            }
        }
        // Last, so that a node that gives one line and gets another keeps its day.
        for (allocation, units) in withdrawn {
            self.withdraw(allocation, units)?;
        }
        // A new plan may be due at once.
        for allocation in self.state.orders.awaiting_release(order) {
            let record = *self.state.orders.allocation(allocation);
            if !self.state.awaits_others(record.line) {
                self.state.tell_later(order, record.node);
            }
        }
        self.note_reroute(order);
        self.promise_changed(order);
        Ok(requested)
    }

    /// Asks for released work back, unless that was done before, and replaces its substitutes. Returns the units asked now.
    fn ask_to_reroute(&mut self, allocation: u32, placed: &Placed) -> Result<Quantity, Stop> {
        let record = *self.state.orders.allocation(allocation);
        let line = *self.state.orders.line(record.line);
        let units = record.unasked();
        // A signature about the silence of an earlier node says nothing of this one.
        self.state.holds.forget_first(line.order);
        self.state.holds.begins_to_move(allocation);
        if units > 0 {
            self.ask_back(allocation, units, CancelReason::PromiseBroken);
            self.change_cell(line.key, record.node, |cell| cell.asked += units)?;
        }
        self.state.holds.reroutes.set_kept(allocation, placed.get(&record.node).copied().unwrap_or(0));
        for (node, held) in self.state.recovery.broken.substitutes_of(allocation).collect::<Vec<_>>() {
            let fewer = held - placed.get(&node).copied().unwrap_or(0);
            if fewer > 0 {
                self.free_substitute(allocation, line.key, node, fewer)?;
            }
        }
        for (node, units) in placed.iter().filter(|(node, _)| **node != record.node) {
            let more = units - self.state.recovery.broken.units(allocation, *node);
            if more > 0 {
                self.hold(allocation, line.key, *node, more)?;
            }
        }
        self.fit_substitutes(allocation)?;
        Ok(units)
    }

    /// Makes kept units new work at their node. Its cell holds them.
    pub(crate) fn open_kept(&mut self, allocation: u32, quantity: Quantity) -> Result<(), Stop> {
        let AllocationRecord { line, node, .. } = *self.state.orders.allocation(allocation);
        let left = self.state.holds.reroutes.kept(allocation) - quantity;
        self.state.holds.reroutes.set_kept(allocation, left);
        let body = State::order_body(&self.state.orders[self.state.orders.line(line).order]);
        let delivery = Delivery::of(&body);
        self.open_held_allocation(&NewAllocation { line, node, quantity, order: (&body).into(), delivery: &delivery })?;
        Ok(())
    }

    /// Drops shipments that were planned for substitutes which are free again.
    pub(crate) fn drop_idle_shipments(&mut self, order: u32) {
        let idle = self.state.network.planned_of(order).filter(|(_, planned)| planned.open == 0);
        for node in idle.map(|(node, _)| node).collect::<Vec<_>>() {
            if !self.state.stands_in(order, node) {
                self.end_shipment(order, node);
            }
        }
    }
}

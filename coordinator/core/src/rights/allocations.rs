//! Allocations: opened by a promise, shipped, and cancelled only on the node's confirmation (transitions 3 to 7).

use stockmesh_proto::common::v1::{CancelReason, Order};
use stockmesh_proto::feed::v1::AllocationOpened;
use stockmesh_types::{AllocationId, Quantity};

use crate::State;
use crate::apply::{Delivery, OpenedParts, Stop, Tx};
use crate::fault::full;
use crate::logged::OrderParts;
use crate::records::{AllocationRecord, Declined, LineRecord, NONE};
use crate::tables::Settled;

/// A promise that is to become work at a node.
pub(crate) struct NewAllocation<'a> {
    pub line: u32,
    pub node: u32,
    pub quantity: Quantity,
    /// Order of the line.
    pub order: Ordered<'a>,
    /// Destination, customer and channel.
    pub delivery: &'a Delivery,
}

/// An order, as a decoded message or as log bytes.
#[derive(Clone, Copy)]
pub(crate) enum Ordered<'a> {
    Message(&'a Order),
    Logged(&'a OrderParts<'a>),
}

impl<'a> From<&'a Order> for Ordered<'a> {
    fn from(order: &'a Order) -> Self {
        Self::Message(order)
    }
}

impl<'a> From<&'a OrderParts<'a>> for Ordered<'a> {
    fn from(order: &'a OrderParts<'a>) -> Self {
        Self::Logged(order)
    }
}

impl<'a> Ordered<'a> {
    fn id(self) -> &'a str {
        match self {
            Self::Message(order) => &order.order_id,
            Self::Logged(order) => order.order_id,
        }
    }

    /// Pickup node; empty: the order is shipped.
    pub fn pickup_node(self) -> &'a str {
        match self {
            Self::Message(order) => order.delivery.as_ref().map_or("", |delivery| &delivery.pickup_node),
            Self::Logged(order) => order.pickup_node,
        }
    }

    /// Whether a line takes a substitute.
    fn allows_substitution(self, line: u32) -> bool {
        match self {
            Self::Message(order) => {
                allows_substitution(&order.lines, line, |line| (line.line, line.allow_substitution))
            }
            Self::Logged(order) => allows_substitution(&order.lines, line, |line| (line.line, line.allow_substitution)),
        }
    }
}

/// A node's report of an allocation's units that will not ship.
pub(crate) struct Cancelled {
    /// Cumulative.
    pub cancelled_total: Quantity,
    /// Cumulative, part of `cancelled_total`.
    pub lost_total: Quantity,
    /// Whether the node itself declined. If so, it is not asked again for this line, for now or for good.
    pub declined: Declined,
    /// The cumulative requested amount that this report answers.
    pub answers: Option<Quantity>,
    /// The units are cancelled on the order instead of being sourced again.
    pub for_good: Option<CancelReason>,
}

impl State {
    /// The fact that tells a node of an allocation, in the node's current epoch.
    pub(crate) fn allocation_opened(&self, allocation: &AllocationRecord, order: &Order) -> AllocationOpened {
        let line = self.orders.line(allocation.line);
        AllocationOpened {
            allocation: Some(allocation.id.into()),
            epoch: self.nodes[allocation.node].epoch,
            order_id: order.order_id.clone(),
            line: line.line,
            stock_key: Some((&self.keys[line.key].key).into()),
            quantity: allocation.quantity,
            ship_to: order.ship_to.clone(),
            customer: order.customer.clone(),
            channel: order.channel.clone(),
            transfer: self.transfer_ref(line.order),
            allow_substitution: Ordered::Message(order).allows_substitution(line.line),
            plan: self.told_plan(line.order, allocation.node, order.into()),
        }
    }
}

impl Tx<'_> {
    /// Promises units of a cell to a line, and opens the work at the node. The caller has checked `free` (I3).
    pub(crate) fn open_allocation(&mut self, new: &NewAllocation<'_>) -> Result<u32, Stop> {
        self.open(new, 0)
    }

    /// Opens an allocation from units that the cell already holds for the line. The units are never free in between.
    pub(crate) fn open_held_allocation(&mut self, new: &NewAllocation<'_>) -> Result<u32, Stop> {
        self.open(new, new.quantity)
    }

    /// Opens an allocation where the cell holds some of the units for the line's order.
    pub(crate) fn open_partly_held(&mut self, new: &NewAllocation<'_>, held: Quantity) -> Result<u32, Stop> {
        self.open(new, held)
    }

    fn open(&mut self, new: &NewAllocation<'_>, held: Quantity) -> Result<u32, Stop> {
        let NewAllocation { line, node, quantity, order, delivery } = *new;
        // Every command runs within a group.
        let Some(incarnation) = self.state.incarnation() else { return Err(full("incarnations").into()) };
        let id = AllocationId { incarnation, log_index: self.index, n: self.allocations };
        self.allocations += 1;
        let record = *self.state.orders.line(line);
        let earlier = self.state.keys.cell(record.key, node).map_or(NONE, |cell| cell.last_open);
        let released = !self.state.awaits_release(record.order, node) && !self.state.awaits_others(line);
        let allocation = AllocationRecord {
            id,
            line,
            node,
            next_of_line: NONE,
            earlier_in_cell: earlier,
            later_in_cell: NONE,
            declined: Declined::No,
            released,
            quantity,
            shipped: 0,
            cancelled: 0,
            lost: 0,
            requested: 0,
            ask_customer: 0,
            ask_broken: 0,
        };
        let index = self.state.orders.allocate(allocation).ok_or_else(|| full("allocations"))?;
        self.shipment_grew(record.order, node);
        self.promise_changed(record.order);
        if self.state.recovery.restore.waits() {
            self.state.orders.note_found(index);
        }
        self.change_cell(record.key, node, |cell| {
            cell.open += quantity;
            cell.held -= held;
            cell.last_open = index;
        })?;
        // After a restore of the group the units of a cart may have been promised to others since the backup, and have left: the node hears of
        // the work when its report has shown that there is room for it.
        let unreported = self.state.feature_level() >= 3 && self.state.recovery.restore.is_unreported(node, record.key);
        if !released || unreported {
            return Ok(index);
        }
        let to = &self.state.nodes[node];
        let (destination, epoch) = (to.destination, to.epoch);
        let parts = OpenedParts {
            id,
            epoch,
            order_id: order.id(),
            line: record.line,
            quantity,
            delivery,
            allow_substitution: order.allows_substitution(record.line),
            plan: self.state.told_plan(record.order, node, order),
        };
        self.emit_opened(destination, record.key, &parts);
        Ok(index)
    }

    /// Tells a node of an existing allocation, in the given epoch of the node.
    pub(crate) fn tell_opened(&mut self, index: u32, epoch: u64, order: &Order, delivery: &Delivery) {
        let record = *self.state.orders.allocation(index);
        let line = *self.state.orders.line(record.line);
        let parts = OpenedParts {
            id: record.id,
            epoch,
            order_id: &order.order_id,
            line: line.line,
            quantity: record.quantity,
            delivery,
            allow_substitution: Ordered::Message(order).allows_substitution(line.line),
            plan: self.state.told_plan(line.order, record.node, order.into()),
        };
        self.emit_opened(self.state.nodes[record.node].destination, line.key, &parts);
    }

    /// Records shipped units of an allocation (transition 5). The caller has checked that enough units were open (I5).
    pub(crate) fn ship(&mut self, allocation: u32, shipped_total: Quantity) -> Result<(), Stop> {
        let AllocationRecord { line, node, shipped, .. } = *self.state.orders.allocation(allocation);
        let units = (shipped_total - shipped).max(0);
        if units == 0 {
            return Ok(());
        }
        let Settled { answered, .. } = self.state.orders.ship(allocation, units);
        let LineRecord { key, order, returned, shipped, .. } = *self.state.orders.line(line);
        self.explain_returns(line, returned, shipped);
        self.change_cell(key, node, |cell| {
            cell.shipped += units;
            cell.open -= units;
            cell.asked -= answered;
        })?;
        self.close_units(order, units);
        self.unlink_closed(allocation)?;
        self.fit_substitutes(allocation)?;
        self.break_promises(key, node)?;
        Ok(())
    }

    /// Applies a node's cancellation or decline to an allocation (transitions 6 and 7). The caller has checked the totals against the quantity (I5).
    ///
    /// Only units that nobody had asked back are sourced again. Lost units and units of a broken promise go to `returned`, never through `free`.
    pub(crate) fn settle(&mut self, allocation: u32, word: &Cancelled) -> Result<(), Stop> {
        let Cancelled { cancelled_total, lost_total, declined, answers, for_good } = *word;
        let settled = self.state.orders.cancel(allocation, (cancelled_total, lost_total), declined, answers);
        let Settled { cancelled: units, lost, for_customer, broken, answered, asked, shipped: _ } = settled;
        let AllocationRecord { line, node, .. } = *self.state.orders.allocation(allocation);
        let LineRecord { key, order, .. } = *self.state.orders.line(line);
        self.promise_changed(order);
        // An order may move away from a node that is short of nothing: its units are free there, except those that the
        // cell owes.
        let back = if self.state.holds.is_moving(allocation) { lost } else { units.min(lost + broken) };
        let kept = self.state.units_to_keep(allocation, word, units - for_customer, lost);
        self.change_cell(key, node, |cell| {
            cell.open -= units;
            cell.held += kept;
            cell.returned += back;
            // A loss is owed on top of the shortfall that was reported before it: units that cover one do not cover
            // both.
            cell.aim += lost;
            cell.asked -= answered;
        })?;
        // Before the allocation closes, so that its shipment stays planned.
        if kept > 0 {
            self.open_kept(allocation, kept)?;
        }
        if asked == 0 {
            self.state.holds.has_moved(allocation);
        }
        self.unlink_closed(allocation)?;
        if declined != Declined::No {
            self.set_excludes(line);
            self.offer_later(allocation);
        }
        self.cancel_for_good(line, for_customer, CancelReason::Customer);
        match for_good {
            Some(reason) => self.cancel_for_good(line, units - for_customer, reason),
            None => {
                let substituted = self.open_substitutes(allocation, units - for_customer - kept)?;
                self.source_anew(line, units - for_customer - kept - substituted);
            }
        }
        self.fit_substitutes(allocation)?;
        self.break_promises(key, node)?;
        Ok(())
    }

    /// Removes a closed allocation from its cell's list.
    pub(crate) fn unlink_closed(&mut self, allocation: u32) -> Result<(), Stop> {
        let record = *self.state.orders.allocation(allocation);
        if record.open() > 0 {
            return Ok(());
        }
        self.state.holds.reroutes.set_packed(allocation, 0);
        let LineRecord { key, order, .. } = *self.state.orders.line(record.line);
        if self.state.orders.later_in_cell(allocation) == NONE {
            if self.state.keys.cell(key, record.node).is_none_or(|cell| cell.last_open != allocation) {
                return Ok(());
            }
            self.change_cell(key, record.node, |cell| cell.last_open = record.earlier_in_cell)?;
        }
        self.state.orders.unlink_from_cell(allocation);
        self.shipment_shrank(order, record.node, record.shipped > 0);
        Ok(())
    }
}

/// Whether a line of an order accepts a substitute. Most orders number their lines consecutively from 1, so that position is tried first.
fn allows_substitution<L>(lines: &[L], line: u32, read: impl Fn(&L) -> (u32, bool)) -> bool {
    let place = usize::try_from(line).unwrap_or(usize::MAX).saturating_sub(1);
    let there = lines.get(place).map(&read).filter(|(number, _)| *number == line);
    there.or_else(|| lines.iter().map(&read).find(|(number, _)| *number == line)).is_some_and(|(_, allows)| allows)
}

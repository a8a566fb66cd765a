//! `ReleaseWork`: a node gets its work some time before the carrier comes (`release_minutes` of the network data). Until then the coordinator may
//! take the work back without asking, and source the order again. Sourcing is repeated at the release, when most is known, rather than in rounds over
//! all open orders.
//!
//! Unreleased units are promised like all others: they have allocations, and count in `open` of their cell. Holding them as reservations would add a
//! second kind of promise. Without `release_minutes` work goes out at once, which suits sites whose link is often cut.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::UnreleasedUnits;
use stockmesh_proto::raft::v1::{AddedPromise, MoveOrder, ReleaseWork};
use stockmesh_types::{Quantity, Reason, Reject};

use super::NewAllocation;
use crate::State;
use crate::answer::Answer;
use crate::apply::{Delivery, Stop, Tx};
use crate::network_data::Planned;
use crate::page::{Page, page};
use crate::records::{AllocationRecord, LineRecord, NONE};
use crate::validate::MAX_CELLS;

/// Units that move when an order ships from elsewhere.
pub(crate) struct Moves {
    /// Allocations with the units that they lose.
    fewer: Vec<(u32, Quantity)>,
    /// Lines and nodes with the units that they gain, dense indices.
    more: Vec<(u32, u32, Quantity)>,
}

impl State {
    /// Whether a node's part of an order is unreleased and still held back.
    pub(crate) fn awaits_release(&self, order: u32, node: u32) -> bool {
        self.holds.is_on_hold(order)
            || (!self.network.releases().is_empty()
                && self.network.planned(order, node).is_some_and(|planned| planned.release_ms > 0))
    }

    /// Whether any unreleased work is due by `now_ms`.
    #[must_use]
    pub fn has_release_due(&self, now_ms: i64) -> bool {
        self.next_release_ms().is_some_and(|release_ms| release_ms <= now_ms)
    }

    /// Time of the next release, milliseconds since 1970-01-01T00:00:00Z; `None`: all work is released.
    #[must_use]
    pub fn next_release_ms(&self) -> Option<i64> {
        if self.holds.let_go().next().is_some() {
            return Some(self.log_time().0);
        }
        self.network.releases().first().map(|((release_ms, ..), ())| *release_ms)
    }

    /// Orders and nodes due for release by `now_ms`: orders that were on hold first, then the earliest.
    pub(crate) fn due_releases(&self, now_ms: i64) -> impl Iterator<Item = (u32, u32)> {
        let due = self.network.releases().iter().take_while(move |((release_ms, ..), ())| *release_ms <= now_ms);
        self.holds.let_go().chain(due.map(|((_, order, node), ())| (*order, *node)))
    }

    /// Unreleased units of up to `limit` orders, from position `after` on. Visits only orders that are on hold or await their release.
    #[must_use]
    pub fn list_unreleased_units(&self, after: u64, limit: usize) -> Page<UnreleasedUnits> {
        let from = u32::try_from(after).unwrap_or(u32::MAX);
        // One more order than the page takes tells that another page follows.
        let wanted = limit.saturating_add(1);
        let mut orders: BTreeSet<u32> = self.holds.orders_from(from).take(wanted).collect();
        for (order, _) in self.due_releases(i64::MAX).filter(|(order, _)| *order >= from) {
            orders.insert(order);
            if orders.len() > wanted {
                orders.pop_last();
            }
        }
        let Page { items, next } = page(limit, orders.into_iter().map(|order| (u64::from(order) + 1, Some(order))));
        let units = items.into_iter().flat_map(|order| self.orders.awaiting_release(order)).map(|index| {
            let allocation = self.orders.allocation(index);
            UnreleasedUnits {
                stock_key: self.keys.get(self.orders.line(allocation.line).key).map(|key| (&key.key).into()),
                node: self.nodes[allocation.node].id.to_string(),
                units: allocation.open(),
            }
        });
        Page { items: units.collect(), next }
    }

    /// When a node gets work that leaves by this cut-off; 0: at once.
    pub(crate) fn release_time(&self, node: u32, cut_off_ms: i64) -> i64 {
        let record = &self.nodes[node];
        let site = self.network.terms().site(record.id.as_str(), record.fixed.kind);
        let minutes = site.map_or(0, |site| site.release_minutes);
        let release_ms = cut_off_ms - i64::from(minutes) * 60_000;
        if minutes == 0 || release_ms <= self.log_time().0 { 0 } else { release_ms }
    }

    /// Changes that these promises make to an unreleased order. `None` if the promises do not match all unreleased units, rights don't cover them, or
    /// nothing changes.
    pub(crate) fn moves(&self, order: u32, promises: &[AddedPromise]) -> Option<Moves> {
        let (record, open_units) = (&self.orders[order], self.orders.open_units(order));
        let (mut wanted, mut by_line) = (BTreeMap::new(), BTreeMap::new());
        for AddedPromise { line, node_index, quantity } in promises {
            let line = self.orders.line_index(record, *line).filter(|_| (1..=open_units).contains(quantity))?;
            *wanted.entry((line, *node_index)).or_insert(0) += quantity;
            *by_line.entry(line).or_insert(0) += quantity;
        }
        let mut fewer = Vec::new();
        for index in self.orders.awaiting_release(order) {
            let allocation = self.orders.allocation(index);
            let (units, at) = (allocation.open(), (allocation.line, allocation.node));
            *by_line.entry(allocation.line).or_insert(0) -= units;
            let stays = wanted.get(&at).copied().unwrap_or(0).min(units);
            if stays > 0 {
                wanted.insert(at, wanted[&at] - stays);
            }
            if stays < units {
                fewer.push((index, units - stays));
            }
        }
        let mut taken: BTreeMap<(u32, u32), Quantity> = BTreeMap::new();
        let more: Vec<_> = wanted.into_iter().filter(|(_, units)| *units > 0).collect();
        for ((index, node), units) in &more {
            let line = self.orders.line(*index);
            let cell = self.keys.cell(line.key, *node)?;
            let taken = taken.entry((line.key, *node)).or_insert(0);
            *taken += units;
            if self.recovery.is_fenced(*node) || cell.free() < *taken || (line.excludes && self.excludes(line, *node)) {
                return None;
            }
        }
        let same_units = by_line.values().all(|difference| *difference == 0);
        let more: Vec<_> = more.into_iter().map(|((line, node), units)| (line, node, units)).collect();
        (same_units && !more.is_empty()).then_some(Moves { fewer, more })
    }

    /// Free units that a move takes, by stock key and node.
    pub(crate) fn moved_to(&self, moved: &MoveOrder) -> Vec<(u32, u32, Quantity)> {
        let moves = self.orders.by_id(&moved.order_id).and_then(|order| self.moves(order, &moved.promises));
        let more = moves.map(|moves| moves.more).unwrap_or_default();
        more.into_iter().map(|(line, node, units)| (self.orders.line(line).key, node, units)).collect()
    }

    /// Frees an order's unreleased units and its nodes' daily capacity, or takes both again. Only for a scratch copy of the state.
    pub(crate) fn set_free(&mut self, order: u32, awaiting: &[u32], free: bool) {
        let mut nodes = BTreeSet::new();
        for index in awaiting {
            let allocation = *self.orders.allocation(*index);
            let key = self.orders.line(allocation.line).key;
            let units = if free { allocation.open() } else { -allocation.open() };
            self.keys.pretend_free(key, allocation.node, units);
            nodes.insert(allocation.node);
        }
        for node in nodes {
            let Some(leaves) = self.network.planned(order, node).map(Planned::leaves) else { continue };
            if free {
                self.take_load(node, &leaves);
            } else {
                self.add_load(node, &leaves);
            }
        }
    }
}

impl Tx<'_> {
    /// Takes back unreleased units of an allocation, without asking the node. The caller settles the units on their line.
    pub(crate) fn withdraw(&mut self, allocation: u32, units: Quantity) -> Result<(), Stop> {
        let AllocationRecord { line, node, .. } = self.state.orders.withdraw(allocation, units);
        let LineRecord { key, order, .. } = *self.state.orders.line(line);
        self.promise_changed(order);
        self.change_cell(key, node, |cell| cell.open -= units)?;
        self.unlink_closed(allocation)
    }

    /// Withdraws unreleased work first when a cell owes units, starting with the latest. The work is sourced again at once.
    pub(super) fn withdraw_owed(&mut self, key: u32, node: u32, owed: Quantity) -> Result<Quantity, Stop> {
        let mut next = self.state.keys.cell(key, node).map_or(NONE, |cell| cell.last_open);
        let mut taken = 0;
        // Nearly always there are none, however many promises the cell has.
        while taken < owed
            && next != NONE
            && self.may_ask > 0
            && self.state.orders.unheard().get(&(key, node)).is_some()
        {
            let record = *self.state.orders.allocation(next);
            let this = std::mem::replace(&mut next, record.earlier_in_cell);
            if record.released {
                continue;
            }
            self.may_ask -= 1;
            let units = record.open().min(owed - taken);
            self.withdraw(this, units)?;
            self.source_anew(record.line, units);
            taken += units;
        }
        Ok(taken)
    }

    pub(crate) fn release_work(&mut self, command: &ReleaseWork) -> Result<Answer, Stop> {
        let ReleaseWork { limit, moves } = command;
        if self.state.recovery.restore.waits() {
            return Err(crate::recovery::restoring("work is released after all of them").into());
        }
        let cells: usize = moves.iter().map(|of| of.promises.len()).sum();
        if cells > MAX_CELLS {
            let message = format!("the moves touch {cells} cells, and a command at most {MAX_CELLS}");
            return Err(Reject::new(Reason::TooManyCells, message).field("moves").into());
        }
        let mut moved = 0;
        for of in moves {
            moved += u32::from(self.move_order(of)?);
        }
        let limit = usize::try_from(*limit).unwrap_or(MAX_CELLS).clamp(1, MAX_CELLS);
        let due: Vec<(u32, u32)> = self.state.due_releases(self.state.log_time().0).take(limit).collect();
        for (order, node) in &due {
            self.release_shipment(*order, *node)?;
        }
        Ok(Answer::WorkReleased { shipments: u32::try_from(due.len()).unwrap_or(u32::MAX), moved })
    }

    /// `false`: rights, days or the order changed since the decision, so the order does not move.
    fn move_order(&mut self, command: &MoveOrder) -> Result<bool, Stop> {
        let MoveOrder { order_id, promises, shipments } = command;
        let Some(order) = self.state.orders.by_id(order_id) else { return Ok(false) };
        let planned = |node: &str| {
            let node = self.state.nodes.find(node);
            node.is_some_and(|node| self.state.network.planned(order, node).is_some())
        };
        // Parts that leave with a planned parcel have their day already.
        let new: Vec<_> = shipments.iter().filter(|part| !planned(&part.node)).cloned().collect();
        let Some(Moves { fewer, more }) = self.state.moves(order, promises).filter(|_| self.check_room(&new).is_ok())
        else {
            return Ok(false);
        };
        self.plan_shipments(order, &new);
        let body = State::order_body(&self.state.orders[order]);
        let delivery = Delivery::of(&body);
        for (line, node, quantity) in more {
            self.open_allocation(&NewAllocation { line, node, quantity, order: (&body).into(), delivery: &delivery })?;
        }
        // Last, so that a node that gives one line and gets another keeps its day.
        for (allocation, units) in fewer {
            self.withdraw(allocation, units)?;
        }
        self.drop_empty_shipments(order, &new);
        Ok(true)
    }

    fn release_shipment(&mut self, order: u32, node: u32) -> Result<(), Stop> {
        self.state.holds.went_out(order, node);
        if let Some(planned) = self.state.network.planned(order, node).cloned() {
            self.state.put_planned(order, node, Planned { release_ms: 0, ..planned });
        }
        let body = State::order_body(&self.state.orders[order]);
        let delivery = Delivery::of(&body);
        for index in self.state.orders.awaiting_release(order) {
            let record = *self.state.orders.allocation(index);
            if record.node == node && !self.state.awaits_others(record.line) {
                self.tell_allocation(index, &body, &delivery)?;
            }
        }
        Ok(())
    }

    fn tell_allocation(&mut self, index: u32, body: &Order, delivery: &Delivery) -> Result<(), Stop> {
        let record = *self.state.orders.allocation(index);
        let (line, node) = (*self.state.orders.line(record.line), record.node);
        if record.cancelled > 0 {
            // Some of it was taken back: its counters are not what the node will count from. The rest gets an id of its own, and its
            // units are not free in between.
            let quantity = record.open();
            self.change_cell(line.key, node, |cell| {
                cell.open -= quantity;
                cell.held += quantity;
            })?;
            let rest = NewAllocation { line: record.line, node, quantity, order: body.into(), delivery };
            self.open_held_allocation(&rest)?;
            self.state.orders.withdraw(index, quantity);
            return self.unlink_closed(index);
        }
        self.state.orders.set_heard(index, true);
        self.tell_opened(index, self.state.nodes[node].epoch, body, delivery);
        Ok(())
    }
}

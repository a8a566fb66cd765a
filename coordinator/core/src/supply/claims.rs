//! Claims of backordered lines on *supplies*: goods that are expected on a known date (transition 12).
//!
//! The backorder queue of a stock key claims supplies in sequence. First come units that have arrived but whose rights are not granted yet (`due`).
//! The expected supplies follow, by date. The receiving node is told how many units of a supply are claimed. On receipt, the node grants rights for
//! those units before it keeps any back for display or walk-in sales (I9). Pickup orders have first claim on the supply of their node.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::NodeKind;
use stockmesh_proto::coordinator::v1::{Expectation, Supply};
use stockmesh_proto::feed::v1::InboundClaimed;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::Quantity;

use super::{MAX_SUPPLIES, SupplyKey, date_of};
use crate::State;
use crate::apply::{Delivery, Stop, Tx};
use crate::records::LineRecord;
use crate::rights::NewAllocation;
use crate::validate::MAX_CELLS;

/// Claims of a queue on its supplies.
struct Claims {
    /// Claims on units that have arrived and await their rights, by node.
    due: Vec<(u32, Quantity)>,
    supplies: Vec<(SupplyKey, Quantity)>,
}

/// Units that waiting lines may expect.
pub(super) struct Coming {
    pub units: Quantity,
    pub node: u32,
    /// Their day and their document; `None`: they have arrived.
    pub with: Option<(i64, String)>,
}

/// Lines of a queue that one conversion of claims examines. Lines that the node declined are skipped.
const LINES_AT_ONCE: usize = 4 * MAX_CELLS;

impl State {
    /// The expected sources of a line's waiting units. Walks the queue up to the line, and no further than supply reaches.
    pub(crate) fn expectations(&self, index: u32, line: &LineRecord) -> Vec<Expectation> {
        let mut expectations = Vec::new();
        if line.waiting <= 0 || self.supply.nothing_comes() {
            return expectations;
        }
        let mut fetched = self.supply.fetched.units_of(line.key);
        let at = if line.fetched { self.fetched_at(line.order) } else { None };
        let due = self.supply.dues_of(line.key).map(|(node, units)| Coming { units, node, with: None });
        let dated = self.supply.supplies_of(line.key).map(|((_, day, document, _), row)| Coming {
            units: row.remaining,
            node: row.node,
            with: Some((*day, self.supply.inbound_id(*document, row.transfer))),
        });
        let mut sources: Vec<_> = due.chain(dated).collect();
        match at {
            // Pickup lines get the units that come to their node, and other lines get the rest.
            Some(at) => {
                sources.retain(|of| of.node == at);
                sources.extend(self.still_to_leave(line.key, at));
            }
            None => sources.iter_mut().for_each(|of| of.units -= take(&mut fetched, of.node, of.units)),
        }
        let all: Quantity = sources.iter().map(|of| of.units).sum();
        let mut ahead = 0;
        for (other, ()) in self.keys[line.key].waiting.iter() {
            if *other == index || ahead >= all {
                break;
            }
            let other = self.orders.line(*other);
            let with_it = other.fetched == line.fetched;
            if with_it && (at.is_none() || self.fetched_at(other.order) == at) {
                ahead += other.waiting;
            }
        }
        let mut wants = line.waiting;
        for Coming { units, node, with } in sources {
            let passed = units.min(ahead);
            ahead -= passed;
            let quantity = (units - passed).min(wants);
            if quantity == 0 {
                continue;
            }
            wants -= quantity;
            let (day, inbound_id) = with.unwrap_or_else(|| (self.log_time().date().days(), String::new()));
            let node = self.nodes.name(node);
            expectations.push(Expectation { quantity, expected_date: date_of(day), inbound_id, node });
        }
        expectations
    }

    /// Supplies of a stock key as API messages.
    pub(crate) fn supply_messages(&self, key: u32) -> Vec<Supply> {
        let supplies = self.supply.supplies_of(key).map(|((_, day, document, line), row)| Supply {
            inbound_id: self.supply.inbound_id(*document, row.transfer),
            line: *line,
            node: self.nodes.name(row.node),
            expected_date: date_of(*day),
            quantity: row.remaining,
            claimed: row.claimed,
        });
        supplies.collect()
    }

    /// Claims of the queue of a stock key.
    fn claims_of(&self, key: u32) -> Claims {
        let mut fetched = self.supply.fetched.units_of(key);
        let mut left = self.keys[key].waiting_total - fetched.values().sum::<Quantity>();
        let mut claim = |node: u32, units: Quantity| {
            let there = take(&mut fetched, node, units);
            let elsewhere = (units - there).min(left);
            left -= elsewhere;
            there + elsewhere
        };
        let due = self.supply.dues_of(key).map(|(node, units)| (node, claim(node, units))).collect();
        let supplies = self.supply.supplies_of(key).map(|(at, row)| (*at, claim(row.node, row.remaining))).collect();
        Claims { due, supplies }
    }

    /// Works out the claims on all supplies at once; [`Tx::refresh_claims`] keeps them up to date.
    pub(crate) fn fill_claims(&mut self) {
        let mut keys: Vec<u32> = self.supply.supplies().iter().map(|(at, _)| at.0).collect();
        keys.dedup();
        for key in keys {
            for (at, claimed) in self.claims_of(key).supplies {
                self.supply.set_claimed(&at, claimed);
            }
        }
    }

    /// Whether a stock key may get one more supply.
    pub(crate) fn has_room_for_supply(&self, key: u32, new: usize) -> bool {
        self.supply.supplies_of(key).count() + new <= MAX_SUPPLIES
    }
}

/// Takes up to `units` of the pickup units at a node; returns how many.
fn take(fetched: &mut BTreeMap<u32, Quantity>, node: u32, units: Quantity) -> Quantity {
    let Some(left) = fetched.get_mut(&node) else { return 0 };
    let taken = units.min(*left).max(0);
    *left -= taken;
    taken
}

impl Tx<'_> {
    /// Sets the units of a document's line that are still to arrive; 0 removes the line. [`Tx::refresh_claims`] updates the claims later.
    pub(crate) fn set_supply(&mut self, at: SupplyKey, node: u32, transfer: bool, remaining: Quantity) {
        let is_for_orders = self.state.nodes[node].fixed.kind != NodeKind::MarketplaceWarehouse;
        self.state.supply.set_supply(at, node, transfer, if is_for_orders { remaining } else { 0 });
        self.touch_claims(at.0);
    }

    /// Marks the claims of this stock key for recomputing at the end of the command.
    pub(crate) fn touch_claims(&mut self, key: u32) {
        if !self.state.supply.expects_nothing() {
            self.claims.push(key);
        }
    }

    /// Recomputes claims where a queue or a supply changed, and tells nodes. Runs at the end of each command.
    pub(crate) fn refresh_claims(&mut self) {
        if self.claims.is_empty() {
            return;
        }
        let mut keys = std::mem::take(&mut self.claims);
        keys.sort_unstable();
        keys.dedup();
        for key in keys.drain(..) {
            self.refresh_claims_of(key);
        }
        self.claims = keys;
    }

    /// Refreshes claims before a document is announced. That document's own claims go out with the announcement.
    pub(crate) fn refresh_claims_announcing(&mut self, document: u64) {
        self.announcing = document;
        self.refresh_claims();
        self.announcing = 0;
    }

    fn refresh_claims_of(&mut self, key: u32) {
        let Claims { due, supplies } = self.state.claims_of(key);
        // No line waits any more for the rest of the arrived units: they are free as soon as they are granted.
        for (node, wanted) in due {
            self.state.supply.set_due(key, node, wanted);
        }
        let claims = |at: &SupplyKey| self.state.supply.supplies().get(at).map_or(0, |row| row.claimed);
        let changed: Vec<_> = supplies.into_iter().filter(|(at, claimed)| claims(at) != *claimed).collect();
        for (at, claimed) in changed {
            let Some(row) = self.state.supply.set_claimed(&at, claimed) else { continue };
            let (node, transfer, (_, _, document, line)) = (row.node, row.transfer, at);
            if document == self.announcing {
                continue;
            }
            let inbound_id = self.state.supply.inbound_id(document, transfer);
            let destination = self.state.nodes[node].destination;
            let fact = InboundClaimed { inbound_id, line, claimed_quantity: claimed };
            self.emit(destination, Fact::InboundClaimed(fact));
        }
    }

    /// Handles sellable units that arrived for a supply. Claimed units become due, and then allocations as far as rights allow. The caller has not
    /// lowered the supply yet.
    pub(crate) fn claims_arrived(&mut self, at: SupplyKey, node: u32, sellable: Quantity) -> Result<(), Stop> {
        let claimed = self.state.supply.supplies().get(&at).map_or(0, |row| row.claimed);
        let units = sellable.min(claimed);
        if units > 0 {
            let before = self.state.supply.due_at(at.0, node);
            self.state.supply.set_due(at.0, node, before + units);
            self.touch_claims(at.0);
        }
        self.ask_again(at.0, node);
        self.turn_claims(at.0, node)
    }

    /// Turns claims whose units have arrived into allocations, in queue order, as far as `free` goes. The others stay
    /// due until a grant covers them. `AllocateBackorders` goes on with claims beyond the limit of this command.
    pub(crate) fn turn_claims(&mut self, key: u32, node: u32) -> Result<(), Stop> {
        let due = self.state.supply.due_at(key, node);
        if due == 0 || self.state.recovery.is_fenced(node) {
            return Ok(());
        }
        // Another node may have the work of a restored group's lines already. Groups of an earlier level turn claims all the same.
        if self.state.recovery.restore.waits() && self.state.feature_level() >= 3 {
            return Ok(());
        }
        let mut units = due.min(self.state.keys.cell(key, node).map_or(0, |cell| cell.free()));
        if units <= 0 {
            return Ok(());
        }
        // Where network data has a say, the leader decides which lines get them, and when they leave.
        if !self.state.network.terms().is_empty() || self.state.closure(node, self.state.log_time().0).is_some() {
            return Ok(());
        }
        // Pickups at this node go first, and pickups elsewhere get nothing here.
        let others = self.state.keys[key].waiting.iter().map(|(line, ())| *line).take(LINES_AT_ONCE);
        let others = others.filter(|line| !self.state.orders.line(*line).fetched);
        let waiting: Vec<u32> = self.state.supply.fetched.lines(key, node).chain(others).take(LINES_AT_ONCE).collect();
        for line in waiting {
            if units == 0 || self.may_claim == 0 {
                break;
            }
            let record = *self.state.orders.line(line);
            if record.excludes && self.state.excludes(&record, node) {
                continue;
            }
            let quantity = record.waiting.min(units);
            units -= quantity;
            self.may_claim -= 1;
            self.set_waiting(line, record.waiting - quantity);
            let order = State::order_body(&self.state.orders[record.order]);
            let delivery = Delivery::of(&order);
            self.open_allocation(&NewAllocation { line, node, quantity, order: (&order).into(), delivery: &delivery })?;
            self.claim_met(key, node, quantity);
        }
        Ok(())
    }

    /// Lowers the units due at a node after waiting units of a stock key were promised from there.
    pub(crate) fn claim_met(&mut self, key: u32, node: u32, units: Quantity) {
        let due = self.state.supply.due_at(key, node);
        if due > 0 {
            self.state.supply.set_due(key, node, due - units);
        }
        self.touch_claims(key);
    }
}

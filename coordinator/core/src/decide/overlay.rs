//! The leader's own decisions in flight: promises that are proposed and not applied yet.
//!
//! Without the overlay, two consecutive decisions would promise the same free units, and `apply` would reject the second.

use std::cell::RefCell;
use std::collections::BTreeMap;

use smallvec::SmallVec;
use stockmesh_proto::common::v1::{Order, ShortagePolicy};
use stockmesh_proto::convert::allocation_id;
use stockmesh_proto::coordinator::v1::SourcingCost;
use stockmesh_proto::raft::v1::{
    AddedPromise, BackorderPromise, BroughtUnits, Promise, ReservationHold, Substitute, command,
};
use stockmesh_types::Quantity;

use super::atlas::Atlas;
use super::taken::TakenByKey;
use super::waited::Waited;
use crate::State;
use crate::apply::{command_name, takes_units};

/// Orders whose priority is remembered, some 16 bytes each.
const MAX_PRIORITIES: usize = 100_000;

/// Units promised by proposals in flight, by stock key and node; and the leader's caches for quick decisions.
#[derive(Clone, Debug, Default)]
pub struct Overlay {
    by_key: TakenByKey,
    /// Units held by each proposal.
    proposals: BTreeMap<u64, Vec<ProposedUnits>>,
    /// Units by stock key that orders in flight lack: they will wait, ahead of any order that comes now.
    lacking: BTreeMap<u32, Quantity>,
    /// The lacking units by proposal: `(key, units)`.
    lacking_of: BTreeMap<u64, Vec<(u32, Quantity)>>,
    /// Order lines with a backorder promise in flight: they are not proposed twice.
    waiting_lines: BTreeMap<u32, u64>,
    /// Shipments in flight that use a node's daily capacity, by local day and node.
    loads: BTreeMap<(i64, u32), u32>,
    /// These shipments by proposal.
    loads_of: BTreeMap<u64, Vec<(i64, u32)>>,
    /// A cache, computed on demand and safe to drop.
    pub(super) atlas: RefCell<Atlas>,
    /// Waiting lines that could not use the free units.
    pub(crate) waited: RefCell<Waited>,
    /// Cached priorities of orders with broken promises, and the version of network data that they came from.
    priorities: RefCell<(u64, BTreeMap<u32, u32>)>,
}

/// Units of a stock key that a proposal takes at a node.
#[derive(Clone, Copy, Debug)]
struct ProposedUnits {
    key: u32,
    node: u32,
    units: Quantity,
    /// The units are for a waiting order, and leave its queue once the proposal is applied.
    queued: bool,
}

impl ProposedUnits {
    fn of_queue(&self) -> Quantity {
        if self.queued { self.units } else { 0 }
    }
}

/// Units in an order's reservation that no promise has taken yet.
struct Kept(BTreeMap<(u32, u32), Quantity>);

fn reserved(state: &State, reservation_id: &str) -> Kept {
    if reservation_id.is_empty() {
        return Kept(BTreeMap::new());
    }
    let found = state.reservations.live(reservation_id, i64::MIN);
    Kept(found.map_or_else(|_| BTreeMap::new(), |(_, reservation)| state.holds_of(reservation)))
}

impl Kept {
    fn take(&mut self, key: u32, node: u32, at_most: Quantity) -> Quantity {
        let Some(left) = self.0.get_mut(&(key, node)) else { return 0 };
        let units = at_most.min(*left);
        *left -= units;
        units
    }
}

impl Overlay {
    /// Nothing in flight.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Notes the units that a command takes, under the number of its proposal (several commands may share one). Call it
    /// when the command is decided; call [`Overlay::remove`] when the proposal is applied or given up.
    pub fn add(&mut self, proposal: u64, state: &State, kind: &command::Kind) {
        let mut taken = SmallVec::<ProposedUnits, 4>::new();
        match kind {
            command::Kind::CommitOrder(commit) => {
                let Some(order) = commit.order.as_ref() else { return };
                let parts = commit.sourcing.as_ref().map(|sourcing| sourcing.chosen.as_slice()).unwrap_or_default();
                self.add_loads(proposal, state, parts);
                self.add_lacking(proposal, state, order, &commit.promises);
                let mut kept = reserved(state, &commit.reservation_id);
                for promise in &commit.promises {
                    let line = order.lines.iter().find(|line| line.line == promise.line);
                    let key = line.and_then(|line| line.stock_key.as_ref()).and_then(|key| state.wire_key_index(key));
                    if let Some(key) = key {
                        // Units that its reservation keeps are not free, and not taken from the free ones.
                        let units = promise.quantity - kept.take(key, promise.node_index, promise.quantity);
                        taken.push(ProposedUnits { key, node: promise.node_index, units, queued: false });
                    }
                }
            }
            command::Kind::AllocateBackorders(allocate) => {
                for BackorderPromise { order_id, promise, shipment } in &allocate.promises {
                    let Some(promise) = promise else { continue };
                    self.add_loads(proposal, state, shipment.as_slice());
                    let order = state.orders.by_id(order_id).and_then(|index| state.orders.get(index));
                    let Some(index) = order.and_then(|order| state.orders.line_index(order, promise.line)) else {
                        continue;
                    };
                    let Some(line) = state.orders.lines().get(index) else { continue };
                    let (node, units) = (promise.node_index, promise.quantity);
                    taken.push(ProposedUnits { key: line.key, node, units, queued: true });
                    self.waiting_lines.insert(index, proposal);
                }
            }
            command::Kind::ReserveSubstitutes(reserve) => {
                for Substitute { allocation, node_index, quantity } in &reserve.substitutes {
                    let id = allocation_id(allocation, "allocation").ok();
                    let index = id.and_then(|id| state.orders.allocation_index(id));
                    let Some(line) =
                        index.and_then(|index| state.orders.lines().get(state.orders.allocation(index).line))
                    else {
                        continue;
                    };
                    taken.push(ProposedUnits { key: line.key, node: *node_index, units: *quantity, queued: false });
                }
            }
            command::Kind::CreateReservation(create) => {
                let lines = create.reservation.as_ref().map(|of| of.lines.as_slice()).unwrap_or_default();
                for ReservationHold { line, node_index, quantity } in &create.holds {
                    let line = lines.iter().find(|of| of.line == *line);
                    let key = line.and_then(|line| line.stock_key.as_ref()).and_then(|key| state.wire_key_index(key));
                    taken.extend(key.map(|key| ProposedUnits {
                        key,
                        node: *node_index,
                        units: *quantity,
                        queued: false,
                    }));
                }
            }
            command::Kind::AmendOrder(amend) => {
                self.add_loads(proposal, state, &amend.shipments);
                self.add_loads(proposal, state, amend.reroute.as_ref().map_or(&[], |reroute| &reroute.shipments));
                let rerouted = amend.reroute.iter().flat_map(|reroute| &reroute.units);
                for Substitute { allocation, node_index, quantity } in amend.substitutes.iter().chain(rerouted) {
                    let index =
                        allocation_id(allocation, "allocation").ok().and_then(|id| state.orders.allocation_index(id));
                    let index = index.filter(|index| state.orders.allocation(*index).node != *node_index);
                    let line = index.and_then(|index| state.orders.lines().get(state.orders.allocation(index).line));
                    taken.extend(line.map(|line| ProposedUnits {
                        key: line.key,
                        node: *node_index,
                        units: *quantity,
                        queued: false,
                    }));
                }
                for AddedPromise { line, node_index, quantity } in amend.reroute.iter().flat_map(|of| &of.promises) {
                    let order = state.orders.by_id(&amend.order_id);
                    let line = order.and_then(|order| state.orders.line_index(&state.orders[order], *line));
                    let key = line.map(|line| state.orders.line(line).key);
                    taken.extend(key.map(|key| ProposedUnits {
                        key,
                        node: *node_index,
                        units: *quantity,
                        queued: false,
                    }));
                }
                for AddedPromise { line, node_index, quantity } in &amend.promises {
                    let line = amend.add.iter().find(|of| of.line == *line);
                    let key = line.and_then(|line| line.stock_key.as_ref()).and_then(|key| state.wire_key_index(key));
                    taken.extend(key.map(|key| ProposedUnits {
                        key,
                        node: *node_index,
                        units: *quantity,
                        queued: false,
                    }));
                }
            }
            command::Kind::BringToPickups(bring) => {
                for goods in &bring.goods {
                    for BroughtUnits { stock_key, quantity } in &goods.lines {
                        let key = stock_key.as_ref().and_then(|key| state.wire_key_index(key));
                        let node = goods.source_index;
                        taken.extend(key.map(|key| ProposedUnits { key, node, units: *quantity, queued: false }));
                    }
                }
            }
            command::Kind::ReleaseWork(release) => {
                for moved in &release.moves {
                    self.add_loads(proposal, state, &moved.shipments);
                    let more = state.moved_to(moved).into_iter();
                    taken.extend(more.map(|(key, node, units)| ProposedUnits { key, node, units, queued: false }));
                }
            }
            other => {
                debug_assert!(!takes_units(other), "{} takes units, and has no arm here", command_name(other));
                return;
            }
        }
        for proposed @ ProposedUnits { key, node, units, queued: _ } in &taken {
            let taken = self.by_key.entry(*key);
            taken.total += units;
            taken.queued += proposed.of_queue();
            match taken.nodes.binary_search_by_key(node, |(node, _)| *node) {
                Ok(at) => taken.nodes[at].1 += units,
                Err(at) => taken.nodes.insert(at, (*node, *units)),
            }
        }
        self.proposals.entry(proposal).or_default().extend(taken);
    }

    /// Sorts allocations by the priority of their orders' channels, then by creation.
    pub(super) fn by_priority(&self, state: &State, allocations: impl Iterator<Item = u32>) -> Vec<u32> {
        let terms = state.network.terms();
        let mut cached = self.priorities.borrow_mut();
        let (version, known) = &mut *cached;
        if *version != terms.version || known.len() > MAX_PRIORITIES {
            known.clear();
            *version = terms.version;
        }
        let mut priority = |allocation: u32| {
            let order = state.orders.line(state.orders.allocation(allocation).line).order;
            *known.entry(order).or_insert_with(|| terms.priority(&State::order_body(&state.orders[order]).channel))
        };
        let mut sorted: Vec<(u32, u32)> = allocations.map(|allocation| (priority(allocation), allocation)).collect();
        sorted.sort_unstable();
        sorted.into_iter().map(|(_, allocation)| allocation).collect()
    }

    fn add_loads(&mut self, proposal: u64, state: &State, parts: &[SourcingCost]) {
        for (node, day) in parts.iter().filter_map(|part| state.dated(part)) {
            *self.loads.entry((day, node)).or_default() += 1;
            self.loads_of.entry(proposal).or_default().push((day, node));
        }
    }

    /// Shipments in flight that a node has on a local day.
    pub(crate) fn load(&self, node: u32, day: i64) -> u32 {
        if self.loads.is_empty() { 0 } else { self.loads.get(&(day, node)).copied().unwrap_or(0) }
    }

    fn add_lacking(&mut self, proposal: u64, state: &State, order: &Order, promises: &[Promise]) {
        if order.shortage_policy != i32::from(ShortagePolicy::Backorder) {
            return;
        }
        for line in &order.lines {
            let of_line = promises.iter().filter(|promise| promise.line == line.line);
            let lacks = line.quantity - of_line.map(|promise| promise.quantity).sum::<Quantity>();
            if lacks <= 0 {
                continue;
            }
            if let Some(key) = line.stock_key.as_ref().and_then(|key| state.wire_key_index(key)) {
                *self.lacking.entry(key).or_default() += lacks;
                self.lacking_of.entry(proposal).or_default().push((key, lacks));
            }
        }
    }

    /// Forgets a proposal: its promises are in the state now, or will never be.
    pub fn remove(&mut self, proposal: u64) {
        for proposed in self.proposals.remove(&proposal).unwrap_or_default() {
            let ProposedUnits { key, node, units, queued: _ } = proposed;
            let Some(taken) = self.by_key.get_mut(key) else { continue };
            taken.total -= units;
            taken.queued -= proposed.of_queue();
            if let Ok(at) = taken.nodes.binary_search_by_key(&node, |(node, _)| *node) {
                taken.nodes[at].1 -= units;
                if taken.nodes[at].1 <= 0 {
                    taken.nodes.remove(at);
                }
            }
            if taken.nodes.is_empty() {
                self.by_key.remove(key);
            }
        }
        for (key, units) in self.lacking_of.remove(&proposal).unwrap_or_default() {
            if let Some(lacking) = self.lacking.get_mut(&key) {
                *lacking -= units;
                if *lacking <= 0 {
                    self.lacking.remove(&key);
                }
            }
        }
        for at in self.loads_of.remove(&proposal).unwrap_or_default() {
            if let Some(load) = self.loads.get_mut(&at) {
                *load -= 1;
                if *load == 0 {
                    self.loads.remove(&at);
                }
            }
        }
        self.waiting_lines.retain(|_, of| *of != proposal);
    }

    /// Forgets everything: leadership was lost.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Proposals in flight that hold promises.
    #[must_use]
    pub fn len(&self) -> usize {
        self.proposals.len()
    }

    /// Nothing in flight.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.proposals.is_empty()
    }

    /// Units taken of a stock key, by node, sorted.
    pub(crate) fn of_key(&self, key: u32) -> &[(u32, Quantity)] {
        self.by_key.get(key).map_or(&[], |taken| taken.nodes.as_slice())
    }

    /// Units taken of a stock key at a node.
    pub(crate) fn taken(&self, key: u32, node: u32) -> Quantity {
        let Some(taken) = self.by_key.get(key) else { return 0 };
        taken.nodes.binary_search_by_key(&node, |(node, _)| *node).map_or(0, |at| taken.nodes[at].1)
    }

    /// Units taken of a stock key over all nodes.
    pub(crate) fn total(&self, key: u32) -> Quantity {
        self.by_key.get(key).map_or(0, |taken| taken.total)
    }

    /// Units of a stock key that will wait once all proposals in flight are applied; `waiting` units wait now.
    pub(crate) fn will_wait(&self, key: u32, waiting: Quantity) -> Quantity {
        let queued = self.by_key.get(key).map_or(0, |taken| taken.queued);
        (waiting - queued).max(0) + self.lacking.get(&key).copied().unwrap_or(0)
    }

    /// Units of a stock key that pickup orders wait for at a node, excluding units in flight. No other order gets them.
    pub(super) fn fetched(&self, state: &State, key: u32, node: u32) -> Quantity {
        let waiting = state.supply.fetched.at(key, node).units;
        if waiting == 0 {
            return 0;
        }
        let proposed = self
            .proposals
            .values()
            .flatten()
            .filter(|proposed| proposed.queued && (proposed.key, proposed.node) == (key, node));
        (waiting - proposed.map(|proposed| proposed.units).sum::<Quantity>()).max(0)
    }

    /// A backorder promise for this line is in flight.
    pub(crate) fn has_line(&self, line: u32) -> bool {
        self.waiting_lines.contains_key(&line)
    }
}

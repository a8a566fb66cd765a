//! Chooses new nodes and dates for an order's promised units: for a move, or for a new destination or new delivery terms. The units are sourced
//! together, on a copy of the state in which the order's own units and days are free.
//!
//! Must not know: whether nodes have heard of the work.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::{Fence, MoveOrderResponse, SourcingSummary};
use stockmesh_proto::raft::v1::{AddedPromise, AmendOrder, Reroute, Substitute};
use stockmesh_types::{Quantity, Reason, Reject};

use super::Overlay;
use super::backorders::chosen_for_waiting;
use super::candidates::{Offer, Wanted};
use super::distance::kilometres;
use super::rules::Rules;
use super::sourcing::{Answer, Take};
use crate::State;
use crate::network_data::day_text;
use crate::recovery::{Placed, wanted_units};
use crate::validate::MAX_CELLS;

/// A way to ship the units: the nodes of each allocation, with costs and dates.
pub(super) struct Way {
    placed: Vec<Placed>,
    sourcing: SourcingSummary,
}

/// The units of an order that take another way.
pub(super) struct Moving<'a> {
    state: &'a State,
    /// The state with those units and the order's days free.
    freed: State,
    overlay: &'a Overlay,
    index: u32,
    asked: &'a AmendOrder,
    /// The order with its new destination and terms.
    order: Order,
    is_change: bool,
    allocations: Vec<u32>,
    /// One entry for each stock key, and each allocation's entry.
    wanted: Vec<Wanted>,
    needs: Vec<usize>,
    now_ms: i64,
}

impl<'a> Moving<'a> {
    pub fn of(
        state: &'a State,
        overlay: &'a Overlay,
        index: u32,
        asked: &'a AmendOrder,
        now_ms: i64,
    ) -> Result<Self, Reject> {
        Ok(Self::with(state, overlay, index, asked, now_ms, state.reroutable(index, asked)?))
    }

    fn with(
        state: &'a State,
        overlay: &'a Overlay,
        index: u32,
        asked: &'a AmendOrder,
        now_ms: i64,
        allocations: Vec<u32>,
    ) -> Self {
        let (mut freed, mut wanted, mut needs) = (state.clone(), Vec::<Wanted>::new(), Vec::new());
        let mut by_key = BTreeMap::new();
        for allocation in &allocations {
            let record = state.orders.allocation(*allocation);
            let (key, units) = (state.orders.line(record.line).key, wanted_units(record));
            // Units that were asked back for a shortfall are missing.
            let own = if state.holds.is_moving(*allocation) { units } else { record.unasked() };
            for (node, units) in state.recovery.broken.substitutes_of(*allocation).chain([(record.node, own)]) {
                freed.keys.pretend_free(key, node, units);
            }
            let need = *by_key.entry(key).or_insert_with(|| {
                let weight_grams = state.items[state.keys[key].item].weight_grams;
                wanted.push(Wanted { key: Some(key), weight_grams, quantity: 0, at_most: 0 });
                wanted.len() - 1
            });
            wanted[need].quantity += units;
            needs.push(need);
        }
        for (node, planned) in state.network.planned_of(index) {
            freed.take_load(node, &planned.leaves());
        }
        let order = state.body_after(index, Some(asked));
        if let Some(rules) = Rules::of(&freed, &order, now_ms).unwrap_or_default() {
            rules.adjust(&freed, overlay, &mut wanted);
        }
        // The order frees as many units as it takes: queues and other channels lose nothing.
        wanted.iter_mut().for_each(|of| of.at_most = of.quantity);
        let is_change = state.is_change(index, asked);
        Self { state, freed, overlay, index, asked, order, is_change, allocations, wanted, needs, now_ms }
    }

    /// Lets the nodes that have the units be open: a closure stops new orders, and not those that a node has.
    fn despite_closures(mut self) -> Self {
        for allocation in &self.allocations {
            self.freed.network.schedule.set_closures(self.state.orders.allocation(*allocation).node, Vec::new());
        }
        self
    }

    /// Whether the order has no promised units to reroute.
    pub fn is_empty(&self) -> bool {
        self.allocations.is_empty()
    }

    /// The decision to log.
    pub fn reroute(&self) -> Result<Reroute, Reject> {
        let (Way { placed, mut sourcing }, promises) = self.choose()?;
        let mut units = Vec::new();
        for (allocation, placed) in self.allocations.iter().zip(placed) {
            let allocation = Some(self.state.orders.allocation(*allocation).id.into());
            units.extend(placed.into_iter().map(|(node_index, quantity)| Substitute {
                allocation,
                node_index,
                quantity,
            }));
        }
        let cells = units.len() + promises.len();
        if cells > MAX_CELLS {
            let message = format!("it needs {cells} cells at once, and a command touches at most {MAX_CELLS}");
            return Err(Reject::new(Reason::TooManyCells, message).field("order_id"));
        }
        sourcing.chosen.retain(|part| !part.ship_date.is_empty());
        Ok(Reroute { units, shipments: sourcing.chosen, promises })
    }

    /// Costs and dates after the move and without it.
    pub fn preview(&self) -> Result<MoveOrderResponse, Reject> {
        let (Way { mut placed, mut sourcing }, _) = self.choose()?;
        // Units that join a parcel are priced with it: alone, they would pay its postage again.
        let lines = self.state.orders.lines_of(&self.state.orders[self.index]);
        let joined =
            lines.flat_map(|(_, line)| self.state.orders.indexed_allocations_of(line)).filter(|(index, of)| {
                let is_target = placed.iter().any(|placed| placed.contains_key(&of.node));
                is_target && of.unasked() > 0 && !self.allocations.contains(index)
            });
        let all = self.allocations.iter().copied().chain(joined.map(|(index, _)| index)).collect();
        let whole = Self::with(self.state, self.overlay, self.index, self.asked, self.now_ms, all);
        let present = whole.present();
        if present.len() > placed.len() {
            placed.extend_from_slice(&present[placed.len()..]);
            sourcing = whole.priced(&placed);
        }
        // Units that join a planned parcel leave with it.
        for part in sourcing.chosen.iter_mut().filter(|_| !self.is_change) {
            let node = self.state.nodes.find(&part.node);
            let Some(planned) = node.and_then(|node| self.state.network.planned(self.index, node)) else { continue };
            (part.carrier, part.service) = (planned.carrier.to_string(), planned.service.to_string());
            (part.ship_date, part.delivery_date) = (day_text(planned.ship_day), day_text(planned.delivery_day));
            part.cut_off_time_ms = planned.cut_off_ms;
        }
        if !sourcing.delivery_date.is_empty() {
            let last = sourcing.chosen.iter().map(|part| part.delivery_date.clone()).max();
            sourcing.delivery_date = last.unwrap_or_default();
        }
        let records = self.allocations.iter().map(|allocation| self.state.orders.allocation(*allocation));
        let requested = records.filter(|record| record.released).map(|record| record.unasked()).sum();
        let replaced = Some(whole.despite_closures().priced(&present));
        Ok(MoveOrderResponse { status: None, requested, sourcing: Some(sourcing), replaced })
    }

    fn choose(&self) -> Result<(Way, Vec<AddedPromise>), Reject> {
        if !self.asked.backordered {
            return Ok((self.way()?, Vec::new()));
        }
        let targets = self.state.targets(self.asked)?;
        let (promises, sourcing) = chosen_for_waiting(self.state, self.overlay, self.index, &targets, self.now_ms)
            .map_err(|short| self.refusal(&targets, short))?;
        Ok((Way { placed: Vec::new(), sourcing }, promises))
    }

    fn way(&self) -> Result<Way, Reject> {
        let targets = self.state.targets(self.asked)?;
        if !targets.is_empty() {
            // The rule goes first, so that nodes which it proposed share the units as it proposed.
            let source = |by_choice| self.source(by_choice, &|node| targets.contains(&node));
            return source(false).or_else(|_| source(true)).map_err(|short| self.refusal(&targets, short));
        }
        let present = self.present();
        let has_units = |node: u32| present.iter().any(|placed| placed.contains_key(&node));
        let records = || self.allocations.iter().map(|allocation| self.state.orders.allocation(*allocation));
        let declined = |node: u32| {
            let mut lines = records().map(|record| self.state.orders.line(record.line));
            lines.any(|line| line.excludes && self.state.excludes(line, node))
        };
        let leaves = |node: u32| records().any(|record| record.node == node);
        if self.asked.moves {
            let elsewhere = self.source(false, &|node| !leaves(node) && !declined(node));
            if elsewhere.is_ok() || !self.is_change {
                return elsewhere;
            }
        }
        let before = self.state.body_after(self.index, None);
        let is_sound = self.allocations.iter().zip(records()).all(|(allocation, record)| {
            let is_missing = record.breakable() > 0 && !self.state.holds.is_moving(*allocation);
            !is_missing && !self.state.nodes[record.node].marks.gone
        });
        if is_sound && before == self.order {
            // Only the street is new: nodes and dates stay.
            return Ok(Way { placed: present, sourcing: SourcingSummary::default() });
        }
        let stays = |of: &Self| {
            let mut nodes = present.iter().flat_map(|placed| placed.keys());
            let can = is_sound && nodes.all(|node| of.obstacle(*node).is_none());
            can.then(|| Way { sourcing: of.priced(&present), placed: present.clone() })
        };
        // People's choice of a node outlasts a change, if that node can follow it and they overrode the same rule.
        let rule = |order| Rules::of(self.state, order, self.now_ms).ok().flatten().and_then(|rules| rules.rule());
        if self.state.holds.reroutes.was_moved(self.index)
            && rule(&before) == rule(&self.order)
            && let Some(way) = stays(self)
        {
            return Ok(way);
        }
        self.source(false, &|node| has_units(node) || !declined(node)).or_else(|refusal| {
            // Neither a closure nor stock that the rules keep back from new orders costs an order the units that it has.
            let all = self.allocations.clone();
            let open =
                Self::with(self.state, self.overlay, self.index, self.asked, self.now_ms, all).despite_closures();
            let is_barred = |rules: Rules<'_>| {
                let mut nodes = present.iter().flat_map(|placed| placed.keys());
                nodes.any(|node| rules.bars(&open.freed, *node, self.distance_km(*node)).is_some())
            };
            let is_allowed =
                self.state.holds.reroutes.was_moved(self.index) || !open.rules(false).is_some_and(is_barred);
            is_allowed.then(|| stays(&open)).flatten().ok_or(refusal)
        })
    }

    /// Where the units ship from if nothing changes.
    fn present(&self) -> Vec<Placed> {
        let of = |allocation: &u32| {
            let record = self.state.orders.allocation(*allocation);
            let mut placed: Placed = self.state.recovery.broken.substitutes_of(*allocation).collect();
            let own = wanted_units(record) - placed.values().sum::<Quantity>();
            placed.extend((own > 0).then_some((record.node, own)));
            placed
        };
        self.allocations.iter().map(of).collect()
    }

    /// `by_choice`: people name the nodes. Terms were checked when they were set; should the network data have lost them since, rates count.
    fn rules(&self, by_choice: bool) -> Option<Rules<'_>> {
        let rules = Rules::of(&self.freed, &self.order, self.now_ms).unwrap_or_default()?;
        Some(if by_choice { rules.by_choice() } else { rules })
    }

    fn distance_km(&self, node: u32) -> i64 {
        let to = self.freed.direction_to(&self.order.ship_to.clone().unwrap_or_default());
        kilometres(self.freed.direction_of(node), to)
    }

    /// The best way to ship all units from the nodes that `may`.
    fn source(&self, by_choice: bool, may: &dyn Fn(u32) -> bool) -> Result<Way, Reject> {
        let (rules, ship_to) = (self.rules(by_choice), self.order.ship_to.clone().unwrap_or_default());
        let (overlay, wanted, rules) = (self.overlay, &self.wanted[..], rules.as_ref());
        let ships = parcel_nodes(self.state, self.index, &self.allocations);
        let offer = Offer { overlay, wanted, ship_to: &ship_to, may, ships: &ships, less: |_: u32| 0, rules };
        let (candidates, answer) = self.freed.source(&offer);
        let mut left: BTreeMap<(usize, u32), Quantity> =
            answer.takes.iter().map(|take| ((take.need, candidates.nodes[take.node].0), take.units)).collect();
        let found = |need: usize| left.range((need, 0)..=(need, u32::MAX)).map(|(_, units)| units).sum::<Quantity>();
        if candidates.refused || wanted.iter().enumerate().any(|(need, of)| found(need) < of.quantity) {
            let there = self.freed.all_nodes(&offer, self.freed.direction_to(&ship_to)).problem.needs;
            let short = wanted.iter().zip(there).find(|(of, there)| there.take < of.quantity);
            return Err(short.map_or_else(|| too_many(rules), |(of, there)| self.shortage(of, there.take)));
        }
        let mut placed = vec![Placed::new(); self.allocations.len()];
        // Each allocation first gets the units that it has: another one could take them only once they are free.
        for own_first in [true, false] {
            for ((allocation, need), placed) in self.allocations.iter().zip(&self.needs).zip(&mut placed) {
                let record = self.state.orders.allocation(*allocation);
                let mut wants = wanted_units(record) - placed.values().sum::<Quantity>();
                for ((_, node), there) in left.range_mut((*need, 0)..=(*need, u32::MAX)) {
                    let is_own = *node == record.node || !own_first;
                    let most = if is_own { wants } else { self.state.recovery.broken.units(*allocation, *node) };
                    let units = wants.min(most).min(*there);
                    if units > 0 {
                        *placed.entry(*node).or_default() += units;
                        (wants, *there) = (wants - units, *there - units);
                    }
                }
            }
        }
        Ok(Way { placed, sourcing: self.freed.summary(rules, &candidates, &answer.takes, &answer, 0) })
    }

    fn shortage(&self, of: &Wanted, found: Quantity) -> Reject {
        let item = of.key.map(|key| self.state.keys[key].key.item.to_string()).unwrap_or_default();
        let (field, nodes) = match &self.asked.to_nodes[..] {
            [] if self.asked.ship_to.is_some() => ("ship_to", "nodes that deliver there have".to_owned()),
            [] if self.is_change => ("delivery", "nodes that deliver on these terms have".to_owned()),
            [] => ("from_node", "other nodes that may ship the order have".to_owned()),
            [node] => ("to_nodes", format!("{node} has")),
            nodes => ("to_nodes", format!("{} have", nodes.join(" and "))),
        };
        let message = format!("{nodes} {found} of the {} units of {item} free for orders", of.quantity);
        Reject::new(Reason::InsufficientRights, message).field(field)
    }

    /// Costs and dates of given nodes, whatever the routing rule says of them.
    fn priced(&self, placed: &[Placed]) -> SourcingSummary {
        let mut units: BTreeMap<(usize, u32), Quantity> = BTreeMap::new();
        for (need, placed) in self.needs.iter().zip(placed) {
            placed.iter().for_each(|(node, more)| *units.entry((*need, *node)).or_default() += more);
        }
        let mut nodes: Vec<u32> = units.keys().map(|(_, node)| *node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        let position = |node: u32| nodes.partition_point(|other| *other < node);
        let takes: Vec<Take> = units
            .iter()
            .map(|((need, node), units)| Take { need: *need, node: position(*node), units: *units })
            .collect();
        // The profile's ratings choose the service, where they allow the nodes at all.
        let by_rules = self.rules(false).filter(|rules| {
            nodes.iter().all(|node| rules.route(&self.freed, self.overlay, *node, self.distance_km(*node)).is_ok())
        });
        let (rules, ship_to) = (by_rules.or_else(|| self.rules(true)), self.order.ship_to.clone().unwrap_or_default());
        let (overlay, wanted, rules) = (self.overlay, &self.wanted[..], rules.as_ref());
        let offer = Offer { overlay, wanted, ship_to: &ship_to, may: |_| true, ships: &[], less: |_| 0, rules };
        let candidates = self.freed.chosen(&offer, nodes.clone(), nodes.len());
        let answer = Answer { takes: Vec::new(), cost: candidates.problem.cost(&takes), lower_bound: 0 };
        let summary = self.freed.summary(rules, &candidates, &takes, &answer, 0);
        SourcingSummary { gap_ppm: if summary.proven_optimal { 0 } else { i64::MAX }, ..summary }
    }

    /// Why a node can't ship the order even by people's choice, apart from stock.
    fn obstacle(&self, node: u32) -> Option<&'static str> {
        if self.state.recovery.is_fenced(node) || self.state.nodes[node].marks.gone {
            return Some("is recovering, or was given up as lost");
        }
        Some(match self.rules(true)?.route(&self.freed, self.overlay, node, self.distance_km(node)).err()? {
            Fence::Paused => "is paused",
            Fence::Closed => "is closed, or closes before the parcel would leave",
            Fence::Pickup => "is not where the customer picks the order up",
            Fence::Hazardous => "has no carrier that takes hazardous goods to the customer",
            Fence::Capacity => "has no capacity left in the coming days",
            _ => "has no carrier that delivers to the customer by the order's service",
        })
    }

    /// The refusal of chosen nodes: an obstacle says more than the shortage that it causes.
    fn refusal(&self, targets: &[u32], short: Reject) -> Reject {
        let obstacle = targets.iter().find_map(|node| Some((self.state.nodes.name(*node), self.obstacle(*node)?)));
        obstacle.map_or(short, |(node, why)| {
            Reject::new(Reason::InsufficientRights, format!("{node} {why}")).field("to_nodes")
        })
    }
}

fn too_many(rules: Option<&Rules<'_>>) -> Reject {
    let most = rules.and_then(Rules::most_shipments).map_or(0, |(most, _)| most);
    let message = format!("it would take more parcels than the {most} that the rules allow");
    Reject::new(Reason::TooManyShipments, message).field("order_id")
}

/// Nodes that have shipped for an order or will, without the open units of the allocations in `leaving`. Substitutes count, and units that were
/// asked back don't.
pub(super) fn parcel_nodes(state: &State, order: u32, leaving: &[u32]) -> Vec<u32> {
    let (leaving, mut nodes) = (leaving.iter().collect::<BTreeSet<_>>(), BTreeSet::new());
    for (_, line) in state.orders.lines_of(&state.orders[order]) {
        for (index, allocation) in state.orders.indexed_allocations_of(line) {
            let stays = !leaving.contains(&index);
            if allocation.shipped > 0 || (stays && allocation.unasked() + state.holds.reroutes.kept(index) > 0) {
                nodes.insert(allocation.node);
            }
            nodes.extend(state.recovery.broken.substitutes_of(index).map(|(node, _)| node).filter(|_| stays));
        }
    }
    nodes.into_iter().collect()
}

//! Builds a sourcing problem from the state, and turns its solution into promises.

use smallvec::SmallVec;
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::{HandlingCosts, NodeCosts, SourcingCost, SourcingSummary};
use stockmesh_types::Quantity;

use super::Overlay;
use super::atlas::{Found, Load};
use super::distance::{Direction, kilometres};
use super::rules::{Route, Rules, whole};
use super::sourcing::{self, Answer, Cost, MICRO, Need, Problem, Shipper, Take, started_kg};
use crate::State;
use crate::records::Cell;

/// About one value for each line of an order. A usual order needs no allocation.
pub(super) type PerLine<T> = SmallVec<T, 4>;

/// Units of one stock key that an order wants.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    /// `None`: the stock key was never granted or ordered, so it has no units.
    pub key: Option<u32>,
    pub weight_grams: i64,
    pub quantity: Quantity,
    /// Units that the queue leaves: waiting lines go first.
    pub at_most: Quantity,
}

/// A problem, with the nodes that its positions refer to.
pub(crate) struct Candidates {
    pub problem: Problem,
    /// By node of the problem: dense index in the state, and distance.
    pub nodes: Vec<(u32, i64)>,
    /// Nodes whose cost was looked at. The others can't be part of a better answer.
    pub considered: usize,
    /// How each node ships its part, if network data applies; otherwise empty.
    pub routes: Vec<Option<Route>>,
    /// By need: the amount added to bids for the search, because some are below 0. Empty: none.
    pub marked_down: Vec<Cost>,
    /// The available units need more shipments than the profile allows, and the profile refuses such orders.
    pub refused: bool,
}

/// Where wanted units may come from.
pub(crate) struct Offer<'a, M, L> {
    pub overlay: &'a Overlay,
    pub wanted: &'a [Wanted],
    pub ship_to: &'a Place,
    /// Tells whether a node may be asked.
    pub may: M,
    /// Nodes that already ship for the order. Another line costs them no extra shipment.
    pub ships: &'a [u32],
    /// Units of a node, by dense index, that are taken in addition to the overlay's.
    pub less: L,
    /// Rules of the network data for the order; `None`: there are none.
    pub rules: Option<&'a Rules<'a>>,
}

/// Maximum cells of a stock key for which all cells are compared. With more, only the cheapest for each need are compared, and the answer states its
/// gap to a lower bound over all nodes.
const WEIGHED: usize = 64;

/// Cells compared for a larger stock key: the cheapest that have all units of a need, and the cheapest that have any.
const HAVING_ALL: usize = 8;
const HAVING_ANY: usize = 16;

impl<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity> Offer<'_, M, L> {
    /// Units of a need that a node can ship.
    pub(super) fn available(&self, state: &State, need: usize, node: u32) -> Quantity {
        let Some(key) = self.wanted[need].key else { return 0 };
        let free = state.keys[key].cells.get_dense(node).map_or(0, Cell::free);
        if free <= 0 || !(self.may)(node) || state.recovery.is_fenced(node) {
            return 0;
        }
        let kept = self.rules.map_or(0, |rules| rules.kept_at(state, node)) + self.overlay.fetched(state, key, node);
        (free - self.overlay.taken(key, node) - (self.less)(node) - kept).max(0)
    }

    /// Units of a need to take: the wanted units, up to the available number. Too high if nodes with stock are excluded.
    fn take(&self, state: &State, need: usize) -> Quantity {
        let Wanted { key, quantity, at_most, weight_grams: _ } = self.wanted[need];
        let Some(key) = key else { return 0 };
        let wanted = quantity.min(at_most);
        let record = &state.keys[key];
        let taken = self.overlay.of_key(key);
        let mut had = state.recovery.free_of(record);
        if !taken.is_empty() && had - self.overlay.total(key) < wanted {
            // Units taken in flight may be gone already: they do not count twice.
            let gone = |(node, units): &(u32, Quantity)| {
                record.cells.get_dense(*node).map_or(0, |cell| cell.free().clamp(0, *units))
            };
            had -= taken.iter().map(gone).sum::<Quantity>();
        }
        wanted.min(had).max(0)
    }
}

impl State {
    pub(crate) fn direction_of(&self, node: u32) -> Direction {
        let record = &self.nodes[node];
        *record.direction.get_or_init(|| self.direction_to(&record.fixed.place))
    }

    /// The best answer for the wanted units, with the nodes that it was chosen from.
    ///
    /// The answer is proven optimal over all nodes in two cases. Either it is one shipment that two could not beat, or the problem is of ordinary
    /// size and no stock key has more than [`WEIGHED`] cells. Otherwise the answer's gap holds over all nodes.
    pub(crate) fn source<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
    ) -> (Candidates, Answer) {
        if let Some(rules) = offer.rules {
            return self.source_by(offer, rules);
        }
        let wanted = offer.wanted;
        let takes: PerLine<Quantity> = (0..wanted.len()).map(|need| offer.take(self, need)).collect();
        if takes.iter().all(|take| *take == 0) {
            let nothing = self.problem(offer, &takes, &[], 0, Direction::default());
            let answer = sourcing::solve(&nothing.problem);
            return (nothing, answer);
        }
        let mut atlas = offer.overlay.atlas.borrow_mut();
        let view = atlas.seen_from(self, offer.ship_to);
        let load = |need: usize| Load {
            grams: i128::from(takes[need]) * i128::from(wanted[need].weight_grams),
            units: i128::from(takes[need]),
        };
        let whole = (0..wanted.len())
            .map(load)
            .fold(Load::default(), |sum, load| Load { grams: sum.grams + load.grams, units: sum.units + load.units });
        let has_all = |node: u32| {
            let needs = takes.iter().enumerate().filter(|(_, take)| **take > 0);
            needs.into_iter().all(|(need, take)| offer.available(self, need, node) >= *take)
        };
        let Found { best, looked_at } = view.cheapest(whole, offer.ships, has_all);
        let two_fixed = match offer.ships {
            [] => view.two_fixed,
            [_] => view.least_fixed,
            [_, _, ..] => 0,
        };
        let two_or_more = two_fixed + view.smooth_floor(whole);
        if let Some((node, cost)) = best.filter(|(_, cost)| *cost <= two_or_more) {
            let alone = self.problem(offer, &takes, &[node], looked_at, view.to());
            let takes = takes.iter().enumerate().filter(|(_, take)| **take > 0);
            let takes = takes.map(|(need, units)| Take { need, node: 0, units: *units }).collect();
            return (alone, Answer { takes, cost, lower_bound: cost });
        }
        let keys = || wanted.iter().filter_map(|of| of.key).map(|key| &self.keys[key]);
        if keys().all(|key| key.cells.len() <= WEIGHED) {
            let all = self.all_nodes(offer, view.to());
            let answer = sourcing::solve(&all.problem);
            return (all, answer);
        }
        let mut few: Vec<u32> = best.iter().map(|(node, _)| *node).collect();
        few.extend(offer.ships);
        for (need, take) in takes.iter().enumerate().filter(|(_, take)| **take > 0) {
            few.extend(view.cheapest_few(load(need), HAVING_ALL, |node| offer.available(self, need, node) >= *take));
            few.extend(view.cheapest_few(load(need), HAVING_ANY, |node| offer.available(self, need, node) > 0));
        }
        few.sort_unstable();
        few.dedup();
        let considered = looked_at.max(few.len());
        let weighed = self.problem(offer, &takes, &few, considered, view.to());
        let covered = |need: usize| {
            let nodes = 0..weighed.nodes.len();
            nodes.map(|node| weighed.problem.available(need, node)).sum::<Quantity>() >= takes[need]
        };
        if !(0..takes.len()).all(covered) {
            // Scattered over more nodes than were picked: all of them, however long it takes.
            let all = self.all_nodes(offer, view.to());
            let answer = sourcing::solve(&all.problem);
            return (all, answer);
        }
        let mut answer = sourcing::solve(&weighed.problem);
        // Shipments of one node were all looked at; no other answer is cheaper than this.
        answer.lower_bound = answer.lower_bound.min(two_or_more);
        (weighed, answer)
    }

    /// The problem with all nodes that have any of the wanted units.
    pub(super) fn all_nodes<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
        to: Direction,
    ) -> Candidates {
        let keys = offer.wanted.iter().filter_map(|of| of.key).map(|key| &self.keys[key]);
        let mut nodes: Vec<u32> = keys.flat_map(|key| key.cells.iter()).map(|(node, _)| *node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.retain(|node| (0..offer.wanted.len()).any(|need| offer.available(self, need, *node) > 0));
        if let Some(rules) = offer.rules {
            nodes.retain(|node| {
                rules.route(self, offer.overlay, *node, kilometres(self.direction_of(*node), to)).is_ok()
            });
        }
        let had = |need: usize| nodes.iter().map(|node| offer.available(self, need, *node)).sum::<Quantity>();
        let takes: Vec<Quantity> = (0..offer.wanted.len())
            .map(|need| offer.wanted[need].quantity.min(offer.wanted[need].at_most).min(had(need)).max(0))
            .collect();
        let considered = nodes.len();
        self.problem(offer, &takes, &nodes, considered, to)
    }

    /// The problem with nodes that were chosen already, to tell their costs.
    pub(super) fn chosen<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
        nodes: Vec<u32>,
        considered: usize,
    ) -> Candidates {
        let takes: Vec<Quantity> = offer.wanted.iter().map(|of| of.quantity).collect();
        self.problem(offer, &takes, &nodes, considered, self.direction_to(offer.ship_to))
    }

    /// The problem with these nodes.
    fn problem<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
        takes: &[Quantity],
        nodes: &[u32],
        considered: usize,
        to: Direction,
    ) -> Candidates {
        let wanted = offer.wanted.iter().zip(takes);
        let needs = wanted.map(|(of, take)| Need { take: *take, weight_grams: of.weight_grams }).collect();
        let needs_and_nodes = (0..offer.wanted.len()).flat_map(|need| nodes.iter().map(move |node| (need, *node)));
        let available = needs_and_nodes.map(|(need, node)| offer.available(self, need, node)).collect();
        let nodes: Vec<(u32, i64)> =
            nodes.iter().map(|node| (*node, kilometres(self.direction_of(*node), to))).collect();
        let shippers = nodes.iter().map(|(node, distance_km)| {
            let mut shipper = shipper(&self.nodes[*node].fixed.costs, *distance_km);
            if offer.ships.contains(node) {
                shipper.fixed = 0;
            }
            shipper
        });
        let problem = Problem { needs, nodes: shippers.collect(), available, bids: Vec::new() };
        let mut candidates =
            Candidates { problem, nodes, considered, routes: Vec::new(), marked_down: Vec::new(), refused: false };
        if let Some(rules) = offer.rules {
            self.apply_rules(offer, rules, &mut candidates);
        }
        candidates
    }

    /// The answer as an API message. Parts are rounded by node, and the total is their sum.
    pub(crate) fn summary(
        &self,
        rules: Option<&Rules<'_>>,
        candidates: &Candidates,
        takes: &[Take],
        answer: &Answer,
        short: Quantity,
    ) -> SourcingSummary {
        let problem = &candidates.problem;
        let mut total = 0i64;
        let mut used: PerLine<usize> = takes.iter().map(|take| take.node).collect();
        used.sort_unstable();
        used.dedup();
        let mut chosen: Vec<SourcingCost> = Vec::with_capacity(used.len());
        for local in used {
            let (node, distance_km) = &candidates.nodes[local];
            let (mut units, mut grams) = (0, 0i128);
            for take in takes.iter().filter(|take| take.node == local) {
                units += take.units;
                grams += i128::from(take.units) * i128::from(problem.needs[take.need].weight_grams);
            }
            let NodeCosts {
                handling_per_shipment_minor,
                handling_per_unit_minor,
                parcel_fixed_minor,
                parcel_per_kg_minor,
                parcel_per_kg_1000km_minor,
            } = self.nodes[*node].fixed.costs;
            let by_distance = grams * i128::from(*distance_km) * i128::from(parcel_per_kg_1000km_minor);
            let shipment = i128::from(parcel_fixed_minor)
                + i128::from(parcel_per_kg_minor) * started_kg(grams)
                + (by_distance + MICRO / 2) / MICRO;
            let handling =
                i128::from(handling_per_shipment_minor) + i128::from(handling_per_unit_minor) * i128::from(units);
            let mut part = SourcingCost {
                node: self.nodes.name(*node),
                units,
                shipment_minor: saturate(shipment),
                handling_minor: saturate(handling),
                distance_km: *distance_km,
                ..SourcingCost::default()
            };
            if let Some((rules, route)) = rules.zip(candidates.routes.get(local).and_then(Option::as_ref)) {
                rules.describe(route, &mut part, grams, &handling_of(&self.nodes[*node].fixed.costs));
                part.tier = rules.tier(self, *node);
                let raised = |need: usize| candidates.marked_down.get(need).copied().unwrap_or(0);
                let bid = |take: &&Take| Cost::from(take.units) * (problem.bid(take.need, local) - raised(take.need));
                part.bid_minor = whole(takes.iter().filter(|take| take.node == local).map(|take| bid(&take)).sum());
            }
            let SourcingCost { shipment_minor, handling_minor, rating_minor, bid_minor, .. } = part;
            for minor in [shipment_minor, handling_minor, rating_minor, bid_minor] {
                total = total.saturating_add(minor);
            }
            chosen.push(part);
        }
        // The amount added to bids for the search is no cost: it stands in every answer alike.
        let raised = takes
            .iter()
            .map(|take| Cost::from(take.units) * candidates.marked_down.get(take.need).copied().unwrap_or(0));
        let raised: Cost = raised.sum();
        let answer =
            &Answer { takes: Vec::new(), cost: answer.cost - raised, lower_bound: answer.lower_bound - raised };
        let (profile, network_version) = rules.map(Rules::names).unwrap_or_default();
        let dated = !chosen.is_empty() && chosen.iter().all(|part| !part.delivery_date.is_empty());
        // Dates as text sort as dates.
        let delivery_date = chosen.iter().map(|part| part.delivery_date.as_str()).max().filter(|_| dated);
        SourcingSummary {
            delivery_date: delivery_date.unwrap_or_default().to_owned(),
            profile,
            network_version,
            // Told with the answer, and never logged.
            place_assumed: String::new(),
            rule: rules.and_then(Rules::rule).map(|rule| rule.name.clone()).unwrap_or_default(),
            runner_up: Vec::new(),
            passed_over: Vec::new(),
            chosen,
            total_minor: total,
            proven_optimal: answer.proven(),
            gap_ppm: answer.gap_ppm(),
            short_units: short,
            candidates: u32::try_from(candidates.considered).unwrap_or(u32::MAX),
        }
    }
}

fn saturate(cost: i128) -> i64 {
    i64::try_from(cost).unwrap_or(i64::MAX)
}

/// A node's handling costs, as registered.
pub(super) fn handling_of(costs: &NodeCosts) -> HandlingCosts {
    HandlingCosts {
        per_shipment_minor: costs.handling_per_shipment_minor,
        per_unit_minor: costs.handling_per_unit_minor,
    }
}

fn shipper(costs: &NodeCosts, distance_km: i64) -> Shipper {
    let NodeCosts {
        handling_per_shipment_minor,
        handling_per_unit_minor,
        parcel_fixed_minor,
        parcel_per_kg_minor,
        parcel_per_kg_1000km_minor,
    } = *costs;
    Shipper::new(
        (Cost::from(handling_per_shipment_minor) + Cost::from(parcel_fixed_minor)) * MICRO,
        Cost::from(parcel_per_kg_minor) * MICRO,
        // A gram over a kilometre is a millionth of a kilogram over 1,000 km.
        Cost::from(distance_km) * Cost::from(parcel_per_kg_1000km_minor),
        Cost::from(handling_per_unit_minor) * MICRO,
    )
}

//! Sources an order by the network data (sites, carriers, sourcing rules). Every node with stock gets a shipping route. Exclusion rules (*fences*)
//! remove some nodes, and the search compares the rest.

use stockmesh_proto::coordinator::v1::SplitFallback;
use stockmesh_types::Quantity;

use super::candidates::{Candidates, Offer, handling_of};
use super::rules::Rules;
use super::sourcing::{self, Answer, Cost, Problem, fewer_units, solve_within};
use crate::State;

/// Maximum nodes that are all compared. With more, only the cheapest for each need are compared, and the answer states its gap to a bound over all
/// nodes.
const WEIGHED: usize = 64;

/// Nodes compared in a larger problem: the cheapest that have all units of a need, and the cheapest that have any.
const HAVING_ALL: usize = 6;
const HAVING_ANY: usize = 10;

impl State {
    /// Routes, rates and bid prices of the nodes of a problem.
    pub(super) fn apply_rules<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
        rules: &Rules<'_>,
        candidates: &mut Candidates,
    ) {
        let Candidates { problem, nodes, routes, marked_down, .. } = candidates;
        let heaviest = problem.grams();
        for (shipper, (node, distance_km)) in problem.nodes.iter_mut().zip(nodes.iter()) {
            // A part that is kept already stays where it is, whatever keeps the node out now.
            let route = rules.route(self, offer.overlay, *node, *distance_km).ok();
            if let Some(route) = &route {
                let handling = handling_of(&self.nodes[*node].fixed.costs);
                let ruled = rules.shipper(route, shipper.clone(), &handling, *distance_km, heaviest);
                *shipper = ruled;
                if offer.ships.contains(node) {
                    // The parcel leaves anyway: only its price by the gram counts.
                    shipper.fixed = 0;
                    shipper.tariff = None;
                }
            }
            routes.push(route);
        }
        if !self.network.bids().is_empty() {
            let (keys, nodes) = (offer.wanted.iter().map(|of| of.key), &*nodes);
            let bid = |key: Option<u32>, node: u32| key.map_or(0, |key| rules.bid(self, key, node));
            problem.bids = keys.flat_map(|key| nodes.iter().map(move |(node, _)| bid(key, *node))).collect();
            // The search takes no cost below 0. Every answer has as many units of a need: a surcharge at all nodes
            // changes no choice.
            *marked_down = problem
                .bids
                .chunks_mut(nodes.len().max(1))
                .map(|of_need| {
                    let least = of_need.iter().copied().min().unwrap_or(0).min(0);
                    of_need.iter_mut().for_each(|bid| *bid -= least);
                    -least
                })
                .collect();
        }
    }

    /// The best answer by the rules, with the nodes that it was chosen from.
    pub(super) fn source_by<M: Fn(u32) -> bool, L: Fn(u32) -> Quantity>(
        &self,
        offer: &Offer<'_, M, L>,
        rules: &Rules<'_>,
    ) -> (Candidates, Answer) {
        let mut all = self.all_nodes(offer, self.direction_to(offer.ship_to));
        let over_all = (all.nodes.len() > WEIGHED).then(|| floor(&all.problem));
        if over_all.is_some() {
            let few = cheapest(&all.problem);
            let covered = |need: usize| {
                few.iter().map(|node| all.problem.available(need, *node)).sum::<Quantity>()
                    >= all.problem.needs[need].take
            };
            // Scattered over more nodes than were picked: all of them, however long it takes.
            if (0..all.problem.needs.len()).all(covered) {
                all.problem = all.problem.only(&few);
                all.nodes = few.iter().map(|node| all.nodes[*node]).collect();
                all.routes = few.iter().map(|node| all.routes[*node].take()).collect();
            }
        }
        let mut answer = sourcing::solve(&all.problem);
        if let Some((most, fallback)) = rules.most_shipments().filter(|(most, _)| answer.nodes() > *most) {
            match solve_within(&all.problem, most) {
                Some(fewer) => answer = fewer,
                None => match fallback {
                    SplitFallback::Unspecified | SplitFallback::Split => {}
                    SplitFallback::Refuse => all.refused = true,
                    SplitFallback::Short => {
                        all.problem = fewer_units(&all.problem, most);
                        answer = sourcing::solve(&all.problem);
                        if most > 1 {
                            // The nodes were picked one after the other.
                            answer.lower_bound = answer.lower_bound.min(0);
                        }
                    }
                },
            }
        }
        if let Some(floor) = over_all {
            answer.lower_bound = answer.lower_bound.min(floor);
        }
        (all, answer)
    }
}

/// Lower bound on the cost of any answer, with one shipment or several.
fn floor(problem: &Problem) -> Cost {
    let several = problem.two_fixed() + problem.relaxed_over_all();
    problem.best_alone().map_or(several, |(_, cost)| cost.min(several))
}

/// The cheapest nodes for each need, and the cheapest node for the whole order.
fn cheapest(problem: &Problem) -> Vec<usize> {
    let mut few: Vec<usize> = problem.best_alone().map(|(node, _)| node).into_iter().collect();
    for (need, of) in problem.needs.iter().enumerate().filter(|(_, need)| need.take > 0) {
        let mut having: Vec<usize> =
            (0..problem.nodes.len()).filter(|node| problem.available(need, *node) > 0).collect();
        having.sort_by_cached_key(|node| {
            (problem.nodes[*node].fixed + Cost::from(of.take) * problem.smooth_cost(need, *node), *node)
        });
        few.extend(having.iter().filter(|node| problem.available(need, **node) >= of.take).take(HAVING_ALL));
        few.extend(having.iter().take(HAVING_ANY));
    }
    few.sort_unstable();
    few.dedup();
    few
}

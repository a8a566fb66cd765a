//! Sources an order by the network data (sites, carriers, sourcing rules). Every node with stock gets a shipping route. Exclusion rules (*fences*)
//! remove some nodes, and the search compares the rest.

use stockmesh_types::Quantity;

use super::candidates::{Candidates, Offer, handling_of};
use super::rules::{Route, Rules};
use super::sourcing::Answer;
use super::tiers::{Choice, Site, choose};
use crate::State;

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
        let grams = all.problem.grams();
        let rank = |(node, route): (&(u32, i64), &Option<Route>)| Site {
            rank: route.as_ref().map(|route| rules.rank(self, *node, route, grams)).unwrap_or_default(),
            distance_km: node.1,
            ships: offer.ships.contains(&node.0),
        };
        let sites: Vec<Site> = all.nodes.iter().zip(&all.routes).map(rank).collect();
        let limit = rules.most_shipments().map(|(most, fallback)| (most.saturating_sub(offer.ships.len()), fallback));
        let Choice { answer, refused } = choose(&all.problem, &sites, rules.rule(), limit);
        all.refused = refused;
        (all, answer)
    }
}

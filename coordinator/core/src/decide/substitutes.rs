//! Chooses *substitutes*: units at other nodes that replace the units of a broken promise. Substitutes are only reserved at first, because the
//! original node may still ship. They stay reserved until that node has answered the request to cancel.

use std::collections::BTreeMap;

use stockmesh_proto::raft::v1::{ReserveSubstitutes, Substitute};

use super::Overlay;
use super::backorders::awaits_its_node;
use super::candidates::{Offer, Wanted};
use super::moves::parcel_nodes;
use super::rules::Rules;
use crate::State;
use crate::validate::MAX_CELLS;

/// Stock keys that one step looks at.
const KEYS_AT_ONCE: usize = 1_024;

/// Substitutes for broken promises of stock keys that have free rights: at most `budget`, and never more than 256. Skips the node of the broken
/// promise, and nodes that declined the line. Scarce units go to channels by priority, and within a channel in commit order. `None`: nothing to do
/// now.
#[must_use]
pub fn substitutes(state: &State, overlay: &Overlay, budget: usize, now_ms: i64) -> Option<ReserveSubstitutes> {
    let budget = budget.min(MAX_CELLS);
    let mut substitutes = Vec::new();
    // Parcels of orders, with the substitutes of this step.
    let mut parcels: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    let mut waited = overlay.waited.borrow_mut();
    let keys = state.recovery.broken.substitutable().iter().filter(|(key, ())| !waited.rests(state, *key, now_ms));
    let keys: Vec<u32> = keys.take(KEYS_AT_ONCE).map(|(key, ())| *key).collect();
    for key in &keys {
        let record = &state.keys[*key];
        // Units that this step takes of the key, on top of proposals in flight.
        let mut taken: BTreeMap<u32, i64> = BTreeMap::new();
        let mut free = state.recovery.free_of(record) - overlay.total(*key);
        let wanting = state.recovery.broken.wanting_of(*key);
        let wanting: Box<dyn Iterator<Item = u32> + '_> = if state.network.terms().has_priorities() {
            Box::new(overlay.by_priority(state, wanting).into_iter())
        } else {
            Box::new(wanting)
        };
        let (before, mut in_vain) = (substitutes.len(), 0);
        for allocation in wanting {
            if free <= 0 {
                break;
            }
            in_vain += 1;
            let broken = state.orders.allocation(allocation);
            let line = state.orders.line(broken.line);
            if awaits_its_node(state, line) {
                continue;
            }
            let order = State::order_body(&state.orders[line.order]);
            let ship_to = order.ship_to.clone().unwrap_or_default();
            // Its delivery terms were checked when it was placed; should the network data have lost them since, rates
            // count.
            let rules = Rules::of(state, &order, now_ms).unwrap_or_default();
            let units = state.unsubstituted(allocation);
            let wanted = Wanted {
                key: Some(*key),
                weight_grams: state.items[record.item].weight_grams,
                quantity: units,
                at_most: units,
            };
            let may = |node| node != broken.node && !(line.excludes && state.excludes(line, node));
            let less = |node: u32| taken.get(&node).copied().unwrap_or(0);
            let rules = rules.as_ref();
            let ships = parcels.entry(line.order).or_insert_with(|| parcel_nodes(state, line.order, &[]));
            let offer = Offer { overlay, wanted: &[wanted], ship_to: &ship_to, may, ships, less, rules };
            let (candidates, answer) = state.source(&offer);
            if candidates.refused {
                continue;
            }
            for take in answer.takes {
                if substitutes.len() >= budget {
                    return Some(ReserveSubstitutes { substitutes });
                }
                let node_index = candidates.nodes[take.node].0;
                *taken.entry(node_index).or_default() += take.units;
                free -= take.units;
                if !ships.contains(&node_index) {
                    ships.push(node_index);
                }
                let allocation = Some(broken.id.into());
                substitutes.push(Substitute { allocation, node_index, quantity: take.units });
            }
        }
        if substitutes.len() == before && overlay.total(*key) == 0 {
            waited.let_rest(state, *key, in_vain, now_ms);
        }
    }
    (!substitutes.is_empty()).then_some(ReserveSubstitutes { substitutes })
}

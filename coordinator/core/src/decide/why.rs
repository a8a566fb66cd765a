//! The record of why an order ships from its sites: the next best way, and what kept out the sites nearest to the customer.
//!
//! It is logged with the decision, because stock and rules change within minutes. It costs a second search, so it is kept only where network data or
//! a desk gives it a reader. Must not know: how it is shown.

use stockmesh_proto::common::v1::{NodeKind, Order};
use stockmesh_proto::coordinator::v1::{Fence, PassedOverNode, SourcingSummary};
use stockmesh_types::{Quantity, Reject};

use super::Overlay;
use super::candidates::{Offer, Wanted};
use super::distance::kilometres;
use super::order::wanted;
use super::rules::Rules;
use crate::State;
use crate::network_data::ROUTING_LEVEL;

/// Sites whose reasons are recorded.
const NEAREST: usize = 5;

/// Adds the runner-up and the reasons of the nearest sites to an order's first decision.
pub(super) fn record(
    state: &State,
    overlay: &Overlay,
    order: &Order,
    sourcing: &mut SourcingSummary,
    now_ms: i64,
) -> Result<(), Reject> {
    let has_reader = !state.feeds.desks().is_empty() || !state.network.terms().is_empty();
    let is_pickup = order.delivery.as_ref().is_some_and(|delivery| !delivery.pickup_node.is_empty());
    let Some(ship_to) = &order.ship_to else { return Ok(()) };
    if !has_reader || is_pickup || state.feature_level() < ROUTING_LEVEL {
        return Ok(());
    }
    let (mut wanted, _) = wanted(state, overlay, order)?;
    let rules = Rules::of(state, order, now_ms)?;
    let rules = rules.as_ref();
    if let Some(rules) = rules {
        rules.adjust(state, overlay, &mut wanted);
    }
    let units: Quantity = sourcing.chosen.iter().map(|part| part.units).sum();
    let main = sourcing.chosen.iter().max_by_key(|part| part.units).and_then(|part| state.nodes.find(&part.node));
    let offer =
        Offer { overlay, wanted: &wanted, ship_to, may: |node| Some(node) != main, ships: &[], less: |_| 0, rules };
    if main.is_some() {
        let (candidates, answer) = state.source(&offer);
        if !candidates.refused && answer.takes.iter().map(|take| take.units).sum::<Quantity>() == units {
            sourcing.runner_up = state.summary(rules, &candidates, &answer.takes, &answer, 0).chosen;
        }
    }

    let to = state.direction_to(ship_to);
    let is_shown = |name: &str| sourcing.chosen.iter().chain(&sourcing.runner_up).any(|part| part.node == name);
    let others = (0..).zip(state.nodes.iter()).filter(|(_, record)| {
        !record.marks.gone && record.fixed.kind != NodeKind::MarketplaceWarehouse && !is_shown(record.id.as_str())
    });
    let mut nearest: Vec<(i64, u32)> =
        others.map(|(node, _)| (kilometres(state.direction_of(node), to), node)).collect();
    nearest.sort_unstable();
    let last_tier = sourcing.chosen.iter().map(|part| part.tier).max().unwrap_or(0);
    let passed_over = nearest.into_iter().take(NEAREST).map(|(distance_km, node)| {
        let had = |(need, of): (usize, &Wanted)| offer.available(state, need, node).min(of.quantity);
        let had: Quantity = wanted.iter().enumerate().map(had).sum();
        let rank = rules.and_then(|rules| {
            let route = rules.route(state, overlay, node, distance_km).ok()?;
            Some(rules.rank(state, (node, distance_km), &route, 0))
        });
        let rank = rank.unwrap_or_default();
        let keeps_day = rules.and_then(Rules::rule).is_some_and(|rule| rule.keep_day);
        let (fence, units) = match state.fence(overlay, rules, &wanted, node, distance_km) {
            Some(fence @ (Fence::Shelf | Fence::SafetyStock)) => (fence, rules.map_or(0, |of| of.kept_at(state, node))),
            Some(fence) => (fence, 0),
            // Other channels, waiting orders or pickups have its units.
            None if had == 0 || main.is_none() => (Fence::NothingFree, 0),
            None if rank.tier > last_tier => (Fence::LaterTier, 0),
            None if had < units => (Fence::Partial, had),
            None if rank.is_full => (Fence::Capacity, 0),
            None if rank.is_unpriced => (Fence::Service, 0),
            None if keeps_day && rank.tier < last_tier => (Fence::Late, 0),
            None => (Fence::Dearer, 0),
        };
        let distance_km = u32::try_from(distance_km).unwrap_or(0);
        PassedOverNode { node: state.nodes.name(node), fence: fence.into(), distance_km, units }
    });
    sourcing.passed_over = passed_over.collect();
    Ok(())
}

impl State {
    /// The reason for which a node can ship none of the wanted units; `None`: it could ship some.
    pub(super) fn fence(
        &self,
        overlay: &Overlay,
        rules: Option<&Rules<'_>>,
        wanted: &[Wanted],
        node: u32,
        distance_km: i64,
    ) -> Option<Fence> {
        let free = |key: u32| Some(self.keys.cell(key, node)?.free() - overlay.taken(key, node));
        let most_free = wanted.iter().filter_map(|of| free(of.key?)).max();
        let ruled = rules.and_then(|rules| rules.route(self, overlay, node, distance_km).err());
        match most_free {
            _ if self.recovery.is_fenced(node) || self.nodes[node].marks.gone => Some(Fence::Unusable),
            _ if matches!(ruled, Some(Fence::Paused | Fence::Closed | Fence::Rule)) => ruled,
            None => Some(Fence::NoRights),
            Some(..=0) => Some(Fence::NothingFree),
            Some(free) if free <= self.shelf_units(node) => Some(Fence::Shelf),
            Some(free) if rules.is_some_and(|rules| free <= rules.kept_at(self, node)) => Some(Fence::SafetyStock),
            Some(_) => ruled,
        }
    }
}

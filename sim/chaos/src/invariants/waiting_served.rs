//! At rest no order waits while stock is free, unless rules, a closure or a hold keep the order from that stock. There is one more exception. If a node declined
//! an order for lack of capacity or time, stock may be kept for that order until the node's next day.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::coordinator::v1::{Cell, SplitFallback};
use stockmesh_proto::feed::v1::DeclineReason;
use stockmesh_proto::feed::v1::entry_body::Fact;

use super::super::world::World;
use super::super::{Broken, Checked};

/// Items that nodes declined for lack of capacity or time. Their units may be kept for the declined orders.
fn kept_for_tomorrow(world: &World) -> BTreeSet<String> {
    if !world.committed.has_offers() {
        return BTreeSet::new();
    }
    let shown = world.sites.iter().flat_map(|site| site.shown.iter().chain(&site.only_heard));
    let declined = shown.filter_map(|shown| match &shown.fact {
        Fact::AllocationDeclined(fact) => Some(fact),
        _ => None,
    });
    let for_now = declined.filter(|fact| matches!(fact.reason(), DeclineReason::NoCapacity | DeclineReason::Closed));
    for_now.filter_map(|fact| fact.stock_key.as_ref().map(|key| key.item.clone())).collect()
}

/// Units of a cell beyond those kept for pickup orders at that node.
fn spare(cell: &Cell, fetched: &[(String, StockKey, i64)]) -> i64 {
    let id = cell.id.clone().unwrap_or_default();
    let there = fetched.iter().filter(|(node, key, _)| *node == id.node && Some(key) == id.stock_key.as_ref());
    cell.free - there.map(|(_, _, units)| units).sum::<i64>()
}

pub(super) fn at_rest(world: &World) -> Checked {
    let state = &world.committed;
    let (data, _) = state.network_data();
    let of_profiles = data.profiles.iter().map(|profile| (profile.max_shipments, profile.fallback()));
    let mut limits = of_profiles.chain(data.rules.iter().map(|rule| (rule.max_shipments, rule.fallback())));
    if limits.any(|(most, fallback)| most > 0 && fallback == SplitFallback::Short) {
        // The rest of an order waits for the nodes that ship the rest of it.
        return Ok(());
    }
    let safety_stock = data.channels.iter().map(|channel| channel.safety_stock).max().unwrap_or(0);
    let kept = kept_for_tomorrow(world);
    let nodes = state.list_nodes(0, usize::MAX).items.into_iter();
    let closing: BTreeSet<String> = nodes.filter(|node| !node.closures.is_empty()).map(|node| node.node).collect();
    let mut waiting = Vec::new();
    for status in state.list_orders(0, usize::MAX, None).items {
        let order = status.order.unwrap_or_default();
        let pickup_node = order.delivery.map(|delivery| delivery.pickup_node).unwrap_or_default();
        for line in status.lines.iter().filter(|line| line.backordered > 0) {
            let stock_key = line.stock_key.clone().unwrap_or_default();
            waiting.push((order.order_id.clone(), pickup_node.clone(), stock_key, line.backordered));
        }
    }
    let fetched = waiting.iter().filter(|(_, node, ..)| !node.is_empty());
    let fetched: Vec<_> = fetched.map(|(_, node, key, units)| (node.clone(), key.clone(), *units)).collect();
    for (order_id, pickup_node, stock_key, units) in &waiting {
        if kept.contains(&stock_key.item) {
            continue;
        }
        let cells = state.list_cells(0, usize::MAX, None, Some(&stock_key.item)).items;
        let serves = |cell: &&Cell| {
            let id = cell.id.clone().unwrap_or_default();
            let there = if pickup_node.is_empty() { spare(cell, &fetched) } else { cell.free };
            let is_there = pickup_node.is_empty() || *pickup_node == id.node;
            id.stock_key.as_ref() == Some(stock_key)
                && is_there
                && !cell.fenced
                && !closing.contains(&id.node)
                && there > safety_stock
        };
        if let Some(cell) = cells.iter().find(serves) {
            let what = format!("{order_id} waits for {units} units of {stock_key:?}, and {cell:?} has free ones");
            return Err(Broken { invariant: "waiting_served", what });
        }
    }
    Ok(())
}

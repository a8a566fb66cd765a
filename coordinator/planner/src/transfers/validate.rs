//! Validates a request before anything is computed. Every refusal names its field.

use std::collections::BTreeSet;

use stockmesh_types::reject::{Reason, Reject};

use super::{ItemStock, MAX_GRAMS, MAX_ITEMS, MAX_LANES, MAX_NODES, Request};
use crate::curve::{MAX_MICRO, MAX_UNITS};

fn within(value: i64, least: i64, most: i64, field: &str) -> Result<(), Reject> {
    if (least..=most).contains(&value) {
        return Ok(());
    }
    Err(Reject::new(Reason::InvalidPlanInput, format!("{value} is not from {least} to {most}")).field(field))
}

fn count(value: usize, most: usize, field: &str) -> Result<(), Reject> {
    if value <= most {
        return Ok(());
    }
    Err(Reject::new(Reason::PlanTooLarge, format!("{value} are more than one plan takes: {most}")).field(field))
}

fn known(node: usize, nodes: usize, field: &str) -> Result<(), Reject> {
    if node < nodes {
        return Ok(());
    }
    let message = format!("node {node} is not among the plan's {nodes}, counted from 0");
    Err(Reject::new(Reason::InvalidPlanInput, message).field(field))
}

fn twice(field: &str, message: &str) -> Reject {
    Reject::new(Reason::InvalidPlanInput, message).field(field)
}

pub(super) fn request(request: &Request) -> Result<(), Reject> {
    count(request.nodes.len(), MAX_NODES, "nodes")?;
    count(request.lanes.len(), MAX_LANES, "lanes")?;
    count(request.items.len(), MAX_ITEMS, "items")?;
    within(request.no_return_days, 0, 3_650, "no_return_days")?;
    lanes(request)?;
    let mut seen = BTreeSet::new();
    for (index, item) in request.items.iter().enumerate() {
        let outer = || format!("items[{index}]");
        if !seen.insert(item.item.as_str()) {
            return Err(twice("item", &format!("item {:?} stands here twice", item.item)).within(&outer()));
        }
        stock(item, request.nodes.len()).map_err(|reject| reject.within(&outer()))?;
    }
    Ok(())
}

fn lanes(request: &Request) -> Result<(), Reject> {
    let nodes = request.nodes.len();
    let mut seen = BTreeSet::new();
    for (index, lane) in request.lanes.iter().enumerate() {
        let check = || {
            known(lane.from, nodes, "from")?;
            known(lane.to, nodes, "to")?;
            within(lane.each_micro, 0, MAX_MICRO, "each_micro")?;
            within(lane.per_kg_micro, 0, MAX_MICRO, "per_kg_micro")?;
            within(lane.minimum_units, 0, MAX_UNITS, "minimum_units")?;
            within(lane.capacity_grams.unwrap_or(0), 0, MAX_GRAMS, "capacity_grams")?;
            if lane.from == lane.to {
                return Err(twice("to", "a lane leads to another node"));
            }
            Ok(())
        };
        check().map_err(|reject| reject.within(&format!("lanes[{index}]")))?;
        if !seen.insert((lane.from, lane.to)) {
            let message = format!("there is another lane from node {} to node {}", lane.from, lane.to);
            return Err(twice("to", &message).within(&format!("lanes[{index}]")));
        }
    }
    Ok(())
}

fn stock(item: &ItemStock, nodes: usize) -> Result<(), Reject> {
    within(item.grams_each, 0, 1_000_000_000, "grams_each")?;
    within(item.pack_units, 0, 1_000_000, "pack_units")?;
    let mut seen = BTreeSet::new();
    let mut total = 0;
    for (index, stock) in item.nodes.iter().enumerate() {
        let outer = || format!("nodes[{index}]");
        let check = || {
            known(stock.node, nodes, "node")?;
            within(stock.on_hand, 0, MAX_UNITS, "on_hand")?;
            within(stock.movable, 0, stock.on_hand, "movable")?;
            within(stock.in_transit, 0, MAX_UNITS, "in_transit")?;
            stock.curve.check().map_err(|reject| reject.within("curve"))
        };
        check().map_err(|reject| reject.within(&outer()))?;
        if !seen.insert(stock.node) {
            return Err(twice("node", &format!("node {} stands here twice", stock.node)).within(&outer()));
        }
        total += stock.on_hand + stock.in_transit;
    }
    within(total, 0, MAX_UNITS, "nodes")?;
    for (index, moved) in item.recent.iter().enumerate() {
        let check = || {
            known(moved.from, nodes, "from")?;
            known(moved.to, nodes, "to")?;
            within(moved.days_ago, 0, 36_500, "days_ago")
        };
        check().map_err(|reject| reject.within(&format!("recent[{index}]")))?;
    }
    Ok(())
}

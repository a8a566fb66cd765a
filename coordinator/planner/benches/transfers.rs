//! Measures the time to plan 10,000 items over 50 nodes.
//!
//! `cargo bench -p stockmesh-planner`

#[path = "../examples/common/mod.rs"]
mod common;

use std::time::Instant;

use common::Dice;
use stockmesh_planner::demand::{Demand, UnitWorth};
use stockmesh_planner::transfers::{ItemStock, Lane, NodeStock, Request, plan};

const NODES: usize = 50;
const CENTERS: usize = 3;

fn lanes(dice: &mut Dice, every_pair: bool) -> Vec<Lane> {
    let mut lanes = Vec::new();
    for from in 0..NODES {
        for to in (0..NODES).filter(|to| *to != from) {
            // Centers reach all, stores reach the centers and the stores near by.
            let near = from / 5 == to / 5;
            if every_pair || from < CENTERS || to < CENTERS || near {
                let each_micro = 300_000 + dice.below(900_000) as i64;
                let (per_kg_micro, minimum_units, whole_packs, capacity_grams) = (0, 0, false, None);
                lanes.push(Lane { from, to, each_micro, per_kg_micro, minimum_units, whole_packs, capacity_grams });
            }
        }
    }
    lanes
}

fn item(dice: &mut Dice, index: usize) -> ItemStock {
    // Expected units over lead time and review, over all nodes: most items are slow.
    let rate = 5.0 * (dice.unit() * 4.5).exp();
    let worth = UnitWorth { hold_micro: 60_000, lost_micro: 2_000_000 + dice.below(20_000_000) as i64 };
    let nodes: Vec<NodeStock> = (0..NODES)
        .map(|node| {
            let mean = if node < CENTERS { rate / 10.0 } else { rate / 60.0 * (0.3 + 1.4 * dice.unit()) };
            let mean_milli = (mean * 1_000.0) as i64;
            let curve = Demand { mean_milli, variance_milli: mean_milli * 3 / 2 }.curve(worth).expect("within limits");
            let stock = if node < CENTERS { mean * 5.0 * dice.unit() } else { mean * 2.2 * dice.unit() };
            let on_hand = stock.round() as i64;
            NodeStock { node, on_hand, movable: on_hand, in_transit: 0, curve }
        })
        .collect();
    ItemStock {
        item: format!("item-{index}"),
        grams_each: 100 + dice.below(900) as i64,
        pack_units: 1 + 5 * dice.below(2) as i64,
        nodes,
        recent: Vec::new(),
    }
}

fn main() {
    let quick = std::env::args().any(|argument| argument == "--quick");
    let count = if quick { 500 } else { 10_000 };
    println!("{count} items, {NODES} nodes, one thread");
    println!(
        "{:<52} {:>9} {:>10} {:>10} {:>8} {:>9}",
        "lanes", "seconds", "us an item", "transfers", "gap %", "unproven"
    );
    let mut dice = Dice::new(7);
    let items: Vec<ItemStock> = (0..count).map(|index| item(&mut dice, index)).collect();
    let nodes: Vec<String> = (0..NODES).map(|node| format!("node-{node}")).collect();
    let measure = |name: &str, lanes: Vec<Lane>| {
        let name = format!("{} {name}", lanes.len());
        let request = Request { nodes: nodes.clone(), lanes, items: items.clone(), no_return_days: 0 };
        let start = Instant::now();
        let plan = plan(&request).expect("a plan");
        let seconds = start.elapsed().as_secs_f64();
        let gap = (plan.cost_micro - plan.bound_micro) as f64 / (plan.before_micro - plan.cost_micro).max(1) as f64;
        println!(
            "{name:<52} {seconds:>9.2} {:>10.0} {:>10} {:>8.3} {:>9}",
            seconds * 1e6 / count as f64,
            plan.proposals.len(),
            gap * 100.0,
            plan.unproven_items
        );
    };
    let mut dice = Dice::new(8);
    let plain = lanes(&mut dice, false);
    measure("lanes, single units", plain.clone());
    let packs = plain.iter().map(|lane| Lane { whole_packs: true, ..*lane }).collect();
    measure("lanes, packs of 1 or 6", packs);
    let lots = plain.iter().map(|lane| Lane { minimum_units: 3, ..*lane }).collect();
    measure("lanes, at least 3 units", lots);
    let trucks = plain.iter().map(|lane| Lane { capacity_grams: (lane.from < CENTERS).then_some(700_000), ..*lane });
    measure("lanes, trucks of 700 kg from the centers", trucks.collect());
    measure("lanes between every two nodes", lanes(&mut dice, true));
}

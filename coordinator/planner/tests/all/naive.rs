//! A planner that tries every plan, and a second implementation of the rules, written from their description.

use stockmesh_planner::transfers::{ItemStock, NodeStock, Plan, Request};

/// Cost of units at a node, one by one.
fn worth(stock: &NodeStock, units: i64) -> i128 {
    let single = stock.curve.steps.iter().flat_map(|step| (0..step.units).map(move |_| step.each_micro));
    let units = usize::try_from(units).expect("units are not negative");
    single.chain(std::iter::repeat(stock.curve.beyond_micro)).take(units).map(i128::from).sum()
}

/// Cost of an item when lanes carry these units.
fn cost(request: &Request, item: &ItemStock, units: &[i64]) -> i128 {
    let mut total = 0;
    for stock in &item.nodes {
        let mut there = stock.on_hand + stock.in_transit;
        for (lane, units) in request.lanes.iter().zip(units) {
            there += if lane.to == stock.node { *units } else { 0 };
            there -= if lane.from == stock.node { *units } else { 0 };
        }
        total += worth(stock, there);
    }
    for (lane, units) in request.lanes.iter().zip(units) {
        let by_weight = (i128::from(lane.per_kg_micro) * i128::from(item.grams_each) + 999) / 1_000;
        total += (i128::from(lane.each_micro) + by_weight) * i128::from(*units);
    }
    total
}

/// Rules that an item breaks, in words; empty: none.
fn broken(request: &Request, item: &ItemStock, units: &[i64]) -> Vec<String> {
    let mut broken = Vec::new();
    let mut say = |bad: bool, what: String| broken.extend(bad.then_some(what));
    for stock in &item.nodes {
        let leaving: i64 =
            request.lanes.iter().zip(units).filter(|(lane, _)| lane.from == stock.node).map(|(_, units)| *units).sum();
        say(leaving > stock.movable, format!("{leaving} leave {} of {}", stock.node, stock.movable));
    }
    for (lane, carried) in request.lanes.iter().zip(units).filter(|(_, units)| **units > 0) {
        let pack = if lane.whole_packs { item.pack_units.max(1) } else { 1 };
        say(carried % pack != 0, format!("{carried} are no packs of {pack}"));
        say(*carried < lane.minimum_units, format!("{carried} are fewer than {}", lane.minimum_units));
        let back = item.recent.iter().any(|moved| {
            let lately = request.no_return_days > 0 && moved.days_ago <= request.no_return_days;
            lately && moved.from == lane.to && moved.to == lane.from
        });
        say(back, format!("{} to {} moves back", lane.from, lane.to));
        let both = request
            .lanes
            .iter()
            .zip(units)
            .any(|(other, units)| *units > 0 && other.from == lane.to && other.to == lane.from);
        say(both, format!("{} and {} swap units", lane.from, lane.to));
    }
    broken
}

fn fits_trucks(request: &Request, loads: &[i64]) -> bool {
    request.lanes.iter().zip(loads).all(|(lane, load)| lane.capacity_grams.is_none_or(|most| *load <= most))
}

/// Every way to load the lanes with one item, its cost and its load in grams by lane.
fn ways(request: &Request, item: &ItemStock) -> Vec<(i128, Vec<i64>)> {
    let mut all: Vec<Vec<i64>> = vec![Vec::new()];
    for lane in &request.lanes {
        let movable = item.nodes.iter().find(|stock| stock.node == lane.from).map_or(0, |stock| stock.movable);
        all = all
            .iter()
            .flat_map(|before| (0..=movable).map(move |units| before.iter().copied().chain([units]).collect()))
            .collect();
    }
    let good = all.into_iter().filter(|units| broken(request, item, units).is_empty());
    good.map(|units| {
        let grams = units.iter().map(|units| units * item.grams_each).collect();
        (cost(request, item, &units), grams)
    })
    .collect()
}

/// Cost of the best of all plans.
pub fn best(request: &Request) -> i128 {
    let mut plans: Vec<(i128, Vec<i64>)> = vec![(0, vec![0; request.lanes.len()])];
    for item in &request.items {
        let ways = ways(request, item);
        let mut next = Vec::new();
        for (so_far, loads) in &plans {
            for (cost, grams) in &ways {
                let loads: Vec<i64> = loads.iter().zip(grams).map(|(a, b)| a + b).collect();
                if fits_trucks(request, &loads) {
                    next.push((so_far + cost, loads));
                }
            }
        }
        plans = next;
    }
    plans.into_iter().map(|(cost, _)| cost).min().expect("nothing need move")
}

/// Fails when a plan breaks a rule or misstates its cost.
pub fn keeps_the_rules(request: &Request, plan: &Plan) {
    let mut loads = vec![0; request.lanes.len()];
    let mut total = 0;
    for item in &request.items {
        let mut units = vec![0; request.lanes.len()];
        for proposal in plan.proposals.iter().filter(|proposal| proposal.item == item.item) {
            assert!(proposal.units > 0 && units[proposal.lane] == 0, "one proposal for each lane: {proposal:?}");
            let lane = &request.lanes[proposal.lane];
            assert_eq!((lane.from, lane.to), (proposal.from, proposal.to));
            units[proposal.lane] = proposal.units;
            loads[proposal.lane] += proposal.units * item.grams_each;
        }
        let broken = broken(request, item, &units);
        assert!(broken.is_empty(), "item {}: {broken:?}", item.item);
        total += cost(request, item, &units);
    }
    assert_eq!(plan.cost_micro, total);
    assert!(fits_trucks(request, &loads), "loads {loads:?}");
    for load in &plan.loads {
        assert_eq!(load.grams, loads[load.lane]);
    }
}

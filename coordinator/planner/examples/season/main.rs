//! Simulates a season of a distribution center and its stores under four transfer rules, with the same demand.
//!
//! `cargo run --release -p stockmesh-planner --example season [-- --seeds N]`
//!
//! Each week, goods in transit arrive and customers buy; unmet demand is lost. Transfers are then decided from the *sales* so far, and leave. The
//! season's stock starts in the center and in the stores, split by store size. No rule knows beforehand which store's customers like which item. The
//! center sells online too. The rules differ only in the units that they move:
//!
//! - do nothing;
//! - share equally: every week all nodes get the same number of units of each item;
//! - share by forecast: every week in proportion to each node's forecast;
//! - the planner, with the forecast as demand over lead time and review.

#[path = "../common/mod.rs"]
mod common;
mod world;

use stockmesh_planner::demand::{Demand, UnitWorth};
use stockmesh_planner::transfers::{ItemStock, Lane, NodeStock, RecentMove, Request, plan};
use world::{CENTER, ITEMS, NODES, WEEKS, World};

/// Cost of moving a unit, in micro: from the center, back to it, between stores.
const OUT_MICRO: i64 = 400_000;
const BACK_MICRO: i64 = 500_000;
const ACROSS_MICRO: i64 = 900_000;
/// Cost of holding a unit for a week.
const HOLD_MICRO: i64 = 30_000;
/// Days within which moved units do not move back.
const NO_RETURN_DAYS: i64 = 28;

#[derive(Clone, Copy, PartialEq)]
enum Way {
    Nothing,
    Equal,
    Forecast,
    Planner,
}

#[derive(Clone, Copy, Default)]
struct Tally {
    demand: i64,
    lost: i64,
    moved: i64,
    transfers: i64,
    lost_micro: i64,
    moving_micro: i64,
    hold_micro: i64,
}

impl Tally {
    fn add(&mut self, other: Self) {
        let Self { demand, lost, moved, transfers, lost_micro, moving_micro, hold_micro } = other;
        self.demand += demand;
        self.lost += lost;
        self.moved += moved;
        self.transfers += transfers;
        self.lost_micro += lost_micro;
        self.moving_micro += moving_micro;
        self.hold_micro += hold_micro;
    }
}

fn lane_micro(from: usize, to: usize) -> i64 {
    match (from, to) {
        (CENTER, _) => OUT_MICRO,
        (_, CENTER) => BACK_MICRO,
        _ => ACROSS_MICRO,
    }
}

/// Known data on one item: smoothed sales, units by node, latest moves.
struct Known {
    on_hand: [i64; NODES],
    arriving: [i64; NODES],
    /// Expected units a week, in thousandths.
    forecast_milli: [i64; NODES],
    moves: Vec<(usize, usize, usize)>,
}

impl Known {
    /// Simple exponential smoothing of sales. A sold-out week gives only a lower bound on demand.
    fn learn(&mut self, node: usize, sold: i64, sold_out: bool) {
        let forecast = &mut self.forecast_milli[node];
        if !sold_out || sold * 1_000 > *forecast {
            *forecast += (sold * 1_000 - *forecast) / 4;
        }
    }
}

/// Moves units from nodes above their target to nodes below it, from the center first.
fn towards(targets: [i64; NODES], on_hand: &[i64; NODES], arriving: &[i64; NODES]) -> Vec<(usize, usize, i64)> {
    let mut over: Vec<i64> =
        (0..NODES).map(|node| (on_hand[node] + arriving[node] - targets[node]).min(on_hand[node])).collect();
    let mut moves = Vec::new();
    for to in 0..NODES {
        for from in 0..NODES {
            let units = over[from].min(-over[to]);
            if units > 0 {
                over[from] -= units;
                over[to] += units;
                moves.push((from, to, units));
            }
        }
    }
    moves
}

fn decide(way: Way, world: &World, known: &[Known], week: usize) -> Vec<Vec<(usize, usize, i64)>> {
    let shares = |weights: &dyn Fn(&Known, usize) -> i64| -> Vec<Vec<(usize, usize, i64)>> {
        let each = known.iter().map(|of| {
            let total: i64 = of.on_hand.iter().sum::<i64>() + of.arriving.iter().sum::<i64>();
            let weight: i64 = (0..NODES).map(|node| weights(of, node)).sum::<i64>().max(1);
            let mut targets = [0; NODES];
            let mut left = total;
            for (node, target) in targets.iter_mut().enumerate() {
                *target = total * weights(of, node) / weight;
                left -= *target;
            }
            targets[CENTER] += left;
            towards(targets, &of.on_hand, &of.arriving)
        });
        each.collect()
    };
    match way {
        Way::Nothing => vec![Vec::new(); ITEMS],
        Way::Equal => shares(&|_, _| 1),
        Way::Forecast => shares(&|of, node| of.forecast_milli[node] + 1),
        Way::Planner => planned(world, known, week),
    }
}

fn planned(world: &World, known: &[Known], week: usize) -> Vec<Vec<(usize, usize, i64)>> {
    let pairs = (0..NODES).flat_map(|from| (0..NODES).map(move |to| (from, to))).filter(|(from, to)| from != to);
    let lane = |(from, to)| Lane {
        from,
        to,
        each_micro: lane_micro(from, to),
        per_kg_micro: 0,
        minimum_units: 0,
        whole_packs: false,
        capacity_grams: None,
    };
    let items = known.iter().enumerate().map(|(item, of)| {
        let nodes = (0..NODES).map(|node| {
            // Until next week's transfers arrive: two weeks of demand, more variable than Poisson since the forecast
            // errs.
            let mean_milli = of.forecast_milli[node] * world.ahead_milli(week) / 1_000;
            let demand = Demand { mean_milli, variance_milli: mean_milli * 3 / 2 };
            let worth = UnitWorth { hold_micro: 2 * HOLD_MICRO, lost_micro: world.margin_micro[item] };
            let curve = demand.curve(worth).expect("forecasts are within the planner's limits");
            let (on_hand, in_transit) = (of.on_hand[node], of.arriving[node]);
            NodeStock { node, on_hand, movable: on_hand, in_transit, curve }
        });
        let recent = of.moves.iter().map(|(from, to, when)| RecentMove {
            from: *from,
            to: *to,
            days_ago: (week - when) as i64 * 7,
        });
        let recent = recent.filter(|moved| moved.days_ago <= NO_RETURN_DAYS).collect();
        ItemStock { item: format!("item-{item}"), grams_each: 300, pack_units: 1, nodes: nodes.collect(), recent }
    });
    let request = Request {
        nodes: (0..NODES).map(|node| format!("node-{node}")).collect(),
        lanes: pairs.map(lane).collect(),
        items: items.collect(),
        no_return_days: NO_RETURN_DAYS,
    };
    let plan = plan(&request).expect("the season can be planned");
    let mut moves = vec![Vec::new(); ITEMS];
    let mut proposals = plan.proposals.iter().peekable();
    for (item, moves) in moves.iter_mut().enumerate() {
        while let Some(proposal) = proposals.next_if(|proposal| proposal.item == request.items[item].item) {
            moves.push((proposal.from, proposal.to, proposal.units));
        }
    }
    moves
}

fn play(way: Way, world: &World) -> Tally {
    let mut tally = Tally::default();
    let mut known: Vec<Known> = (0..ITEMS)
        .map(|item| Known {
            on_hand: world.opening[item],
            arriving: [0; NODES],
            forecast_milli: world.first_forecast_milli[item],
            moves: Vec::new(),
        })
        .collect();
    for week in 0..WEEKS {
        for (item, of) in known.iter_mut().enumerate() {
            for node in 0..NODES {
                of.on_hand[node] += std::mem::take(&mut of.arriving[node]);
                let demand = world.demand[week][item][node];
                let sold = demand.min(of.on_hand[node]);
                of.on_hand[node] -= sold;
                of.learn(node, sold, of.on_hand[node] == 0);
                tally.demand += demand;
                tally.lost += demand - sold;
                tally.lost_micro += (demand - sold) * world.margin_micro[item];
            }
        }
        for (item, moves) in decide(way, world, &known, week).into_iter().enumerate() {
            for (from, to, units) in moves {
                known[item].on_hand[from] -= units;
                known[item].arriving[to] += units;
                known[item].moves.push((from, to, week));
                tally.moved += units;
                tally.transfers += 1;
                tally.moving_micro += units * lane_micro(from, to);
            }
        }
        let left: i64 = known.iter().flat_map(|of| of.on_hand.iter().chain(&of.arriving)).sum();
        tally.hold_micro += left * HOLD_MICRO;
    }
    tally
}

fn main() {
    let seeds = std::env::args().skip_while(|argument| argument != "--seeds").nth(1);
    let seeds: u64 = seeds.and_then(|seeds| seeds.parse().ok()).unwrap_or(10);
    let ways = [
        ("do nothing", Way::Nothing),
        ("share equally", Way::Equal),
        ("share by forecast", Way::Forecast),
        ("planner", Way::Planner),
    ];
    let mut tallies = [Tally::default(); 4];
    let (mut worse, mut unavoidable) = (0, 0);
    for seed in 1..=seeds {
        let world = World::new(seed);
        unavoidable += world.unavoidable();
        let mut costs = Vec::new();
        for (tally, (_, way)) in tallies.iter_mut().zip(ways) {
            let one = play(way, &world);
            costs.push(one.lost_micro + one.moving_micro + one.hold_micro);
            tally.add(one);
        }
        worse += usize::from(costs[..3].iter().any(|cost| *cost < costs[3]));
    }
    println!("{seeds} seasons of {WEEKS} weeks, {ITEMS} items, a center and {} stores; per season:", NODES - 1);
    println!(
        "{:<18} {:>8} {:>7} {:>9} {:>10} {:>11} {:>10} {:>9} {:>11}",
        "way", "lost", "lost %", "moved", "transfers", "lost margin", "moving", "holding", "cost"
    );
    let money = |micro: i64| format!("{:.0}", micro as f64 / 1e6 / seeds as f64);
    let per = |count: i64| format!("{:.0}", count as f64 / seeds as f64);
    for (tally, (name, _)) in tallies.iter().zip(ways) {
        println!(
            "{name:<18} {:>8} {:>7.2} {:>9} {:>10} {:>11} {:>10} {:>9} {:>11}",
            per(tally.lost),
            100.0 * tally.lost as f64 / tally.demand as f64,
            per(tally.moved),
            per(tally.transfers),
            money(tally.lost_micro),
            money(tally.moving_micro),
            money(tally.hold_micro),
            money(tally.lost_micro + tally.moving_micro + tally.hold_micro),
        );
    }
    println!("lost wherever the stock stands, since more of an item is asked for than there is: {}", per(unavoidable));
    println!("seasons in which another way costs less than the planner: {worse} of {seeds}");
    if worse > 0 {
        std::process::exit(1);
    }
}

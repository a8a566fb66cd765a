//! The value of bid prices over a stream of orders: the experiment of Jasin and Sinha (Operations Research 63/6, 2015).
//!
//! `cargo run --release -p stockmesh-planner --example order_stream [-- --instances N --sequences N --every ORDERS --carry SHARE]`
//!
//! There are 20 items, and 5 kinds of order of each size from 1 to 5. The 10,000 arrivals (some without an order) come from 10 regions, in proportion
//! to population. Each of 5 centers carries an item with probability 0.75. Shipping costs 8.759 per parcel, 0.423 per unit, and 0.000541 per unit and
//! mile. An order with unshipped units costs the price of two parcels. Each unshipped unit also costs twice as much as shipping a unit from the
//! farthest center. Every region's demand for an item is stocked at the nearest center that carries it. The stock is `T m + 0.5 sqrt(T m (1 - m))`,
//! rounded, where `T` is the number of arrivals and `m` is the center's expected demand for the item per arrival. The places are our own: ten large
//! cities, five towns with large warehouses.
//!
//! Prints the costs of rules that see one order at a time, and of the fluid LP with hindsight. Costs are relative to the bound of the fluid LP with
//! expected demand. Our LP chooses among complete ways to ship an order. The paper's LP allows fractions of units and parcels, so its bound is a
//! little lower. `tests/checkers/planner_highs.py` computes the paper's bound from the output of `--json` (each model with its costs), and prints the table
//! relative to that bound as well.

#[path = "../common/mod.rs"]
mod common;
mod experiment;

use experiment::Experiment;
use stockmesh_planner::bids::{Choice, Fluid, Kind, Model, NOBODY, choose};

struct Options {
    instances: u64,
    sequences: u64,
    every: usize,
    carry: f64,
    json: bool,
}

fn options() -> Result<Options, String> {
    let mut options = Options { instances: 30, sequences: 3, every: 250, carry: 0.75, json: false };
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        if argument == "--json" {
            options.json = true;
            continue;
        }
        let value = arguments.next().ok_or(format!("{argument} needs a value"))?;
        let whole = || value.parse::<u64>().map_err(|error| format!("{argument} {value}: {error}"));
        match argument.as_str() {
            "--instances" => options.instances = whole()?,
            "--sequences" => options.sequences = whole()?,
            "--every" => options.every = whole()?.max(1) as usize,
            "--carry" => options.carry = value.parse().map_err(|error| format!("{argument} {value}: {error}"))?,
            _ => return Err(format!("{argument} is not known")),
        }
    }
    Ok(options)
}

/// Picks for each item the nearest center that has it.
fn nearest(model: &Model, kind: &Kind, has: impl Fn(usize) -> bool) -> Vec<usize> {
    let near = |item: &usize| {
        let nodes = (0..model.nodes).filter(|node| has(model.cell(*node, *item)));
        nodes.min_by_key(|node| model.costs.unit_micro[*node][kind.region]).unwrap_or(NOBODY)
    };
    kind.items.iter().map(near).collect()
}

fn cost_micro(model: &Model, kind: &Kind, nodes: &[usize]) -> i64 {
    let costs = &model.costs;
    let unit = |node: usize| match node {
        NOBODY => (costs.short_order_micro[kind.region], costs.short_unit_micro[kind.region]),
        node => (costs.parcel_micro[node][kind.region], costs.unit_micro[node][kind.region]),
    };
    let parcel = |at: usize| if nodes[..at].contains(&nodes[at]) { 0 } else { unit(nodes[at]).0 };
    nodes.iter().enumerate().map(|(at, node)| unit(*node).1 + parcel(at)).sum()
}

/// Cost of a sequence when every order is shipped as `way` says.
fn play(
    experiment: &Experiment,
    sequence: &[Option<usize>],
    mut way: impl FnMut(usize, &[i64], &Kind) -> Vec<usize>,
) -> f64 {
    let model = &experiment.model;
    let mut stock = experiment.stock.clone();
    let mut cost = 0;
    for (time, kind) in sequence.iter().enumerate() {
        let Some(kind) = kind.map(|kind| &model.kinds[kind]) else { continue };
        let nodes = way(time, &stock, kind);
        for (item, node) in kind.items.iter().zip(&nodes).filter(|(_, node)| **node != NOBODY) {
            let left = &mut stock[model.cell(*node, *item)];
            assert!(*left > 0, "shipped what is not there");
            *left -= 1;
        }
        cost += cost_micro(model, kind, &nodes);
    }
    cost as f64
}

const NAMES: [&str; 5] = [
    "nearest center, item by item",
    "myopic, exact",
    "bid prices, solved once",
    "bid prices, solved again",
    "hindsight bound",
];

/// Cost of each rule in `NAMES`, in micro.
fn measure(
    experiment: &Experiment,
    sequence: &[Option<usize>],
    every: usize,
    fluid: &Fluid,
    first: &[i64],
) -> [f64; 5] {
    let model = &experiment.model;
    let none = vec![0; model.nodes * model.items];
    let exact =
        |stock: &[i64], kind: &Kind, prices: &[i64]| -> Choice { choose(model, kind, prices, |cell| stock[cell] > 0) };
    let by_distance = play(experiment, sequence, |_, stock, kind| nearest(model, kind, |cell| stock[cell] > 0));
    let myopic = play(experiment, sequence, |_, stock, kind| exact(stock, kind, &none).nodes);
    let once = play(experiment, sequence, |_, stock, kind| exact(stock, kind, first).nodes);
    let mut fluid = fluid.clone();
    let mut prices = first.to_vec();
    let mut solved_at = 0;
    let again = play(experiment, sequence, |time, stock, kind| {
        if time >= solved_at + every {
            solved_at = time;
            let expected = experiment.expected_millionths(sequence.len() - time);
            prices = fluid.solve(stock, &expected).expect("figures are in order").prices_micro;
        }
        exact(stock, kind, &prices).nodes
    });
    let mut arrived = vec![0; model.kinds.len()];
    for kind in sequence.iter().flatten() {
        arrived[*kind] += 1_000_000;
    }
    let hindsight = fluid.solve(&experiment.stock, &arrived).expect("figures are in order").bound_micro as f64;
    [by_distance, myopic, once, again, hindsight]
}

fn main() -> Result<(), String> {
    let options = options()?;
    let mut ratios: Vec<[f64; 5]> = Vec::new();
    let mut gap = 0.0f64;
    for instance in 1..=options.instances {
        let experiment = Experiment::new(instance, options.carry);
        let expected = experiment.expected_millionths(experiment::ARRIVALS);
        let mut fluid = Fluid::new(experiment.model.clone()).map_err(|reject| reject.to_string())?;
        let bids = fluid.solve(&experiment.stock, &expected).map_err(|reject| reject.to_string())?;
        gap = gap.max((bids.plan_micro - bids.bound_micro) as f64 / bids.bound_micro as f64);
        let mut mean = [0.0; 5];
        for sequence in 0..options.sequences {
            let sequence = experiment.sequence(sequence);
            let costs = measure(&experiment, &sequence, options.every, &fluid, &bids.prices_micro);
            for (mean, cost) in mean.iter_mut().zip(costs) {
                *mean += cost / options.sequences as f64;
            }
        }
        if options.json {
            let costs: serde_json::Map<_, _> =
                NAMES.iter().zip(mean).map(|(name, cost)| ((*name).to_owned(), cost.into())).collect();
            let Experiment { model, stock, .. } = &experiment;
            let line = serde_json::json!({ "model": model, "stock": stock, "expected_millionths": expected, "costs_micro": costs });
            println!("{line}");
        }
        ratios.push(mean.map(|cost| cost / bids.bound_micro as f64));
    }
    if options.json {
        return Ok(());
    }
    println!(
        "{} instances, {} sequences each of {} arrivals, centers carry an item with probability {}, solved again every {}",
        options.instances,
        options.sequences,
        experiment::ARRIVALS,
        options.carry,
        options.every
    );
    println!("{:<32} {:>12} {:>9} {:>9} {:>10}", "cost over the fluid bound", "mean", "least", "most", "+-");
    for (at, name) in NAMES.iter().enumerate() {
        let of: Vec<f64> = ratios.iter().map(|ratios| ratios[at]).collect();
        let mean = of.iter().sum::<f64>() / of.len() as f64;
        let variance = of.iter().map(|ratio| (ratio - mean).powi(2)).sum::<f64>() / (of.len() as f64 - 1.0).max(1.0);
        let (least, most) =
            of.iter().fold((f64::MAX, 0.0f64), |(least, most), ratio| (least.min(*ratio), most.max(*ratio)));
        println!("{name:<32} {mean:>12.4} {least:>9.4} {most:>9.4} {:>10.4}", (variance / of.len() as f64).sqrt());
    }
    println!("largest distance of the fluid plan to its integer bound: {:.6} %", gap * 100.0);
    Ok(())
}

//! Refines a sourcing answer that is not proven optimal, by trying other sets of nodes. With parcels priced by weight steps, the cost of a set is
//! known only after units have been moved between its nodes (`polish`). The best set may have no node in common with the first answer.
//!
//! First compares small sets that have all wanted units, then drops, adds and swaps nodes.

use stockmesh_types::Quantity;

use super::polish;
use super::problem::{Answer, Cost, Problem, Take};

/// Budget of all rounds, in evaluations of one need at one node.
const EFFORT: usize = 3_000_000;
/// Sets polished at once, chosen by their cost before polishing.
const POLISHED: usize = 24;
/// Maximum rounds; each starts from a better answer.
const ROUNDS: usize = 12;
/// Limits for small sets: nodes per set, sets checked for having all units, and sets priced (the cheapest to open).
const SMALL: usize = 4;
const TRIED: usize = 200_000;
const PRICED: usize = 1_500;

/// Improves an answer if possible, using at most `most` nodes.
pub(super) fn refine(problem: &Problem, answer: &mut Answer, most: usize) {
    let order = problem.order_by(Problem::smooth_cost);
    let priced = |set: &[bool]| {
        let takes = problem.cheapest_first(&order, |node| set[node]);
        problem.is_whole(&takes).then(|| (problem.cost(&takes), takes))
    };
    let mut small = Small::new(problem, most.min(SMALL));
    small.add(0, &problem.needs.iter().map(|need| need.take).collect::<Vec<_>>());
    small.found.sort_unstable();
    let sets = small.found.iter().take(PRICED).filter_map(|(_, nodes)| {
        let mut set = vec![false; problem.nodes.len()];
        nodes.iter().for_each(|node| set[*node] = true);
        priced(&set)
    });
    keep_best(problem, answer, most, sets.collect());
    let looks = problem.needs.len() * problem.nodes.len();
    let mut effort = EFFORT;
    for _ in 0..ROUNDS {
        let mut set = vec![false; problem.nodes.len()];
        answer.takes.iter().for_each(|take| set[take.node] = true);
        let mut near = Vec::new();
        for flips in neighbours(&set, most) {
            if effort < looks {
                break;
            }
            effort -= looks;
            flips.iter().for_each(|node| set[*node] = !set[*node]);
            near.extend(priced(&set));
            flips.iter().for_each(|node| set[*node] = !set[*node]);
        }
        if !keep_best(problem, answer, most, near) {
            return;
        }
    }
}

/// Polishes the cheapest of `others`, and keeps the best result if it beats `answer`; returns whether it did.
fn keep_best(problem: &Problem, answer: &mut Answer, most: usize, mut others: Vec<(Cost, Vec<Take>)>) -> bool {
    others.sort_by_key(|(cost, _)| *cost);
    let polished = others.iter().take(POLISHED).map(|(_, takes)| {
        let takes = polish::polish(problem, takes, polish::SHORT);
        (problem.cost(&takes), takes)
    });
    let best = polished.filter(|(_, takes)| nodes_of(takes) <= most).min_by_key(|(cost, _)| *cost);
    let Some((cost, takes)) = best.filter(|(cost, _)| *cost < answer.cost) else { return false };
    (answer.cost, answer.takes) = (cost, takes);
    true
}

fn nodes_of(takes: &[Take]) -> usize {
    let mut nodes: Vec<usize> = takes.iter().map(|take| take.node).collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes.len()
}

/// Nodes to flip for each neighbouring set: one node dropped, added or swapped.
fn neighbours(set: &[bool], most: usize) -> Vec<Vec<usize>> {
    let of = |inside: bool| (0..set.len()).filter(move |node| set[*node] == inside);
    let mut flips: Vec<Vec<usize>> = of(true).map(|node| vec![node]).collect();
    if of(true).count() < most {
        flips.extend(of(false).map(|node| vec![node]));
    }
    flips.extend(of(true).flat_map(|out| of(false).map(move |node| vec![out, node])));
    flips
}

/// Small sets that have all wanted units; none is a subset of another.
struct Small<'a> {
    problem: &'a Problem,
    most: usize,
    /// The largest stock of each need.
    largest: Vec<Quantity>,
    chosen: Vec<usize>,
    tried: usize,
    /// Sets found: the cost of opening their nodes, and the nodes.
    found: Vec<(Cost, Vec<usize>)>,
}

impl<'a> Small<'a> {
    fn new(problem: &'a Problem, most: usize) -> Self {
        let stocks = |need: usize| (0..problem.nodes.len()).map(move |node| problem.available(need, node));
        let largest = (0..problem.needs.len()).map(|need| stocks(need).max().unwrap_or(0)).collect();
        Self { problem, most, largest, chosen: Vec::new(), tried: 0, found: Vec::new() }
    }

    /// Adds nodes from `first` on; `left` is missing without them.
    fn add(&mut self, first: usize, left: &[Quantity]) {
        if left.iter().all(|units| *units <= 0) {
            let fixed = self.chosen.iter().map(|node| self.problem.nodes[*node].fixed).sum();
            self.found.push((fixed, self.chosen.clone()));
            return;
        }
        let further = Quantity::try_from(self.most - self.chosen.len()).unwrap_or(0);
        if left.iter().zip(&self.largest).any(|(left, largest)| *left > further * largest) {
            return;
        }
        for node in first..self.problem.nodes.len() {
            if self.tried >= TRIED {
                return;
            }
            self.tried += 1;
            let left: Vec<Quantity> =
                left.iter().enumerate().map(|(need, left)| left - self.problem.available(need, node)).collect();
            self.chosen.push(node);
            self.add(node + 1, &left);
            self.chosen.pop();
        }
    }
}

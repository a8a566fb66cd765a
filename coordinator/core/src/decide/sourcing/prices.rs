//! Price-based lower bounds, for orders with too many sets of nodes to enumerate.
//!
//! The costs of opening a node and of its first kilogram are spread over the units that the node could ship. For any spread, the cheapest units at
//! these prices give a lower bound on every answer. The spread is improved until the gap is small (subgradient steps on the Lagrangian dual of `units
//! <= stock x open`). The spread of a set is a good start for its subsets.
//!
//! Bounds use floats, so each bound is lowered by far more than the float error before it is used.

use super::problem::{Cost, Problem};

/// Upper limit on the relative float error of a bound.
const OFF: f64 = 1e-9;

/// A problem in floats, and prices of its units.
#[derive(Clone)]
pub(super) struct Prices {
    needs: usize,
    nodes: usize,
    /// Units to take, by need.
    take: Vec<f64>,
    kilograms: Vec<f64>,
    /// Units that a node can contribute, by need, then node.
    most: Vec<f64>,
    /// Cost of a unit excluding kilograms, by need, then node.
    unit: Vec<f64>,
    fixed: Vec<f64>,
    per_kilogram: Vec<f64>,
    /// Part of a node's fixed cost that each unit carries, by need, then node.
    share: Vec<f64>,
    /// Part of the cost of a node's first kilogram that counts as fixed.
    first: Vec<f64>,
    /// Work space: units taken, by need, then node; prices of one need.
    taken: Vec<f64>,
    order: Vec<(f64, usize)>,
}

/// Result of bounding a set of nodes.
pub(super) struct Bound {
    /// No answer within the set costs less.
    pub least: Cost,
    /// Nodes that no better answer ships from.
    pub useless: u64,
    /// Nodes that the cheapest units come from.
    pub used: u64,
    /// The undecided node in `used` that supplies most units.
    pub next: Option<usize>,
}

impl Prices {
    pub fn new(problem: &Problem) -> Self {
        let (needs, nodes) = (problem.needs.len(), problem.nodes.len());
        // Costs of orders are far below 2^53 minor units.
        let float = |cost: Cost| cost as f64;
        let pairs = || (0..needs).flat_map(|need| (0..nodes).map(move |node| (need, node)));
        let most = |(need, node): (usize, usize)| problem.available(need, node).min(problem.needs[need].take) as f64;
        let most: Vec<f64> = pairs().map(most).collect();
        let fixed: Vec<f64> = problem.nodes.iter().map(|node| float(node.fixed)).collect();
        let of_node = |node: usize| (0..needs).map(|need| most[need * nodes + node]).sum::<f64>().max(1.0);
        let share = pairs().map(|(_, node)| fixed[node] / of_node(node)).collect();
        Self {
            needs,
            nodes,
            take: problem.needs.iter().map(|need| need.take as f64).collect(),
            kilograms: problem.needs.iter().map(|need| need.weight_grams as f64 / 1_000.0).collect(),
            unit: pairs().map(|(need, node)| float(problem.unit_cost(need, node))).collect(),
            per_kilogram: problem.nodes.iter().map(|node| float(node.per_started_kg)).collect(),
            share,
            first: vec![0.0; nodes],
            taken: vec![0.0; most.len()],
            order: Vec::with_capacity(nodes),
            most,
            fixed,
        }
    }

    /// The prices restricted to some nodes, by position.
    pub fn only(&self, places: &[usize], problem: &Problem) -> Self {
        let mut some = Self::new(problem);
        for need in 0..self.needs {
            for (node, place) in places.iter().enumerate() {
                some.share[need * some.nodes + node] = self.share[need * self.nodes + place];
            }
        }
        some.first = places.iter().map(|place| self.first[*place]).collect();
        some
    }

    /// A bound on all sets that contain `chosen` and lie within `allowed`, after the given steps; `best` is the cost that an answer has to beat.
    pub fn bound(&mut self, chosen: u64, allowed: u64, best: Cost, steps: usize) -> Bound {
        let best = best as f64;
        let (mut top, mut scale, mut stalled) = (f64::NEG_INFINITY, 1.0, 0);
        let (mut useless, mut used, mut next) = (0, 0, None);
        let mut kept: Option<(Vec<f64>, Vec<f64>)> = None;
        for _ in 0..steps {
            let Some((value, open)) = self.value(chosen, allowed) else {
                return Bound { least: Cost::MAX / 4, useless: 0, used: 0, next: None };
            };
            if value > top {
                stalled = 0;
                top = value;
                used = self.used();
                next = self.busiest(allowed & !chosen);
                useless |= self.useless(chosen, allowed, value, best);
                kept = Some((self.share.clone(), self.first.clone()));
            } else {
                stalled += 1;
                if stalled % 4 == 0 {
                    scale *= 0.6;
                }
            }
            if top * (1.0 - OFF) >= best || !self.step(chosen, allowed, open, scale * (best - value)) {
                break;
            }
        }
        if let Some((share, first)) = kept {
            (self.share, self.first) = (share, first);
        }
        // A bound below nothing says as little as nothing.
        Bound { least: (top * (1.0 - OFF)).max(0.0) as Cost, useless, used, next }
    }

    fn nodes_within(&self, set: u64) -> impl Iterator<Item = usize> + use<> {
        (0..self.nodes).filter(move |node| set & (1 << node) != 0)
    }

    /// Cost of the cheapest units at these prices, with the undecided nodes that are worth opening; `None` when the
    /// allowed nodes do not have enough.
    fn value(&mut self, chosen: u64, allowed: u64) -> Option<(f64, u64)> {
        let mut value = 0.0;
        for node in self.nodes_within(chosen) {
            value += self.fixed[node] + self.first[node];
        }
        self.taken.iter_mut().for_each(|units| *units = 0.0);
        for need in 0..self.needs {
            let row = need * self.nodes;
            self.order.clear();
            for node in (0..self.nodes).filter(|node| allowed & (1 << node) != 0) {
                if self.most[row + node] > 0.0 {
                    let by_weight = (self.per_kilogram[node] - self.first[node]) * self.kilograms[need];
                    let share = if chosen & (1 << node) == 0 { self.share[row + node] } else { 0.0 };
                    self.order.push((self.unit[row + node] + by_weight + share, node));
                }
            }
            self.order.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
            let mut left = self.take[need];
            for (price, node) in &self.order {
                if left <= 0.0 {
                    break;
                }
                let units = left.min(self.most[row + node]);
                self.taken[row + node] = units;
                value += units * price;
                left -= units;
            }
            if left > 0.0 {
                return None;
            }
        }
        let mut open = 0;
        for node in self.nodes_within(allowed & !chosen) {
            let worth = self.worth(node);
            if worth < 0.0 {
                value += worth;
                open |= 1 << node;
            }
        }
        Some((value, open))
    }

    /// Part of a node's fixed cost that its units don't carry; below 0: they carry more.
    fn worth(&self, node: usize) -> f64 {
        let carried =
            (0..self.needs).map(|need| self.share[need * self.nodes + node] * self.most[need * self.nodes + node]);
        self.fixed[node] + self.first[node] - carried.sum::<f64>()
    }

    fn used(&self) -> u64 {
        let at = self.taken.iter().enumerate().filter(|(_, units)| **units > 0.0);
        at.fold(0, |set, (at, _)| set | 1 << (at % self.nodes))
    }

    fn busiest(&self, undecided: u64) -> Option<usize> {
        let units = |node: usize| (0..self.needs).map(|need| self.taken[need * self.nodes + node]).sum::<f64>();
        let taken = self.nodes_within(undecided).map(|node| (units(node), node)).filter(|(units, _)| *units > 0.0);
        taken.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, node)| node)
    }

    /// Undecided nodes that can't be part of an answer below `best`, given the least extra cost of opening each.
    fn useless(&self, chosen: u64, allowed: u64, value: f64, best: f64) -> u64 {
        let beyond = |node: &usize| (value + self.worth(*node).max(0.0)) * (1.0 - OFF) >= best;
        self.nodes_within(allowed & !chosen).filter(beyond).fold(0, |set, node| set | 1 << node)
    }

    /// Moves shares towards the taken units, by the step that would close `gap` at the current slope. False: nothing to move.
    fn step(&mut self, chosen: u64, allowed: u64, open: u64, gap: f64) -> bool {
        let undecided = allowed & !chosen;
        let mut squares = 0.0;
        let mut kilograms = vec![0.0; self.nodes];
        for need in 0..self.needs {
            for node in self.nodes_within(allowed) {
                let at = need * self.nodes + node;
                kilograms[node] += self.taken[at] * self.kilograms[need];
                if undecided & (1 << node) != 0 && self.most[at] > 0.0 {
                    let slope = self.slope(at, open & (1 << node) != 0);
                    squares += slope * slope;
                }
            }
        }
        let first = |node: usize| f64::from(u8::from((chosen | open) & (1 << node) != 0)) - kilograms[node];
        for node in self.nodes_within(allowed) {
            squares += first(node) * first(node);
        }
        if squares <= 0.0 {
            return false;
        }
        let length = gap.max(1.0) / squares;
        for need in 0..self.needs {
            for node in self.nodes_within(undecided) {
                let at = need * self.nodes + node;
                if self.most[at] > 0.0 {
                    let slope = self.slope(at, open & (1 << node) != 0);
                    self.share[at] = (self.share[at] + length * slope).max(0.0);
                }
            }
        }
        for node in self.nodes_within(allowed) {
            self.first[node] = (self.first[node] + length * first(node)).clamp(0.0, self.per_kilogram[node]);
        }
        true
    }

    /// How the value grows with the share of a unit.
    fn slope(&self, at: usize, open: bool) -> f64 {
        self.taken[at] - if open { self.most[at] } else { 0.0 }
    }
}

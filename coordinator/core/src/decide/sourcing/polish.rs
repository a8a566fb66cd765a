//! Improves (*polishes*) a sourcing answer for parcels that are priced by weight steps. Choosing the best node for each unit may push a parcel into a
//! more expensive step. Moving a few units can avoid that step.
//!
//! A move shifts units of one *need* (a wanted item), or all units of a node, to another node. Moves repeat while they lower the cost.

use stockmesh_types::Quantity;

use super::problem::{Cost, Problem, Take};

/// Maximum needs examined over all tried moves.
pub(super) const LONG: usize = 480_000;
/// The budget when many answers are polished.
pub(super) const SHORT: usize = 60_000;

/// An answer under way: units by need, then node.
struct Polish<'a> {
    problem: &'a Problem,
    units: Vec<Quantity>,
    grams: Vec<i128>,
    /// Cost of each node with its units.
    costs: Vec<Cost>,
    /// Moves that may still be tried.
    effort: usize,
}

/// Returns the takes, improved if possible: sorted, none empty.
pub(super) fn polish(problem: &Problem, takes: &[Take], effort: usize) -> Vec<Take> {
    let (needs, nodes) = (problem.needs.len(), problem.nodes.len());
    let mut units = vec![0; needs * nodes];
    takes.iter().for_each(|take| units[take.need * nodes + take.node] += take.units);
    let mut polish =
        Polish { problem, units, grams: vec![0; nodes], costs: vec![0; nodes], effort: effort / needs.max(1) };
    (0..nodes).for_each(|node| polish.settle(node));
    while polish.effort > 0 && (polish.move_needs() || polish.move_nodes()) {}
    let pairs = (0..needs).flat_map(|need| (0..nodes).map(move |node| (need, node)));
    let takes = pairs.map(|(need, node)| Take { need, node, units: polish.units[need * nodes + node] });
    takes.filter(|take| take.units > 0).collect()
}

impl Polish<'_> {
    fn at(&self, need: usize, node: usize) -> usize {
        need * self.problem.nodes.len() + node
    }

    /// Cost of a node with `more` extra units of a need; negative for fewer.
    fn with(&self, node: usize, need: usize, more: Quantity) -> Cost {
        let (mut grams, mut cost, mut any) = (0, 0, false);
        for (other, of) in self.problem.needs.iter().enumerate() {
            let units = self.units[self.at(other, node)] + if other == need { more } else { 0 };
            if units > 0 {
                any = true;
                grams += i128::from(units) * i128::from(of.weight_grams);
                cost += Cost::from(units) * self.problem.unit_cost(other, node);
            }
        }
        if any { cost + self.problem.nodes[node].parcel(grams) } else { 0 }
    }

    fn settle(&mut self, node: usize) {
        self.costs[node] = self.with(node, 0, 0);
        let grams = |(need, of): (usize, &super::Need)| {
            i128::from(self.units[self.at(need, node)]) * i128::from(of.weight_grams)
        };
        self.grams[node] = self.problem.needs.iter().enumerate().map(grams).sum();
    }

    /// Moves units of one need between nodes where that lowers the cost: all units that fit, or a single unit.
    fn move_needs(&mut self) -> bool {
        let (needs, nodes) = (self.problem.needs.len(), self.problem.nodes.len());
        let mut better = false;
        for need in 0..needs {
            for from in 0..nodes {
                if self.units[self.at(need, from)] == 0 {
                    continue;
                }
                for to in (0..nodes).filter(|to| *to != from) {
                    let has = self.units[self.at(need, from)];
                    let room = self.problem.available(need, to) - self.units[self.at(need, to)];
                    let most = has.min(room);
                    if most <= 0 || self.effort == 0 {
                        continue;
                    }
                    for units in [most, 1] {
                        self.effort = self.effort.saturating_sub(1);
                        let after = self.with(from, need, -units) + self.with(to, need, units);
                        if after < self.costs[from] + self.costs[to] {
                            let (less, more) = (self.at(need, from), self.at(need, to));
                            self.units[less] -= units;
                            self.units[more] += units;
                            self.settle(from);
                            self.settle(to);
                            better = true;
                            break;
                        }
                    }
                }
            }
        }
        better
    }

    /// Moves all units of a node to another node that has them, where that lowers the cost.
    fn move_nodes(&mut self) -> bool {
        let (needs, nodes) = (self.problem.needs.len(), self.problem.nodes.len());
        let mut better = false;
        for from in 0..nodes {
            for to in (0..nodes).filter(|to| *to != from) {
                let fits = |need: usize| {
                    let units = self.units[self.at(need, from)] + self.units[self.at(need, to)];
                    units <= self.problem.available(need, to) || self.units[self.at(need, from)] == 0
                };
                if self.grams[from] == 0 || self.effort == 0 || !(0..needs).all(fits) {
                    continue;
                }
                self.effort -= 1;
                let before = self.units.clone();
                for need in 0..needs {
                    let (less, more) = (self.at(need, from), self.at(need, to));
                    self.units[more] += std::mem::take(&mut self.units[less]);
                }
                if self.with(to, 0, 0) < self.costs[from] + self.costs[to] {
                    self.settle(from);
                    self.settle(to);
                    better = true;
                } else {
                    self.units = before;
                }
            }
        }
        better
    }
}

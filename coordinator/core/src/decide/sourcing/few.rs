//! Sourcing from a limited number of nodes, for orders that must ship complete or in few shipments.

use stockmesh_types::Quantity;

use super::exact::{Search, all_from, all_of, candidates, named};
use super::problem::{Answer, Problem};
use super::refine::refine;
use super::solve;

/// Partial answers that a search looks at.
const EFFORT: u32 = 200_000;

/// The best answer from at most `most` nodes. `None` if so few nodes can't ship everything, or if no such set was found within the effort.
#[must_use]
pub fn solve_within(problem: &Problem, most: usize) -> Option<Answer> {
    let any = solve(problem);
    if any.nodes() <= most {
        return Some(any);
    }
    if most == 0 {
        return None;
    }
    let fitted = problem.fitted();
    let problem = fitted.as_ref().unwrap_or(problem);
    // No answer is cheaper than one from any number of nodes.
    let floor = any.lower_bound;
    let alone = problem.best_alone();
    let alone_cost = alone.map(|(_, cost)| cost);
    let best = alone.map(|(node, cost)| Answer { takes: all_from(problem, node), cost, lower_bound: floor });
    if most < 2 {
        return best.map(|answer| Answer { lower_bound: answer.cost, ..answer });
    }
    let nodes = candidates(problem, problem.relaxed_over_all(), alone_cost);
    if nodes.is_empty() || nodes.len() > 64 {
        return best;
    }
    let small = problem.only(&nodes);
    let mut search = Search::new(&small, alone_cost, EFFORT);
    search.most = u32::try_from(most).unwrap_or(u32::MAX);
    search.sets(0, all_of(nodes.len()), false);
    let proven = search.effort > 0;
    let found = search.best_takes.as_ref().map(|takes| named(takes, &nodes));
    let answer = found.map(|takes| Answer { takes, cost: search.best, lower_bound: floor }).or(best)?;
    if proven {
        return Some(Answer { lower_bound: answer.cost, ..answer });
    }
    let mut answer = answer;
    refine(problem, &mut answer, most);
    Some(Answer { lower_bound: floor.min(answer.cost), ..answer })
}

/// Reduces the problem to the units that the `given` nodes and `most` others have. Greedily picks the node that adds most units; the lower `rank`
/// wins a tie, and then the cheaper node.
#[must_use]
pub fn fewer_units(problem: &Problem, given: &[usize], most: usize, rank: impl Fn(usize) -> u32) -> Problem {
    let mut left: Vec<Quantity> = problem.needs.iter().map(|need| need.take).collect();
    let mut chosen: Vec<usize> = Vec::new();
    for round in 0..given.len().saturating_add(most) {
        let adds = |node: usize| -> Quantity {
            left.iter().enumerate().map(|(need, left)| problem.available(need, node).min(*left)).sum()
        };
        let others = (0..problem.nodes.len()).filter(|node| !chosen.contains(node)).map(|node| (adds(node), node));
        let best = others
            .filter(|(units, _)| *units > 0)
            .min_by_key(|(units, node)| (-units, rank(*node), problem.nodes[*node].fixed, *node));
        let Some(node) = given.get(round).copied().or(best.map(|(_, node)| node)) else { break };
        chosen.push(node);
        for (need, left) in left.iter_mut().enumerate() {
            *left -= (*left).min(problem.available(need, node));
        }
    }
    let mut fewer = problem.clone();
    for (need, left) in fewer.needs.iter_mut().zip(left) {
        need.take -= left;
    }
    for (at, units) in fewer.available.iter_mut().enumerate() {
        if !chosen.contains(&(at % problem.nodes.len())) {
            *units = 0;
        }
    }
    fewer
}

//! Sourcing from a few nodes by comparing every set of them. Unlike the search over units, its effort does not grow with the quantities.

use stockmesh_types::Quantity;

use super::polish;
use super::problem::{Answer, Cost, Problem, Take};

/// Budget, in evaluations of one need for one set.
const EFFORT: usize = 2_000_000;
/// Sets that are priced, by their lower bound; and the cheapest of those, which are polished.
const PRICED: usize = 200;
const POLISHED: usize = 3;

/// The best answer from the `given` nodes and at most `most` others: the most units, then the lowest `rank` of the others, then the least cost. It
/// may lack units. `None`: there are too many sets.
#[must_use]
pub fn solve_by_sets<R: Ord>(
    problem: &Problem,
    given: &[usize],
    most: usize,
    rank: impl Fn(&[usize]) -> R,
) -> Option<Answer> {
    let has_any = |node: &usize| (0..problem.needs.len()).any(|need| problem.available(need, *node) > 0);
    let others: Vec<usize> = (0..problem.nodes.len()).filter(|node| has_any(node) && !given.contains(node)).collect();
    let most = most.min(others.len());
    let count = (0..most).try_fold(1_usize, |sets, size| Some(sets.checked_mul(others.len() - size)? / (size + 1)))?;
    // Beyond half of the nodes, smaller sets outnumber the largest.
    if most > others.len().max(8) / 2 || count.saturating_mul(problem.needs.len()) > EFFORT {
        return None;
    }
    let fitted = problem.fitted();
    let problem = fitted.as_ref().unwrap_or(problem);
    let (mut best, mut sets) = (None, Vec::new());
    each_set(&mut given.to_vec(), &others, most, &mut |set| {
        let units: Quantity = (0..problem.needs.len()).map(|need| had(problem, need, set)).sum();
        let key = Some((-units, rank(&set[given.len()..])));
        if best.is_none() || key < best {
            (best, sets) = (key, vec![set.to_vec()]);
        } else if key == best {
            sets.push(set.to_vec());
        }
    });
    let mut bounded: Vec<(Cost, Vec<usize>)> = sets.into_iter().map(|set| (bound(problem, &set), set)).collect();
    bounded.sort_unstable();
    let floor = bounded.first()?.0;
    let (mut priced, mut least) = (Vec::new(), Cost::MAX);
    for (bound, set) in bounded.iter().take(PRICED) {
        if *bound >= least {
            break;
        }
        let small = problem.only(set);
        let ways = (0..set.len().max(1)).map(|first| filled(&small, first)).map(|takes| (small.cost(&takes), takes));
        let (cost, takes) = ways.min_by_key(|(cost, _)| *cost)?;
        least = least.min(cost);
        priced.push((cost, takes, set, small));
    }
    priced.sort_by_key(|(cost, ..)| *cost);
    let polished = priced.iter().take(POLISHED).map(|(_, takes, set, small)| {
        let takes = polish::polish(small, takes, polish::SHORT);
        (small.cost(&takes), super::exact::named(&takes, set))
    });
    let (cost, takes) = polished.min_by_key(|(cost, _)| *cost)?;
    Some(Answer { takes, cost, lower_bound: floor.min(cost) })
}

/// Visits `set` with every choice of up to `most` of `others`.
fn each_set(set: &mut Vec<usize>, others: &[usize], most: usize, visit: &mut impl FnMut(&[usize])) {
    visit(set);
    for (at, node) in others.iter().enumerate().filter(|_| most > 0) {
        set.push(*node);
        each_set(set, &others[at + 1..], most - 1, visit);
        set.pop();
    }
}

/// Wanted units of a need that some nodes have.
fn had(problem: &Problem, need: usize, set: &[usize]) -> Quantity {
    set.iter().map(|node| problem.available(need, *node)).sum::<Quantity>().min(problem.needs[need].take)
}

/// No answer that uses each node of the set costs less.
fn bound(problem: &Problem, set: &[usize]) -> Cost {
    let (mut order, mut sum) = (set.to_vec(), set.iter().map(|node| problem.nodes[*node].fixed).sum());
    for (need, of) in problem.needs.iter().enumerate() {
        order.sort_by_key(|node| problem.smooth_cost(need, *node));
        let mut left = of.take;
        for node in &order {
            let units = left.min(problem.available(need, *node));
            sum += Cost::from(units) * problem.smooth_cost(need, *node);
            left -= units;
        }
    }
    sum
}

/// The takes if the node `first` gives all that it can, and then the others, the cheapest units first.
fn filled(problem: &Problem, first: usize) -> Vec<Take> {
    let mut order = problem.order_by(Problem::smooth_cost);
    order.iter_mut().for_each(|nodes| nodes.sort_by_key(|node| *node != first));
    problem.cheapest_first(&order, |_| true)
}

//! Sourcing: chooses the nodes that ship an order, and the units that each ships. Minimises unfilled units first, then total cost.
//!
//! ```text
//!   problem   needs, nodes, available units, costs; prices any answer
//!   polish    moves units to save a weight step
//!   tariff    parcel prices by weight steps
//!   exact     branch and bound over sets of nodes, then over units: proven, for ordinary orders
//!   few       the same from a limited number of nodes
//!   sets      from very few nodes, by comparing every set of them: for large orders, and those that lack units
//!   refine    improves an answer that is not proven optimal
//!   bounded   local search over sets of nodes with a fixed effort: its gap to a lower bound is reported
//! ```
//!
//! Cost of a node that ships: handling per shipment + fixed parcel price + price per started kilogram + weight x distance + handling per unit + the
//! unit's bid price at the node. A tariff by weight steps may replace the parcel terms. Units are never left unfilled to save cost.
//!
//! Must not know: orders, the state, the source of the numbers.

mod bounded;
mod exact;
mod few;
mod polish;
mod prices;
mod problem;
mod refine;
mod sets;
#[cfg(test)]
mod steps_tests;
mod tariff;
#[cfg(test)]
mod tests;

pub use few::{fewer_units, solve_within};
pub(crate) use problem::started_kg;
pub use problem::{Answer, Cost, MICRO, Need, Problem, Shipper, Take};
pub use sets::solve_by_sets;
pub use tariff::{Rate, Tariff};

/// Maximum needs for the exact search.
const EXACT_NEEDS: usize = 8;
/// Maximum nodes for the exact search, after dropping the nodes that can't be in a better answer.
const EXACT_NODES: usize = 14;

/// Maximum needs for the search by prices, which takes larger problems of up to 64 nodes.
const PRICED_NEEDS: usize = 12;

/// Solves a problem: to the proven optimum where it is of ordinary size.
#[must_use]
pub fn solve(problem: &Problem) -> Answer {
    if problem.needs.iter().all(|need| need.take == 0) {
        return Answer { takes: Vec::new(), cost: 0, lower_bound: 0 };
    }
    let by_steps = problem.fitted();
    let fitted = by_steps.is_some();
    let problem = by_steps.as_ref().unwrap_or(problem);
    let exact = if problem.needs.len() <= EXACT_NEEDS { exact::solve(problem, EXACT_NODES) } else { None };
    if let Some(mut answer) = exact {
        if fitted && !answer.proven() {
            refine::refine(problem, &mut answer, usize::MAX);
        }
        return answer;
    }
    let mut bounded = bounded::solve(problem);
    if fitted {
        polished(problem, &mut bounded);
    }
    if bounded.proven() || problem.needs.len() > PRICED_NEEDS {
        return bounded;
    }
    let priced = exact::solve_priced(problem, &bounded);
    let mut answer = priced.map_or(bounded.clone(), |priced| Answer {
        lower_bound: priced.lower_bound.max(bounded.lower_bound),
        ..priced
    });
    if fitted && !answer.proven() {
        polished(problem, &mut answer);
        refine::refine(problem, &mut answer, usize::MAX);
    }
    answer
}

/// Moves units of an answer where that saves a weight step.
fn polished(problem: &Problem, answer: &mut Answer) {
    let takes = polish::polish(problem, &answer.takes, polish::LONG);
    let cost = problem.cost(&takes);
    if cost < answer.cost {
        answer.takes = takes;
        answer.cost = cost;
    }
}

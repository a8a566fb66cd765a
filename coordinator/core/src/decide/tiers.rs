//! Chooses among the sites that may ship an order, by its routing rule. Each step keeps the ways that tie, and the next decides among them:
//!
//! 1. all available units, within the limit of parcels;
//! 2. with `keep_day`, the earliest arrival;
//! 3. with `avoid_split`, the fewest parcels;
//! 4. no later tier than is needed, and then as few units from later tiers as can be;
//! 5. the fewest parcels from sites that are full or have no rates;
//! 6. the least cost, the fewest parcels, and the shortest way.
//!
//! Steps 4 to 6 are one search, on weights that dwarf each other. The weights never leave this file: the answer has its real cost.
//! Must not know: the state, the network data.

use stockmesh_proto::coordinator::v1::{RoutingRule, SplitFallback};
use stockmesh_types::Quantity;

use super::rules::Rank;
use super::sourcing::{Answer, Cost, Problem, Shipper, Take, fewer_units, solve, solve_by_sets, solve_within};

/// Maximum nodes that are all compared. With more, only the cheapest for each need are compared, and the answer states its gap to a bound over all
/// nodes.
const WEIGHED: usize = 64;

/// Nodes compared in a larger problem: the cheapest that have all units of a need, and the cheapest that have any.
const HAVING_ALL: usize = 6;
const HAVING_ANY: usize = 10;

/// Units up to which the search over units proves its answer within a limit of parcels. Larger orders make it give up.
const FEW_UNITS: Quantity = 12;

/// Tie-breaks for each parcel, beside one for each kilometre. A dozen parcels stay below one minor unit.
const PARCEL: Cost = 60_000;
const FULL: Cost = 25_000;

/// Above the real cost of any order (10^10 minor units). Times [`TIER`] and 10^13 units, it is far from overflowing.
const STEP_BACK: Cost = 10_000_000_000_000_000;
/// One unit from a later tier outweighs this many parcels from full sites.
const TIER: Cost = 256;

/// A node of the problem.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Site {
    pub rank: Rank,
    pub distance_km: i64,
    /// It has a parcel of the order already, so more units are no further parcel.
    pub ships: bool,
}

pub(super) struct Choice {
    pub answer: Answer,
    /// The units need more parcels than are allowed, and such orders are refused.
    pub refused: bool,
}

/// The problem with its weights.
struct Weighted<'a> {
    problem: Problem,
    sites: &'a [Site],
    rule: Option<&'a RoutingRule>,
}

/// The best way to ship the units of a problem. `limit`: further parcels that the order may have, and what happens beyond them.
pub(super) fn choose(
    real: &Problem,
    sites: &[Site],
    rule: Option<&RoutingRule>,
    limit: Option<(usize, SplitFallback)>,
) -> Choice {
    if real.needs.iter().all(|need| need.take == 0) {
        return Choice { answer: solve(real), refused: false };
    }
    let mut weighted = Weighted::of(real, sites, rule);
    let (most, fallback) = limit.unwrap_or((usize::MAX, SplitFallback::Split));
    let within = weighted.best(most);
    let refused = within.is_none() && fallback == SplitFallback::Refuse;
    let found = within.or_else(|| {
        if fallback == SplitFallback::Short {
            let all: Vec<usize> = (0..sites.len()).collect();
            if let Some(most_units) = weighted.by_sets(&all, most) {
                return Some(most_units);
            }
            let shipping: Vec<usize> = all.into_iter().filter(|node| sites[*node].ships).collect();
            weighted.problem = fewer_units(&weighted.problem, &shipping, most, |node| sites[node].rank.tier);
        }
        weighted.best(usize::MAX)
    });
    let Answer { takes, cost, lower_bound } = found.unwrap_or_else(|| solve(&weighted.problem));
    let (gap, cost) = ((cost - lower_bound).max(0), real.cost(&takes));
    Choice { answer: Answer { takes, cost, lower_bound: (cost - gap).max(0) }, refused }
}

impl<'a> Weighted<'a> {
    fn of(real: &Problem, sites: &'a [Site], rule: Option<&'a RoutingRule>) -> Self {
        let mut problem = real.clone();
        // No larger than needed, because bounds in floats lose the digits that weights take.
        let dearest = (0..sites.len()).map(|node| real.cost_of_all(node)).max().unwrap_or(0);
        let step_back = (dearest + 2 * PARCEL).saturating_mul(sites.len().min(WEIGHED) as Cost).min(STEP_BACK);
        for (shipper, Site { rank, distance_km, ships }) in problem.nodes.iter_mut().zip(sites) {
            if !ships {
                let steps_back = rank.is_unpriced || (rank.is_full && rule.is_some());
                let standing = if steps_back { step_back } else { FULL * Cost::from(rank.is_full) };
                shipper.fixed += standing + PARCEL + Cost::from(*distance_km);
            }
            shipper.per_unit += step_back * TIER * Cost::from(rank.tier);
        }
        Self { problem, sites, rule }
    }

    /// The best way in at most `most` further parcels; `None`: there is none.
    fn best(&self, mut most: usize) -> Option<Answer> {
        let mut nodes: Vec<usize> = (0..self.sites.len()).collect();
        if self.rule.is_some_and(|rule| rule.keep_day) {
            let suffice = |some: Vec<usize>| {
                let is_enough = self.covers(&some) && (most >= some.len() || self.within(&some, most).is_some());
                is_enough.then_some(some)
            };
            let earliest = self.growing(&nodes, |rank| rank.arrival).find_map(suffice)?;
            nodes = earliest;
        }
        if self.rule.is_some_and(|rule| rule.avoid_split) {
            most = most.min(self.parcels(&self.fewest_parcels(&nodes).takes));
        }
        let found = self.growing(&nodes, |rank| rank.tier.into()).find_map(|some| self.within(&some, most));
        // The search for fewest parcels may have found a way that the search for the cheapest gave up on.
        found.or_else(|| {
            let is_sure = self.by_sets(&nodes, most).is_some_and(|way| !self.is_whole(&way));
            (!is_sure).then(|| self.fewest_parcels(&nodes)).filter(|fewest| self.parcels(&fewest.takes) <= most)
        })
    }

    /// The nodes up to each value of a key, from the lowest value on.
    fn growing(&self, nodes: &[usize], key: fn(&Rank) -> i64) -> impl Iterator<Item = Vec<usize>> {
        let key = move |node: &usize| key(&self.sites[*node].rank);
        let mut values: Vec<i64> = nodes.iter().map(key).collect();
        values.sort_unstable();
        values.dedup();
        values.into_iter().map(move |value| nodes.iter().copied().filter(|node| key(node) <= value).collect())
    }

    fn covers(&self, nodes: &[usize]) -> bool {
        let had = |need: usize| nodes.iter().map(|node| self.problem.available(need, *node)).sum::<Quantity>();
        self.problem.needs.iter().enumerate().all(|(need, of)| had(need) >= of.take)
    }

    /// Further parcels of an answer.
    fn parcels(&self, takes: &[Take]) -> usize {
        let mut nodes: Vec<usize> =
            takes.iter().map(|take| take.node).filter(|node| !self.sites[*node].ships).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.len()
    }

    /// A way with the fewest further parcels, from nodes that have all units.
    fn fewest_parcels(&self, nodes: &[usize]) -> Answer {
        let mut counted = self.problem.only(nodes);
        counted.bids.clear();
        counted.nodes = nodes.iter().map(|node| Shipper::new(Cost::from(!self.sites[*node].ships), 0, 0, 0)).collect();
        let takes = named(solve(&counted).takes, nodes);
        Answer { cost: self.problem.cost(&takes), takes, lower_bound: 0 }
    }

    /// The way from some nodes that ships most units in `most` further parcels, and is the best of those. `None`: the limit is too high.
    fn by_sets(&self, nodes: &[usize], most: usize) -> Option<Answer> {
        let (keep_day, avoid_split) = self.rule.map_or((false, false), |rule| (rule.keep_day, rule.avoid_split));
        let rank = |set: &[usize]| {
            let ranks = || set.iter().map(|node| self.sites[nodes[*node]].rank);
            let arrival = ranks().map(|rank| rank.arrival).max().filter(|_| keep_day);
            (arrival, avoid_split.then_some(set.len()), ranks().map(|rank| rank.tier).max())
        };
        let shipping: Vec<usize> = (0..nodes.len()).filter(|node| self.sites[nodes[*node]].ships).collect();
        let answer = solve_by_sets(&self.problem.only(nodes), &shipping, most, rank)?;
        Some(Answer { takes: named(answer.takes, nodes), ..answer })
    }

    fn units(&self) -> Quantity {
        self.problem.needs.iter().map(|need| need.take).sum()
    }

    fn is_whole(&self, answer: &Answer) -> bool {
        answer.takes.iter().map(|take| take.units).sum::<Quantity>() == self.units()
    }

    /// The best way from some nodes in at most `most` further parcels.
    fn within(&self, nodes: &[usize], most: usize) -> Option<Answer> {
        if !self.covers(nodes) {
            return None;
        }
        let is_limited = most < usize::MAX && self.units() > FEW_UNITS;
        if let Some(answer) = is_limited.then(|| self.by_sets(nodes, most)).flatten() {
            return self.is_whole(&answer).then_some(answer);
        }
        let (mut nodes, mut floor) = (nodes.to_vec(), Cost::MAX);
        let mut problem = self.problem.only(&nodes);
        if nodes.len() > WEIGHED {
            let few: Vec<usize> = cheapest(&problem).into_iter().map(|node| nodes[node]).collect();
            // Scattered over more nodes than were picked: all of them, however long it takes.
            if self.covers(&few) {
                floor = lower_bound(&problem);
                (problem, nodes) = (self.problem.only(&few), few);
            }
        }
        let shipping = nodes.iter().filter(|node| self.sites[**node].ships).count();
        let mut limits = [most.saturating_add(shipping), most].into_iter().take(1 + usize::from(shipping > 0));
        limits.find_map(|limit| {
            let Answer { takes, cost, lower_bound } = solve_within(&problem, limit)?;
            let takes = named(takes, &nodes);
            (self.parcels(&takes) <= most).then(|| Answer { takes, cost, lower_bound: lower_bound.min(floor) })
        })
    }
}

/// Takes from positions in `nodes`, as takes from the nodes themselves.
fn named(takes: Vec<Take>, nodes: &[usize]) -> Vec<Take> {
    takes.into_iter().map(|take| Take { node: nodes[take.node], ..take }).collect()
}

/// Lower bound on the cost of any answer, with one shipment or several.
fn lower_bound(problem: &Problem) -> Cost {
    let several = problem.two_fixed() + problem.relaxed_over_all();
    problem.best_alone().map_or(several, |(_, cost)| cost.min(several))
}

/// The cheapest nodes for each need, and the cheapest node for the whole order.
fn cheapest(problem: &Problem) -> Vec<usize> {
    let mut few: Vec<usize> = problem.best_alone().map(|(node, _)| node).into_iter().collect();
    for (need, of) in problem.needs.iter().enumerate().filter(|(_, need)| need.take > 0) {
        let mut having: Vec<usize> =
            (0..problem.nodes.len()).filter(|node| problem.available(need, *node) > 0).collect();
        having.sort_by_cached_key(|node| {
            (problem.nodes[*node].fixed + Cost::from(of.take) * problem.smooth_cost(need, *node), *node)
        });
        few.extend(having.iter().filter(|node| problem.available(need, **node) >= of.take).take(HAVING_ALL));
        few.extend(having.iter().take(HAVING_ANY));
    }
    few.sort_unstable();
    few.dedup();
    few
}

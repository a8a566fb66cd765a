//! Plans one item. Lanes become the arcs of a flow; branching handles packs and minimum lots.
//!
//! If all lanes of an item carry the same pack, the flow counts packs and is exact at once. Minimum lots, and packs that differ by lane, need branch
//! and bound. The search branches on the first lane whose flow breaks its rule: one branch ships less than that flow, the other more. A branch that
//! forces a lane open closes the opposite lane.
//!
//! Must not know: other items. The cost of room on a truck comes in as a price per gram.

use stockmesh_types::reject::{Reason, Reject};

use super::{ItemStock, Lane, Request};
use crate::flow::{self, Arc, ENDLESS, Network, Segment};

/// Maximum flows solved for one item. The search then returns the best plan so far, with its gap.
const EFFORT: usize = 200;
/// Number of shares into which a node's ideal stock is divided, to spread units of equal value between nodes.
const SHARES: i64 = 16;

/// A lane that the item may use.
#[derive(Clone, Copy, Debug)]
pub(super) struct ItemLane {
    /// Index in the request's lanes.
    pub lane: usize,
    /// Indices in the item's nodes.
    pub from: usize,
    pub to: usize,
    /// Units move in multiples of this.
    pub pack: i64,
    /// Minimum lot; a multiple of `pack`.
    pub minimum: i64,
    /// Cost of moving a unit, in micro.
    pub each_micro: i64,
    /// Units that fit on the lane's truck when it carries nothing else.
    pub most: i64,
    /// The lane in the other direction, if the item may use it too.
    pub opposite: Option<usize>,
}

/// An item prepared for solving.
pub(super) struct Problem<'a> {
    pub stock: &'a ItemStock,
    pub lanes: Vec<ItemLane>,
    /// Size of one flow unit: the pack that all lanes share, or 1.
    unit: i64,
    /// Factor on all costs, so that tie-breaking never outweighs one micro.
    scale: i64,
    network: Network,
}

/// Moves of an item.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    /// Units on each of the problem's lanes.
    pub units: Vec<i64>,
    /// Cost without prices of trucks, in micro.
    pub cost_micro: i128,
    /// Lower bound on the cost of any answer, prices of trucks included, in micro.
    pub bound_micro: i128,
    /// The bound is reached.
    pub proven: bool,
}

/// A branch of the search: bounds on lanes (in flow units), and the cost bound of its parent.
struct Part {
    bounds: Vec<(i64, i64)>,
    bound_micro: i128,
}

impl<'a> Problem<'a> {
    pub fn new(request: &Request, stock: &'a ItemStock) -> Result<Self, Reject> {
        let lanes = usable(request, stock);
        let unit = match lanes.split_first() {
            Some((first, rest)) if rest.iter().all(|lane| lane.pack == first.pack) => first.pack,
            _ => 1,
        };
        let places = stock.nodes.len() as i64;
        // A cycle has at most one sharing preference per vertex and three per lane: never as much as one millionth.
        let scale = (4 * SHARES * (2 * places + 1)).unsigned_abs().next_power_of_two() as i64;
        let movable = stock.nodes.iter().map(|node| node.movable / unit).collect();
        let mut tables = Vec::with_capacity(stock.nodes.len());
        for node in &stock.nodes {
            let base = node.on_hand + node.in_transit - node.movable / unit * unit;
            tables.push(table(&node.curve, base, unit, scale).ok_or_else(|| too_large(stock))?);
        }
        let arcs =
            lanes.iter().map(|lane| Arc { from: lane.from, to: lane.to, each: 0, least: 0, most: lane.most / unit });
        let network = Network { movable, tables, arcs: arcs.collect() };
        Ok(Self { stock, lanes, unit, scale, network })
    }

    fn priced_each(&self, lane: &ItemLane, prices: &[i64]) -> i128 {
        i128::from(lane.each_micro) + i128::from(prices[lane.lane]) * i128::from(self.stock.grams_each)
    }

    /// Units at a place once `units` have moved.
    pub fn position(&self, place: usize, units: &[i64]) -> i64 {
        let node = &self.stock.nodes[place];
        let moved = self.lanes.iter().zip(units).fold(0, |sum, (lane, units)| {
            sum + if lane.to == place { *units } else { 0 } - if lane.from == place { *units } else { 0 }
        });
        node.on_hand + node.in_transit + moved
    }

    /// Expected lost sales, holding and moving, in micro.
    pub fn cost_micro(&self, units: &[i64]) -> i128 {
        let mut at: Vec<i64> = self.stock.nodes.iter().map(|node| node.on_hand + node.in_transit).collect();
        let mut cost = 0;
        for (lane, units) in self.lanes.iter().zip(units) {
            at[lane.from] -= units;
            at[lane.to] += units;
            cost += i128::from(lane.each_micro) * i128::from(*units);
        }
        cost + self.stock.nodes.iter().zip(at).map(|(node, units)| node.curve.cost_micro(units)).sum::<i128>()
    }

    fn priced_cost_micro(&self, units: &[i64], prices: &[i64]) -> i128 {
        let room = self.lanes.iter().zip(units).map(|(lane, units)| {
            i128::from(prices[lane.lane]) * i128::from(self.stock.grams_each) * i128::from(*units)
        });
        self.cost_micro(units) + room.sum::<i128>()
    }

    /// The cheapest moves at these prices per gram of each lane of the request.
    pub fn solve(&mut self, prices: &[i64]) -> Result<Answer, Reject> {
        for at in 0..self.lanes.len() {
            // Moving costs three shares on top: nothing moves only to be shared.
            let each = self.priced_each(&self.lanes[at], prices) * i128::from(self.unit) * i128::from(self.scale)
                + i128::from(3 * SHARES);
            self.network.arcs[at].each = i64::try_from(each).map_err(|_| too_large(self.stock))?;
        }
        if !flow::fits(&self.network) {
            return Err(too_large(self.stock));
        }
        Ok(self.branch(prices))
    }

    fn branch(&mut self, prices: &[i64]) -> Answer {
        let still = vec![0; self.lanes.len()];
        let mut best_cost = self.priced_cost_micro(&still, prices);
        let mut best = still;
        let open = self.lanes.iter().map(|lane| (0, lane.most / self.unit)).collect();
        let mut parts = vec![Part { bounds: open, bound_micro: i128::MIN }];
        let mut effort = 0;
        while let Some(part) = parts.pop() {
            if part.bound_micro >= best_cost {
                continue;
            }
            if effort == EFFORT {
                parts.push(part);
                break;
            }
            effort += 1;
            for (arc, (least, most)) in self.network.arcs.iter_mut().zip(&part.bounds) {
                (arc.least, arc.most) = (*least, *most);
            }
            let Some(flows) = flow::solve(&self.network) else { continue };
            let units: Vec<i64> = flows.iter().map(|flow| flow * self.unit).collect();
            let bound_micro = self.priced_cost_micro(&units, prices);
            if bound_micro >= best_cost {
                continue;
            }
            let broken = self.lanes.iter().zip(&units).position(|(lane, units)| lane.allowed(*units) != *units);
            let Some(at) = broken else {
                (best, best_cost) = (units, bound_micro);
                continue;
            };
            let rounded: Vec<i64> = self.lanes.iter().zip(&units).map(|(lane, units)| lane.allowed(*units)).collect();
            let rounded_cost = self.priced_cost_micro(&rounded, prices);
            if rounded_cost < best_cost {
                (best, best_cost) = (rounded, rounded_cost);
            }
            self.split(&mut parts, &part.bounds, at, units[at], bound_micro);
        }
        // Without effort left, parts that were not looked at may hold less than the best.
        let bound_micro = parts.iter().map(|part| part.bound_micro).fold(best_cost, i128::min);
        let cost_micro = self.cost_micro(&best);
        Answer { units: best, cost_micro, bound_micro, proven: bound_micro == best_cost }
    }

    /// Splits a branch in two: lane `at` carries either less or more than `units`, which break its rule.
    fn split(&self, parts: &mut Vec<Part>, bounds: &[(i64, i64)], at: usize, units: i64, bound_micro: i128) {
        let lane = &self.lanes[at];
        let below = lane.allowed(units);
        let above = lane.next_allowed(units);
        let mut less = bounds.to_vec();
        less[at].1 = less[at].1.min(below / self.unit);
        let mut more = bounds.to_vec();
        more[at].0 = more[at].0.max(above / self.unit);
        let mut possible = true;
        if let Some(opposite) = lane.opposite {
            possible = more[opposite].0 == 0;
            more[opposite].1 = 0;
        }
        let less = Part { bounds: less, bound_micro };
        let more = Part { bounds: more, bound_micro };
        // The nearer part is looked at first: it comes last.
        if above - units < units - below {
            parts.push(less);
            parts.extend(possible.then_some(more));
        } else {
            parts.extend(possible.then_some(more));
            parts.push(less);
        }
    }
}

impl ItemLane {
    /// Rounds `units` down to an allowed quantity: whole packs, and either at least the minimum or nothing.
    pub fn allowed(&self, units: i64) -> i64 {
        let packs = units / self.pack * self.pack;
        if packs < self.minimum { 0 } else { packs }
    }

    /// The smallest allowed quantity above `units`.
    pub fn next_allowed(&self, units: i64) -> i64 {
        (units / self.pack * self.pack + self.pack).max(self.minimum)
    }
}

fn too_large(stock: &ItemStock) -> Reject {
    let message = format!("amounts of item {:?} are so large that their sums do not fit", stock.item);
    Reject::new(Reason::PlanTooLarge, message).field("items")
}

/// Lanes over which the item may move anything.
fn usable(request: &Request, stock: &ItemStock) -> Vec<ItemLane> {
    let mut place_of = vec![None; request.nodes.len()];
    for (place, node) in stock.nodes.iter().enumerate() {
        place_of[node.node] = Some(place);
    }
    let turns_back = |lane: &Lane| {
        let lately = |days: i64| days <= request.no_return_days && request.no_return_days > 0;
        stock.recent.iter().any(|moved| moved.from == lane.to && moved.to == lane.from && lately(moved.days_ago))
    };
    let mut lanes: Vec<ItemLane> = Vec::new();
    for (index, lane) in request.lanes.iter().enumerate() {
        let (Some(from), Some(to)) = (place_of[lane.from], place_of[lane.to]) else { continue };
        let pack = if lane.whole_packs { stock.pack_units.max(1) } else { 1 };
        let minimum = (lane.minimum_units + pack - 1) / pack * pack;
        let by_weight = lane.capacity_grams.filter(|_| stock.grams_each > 0).map(|grams| grams / stock.grams_each);
        let most = stock.nodes[from].movable.min(by_weight.unwrap_or(i64::MAX)) / pack * pack;
        if most == 0 || most < minimum || turns_back(lane) {
            continue;
        }
        // Half a micro for the weight rounds up: moving is never cheaper than stated.
        let weight = (i128::from(lane.per_kg_micro) * i128::from(stock.grams_each) + 999) / 1_000;
        let each_micro = i64::try_from(i128::from(lane.each_micro) + weight).unwrap_or(i64::MAX);
        let opposite = None;
        lanes.push(ItemLane { lane: index, from, to, pack, minimum, each_micro, most, opposite });
    }
    let mut by_ends: Vec<(usize, usize, usize)> =
        lanes.iter().enumerate().map(|(at, lane)| (lane.from, lane.to, at)).collect();
    by_ends.sort_unstable();
    for lane in &mut lanes {
        let found = by_ends.binary_search_by_key(&(lane.to, lane.from), |(from, to, _)| (*from, *to));
        lane.opposite = found.ok().map(|found| by_ends[found].2);
    }
    lanes
}

/// Builds the scaled cost of each pack on top of `base` units. Ties are broken by the share of the node's ideal stock that is filled before the pack.
/// `None`: a cost overflows.
fn table(curve: &crate::curve::Curve, base: i64, pack: i64, scale: i64) -> Option<Vec<Segment>> {
    let ideal = curve.ideal_units();
    // Filled shares before a pack that begins at a position, and the first position with more.
    let share = |at: i64| if at < ideal { SHARES * at / ideal } else { SHARES };
    let until = |at: i64| if at < ideal { ((share(at) + 1) * ideal + SHARES - 1) / SHARES } else { ENDLESS };
    let mut table: Vec<Segment> = Vec::new();
    let mut add = |packs: i64, cost: i128, at: i64| {
        let each = i64::try_from(cost * i128::from(scale) + i128::from(share(at))).ok()?;
        match table.last_mut() {
            Some(last) if last.each == each => last.units = (last.units + packs).min(ENDLESS),
            _ => table.push(Segment { units: packs, each }),
        }
        Some(())
    };
    let mut at = base;
    // The step in which `at` stands, and how much of it is left.
    let mut before = 0;
    let inside = curve.steps.iter().position(|step| {
        before += step.units;
        base < before
    });
    let (mut left, mut each) = inside.map_or((0, 0), |inside| (before - base, curve.steps[inside].each_micro));
    let mut steps = curve.steps.iter().skip(inside.map_or(curve.steps.len(), |inside| inside + 1));
    loop {
        if left >= pack {
            // Packs that lie within the step and begin before the share changes.
            let packs = (left / pack).min((until(at) - at + pack - 1) / pack);
            add(packs, i128::from(each) * i128::from(pack), at)?;
            at += packs * pack;
            left -= packs * pack;
            continue;
        }
        // A pack over several steps, or the end of the table.
        let mut cost = i128::from(each) * i128::from(left);
        let mut missing = pack - left;
        let within_last = left > 0;
        left = 0;
        for step in steps.by_ref() {
            if missing < step.units {
                cost += i128::from(step.each_micro) * i128::from(missing);
                (left, each) = (step.units - missing, step.each_micro);
                missing = 0;
                break;
            }
            cost += i128::from(step.each_micro) * i128::from(step.units);
            missing -= step.units;
            if missing == 0 {
                break;
            }
        }
        if missing == 0 {
            add(1, cost, at)?;
            at += pack;
            continue;
        }
        if within_last || missing < pack {
            add(1, cost + i128::from(curve.beyond_micro) * i128::from(missing), at)?;
            at += pack;
        }
        let (ends, end_cost) = (at.max(ideal), i128::from(curve.beyond_micro) * i128::from(pack));
        add(ENDLESS, end_cost, ends)?;
        return Some(table);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::curve::{Curve, Step};

    fn curve(steps: &[(i64, i64)], beyond_micro: i64) -> Curve {
        let step = |(units, each_micro): &(i64, i64)| Step { units: *units, each_micro: *each_micro, wanted_ppm: 0 };
        Curve { steps: steps.iter().map(step).collect(), beyond_micro }
    }

    #[test]
    fn packs_of_a_table_cost_what_their_units_cost() {
        let curve = curve(&[(3, -90), (40, -20), (2, 0), (5, 3)], 8);
        for base in 0..60 {
            for pack in [1, 2, 5, 12, 100] {
                let packs = table(&curve, base, pack, 1 << 20).expect("it fits");
                let mut at = base;
                for segment in &packs {
                    for _ in 0..segment.units.min(40) {
                        let cost = curve.cost_micro(at + pack) - curve.cost_micro(at);
                        assert_eq!(
                            i128::from(segment.each >> 20),
                            cost,
                            "base {base}, pack {pack}, at {at}: {packs:?}"
                        );
                        at += pack;
                    }
                }
                assert!(packs.windows(2).all(|pair| pair[0].each < pair[1].each), "convex: {packs:?}");
                assert_eq!(packs.last().map(|segment| segment.units >= ENDLESS), Some(true));
            }
        }
    }
}

//! Trucks that several items share: prices per gram, then a pass that makes loads fit.
//!
//! A lane's price per gram rises while its truck is overloaded, and falls by bisection once there is room again. At any prices, the items' cost minus
//! the value of the trucks' capacity is a lower bound on every plan (Lagrangian relaxation). After each round, loads are made to fit: the packs of
//! least value per gram are removed, then free room is filled with the most valuable packs. The best plan is kept.
//!
//! Only some items are solved again when prices rise. An item that uses no priced lane at zero prices does not change.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use stockmesh_types::reject::Reject;

use super::Request;
use super::item::{Answer, Problem};

/// Rounds of prices.
const ROUNDS: usize = 24;
/// Highest price per gram, in micro.
const DEAREST: i64 = 1_000_000_000;

/// Moves of all items.
pub(super) struct Answers {
    /// For each item, units by lane of the request; lanes without units left out.
    pub moves: Vec<Vec<(usize, i64)>>,
    pub before_micro: i128,
    pub cost_micro: i128,
    pub bound_micro: i128,
    pub unproven_items: usize,
    /// Price per gram of each lane at the best bound, in micro.
    pub prices: Vec<i64>,
}

/// One item's answer when truck capacity costs nothing.
struct Free {
    moves: Vec<(usize, i64)>,
    cost_micro: i128,
    bound_micro: i128,
}

fn moves(problem: &Problem<'_>, answer: &Answer) -> Vec<(usize, i64)> {
    let used = problem.lanes.iter().zip(&answer.units).filter(|(_, units)| **units > 0);
    used.map(|(lane, units)| (lane.lane, *units)).collect()
}

pub(super) fn solve(request: &Request) -> Result<Answers, Reject> {
    let mut prices = vec![0; request.lanes.len()];
    let mut free = Vec::with_capacity(request.items.len());
    let (mut before_micro, mut unproven_items) = (0, 0);
    for stock in &request.items {
        let mut problem = Problem::new(request, stock)?;
        let answer = problem.solve(&prices)?;
        before_micro += problem.cost_micro(&vec![0; problem.lanes.len()]);
        unproven_items += usize::from(!answer.proven);
        let moves = moves(&problem, &answer);
        free.push(Free { moves, cost_micro: answer.cost_micro, bound_micro: answer.bound_micro });
    }
    let mut answers = Answers {
        moves: Vec::new(),
        before_micro,
        cost_micro: free.iter().map(|item| item.cost_micro).sum(),
        bound_micro: free.iter().map(|item| item.bound_micro).sum(),
        unproven_items,
        prices: Vec::new(),
    };
    let mut loads = vec![0i128; request.lanes.len()];
    for (item, stock) in free.iter().zip(&request.items) {
        for (lane, units) in &item.moves {
            loads[*lane] += i128::from(*units) * i128::from(stock.grams_each);
        }
    }
    if overloaded(request, &loads).next().is_some() {
        Pricing::new(request, &free).run(&mut answers, &mut prices, loads)?;
    } else {
        answers.moves = free.into_iter().map(|item| item.moves).collect();
    }
    answers.prices = prices;
    Ok(answers)
}

fn overloaded<'a>(request: &'a Request, loads: &'a [i128]) -> impl Iterator<Item = usize> + 'a {
    let limited = request.lanes.iter().zip(loads).enumerate();
    limited
        .filter(|(_, (lane, load))| lane.capacity_grams.is_some_and(|most| **load > i128::from(most)))
        .map(|(at, _)| at)
}

/// The search for prices.
struct Pricing<'a> {
    request: &'a Request,
    free: &'a [Free],
    /// For each limited lane, the items that use it at zero prices.
    users: BTreeMap<usize, Vec<usize>>,
    /// Lanes that ever had a price, each with the highest price at which it was overloaded and the lowest at which it was not.
    priced: BTreeMap<usize, (i64, Option<i64>)>,
    active: BTreeMap<usize, Problem<'a>>,
}

impl<'a> Pricing<'a> {
    fn new(request: &'a Request, free: &'a [Free]) -> Self {
        let mut users: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (item, answer) in free.iter().enumerate() {
            for (lane, _) in &answer.moves {
                users.entry(*lane).or_default().push(item);
            }
        }
        Self { request, free, users, priced: BTreeMap::new(), active: BTreeMap::new() }
    }

    /// Starting price of a lane: a sixteenth of the highest value per gram among the items that use it.
    fn start(&self, lane: usize) -> i64 {
        let items = self.users.get(&lane).map(Vec::as_slice).unwrap_or_default();
        let spread = items.iter().map(|item| {
            let stock = &self.request.items[*item];
            let worth = stock.nodes.iter().flat_map(|node| &node.curve.steps).map(|step| step.each_micro.abs()).max();
            worth.unwrap_or(0) / stock.grams_each.max(1)
        });
        (spread.max().unwrap_or(0) / 16).clamp(1, DEAREST)
    }

    fn run(mut self, answers: &mut Answers, prices: &mut [i64], mut loads: Vec<i128>) -> Result<(), Reject> {
        let mut best: Option<(i128, BTreeMap<usize, Vec<i64>>)> = None;
        let mut current = prices.to_vec();
        self.activate(&loads, &mut BTreeMap::new())?;
        for _ in 0..ROUNDS {
            if !self.reprice(&mut current, &loads) {
                break;
            }
            let mut solved = BTreeMap::new();
            let mut bound = -self.priced.keys().map(|lane| self.room_micro(*lane, current[*lane])).sum::<i128>();
            for (item, problem) in &mut self.active {
                let answer = problem.solve(&current)?;
                bound += answer.bound_micro;
                solved.insert(*item, answer.units);
            }
            bound += self.inactive().map(|item| item.bound_micro).sum::<i128>();
            if bound > answers.bound_micro {
                answers.bound_micro = bound;
                prices.copy_from_slice(&current);
            }
            loads = self.loads(&solved);
            // Units that moved away from priced lanes may be too many elsewhere.
            self.activate(&loads, &mut solved)?;
            let fitted = Fitting::new(&self, solved).run();
            let cost = fitted.iter().map(|(item, units)| self.active[item].cost_micro(units)).sum::<i128>()
                + self.inactive().map(|item| item.cost_micro).sum::<i128>();
            if best.as_ref().is_none_or(|(least, _)| cost < *least) {
                best = Some((cost, fitted));
            }
        }
        answers.moves = self.free.iter().map(|item| item.moves.clone()).collect();
        // Prices change at least once: a lane carries too much.
        let (cost, fitted) = best.unwrap_or_default();
        answers.cost_micro = cost;
        for (item, units) in fitted {
            let used = self.active[&item].lanes.iter().zip(units).filter(|(_, units)| *units > 0);
            answers.moves[item] = used.map(|(lane, units)| (lane.lane, units)).collect();
        }
        Ok(())
    }

    fn room_micro(&self, lane: usize, price: i64) -> i128 {
        i128::from(self.request.lanes[lane].capacity_grams.unwrap_or(0)) * i128::from(price)
    }

    fn inactive(&self) -> impl Iterator<Item = &Free> {
        self.free.iter().enumerate().filter(|(item, _)| !self.active.contains_key(item)).map(|(_, item)| item)
    }

    /// Updates the prices from the loads at the old prices. Returns whether any price changed.
    fn reprice(&mut self, prices: &mut [i64], loads: &[i128]) -> bool {
        let starts: BTreeMap<usize, i64> = self.priced.keys().map(|lane| (*lane, self.start(*lane))).collect();
        let mut changed = false;
        for (lane, (low, high)) in &mut self.priced {
            let price = prices[*lane];
            let capacity = i128::from(self.request.lanes[*lane].capacity_grams.unwrap_or(0));
            if loads[*lane] > capacity {
                *low = price;
                // Others' prices moved units here: the old price is no longer enough.
                *high = high.filter(|high| *high > price);
            } else {
                *high = Some(price);
                *low = (*low).min(price);
            }
            let next = match *high {
                Some(high) => *low + (high - *low) / 2,
                None => (price * 2).max(starts[lane]).min(DEAREST),
            };
            changed |= next != price;
            prices[*lane] = next;
        }
        changed
    }

    /// Starts pricing the overloaded lanes. Items that use them at zero prices join the search, with their moves at zero prices.
    fn activate(&mut self, loads: &[i128], solved: &mut BTreeMap<usize, Vec<i64>>) -> Result<(), Reject> {
        for lane in overloaded(self.request, loads) {
            if self.priced.contains_key(&lane) {
                continue;
            }
            self.priced.insert(lane, (0, None));
            for item in self.users.get(&lane).into_iter().flatten().copied() {
                if self.active.contains_key(&item) {
                    continue;
                }
                let problem = Problem::new(self.request, &self.request.items[item])?;
                let moved = |lane: usize| {
                    self.free[item].moves.iter().find(|(of, _)| *of == lane).map_or(0, |(_, units)| *units)
                };
                solved.insert(item, problem.lanes.iter().map(|lane| moved(lane.lane)).collect());
                self.active.insert(item, problem);
            }
        }
        Ok(())
    }

    fn loads(&self, solved: &BTreeMap<usize, Vec<i64>>) -> Vec<i128> {
        let mut loads = vec![0; self.request.lanes.len()];
        for (item, answer) in self.free.iter().enumerate() {
            let grams = i128::from(self.request.items[item].grams_each);
            if let (Some(problem), Some(units)) = (self.active.get(&item), solved.get(&item)) {
                for (lane, units) in problem.lanes.iter().zip(units) {
                    loads[lane.lane] += i128::from(*units) * grams;
                }
            } else {
                for (lane, units) in &answer.moves {
                    loads[*lane] += i128::from(*units) * grams;
                }
            }
        }
        loads
    }
}

/// The pass that makes loads fit.
struct Fitting<'a, 'b> {
    pricing: &'b Pricing<'a>,
    units: BTreeMap<usize, Vec<i64>>,
    /// Units at each place of each item.
    at: BTreeMap<usize, Vec<i64>>,
    loads: Vec<i128>,
}

/// A candidate change: cost per gram (micro, times 1,024), item, lane, units.
type Change = (i128, usize, usize, i64);

impl<'a, 'b> Fitting<'a, 'b> {
    fn new(pricing: &'b Pricing<'a>, units: BTreeMap<usize, Vec<i64>>) -> Self {
        let loads = pricing.loads(&units);
        let positions = |item: &usize, units: &Vec<i64>| {
            let problem = &pricing.active[item];
            (0..problem.stock.nodes.len()).map(|place| problem.position(place, units)).collect()
        };
        let at = units.iter().map(|(item, units)| (*item, positions(item, units))).collect();
        Self { pricing, units, at, loads }
    }

    fn run(mut self) -> BTreeMap<usize, Vec<i64>> {
        for lane in overloaded(self.pricing.request, &self.loads).collect::<Vec<_>>() {
            self.unload(lane);
        }
        self.fill();
        self.units
    }

    /// Cost of a change of an item's units on a lane, in micro.
    fn delta(&self, item: usize, at: usize, change: i64) -> i128 {
        let problem = &self.pricing.active[&item];
        let lane = &problem.lanes[at];
        let positions = &self.at[&item];
        let moved = |place: usize, by: i64| {
            let curve = &problem.stock.nodes[place].curve;
            curve.cost_micro(positions[place] + by) - curve.cost_micro(positions[place])
        };
        moved(lane.from, -change) + moved(lane.to, change) + i128::from(lane.each_micro) * i128::from(change)
    }

    fn change(&self, item: usize, at: usize, change: i64) -> Change {
        let grams = i128::from(self.pricing.request.items[item].grams_each.max(1)) * i128::from(change.abs());
        ((self.delta(item, at, change) * 1_024).div_euclid(grams), item, at, change)
    }

    fn apply(&mut self, item: usize, at: usize, change: i64) {
        let lane = self.pricing.active[&item].lanes[at];
        // Items that are changed are active: they have units and positions.
        if let (Some(units), Some(positions)) = (self.units.get_mut(&item), self.at.get_mut(&item)) {
            units[at] += change;
            positions[lane.from] -= change;
            positions[lane.to] += change;
        }
        self.loads[lane.lane] += i128::from(change) * i128::from(self.pricing.request.items[item].grams_each);
    }

    /// Removes packs from a lane until the rest fits its truck, the lowest value per gram first.
    fn unload(&mut self, lane: usize) {
        let capacity = i128::from(self.pricing.request.lanes[lane].capacity_grams.unwrap_or(0));
        let less = |units: i64, of: &super::item::ItemLane| of.allowed(units - of.pack) - units;
        let mut heap = BinaryHeap::new();
        for (item, problem) in &self.pricing.active {
            if problem.stock.grams_each == 0 {
                continue;
            }
            for (at, of) in problem.lanes.iter().enumerate().filter(|(_, of)| of.lane == lane) {
                let units = self.units[item][at];
                if units > 0 {
                    heap.push(Reverse(self.change(*item, at, less(units, of))));
                }
            }
        }
        while self.loads[lane] > capacity {
            // Items with a weight on a priced lane are active, so that the heap holds all that can leave.
            let Some(Reverse((_, item, at, change))) = heap.pop() else { return };
            self.apply(item, at, change);
            let units = self.units[&item][at];
            if units > 0 {
                heap.push(Reverse(self.change(item, at, less(units, &self.pricing.active[&item].lanes[at]))));
            }
        }
    }

    /// The next pack on a lane, where rules and room allow one more.
    fn more(&self, item: usize, at: usize) -> Option<Change> {
        let problem = &self.pricing.active[&item];
        let lane = &problem.lanes[at];
        let units = &self.units[&item];
        if lane.opposite.is_some_and(|opposite| units[opposite] > 0) {
            return None;
        }
        let change = lane.next_allowed(units[at]) - units[at];
        let leaving: i64 =
            problem.lanes.iter().zip(units).filter(|(other, _)| other.from == lane.from).map(|(_, units)| *units).sum();
        let grams = i128::from(change) * i128::from(problem.stock.grams_each);
        let room = self.pricing.request.lanes[lane.lane].capacity_grams.map(i128::from);
        if leaving + change > problem.stock.nodes[lane.from].movable
            || units[at] + change > lane.most
            || room.is_some_and(|room| self.loads[lane.lane] + grams > room)
        {
            return None;
        }
        Some(self.change(item, at, change)).filter(|(cost, ..)| *cost < 0)
    }

    /// Adds packs as long as they save anything, the highest saving per gram first.
    fn fill(&mut self) {
        let mut heap = BinaryHeap::new();
        for (item, problem) in &self.pricing.active {
            heap.extend((0..problem.lanes.len()).filter_map(|at| self.more(*item, at)).map(Reverse));
        }
        while let Some(Reverse((cost, item, at, change))) = heap.pop() {
            // Others may have gone first: its present worth decides.
            let Some(now) = self.more(item, at) else { continue };
            if now.0 > cost || now.3 != change {
                heap.push(Reverse(now));
                continue;
            }
            self.apply(item, at, change);
            let touched: BTreeSet<usize> = {
                let problem = &self.pricing.active[&item];
                let (from, to) = (problem.lanes[at].from, problem.lanes[at].to);
                let near =
                    |lane: &super::item::ItemLane| [lane.from, lane.to].iter().any(|end| *end == from || *end == to);
                problem.lanes.iter().enumerate().filter(|(_, lane)| near(lane)).map(|(at, _)| at).collect()
            };
            heap.extend(touched.into_iter().filter_map(|at| self.more(item, at)).map(Reverse));
        }
    }
}

//! Index of nodes by their cost from each region, so that sourcing an order visits few nodes in a network of any size.
//!
//! The earth is cut into regions of a degree or two. Each region that orders come from gets a binary tree of all nodes, split where rates and
//! distances differ most, down to small blocks. Each half has a lower bound on the rates of its nodes. A search enters the cheaper half first. It
//! skips a half whose bound is above the best answer so far, because no node there can be cheaper. A search visits about thirty of 10,000 nodes.
//!
//! At most [`MAX_BYTES`] of regions are kept; the least recently used is evicted first. Only the leader's decisions use this index.
//! Must not know: stock, orders in flight.

use std::collections::BTreeMap;

use smallvec::SmallVec;
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::NodeCosts;

use super::distance::{Direction, RADIUS_KM, direction, kilometres};
use super::sourcing::{Cost, MICRO, started_kg};
use crate::State;

/// Maximum nodes per block.
const BLOCK: usize = 16;

/// Memory that regions may take together.
const MAX_BYTES: usize = 64 << 20;

/// Node count from which regions are two degrees wide, so that fewer regions have to be computed.
const MANY_NODES: usize = 1_000;

/// The typical parcel, used to weigh differences between nodes.
const USUAL: FloatLoad = FloatLoad { grams: 1_000.0, kg: 1.0, units: 2.0 };

/// Kilometres that rounding may take off a distance, and the last bits of floats.
const SLACK_KM: f64 = 1.0;

/// Rates of a node, in minor units.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rates {
    costs: NodeCosts,
    direction: Direction,
}

/// A parcel, or several that one node might ship.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Load {
    pub grams: i128,
    pub units: i128,
}

impl Rates {
    /// Fixed cost of a node that is part of an answer, millionths of a minor unit.
    pub fn fixed(&self) -> Cost {
        (Cost::from(self.costs.handling_per_shipment_minor) + Cost::from(self.costs.parcel_fixed_minor)) * MICRO
    }

    /// Cost of a whole load at the node, as one parcel.
    pub fn alone(&self, to: Direction, load: Load, fixed: Cost) -> Cost {
        let Load { grams, units } = load;
        let by_distance = grams * i128::from(kilometres(self.direction, to));
        fixed
            + Cost::from(self.costs.parcel_per_kg_minor) * started_kg(grams) * MICRO
            + by_distance * Cost::from(self.costs.parcel_per_kg_1000km_minor)
            + units * Cost::from(self.costs.handling_per_unit_minor) * MICRO
    }

    /// A fast lower bound on [`Rates::alone`]: a straight line through the earth is never longer than the way around it.
    fn below(&self, to: Direction, load: &FloatLoad) -> f64 {
        let chord_squared: f64 = self.direction.iter().zip(to).map(|(x, y)| (x - y) * (x - y)).sum();
        let km = (RADIUS_KM * chord_squared.sqrt() - SLACK_KM).max(0.0);
        Floor::of(&self.costs, km).cost(load)
    }
}

/// A load in floats, for lower bounds.
#[derive(Clone, Copy, Debug)]
struct FloatLoad {
    grams: f64,
    kg: f64,
    units: f64,
}

impl FloatLoad {
    #[allow(clippy::cast_precision_loss)]
    fn of(load: Load) -> Self {
        Self { grams: load.grams as f64, kg: started_kg(load.grams) as f64, units: load.units as f64 }
    }
}

/// A lower bound on the rates of some nodes, millionths of a minor unit.
#[derive(Clone, Copy, Debug)]
struct Floor {
    fixed: f64,
    per_kg: f64,
    per_gram: f64,
    per_unit: f64,
}

impl Floor {
    const NOTHING: Self =
        Self { fixed: f64::INFINITY, per_kg: f64::INFINITY, per_gram: f64::INFINITY, per_unit: f64::INFINITY };

    #[allow(clippy::cast_precision_loss)]
    fn of(costs: &NodeCosts, km: f64) -> Self {
        let minor = |amount: i64| amount as f64 * 1e6;
        Self {
            fixed: minor(costs.handling_per_shipment_minor) + minor(costs.parcel_fixed_minor),
            per_kg: minor(costs.parcel_per_kg_minor),
            per_gram: km * costs.parcel_per_kg_1000km_minor as f64,
            per_unit: minor(costs.handling_per_unit_minor),
        }
    }

    fn lower(self, other: Self) -> Self {
        Self {
            fixed: self.fixed.min(other.fixed),
            per_kg: self.per_kg.min(other.per_kg),
            per_gram: self.per_gram.min(other.per_gram),
            per_unit: self.per_unit.min(other.per_unit),
        }
    }

    /// The cost of a load at these rates, by its parts.
    fn parts(&self, load: &FloatLoad) -> [f64; 4] {
        [self.fixed, self.per_kg * load.kg, self.per_gram * load.grams, self.per_unit * load.units]
    }

    /// Lower bound on a load's cost at any of the nodes. Slightly below the sum, to allow for float rounding.
    fn cost(&self, load: &FloatLoad) -> f64 {
        let [fixed, by_kg, by_gram, by_unit] = self.parts(load);
        (fixed + by_kg + by_gram + by_unit) * (1.0 - 1e-9) - 1.0
    }

    /// The lower bound without the fixed part, and with kilograms priced by the gram.
    fn smooth(&self, load: &FloatLoad) -> f64 {
        let per_gram = self.per_gram + (self.per_kg / 1_000.0).floor();
        let sum = per_gram * load.grams + self.per_unit * load.units;
        (sum * (1.0 - 1e-9) - 1.0).max(0.0)
    }
}

/// Nodes by their cost from one region.
#[derive(Clone, Debug)]
struct Region {
    /// Dense indices. A range longer than a block splits into two halves, recursively.
    nodes: Vec<u32>,
    /// Lower bounds for all nodes, then for each half, each quarter, and so on. The halves of number `n` are `2n + 1` and `2n + 2`.
    floors: Vec<Floor>,
    /// Value of the use counter at the last use.
    used: u64,
}

/// The regions that orders have come from.
#[derive(Clone, Debug, Default)]
pub(super) struct Atlas {
    nodes: Vec<Rates>,
    /// Sum of the two lowest fixed costs of all nodes.
    two_fixed: Cost,
    least_fixed: Cost,
    regions: BTreeMap<(i32, i32), Region>,
    uses: u64,
    /// The count of nodes' changes that the rates were read at.
    changes: u64,
}

impl Atlas {
    /// The nodes as seen from a place.
    pub fn seen_from<'a>(&'a mut self, state: &State, place: &Place) -> View<'a> {
        let place = &*state.located(place).0;
        if (self.nodes.len(), self.changes) != (state.nodes.len(), state.network.schedule.changes) {
            self.read(state);
        }
        let width = if self.nodes.len() > MANY_NODES { 2 } else { 1 };
        let cell = |e7: i32| e7.div_euclid(width * 10_000_000);
        let at = (cell(place.latitude_e7), cell(place.longitude_e7));
        self.uses += 1;
        if !self.regions.contains_key(&at) {
            self.make_room();
            let region = Region::of(&self.nodes, at, width);
            self.regions.insert(at, region);
        }
        let Self { nodes, two_fixed, least_fixed, regions, uses, changes: _ } = self;
        // It was made above when it was not there.
        let region = regions.entry(at).or_insert_with(|| Region::of(nodes, at, width));
        region.used = *uses;
        View { nodes, region, to: direction(place), two_fixed: *two_fixed, least_fixed: *least_fixed }
    }

    fn read(&mut self, state: &State) {
        self.regions.clear();
        self.changes = state.network.schedule.changes;
        let rates = (0..).zip(state.nodes.iter());
        let rates =
            rates.map(|(node, record)| Rates { costs: record.fixed.costs, direction: state.direction_of(node) });
        self.nodes = rates.collect();
        let mut fixed: Vec<Cost> = self.nodes.iter().map(Rates::fixed).collect();
        fixed.sort_unstable();
        self.least_fixed = fixed.first().copied().unwrap_or(0);
        self.two_fixed = fixed.iter().take(2).sum();
    }

    fn make_room(&mut self) {
        let floors = 2 * self.nodes.len().div_ceil(BLOCK).next_power_of_two();
        let bytes = self.nodes.len() * 4 + floors * size_of::<Floor>() + 100;
        if self.regions.len() < (MAX_BYTES / bytes).max(1) {
            return;
        }
        let oldest = self.regions.iter().min_by_key(|(_, region)| region.used).map(|(at, _)| *at);
        oldest.and_then(|at| self.regions.remove(&at));
    }
}

impl Region {
    fn of(rates: &[Rates], at: (i32, i32), width: i32) -> Self {
        let corner = |latitude: i32, longitude: i32| {
            let e7 = |degrees: i32, most: i32| (degrees * width).clamp(-most, most) * 10_000_000;
            direction(&Place { latitude_e7: e7(latitude, 90), longitude_e7: e7(longitude, 180), ..Place::default() })
        };
        let corners = [(0, 0), (0, 1), (1, 0), (1, 1)].map(|(north, east)| corner(at.0 + north, at.1 + east));
        let sum = corners.iter().fold([0.0; 3], |sum, corner| [0, 1, 2].map(|n| sum[n] + corner[n]));
        let length = sum.iter().map(|x| x * x).sum::<f64>().sqrt();
        let centre: Direction = sum.map(|x| x / length);
        let radius = corners.iter().map(|corner| kilometres(centre, *corner)).max().unwrap_or(0);
        let floor = |node: &Rates| {
            // No place of the region is nearer. A side of it bulges out beyond its corners by less than 2 km.
            let km = kilometres(node.direction, centre) - radius - 3;
            #[allow(clippy::cast_precision_loss)]
            Floor::of(&node.costs, km.max(0) as f64)
        };
        let mut nodes: Vec<(u32, Floor)> = (0..).zip(rates).map(|(node, rates)| (node, floor(rates))).collect();
        let mut floors = Vec::new();
        halve(&mut nodes, 0, &mut floors);
        Self { nodes: nodes.into_iter().map(|(node, _)| node).collect(), floors, used: 0 }
    }

    /// Passes blocks of nodes to `look`, starting with the blocks that may be cheap for a load. `look` returns the highest cost still of interest;
    /// `most` is the initial value of that cost.
    fn search(&self, load: &FloatLoad, mut most: f64, mut look: impl FnMut(&[u32]) -> f64) {
        self.search_in(0, &self.nodes, load, &mut most, &mut look);
    }

    fn search_in(
        &self,
        at: usize,
        nodes: &[u32],
        load: &FloatLoad,
        most: &mut f64,
        look: &mut impl FnMut(&[u32]) -> f64,
    ) {
        if nodes.len() <= BLOCK {
            *most = look(nodes);
            return;
        }
        let (left, right) = nodes.split_at(nodes.len() / 2);
        let half = |at: usize, nodes| (self.floors[at].cost(load), at, nodes);
        let mut halves = [half(2 * at + 1, left), half(2 * at + 2, right)];
        if halves[1].0 < halves[0].0 {
            halves.swap(0, 1);
        }
        for (floor, at, nodes) in halves {
            if floor <= *most {
                self.search_in(at, nodes, load, most, look);
            }
        }
    }
}

/// Splits nodes where they differ most for a typical parcel, down to blocks, and records each half's lower bound.
fn halve(nodes: &mut [(u32, Floor)], at: usize, floors: &mut Vec<Floor>) {
    if floors.len() <= at {
        floors.resize(at + 1, Floor::NOTHING);
    }
    floors[at] = nodes.iter().fold(Floor::NOTHING, |low, (_, floor)| low.lower(*floor));
    if nodes.len() <= BLOCK {
        return;
    }
    let low = floors[at].parts(&USUAL);
    let mut spread = [0.0; 4];
    for (_, floor) in &*nodes {
        let parts = floor.parts(&USUAL);
        spread = [0, 1, 2, 3].map(|part| f64::max(spread[part], parts[part] - low[part]));
    }
    let widest = (0..4).max_by(|a, b| spread[*a].total_cmp(&spread[*b])).unwrap_or(0);
    let middle = nodes.len() / 2;
    nodes.select_nth_unstable_by(middle, |(a, of_a), (b, of_b)| {
        of_a.parts(&USUAL)[widest].total_cmp(&of_b.parts(&USUAL)[widest]).then(a.cmp(b))
    });
    let (left, right) = nodes.split_at_mut(middle);
    halve(left, 2 * at + 1, floors);
    halve(right, 2 * at + 2, floors);
}

/// The nodes as seen from a place.
pub(super) struct View<'a> {
    nodes: &'a [Rates],
    region: &'a Region,
    to: Direction,
    /// Least fixed cost of any answer with two nodes or more.
    pub two_fixed: Cost,
    /// Least fixed cost of one node.
    pub least_fixed: Cost,
}

/// The cheapest node for a load, and how many nodes were looked at.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Found {
    pub best: Option<(u32, Cost)>,
    pub looked_at: usize,
}

impl View<'_> {
    /// The place that the nodes are seen from.
    pub fn to(&self) -> Direction {
        self.to
    }

    /// The cheapest node that `can` ship a load; the lowest index wins a tie. Nodes in `paid` add no fixed cost.
    pub fn cheapest(&self, load: Load, paid: &[u32], can: impl Fn(u32) -> bool) -> Found {
        let mut found = Found::default();
        // The cost of the best one so far.
        let mut least = f64::INFINITY;
        let mut offer = |node: u32, cost: Cost, least: &mut f64| {
            if found.best.is_none_or(|(other, best)| (cost, node) < (best, other)) && can(node) {
                (found.best, *least) = (Some((node, cost)), in_floats(cost));
            }
        };
        for node in paid {
            offer(*node, self.nodes[*node as usize].alone(self.to, load, 0), &mut least);
        }
        let (floats, mut looked_at) = (FloatLoad::of(load), paid.len());
        self.region.search(&floats, least, |block| {
            looked_at += block.len();
            let bound = |node: &u32| (self.nodes[*node as usize].below(self.to, &floats), *node);
            let mut bounds: SmallVec<(f64, u32), BLOCK> = block.iter().map(bound).collect();
            // The lowest bound goes first. That node usually wins, and then no other node's stock is read.
            if let Some(lowest) = (0..bounds.len()).min_by(|a, b| bounds[*a].0.total_cmp(&bounds[*b].0)) {
                bounds.swap(0, lowest);
            }
            for (bound, node) in &bounds {
                if *bound <= least && !paid.contains(node) {
                    let rates = &self.nodes[*node as usize];
                    offer(*node, rates.alone(self.to, load, rates.fixed()), &mut least);
                }
            }
            least
        });
        Found { looked_at, ..found }
    }

    /// Up to `limit` nodes that `can` ship some of a load, by its cost there; cheapest first.
    pub fn cheapest_few(&self, load: Load, limit: usize, can: impl Fn(u32) -> bool) -> Vec<u32> {
        // Sorted, the dearest last.
        let mut few: Vec<(Cost, u32)> = Vec::with_capacity(limit + 1);
        let (floats, mut worst) = (FloatLoad::of(load), f64::INFINITY);
        self.region.search(&floats, worst, |block| {
            for node in block {
                let rates = &self.nodes[*node as usize];
                if rates.below(self.to, &floats) > worst || !can(*node) {
                    continue;
                }
                let cost = rates.alone(self.to, load, rates.fixed());
                let place = few.partition_point(|other| *other < (cost, *node));
                few.insert(place, (cost, *node));
                few.truncate(limit);
                if let Some((cost, _)) = few.last().filter(|_| few.len() >= limit) {
                    worst = in_floats(*cost);
                }
            }
            worst
        });
        few.into_iter().map(|(_, node)| node).collect()
    }

    /// Lower bound on the cost of a load without fixed costs, for any nodes and any number of parcels.
    pub fn smooth_floor(&self, load: Load) -> Cost {
        let under_all = self.region.floors.first().copied().unwrap_or(Floor::NOTHING);
        let floor = under_all.smooth(&FloatLoad::of(load));
        // Beyond any real cost when there are no nodes: nothing can be had then.
        #[allow(clippy::cast_possible_truncation)]
        let floor = if floor.is_finite() { floor as Cost } else { 0 };
        floor
    }
}

#[allow(clippy::cast_precision_loss)]
fn in_floats(cost: Cost) -> f64 {
    cost as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Random(u64);

    impl Random {
        fn below(&mut self, n: i64) -> i64 {
            self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            i64::try_from(self.0 >> 33).unwrap() % n
        }

        /// Within so many degrees north of a parallel, and east of 2 degrees west.
        fn place(&mut self, south: i64, degrees: i64) -> Direction {
            let mut e7 = |from: i64| i32::try_from(from * 10_000_000 + self.below(degrees * 10_000_000)).unwrap();
            let (latitude_e7, longitude_e7) = (e7(south), e7(-2));
            direction(&Place { latitude_e7, longitude_e7, ..Place::default() })
        }
    }

    #[test]
    fn of_many_nodes_few_are_looked_at_and_none_is_cheaper() {
        let mut random = Random(7);
        let mut rates = || Rates {
            direction: random.place(50, 8),
            costs: NodeCosts {
                handling_per_shipment_minor: 80 + random.below(120),
                handling_per_unit_minor: 5 + random.below(20),
                parcel_fixed_minor: 250,
                parcel_per_kg_minor: 40,
                parcel_per_kg_1000km_minor: 60,
            },
        };
        let nodes: Vec<Rates> = (0..10_000).map(|_| rates()).collect();
        // From 52 to 54 degrees north, and 2 degrees west to the meridian.
        let region = Region::of(&nodes, (26, -1), 2);
        let mut looked_at = 0;
        for n in 0..40 {
            let to = random.place(52, 2);
            let load = Load { grams: i128::from(random.below(3_000)), units: i128::from(1 + random.below(8)) };
            let view = View { nodes: &nodes, region: &region, to, two_fixed: 0, least_fixed: 0 };
            let found = view.cheapest(load, &[], |_| true);
            looked_at += found.looked_at;
            let cost = |node: u32| nodes[node as usize].alone(to, load, nodes[node as usize].fixed());
            let least = |can: &dyn Fn(&u32) -> bool| (0..10_000).filter(can).map(|node| (cost(node), node)).min();
            assert_eq!(found.best.map(|(node, cost)| (cost, node)), least(&|_| true), "load {n}");
            let found = view.cheapest(load, &[], |node| node % 50 == 7);
            assert_eq!(found.best.map(|(node, cost)| (cost, node)), least(&|node| node % 50 == 7), "load {n}");
            let few = view.cheapest_few(load, 10, |_| true);
            let mut all: Vec<(Cost, u32)> = (0..10_000).map(|node| (cost(node), node)).collect();
            all.sort_unstable();
            assert!(few.iter().eq(all.iter().take(10).map(|(_, node)| node)), "load {n}");
        }
        assert!(looked_at < 40 * 200, "{looked_at}");
    }
}

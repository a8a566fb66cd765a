//! A sourcing problem, and the cost of any answer to it.

use stockmesh_types::Quantity;

use super::tariff::Tariff;

/// Millionths of a minor unit: every product of integer rates, grams and kilometres is exact.
pub type Cost = i128;

/// Millionths in a minor unit.
pub const MICRO: Cost = 1_000_000;

/// Wanted units of one stock key that are available.
#[derive(Clone, Debug)]
pub struct Need {
    /// Units to take. Never more than all nodes have, so every answer takes all of them.
    pub take: Quantity,
    /// Of a unit.
    pub weight_grams: i64,
}

/// A node that may ship, with its costs.
#[derive(Clone, Debug)]
pub struct Shipper {
    /// Once, when it ships anything.
    pub fixed: Cost,
    /// For each started kilogram of its parcel.
    pub per_started_kg: Cost,
    /// For each gram of its parcel: distance.
    pub per_gram: Cost,
    /// Cost per gram including a thousandth of the cost of a started kilogram, rounded down.
    pub smooth_per_gram: Cost,
    /// For each unit.
    pub per_unit: Cost,
    /// Weight steps of its parcel. Their linear lower bound is part of `fixed` and `per_gram`.
    pub tariff: Option<Box<Tariff>>,
}

impl Shipper {
    /// From its rates, in millionths of a minor unit.
    #[must_use]
    pub fn new(fixed: Cost, per_started_kg: Cost, per_gram: Cost, per_unit: Cost) -> Self {
        let smooth_per_gram = per_gram + per_started_kg / 1_000;
        Self { fixed, per_started_kg, per_gram, smooth_per_gram, per_unit, tariff: None }
    }

    /// A node whose parcel is priced by weight steps; `fixed` is its cost excluding the parcel.
    #[must_use]
    pub fn with_tariff(fixed: Cost, tariff: Tariff, per_unit: Cost) -> Self {
        let mut shipper = Self::new(fixed + tariff.base, 0, tariff.slope, per_unit);
        shipper.tariff = Some(Box::new(tariff));
        shipper
    }

    /// Cost of the node for a parcel of this weight, without the part that goes by the gram.
    pub(super) fn parcel(&self, grams: i128) -> Cost {
        let beyond = self.tariff.as_ref().map_or(0, |tariff| tariff.beyond(grams));
        self.fixed + self.per_started_kg * started_kg(grams) + beyond
    }
}

/// Wanted units, and the nodes that can ship them.
#[derive(Clone, Debug, Default)]
pub struct Problem {
    /// Stock keys that are wanted.
    pub needs: Vec<Need>,
    /// Nodes that may ship.
    pub nodes: Vec<Shipper>,
    /// Units available, by need, then node.
    pub available: Vec<Quantity>,
    /// Bid price of a unit, on top of the rates of its node, by need, then node. Empty: none.
    pub bids: Vec<Cost>,
}

/// Units of a need taken from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Take {
    /// Index of the need.
    pub need: usize,
    /// Index of the node.
    pub node: usize,
    /// Base units.
    pub units: Quantity,
}

/// An answer.
#[derive(Clone, Debug)]
pub struct Answer {
    /// By need, then node; no empty ones.
    pub takes: Vec<Take>,
    /// Its cost.
    pub cost: Cost,
    /// No answer costs less.
    pub lower_bound: Cost,
}

impl Answer {
    /// Whether the answer is proven optimal.
    #[must_use]
    pub fn proven(&self) -> bool {
        self.cost <= self.lower_bound
    }

    /// Nodes that ship something.
    #[must_use]
    pub fn nodes(&self) -> usize {
        let mut nodes: Vec<usize> = self.takes.iter().filter(|take| take.units > 0).map(|take| take.node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.len()
    }

    /// Upper bound on (cost - lower bound) / lower bound.
    #[must_use]
    pub fn gap_ppm(&self) -> i64 {
        let gap = (self.cost - self.lower_bound).max(0);
        if gap == 0 {
            return 0;
        }
        // A gap above nothing is as large as can be said.
        i64::try_from(gap * 1_000_000 / self.lower_bound.max(1)).unwrap_or(i64::MAX)
    }
}

/// Grams as started kilograms.
pub(crate) fn started_kg(grams: i128) -> i128 {
    // Nearly always within 64 bits, where division is quick.
    match u64::try_from(grams) {
        Ok(grams) => i128::from(grams.div_ceil(1_000)),
        Err(_) => (grams + 999).div_euclid(1_000),
    }
}

impl Problem {
    pub(crate) fn available(&self, need: usize, node: usize) -> Quantity {
        self.available[need * self.nodes.len() + node]
    }

    /// Bid price of a unit of a need at a node.
    pub(crate) fn bid(&self, need: usize, node: usize) -> Cost {
        if self.bids.is_empty() { 0 } else { self.bids[need * self.nodes.len() + node] }
    }

    /// Cost of a unit of a need at a node, without the part that depends on weight.
    pub(crate) fn flat_cost(&self, need: usize, node: usize) -> Cost {
        self.nodes[node].per_unit + self.bid(need, node)
    }

    /// Cost of one unit of a need at a node, excluding the fixed part and the started kilograms.
    pub(crate) fn unit_cost(&self, need: usize, node: usize) -> Cost {
        Cost::from(self.needs[need].weight_grams) * self.nodes[node].per_gram + self.flat_cost(need, node)
    }

    /// The unit cost with started kilograms priced by the gram; never above the true cost.
    pub(crate) fn smooth_cost(&self, need: usize, node: usize) -> Cost {
        Cost::from(self.needs[need].weight_grams) * self.nodes[node].smooth_per_gram + self.flat_cost(need, node)
    }

    /// Cost of these takes.
    #[must_use]
    pub fn cost(&self, takes: &[Take]) -> Cost {
        let mut grams = vec![0i128; self.nodes.len()];
        let mut used = vec![false; self.nodes.len()];
        let mut cost = 0;
        for Take { need, node, units } in takes {
            grams[*node] += i128::from(*units) * i128::from(self.needs[*need].weight_grams);
            used[*node] |= *units > 0;
            cost += Cost::from(*units) * self.unit_cost(*need, *node);
        }
        for (node, shipper) in self.nodes.iter().enumerate().filter(|(node, _)| used[*node]) {
            cost += shipper.parcel(grams[node]);
        }
        cost
    }

    /// Nodes by the cost of a unit there, for each need; only nodes that have any of it.
    pub(crate) fn order_by(&self, cost: impl Fn(&Self, usize, usize) -> Cost) -> Vec<Vec<usize>> {
        let order = |need: usize| {
            let mut nodes: Vec<usize> = (0..self.nodes.len()).filter(|node| self.available(need, *node) > 0).collect();
            nodes.sort_by_cached_key(|node| (cost(self, need, *node), *node));
            nodes
        };
        (0..self.needs.len()).map(order).collect()
    }

    /// Cost of a need that takes the units of the nodes in the order given; `None` when they do not have enough.
    pub(crate) fn fill(
        &self,
        need: usize,
        nodes: impl Iterator<Item = usize>,
        cost: impl Fn(&Self, usize, usize) -> Cost,
    ) -> Option<Cost> {
        let (mut left, mut sum) = (self.needs[need].take, 0);
        for node in nodes {
            if left == 0 {
                break;
            }
            let units = left.min(self.available(need, node));
            sum += Cost::from(units) * cost(self, need, node);
            left -= units;
        }
        (left == 0).then_some(sum)
    }

    /// The smooth cost of all needs when each takes the cheapest units first, from the nodes that `may` allows; `None`
    /// when they do not have enough.
    pub(crate) fn relaxed(&self, order: &[Vec<usize>], may: impl Fn(usize) -> bool) -> Option<Cost> {
        let may = &may;
        let of = |(need, nodes): (usize, &Vec<usize>)| {
            self.fill(need, nodes.iter().copied().filter(|node| may(*node)), Self::smooth_cost)
        };
        order.iter().enumerate().map(of).sum()
    }

    /// The problem with each tariff's linear bound fitted to the heaviest parcel that its node could ship. A lighter parcel gives a tighter bound.
    /// `None`: there is no tariff.
    pub(crate) fn fitted(&self) -> Option<Self> {
        self.nodes.iter().any(|node| node.tariff.is_some()).then(|| {
            let mut fitted = self.clone();
            for (node, shipper) in fitted.nodes.iter_mut().enumerate() {
                let grams = |(need, of): (usize, &Need)| {
                    i128::from(self.available(need, node).min(of.take)) * i128::from(of.weight_grams)
                };
                if let Some(tariff) = shipper.tariff.take() {
                    let heaviest = self.needs.iter().enumerate().map(grams).sum();
                    let fixed = shipper.fixed - tariff.base;
                    *shipper = Shipper::with_tariff(fixed, tariff.up_to(heaviest), shipper.per_unit);
                }
            }
            fitted
        })
    }

    /// Grams of everything that is taken.
    pub(crate) fn grams(&self) -> i128 {
        self.needs.iter().map(|need| i128::from(need.take) * i128::from(need.weight_grams)).sum()
    }

    /// [`Problem::relaxed`] over all nodes, without sorting where one pass is enough.
    pub(crate) fn relaxed_over_all(&self) -> Cost {
        let of = |need: usize| {
            let having = (0..self.nodes.len()).filter(|node| self.available(need, *node) > 0);
            let priced = having.map(|node| (self.smooth_cost(need, node), node));
            let take = self.needs[need].take;
            match priced.clone().min() {
                Some((cost, node)) if self.available(need, node) >= take => return Cost::from(take) * cost,
                Some(_) | None => {}
            }
            let mut costs: Vec<(Cost, usize)> = priced.collect();
            costs.sort_unstable();
            let (mut left, mut sum) = (take, 0);
            for (cost, node) in costs {
                let units = left.min(self.available(need, node));
                sum += Cost::from(units) * cost;
                left -= units;
            }
            sum
        };
        (0..self.needs.len()).map(of).sum()
    }

    /// The takes of [`Problem::relaxed`].
    pub(crate) fn cheapest_first(&self, order: &[Vec<usize>], may: impl Fn(usize) -> bool) -> Vec<Take> {
        let mut takes = Vec::with_capacity(self.needs.len());
        for (need, nodes) in order.iter().enumerate() {
            let mut left = self.needs[need].take;
            for node in nodes.iter().copied().filter(|node| may(*node)) {
                if left == 0 {
                    break;
                }
                let units = left.min(self.available(need, node));
                takes.push(Take { need, node, units });
                left -= units;
            }
        }
        takes
    }

    /// Cost of taking the cheapest units first, need by need, or everything from one node where that is cheaper: an
    /// answer has to beat it.
    #[must_use]
    pub fn greedy(&self) -> Cost {
        let order = self.order_by(Self::smooth_cost);
        let by_units = self.cost(&self.cheapest_first(&order, |_| true));
        self.best_alone().map_or(by_units, |(_, cost)| cost.min(by_units))
    }

    /// The cheapest node that can ship everything alone, with its cost.
    pub(crate) fn best_alone(&self) -> Option<(usize, Cost)> {
        let can = |node: &usize| (0..self.needs.len()).all(|need| self.available(need, *node) >= self.needs[need].take);
        (0..self.nodes.len())
            .filter(can)
            .map(|node| (node, self.cost_of_all(node)))
            .min_by_key(|(node, cost)| (*cost, *node))
    }

    /// Cost of a node if it shipped everything, whether or not it has the units.
    pub(crate) fn cost_of_all(&self, node: usize) -> Cost {
        let shipper = &self.nodes[node];
        let (mut grams, mut cost) = (0i128, 0);
        for (need, of) in self.needs.iter().enumerate() {
            grams += i128::from(of.take) * i128::from(of.weight_grams);
            cost += Cost::from(of.take) * self.flat_cost(need, node);
        }
        cost + grams * shipper.per_gram + shipper.parcel(grams)
    }

    /// Sum of the two lowest fixed costs: a lower bound on any answer with two nodes or more.
    pub(crate) fn two_fixed(&self) -> Cost {
        let (mut first, mut second) = (Cost::MAX / 4, Cost::MAX / 4);
        for node in &self.nodes {
            if node.fixed < first {
                second = first;
                first = node.fixed;
            } else if node.fixed < second {
                second = node.fixed;
            }
        }
        first + second
    }
}

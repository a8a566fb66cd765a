//! Computes opening stock and later deliveries, which the input files lack. Quantities follow from the demand in the order stream, and are chosen so
//! that stock really is scarce. Pure.
//!
//! A hash of the item's name and the seed puts each item into one of four classes. Most items are in good supply. Some start with too little stock
//! and are replenished half-way, others only after the last order. A few are discontinued, and their shortages remain. Each item is also distributed
//! over the warehouses in one of five patterns, so that many orders must be split.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::NodeKind;

use crate::network::Layout;
use crate::streams::{Stream, stable_hash};

/// Units of an item for a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// Index of the node in the layout.
    pub node: usize,
    /// Index of the item in the stream.
    pub item: usize,
    /// Base units.
    pub quantity: i64,
}

/// Opening stock by node, and later deliveries.
#[derive(Clone, Debug, Default)]
pub struct StockPlan {
    /// Items that each node may handle, by node.
    pub ranged: Vec<Vec<usize>>,
    /// Opening stock.
    pub opening: Vec<Delivery>,
    /// Delivered when half of the orders are placed.
    pub half_way: Vec<Delivery>,
    /// Delivered when all orders are placed.
    pub late: Vec<Delivery>,
    /// Assumptions, for the report.
    pub assumptions: Vec<String>,
}

/// How an item is supplied.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Supply {
    Plenty,
    HalfWay,
    Late,
    Discontinued,
}

impl Supply {
    fn of(draw: u64) -> Self {
        match draw % 100 {
            0..72 => Self::Plenty,
            72..90 => Self::HalfWay,
            90..97 => Self::Late,
            _ => Self::Discontinued,
        }
    }

    /// Opening stock for a demand. `half_way` is the result of [`half_way_percent`].
    fn opening(self, demand: i64, half_way: i64) -> i64 {
        // Rounded down: of an item that is wanted once, nothing stands there when it opens short.
        let percent = |percent: i64| demand * percent / 100;
        match self {
            Self::Plenty => percent(110) + 1,
            Self::HalfWay => percent(half_way),
            Self::Late => percent(40),
            Self::Discontinued => percent(70),
        }
    }
}

/// Mean order lines of an item from which its demand is about equal in both halves of a stream.
const EVEN_DEMAND_LINES: usize = 50;

/// Opening stock of an item that is replenished half-way, in percent of its demand. Half of an even demand would last until the delivery.
fn half_way_percent(stream: &Stream) -> i64 {
    let lines: usize = stream.orders().map(|order| order.lines.len()).sum();
    if lines < stream.items.len() * EVEN_DEMAND_LINES { 50 } else { 30 }
}

/// Layout indexes of the two distribution centers and the 3PL.
struct Warehouses {
    first: usize,
    second: usize,
    third_party: usize,
}

impl Warehouses {
    fn of(layout: &Layout) -> Self {
        let mut centers = layout.nodes.iter().enumerate().filter(|(_, n)| n.kind == NodeKind::DistributionCenter);
        let first = centers.next().map_or(0, |(at, _)| at);
        let second = centers.next().map_or(first, |(at, _)| at);
        let third = layout.nodes.iter().position(|n| n.kind == NodeKind::ThirdPartyLogistics);
        Self { first, second, third_party: third.unwrap_or(first) }
    }

    /// The warehouses that keep an item, with shares in percent. The first gets the rounding remainder and later deliveries.
    fn spread(&self, assortment: Assortment, draw: u64) -> Vec<(usize, i64)> {
        let [both, first, second, third, _mixed] = assortment.percent();
        match draw % 100 {
            draw if draw < both => vec![(self.first, 60), (self.second, 40)],
            draw if draw < both + first => vec![(self.first, 100)],
            draw if draw < both + first + second => vec![(self.second, 100)],
            draw if draw < both + first + second + third => vec![(self.third_party, 100)],
            _ => vec![(self.first, 50), (self.third_party, 50)],
        }
    }
}

/// How alike the warehouses' assortments are. An order of many lines is split even when the nearest warehouse lacks only a few items. An order of one
/// or two lines is split only when assortments differ a lot.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Assortment {
    Alike,
    Apart,
}

/// Mean lines of an order below which assortments are taken to differ.
const SMALL_ORDER_LINES: usize = 5;

impl Assortment {
    fn of(stream: &Stream) -> Self {
        let (mut orders, mut lines) = (0, 0);
        for order in stream.orders() {
            orders += 1;
            lines += order.lines.len();
        }
        if lines < orders * SMALL_ORDER_LINES { Self::Apart } else { Self::Alike }
    }

    /// Percent of the items in: both centers, the first, the second, the 3PL, first center and 3PL.
    fn percent(self) -> [u64; 5] {
        match self {
            Self::Alike => [72, 14, 7, 4, 3],
            Self::Apart => [25, 29, 25, 16, 5],
        }
    }
}

/// Plans stock for a stream.
#[must_use]
pub fn plan(stream: &Stream, layout: &Layout, seed: u64) -> StockPlan {
    let mut ordered = vec![0i64; stream.items.len()];
    for order in stream.orders() {
        for line in &order.lines {
            ordered[line.item] += line.quantity;
        }
    }
    let stores: Vec<usize> =
        layout.nodes.iter().enumerate().filter(|(_, node)| node.kind == NodeKind::Store).map(|(at, _)| at).collect();
    let mut counter: BTreeMap<(usize, usize), i64> = BTreeMap::new();
    for sale in stream.counters() {
        for line in &sale.lines {
            if let Some(&store) = stores.get(sale.store) {
                *counter.entry((line.item, store)).or_default() += line.quantity;
            }
        }
    }
    let warehouses = Warehouses::of(layout);
    let assortment = Assortment::of(stream);
    let half_way = half_way_percent(stream);
    let mut plan = StockPlan { ranged: vec![Vec::new(); layout.nodes.len()], ..StockPlan::default() };
    for (item, demand) in ordered.iter().copied().enumerate() {
        let draw = stable_hash(&format!("{seed}/{}", stream.items[item].item));
        let mut opening: BTreeMap<usize, i64> = BTreeMap::new();
        if demand > 0 {
            let supply = Supply::of(draw);
            let spread = warehouses.spread(assortment, draw >> 16);
            let total = supply.opening(demand, half_way);
            let mut left = total;
            for (node, percent) in spread.iter().rev() {
                let units = if *node == spread[0].0 { left } else { total * percent / 100 };
                left -= units;
                *opening.entry(*node).or_default() += units;
            }
            // A fifth of the items also stand in one store, from where they may be sent.
            if !stores.is_empty() && (draw >> 32).is_multiple_of(5) {
                let store = stores[usize::try_from((draw >> 40) % stores.len() as u64).unwrap_or(0)];
                *opening.entry(store).or_default() += layout.nodes[store].walk_in_reserve + 1 + demand / 20;
            }
            let rest = demand - total + demand / 5 + 1;
            let later = Delivery { node: spread[0].0, item, quantity: rest };
            match supply {
                Supply::HalfWay => plan.half_way.push(later),
                Supply::Late => plan.late.push(later),
                Supply::Plenty | Supply::Discontinued => {}
            }
        }
        for (&(_, store), &units) in counter.range((item, 0)..(item + 1, 0)) {
            let units = if units <= layout.nodes[store].walk_in_reserve { units + 1 } else { units + units / 10 };
            *opening.entry(store).or_default() += units;
        }
        // Should a counter sale have to be sent after the customer, a warehouse must be able to.
        if demand == 0 && !opening.is_empty() {
            opening.insert(warehouses.first, 3);
        }
        for (node, quantity) in opening {
            plan.ranged[node].push(item);
            if quantity > 0 {
                plan.opening.push(Delivery { node, item, quantity });
            }
        }
    }
    plan.assumptions = assumptions(&plan, layout, assortment, half_way);
    plan
}

fn assumptions(plan: &StockPlan, layout: &Layout, assortment: Assortment, half_way: i64) -> Vec<String> {
    let [both, ..] = assortment.percent();
    let units = |deliveries: &[Delivery]| deliveries.iter().map(|delivery| delivery.quantity).sum::<i64>();
    vec![
        format!(
            "opening stock is not in the data: sized from the demand of the stream, {} units in {} cells; 72 % of the items open with 110 % of it, 18 % with {half_way} %, 7 % with 40 %, 3 % with 70 %",
            units(&plan.opening),
            plan.opening.len()
        ),
        format!(
            "the 18 % are delivered half-way ({} units), the 7 % when all orders are placed ({} units), the 3 % never: they are discontinued, and what is short is cancelled at the end",
            units(&plan.half_way),
            units(&plan.late)
        ),
        format!(
            "{} nodes: {both} % of the items stand in both distribution centers, the others in one warehouse or in the 3PL; a fifth also in one store; a store keeps up to {} units of each item for walk-in customers",
            layout.nodes.len(),
            layout.nodes.iter().map(|node| node.walk_in_reserve).max().unwrap_or(0)
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::generate::{GenerateOptions, generate};

    #[test]
    fn items_of_a_long_stream_run_out_before_their_half_way_delivery() {
        let stream = generate(GenerateOptions { seed: 1, orders: 4_000, items: 200, stores: 3 });
        let plan = plan(&stream, &Layout::european(), 1);
        let mut left = vec![0; stream.items.len()];
        plan.opening.iter().for_each(|delivery| left[delivery.item] += delivery.quantity);
        stream.orders().take(2_000).flat_map(|order| &order.lines).for_each(|line| left[line.item] -= line.quantity);
        let short = plan.half_way.iter().filter(|delivery| left[delivery.item] < 0).count();
        assert!(short * 4 > plan.half_way.len() * 3, "{short} of {}", plan.half_way.len());
    }

    #[test]
    fn stock_is_short_at_first_and_covers_all_but_the_discontinued_in_the_end() {
        let stream = generate(GenerateOptions { seed: 5, orders: 800, items: 500, stores: 3 });
        let layout = Layout::european();
        let plan = plan(&stream, &layout, 5);
        let mut demand = vec![0i64; stream.items.len()];
        for order in stream.orders() {
            order.lines.iter().for_each(|line| demand[line.item] += line.quantity);
        }
        let stores: Vec<bool> = layout.nodes.iter().map(|node| node.kind == NodeKind::Store).collect();
        let sum = |deliveries: &[Delivery], item: usize| -> i64 {
            deliveries.iter().filter(|d| d.item == item && !stores[d.node]).map(|d| d.quantity).sum()
        };
        let (mut short_at_first, mut short_in_the_end, mut sold) = (0, 0, 0);
        for (item, demand) in demand.iter().enumerate().filter(|(_, demand)| **demand > 1) {
            sold += 1;
            let opening = sum(&plan.opening, item);
            let all = opening + sum(&plan.half_way, item) + sum(&plan.late, item);
            short_at_first += i32::from(opening < *demand);
            short_in_the_end += i32::from(all < *demand);
        }
        assert!(short_at_first * 100 > 15 * sold && short_at_first * 100 < 45 * sold, "{short_at_first} of {sold}");
        assert!(short_in_the_end * 100 < 8 * sold, "{short_in_the_end} of {sold}");
        assert!(plan.opening.iter().all(|d| d.quantity > 0 && plan.ranged[d.node].contains(&d.item)));
        assert!(
            plan.half_way.iter().chain(&plan.late).all(|d| d.quantity > 0 && plan.ranged[d.node].contains(&d.item))
        );
    }
}

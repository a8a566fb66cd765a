//! `bid-price propose`: estimates the value of scarce units to future orders, with the planner's fluid model.
//!
//! The orders in a file serve as a sample of future orders. The model has room for a few thousand cells (one item at one node). If there are more,
//! the items whose stock would last longest are left out first; they would get no bid price anyway.

use std::collections::BTreeMap;
use std::path::Path;

use stockmesh_coordinator_core::decide::distance_km;
use stockmesh_planner::bids::{Costs, Fluid, Kind, MAX_LINES, MAX_ROWS, Model};
use stockmesh_proto::common::v1::{CellId, Order, Place};
use stockmesh_proto::coordinator::v1::{BidPrice, Node, NodeCosts};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::hint;

use super::master::list_nodes;
use super::order_file::{key, read_all};
use super::{Asking, CliError, lookup};

/// The planner's micro units per minor unit.
const MICRO: i64 = 10_000;
/// Size of a region of customers, in ten-millionths of a degree.
const REGION_E7: i32 = 50_000_000;

/// Demand of a file's orders: units by item, and destination.
struct Wanted {
    region: usize,
    units: BTreeMap<String, i64>,
}

/// Proposes bid prices.
pub(super) async fn propose(
    asking: &Asking,
    file: &Path,
    expected: Option<u32>,
    short_minor: i64,
) -> Result<Vec<BidPrice>, CliError> {
    let documents = files::documents(file)?;
    let mut regions = Regions::default();
    let taken = read_all(&documents, |_, order| {
        regions.add(order);
        Ok(())
    });
    taken.map_err(|faults| FileError::wrong(file, faults))?;
    drop(documents);
    let Regions { known: _, places, wanted } = regions;
    if wanted.is_empty() {
        return Err(CliError::Usage(format!("{} holds no orders", file.display())));
    }
    let nodes = list_nodes(asking).await?;
    let mut demand: BTreeMap<&str, i64> = BTreeMap::new();
    for (item, units) in wanted.iter().flat_map(|of| &of.units) {
        *demand.entry(item).or_default() += units;
    }
    // Free units of each item by node.
    let mut stock: BTreeMap<&str, BTreeMap<String, i64>> = demand.keys().map(|item| (*item, BTreeMap::new())).collect();
    // Unknown items have no stock, and so no price.
    let known = lookup::items(asking, &demand.keys().copied().collect()).await?;
    let unknown: Vec<&str> = demand.keys().copied().filter(|item| !known.contains_key(*item)).collect();
    if let Some(first) = unknown.first() {
        hint!("{} items of the file are not in the catalog and get no price, {first} the first of them", unknown.len());
    }
    let cells = lookup::cells(asking, &known.keys().map(String::as_str).collect()).await?;
    for cell in cells.into_iter().filter(|cell| !cell.fenced) {
        let CellId { group: _, node, stock_key } = cell.id.unwrap_or_default();
        if let Some(here) = stock.get_mut(stock_key.unwrap_or_default().item.as_str()) {
            *here.entry(node).or_default() += cell.free.max(0);
        }
    }
    let scarcity = |item: &str| {
        let had: i64 = stock[item].values().sum();
        // Units that are wanted for each million that are there.
        i128::from(demand[item]) * 1_000_000 / i128::from(had.max(1))
    };
    let mut items: Vec<&str> =
        demand.keys().copied().filter(|item| stock[item].values().any(|units| *units > 0)).collect();
    items.sort_by_key(|item| (-scarcity(item), *item));
    items.truncate((MAX_ROWS / nodes.len().max(1)).max(1));
    let (model, counts) = model(&nodes, &places, &wanted, &items, short_minor);
    let cells = nodes.iter().flat_map(|node| items.iter().map(move |item| (node, *item)));
    let units: Vec<i64> = cells.clone().map(|(node, item)| stock[item].get(&node.node).copied().unwrap_or(0)).collect();
    // Orders of the file stand for as many as are expected.
    let held = i64::try_from(wanted.len()).unwrap_or(i64::MAX);
    let expected = expected.map_or(held, i64::from);
    let scale = |count: &i64| count.saturating_mul(1_000_000).saturating_mul(expected) / held;
    let expected: Vec<i64> = counts.iter().map(scale).collect();
    let mut fluid = Fluid::new(model).map_err(CliError::usage)?;
    let bids = fluid.solve(&units, &expected).map_err(CliError::usage)?;
    let prices = cells.zip(&bids.prices_micro).map(|((node, item), micro)| BidPrice {
        stock_key: Some(key(item)),
        node: node.node.clone(),
        price_minor: (micro + MICRO / 2) / MICRO,
    });
    Ok(prices.filter(|price| price.price_minor > 0).collect())
}

/// Orders by region, with one place that represents each region.
#[derive(Default)]
struct Regions {
    /// Index into `places`, by country and grid cell.
    known: BTreeMap<(String, (i32, i32)), usize>,
    places: Vec<Place>,
    wanted: Vec<Wanted>,
}

impl Regions {
    fn add(&mut self, order: Order) {
        let place = order.ship_to.unwrap_or_default();
        let cell = (place.latitude_e7.div_euclid(REGION_E7), place.longitude_e7.div_euclid(REGION_E7));
        let region = *self.known.entry((place.country_code.clone(), cell)).or_insert_with(|| {
            self.places.push(place);
            self.places.len() - 1
        });
        let mut units = BTreeMap::new();
        for line in order.lines {
            let item = line.stock_key.map(|key| key.item).unwrap_or_default();
            *units.entry(item).or_default() += line.quantity;
        }
        self.wanted.push(Wanted { region, units });
    }
}

/// Builds the model for some items, and counts the file's orders of each kind in the model. An order for n units counts as n orders.
fn model(nodes: &[Node], places: &[Place], wanted: &[Wanted], items: &[&str], short_minor: i64) -> (Model, Vec<i64>) {
    let mut kinds: BTreeMap<(Vec<usize>, usize), i64> = BTreeMap::new();
    let numbers: BTreeMap<&str, usize> = items.iter().copied().zip(0..).collect();
    for Wanted { region, units } in wanted {
        let known = units.iter().filter_map(|(item, units)| Some((*numbers.get(item.as_str())?, *units)));
        let mut of: Vec<(usize, i64)> = known.collect();
        of.sort_unstable();
        of.truncate(MAX_LINES);
        if !of.is_empty() {
            let most = of.iter().map(|(_, units)| *units).max().unwrap_or(0);
            *kinds.entry((of.into_iter().map(|(item, _)| item).collect(), *region)).or_default() += most;
        }
    }
    let mut kinds: Vec<((Vec<usize>, usize), i64)> = kinds.into_iter().collect();
    kinds.sort_by_key(|(_, count)| -count);
    kinds.truncate(MAX_ROWS);
    let parcel = |node: &Node, place: &Place| {
        let costs: NodeCosts = node.costs.unwrap_or_default();
        let km = distance_km(&node.place.clone().unwrap_or_default(), place);
        let by_distance = costs.parcel_per_kg_1000km_minor * km / 1_000;
        let minor =
            costs.handling_per_shipment_minor + costs.parcel_fixed_minor + costs.parcel_per_kg_minor + by_distance;
        minor * MICRO
    };
    let unit = |node: &Node| node.costs.unwrap_or_default().handling_per_unit_minor * MICRO;
    let costs = Costs {
        parcel_micro: nodes.iter().map(|node| places.iter().map(|place| parcel(node, place)).collect()).collect(),
        unit_micro: nodes.iter().map(|node| vec![unit(node); places.len()]).collect(),
        short_order_micro: vec![0; places.len()],
        short_unit_micro: vec![short_minor * MICRO; places.len()],
    };
    let counts = kinds.iter().map(|(_, count)| *count).collect();
    let kinds = kinds.into_iter().map(|((items, region), _)| Kind { items, region }).collect();
    (Model { nodes: nodes.len(), items: items.len(), costs, kinds }, counts)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::OrderLine;

    use super::*;

    /// Two sites: the near site has a single unit. Two customers live close to it, and one lives far away.
    #[test]
    fn a_scarce_unit_has_the_price_of_the_way_around_it() {
        let place =
            |latitude: i32| Place { country_code: "GB".into(), latitude_e7: latitude * 10_000_000, ..Place::default() };
        let node = |name: &str, latitude: i32| Node {
            node: name.into(),
            place: Some(place(latitude)),
            costs: Some(NodeCosts {
                parcel_fixed_minor: 300,
                parcel_per_kg_1000km_minor: 1_000,
                ..NodeCosts::default()
            }),
            ..Node::default()
        };
        let order = |latitude: i32| {
            let line = OrderLine { stock_key: Some(key("A")), quantity: 1, ..OrderLine::default() };
            Order { ship_to: Some(place(latitude)), lines: vec![line], ..Order::default() }
        };
        let nodes = [node("near", 50), node("far", 59)];
        let mut regions = Regions::default();
        [50, 50, 59].into_iter().for_each(|latitude| regions.add(order(latitude)));
        let Regions { known: _, places, wanted } = regions;
        assert_eq!((places.len(), wanted[1].region, wanted[2].region), (2, 0, 1));
        let (model, counts) = model(&nodes, &places, &wanted, &["A"], 5_000);
        assert_eq!((model.kinds.len(), counts.as_slice()), (2, [2, 1].as_slice()));
        let expected: Vec<i64> = counts.iter().map(|count| count * 1_000_000).collect();
        let bids = Fluid::new(model).unwrap().solve(&[1, 9], &expected).unwrap();
        // 1,001 km more for whoever does not get it.
        assert_eq!(bids.prices_micro, [1_001 * MICRO, 0]);
    }
}

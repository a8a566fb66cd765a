//! A unit that was sold or shipped is returned at most once. The books have every return that nodes recorded. A return of more units than were sold
//! or shipped waits for manual review.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::records::{SaleId, counter_key, order_key};
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{ReturnReceived, SoldAtCounter};

use super::super::world::World;
use super::super::{Broken, Checked};

/// An order line, or a till document as line 0; and an item.
type Sold = (SaleId, u32, String);

/// Units of it.
#[derive(Clone, Copy, Debug, Default)]
struct Units {
    left: i64,
    back: i64,
    /// Returned units in suspense.
    waiting: i64,
    /// A shipment of these units is in suspense, or the sale was voided.
    excused: bool,
}

fn item(key: &Option<StockKey>) -> String {
    key.as_ref().map(|key| key.item.clone()).unwrap_or_default()
}

fn returned(fact: &ReturnReceived) -> Option<Sold> {
    let item = item(&fact.stock_key);
    match (fact.order_id.is_empty(), fact.sale_id.is_empty()) {
        (false, _) => Some((order_key(&fact.order_id), fact.line, item)),
        (true, false) => Some((counter_key(&fact.sale_node, &fact.sale_id), 0, item)),
        (true, true) => None,
    }
}

/// Lines of a till document, by item.
fn sold<'a>(node: &str, sale: &'a SoldAtCounter) -> impl Iterator<Item = (Sold, i64)> + use<'a> {
    let key = counter_key(node, &sale.sale_id);
    sale.lines.iter().map(move |line| ((key.clone(), 0, item(&line.stock_key)), line.quantity))
}

/// Items of till documents of which one line came back more often than it was sold, whatever other lines of the item have left.
fn exceeded_lines(world: &World) -> BTreeSet<Sold> {
    let mut left: BTreeMap<(Sold, u32), i64> = BTreeMap::new();
    for site in &world.sites {
        for shown in &site.shown {
            let sale = match &shown.fact {
                Fact::SoldAtCounter(sale) => Some(sale),
                Fact::SaleRecorded(fact) => fact.sale.as_ref(),
                Fact::ReturnReceived(fact) if fact.order_id.is_empty() && fact.line > 0 => {
                    returned(fact)
                        .into_iter()
                        .for_each(|key| *left.entry((key, fact.line)).or_default() -= fact.quantity);
                    None
                }
                _ => None,
            };
            for ((key, units), line) in sale.into_iter().flat_map(|sale| sold(&site.name, sale)).zip(1..) {
                *left.entry((key, line)).or_default() += units;
            }
        }
    }
    left.into_iter().filter(|(_, units)| *units < 0).map(|((key, _), _)| key).collect()
}

fn counted(world: &mut World) -> BTreeMap<Sold, Units> {
    let mut units: BTreeMap<Sold, Units> = BTreeMap::new();
    for site in &world.sites {
        for shown in &site.shown {
            match &shown.fact {
                Fact::ShipmentDispatched(fact) => {
                    for line in &fact.lines {
                        let key = (order_key(&fact.order_id), line.line, item(&line.stock_key));
                        units.entry(key).or_default().left += line.quantity;
                    }
                }
                Fact::SoldAtCounter(sale) => {
                    sold(&site.name, sale).for_each(|(key, left)| units.entry(key).or_default().left += left);
                }
                Fact::SaleRecorded(fact) => {
                    let lines = fact.sale.iter().flat_map(|sale| sold(&site.name, sale));
                    lines.for_each(|(key, left)| units.entry(key).or_default().left += left);
                }
                Fact::SaleVoided(fact) => {
                    let lines = fact.sale.iter().flat_map(|sale| sold(&site.name, sale));
                    lines.for_each(|(key, _)| units.entry(key).or_default().excused = true);
                }
                Fact::ReturnReceived(fact) => {
                    returned(fact).into_iter().for_each(|key| units.entry(key).or_default().back += fact.quantity);
                }
                _ => {}
            }
        }
    }
    for waiting in world.ledger.waiting().iter().filter(|waiting| waiting.lacks_money()) {
        match &waiting.fact {
            Fact::ReturnReceived(fact) => {
                returned(fact).into_iter().for_each(|key| units.entry(key).or_default().waiting += fact.quantity);
            }
            Fact::ShipmentDispatched(fact) => {
                for line in &fact.lines {
                    let key = (order_key(&fact.order_id), line.line, item(&line.stock_key));
                    units.entry(key).or_default().excused = true;
                }
            }
            _ => {}
        }
    }
    units
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: "units_back_once", what });
    let (counted, exceeded) = (counted(world), exceeded_lines(world));
    let waits: Vec<String> = world.ledger.records().suspense.values().map(|one| one.description.clone()).collect();
    let records = world.ledger.records();
    let mut lines: BTreeMap<(SaleId, u32), (i64, bool)> = BTreeMap::new();
    for (key @ (sale, number, item), units) in &counted {
        let is_known = records.sales.contains_key(sale);
        if is_known && !units.excused && units.waiting > 0 && units.back <= units.left && !exceeded.contains(key) {
            return broken(format!(
                "a return of {item} of {sale}, line {number}, waits though its units had left: {units:?}; in suspense: {waits:?}"
            ));
        }
        let (back, excused) = lines.entry((sale.clone(), *number)).or_default();
        *back += units.back - units.waiting;
        *excused |= units.excused || !is_known;
    }
    for ((sale, number), (back, excused)) in lines {
        let of_order = (number > 0).then_some(number);
        let numbers = records.sales.get(&sale).map(|sale| sale.lines.clone()).unwrap_or_default();
        let numbers = numbers.into_iter().filter(|known| of_order.is_none_or(|number| number == *known));
        let known: Vec<_> = numbers.filter_map(|number| records.sale_lines.get(&(sale.clone(), number))).collect();
        let (booked, shipped) = known.iter().fold((0, 0), |(booked, shipped), line| {
            (booked + line.returned, shipped + line.supplies.iter().map(|supply| supply.quantity).sum::<i64>())
        });
        if !excused && (booked != back || booked > shipped) {
            let what =
                format!("{back} units of {sale}, line {number}, came back of {shipped}, and {booked} are in the books");
            return broken(what);
        }
    }
    Ok(())
}

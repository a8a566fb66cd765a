//! Tests of the days that count as demand, and of the site that an order belongs to.

use std::ops::Range;

use stockmesh_proto::coordinator::v1::NodeCosts;

use super::*;

const TODAY: i64 = 20_000;
const NO_IMPORT: i64 = 0;

/// The same units on each of some days, which count from today.
fn daily(days: Range<i64>, units: i64) -> Vec<DayUnits> {
    days.map(|day| DayUnits { day: TODAY + day, units }).collect()
}

fn sold_from(received: i64, days: Range<i64>, per_day: i64) -> SiteHistory {
    let mut stock_changes = daily(days.clone(), -per_day);
    stock_changes[0].units += received;
    let available = received - per_day * (days.end - days.start);
    SiteHistory { sales: daily(days, per_day), stock_changes, available }
}

#[test]
fn days_without_stock_are_left_out() {
    let periods = sold_from(150, -90..-60, 5).periods(TODAY, NO_IMPORT, &[]).unwrap();
    assert_eq!(periods[..29], [Period::sold(5); 29]);
    assert_eq!(periods[29], Period { units: 5, in_stock: false });
    assert_eq!(periods[30..], [Period::OUT_OF_STOCK; 60]);
    assert_eq!(estimated_units(&periods[..40]), Some(200));
    assert_eq!(estimated_units(&periods), None);
}

#[test]
fn days_before_the_listing_are_left_out() {
    assert_eq!(sold_from(50, -10..0, 2).periods(TODAY, NO_IMPORT, &[]).unwrap(), [Period::sold(2); 10]);
    assert_eq!(sold_from(50, 0..2, 2).periods(TODAY, NO_IMPORT, &[]).unwrap(), []);
    assert_eq!(SiteHistory::default().periods(TODAY, NO_IMPORT, &[]), None);
}

#[test]
fn stock_that_never_moved_shows_that_nobody_wants_it() {
    let history = SiteHistory { available: 3, ..SiteHistory::default() };
    assert_eq!(history.periods(TODAY, NO_IMPORT, &[]).unwrap(), [Period::sold(0); HISTORY_DAYS as usize]);
}

#[test]
fn the_gap_between_imported_sales_and_opening_stock_is_left_out() {
    let mut history = sold_from(9, -1..0, 1);
    history.sales.extend(daily(-4..-3, 7));
    let expected = [Period::sold(7), Period::sold(0), Period::OUT_OF_STOCK, Period::sold(1)];
    assert_eq!(history.periods(TODAY, TODAY - 3, &[]).unwrap(), expected);
}

#[test]
fn a_one_off_order_comes_off_its_day_in_any_order() {
    let mut history = sold_from(900, -2..0, 10);
    history.sales.extend([daily(-1..0, -500), daily(-1..0, 500), daily(-2..-1, -11)].concat());
    assert_eq!(history.periods(TODAY, NO_IMPORT, &[]).unwrap(), [Period::sold(0), Period::sold(10)]);
}

#[test]
fn nearer_sites_and_warehouses_would_have_shipped_first() {
    let place = |degrees: i32| Some(Place { latitude_e7: degrees * 10_000_000, ..Place::default() });
    let costs = Some(NodeCosts { parcel_per_kg_1000km_minor: 100, ..NodeCosts::default() });
    let site = |kind: NodeKind, degrees| Node { kind: kind.into(), place: place(degrees), costs, ..Node::default() };
    let nodes = [site(NodeKind::Store, 58), site(NodeKind::DistributionCenter, 54), site(NodeKind::Store, 51)];
    let [far, warehouse, near] = &nodes;
    assert_eq!(distance_km(near.place.as_ref(), place(50).as_ref()), Some(111));
    assert_eq!(cheaper_sites(&nodes, far, place(50).as_ref()), [near, warehouse]);
    assert!(cheaper_sites(&nodes, near, place(50).as_ref()).is_empty());
    assert_eq!(cheaper_sites(&nodes, near, None), [warehouse]);
}

#[test]
fn weeks_that_imported_history_lacks_are_no_weeks_without_demand() {
    let sales = [daily(-42..-28, 5), daily(-14..0, 5)].concat();
    let missing = gaps(&Vec::from_iter(sales.iter().map(|sale| sale.day)));
    let periods = SiteHistory { sales, ..SiteHistory::default() }.periods(TODAY, TODAY - 1, &missing).unwrap();
    assert_eq!(estimated_units(&periods), Some(42 * 5));
    let (long_weekend, monthly_totals) = ([1, 2, 3, 8, 9], [0, 31, 59, 90]);
    assert!(gaps(&long_weekend).is_empty() && gaps(&monthly_totals).is_empty());
}

//! The ordering rule.

use proptest::prelude::*;

use super::*;
use crate::{Arrival, Position, order};

fn weekly(on_hand: i64, incoming: &[Arrival], lead_days: u32) -> Position<'_> {
    Position { on_hand, incoming, lead_days, review_days: 7, lead_deviation_days: 0.0 }
}

#[test]
fn lost_sales_are_not_bought_and_deliveries_count_from_their_day() {
    let forecast = Forecast::exact(2.0);
    let empty = order(&forecast, &weekly(0, &[], 14), COSTS);
    assert_eq!((empty.units, empty.lost_before_arrival), (14, 28.0));
    assert_eq!(order(&forecast, &weekly(-5, &[], 14), COSTS).units, 19);
    let with = |day| order(&forecast, &weekly(10, &[Arrival { day, units: 100 }], 4), COSTS).units;
    assert_eq!([5, 6, 10, 11, 30].map(with), [0, 2, 10, 12, 12]);
}

#[test]
fn without_lead_time_it_is_the_newsvendor() {
    // Snyder and Shen, example 4.1: 56.6.
    let forecast = Forecast::from_daily(&[50.0 / 7.0], 64.0 / 50.0);
    let costs = Target::Costs { lost_sale: 0.7, holding_per_week: 0.18 };
    assert!(matches!(order(&forecast, &weekly(0, &[], 0), costs).units, 56 | 57));
    let units = order(&forecast, &weekly(0, &[], 0), Target::FillRate(0.98)).units;
    assert!(forecast.demand(0..7).shortage(units) <= 1.0 && forecast.demand(0..7).shortage(units - 1) > 1.0);
}

#[test]
fn the_end_of_a_season_lowers_the_order_and_an_unreliable_supplier_raises_it() {
    let (steady, position) = (Forecast::from_daily(&[10.0], 5.0), weekly(0, &[], 7));
    let usual = order(&steady, &position, COSTS).units;
    let mut ending = steady.clone();
    ending.scale(14..400, 0.0);
    assert!(order(&ending, &position, COSTS).units < usual - 10);
    assert!(order(&steady, &Position { lead_deviation_days: 3.0, ..position }, COSTS).units > usual + 5);
}

/// The cost of 4,000 weeks with a lead time of two. `rule` gets the stock, and next week's delivery.
fn cost(forecast: &Forecast, rule: impl Fn(i64, i64) -> i64) -> f64 {
    let (mut random, demand) = (Random(3), forecast.demand(0..7));
    let (mut stock, mut coming, mut cost) = (0, 0, 0.0);
    for _ in 0..4_000 {
        let left = stock - demand.quantile(random.uniform());
        cost += (0.2 * left as f64).max(-left as f64);
        (stock, coming) = (left.max(0) + coming, rule(stock, coming));
    }
    cost
}

#[test]
fn it_costs_less_than_the_best_base_stock_and_than_the_critical_ratio() {
    let forecast = Forecast::from_daily(&[2.0], 6.0);
    let ours = |target| {
        cost(&forecast, |stock, units| order(&forecast, &weekly(stock, &[Arrival { day: 7, units }], 14), target).units)
    };
    let best = (30..70).map(|level| cost(&forecast, |stock, coming| level - stock - coming)).fold(f64::MAX, f64::min);
    assert!(ours(COSTS) < 0.99 * best.min(ours(Target::ServiceLevel(1.0 / 1.2))));
}

proptest! {
    #[test]
    fn an_order_adds_up_and_is_not_placed_twice(
        mean in 0.0..40.0, dispersion in 0.0..30.0, on_hand in -20..300i64, lead in 0..30u32,
        incoming in prop::collection::vec((0..50u32, 0..100i64), 0..4),
        target in prop::sample::select(vec![COSTS, Target::ServiceLevel(0.95), Target::FillRate(0.9)]),
    ) {
        let forecast = Forecast::from_daily(&[mean], dispersion);
        let mut incoming = Vec::from_iter(incoming.into_iter().map(|(day, units)| Arrival { day, units }));
        let first = order(&forecast, &weekly(on_hand, &incoming, lead), target);
        prop_assert_eq!(first.units, (first.demand + first.buffer - first.stock_at_arrival - first.incoming).max(0));
        incoming.push(Arrival { day: lead, units: first.units });
        prop_assert_eq!(order(&forecast, &weekly(on_hand, &incoming, lead), target).units, 0);
    }
}

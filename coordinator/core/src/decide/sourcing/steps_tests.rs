//! Tests weight steps, bid prices and sourcing from few nodes against enumeration.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::problem::{Cost, MICRO, Need, Problem, Shipper, Take};
use super::tests::{check_takes, enumerate};
use super::{Rate, Tariff, fewer_units, solve, solve_within};

fn minor(amount: i64) -> Cost {
    Cost::from(amount) * MICRO
}

fn rate() -> impl Strategy<Value = Rate> {
    let steps = prop::collection::vec((50i64..900, 0i64..300), 1..5);
    (steps, 100i64..400, 0i64..200, prop_oneof![Just(0), 0i64..300]).prop_map(|(steps, first, further, on_top)| {
        let (mut up_to, mut price) = (0, first);
        let step = |(grams, more): (i64, i64)| {
            up_to += grams;
            price += more;
            (up_to, minor(price - more))
        };
        let steps = steps.into_iter().map(step).collect();
        Rate { steps, further_kg: minor(further), on_top: minor(on_top) }
    })
}

/// Some nodes by steps, some by started kilograms; bid prices in half of the problems.
fn problem() -> impl Strategy<Value = Problem> {
    let shipper = || (0i64..200, prop::collection::vec(rate(), 0..3), 0i64..20, 0i64..60);
    (1usize..4, 1usize..5, any::<bool>()).prop_flat_map(move |(needs, nodes, bids)| {
        (
            prop::collection::vec((1i64..4, 30i64..900), needs),
            prop::collection::vec(shipper(), nodes),
            prop::collection::vec(0i64..4, needs * nodes),
            prop::collection::vec(0i64..150, if bids { needs * nodes } else { 0 }),
        )
            .prop_map(|(wanted, nodes, available, bids)| {
                let had = |need: usize| available[need * nodes.len()..(need + 1) * nodes.len()].iter().sum::<i64>();
                let needs: Vec<Need> = (0..)
                    .zip(&wanted)
                    .map(|(need, (units, grams))| Need { take: (*units).min(had(need)), weight_grams: *grams })
                    .collect();
                let heaviest = needs.iter().map(|need| i128::from(need.take * need.weight_grams)).sum();
                let shippers = nodes.into_iter().map(|(fixed, rates, per_unit, per_kg)| match rates.as_slice() {
                    [] => Shipper::new(minor(fixed), minor(per_kg), Cost::from(fixed) * 90, minor(per_unit)),
                    _ => Shipper::with_tariff(minor(fixed), Tariff::new(rates, heaviest), minor(per_unit)),
                });
                let bids = bids.into_iter().map(minor).collect();
                Problem { needs, nodes: shippers.collect(), available, bids }
            })
            .prop_filter("something is there", |problem| problem.needs.iter().any(|need| need.take > 0))
    })
}

/// The least cost from so many nodes, by trying every set of them.
fn least_within(problem: &Problem, most: usize) -> Option<Cost> {
    let nodes = problem.nodes.len();
    let sets = (1u32..1 << nodes).filter(|set| set.count_ones() as usize <= most);
    let of_set = |set: u32| {
        let mut some = problem.clone();
        for (at, units) in some.available.iter_mut().enumerate() {
            if set & (1 << (at % nodes)) == 0 {
                *units = 0;
            }
        }
        enumerate(&some, 0, 0, some.needs[0].take, &mut Vec::new())
    };
    sets.filter_map(of_set).min()
}

fn nodes_of(takes: &[Take]) -> usize {
    takes.iter().map(|take| take.node).collect::<BTreeSet<_>>().len()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::tests::cases(2_000)))]

    #[test]
    fn the_line_lies_under_the_price(rates in prop::collection::vec(rate(), 1..4), heaviest in 1i128..6_000) {
        let tariff = Tariff::new(rates, heaviest);
        for grams in (1..=heaviest).step_by(7).chain([heaviest]) {
            prop_assert!(tariff.beyond(grams) >= 0, "{grams} g of {heaviest}");
        }
        prop_assert!(tariff.base >= 0 && tariff.slope >= 0);
    }

    #[test]
    fn weight_steps_and_bid_prices_are_solved_to_the_optimum(problem in problem()) {
        let least = enumerate(&problem, 0, 0, problem.needs[0].take, &mut Vec::new()).unwrap();
        let answer = solve(&problem);
        check_takes(&problem, &answer)?;
        prop_assert!(answer.proven());
        prop_assert_eq!(answer.cost, least);
    }

    #[test]
    fn answers_from_few_nodes_are_the_cheapest_of_those(problem in problem(), most in 1usize..4) {
        match (solve_within(&problem, most), least_within(&problem, most)) {
            (Some(answer), Some(least)) => {
                check_takes(&problem, &answer)?;
                prop_assert!(nodes_of(&answer.takes) <= most);
                prop_assert!(answer.proven());
                prop_assert_eq!(answer.cost, least);
            }
            (None, None) => {
                let fewer = fewer_units(&problem, &[], most, |_| 0);
                let answer = solve(&fewer);
                check_takes(&fewer, &answer)?;
                prop_assert!(nodes_of(&answer.takes) <= most);
                let units = |of: &Problem| of.needs.iter().map(|need| need.take).sum::<i64>();
                prop_assert!(units(&fewer) > 0 && units(&fewer) < units(&problem));
            }
            (found, known) => prop_assert!(false, "{found:?}, and enumeration finds {known:?}"),
        }
    }
}

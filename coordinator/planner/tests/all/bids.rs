//! Tests bid prices: choices against enumeration, bounds against actual costs, and a re-solved model against a fresh one.

use proptest::prelude::*;
use stockmesh_planner::bids::{Costs, Fluid, Kind, Model, NOBODY, choose};
use stockmesh_types::reject::Reason;

fn any_model() -> impl Strategy<Value = Model> {
    (1..4usize, 1..5usize, 1..3usize).prop_flat_map(|(nodes, items, regions)| {
        let table = |most: i64| prop::collection::vec(prop::collection::vec(0..most, regions), nodes);
        let list = |least: i64, most: i64| prop::collection::vec(least..most, regions);
        let all: Vec<usize> = (0..items).collect();
        let kind = (prop::sample::subsequence(all, 1..=items.min(4)), 0..regions);
        let kinds = prop::collection::vec(kind.prop_map(|(items, region)| Kind { items, region }), 1..6);
        let costs = (table(9_000_000), table(4_000_000), list(0, 20_000_000), list(2_000_000, 9_000_000));
        (costs, kinds).prop_map(move |((parcel_micro, unit_micro, short_order_micro, short_unit_micro), kinds)| Model {
            nodes,
            items,
            costs: Costs { parcel_micro, unit_micro, short_order_micro, short_unit_micro },
            kinds,
        })
    })
}

fn figures(model: &Model) -> impl Strategy<Value = (Vec<i64>, Vec<i64>)> + use<> {
    let stock = prop::collection::vec(prop_oneof![Just(0), 0..12i64], model.nodes * model.items);
    (stock, prop::collection::vec(prop_oneof![Just(0), 0..9_000_000i64], model.kinds.len()))
}

/// Cost of a choice, computed from its definition: a parcel for each node, the units, and penalties for unshipped units.
fn cost(model: &Model, kind: &Kind, nodes: &[usize], prices: &[i64]) -> i64 {
    let costs = &model.costs;
    let mut used: Vec<usize> = nodes.to_vec();
    used.sort_unstable();
    used.dedup();
    let parcels = used.iter().map(|node| match *node {
        NOBODY => costs.short_order_micro[kind.region],
        node => costs.parcel_micro[node][kind.region],
    });
    let units = kind.items.iter().zip(nodes).map(|(item, node)| match *node {
        NOBODY => costs.short_unit_micro[kind.region],
        node => costs.unit_micro[node][kind.region] + prices[model.cell(node, *item)],
    });
    parcels.sum::<i64>() + units.sum::<i64>()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(300) })]

    #[test]
    fn the_choice_is_the_cheapest_of_all((model, has, prices) in any_model().prop_flat_map(|model| {
        let cells = model.nodes * model.items;
        (Just(model), prop::collection::vec(any::<bool>(), cells), prop::collection::vec(0..5_000_000i64, cells))
    })) {
        let none = vec![0; prices.len()];
        for kind in &model.kinds {
            let mut best = i64::MAX;
            let ways = (model.nodes + 1).pow(u32::try_from(kind.items.len()).expect("few items"));
            for way in 0..ways {
                let mut rest = way;
                let nodes: Vec<usize> = kind.items.iter().map(|_| {
                    let node = rest % (model.nodes + 1);
                    rest /= model.nodes + 1;
                    if node == model.nodes { NOBODY } else { node }
                }).collect();
                let there = kind.items.iter().zip(&nodes).all(|(item, node)| *node == NOBODY || has[model.cell(*node, *item)]);
                if there {
                    best = best.min(cost(&model, kind, &nodes, &prices));
                }
            }
            let choice = choose(&model, kind, &prices, |cell| has[cell]);
            prop_assert_eq!(choice.priced_micro, best);
            prop_assert_eq!(cost(&model, kind, &choice.nodes, &prices), best);
            prop_assert_eq!(choice.cost_micro, cost(&model, kind, &choice.nodes, &none));
            prop_assert!(kind.items.iter().zip(&choice.nodes).all(|(item, node)| *node == NOBODY || has[model.cell(*node, *item)]));
        }
    }

    #[test]
    fn the_plan_meets_its_bound_and_taken_up_again_it_says_the_same((model, first, second) in any_model().prop_flat_map(|model| {
        let (first, second) = (figures(&model), figures(&model));
        (Just(model), first, second)
    })) {
        let mut fluid = Fluid::new(model.clone()).expect("a model");
        for (stock, expected) in [&first, &second, &first] {
            let bids = fluid.solve(stock, expected).expect("bids");
            let near = |a: i128, b: i128| (a - b).abs() <= 200 + b / 100_000;
            prop_assert!(near(bids.plan_micro, bids.bound_micro), "{:?}", bids);
            prop_assert!(bids.prices_micro.iter().all(|price| *price >= 0));
            let fresh = Fluid::new(model.clone()).expect("a model").solve(stock, expected).expect("bids");
            prop_assert!(near(bids.bound_micro, fresh.bound_micro), "taken up {:?}, anew {:?}", bids, fresh);
        }
    }
}

/// One item, a near and a far node, two regions. Only the near node's stock is scarce; a unit there is worth the extra cost of the far node.
#[test]
fn a_scarce_unit_is_worth_what_the_next_best_way_costs_more() {
    let costs = Costs {
        parcel_micro: vec![vec![5_000_000; 2]; 2],
        unit_micro: vec![vec![1_000_000, 1_500_000], vec![4_000_000, 2_000_000]],
        short_order_micro: vec![20_000_000; 2],
        short_unit_micro: vec![9_000_000; 2],
    };
    let kinds = (0..2).map(|region| Kind { items: vec![0], region }).collect();
    let model = Model { nodes: 2, items: 1, costs, kinds };
    let mut fluid = Fluid::new(model).expect("a model");
    // Ten orders of each region, 15 near: the last are worth the 0.5 that region 1 saves.
    let bids = fluid.solve(&[15, 100], &[10_000_000, 10_000_000]).expect("bids");
    assert_eq!(bids.prices_micro, [500_000, 0]);
    // 10 x 6 + 5 x 6.5 + 5 x 7.
    assert_eq!(bids.bound_micro, 127_500_000);
    // 5 near: what region 0 saves. Enough everywhere: nothing.
    assert_eq!(fluid.solve(&[5, 100], &[10_000_000, 10_000_000]).expect("bids").prices_micro, [3_000_000, 0]);
    assert_eq!(fluid.solve(&[50, 100], &[10_000_000, 10_000_000]).expect("bids").prices_micro, [0, 0]);
    let wrong = fluid.solve(&[5], &[1, 1]).expect_err("refused");
    assert_eq!((wrong.reason, wrong.field.as_str()), (Reason::InvalidPlanInput, "stock"));
}

#[test]
fn what_is_no_model_is_refused() {
    let model = |items: Vec<usize>, region| Model {
        nodes: 1,
        items: 2,
        costs: Costs {
            parcel_micro: vec![vec![1]],
            unit_micro: vec![vec![1]],
            short_order_micro: vec![1],
            short_unit_micro: vec![1],
        },
        kinds: vec![Kind { items, region }],
    };
    let field = |model: Model| model.check().expect_err("refused").field;
    assert_eq!(field(model(vec![], 0)), "kinds[0].items");
    assert_eq!(field(model(vec![1, 1], 0)), "kinds[0].items");
    assert_eq!(field(model(vec![2], 0)), "kinds[0]");
    assert_eq!(field(model(vec![1], 1)), "kinds[0]");
    let mut uneven = model(vec![1], 0);
    uneven.costs.unit_micro.clear();
    assert_eq!(field(uneven), "costs");
    assert_eq!(model(vec![1, 0], 0).check(), Ok(()));
}

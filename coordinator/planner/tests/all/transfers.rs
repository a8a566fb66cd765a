//! Tests plans against a brute-force model, and checks the rules that every plan must keep.

use proptest::prelude::*;
use stockmesh_planner::curve::{Curve, Step};
use stockmesh_planner::transfers::{ItemStock, Lane, NodeStock, Plan, RecentMove, Request, plan};
use stockmesh_types::reject::Reason;

use crate::naive;

fn lane(from: usize, to: usize, each_micro: i64) -> Lane {
    Lane { from, to, each_micro, per_kg_micro: 0, minimum_units: 0, whole_packs: false, capacity_grams: None }
}

fn curve(steps: &[(i64, i64)], beyond_micro: i64) -> Curve {
    let step = |(units, each_micro): &(i64, i64)| Step { units: *units, each_micro: *each_micro, wanted_ppm: 500_000 };
    Curve { steps: steps.iter().map(step).collect(), beyond_micro }
}

fn at(node: usize, on_hand: i64, curve: Curve) -> NodeStock {
    NodeStock { node, on_hand, movable: on_hand, in_transit: 0, curve }
}

fn item(name: &str, nodes: Vec<NodeStock>) -> ItemStock {
    ItemStock { item: name.to_owned(), grams_each: 100, pack_units: 1, nodes, recent: Vec::new() }
}

fn request(nodes: usize, lanes: Vec<Lane>, items: Vec<ItemStock>) -> Request {
    let nodes = (0..nodes).map(|node| format!("n{node}")).collect();
    Request { nodes, lanes, items, no_return_days: 0 }
}

fn moves(plan: &Plan) -> Vec<(usize, usize, i64)> {
    plan.proposals.iter().map(|proposal| (proposal.from, proposal.to, proposal.units)).collect()
}

/// A center with `stock` and three stores that want 10, 10 and 20 units, all worth the same.
fn short(stock: i64) -> Request {
    let wants = |units| curve(&[(units, -900)], 10);
    let nodes = vec![at(0, stock, curve(&[], 1)), at(1, 0, wants(10)), at(2, 0, wants(10)), at(3, 0, wants(20))];
    request(4, vec![lane(0, 1, 50), lane(0, 2, 50), lane(0, 3, 50)], vec![item("A", nodes)])
}

#[test]
fn short_stock_is_shared_by_what_is_wanted() {
    let cases = [(40, [10, 10, 20]), (100, [10, 10, 20]), (20, [5, 5, 10]), (8, [2, 2, 4]), (0, [0, 0, 0])];
    for (stock, shares) in cases {
        let plan = plan(&short(stock)).expect("a plan");
        let got: Vec<i64> = (1..4).map(|to| moves(&plan).iter().filter(|of| of.1 == to).map(|of| of.2).sum()).collect();
        assert_eq!(got, shares, "{stock} units");
        assert_eq!(plan.cost_micro, plan.bound_micro);
    }
}

#[test]
fn nothing_moves_that_gains_nothing() {
    let wants = || curve(&[(4, -900), (4, -100)], 10);
    // Both could use more, moving is free, and one has more than the other of units that are worth the same.
    let nodes = vec![at(0, 7, wants()), at(1, 5, wants())];
    let even = request(2, vec![lane(0, 1, 0), lane(1, 0, 0)], vec![item("A", nodes)]);
    assert_eq!(moves(&plan(&even).expect("a plan")), []);
    // A unit is worth 800 more there; it moves as long as that is more than moving costs.
    for (cost, units) in [(799, 2), (800, 0), (801, 0)] {
        let nodes = vec![at(0, 7, wants()), at(1, 2, wants())];
        let uneven = request(2, vec![lane(0, 1, cost)], vec![item("A", nodes)]);
        let moved: i64 = moves(&plan(&uneven).expect("a plan")).iter().map(|of| of.2).sum();
        assert_eq!(moved, units, "at {cost}");
    }
}

#[test]
fn what_has_moved_lately_does_not_move_back() {
    let wants = || curve(&[(4, -900)], 10);
    let with = |days_ago, no_return_days| {
        let mut moved = item("A", vec![at(0, 8, wants()), at(1, 0, wants())]);
        moved.recent = vec![RecentMove { from: 1, to: 0, days_ago }];
        let mut request = request(2, vec![lane(0, 1, 5)], vec![moved]);
        request.no_return_days = no_return_days;
        moves(&plan(&request).expect("a plan"))
    };
    assert_eq!(with(14, 14), []);
    assert_eq!(with(15, 14), [(0, 1, 4)]);
    assert_eq!(with(0, 0), [(0, 1, 4)], "0 days: the rule is off");
}

#[test]
fn packs_and_minimum_lots_are_kept_and_the_better_side_is_chosen() {
    let with = |pack_units, minimum_units, worth: i64| {
        let mut of = item("A", vec![at(0, 100, curve(&[], 0)), at(1, 0, curve(&[(7, -worth)], 100))]);
        of.pack_units = pack_units;
        let rule = Lane { minimum_units, whole_packs: true, ..lane(0, 1, 10) };
        let plan = plan(&request(2, vec![rule], vec![of])).expect("a plan");
        assert_eq!(plan.unproven_items, 0);
        moves(&plan).first().map_or(0, |of| of.2)
    };
    // Seven are wanted. The eighth costs 100 to hold and 10 to move: two packs of 4 pay if three units save more than that.
    assert_eq!([with(4, 0, 60), with(4, 0, 40), with(4, 0, 5)], [8, 4, 0]);
    // Twelve must move at least: five too many cost 550 and 50.
    assert_eq!([with(1, 12, 200), with(1, 12, 80)], [12, 0]);
    assert_eq!(with(5, 12, 10_000), 15, "a minimum in whole packs");
}

#[test]
fn a_truck_takes_what_is_worth_most_per_gram() {
    let of = |name, grams_each, worth: i64| {
        let mut of = item(name, vec![at(0, 10, curve(&[], 0)), at(1, 0, curve(&[(5, -worth)], 0))]);
        of.grams_each = grams_each;
        of
    };
    let lanes = vec![Lane { capacity_grams: Some(1_000), ..lane(0, 1, 1) }];
    let request = request(2, lanes, vec![of("LIGHT", 100, 500), of("HEAVY", 300, 900), of("MIDDLE", 200, 980)]);
    let plan = plan(&request).expect("a plan");
    let units: Vec<_> = plan.proposals.iter().map(|proposal| (proposal.item.as_str(), proposal.units)).collect();
    // Per gram: light 4.99, middle 4.895, heavy 2.997: 5 light, then 2 middle leave 100 g.
    assert_eq!(units, [("LIGHT", 5), ("MIDDLE", 2)]);
    assert_eq!((plan.loads[0].grams, plan.loads[0].capacity_grams), (900, 1_000));
    assert!(plan.loads[0].price_micro_per_gram > 0);
    assert!(plan.bound_micro <= plan.cost_micro && plan.cost_micro < plan.before_micro);
}

#[test]
fn a_reason_is_a_sentence_with_its_figures() {
    let mut of = item("A", vec![at(0, 9, curve(&[], 20_000)), at(1, 1, curve(&[(3, -9_000_000)], 30_000))]);
    of.nodes[1].in_transit = 0;
    let request =
        Request { nodes: vec!["dc-1".into(), "store-3".into()], ..request(2, vec![lane(0, 1, 500_000)], vec![of]) };
    let plan = plan(&request).expect("a plan");
    assert_eq!(
        plan.proposals[0].reason(&request),
        "store-3 would have 3 instead of 1, 1.0 fewer lost sales expected: 18.00 saved there and 0.04 at dc-1, which keeps 7; moving \
         costs 1.00; 17.04 better in all"
    );
}

type Change<'a> = &'a dyn Fn(&mut Request);

#[test]
fn what_can_not_be_planned_is_refused_with_its_field() {
    let good = || short(5);
    let refused = |change: Change<'_>| {
        let mut request = good();
        change(&mut request);
        let reject = plan(&request).expect_err("it is refused");
        (reject.reason, reject.field)
    };
    let cases: [(Change<'_>, Reason, &str); 9] = [
        (&|of| of.lanes[1].to = 9, Reason::InvalidPlanInput, "lanes[1].to"),
        (&|of| of.lanes[1].to = 0, Reason::InvalidPlanInput, "lanes[1].to"),
        (&|of| of.lanes[2] = of.lanes[0].clone(), Reason::InvalidPlanInput, "lanes[2].to"),
        (&|of| of.lanes[0].each_micro = -1, Reason::InvalidPlanInput, "lanes[0].each_micro"),
        (&|of| of.items[0].nodes[0].movable = 6, Reason::InvalidPlanInput, "items[0].nodes[0].movable"),
        (&|of| of.items[0].nodes[2].node = 1, Reason::InvalidPlanInput, "items[0].nodes[2].node"),
        (
            &|of| of.items[0].nodes[1].curve.beyond_micro = -3,
            Reason::InvalidCostTable,
            "items[0].nodes[1].curve.beyond_micro",
        ),
        (&|of| of.items.push(of.items[0].clone()), Reason::InvalidPlanInput, "items[1].item"),
        (&|of| of.nodes = vec![String::new(); 1_001], Reason::PlanTooLarge, "nodes"),
    ];
    for (change, reason, field) in cases {
        assert_eq!(refused(change), (reason, field.to_owned()));
    }
}

fn any_curve() -> impl Strategy<Value = Curve> {
    (prop::collection::vec((1..4i64, -60..30i64), 0..4), 0..40i64).prop_map(|(mut steps, beyond)| {
        steps.sort_by_key(|step| step.1);
        let last = steps.last().map_or(0, |step| step.1.max(0));
        curve(&steps, last + beyond)
    })
}

fn any_item(name: &'static str, nodes: usize, most: i64) -> impl Strategy<Value = ItemStock> {
    let stock = (0..=most, 0..=most, 0..3i64, any_curve()).prop_map(|(on_hand, movable, in_transit, curve)| {
        NodeStock { node: 0, on_hand, movable: movable.min(on_hand), in_transit, curve }
    });
    let recent = prop::collection::vec((0..nodes, 0..nodes, 0..20i64), 0..2);
    (prop::collection::vec(stock, nodes), 1..4i64, 0..3i64, recent).prop_map(
        move |(mut nodes, pack_units, grams, recent)| {
            for (place, stock) in nodes.iter_mut().enumerate() {
                stock.node = place;
            }
            let recent = recent.into_iter().map(|(from, to, days_ago)| RecentMove { from, to, days_ago }).collect();
            ItemStock { item: name.to_owned(), grams_each: grams * 100, pack_units, nodes, recent }
        },
    )
}

fn any_lanes(nodes: usize, trucks: bool) -> impl Strategy<Value = Vec<Lane>> {
    let pairs: Vec<(usize, usize)> =
        (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to))).filter(|(from, to)| from != to).collect();
    let most = pairs.len().min(4);
    let truck = if trucks { prop::option::of(0..800i64).boxed() } else { Just(None).boxed() };
    let figures = (0..25i64, 0..20i64, 0..5i64, any::<bool>(), truck);
    (prop::sample::subsequence(pairs, 1..=most), prop::collection::vec(figures, most)).prop_map(|(pairs, figures)| {
        let lanes = pairs.into_iter().zip(figures);
        lanes
            .map(|((from, to), (each_micro, per_kg_micro, minimum_units, whole_packs, capacity_grams))| Lane {
                from,
                to,
                each_micro,
                per_kg_micro,
                minimum_units,
                whole_packs,
                capacity_grams,
            })
            .collect()
    })
}

fn one_item() -> impl Strategy<Value = Request> {
    (2..4usize).prop_flat_map(|nodes| {
        (any_lanes(nodes, false), any_item("A", nodes, 6), 0..15i64).prop_map(move |(lanes, item, no_return_days)| {
            Request { no_return_days, ..request(nodes, lanes, vec![item]) }
        })
    })
}

fn two_items() -> impl Strategy<Value = Request> {
    (any_lanes(2, true), any_item("A", 2, 6), any_item("B", 2, 6))
        .prop_map(|(lanes, one, other)| request(2, lanes, vec![one, other]))
}

fn many() -> impl Strategy<Value = Request> {
    let items = ["A", "B", "C", "D", "E"].map(|name| any_item(name, 6, 30));
    let lanes = prop::collection::vec(any_lanes(6, true), 3).prop_map(|lists| {
        let mut lanes: Vec<Lane> = lists.into_iter().flatten().collect();
        lanes.sort_by_key(|lane| (lane.from, lane.to));
        lanes.dedup_by_key(|lane| (lane.from, lane.to));
        lanes
    });
    (lanes, items, 0..15i64).prop_map(|(lanes, items, no_return_days)| Request {
        no_return_days,
        ..request(6, lanes, items.into_iter().collect())
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(400) })]

    #[test]
    fn one_item_costs_what_the_best_of_all_plans_costs(request in one_item()) {
        let plan = plan(&request).expect("a plan");
        naive::keeps_the_rules(&request, &plan);
        let best = naive::best(&request);
        prop_assert_eq!(plan.cost_micro, best);
        prop_assert_eq!(plan.bound_micro, best);
        prop_assert_eq!(plan.unproven_items, 0);
    }

    #[test]
    fn trucks_are_kept_and_the_best_plan_lies_between_bound_and_cost(request in two_items()) {
        let plan = plan(&request).expect("a plan");
        naive::keeps_the_rules(&request, &plan);
        let best = naive::best(&request);
        prop_assert!(plan.bound_micro <= best, "bound {} above the best {}", plan.bound_micro, best);
        prop_assert!(best <= plan.cost_micro, "cost {} below the best {}", plan.cost_micro, best);
    }

    #[test]
    fn every_plan_keeps_the_rules_and_its_reasons_add_up(request in many()) {
        let first = plan(&request).expect("a plan");
        naive::keeps_the_rules(&request, &first);
        let gains: i128 = first.proposals.iter().map(|proposal| proposal.gain.net_micro).sum();
        prop_assert_eq!(gains, first.before_micro - first.cost_micro);
        prop_assert!(first.bound_micro <= first.cost_micro && first.cost_micro <= first.before_micro);
        prop_assert_eq!(first, plan(&request).expect("a plan"), "the same input gives the same plan");
    }
}

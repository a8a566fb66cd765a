//! Tests moves to chosen nodes, and changes of destination and delivery after an order's work was released.

use stockmesh_proto::coordinator::v1::{
    MoveOrderResponse, NodeChange, NodeClosure, NodeClosures, RoutingRule, RoutingTier, RuleConditions,
};
use stockmesh_proto::feed::v1::{
    AllocationOpened, CancellationAnswered, ItemPacked, OrderDeliveryChanged, ShortfallReported,
};
use stockmesh_proto::raft::v1::{AmendOrder, CancelOrder, HoldOrder, LiftHold, UpdateNodes};
use stockmesh_types::ExceptionCode;

use super::super::tax_changes::{british, to_germany};
use super::super::world::place;
use super::*;
use crate::ExceptionFilter;

fn amendment() -> AmendOrder {
    AmendOrder { order_id: "o".into(), ..AmendOrder::default() }
}

fn moving_to(nodes: &[&str]) -> AmendOrder {
    AmendOrder { moves: true, to_nodes: nodes.iter().map(|node| (*node).to_owned()).collect(), ..amendment() }
}

fn faster() -> AmendOrder {
    AmendOrder { delivery: Some(wire::DeliveryTerms { service: "fast".into(), ..Default::default() }), ..amendment() }
}

fn readdressed(postal_code: &str) -> AmendOrder {
    AmendOrder { ship_to: Some(wire::Place { postal_code: postal_code.into(), ..place(510_000_000) }), ..amendment() }
}

/// Nodes n0 to n2 with these units of A and of B.
fn stocked(data: NetworkData, units: [(i64, i64); 3]) -> World {
    let mut world = World::with(2, 3);
    for (n, (a, b)) in units.into_iter().enumerate() {
        world.grant(&format!("n{n}"), "A", a);
        world.grant(&format!("n{n}"), "B", b);
    }
    set(&mut world, data);
    world
}

fn told(world: &World, node: &str) -> Vec<AllocationOpened> {
    let opened = |fact| if let Fact::AllocationOpened(opened) = fact { Some(opened) } else { None };
    world.sent(&format!("node/{node}")).into_iter().filter_map(opened).collect()
}

fn outcomes(world: &World) -> Vec<OrderDeliveryChanged> {
    let outcome = |fact| if let Fact::OrderDeliveryChanged(outcome) = fact { Some(outcome) } else { None };
    world.sent("finance/main").into_iter().filter_map(outcome).collect()
}

fn late_changes(world: &World) -> usize {
    let filter = ExceptionFilter { code: ExceptionCode::ChangeTooLate.number(), ..ExceptionFilter::default() };
    world.state.list_exceptions(0, 100, &filter).0.items.len()
}

/// Nodes of the order's planned shipments.
fn planned(world: &World) -> Vec<String> {
    world.order("o").shipments.into_iter().map(|shipment| shipment.node).collect()
}

/// Checks the state, and goes on from its snapshot.
fn check(world: &mut World) {
    audit(&world.state);
    let restored = State::restore(bytes(&world.state)).unwrap();
    assert_eq!(bytes(&restored), bytes(&world.state));
    audit(&restored);
    world.state = restored;
}

/// A node answers the requests for order `o`: it cancels all that has not left. No background work follows.
fn gives_back(world: &mut World, node: &str) {
    let allocations = world.order("o").lines.into_iter().flat_map(|line| line.allocations);
    for one in allocations.filter(|one| one.node == node && one.cancel_requested > one.cancelled) {
        let (requested_total, cancelled_total) = (one.cancel_requested, one.quantity - one.shipped);
        let answer = CancellationAnswered { allocation: one.id, requested_total, cancelled_total, lost_total: 0 };
        world.fact(node, Fact::CancellationAnswered(answer)).unwrap();
        check(world);
    }
}

fn preview(world: &World, asked: &AmendOrder) -> Result<MoveOrderResponse, Reject> {
    decide::preview_move(&world.state, world.state.orders.by_id("o").unwrap(), asked, world.now())
}

#[test]
fn people_ship_waiting_units_from_a_site_that_the_rules_leave_out() {
    let mut data = data();
    data.sites[1].shelf_units = 1;
    let mut world = stocked(data, [(1, 0), (3, 0), (0, 0)]);
    world
        .place(&wire::Order { channel: "site-0".into(), ..order("o", ShortagePolicy::Backorder, &[("A", 4)]) })
        .unwrap();
    let waiting = |node: &str| AmendOrder { backordered: true, ..moving_to(&[node]) };
    assert_eq!(world.amend(&waiting("n2")).unwrap_err().reason, Reason::InsufficientRights);
    assert_eq!(preview(&world, &waiting("n1")).unwrap().sourcing.unwrap().chosen[0].units, 2);
    world.amend(&waiting("n1")).unwrap();
    check(&mut world);
    assert_eq!((planned(&world), world.order("o").lines[0].backordered), (vec!["n0".into(), "n1".into()], 1));
    assert_eq!((told(&world, "n1")[0].quantity, world.cell("A", "n1").free), (2, 1));
}

#[test]
fn a_paused_site_follows_a_new_address_if_no_other_has_the_goods() {
    let mut world = stocked(data(), [(1, 0), (0, 0), (0, 0)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    let pause = NodeClosure { from_time_ms: START_MS, until_time_ms: START_MS + DAY_MS, pause: true };
    let closures = Some(NodeClosures { closures: vec![pause] });
    let changes = vec![NodeChange { node: "n0".into(), closures, ..NodeChange::default() }];
    world.write(Kind::UpdateNodes(UpdateNodes { changes })).unwrap();
    world.amend(&readdressed("IP2 1AA")).unwrap();
    gives_back(&mut world, "n0");
    world.settle();
    assert_eq!(told(&world, "n0")[1].ship_to, readdressed("IP2 1AA").ship_to);
}

#[test]
fn a_chosen_site_outlasts_a_new_address_only_under_the_same_rule() {
    let conditions = Some(RuleConditions { postal_prefixes: vec!["BT".into()], ..RuleConditions::default() });
    let tiers = vec![RoutingTier { nodes: vec!["n2".into()], ..RoutingTier::default() }];
    let rules = vec![RoutingRule { name: "Ulster".into(), conditions, tiers, ..RoutingRule::default() }];
    let mut world = stocked(NetworkData { rules, ..data() }, [(1, 0); 3]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    let steps =
        [(moving_to(&["n1"]), "n0", "n1"), (readdressed("IP2 1AA"), "n1", "n1"), (readdressed("BT1 1AA"), "n1", "n2")];
    for (asked, old, new) in steps {
        world.amend(&asked).unwrap();
        gives_back(&mut world, old);
        world.settle();
        assert_eq!(planned(&world), [new]);
    }
}

#[test]
fn an_order_that_waits_for_its_site_can_be_cancelled() {
    let mut world = stocked(data(), [(2, 0), (0, 0), (0, 0)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2)])).unwrap();
    let rerouted = |world: &World| world.order("o").lines[0].allocations[0].rerouted;
    world.amend(&faster()).unwrap();
    assert_eq!(rerouted(&world), 2);
    world.write(Kind::CancelOrder(CancelOrder { order_id: "o".into(), lines: Vec::new() })).unwrap();
    assert_eq!(rerouted(&world), 0);
    gives_back(&mut world, "n0");
    assert_eq!((world.order("o").lines[0].cancelled, world.cell("A", "n0").free), (2, 2));
}

#[test]
fn a_move_to_the_sites_that_were_proposed_uses_them_all() {
    let tiers =
        ["n0", "n1", "n2"].map(|node| RoutingTier { nodes: vec![node.into()], ..RoutingTier::default() }).into();
    let rules = vec![RoutingRule { name: "In turn".into(), tiers, ..RoutingRule::default() }];
    let mut world = stocked(NetworkData { rules, ..data() }, [(1, 1), (1, 0), (1, 1)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1), ("B", 1)])).unwrap();
    let [proposed, chosen] =
        [&[][..], &["n1", "n2"]].map(|to| preview(&world, &moving_to(to)).unwrap().sourcing.unwrap().chosen);
    assert_eq!((proposed.len(), &proposed), (2, &chosen));
}

#[test]
fn units_that_join_a_parcel_are_priced_with_it() {
    let mut world = stocked(data(), [(1, 0), (0, 1), (0, 0)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 1), ("B", 1)])).unwrap();
    world.grant("n1", "A", 1);
    let MoveOrderResponse { sourcing, replaced, .. } = preview(&world, &moving_to(&["n1"])).unwrap();
    let postage = [replaced, sourcing].map(|way| way.unwrap().chosen.iter().map(|of| of.shipment_minor).sum::<i64>());
    assert_eq!(postage, [600, 300]);
}

#[test]
fn a_site_gets_a_new_service_and_keeps_the_last_unit() {
    let mut data = data();
    data.sites[0].shipments_per_day = 1;
    let mut world = stocked(data, [(2, 0), (0, 0), (0, 0)]);
    let placed = world.place(&from_site_0("o", &[("A", 2)])).unwrap();
    world.place(&order("waits", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    world.amend(&faster()).unwrap();
    check(&mut world);
    let pending = world.order("o");
    assert_eq!((pending.order, pending.holds), (placed.order, Vec::new()));
    assert_eq!(pending.pending_change.unwrap().nodes, ["n0"]);
    gives_back(&mut world, "n0");
    assert_eq!(world.cell("A", "n0").free, 0);
    world.settle();
    let plans: Vec<_> = told(&world, "n0").into_iter().map(|work| (work.order_id, work.plan.unwrap())).collect();
    let [(_, slow), (order_id, fast)] = &plans[..] else { panic!("{plans:?}") };
    assert_eq!((order_id.as_str(), slow.service.as_str(), fast.service.as_str()), ("o", "slow", "fast"));
    assert_eq!(fast.ship_date, slow.ship_date, "the order keeps its place in a full day");
    let changed = world.order("o");
    assert_eq!((changed.order.unwrap().delivery, changed.pending_change), (faster().delivery, None));
    assert_eq!((outcomes(&world).len(), late_changes(&world)), (1, 0));
    // The same terms again ask nothing of the site.
    assert!(matches!(world.amend(&faster()), Ok(Answer::OrderCancelled { requested: 0, .. })));
}

#[test]
fn a_new_address_may_be_nearer_to_another_site_and_changes_the_taxes_with_the_answer() {
    let mut world = World::with(1, 2);
    world.grant("n0", "A", 10);
    world.grant("n1", "A", 10);
    world.place(&british("o", "A")).unwrap();
    let asked = AmendOrder {
        ship_to: Some(wire::Place { country_code: "DE".into(), ..place(890_000_000) }),
        ..to_germany(&world, "o")
    };
    let before = world.order("o").order;
    world.amend(&asked).unwrap();
    assert_eq!((world.order("o").order, world.cell("A", "n1").held), (before, 10));
    gives_back(&mut world, "n0");
    world.settle();
    assert_eq!((told(&world, "n1")[0].ship_to.clone(), world.cell("A", "n0").free), (asked.ship_to, 10));
    assert_eq!(world.order("o").order.unwrap().lines, asked.taxes.unwrap().lines);
}

#[test]
fn a_parcel_that_leaves_first_keeps_address_and_taxes_and_a_person_is_told() {
    for (units, holds) in [(2, 0), (10, 1)] {
        let mut world = stocked(data(), [(10, 0), (0, 0), (0, 0)]);
        let mut placed = british("o", "A");
        placed.lines[0].quantity = units;
        world.place(&placed).unwrap();
        world.amend(&to_germany(&world, "o")).unwrap();
        world.fact("n0", parcel_of_two(told(&world, "n0")[0].allocation)).unwrap();
        check(&mut world);
        gives_back(&mut world, "n0");
        world.settle();
        let status = world.order("o");
        assert_eq!((status.order, status.pending_change), (Some(placed), None));
        assert_eq!((outcomes(&world)[0].too_late, late_changes(&world)), (true, 1));
        assert_eq!((status.holds.len(), told(&world, "n0").len()), (holds, 1), "the rest waits for a person");
        assert_eq!(world.cell("A", "n0").free, 10 - units);
        assert!(!world.sent("finance/main").iter().any(|fact| matches!(fact, Fact::OrderTaxChanged(_))));
    }
}

#[test]
fn nothing_goes_out_until_every_site_has_answered_and_a_second_change_joins_the_first() {
    let mut world = stocked(data(), [(2, 0), (0, 1), (0, 0)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2), ("B", 1)])).unwrap();
    world.amend(&readdressed("N7")).unwrap();
    let first = world.order("o").pending_change.unwrap().request_id;
    gives_back(&mut world, "n0");
    world.amend(&faster()).unwrap();
    let more = AmendOrder { add: vec![super::super::network::added(3, "A", 1)], ..amendment() };
    assert_eq!(reason(world.amend(&more)), Reason::AtNodes);
    world.settle();
    assert_eq!(told(&world, "n0").len(), 1);
    gives_back(&mut world, "n1");
    world.settle();
    for node in ["n0", "n1"] {
        let work = told(&world, node).remove(1);
        assert_eq!((work.ship_to, work.plan.unwrap().service), (readdressed("N7").ship_to, "fast".to_owned()));
    }
    assert_eq!(outcomes(&world).iter().map(|outcome| &outcome.request_id).collect::<Vec<_>>(), [&first]);
}

#[test]
fn a_change_is_refused_once_the_order_is_packed_or_nobody_delivers_there() {
    let mut data = data();
    data.carriers[0].services.iter_mut().for_each(|service| service.zones[0].countries = vec!["GB".into()]);
    let mut world = stocked(data, [(5, 0), (0, 0), (0, 0)]);
    world.place(&british("o", "A")).unwrap();
    let (before, allocation) = (world.order("o"), told(&world, "n0")[0].allocation);
    assert_eq!(reason(world.amend(&to_germany(&world, "o"))), Reason::InsufficientRights);
    assert_eq!(world.order("o"), before);
    world.fact("n0", Fact::ItemPacked(ItemPacked { allocation, packed_total: 2 })).unwrap();
    check(&mut world);
    assert!(world.order("o").lines[0].allocations[0].packed);
    for asked in [faster(), readdressed("N1")] {
        assert_eq!(world.amend(&asked).unwrap_err().message, "n0 has packed order o already");
    }
    // The packed units have left: the others may still go faster, but not elsewhere.
    world.fact("n0", parcel_of_two(allocation)).unwrap();
    assert_eq!(reason(world.amend(&readdressed("N7"))), Reason::AtNodes);
    world.amend(&faster()).unwrap();
}

#[test]
fn a_chosen_site_overrides_the_channel_and_gets_its_shipment_planned() {
    let mut world = stocked(data(), [(2, 1), (2, 1), (2, 0)]);
    let placed = world.place(&from_site_0("o", &[("A", 2), ("B", 1)])).unwrap();
    assert_eq!(reason(world.amend(&moving_to(&[]))), Reason::InsufficientRights, "the channel has only n0");
    assert_eq!(
        preview(&world, &moving_to(&["n2"])).unwrap_err().message,
        "n2 has 0 of the 1 units of B free for orders"
    );
    assert_eq!(reason(preview(&world, &moving_to(&["n0"]))), Reason::NothingToCancel);
    let MoveOrderResponse { requested, sourcing, replaced, .. } = preview(&world, &moving_to(&["n1", "n2"])).unwrap();
    assert_eq!((requested, replaced.unwrap().chosen), (3, placed.sourcing.clone().unwrap().chosen));
    assert_eq!(world.order("o"), placed, "a preview changes nothing");
    let [part] = &sourcing.unwrap().chosen[..] else { panic!("one parcel") };
    world.amend(&moving_to(&["n1", "n2"])).unwrap();
    check(&mut world);
    assert_eq!((world.state.network.load(1, day(&part.ship_date)), told(&world, "n1").len()), (1, 0));
    gives_back(&mut world, "n0");
    assert_eq!(planned(&world), ["n1"]);
    for work in told(&world, "n1") {
        let plan = work.plan.unwrap();
        assert_eq!((plan.cut_off_time_ms, &plan.delivery_date), (part.cut_off_time_ms, &part.delivery_date));
    }
    assert_eq!((told(&world, "n1").len(), world.state.network.load(0, day(&placed.shipments[0].ship_date))), (2, 0));
    // A later change leaves the order with the site that people chose.
    world.amend(&faster()).unwrap();
    gives_back(&mut world, "n1");
    assert_eq!(planned(&world), ["n1"]);
}

#[test]
fn a_site_without_a_carrier_is_refused_with_that_reason() {
    let mut data = data();
    data.sites[1].collections.truncate(1);
    let mut world = stocked(data, [(2, 0), (2, 0), (0, 0)]);
    world.place(&wire::Order { delivery: faster().delivery, ..from_site_0("o", &[("A", 2)]) }).unwrap();
    assert!(world.amend(&moving_to(&["n1"])).unwrap_err().message.starts_with("n1 has no carrier"));
}

#[test]
fn the_shipment_of_a_move_that_comes_to_nothing_gives_its_capacity_back() {
    let ends: [fn(&mut World); 3] = [
        |world| _ = world.fact("n0", parcel_of_two(told(world, "n0")[0].allocation)).unwrap(),
        |world| _ = world.write(Kind::CancelOrder(CancelOrder { order_id: "o".into(), lines: Vec::new() })).unwrap(),
        // People think again while the site is silent.
        |world| _ = world.amend(&moving_to(&["n0"])).unwrap(),
    ];
    for end in ends {
        let mut world = stocked(data(), [(2, 0), (2, 0), (0, 0)]);
        world.place(&from_site_0("o", &[("A", 2)])).unwrap();
        world.amend(&moving_to(&["n1"])).unwrap();
        assert_eq!(planned(&world), ["n0", "n1"]);
        end(&mut world);
        check(&mut world);
        gives_back(&mut world, "n0");
        assert!(world.state.network.loads().iter().all(|((_, node), _)| *node == 0));
        assert_eq!((world.cell("A", "n1").free, world.order("o").lines[0].backordered), (2, 0));
    }
}

#[test]
fn held_work_moves_at_once_and_stays_there_at_its_release() {
    let mut data = data();
    data.sites.iter_mut().for_each(|site| site.release_minutes = 120);
    let mut world = stocked(data, [(2, 0), (2, 0), (0, 0)]);
    world.place(&from_site_0("o", &[("A", 2)])).unwrap();
    let reason = wire::HoldReason::Review.into();
    world.write(Kind::HoldOrder(HoldOrder { order_id: "o".into(), reason, ..HoldOrder::default() })).unwrap();
    let moved = world.amend(&AmendOrder { from_node: "n0".into(), ..moving_to(&["n1"]) });
    assert!(matches!(moved, Ok(Answer::OrderCancelled { requested: 0, .. })), "{moved:?}");
    check(&mut world);
    assert_eq!((planned(&world), world.cell("A", "n0").free), (vec!["n1".to_owned()], 2));
    world.passed_ms = world.order("o").shipments[0].release_time_ms - START_MS;
    world.write(Kind::LiftHold(LiftHold { order_id: "o".into(), reason, judged_lines: 0 })).unwrap();
    world.settle();
    assert_eq!((told(&world, "n0").len(), told(&world, "n1").len()), (0, 1));
}

#[test]
fn neither_a_move_nor_a_substitute_breaks_the_limit_of_parcels() {
    let mut data = data();
    let fallback = SplitFallback::Short.into();
    data.profiles = vec![SourcingProfile { name: "default".into(), max_shipments: 2, fallback, ..Default::default() }];
    let mut world = stocked(data, [(2, 0), (0, 1), (0, 0)]);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2), ("B", 1)])).unwrap();
    world.grant("n2", "A", 1);
    // Parcels of n0 and n1 stay: n2 would be the third.
    let short = ShortfallReported { stock_key: Some(key("A")), level: 1, returned_total: 0 };
    world.fact("n0", Fact::ShortfallReported(short)).unwrap();
    world.settle();
    assert_eq!(world.cell("A", "n2").held, 0);
    world.grant("n1", "A", 1);
    world.settle();
    assert_eq!(world.cell("A", "n1").held, 1);

    let mut world = stocked(world.state.network_data().0, [(2, 0), (0, 1), (0, 0)]);
    world
        .write(Kind::RegisterNode(stockmesh_proto::raft::v1::RegisterNode { node: Some(super::super::world::node(3)) }))
        .unwrap();
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2), ("B", 1)])).unwrap();
    world.grant("n2", "A", 1);
    world.grant("n3", "A", 1);
    let away = AmendOrder { from_node: "n0".into(), ..moving_to(&[]) };
    assert_eq!(reason(world.amend(&away)), Reason::TooManyShipments);
    world.grant("n1", "A", 1);
    world.amend(&away).unwrap();
    assert_eq!(["n1", "n2", "n3"].map(|node| world.cell("A", node).held).iter().sum::<i64>(), 2);
    assert_eq!(world.cell("A", "n1").held, 1);
}

#[test]
fn a_group_at_level_6_refuses_what_is_new() {
    let mut world = World::of_level(6, 1, 2);
    world.grant("n0", "A", 2);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2)])).unwrap();
    world.grant("n1", "A", 2);
    assert_eq!(reason(world.amend(&moving_to(&["n1"]))), Reason::FeatureLevelTooLow);
    assert_eq!(reason(world.amend(&readdressed("N7"))), Reason::AtNodes);
    world.amend(&moving_to(&[])).unwrap();
    assert_eq!(world.cell("A", "n1").held, 2);
}

//! Tests work that a node declines. If the node lacks capacity, it is asked again on its next working day, and its units are kept for the work until
//! then. If units are missing or damaged, they leave the node's stock, but the node may still supply other units.

use stockmesh_proto::common::v1::ShortagePolicy::Backorder;
use stockmesh_proto::common::v1::{DeliveryTerms, Order};
use stockmesh_proto::coordinator::v1::Fence;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AllocationDeclined, DeclineReason};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{CancelOrder, RaiseFeatureLevel};
use stockmesh_types::DAY_MS;

use super::audit::audit;
use super::world::{World, key, order};
use crate::{State, decide};

/// A node with 5 units that declined a first order for 3; a second order wants 4.
fn declined(reason: DeclineReason) -> World {
    declined_at(stockmesh_proto::FEATURE_LEVEL, reason)
}

fn declined_at(level: u32, reason: DeclineReason) -> World {
    let mut world = World::of_level(level, 1, 1);
    world.grant("n0", "A", 5);
    let first = world.place(&order("first", Backorder, &[("A", 3)])).unwrap();
    let allocation = first.lines[0].allocations[0].id;
    let fact = AllocationDeclined { allocation, cancelled_total: 3, reason: reason.into(), ..Default::default() };
    world.fact("n0", Fact::AllocationDeclined(fact)).unwrap();
    world.place(&order("second", Backorder, &[("A", 4)])).unwrap();
    world.settle();
    audit(&world.state);
    world
}

fn waiting(world: &World) -> [i64; 2] {
    ["first", "second"].map(|id| world.order(id).lines[0].backordered)
}

fn open_exceptions(world: &World) -> Vec<String> {
    let all = world.state.supply.incidents.iter_from(0).filter(|(_, incident)| incident.resolved_ms == 0);
    all.map(|(_, incident)| incident.description.to_string()).collect()
}

#[test]
fn a_node_without_capacity_keeps_the_units_and_is_asked_again_the_next_day() {
    for reason in [DeclineReason::NoCapacity, DeclineReason::Closed] {
        let mut world = declined(reason);
        assert_eq!(waiting(&world), [3, 2], "the second has what the first leaves");
        assert_eq!(open_exceptions(&world), [""; 0]);
        let explained = world.explain_placed("first").unwrap();
        assert_eq!(explained.finalists[0].sourcing.as_ref().unwrap().short_units, 3, "nobody would ship it now");
        assert_eq!(explained.excluded[0].fence(), Fence::Declined);
        // A snapshot knows of it.
        let chunks: Vec<_> = world.state.snapshot().chunks().collect();
        let restored = State::restore(chunks.clone()).unwrap();
        assert_eq!(restored.snapshot().chunks().collect::<Vec<_>>(), chunks);
        assert!(restored.has_offers());

        // Nothing else happens in the group: the leader's clock is what ends the day.
        let now_ms = world.now();
        assert!(!world.state.has_offer_due(now_ms) && world.state.has_offer_due(now_ms + DAY_MS));
        world.passed_ms += DAY_MS;
        let step = decide::next_step_at(&world.state, &decide::Overlay::new(), 8, now_ms + DAY_MS).unwrap();
        world.run(step).unwrap();
        world.settle();
        assert_eq!(waiting(&world), [0, 2]);
        assert!(!world.state.has_offers());
        audit(&world.state);
    }
}

/// Groups before level 4 never asked again.
#[test]
fn an_earlier_group_never_asks_again_for_another_reason_and_does_when_its_level_rises() {
    let mut world = declined_at(3, DeclineReason::Damaged);
    assert_eq!(waiting(&world), [3, 0], "what the first can't use is for the next");
    let told = open_exceptions(&world);
    assert!(told.len() == 1 && told[0].contains("order first") && told[0].contains("n0 declined"), "{told:?}");
    assert!(!world.state.has_offer_due(i64::MAX));
    let mut cancelled = World { state: world.state.clone(), ..declined_at(3, DeclineReason::Damaged) };
    cancelled.write(Kind::CancelOrder(CancelOrder { order_id: "first".into(), lines: Vec::new() })).unwrap();
    assert_eq!(open_exceptions(&cancelled), [""; 0], "nothing of it waits any more");
    audit(&cancelled.state);

    world.grant("n0", "A", 8);
    world.settle();
    assert_eq!(waiting(&world), [3, 0]);
    world.run(Kind::RaiseFeatureLevel(RaiseFeatureLevel { level: 4 })).unwrap();
    world.settle();
    assert_eq!(waiting(&world), [0, 0]);
    assert_eq!(open_exceptions(&world), [""; 0], "another promise was made");
    audit(&world.state);
}

/// The node lacks one unit of its first allocation.
fn lose_one(world: &mut World, order_id: &str, reason: DeclineReason) {
    let fact = AllocationDeclined {
        allocation: world.order(order_id).lines[0].allocations[0].id,
        cancelled_total: 1,
        lost_total: 1,
        lost_quantity: 1,
        reason: reason.into(),
        stock_key: Some(key("A")),
    };
    world.fact("n0", Fact::AllocationDeclined(fact)).unwrap();
}

#[test]
fn a_customer_whose_units_were_missing_has_the_next_that_come() {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 10);
    world.place(&order("first", Backorder, &[("A", 10)])).unwrap();
    lose_one(&mut world, "first", DeclineReason::NotFound);
    world.place(&order("second", Backorder, &[("A", 4)])).unwrap();
    world.settle();
    assert_eq!(waiting(&world), [1, 4]);
    let told = open_exceptions(&world);
    assert!(told.len() == 1 && told[0].contains("n0 does not have them, and no other node does"), "{told:?}");
    world.grant("n0", "A", 15);
    world.settle();
    assert_eq!(waiting(&world), [0, 0]);
    assert_eq!(world.order("first").lines[0].allocations.len(), 2, "at the node that had declined it");
    assert_eq!(open_exceptions(&world), [""; 0], "another promise was made");
    audit(&world.state);
}

#[test]
fn a_damaged_unit_keeps_nobody_from_the_good_ones_beside_it() {
    let fetch = |node: &str| Some(DeliveryTerms { pickup_node: node.into(), ..DeliveryTerms::default() });
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 10);
    world.place(&Order { delivery: fetch("n0"), ..order("first", Backorder, &[("A", 1)]) }).unwrap();
    lose_one(&mut world, "first", DeclineReason::Damaged);
    world.place(&order("second", Backorder, &[("A", 8)])).unwrap();
    world.settle();
    assert_eq!(waiting(&world), [0, 0]);
    audit(&world.state);
}

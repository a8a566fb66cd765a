//! Tests work that is released to its node some time before the carrier comes. Until the release, the coordinator may change the work.

use stockmesh_proto::feed::v1::{AllocationOpened, ShortfallReported};
use stockmesh_proto::raft::v1::{AddedPromise, CancelOrder, MoveOrder, ReleaseWork, RetireNode, RetirementStep};

use super::*;

/// 14:00 in London, two hours before the carrier comes; orders are placed at 11:06.
const RELEASE_MS: i64 = START_MS + 10_400_000;

/// Sites get their work two hours before the cut-off. The web channel uses the sites that have an entry.
fn later() -> NetworkData {
    let mut data = data();
    data.channels.push(channel("web", &["n0", "n1", "n2"]));
    data.sites.iter_mut().for_each(|site| site.release_minutes = 120);
    data
}

fn told(world: &World, node: &str) -> Vec<AllocationOpened> {
    let opened = |fact| if let Fact::AllocationOpened(opened) = fact { Some(opened) } else { None };
    world.sent(&format!("node/{node}")).into_iter().filter_map(opened).collect()
}

fn cancel(world: &mut World, order_id: &str, lines: &[(u32, i64)]) -> (i64, i64) {
    let line = |(line, quantity): &(u32, i64)| stockmesh_proto::coordinator::v1::CancelLine {
        line: *line,
        quantity: *quantity,
    };
    let lines = lines.iter().map(line).collect();
    match world.write(Kind::CancelOrder(CancelOrder { order_id: order_id.into(), lines })) {
        Ok(Answer::OrderCancelled { cancelled, requested, .. }) => (cancelled, requested),
        other => panic!("{other:?}"),
    }
}

/// Goes on until a moment after the release.
fn release(world: &mut World) {
    world.passed_ms = RELEASE_MS - START_MS;
    world.grant("n3", "B", 51);
    world.settle();
    audit(&world.state);
}

#[test]
fn a_node_hears_of_its_work_before_the_carrier_comes_and_not_earlier() {
    let mut world = world(later());
    let placed = world.place(&from_site_0("o", &[("A", 3), ("B", 1)])).unwrap();
    assert_eq!(placed.shipments[0].release_time_ms, RELEASE_MS);
    assert!(placed.lines.iter().all(|line| line.allocations[0].awaits_release));
    world.settle();
    assert!(told(&world, "n0").is_empty());
    assert_eq!(world.cell("A", "n0").free, 47, "promised all the same");
    let unreleased: Vec<i64> = world.state.list_unreleased_units(0, 10).items.iter().map(|one| one.units).collect();
    assert_eq!(unreleased, [3, 1]);
    // Work that no node was told of is cancelled without asking.
    assert_eq!(cancel(&mut world, "o", &[(1, 1)]), (1, 0));
    assert_eq!(world.cell("A", "n0").free, 48);
    audit(&world.state);
    assert_eq!(bytes(&State::restore(bytes(&world.state)).unwrap()), bytes(&world.state));

    release(&mut world);
    let work = told(&world, "n0");
    assert_eq!(work.iter().map(|of| (of.line, of.quantity)).collect::<Vec<_>>(), [(1, 2), (2, 1)]);
    assert!(work.iter().all(|of| of.plan.as_ref().is_some_and(|plan| plan.cut_off_time_ms > RELEASE_MS)));
    let now = world.order("o");
    assert_eq!(now.shipments[0].release_time_ms, 0);
    assert_eq!(cancel(&mut world, "o", &[(2, 1)]), (0, 1), "now the node has a say");
    world.fact("n0", parcel_of_two(work[0].allocation)).unwrap();
    assert_eq!(world.order("o").lines[0].shipped, 2);
    audit(&world.state);
    // Work of an order that comes now is told at once.
    let late = world.place(&from_site_0("p", &[("A", 1)])).unwrap();
    assert_eq!((late.shipments[0].release_time_ms, told(&world, "n0").len()), (0, 3));
}

#[test]
fn an_order_that_nobody_was_told_of_is_cancelled_whole_and_makes_room() {
    let mut limited = later();
    limited.sites[0].shipments_per_day = 1;
    let mut world = world(limited);
    world.place(&from_site_0("o", &[("A", 3), ("B", 1)])).unwrap();
    assert_eq!(cancel(&mut world, "o", &[]), (4, 0));
    let order = world.order("o");
    assert_eq!((order.state(), order.shipments.len()), (stockmesh_proto::coordinator::v1::OrderState::Cancelled, 0));
    assert_eq!(world.place(&from_site_0("p", &[("A", 1)])).unwrap().shipments[0].ship_date, "2026-11-18");
    release(&mut world);
    assert_eq!(told(&world, "n0").len(), 1);
}

#[test]
fn units_that_a_node_lacks_are_promised_elsewhere_without_asking_it() {
    let mut world = world(later());
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 40)]);
    let first = world.place(&asked).unwrap().lines[0].allocations[0].node.clone();
    let short = ShortfallReported { stock_key: Some(key("A")), level: 30, returned_total: 0 };
    world.fact(&first, Fact::ShortfallReported(short)).unwrap();
    world.settle();
    let line = world.order("o").lines.remove(0);
    assert_eq!((line.backordered, line.cancelled), (0, 0));
    assert!(line.allocations.iter().all(|of| of.cancel_requested == 0), "{line:?}");
    assert_eq!(
        line.allocations.iter().filter(|of| of.node == first).map(|of| of.quantity - of.cancelled).sum::<i64>(),
        20
    );
    audit(&world.state);
}

#[test]
fn a_lost_node_keeps_nothing_that_it_never_heard_of() {
    let mut world = world(later());
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 4)]);
    let first = world.place(&asked).unwrap().lines[0].allocations[0].node.clone();
    for (step, person) in [(RetirementStep::Propose, "ann"), (RetirementStep::Approve, "bob")] {
        let retire =
            RetireNode { node: first.clone(), person: person.into(), step: step.into(), reason: "fire".into() };
        world.write(Kind::RetireNode(retire)).unwrap();
    }
    world.settle();
    let line = world.order("o").lines.remove(0);
    let elsewhere = line.allocations.iter().filter(|of| of.node != first).map(|of| of.quantity).sum::<i64>();
    assert_eq!((elsewhere, line.backordered), (4, 0), "no signature is waited for: {line:?}");
    audit(&world.state);
}

/// n0 is near and has nothing when the order comes; then its goods arrive.
fn goods_come_nearer(data: NetworkData, asked: &wire::Order) -> (World, String) {
    let mut world = World::with(2, 2);
    world.grant("n1", "A", 50);
    let mut data = data;
    data.sites.truncate(2);
    // Both in one zone, so that both are told at the same time; the way from n1 costs more.
    data.sites[1].calendar = "london".into();
    data.sites[1].handling =
        Some(stockmesh_proto::coordinator::v1::HandlingCosts { per_shipment_minor: 900, per_unit_minor: 0 });
    set(&mut world, data);
    let first = world.place(asked).unwrap().shipments[0].clone();
    assert_eq!(first.node, "n1");
    world.grant("n0", "A", 50);
    world.passed_ms = RELEASE_MS - START_MS;
    world.grant("n0", "B", 50);
    world.settle();
    audit(&world.state);
    let after = world.order(&asked.order_id);
    let from = after.shipments[0].node.clone();
    assert!(after.shipments[0].delivery_date <= first.delivery_date, "no promise gets worse");
    let asked_for = after.lines[0].allocations.iter().map(|of| of.cancel_requested).sum::<i64>();
    assert_eq!(asked_for, 0, "nobody is asked");
    (world, from)
}

#[test]
fn an_order_moves_to_a_cheaper_node_before_anybody_works_on_it() {
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 2)]);
    let (world, from) = goods_come_nearer(later(), &asked);
    assert_eq!((from.as_str(), told(&world, "n0").len(), told(&world, "n1").len()), ("n0", 1, 0));
    assert_eq!((world.cell("A", "n0").free, world.cell("A", "n1").free), (48, 50));
}

#[test]
fn an_order_stays_where_it_arrives_in_time() {
    let mut slower = later();
    slower.sites[0].preparation_days = 3;
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 2)]);
    let (world, from) = goods_come_nearer(slower, &asked);
    assert_eq!((from.as_str(), told(&world, "n0").len(), told(&world, "n1").len()), ("n1", 0, 1));
}

#[test]
fn a_move_that_came_too_late_changes_nothing() {
    let mut world = world(later());
    let placed = world.place(&from_site_0("o", &[("A", 2)])).unwrap();
    let move_to = |node_index: u32, quantity: i64, line: u32| MoveOrder {
        order_id: "o".into(),
        promises: vec![AddedPromise { line, node_index, quantity }],
        shipments: Vec::new(),
    };
    let unknown = MoveOrder { order_id: "x".into(), ..MoveOrder::default() };
    // Of other units, of another line, where there are no rights, where it is, of nothing, of an order that there is not.
    world.grant("n1", "A", 50);
    let moves = vec![move_to(1, 1, 1), move_to(1, 2, 2), move_to(9, 2, 1), move_to(0, 2, 1), move_to(1, 0, 1), unknown];
    let answer = world.run(Kind::ReleaseWork(ReleaseWork { limit: 9, moves })).unwrap();
    assert_eq!(answer, Answer::WorkReleased { shipments: 0, moved: 0 });
    assert_eq!(world.order("o"), placed);
    release(&mut world);
    let after = world.run(Kind::ReleaseWork(ReleaseWork { limit: 9, moves: vec![move_to(1, 2, 1)] })).unwrap();
    assert_eq!(after, Answer::WorkReleased { shipments: 0, moved: 0 }, "its node has it");
    audit(&world.state);
}

#[test]
fn until_its_release_an_order_may_go_elsewhere_and_faster() {
    let mut world = world(later());
    let placed = world.place(&from_site_0("o", &[("A", 2)])).unwrap();
    let amend = |delivery: Option<wire::DeliveryTerms>, ship_to: Option<wire::Place>, add: &[i64]| {
        let add = add.iter().map(|units| super::super::network::added(2, "B", *units)).collect();
        stockmesh_proto::raft::v1::AmendOrder { order_id: "o".into(), delivery, ship_to, add, ..Default::default() }
    };
    let fast = wire::DeliveryTerms { service: "fast".into(), ..Default::default() };
    world.amend(&amend(Some(fast), None, &[1])).unwrap();
    world.settle();
    let faster = world.order("o");
    assert_eq!((placed.shipments[0].service.as_str(), faster.shipments[0].service.as_str()), ("slow", "fast"));
    assert!(faster.lines.iter().all(|line| line.backordered == 0) && faster.shipments.len() == 1, "{faster:?}");
    let mut moved = from_site_0("o", &[]).ship_to.unwrap();
    moved.postal_code = "N7".into();
    world.amend(&amend(None, Some(moved.clone()), &[])).unwrap();
    audit(&world.state);
    release(&mut world);
    let work = told(&world, "n0");
    assert_eq!(work.iter().map(|of| (of.line, of.quantity)).collect::<Vec<_>>(), [(1, 2), (2, 1)]);
    assert!(work.iter().all(|of| of.ship_to.as_ref() == Some(&moved)));
}

//! Tests reservations, step by step. They hold units, and become orders without freeing the units in between. They expire by log time. In a
//! shortfall, they lapse before any promise is broken.

use stockmesh_proto::common::v1::ShortagePolicy;
use stockmesh_proto::coordinator::v1::{Reservation, ReservationState};
use stockmesh_proto::feed::v1::ShortfallReported;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{ItemId, LogTime, Reason, Reject, StockKey};

use super::audit::audit;
use super::network::asked;
use super::world::{World, command, hash, key, order};
use crate::decide::{self, Overlay};
use crate::{Answer, State};

fn world(nodes: usize, units: i64) -> World {
    let mut world = World::with(2, nodes);
    for node in 0..nodes {
        world.grant(&format!("n{node}"), "A", units);
    }
    world
}

/// (held, free, open) of A at a node.
fn rights(world: &World, node: &str) -> (i64, i64, i64) {
    audit(&world.state);
    let cell = world.cell("A", node);
    (cell.held, cell.free, cell.open)
}

fn held(reservation: &Reservation) -> i64 {
    reservation.lines.iter().flat_map(|line| &line.held).map(|held| held.units).sum()
}

fn promised(status: &stockmesh_proto::coordinator::v1::OrderStatus) -> i64 {
    status.lines.iter().flat_map(|line| &line.allocations).map(|allocation| allocation.quantity).sum()
}

fn reason<T: std::fmt::Debug>(outcome: Result<T, Reject>) -> Reason {
    outcome.unwrap_err().reason
}

fn extend(id: &str, hold_seconds: u32) -> Kind {
    Kind::ExtendReservation(log::ExtendReservation { reservation_id: id.into(), hold_seconds })
}

fn release(id: &str) -> Kind {
    Kind::ReleaseReservation(log::ReleaseReservation { reservation_id: id.into() })
}

#[test]
fn kept_units_are_nobody_elses_and_become_an_order_in_one_entry() {
    let mut world = world(1, 10);
    let kept = world.reserve("cart", &[("A", 4), ("A", 2)], 60, false).unwrap();
    assert_eq!((held(&kept), kept.state(), kept.lines[1].held[0].units), (6, ReservationState::Open, 2));
    assert_eq!(kept.expires_time_ms, kept.created_time_ms + 60_000);
    assert_eq!(rights(&world, "n0"), (6, 4, 0));
    let availability = world.state.availability(&[StockKey::of(ItemId::new("A").unwrap())]);
    assert_eq!((availability[0].available_to_fulfill, availability[0].held), (4, 6));
    let refused = world.place(&order("greedy", ShortagePolicy::AllOrNothing, &[("A", 5)]));
    assert_eq!(reason(refused), Reason::InsufficientRights);
    // The order wants one unit less of what is kept in all; the same item stands twice in it.
    let placed =
        world.place_reserved(&order("o", ShortagePolicy::AllOrNothing, &[("A", 3), ("A", 2)]), "cart").unwrap();
    assert_eq!(promised(&placed), 5);
    assert_eq!(rights(&world, "n0"), (0, 5, 5));
    let ended = world.state.reservation("cart").unwrap();
    assert_eq!((ended.state(), ended.order_id.as_str(), held(&ended)), (ReservationState::Ordered, "o", 0));
    // A repeat is one, whatever became of the reservation.
    let again = order("o", ShortagePolicy::AllOrNothing, &[("A", 3), ("A", 2)]);
    assert_eq!(world.place_reserved(&again, "cart").unwrap(), placed);
    let second = order("p", ShortagePolicy::Backorder, &[("A", 1)]);
    assert_eq!(reason(world.place_reserved(&second, "cart")), Reason::ReservationEnded);
}

#[test]
fn an_order_takes_what_is_kept_and_sources_the_rest() {
    let mut world = world(2, 3);
    // Five units are in two places that have three each.
    let kept = world.reserve("cart", &[("A", 5)], 60, false).unwrap();
    assert_eq!((held(&kept), kept.lines[0].held.len()), (5, 2));
    let placed = world.place_reserved(&order("o", ShortagePolicy::Backorder, &[("A", 8)]), "cart").unwrap();
    assert_eq!((promised(&placed), placed.lines[0].backordered), (6, 2));
    let sourcing = placed.sourcing.unwrap();
    assert_eq!((sourcing.short_units, sourcing.proven_optimal, sourcing.gap_ppm), (2, false, i64::MAX));
    assert_eq!((rights(&world, "n0"), rights(&world, "n1")), ((0, 0, 3), (0, 0, 3)));
    // All of what was kept, and nothing else: as good as when it was kept.
    world.grant("n0", "A", 9);
    world.settle();
    let kept = world.reserve("next", &[("A", 2)], 60, false).unwrap();
    let placed = world.place_reserved(&order("p", ShortagePolicy::Backorder, &[("A", 2)]), "next").unwrap();
    assert_eq!(placed.sourcing, kept.sourcing);
    assert!(kept.sourcing.unwrap().proven_optimal);
}

#[test]
fn those_who_wait_go_before_carts_and_get_what_a_cart_gives_up() {
    let mut world = world(1, 4);
    world.reserve("cart", &[("A", 4)], 60, false).unwrap();
    world.place(&order("waits", ShortagePolicy::Backorder, &[("A", 3)])).unwrap();
    assert!(!world.state.backlog_nonempty());
    world.write(release("cart")).unwrap();
    // Free again, and spoken for.
    assert_eq!(reason(world.reserve("late", &[("A", 2)], 60, false)), Reason::InsufficientRights);
    assert_eq!(held(&world.reserve("late", &[("A", 2)], 60, true).unwrap()), 1);
    world.settle();
    assert_eq!((promised(&world.order("waits")), rights(&world, "n0")), (3, (1, 0, 3)));
}

#[test]
fn time_is_over_by_the_log_and_in_bounded_steps() {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 1_000);
    for n in 0..300 {
        world.reserve(&format!("c{n}"), &[("A", 2)], 30, false).unwrap();
    }
    world.reserve("longer", &[("A", 5)], 30, false).unwrap();
    world.write(extend("longer", 600)).unwrap();
    assert!(decide::next_step(&world.state, &Overlay::new(), 10).is_none());
    let over_ms = world.state.reservation("c299").unwrap().expires_time_ms;
    // The group is idle: the leader's clock is what begins the step, and its stamp what ends them.
    let step = decide::next_step_at(&world.state, &Overlay::new(), 10, over_ms).unwrap();
    assert!(matches!(step, Kind::ExpireReservations(_)), "{step:?}");
    assert_eq!(world.run(step.clone()).unwrap(), Answer::ReservationsExpired { expired: 0 }, "not by that clock alone");
    world.passed_ms = 40_000;
    assert_eq!(world.run(step.clone()).unwrap(), Answer::ReservationsExpired { expired: 256 });
    assert!(world.state.backlog_nonempty());
    // Over by the log's time, whether a step has ended it or not.
    assert_eq!(reason(world.write(extend("c299", 10))), Reason::ReservationEnded);
    let late = order("late", ShortagePolicy::Backorder, &[("A", 2)]);
    assert_eq!(reason(world.place_reserved(&late, "c299")), Reason::ReservationEnded);
    assert_eq!(world.run(step).unwrap(), Answer::ReservationsExpired { expired: 44 });
    assert_eq!(rights(&world, "n0"), (5, 995, 0));
    let open = world.state.list_reservations(0, 10, ReservationState::Open.into(), "web");
    assert_eq!(open.items.iter().map(|of| of.reservation_id.as_str()).collect::<Vec<_>>(), ["longer"]);
}

#[test]
fn it_lasts_a_day_at_most_and_is_never_shortened() {
    let mut world = world(1, 4);
    let kept = world.reserve("cart", &[("A", 1)], 3_600, false).unwrap();
    world.write(extend("cart", 1)).unwrap();
    assert_eq!(world.state.reservation("cart").unwrap().expires_time_ms, kept.expires_time_ms);
    for _ in 0..25 {
        world.passed_ms += 3_500_000;
        if let Err(reject) = world.write(extend("cart", 3_600)) {
            assert_eq!(reject.reason, Reason::ReservationTooLong);
            break;
        }
    }
    let lasts_ms = world.state.reservation("cart").unwrap().expires_time_ms - kept.created_time_ms;
    assert!((23 * 3_600_000..=24 * 3_600_000).contains(&lasts_ms), "{lasts_ms}");
}

#[test]
fn what_is_refused_names_its_reason_and_field() {
    let mut world = world(1, 4);
    world.reserve("cart", &[("A", 1)], 60, false).unwrap();
    let cases = [
        (asked("cart", &[("A", 1)], 60, false), Reason::DocumentIdReused, "reservation.reservation_id"),
        (asked("c", &[], 60, false), Reason::MissingField, "reservation.lines"),
        (asked("c", &[("A", 0)], 60, false), Reason::QuantityNotPositive, "reservation.lines[0].quantity"),
        (asked("c", &[("A", 10_001)], 60, false), Reason::ReservationTooLarge, "reservation.lines"),
        (asked("c", &[("A", 1)], 3_601, false), Reason::ReservationTooLong, "hold_seconds"),
        (asked("c", &[("X", 1)], 60, false), Reason::UnknownItem, "reservation.lines[0].stock_key.item"),
        (asked("", &[("A", 1)], 60, false), Reason::MissingField, "reservation.reservation_id"),
    ];
    for (create, reason, field) in cases {
        let reject = world.write(Kind::CreateReservation(create)).unwrap_err();
        assert_eq!((reject.reason, reject.field.as_str()), (reason, field), "{reject}");
    }
    let unknown = asked("c", &[("A", 1), ("X", 1)], 60, false);
    let reject = decide::reservation(&world.state, &Overlay::new(), "", &unknown).unwrap_err();
    assert_eq!((reject.reason, reject.field.as_str()), (Reason::UnknownItem, "reservation.lines[1].stock_key.item"));
    let hold = |line, node_index, quantity| log::ReservationHold { line, node_index, quantity };
    for (holds, reason) in [
        (vec![hold(2, 0, 1)], Reason::InvalidValue),
        (vec![hold(1, 9, 1)], Reason::InvalidValue),
        (vec![hold(1, 0, -1)], Reason::InvalidValue),
        (vec![hold(1, 0, 2), hold(1, 0, 1)], Reason::InvalidValue),
        (vec![], Reason::InsufficientRights),
        (vec![hold(1, 0, 1)], Reason::InsufficientRights),
    ] {
        let create = log::CreateReservation { holds, ..asked("c", &[("A", 2)], 60, false) };
        assert_eq!(world.write(Kind::CreateReservation(create)).unwrap_err().reason, reason);
    }
    let other = stockmesh_proto::common::v1::Order {
        channel: "shop".into(),
        ..order("o", ShortagePolicy::Backorder, &[("A", 1)])
    };
    assert_eq!(reason(world.place_reserved(&other, "cart")), Reason::ReservationDiffers);
    assert_eq!(reason(world.place_reserved(&other, "none")), Reason::UnknownReservation);
    assert_eq!(reason(world.write(release("none"))), Reason::UnknownReservation);
    assert_eq!(rights(&world, "n0"), (1, 3, 0));
}

#[test]
fn a_repeat_gets_the_first_answer_and_a_stale_decision_is_decided_again() {
    let mut world = world(1, 4);
    let id = world.request_id();
    let ask = asked("cart", &[("A", 3)], 60, false);
    let decided = decide::reservation(&world.state, &Overlay::new(), &id, &ask).unwrap();
    assert_eq!(decided.holds.len(), 1);
    // The rights go elsewhere before the entry is applied.
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 2)])).unwrap();
    let run = |world: &mut World, create| {
        let mut command = command(Kind::CreateReservation(create), id.clone());
        command.request_hash = vec![7; 32];
        world.apply(vec![command]).remove(0)
    };
    assert_eq!(reason(run(&mut world, decided)), Reason::RightsChanged);
    world.grant("n0", "A", 6);
    let decided = decide::reservation(&world.state, &Overlay::new(), &id, &ask).unwrap();
    let first = run(&mut world, decided).unwrap();
    // Nothing would be left for it now: it is not decided, and answered from memory.
    let again = decide::reservation(&world.state, &Overlay::new(), &id, &ask).unwrap();
    assert!(again.holds.is_empty());
    assert_eq!(run(&mut world, again).unwrap(), first);
    assert_eq!(rights(&world, "n0"), (3, 1, 2));
}

#[test]
fn what_is_in_flight_is_not_kept_twice_and_an_order_in_flight_takes_its_own() {
    let mut world = world(1, 4);
    let mut overlay = Overlay::new();
    let first = decide::reservation(&world.state, &overlay, "", &asked("a", &[("A", 3)], 60, false)).unwrap();
    overlay.add(1, &world.state, &Kind::CreateReservation(first));
    let second = decide::reservation(&world.state, &overlay, "", &asked("b", &[("A", 2)], 60, false));
    assert_eq!(reason(second), Reason::InsufficientRights);
    overlay.remove(1);
    world.reserve("a", &[("A", 3)], 60, false).unwrap();
    let ordered = order("o", ShortagePolicy::Backorder, &[("A", 3)]);
    let decided = decide::order_of(&world.state, &overlay, &ordered, hash(&ordered), 0, "a", world.now()).unwrap();
    let decide::OrderDecision::Commit(commit) = decided else { panic!("{decided:?}") };
    overlay.add(2, &world.state, &Kind::CommitOrder(commit));
    let free = decide::reservation(&world.state, &overlay, "", &asked("c", &[("A", 1)], 60, false)).unwrap();
    assert_eq!(free.holds[0].quantity, 1, "the fourth unit is free, whatever the order takes of its cart");
}

#[test]
fn a_shortfall_takes_carts_before_promises_the_latest_first() {
    let mut world = world(1, 10);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 4)])).unwrap();
    world.reserve("first", &[("A", 3)], 60, false).unwrap();
    world.reserve("second", &[("A", 3)], 60, false).unwrap();
    let shortfall = |level| {
        let stock_key = Some(key("A"));
        Fact::ShortfallReported(ShortfallReported { stock_key, level, returned_total: 0 })
    };
    world.fact("n0", shortfall(4)).unwrap();
    assert_eq!(rights(&world, "n0"), (2, 0, 4));
    let of = |world: &World, id: &str| {
        let reservation = world.state.reservation(id).unwrap();
        (held(&reservation), reservation.lines[0].lapsed)
    };
    assert_eq!((of(&world, "first"), of(&world, "second")), ((2, 1), (0, 3)));
    assert!(world.sent("node/n0").iter().all(|fact| !matches!(fact, Fact::CancellationRequested(_))));
    world.fact("n0", shortfall(7)).unwrap();
    assert_eq!((of(&world, "first"), rights(&world, "n0").0), ((0, 3), 0));
    assert!(world.sent("node/n0").iter().any(|fact| matches!(fact, Fact::CancellationRequested(_))));
    // It stands, empty: an order made of it is sourced as any other.
    let placed = world.place_reserved(&order("p", ShortagePolicy::Backorder, &[("A", 1)]), "first").unwrap();
    assert_eq!((promised(&placed), placed.lines[0].backordered), (0, 1));
}

#[test]
fn a_node_that_is_given_up_keeps_nothing_for_carts() {
    let mut world = world(2, 4);
    world.reserve("cart", &[("A", 4)], 600, false).unwrap();
    let node = world.state.reservation("cart").unwrap().lines[0].held[0].node.clone();
    let retire = |step: log::RetirementStep, person: &str| {
        let (node, person, reason) = (node.clone(), person.to_owned(), "fire".to_owned());
        Kind::RetireNode(log::RetireNode { node, person, step: step.into(), reason })
    };
    world.write(retire(log::RetirementStep::Propose, "ann")).unwrap();
    world.write(retire(log::RetirementStep::Approve, "bob")).unwrap();
    // Fenced at once: an order is sourced elsewhere, whatever the cart keeps there.
    let placed = world.place_reserved(&order("o", ShortagePolicy::Backorder, &[("A", 3)]), "cart").unwrap();
    assert_eq!(promised(&placed), 3);
    assert!(placed.lines[0].allocations.iter().all(|allocation| allocation.node != node));
    world.settle();
    assert_eq!(rights(&world, &node), (0, 0, 0));
}

#[test]
fn a_new_epoch_keeps_them_and_a_restored_group_keeps_what_nodes_have() {
    let mut world = world(1, 10);
    world.reserve("cart", &[("A", 4)], 3_600, false).unwrap();
    let end = world.feeds["n0"];
    let open = log::OpenNodeEpoch {
        node: "n0".into(),
        epoch: 1,
        r#final: Some(end.to_wire()),
        recovery_id: super::world::request_id(super::world::START_MS, 77),
        lost_to: None,
    };
    let backup = world.state.clone();
    world.run(Kind::OpenNodeEpoch(open)).unwrap();
    assert_eq!(rights(&world, "n0"), (4, 6, 0));
    // Fenced: the order waits, and lets go of what is kept.
    let placed = world.place_reserved(&order("o", ShortagePolicy::Backorder, &[("A", 2)]), "cart").unwrap();
    assert_eq!((placed.lines[0].backordered, rights(&world, "n0")), (2, (0, 10, 0)));

    // The group goes on from a backup: nothing is free before the node has reported, even when a cart ends meanwhile.
    let (state, _) = backup.reborn(LogTime(0), &[]).unwrap();
    let mut world = World { index: state.applied_index(), start: state.clone(), state, requests: 50, ..World::empty() };
    world.passed_ms = 60_000;
    world
        .run(Kind::ReportLedger(log::ReportLedger {
            feed: Some(stockmesh_proto::feed::v1::FeedRef {
                participant: "coordinator/1".into(),
                destination: "finance/main".into(),
                epoch: 1,
            }),
            entries: Vec::new(),
            last: true,
            incarnation: 2,
            head: None,
        }))
        .unwrap();
    assert_eq!(rights(&world, "n0"), (4, 0, 0));
    let mut released = World { state: world.state.clone(), index: world.index, requests: 60, ..World::empty() };
    released.passed_ms = 60_000;
    released.write(release("cart")).unwrap();
    assert_eq!(rights(&released, "n0"), (0, 0, 0), "pinned: nobody knows what the node has");
    let report = |granted| {
        let cell = stockmesh_proto::coordinator::v1::ReportedCell {
            stock_key: Some(key("A")),
            granted,
            ..stockmesh_proto::coordinator::v1::ReportedCell::default()
        };
        let head = Some(stockmesh_proto::entry::Head::START.to_wire());
        let (node, cells) = ("n0".to_owned(), vec![cell]);
        Kind::ReportRights(log::ReportRights {
            node,
            epoch: 1,
            incarnation: 2,
            page: 0,
            last: true,
            cells,
            head,
            recovering: false,
        })
    };
    released.run(report(10)).unwrap();
    assert_eq!(rights(&released, "n0"), (0, 10, 0));
    // The node has less than is kept: what is not covered lapses.
    world.run(report(3)).unwrap();
    assert_eq!(rights(&world, "n0"), (3, 0, 0));
    let lapsed = world.state.reservation("cart").unwrap();
    assert_eq!((held(&lapsed), lapsed.lines[0].lapsed), (3, 1));
}

#[test]
fn snapshots_bring_them_back() {
    let mut world = world(2, 3);
    world.reserve("cart", &[("A", 5)], 60, false).unwrap();
    world.reserve("gone", &[("A", 1)], 60, false).unwrap();
    world.write(release("gone")).unwrap();
    let bytes = |state: &State| state.snapshot().chunks().collect::<Vec<_>>();
    let mut restored = State::restore(bytes(&world.state)).unwrap();
    audit(&restored);
    assert_eq!(bytes(&restored), bytes(&world.state));
    assert_eq!(restored.reservation("gone").unwrap().state(), ReservationState::Released);
    // Both go on alike.
    let expire = command(Kind::ExpireReservations(log::ExpireReservations { limit: 256 }), String::new());
    let stamp_ms = world.now() + 70_000;
    let entry = log::LogEntry { feature_level: 1, stamp_ms, commands: vec![expire], ..Default::default() };
    for state in [&mut restored, &mut world.state] {
        let applied = state.apply(world.index + 1, &entry).unwrap();
        assert_eq!(applied.outcomes, [Ok(Answer::ReservationsExpired { expired: 1 })]);
    }
    assert_eq!(restored.digest(), world.state.digest());
    assert_eq!(bytes(&restored), bytes(&world.state));
}

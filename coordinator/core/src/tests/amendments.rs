//! Tests order amendments: removing, adding and changing units in one entry, and refusing an amendment as a whole.

use stockmesh_proto::common::v1::{self as wire, ShortagePolicy};
use stockmesh_proto::coordinator::v1::{CancelLine, OrderState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CancellationAnswered, ShipmentDispatched, ShipmentLine};
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_proto::raft::v1::{self as log, AmendOrder, CancelOrder};
use stockmesh_types::{Reason, Reject};

use super::audit::audit;
use super::network::added;
use super::world::{World, command, key, order, place};
use crate::{Answer, State};

fn lower(line: u32, quantity: i64) -> Vec<CancelLine> {
    vec![CancelLine { line, quantity }]
}

fn amendment(order_id: &str) -> AmendOrder {
    AmendOrder { order_id: order_id.into(), ..AmendOrder::default() }
}

fn reason(result: Result<Answer, Reject>) -> Reason {
    result.unwrap_err().reason
}

#[test]
fn goods_are_exchanged_in_one_entry() {
    let mut world = World::with(2, 2);
    world.grant("n0", "A", 5);
    world.grant("n0", "B", 2);
    world.grant("n1", "B", 9);
    let placed = order("o", ShortagePolicy::Backorder, &[("A", 3)]);
    world.place(&placed).unwrap();
    let exchange = AmendOrder { lower: lower(1, 2), add: vec![added(2, "B", 2)], ..amendment("o") };
    assert!(matches!(world.amend(&exchange), Ok(Answer::OrderCancelled { cancelled: 0, requested: 2, .. })));
    let status = world.order("o");
    assert_eq!(status.lines.iter().map(|line| (line.line, line.ordered)).collect::<Vec<_>>(), [(1, 3), (2, 2)]);
    assert_eq!(status.lines[1].allocations[0].node, "n0", "it leaves with the rest of the order");
    assert_eq!(status.order.as_ref().unwrap().lines.len(), 2);
    // Finance hears of the new line alone, and the node of what it should cancel and of new work.
    let told: Vec<bool> = world
        .sent("finance/main")
        .into_iter()
        .filter_map(|fact| {
            if let Fact::OrderPlaced(fact) = fact { Some(fact.adds && fact.order?.lines.len() == 1) } else { None }
        })
        .collect();
    assert_eq!(told, [false, true]);
    // A repeat of the order as it was placed is known.
    assert_eq!(world.place(&placed).unwrap(), status);
    audit(&world.state);
    let bytes = |state: &State| state.snapshot().chunks().collect::<Vec<_>>();
    let restored = State::restore(bytes(&world.state)).unwrap();
    assert_eq!(bytes(&restored), bytes(&world.state));
    assert_eq!(restored.order(&stockmesh_types::OrderId::new("o").unwrap()), Some(status));
    audit(&restored);
}

#[test]
fn what_is_refused_changes_nothing() {
    let mut world = World::with(2, 1);
    world.grant("n0", "A", 5);
    world.place(&order("o", ShortagePolicy::AllOrNothing, &[("A", 3)])).unwrap();
    world.place(&order("w", ShortagePolicy::Backorder, &[("B", 3)])).unwrap();
    let before = (world.order("o"), world.order("w"));
    let cases = [
        (Reason::UnknownOrder, amendment("x")),
        (Reason::UnknownOrderLine, AmendOrder { lower: lower(7, 1), ..amendment("o") }),
        (Reason::ExceedsLine, AmendOrder { lower: lower(1, 4), add: vec![added(2, "A", 1)], ..amendment("o") }),
        (Reason::DuplicateLine, AmendOrder { add: vec![added(1, "A", 1)], ..amendment("o") }),
        (Reason::UnknownItem, AmendOrder { add: vec![added(2, "Z", 1)], ..amendment("o") }),
        (Reason::InsufficientRights, AmendOrder { lower: lower(1, 1), add: vec![added(2, "A", 3)], ..amendment("o") }),
        (Reason::AtNodes, AmendOrder { ship_to: Some(place(0)), lower: lower(1, 1), ..amendment("o") }),
    ];
    for (expected, asked) in cases {
        assert_eq!(reason(world.amend(&asked)), expected, "{asked:?}");
        assert_eq!((world.order("o"), world.order("w")), before);
    }
    audit(&world.state);
}

#[test]
fn a_waiting_order_may_go_elsewhere_and_a_closed_one_stays_closed() {
    let mut world = World::with(1, 2);
    world.place(&order("w", ShortagePolicy::Backorder, &[("A", 3)])).unwrap();
    let delivery = Some(wire::DeliveryTerms { deliver_by: "2026-12-24".into(), ..Default::default() });
    world
        .amend(&AmendOrder { ship_to: Some(place(520_000_000)), delivery: delivery.clone(), ..amendment("w") })
        .unwrap();
    let changed = world.order("w").order.unwrap();
    assert_eq!((changed.ship_to, changed.delivery), (Some(place(520_000_000)), delivery));
    // All of it is taken off, and something else takes its place: the order stays open.
    let exchange = AmendOrder { lower: lower(1, 3), add: vec![added(2, "A", 1)], ..amendment("w") };
    assert!(matches!(world.amend(&exchange), Ok(Answer::OrderCancelled { cancelled: 3, requested: 0, .. })));
    assert_eq!((world.order("w").state(), world.state.counters().open_orders), (OrderState::Backordered, 1));
    audit(&world.state);
    world.amend(&AmendOrder { lower: lower(2, 1), ..amendment("w") }).unwrap();
    assert_eq!(reason(world.amend(&AmendOrder { add: vec![added(3, "A", 1)], ..amendment("w") })), Reason::OrderClosed);
    audit(&world.state);
}

#[test]
fn where_an_order_is_fetched_changes_only_while_no_node_works_on_it() {
    let at = |node: &str| Some(wire::DeliveryTerms { pickup_node: node.into(), ..wire::DeliveryTerms::default() });
    let mut world = World::with(1, 2);
    let asked =
        |id: &str, node: &str| wire::Order { delivery: at(node), ..order(id, ShortagePolicy::Backorder, &[("A", 1)]) };
    world.grant("n0", "A", 2);
    world.place(&asked("fetched", "n0")).unwrap();
    world.place(&asked("shipped", "")).unwrap();
    // Nothing is there for it yet.
    world.place(&asked("waits", "n1")).unwrap();
    for (id, to) in [("fetched", ""), ("fetched", "n1"), ("shipped", "n0")] {
        let asked = AmendOrder { delivery: at(to), ..amendment(id) };
        assert_eq!(reason(world.amend(&asked)), Reason::AtNodes, "{id} to {to:?}");
        // A leader that had not heard of the work yet.
        assert_eq!(reason(world.write(Kind::AmendOrder(asked))), Reason::AtNodes, "{id} to {to:?}");
    }
    world.amend(&AmendOrder { delivery: at("n0"), ..amendment("fetched") }).unwrap();
    world.amend(&AmendOrder { delivery: at(""), ..amendment("waits") }).unwrap();
    audit(&world.state);
}

/// An order for 3 of A, released to n0; n1 has more.
fn at_work(n1: i64) -> World {
    let mut world = World::with(1, 2);
    world.grant("n0", "A", 3);
    world.place(&order("o", ShortagePolicy::Backorder, &[("A", 3)])).unwrap();
    world.grant("n1", "A", n1);
    world
}

fn moving(from_node: &str) -> AmendOrder {
    AmendOrder { moves: true, from_node: from_node.into(), ..amendment("o") }
}

fn answered(world: &mut World, cancelled_total: i64) {
    let allocation = world.order("o").lines[0].allocations[0].id;
    let answer = CancellationAnswered { allocation, requested_total: 3, cancelled_total, lost_total: 0 };
    world.fact("n0", Fact::CancellationAnswered(answer)).unwrap();
    world.settle();
    audit(&world.state);
}

fn opened_at(world: &World, node: &str) -> Vec<i64> {
    let opened = world.sent(&format!("node/{node}")).into_iter().filter_map(|fact| match fact {
        Fact::AllocationOpened(opened) => Some(opened.quantity),
        _ => None,
    });
    opened.collect()
}

#[test]
fn an_order_moves_when_the_node_that_works_on_it_has_answered() {
    let mut world = at_work(5);
    assert!(matches!(world.amend(&moving("n0")), Ok(Answer::OrderCancelled { cancelled: 0, requested: 3, .. })));
    audit(&world.state);
    // Its units are kept elsewhere, and nobody there hears of them.
    assert_eq!((world.cell("A", "n1").held, opened_at(&world, "n1").len()), (3, 0));
    answered(&mut world, 3);
    assert_eq!((world.cell("A", "n1").held, opened_at(&world, "n1")), (0, vec![3]));
    assert_eq!(world.cell("A", "n0").free, 3, "what it does not ship is for others");
    // Two had left before the node was asked: one moves.
    let mut world = at_work(5);
    world.amend(&moving("")).unwrap();
    let line = ShipmentLine {
        allocation: world.order("o").lines[0].allocations[0].id,
        line: 1,
        stock_key: Some(key("A")),
        quantity: 2,
        shipped_total: 2,
        ..ShipmentLine::default()
    };
    let shipment = ShipmentDispatched { order_id: "o".into(), lines: vec![line], ..ShipmentDispatched::default() };
    world.fact("n0", Fact::ShipmentDispatched(shipment)).unwrap();
    answered(&mut world, 1);
    assert_eq!((opened_at(&world, "n1"), world.cell("A", "n1").free), (vec![1], 4));
}

/// One person accepts that the customer may get the order twice; returns the units that now ship from elsewhere.
fn accept(world: &mut World, who: &str) -> Result<i64, Reason> {
    let kind = Kind::AcceptDoubleDelivery(log::AcceptDoubleDelivery { order_id: "o".into() });
    let id = world.request_id();
    let principal = Some(wire::Principal { kind: wire::PrincipalKind::User.into(), id: who.into() });
    let command = log::Command { principal, ..command(kind, id) };
    let answer = world.apply(vec![command]).remove(0);
    world.settle();
    audit(&world.state);
    match answer {
        Ok(Answer::OrderCancelled { requested, .. }) => Ok(requested),
        Ok(other) => panic!("{other:?}"),
        Err(reject) => Err(reject.reason),
    }
}

/// Three of A ship from n1 as well, because n0 has the work and does not answer.
pub fn twice() -> World {
    let mut world = at_work(5);
    world.amend(&moving("n0")).unwrap();
    accept(&mut world, "ann").unwrap();
    assert_eq!(accept(&mut world, "bob"), Ok(3));
    world
}

/// Reports a node's total shipped units of the order, for the first allocation or for its replacement.
fn ships(world: &mut World, node: &str, shipped_total: i64) {
    let line = ShipmentLine {
        allocation: world.order("o").lines[0].allocations[usize::from(node == "n1")].id,
        line: 1,
        stock_key: Some(key("A")),
        quantity: 1,
        shipped_total,
        ..ShipmentLine::default()
    };
    let shipment = ShipmentDispatched { order_id: "o".into(), lines: vec![line], ..ShipmentDispatched::default() };
    world.fact(node, Fact::ShipmentDispatched(shipment)).unwrap();
    world.settle();
    audit(&world.state);
}

/// The node does not answer. One person is not enough, nor is the same person under another spelling. Two people make the goods ship from elsewhere.
#[test]
fn a_silent_node_is_passed_over_by_two_people_and_keeps_its_units_out_of_reach() {
    let mut world = at_work(5);
    assert_eq!(accept(&mut world, "ann"), Err(Reason::NothingToCancel), "it does not move");
    world.amend(&moving("n0")).unwrap();
    assert_eq!(accept(&mut world, "ann"), Ok(0));
    assert_eq!(accept(&mut world, "Ann"), Err(Reason::SamePerson));
    assert_eq!(opened_at(&world, "n1").len(), 0, "never before the second one");
    // A snapshot knows of the first.
    let chunks: Vec<_> = world.state.snapshot().chunks().collect();
    assert_eq!(State::restore(chunks.clone()).unwrap().snapshot().chunks().collect::<Vec<_>>(), chunks);
    assert_eq!(accept(&mut world, "bob"), Ok(3));
    assert_eq!((opened_at(&world, "n1"), world.cell("A", "n0").free), (vec![3], 0));
    // Nobody else is promised what the silent node still holds.
    world.place(&order("p", ShortagePolicy::Backorder, &[("A", 5)])).unwrap();
    assert_eq!(world.order("p").lines[0].backordered, 3);
    // It answers after all, and had not shipped them: they are free, and go to who waits.
    answered(&mut world, 3);
    assert_eq!((world.order("p").lines[0].backordered, world.order("o").lines[0].backordered), (0, 0));
    assert_eq!(opened_at(&world, "n1"), [3, 2], "the order has its goods once");
    // Or they had left: the customer has them twice, as was signed for.
    let mut world = twice();
    ships(&mut world, "n1", 3);
    ships(&mut world, "n0", 3);
    assert_eq!((world.order("o").lines[0].shipped, world.cell("A", "n0").free), (6, 0));
}

/// Six units are live for three that were ordered. The order is open for as long as one of them may ship, whoever ships first.
#[test]
fn an_order_that_leaves_twice_ends_with_the_last_unit_that_may_ship() {
    let open = |world: &World| world.state.counters().open_orders;
    let mut world = twice();
    ships(&mut world, "n1", 3);
    assert_eq!(open(&world), 1, "n0 may ship yet");
    // A snapshot knows of what is live beyond the order.
    let restored = State::restore(world.state.snapshot().chunks()).unwrap();
    audit(&restored);
    assert_eq!(restored.counters(), world.state.counters());
    let hold = Kind::HoldOrder(log::HoldOrder { order_id: "o".into(), reason: 2, ..log::HoldOrder::default() });
    world.write(hold).unwrap();
    answered(&mut world, 3);
    assert_eq!((open(&world), world.order("o").holds.len()), (0, 0), "its holds end with it");
    assert_eq!(world.order("o").state(), OrderState::Shipped);
    // Two and two have left: more than were ordered, and one is to leave yet.
    let mut world = twice();
    ships(&mut world, "n0", 2);
    ships(&mut world, "n1", 2);
    answered(&mut world, 1);
    assert_eq!(open(&world), 1);
    ships(&mut world, "n1", 3);
    assert_eq!((open(&world), world.order("o").state()), (0, OrderState::Shipped));
}

/// A customer who cancels wants neither parcel, so both the responsive node and the silent node are asked.
#[test]
fn whoever_cancels_what_leaves_twice_is_sent_neither() {
    let mut world = twice();
    let cancelled = world.write(Kind::CancelOrder(CancelOrder { order_id: "o".into(), lines: Vec::new() }));
    assert!(matches!(cancelled, Ok(Answer::OrderCancelled { requested: 3, .. })), "{cancelled:?}");
    let asked = world.sent("node/n1").into_iter().filter(|fact| matches!(fact, Fact::CancellationRequested(_)));
    assert_eq!(asked.count(), 1);
    audit(&world.state);
    let allocation = world.order("o").lines[0].allocations[1].id;
    let answer = CancellationAnswered { allocation, requested_total: 3, cancelled_total: 3, lost_total: 0 };
    world.fact("n1", Fact::CancellationAnswered(answer)).unwrap();
    answered(&mut world, 3);
    assert_eq!((world.order("o").state(), world.state.counters().open_orders), (OrderState::Cancelled, 0));
}

/// One parcel has left. The other one is beyond the order, and can still be stopped.
#[test]
fn the_second_parcel_can_be_stopped_when_the_first_has_left() {
    let mut world = twice();
    ships(&mut world, "n0", 3);
    let cancel = |lines: Vec<CancelLine>| Kind::CancelOrder(CancelOrder { order_id: "o".into(), lines });
    let cancelled = world.write(cancel(Vec::new()));
    assert!(matches!(cancelled, Ok(Answer::OrderCancelled { cancelled: 0, requested: 3, .. })), "{cancelled:?}");
    audit(&world.state);
    assert_eq!(reason(world.write(cancel(lower(1, 1)))), Reason::NothingToCancel, "its node was asked for all");
    let free_before = world.cell("A", "n1").free;
    let allocation = world.order("o").lines[0].allocations[1].id;
    let answer = CancellationAnswered { allocation, requested_total: 3, cancelled_total: 3, lost_total: 0 };
    world.fact("n1", Fact::CancellationAnswered(answer)).unwrap();
    world.settle();
    audit(&world.state);
    let line = world.order("o").lines.remove(0);
    assert_eq!((line.shipped, line.cancelled, line.backordered), (3, 0, 0));
    assert_eq!(world.cell("A", "n1").free, free_before + 3, "the stopped units are for sale again");
    assert_eq!((world.order("o").state(), world.state.counters().open_orders), (OrderState::Shipped, 0));
}

#[test]
fn an_order_that_nobody_else_can_ship_stays_where_it_is() {
    let mut world = at_work(2);
    assert_eq!(reason(world.amend(&moving("n0"))), Reason::InsufficientRights);
    assert_eq!(reason(world.amend(&moving("n1"))), Reason::NothingToCancel);
    assert_eq!(reason(world.amend(&moving("n9"))), Reason::UnknownNode);
    assert_eq!(world.order("o").lines[0].allocations[0].cancel_requested, 0);
    // The customer will fetch it where it lies: the node hears of it anew.
    let delivery = Some(wire::DeliveryTerms { pickup_node: "n0".into(), ..wire::DeliveryTerms::default() });
    world.amend(&AmendOrder { delivery, ..moving("") }).unwrap();
    answered(&mut world, 3);
    assert_eq!(opened_at(&world, "n0"), [3, 3]);
}

#[test]
fn lines_that_leave_together_wait_for_each_other() {
    let mut world = World::with(3, 2);
    world.grant("n0", "A", 9);
    world.grant("n1", "B", 9);
    let mut asked = order("o", ShortagePolicy::Backorder, &[("A", 1), ("B", 1), ("C", 2)]);
    (asked.lines[0].ship_group, asked.lines[2].ship_group) = (7, 7);
    let placed = world.place(&asked).unwrap();
    assert!(placed.lines[0].allocations[0].awaits_release && !placed.lines[1].allocations[0].awaits_release);
    world.settle();
    assert_eq!((opened_at(&world, "n0").len(), opened_at(&world, "n1")), (0, vec![1]));
    audit(&world.state);
    // A snapshot knows of it.
    let chunks: Vec<_> = world.state.snapshot().chunks().collect();
    assert_eq!(State::restore(chunks.clone()).unwrap().snapshot().chunks().collect::<Vec<_>>(), chunks);
    world.grant("n1", "C", 1);
    world.settle();
    assert_eq!(opened_at(&world, "n1"), [1], "one of two is there");
    world.grant("n1", "C", 2);
    world.settle();
    assert_eq!((opened_at(&world, "n0"), opened_at(&world, "n1")), (vec![1], vec![1, 1, 1]));
    audit(&world.state);
    // Missing units are cancelled: the rest has nothing to wait for.
    asked.order_id = "p".into();
    world.place(&asked).unwrap();
    world.write(Kind::CancelOrder(CancelOrder { order_id: "p".into(), lines: lower(3, 2) })).unwrap();
    world.settle();
    assert_eq!(opened_at(&world, "n0"), [1, 1]);
    audit(&world.state);
}

//! Tests order holds, step by step.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::{CancelLine, ChannelTerms, NetworkData, OrderState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject};

use super::world::{World, hash, order};
use crate::decide::{self, OrderDecision, Overlay};
use crate::{Answer, State};

fn hold(world: &mut World, order_id: &str, reason: HoldReason) -> Result<Answer, Reject> {
    world.write(Kind::HoldOrder(log::HoldOrder {
        order_id: order_id.into(),
        reason: reason.into(),
        note: "n".into(),
        only_note: false,
    }))
}

fn lift(world: &mut World, order_id: &str, reason: HoldReason) -> Result<Answer, Reject> {
    world.write(Kind::LiftHold(log::LiftHold { order_id: order_id.into(), reason: reason.into(), judged_lines: 0 }))
}

/// Orders of which a node was told, in this order.
fn told(world: &World, node: &str) -> Vec<String> {
    let sent = world.sent(&format!("node/{node}")).into_iter();
    sent.filter_map(|fact| if let Fact::AllocationOpened(opened) = fact { Some(opened.order_id) } else { None })
        .collect()
}

/// Commits an order that begins on hold.
pub fn place_held(world: &mut World, order: &wire::Order, holds: &[HoldReason]) {
    let decided = decide::order(&world.state, &Overlay::new(), order, hash(order), 0, world.now()).unwrap();
    let OrderDecision::Commit(mut commit) = decided else { panic!("a new order") };
    commit.holds.extend(holds.iter().map(|reason| i32::from(*reason)));
    world.run(Kind::CommitOrder(commit)).unwrap();
}

/// Ten units of A at n0.
fn stocked() -> World {
    let mut world = World::with(1, 2);
    world.grant("n0", "A", 10);
    world
}

#[test]
fn an_order_that_begins_on_hold_goes_out_with_its_last_hold() {
    let mut world = stocked();
    let held = order("O1", wire::ShortagePolicy::Backorder, &[("A", 4)]);
    place_held(&mut world, &held, &[HoldReason::Payment, HoldReason::Fraud]);
    let status = world.order("O1");
    assert_eq!((status.state(), status.holds.len()), (OrderState::Promised, 2));
    assert!(status.lines[0].allocations[0].awaits_release, "{status:?}");
    assert_eq!(world.cell("A", "n0").free, 6, "its units are nobody else's");

    lift(&mut world, "O1", HoldReason::Payment).unwrap();
    world.settle();
    assert!(told(&world, "n0").is_empty());
    lift(&mut world, "O1", HoldReason::Fraud).unwrap();
    world.settle();
    assert_eq!(told(&world, "n0"), ["O1"]);
    assert_eq!(lift(&mut world, "O1", HoldReason::Fraud).unwrap_err().reason, Reason::NotOnHold);
    assert!(!world.state.backlog_nonempty());
}

#[test]
fn what_nodes_have_goes_on_and_what_comes_later_waits() {
    let mut world = stocked();
    world.place(&order("O1", wire::ShortagePolicy::Backorder, &[("A", 12)])).unwrap();
    assert_eq!(told(&world, "n0"), ["O1"]);
    let Answer::OrderHeld { at_nodes, .. } = hold(&mut world, "O1", HoldReason::Address).unwrap() else { panic!() };
    assert_eq!(at_nodes, 10);
    // Two units waited, and are promised now.
    world.grant("n1", "A", 2);
    world.settle();
    let status = world.order("O1");
    assert_eq!((status.state(), told(&world, "n1").len()), (OrderState::Promised, 0));
    lift(&mut world, "O1", HoldReason::Address).unwrap();
    world.settle();
    assert_eq!((told(&world, "n0").len(), told(&world, "n1").len()), (1, 1));
}

#[test]
fn an_order_on_hold_is_cancelled_at_once_and_has_no_holds_then() {
    let mut world = stocked();
    place_held(&mut world, &order("O1", wire::ShortagePolicy::Backorder, &[("A", 4)]), &[HoldReason::Review]);
    let cancelled = world.write(Kind::CancelOrder(log::CancelOrder { order_id: "O1".into(), lines: Vec::new() }));
    assert!(matches!(cancelled, Ok(Answer::OrderCancelled { cancelled: 4, requested: 0, .. })), "{cancelled:?}");
    assert_eq!((world.order("O1").holds.len(), world.cell("A", "n0").free), (0, 10));
    assert_eq!(hold(&mut world, "O1", HoldReason::Review).unwrap_err().reason, Reason::OrderClosed);
    assert_eq!(hold(&mut world, "O9", HoldReason::Review).unwrap_err().reason, Reason::UnknownOrder);
    world.settle();
    assert!(told(&world, "n0").is_empty() && world.state.next_release_ms().is_none());
}

#[test]
fn an_order_whose_goods_are_exchanged_stays_on_hold() {
    let mut world = stocked();
    place_held(&mut world, &order("O1", wire::ShortagePolicy::Backorder, &[("A", 4)]), &[HoldReason::Review]);
    let asked = log::AmendOrder {
        order_id: "O1".into(),
        lower: vec![CancelLine { line: 1, quantity: 4 }],
        add: vec![super::network::added(2, "A", 3)],
        ..Default::default()
    };
    world.amend(&asked).unwrap();
    world.settle();
    assert_eq!((world.order("O1").holds.len(), told(&world, "n0").len()), (1, 0));
}

#[test]
fn what_is_on_account_waits_for_credit_where_the_channel_says_so() {
    let mut world = stocked();
    let channel = ChannelTerms { channel: "web".into(), credit_check: true, ..ChannelTerms::default() };
    let data = Some(NetworkData { channels: vec![channel], ..NetworkData::default() });
    world.write(Kind::SetNetworkData(log::SetNetworkData { data, expected_version: 0 })).unwrap();
    let mut on_account = order("O1", wire::ShortagePolicy::Backorder, &[("A", 1)]);
    on_account.payment_terms = wire::PaymentTerms::OnAccount.into();
    world.place(&on_account).unwrap();
    world.place(&order("O2", wire::ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    let held = world.state.list_held_orders(0, 10, HoldReason::Credit.into()).items;
    let reasons: Vec<HoldReason> = held.iter().flat_map(|status| &status.holds).map(|hold| hold.reason()).collect();
    assert_eq!((held.len(), reasons), (1, vec![HoldReason::Credit]));
    assert_eq!(told(&world, "n0"), ["O2"]);
    // A line that is added later waits as well, and finance lifts only a hold that began by itself.
    let approve = |judged_lines| {
        let (order_id, reason) = ("O1".into(), HoldReason::Credit.into());
        Kind::LiftHold(log::LiftHold { order_id, reason, judged_lines })
    };
    world.write(approve(1)).unwrap();
    world.settle();
    let more =
        log::AmendOrder { order_id: "O1".into(), add: vec![super::network::added(2, "A", 5)], ..Default::default() };
    world.amend(&more).unwrap();
    world.settle();
    assert_eq!(told(&world, "n0"), ["O2", "O1"]);
    let note = |note: &str, only_note| {
        let (order_id, reason, note) = ("O1".into(), HoldReason::Credit.into(), note.into());
        Kind::HoldOrder(log::HoldOrder { order_id, reason, note, only_note })
    };
    assert_eq!(
        world.write(approve(1)).unwrap_err().reason,
        Reason::NotOnHold,
        "it was judged before it had a second line"
    );
    world.write(note("too much", true)).unwrap();
    assert_eq!(world.order("O1").holds[0].placed_by, "");
    world.write(note("ask Ann first", false)).unwrap();
    assert_eq!(world.write(approve(2)).unwrap_err().reason, Reason::NotOnHold);
    world.write(approve(0)).unwrap();
    assert_eq!(world.write(note("too late", true)).unwrap_err().reason, Reason::NotOnHold);
    world.settle();
    assert_eq!(told(&world, "n0").len(), 3);
}

#[test]
fn another_person_takes_credit_on_than_who_placed_the_order() {
    let mut world = stocked();
    // All commands of these tests are the tester's.
    let person = |id: &str| Principal { kind: PrincipalKind::User, id: id.to_owned() };
    for (id, reason) in [("O1", HoldReason::Credit), ("O2", HoldReason::Fraud)] {
        place_held(&mut world, &order(id, wire::ShortagePolicy::Backorder, &[("A", 1)]), &[reason]);
    }
    let restored = State::restore(world.state.snapshot().chunks().collect::<Vec<_>>()).unwrap();
    for state in [&world.state, &restored] {
        let judged =
            |order: &str, id: &str| state.check_credit_approver(order, &person(id)).err().map(|reject| reject.reason);
        assert_eq!(judged("O1", "tester"), Some(Reason::SamePerson));
        assert_eq!(judged("O1", "Tester"), Some(Reason::SamePerson));
        assert_eq!(judged("O1", "carl"), None);
        // It waits for something else: whoever put it on hold for credit later is not its buyer.
        assert_eq!(judged("O2", "tester"), None);
        assert_eq!(judged("O3", "tester"), Some(Reason::UnknownOrder));
    }
    // Its prices are judged in the same way, and the one hold does not end the other.
    let both = [HoldReason::Credit, HoldReason::Price];
    place_held(&mut world, &order("O4", wire::ShortagePolicy::Backorder, &[("A", 1)]), &both);
    lift(&mut world, "O4", HoldReason::Credit).unwrap();
    assert_eq!(world.state.check_credit_approver("O4", &person("tester")).unwrap_err().reason, Reason::SamePerson);
    lift(&mut world, "O4", HoldReason::Price).unwrap();
    world.settle();
    assert_eq!(told(&world, "n0"), ["O4"]);
    // Log entries of level 3 have the same effect in every release.
    let mut earlier = World::of_level(3, 1, 2);
    earlier.grant("n0", "A", 10);
    place_held(&mut earlier, &order("O1", wire::ShortagePolicy::Backorder, &[("A", 1)]), &[HoldReason::Credit]);
    earlier.state.check_credit_approver("O1", &person("tester")).unwrap();
}

#[test]
fn a_snapshot_keeps_holds_and_what_was_let_go() {
    let mut world = stocked();
    place_held(&mut world, &order("O1", wire::ShortagePolicy::Backorder, &[("A", 1)]), &[HoldReason::Payment]);
    place_held(&mut world, &order("O2", wire::ShortagePolicy::Backorder, &[("A", 1)]), &[HoldReason::Payment]);
    hold(&mut world, "O1", HoldReason::Fraud).unwrap();
    lift(&mut world, "O2", HoldReason::Payment).unwrap();
    let chunks = |state: &State| state.snapshot().chunks().collect::<Vec<_>>();
    let restored = State::restore(chunks(&world.state)).unwrap();
    assert_eq!(chunks(&restored), chunks(&world.state));
    assert_eq!(restored.list_held_orders(0, 10, 0), world.state.list_held_orders(0, 10, 0));
    world.state = restored;
    world.settle();
    assert_eq!(told(&world, "n0"), ["O2"]);
}

#[test]
fn held_orders_are_listed_in_pages() {
    let mut world = stocked();
    for n in 1..=5 {
        let reason = if n % 2 == 0 { HoldReason::Fraud } else { HoldReason::Payment };
        place_held(&mut world, &order(&format!("O{n}"), wire::ShortagePolicy::Backorder, &[("A", 1)]), &[reason]);
    }
    let (mut listed, mut after) = (Vec::new(), Some(0));
    while let Some(from) = after {
        let page = world.state.list_held_orders(from, 2, HoldReason::Payment.into());
        listed.extend(page.items.into_iter().map(|status| status.order.unwrap().order_id));
        after = page.next;
    }
    assert_eq!(listed, ["O1", "O3", "O5"]);
}

#[test]
fn units_are_listed_as_unreleased_until_their_node_is_told() {
    let mut world = stocked();
    for units in 1..=3 {
        let held = order(&format!("O{units}"), wire::ShortagePolicy::Backorder, &[("A", units)]);
        place_held(&mut world, &held, &[HoldReason::Payment]);
    }
    world.place(&order("AT-NODE", wire::ShortagePolicy::Backorder, &[("A", 4)])).unwrap();
    hold(&mut world, "AT-NODE", HoldReason::Fraud).unwrap();
    let listed = |world: &World| {
        let (mut listed, mut after) = (Vec::new(), Some(0));
        while let Some(from) = after {
            let page = world.state.list_unreleased_units(from, 2);
            listed.extend(page.items.into_iter().map(|one| format!("{} at {}", one.units, one.node)));
            after = page.next;
        }
        listed
    };
    assert_eq!(listed(&world), ["1 at n0", "2 at n0", "3 at n0"]);
    lift(&mut world, "O2", HoldReason::Payment).unwrap();
    assert_eq!(listed(&world), ["1 at n0", "2 at n0", "3 at n0"], "the release is a step of its own");
    world.settle();
    assert_eq!(listed(&world), ["1 at n0", "3 at n0"]);
}

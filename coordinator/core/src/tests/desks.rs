//! Tests that desks are told how orders ship, and that this costs nothing in a group without a desk.

use stockmesh_proto::common::v1::ShortagePolicy::Backorder;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{AllocationDeclined, DeclineReason, OrderPromised, PromisedPart};
use stockmesh_proto::raft::v1::AddDesk;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::Reason;

use super::world::{World, order};
use crate::{Answer, State};

const DESK: &str = "desk/main";

fn add(world: &mut World, destination: &str) -> Result<Answer, Reason> {
    let answer = world.run(Kind::AddDesk(AddDesk { destination: destination.to_owned() }));
    answer.map_err(|reject| reject.reason)
}

/// A group of nodes and items that tells a desk from its first order on.
fn with_desk(items: usize, nodes: usize) -> World {
    let mut world = World::with(items, nodes);
    let added = Answer::DeskAdded { destination: DESK.to_owned(), existing: false };
    assert_eq!(add(&mut world, DESK), Ok(added));
    world
}

/// Units of a line that ship from a node, and the node that lacked them.
type Part = (String, u32, i64, String);

/// The latest fact on how an order ships, and its waiting units by line.
fn promised(world: &World) -> (String, Vec<Part>, Vec<(u32, i64)>) {
    let told = world.sent(DESK).into_iter().rev().find_map(|fact| match fact {
        Fact::OrderPromised(promised) => Some(promised),
        _ => None,
    });
    let OrderPromised { order_id, parts, waits } = told.expect("something was promised");
    let units = |part: PromisedPart| {
        let PromisedPart { node, units, .. } = part;
        units.into_iter().map(move |of| (node.clone(), of.line, of.quantity, of.short_at)).collect::<Vec<_>>()
    };
    (order_id, parts.into_iter().flat_map(units).collect(), waits.iter().map(|of| (of.line, of.quantity)).collect())
}

#[test]
fn a_desk_hears_what_finance_hears_and_how_orders_ship() {
    let mut world = World::with(2, 2);
    world.grant("n0", "A", 5);
    world.grant("n1", "A", 5);
    world.grant("n1", "B", 5);
    world.place(&order("before", Backorder, &[("A", 1)])).unwrap();
    let before = world.emitted["finance/main"].len() as u64;
    assert!(matches!(add(&mut world, DESK), Ok(Answer::DeskAdded { existing: false, .. })));
    assert!(matches!(add(&mut world, DESK), Ok(Answer::DeskAdded { existing: true, .. })));
    assert_eq!(add(&mut world, "finance/other"), Err(Reason::InvalidId));
    let Some(Fact::DeskFeedBegun(begun)) = world.sent(DESK).into_iter().next() else { panic!("it begins otherwise") };
    assert_eq!(begun.before[0].head.as_ref().unwrap().seq, before, "what was before stands in the feed to finance");

    // Line 2 is not at n0, which ships the most.
    world.place(&order("split", Backorder, &[("A", 3), ("B", 1), ("B", 9)])).unwrap();
    let named = |node: &str, line, units, short: &str| (node.to_owned(), line, units, short.to_owned());
    let (id, parts, waits) = promised(&world);
    assert_eq!(id, "split");
    let lines: Vec<_> = parts.iter().map(|(_, line, ..)| *line).collect();
    assert!(lines.contains(&1) && lines.contains(&2), "{parts:?}");
    assert_eq!(waits, [(3, 5)], "9 are wanted, and 4 are there");
    let placed = world.sent(DESK).iter().filter(|fact| matches!(fact, Fact::OrderPlaced(_))).count();
    assert_eq!(placed, 1);

    // A node declines, and the units go elsewhere.
    let status = world.place(&order("moved", Backorder, &[("A", 1)])).unwrap();
    let (allocation, node) = (status.lines[0].allocations[0].id, status.lines[0].allocations[0].node.clone());
    let reason = DeclineReason::NoCapacity.into();
    let declined = AllocationDeclined { allocation, cancelled_total: 1, reason, ..AllocationDeclined::default() };
    world.fact(&node, Fact::AllocationDeclined(declined)).unwrap();
    world.settle();
    let other = if node == "n0" { "n1" } else { "n0" };
    assert_eq!(promised(&world), ("moved".to_owned(), vec![named(other, 1, 1, "")], Vec::new()));
}

#[test]
fn who_ships_most_and_lacks_the_rest_is_named() {
    let mut world = with_desk(2, 2);
    world.grant("n0", "A", 5);
    world.grant("n1", "B", 5);
    world.place(&order("split", Backorder, &[("A", 3), ("B", 1)])).unwrap();
    let (_, parts, _) = promised(&world);
    let expected = [("n0", 1, 3, ""), ("n1", 2, 1, "n0")]
        .map(|(node, line, units, short)| (node.to_owned(), line, units, short.to_owned()));
    assert_eq!(parts, expected);
}

#[test]
fn desks_stay_over_a_snapshot() {
    let mut world = with_desk(1, 1);
    world.grant("n0", "A", 5);
    world.state = State::restore(world.state.snapshot().chunks()).unwrap();
    world.place(&order("after", Backorder, &[("A", 1)])).unwrap();
    assert_eq!(promised(&world).0, "after");
}

#[test]
fn a_group_without_a_desk_notes_nothing() {
    let mut world = World::with(1, 1);
    world.grant("n0", "A", 5);
    world.place(&order("o-1", Backorder, &[("A", 1)])).unwrap();
    assert!(world.sent(DESK).is_empty());
    let told = world.sent("finance/main").iter().any(|fact| matches!(fact, Fact::OrderPromised(_)));
    assert!(!told, "finance does not hear how orders ship");
}

//! Tests that large background work runs in steps, and that no command touches more than 256 cells. An order that arrives between two steps is
//! promised at once, however much background work is left.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::ShortagePolicy;
use stockmesh_proto::coordinator::v1::OrderState;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{EntryBody, ShortfallReported};
use stockmesh_proto::raft::v1 as log;
use stockmesh_proto::raft::v1::command::Kind;
use stockmesh_types::FeedId;

use super::audit::audit;
use super::world::{World, item_name, key, node_feed, order};
use crate::State;
use crate::decide::{self, Overlay};
use crate::records::Cell;
use crate::validate::MAX_CELLS;

/// Stock keys with promises at the node that fails: more than two commands can touch.
const ITEMS: usize = 600;

fn cells(state: &State) -> BTreeMap<(u32, u32), Cell> {
    let keys = (0u32..).zip(state.keys.iter());
    keys.flat_map(|(key, record)| record.cells.iter().map(move |(node, cell)| ((key, *node), *cell))).collect()
}

/// Cells that differ.
fn touched(before: &BTreeMap<(u32, u32), Cell>, after: &BTreeMap<(u32, u32), Cell>) -> usize {
    after.iter().filter(|(at, cell)| before.get(at) != Some(cell)).count()
}

/// Runs a command, and counts the cells that it touches.
fn counted(world: &mut World, kind: Kind, write: bool) -> usize {
    let before = cells(&world.state);
    let answer = if write { world.write(kind) } else { world.run(kind) };
    answer.unwrap();
    let count = touched(&before, &cells(&world.state));
    assert!(count <= MAX_CELLS, "one command touches {count} cells");
    count
}

/// One order per item, all promised at n0; n1 has as much stock, and could take them over.
fn world() -> World {
    let mut world = World::with(ITEMS, 2);
    let items: Vec<String> = (0..ITEMS).map(item_name).collect();
    items.iter().for_each(|item| world.grant("n0", item, 10));
    for item in &items {
        world.place(&order(&format!("of-{item}"), ShortagePolicy::Backorder, &[(item, 2)])).unwrap();
    }
    items.iter().for_each(|item| world.grant("n1", item, 10));
    world
}

/// Finishes all background work, with a new order between any two steps. Returns the steps, and the total cells that they touched.
fn work_off(world: &mut World) -> (usize, usize) {
    let (mut steps, mut cells) = (0, 0);
    while let Some(kind) = decide::next_step(&world.state, &Overlay::new(), 256) {
        cells += counted(world, kind, false);
        steps += 1;
        let item = item_name(steps * 7 % ITEMS);
        let entries = world.log.len();
        let placed = world.place(&order(&format!("new-{steps}"), ShortagePolicy::Backorder, &[(&item, 1)])).unwrap();
        assert_eq!((placed.state(), world.log.len()), (OrderState::Promised, entries + 1), "after step {steps}");
        assert!(steps < 100, "it goes on and on");
    }
    audit(&world.state);
    (steps, cells)
}

#[test]
fn a_lost_distribution_center_is_worked_off_in_steps_with_orders_between_them() {
    let mut world = world();
    let retire = |step: log::RetirementStep, person: &str| {
        let (node, person, reason) = ("n0".to_owned(), person.to_owned(), "flood".to_owned());
        Kind::RetireNode(log::RetireNode { node, person, step: step.into(), reason })
    };
    assert_eq!(counted(&mut world, retire(log::RetirementStep::Propose, "ann"), true), 0);
    assert_eq!(counted(&mut world, retire(log::RetirementStep::Approve, "ben"), true), 0, "the fence is O(1)");
    let placed = world.place(&order("first", ShortagePolicy::Backorder, &[("A", 1)])).unwrap();
    assert_eq!(placed.lines[0].allocations[0].node, "n1", "nothing is promised from there from then on");
    let (steps, cells) = work_off(&mut world);
    assert!(steps >= 2 * ITEMS.div_ceil(MAX_CELLS), "{steps} steps");
    assert!(cells >= 2 * ITEMS, "every cell is given back, and every promise held elsewhere: {cells}");
    let held: i64 = cells_of(&world, 1).map(|cell| cell.held).sum();
    assert_eq!(held, 2 * ITEMS as i64, "substitutes wait for the node's word, or two signatures");
}

#[test]
fn a_mass_expiry_is_worked_off_in_steps_with_orders_between_them() {
    let mut world = world();
    // All goods of n0 expire at midnight: it is short of whatever it let others promise.
    let feed = node_feed("n0", 1);
    let id = FeedId::from(&feed);
    let mut head = world.feeds["n0"];
    let items: Vec<String> = (0..ITEMS).map(item_name).collect();
    for some in items.chunks(MAX_CELLS) {
        let entries = some.iter().map(|item| {
            let fact = ShortfallReported { stock_key: Some(key(item)), level: 10, returned_total: 0 };
            head.append(&id, &EntryBody { fact: Some(Fact::ShortfallReported(fact)), ..EntryBody::default() })
        });
        let entries = entries.collect();
        counted(&mut world, Kind::ApplyFacts(log::ApplyFacts { feed: Some(feed.clone()), entries }), false);
        let placed = world.state.counters().orders;
        let id = format!("between-{placed}");
        let placed =
            world.place(&order(&id, ShortagePolicy::Backorder, &[(&items[placed as usize % ITEMS], 1)])).unwrap();
        assert_eq!(placed.lines[0].allocations[0].node, "n1");
    }
    work_off(&mut world);
    let asked: i64 = cells_of(&world, 0).map(|cell| cell.asked).sum();
    assert_eq!(asked, 2 * ITEMS as i64, "every promise is asked back");
    assert!(cells_of(&world, 0).all(|cell| cell.free() == 0 && cell.deficit() == 0));
}

fn cells_of(world: &World, node: u32) -> impl Iterator<Item = &Cell> {
    world.state.keys.iter().filter_map(move |record| record.cells.get(&node))
}

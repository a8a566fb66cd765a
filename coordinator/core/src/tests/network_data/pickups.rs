//! Tests pickups at a site that lacks the goods: they are brought there, and no other order gets them.

use stockmesh_proto::coordinator::v1::Transfer;

use super::super::transfers::{opened, received, shipped};
use super::super::world::item_name;
use super::*;
use crate::TransferFilter;

/// Sites n1 and n2 offer pickups until 15:00, and n1 has missing goods transferred in.
fn fetched() -> NetworkData {
    let mut data = data();
    data.sites[1].pickup_cut_off_minute = 900;
    data.sites[2].pickup_cut_off_minute = 900;
    data.sites[1].bring_pickups = true;
    data
}

fn fetch_at(node: &str, id: &str, units: i64) -> wire::Order {
    let delivery = Some(wire::DeliveryTerms { pickup_node: node.into(), ..Default::default() });
    wire::Order { delivery, ..order(id, ShortagePolicy::Backorder, &[("A", units)]) }
}

/// Only n0 has A.
fn store_without() -> World {
    let mut world = World::with(2, 3);
    world.grant("n0", "A", 50);
    set(&mut world, fetched());
    world
}

fn transfers(world: &World) -> Vec<Transfer> {
    world.state.list_transfers(0, 100, &TransferFilter::default()).items
}

#[test]
fn what_a_store_lacks_is_brought_for_those_who_fetch_it() {
    let mut world = store_without();
    assert_eq!(world.place(&fetch_at("n1", "o", 2)).unwrap().lines[0].backordered, 2);
    world.settle();
    audit(&world.state);
    let brought = transfers(&world).remove(0);
    assert_eq!((brought.source_node.as_str(), brought.destination_node.as_str()), ("n0", "n1"));
    assert!(brought.for_pickups && brought.lines[0].quantity == 2, "{brought:?}");
    let expected = world.order("o").lines[0].expectations.clone();
    assert_eq!((expected[0].quantity, expected[0].node.as_str()), (2, "n1"));
    assert_eq!((expected[0].expected_date.clone(), expected.len()), (brought.expected_date.clone(), 1));
    assert!(brought.expected_date.as_str() > "2026-11-18", "{brought:?}");

    // Everything else is sold meanwhile, and somebody waits at home.
    world.place(&order("p", ShortagePolicy::Backorder, &[("A", 51)])).unwrap();
    assert_eq!(world.order("p").lines[0].backordered, 3);
    let work = opened(&world, "n0").remove(0);
    world.fact("n0", shipped(&brought.transfer_id, "n1", &[(&work, 2, 2)])).unwrap();
    world.settle();
    assert_eq!(transfers(&world).len(), 1, "one is enough");
    audit(&world.state);
    assert_eq!(bytes(&State::restore(bytes(&world.state)).unwrap()), bytes(&world.state));
    world.fact("n1", received(&brought.transfer_id, "n0", 1, "A", 2, 0, 0)).unwrap();
    world.settle();
    world.grant("n1", "A", 2);
    world.settle();
    let line = world.order("o").lines.remove(0);
    assert_eq!((line.backordered, line.allocations[0].node.as_str(), line.allocations[0].quantity), (0, "n1", 2));
    assert_eq!((world.order("p").lines[0].backordered, transfers(&world).len()), (3, 1));
    audit(&world.state);
}

#[test]
fn what_is_lost_on_the_way_is_brought_again() {
    let mut world = store_without();
    world.place(&fetch_at("n1", "o", 2)).unwrap();
    world.settle();
    let (first, work) = (transfers(&world).remove(0), opened(&world, "n0").remove(0));
    world.fact("n0", shipped(&first.transfer_id, "n1", &[(&work, 2, 2)])).unwrap();
    world.fact("n1", received(&first.transfer_id, "n0", 1, "A", 1, 0, 1)).unwrap();
    world.grant("n1", "A", 1);
    world.settle();
    let open: Vec<Transfer> = transfers(&world).into_iter().filter(|of| of.closed_time_ms == 0).collect();
    assert_eq!((open.len(), open[0].lines[0].quantity), (1, 1));
    assert_eq!(world.order("o").lines[0].backordered, 1);
    audit(&world.state);
}

#[test]
fn a_site_that_has_nothing_brought_waits_for_its_goods() {
    let mut world = store_without();
    world.place(&fetch_at("n2", "o", 2)).unwrap();
    world.settle();
    assert!(transfers(&world).is_empty());
    // They don't keep others from what is free elsewhere.
    assert_eq!(world.place(&order("p", ShortagePolicy::AllOrNothing, &[("A", 50)])).unwrap().lines[0].backordered, 0);
    // And what comes is for them, not for whoever asks next.
    world.grant("n2", "A", 2);
    let late = order("q", ShortagePolicy::AllOrNothing, &[("A", 1)]);
    assert_eq!(reason(world.place(&late)), Reason::InsufficientRights);
    world.settle();
    assert_eq!(world.order("o").lines[0].backordered, 0);
    audit(&world.state);
}

#[test]
fn who_changes_where_to_fetch_waits_there() {
    let mut world = store_without();
    world.place(&fetch_at("n2", "o", 2)).unwrap();
    let delivery = fetch_at("n1", "o", 2).delivery;
    let asked = stockmesh_proto::raft::v1::AmendOrder { order_id: "o".into(), delivery, ..Default::default() };
    world.amend(&asked).unwrap();
    audit(&world.state);
    world.settle();
    assert_eq!(transfers(&world)[0].destination_node, "n1");
}

#[test]
fn another_node_sends_what_the_first_one_declined() {
    let mut world = World::with(2, 4);
    world.grant("n0", "A", 5);
    world.grant("n2", "A", 5);
    set(&mut world, fetched());
    world.place(&fetch_at("n1", "o", 2)).unwrap();
    world.settle();
    let (first, work) = (transfers(&world).remove(0), opened(&world, "n0").remove(0));
    assert_eq!(first.source_node, "n0");
    let declined = stockmesh_proto::feed::v1::AllocationDeclined {
        allocation: work.allocation,
        cancelled_total: 2,
        reason: stockmesh_proto::feed::v1::DeclineReason::NoCapacity.into(),
        ..Default::default()
    };
    world.fact("n0", Fact::AllocationDeclined(declined)).unwrap();
    world.settle();
    let sources: Vec<String> = transfers(&world).into_iter().map(|of| of.source_node).collect();
    assert_eq!(sources, ["n0", "n2"]);
    audit(&world.state);
}

#[test]
fn hundreds_of_things_that_stores_lack_are_brought_step_by_step() {
    const STORES: usize = 10;
    const ITEMS: usize = 30;
    let mut world = World::with(ITEMS, STORES + 1);
    let mut data = fetched();
    data.sites[1].nodes = (1..=STORES).map(|n| format!("n{n}")).collect();
    data.sites.truncate(2);
    set(&mut world, data);
    for item in (0..ITEMS).map(item_name) {
        world.grant("n0", &item, 1_000);
        for n in 1..=STORES {
            let mut asked = fetch_at(&format!("n{n}"), &format!("{item}-{n}"), 2);
            asked.lines[0].stock_key = Some(key(&item));
            world.place(&asked).unwrap();
        }
    }
    world.settle();
    let brought = world.state.list_transfers(0, 1_000, &TransferFilter::default()).items;
    let units = brought.iter().flat_map(|of| &of.lines).map(|line| line.quantity).sum::<i64>();
    assert_eq!(units, (2 * STORES * ITEMS) as i64);
    assert!(!world.state.backlog_nonempty(), "nothing is looked at in vain");
    audit(&world.state);
}

#[test]
fn nobody_fetches_where_nothing_is_handed_over() {
    let mut world = store_without();
    world.place(&fetch_at("n1", "o", 2)).unwrap();
    let to = |node: &str| stockmesh_proto::raft::v1::AmendOrder {
        order_id: "o".into(),
        delivery: fetch_at(node, "o", 2).delivery,
        ..Default::default()
    };
    assert_eq!(reason(world.amend(&to("n0"))), Reason::NoPickup);
    assert_eq!(reason(world.amend(&to("n9"))), Reason::UnknownNode);
    // Pickups end while somebody waits for one: others are served all the same.
    let mut ended = data();
    ended.sites[0].shipments_per_day = 0;
    set(&mut world, ended);
    world.place(&order("p", ShortagePolicy::Backorder, &[("A", 60)])).unwrap();
    world.grant("n0", "A", 70);
    world.settle();
    assert_eq!(world.order("p").lines[0].backordered, 0);
    audit(&world.state);
}

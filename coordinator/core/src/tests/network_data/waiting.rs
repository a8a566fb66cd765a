//! Tests backorders that may not use the available stock, because sourcing rules forbid it. They cause no sourcing work until a change concerns them.

use stockmesh_proto::raft::v1::CancelOrder;

use super::*;

/// So many orders to France wait; all stock is in Great Britain, and nothing crosses the border.
fn abroad(orders: usize) -> (World, Overlay) {
    let mut world = World::with(2, 3);
    world.grant("n0", "A", 50);
    let same_country = SourcingProfile { name: "default".into(), same_country: true, ..SourcingProfile::default() };
    set(&mut world, NetworkData { profiles: vec![same_country], ..NetworkData::default() });
    for n in 0..orders {
        world.place(&to("FR", &format!("fr-{n}"))).unwrap();
    }
    let overlay = Overlay::new();
    for _ in 0..=orders / 256 {
        assert_eq!(next(&world, &overlay), None);
    }
    (world, overlay)
}

fn to(country: &str, id: &str) -> wire::Order {
    let mut asked = order(id, ShortagePolicy::Backorder, &[("A", 1)]);
    country.clone_into(&mut asked.ship_to.as_mut().unwrap().country_code);
    asked
}

fn next(world: &World, overlay: &Overlay) -> Option<Kind> {
    decide::next_step(&world.state, overlay, 8)
}

/// Lines that the next step would source.
fn looked_at(world: &World, overlay: &Overlay) -> usize {
    let overlay = overlay.clone();
    let key = world.state.wire_key_index(&key("A")).unwrap();
    let mut waited = overlay.waited.borrow_mut();
    let look = waited.look(&world.state, &overlay, key, world.now());
    look.map_or(0, |mut look| std::iter::from_fn(|| look.next()).count())
}

/// Runs one leader's steps until none is left; returns the orders that got units, in sequence.
fn settle(world: &mut World, overlay: &mut Overlay) -> Vec<String> {
    let mut served = Vec::new();
    while let Some(step) = next(world, overlay) {
        let Kind::AllocateBackorders(promised) = &step else { panic!("{step:?}") };
        served.extend(promised.promises.iter().map(|promise| promise.order_id.clone()));
        overlay.add(1, &world.state, &step);
        world.run(step).unwrap();
        overlay.remove(1);
    }
    served
}

#[test]
fn waiting_costs_nothing_until_something_changes_that_concerns_it() {
    let (mut world, mut overlay) = abroad(600);
    assert!(world.state.backlog_nonempty(), "there is free stock, and there are those who wait");
    assert_eq!(looked_at(&world, &overlay), 0);
    // More of what they may not have, and more orders of the other country.
    world.grant("n0", "A", 60);
    assert_eq!(looked_at(&world, &overlay), 0);
    assert_eq!(next(&world, &overlay), None);
    let here = wire::Order { shortage_policy: ShortagePolicy::AllOrNothing.into(), ..to("GB", "gb") };
    let decided = decide::order(&world.state, &overlay, &here, hash(&here), 0, world.now());
    let Ok(OrderDecision::Commit(commit)) = decided else { panic!("others can't use what is there: {decided:?}") };
    world.run(Kind::CommitOrder(commit)).unwrap();
    assert_eq!((world.order("gb").lines[0].backordered, looked_at(&world, &overlay)), (0, 0));
    // A node in their country has three.
    let north = wire::Place { country_code: "FR".into(), ..super::super::world::place(480_000_000) };
    let node = stockmesh_proto::coordinator::v1::Node { place: Some(north), ..super::super::world::node(3) };
    world.write(Kind::RegisterNode(stockmesh_proto::raft::v1::RegisterNode { node: Some(node) })).unwrap();
    world.grant("n3", "A", 3);
    assert_eq!(settle(&mut world, &mut overlay), ["fr-0", "fr-1", "fr-2"]);
    assert_eq!(looked_at(&world, &overlay), 0);
    // A promise that is not kept, and network data that forbids less.
    world.grant("n3", "A", 4);
    assert_eq!(settle(&mut world, &mut overlay), ["fr-3"]);
    set(&mut world, NetworkData::default());
    assert_eq!(settle(&mut world, &mut overlay).len(), 59);
    audit(&world.state);
}

#[test]
fn those_who_wait_again_are_looked_at_again() {
    let (mut world, mut overlay) = abroad(3);
    set(&mut world, NetworkData::default());
    assert_eq!(settle(&mut world, &mut overlay), ["fr-0", "fr-1", "fr-2"]);
    // The shelf is empty: the first one's unit is damaged, and a later order waits before another comes.
    world.place(&order("all", ShortagePolicy::Backorder, &[("A", 47)])).unwrap();
    world.place(&to("GB", "later")).unwrap();
    let declined = stockmesh_proto::feed::v1::AllocationDeclined {
        allocation: world.order("fr-0").lines[0].allocations[0].id,
        cancelled_total: 1,
        lost_total: 1,
        lost_quantity: 1,
        reason: stockmesh_proto::feed::v1::DeclineReason::Damaged.into(),
        stock_key: Some(key("A")),
    };
    world.fact("n0", Fact::AllocationDeclined(declined)).unwrap();
    world.grant("n0", "A", 51);
    assert_eq!(settle(&mut world, &mut overlay), ["fr-0"], "its order was placed first");
    world.write(Kind::CancelOrder(CancelOrder { order_id: "all".into(), lines: Vec::new() })).unwrap();
    audit(&world.state);
}

/// A step examines a bounded number of stock keys. Keys with no usable units don't hold up the others.
#[test]
fn stock_keys_that_nobody_may_use_hold_up_no_other() {
    const KEYS: usize = 1_100;
    let mut world = World::with(999, 1);
    let more = (999..KEYS).map(|n| item(&super::super::world::item_name(n), 100)).collect();
    world.write(Kind::UpdateItems(UpdateItems { items: more, allow_missing: true })).unwrap();
    let same_country = SourcingProfile { name: "default".into(), same_country: true, ..SourcingProfile::default() };
    set(&mut world, NetworkData { profiles: vec![same_country], ..NetworkData::default() });
    let items: Vec<String> = (0..KEYS).map(super::super::world::item_name).collect();
    for (n, item) in items.iter().enumerate() {
        let country = if n + 1 == KEYS { "GB" } else { "FR" };
        let mut asked = to(country, item);
        asked.lines[0].stock_key = Some(key(item));
        world.place(&asked).unwrap();
        world.grant("n0", item, 1);
    }
    let overlay = Overlay::new();
    let served = (0..10).find_map(|_| next(&world, &overlay));
    let Some(Kind::AllocateBackorders(served)) = served else { panic!("nobody is served") };
    assert_eq!(served.promises[0].order_id, items[KEYS - 1]);
}

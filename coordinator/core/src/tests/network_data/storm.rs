//! Tests the loss of a distribution center. Its open orders are sourced again by priority, while new orders continue.

use stockmesh_proto::raft::v1::{RetireNode, RetirementStep};

use super::*;

#[test]
fn a_lost_center_is_worked_off_by_priority_while_new_orders_go_on() {
    const ORDERS: i64 = 900;
    let mut world = World::with(2, 3);
    world.grant("n0", "A", ORDERS);
    world.grant("n1", "B", 1_000);
    let mut ranked = data();
    ranked.channels = vec![
        ChannelTerms { priority: 9, ..channel("outlet", &[]) },
        ChannelTerms { priority: 1, ..channel("vip", &[]) },
    ];
    set(&mut world, ranked);
    // The last to come are the first by priority.
    let channels = ["outlet", "web", "vip"];
    for n in 0..ORDERS {
        let channel = channels[usize::try_from(n * 3 / ORDERS).unwrap()];
        let asked = order(&format!("o{n}"), ShortagePolicy::Backorder, &[("A", 1)]);
        world.place(&wire::Order { channel: channel.into(), ..asked }).unwrap();
    }
    // Half of it is somewhere else.
    world.grant("n2", "A", ORDERS / 2);
    let retire = |step: RetirementStep, person: &str| {
        let (node, person, reason) = ("n0".to_owned(), person.to_owned(), "flood".to_owned());
        Kind::RetireNode(RetireNode { node, person, step: step.into(), reason })
    };
    world.write(retire(RetirementStep::Propose, "ann")).unwrap();
    world.write(retire(RetirementStep::Approve, "bob")).unwrap();
    let (mut steps, mut new) = (0, 0);
    while let Some(step) = decide::next_step(&world.state, &Overlay::new(), 64) {
        world.run(step).unwrap();
        steps += 1;
        let asked = order(&format!("new-{new}"), ShortagePolicy::AllOrNothing, &[("B", 1)]);
        world.place(&asked).unwrap();
        new += 1;
        assert!(steps < 1_000, "a storm that never ends");
    }
    assert!(steps > 10, "{steps} steps with an order between any two");
    let held = world.state.recovery.broken.substitutes().iter().map(|((allocation, _), units)| {
        let order = &world.state.orders[world.state.orders.line(world.state.orders.allocation(*allocation).line).order];
        (State::order_body(order).channel, *units)
    });
    let mut by_channel = std::collections::BTreeMap::new();
    held.for_each(|(channel, units)| *by_channel.entry(channel).or_insert(0) += units);
    let served: Vec<(&str, i64)> = by_channel.iter().map(|(channel, units)| (channel.as_str(), *units)).collect();
    assert_eq!(served, [("vip", ORDERS / 3), ("web", ORDERS / 6)], "who goes last has nothing");
    audit(&world.state);
}

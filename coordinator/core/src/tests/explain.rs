//! Tests explanations: the answer matches the decision, the runner-up is the best answer without one of the chosen nodes, and every other node is
//! counted once.

use stockmesh_proto::common::v1::ShortagePolicy;
use stockmesh_proto::coordinator::v1::{ExplainOrderResponse, Fence};
use stockmesh_types::Reason;

use super::audit::audit;
use super::world::{World, order};
use crate::decide;

fn totals(of: &ExplainOrderResponse) -> Vec<(String, i64, i64)> {
    let told = |of: &stockmesh_proto::coordinator::v1::Finalist| {
        let sourcing = of.sourcing.clone().unwrap();
        // The parts of an explanation add up to its total.
        let parts: i64 = sourcing.chosen.iter().map(|cost| cost.shipment_minor + cost.handling_minor).sum();
        assert_eq!(parts, sourcing.total_minor);
        let units: i64 = sourcing.chosen.iter().map(|cost| cost.units).sum();
        assert_eq!(units, of.units.iter().map(|units| units.units).sum::<i64>());
        (of.without_node.clone(), sourcing.short_units, sourcing.total_minor)
    };
    of.finalists.iter().map(told).collect()
}

fn excluded(of: &ExplainOrderResponse, fence: Fence) -> u32 {
    of.excluded.iter().filter(|of| of.fence() == fence).map(|of| of.nodes).sum()
}

#[test]
fn an_order_is_explained_by_what_was_decided_and_what_came_close() {
    let mut world = World::with(2, 6);
    world.grant("n0", "A", 4);
    world.grant("n1", "A", 4);
    world.grant("n2", "A", 2);
    world.grant("n3", "B", 9);
    world.grant("n4", "A", 1);
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 4)]);
    world.place(&order("takes", ShortagePolicy::AllOrNothing, &[("A", 4)])).unwrap();
    let before = decide::explain(&world.state, &asked).unwrap();
    let placed = world.place(&asked).unwrap();
    let explained = world.explain_placed("o").unwrap();
    assert_eq!(explained.decided, placed.sourcing);
    assert_eq!(explained.decided_time_ms, placed.committed_time_ms);
    // Its units count as free again: the answer is the first decision.
    assert_eq!(explained.finalists, before.finalists);
    assert_eq!(
        explained.finalists[0].sourcing.as_ref().map(|of| &of.chosen),
        placed.sourcing.as_ref().map(|of| &of.chosen)
    );
    let ways = totals(&explained);
    assert_eq!((ways[0].0.as_str(), ways[0].1, ways.len()), ("", 0, 2));
    // The second node ships it whole. Without it three units are in two places.
    assert_eq!((ways[1].0.as_str(), ways[1].1), ("n1", 1));
    assert!(ways[1].2 > ways[0].2);
    let all: u32 = explained.excluded.iter().map(|of| of.nodes).sum();
    assert_eq!(all + 1, 6, "every node is counted once");
    assert_eq!(excluded(&explained, Fence::NoRights), 2, "n3 and n5 have none of it");
    assert_eq!(excluded(&explained, Fence::NothingFree), 1, "all that n0 has is promised");
    assert_eq!(excluded(&explained, Fence::Dearer), 2, "n2 and n4 could ship a part");
    // Nothing was changed by asking.
    audit(&world.state);
    assert_eq!(world.order("o"), placed);
}

#[test]
fn what_waits_and_what_is_not_there_is_explained_too() {
    let mut world = World::with(1, 2);
    let asked = order("o", ShortagePolicy::Backorder, &[("A", 3)]);
    let nothing = decide::explain(&world.state, &asked).unwrap();
    assert_eq!(totals(&nothing), [(String::new(), 3, 0)]);
    world.grant("n0", "A", 1);
    world.place(&asked).unwrap();
    // Its own waiting units are no competitors of its own.
    world.grant("n1", "A", 5);
    let explained = world.explain_placed("o").unwrap();
    let ways = totals(&explained);
    assert_eq!((ways[0].1, explained.decided.unwrap().short_units), (0, 2), "now it could be shipped whole");
    assert_eq!(world.explain_placed("none").unwrap_err().reason, Reason::UnknownOrder);
}

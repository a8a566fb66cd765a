//! A change of an order's destination is followed or reported: at rest none is pending, and every parcel went where its order says. The second
//! check ends with a restore of the group, which may lose a change, and leaves out orders that two people let ship twice.

use prost::Message as _;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::OrderId;

use super::super::world::World;
use super::super::{Broken, Checked};
use super::doubles_signed;

pub(super) fn at_rest(world: &World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: "changes_followed", what });
    let orders = world.committed.list_orders(0, usize::MAX, None).items;
    if let Some(status) = orders.iter().find(|status| status.pending_change.is_some()) {
        return broken(format!("a change waits for ever: {status:?}"));
    }
    let to_nodes = world.emitted.iter().filter(|(to, _)| to.starts_with("node/") && world.incarnation == 1);
    for entry in to_nodes.flat_map(|(_, entries)| entries) {
        let Ok(EntryBody { fact: Some(Fact::AllocationOpened(work)), .. }) = EntryBody::decode(entry.body.clone())
        else {
            continue;
        };
        let Some(status) = OrderId::new(&work.order_id).ok().and_then(|id| world.committed.order(&id)) else {
            continue;
        };
        let mut allocations = status.lines.iter().flat_map(|line| &line.allocations);
        let has_left = allocations.any(|one| one.id == work.allocation && one.shipped > 0);
        let ship_to = status.order.and_then(|order| order.ship_to);
        if has_left && ship_to != work.ship_to && !doubles_signed::signed(world, &work.order_id) {
            return broken(format!("{} goes to {ship_to:?}, and a parcel left for {work:?}", work.order_id));
        }
    }
    Ok(())
}

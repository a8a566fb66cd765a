//! I5, at rest: every unit of an order line is shipped, cancelled, promised or waiting, in exactly one place. Nodes shipped exactly the quantity that
//! the coordinator records, and never more than was ordered.

use std::collections::BTreeMap;

use stockmesh_proto::feed::v1::entry_body::Fact;

use super::super::world::World;
use super::super::{Broken, Checked};
use super::doubles_signed;

pub(super) fn at_rest(world: &World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: "order_lines_add_up", what });
    let mut shipped: BTreeMap<(String, u32), i64> = BTreeMap::new();
    for shown in world.sites.iter().flat_map(|site| site.shown.iter().chain(&site.only_heard)) {
        if let Fact::ShipmentDispatched(fact) = &shown.fact {
            for line in &fact.lines {
                *shipped.entry((fact.order_id.clone(), line.line)).or_default() += line.quantity;
            }
        }
    }
    for status in world.committed.list_orders(0, usize::MAX, None).items {
        let order_id = status.order.map(|order| order.order_id).unwrap_or_default();
        for line in status.lines {
            let promised: i64 = line.allocations.iter().map(|one| one.quantity - one.shipped - one.cancelled).sum();
            // More may have left when two people accepted that.
            let beyond = line.shipped + line.cancelled + line.backordered + promised - line.ordered;
            if beyond < 0 || (beyond > 0 && !doubles_signed::signed(world, &order_id)) {
                return broken(format!("{order_id}: {line:?}"));
            }
            let left = shipped.remove(&(order_id.clone(), line.line)).unwrap_or(0);
            if left != line.shipped || left > line.ordered + beyond {
                return broken(format!("{order_id}: nodes shipped {left} units of {line:?}"));
            }
        }
    }
    // Orders that were lost with the group, and that nobody had heard of but the nodes that shipped them.
    shipped.retain(|(order, _), _| !world.callers.calls.iter().any(|call| call.forgot_order(order)));
    if let Some(((order, line), units)) = shipped.pop_first() {
        return broken(format!("{units} units were shipped of line {line} of {order}, which nobody knows"));
    }
    Ok(())
}

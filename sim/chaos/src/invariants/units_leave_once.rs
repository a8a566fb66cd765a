//! I5, checked on the goods that physically left instead of on the records: no order line gets more units than were ordered, unless two people
//! accepted a double delivery. This holds even when a node loses its database between two shipments.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use stockmesh_proto::feed::v1::entry_body::Fact;

use super::super::world::World;
use super::super::{Broken, Checked};
use super::doubles_signed;

pub(super) fn at_rest(world: &World) -> Checked {
    let mut left: BTreeMap<&(String, u32), i64> = BTreeMap::new();
    for (line, units) in world.sites.iter().flat_map(|site| &site.left) {
        *left.entry(line).or_default() += units;
    }
    for status in world.committed.list_orders(0, usize::MAX, None).items {
        let order_id = status.order.map(|order| order.order_id).unwrap_or_default();
        for line in status.lines {
            let units = left.get(&(order_id.clone(), line.line)).copied().unwrap_or(0);
            if units > line.ordered && !doubles_signed::signed(world, &order_id) {
                let what = format!(
                    "{units} units left for {} that were ordered on line {} of {order_id}: {} The coordinator says {line:?}",
                    line.ordered,
                    line.line,
                    parcels(world, &order_id, line.line),
                );
                return Err(Broken { invariant: "units_leave_once", what });
            }
        }
    }
    Ok(())
}

/// Parcels of an order line, as nodes recorded them.
fn parcels(world: &World, order_id: &str, number: u32) -> String {
    let mut said = String::new();
    for site in &world.sites {
        for (at, shown) in site.shown.iter().enumerate() {
            let Fact::ShipmentDispatched(fact) = &shown.fact else { continue };
            if fact.order_id != order_id {
                continue;
            }
            for line in fact.lines.iter().filter(|line| line.line == number) {
                let allocation = line.allocation.unwrap_or_default();
                let (incarnation, index, n) = (allocation.incarnation, allocation.log_index, allocation.n);
                let (units, shipment) = (line.quantity, &fact.shipment_id);
                let _ =
                    write!(said, "{units} of {incarnation}-{index}-{n} from {} ({shipment}, fact {at}). ", site.name);
            }
        }
    }
    said
}

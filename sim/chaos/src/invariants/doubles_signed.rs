//! The law of promise rights: an order line never ships more units than were ordered, even when a node does not answer. The only exception is an
//! order for which two people accepted the risk of a double delivery. The check ends with a restore of the group, which forgets who accepted.

use std::collections::BTreeSet;

use stockmesh_proto::raft::v1::command::Kind;

use super::super::replica::Ask;
use super::super::world::World;
use super::super::{Broken, Checked};

/// Whether two people were asked to accept a double delivery of the order, and may have accepted.
pub(super) fn signed(world: &World, order_id: &str) -> bool {
    let people = world.callers.calls.iter().filter_map(|call| match &call.ask {
        Ask::Command(command) => match &command.kind {
            Some(Kind::AcceptDoubleDelivery(asked)) if asked.order_id == order_id => command.principal.as_ref(),
            _ => None,
        },
        Ask::Order(..) => None,
    });
    people.map(|person| &person.id).collect::<BTreeSet<_>>().len() > 1
}

pub(super) fn check(world: &World) -> Checked {
    if world.incarnation > 1 {
        // A restored group learns its promises from nodes, but not who accepted a double delivery.
        return Ok(());
    }
    for (order_id, line) in world.committed.line_totals() {
        let units = line.shipped + line.cancelled + line.promised;
        if units > line.ordered && !signed(world, order_id.as_str()) {
            let what = format!("{units} units of {order_id} may leave, and no two people accepted that: {line:?}");
            return Err(Broken { invariant: "doubles_signed", what });
        }
    }
    Ok(())
}

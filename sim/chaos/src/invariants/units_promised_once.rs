//! I1: every unshipped unit that the coordinator has promised, or may still promise, is on the node's shelf. A known shortfall is the only exception.

use super::super::world::World;
use super::super::{Broken, Checked};
use super::rights_in_order::cells;

pub(super) fn check(world: &World) -> Checked {
    for (n, ours, theirs) in cells(world) {
        let promisable = ours.granted - ours.returned - theirs.consumed;
        if promisable > theirs.on_hand + theirs.shortfall().max(theirs.reported_shortfall) {
            let name = &world.sites[n].name;
            let what =
                format!("{name}: {promisable} units are promised or can be, of {ours:?}; the node has {theirs:?}");
            return Err(Broken { invariant: "units_promised_once", what });
        }
        // All of it is free, promised, or held for a broken promise: nothing is promised without a right.
        let spent = ours.free + ours.open + ours.held;
        if spent != ours.granted - ours.returned - ours.shipped {
            return Err(Broken { invariant: "units_promised_once", what: format!("rights don't add up: {ours:?}") });
        }
    }
    Ok(())
}

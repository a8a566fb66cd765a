//! I8, at rest: if a node is missing units of a stock key (a shortfall), the coordinator has no free units of that key at that node. It has
//! no open allocations there either: it must cancel them until the shortfall is covered.

use super::super::world::World;
use super::super::{Broken, Checked};
use super::rights_in_order::cells;

pub(super) fn at_rest(world: &World) -> Checked {
    for (n, ours, theirs) in cells(world) {
        if theirs.shortfall() > 0 && (ours.free > 0 || ours.open > 0) {
            let what = format!("{}: {ours:?}, and the node lacks units: {theirs:?}", world.sites[n].name);
            return Err(Broken { invariant: "shortfalls_worked_off", what });
        }
    }
    Ok(())
}

//! I8, at rest: if a node lacks units, nothing of that cell is free, and no resolvable shortfall remains.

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

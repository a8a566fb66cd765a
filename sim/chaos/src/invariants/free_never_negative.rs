//! I3: `free >= 0` in every committed state.

use super::super::world::World;
use super::super::{Broken, Checked};

pub(super) fn check(world: &World) -> Checked {
    for cell in world.views.cells(&world.committed) {
        if cell.free < 0 {
            return Err(Broken { invariant: "free_never_negative", what: format!("{cell:?}") });
        }
    }
    Ok(())
}

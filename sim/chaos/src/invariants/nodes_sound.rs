//! I2, I5 and I6, by each node's own records. The node has the units that it lets others promise. No work exceeds its quantity, and no unit appears
//! or disappears. At rest, folding the node's feed gives its state.

use super::super::world::World;
use super::super::{Broken, Checked};

pub(super) fn check(world: &World) -> Checked {
    for site in &world.sites {
        if let Some(flaw) = site.engine.as_ref().and_then(|engine| engine.state().flaw()) {
            return Err(Broken { invariant: "nodes_sound", what: format!("{}: {flaw}", site.name) });
        }
    }
    Ok(())
}

pub(super) fn at_rest(world: &World) -> Checked {
    world.sites.iter().try_for_each(super::super::site::Site::verify)
}

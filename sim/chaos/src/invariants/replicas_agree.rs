//! After the same log index all replicas are in the same state, and at rest their snapshots have the same bytes.

use super::super::views::Views;
use super::super::world::World;
use super::super::{Broken, Checked};

const NAME: &str = "replicas_agree";

fn broken(what: String) -> Broken {
    Broken { invariant: NAME, what }
}

/// Checks an applied entry against the first replica that applied it. Also applies each committed entry once to the reference state.
pub(in super::super) fn applied(world: &mut World, id: u64, index: u64, entry: &[u8], digest: [u8; 32]) -> Checked {
    if index > world.committed.applied_index() {
        world.views = Views::default();
        world.committed.apply_logged(index, entry).map_err(|fault| broken(format!("entry {index}: {fault}")))?;
        world.counts.log_entries += 1;
        let ours = world.committed.digest();
        world.decided.insert(index, ours);
    }
    match world.decided.get(&index) {
        Some(decided) if *decided == digest => Ok(()),
        Some(_) => Err(broken(format!("replica {id} is in another state after entry {index}"))),
        None => Err(broken(format!("replica {id} applied entry {index}, which nobody had committed"))),
    }
}

pub(super) fn at_rest(world: &World) -> Checked {
    let chunks = |state: &stockmesh_coordinator_core::State| state.snapshot().chunks().collect::<Vec<_>>();
    let state = |id: &u64| &world.replicas[id].state;
    let first = world.replicas.keys().next().map(state).map(chunks);
    for id in world.replicas.keys() {
        if state(id).digest() != world.committed.digest() {
            return Err(broken(format!("replica {id} ends in another state")));
        }
        if first.as_ref().is_some_and(|first| *first != chunks(state(id))) {
            return Err(broken(format!("the state of replica {id} has other bytes")));
        }
    }
    Ok(())
}

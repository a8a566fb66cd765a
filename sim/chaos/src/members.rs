//! Simulated operators of the coordinator group. Replicas join, and are promoted, replaced and removed. Machines are lost with their disks.
//!
//! Must not know: the group's decisions.

use rand::RngExt;
use stockmesh_coordinator::replica::members::{Change, Members};

use super::raft_disk::Disk;
use super::replica::ReplicaProcess;
use super::trace::{Fault, note};
use super::wire::Place;
use super::world::World;

/// Voters that a group should have.
const VOTERS: usize = 3;

/// Where a replica listens.
pub(super) fn address(id: u64) -> String {
    format!("replica-{id}:7101")
}

/// The members as a leader knows them.
fn members(world: &World) -> Option<(u64, Members)> {
    let id = world.leader()?;
    Some((id, world.replicas[&id].replica.as_ref()?.members().clone()))
}

/// Difference between the actual and the intended members; `None`: there is none.
pub(super) fn unfinished(world: &World) -> Option<String> {
    let Some((_, members)) = members(world) else { return Some("the group has no leader".to_owned()) };
    let conf = &members.conf;
    let there = |id: &u64| world.replicas.contains_key(id);
    let whole = conf.voters.len() >= VOTERS && conf.learners.is_empty() && !members.is_joint();
    let meant = whole && conf.voters.iter().all(there) && world.replicas.keys().all(|id| conf.voters.contains(id));
    (!meant).then(|| format!("members are {conf:?}, and {:?} run", world.replicas.keys()))
}

/// An operator repairs the group or, if `moves`, changes it without need.
pub(super) fn operate(world: &mut World, moves: bool) {
    let Some((leader, members)) = members(world) else { return };
    let (voters, learners) = (&members.conf.voters, &members.conf.learners);
    let gone = |id: &u64| !world.replicas.contains_key(id);
    let dead = voters.iter().chain(learners).copied().find(|id| gone(id));
    let dead_voter = voters.iter().copied().find(|id| gone(id));
    let ready = learners.iter().copied().find(|id| !gone(id));
    let spare = voters.iter().copied().find(|id| *id != leader);
    // It was to join, and the leader of that time was deposed before anybody else heard of it.
    let stray = world.replicas.keys().copied().find(|id| !members.contains(*id));
    let (what, change) = if let Some(id) = stray {
        if members.directory.get(id).is_some_and(|record| record.removed) {
            world.remove_replica(id);
            return;
        }
        ("AddReplica", Change::Add { id, address: address(id) })
    } else if let Some(id) = ready {
        let instead_of = dead_voter.or_else(|| spare.filter(|_| voters.len() >= VOTERS));
        ("PromoteReplica", Change::Promote { id, instead_of })
    } else if let Some(id) = dead.filter(|id| learners.contains(id) || voters.len() > VOTERS) {
        ("RemoveReplica", Change::Remove { id })
    } else if dead.is_some() || voters.len() < VOTERS || moves {
        let id = world.next_replica;
        ("AddReplica", Change::Add { id, address: address(id) })
    } else {
        return;
    };
    let replica = world.replicas.get_mut(&leader).and_then(|one| one.replica.as_mut());
    let Some(Ok(Some(_))) = replica.map(|replica| replica.change(&change)) else { return };
    note(&mut world.counts.coordinator, what, None);
    world.say(|| format!("{change:?}"));
    if let Change::Add { id, .. } = change
        && stray.is_none()
    {
        world.next_replica += 1;
        let store = world.draw_store();
        let joins = ReplicaProcess::new(id, store, Disk::new(&[]), &[], world.mutant);
        world.replicas.insert(id, joins);
    }
}

/// Loses a machine with its disk, only one at a time. The group must have at least three voters, all known to a leader, and no pending change that
/// reduces them. One voter of two would be no majority.
pub(super) fn lose_machine(world: &mut World, one: Place) {
    let Place::Replica(id) = one else { return };
    let Some((leader, members)) = members(world) else { return };
    let settled = world.replicas[&leader].replica.as_ref().is_some_and(|replica| replica.is_settled());
    let whole = members.conf.voters.iter().all(|voter| world.replicas.contains_key(voter));
    if id == leader || !settled || !whole || members.is_joint() || members.conf.voters.len() < VOTERS {
        return;
    }
    world.counts.fault(Fault::MachineLost);
    world.remove_replica(id);
    world.say(|| format!("the machine of replica {id} is lost"));
}

/// An operator occasionally checks the group.
pub(super) fn act(world: &mut World) {
    match world.random.random_range(0..200) {
        0..6 => operate(world, false),
        6 => operate(world, true),
        _ => {}
    }
}

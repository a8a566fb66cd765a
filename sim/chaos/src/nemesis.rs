//! Faults and their frequency: crashes, partitions, pauses, clock faults, hours of silence, and the loss of machines, stores and groups.

use rand::RngExt;

use super::loss::Loss;
use super::trace::Fault;
use super::wire::Place;
use super::world::World;
use super::{Checked, Faults, invariants, members, rebirth};

/// May inject a fault.
pub(super) fn act(world: &mut World, allowed: Faults) -> Checked {
    if allowed.members {
        members::act(world);
    }
    losses(world, allowed)?;
    let now_ms = world.true_ms();
    if allowed.stores && world.payments.lose_machine(now_ms) {
        world.counts.fault(Fault::DeskLost);
        world.say(|| "the desk's machine is lost, and another one goes on with its copy".to_owned());
    }
    if !world.chance(45) {
        return Ok(());
    }
    let places = world.places();
    let one = places[world.random.random_range(0..places.len())];
    match world.random.random_range(0..100) {
        0..22 if allowed.crashes && world.is_up(one) => world.crash(one)?,
        22..48 if allowed.cuts => cut(world, &places, one),
        48..66 => {
            world.wire.cut.clear();
            world.say(|| "all links are open".to_owned());
        }
        66..78 if allowed.pauses => pause(world, one),
        78..90 if allowed.clocks => jump(world, one),
        90..93 if allowed.leaps => {
            let hours = world.random.random_range(1..12);
            world.leapt_ms += hours * 3_600_000;
            world.counts.fault(Fault::Leap);
            world.say(|| format!("{hours} hours go by"));
        }
        _ => {}
    }
    Ok(())
}

/// Takes backups, and occasionally causes a loss that needs one.
fn losses(world: &mut World, allowed: Faults) -> Checked {
    let places = world.places();
    let one = places[world.random.random_range(0..places.len())];
    match (world.random.random_range(0..10_000), one) {
        (0..60, Place::Site(n)) if allowed.stores => back_up_store(world, n),
        (60..100, Place::Site(n)) if allowed.stores => {
            let how = [Loss::Disk, Loss::FolderPutBack, Loss::Restored][world.random.random_range(0..3)];
            lose_store(world, n, how)?;
        }
        (100..130, _) if allowed.members => members::lose_machine(world, one),
        (130..150, _) if allowed.groups => rebirth::back_up(world),
        (150..156, _) if allowed.groups => rebirth::lose_group(world)?,
        _ => {}
    }
    Ok(())
}

fn back_up_store(world: &mut World, n: usize) {
    if world.sites[n].back_up() {
        world.say(|| format!("the store of {:?} is copied", Place::Site(n)));
    }
}

fn lose_store(world: &mut World, n: usize, how: Loss) -> Checked {
    let here = Place::Site(n);
    // Reports to a restored group, and the group's own loss, are waited for: both at once are tried by the search of the protocol.
    if !invariants::restoring(world).is_empty() || (how != Loss::Disk && world.sites[n].backup.is_none()) {
        return Ok(());
    }
    if world.sites[n].engine.is_some() {
        world.crash(here)?;
    }
    // Messages of the machine were received, or are lost with it: a store is not put back in a moment.
    world.wire.forget_from(here);
    if let Some(lacks) = world.sites[n].lose_store(how)? {
        world.counts.fault(if how == Loss::Disk { Fault::StoreLost } else { Fault::StorePutBack });
        world.say(|| format!("the store of {here:?} is lost ({how:?}), and {lacks} entries with it"));
    }
    Ok(())
}

fn cut(world: &mut World, places: &[Place], one: Place) {
    // Incoming messages, outgoing ones, or both; with one other process or with all.
    let (hears, says) = [(true, false), (false, true), (true, true)][world.random.random_range(0..3)];
    world.counts.fault(if hears && says { Fault::Cut } else { Fault::OneWayCut });
    let all = world.chance(500);
    let other = places[world.random.random_range(0..places.len())];
    for place in places.iter().filter(|place| **place != one && (all || **place == other)) {
        if hears {
            world.wire.cut.insert((*place, one));
        }
        if says {
            world.wire.cut.insert((one, *place));
        }
    }
    world.say(|| {
        let ends = if all { "everybody".to_owned() } else { format!("{other:?}") };
        format!("{one:?} and {ends} are cut off (hears nothing: {hears}, is not heard: {says})")
    });
}

fn pause(world: &mut World, one: Place) {
    world.counts.fault(Fault::Pause);
    let until = world.step + world.random.random_range(20..200);
    match one {
        Place::Replica(id) => {
            if let Some(replica) = world.replicas.get_mut(&id) {
                replica.paused_until = until;
            }
        }
        Place::Site(n) => world.sites[n].paused_until = until,
        Place::Finance => world.ledger.paused_until = until,
    }
    world.say(|| format!("{one:?} stands still until step {until}"));
}

/// Makes a clock jump. Only a minority of replicas may have wrong clocks; a node's clock may be wrong at any time.
fn jump(world: &mut World, one: Place) {
    let off = [365 * 24 * 3_600_000, -3_600_000, 3_000, -2_000, 0][world.random.random_range(0..5)];
    match one {
        Place::Replica(id) => {
            let wrong = |other: &u64| *other != id && world.replicas[other].clock_off_ms != 0;
            // A group that has just been restored is one replica: nobody could tell that its clock is wrong.
            if off != 0 && (world.replicas.len() < 3 || world.replicas.keys().any(wrong)) {
                return;
            }
            if let Some(replica) = world.replicas.get_mut(&id) {
                replica.clock_off_ms = off;
            }
        }
        // A year ahead would be a year in which nothing of a day before is remembered.
        Place::Site(n) if world.sites[n].recovery.is_some() => return,
        Place::Site(n) => world.sites[n].clock_off_ms = off.min(3_600_000),
        Place::Finance => return,
    }
    world.counts.fault(Fault::ClockJump);
    world.say(|| format!("the clock of {one:?} is off by {off} ms"));
}

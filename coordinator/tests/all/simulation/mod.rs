//! Simulated groups of replicas. One seed drives the network, the disks, the clocks, the clients and all faults.
//!
//! Named guarantees, each with a mutant (a deliberate bug) that the simulation must detect:
//!
//! - *Linearizability*: one order of the calls explains every answer that clients got ([`history`]).
//! - *Agreement*: after the same log index all replicas have the same digest.
//! - *Durability*: answers survive every crash. This follows from the previous two guarantees, whose checks detect its mutant.
//! - *Time*: log time is never ahead of true time, whatever individual clocks do.
//! - *One vote*: a lost disk is never let back in under its old id.
//! - *Liveness*: when the faults end, calls are answered again, and all members have the same state. A group that only lacks processor time
//!   keeps its leader.
//!
//! `cargo test -p stockmesh-coordinator --test all simulation::` runs 40 seeds, or 200 with `STOCKMESH_THOROUGH=1`. For more:
//! `STOCKMESH_SEEDS=10000 cargo test --release -p stockmesh-coordinator --test all -- simulation::seeds --nocapture`, from seed
//! `STOCKMESH_FIRST_SEED` on. A seed that failed is kept in [`FOUND`].

mod clients;
mod disk;
mod history;
mod in_flight;
mod nemesis;
mod node;
mod requests;
mod supply;
mod world;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;
use std::time::Instant;

use clients::Clients;
use stockmesh_coordinator::replica::members::Change;
use world::{Counts, Mutant, World};

/// Seeds that once found a bug. 7: commands were held back until the clock had jumped, and were stamped by that clock. 9: a decision held units
/// forever after a membership change took its number. 34: a clock jumped between two readings and was compared with too few others. 36: a clock
/// jumped after it was checked, and then stamped a command.
const FOUND: &[u64] = &[7, 9, 34, 36];
const QUICK_SEEDS: u64 = 40;
const FAULTY_STEPS: i64 = 1_200;
const HEALING_STEPS: i64 = 600;

/// Runs a seed. Returns the counts, and a hash of all events.
fn run(seed: u64, mutant: Mutant) -> (Counts, u64) {
    let replicas = if seed.is_multiple_of(3) { 5 } else { 3 };
    let (mut world, mut clients) = (World::new(seed, replicas, mutant), Clients::default());
    world.set_up(&mut clients);
    world.faults = true;
    for _ in 0..FAULTY_STEPS {
        nemesis::act(&mut world);
        clients.ask(&mut world);
        world.advance(&mut clients);
    }
    // Some seeds cut a majority off for most of the time: few may, and the group has to recover.
    (world.counts.runs, world.counts.idle) = (1, usize::from(world.counts.answered <= 10));
    world.heal();
    let before = world.counts.answered;
    for _ in 0..HEALING_STEPS {
        clients.ask(&mut world);
        world.advance(&mut clients);
    }
    world.check_alive(before);
    // Quiet: nothing new, until all have the same.
    for _ in 0..200 {
        world.advance(&mut clients);
    }
    world.check_rest();
    world.check_history();
    (world.counts, world.trace)
}

fn seeds() -> std::ops::Range<u64> {
    let number = |name: &str, default| std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default);
    let first = number("STOCKMESH_FIRST_SEED", 0);
    first..first + number("STOCKMESH_SEEDS", if crate::is_thorough() { 200 } else { QUICK_SEEDS })
}

#[test]
fn seeds_hold_every_guarantee() {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let began = Instant::now();
    let (seeds, mut total, mut failed) = (seeds(), Counts::default(), Vec::new());
    let parts: Vec<_> = (0..threads as u64)
        .map(|part| {
            let seeds = seeds.clone();
            std::thread::spawn(move || {
                let (mut total, mut failed) = (Counts::default(), Vec::new());
                for seed in seeds.filter(|seed| seed % threads as u64 == part) {
                    match catch_unwind(AssertUnwindSafe(|| run(seed, Mutant::None))) {
                        Ok((counts, _)) => total.add(&counts),
                        Err(_) => {
                            println!("seed {seed} failed");
                            failed.push(seed);
                        }
                    }
                }
                (total, failed)
            })
        })
        .collect();
    for part in parts {
        let (counts, bad) = part.join().unwrap();
        total.add(&counts);
        failed.extend(bad);
    }
    let (count, minutes) = (seeds.end - seeds.start, began.elapsed().as_secs_f64() / 60.0);
    println!("{count} seeds, {:.0} a minute: {total:?}", count as f64 / minutes);
    failed.sort_unstable();
    assert!(failed.is_empty(), "{} seeds failed: {:?}", failed.len(), &failed[..failed.len().min(50)]);
    if count >= QUICK_SEEDS {
        total.were_tried();
    }
}

#[test]
fn seeds_that_found_something_stay_mended() {
    for seed in FOUND {
        run(*seed, Mutant::None);
    }
}

#[test]
fn one_seed_gives_one_run() {
    for seed in [3, 7] {
        assert_eq!(run(seed, Mutant::None), run(seed, Mutant::None));
    }
    assert_ne!(run(7, Mutant::None).1, run(8, Mutant::None).1);
}

/// Each deliberate bug must be found within a few seeds. Otherwise the runs above prove nothing.
#[test]
fn every_mutant_is_found() {
    let mutants = [
        Mutant::UnconfirmedRefusals,
        Mutant::LocalReads,
        Mutant::AnswersBeforeSync,
        Mutant::AnyClock,
        Mutant::AnyDisk,
        Mutant::KeepsUnits,
    ];
    let found = |mutant: Mutant| {
        let seed = (0..150).find(|seed| catch_unwind(AssertUnwindSafe(|| run(*seed, mutant))).is_err());
        (mutant, seed)
    };
    let found = quietly(|| mutants.map(found));
    println!("first found by seed: {found:?}");
    let unfound: Vec<_> = found.iter().filter(|(_, seed)| seed.is_none()).collect();
    assert!(unfound.is_empty(), "not found: {unfound:?}");
}

/// A machine is starved of processor time: each replica hears its peers only a few times a second, while its ticks keep counting.
#[test]
fn a_starved_group_keeps_its_leader() {
    let terms = |mutant: Mutant| {
        let (mut world, mut clients) = (World::new(1, 3, mutant), Clients::default());
        world.set_up(&mut clients);
        let term =
            |world: &World| world.nodes.values().filter_map(|node| Some(node.replica.as_ref()?.status().term)).max();
        let (before, answered) = (term(&world).unwrap(), world.counts.answered);
        world.hears_every = 30;
        for _ in 0..3_000 {
            clients.ask(&mut world);
            world.advance(&mut clients);
        }
        (term(&world).unwrap() - before, world.counts.answered - answered)
    };
    let (moved, answered) = terms(Mutant::None);
    assert!(moved == 0 && answered > 20, "{moved} elections, {answered} answers");
    let (moved, _) = terms(Mutant::CountsStarvedTicks);
    assert!(moved > 0, "no election: it shows nothing");
}

/// Raft probes a peer that was reported unreachable until the peer acknowledges a new entry. An idle group writes none.
#[test]
fn an_idle_group_promotes_a_learner_that_was_briefly_unreachable() {
    let (mut world, mut clients) = (World::new(1, 3, Mutant::None), Clients::default());
    world.set_up(&mut clients);
    let mut rest = |world: &mut World| (0..300).for_each(|_| world.advance(&mut clients));
    rest(&mut world);
    let id = nemesis::add_learner(&mut world).expect("the leader takes a learner");
    rest(&mut world);
    let leader = world.leader().unwrap();
    world.nodes.get_mut(&leader).unwrap().replica.as_mut().unwrap().report_unreachable(id);
    rest(&mut world);
    assert!(world.change_members(&Change::Promote { id, instead_of: None }));
}

/// Silences the panics that are expected here. Panics of other tests are still printed.
fn quietly<T>(act: impl FnOnce() -> T) -> T {
    static HOOK: Once = Once::new();
    thread_local!(static QUIET: Cell<bool> = const { Cell::new(false) });
    HOOK.call_once(|| {
        let loud = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |what| {
            if !QUIET.get() {
                loud(what);
            }
        }));
    });
    QUIET.set(true);
    let done = act();
    QUIET.set(false);
    done
}

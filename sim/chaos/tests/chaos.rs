//! Tests whole networks from seeds: a quick run, regression seeds, the same run twice, and deliberate bugs.
//!
//! To run more seeds: `stockmesh-sim chaos --seeds 0..10000`.

use std::sync::atomic::AtomicBool;

use stockmesh_chaos::{Mutant, Outcome, Plan, Report, run, run_seed};

/// Seeds of the quick run.
const QUICK: u64 = 50;
/// Faulty steps of a quick seed, fewer than the command's default.
const QUICK_STEPS: i64 = 200;
/// Seeds within which each deliberate bug must be found.
const MUTANT_SEEDS: u64 = 100;
const MUTANT_STEPS: i64 = 400;
/// Regression seeds and their steps: see the file.
const FOUND: &str = include_str!("chaos-seeds.txt");

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn shown(outcome: &Outcome) -> String {
    let broken =
        outcome.broken.as_ref().map(|(step, broken)| format!("{} in step {step}: {}", broken.invariant, broken.what));
    format!("seed {}: {}", outcome.seed, broken.unwrap_or_default())
}

#[test]
fn seeds_hold_every_guarantee() {
    let plan = Plan { faulty_steps: QUICK_STEPS, ..Plan::default() };
    let (mut report, mut broken) = (Report::default(), Vec::new());
    let took = run(0..QUICK, None, &plan, threads(), &AtomicBool::new(false), |outcome| {
        if outcome.broken.is_some() {
            println!("{}", shown(&outcome));
            broken.push(shown(&outcome));
        } else {
            report.add(&outcome);
        }
    });
    report.close(&plan, took, 5);
    println!("{}", report.text());
    assert!(broken.is_empty(), "{} seeds failed:\n{}", broken.len(), broken.join("\n"));
}

#[test]
fn seeds_that_found_something_stay_mended() {
    for line in FOUND.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty()) {
        let seed = line.split_whitespace().next().and_then(|seed| seed.parse().ok()).expect("a seed begins each line");
        let outcome = run_seed(seed, &Plan::default(), false);
        assert_eq!(outcome.broken, None, "{line}");
    }
}

#[test]
fn one_seed_gives_one_run() {
    let plan = Plan { faulty_steps: 300, ..Plan::default() };
    let (one, other) = (run_seed(3, &plan, true), run_seed(3, &plan, true));
    assert_eq!(one, other, "the same seed, and another run");
    assert!(one.lines.len() > 100, "a trace that can be read");
    assert_ne!(one.hash, run_seed(4, &plan, false).hash);
}

/// Each deliberate bug must be found within a few seeds, by a guarantee meant for it. Otherwise the runs above prove nothing. `STOCKMESH_MUTANT`
/// selects a single bug.
#[test]
fn every_mutant_is_found() {
    let only = std::env::var("STOCKMESH_MUTANT").ok();
    let tried =
        Mutant::ALL.iter().filter(|(mutant, _)| only.as_ref().is_none_or(|only| format!("{mutant:?}") == *only));
    let mut others = Vec::new();
    let found = tried.map(|(mutant, guarantees)| {
        let mutant = *mutant;
        let plan = Plan { mutant, faulty_steps: MUTANT_STEPS, ..Plan::default() };
        let mut seeds = (0..MUTANT_SEEDS).map(|seed| run_seed(seed, &plan, false));
        let first = seeds.find_map(|outcome| {
            let (_, broken) = outcome.broken.as_ref()?;
            if !guarantees.contains(&broken.invariant) {
                others.push(format!("{mutant:?}: {}", shown(&outcome)));
                return None;
            }
            Some((outcome.seed, broken.invariant))
        });
        (mutant, first)
    });
    let found: Vec<_> = found.collect();
    println!("found by: {found:#?}");
    let unfound: Vec<Mutant> = found.iter().filter(|(_, first)| first.is_none()).map(|(mutant, _)| *mutant).collect();
    assert!(unfound.is_empty(), "not found within {MUTANT_SEEDS} seeds: {unfound:?}; found instead: {others:#?}");
}

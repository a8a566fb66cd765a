//! Tests whole networks from seeds: a quick run, regression seeds, the same run twice, and deliberate bugs.
//!
//! `STOCKMESH_THOROUGH=1` runs the long form. To run still more seeds: `stockmesh-sim chaos --seeds 0..10000`.

use std::sync::atomic::AtomicBool;

use stockmesh_chaos::{BudgetMutant, Mutant, Outcome, Plan, Report, run, run_budgets, run_seed};

/// Seeds of the quick run, in its short and its long form.
const QUICK: u64 = 12;
const QUICK_THOROUGH: u64 = 50;
/// Regression seeds of the short form, from the end of their file.
const NEWEST_FOUND: usize = 6;
/// Faulty steps of a quick seed, fewer than the command's default.
const QUICK_STEPS: i64 = 200;
/// Seeds within which each deliberate bug must be found.
const MUTANT_SEEDS: u64 = 100;
const MUTANT_STEPS: i64 = 400;
/// Regression seeds and their steps: see the file.
const FOUND: &str = include_str!("chaos-seeds.txt");
/// Seeds that found each deliberate bug last time: see the file.
const MUTANT_SEEDS_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/mutant-seeds.txt");

fn is_thorough() -> bool {
    std::env::var_os("STOCKMESH_THOROUGH").is_some()
}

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
    let seeds = if is_thorough() { QUICK_THOROUGH } else { QUICK };
    // CI derives this from the sources. Fixed seeds would never meet a fault that only a few seeds in a hundred have.
    let first: u64 = std::env::var("PROPTEST_RNG_SEED").map_or(0, |seed| seed.parse::<u64>().unwrap() % (1 << 32));
    let took = run(first..first + seeds, None, &plan, threads(), &AtomicBool::new(false), |outcome| {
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
    let newest_first = FOUND.lines().rev().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    for line in newest_first.take(if is_thorough() { usize::MAX } else { NEWEST_FOUND }) {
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
    let known = std::fs::read_to_string(MUTANT_SEEDS_FILE).unwrap();
    let (mut found, mut unfound, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for (mutant, guarantees) in tried {
        let name = format!("{mutant:?} {} ", guarantees.join(","));
        let start = known.lines().find_map(|line| line.strip_prefix(&name)).map_or(0, |seed| seed.parse().unwrap());
        let plan = Plan { mutant: *mutant, faulty_steps: MUTANT_STEPS, ..Plan::default() };
        let seed = (start..MUTANT_SEEDS).chain(0..start).find(|seed| {
            let outcome = run_seed(*seed, &plan, false);
            let Some((_, broken)) = &outcome.broken else { return false };
            let is_meant = guarantees.contains(&broken.invariant);
            if !is_meant {
                others.push(format!("{mutant:?}: {}", shown(&outcome)));
            }
            is_meant
        });
        match seed {
            Some(seed) => found.push(format!("{name}{seed}")),
            None => unfound.push(mutant),
        }
    }
    println!("found by:\n{}", found.join("\n"));
    assert!(unfound.is_empty(), "not found within {MUTANT_SEEDS} seeds: {unfound:?}; found instead: {others:#?}");
    if only.is_none() && std::env::var_os("STOCKMESH_WRITE_SEEDS").is_some() {
        let header = known.lines().filter(|line| line.starts_with('#')).map(str::to_owned);
        std::fs::write(MUTANT_SEEDS_FILE, header.chain(found).collect::<Vec<_>>().join("\n") + "\n").unwrap();
    }
}

#[test]
fn budgets_are_used_up_and_never_overspent() {
    let seeds = if is_thorough() { 3_000 } else { 120 };
    let given =
        (0..seeds).map(|seed| run_budgets(seed, None).unwrap_or_else(|broken| panic!("seed {seed}: {broken:?}")));
    println!("least percentage given: {:?}", given.min());
}

#[test]
fn every_mutant_of_budgets_is_found() {
    for (mutant, fault) in [
        (BudgetMutant::DeskFreesSilentLoans, "overspent"),
        (BudgetMutant::SiteShowsBeforeSync, "overspent"),
        (BudgetMutant::HoldsTimeOut, "overspent"),
        (BudgetMutant::LostFileInheritsLoan, "overspent"),
        (BudgetMutant::SiteIgnoresRecalls, "stranded"),
    ] {
        let finds = |seed| run_budgets(seed, Some(mutant)).is_err_and(|broken| broken.what.starts_with(fault));
        assert!((0..MUTANT_SEEDS).any(finds), "{mutant:?}");
    }
}

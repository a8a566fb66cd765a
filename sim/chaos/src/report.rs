//! The command line of the chaos simulation, and its report.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};

use super::kinds::{OF_FINANCE, OF_NODE};
use super::run::{Outcome, Plan, minimised, run, run_seed};
use super::trace::{Counts, Fault, Tally};
use super::watch::{Watch, ends_at_signal};

/// Seeds to simulate, and faults.
#[derive(clap::Args, Clone, Debug)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-sim chaos --seeds 0..1000
  stockmesh-sim chaos --minutes 30 --json > chaos.json
  stockmesh-sim chaos --replay 4711 | less

A seed that fails is run again with fewer faults and steps until only what is needed is left, and named with them.
Ctrl-C finishes the seeds under way and reports on what ran; a second one ends it at once.")]
pub struct ChaosArgs {
    /// Seeds from A up to, but not including, B
    #[arg(long, value_name = "A..B", default_value = "0..200", value_parser = seeds)]
    seeds: Range<u64>,
    /// Run from the first seed for this many minutes, however many seeds that takes
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=10_080))]
    minutes: Option<u64>,
    /// Run one seed, and print its events
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "minutes"])]
    replay: Option<u64>,
    /// Steps of 10 ms during which faults are injected
    #[arg(long, value_name = "N", default_value_t = 800, value_parser = clap::value_parser!(i64).range(0..=1_000_000))]
    steps: i64,
    /// Fail a seed if one step takes longer than this many seconds; the run then ends and names the seed
    #[arg(long, value_name = "SECONDS", default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    patience: u64,
    /// Seeds that run at the same time [default: the machine's threads]
    #[arg(long, value_name = "N")]
    threads: Option<usize>,
    /// Failing seeds to rerun with fewer faults and steps, until only the necessary ones remain; each takes a dozen runs
    #[arg(long, value_name = "N", default_value_t = MINIMISED)]
    least: usize,
    /// Print the report as JSON
    #[arg(long)]
    json: bool,
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let wrong = || format!("{text:?} is no range of seeds: write A..B, as in 0..1000");
    let (from, to) = text.split_once("..").ok_or_else(wrong)?;
    let range = from.parse().map_err(|_| wrong())?..to.parse().map_err(|_| wrong())?;
    if range.is_empty() { Err(format!("{text} holds no seed")) } else { Ok(range) }
}

impl ChaosArgs {
    /// Simulates, and prints the report. Returns true if every seed passed.
    #[must_use]
    pub fn run(&self) -> bool {
        let patience = Duration::from_secs(self.patience);
        let plan = Plan { faulty_steps: self.steps, patience, ..Plan::default() };
        if let Some(seed) = self.replay {
            return replay(seed, &plan);
        }
        let range = if self.minutes.is_some() { self.seeds.start..u64::MAX } else { self.seeds.clone() };
        let time = self.minutes.map(|minutes| Duration::from_secs(60 * minutes));
        let threads = self.threads.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from));
        let (mut report, mut watch) = (Report::default(), Watch::new(&range, time));
        let stop = ends_at_signal();
        let took = run(range, time, &plan, threads, &stop, |outcome| {
            report.add(&outcome);
            watch.ended(&outcome);
        });
        watch.finish();
        report.close(&plan, took, self.least);
        println!("{}", if self.json { format!("{:#}", report.json()) } else { report.text() });
        report.failed.is_empty()
    }
}

fn replay(seed: u64, plan: &Plan) -> bool {
    let outcome = run_seed(seed, plan, true);
    outcome.lines.iter().for_each(|line| println!("{line}"));
    println!("hash of the run: {:016x}", outcome.hash);
    match outcome.broken {
        None => println!("seed {seed}: everything held"),
        Some((step, ref broken)) => {
            println!("seed {seed} broke {} in step {step}: {}", broken.invariant, broken.what);
        }
    }
    outcome.broken.is_none()
}

/// A seed that failed.
#[derive(Clone, Debug)]
pub struct Failed {
    /// Seed.
    pub seed: u64,
    /// Step.
    pub step: i64,
    /// Guarantee.
    pub invariant: &'static str,
    /// The fault, in words.
    pub what: String,
    /// The smallest plan that still fails. Set for the first few failed seeds only.
    pub least: Option<Plan>,
}

/// Results of many seeds.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Seeds that ran.
    pub seeds: u64,
    /// Sums over all seeds.
    pub counts: Counts,
    /// How long it took.
    pub took: Duration,
    /// Seeds that failed.
    pub failed: Vec<Failed>,
}

/// Failing seeds that are minimised.
const MINIMISED: usize = 5;

impl Report {
    /// Counts one in.
    pub fn add(&mut self, outcome: &Outcome) {
        self.seeds += 1;
        self.counts.add(&outcome.counts);
        if let Some((step, broken)) = &outcome.broken {
            let (invariant, what) = (broken.invariant, broken.what.clone());
            self.failed.push(Failed { seed: outcome.seed, step: *step, invariant, what, least: None });
        }
    }

    /// Finishes the report: sorts the failed seeds, and minimises the first `least` of them.
    pub fn close(&mut self, plan: &Plan, took: Duration, least: usize) {
        self.took = took;
        self.failed.sort_by_key(|failed| failed.seed);
        for failed in self.failed.iter_mut().take(least) {
            failed.least = Some(minimised(failed.seed, plan, failed.invariant));
        }
    }

    fn broke(&self, invariants: &[&str]) -> usize {
        self.failed.iter().filter(|failed| invariants.contains(&failed.invariant)).count()
    }

    /// Numbers of seeds with lost acknowledged operations, oversold units, unbalanced books, and wrong refunds.
    #[must_use]
    pub fn headline(&self) -> [(&'static str, usize); 4] {
        [
            (
                "seeds with acknowledged operations lost",
                self.broke(&["acknowledged_kept", "applied_once", "losses_noticed"]),
            ),
            (
                "seeds with units oversold",
                self.broke(&["units_promised_once", "units_leave_once", "free_never_negative", "order_lines_add_up"]),
            ),
            (
                "seeds with books out of balance",
                self.broke(&["books_balance", "movements_posted_once", "units_in_books", "refunds_posted_once"]),
            ),
            (
                "seeds with money of customers astray",
                self.broke(&[
                    "accounts_agree",
                    "units_back_once",
                    "till_refunds_within_price",
                    "gift_cards_owed",
                    "cash_in_drawers",
                    "provider_cleared",
                    "refunds_owed",
                    "deposits_paid",
                ]),
            ),
        ]
    }

    fn simulated_days(&self) -> f64 {
        self.counts.simulated_ms as f64 / 86_400_000.0
    }

    fn per_second(&self) -> f64 {
        self.counts.simulated_ms as f64 / 1_000.0 / self.took.as_secs_f64().max(0.001)
    }

    fn seeds_per_minute(&self) -> f64 {
        self.seeds as f64 * 60.0 / self.took.as_secs_f64().max(0.001)
    }

    /// For people.
    #[must_use]
    pub fn text(&self) -> String {
        let Counts { faults, coordinator, node, finance, .. } = &self.counts;
        let mut out = format!(
            "{} seeds in {:.1} s: {:.0} seeds a minute; {:.1} simulated days, {:.0} simulated seconds a second\n\n",
            self.seeds,
            self.took.as_secs_f64(),
            self.seeds_per_minute(),
            self.simulated_days(),
            self.per_second()
        );
        // Writing to a string does not fail.
        let _ = writeln!(out, "faults");
        for fault in Fault::ALL {
            let _ = writeln!(out, "  {:<28}{:>10}", fault.name(), faults.get(&fault).copied().unwrap_or(0));
        }
        for (title, tallies, all) in [
            ("commands of the coordinator", coordinator, stockmesh_coordinator_core::COMMANDS),
            ("commands of nodes", node, OF_NODE),
            ("documents of finance", finance, OF_FINANCE),
        ] {
            let _ = writeln!(out, "\n{title:<30}{:>10}{:>10}{:>6}  refused, most often as", "tried", "done", "%");
            for (kind, Tally { tried, done, refused }) in tallies {
                let most = refused.iter().max_by_key(|(_, count)| **count);
                let most = most.map(|(reason, count)| format!("{reason} {count}")).unwrap_or_default();
                let share = 100 * done / (*tried).max(1);
                let _ = writeln!(out, "  {kind:<28}{tried:>10}{done:>10}{share:>6}  {most}");
            }
            let left_out: Vec<&str> = all.iter().copied().filter(|kind| !tallies.contains_key(kind)).collect();
            let _ = writeln!(out, "  left out: {} of {}: {}", left_out.len(), all.len(), left_out.join(", "));
        }
        let figures = [
            ("operations acknowledged", self.counts.acknowledged),
            ("log entries", self.counts.log_entries),
            ("snapshots installed", self.counts.snapshots_installed),
            ("facts posted", self.counts.facts_posted),
            ("journal entries", self.counts.journal_entries),
        ];
        out.push('\n');
        for (what, count) in figures {
            let _ = writeln!(out, "  {what:<42}{count:>10}");
        }
        for (what, count) in self.headline() {
            let _ = writeln!(out, "  {what:<42}{count:>10}");
        }
        let _ = write!(out, "\n{}", if self.failed.is_empty() { "every seed held" } else { "SEEDS FAILED" });
        for Failed { seed, step, invariant, what, least } in &self.failed {
            let _ = write!(out, "\n  seed {seed} broke {invariant} in step {step}: {what}");
            if let Some(least) = least {
                let _ = write!(out, "\n    least: --steps {}, with {:?}", least.faulty_steps, least.faults);
            }
        }
        out
    }

    /// For programs.
    #[must_use]
    pub fn json(&self) -> Value {
        let tallies = |of: &BTreeMap<&'static str, Tally>| -> Value {
            of.iter()
                .map(|(kind, Tally { tried, done, refused })| {
                    ((*kind).to_owned(), json!({"tried": tried, "done": done, "refused": refused}))
                })
                .collect::<serde_json::Map<_, _>>()
                .into()
        };
        let faults: serde_json::Map<_, _> =
            self.counts.faults.iter().map(|(fault, count)| (fault.name().to_owned(), json!(count))).collect();
        let headline: serde_json::Map<_, _> =
            self.headline().into_iter().map(|(what, count)| (what.to_owned(), json!(count))).collect();
        let failed: Vec<Value> = self
            .failed
            .iter()
            .map(|Failed { seed, step, invariant, what, least }| {
                json!({"seed": seed, "step": step, "invariant": invariant, "what": what, "least_steps": least.map(|least| least.faulty_steps)})
            })
            .collect();
        json!({
            "seeds": self.seeds,
            "seconds": self.took.as_secs_f64(),
            "seeds_per_minute": self.seeds_per_minute(),
            "simulated_days": self.simulated_days(),
            "simulated_seconds_per_second": self.per_second(),
            "faults": faults,
            "coordinator": tallies(&self.counts.coordinator),
            "node": tallies(&self.counts.node),
            "finance": tallies(&self.counts.finance),
            "operations_acknowledged": self.counts.acknowledged,
            "log_entries": self.counts.log_entries,
            "snapshots_installed": self.counts.snapshots_installed,
            "facts_posted": self.counts.facts_posted,
            "journal_entries": self.counts.journal_entries,
            "headline": headline,
            "failed": failed,
        })
    }
}

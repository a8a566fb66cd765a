//! Report of a load test: a table, JSON, and a page.
//!
//! Must not know: the network. This module only formats the findings of other modules.

use std::path::Path;

use anyhow::Context as _;
use maud::{DOCTYPE, Html, html};
use serde_json::{Value, json};
use stockmesh_service::output::{OutputFormat, Table, print};

use super::live::{Sample, Seen};
use super::measure::{Kind, Measured};
use super::scenario::Scenario;
use super::verdict::Verdict;
use crate::bench::Hardware;
use crate::checks;
use crate::report::charts::{Mark, bars_over_time, line_over_time, named_bars};
use crate::report::html::{self, STYLE, card};
use crate::report::{grouped, json as report_json, summary};

/// One run of a scenario.
pub struct Run {
    /// Outcomes of its requests.
    pub measured: Measured,
    /// Observations during the run: events, and the lag of nodes and books.
    pub seen: Seen,
    /// Verdicts on the scenario's limits.
    pub verdicts: Vec<Verdict>,
    /// Faults found at the end: acknowledged orders that are missing, replicas that differ.
    pub broken: Vec<String>,
    /// Verdicts of the demo's checks on a whole network; empty where only a group was loaded.
    pub checks: Vec<checks::Verdict>,
}

impl Run {
    /// Nothing is wrong.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        self.wrong().is_empty()
    }

    /// Every problem except broken limits, one line each.
    fn wrong(&self) -> Vec<String> {
        let failed = self.checks.iter().filter(|verdict| !verdict.findings.passed()).map(|verdict| {
            let first = verdict.findings.violations.first().map_or("", String::as_str);
            format!("{}: {} violations, first {first}", verdict.check.name, verdict.findings.violation_count)
        });
        self.broken.iter().chain(self.measured.wrong.keys()).cloned().chain(failed).collect()
    }

    /// Nothing is wrong, and every limit holds.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.is_sound() && self.verdicts.iter().all(|verdict| verdict.passed)
    }
}

/// One step of a search for the knee.
pub struct Probe {
    /// Orders a second.
    pub rate: f64,
    /// The run.
    pub run: Run,
}

/// Figures of PostgreSQL on the same machine, as `tests/benchmarks/pgbench.py` writes them.
#[derive(serde::Deserialize, serde::Serialize)]
pub struct Beside {
    /// Its version.
    pub postgresql: String,
    /// Orders a second, at the best number of clients.
    pub best: f64,
}

impl Beside {
    /// Reads the figures of a file.
    ///
    /// # Errors
    /// A file that can't be read, or has other content.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let text = std::fs::read_to_string(path).with_context(|| format!("{} can't be read", path.display()))?;
        let read: Self = serde_json::from_str(&text)
            .with_context(|| format!("{} has no figures of `tests/benchmarks/pgbench.py --json`", path.display()))?;
        anyhow::ensure!(read.best > 0.0, "{}: \"best\" is not above 0", path.display());
        Ok(read)
    }

    /// A sentence that compares these figures with our rate.
    fn said(&self, knee: f64) -> String {
        let Self { postgresql, best } = self;
        format!(
            "PostgreSQL {postgresql} on this machine, without replicas: {best:.0} orders/s; this is {:.1} times as many",
            knee / best
        )
    }
}

/// Everything that is reported.
pub struct Report {
    /// The scenario as it was run.
    pub scenario: Scenario,
    /// Seed of every draw.
    pub seed: u64,
    /// Network that was loaded.
    pub target: String,
    /// Machine and build of the load.
    pub hardware: Hardware,
    /// Runs of the scenario.
    pub runs: Vec<Run>,
    /// Steps of the search for the knee, by rate.
    pub probes: Vec<Probe>,
    /// PostgreSQL's figures, to compare with the knee.
    pub beside: Option<Beside>,
}

fn rate_of(measured: &Measured, seconds: f64, kind: Kind) -> (f64, f64) {
    let figures = measured.of(kind);
    (figures.offered as f64 / seconds, figures.done as f64 / seconds)
}

/// Shows the lag of a whole network's nodes and books.
fn behind(seen: &Seen, marks: &[Mark]) -> Html {
    let line = |part: fn(&Sample) -> u64| {
        seen.samples.iter().map(|sample| (sample.at, part(sample) as f64)).collect::<Vec<_>>()
    };
    let mut furthest: Vec<(String, f64)> = seen
        .furthest
        .iter()
        .filter(|(_, entries)| **entries > 0)
        .map(|(feed, entries)| (feed.clone(), *entries as f64))
        .collect();
    furthest.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    html! {
        @if !seen.samples.is_empty() {
            (line_over_time("Work that nodes have not taken in yet, entries", &line(|sample| sample.to_nodes), marks))
            (line_over_time("Facts that the coordinator has not taken in yet, entries", &line(|sample| sample.to_coordinator), marks))
            (line_over_time("Facts that finance has not posted yet, entries", &line(|sample| sample.to_finance), marks))
            (line_over_time("Open tasks at nodes", &line(|sample| sample.open_tasks), marks))
            (named_bars("Feeds whose readers were behind, at their furthest", " entries", &furthest))
        }
    }
}

impl Report {
    /// Whether every run passed or, in a search for the knee, some rate did.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.runs.iter().all(Run::passed)
            && self.probes.iter().all(|probe| probe.run.is_sound())
            && (self.probes.is_empty() || self.knee().is_some())
    }

    /// The highest rate that kept the limits, orders a second.
    #[must_use]
    pub fn knee(&self) -> Option<f64> {
        self.probes.iter().filter(|probe| probe.run.passed()).map(|probe| probe.rate).reduce(f64::max)
    }

    /// Prints tables.
    pub fn print(&self) {
        let seconds = self.scenario.seconds();
        for (n, run) in self.runs.iter().enumerate() {
            println!("\nrun {} of {}", n + 1, self.runs.len());
            let mut table = Table::new(&[
                "requests",
                "offered/s",
                "done/s",
                "p50 ms",
                "p99 ms",
                "p99.9 ms",
                "max ms",
                "refused",
                "failed",
            ]);
            for kind in Kind::ALL {
                let figures = run.measured.of(kind);
                if figures.offered == 0 {
                    continue;
                }
                let (offered, done) = rate_of(&run.measured, seconds, kind);
                let ms = |quantile| format!("{:.1}", figures.ms(quantile));
                let mut row = vec![kind.name().to_owned(), format!("{offered:.1}"), format!("{done:.1}")];
                row.extend([ms(0.5), ms(0.99), ms(0.999), ms(1.0)]);
                row.extend([figures.refused.to_string(), figures.failed.to_string()]);
                table.push(row);
            }
            print(OutputFormat::Table, &table, &Value::Null);
            for (at, what) in &run.seen.events {
                println!("  {at:.1} s: {what}");
            }
            for (why, count) in &run.measured.reasons {
                println!("  {why}: {}", grouped(*count));
            }
            for Verdict { what, limit, reached, passed } in &run.verdicts {
                println!("  {} {what}: {reached:.2}, limit {limit}", if *passed { "kept  " } else { "BROKEN" });
            }
            for what in run.broken.iter().chain(run.measured.wrong.keys()) {
                println!("  WRONG {what}");
            }
            if !run.checks.is_empty() {
                let mut text = String::new();
                // Writing to a String can't fail.
                let _ = summary::checks(&mut text, &run.checks);
                print!("{text}");
            }
        }
        if !self.probes.is_empty() {
            let mut table = Table::new(&["orders/s", "done/s", "p50 ms", "p99 ms", "p99.9 ms", "failed %", "limits"]);
            for Probe { rate, run } in &self.probes {
                let orders = run.measured.of(Kind::Place);
                let mut row =
                    vec![format!("{rate:.0}"), format!("{:.0}", orders.done as f64 / self.scenario.seconds())];
                row.extend([0.5, 0.99, 0.999].map(|quantile| format!("{:.1}", orders.ms(quantile))));
                row.push(format!("{:.2}", run.measured.failed_percent()));
                row.push(if run.passed() { "kept" } else { "broken" }.to_owned());
                table.push(row);
            }
            println!();
            print(OutputFormat::Table, &table, &Value::Null);
            for Probe { rate, run } in &self.probes {
                run.wrong().iter().for_each(|what| println!("  WRONG at {rate:.0} orders/s: {what}"));
            }
            match self.knee() {
                Some(rate) => {
                    println!("the highest rate that keeps the limits: {rate:.0} orders/s");
                    self.beside.iter().for_each(|beside| println!("{}", beside.said(rate)));
                }
                None => println!("no rate that was tried keeps the limits"),
            }
        }
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        println!("\nload on {processors} x {processor}, {memory_gib} GiB, Linux {kernel}; build: {build}");
        println!("loaded: {}", self.target);
    }

    /// As JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        let run = |run: &Run| {
            let kinds: serde_json::Map<String, Value> = Kind::ALL
                .into_iter()
                .map(|kind| {
                    let figures = run.measured.of(kind);
                    let at = |quantile: f64| figures.latency_us.value_at_quantile(quantile);
                    let latency =
                        json!({ "p50": at(0.5), "p90": at(0.9), "p99": at(0.99), "p999": at(0.999), "max": at(1.0) });
                    let value = json!({
                        "offered": figures.offered, "done": figures.done, "refused": figures.refused,
                        "failed": figures.failed, "latency_us": latency,
                    });
                    (kind.name().replace(' ', "_"), value)
                })
                .collect();
            let column_s = run.measured.column_us as f64 / 1e6;
            let columns: Vec<Value> = run.measured.columns.iter().map(|column| {
                let at = |quantile: f64| column.latency_us.value_at_quantile(quantile);
                json!({ "offered": column.offered, "placed": column.placed, "failed": column.failed, "p50_us": at(0.5), "p99_us": at(0.99) })
            }).collect();
            let verdicts: Vec<Value> = run.verdicts.iter().map(|verdict| {
                json!({ "what": verdict.what, "limit": verdict.limit, "reached": verdict.reached, "passed": verdict.passed })
            }).collect();
            let events: Vec<Value> =
                run.seen.events.iter().map(|(at, what)| json!({ "at_s": at, "what": what })).collect();
            let behind: Vec<Value> = run.seen.samples.iter().map(|Sample { at, to_nodes, to_coordinator, to_finance, open_tasks }| {
                json!({ "at_s": at, "to_nodes": to_nodes, "to_coordinator": to_coordinator, "to_finance": to_finance, "open_tasks": open_tasks })
            }).collect();
            json!({
                "passed": run.passed(), "kinds": kinds, "column_s": column_s, "columns": columns, "verdicts": verdicts,
                "reasons": run.measured.reasons, "wrong": run.measured.wrong, "broken": run.broken, "events": events,
                "checks": report_json::checks(&run.checks), "entries_behind": behind,
                "furthest_behind": run.seen.furthest,
            })
        };
        let probes: Vec<Value> = self
            .probes
            .iter()
            .map(|probe| json!({ "orders_per_second": probe.rate, "run": run(&probe.run) }))
            .collect();
        json!({
            "passed": self.passed(),
            "scenario": self.scenario,
            "seed": self.seed,
            "target": self.target,
            "version": env!("CARGO_PKG_VERSION"),
            "hardware": {
                "processor": processor, "processors": processors, "memory_gib": memory_gib, "kernel": kernel, "build": build,
            },
            "runs": self.runs.iter().map(run).collect::<Vec<_>>(),
            "probes": probes,
            "knee_orders_per_second": self.knee(),
            "beside": self.beside,
        })
    }

    /// One self-contained page.
    #[must_use]
    pub fn page(&self) -> String {
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { "Stockmesh load: " (self.scenario.name) }
                    style { (Html::from_already_escaped_const(STYLE)) }
                }
                body {
                    h1 { "Load: " (self.scenario.name) " "
                        @if self.passed() { span.verdict { "limits kept" } } @else { span class="verdict failed" { "limits broken" } } }
                    p.soft { (self.scenario.about) ". Loaded: " (self.target) ". Seed " (self.seed) "." }
                    p.soft { "Latency counts from the intended start of a request, which is fixed before the run. Load from "
                        (processors) " x " (processor) ", " (memory_gib) " GiB, Linux " (kernel) "; Stockmesh " (env!("CARGO_PKG_VERSION")) ", build: " (build) "." }
                    @for (n, run) in self.runs.iter().enumerate() {
                        h2 { "Run " (n + 1) " of " (self.runs.len()) }
                        (self.run(run))
                    }
                    @if !self.probes.is_empty() { (self.knee_section()) }
                    h2 { "Scenario" }
                    pre { (toml::to_string(&self.scenario).unwrap_or_default()) }
                }
            }
        };
        page.into_string()
    }

    fn run(&self, run: &Run) -> Html {
        let seconds = self.scenario.seconds();
        let orders = run.measured.of(Kind::Place);
        let (offered, done) = rate_of(&run.measured, seconds, Kind::Place);
        let column_s = run.measured.column_us as f64 / 1e6;
        let mut marks: Vec<Mark> = Vec::new();
        let mut begins = 0.0;
        for phase in &self.scenario.phases {
            marks.push(Mark { at: begins, what: phase.name.clone() });
            begins += phase.seconds;
        }
        // Events of the warm-up stand at the beginning.
        marks.extend(run.seen.events.iter().map(|(at, what)| Mark { at: at.max(0.0), what: what.clone() }));
        let rates = |part: fn(&super::measure::Column) -> u64| {
            run.measured
                .columns
                .iter()
                .map(|column| (part(column) as f64 / column_s).round() as u64)
                .collect::<Vec<_>>()
        };
        let latency = |quantile: f64| {
            let point = |(n, column): (usize, &super::measure::Column)| {
                (n as f64 * column_s, column.latency_us.value_at_quantile(quantile) as f64 / 1e3)
            };
            run.measured.columns.iter().enumerate().map(point).collect::<Vec<_>>()
        };
        let percentiles =
            [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999), ("p99.99", 0.9999), ("longest", 1.0)]
                .map(|(name, quantile)| (name.to_owned(), orders.ms(quantile)));
        html! {
            div.cards {
                (card("orders offered", &format!("{offered:.1}/s"), &grouped(orders.offered)))
                (card("orders placed", &format!("{done:.1}/s"), &grouped(orders.done)))
                (card("latency, median", &format!("{:.1} ms", orders.ms(0.5)), &format!("p99 {:.1} ms", orders.ms(0.99))))
                (card("failed", &format!("{:.2} %", run.measured.failed_percent()), "of all requests"))
            }
            div.scroll { table {
                thead { tr { th { "limit" } th.n { "stated" } th.n { "reached" } th { "" } } }
                tbody {
                    @for verdict in &run.verdicts {
                        tr { td { (verdict.what) } td.n { (verdict.limit) } td.n { (format!("{:.2}", verdict.reached)) }
                            td { @if verdict.passed { span.good { "kept" } } @else { span.bad { "broken" } } } }
                    }
                    @for what in run.broken.iter().chain(run.measured.wrong.keys()) {
                        tr { td { (what) } td.n {} td.n {} td { span.bad { "wrong" } } }
                    }
                }
            } }
            (bars_over_time("Orders offered a second", &rates(|column| column.offered), column_s, &marks))
            (bars_over_time("Orders placed a second", &rates(|column| column.placed), column_s, &marks))
            (line_over_time("Latency of orders, p50, ms", &latency(0.5), &marks))
            (line_over_time("Latency of orders, p99, ms", &latency(0.99), &marks))
            (bars_over_time("Requests failed a second", &rates(|column| column.failed), column_s, &marks))
            (self::behind(&run.seen, &marks))
            (named_bars("Latency of orders by percentile", " ms", &percentiles))
            div.scroll { table {
                thead { tr { th { "requests" } th.n { "offered" } th.n { "done" } th.n { "refused" } th.n { "failed" } th.n { "p50 ms" } th.n { "p99 ms" } th.n { "longest ms" } } }
                tbody {
                    @for kind in Kind::ALL {
                        @let figures = run.measured.of(kind);
                        @if figures.offered > 0 {
                            tr { td { (kind.name()) } td.n { (grouped(figures.offered)) } td.n { (grouped(figures.done)) }
                                td.n { (grouped(figures.refused)) } td.n { (grouped(figures.failed)) }
                                td.n { (format!("{:.1}", figures.ms(0.5))) } td.n { (format!("{:.1}", figures.ms(0.99))) } td.n { (format!("{:.1}", figures.ms(1.0))) } }
                        }
                    }
                    @for (why, count) in &run.measured.reasons { tr { td { (why) } td.n { (grouped(*count)) } td colspan="6" {} } }
                }
            } }
            @if !run.checks.is_empty() { (html::checks(&run.checks)) }
        }
    }

    fn knee_section(&self) -> Html {
        let row = |probe: &Probe| (format!("{:.0}/s", probe.rate), probe.run.measured.of(Kind::Place).ms(0.99));
        let mut probes: Vec<&Probe> = self.probes.iter().collect();
        probes.sort_by(|a, b| a.rate.total_cmp(&b.rate));
        html! {
            h2 { "Knee" }
            p { @match self.knee() {
                Some(rate) => { "The highest rate that keeps the limits: " b { (format!("{rate:.0}")) } " orders a second."
                    @if let Some(beside) = &self.beside { " " (beside.said(rate)) "." }
                }
                None => { "No rate that was tried keeps the limits." }
            } }
            (named_bars("Latency of orders by offered rate, p99", " ms", &probes.iter().map(|probe| row(probe)).collect::<Vec<_>>()))
            div.scroll { table {
                thead { tr { th.n { "orders/s" } th.n { "done/s" } th.n { "p50 ms" } th.n { "p99 ms" } th.n { "failed %" } th { "limits" } } }
                tbody { @for probe in &probes {
                    @let orders = probe.run.measured.of(Kind::Place);
                    tr { td.n { (format!("{:.0}", probe.rate)) } td.n { (format!("{:.0}", orders.done as f64 / self.scenario.seconds())) }
                        td.n { (format!("{:.1}", orders.ms(0.5))) } td.n { (format!("{:.1}", orders.ms(0.99))) }
                        td.n { (format!("{:.2}", probe.run.measured.failed_percent())) }
                        td { @if probe.run.passed() { span.good { "kept" } } @else { span.bad { "broken" } } } }
                } }
            } }
            @for probe in &probes {
                @for what in probe.run.wrong() { p.bad { (format!("{:.0} orders/s: ", probe.rate)) (what) } }
            }
        }
    }
}

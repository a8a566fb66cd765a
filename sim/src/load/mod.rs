//! Loads a network as its users would: requests start at their intended times, without waiting for earlier requests.
//!
//! ```text
//!   scenario.rs  requests and limits: TOML; mix.rs, events.rs               (pure)
//!   schedule.rs  intended start of each request                             (pure)
//!   orders.rs    orders by number                                           (pure)
//!   drive.rs     sends them                     target.rs  the receiver
//!   whole.rs     starts a whole network, injects faults                     floor.rs  its nodes
//!   measure.rs   counts and latency             verdict.rs limit checks     (both pure)
//!   live.rs      live progress                  report.rs  tables, JSON, page
//! ```
//!
//! Open loop: a server that stalls does not slow the load down, and latency counts from the intended start. [`crate::bench`] is the
//! closed-loop counterpart, and measures the highest rate of a group.

mod drive;
mod events;
mod floor;
mod live;
mod measure;
mod mix;
mod orders;
mod report;
mod scenario;
mod schedule;
mod target;
mod verdict;
mod whole;

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use tokio::time::Instant;

use crate::bench::Hardware;
use crate::checks;
use crate::demo::DemoResult;
use crate::network::Network;
use drive::{Drive, Progress};
use floor::Floor;
use live::{Seen, Watch};
use measure::Measured;
use orders::Orders;
pub use report::Report;
use report::{Beside, Probe, Run};
pub use scenario::Scenario;
use schedule::Schedule;
use target::{Target, TargetArgs, WHOLE};

/// Precision of the search for the knee. The lowest rate that breaks a limit is within this factor of the highest rate that does not.
const NEAR: f64 = 1.1;

/// Network to load, and scenario.
#[derive(clap::Args, Clone, Debug)]
#[command(after_long_help = "EXAMPLES:
  stockmesh-sim load --list
  stockmesh-sim load --scenario holiday --report holiday.html
  stockmesh-sim load --show flash-sale > mine.toml; stockmesh-sim load --scenario mine.toml --scale 0.5
  stockmesh-sim load --scenario center-down --repeat 1 --report down.html
  stockmesh-sim load --scenario steady --find-knee --from 100 --to 5000
  python3 -m tests.benchmarks.pgbench --json pg.json; stockmesh-sim load --scenario orders --find-knee --from 1000 --to 20000 --beside pg.json --report knee.html
  stockmesh-sim load --scenario steady --address 10.0.0.1:7101,10.0.0.2:7101 --tls-ca ca.pem --tls-cert me.pem --tls-key me-key.pem

The orders are real to the network that takes them: load one that is there to be tested.")]
pub struct LoadArgs {
    /// A built-in scenario (--list), or a TOML file
    #[arg(long, value_name = "NAME|FILE", default_value = "steady")]
    scenario: String,
    /// List the built-in scenarios
    #[arg(long)]
    list: bool,
    /// Print a built-in scenario as TOML, for editing
    #[arg(long, value_name = "NAME", conflicts_with = "list")]
    show: Option<String>,
    /// Start and load a whole network, with nodes and finance, even if the scenario needs none
    #[arg(long, conflicts_with = "address")]
    whole: bool,
    /// Multiply every rate of the scenario
    #[arg(long, value_name = "FACTOR", default_value_t = 1.0)]
    scale: f64,
    /// Runs of the scenario, one after the other
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=100))]
    repeat: u32,
    /// Seed of all random choices
    #[arg(long, value_name = "S", default_value_t = 1)]
    seed: u64,
    /// Search for the knee: the highest steady order rate that keeps the scenario's limits
    #[arg(long)]
    find_knee: bool,
    /// Where the search begins, orders a second
    #[arg(long, value_name = "RATE", default_value_t = 100.0, requires = "find_knee")]
    from: f64,
    /// Highest rate that the search tries
    #[arg(long, value_name = "RATE", default_value_t = 10_000.0, requires = "find_knee")]
    to: f64,
    /// How long each rate is held
    #[arg(long, value_name = "SECONDS", default_value_t = 10, requires = "find_knee", value_parser = clap::value_parser!(u32).range(1..=3_600))]
    probe_seconds: u32,
    /// Compare the knee with PostgreSQL on this machine: the figures of `python3 -m tests.benchmarks.pgbench --json FILE`
    #[arg(long, value_name = "FILE", requires = "find_knee")]
    beside: Option<PathBuf>,
    /// Clients, each with its own connections
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=256))]
    connections: u32,
    /// Maximum requests in flight; further requests wait, and the wait counts as latency
    #[arg(long, value_name = "N", default_value_t = 4_096, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    in_flight: u32,
    /// How long a request is tried, over all replicas
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    deadline: u64,
    #[command(flatten)]
    target: TargetArgs,
    /// Write the report, one HTML page
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the figures as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl LoadArgs {
    /// Handles the options that need no network. Returns `false` if a load test must run.
    ///
    /// # Errors
    /// An unknown name.
    pub fn answers(&self) -> anyhow::Result<bool> {
        if self.list {
            for (name, _) in Scenario::built_in() {
                println!("{name:<14}{}", Scenario::named(name)?.about);
            }
        } else if let Some(name) = &self.show {
            let found = Scenario::built_in().iter().find(|(built_in, _)| built_in == name);
            let (_, text) =
                found.with_context(|| format!("no scenario of the program is called {name}: see --list"))?;
            print!("{text}");
        }
        Ok(self.list || self.show.is_some())
    }
}

/// Loads a network, and reports.
///
/// # Errors
/// An invalid scenario, a network that does not answer, a file that can't be written.
pub async fn run(args: &LoadArgs) -> anyhow::Result<Report> {
    anyhow::ensure!(args.scale > 0.0 && args.scale.is_finite(), "--scale must be above 0");
    anyhow::ensure!(
        args.from >= 1.0 && args.from < args.to && args.to.is_finite(),
        "--from must be below --to, and 1 at least"
    );
    let beside = args.beside.as_deref().map(Beside::read).transpose()?;
    let mut scenario = Scenario::named(&args.scenario)?.scaled(args.scale);
    if args.whole {
        scenario.network.get_or_insert_default();
    }
    if let (Some(network), Some(items)) = (&mut scenario.network, args.target.items) {
        network.items = items;
    }
    if !args.find_knee {
        scenario = scenario.checked().context("with --scale, --items and --whole")?;
    }
    anyhow::ensure!(
        scenario.network.is_none() || args.target.address.is_empty(),
        "scenario {} needs a network of our own, with nodes: leave --address out",
        scenario.name
    );
    // A whole network is started for each run: its stock and books are checked to the unit and to the cent.
    let target = match scenario.network {
        Some(_) => None,
        None => Some(Arc::new(Target::open(&args.target).await?)),
    };
    let what = target.as_ref().map_or_else(|| WHOLE.to_owned(), |target| target.what.clone());
    let mut loader = Loader { args, target, runs: 0 };
    let (mut runs, mut probes) = (Vec::new(), Vec::new());
    if args.find_knee {
        scenario = scenario.at_rate(args.from, f64::from(args.probe_seconds));
        probes = loader.search(&scenario).await?;
    } else {
        for n in 0..args.repeat {
            eprintln!("run {} of {}: {}", n + 1, args.repeat, scenario.about);
            runs.push(loader.once(&scenario).await?);
        }
    }
    let report = Report { scenario, seed: args.seed, target: what, hardware: Hardware::read(), runs, probes, beside };
    let write = |path: &PathBuf, text: String| {
        std::fs::write(path, text).with_context(|| format!("{} can't be written", path.display()))
    };
    if let Some(path) = &args.json {
        write(path, serde_json::to_string_pretty(&report.json())?)?;
    }
    if let Some(path) = &args.report {
        write(path, report.page())?;
    }
    Ok(report)
}

struct Loader<'a> {
    args: &'a LoadArgs,
    /// A running network. A whole network is instead started for each run.
    target: Option<Arc<Target>>,
    runs: u64,
}

impl Loader<'_> {
    /// Doubles the rate until a limit breaks, then bisects.
    async fn search(&mut self, scenario: &Scenario) -> anyhow::Result<Vec<Probe>> {
        let seconds = scenario.seconds();
        let (mut kept, mut broken): (Option<f64>, Option<f64>) = (None, None);
        let mut probes = Vec::new();
        loop {
            let rate = match (kept, broken) {
                (None, None) => self.args.from,
                (Some(kept), None) if kept >= self.args.to => break,
                (Some(kept), None) => (kept * 2.0).min(self.args.to),
                (None, Some(broken)) if broken <= 2.0 => break,
                (None, Some(broken)) => broken / 2.0,
                (Some(kept), Some(broken)) if broken / kept <= NEAR => break,
                (Some(kept), Some(broken)) => (kept * broken).sqrt(),
            };
            eprintln!("{rate:.0} orders/s for {seconds:.0} s");
            let run = self.once(&scenario.at_rate(rate, seconds)).await?;
            let sound = run.is_sound();
            if run.passed() {
                kept = Some(rate)
            } else {
                broken = Some(rate)
            }
            probes.push(Probe { rate, run });
            if !sound {
                // A broken promise ends every search.
                break;
            }
        }
        Ok(probes)
    }

    /// Runs a scenario once, then the checks.
    async fn once(&mut self, scenario: &Scenario) -> anyhow::Result<Run> {
        self.runs += 1;
        let (args, seed) = (self.args, self.args.seed.wrapping_add(self.runs));
        // Ids of other runs against the same network must not be met again.
        let prefix = format!("LOAD-{}", stockmesh_service::request::new_request_id());
        let deadline = Duration::from_secs(args.deadline);
        let (mut network, target, orders, floor) = match (&scenario.network, &self.target) {
            (Some(shape), _) => {
                let items = whole::items(shape);
                let orders = Orders::new(&scenario.orders, items.clone(), prefix, seed)?.with_cities();
                let orders = Arc::new(orders);
                let dir = args.target.dir.as_ref().map(|dir| dir.join(format!("run-{}", self.runs)));
                let (network, context) = whole::start(scenario, shape, seed, dir).await?;
                let target = Arc::new(Target::of(&network, items));
                let floor = Arc::new(Floor::new(context, orders.clone(), deadline));
                (Some(network), target, orders, Some(floor))
            }
            (None, Some(target)) => {
                let orders = Orders::new(&scenario.orders, target.items.clone(), prefix, seed)?;
                (None, target.clone(), Arc::new(orders), None)
            }
            (None, None) => anyhow::bail!("there is nothing to load"),
        };
        let drive = Drive {
            clients: (0..args.connections).map(|_| target.client(deadline)).collect(),
            orders: orders.clone(),
            hold_seconds: scenario.carts.hold_seconds,
            floor: floor.clone(),
            in_flight: args.in_flight as usize,
        };
        let (warm_up_us, length_us) = ((scenario.warm_up_seconds * 1e6) as u64, (scenario.seconds() * 1e6) as u64);
        let measured = Arc::new(Mutex::new(Measured::new(warm_up_us, length_us)?));
        let progress = Arc::new(Progress::default());
        let stops = StopOnDrop(progress.clone());
        let seen = Mutex::new(Seen::default());
        let watch = Watch {
            target: &target,
            floor: floor.as_deref(),
            measured: &measured,
            progress: &progress,
            scenario,
            seen: &seen,
        };
        let sent = drive.run(Schedule::new(scenario, seed), measured.clone(), progress.clone());
        let result = match (&mut network, &floor) {
            (Some(network), Some(floor)) => Some(at_work(network, floor, scenario, &seen, sent, watch).await?),
            _ => {
                tokio::select! {
                    sent = sent => sent?,
                    () = watch.run() => {}
                }
                None
            }
        };
        drop(stops);
        let measured = measured.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let seen = seen.into_inner().unwrap_or_else(PoisonError::into_inner);
        let mut broken = wrong_at_the_end(&target, &orders, &measured).await?;
        broken.extend(network.iter_mut().flat_map(Network::died_by_themselves));
        broken.extend(result.iter().filter_map(kept_for_nobody));
        let checks = result.iter().flat_map(checks::run_all).filter(|verdict| {
            // How much stock there is, the scenario says.
            verdict.check.name != checks::scarcity_was_real::CHECK.name
        });
        let verdicts = verdict::verdicts(&scenario.limits, &measured);
        Ok(Run { verdicts, broken, seen, checks: checks.collect(), measured })
    }
}

/// Loads a whole network while its staff work and the scenario's events happen. Then finishes all work, and reads the state back.
async fn at_work(
    network: &mut Network,
    floor: &Floor,
    scenario: &Scenario,
    seen: &Mutex<Seen>,
    sent: impl Future<Output = anyhow::Result<()>>,
    watch: Watch<'_>,
) -> anyhow::Result<DemoResult> {
    let from = Instant::now() + Duration::from_secs_f64(scenario.warm_up_seconds);
    let say = |what: String| {
        let at = from.elapsed().as_secs_f64();
        seen.lock().unwrap_or_else(PoisonError::into_inner).events.push((at, what));
    };
    let steps = events::steps(&scenario.events, scenario.seconds());
    let happened = async { Ok(whole::happen(network, &floor.context, steps, from, say).await?) };
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let customers = async {
        tokio::select! {
            done = async { tokio::try_join!(sent, happened) } => drop(done?),
            () = watch.run() => {}
        }
        eprintln!("shipping what is left, and waiting for the books");
        let result = floor.finish().await?;
        let _ = stop.send(true);
        Ok(result)
    };
    let people = async { Ok::<_, anyhow::Error>(floor.people(stopped).await?) };
    let (result, ()) = tokio::try_join!(customers, people)?;
    Ok(result)
}

/// Checks that no unit is reserved once no cart is left.
fn kept_for_nobody(result: &DemoResult) -> Option<String> {
    let held: i64 = result.evidence.cells.iter().map(|cell| cell.held).sum();
    (held != 0).then(|| format!("{held} units are kept for carts that there are not"))
}

/// Acknowledged orders that are missing, and replicas that differ.
async fn wrong_at_the_end(target: &Target, orders: &Orders, measured: &Measured) -> anyhow::Result<Vec<String>> {
    let ids = measured.acknowledged.iter().map(|number| orders.id(*number)).collect();
    let missing = target.missing(ids).await?;
    let mut broken: Vec<String> =
        missing.into_iter().map(|id| format!("order {id} was acknowledged, and is not there")).collect();
    broken.extend(target.agrees().await.err());
    Ok(broken)
}

/// Stops the sending when a run is dropped.
struct StopOnDrop(Arc<Progress>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop.store(true, Ordering::Relaxed);
    }
}

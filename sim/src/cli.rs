//! The command line of the simulator.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, bail};
use clap::{Args, CommandFactory, Parser, Subcommand};
use stockmesh_proto::finance::v1::ExportFormat;
use stockmesh_service::program::{self, Completions};

use crate::bench::BenchArgs;
use crate::chaos::ChaosArgs;
use crate::demo::{self, DemoOptions, DemoResult, Faults, Pace};
use crate::load::LoadArgs;
use crate::network::{Network, ServiceKind, certificates};
use crate::report::{Figures, html, json, summary};
use crate::stories::StoriesArgs;
use crate::streams::generate::{GenerateOptions, generate};
use crate::streams::{self, ReadOptions, Stream};

/// Exit status when a check fails.
const CHECK_FAILED: u8 = 3;

/// Runs Stockmesh networks on this machine, plays orders against them, and checks the results
#[derive(Parser)]
#[command(name = "stockmesh-sim", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run a whole small shop on this machine, and print its web address
    ///
    /// Starts three coordinator replicas, a distribution center, a store, finance and the desk, with sample items, customers and orders. All data
    /// stays in the folder, and the next start resumes from it. Ctrl-C stops the shop
    Up(UpArgs),
    /// Start a network, play a stream of orders with faults, ship everything, and check the result
    ///
    /// Starts three coordinator replicas, the nodes and finance as real processes on free loopback ports with mutual TLS, in a fresh temporary
    /// folder. Plays a stream of orders while stores sell at their counters. Meanwhile the leader, a distribution center and finance are killed and
    /// restarted. Then ships everything, takes returns, waits until the books are complete, and prints a summary. Exit status: 0 all checks passed, 3
    /// a check failed, 1 the run failed, 2 wrong usage
    Demo(DemoArgs),
    /// Play a file of real orders and returns against a network, at the recorded times or faster, and check the result
    ///
    /// Reads UCI Online Retail and Complete Journey as they are. Any other CSV of order lines needs a mapping of its columns (--show-mapping prints a
    /// template). Lines that are not replayed are counted by class. Exit status as for demo
    Replay(ReplayArgs),
    /// Break a network of real processes repeatedly while orders arrive, and check the result
    ///
    /// Processes are killed (kill -9) and paused (SIGSTOP), links are cut and healed, nodes' stores are rolled back and recovered, and a node's disk
    /// fills up (as root). Then everything is shipped and checked as in demo. Exit status as for demo
    Faults(FaultsArgs),
    /// Measure a coordinator group: orders a second, one by one and on a stream, with their latency
    ///
    /// Starts three replicas as real processes on free loopback ports without TLS, and gives nodes rights for every item. Places orders at each level
    /// of concurrency in turn. Prints a table, with the hardware that it ran on. Use a release build
    Bench(BenchArgs),
    /// Load a network with a scenario of user traffic, and check the results against limits
    ///
    /// Open loop: every request has an intended start, fixed beforehand. Latency counts from that start, so a server's stalls show. Starts three
    /// replicas on free loopback ports, or loads a running group (--address). Prints tables; --report writes a page, --json the figures. Exit status:
    /// 0 all limits were kept, 3 one was broken, 1 the run failed, 2 wrong usage. Use a release build
    Load(Box<LoadArgs>),
    /// Simulate whole networks from seeds, with everything going wrong, and check their invariants
    ///
    /// Three replicas, three nodes and finance run their real cores in one process, on simulated disks, clocks and links. Messages are lost,
    /// duplicated and reordered, links are cut, processes stop between any two writes, and clocks go wrong. Meanwhile orders, transfers, counts,
    /// returns and other work go on. Then the faults end, all work is finished, and every invariant must hold. The same seed gives the same run. Exit
    /// status: 0 every seed held, 3 one did not, 2 wrong usage. Use a release build
    Chaos(ChaosArgs),
    /// Play the hard cases of retail, each on a small simulated network, and show their bookings to the cent
    ///
    /// Partial shipments, refunds by several tenders, returns after promotions, fees, taxes, late receipts, exchanges between legal entities.
    /// Exit status: 0 every figure was as worked out by hand, 3 one was not, 2 wrong usage
    Stories(StoriesArgs),
    /// Print completions for a shell
    Completions(Completions),
}

#[derive(Args)]
struct UpArgs {
    /// Folder of the shop; created at the first start
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Hold orders for review if their prices differ from the price list
    #[arg(long)]
    governed: bool,
    /// As --governed, and items and purchase orders change only through the desk, as in a business of `stockmesh up`
    #[arg(long)]
    governed_all: bool,
}

#[derive(Args)]
struct DemoArgs {
    /// Real orders in place of generated ones: the CSV (or .csv.gz) of UCI Online Retail or Complete Journey
    #[arg(long, value_name = "FILE")]
    replay: Option<PathBuf>,
    /// With --replay: stop after this many sale invoices or baskets
    #[arg(long, value_name = "N", requires = "replay", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// With --replay of Complete Journey: the largest stores that become nodes
    #[arg(long, value_name = "N", default_value_t = 12, value_parser = clap::value_parser!(u32).range(0..=200))]
    stores: u32,
    /// Orders to generate
    #[arg(long, value_name = "N", default_value_t = 2_000, conflicts_with = "replay", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    orders: u32,
    /// Items of the generated catalog
    #[arg(long, value_name = "N", default_value_t = 1_200, conflicts_with = "replay", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    items: u32,
    /// Seed of all random choices
    #[arg(long, value_name = "S", default_value_t = 1)]
    seed: u64,
    /// Orders and counter sales a second; without it, as fast as they are answered
    #[arg(long, value_name = "N")]
    order_rate: Option<f64>,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Args)]
struct ReplayArgs {
    /// CSV or .csv.gz
    #[arg(value_name = "FILE", required_unless_present = "show_mapping")]
    file: Option<PathBuf>,
    /// Mapping of the columns, for files of an unknown format
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// Print a documented mapping, and exit
    #[arg(long)]
    show_mapping: bool,
    /// Pace: the file's own times (real), a multiple of that speed (60x), or as fast as orders are answered (full)
    #[arg(long, value_name = "SPEED", default_value = "full", value_parser = speed)]
    speed: Pace,
    /// Stop after this many orders
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// Complete Journey: the largest stores that become nodes
    #[arg(long, value_name = "N", default_value_t = 12, value_parser = clap::value_parser!(u32).range(0..=200))]
    stores: u32,
    /// Seed of all random choices
    #[arg(long, value_name = "S", default_value_t = 1)]
    seed: u64,
    /// Kill the leader, a distribution center and finance meanwhile, as the demo does
    #[arg(long)]
    faults: bool,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Args)]
struct FaultsArgs {
    /// How long orders arrive and faults are injected
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=1_440))]
    minutes: u32,
    /// Orders and counter sales a second
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=500))]
    rate: u32,
    /// Seed of orders and faults
    #[arg(long, value_name = "S", default_value_t = 1)]
    seed: u64,
    #[command(flatten)]
    output: OutputArgs,
}

fn speed(text: &str) -> Result<Pace, String> {
    let faster = match text {
        "full" => return Ok(Pace::Full),
        "real" => Some(1.0),
        _ => text.strip_suffix('x').and_then(|times| times.parse::<f64>().ok()),
    };
    let faster = faster.filter(|times| *times > 0.0 && times.is_finite());
    faster
        .map(Pace::Times)
        .ok_or_else(|| format!("{text:?} is no speed: write real, full, or how many times as fast: 60x"))
}

/// Output of a run.
#[derive(Args)]
struct OutputArgs {
    /// Leave the network running at the end, until Ctrl-C, with its addresses printed
    #[arg(long)]
    keep: bool,
    /// Data folder of the network, kept after the run. Must be empty or missing
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Where to write the report, one HTML page [default: a new file in the system's temporary folder]
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the report as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the books into this folder: books.beancount, postings.csv
    #[arg(long, value_name = "DIR")]
    export_dir: Option<PathBuf>,
}

/// Runs the simulator.
pub fn main(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let cli: Cli = match program::parse(args) {
        Ok(cli) => cli,
        Err(code) => return code,
    };
    let outcome = match cli.command {
        Command::Up(UpArgs { data, governed, governed_all }) => {
            crate::shop::up(&data, governed || governed_all, governed_all).map(|()| true)
        }
        Command::Demo(args) => run(&args),
        Command::Replay(args) => replay(&args),
        Command::Faults(args) => faults(&args),
        Command::Bench(args) => bench(&args),
        Command::Load(args) => load(&args),
        Command::Chaos(args) => Ok(args.run()),
        Command::Stories(args) => Ok(args.run()),
        Command::Completions(shell) => {
            shell.print(Cli::command());
            Ok(true)
        }
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(CHECK_FAILED),
        Err(error) => {
            eprintln!("error: {}", said_once(&error));
            ExitCode::FAILURE
        }
    }
}

/// Formats an error with its causes, each only once. Many of our errors repeat their cause in their own text.
fn said_once(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |said, cause| match said.as_str() {
        "" => cause,
        text if text.contains(&cause) => said,
        text => format!("{text}: {cause}"),
    })
}

fn run(args: &DemoArgs) -> anyhow::Result<bool> {
    if args.order_rate.is_some_and(|rate| !(rate > 0.0 && rate.is_finite())) {
        bail!("--order-rate must be above 0");
    }
    args.output.check()?;
    let pace = args.order_rate.map_or(Pace::Full, Pace::Rate);
    let dir = args.output.out.clone();
    play(DemoOptions { stream: stream_of(args)?, seed: args.seed, pace, faults: Faults::Kills, dir }, &args.output)
}

fn replay(args: &ReplayArgs) -> anyhow::Result<bool> {
    if args.show_mapping {
        print!("{}", streams::mapped::EXAMPLE);
        return Ok(true);
    }
    args.output.check()?;
    let file = args.file.as_deref().context("give a file")?;
    let mapping = args.mapping.as_deref().map(stockmesh_service::files::text).transpose()?;
    let options =
        ReadOptions { limit: args.limit.map(|limit| limit as usize), stores: args.stores as usize, seed: args.seed };
    let stream = streams::read_by(file, mapping.as_deref(), options)?;
    let dir = args.output.out.clone();
    let faults = if args.faults { Faults::Kills } else { Faults::None };
    play(DemoOptions { stream, seed: args.seed, pace: args.speed, faults, dir }, &args.output)
}

fn faults(args: &FaultsArgs) -> anyhow::Result<bool> {
    args.output.check()?;
    let orders = (args.minutes * 60 * args.rate) as usize;
    let stream = generate(GenerateOptions { seed: args.seed, orders, items: 300, stores: 3 });
    let (pace, dir) = (Pace::Rate(f64::from(args.rate)), args.output.out.clone());
    play(DemoOptions { stream, seed: args.seed, pace, faults: Faults::Storm, dir }, &args.output)
}

impl OutputArgs {
    fn check(&self) -> anyhow::Result<()> {
        if let Some(dir) = &self.out
            && dir.read_dir().is_ok_and(|mut entries| entries.next().is_some())
        {
            bail!("{} is not empty: give a new folder to --out, or none for a temporary one", dir.display());
        }
        Ok(())
    }
}

fn play(options: DemoOptions, output: &OutputArgs) -> anyhow::Result<bool> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().context("no runtime")?;
    runtime.block_on(async {
        tokio::select! {
            // Ctrl-C drops the run, and with it every process.
            () = stockmesh_service::server::shutdown_signal(), if !output.keep => bail!("interrupted"),
            passed = demo(output, options) => passed,
        }
    })
}

fn bench(args: &BenchArgs) -> anyhow::Result<bool> {
    let reports = until_interrupted(crate::bench::runtime(), crate::bench::run(args))?;
    reports.iter().for_each(crate::bench::Report::print);
    Ok(reports.iter().all(|report| report.replicas_agree))
}

fn load(args: &LoadArgs) -> anyhow::Result<bool> {
    if args.answers()? {
        return Ok(true);
    }
    let report = until_interrupted(tokio::runtime::Builder::new_multi_thread(), crate::load::run(args))?;
    report.print();
    Ok(report.passed())
}

fn until_interrupted<T>(
    mut runtime: tokio::runtime::Builder,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let runtime = runtime.enable_all().build().context("no runtime")?;
    // Boxed: see `stockmesh_service::verb`.
    let work = Box::pin(work);
    runtime.block_on(async {
        tokio::select! {
            // Ctrl-C drops the work, and with it every process.
            () = stockmesh_service::server::shutdown_signal() => bail!("interrupted"),
            done = work => done,
        }
    })
}

fn stream_of(args: &DemoArgs) -> anyhow::Result<Stream> {
    let Some(file) = &args.replay else {
        return Ok(generate(GenerateOptions {
            seed: args.seed,
            orders: args.orders as usize,
            items: args.items as usize,
            stores: 3,
        }));
    };
    let options =
        ReadOptions { limit: args.limit.map(|limit| limit as usize), stores: args.stores as usize, seed: args.seed };
    Ok(streams::read(file, options)?)
}

async fn demo(args: &OutputArgs, options: DemoOptions) -> anyhow::Result<bool> {
    let run = demo::run(options);
    let (mut network, result) = if args.keep {
        tokio::select! {
            () = stockmesh_service::server::shutdown_signal() => bail!("interrupted"),
            outcome = run => outcome?,
        }
    } else {
        run.await?
    };
    let figures = Figures::of(&result);
    println!("{}", summary::text(&result, &figures));
    write_files(args, &network, &result, &figures).await?;
    let passed = figures.all_passed();
    println!("{}", if passed { "all checks passed" } else { "CHECKS FAILED" });
    if args.keep {
        keep(&mut network).await?;
    }
    network.shut_down().await?;
    Ok(passed)
}

async fn write_files(
    args: &OutputArgs,
    network: &Network,
    result: &DemoResult,
    figures: &Figures,
) -> anyhow::Result<()> {
    let write = |path: &Path, bytes: &[u8]| {
        if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            std::fs::create_dir_all(folder).with_context(|| format!("{} can't be made", folder.display()))?;
        }
        std::fs::write(path, bytes).with_context(|| format!("{} can't be written", path.display()))
    };
    let fresh = || std::env::temp_dir().join(format!("stockmesh-demo-{}.html", std::process::id()));
    let report = args.report.clone().unwrap_or_else(fresh);
    write(&report, html::page(result, figures).as_bytes())?;
    println!("report: {}", report.display());
    if let Some(path) = &args.json {
        write(path, serde_json::to_string_pretty(&json::value(result, figures))?.as_bytes())?;
        println!("JSON: {}", path.display());
    }
    if let Some(dir) = &args.export_dir {
        for (format, name) in [(ExportFormat::Beancount, "books.beancount"), (ExportFormat::Csv, "postings.csv")] {
            let file = network.clients().export_ledger(format).await;
            let file = file.map_err(|status| anyhow::anyhow!("{}", stockmesh_service::status::explain(&status)))?;
            write(&dir.join(name), &file)?;
            println!("books: {}", dir.join(name).display());
        }
    }
    Ok(())
}

async fn keep(network: &mut Network) -> anyhow::Result<()> {
    println!("\nThe network is up; its data is in {}", network.dir().display());
    for (name, kind, address, nodes) in network.addresses() {
        let nodes = if kind == ServiceKind::Node { format!("  {}", nodes.join(", ")) } else { String::new() };
        println!("  {address:<18}{name}{nodes}");
    }
    println!("To call it:");
    certificates::print_exports(network.dir());
    if let Some(pages) = network.pages() {
        let password = crate::shop::open_desk(network.clients(), network.dir()).await?;
        println!("Pages: {pages}  (name {}, password {password})", crate::shop::PERSON);
    }
    println!("Ctrl-C ends it.");
    stockmesh_service::server::shutdown_signal().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_are_said_once() {
        let io = || std::io::Error::other("disk on fire");
        let ours = streams::StreamError::Io { path: "a.csv".into(), source: io() };
        assert_eq!(said_once(&ours.into()), "cannot read a.csv: disk on fire");
        assert_eq!(
            said_once(&anyhow::Error::from(io()).context("b can't be written")),
            "b can't be written: disk on fire"
        );
    }
}

//! Benchmarks a coordinator group of three replicas, in real processes on this machine. Orders are sent one by one and on a stream.
//!
//! ```text
//!   subject.rs   one measured group: its fill, and each phase of load
//!   group.rs     three replicas, items, nodes, rights
//!   sites.rs     nodes that ship their work, and finance, while the group is filled
//!   load.rs      random orders; calls and streams with a given number of orders in flight
//!   stream.rs    a stream that survives a change of leader
//!   wire.rs      its messages, written and read with little processor time
//!   cost.rs      processor time, disk and memory
//!   reads.rs     availability reads under order load
//!   hardware.rs  the machine
//!   report.rs    table and JSON
//! ```
//!
//! `--orders N` fills the group first: most orders ship at once, some stay open or are refunded, and the feeds are confirmed, as in a real year.
//!
//! Several sizes, or another build (`--beside`), give several groups. They take turns at each level, `--rounds` times. So a machine whose speed
//! drifts slows all groups alike.
//!
//! A start mostly replays the log since the last snapshot. So each replica takes a snapshot first, and then gets the same orders (`--replayed`).
//!
//! The load is a closed loop: each load level keeps a fixed number of orders in flight, and sends the next when one is answered. After the single
//! calls, orders arrive evenly at half their highest rate, as on a usual day. That phase runs first with orders alone, then while one replica also
//! serves availability reads. Streams come last, because they add millions of orders to a group. Every answer is durable on a majority. Replicas and
//! load share the machine, and the loopback has no TLS, so compare only figures from the same machine.

mod cost;
mod group;
mod hardware;
mod load;
mod program;
mod reads;
mod report;
mod sites;
mod stream;
mod subject;
mod wire;

use std::path::PathBuf;

use anyhow::Context as _;
use tokio::runtime::Builder;

pub(crate) use group::Group;
pub(crate) use hardware::Hardware;
pub(crate) use load::item_name;
use program::Program;
pub use report::Report;
use report::Way;
use subject::Subject;

/// Group and load to measure.
#[derive(clap::Args, Clone, Debug)]
pub struct BenchArgs {
    /// Nodes, each with rights for every item
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    nodes: u32,
    /// Items; orders choose them by Zipf's law with exponent 1.05
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    items: u32,
    /// Lines per order
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=100))]
    lines: u32,
    /// Every order is for one and the same item
    #[arg(long)]
    hot: bool,
    /// Orders in flight, one level after the other
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [1, 4, 16, 64, 256])]
    in_flight: Vec<usize>,
    /// Orders in flight on the stream, one level after the other
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [256, 4_096])]
    stream_in_flight: Vec<usize>,
    /// Orders per stream message
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=500))]
    message: u32,
    /// How long each level is measured, after a warm-up of a fifth of it
    #[arg(long, value_name = "SECONDS", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// How long orders arrive at half the highest rate, alone and with reads; should be long enough to include snapshots
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    steady_seconds: u64,
    /// Also let orders arrive at these fixed rates, each for --steady-seconds; orders a second
    #[arg(long, value_name = "N,…", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=100_000))]
    steady_rate: Vec<u32>,
    /// Orders that the group holds before anything is measured; most of them are settled. Several numbers give one group each
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [0], value_parser = clap::value_parser!(u64).range(0..=1_000_000_000))]
    orders: Vec<u64>,
    /// The build of stockmesh-coordinator or stockmesh-sim that the replicas run [default: this program]
    #[arg(long, value_name = "PROGRAM", value_parser = Program::named)]
    program: Option<Program>,
    /// Also measure groups whose replicas run this other build; may be repeated
    #[arg(long, value_name = "PROGRAM", value_parser = Program::named)]
    beside: Vec<Program>,
    /// How often each level is measured; the groups take turns
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// How often orders alone arrive at half the highest rate, each time for --steady-seconds; the groups take turns
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    steady_rounds: u32,
    /// How often the start is measured; the groups take turns [default: as --rounds]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    starts: Option<u32>,
    /// Orders after the last snapshot, which each start replays. By default a snapshot begins after some 230,000 orders of two lines
    #[arg(long, value_name = "N", default_value_t = 200_000)]
    replayed: u64,
    /// Connections for unary calls
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=64))]
    connections: u32,
    /// Folder of the replicas, on the disk to be measured [default: a temporary one]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Write the figures as JSON, too; several groups give a list
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

/// The runtime of the load generator, which leaves half of the processors to the replicas.
pub(crate) fn runtime() -> Builder {
    let threads = std::thread::available_parallelism().map_or(1, |processors| processors.get() / 2);
    if threads <= 1 {
        return Builder::new_current_thread();
    }
    let mut runtime = Builder::new_multi_thread();
    runtime.worker_threads(threads);
    runtime
}

async fn take_turns(subjects: &mut [Subject<'_>], way: Way, levels: &[usize], rounds: u32) -> anyhow::Result<()> {
    for in_flight in levels {
        for _ in 0..rounds {
            for subject in &mut *subjects {
                subject.measure(way, *in_flight).await?;
            }
        }
    }
    Ok(())
}

/// Runs the benchmark. Returns one report for each group.
///
/// # Errors
/// A process that does not start, a call that fails, a file that can't be written.
pub async fn run(args: &BenchArgs) -> anyhow::Result<Vec<Report>> {
    let is_alone = args.orders.len() == 1 && args.beside.is_empty();
    let mut subjects = Vec::new();
    for program in std::iter::once(args.program.as_ref()).chain(args.beside.iter().map(Some)) {
        for count in &args.orders {
            let own = |dir: PathBuf| if is_alone { dir } else { dir.join(format!("group-{}", subjects.len() + 1)) };
            let dir = args.dir.clone().map(own);
            subjects.push(Subject::fill(args, program.cloned(), dir, *count).await?);
        }
    }
    take_turns(&mut subjects, Way::Unary, &args.in_flight, args.rounds).await?;
    let half = (0..args.steady_rounds).map(|_| Way::Half);
    for way in half.chain([Way::HalfAndReads]).chain(args.steady_rate.iter().copied().map(Way::Fixed)) {
        for subject in &mut subjects {
            subject.measure_steady(way).await?;
        }
    }
    take_turns(&mut subjects, Way::Stream, &args.stream_in_flight, args.rounds).await?;
    for subject in &mut subjects {
        subject.finish().await?;
    }
    for subject in &mut subjects {
        subject.prepare_starts().await?;
    }
    for _ in 0..args.starts.unwrap_or(args.rounds) {
        for subject in &mut subjects {
            subject.measure_start().await?;
        }
    }
    // Only now, because removing a group's files would slow the start of the next group.
    let reports: Vec<Report> = subjects.into_iter().map(Subject::into_report).collect();
    if let Some(path) = &args.json {
        let json = match &reports[..] {
            [alone] => alone.json(),
            several => several.iter().map(Report::json).collect(),
        };
        let text = serde_json::to_string_pretty(&json)?;
        std::fs::write(path, text).with_context(|| format!("{} can't be written", path.display()))?;
    }
    Ok(reports)
}

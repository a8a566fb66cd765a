//! Benchmarks a coordinator group of three replicas, in real processes on this machine. Orders are sent one by one and on a stream.
//!
//! ```text
//!   group.rs     three replicas, items, nodes, rights
//!   sites.rs     nodes that ship their work, and finance, while the group is filled
//!   load.rs      random orders; calls and streams with a given number of orders in flight
//!   stream.rs    a stream that survives a change of leader
//!   cost.rs      disk and memory of the replicas
//!   reads.rs     availability reads under order load
//!   hardware.rs  the machine
//!   report.rs    table and JSON
//! ```
//!
//! `--orders N` fills the group first: most orders ship at once, some stay open, and the feeds are confirmed, as in a real year.
//!
//! The load is a closed loop: each load level keeps a fixed number of orders in flight, and sends the next when one is answered. After the last
//! level, orders arrive evenly at half the highest measured rate, as on a usual day. That phase runs first with orders alone, then while one replica
//! also serves availability reads. Every answer is durable on a majority. Replicas and load share the machine, and the loopback has no TLS, so
//! compare only figures from the same machine.

mod cost;
mod group;
mod hardware;
mod load;
mod reads;
mod report;
mod sites;
mod stream;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;

pub(crate) use group::Group;
pub(crate) use hardware::Hardware;
pub(crate) use load::item_name;
use load::{Load, Orders};
pub use report::Report;

/// Maximum orders in flight while they arrive at half the highest rate.
const MOST_AT_HALF: usize = 10_000;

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
    /// Orders that the group holds before anything is measured; most of them are settled
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=1_000_000_000))]
    orders: u64,
    /// Connections for unary calls
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=64))]
    connections: u32,
    /// Folder of the replicas, on the disk to be measured [default: a temporary one]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Write the figures as JSON, too
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

/// Runs the benchmark.
///
/// # Errors
/// A process that does not start, a call that fails, a file that can't be written.
pub async fn run(args: &BenchArgs) -> anyhow::Result<Report> {
    let mut group = Group::start(args.dir.clone()).await?;
    eprintln!("three replicas serve; giving {} nodes rights for {} items", args.nodes, args.items);
    let sites = group.stock(args.nodes, args.items).await?;
    let mut report = Report::new(args);
    let period = Duration::from_secs(args.seconds);
    let orders = Orders::new(args.items, args.lines, args.hot);
    if args.orders > 0 {
        eprintln!("filling the group with {} orders", args.orders);
        let links = group.links(&sites, true);
        load::fill(&group, &orders, args.orders).await.context("filling the group")?;
        group.told(&sites).await?;
        links.close().await;
        report.open_orders = group.open_orders().await?;
        eprintln!("{} of them are open", report.open_orders);
    }
    drop(sites);
    let before = group.cost().await?;
    let leader = group.leader().await?;
    for (n, in_flight) in args.in_flight.iter().enumerate() {
        let load = Load { orders: orders.clone(), in_flight: *in_flight, period, prefix: format!("U{n}") };
        let channels = (0..args.connections).map(|_| group.channel(&leader)).collect::<anyhow::Result<Vec<_>>>()?;
        let figures = load.unary(channels).await.context("unary calls")?;
        report.add("unary", *in_flight, figures);
    }
    for (n, in_flight) in args.stream_in_flight.iter().enumerate() {
        let load = Load { orders: orders.clone(), in_flight: *in_flight, period, prefix: format!("S{n}") };
        let figures = load.stream(&group, args.message as usize).await.context("the stream")?;
        report.add("stream", *in_flight, figures);
    }
    let half = report.highest_rate("unary") / 2.0;
    let (leader, period) = (group.leader().await?, Duration::from_secs(args.steady_seconds));
    if half > 0.0 {
        for (n, way) in ["half the rate", "half, and reads"].into_iter().enumerate() {
            let load = Load { orders: orders.clone(), in_flight: MOST_AT_HALF, period, prefix: format!("H{n}") };
            let channels = (0..args.connections).map(|_| group.channel(&leader)).collect::<anyhow::Result<Vec<_>>>()?;
            let orders = load.paced(channels, half);
            let figures = if n == 0 {
                orders.await?
            } else {
                let follower = group.addresses().iter().find(|address| **address != leader).unwrap_or(&leader);
                let reads = reads::read(group.channel(follower)?, args.items, period);
                let (orders, reads) = tokio::try_join!(orders, reads).context("orders and reads")?;
                report.reads = Some(reads);
                orders
            };
            report.add(way, MOST_AT_HALF, figures);
        }
    }
    report.replicas_agree = group.agree().await?;
    let after = group.cost().await?;
    report.cost = Some((before, after));
    report.start = group.restart().await?;
    if let Some(path) = &args.json {
        let text = serde_json::to_string_pretty(&report.json())?;
        std::fs::write(path, text).with_context(|| format!("{} can't be written", path.display()))?;
    }
    Ok(report)
}

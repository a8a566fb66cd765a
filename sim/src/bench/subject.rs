//! One measured group with its figures: how it is filled, and each phase of load on it.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use tonic::transport::Channel;

use super::cost::Cost;
use super::group::Group;
use super::load::{self, Load, Orders, Series};
use super::program::Program;
use super::report::{Report, Way};
use super::{BenchArgs, reads};

/// Maximum orders in flight while they arrive at a steady rate.
const MOST_STEADY: usize = 10_000;

pub(super) struct Subject<'a> {
    args: &'a BenchArgs,
    group: Group,
    orders: Orders,
    report: Report,
    filled: Cost,
    /// The snapshots that each start should begin with.
    snapshots: Vec<u64>,
    /// Phases so far. Each gives its orders ids of their own.
    phases: u32,
}

impl<'a> Subject<'a> {
    /// Starts a group, and fills it with `count` orders. `program` is another build for the replicas.
    pub async fn fill(
        args: &'a BenchArgs,
        program: Option<Program>,
        dir: Option<PathBuf>,
        count: u64,
    ) -> anyhow::Result<Self> {
        let mut report = Report::new(args, count, program.as_ref().map(|program| &*program.path));
        let group = Group::start(program, dir).await?;
        eprintln!("three replicas serve; giving {} nodes rights for {} items", args.nodes, args.items);
        let sites = group.stock(args.nodes, args.items).await?;
        let orders = Orders::new(args.items, args.lines, args.hot);
        if count > 0 {
            eprintln!("filling the group with {count} orders");
            let links = group.links(&sites, true).await?;
            load::fill(&group, &orders, count).await.context("filling the group")?;
            group.told(&sites).await?;
            links.close().await;
            report.open_orders = group.open_orders().await?;
            let refunds: u64 = sites.iter().map(|site| site.refunds()).sum();
            eprintln!("{} of them are open; about {refunds} have a refund", report.open_orders);
        }
        Ok(Self { args, filled: group.cost().await?, group, orders, report, snapshots: Vec::new(), phases: 0 })
    }

    fn next_load(&mut self, in_flight: usize, period: Duration) -> Load {
        self.phases += 1;
        Load { orders: self.orders.clone(), in_flight, period, prefix: format!("P{}", self.phases) }
    }

    /// Measures one turn of a level.
    pub async fn measure(&mut self, way: Way, in_flight: usize) -> anyhow::Result<()> {
        let args = self.args;
        let seconds = if matches!(way, Way::Unary | Way::Stream) { args.seconds } else { args.steady_seconds };
        let period = Duration::from_secs(seconds);
        let (load, group) = (self.next_load(in_flight, period), &self.group);
        let (leader, before) = (group.leader().await?, group.cost().await?);
        let channels =
            (0..args.connections).map(|_| group.channel(&leader)).collect::<anyhow::Result<Vec<Channel>>>()?;
        let half = self.report.highest_rate(Way::Unary) / 2.0;
        let figures = match way {
            Way::Unary => load.unary(channels).await.context("unary calls")?,
            Way::Stream => load.stream(group, args.message as usize).await.context("the stream")?,
            Way::Half => load.paced(channels, half).await?,
            Way::Fixed(rate) => load.paced(channels, rate.into()).await?,
            Way::HalfAndReads => {
                let follower = group.addresses().iter().find(|address| **address != leader).unwrap_or(&leader);
                let reads = reads::read(group.channel(follower)?, args.items, period);
                let (orders, reads) =
                    tokio::try_join!(load.paced(channels, half), reads).context("orders and reads")?;
                self.report.reads = Some(reads);
                orders
            }
        };
        self.report.add(way, in_flight, figures, group.cost().await?.busy_since(&before))
    }

    /// Measures orders at a steady rate. Half the rate needs measured single calls.
    pub async fn measure_steady(&mut self, way: Way) -> anyhow::Result<()> {
        let has_rate = matches!(way, Way::Fixed(_)) || self.report.highest_rate(Way::Unary) > 0.0;
        if has_rate { self.measure(way, MOST_STEADY).await } else { Ok(()) }
    }

    /// Compares the replicas, and notes their cost.
    pub async fn finish(&mut self) -> anyhow::Result<()> {
        self.report.replicas_agree = self.group.agree().await?;
        self.report.cost = Some((self.filled, self.group.cost().await?));
        Ok(())
    }

    /// Gives every replica the same orders to replay after its snapshot. Their number would otherwise decide the time of a start.
    pub async fn prepare_starts(&mut self) -> anyhow::Result<()> {
        self.group.take_snapshots().await.context("the snapshots before the starts")?;
        self.snapshots = self.group.newest_snapshots();
        let series = Series::new(self.orders.clone(), "R", 0);
        load::place_all(&self.group, &series, self.args.replayed).await.context("the orders before the starts")
    }

    /// Kills the replicas, and measures their start.
    pub async fn measure_start(&mut self) -> anyhow::Result<()> {
        let before = self.group.cost().await?.orders;
        self.report.starts.push(self.group.restart(before).await?);
        self.report.replicas_agree &= self.group.agree().await?;
        self.report.replayed_all = self.group.newest_snapshots() == self.snapshots;
        Ok(())
    }

    /// Ends the group.
    pub fn into_report(self) -> Report {
        self.report
    }
}

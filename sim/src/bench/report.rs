//! Figures as a table and as JSON.

use std::path::Path;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde_json::{Value, json};
use stockmesh_service::output::{OutputFormat, Table, print};

use super::BenchArgs;
use super::cost::{Busy, Cost};
use super::hardware::Hardware;
use super::reads::KEYS;

/// Figures of one level.
pub struct Figures {
    /// Orders answered within the measured period.
    pub placed: u64,
    /// Orders refused within it.
    pub refused: u64,
    /// Length of the period, seconds.
    pub seconds: f64,
    /// Time from sending an order to its answer, microseconds.
    pub latency_us: Histogram<u64>,
}

impl Figures {
    /// Orders placed a second.
    #[must_use]
    pub fn rate(&self) -> f64 {
        self.placed as f64 / self.seconds
    }

    fn latency_ms(&self, quantile: f64) -> f64 {
        self.latency_us.value_at_quantile(quantile) as f64 / 1e3
    }
}

/// How orders are placed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    Unary,
    Stream,
    Half,
    HalfAndReads,
    /// Single calls, this many a second.
    Fixed(u32),
}

impl Way {
    fn name(self) -> String {
        match self {
            Self::Unary => "unary".to_owned(),
            Self::Stream => "stream".to_owned(),
            Self::Half => "half the rate".to_owned(),
            Self::HalfAndReads => "half, and reads".to_owned(),
            Self::Fixed(rate) => format!("{rate} a second"),
        }
    }
}

/// All turns of one level of load.
struct Level {
    way: Way,
    in_flight: usize,
    figures: Figures,
    busy: Busy,
}

impl Level {
    /// Share of the wanted processor time that the machine's host withheld.
    fn stolen_percent(&self) -> u64 {
        100 * self.busy.stolen_us / (self.busy.us + self.busy.stolen_us).max(1)
    }

    fn busy_us_an_order(&self) -> f64 {
        self.busy.us as f64 / self.busy.orders.max(1) as f64
    }
}

/// Figures of one group.
pub struct Report {
    title: String,
    hardware: Hardware,
    setting: Value,
    levels: Vec<Level>,
    /// Calls that read availability from one replica while orders came at half of the highest rate.
    pub(super) reads: Option<Figures>,
    /// All replicas had the same state at the end.
    pub replicas_agree: bool,
    /// Orders that were open when measuring began.
    pub(super) open_orders: u64,
    /// Resource use of the replicas, before and after.
    pub(super) cost: Option<(Cost, Cost)>,
    /// Times from starting three replicas at once until all had the whole state.
    pub(super) starts: Vec<Duration>,
    /// No further snapshot shortened a start.
    pub(super) replayed_all: bool,
}

impl Report {
    pub(super) fn new(args: &BenchArgs, orders: u64, program: Option<&Path>) -> Self {
        let BenchArgs { nodes, items, lines, hot, message, seconds, steady_seconds, rounds, connections, .. } = args;
        let program = program.map(|program| program.display().to_string());
        let setting = json!({
            "replicas": 3, "nodes": nodes, "items": items, "lines": lines, "zipf": 1.05, "hot_item": hot,
            "orders_a_message": message, "seconds_a_level": seconds, "steady_seconds": steady_seconds, "orders_before": orders, "connections": connections, "tls": false,
            "rounds": rounds, "steady_rounds": args.steady_rounds, "replayed_orders": args.replayed, "program": program,
        });
        Self {
            title: format!("{}, {orders} orders before", program.as_deref().unwrap_or("this build")),
            hardware: Hardware::read(),
            setting,
            levels: Vec::new(),
            reads: None,
            replicas_agree: false,
            open_orders: 0,
            cost: None,
            starts: Vec::new(),
            replayed_all: false,
        }
    }

    /// Adds one turn to its level.
    pub(super) fn add(&mut self, way: Way, in_flight: usize, figures: Figures, busy: Busy) -> anyhow::Result<()> {
        let (title, rate, p50, p99) = (&self.title, figures.rate(), figures.latency_ms(0.5), figures.latency_ms(0.99));
        eprintln!(
            "{title}: {}, {in_flight} in flight: {rate:.0} orders/s, p50 {p50:.2} ms, p99 {p99:.2} ms",
            way.name()
        );
        let Some(level) = self.levels.iter_mut().find(|level| (level.way, level.in_flight) == (way, in_flight)) else {
            self.levels.push(Level { way, in_flight, figures, busy });
            return Ok(());
        };
        let Figures { placed, refused, seconds, latency_us } = figures;
        level.figures.placed += placed;
        level.figures.refused += refused;
        level.figures.seconds += seconds;
        level.busy.us += busy.us;
        level.busy.stolen_us += busy.stolen_us;
        level.busy.orders += busy.orders;
        Ok(level.figures.latency_us.add(latency_us)?)
    }

    /// The highest rate among the levels of one `way` of placing orders; 0 if there is no such level.
    pub(super) fn highest_rate(&self, way: Way) -> f64 {
        self.levels.iter().filter(|level| level.way == way).map(|level| level.figures.rate()).fold(0.0, f64::max)
    }

    /// Elections during the measurement.
    fn elections(&self) -> Option<u64> {
        self.cost.map(|(before, after)| after.elections(&before))
    }

    fn mean_start(&self) -> f64 {
        self.starts.iter().sum::<Duration>().as_secs_f64() / self.starts.len().max(1) as f64
    }

    fn slowest_start(&self) -> f64 {
        self.starts.iter().max().map_or(0.0, Duration::as_secs_f64)
    }

    fn written_an_order(&self) -> Option<f64> {
        self.cost.and_then(|(before, after)| after.written_an_order(&before))
    }

    /// As JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        let levels = self.levels.iter().map(|level @ Level { way, in_flight, figures, .. }| {
            let at = |quantile: f64| figures.latency_us.value_at_quantile(quantile);
            json!({
                "way": way.name(), "in_flight": in_flight, "orders_per_second": figures.rate().round(),
                "placed": figures.placed, "refused": figures.refused, "seconds": figures.seconds,
                "processor_us_an_order": level.busy_us_an_order().round(), "stolen_percent": level.stolen_percent(),
                "latency_us": { "p50": at(0.5), "p99": at(0.99), "p999": at(0.999), "max": figures.latency_us.max() },
            })
        });
        json!({
            "hardware": {
                "processor": processor, "processors": processors, "memory_gib": memory_gib, "kernel": kernel,
                "build": build, "version": env!("CARGO_PKG_VERSION"),
            },
            "setting": self.setting,
            "levels": levels.collect::<Vec<_>>(),
            "availability_reads": self.reads.as_ref().map(|reads| json!({
                "stock_keys_per_second": (reads.rate() * f64::from(KEYS)).round(), "stock_keys_a_call": KEYS,
                "latency_us": { "p50": reads.latency_us.value_at_quantile(0.5), "p99": reads.latency_us.value_at_quantile(0.99) },
            })),
            "open_orders_before": self.open_orders,
            "bytes_written_an_order": self.written_an_order().map(f64::round),
            "memory_bytes": self.cost.map(|(_, after)| after.memory),
            "peak_memory_bytes": self.cost.map(|(_, after)| after.peak_memory),
            "orders_after": self.cost.map(|(_, after)| after.orders),
            "elections": self.elections(),
            "start_seconds": self.mean_start(),
            "each_start_seconds": self.starts.iter().map(Duration::as_secs_f64).collect::<Vec<_>>(),
            "slowest_start_seconds": self.slowest_start(),
            "starts_replayed_all": self.replayed_all,
            "replicas_agree": self.replicas_agree,
        })
    }

    /// Prints the table.
    pub fn print(&self) {
        println!("\n{}", self.title);
        let mut table = Table::new(&[
            "way",
            "in flight",
            "orders/s",
            "p50 ms",
            "p99 ms",
            "p99.9 ms",
            "refused",
            "processor µs an order",
            "stolen %",
        ]);
        for level @ Level { way, in_flight, figures, .. } in &self.levels {
            let at = |quantile: f64| format!("{:.2}", figures.latency_ms(quantile));
            table.push(vec![
                way.name(),
                in_flight.to_string(),
                format!("{:.0}", figures.rate()),
                at(0.5),
                at(0.99),
                at(0.999),
                figures.refused.to_string(),
                format!("{:.1}", level.busy_us_an_order()),
                level.stolen_percent().to_string(),
            ]);
        }
        print(OutputFormat::Table, &table, &Value::Null);
        if let Some(reads) = &self.reads {
            let rate = reads.rate() * f64::from(KEYS);
            println!("\navailability of {KEYS} stock keys a call, from one replica meanwhile: {rate:.0} a second");
            println!("a call took {:.2} ms at p50, {:.2} ms at p99", reads.latency_ms(0.5), reads.latency_ms(0.99));
        }
        if let Some((_, after)) = &self.cost {
            let written = self.written_an_order().unwrap_or_default();
            println!(
                "\neach replica wrote {written:.0} bytes for an order, and held {} orders in {} MiB; at most {} MiB",
                after.orders,
                after.memory >> 20,
                after.peak_memory >> 20
            );
            println!("all three started again in {:.1} s; at most {:.1} s", self.mean_start(), self.slowest_start());
            if !self.replayed_all {
                println!("a snapshot shortened some starts: lower --replayed to compare them");
            }
            println!("elections while it was measured: {}", self.elections().unwrap_or_default());
        }
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        println!("\n{processors} x {processor}, {memory_gib} GiB, Linux {kernel}; build: {build}");
        println!("replicas and load on this machine, loopback without TLS, every answer durable on a majority");
        let agree = if self.replicas_agree { "hold the same state" } else { "DIFFER" };
        println!("at the end the replicas {agree}");
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    #[test]
    fn turns_of_a_level_add_up() {
        let matches = BenchArgs::augment_args(clap::Command::new("bench")).get_matches_from(["bench"]);
        let mut report = Report::new(&BenchArgs::from_arg_matches(&matches).unwrap(), 0, None);
        for (way, placed, slowest) in [(Way::Unary, 100, 900), (Way::Stream, 5_000, 10), (Way::Unary, 300, 20)] {
            let mut latency_us = Histogram::new(3).unwrap();
            latency_us.record(slowest).unwrap();
            let figures = Figures { placed, refused: 1, seconds: 2.0, latency_us };
            report.add(way, 8, figures, Busy { us: 6_000, stolen_us: 0, orders: placed }).unwrap();
        }
        report.starts = [4, 1, 1].map(Duration::from_secs).to_vec();
        assert_eq!((report.mean_start(), report.slowest_start()), (2.0, 4.0));
        let levels = &report.json()["levels"];
        assert_eq!(levels.as_array().map(Vec::len), Some(2));
        let unary = ["orders_per_second", "refused", "processor_us_an_order"].map(|name| levels[0][name].as_f64());
        assert_eq!(unary, [Some(100.0), Some(2.0), Some(30.0)]);
        assert_eq!(levels[0]["latency_us"]["max"], 900);
    }
}

//! Figures as a table and as JSON.

use std::time::Duration;

use hdrhistogram::Histogram;
use serde_json::{Value, json};
use stockmesh_service::output::{OutputFormat, Table, print};

use super::BenchArgs;
use super::cost::Cost;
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
}

/// Figures of a run.
pub struct Report {
    hardware: Hardware,
    setting: Value,
    levels: Vec<(&'static str, usize, Figures)>,
    /// Calls that read availability from one replica while orders came at half of the highest rate.
    pub(super) reads: Option<Figures>,
    /// All replicas had the same state at the end.
    pub replicas_agree: bool,
    /// Orders that were open when measuring began.
    pub(super) open_orders: u64,
    /// Resource use of the replicas, before and after.
    pub(super) cost: Option<(Cost, Cost)>,
    /// Time from starting three replicas at once until all had the whole state.
    pub(super) start: Duration,
}

impl Report {
    pub(super) fn new(args: &BenchArgs) -> Self {
        let BenchArgs { nodes, items, lines, hot, message, seconds, steady_seconds, orders, connections, .. } = args;
        let setting = json!({
            "replicas": 3, "nodes": nodes, "items": items, "lines": lines, "zipf": 1.05, "hot_item": hot,
            "orders_a_message": message, "seconds_a_level": seconds, "steady_seconds": steady_seconds, "orders_before": orders, "connections": connections, "tls": false,
        });
        Self {
            hardware: Hardware::read(),
            setting,
            levels: Vec::new(),
            reads: None,
            replicas_agree: false,
            open_orders: 0,
            cost: None,
            start: Duration::ZERO,
        }
    }

    pub(super) fn add(&mut self, way: &'static str, in_flight: usize, figures: Figures) {
        eprintln!("{way}, {in_flight} in flight: {:.0} orders/s", figures.rate());
        self.levels.push((way, in_flight, figures));
    }

    /// The highest rate among the levels of one `way` of placing orders; 0 if there is no such level.
    pub(super) fn highest_rate(&self, way: &str) -> f64 {
        self.levels.iter().filter(|level| level.0 == way).map(|level| level.2.rate()).fold(0.0, f64::max)
    }

    /// Elections during the measurement.
    fn elections(&self) -> Option<u64> {
        self.cost.map(|(before, after)| after.elections(&before))
    }

    fn written_an_order(&self) -> Option<f64> {
        self.cost.and_then(|(before, after)| after.written_an_order(&before))
    }

    /// As JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        let levels = self.levels.iter().map(|(way, in_flight, figures)| {
            let at = |quantile: f64| figures.latency_us.value_at_quantile(quantile);
            json!({
                "way": way, "in_flight": in_flight, "orders_per_second": figures.rate().round(),
                "placed": figures.placed, "refused": figures.refused, "seconds": figures.seconds,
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
            "orders_after": self.cost.map(|(_, after)| after.orders),
            "elections": self.elections(),
            "start_seconds": self.start.as_secs_f64(),
            "replicas_agree": self.replicas_agree,
        })
    }

    /// Prints the table.
    pub fn print(&self) {
        let mut table = Table::new(&["way", "in flight", "orders/s", "p50 ms", "p99 ms", "p99.9 ms", "refused"]);
        for (way, in_flight, figures) in &self.levels {
            let at = |quantile: f64| format!("{:.2}", figures.latency_us.value_at_quantile(quantile) as f64 / 1e3);
            table.push(vec![
                (*way).to_owned(),
                in_flight.to_string(),
                format!("{:.0}", figures.rate()),
                at(0.5),
                at(0.99),
                at(0.999),
                figures.refused.to_string(),
            ]);
        }
        print(OutputFormat::Table, &table, &Value::Null);
        if let Some(reads) = &self.reads {
            let at = |quantile: f64| reads.latency_us.value_at_quantile(quantile) as f64 / 1e3;
            let rate = reads.rate() * f64::from(KEYS);
            println!("\navailability of {KEYS} stock keys a call, from one replica meanwhile: {rate:.0} a second");
            println!("a call took {:.2} ms at p50, {:.2} ms at p99", at(0.5), at(0.99));
        }
        if let Some((_, after)) = &self.cost {
            let written = self.written_an_order().unwrap_or_default();
            println!(
                "\neach replica wrote {written:.0} bytes for an order, and held {} orders in {} MiB",
                after.orders,
                after.memory >> 20
            );
            println!("all three started again in {:.1} s", self.start.as_secs_f64());
            println!("elections while it was measured: {}", self.elections().unwrap_or_default());
        }
        let Hardware { processor, processors, memory_gib, kernel, build } = &self.hardware;
        println!("\n{processors} x {processor}, {memory_gib} GiB, Linux {kernel}; build: {build}");
        println!("replicas and load on this machine, loopback without TLS, every answer durable on a majority");
        let agree = if self.replicas_agree { "hold the same state" } else { "DIFFER" };
        println!("at the end the replicas {agree}");
    }
}

//! A load test as an operator writes it: TOML, checked as a whole before anything is sent.
//!
//! Must not know: the network and clocks.

use std::path::Path;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};

use super::events::{self, Event};
use super::mix::{Carts, Mix};

/// Scenarios that come with the program: name and text.
const BUILT_IN: [(&str, &str); 13] = [
    ("steady", include_str!("../../scenarios/steady.toml")),
    ("orders", include_str!("../../scenarios/orders.toml")),
    ("holiday", include_str!("../../scenarios/holiday.toml")),
    ("flash-sale", include_str!("../../scenarios/flash-sale.toml")),
    ("browse", include_str!("../../scenarios/browse.toml")),
    ("browse-700", include_str!("../../scenarios/browse-700.toml")),
    ("retry-storm", include_str!("../../scenarios/retry-storm.toml")),
    ("cart-expiry", include_str!("../../scenarios/cart-expiry.toml")),
    ("returns-wave", include_str!("../../scenarios/returns-wave.toml")),
    ("stock-sync", include_str!("../../scenarios/stock-sync.toml")),
    ("slow-3pl", include_str!("../../scenarios/slow-3pl.toml")),
    ("cut-off", include_str!("../../scenarios/cut-off.toml")),
    ("center-down", include_str!("../../scenarios/center-down.toml")),
];
/// Requests a second, of all kinds, that a scenario may ask for.
const MAX_RATE: f64 = 100_000.0;
/// The longest scenario, seconds.
const MAX_SECONDS: f64 = 24.0 * 3_600.0;
/// Maximum requests that change the stock or books of a whole network, because all of them are read back and checked at the end.
const MAX_EFFECTS: f64 = 200_000.0;

/// A load test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// Name, as in reports.
    pub name: String,
    /// Description, for people.
    #[serde(default)]
    pub about: String,
    /// Seconds at the rate of the first phase before anything is measured.
    #[serde(default)]
    pub warm_up_seconds: f64,
    /// Shape of orders.
    pub orders: OrderShape,
    /// Other requests per order, on average.
    #[serde(default)]
    pub mix: Mix,
    /// Carts that are extended or ordered.
    #[serde(default)]
    pub carts: Carts,
    /// Starts a whole network, with nodes, their staff, and finance. Without it, only a coordinator group is loaded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<WholeNetwork>,
    /// Phases, in sequence.
    pub phases: Vec<Phase>,
    /// Events during the phases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<Event>,
    /// Limits that must hold. A broken limit sets the exit status.
    #[serde(default)]
    pub limits: Limits,
}

/// Shape of orders.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OrderShape {
    /// Fewest and most lines, each number as likely as the others.
    pub lines: [u32; 2],
    /// Fewest and most units of a line.
    pub units: [u32; 2],
    /// Exponent of Zipf's law by which items are chosen; 0: all alike.
    #[serde(default)]
    pub zipf: f64,
    /// Percentage of orders whose first line is for the most popular item.
    #[serde(default)]
    pub hot_percent: f64,
    /// Country that they are sent to, ISO 3166-1 alpha-2.
    #[serde(default = "country")]
    pub country: String,
    /// Currency of their prices, ISO 4217.
    #[serde(default = "currency")]
    pub currency: String,
    /// Channel that they come from.
    #[serde(default = "channel")]
    pub channel: String,
}

fn country() -> String {
    "GB".to_owned()
}
fn currency() -> String {
    "GBP".to_owned()
}
fn channel() -> String {
    "web".to_owned()
}

/// The initial state of a whole network.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WholeNetwork {
    /// Items of its catalog; each node has all of them.
    pub items: u32,
    /// Units of each item that every warehouse begins with; a store begins with a tenth.
    pub units: u32,
    /// How long people at a node take for an order, seconds; each node works on 16 at once.
    pub handling_seconds: f64,
}

impl Default for WholeNetwork {
    fn default() -> Self {
        Self { items: 200, units: 1_000, handling_seconds: 0.0 }
    }
}

/// A phase of a scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    /// Name, as in charts.
    pub name: String,
    /// How long, seconds.
    pub seconds: f64,
    /// Orders a second at its beginning.
    pub rate: f64,
    /// Orders a second at its end; defaults to `rate`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate_to: Option<f64>,
    /// Other requests per order in this phase, replacing the scenario's mix.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mix: Option<Mix>,
}

/// Limits that must hold.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Median latency of orders from their intended start, milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p50_ms: Option<f64>,
    /// 99 of 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p99_ms: Option<f64>,
    /// 999 of 1,000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub p999_ms: Option<f64>,
    /// 99th percentile latency of availability reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_p99_ms: Option<f64>,
    /// 99th percentile latency of counter sales.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counter_p99_ms: Option<f64>,
    /// Maximum percentage of requests that go unanswered or are turned away.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_percent: Option<f64>,
    /// Minimum percentage of intended orders that are placed before the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub achieved_percent: Option<f64>,
}

impl Scenario {
    /// Loads a built-in scenario by name, or a file.
    ///
    /// # Errors
    /// No such name or file, invalid TOML, or values out of range (all are listed).
    pub fn named(name: &str) -> anyhow::Result<Self> {
        let text = match BUILT_IN.iter().find(|(built_in, _)| *built_in == name) {
            Some((_, text)) => (*text).to_owned(),
            None => stockmesh_service::files::text(Path::new(name)).with_context(|| {
                let known: Vec<&str> = BUILT_IN.iter().map(|(name, _)| *name).collect();
                format!("{name} is no file that can be read, and no scenario of the program ({})", known.join(", "))
            })?,
        };
        Self::parse(&text).with_context(|| format!("scenario {name}"))
    }

    fn parse(text: &str) -> anyhow::Result<Self> {
        toml::from_str::<Self>(text)?.checked()
    }

    /// Returns the scenario if it can be run.
    ///
    /// # Errors
    /// Values out of range; all are listed.
    pub fn checked(self) -> anyhow::Result<Self> {
        let problems = self.problems();
        anyhow::ensure!(problems.is_empty(), "{}", problems.join("; "));
        Ok(self)
    }

    /// The texts of the built-in scenarios.
    #[must_use]
    pub fn built_in() -> &'static [(&'static str, &'static str)] {
        &BUILT_IN
    }

    /// Describes every value that is out of range.
    fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        let mut check = |holds: bool, what: &str| {
            if !holds {
                problems.push(what.to_owned());
            }
        };
        let Self { name, about: _, warm_up_seconds, orders, mix: _, carts, network, phases, events, limits } = self;
        check(!name.is_empty(), "name is empty");
        check((0.0..=600.0).contains(warm_up_seconds), "warm_up_seconds is not from 0 to 600");
        let range = |[from, to]: [u32; 2], most: u32| from >= 1 && from <= to && to <= most;
        check(range(orders.lines, 500), "orders.lines is not [fewest, most] from 1 to 500");
        check(range(orders.units, 1_000_000), "orders.units is not [fewest, most] from 1 to 1,000,000");
        check((0.0..=5.0).contains(&orders.zipf), "orders.zipf is not from 0 to 5");
        check((0.0..=100.0).contains(&orders.hot_percent), "orders.hot_percent is not from 0 to 100");
        for mix in self.mixes() {
            mix.problems(&mut check);
        }
        carts.problems(&mut check);
        if self.mixes().any(|mix| mix.carts > 0.0) {
            check(orders.lines[1] <= 100, "a cart has 100 lines at most: orders.lines asks for more");
            let units = u64::from(orders.lines[1]) * u64::from(orders.units[1]);
            check(units <= 10_000, "a cart has 10,000 units at most: orders.lines and orders.units ask for more");
        }
        if let Some(WholeNetwork { items, units, handling_seconds }) = network {
            check((1..=100_000).contains(items), "network.items is not from 1 to 100,000");
            check((10..=1_000_000).contains(units), "network.units is not from 10 to 1,000,000");
            check((0.0..=30.0).contains(handling_seconds), "network.handling_seconds is not from 0 to 30");
        }
        let needs_nodes = self.mixes().any(Mix::needs_nodes) || !events.is_empty();
        check(
            network.is_some() || !needs_nodes,
            "counter_sales, receipts, corrections, returns and events need a network of our own: add [network]",
        );
        check(!phases.is_empty(), "there are no phases");
        let mut all_seconds = *warm_up_seconds;
        let mut effects =
            phases.first().map_or(0.0, |first| first.rate * warm_up_seconds * self.effects_of_order(first));
        for (n, phase) in phases.iter().enumerate() {
            let Phase { name: _, seconds, rate, rate_to, mix: _ } = phase;
            check(*seconds > 0.0 && *seconds <= MAX_SECONDS, &format!("phases[{n}].seconds is not above 0"));
            let (from, to) = (*rate, rate_to.unwrap_or(*rate));
            let requests = self.mix_of(phase).requests_of_order(carts);
            let fits = |rate: f64| rate >= 0.0 && rate * requests <= MAX_RATE;
            check(
                fits(from) && fits(to) && from + to > 0.0,
                &format!(
                    "phases[{n}].rate and rate_to are not above 0, or ask for more than {MAX_RATE} requests a second"
                ),
            );
            all_seconds += seconds;
            effects += (from + to) / 2.0 * seconds * self.effects_of_order(phase);
        }
        check(
            network.is_none() || effects <= MAX_EFFECTS,
            &format!(
                "{effects:.0} orders and other changes are more than a network of our own is checked for at the end ({MAX_EFFECTS})"
            ),
        );
        check(all_seconds <= MAX_SECONDS, "it takes more than a day");
        let Limits { p50_ms, p99_ms, p999_ms, read_p99_ms, counter_p99_ms, failed_percent, achieved_percent } = limits;
        let times = [p50_ms, p99_ms, p999_ms, read_p99_ms, counter_p99_ms];
        check(times.iter().all(|ms| ms.is_none_or(|ms| ms > 0.0)), "a limit of time is not above 0");
        let percents = [failed_percent, achieved_percent];
        let is_percent = |percent: f64| (0.0..=100.0).contains(&percent);
        check(percents.iter().all(|percent| percent.is_none_or(is_percent)), "a percentage is not from 0 to 100");
        problems.extend(events::problems(events, self.seconds()));
        problems
    }

    /// The scenario's mix, and those of its phases.
    pub fn mixes(&self) -> impl Iterator<Item = &Mix> {
        std::iter::once(&self.mix).chain(self.phases.iter().filter_map(|phase| phase.mix.as_ref()))
    }

    /// The request mix of a phase.
    #[must_use]
    pub fn mix_of<'a>(&'a self, phase: &'a Phase) -> &'a Mix {
        phase.mix.as_ref().unwrap_or(&self.mix)
    }

    fn effects_of_order(&self, phase: &Phase) -> f64 {
        self.mix_of(phase).effects_of_order(&self.carts)
    }

    /// The scenario with every rate multiplied.
    #[must_use]
    pub fn scaled(mut self, by: f64) -> Self {
        for phase in &mut self.phases {
            phase.rate *= by;
            phase.rate_to = phase.rate_to.map(|rate| rate * by);
        }
        self
    }

    /// The scenario at one steady rate, without faults.
    #[must_use]
    pub fn at_rate(&self, rate: f64, seconds: f64) -> Self {
        let phase = Phase { name: format!("{rate:.0} orders/s"), seconds, rate, rate_to: None, mix: None };
        let warm_up_seconds = self.warm_up_seconds.min(seconds / 2.0);
        Self { phases: vec![phase], warm_up_seconds, events: Vec::new(), ..self.clone() }
    }

    /// Name of the phase at a second of the measured time.
    #[must_use]
    pub fn phase_at(&self, at: f64) -> &str {
        let mut ends = 0.0;
        let is_now = |phase: &&Phase| {
            ends += phase.seconds;
            at < ends
        };
        match self.phases.iter().find(is_now) {
            _ if at < 0.0 => "warm-up",
            Some(phase) => &phase.name,
            None => "last answers",
        }
    }

    /// Seconds of all phases.
    #[must_use]
    pub fn seconds(&self) -> f64 {
        self.phases.iter().map(|phase| phase.seconds).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenarios_of_the_program_are_in_order_and_called_what_they_are() {
        for (name, text) in BUILT_IN {
            let scenario = Scenario::parse(text).unwrap_or_else(|error| panic!("{name}: {error:#}"));
            assert_eq!(scenario.name, name);
            assert!(!scenario.about.is_empty());
            let again: Scenario = toml::from_str(&toml::to_string(&scenario).unwrap()).unwrap();
            assert_eq!(again, scenario);
        }
    }

    #[test]
    fn everything_that_is_wrong_is_said_at_once() {
        let text = r#"
            name = ""
            [orders]
            lines = [2, 1]
            units = [1, 1]
            [[phases]]
            name = "a"
            seconds = 0
            rate = 1
            [[phases]]
            name = "b"
            seconds = 1
            rate = 200000
            [limits]
            failed_percent = 101
        "#;
        let error = format!("{:#}", Scenario::parse(text).unwrap_err());
        for part in ["name is empty", "orders.lines", "phases[0].seconds", "phases[1].rate", "percentage"] {
            assert!(error.contains(part), "{part}: {error}");
        }
        let needs = "name = \"a\"\n[orders]\nlines = [1, 1]\nunits = [1, 1]\n[[phases]]\nname = \"p\"\nseconds = 9\nrate = 1\nmix = { returns = 1 }\n";
        let error = format!("{:#}", Scenario::parse(needs).unwrap_err());
        assert!(error.contains("add [network]"), "{error}");
        let whole = Scenario::parse(&format!("{needs}[network]\n")).unwrap();
        assert_eq!((whole.network.is_some(), whole.phases.len()), (true, 1));
        let days =
            format!("{needs}[network]\n").replace("seconds = 9", "seconds = 86000").replace("rate = 1\n", "rate = 9\n");
        let error = format!("{:#}", Scenario::parse(&days).unwrap_err());
        assert!(error.contains("1548000 orders and other changes are more"), "{error}");
        let unknown = Scenario::parse("name = \"a\"\nrate = 3\n").unwrap_err();
        assert!(format!("{unknown:#}").contains("unknown field `rate`"), "{unknown:#}");
    }
}

//! Progress of a run, once a second: a few lines that are redrawn in place on a terminal, or one plain line without a terminal.
//!
//! Must not know: the purpose of requests, and limits.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use indicatif::{ProgressBar, ProgressStyle};
use stockmesh_proto::node::v1::GetNodeStatusRequest;
use tokio::time::{Instant, MissedTickBehavior, timeout};

use super::drive::Progress;
use super::floor::Floor;
use super::measure::{Kind, Measured};
use super::scenario::Scenario;
use super::target::Target;
use crate::network::Clients;
use crate::report::grouped;

/// How long a service may take to answer.
const GLANCE: Duration = Duration::from_secs(1);
/// How many of the most frequent reasons are shown.
const REASONS: usize = 4;

/// How far the reader of a feed is behind its writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lag {
    /// Writer.
    pub from: String,
    /// Reader: `coordinator`, `finance`, or a node.
    pub to: String,
    /// Entries not yet applied; `None`: the writer or the reader does not answer.
    pub entries: Option<u64>,
}

impl Lag {
    fn new(from: &str, to: &str, entries: Option<u64>) -> Self {
        Self { from: from.to_owned(), to: to.to_owned(), entries }
    }

    fn feed(&self) -> String {
        format!("{} to {}", self.from, self.to)
    }

    fn text(&self) -> String {
        format!("{} {}", self.feed(), self.entries.map_or_else(|| "?".to_owned(), grouped))
    }
}

/// A snapshot of a network's feeds and nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Look {
    lags: Vec<Lag>,
    /// Open tasks at the nodes that answered.
    open_tasks: u64,
}

/// A sample for charts: lag in entries, summed over the feeds that could be read.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Sample {
    /// Seconds of the measured time.
    pub at: f64,
    /// Work that nodes have not applied.
    pub to_nodes: u64,
    /// Facts that the coordinator has not applied.
    pub to_coordinator: u64,
    /// Facts that finance has not posted.
    pub to_finance: u64,
    /// Open tasks.
    pub open_tasks: u64,
}

impl Sample {
    fn of(at: f64, Look { lags, open_tasks }: &Look) -> Self {
        let (mut to_nodes, mut to_coordinator, mut to_finance) = (0, 0, 0);
        for Lag { from: _, to, entries } in lags {
            let entries = entries.unwrap_or(0);
            match to.as_str() {
                "coordinator" => to_coordinator += entries,
                "finance" => to_finance += entries,
                _ => to_nodes += entries,
            }
        }
        Self { at, to_nodes, to_coordinator, to_finance, open_tasks: *open_tasks }
    }
}

/// Observations from outside while a run went on.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// Events: second of the measured time, and a label.
    pub events: Vec<(f64, String)>,
    /// Samples of a whole network.
    pub samples: Vec<Sample>,
    /// Maximum lag of each feed's reader, entries.
    pub furthest: BTreeMap<String, u64>,
}

impl Seen {
    fn note(&mut self, at: f64, look: &Look) {
        self.samples.push(Sample::of(at, look));
        for lag in &look.lags {
            let furthest = self.furthest.entry(lag.feed()).or_default();
            *furthest = lag.entries.unwrap_or(0).max(*furthest);
        }
    }
}

/// Figures of one kind of request in the last second.
#[derive(Clone, Debug, PartialEq)]
struct Rate {
    kind: Kind,
    per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
}

/// Figures that are shown.
#[derive(Clone, Debug, Default)]
struct View {
    phase: String,
    second: u64,
    seconds: u64,
    rates: Vec<Rate>,
    under_way: u64,
    failed_percent: f64,
    /// Refusals and failures since the beginning of the measured time, the most frequent first.
    reasons: Vec<(String, u64)>,
    leader: Option<(u64, u64)>,
    /// Last event: second of the measured time, and a label.
    happened: Option<(f64, String)>,
    look: Option<Look>,
}

impl View {
    fn leader(&self) -> String {
        self.leader
            .map_or_else(|| "no leader known".to_owned(), |(term, id)| format!("replica {id} leads, term {term}"))
    }

    /// Lagging feeds, the furthest behind first; `None`: no lag is known.
    fn behind(&self) -> Option<String> {
        let mut behind: Vec<&Lag> = self.look.as_ref()?.lags.iter().filter(|lag| lag.entries != Some(0)).collect();
        behind.sort_by_key(|lag| Reverse(lag.entries));
        Some(behind.into_iter().map(Lag::text).collect::<Vec<_>>().join(", "))
    }

    fn happened(&self) -> Option<String> {
        self.happened.as_ref().map(|(at, what)| format!("at {at:.0} s {what}"))
    }

    fn reasons(&self) -> String {
        self.reasons.iter().map(|(why, count)| format!("{why} {}", grouped(*count))).collect::<Vec<_>>().join(", ")
    }

    /// Several lines, to be redrawn in place.
    fn screen(&self) -> String {
        let mut out = format!(
            "{}; {}; {} under way; {:.2} % failed\n",
            self.phase,
            self.leader(),
            grouped(self.under_way),
            self.failed_percent
        );
        // Writing to a String can't fail.
        let _ = writeln!(out, "{:<20}{:>9}{:>10}{:>10}", "", "a second", "p50 ms", "p99 ms");
        for Rate { kind, per_second, p50_ms, p99_ms } in &self.rates {
            let _ = writeln!(out, "{:<20}{per_second:>9.0}{p50_ms:>10.1}{p99_ms:>10.1}", kind.name());
        }
        if let Some(happened) = self.happened() {
            let _ = writeln!(out, "{happened}");
        }
        if !self.reasons.is_empty() {
            let _ = writeln!(out, "not done: {}", self.reasons());
        }
        if let Some(behind) = self.behind() {
            let behind = if behind.is_empty() { "none" } else { &behind };
            let _ = writeln!(out, "feeds behind, entries: {behind}");
        }
        out.truncate(out.trim_end().len());
        out
    }

    /// The view in one line.
    fn line(&self) -> String {
        let mut parts = vec![format!("{}/{} s {}", self.second, self.seconds, self.phase)];
        parts.extend(self.rates.iter().map(|Rate { kind, per_second, p99_ms, .. }| {
            format!("{} {per_second:.0}/s p99 {p99_ms:.0} ms", kind.name())
        }));
        parts.push(format!("{} under way", grouped(self.under_way)));
        parts.push(format!("{:.2} % failed", self.failed_percent));
        if !self.reasons.is_empty() {
            parts.push(format!("not done: {}", self.reasons()));
        }
        parts.push(self.leader());
        parts.extend(self.happened());
        if let Some(behind) = self.behind().filter(|behind| !behind.is_empty()) {
            parts.push(format!("feeds behind: {behind}"));
        }
        parts.join("; ")
    }
}

/// Polls a run, displays its progress, and notes the leader.
pub struct Watch<'a> {
    /// The network.
    pub target: &'a Target,
    /// The nodes, if the load test started them.
    pub floor: Option<&'a Floor>,
    /// Outcomes of the requests so far.
    pub measured: &'a Mutex<Measured>,
    /// Requests in flight.
    pub progress: &'a Progress,
    /// Scenario of the run.
    pub scenario: &'a Scenario,
    /// Observations.
    pub seen: &'a Mutex<Seen>,
}

impl Watch<'_> {
    /// Runs until dropped.
    pub async fn run(self) {
        let (warm_up, seconds) = (self.scenario.warm_up_seconds, self.scenario.seconds());
        let is_terminal = std::io::stderr().is_terminal();
        let bar = ProgressBar::new((warm_up + seconds).ceil() as u64);
        if let Ok(style) = ProgressStyle::with_template("{wide_bar} {pos:>4}/{len} s\n{msg}") {
            bar.set_style(style);
        }
        let clients = self.floor.map(|floor| floor.context.clients.with_deadline(GLANCE));
        let began = Instant::now();
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut leader, mut last): (Option<(u64, u64)>, _) = (None, began);
        // The first tick comes at once, when there is nothing to see yet.
        ticks.tick().await;
        loop {
            ticks.tick().await;
            let (statuses, look) = tokio::join!(self.target.statuses(), async { Some(look(clients.as_ref()?).await) });
            let elapsed = began.elapsed().as_secs_f64();
            let at = elapsed - warm_up;
            let now = statuses.iter().map(|status| (status.term, status.leader_id)).max();
            if let Some((term, id)) = now.filter(|(_, id)| *id != 0) {
                if leader.is_some_and(|(_, before)| before != id) {
                    self.seen().events.push((at, format!("replica {id} leads, in term {term}")));
                }
                leader = Some((term, id));
            }
            if let Some(look) = look.as_ref().filter(|_| at >= 0.0) {
                self.seen().note(at, look);
            }
            let view = self.view(at, last.elapsed().as_secs_f64(), leader, look);
            last = Instant::now();
            if is_terminal {
                bar.set_position(elapsed as u64);
                bar.set_message(view.screen());
            } else {
                eprintln!("{}", view.line());
            }
        }
    }

    fn seen(&self) -> std::sync::MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn view(&self, at: f64, since: f64, leader: Option<(u64, u64)>, look: Option<Look>) -> View {
        let happened = self.seen().events.last().cloned();
        let mut measured = self.measured.lock().unwrap_or_else(PoisonError::into_inner);
        let rate = |(kind, latency_us): (Kind, hdrhistogram::Histogram<u64>)| {
            let ms = |quantile| latency_us.value_at_quantile(quantile) as f64 / 1e3;
            Rate { kind, per_second: latency_us.len() as f64 / since, p50_ms: ms(0.5), p99_ms: ms(0.99) }
        };
        let rates = measured.take_lately().into_iter().map(rate).collect();
        let mut reasons: Vec<(String, u64)> =
            measured.reasons.iter().map(|(why, count)| (why.clone(), *count)).collect();
        reasons.sort_by_key(|(_, count)| Reverse(*count));
        reasons.truncate(REASONS);
        let warm_up = self.scenario.warm_up_seconds;
        View {
            phase: self.scenario.phase_at(at).to_owned(),
            second: (at + warm_up) as u64,
            seconds: (self.scenario.seconds() + warm_up).ceil() as u64,
            rates,
            under_way: self.progress.under_way.load(Ordering::Relaxed),
            failed_percent: measured.failed_percent(),
            reasons,
            leader,
            happened,
            look,
        }
    }
}

/// Polls every service with a short timeout. Omits the coordinator's feed to finance, because asking for its head takes one of finance's few streams
/// for that feed.
async fn look(clients: &Clients) -> Look {
    let statuses = join_all(clients.node_names().map(|node| async move {
        let request = GetNodeStatusRequest { node: node.to_owned() };
        (node, timeout(GLANCE, clients.get_node_status(request)).await.ok().and_then(Result::ok))
    }));
    let (statuses, known) = tokio::join!(statuses, timeout(GLANCE, clients.all_nodes()));
    let known = known.ok().and_then(Result::ok);
    let mut lags = Vec::new();
    for (node, status) in &statuses {
        let behind = |peer: &str| {
            let status = status.as_ref()?;
            let link = status.links.iter().find(|link| link.peer.starts_with(peer));
            Some(status.feed_seq.saturating_sub(link.map_or(0, |link| link.acknowledged_seq)))
        };
        let known = known.iter().flatten().find(|known| known.node == *node);
        let work = known.map(|known| known.work_seq.saturating_sub(known.work_acknowledged_seq));
        lags.push(Lag::new("coordinator", node, work));
        lags.push(Lag::new(node, "coordinator", behind("coordinator/")));
        lags.push(Lag::new(node, "finance", behind("finance/")));
    }
    Look { lags, open_tasks: statuses.iter().filter_map(|(_, status)| Some(status.as_ref()?.open_tasks)).sum() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn view() -> View {
        let lags = vec![
            Lag::new("dc-1", "finance", Some(0)),
            Lag::new("dc-1", "coordinator", Some(12)),
            Lag::new("coordinator", "tpl-1", Some(1_500)),
            Lag::new("tpl-1", "finance", None),
        ];
        View {
            phase: "peak".to_owned(),
            second: 12,
            seconds: 35,
            rates: vec![Rate { kind: Kind::Place, per_second: 99.6, p50_ms: 2.04, p99_ms: 31.26 }],
            under_way: 1_204,
            failed_percent: 0.5,
            reasons: vec![("UNAVAILABLE".to_owned(), 7)],
            leader: Some((4, 2)),
            happened: Some((8.04, "dc-2 is down".to_owned())),
            look: Some(Look { lags, open_tasks: 3 }),
        }
    }

    #[test]
    fn a_terminal_sees_a_table_and_a_log_one_line() {
        let behind = "coordinator to tpl-1 1,500, dc-1 to coordinator 12, tpl-1 to finance ?";
        let screen = view().screen();
        let expected = [
            "peak; replica 2 leads, term 4; 1,204 under way; 0.50 % failed",
            "                     a second    p50 ms    p99 ms",
            "orders placed             100       2.0      31.3",
            "at 8 s dc-2 is down",
            "not done: UNAVAILABLE 7",
            &format!("feeds behind, entries: {behind}"),
        ];
        assert_eq!(screen.lines().collect::<Vec<_>>(), expected);
        let line = "12/35 s peak; orders placed 100/s p99 31 ms; 1,204 under way; 0.50 % failed; not done: UNAVAILABLE 7; \
                    replica 2 leads, term 4; at 8 s dc-2 is down";
        assert_eq!(view().line(), format!("{line}; feeds behind: {behind}"));
    }

    #[test]
    fn nothing_is_made_up_where_nothing_is_known() {
        let view = View { leader: None, happened: None, look: None, reasons: Vec::new(), ..view() };
        assert!(view.screen().contains("no leader known") && !view.screen().contains("behind"));
    }

    #[test]
    fn samples_add_up_by_reader_and_the_furthest_is_kept() {
        let mut seen = Seen::default();
        seen.note(1.0, &view().look.unwrap());
        seen.note(2.0, &Look { lags: vec![Lag::new("dc-1", "coordinator", Some(3))], open_tasks: 0 });
        let first = Sample { at: 1.0, to_nodes: 1_500, to_coordinator: 12, to_finance: 0, open_tasks: 3 };
        assert_eq!(seen.samples[0], first);
        assert_eq!((seen.furthest["dc-1 to coordinator"], seen.furthest["tpl-1 to finance"]), (12, 0));
    }
}

//! Validates a scenario's events, which are faults of the network under load, and derives their steps. Pure.
//!
//! Must not know: processes, signals and clocks. This module only returns steps and their times.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::network::Layout;
use crate::network::config::FINANCE_PROCESS;

/// Maximum downtime of a process, seconds. Staff at its node wait a minute for an answer.
const LONGEST_AWAY: f64 = 45.0;
/// Default downtime of a killed leader.
const LEADER_AWAY: f64 = 2.0;
/// Cycle of a slow node, seconds. The node runs for a tenth of each cycle, and is paused for the rest.
const SLOW_STRETCH: f64 = 0.5;

/// Action of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Do {
    /// `kill -9` of the replica that leads. It is started again `seconds` later.
    KillLeader,
    /// `kill -9` of a node's process: the site lost its power.
    StopNode,
    /// The node's process is started again on its data.
    StartNode,
    /// A node (or `finance`) pauses for `seconds`: it accepts connections, but answers nobody.
    Pause,
    /// A node (or `finance`) has a tenth of its speed for `seconds`.
    Slow,
    /// A carrier collects. Reports how much work is still open at the nodes.
    CutOff,
}

/// An event of a scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// Seconds into the measured time.
    pub at: f64,
    /// Action.
    #[serde(rename = "do")]
    pub what: Do,
    /// Node, or `finance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Duration, seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seconds: Option<f64>,
}

/// One thing that is done to the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Kills the leader.
    KillLeader,
    /// Starts the leader that was killed.
    StartLeader,
    /// Kills a node.
    Stop(String),
    /// Restarts a node.
    Start(String),
    /// Pauses a node or finance.
    Halt(String),
    /// Lets it go on.
    Resume(String),
    /// Reports how much work is open.
    CutOff,
    /// A note that explains the steps around it.
    Say(String),
}

/// Steps by second of the measured time. Processes that are still down come back at the end.
#[must_use]
pub fn steps(events: &[Event], seconds: f64) -> Vec<(f64, Step)> {
    let mut steps = Vec::new();
    let mut stopped: BTreeMap<String, f64> = BTreeMap::new();
    for Event { at, what, node, seconds } in by_time(events) {
        let node = node.clone().unwrap_or_default();
        match what {
            Do::KillLeader => {
                steps.push((*at, Step::KillLeader));
                steps.push((at + seconds.unwrap_or(LEADER_AWAY), Step::StartLeader));
            }
            Do::StopNode => {
                stopped.insert(node.clone(), *at);
                steps.push((*at, Step::Stop(node)));
            }
            Do::StartNode => {
                stopped.remove(&node);
                steps.push((*at, Step::Start(node)));
            }
            Do::Pause => {
                let until = at + seconds.unwrap_or_default();
                steps.push((*at, Step::Say(format!("{node} stands still"))));
                steps.push((*at, Step::Halt(node.clone())));
                steps.push((until, Step::Resume(node.clone())));
                steps.push((until, Step::Say(format!("{node} goes on"))));
            }
            Do::Slow => {
                let seconds = seconds.unwrap_or_default();
                let until = at + seconds;
                steps.push((*at, Step::Say(format!("{node} has a tenth of its speed"))));
                let stretches = (seconds / SLOW_STRETCH).ceil() as u32;
                for begins in (0..stretches).map(|n| at + f64::from(n) * SLOW_STRETCH) {
                    steps.push((begins, Step::Halt(node.clone())));
                    steps.push(((begins + SLOW_STRETCH * 0.9).min(until), Step::Resume(node.clone())));
                }
                steps.push((until, Step::Say(format!("{node} is as fast as before"))));
            }
            Do::CutOff => steps.push((*at, Step::CutOff)),
        }
    }
    steps.extend(stopped.into_keys().map(|node| (seconds, Step::Start(node))));
    steps.sort_by(|(a, _), (b, _)| a.total_cmp(b));
    steps
}

fn by_time(events: &[Event]) -> Vec<&Event> {
    let mut events: Vec<&Event> = events.iter().collect();
    events.sort_by(|a, b| a.at.total_cmp(&b.at));
    events
}

/// All problems of the events, for a run of `run_seconds`.
#[must_use]
pub fn problems(events: &[Event], run_seconds: f64) -> Vec<String> {
    let mut problems = Vec::new();
    let layout = Layout::european();
    let nodes: Vec<&str> = layout.nodes.iter().map(|node| node.node.as_str()).collect();
    // Until when each is away: a node, finance, or the leader under no name.
    let mut away: BTreeMap<&str, f64> = BTreeMap::new();
    let mut stopped: BTreeMap<&str, f64> = BTreeMap::new();
    for event in by_time(events) {
        let Event { at, what, node, seconds } = event;
        let mut wrong = |words: String| problems.push(format!("events, second {at}: {words}"));
        if !(0.0..=run_seconds).contains(at) {
            wrong(format!("not within the {run_seconds} seconds of the phases"));
        }
        let is_long = matches!(what, Do::KillLeader | Do::Pause | Do::Slow);
        if matches!(what, Do::Pause | Do::Slow) && seconds.is_none() {
            wrong("pause and slow need seconds".to_owned());
        }
        if seconds.is_some_and(|seconds| !(is_long && seconds > 0.0 && seconds <= LONGEST_AWAY)) {
            wrong(format!("seconds belong to kill-leader, pause and slow, above 0 and {LONGEST_AWAY} at most"));
        }
        let name = node.as_deref().unwrap_or_default();
        let known = match what {
            Do::KillLeader | Do::CutOff => node.is_none(),
            Do::StopNode | Do::StartNode => nodes.contains(&name),
            Do::Pause | Do::Slow => nodes.contains(&name) || name == FINANCE_PROCESS,
        };
        if !known {
            wrong(match what {
                Do::KillLeader | Do::CutOff => "it concerns no single node".to_owned(),
                _ => format!("node is not one of {}; only pause and slow may be of finance", nodes.join(", ")),
            });
            continue;
        }
        let is_away = stopped.contains_key(name) || away.get(name).is_some_and(|until| until >= at);
        match what {
            Do::StartNode => match stopped.remove(name) {
                Some(since) if at - since > LONGEST_AWAY => {
                    wrong(format!("{name} was away for longer than {LONGEST_AWAY} seconds"));
                }
                Some(_) => {}
                None => wrong(format!("{name} was not stopped")),
            },
            Do::CutOff => {}
            _ if is_away => wrong("it is still away from an earlier event".to_owned()),
            Do::StopNode => {
                stopped.insert(name, *at);
            }
            Do::KillLeader | Do::Pause | Do::Slow => {
                away.insert(name, at + seconds.unwrap_or(LEADER_AWAY));
            }
        }
    }
    for (name, since) in stopped {
        if run_seconds - since > LONGEST_AWAY {
            problems.push(format!("events: {name} stays away for longer than {LONGEST_AWAY} seconds: start it again"));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(text: &str) -> Vec<Event> {
        #[derive(Deserialize)]
        struct Holder {
            events: Vec<Event>,
        }
        toml::from_str::<Holder>(&format!("events = [{text}]")).unwrap().events
    }

    #[test]
    fn what_goes_away_comes_back() {
        let events = events(
            "{ at = 9, do = \"pause\", node = \"tpl-1\", seconds = 4 }, { at = 5, do = \"kill-leader\" }, \
             { at = 6, do = \"stop-node\", node = \"dc-1\" }, { at = 8, do = \"cut-off\" }",
        );
        assert_eq!(problems(&events, 20.0), Vec::<String>::new());
        let expected = [
            (5.0, Step::KillLeader),
            (6.0, Step::Stop("dc-1".into())),
            (7.0, Step::StartLeader),
            (8.0, Step::CutOff),
            (9.0, Step::Say("tpl-1 stands still".into())),
            (9.0, Step::Halt("tpl-1".into())),
            (13.0, Step::Resume("tpl-1".into())),
            (13.0, Step::Say("tpl-1 goes on".into())),
            (20.0, Step::Start("dc-1".into())),
        ];
        assert_eq!(steps(&events, 20.0), expected);
    }

    #[test]
    fn a_slow_node_stands_still_nine_tenths_of_the_time_and_is_left_going() {
        let steps = steps(&events("{ at = 3, do = \"slow\", node = \"tpl-1\", seconds = 1.2 }"), 20.0);
        let (mut still, mut since) = (0.0, None);
        for (at, step) in &steps {
            match step {
                Step::Halt(_) => assert!(since.replace(*at).is_none()),
                Step::Resume(_) => still += at - since.take().expect("it stood still"),
                Step::Say(_) => {}
                other => panic!("{other:?}"),
            }
        }
        assert!(since.is_none() && (still - 1.1).abs() < 1e-9, "{still}: {steps:?}");
        assert!(matches!(steps.last(), Some((at, Step::Say(_))) if (at - 4.2).abs() < 1e-9));
    }

    #[test]
    fn each_wrong_event_is_told_with_its_second() {
        for (text, expected) in [
            ("{ at = 61, do = \"cut-off\" }", "not within the 60 seconds"),
            ("{ at = 1, do = \"pause\", node = \"tpl-1\" }", "need seconds"),
            ("{ at = 1, do = \"pause\", node = \"tpl-1\", seconds = 50 }", "45 at most"),
            ("{ at = 1, do = \"stop-node\", node = \"dc-9\" }", "not one of dc-1, dc-2"),
            ("{ at = 1, do = \"stop-node\", node = \"finance\" }", "only pause and slow may be of finance"),
            ("{ at = 1, do = \"kill-leader\", node = \"dc-1\" }", "no single node"),
            ("{ at = 1, do = \"start-node\", node = \"dc-1\" }", "was not stopped"),
            ("{ at = 1, do = \"stop-node\", node = \"dc-1\" }", "start it again"),
            ("{ at = 1, do = \"kill-leader\" }, { at = 2, do = \"kill-leader\" }", "second 2: it is still away"),
            (
                "{ at = 1, do = \"stop-node\", node = \"dc-1\" }, { at = 50, do = \"start-node\", node = \"dc-1\" }",
                "longer than 45",
            ),
        ] {
            let found = problems(&events(text), 60.0);
            assert!(found.len() == 1 && found[0].contains(expected), "{text}: {found:?}");
        }
    }
}

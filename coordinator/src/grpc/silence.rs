//! Detects silent nodes. The leader logs a command when a node with open work has been disconnected for too long, and again when the node reconnects.
//! A connected node is never silent, even if it sends nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use stockmesh_proto::raft::v1::{NoteSilence, SilentNode, command};
use tokio::time::MissedTickBehavior;

use super::policy::SILENT_MS;
use super::{Context, own_command};

/// How often the leader checks for silent nodes.
const INTERVAL: Duration = Duration::from_secs(20);

/// When each node was last connected during this replica's leadership.
#[derive(Default)]
struct Seen(BTreeMap<String, Instant>);

impl Seen {
    /// Records the connected nodes. Returns the nodes that have been disconnected for `patience`. A new leader gives every node the full `patience`.
    fn look(&mut self, now: Instant, nodes: &[(String, bool)], patience: Duration) -> Vec<String> {
        let mut silent = Vec::new();
        for (node, connected) in nodes {
            let last = self.0.entry(node.clone()).or_insert(now);
            if *connected {
                *last = now;
            } else if now.duration_since(*last) >= patience {
                silent.push(node.clone());
            }
        }
        silent
    }
}

/// Runs until the process goes down.
pub async fn watch_nodes(context: Arc<Context>) {
    let mut shutdown = context.shutdown.clone();
    let mut ticker = tokio::time::interval(INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut seen = Seen::default();
    loop {
        tokio::select! {
            _ = ticker.tick() => {}
            _ = shutdown.wait_for(|down| *down) => return,
        }
        if !context.leads() {
            seen = Seen::default();
            continue;
        }
        let Some(kind) = news(&context, &mut seen) else { continue };
        if let Err(reject) = context.handle.submit(own_command(context.group(), kind)).await {
            tracing::debug!(%reject, "silent nodes were not logged; tried again");
        }
    }
}

/// The command that reports newly silent and returned nodes, if any.
fn news(context: &Context, seen: &mut Seen) -> Option<command::Kind> {
    let patience = Duration::from_millis(SILENT_MS.unsigned_abs());
    // Every cell is looked at: apart from the state that goes on.
    let state = context.handle.state().copy();
    if state.feature_level() < 4 {
        return None;
    }
    let connected = |node: &str| context.sessions.is_open(&format!("push node/{node}"));
    let nodes: Vec<(String, bool)> = state.node_names().map(|node| (node.to_owned(), connected(node))).collect();
    let known: BTreeSet<String> = state.silent_nodes().into_iter().collect();
    let silent = seen.look(Instant::now(), &nodes, patience);
    let new: Vec<String> = silent.into_iter().filter(|node| !known.contains(node)).collect();
    let open = if new.is_empty() { BTreeMap::new() } else { state.open_work() };
    let noted = |node: String| Some(SilentNode { units: *open.get(&node)?, node });
    let silent: Vec<SilentNode> = new.into_iter().filter_map(noted).collect();
    let back: Vec<String> = known.into_iter().filter(|node| connected(node)).collect();
    let minutes = u32::try_from(SILENT_MS / 60_000).unwrap_or(u32::MAX);
    let any = !silent.is_empty() || !back.is_empty();
    any.then_some(command::Kind::NoteSilence(NoteSilence { silent, back, minutes }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_connected_is_never_silent_and_a_new_leader_waits() {
        let (start, patience) = (Instant::now(), Duration::from_secs(600));
        let at = |seconds| start + Duration::from_secs(seconds);
        let nodes = |idle, gone| vec![("idle".to_owned(), idle), ("gone".to_owned(), gone)];
        let mut seen = Seen::default();
        assert!(seen.look(at(0), &nodes(true, false), patience).is_empty());
        assert!(seen.look(at(599), &nodes(true, false), patience).is_empty());
        assert_eq!(seen.look(at(600), &nodes(true, false), patience), ["gone"]);
        assert!(seen.look(at(620), &nodes(true, true), patience).is_empty());
        assert!(seen.look(at(1_000), &nodes(false, false), patience).is_empty());
        assert_eq!(seen.look(at(1_300), &nodes(true, false), patience), ["gone"]);
    }
}

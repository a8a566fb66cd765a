//! A replica's figures for monitoring. Only the leader reports group-wide figures, so that sums over replicas are correct.

use std::collections::BTreeMap;

use stockmesh_coordinator_core::State;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::NodeStanding;
use stockmesh_service::metrics::{Figure, Observed, Reading};
use stockmesh_types::LogTime;

use super::Context;
use super::policy::SILENT_MS;
use crate::outbox::{KeptStanding, Outbox, reads_again};

/// Most nodes scanned for one reading.
const LOOKED_AT: usize = 20_000;

impl Observed for Context {
    fn figures(&self) -> Reading<'_> {
        Box::pin(async {
            let status = self.handle.status();
            let mut figures = vec![
                Figure::new("stockmesh_coordinator_leads", "1 on the replica that leads", status.leads.into()),
                Figure::new(
                    "stockmesh_coordinator_leader_known",
                    "1 while this replica knows a leader",
                    u64::from(status.leader_id != 0),
                ),
                Figure::new("stockmesh_coordinator_term", "Term", status.term),
                Figure::new("stockmesh_coordinator_committed_index", "Committed log index", status.commit_index),
                Figure::new("stockmesh_coordinator_applied_index", "Applied log index", status.applied_index),
            ];
            // Each replica keeps its own.
            let outbox = self.handle.outbox().clone();
            let (now, feeds) = {
                let state = self.handle.state().read();
                let destinations = state.feed_heads().map(|standing| standing.feed.destination);
                let feeds = destinations.filter(|destination| reads_again(destination));
                (state.log_time(), feeds.collect::<Vec<_>>())
            };
            figures.extend(feeds.iter().flat_map(|reader| kept(&outbox, reader, now)));
            if status.leads {
                // Cells and exceptions are counted apart from the state that goes on, and from the threads that answer others.
                let state = self.handle.state().copy();
                let counted = tokio::task::spawn_blocking(move || of_group(&state)).await;
                // A panic in there is in the log.
                figures.extend(counted.unwrap_or_default());
            }
            figures
        })
    }
}

/// Figures on entries retained after a reader acknowledged them.
fn kept(outbox: &Outbox, reader: &str, now: LogTime) -> Vec<Figure> {
    // A fault of the disk stops the process; monitoring needs not tell of it.
    let Ok(KeptStanding { bytes, since, short_of_room }) = outbox.kept_standing(reader) else { return Vec::new() };
    let of = |name, help, value| Figure::new(name, help, value).of("reader", reader);
    let mut figures = vec![
        of("stockmesh_coordinator_feed_kept_bytes", "Room that confirmed entries to a reader take", bytes),
        of(
            "stockmesh_coordinator_feed_short_of_room",
            "1 when confirmed entries are removed before their time, for room",
            short_of_room.into(),
        ),
    ];
    if let Some(since) = since {
        let age = u64::try_from((now.0 - since.0) / 1_000).unwrap_or(0);
        figures.push(of("stockmesh_coordinator_feed_kept_seconds", "Age of the oldest confirmed entries", age));
    }
    figures
}

fn of_group(state: &State) -> Vec<Figure> {
    let counters = state.counters();
    // Below 0 there is nothing that could be counted.
    let units = |units: i64| u64::try_from(units).unwrap_or(0);
    let mut figures = vec![
        Figure::new("stockmesh_coordinator_orders", "Orders ever placed", counters.orders),
        Figure::new("stockmesh_coordinator_open_orders", "Orders that are not closed", counters.open_orders),
        Figure::new(
            "stockmesh_coordinator_backordered_units",
            "Units that wait in all backorder queues",
            units(counters.backordered_units),
        ),
    ];
    for reason in [
        HoldReason::Payment,
        HoldReason::Fraud,
        HoldReason::Credit,
        HoldReason::Address,
        HoldReason::Review,
        HoldReason::Price,
    ] {
        let held = state.held_orders(reason);
        if held > 0 {
            let figure = Figure::new("stockmesh_coordinator_held_orders", "Orders whose work is kept from nodes", held);
            figures.push(figure.of("reason", &reason.as_str_name()["HOLD_REASON_".len()..].to_lowercase()));
        }
    }
    for feed in state.feed_heads() {
        let behind = feed.head.seq.saturating_sub(feed.acknowledged.seq);
        let help = "Entries of the coordinator's feed that its reader has not confirmed";
        figures
            .push(Figure::new("stockmesh_coordinator_feed_behind", help, behind).of("reader", &feed.feed.destination));
    }
    for node in state.rights_metrics(SILENT_MS, 0, LOOKED_AT).items {
        let silent = units(state.log_time().0 - node.heard_time_ms) / 1_000;
        let of = |name, help, value| Figure::new(name, help, value).of("node", &node.node);
        figures.extend([
            of("stockmesh_coordinator_node_silent_seconds", "Time since something was heard of a node", silent),
            of(
                "stockmesh_coordinator_node_fenced",
                "1 while a node's rights can't be used: it is lost, or recovers",
                u64::from(node.standing() != NodeStanding::Unspecified),
            ),
            of(
                "stockmesh_coordinator_stranded_units",
                "Free units that nobody can promise: those of a silent or fenced node",
                units(node.stranded_units),
            ),
            of(
                "stockmesh_coordinator_lost_counter_units",
                "Units that a counter asked back and that were promised: sales it lost",
                units(node.lost_counter_units),
            ),
        ]);
    }
    let mut by_kind: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for (code, count) in state.open_exceptions() {
        *by_kind.entry(code.map_or(("", ""), |code| (code.code(), code.severity().word()))).or_default() += count;
    }
    figures.extend(by_kind.into_iter().map(|((code, severity), count)| {
        let figure = Figure::new("stockmesh_coordinator_open_exceptions", "Exceptions that wait for somebody", count);
        figure.of("code", code).of("severity", severity)
    }));
    figures
}

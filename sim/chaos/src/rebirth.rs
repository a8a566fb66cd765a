//! Simulates the loss of the whole coordinator group. The group is restored from a backup onto one new replica, which other replicas then join. This
//! begins the group's next *incarnation*, which has new feeds. Finance sends back the last entries of the group's old feed, and nodes report their
//! promise rights. Finance and the nodes then follow the new feeds.
//!
//! Facts newer than the backup are lost if only the group had them, and the checks allow for that. Everything else must survive.

use std::collections::BTreeSet;
use std::sync::Arc;

use raft::eraftpb::{ConfState, HardState, SnapshotMetadata};
use rand::RngExt;
use stockmesh_coordinator::replica::members::Directory;
use stockmesh_coordinator_core::{Emitted, State};
use stockmesh_node::reporting::Walk;
use stockmesh_node::writer::View;
use stockmesh_node_core::{Command, Context, Standing};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{FeedEntry, FeedRef};
use stockmesh_proto::raft::v1::{ReportLedger, ReportRights, command};
use stockmesh_types::{Incarnation, LogTime, Principal, PrincipalKind};

use super::raft_disk::{Disk, Stored, Write};
use super::recovery::read_coordinator;
use super::replica::{For, ReplicaProcess, own};
use super::site::coordinators_feed;
use super::trace::{Fault, note};
use super::views::Views;
use super::wire::Place;
use super::world::{FINANCE, World};
use super::{Broken, Checked, invariants};

/// A backup of the group.
pub(super) struct Backup {
    state: State,
    /// Entries of its feeds that nobody had acknowledged.
    undelivered: Vec<(String, Vec<FeedEntry>)>,
    /// The step in which it was taken.
    step: i64,
}

/// Progress of a node's report.
pub(super) struct Reporting {
    walk: Walk,
    /// The page in flight, until the group has it.
    sent: Option<ReportRights>,
}

/// Backs up the committed state.
pub(super) fn back_up(world: &mut World) {
    let state = world.committed.clone();
    let undelivered = state.feed_heads().map(|standing| {
        let name = standing.feed.destination;
        let kept = standing.acknowledged.seq + 1..=standing.head.seq;
        let entries = world.emitted.get(&name).into_iter().flatten();
        (name, entries.filter(|entry| kept.contains(&entry.seq)).cloned().collect())
    });
    let undelivered = undelivered.collect();
    world.backup = Some(Backup { state, undelivered, step: world.step });
    world.say(|| "the group is backed up".to_owned());
}

/// Loses the group and resumes from its backup, unless a report is awaited or a node is recovering.
pub(super) fn lose_group(world: &mut World) -> Checked {
    let rests = world.sites.iter().all(|site| site.recovery.is_none() && site.lost.is_none());
    let whole = (0..world.sites.len()).all(|n| super::recovery::level(world, n));
    if !rests || !whole || !invariants::restoring(world).is_empty() {
        return Ok(());
    }
    let Some(Backup { state, undelivered, step }) = world.backup.take() else { return Ok(()) };
    world.counts.fault(Fault::GroupLost);
    let lost_entries = world.committed.applied_index() - state.applied_index();
    let now = LogTime(world.true_ms());
    let reborn = state.reborn(now, &undelivered);
    let (state, carried) = reborn.map_err(|reject| Broken { invariant: "restores", what: reject.to_string() })?;
    invariants::accounts_agree::went_on(world, &state);
    let incarnation = state.incarnation().map_or(1, |incarnation| incarnation.0);
    world.say(|| format!("the group is lost, and {lost_entries} entries with it; incarnation {incarnation} begins"));
    world.begin_incarnation(incarnation);
    for Emitted { destination, entry } in carried {
        world.emitted.entry(destination.to_string()).or_default().push(entry);
    }
    let id = world.next_replica;
    world.next_replica += 1;
    let store = world.draw_store();
    let mut replica = ReplicaProcess::new(id, store, Disk::new(&[]), &[], world.mutant);
    let (index, term) = (state.applied_index(), 1_000 * u64::from(incarnation));
    let mut metadata = SnapshotMetadata { index, term, ..SnapshotMetadata::default() };
    metadata.set_conf_state(ConfState { voters: vec![id], ..ConfState::default() });
    let directory = Directory::seeded([(id, super::members::address(id))]);
    replica.disk.store(Stored { metadata, directory, chunks: Arc::new(state.snapshot().chunks().collect()) });
    let hard_state = HardState { term, commit: index, ..HardState::default() };
    let log = Write::Log { snapshot: Some((index, term)), entries: Vec::new(), hard_state: Some(hard_state) };
    replica.disk.write(log, true);
    replica.paused_until = world.step + world.random.random_range(1..60);
    world.replicas.insert(id, replica);
    (world.committed, world.views) = (state, Views::default());
    excuse(world, step);
    Ok(())
}

/// Excuses the loss of operations acknowledged since the backup that finance has not heard of.
fn excuse(world: &mut World, backed_up: i64) {
    let heard: BTreeSet<&str> = world
        .ledger
        .posted
        .iter()
        .filter_map(|arrived| match &arrived.body.fact {
            Some(Fact::OrderPlaced(placed)) => placed.order.as_ref().map(|order| order.order_id.as_str()),
            _ => None,
        })
        .collect();
    world.callers.forget_since(backed_up, &heard);
}

/// Finance and nodes learn of the new incarnation, and report. Each may take a step.
pub(super) fn go_on(world: &mut World) -> Checked {
    let often = if world.faults { 200 } else { 800 };
    if world.is_up(Place::Finance) && world.ledger.follows.is_none() && world.chance(often) {
        finance_settles(world);
    }
    for n in 0..world.sites.len() {
        let serves = world.sites[n].recovery.is_none() && world.is_up(Place::Site(n));
        if serves && world.sites[n].follows.is_none() && world.chance(often) {
            node_settles(world, n)?;
        }
    }
    Ok(())
}

fn finance_settles(world: &mut World) {
    let Some((leader, state)) = read_coordinator(world, Place::Finance) else { return };
    let standing = state.restore_standing(0);
    let present = standing.incarnation.max(1);
    if present > world.ledger.met {
        // Durable before anything is reported.
        world.ledger.meet(&coordinators_feed(FINANCE, present));
        return;
    }
    let tail = standing.tails.into_iter().find(|(feed, _)| feed.destination == FINANCE);
    let Some((feed, cursor)) = tail else {
        if world.ledger.is_quiet() {
            world.ledger.follows = Some(present);
        }
        return;
    };
    let count = world.random.random_range(1..30);
    let entries = world.ledger.archived(&feed, cursor.seq, count);
    let ends = world.ledger.cursor(&feed);
    let last = entries.last().is_none_or(|entry| entry.seq == ends.seq);
    let report = ReportLedger {
        feed: Some(FeedRef::from(&feed)),
        entries,
        last,
        incarnation: present,
        head: Some(ends.to_wire()),
    };
    if let Some(replica) = world.replicas.get_mut(&leader) {
        replica.submit(own(command::Kind::ReportLedger(report)), For::Nobody);
    }
}

fn node_settles(world: &mut World, n: usize) -> Checked {
    let name = world.sites[n].name.clone();
    let Some((leader, state)) = read_coordinator(world, Place::Site(n)) else { return Ok(()) };
    let (standing, wanted) = (state.restore_standing(0), state.report_wanted(&name));
    let present = standing.incarnation.max(1);
    let now_ms = world.true_ms();
    let site = &mut world.sites[n];
    if present > site.met() {
        // A report to the life before is over, wherever it stood.
        site.reporting = None;
        let now = site.now(now_ms);
        let principal = Principal { kind: PrincipalKind::Node, id: name };
        let context = Context {
            now,
            business_date: now.date(),
            principal,
            standing: Standing::Routine,
            request: None,
            checks: stockmesh_node_core::Checks::default(),
        };
        let Some(engine) = &mut site.engine else { return Ok(()) };
        let met = engine.handle(&context, Command::MeetIncarnation(Incarnation(present)));
        note(&mut world.counts.node, "MeetIncarnation", met.err().map(|reject| reject.reason));
        return Ok(());
    }
    // Durable before anything is reported: messages of the old life are refused.
    if !site.is_quiet() {
        return Ok(());
    }
    let Some(page) = wanted else {
        (site.follows, site.reporting) = (Some(present), None);
        return Ok(());
    };
    if !standing.tails.is_empty() {
        return Ok(());
    }
    let (epoch, head) = (site.epoch(), site.engine.as_ref().map(|engine| engine.head().to_wire()));
    let Some(engine) = &site.engine else { return Ok(()) };
    let archive = engine.archive();
    let view = View {
        state: engine.state(),
        now: LogTime(now_ms),
        archive: &archive,
        engine,
        head: engine.head(),
        recovering: None,
    };
    let reporting = site.reporting.get_or_insert_with(|| Reporting { walk: Walk::at_once(&view), sent: None });
    let arrived = reporting.sent.as_ref().is_none_or(|sent| sent.page != page);
    if arrived {
        if reporting.walk.is_over() {
            // An earlier walk had come further, and this one repeats its end: it begins anew.
            site.reporting = None;
            return Ok(());
        }
        let cells = reporting.walk.next_page(&view);
        reporting.sent = Some(ReportRights {
            node: name,
            epoch,
            incarnation: present,
            page,
            last: reporting.walk.is_over(),
            cells,
            head,
            recovering: false,
        });
    }
    let sent = reporting.sent.clone();
    if let (Some(replica), Some(sent)) = (world.replicas.get_mut(&leader), sent) {
        replica.submit(own(command::Kind::ReportRights(sent)), For::Nobody);
    }
    Ok(())
}

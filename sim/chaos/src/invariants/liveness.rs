//! After the faults end, everything completes: calls are answered, feeds are delivered, work is done, and one more order is accepted.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_coordinator_core::decide::{self, Overlay};
use stockmesh_proto::coordinator::v1::OrderStatus;
use stockmesh_types::NodeId;

use super::super::members;
use super::super::site::{Site, coordinators_feed};
use super::super::world::{FINANCE, World};

/// Promises per step. Any budget reveals whether a step is pending.
const STEP_BUDGET: usize = 8;

/// Work that is still under way; `None`: there is none.
pub(in super::super) fn under_way(world: &World) -> Option<String> {
    moving(world).or_else(|| {
        let open = |site: &Site| site.engine.as_ref().map_or(0, |engine| engine.state().open_work().count());
        let site = world.sites.iter().find(|site| open(site) > 0);
        let of_site = site.map(|site| format!("{}: {} pieces of work are open", site.name, open(site)));
        of_site.or_else(|| awaits_release(world).map(|release_ms| format!("work is released at {release_ms}")))
    })
}

/// Lines of an order that are not released until the lines that ship with them are promised.
pub(super) fn lines_awaiting_others(status: &OrderStatus) -> BTreeSet<u32> {
    let groups = status.order.iter().flat_map(|order| &order.lines).map(|line| (line.line, line.ship_group));
    let groups: BTreeMap<u32, u32> = groups.filter(|(_, group)| *group > 0).collect();
    let lacking = status.lines.iter().filter(|line| line.backordered > 0);
    let lacking: BTreeSet<u32> = lacking.filter_map(|line| groups.get(&line.line)).copied().collect();
    groups.into_iter().filter(|(_, group)| lacking.contains(group)).map(|(line, _)| line).collect()
}

/// Release time of work that no node has heard of yet. Work that awaits other lines is postponed by a day each time, for as long as they take.
pub(in super::super) fn awaits_release(world: &World) -> Option<i64> {
    let next = world.committed.next_release_ms()?;
    let is_awaited = |status: &OrderStatus| {
        let awaiting = lines_awaiting_others(status);
        let lines = status.lines.iter().filter(|line| !awaiting.contains(&line.line));
        let mut allocations = lines.flat_map(|line| &line.allocations);
        allocations.any(|one| one.awaits_release && one.quantity > one.shipped + one.cancelled)
    };
    world.views.orders(&world.committed).iter().any(is_awaited).then_some(next)
}

/// Describes background work that the coordinator still has to do. Waiting orders may be kept from free units by network data, delivery terms, or
/// nodes that had no capacity for earlier orders. In that case no step is left to propose.
fn own_work(world: &World) -> Option<String> {
    let state = &world.committed;
    if !state.backlog_nonempty() {
        return None;
    }
    let wishes = || world.views.orders(state);
    let has_rules = || {
        !state.network_data().0.sites.is_empty()
            || wishes().iter().any(|status| status.order.as_ref().is_some_and(|order| order.delivery.is_some()))
    };
    let next = decide::next_step(state, &Overlay::new(), STEP_BUDGET);
    let works_on = next.is_some() || state.backlog_beyond_queues() || !(state.has_offers() || has_rules());
    works_on.then(|| format!("the coordinator has work that goes on by itself: {next:?}"))
}

/// Describes a state or call that is still changing; `None`: there is none.
pub(in super::super) fn moving(world: &World) -> Option<String> {
    for (id, replica) in &world.replicas {
        if replica.state.applied_index() != world.committed.applied_index() {
            let (here, there) = (replica.state.applied_index(), world.committed.applied_index());
            return Some(format!("replica {id} has applied {here} of {there} entries"));
        }
    }
    if let Some(what) = members::unfinished(world) {
        return Some(what);
    }
    let standing = world.committed.restore_standing(usize::MAX);
    if standing.restoring || standing.working {
        return Some(format!("the group waits for reports: {standing:?}"));
    }
    if !world.callers.are_done() {
        return Some(format!("calls wait for an answer: {:?}", world.callers.waiting()));
    }
    for site in &world.sites {
        let name = &site.name;
        if site.engine.is_none() {
            return Some(format!("{name} is down"));
        }
        let cursor = NodeId::new(name).ok().and_then(|node| world.committed.node_cursor(&node));
        if let Some(recovery) = &site.recovery {
            return Some(format!("{name} recovers: {}", recovery.reason));
        }
        let feed = site.feed(site.epoch());
        let told = world.emitted.get(&site.participant()).map_or(0, Vec::len) as u64;
        let waits = [
            (!site.is_quiet(), "writes wait"),
            (cursor.map_or(0, |(_, head)| head.seq) != site.shown_head(), "facts wait for the coordinator"),
            (site.follows != Some(world.incarnation), "the group's life is not followed"),
            (world.ledger.cursor(&feed).seq != site.shown_head(), "facts wait for finance"),
        ];
        if let Some((_, what)) = waits.into_iter().find(|(waits, _)| *waits) {
            return Some(format!("{name}: {what}"));
        }
        if site.followed.seq != told {
            return Some(format!("{name}: {} of {told} entries of work are followed", site.followed.seq));
        }
    }
    let told = world.emitted.get(FINANCE).map_or(0, Vec::len) as u64;
    if world.ledger.cursor(&coordinators_feed(FINANCE, world.incarnation)).seq != told || !world.ledger.is_quiet() {
        return Some("facts of the coordinator wait for finance".to_owned());
    }
    // Last, as it costs most.
    world.views.own_work.get_or_init(|| own_work(world)).clone()
}

//! Simulates the recovery of a node that lost its store (its database), in the same steps as the real node's recovery driver.
//!
//! The node fetches its own feed entries from finance's archive, and delivers the entries that its consumers lack. It then seals its epoch, which
//! ends its old feed. It fetches the `Welcome`, the coordinator's record of the state to start from, and begins the next epoch. Finally, staff audit
//! and open the node.
//!
//! Any step may be interrupted. The recovery then restarts with a fresh id. Must not know: how stores are lost.

use std::collections::BTreeMap;

use stockmesh_coordinator_core::State;
use stockmesh_node::engine::{Engine, RecoveryReason, RecoveryValue};
use stockmesh_node::recovery::Collected;
use stockmesh_node_core::Archive;
use stockmesh_node_core::Command;
use stockmesh_node_core::command::{ShipItems, ShipLine};
use stockmesh_node_core::recovery::{AuditShipment, AuditStock, EndRecovery};
use stockmesh_proto::convert;
use stockmesh_proto::coordinator::v1::GetWelcomeResponse;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedRef;
use stockmesh_proto::raft::v1::{OpenNodeEpoch, command};
use stockmesh_types::{AllocationId, Incarnation, NodeId, OrderId, StockKey};

use rand::RngExt;

use super::replica::{For, own};
use super::site::Site;
use super::wire::Place;
use super::workload::request_id;
use super::world::World;
use super::{Checked, Mutant, invariants};

/// Attempts to check the consumers, and then to seal an epoch, before a person restarts the recovery.
const TRIES: u32 = 40;

/// Progress of a recovery.
pub(super) struct Recovery {
    /// Reason.
    pub(super) reason: RecoveryReason,
    /// Its id; empty before it began.
    id: String,
    stage: Stage,
    /// The marker when the process started.
    marked: Option<stockmesh_node::store::Mark>,
    /// Parcels that can't be recorded.
    given_up: Vec<AllocationId>,
}

/// The end of an epoch, to be sealed.
#[derive(Clone)]
struct Seal {
    epoch: u64,
    sealed: Head,
    lost_to: Option<Head>,
    tries: u32,
}

enum Stage {
    /// The coordinator says whether the node had another store.
    Fenced,
    /// Waiting for a person to begin the recovery.
    Waiting,
    /// Finance hands back the entries that it kept, after the given entry and up to the given epoch.
    Replaying {
        epoch: u64,
        after: u64,
        upto: u64,
    },
    /// Replayed entries are durable: the end of the epoch is decided.
    Deciding,
    /// Consumers take the entries that they lack.
    Delivering {
        seal: Seal,
        to_coordinator: bool,
    },
    Sealing(Seal),
    /// The pages of the Welcome come.
    Welcoming {
        seal: Seal,
        collected: Box<Collected>,
        after: u64,
    },
    /// People record parcels that left, and the stock on shelves.
    Auditing,
}

impl Recovery {
    /// The recovery of a freshly opened store.
    pub(super) fn of(reason: RecoveryReason, engine: &Engine) -> Self {
        let stage = match reason {
            RecoveryReason::Fenced => Stage::Fenced,
            RecoveryReason::Auditing { .. } => Stage::Auditing,
            _ => Stage::Waiting,
        };
        let known = RecoveryValue::read(&**engine.store()).ok().flatten();
        let id = known.map(|known| known.recovery_id).unwrap_or_default();
        Self { reason, id, stage, marked: None, given_up: Vec::new() }
    }

    /// The new epoch has begun, and people audit the node.
    pub(super) fn audits(&self) -> bool {
        matches!(self.stage, Stage::Auditing)
    }

    /// Whether the old feed is pushed: to the coordinator, to finance.
    pub(super) fn pushes(&self) -> (bool, bool) {
        match &self.stage {
            Stage::Delivering { to_coordinator, .. } => (*to_coordinator, true),
            _ => (false, false),
        }
    }
}

/// The state of a leader that has all committed entries, as a linearizable read sees it. `None`: nobody answers.
pub(super) fn read_coordinator(world: &World, here: Place) -> Option<(u64, &State)> {
    let id = world.leader()?;
    let replica = &world.replicas[&id];
    let fresh = replica.takes_writes() && replica.state.applied_index() == world.committed.applied_index();
    (fresh && world.wire.is_open_both_ways(here, Place::Replica(id))).then_some((id, &replica.state))
}

/// May take the next step of a node's recovery.
pub(super) fn go_on(world: &mut World, n: usize) -> Checked {
    let often = if world.faults { 150 } else { 700 };
    if world.sites[n].recovery.is_none() || !world.is_up(Place::Site(n)) || !world.chance(often) {
        return Ok(());
    }
    let marked = world.sites[n].mark;
    let Some(recovery) = &mut world.sites[n].recovery else { return Ok(()) };
    if matches!(recovery.stage, Stage::Waiting) {
        recovery.marked = marked;
    }
    let stage = std::mem::replace(&mut recovery.stage, Stage::Waiting);
    let next = step(world, n, stage)?;
    if let Some(recovery) = &mut world.sites[n].recovery {
        recovery.stage = next;
    }
    Ok(())
}

fn step(world: &mut World, n: usize, stage: Stage) -> Result<Stage, super::Broken> {
    let here = Place::Site(n);
    let node = NodeId::new(&world.sites[n].name).map_err(|reject| world.sites[n].broken("recovers", reject.message))?;
    let known = read_coordinator(world, here).map(|(id, state)| {
        let (epoch, cursor, _) = state.node_epoch(&node).unwrap_or((0, Head::START, Default::default()));
        (id, epoch, cursor, state.restore_standing(0).restoring)
    });
    Ok(match stage {
        Stage::Fenced => match known {
            Some((_, epoch, cursor, _)) => lift_fence(world, n, epoch, cursor)?,
            None => Stage::Fenced,
        },
        Stage::Waiting => match known {
            Some((_, epoch, _, false)) => begin(world, n, epoch),
            _ => Stage::Waiting,
        },
        Stage::Replaying { epoch, after, upto } => replay(world, n, epoch, after, upto)?,
        Stage::Deciding => match known {
            Some((_, epoch, cursor, false)) if world.sites[n].is_quiet() => {
                decide(&world.sites[n], epoch.max(1), cursor)
            }
            _ => Stage::Deciding,
        },
        Stage::Delivering { mut seal, to_coordinator } => {
            let feed = world.sites[n].feed(seal.epoch);
            let own = seal.sealed.seq;
            let heard = !to_coordinator || known.is_some_and(|(_, _, cursor, _)| cursor.seq >= own);
            if heard && world.ledger.cursor(&feed).seq >= own {
                Stage::Sealing(Seal { tries: 0, ..seal })
            } else if seal.tries == TRIES {
                // The epoch was sealed by a recovery that was broken off, for one: nobody takes more of it.
                Stage::Waiting
            } else {
                seal.tries += 1;
                Stage::Delivering { seal, to_coordinator }
            }
        }
        Stage::Sealing(seal) => match known {
            Some((leader, ..)) => ask_to_seal(world, n, leader, seal),
            None => Stage::Sealing(seal),
        },
        Stage::Welcoming { seal, collected, after } => welcome(world, n, seal, collected, after)?,
        Stage::Auditing => Stage::Auditing,
    })
}

fn lift_fence(world: &mut World, n: usize, epoch: u64, cursor: Head) -> Result<Stage, super::Broken> {
    let site = &mut world.sites[n];
    let Some(engine) = &site.engine else { return Ok(Stage::Fenced) };
    let compared = engine.compare_with_coordinator(epoch, cursor);
    match compared.map_err(|error| site.broken("opens", error.to_string()))? {
        Some(reason) => {
            if let Some(recovery) = &mut site.recovery {
                recovery.reason = reason;
            }
            Ok(Stage::Waiting)
        }
        None if site.lost.as_ref().is_some_and(super::loss::Lost::lacks) => {
            Err(site.broken("losses_noticed", "the store is gone, and the coordinator lets the node open"))
        }
        None => {
            site.recovery = None;
            Ok(Stage::Waiting)
        }
    }
}

fn begin(world: &mut World, n: usize, epoch: u64) -> Stage {
    let number = world.callers.number();
    let id = request_id(world.true_ms(), number);
    let site = &mut world.sites[n];
    // A person who begins a recovery looks at the clock first: from here on the node refuses earlier requests.
    site.clock_off_ms = 0;
    let place = site.engine.as_ref().map_or((1, 0), |engine| (engine.feed().epoch, engine.head().seq));
    if let Some(recovery) = &mut site.recovery {
        recovery.id = id;
    }
    let name = world.sites[n].name.clone();
    world.say(|| format!("{name} begins to recover, from entry {} of epoch {}", place.1, place.0));
    Stage::Replaying { epoch: place.0, after: place.1, upto: epoch.max(1) }
}

fn replay(world: &mut World, n: usize, epoch: u64, after: u64, upto: u64) -> Result<Stage, super::Broken> {
    let same = Stage::Replaying { epoch, after, upto };
    if !world.is_up(Place::Finance) || !world.wire.is_open_both_ways(Place::Site(n), Place::Finance) {
        return Ok(same);
    }
    let count = world.random.random_range(1..40);
    // Earlier entries are posted first.
    world.ledger.write()?;
    let site = &mut world.sites[n];
    let entries = world.ledger.archived(&site.feed(epoch), after, count);
    let Some(last) = entries.last().map(|entry| entry.seq) else {
        return Ok(if epoch >= upto { Stage::Deciding } else { Stage::Replaying { epoch: epoch + 1, after: 0, upto } });
    };
    let Some(engine) = &mut site.engine else { return Ok(same) };
    let known = if engine.feed().epoch == epoch { engine.head().seq } else { 0 };
    let replayed = engine.replay(epoch, &entries);
    site.replayed.extend(entries.into_iter().filter(|entry| entry.seq > known).map(|entry| (epoch, entry)));
    match replayed {
        Ok(_) => Ok(Stage::Replaying { epoch, after: last, upto }),
        Err(reject) => Err(site.broken("recovers", format!("what finance kept is not taken: {reject}"))),
    }
}

/// Decides where the epoch ends, and which consumers lack entries of it.
fn decide(site: &Site, epoch: u64, cursor: Head) -> Stage {
    let Some(engine) = &site.engine else { return Stage::Deciding };
    let (feed, own) = (engine.feed(), engine.head());
    let seal = |sealed, lost_to| Seal { epoch, sealed, lost_to, tries: 0 };
    if feed.epoch < epoch {
        // No entry was written in the epoch that ends, or nobody holds one.
        Stage::Sealing(seal(cursor, None))
    } else if own.seq < cursor.seq {
        Stage::Delivering { seal: seal(own, Some(cursor)), to_coordinator: false }
    } else {
        Stage::Delivering { seal: seal(own, None), to_coordinator: true }
    }
}

fn recovery_id(site: &Site) -> String {
    site.recovery.as_ref().map(|recovery| recovery.id.clone()).unwrap_or_default()
}

fn ask_to_seal(world: &mut World, n: usize, leader: u64, mut seal: Seal) -> Stage {
    let (node, id) = (world.sites[n].name.clone(), recovery_id(&world.sites[n]));
    let state = &world.replicas[&leader].state;
    if state.welcome(&node, &id, 0, 1).is_ok() {
        let incarnation = state.incarnation().map_or(1, |incarnation| incarnation.0);
        let mut told = BTreeMap::new();
        let mut after = Some(0);
        while let Some(page) = after.and_then(|after| state.welcome(&node, &id, after, usize::MAX).ok()) {
            after = page.next;
            told.extend(page.allocations.into_iter().filter_map(|known| {
                let opened = known.opened?;
                Some((convert::allocation_id(&opened.allocation, "allocation").ok()?, known.shipped))
            }));
        }
        world.sites[n].seal(seal.epoch, &told);
        return Stage::Welcoming { seal, collected: Box::new(Collected::new(Incarnation(incarnation))), after: 0 };
    }
    seal.tries += 1;
    if seal.tries > TRIES {
        return Stage::Waiting;
    }
    if let Some(lost) = &mut world.sites[n].lost {
        lost.heard.insert(seal.epoch, seal.lost_to.map_or(seal.sealed.seq, |to| to.seq));
    }
    let kind = command::Kind::OpenNodeEpoch(OpenNodeEpoch {
        node,
        epoch: seal.epoch,
        r#final: Some(seal.sealed.to_wire()),
        recovery_id: id,
        lost_to: seal.lost_to.map(Head::to_wire),
    });
    if let Some(replica) = world.replicas.get_mut(&leader) {
        replica.submit(own(kind), For::Nobody);
    }
    Stage::Sealing(seal)
}

fn welcome(
    world: &mut World,
    n: usize,
    seal: Seal,
    mut collected: Box<Collected>,
    after: u64,
) -> Result<Stage, super::Broken> {
    let limit = world.random.random_range(1..60);
    let (node, id) = (world.sites[n].name.clone(), recovery_id(&world.sites[n]));
    let Some((_, state)) = read_coordinator(world, Place::Site(n)) else {
        return Ok(Stage::Welcoming { seal, collected, after });
    };
    // Somebody gave the node up, or the group was restored: it begins anew.
    let Ok(page) = state.welcome(&node, &id, after, limit) else { return Ok(Stage::Waiting) };
    let next = page.next;
    let page = GetWelcomeResponse {
        recovery_id: page.recovery_id,
        epoch: page.epoch,
        work_feed: Some(FeedRef::from(&page.work_feed)),
        work_cursor: Some(page.work_cursor.to_wire()),
        standing: page.standing,
        cells: page.cells,
        allocations: page.allocations,
        next_page_token: String::new(),
    };
    let now = world.true_ms();
    let site = &mut world.sites[n];
    let work = collected.take(page);
    let work = work.map_err(|reject| site.broken("recovers", format!("the Welcome can't be read: {reject}")))?;
    let Some(engine) = &mut site.engine else { return Ok(Stage::Waiting) };
    let (settled, rest) = work.into_iter().partition(|one| engine.state().is_settled(one, &engine.archive()));
    collected.keep(rest);
    let described = engine.describe_settled(settled);
    described.map_err(|reject| site.broken("recovers", format!("settled work is refused: {reject}")))?;
    if let Some(after) = next {
        return Ok(Stage::Welcoming { seal, collected, after });
    }
    let missing = || site.broken("recovers", "the Welcome names no feed");
    let mut beginning = collected.finish(&id).ok_or_else(missing)?;
    let marked = site.recovery.as_ref().and_then(|recovery| recovery.marked);
    let unheard = marked.is_some_and(|mark| mark.epoch == seal.epoch && mark.head.seq > seal.sealed.seq);
    beginning.welcome.sealed_epoch = stockmesh_types::Epoch(seal.epoch);
    beginning.welcome.sealed = seal.sealed.to_wire();
    beginning.welcome.lost_from_seq = if seal.lost_to.is_some() || unheard { seal.sealed.seq + 1 } else { 0 };
    let now = site.now(now);
    let Some(engine) = &mut site.engine else { return Ok(Stage::Waiting) };
    match engine.begin_epoch(now, beginning) {
        Ok(_) => {
            let epoch = engine.feed().epoch;
            if let Some(recovery) = &mut site.recovery {
                recovery.reason = RecoveryReason::Auditing { epoch };
            }
            world.say(|| format!("{node} begins epoch {epoch}"));
            Ok(Stage::Auditing)
        }
        Err(reject) => Err(site.broken("recovers", format!("the new epoch can't begin: {reject}"))),
    }
}

/// The next audit command: shipped parcels, then the stock on each shelf, then the opening of the node.
pub(super) fn audit(world: &mut World, n: usize) -> Option<Command> {
    let number = world.callers.number();
    let document = OrderId::new(&format!("d-{number}")).ok()?;
    let now_ms = world.true_ms();
    let site = &mut world.sites[n];
    let now_ms = site.now(now_ms).0;
    let (engine, recovery) = (site.engine.as_ref()?, site.recovery.as_mut()?);
    if !recovery.audits() {
        return None;
    }
    let lost = site.lost.as_ref()?;
    let overlay = engine.archive();
    let archive: &dyn Archive = &overlay;
    let manifests = if site.mutant == Mutant::NoManifestAudit { None } else { Some(&lost.left) };
    let parcel = manifests.into_iter().flatten().find_map(|(id, total)| {
        let known = engine.state().open_allocation(*id).cloned().or_else(|| archive.allocation(*id))?;
        let more = (total - known.shipped).min(known.left());
        (more > 0 && !recovery.given_up.contains(id)).then_some((*id, more))
    });
    if let Some((allocation, quantity)) = parcel {
        recovery.given_up.push(allocation);
        let lines = vec![ShipLine::plain(allocation, quantity)];
        site.audited.insert(document.to_string());
        return Some(Command::AuditShipment(AuditShipment(ShipItems::plain(
            document,
            lines,
            String::new(),
            String::new(),
        ))));
    }
    let recorded = |key: &StockKey| engine.state().cell(key).map_or(0, |cell| cell.on_hand);
    let apart =
        lost.shelf.iter().find(|(key, there)| recorded(key) != **there).map(|(key, there)| (key.clone(), *there));
    let apart = apart.or_else(|| {
        let unknown = engine.state().cells().find(|(key, cell)| cell.on_hand != 0 && !lost.shelf.contains_key(*key));
        unknown.map(|(key, _)| (key.clone(), 0))
    });
    if let Some((stock_key, sellable)) = apart {
        return Some(Command::AuditStock(AuditStock { count_id: document, stock_key, sellable }));
    }
    // People were told when it may open, and ask a little early now and then.
    let early_ms = engine.state().meta().forgotten_upto_ms + engine.state().rules().devices_ahead_ms - now_ms;
    let id = recovery.id.clone();
    (early_ms < 100).then_some(Command::EndRecovery(EndRecovery { recovery_id: id }))
}

/// Whether a node's records and rights can be compared with the coordinator's. The node must be serving in the epoch that the coordinator knows, and
/// no restored group may be waiting for its report.
pub(super) fn level(world: &World, n: usize) -> bool {
    let site = &world.sites[n];
    let Ok(node) = NodeId::new(&site.name) else { return false };
    let known = world.committed.node_cursor(&node).map_or(1, |(epoch, _)| epoch.0.max(1));
    let waited_for = invariants::restoring(world).contains(&node);
    site.recovery.is_none() && site.engine.is_some() && site.epoch() == known && !waited_for
}

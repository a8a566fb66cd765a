//! I7: every feed is one chain, identical wherever it is read. No reader has more of a feed than its writer has made durable.

use stockmesh_coordinator_core::Emitted;
use stockmesh_proto::entry::Head;
use stockmesh_types::NodeId;

use super::super::site::{Site, coordinators_feed};
use super::super::world::{FINANCE, World};
use super::super::{Broken, Checked, recovery};
use super::holds_kept;

const NAME: &str = "feeds_unbroken";

/// Checks an emitted entry: every replica that applies the same cause must emit the same entry.
pub(in super::super) fn emitted(world: &mut World, id: u64, one: &Emitted) -> Checked {
    let known = match world.emitted.get_mut(&*one.destination) {
        Some(known) => known,
        None => world.emitted.entry(one.destination.to_string()).or_default(),
    };
    let at = usize::try_from(one.entry.seq).unwrap_or(0).wrapping_sub(1);
    if at == known.len() {
        known.push(one.entry.clone());
        return holds_kept::first_emitted(world, one);
    }
    if known.get(at) == Some(&one.entry) {
        return Ok(());
    }
    let what = format!("replica {id} emits another entry {} to {}", one.entry.seq, one.destination);
    Err(Broken { invariant: NAME, what })
}

fn at_most(who: &str, cursor: Head, entries: u64, hash: Option<&Vec<u8>>) -> Checked {
    if cursor.seq > entries {
        let what = format!("{who} has entry {} of a feed that ends with {entries}", cursor.seq);
        return Err(Broken { invariant: NAME, what });
    }
    if cursor.seq > 0 && hash.is_none_or(|hash| *hash != cursor.hash.0) {
        return Err(Broken { invariant: NAME, what: format!("{who} has another entry {}", cursor.seq) });
    }
    Ok(())
}

pub(super) fn check(world: &World) -> Checked {
    for (n, site) in world.sites.iter().enumerate() {
        // A store that was put back is behind its consumers, until it has recovered.
        if site.recovery.is_some() || site.lost.is_some() {
            continue;
        }
        let first = site.epochs.last().map_or(0, |(_, first)| *first);
        let hash = |seq: u64| {
            let at = usize::try_from(seq).unwrap_or(0).wrapping_sub(1);
            site.shown.get(first.wrapping_add(at)).map(|shown| &shown.entry.hash)
        };
        if recovery::level(world, n)
            && let Ok(node) = NodeId::new(&site.name)
            && let Some((_, cursor)) = world.committed.node_cursor(&node)
        {
            at_most("the coordinator", cursor, site.shown_head(), hash(cursor.seq))?;
        }
        let cursor = world.ledger.cursor(&site.feed(site.epoch()));
        at_most("finance", cursor, site.shown_head(), hash(cursor.seq))?;
    }
    let follows = |site: &&Site| site.follows == Some(world.incarnation);
    let consumers = world.sites.iter().filter(follows).map(|site| (site.participant(), site.followed));
    let finance = world.ledger.cursor(&coordinators_feed(FINANCE, world.incarnation));
    for (destination, cursor) in consumers.chain([(FINANCE.to_owned(), finance)]) {
        let entries = world.emitted.get(&destination).map(Vec::as_slice).unwrap_or_default();
        let hash = entries.get(usize::try_from(cursor.seq).unwrap_or(0).wrapping_sub(1)).map(|entry| &entry.hash);
        at_most(&destination, cursor, entries.len() as u64, hash)?;
    }
    Ok(())
}

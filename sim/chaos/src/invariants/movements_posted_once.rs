//! Every fact of every feed is posted once, in the order of its feed, and no rule makes an entry twice.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::Source;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::FeedId;

use super::super::site::coordinators_feed;
use super::super::world::{FINANCE, World};
use super::super::{Broken, Checked};

const NAME: &str = "movements_posted_once";

/// Checks that a durably posted entry is the next of its feed.
pub(in super::super) fn posted(ends: &mut BTreeMap<FeedId, u64>, source: &Source) -> Checked {
    let end = match ends.get_mut(&source.feed) {
        Some(end) => end,
        None => ends.entry(source.feed.clone()).or_default(),
    };
    *end += 1;
    if source.seq == *end {
        return Ok(());
    }
    let what = format!("entry {} of {} is posted as the {end}th", source.seq, source.feed);
    Err(Broken { invariant: NAME, what })
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: NAME, what });
    let mut ends: BTreeMap<FeedId, u64> = BTreeMap::new();
    for arrived in &world.ledger.posted {
        posted(&mut ends, &arrived.source)?;
    }
    let ours = world.emitted.get(FINANCE).map_or(0, Vec::len) as u64;
    let nodes = world.sites.iter().flat_map(|site| {
        site.lengths().map(|(epoch, length)| (site.feed(epoch), length)).collect::<Vec<(FeedId, u64)>>()
    });
    for (feed, entries) in nodes.chain([(coordinators_feed(FINANCE, world.incarnation), ours)]) {
        let end = ends.get(&feed).copied().unwrap_or(0);
        if end != entries {
            return broken(format!("{feed} has {entries} entries, and {end} are posted"));
        }
    }
    // Lines of an order by fact: added lines are paid for by themselves.
    let mut placed: BTreeMap<Source, Vec<(String, u32)>> = BTreeMap::new();
    for arrived in &world.ledger.posted {
        if let Some(Fact::OrderPlaced(fact)) = &arrived.body.fact
            && let Some(order) = &fact.order
        {
            let lines = order.lines.iter().map(|line| (order.order_id.clone(), line.line));
            placed.insert(arrived.source.clone(), lines.collect());
        }
    }
    let entries = &world.ledger.records().entries;
    let parts: BTreeSet<_> = entries.iter().map(|entry| (&entry.source, &entry.rule, entry.part)).collect();
    if parts.len() != entries.len() {
        return broken("a part of a rule's entries of a fact is posted twice".to_owned());
    }
    // A restored group repeats facts that finance may have.
    let mut paid: BTreeSet<(&str, u32)> = BTreeSet::new();
    for entry in entries.iter().filter(|entry| entry.rule == "order.deposit/1") {
        for (order, line) in placed.get(&entry.source).into_iter().flatten() {
            if !paid.insert((order, *line)) {
                return broken(format!("the deposit of line {line} of order {order} is posted twice"));
            }
        }
    }
    Ok(())
}

//! The day that was first promised for each unit of an order.
//!
//! The coordinator moves a promise whenever a site misses it, so the current promise is never in the past. Here a unit keeps its first day, also when
//! it moves to another site or goes out of stock. Units that were added or backordered get their own day, with their first promise.
//! Must not know: today.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_office_proto::v1::{OrderDelayReason, OrderDue};
use stockmesh_proto::desk::v1::{StoryLine, StoryParcel};
use stockmesh_proto::feed::v1::OrderPromised;
use stockmesh_proto::feed::v1::entry_body::Fact;

use super::{by_time, ordered_lines};
use crate::story::Told;

/// Units of a line that were first promised together.
#[derive(Clone, Copy)]
struct Batch<'a> {
    units: i64,
    /// Empty: no day was promised yet.
    date: &'a str,
    node: &'a str,
}

#[derive(Default)]
struct LinePromises<'a> {
    /// Units by site, in the order in which they got there. The first ones ship first.
    at: BTreeMap<&'a str, Vec<Batch<'a>>>,
    /// Units that had a day, and now wait for stock.
    lost: Vec<Batch<'a>>,
}

impl<'a> LinePromises<'a> {
    /// Applies a promise, which has the line's units at each site.
    fn update(&mut self, parts: &[Batch<'a>], waiting: i64) {
        for (node, batches) in &mut self.at {
            let kept = parts.iter().find(|part| part.node == *node).map_or(0, |part| part.units);
            let fewer = units_of(batches) - kept;
            self.lost.extend(take_last(batches, fewer).into_iter().filter(|batch| !batch.date.is_empty()));
        }
        // The most urgent units are taken first.
        self.lost.sort_by_key(|batch| std::cmp::Reverse(batch.date));
        for part in parts {
            let batches = self.at.entry(part.node).or_default();
            let more = part.units - units_of(batches);
            batches.extend(take_last(&mut self.lost, more));
            let new = part.units - units_of(batches);
            if new > 0 {
                batches.push(Batch { units: new, ..*part });
            }
            for batch in batches.iter_mut().filter(|batch| batch.date.is_empty()) {
                batch.date = part.date;
            }
        }
        // Units that neither moved nor wait were cancelled.
        self.lost = take_last(&mut self.lost, waiting);
    }
}

fn units_of(batches: &[Batch<'_>]) -> i64 {
    batches.iter().map(|batch| batch.units).sum()
}

/// Removes up to `units` from the end, and returns them with the last one first.
fn take_last<'a>(batches: &mut Vec<Batch<'a>>, mut units: i64) -> Vec<Batch<'a>> {
    let mut taken = Vec::new();
    while units > 0 {
        let Some(last) = batches.pop() else { break };
        if last.units > units {
            batches.push(Batch { units: last.units - units, ..last });
        }
        taken.push(Batch { units: last.units.min(units), ..last });
        units -= last.units;
    }
    taken
}

fn earliest<'a>(batches: &[Batch<'a>]) -> Option<Batch<'a>> {
    batches.iter().copied().filter(|batch| !batch.date.is_empty()).min_by_key(|batch| batch.date)
}

/// Units of each line at each site, with the day first promised.
#[derive(Default)]
pub(super) struct FirstPromises<'a> {
    lines: BTreeMap<u32, LinePromises<'a>>,
    /// Lines that ship together with a line that waits for stock.
    incomplete: BTreeSet<u32>,
}

impl<'a> FirstPromises<'a> {
    pub(super) fn of(facts: &'a [Told]) -> Self {
        let grouped = ordered_lines(facts).into_values().filter(|line| line.ship_group > 0);
        let groups: BTreeMap<u32, u32> = grouped.map(|line| (line.line, line.ship_group)).collect();
        let mut promises = Self::default();
        for told in by_time(facts) {
            if let Some(Fact::OrderPromised(promised)) = &told.body.fact {
                promises.apply(promised, &groups);
            }
        }
        promises
    }

    fn apply(&mut self, promised: &'a OrderPromised, groups: &BTreeMap<u32, u32>) {
        let waits: BTreeMap<u32, i64> = promised.waits.iter().map(|waits| (waits.line, waits.quantity)).collect();
        let waiting_groups: BTreeSet<u32> = waits.keys().filter_map(|line| groups.get(line)).copied().collect();
        let incomplete = groups.iter().filter(|(_, group)| waiting_groups.contains(*group));
        self.incomplete = incomplete.map(|(line, _)| *line).collect();
        let mut parts: BTreeMap<u32, Vec<Batch<'a>>> = BTreeMap::new();
        for part in &promised.parts {
            for units in &part.units {
                // A day on which the site may not ship is no promise.
                let date = if self.may_ship(units.line) { part.ship_date.as_str() } else { "" };
                parts.entry(units.line).or_default().push(Batch { units: units.quantity, date, node: &part.node });
                self.lines.entry(units.line).or_default();
            }
        }
        for (number, line) in &mut self.lines {
            line.update(&parts.remove(number).unwrap_or_default(), waits.get(number).copied().unwrap_or(0));
        }
    }

    /// Whether a line's promised units need not wait for others of their group.
    pub(super) fn may_ship(&self, line: u32) -> bool {
        !self.incomplete.contains(&line)
    }

    /// Due days of the lines in a parcel that has not left.
    pub(super) fn due_in(&self, parcel: &StoryParcel) -> Vec<OrderDue> {
        let dues = parcel.units.iter().filter_map(|open| {
            let mut batches = self.lines.get(&open.line)?.at.get(parcel.node.as_str())?.clone();
            let first = earliest(&take_last(&mut batches, open.quantity))?;
            let reason = if first.node != parcel.node {
                OrderDelayReason::Moved
            } else if parcel.fetched_by_customer {
                OrderDelayReason::NotReady
            } else {
                OrderDelayReason::NotShipped
            };
            let (date, node, item) = (first.date.to_owned(), parcel.node.clone(), open.item.clone());
            Some(OrderDue { date, reason: reason.into(), node, item })
        });
        dues.collect()
    }

    /// Takes a line's next units off a site, which has shipped them, and returns the earliest day that was promised for them.
    pub(super) fn ship(&mut self, node: &str, line: u32, units: i64) -> Option<&'a str> {
        let batches = self.lines.get_mut(&line)?.at.get_mut(node)?;
        batches.reverse();
        let shipped = take_last(batches, units);
        batches.reverse();
        earliest(&shipped).map(|batch| batch.date)
    }

    /// Due day of a line's waiting units, if they were promised before.
    pub(super) fn due_out_of_stock(&self, line: &StoryLine) -> Option<OrderDue> {
        let first = earliest(&self.lines.get(&line.line)?.lost)?;
        let (date, node, item) = (first.date.to_owned(), first.node.to_owned(), line.item.clone());
        Some(OrderDue { date, reason: OrderDelayReason::OutOfStock.into(), node, item })
    }
}

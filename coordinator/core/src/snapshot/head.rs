//! The first chunk: the group, the log position, and the counts of the records that follow.

use stockmesh_types::{Group, Incarnation};

use crate::State;
use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::records::GroupRecord;
use crate::tables::Position;

pub(super) struct Head {
    pub group: Option<GroupRecord>,
    pub position: Position,
    pub requests_forgotten_ms: i64,
    pub counts: Counts,
}

/// Records by kind.
pub(super) struct Counts {
    pub feeds: usize,
    pub items: usize,
    pub nodes: usize,
    pub keys: usize,
    pub orders: usize,
    pub lines: usize,
    pub allocations: usize,
    pub shortfalls: usize,
    pub requests: usize,
    /// Kinds that later releases added, oldest first; 0 in a snapshot that predates them.
    pub added: [usize; ADDED],
}

/// Kinds of records that were added since the first release.
const ADDED: usize = 6;

impl Head {
    pub fn of(state: &State) -> Self {
        // Every table is either here, in chunks of its own, or worked out again from those.
        let State {
            position,
            feeds,
            items,
            nodes,
            keys,
            orders,
            requests,
            recovery,
            supply: _,
            reservations: _,
            network: _,
            holds: _,
            settings: _,
        } = state;
        let (orders, lines, allocations) = orders.counts();
        let [rights, works, substitutes, policies, velocities] = recovery.counts();
        Self {
            group: feeds.group().cloned(),
            position: *position,
            requests_forgotten_ms: requests.forgotten_ms(),
            counts: Counts {
                feeds: feeds.len(),
                items: items.len(),
                nodes: nodes.len(),
                keys: keys.len(),
                orders,
                lines,
                allocations,
                shortfalls: keys.shortfalls().len(),
                requests: requests.len(),
                added: [rights, state.lives().count(), works, substitutes, policies, velocities],
            },
        }
    }
}

/// Bytes of a head before the counts of added kinds.
#[cfg(test)]
pub(crate) fn first_release_head(head: &[u8]) -> usize {
    head.len() - 8 * (1 + ADDED)
}

impl Saved for Head {
    fn write(&self, to: &mut Writer) {
        let Self { group, position, requests_forgotten_ms, counts } = self;
        let Counts { feeds, items, nodes, keys, orders, lines, allocations, shortfalls, requests, added } = counts;
        to.u8(u8::from(group.is_some()));
        if let Some(GroupRecord { group, incarnation, finance }) = group {
            to.u32(group.0);
            to.u32(incarnation.0);
            to.len(finance.len());
            finance.iter().for_each(|index| to.u32(*index));
        }
        position.write(to);
        to.i64(*requests_forgotten_ms);
        for count in [feeds, items, nodes, keys, orders, lines, allocations, shortfalls, requests] {
            to.len(*count);
        }
        to.len(added.len());
        added.iter().for_each(|count| to.len(*count));
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let group = if from.flag()? {
            let (group, incarnation) = (Group(from.u32()?), Incarnation(from.u32()?));
            let finance = (0..from.u64()?).map(|_| from.u32()).collect::<Result<_, _>>()?;
            Some(GroupRecord { group, incarnation, finance })
        } else {
            None
        };
        let (position, requests_forgotten_ms) = (Position::read(from)?, from.i64()?);
        let mut count = || usize::try_from(from.u64()?).map_err(|_| "a count is beyond this machine".to_owned());
        let counts = Counts {
            feeds: count()?,
            items: count()?,
            nodes: count()?,
            keys: count()?,
            orders: count()?,
            lines: count()?,
            allocations: count()?,
            shortfalls: count()?,
            requests: count()?,
            added: [0; ADDED],
        };
        let mut counts = counts;
        // A snapshot of the first release ends here, one from between has fewer kinds.
        if !from.is_empty() {
            let mut count = || usize::try_from(from.u64()?).map_err(|_| "a count is beyond this machine".to_owned());
            let kinds = count()?;
            if kinds > ADDED {
                return Err(format!("it has {kinds} added kinds of records, and this build knows {ADDED}"));
            }
            for added in &mut counts.added[..kinds] {
                *added = count()?;
            }
        }
        Ok(Self { group, position, requests_forgotten_ms, counts })
    }
}

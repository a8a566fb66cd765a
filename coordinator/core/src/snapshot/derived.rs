//! Counts and queues derived from the records of all orders. A replica's own snapshot (see `pieces`) stores them, because opening that snapshot reads
//! no orders.

use stockmesh_types::{AllocationId, Incarnation, Quantity};

use crate::State;
use crate::codec::{Reader, Saved, Writer, Wrong};

/// One fact, by its tag.
#[derive(Clone, Copy, Debug)]
pub(super) enum Derived {
    /// Orders that are open.
    OpenOrders(u64),
    /// Number of orders up to the last order with an id.
    Ids(u64),
    /// A line stored apart from its order's other lines: the order's first line, the line's number and its index.
    Added(u32, u32, u32),
    /// A line with waiting or excess units.
    Waiting(u32),
    /// Open allocations of a stock key at a node that the node has not heard of.
    Unheard(u32, u32, u32),
    /// A broken promise without a substitute: stock key and allocation.
    Wanting(u32, u32),
    /// The first allocation of a chunk.
    Allocations(AllocationId),
    /// A line, and its units that open authorisations allow to be returned.
    Authorised(u32, Quantity),
}

/// All of a state.
pub(super) fn records(state: &State) -> impl Iterator<Item = Derived> {
    let waiting = state.keys.iter().flat_map(|key| key.waiting.iter().map(|(line, ())| *line));
    let excess = state.recovery.restore.excess().iter().map(|(line, ())| *line);
    [Derived::OpenOrders(state.orders.open()), Derived::Ids(state.orders.ids().len() as u64)]
        .into_iter()
        .chain(state.orders.added_lines().iter().map(|((first, line), index)| Derived::Added(*first, *line, *index)))
        .chain(waiting.chain(excess).map(Derived::Waiting))
        .chain(state.orders.unheard().iter().map(|((key, node), count)| Derived::Unheard(*key, *node, *count)))
        .chain(
            state.recovery.broken.wanting().iter().map(|((key, allocation), ())| Derived::Wanting(*key, *allocation)),
        )
        .chain(state.orders.allocations().keys().iter().map(|first| Derived::Allocations(*first)))
        .chain(state.supply.authorised.iter().map(|(line, units)| Derived::Authorised(*line, *units)))
}

impl State {
    /// `None` if a referenced record is missing.
    pub(super) fn restore_derived(&mut self, derived: Derived) -> Option<()> {
        match derived {
            Derived::OpenOrders(open) => self.orders.restore_open(open),
            Derived::Ids(_) | Derived::Allocations(_) => {}
            Derived::Added(first, line, index) => {
                self.orders.lines().has(index).then_some(())?;
                self.orders.restore_added(first, line, index);
            }
            Derived::Waiting(line) => {
                let record = *self.orders.lines().get(line)?;
                self.restore_waiting(line, record)?;
            }
            Derived::Unheard(key, node, count) => {
                self.keys.get(key)?;
                self.orders.restore_unheard(key, node, count);
            }
            Derived::Wanting(key, allocation) => {
                self.orders.allocations().has(allocation).then_some(())?;
                self.recovery.broken.set_wanting(key, allocation, true);
            }
            Derived::Authorised(line, units) => {
                self.orders.lines().has(line).then_some(())?;
                self.supply.authorised.change(line, units);
            }
        }
        Some(())
    }
}

impl Saved for Derived {
    fn write(&self, to: &mut Writer) {
        match self {
            Self::OpenOrders(count) => {
                to.u8(1);
                to.u64(*count);
            }
            Self::Ids(count) => {
                to.u8(2);
                to.u64(*count);
            }
            Self::Added(first, line, index) => {
                to.u8(3);
                [first, line, index].into_iter().for_each(|number| to.u32(*number));
            }
            Self::Waiting(line) => {
                to.u8(4);
                to.u32(*line);
            }
            Self::Unheard(key, node, count) => {
                to.u8(5);
                [key, node, count].into_iter().for_each(|number| to.u32(*number));
            }
            Self::Wanting(key, allocation) => {
                to.u8(6);
                [key, allocation].into_iter().for_each(|number| to.u32(*number));
            }
            Self::Allocations(AllocationId { incarnation, log_index, n }) => {
                to.u8(7);
                to.u64(*log_index);
                to.u32(incarnation.0);
                to.u32(*n);
            }
            Self::Authorised(line, units) => {
                to.u8(8);
                to.u32(*line);
                to.i64(*units);
            }
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            1 => Self::OpenOrders(from.u64()?),
            2 => Self::Ids(from.u64()?),
            3 => Self::Added(from.u32()?, from.u32()?, from.u32()?),
            4 => Self::Waiting(from.u32()?),
            5 => Self::Unheard(from.u32()?, from.u32()?, from.u32()?),
            6 => Self::Wanting(from.u32()?, from.u32()?),
            7 => {
                let (log_index, incarnation) = (from.u64()?, Incarnation(from.u32()?));
                Self::Allocations(AllocationId { incarnation, log_index, n: from.u32()? })
            }
            8 => Self::Authorised(from.u32()?, from.i64()?),
            other => return Err(format!("{other} is no fact of a snapshot")),
        })
    }
}

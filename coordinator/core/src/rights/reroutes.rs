//! The table of orders that take another way: changes that wait for nodes, and what moves and changes must remember.
//!
//! Must not know: how a way is chosen, cells.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::raft::v1::AmendOrder;
use stockmesh_types::Quantity;

use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cow::CowMap;
use crate::tables::Orders;

/// A new destination or new delivery terms, until the order's nodes have given their work back.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Change {
    pub request_id: String,
    /// Only `ship_to`, `delivery` and `taxes` are set.
    pub asked: AmendOrder,
    /// Units of the order that had shipped before the request.
    pub shipped: Quantity,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Reroutes {
    /// By order.
    changes: CowMap<u32, Arc<Change>, 64>,
    /// Units of an allocation that its own node gets again as new work, once it has given them back.
    kept: CowMap<u32, Quantity, 64>,
    /// Open orders that people moved. Sourcing them again before their release would undo the move.
    moved: CowMap<u32, (), 64>,
    /// Cumulative packed units of open allocations.
    packed: CowMap<u32, Quantity, 64>,
}

/// One record of a snapshot.
pub(crate) enum RerouteRecord {
    Change(u32, Arc<Change>),
    Kept(u32, Quantity),
    Moved(u32),
    Packed(u32, Quantity),
}

impl Reroutes {
    pub fn change(&self, order: u32) -> Option<&Arc<Change>> {
        if self.changes.is_empty() { None } else { self.changes.get(&order) }
    }

    pub fn begin_change(&mut self, order: u32, change: Change) {
        self.changes.insert(order, Arc::new(change));
    }

    pub fn end_change(&mut self, order: u32) {
        self.changes.remove(&order);
    }

    pub fn kept(&self, allocation: u32) -> Quantity {
        if self.kept.is_empty() { 0 } else { self.kept.get(&allocation).copied().unwrap_or(0) }
    }

    pub fn set_kept(&mut self, allocation: u32, units: Quantity) {
        if units > 0 {
            self.kept.insert(allocation, units);
        } else if !self.kept.is_empty() {
            self.kept.remove(&allocation);
        }
    }

    pub fn was_moved(&self, order: u32) -> bool {
        !self.moved.is_empty() && self.moved.get(&order).is_some()
    }

    pub fn set_moved(&mut self, order: u32, moved: bool) {
        if moved {
            self.moved.insert(order, ());
        } else if !self.moved.is_empty() {
            self.moved.remove(&order);
        }
    }

    pub fn packed(&self, allocation: u32) -> Quantity {
        self.packed.get(&allocation).copied().unwrap_or(0)
    }

    pub fn set_packed(&mut self, allocation: u32, total: Quantity) {
        if total > 0 {
            self.packed.insert(allocation, total);
        } else if !self.packed.is_empty() {
            self.packed.remove(&allocation);
        }
    }

    /// All records, in a fixed order.
    pub fn records(&self) -> impl Iterator<Item = RerouteRecord> {
        let Self { changes, kept, moved, packed } = self;
        let changes = changes.iter().map(|(order, change)| RerouteRecord::Change(*order, Arc::clone(change)));
        changes
            .chain(kept.iter().map(|(allocation, units)| RerouteRecord::Kept(*allocation, *units)))
            .chain(moved.iter().map(|(order, ())| RerouteRecord::Moved(*order)))
            .chain(packed.iter().map(|(allocation, total)| RerouteRecord::Packed(*allocation, *total)))
    }

    /// Restores one record. `None` if its order or allocation is missing.
    pub fn restore(&mut self, record: RerouteRecord, orders: &Orders) -> Option<()> {
        let has = |allocation: u32| orders.allocations().has(allocation);
        match record {
            RerouteRecord::Change(order, change) => orders.has(order).then(|| _ = self.changes.insert(order, change)),
            RerouteRecord::Kept(allocation, units) => has(allocation).then(|| self.set_kept(allocation, units)),
            RerouteRecord::Moved(order) => orders.has(order).then(|| self.set_moved(order, true)),
            RerouteRecord::Packed(allocation, total) => has(allocation).then(|| self.set_packed(allocation, total)),
        }
    }
}

impl Saved for RerouteRecord {
    fn write(&self, to: &mut Writer) {
        let (tag, index, units) = match self {
            Self::Change(order, change) => (0, order, change.shipped),
            Self::Kept(allocation, units) => (1, allocation, *units),
            Self::Moved(order) => (2, order, 0),
            Self::Packed(allocation, total) => (3, allocation, *total),
        };
        to.u8(tag);
        to.u32(*index);
        to.i64(units);
        if let Self::Change(_, change) = self {
            to.slice(change.request_id.as_bytes());
            to.slice(&change.asked.encode_to_vec());
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let (tag, index, units) = (from.u8()?, from.u32()?, from.i64()?);
        Ok(match tag {
            0 => {
                let request_id = from.text()?.to_owned();
                let asked = AmendOrder::decode(from.slice()?).map_err(|error| error.to_string())?;
                Self::Change(index, Arc::new(Change { request_id, asked, shipped: units }))
            }
            1 => Self::Kept(index, units),
            2 => Self::Moved(index),
            3 => Self::Packed(index, units),
            other => return Err(format!("{other} is no tag of reroutes")),
        })
    }
}

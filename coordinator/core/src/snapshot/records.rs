//! Encodes and decodes each record. Records are destructured without `..`, so that the compiler finds a forgotten field.
//!
//! Derived values are not written: id indices, and the sums and queues of stock keys.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::NodeCosts;
use stockmesh_types::{
    AllocationId, FeedId, Grade, Incarnation, ItemId, LegalEntity, NodeId, OrderId, Reject, StockKey,
};

use crate::answer::{Answer, Part};
use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cow::CowMap;
use crate::records::{
    AllocationRecord, Cell, Declined, DestinationRecord, ItemRecord, KeyRecord, LineRecord, Marks, NodeFixed,
    NodeRecord, OrderRecord, Stirred,
};
use crate::tables::Remembered;

fn id<T>(parsed: Result<T, Reject>) -> Result<T, Wrong> {
    parsed.map_err(|reject| reject.to_string())
}

pub(super) fn message<T: Message + Default>(bytes: &[u8]) -> Result<T, Wrong> {
    T::decode(bytes).map_err(|error| error.to_string())
}

impl Saved for DestinationRecord {
    fn write(&self, to: &mut Writer) {
        // `feed` follows from the group and the name.
        let Self { name, feed: _, head, acknowledged } = self;
        to.slice(name.as_bytes());
        to.head(*head);
        to.head(*acknowledged);
    }
    /// The group in `feed` is set by the caller, who knows it.
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let name = from.shared_text()?;
        let feed = Arc::new(FeedId { participant: String::new(), destination: name.to_string(), epoch: 0 });
        Ok(Self { name, feed, head: from.head()?, acknowledged: from.head()? })
    }
}

impl Saved for ItemRecord {
    fn write(&self, to: &mut Writer) {
        // `keys` come back with the stock keys.
        let Self { id, description, weight_grams, keys: _ } = self;
        to.slice(id.as_str().as_bytes());
        to.slice(description.as_bytes());
        to.i64(*weight_grams);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let item = id(ItemId::new(from.text()?))?;
        Ok(Self { id: item, description: from.shared_text()?, weight_grams: from.i64()?, keys: Vec::new() })
    }
}

impl Saved for NodeRecord {
    fn write(&self, to: &mut Writer) {
        // `direction` is worked out again, and so are `marks`.
        let Self { id, fixed, direction: _, destination, epoch, cursor, marks: _, ranged } = self;
        let NodeFixed { kind, place, legal_entity, costs } = &**fixed;
        to.slice(id.as_str().as_bytes());
        to.u32((*kind).into_number());
        to.slice(&place.encode_to_vec());
        to.slice(legal_entity.as_str().as_bytes());
        to.slice(&costs.encode_to_vec());
        to.u32(*destination);
        to.u64(*epoch);
        to.head(*cursor);
        to.len(ranged.len());
        ranged.iter().for_each(|(item, ())| to.u32(*item));
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let node = id(NodeId::new(from.text()?))?;
        let kind = NodeKind::from_number(from.u32()?)?;
        let place: Place = message(from.slice()?)?;
        let legal_entity = id(LegalEntity::new(from.text()?))?;
        let costs: NodeCosts = message(from.slice()?)?;
        let fixed = Arc::new(NodeFixed { kind, place, legal_entity, costs });
        let (destination, epoch, cursor) = (from.u32()?, from.u64()?, from.head()?);
        let mut ranged = CowMap::default();
        for _ in 0..from.u64()? {
            ranged.insert(from.u32()?, ());
        }
        Ok(Self {
            id: node,
            fixed,
            direction: Arc::default(),
            destination,
            epoch,
            cursor,
            marks: Marks::default(),
            ranged,
        })
    }
}

/// Enumerations as numbers.
trait Number: Sized {
    fn into_number(self) -> u32;
    fn from_number(number: u32) -> Result<Self, Wrong>;
}

impl Number for NodeKind {
    fn into_number(self) -> u32 {
        // Enumeration numbers are small and positive.
        u32::try_from(i32::from(self)).unwrap_or(0)
    }
    fn from_number(number: u32) -> Result<Self, Wrong> {
        let known = i32::try_from(number).ok().and_then(|number| Self::try_from(number).ok());
        known.ok_or_else(|| format!("{number} is no kind of a node"))
    }
}

impl Saved for KeyRecord {
    fn write(&self, to: &mut Writer) {
        // Sums and the queue come back with the lines.
        let Self { key, item, free_total: _, waiting_total: _, waiting_excluding: _, cells, waiting: _, stirred: _ } =
            self;
        let StockKey { item: _, grade, owner, shelf_life_class } = key;
        to.u32(*item);
        to.u8(match grade {
            Grade::New => 1,
            Grade::Refurbished => 2,
        });
        to.slice(owner.as_bytes());
        to.slice(shelf_life_class.as_bytes());
        to.len(cells.len());
        for (node, cell) in cells.iter() {
            to.u32(*node);
            cell.write(to);
        }
    }
    /// The item of `key` is set by the caller, who knows its name.
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let item = from.u32()?;
        let grade = match from.u8()? {
            1 => Grade::New,
            2 => Grade::Refurbished,
            other => return Err(format!("{other} is no grade")),
        };
        let (owner, shelf_life_class) = (from.text()?.to_owned(), from.text()?.to_owned());
        let nameless = id(ItemId::new("unnamed"))?;
        let key = id(StockKey::new(nameless, grade, owner, shelf_life_class))?;
        let (mut cells, mut free_total) = (CowMap::default(), 0);
        for _ in 0..from.u64()? {
            let node = from.u32()?;
            let cell = Cell::read(from)?;
            free_total += cell.free();
            cells.insert(node, cell);
        }
        let waiting = CowMap::default();
        let stirred = Stirred::default();
        Ok(Self { key, item, free_total, waiting_total: 0, waiting_excluding: 0, cells, waiting, stirred })
    }
}

impl Saved for Cell {
    fn write(&self, to: &mut Writer) {
        // `life` stands in a section of its own, for the few cells that are not in their first.
        let Self { granted, returned, shipped, open, held, level, aim, asked, last_open, life: _ } = self;
        to.i64(*granted);
        to.counters([*returned, *shipped, *open, *held, *level, *aim, *asked]);
        to.u32(*last_open);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(Self {
            granted: from.i64()?,
            returned: from.i64()?,
            shipped: from.i64()?,
            open: from.i64()?,
            held: from.i64()?,
            level: from.i64()?,
            aim: from.i64()?,
            asked: from.i64()?,
            last_open: from.u32()?,
            life: 0,
        })
    }
}

impl Saved for OrderRecord {
    fn write(&self, to: &mut Writer) {
        let (order, sourcing) = (self.order(), self.sourcing());
        let Self {
            id,
            body: _,
            order_bytes: _,
            hash,
            committed_ms,
            first_line,
            lines,
            open_units,
            cancels_shortage,
            is_pickup: _,
        } = self;
        to.slice(id.as_str().as_bytes());
        to.slice(order);
        to.slice(sourcing);
        to.array(hash);
        to.i64(*committed_ms);
        to.u32(*first_line);
        to.u32(*lines);
        to.i64(*open_units);
        to.u8(u8::from(*cancels_shortage));
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let id = id(OrderId::new(from.text()?))?;
        let (order, sourcing) = (from.slice()?, from.slice()?);
        let (body, order_bytes) = OrderRecord::body_of(order, sourcing);
        Ok(Self {
            id,
            body,
            order_bytes,
            hash: from.array()?,
            committed_ms: from.i64()?,
            first_line: from.u32()?,
            lines: from.u32()?,
            open_units: from.i64()?,
            cancels_shortage: from.flag()?,
            is_pickup: !crate::logged::pickup_of(order).is_empty(),
        })
    }
}

impl Saved for LineRecord {
    fn write(&self, to: &mut Writer) {
        let Self {
            order,
            line,
            key,
            first_allocation,
            last_allocation,
            ordered,
            cancelled,
            waiting,
            shipped,
            returned,
            excludes,
            fetched,
        } = self;
        for index in [order, line, key, first_allocation, last_allocation] {
            to.u32(*index);
        }
        to.counters([*ordered, *cancelled, *waiting, *shipped, *returned]);
        to.u8(u8::from(*excludes) | (u8::from(*fetched) << 1));
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let [order, line, key, first_allocation, last_allocation] =
            [from.u32()?, from.u32()?, from.u32()?, from.u32()?, from.u32()?];
        let [ordered, cancelled, waiting, shipped, returned] =
            [from.i64()?, from.i64()?, from.i64()?, from.i64()?, from.i64()?];
        let flags = from.u8()?;
        if flags > 3 {
            return Err(format!("{flags} says nothing of an order line"));
        }
        let (excludes, fetched) = (flags & 1 != 0, flags & 2 != 0);
        Ok(Self {
            order,
            line,
            key,
            first_allocation,
            last_allocation,
            ordered,
            cancelled,
            waiting,
            shipped,
            returned,
            excludes,
            fetched,
        })
    }
}

impl Saved for AllocationRecord {
    fn write(&self, to: &mut Writer) {
        let Self {
            id,
            line,
            node,
            next_of_line,
            earlier_in_cell,
            later_in_cell,
            declined,
            released,
            quantity,
            shipped,
            cancelled,
            lost,
            requested,
            ask_customer,
            ask_broken,
        } = self;
        let AllocationId { incarnation, log_index, n } = id;
        to.u32(incarnation.0);
        to.u64(*log_index);
        for index in [n, line, node, next_of_line, earlier_in_cell, later_in_cell] {
            to.u32(*index);
        }
        // The first release knew of no other day: its 1 is for good. Work that no node has can't have been declined.
        to.u8(match declined {
            Declined::No if !released => 3,
            Declined::No => 0,
            Declined::ForGood => 1,
            Declined::ForNow => 2,
        });
        to.counters([*quantity, *shipped, *cancelled, *lost, *requested, *ask_customer, *ask_broken]);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let id = AllocationId { incarnation: Incarnation(from.u32()?), log_index: from.u64()?, n: from.u32()? };
        let [line, node, next_of_line, earlier_in_cell, later_in_cell] =
            [from.u32()?, from.u32()?, from.u32()?, from.u32()?, from.u32()?];
        let (declined, released) = match from.u8()? {
            0 => (Declined::No, true),
            1 => (Declined::ForGood, true),
            2 => (Declined::ForNow, true),
            3 => (Declined::No, false),
            other => return Err(format!("{other} says nothing of a declined allocation")),
        };
        Ok(Self {
            id,
            line,
            node,
            next_of_line,
            earlier_in_cell,
            later_in_cell,
            declined,
            released,
            quantity: from.i64()?,
            shipped: from.i64()?,
            cancelled: from.i64()?,
            lost: from.i64()?,
            requested: from.i64()?,
            ask_customer: from.i64()?,
            ask_broken: from.i64()?,
        })
    }
}

/// When a node may be asked again for an allocation that it declined.
impl Saved for (i64, u32) {
    fn write(&self, to: &mut Writer) {
        to.i64(self.0);
        to.u32(self.1);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok((from.i64()?, from.u32()?))
    }
}

/// A cell `(key, node)` whose shortfall is not worked off.
impl Saved for (u32, u32) {
    fn write(&self, to: &mut Writer) {
        to.u32(self.0);
        to.u32(self.1);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok((from.u32()?, from.u32()?))
    }
}

/// A remembered request with its id.
impl Saved for ([u8; 16], Remembered) {
    fn write(&self, to: &mut Writer) {
        let (id, Remembered { hash, outcome }) = self;
        to.array(id);
        to.array(hash);
        to.array(outcome);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let (id, hash) = (from.array()?, from.array()?);
        let outcome = from.taken_by(<Result<Answer, Reject>>::read)?;
        Ok((id, Remembered { hash, outcome: Arc::from(outcome) }))
    }
}

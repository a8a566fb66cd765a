//! Orders with their lines and allocations.
//!
//! ```text
//!   mod           orders: found by id, ended once no unit waits or may ship
//!   bodies        memory for the bodies of new orders
//!   lines         units ordered, waiting, shipped, cancelled
//!   allocations   promises to lines: opened, shipped, cancelled, asked back
//!   links         the list of a cell's open allocations
//!   old_links     the links of old allocations, beside their records
//! ```
//!
//! Rows refer to each other by dense index: an order to its first line, a line to its first allocation, an allocation to the next one.
//! The group's internal orders represent transfers. They are not indexed by id and don't count as open.
//! Must not know: stock, nodes, why something is shipped or cancelled.

mod allocations;
mod bodies;
mod lines;
mod links;
mod old_links;

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;

use prost::bytes::Bytes;
use stockmesh_types::{AllocationId, Quantity, Reason, Reject};

pub(crate) use allocations::Settled;
use bodies::Bodies;
pub(crate) use old_links::OldLinks;

use crate::cold::ColdVec;
use crate::cow::CowMap;
use crate::index::RecordIndex;
use crate::piece::{ColdStore, List, Saver};
use crate::records::{AllocationRecord, LineRecord, OrderRecord};

#[derive(Clone, Debug, Default)]
pub(crate) struct Orders {
    rows: ColdVec<OrderRecord, 128>,
    bodies: Bodies,
    by_id: RecordIndex,
    /// Number of open orders.
    open: u64,
    lines: ColdVec<LineRecord, 512>,
    /// Lines that were added to orders: by the first line of the order, and number.
    added_lines: CowMap<(u32, u32), u32, 64>,
    /// Live units in excess of the order, by order and line. See `rights/ends.rs`.
    beyond: CowMap<(u32, u32), Quantity, 64>,
    allocations: ColdVec<AllocationRecord, 512>,
    /// Links of old open allocations, which replace the `later_in_cell` of their records. See [`links`].
    later: OldLinks,
    /// Open allocations that no node knows of yet, by stock key and node.
    unheard: CowMap<(u32, u32), u32, 64>,
    /// Allocations that nodes declined for lack of capacity or time, by the time from which the node may be asked again.
    offers: CowMap<(i64, u32), (), 64>,
    /// Dense ranges of allocations whose ids don't ascend, end exclusive; `NONE`: the range is still open.
    unordered: Vec<(u32, u32)>,
    /// Allocations in those ranges.
    found: CowMap<AllocationId, u32, 64>,
    /// Store for evicted rows; `None`: rows stay in memory.
    cold: Option<Arc<dyn ColdStore>>,
}

impl Deref for Orders {
    type Target = ColdVec<OrderRecord, 128>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

/// To be read.
impl Orders {
    /// Dense index of an order of a customer.
    pub fn by_id(&self, id: &str) -> Option<u32> {
        self.by_id.get(id, |index| self.rows.get(index).is_some_and(|record| record.id.as_str() == id))
    }

    /// Dense index of the customer order that a request names.
    ///
    /// # Errors
    /// [`Reason::UnknownOrder`].
    pub fn named(&self, order_id: &str) -> Result<u32, Reject> {
        self.by_id(order_id).ok_or_else(|| {
            let shown: String = order_id.chars().take(80).collect();
            Reject::new(Reason::UnknownOrder, format!("there is no order {shown:?}")).field("order_id")
        })
    }

    /// Orders with units that wait or may ship.
    pub fn open(&self) -> u64 {
        self.open
    }

    /// Units of an order that wait or may ship.
    pub fn open_units(&self, order: u32) -> Quantity {
        self.rows[order].open_units + self.beyond_of(order)
    }

    /// Live units in excess of the order.
    fn beyond_of(&self, order: u32) -> Quantity {
        if self.beyond.is_empty() {
            return 0;
        }
        self.beyond.iter_from(&(order, 0)).take_while(|((of, _), _)| *of == order).map(|(_, units)| *units).sum()
    }
}

/// Orders.
impl Orders {
    /// The body of the next order, as [`OrderRecord::body_of`] joins it.
    pub fn next_body(&mut self, order: &[u8], sourcing: &[u8]) -> (Bytes, u32) {
        self.bodies.add(order, sourcing)
    }

    /// Adds an order; its lines follow. `by_id`: index the order by its id. `None` if the index would overflow.
    pub fn add(&mut self, record: OrderRecord, by_id: bool) -> Option<u32> {
        if by_id {
            self.by_id.insert(record.id.as_str(), u32::try_from(self.rows.len()).ok()?);
        }
        self.open += u64::from(record.open_units > 0 && !record.is_transfer());
        self.rows.push(record)
    }

    /// Replaces the encoded order. Its first decision and its hash stay, so that a repeat is still recognised.
    pub fn rewrite(&mut self, order: u32, encoded: &[u8]) {
        let row = &mut self.rows[order];
        (row.body, row.order_bytes) = OrderRecord::body_of(encoded, row.sourcing());
        row.is_pickup = !crate::logged::pickup_of(encoded).is_empty();
    }

    /// Adds bytes behind the first decision of an order.
    pub fn append_to_sourcing(&mut self, order: u32, more: &[u8]) {
        let row = &mut self.rows[order];
        (row.body, row.order_bytes) = OrderRecord::body_of(row.order(), &[row.sourcing(), more].concat());
    }

    /// Takes shipped or cancelled units off an order. Returns whether they were the last ones.
    pub fn close_units(&mut self, order: u32, units: Quantity) -> bool {
        self.change_open(order, |orders| orders.rows[order].open_units -= units)
    }

    /// Adds units to an order.
    pub fn open_more(&mut self, order: u32, units: Quantity) {
        self.change_open(order, |orders| orders.rows[order].open_units += units);
    }

    /// Sets the live units of a line in excess of the order. Returns whether that ended the order.
    pub fn set_beyond(&mut self, line: u32, units: Quantity) -> bool {
        let order = self.lines[line].order;
        self.change_open(order, |orders| {
            if units > 0 {
                orders.beyond.insert((order, line), units);
            } else if !orders.beyond.is_empty() {
                orders.beyond.remove(&(order, line));
            }
        })
    }

    fn change_open(&mut self, order: u32, change: impl FnOnce(&mut Self)) -> bool {
        let row = &self.rows[order];
        let (counts, was_open) = (!row.is_transfer(), row.open_units + self.beyond_of(order) > 0);
        change(self);
        let is_open = self.open_units(order) > 0;
        match (was_open, is_open) {
            (true, false) if counts => self.open -= 1,
            (false, true) if counts => self.open += 1,
            _ => {}
        }
        was_open && !is_open
    }
}

/// Memory.
impl Orders {
    /// Provides a store for evicted rows.
    pub fn keep_in(&mut self, store: Arc<dyn ColdStore>) {
        self.cold = Some(store);
    }

    pub fn store(&self) -> Option<&Arc<dyn ColdStore>> {
        self.cold.as_ref()
    }

    /// Evicts rows unchanged since the minute `before`; examines `looks` chunks of each kind.
    pub fn cool(&mut self, before: u32, looks: usize) {
        let Self { cold: Some(store), rows, by_id, lines, allocations, .. } = self else { return };
        rows.cool(store, before, looks);
        by_id.cool(store, before, looks);
        lines.cool(store, before, looks);
        allocations.cool(store, before, looks);
    }

    /// Sets the minute that later changes are stamped with.
    pub fn at_minute(&mut self, minute: u32) {
        self.rows.at_minute(minute);
        self.by_id.at_minute(minute);
        self.lines.at_minute(minute);
        self.allocations.at_minute(minute);
    }

    /// Number of evicted chunks, each with some hundred rows.
    pub fn cold_chunks(&self) -> usize {
        self.rows.cold_chunks() + self.lines.cold_chunks() + self.allocations.cold_chunks()
    }
}

/// Snapshots.
impl Orders {
    /// Numbers of orders, lines and allocations.
    pub fn counts(&self) -> (usize, usize, usize) {
        // Everything else has records of its own in a snapshot, or follows from these rows.
        let Self {
            rows,
            bodies: _,
            by_id: _,
            open: _,
            lines,
            added_lines: _,
            beyond: _,
            allocations,
            later: _,
            unheard: _,
            offers: _,
            unordered: _,
            found: _,
            // Of this replica alone.
            cold: _,
        } = self;
        (rows.len(), lines.len(), allocations.len())
    }

    /// Takes the lines and the allocations out, and returns their lists. Only [`Orders::into_saved`] may follow.
    pub fn take_saved_lines(&mut self, saver: &mut Saver<'_>) -> Option<[Vec<Arc<List>>; 2]> {
        let (lines, allocations) = (std::mem::take(&mut self.lines), std::mem::take(&mut self.allocations));
        Some([lines.into_saved(saver)?, allocations.into_saved(saver)?])
    }

    /// The lists of orders, ids, runs and links.
    pub fn into_saved(self, saver: &mut Saver<'_>) -> Option<[Vec<Arc<List>>; 4]> {
        let Self { rows, by_id, later, .. } = self;
        let (rows, later) = (rows.into_saved(saver)?, later.into_saved(saver)?);
        Some([rows, by_id.save_hashes(saver)?, by_id.save_runs(saver)?, later])
    }

    pub fn ids(&self) -> &RecordIndex {
        &self.by_id
    }

    /// Drops the id index, so that the live table need not copy that index for later orders.
    pub fn forget_ids(&mut self) {
        self.by_id = self.by_id.without_tables();
    }

    /// Live units in excess of the order, by order and line.
    pub fn beyond(&self) -> &CowMap<(u32, u32), Quantity, 64> {
        &self.beyond
    }

    /// Restores rows that stay evicted until they are needed.
    pub fn restore_rows(
        &mut self,
        rows: ColdVec<OrderRecord, 128>,
        lines: ColdVec<LineRecord, 512>,
        allocations: ColdVec<AllocationRecord, 512>,
        by_id: RecordIndex,
        later: OldLinks,
    ) {
        (self.rows, self.lines, self.allocations, self.by_id, self.later) = (rows, lines, allocations, by_id, later);
    }

    /// Restores the live units of a line in excess of the order. [`Orders::count_beyond`] counts their orders.
    pub fn restore_beyond(&mut self, order: u32, line: u32, units: Quantity) {
        self.beyond.insert((order, line), units);
    }

    /// Adds to the open count the orders that only excess units keep open.
    pub fn count_beyond(&mut self) {
        let orders: BTreeSet<u32> = self.beyond.iter().map(|((order, _), _)| *order).collect();
        let only_beyond = |order: &u32| {
            let row = &self.rows[*order];
            row.open_units <= 0 && !row.is_transfer() && self.open_units(*order) > 0
        };
        self.open += orders.iter().filter(|order| only_beyond(order)).count() as u64;
    }

    /// Sets how many orders are open.
    pub fn restore_open(&mut self, open: u64) {
        self.open = open;
    }
}

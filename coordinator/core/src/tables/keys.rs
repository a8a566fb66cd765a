//! Stock keys: the promise rights of their cells, and the lines that wait for them.

use std::ops::Deref;
use std::sync::Arc;

use stockmesh_types::Quantity;

use crate::cow::{CowMap, CowVec};
use crate::piece::{Piece, Saver};
use crate::records::{Cell, KeyRecord, LineRecord, Marks, Stirred};

#[derive(Clone, Debug, Default)]
pub(crate) struct StockKeys {
    rows: CowVec<KeyRecord, 32>,
    /// Units in all queues.
    waiting_units: Quantity,
    /// Stock keys that have both free rights and waiting units that may use them.
    ready: CowMap<u32, (), 256>,
    /// Lines that wait again after they were promised, by stock key and line, with the log index at which they began to wait. Only a hint, like
    /// [`Stirred`].
    came_back: CowMap<(u32, u32), u64, 64>,
    /// Cells `(key, node)` with a deficit and promises that were not asked back yet.
    shortfalls: CowMap<(u32, u32), (), 256>,
}

/// Rules for a change of a cell, from its node and its group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CellTerms {
    /// Of the node.
    pub marks: Marks,
    /// No unit is free, because the node has not reported since a restore of the group.
    pub pinned: bool,
    /// A new epoch of the node keeps the last reported shortfall.
    pub keeps_level: bool,
}

impl Deref for StockKeys {
    type Target = CowVec<KeyRecord, 32>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

/// To be read.
impl StockKeys {
    pub fn cell(&self, key: u32, node: u32) -> Option<&Cell> {
        self.get(key)?.cells.get_dense(node)
    }

    pub fn waiting_units(&self) -> Quantity {
        self.waiting_units
    }

    pub fn ready(&self) -> &CowMap<u32, (), 256> {
        &self.ready
    }

    pub fn came_back(&self) -> &CowMap<(u32, u32), u64, 64> {
        &self.came_back
    }

    pub fn shortfalls(&self) -> &CowMap<(u32, u32), (), 256> {
        &self.shortfalls
    }
}

/// Keys and cells.
impl StockKeys {
    /// Adds a new stock key. `None` if the index would overflow.
    pub fn add(&mut self, record: KeyRecord) -> Option<u32> {
        self.rows.push(record)
    }

    /// Changes a cell, creating it if needed; the result is the cell before and after. While the node is owed units, free units go back to it in the
    /// same step (I8). `None`: there is no room for a new cell.
    pub fn change_cell(
        &mut self,
        key: u32,
        node: u32,
        terms: CellTerms,
        change: impl FnOnce(&mut Cell),
    ) -> Option<(Cell, Cell)> {
        let CellTerms { marks: Marks { life, gone }, pinned, keeps_level } = terms;
        let row = &mut self.rows[key];
        if row.cells.get_dense(node).is_none() {
            row.cells.insert(node, Cell::EMPTY);
        }
        let cell = row.cells.get_dense_mut(node)?;
        let restamped = cell.restamped(life);
        *cell = if keeps_level { Cell { level: cell.level, ..restamped } } else { restamped };
        let before = *cell;
        change(cell);
        if pinned {
            // Units that a backup holds or promises here may have left since.
            cell.granted -= cell.free().max(0);
        }
        // A lost node keeps nothing here.
        let owed = if gone { cell.free().max(0) } else { cell.free().min(cell.deficit()).max(0) };
        cell.returned += owed;
        debug_assert!(cell.free() >= 0, "I3: {cell:?} after {before:?}");
        let after = *cell;
        row.free_total += after.free() - before.free();
        Some((before, after))
    }

    /// Pins every cell: no unit is free until the cell's node has reported it.
    pub fn pin_all(&mut self) {
        for key in 0..u32::try_from(self.rows.len()).unwrap_or(u32::MAX) {
            let row = &mut self.rows[key];
            for node in row.cells.iter().map(|(node, _)| *node).collect::<Vec<_>>() {
                if let Some(cell) = row.cells.get_mut(&node) {
                    cell.granted = cell.returned + cell.shipped + cell.open + cell.held;
                }
            }
            row.free_total = 0;
        }
        self.ready = CowMap::default();
    }

    /// Frees promised units of a cell, or promises them (negative). Only for a scratch copy of the state.
    pub fn pretend_free(&mut self, key: u32, node: u32, units: Quantity) {
        let row = &mut self.rows[key];
        if let Some(cell) = row.cells.get_mut(&node) {
            cell.open -= units;
            row.free_total += units;
        }
    }

    /// See [`CowVec::into_saved`].
    pub fn into_saved(self, saver: &mut Saver<'_>) -> Option<Vec<Arc<Piece>>> {
        self.rows.into_saved(saver)
    }

    /// Sets the life of a cell of a snapshot. `None`: there is no such cell.
    pub fn restore_life(&mut self, key: u32, node: u32, life: u32) -> Option<()> {
        self.get(key)?;
        self.rows[key].cells.get_mut(&node)?.life = life;
        Some(())
    }
}

/// Queues, and notes about them.
impl StockKeys {
    /// Changes the waiting units of a line. `line` is the record before the change.
    pub fn queue(&mut self, index: u32, line: &LineRecord, waiting: Quantity) {
        let (before, after) = (line.waiting.max(0), waiting.max(0));
        let row = &mut self.rows[line.key];
        row.waiting_total += after - before;
        self.waiting_units += after - before;
        if before == 0 && after > 0 {
            row.waiting.insert(index, ());
            row.waiting_excluding += u32::from(line.excludes);
        } else if before > 0 && after == 0 {
            row.waiting.remove(&index);
            row.waiting_excluding -= u32::from(line.excludes);
            self.came_back.remove(&(line.key, index));
        }
    }

    /// Counts a waiting line in or out of the lines that exclude a node.
    pub fn count_excluding(&mut self, key: u32, excludes: bool) {
        let count = &mut self.rows[key].waiting_excluding;
        *count = if excludes { *count + 1 } else { *count - 1 };
    }

    /// The hints of a stock key, to be changed.
    pub fn stir(&mut self, key: u32) -> &mut Stirred {
        &mut self.rows[key].stirred
    }

    /// Notes that a line waits again, since a log index.
    pub fn note_came_back(&mut self, key: u32, line: u32, index: u64) {
        self.came_back.insert((key, line), index);
    }

    /// Notes whether a waiting line of this key can use free rights.
    pub fn set_ready(&mut self, key: u32, is_ready: bool) {
        if !is_ready {
            if !self.ready.is_empty() {
                self.ready.remove(&key);
            }
        } else if self.ready.get(&key).is_none() {
            self.ready.insert(key, ());
        }
    }

    /// Notes whether promises of a cell are still to be asked back.
    pub fn set_short(&mut self, key: u32, node: u32, is_short: bool) {
        if is_short {
            self.shortfalls.insert((key, node), ());
        } else {
            self.shortfalls.remove(&(key, node));
        }
    }
}

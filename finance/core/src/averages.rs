//! The moving weighted average (IAS 2.27): all units on hand have the same cost, which each receipt updates.
//!
//! For an item that is valued this way, each cell (one stock key at one node) has a *pool*: the number of units on hand, and their value. The cell's
//! cost layers record which units are on hand, and since when. A receipt, a sale or a late cost changes the pool and only a few layers, however many
//! layers are open. A layer stays outside the pool until its value is final.
//!
//! The valuation of an item is a setting. A cell adopts a changed setting at its next movement.
//!
//! Must not know: facts.

use stockmesh_types::share;

use crate::records::{Cell, CellKey, Joined, Layer, Origin, Pool, Trail};
use crate::tables::{Read, Trails};

impl Pool {
    /// Value of a layer's first `units`, minor units. The layer has `left` units, which follow `at` other units in the pool.
    pub(crate) fn value_of(&self, at: i64, left: i64, units: i64) -> i64 {
        share(share(self.value_minor, at, at + left, self.units), 0, units, left)
    }

    /// Origin of units that leave now.
    pub(crate) fn origin(&self) -> Origin {
        Origin::Pool { at: self.now, units: self.units, lates: self.lates }
    }

    /// Removes units at their own cost, capped at the pool's value. The remaining units absorb the difference from the mean. Returns the cost
    /// removed.
    pub(crate) fn take_back(&mut self, units: i64, own_minor: i64) -> i64 {
        if units == self.units {
            let whole_minor = self.value_minor;
            self.take(units, whole_minor);
            return whole_minor;
        }
        let out_minor = own_minor.min(self.value_minor);
        self.units -= units;
        self.value_minor -= out_minor;
        out_minor
    }

    /// Adds to the value of the units on hand, which never falls below 0. Returns the amount added.
    fn add(&mut self, amount_minor: i64) -> i64 {
        let given = if self.units == 0 { 0 } else { amount_minor.max(-self.value_minor) };
        self.value_minor += given;
        given
    }
}

impl Cell {
    /// Pool of an item at the weighted average.
    #[must_use]
    pub fn averaged(&self) -> Option<&Pool> {
        self.pool.as_ref().filter(|pool| !pool.ended)
    }

    pub(crate) fn averaged_mut(&mut self) -> Option<&mut Pool> {
        self.pool.as_mut().filter(|pool| !pool.ended)
    }

    /// Layers with units on hand, each with the value of those units, minor units.
    pub fn on_hand(&self) -> impl Iterator<Item = (&Layer, i64)> {
        let (pool, mut at) = (self.averaged(), 0);
        self.layers.iter().filter(|layer| layer.left() > 0).map(move |layer| match pool.filter(|_| layer.settled) {
            None => (layer, layer.left_minor()),
            Some(pool) => {
                at += layer.left();
                (layer, share(pool.value_minor, at - layer.left(), at, pool.units))
            }
        })
    }

    /// Adds to the on-hand value of a layer, or of its pool. The value never falls below 0. Returns the amount added.
    pub(crate) fn add_value(&mut self, number: u64, amount_minor: i64) -> i64 {
        let given = if let Some(pool) = self.averaged_mut() {
            pool.add(amount_minor)
        } else if let Some(layer) = self.layers.get_mut(number).filter(|layer| layer.is_open()) {
            let left_minor = layer.left_minor();
            let given = amount_minor.max(-left_minor);
            layer.rebase(left_minor + given);
            given
        } else {
            0
        };
        self.value_minor += given;
        given
    }

    /// Adds a layer whose value is final to the pool. Returns its position there.
    fn join(&mut self, number: u64) -> Option<Joined> {
        let layer = self.layers.get(number).filter(|layer| layer.is_open())?;
        let (from, units) = (layer.base + layer.taken, layer.left());
        let value_minor = layer.left_minor();
        let pool = self.averaged_mut()?;
        pool.units += units;
        pool.value_minor += value_minor;
        Some(Joined { at: pool.now, from, notes: pool.notes })
    }

    /// Begins a pool, or resumes an ended pool. Returns the layers that must join it.
    fn begin_pool(&mut self) -> Vec<u64> {
        self.pool.get_or_insert_default().begin();
        self.layers.iter().filter(|layer| layer.is_open()).map(|layer| layer.number).collect()
    }

    /// Ends the pool: each layer keeps its share of the value.
    fn end_pool(&mut self) {
        if let Some(pool) = self.averaged_mut() {
            let (units, value_minor) = (pool.units, pool.value_minor);
            pool.ended = true;
            self.spread(units, value_minor);
        }
    }

    /// Rule of earlier releases, applied before each sale: spreads the value of all settled units on hand evenly over them.
    pub(crate) fn average(&mut self) {
        let open = self.layers.iter().filter(|layer| layer.is_open());
        let (units, value_minor) =
            open.fold((0, 0), |(units, value_minor), layer| (units + layer.left(), value_minor + layer.left_minor()));
        self.spread(units, value_minor);
    }

    fn spread(&mut self, units: i64, value_minor: i64) {
        let mut at = 0;
        self.layers.replace(|layer| {
            if !layer.is_open() {
                return None;
            }
            let mean_minor = share(value_minor, at, at + layer.left(), units);
            at += layer.left();
            if (layer.taken, layer.value_minor) == (0, mean_minor) {
                return None;
            }
            let mut mean = layer.clone();
            mean.rebase(mean_minor);
            Some(mean)
        });
    }
}

/// Begins or ends a cell's pool if the item's valuation method changed. Call before changing the cell's layers or their values.
pub(crate) fn follow_valuation<B: Trails>(books: &mut B, key: &CellKey) -> Read<(), B> {
    let averaged = books.settings().follows_goods() && books.settings().is_averaged(key.item());
    if books.read_cell(key, |cell| cell.averaged().is_some())? == averaged {
        return Ok(());
    }
    if !averaged {
        return books.edit_cell(key, Cell::end_pool);
    }
    for number in books.edit_cell(key, Cell::begin_pool)? {
        join_pool(books, key, number)?;
    }
    Ok(())
}

/// Adds a layer whose value is final to its cell's pool, if the cell has a pool.
pub(crate) fn join_pool<B: Trails>(books: &mut B, key: &CellKey, number: u64) -> Read<(), B> {
    if books.read_cell(key, |cell| cell.averaged().is_none())? {
        return Ok(());
    }
    if let Some(joined) = books.edit_cell(key, |cell| cell.join(number))? {
        let trail = books.trail(key, number)?;
        books.put_trail(key, number, Trail { joined: Some(joined), ..trail });
    }
    Ok(())
}

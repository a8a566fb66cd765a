//! The only way to change a *cell*: the promise rights of one stock key at one node. When rights are returned, the node is notified. When units
//! become free, the backorder queues are notified.
//!
//! The table of cells enforces that no unit is free until the cell's shortfall is covered (I8).

use stockmesh_types::{Reason, Reject, StockKey};

use crate::State;
use crate::apply::{Stop, Tx};
use crate::cow::CowMap;
use crate::fault::{Fault, full};
use crate::records::{Cell, KeyRecord, Stirred};
use crate::tables::CellTerms;

/// Stock keys of one item at most: they are searched one by one.
pub(crate) const MAX_KEYS: usize = 1_000;

/// Maximum stock keys of one item that orders may create. The rest are left for nodes' grants, so that orders for owners and classes that nobody
/// stocks can't halt a node's feed.
pub(crate) const MAX_KEYS_BY_ORDERS: usize = 800;

impl State {
    /// Whether an item may have `new` more stock keys.
    pub(crate) fn check_new_keys(&self, item: u32, new: usize, limit: usize) -> Result<(), Reject> {
        let record = &self.items[item];
        if record.keys.len() + new <= limit {
            return Ok(());
        }
        let message = format!(
            "item {} has {} stock keys, and would have more than {limit}: name one that is known",
            record.id,
            record.keys.len()
        );
        Err(Reject::new(Reason::TooManyStockKeys, message))
    }
}

impl Tx<'_> {
    /// The dense index of a stock key. Creates a new key, which [`State::check_new_keys`] must have allowed.
    pub(crate) fn intern_key(&mut self, item: u32, stock_key: &StockKey) -> Result<u32, Fault> {
        if let Some(known) = self.state.key_index(stock_key) {
            return Ok(known);
        }
        let record = KeyRecord {
            key: stock_key.clone(),
            item,
            free_total: 0,
            waiting_total: 0,
            waiting_excluding: 0,
            cells: CowMap::default(),
            waiting: CowMap::default(),
            stirred: Stirred::default(),
        };
        let key = self.state.keys.add(record).ok_or_else(|| full("stock keys"))?;
        self.state.items.add_key(item, key, stock_key);
        Ok(key)
    }

    /// Notes that the availability of a stock key changed.
    pub(crate) fn touch(&mut self, key: u32) {
        if self.applied.touched.last() != Some(&key) {
            self.applied.touched.push(key);
        }
    }

    /// Changes a cell, creating it if needed; returns the changed cell.
    pub(crate) fn change_cell(&mut self, key: u32, node: u32, change: impl FnOnce(&mut Cell)) -> Result<Cell, Stop> {
        let pinned = self.state.feature_level() >= 3 && self.state.recovery.restore.is_unreported(node, key);
        // Groups of an earlier level keep the shortfall that was reported last.
        let marks = self.state.nodes[node].marks;
        let terms = CellTerms { marks, pinned, keeps_level: self.state.feature_level() < 3 };
        let changed = self.state.keys.change_cell(key, node, terms, change);
        let (before, after) = changed.ok_or_else(|| full("cells"))?;
        if after.returned != before.returned && !self.returned.contains(&(key, node)) {
            self.returned.push((key, node));
        }
        for number in [i64::from(key), i64::from(node), after.free(), after.open, after.returned] {
            self.effects.note_number(number);
        }
        if after.free() != before.free() {
            self.touch(key);
            self.refresh_ready(key);
        }
        if after.free() > before.free() {
            self.state.keys.stir(key).rose = self.index;
            self.state.supply.fetched.look_at(key);
            self.state.note_peak(key);
        }
        Ok(after)
    }
}

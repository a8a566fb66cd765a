//! Waiting pickup lines: their totals, and hints for the leader about nodes that may need a transfer.

use std::collections::BTreeMap;

use stockmesh_types::Quantity;

use crate::cow::CowMap;

/// Goods that wait for pickup: their units and lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Waits {
    pub units: Quantity,
    pub lines: usize,
}

/// Waiting pickup lines.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fetched {
    /// By stock key, node and line.
    waiting: CowMap<(u32, u32, u32), (), 64>,
    /// Their sums by stock key and node, and by stock key.
    by_cell: CowMap<(u32, u32), Waits, 64>,
    by_key: CowMap<u32, Waits, 64>,
    /// Cells that changed since the leader's last check, and may need a transfer. Only a hint: no answer depends on it, and snapshots omit it.
    to_look_at: CowMap<(u32, u32), (), 64>,
    /// When a node may be asked again to send a stock key that it declined for lack of capacity or time. Also only a hint.
    refused: CowMap<(u32, u32), i64, 64>,
}

impl Fetched {
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn of_key(&self, key: u32) -> Waits {
        if self.is_empty() { Waits::default() } else { self.by_key.get(&key).copied().unwrap_or_default() }
    }

    pub fn at(&self, key: u32, node: u32) -> Waits {
        if self.is_empty() { Waits::default() } else { self.by_cell.get(&(key, node)).copied().unwrap_or_default() }
    }

    /// Nodes where a stock key waits for pickup.
    pub fn nodes(&self, key: u32) -> impl Iterator<Item = (u32, Waits)> {
        let of_key = self.by_cell.iter_from(&(key, 0)).take_while(move |((of, _), _)| *of == key);
        of_key.map(|((_, node), waits)| (*node, *waits))
    }

    /// Units of a stock key that wait for pickup, by node.
    pub fn units_of(&self, key: u32) -> BTreeMap<u32, Quantity> {
        if self.of_key(key).lines == 0 {
            return BTreeMap::new();
        }
        self.nodes(key).map(|(node, waits)| (node, waits.units)).collect()
    }

    /// Lines that wait at one pickup node, in queue order.
    pub fn lines(&self, key: u32, node: u32) -> impl Iterator<Item = u32> {
        let there = self.waiting.iter_from(&(key, node, 0));
        there.take_while(move |((of, at, _), ())| (*of, *at) == (key, node)).map(|((_, _, line), ())| *line)
    }

    /// A line begins to wait.
    pub fn add(&mut self, key: u32, node: u32, line: u32, units: Quantity) {
        self.waiting.insert((key, node, line), ());
        self.change(key, node, units, 1);
    }

    /// A line waits no more.
    pub fn remove(&mut self, key: u32, node: u32, line: u32, units: Quantity) {
        self.waiting.remove(&(key, node, line));
        self.change(key, node, -units, -1);
    }

    fn change(&mut self, key: u32, node: u32, units: Quantity, lines: isize) {
        let changed =
            |before: Waits| Waits { units: before.units + units, lines: before.lines.saturating_add_signed(lines) };
        let (at, of_key) =
            (changed(self.at_any(key, node)), changed(self.by_key.get(&key).copied().unwrap_or_default()));
        if of_key.lines == 0 {
            self.by_key.remove(&key);
        } else {
            self.by_key.insert(key, of_key);
        }
        if at.lines == 0 {
            self.by_cell.remove(&(key, node));
            self.to_look_at.remove(&(key, node));
            return;
        }
        self.by_cell.insert((key, node), at);
        if units > 0 {
            self.look_at_cell(key, node);
        }
    }

    fn at_any(&self, key: u32, node: u32) -> Waits {
        self.by_cell.get(&(key, node)).copied().unwrap_or_default()
    }

    /// Marks a cell for the leader to check, after a change that concerns its pickups.
    pub fn look_at_cell(&mut self, key: u32, node: u32) {
        if self.at(key, node).lines > 0 {
            self.to_look_at.insert((key, node), ());
        }
    }

    /// Marks a stock key at all nodes.
    pub fn look_at(&mut self, key: u32) {
        if self.of_key(key).lines > 0 {
            let nodes: Vec<u32> = self.nodes(key).map(|(node, _)| node).collect();
            nodes.into_iter().for_each(|node| self.look_at_cell(key, node));
        }
    }

    /// Marks all stock keys.
    pub fn look_at_all(&mut self) {
        let cells: Vec<(u32, u32)> = self.by_cell.iter().map(|(at, _)| *at).collect();
        cells.into_iter().for_each(|at| _ = self.to_look_at.insert(at, ()));
    }

    pub fn to_look_at(&self) -> impl Iterator<Item = (u32, u32)> {
        self.to_look_at.iter().map(|(at, ())| *at)
    }

    pub fn was_looked_at(&mut self, key: u32, node: u32) {
        self.to_look_at.remove(&(key, node));
    }

    /// Whether a node refuses to send a stock key at `now_ms`.
    pub fn refuses(&self, key: u32, node: u32, now_ms: i64) -> bool {
        !self.refused.is_empty() && self.refused.get(&(key, node)).is_some_and(|until_ms| *until_ms > now_ms)
    }

    /// Stops asking a node to send a stock key until `until_ms`.
    pub fn refuse(&mut self, key: u32, node: u32, until_ms: i64) {
        self.refused.insert((key, node), until_ms);
    }

    /// Lets the node be asked again.
    pub fn ask_again(&mut self, key: u32, node: u32) {
        self.refused.remove(&(key, node));
    }
}

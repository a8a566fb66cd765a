//! Lines of orders.

use std::cmp::Ordering;

use stockmesh_types::Quantity;

use super::Orders;
use crate::cold::ColdVec;
use crate::cow::CowMap;
use crate::records::{LineRecord, OrderRecord};

/// To be read.
impl Orders {
    pub fn lines(&self) -> &ColdVec<LineRecord, 512> {
        &self.lines
    }

    /// A line, by an index from a record.
    pub fn line(&self, index: u32) -> &LineRecord {
        &self.lines[index]
    }

    /// Lines of an order with their dense indices: the original lines, then the added lines.
    pub fn lines_of(&self, order: &OrderRecord) -> impl Iterator<Item = (u32, &LineRecord)> {
        let first = order.first_line;
        let placed = (first..).zip(self.lines.iter_from(first as usize).take(order.lines as usize));
        let added = (!self.added_lines.is_empty()).then(|| self.added_lines.iter_from(&(first, 0)));
        let added = added.into_iter().flatten().take_while(move |((of, _), _)| *of == first);
        placed.chain(added.map(|(_, line)| (*line, &self.lines[*line])))
    }

    /// Dense index of a line of an order; lines of an order are kept by number.
    pub fn line_index(&self, order: &OrderRecord, line: u32) -> Option<u32> {
        let (mut low, mut high) = (order.first_line, order.first_line + order.lines);
        while low < high {
            let middle = low + (high - low) / 2;
            match self.lines.get(middle)?.line.cmp(&line) {
                Ordering::Equal => return Some(middle),
                Ordering::Less => low = middle + 1,
                Ordering::Greater => high = middle,
            }
        }
        if self.added_lines.is_empty() { None } else { self.added_lines.get(&(order.first_line, line)).copied() }
    }

    pub fn added_lines(&self) -> &CowMap<(u32, u32), u32, 64> {
        &self.added_lines
    }
}

impl Orders {
    /// Appends a line. `None` if the index would overflow.
    pub fn add_line(&mut self, record: LineRecord) -> Option<u32> {
        self.lines.push(record)
    }

    /// Notes a line stored apart from its order's other lines.
    pub fn note_line(&mut self, index: u32) {
        let LineRecord { order, line, .. } = self.lines[index];
        let OrderRecord { first_line, lines, .. } = self.rows[order];
        if !(first_line..first_line + lines).contains(&index) {
            self.added_lines.insert((first_line, line), index);
        }
    }

    /// Restores a line stored apart from its order's other lines, given the order's first line, the line's number and its index.
    pub fn restore_added(&mut self, first: u32, line: u32, index: u32) {
        self.added_lines.insert((first, line), index);
    }

    /// Sets the waiting units of a line. A negative value counts live units in excess of the order. Returns the line as it was before.
    pub fn set_waiting(&mut self, line: u32, waiting: Quantity) -> LineRecord {
        let row = &mut self.lines[line];
        let before = *row;
        row.waiting = waiting;
        before
    }

    /// Cancels units of a line; a negative value reinstates them.
    pub fn cancel_units(&mut self, line: u32, units: Quantity) {
        self.lines[line].cancelled += units;
    }

    /// Raises a line's ordered units, which were more than was known.
    pub fn order_more(&mut self, line: u32, units: Quantity) {
        self.lines[line].ordered += units;
    }

    /// Records customers' returns on a line. Returns the updated line.
    pub fn bring_back(&mut self, line: u32, units: Quantity) -> LineRecord {
        let row = &mut self.lines[line];
        row.returned = row.returned.saturating_add(units);
        *row
    }

    /// Sets whether a decline excludes some node from a line.
    pub fn set_excludes(&mut self, line: u32, excludes: bool) {
        self.lines[line].excludes = excludes;
    }

    /// Sets whether a line waits for pickup at a node.
    pub fn set_fetched(&mut self, line: u32, fetched: bool) {
        self.lines[line].fetched = fetched;
    }
}

//! Links between the open allocations of a cell, which form a doubly linked list.
//!
//! A new allocation is linked after the cell's latest open allocation. For a slow-moving item, that predecessor may be months old and evicted to
//! disk. An old predecessor's link is therefore changed in a map beside the records, so that a new order neither loads nor rewrites old records. The
//! map has at most one entry per open allocation.

use super::Orders;
use crate::cow::touch;
use crate::records::{AllocationRecord, NONE};

/// Number of latest allocations whose links change in their records. Unit tests have few allocations, and must reach the map too.
const RECENT: usize = if cfg!(test) { 3 } else { 1 << 15 };

impl Orders {
    /// The next open allocation of the same cell, or [`NONE`].
    pub fn later_in_cell(&self, allocation: u32) -> u32 {
        self.later.get(allocation).unwrap_or_else(|| self.allocations[allocation].later_in_cell)
    }

    pub(super) fn set_later_in_cell(&mut self, allocation: u32, later: u32) {
        // The snapshot may be from a build that counts fewer allocations as recent.
        if self.is_recent(allocation) && self.later.get(allocation).is_none() {
            self.allocations[allocation].later_in_cell = later;
        } else {
            self.later.insert(allocation, later);
        }
    }

    /// Loads the links of these allocations into the processor's cache. Reads nothing from disk.
    pub fn prefetch_links(&self, allocations: impl Iterator<Item = u32> + Clone) {
        let known = allocations.filter(|allocation| self.allocations.has(*allocation));
        let recent = known.clone().filter(|allocation| self.is_recent(*allocation));
        touch(recent.filter_map(|allocation| self.allocations.in_memory(allocation)), |record| record.later_in_cell);
        self.later.prefetch(known.filter(|allocation| !self.is_recent(*allocation)));
    }

    fn is_recent(&self, allocation: u32) -> bool {
        self.allocations.len() - allocation as usize <= RECENT
    }

    /// Takes a closed allocation out of the list of its cell.
    pub fn unlink_from_cell(&mut self, allocation: u32) {
        let row = &mut self.allocations[allocation];
        let earlier = std::mem::replace(&mut row.earlier_in_cell, NONE);
        let in_record = std::mem::replace(&mut row.later_in_cell, NONE);
        let later = self.later.remove(allocation).unwrap_or(in_record);
        if later != NONE {
            self.allocations[later].earlier_in_cell = earlier;
        }
        if earlier != NONE {
            self.set_later_in_cell(earlier, later);
        }
    }
}

/// Snapshots.
impl Orders {
    /// All allocations with their current links in the records, as a whole snapshot stores them.
    pub fn linked_allocations(&self) -> impl Iterator<Item = AllocationRecord> {
        let mut beside = self.later.iter().peekable();
        (0..).zip(self.allocations.stream_from(0)).map(move |(index, record)| {
            let later = beside.next_if(|(allocation, _)| *allocation == index);
            AllocationRecord { later_in_cell: later.map_or(record.later_in_cell, |(_, later)| later), ..*record }
        })
    }

    /// Links that replace the `later_in_cell` of a record.
    #[cfg(test)]
    pub fn links_beside(&self) -> &super::OldLinks {
        &self.later
    }
}

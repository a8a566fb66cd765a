//! Older records of orders that the store lacks, to be saved ahead of the next snapshot.
//!
//! In a peak, only saved records can be evicted. Saving them as they age keeps memory level, however long the next snapshot takes to come. That
//! snapshot finds their pieces, and writes only the rest. Must not know: threads, the pace of the disk.

use std::sync::Arc;

use crate::State;
use crate::cold::Chunks;
use crate::piece::{ColdStore, Saver};
use crate::records::{AllocationRecord, LineRecord, OrderRecord};

/// A position among the chunks of orders, lines and allocations. A chunk that changes behind it waits for a snapshot, so no chunk is saved ahead
/// twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bookmark([usize; 3]);

/// Chunks that are shared with the state. The state may change meanwhile.
#[derive(Debug)]
pub struct Unsaved {
    orders: Chunks<OrderRecord>,
    lines: Chunks<LineRecord>,
    allocations: Chunks<AllocationRecord>,
}

impl State {
    /// The position after all full chunks.
    #[must_use]
    pub fn bookmark(&self) -> Bookmark {
        let orders = &self.orders;
        Bookmark([orders.full_chunks(), orders.lines().full_chunks(), orders.allocations().full_chunks()])
    }

    /// A bounded number of unsaved chunks after a position, and the position after them. The newest records are left out.
    #[must_use]
    pub fn unsaved(&self, Bookmark(from): Bookmark) -> (Unsaved, Bookmark) {
        let (orders, after_orders) = self.orders.unsaved(from[0]);
        let (lines, after_lines) = self.orders.lines().unsaved(from[1]);
        let (allocations, after_allocations) = self.orders.allocations().unsaved(from[2]);
        (Unsaved { orders, lines, allocations }, Bookmark([after_orders, after_lines, after_allocations]))
    }
}

impl Unsaved {
    /// Whether there is nothing to save.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.orders.is_empty() && self.lines.is_empty() && self.allocations.is_empty()
    }

    /// Writes the chunks, and calls `pause` after each write. Chunks that the store can't take now are left to the next snapshot.
    pub fn save(self, store: &Arc<dyn ColdStore>, pause: &mut dyn FnMut()) {
        let mut saver = Saver { store, pause };
        self.orders.save(&mut saver);
        self.lines.save(&mut saver);
        self.allocations.save(&mut saver);
    }
}

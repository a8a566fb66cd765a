//! Allocations: an order line's claims on nodes.
//!
//! A cancellation request stops being pending for a unit once the node cancels the unit or can no longer cancel it.

use stockmesh_proto::common::v1::CancelReason;
use stockmesh_types::{AllocationId, Quantity};

use super::Orders;
use crate::cold::ColdVec;
use crate::cow::CowMap;
use crate::records::{AllocationRecord, Declined, LineRecord, NONE};

/// Change of an allocation by a node's report, in units.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Settled {
    pub shipped: Quantity,
    pub cancelled: Quantity,
    /// Part of `cancelled`, as are the next two.
    pub lost: Quantity,
    /// Units that the customer had asked back.
    pub for_customer: Quantity,
    /// Units that were asked back for a broken promise.
    pub broken: Quantity,
    /// Units of a broken promise that are not asked for any more.
    pub answered: Quantity,
    /// Units of a broken promise that are still asked for.
    pub asked: Quantity,
}

/// To be read.
impl Orders {
    pub fn allocations(&self) -> &ColdVec<AllocationRecord, 512> {
        &self.allocations
    }

    /// An allocation, by an index from a record.
    pub fn allocation(&self, index: u32) -> &AllocationRecord {
        &self.allocations[index]
    }

    /// Allocations of a line, in the order in which they were made.
    pub fn allocations_of(&self, line: &LineRecord) -> impl Iterator<Item = &AllocationRecord> {
        self.indexed_allocations_of(line).map(|(_, allocation)| allocation)
    }

    /// Allocations of a line with their dense indices.
    pub fn indexed_allocations_of(&self, line: &LineRecord) -> impl Iterator<Item = (u32, &AllocationRecord)> {
        let mut next = line.first_allocation;
        std::iter::from_fn(move || {
            let index = next;
            let allocation = (index != NONE).then(|| &self.allocations[index])?;
            next = allocation.next_of_line;
            Some((index, allocation))
        })
    }

    /// Dense index of an allocation. Ids grow with the index, because incarnation, log index and number only go up. The exception is allocations
    /// recovered after a restore of the group.
    pub fn allocation_index(&self, id: AllocationId) -> Option<u32> {
        let all = u32::try_from(self.allocations.len()).unwrap_or(u32::MAX);
        let starts = std::iter::once(0).chain(self.unordered.iter().map(|(_, end)| *end));
        let ends = self.unordered.iter().map(|(first, _)| *first).chain(std::iter::once(all));
        let mut ordered = starts.zip(ends).filter(|(first, end)| *first != NONE && first < end);
        ordered.find_map(|(low, high)| self.allocations.search(low, high, &id)).or_else(|| self.found.get(&id).copied())
    }

    /// Open allocations of an order that no node knows of yet, by line.
    pub fn awaiting_release(&self, order: u32) -> Vec<u32> {
        let of_order = self.lines_of(&self.rows[order]).flat_map(|(_, line)| self.indexed_allocations_of(line));
        of_order.filter(|(_, record)| !record.released && record.open() > 0).map(|(index, _)| index).collect()
    }

    pub fn unheard(&self) -> &CowMap<(u32, u32), u32, 64> {
        &self.unheard
    }

    pub fn offers(&self) -> &CowMap<(i64, u32), (), 64> {
        &self.offers
    }

    pub fn unordered(&self) -> &[(u32, u32)] {
        &self.unordered
    }
}

/// The life of an allocation.
impl Orders {
    /// Appends an allocation to its line's list, and links it after `earlier_in_cell`. `None` if the index would overflow.
    pub fn allocate(&mut self, record: AllocationRecord) -> Option<u32> {
        let AllocationRecord { line, earlier_in_cell, shipped, .. } = record;
        let index = self.restore_allocation(record)?;
        if earlier_in_cell != NONE {
            self.set_later_in_cell(earlier_in_cell, index);
        }
        let of_line = &mut self.lines[line];
        of_line.shipped += shipped;
        let last = std::mem::replace(&mut of_line.last_allocation, index);
        if last == NONE {
            of_line.first_allocation = index;
        } else {
            self.allocations[last].next_of_line = index;
        }
        Some(index)
    }

    /// Units of an allocation left its node.
    pub fn ship(&mut self, allocation: u32, units: Quantity) -> Settled {
        self.set_heard(allocation, true);
        let row = &mut self.allocations[allocation];
        let asked = row.ask_broken;
        row.shipped += units;
        drop_unanswerable(row);
        let (line, asked_now) = (row.line, row.ask_broken);
        self.lines[line].shipped += units;
        Settled { shipped: units, answered: asked - asked_now, asked: asked_now, ..Settled::default() }
    }

    /// Records units of an allocation that a node will not ship. Totals are cumulative; `answers` is the cumulative requested amount that the node
    /// answers.
    ///
    /// Units cancelled for whatever reason first fill the customer's open request, then the broken promise's.
    pub fn cancel(
        &mut self,
        allocation: u32,
        (cancelled_total, lost_total): (Quantity, Quantity),
        declined: Declined,
        answers: Option<Quantity>,
    ) -> Settled {
        self.set_heard(allocation, true);
        let row = &mut self.allocations[allocation];
        let cancelled = (cancelled_total - row.cancelled).max(0);
        let lost = (lost_total - row.lost).clamp(0, cancelled);
        let asked = row.ask_broken;
        let for_customer = cancelled.min(row.ask_customer);
        let broken = (cancelled - for_customer).min(row.ask_broken);
        row.cancelled += cancelled;
        row.lost += lost;
        row.ask_customer -= for_customer;
        row.ask_broken -= broken;
        row.declined = row.declined.max(declined);
        // Only the answer to the latest amount asked means that it is too late for the rest.
        if answers.is_some_and(|answered| answered >= row.requested) {
            row.ask_customer = 0;
            row.ask_broken = 0;
        }
        drop_unanswerable(row);
        let answered = asked - row.ask_broken;
        Settled { shipped: 0, cancelled, lost, for_customer, broken, answered, asked: row.ask_broken }
    }

    /// Merges a node's report of an allocation after a restore of the group. The higher value of each cumulative total wins.
    pub fn merge(&mut self, allocation: u32, shipped: Quantity, cancelled: Quantity, lost_total: Quantity) -> Settled {
        self.set_heard(allocation, true);
        let row = &mut self.allocations[allocation];
        let (open, asked, lost) = (row.open(), row.ask_broken, row.lost);
        let shipped = (shipped - row.shipped).max(0).min(open);
        let cancelled = (cancelled - row.cancelled).max(0).min(open - shipped);
        let for_customer = cancelled.min(row.ask_customer);
        let broken = (cancelled - for_customer).min(row.ask_broken);
        row.shipped += shipped;
        row.cancelled += cancelled;
        row.lost = row.lost.max(lost_total).min(row.cancelled);
        row.ask_customer -= for_customer;
        row.ask_broken -= broken;
        drop_unanswerable(row);
        let (line, lost, answered, asked) = (row.line, row.lost - lost, asked - row.ask_broken, row.ask_broken);
        self.lines[line].shipped += shipped;
        Settled { shipped, cancelled, lost, for_customer, broken, answered, asked }
    }

    /// Takes back unreleased units. Returns the updated allocation.
    pub fn withdraw(&mut self, allocation: u32, units: Quantity) -> AllocationRecord {
        let row = &mut self.allocations[allocation];
        debug_assert!(!row.released && units <= row.open(), "{row:?}");
        row.cancelled += units;
        let record = *row;
        if record.open() == 0 {
            self.change_unheard(record.line, record.node, -1);
        }
        record
    }

    /// Cancels all open units of an allocation that its node never heard of. Returns the allocation as it was before.
    pub fn drop_allocation(&mut self, allocation: u32) -> AllocationRecord {
        self.count_unheard(allocation, -1);
        let row = &mut self.allocations[allocation];
        let before = *row;
        row.cancelled += row.open();
        (row.ask_customer, row.ask_broken) = (0, 0);
        before
    }

    /// Asks for units back: for the customer, or else for a broken promise. The total only grows, even if the node
    /// cancels meanwhile.
    pub fn ask_back(&mut self, allocation: u32, units: Quantity, reason: CancelReason) {
        let row = &mut self.allocations[allocation];
        if reason == CancelReason::Customer {
            row.ask_customer += units;
        } else {
            row.ask_broken += units;
        }
        let wanted = row.cancelled + (row.ask_customer + row.ask_broken).min(row.open());
        row.requested = row.requested.max(wanted);
    }

    /// Lets a node that declined an allocation in this way be asked again. `false`: the node did not decline in this way.
    pub fn forgive(&mut self, allocation: u32, declined: Declined) -> bool {
        let declined_so = self.allocations[allocation].declined == declined;
        if declined_so {
            self.allocations[allocation].declined = Declined::No;
        }
        declined_so
    }
}

/// Allocations that nodes have heard of.
impl Orders {
    /// Sets whether a node has heard of an allocation.
    pub fn set_heard(&mut self, allocation: u32, heard: bool) {
        if self.allocations[allocation].released == heard {
            return;
        }
        if heard {
            self.count_unheard(allocation, -1);
        }
        self.allocations[allocation].released = heard;
        if !heard {
            self.count_unheard(allocation, 1);
        }
    }

    /// Counts an allocation in or out, if it is open and its node has not heard of it.
    fn count_unheard(&mut self, allocation: u32, by: i32) {
        let record = &self.allocations[allocation];
        if !record.released && record.open() > 0 {
            self.change_unheard(record.line, record.node, by);
        }
    }

    fn change_unheard(&mut self, line: u32, node: u32, by: i32) {
        let cell = (self.lines[line].key, node);
        match self.unheard.get(&cell).copied().unwrap_or(0).saturating_add_signed(by) {
            0 => _ = self.unheard.remove(&cell),
            count => _ = self.unheard.insert(cell, count),
        }
    }
}

/// Lists beside the allocations.
impl Orders {
    /// Schedules when a node that declined an allocation for lack of capacity or time may be asked again.
    pub fn offer_from(&mut self, from_ms: i64, allocation: u32) {
        self.offers.insert((from_ms, allocation), ());
    }

    /// Processes a due offer. `false`: the node has since declined the allocation for a reason that another day does not fix.
    pub fn offer_again(&mut self, at: (i64, u32)) -> bool {
        self.offers.remove(&at);
        self.forgive(at.1, Declined::ForNow)
    }

    /// Begins a range in which allocation ids don't ascend, because allocations made after the backup are recovered.
    pub fn begin_unordered(&mut self) {
        self.end_unordered();
        self.unordered.push((u32::try_from(self.allocations.len()).unwrap_or(u32::MAX), NONE));
    }

    /// Ids ascend again.
    pub fn end_unordered(&mut self) {
        let all = u32::try_from(self.allocations.len()).unwrap_or(u32::MAX);
        if let Some((_, end)) = self.unordered.last_mut().filter(|(_, end)| *end == NONE) {
            *end = all;
        }
    }

    /// Notes the id of an allocation that was made while ids don't ascend.
    pub fn note_found(&mut self, allocation: u32) {
        self.found.insert(self.allocations[allocation].id, allocation);
    }
}

/// Snapshots.
impl Orders {
    /// Restores an allocation that is already linked. `None` if the index would overflow.
    pub fn restore_allocation(&mut self, record: AllocationRecord) -> Option<u32> {
        let index = self.allocations.push(record)?;
        self.count_unheard(index, 1);
        Some(index)
    }

    pub fn restore_unheard(&mut self, key: u32, node: u32, count: u32) {
        self.unheard.insert((key, node), count);
    }

    pub fn restore_unordered(&mut self, first: u32, end: u32) {
        self.unordered.push((first, end));
        let all = u32::try_from(self.allocations.len()).unwrap_or(u32::MAX);
        (first..end.min(all)).for_each(|index| self.note_found(index));
    }
}

/// Caps cancellation requests at the open units, because the other units are gone.
fn drop_unanswerable(row: &mut AllocationRecord) {
    let open = row.open();
    row.ask_customer = row.ask_customer.min(open);
    row.ask_broken = row.ask_broken.min(open);
}

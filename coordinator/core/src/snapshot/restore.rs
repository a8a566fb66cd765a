//! Restores the state from chunks. Every chunk is checked before use, and derived values are recomputed.

use std::sync::Arc;

use prost::bytes::Bytes;
use sha2::{Digest, Sha256};
use stockmesh_types::Quantity;

use super::head::{Counts, Head};
use super::{SNAPSHOT_VERSION, SnapshotChunk, SnapshotError};
use crate::State;
use crate::business_settings::SettingsRecord;
use crate::codec::{Integers, Reader, Saved};
use crate::network_data::NetworkDataRecord;
use crate::piece::ColdStore;
use crate::records::{KeyRecord, LineRecord};
use crate::recovery::{Kept, NodeRights, RestoreRecord, Scope, Velocity, Work};
use crate::reservations::ReservationRecord;
use crate::rights::HoldRecord;
use crate::tables::{Feeds, Remembered, Requests};

impl State {
    /// The state from the chunks of a snapshot, all of them and in order.
    ///
    /// # Errors
    /// See [`SnapshotError`].
    pub fn restore(chunks: impl IntoIterator<Item = SnapshotChunk>) -> Result<Self, SnapshotError> {
        Self::restore_in(None, chunks)
    }

    /// Restores with a store for records of orders. These records are evicted as they arrive, and are never all in memory.
    ///
    /// # Errors
    /// See [`SnapshotError`].
    pub fn restore_in(
        cold: Option<Arc<dyn ColdStore>>,
        chunks: impl IntoIterator<Item = SnapshotChunk>,
    ) -> Result<Self, SnapshotError> {
        let mut chunks =
            Chunks { from: chunks.into_iter().peekable(), seal: Some(Sha256::new()), integers: Integers::Fixed };
        let (name, bytes) = chunks.next("head".to_owned())?;
        let mut reader = Reader::new(&bytes);
        let head = Head::read(&mut reader).map_err(|what| SnapshotError::Malformed { name, what })?;
        let (mut state, counts) = Self::begin(head);
        if let Some(store) = cold {
            state.orders.keep_in(store);
        }
        state.restore_network(&mut chunks, &counts)?;
        chunks.records("orders", counts.orders, |record: crate::records::OrderRecord| {
            // After a restore of the group, a second record may have an order's id. The id names the first.
            let is_named = !record.is_transfer() && state.orders.by_id(record.id.as_str()).is_none();
            let index = state.orders.add(record, is_named)?;
            state.put_away(index);
            Some(())
        })?;
        chunks.records("lines", counts.lines, |record: LineRecord| state.restore_line(record))?;
        chunks.records("allocations", counts.allocations, |record: crate::records::AllocationRecord| {
            state.orders.lines().has(record.line).then_some(())?;
            state.nodes.get(record.node)?;
            let index = state.orders.restore_allocation(record)?;
            state.put_away(index);
            Some(())
        })?;
        state.restore_others(&mut chunks, &counts)?;
        chunks.end()?;
        state.orders.count_beyond();
        state.find_wanting();
        state.work_out_authorised();
        state.work_out_rest();
        Ok(state)
    }

    /// An empty state at the head's position, and the counts of the records that follow.
    pub(super) fn begin(head: Head) -> (Self, Counts) {
        let Head { group, position, requests_forgotten_ms, counts } = head;
        let (feeds, requests) = (Feeds::of(group), Requests::since(requests_forgotten_ms));
        (Self { position, feeds, requests, ..Self::default() }, counts)
    }

    pub(super) fn restore_feeds<I: Iterator<Item = SnapshotChunk>>(
        &mut self,
        chunks: &mut Chunks<I>,
        counts: &Counts,
    ) -> Result<(), SnapshotError> {
        chunks.records("feeds", counts.feeds, |record| self.feeds.restore(record).map(|_| ()))
    }

    /// Feeds, items, nodes and stock keys, which orders refer to.
    pub(super) fn restore_network<I: Iterator<Item = SnapshotChunk>>(
        &mut self,
        chunks: &mut Chunks<I>,
        counts: &Counts,
    ) -> Result<(), SnapshotError> {
        self.restore_feeds(chunks, counts)?;
        chunks.records("items", counts.items, |record| self.items.add(record).map(|_| ()))?;
        chunks.records("nodes", counts.nodes, |record: crate::records::NodeRecord| {
            self.feeds.get(record.destination)?;
            self.nodes.add(record).map(|_| ())
        })?;
        chunks.records("keys", counts.keys, |record: KeyRecord| self.restore_key(record))
    }

    /// Restores all sections after the records of orders.
    pub(super) fn restore_others<I: Iterator<Item = SnapshotChunk>>(
        &mut self,
        chunks: &mut Chunks<I>,
        counts: &Counts,
    ) -> Result<(), SnapshotError> {
        let [rights, lives, works, substitutes, policies, velocities] = counts.added;
        chunks.records("shortfalls", counts.shortfalls, |cell: (u32, u32)| {
            self.keys.cell(cell.0, cell.1)?;
            self.keys.set_short(cell.0, cell.1, true);
            Some(())
        })?;
        chunks.records("requests", counts.requests, |(id, remembered): ([u8; 16], Remembered)| {
            self.requests.remember(id, remembered);
            Some(())
        })?;
        chunks.records("rights", rights, |(node, record): (u32, NodeRights)| self.restore_rights(node, record))?;
        chunks.records("lives", lives, |(key, node, life): (u32, u32, u32)| self.keys.restore_life(key, node, life))?;
        chunks.records("works", works, |(number, work): (u64, Work)| {
            self.recovery.put_work(number, Some(work));
            Some(())
        })?;
        chunks.records("substitutes", substitutes, |((allocation, node), units): ((u32, u32), Quantity)| {
            self.restore_substitute(allocation, node, units)
        })?;
        chunks.records("policies", policies, |(scope, kept): (Scope, Kept)| self.restore_policy(scope, kept))?;
        chunks.records("velocities", velocities, |(cell, velocity): ((u32, u32), Velocity)| {
            self.recovery.policy.set_velocity(cell, velocity);
            Some(())
        })?;
        chunks.section("supply", |record| self.restore_supply(record))?;
        chunks.section("restore", |record: RestoreRecord| self.restore_restoring(record))?;
        chunks.section("reservations", |record: ReservationRecord| self.restore_reservation(record))?;
        chunks.section("network", |record: NetworkDataRecord| self.restore_network_data(record))?;
        chunks.section("offers", |(from_ms, allocation): (i64, u32)| {
            self.orders.allocations().has(allocation).then_some(())?;
            self.orders.offer_from(from_ms, allocation);
            Some(())
        })?;
        // After the shipments whose release they keep back.
        chunks.section("holds", |record: HoldRecord| self.restore_hold(record))?;
        chunks.section("settings", |record: SettingsRecord| {
            self.settings.put(record);
            Some(())
        })
    }

    /// Recomputes the indices and queues that are not written, from all records.
    pub(super) fn work_out_rest(&mut self) {
        self.work_out_supply();
        self.find_substitutable();
        for key in 0..u32::try_from(self.keys.len()).unwrap_or(u32::MAX) {
            self.keys.set_ready(key, self.is_ready(key));
        }
    }

    /// Evicts restored records, because few are needed soon.
    fn put_away(&mut self, index: u32) {
        if index.is_multiple_of(256) {
            self.orders.cool(u32::MAX, 8);
        }
    }

    fn restore_key(&mut self, mut record: KeyRecord) -> Option<()> {
        record.key.item = self.items.get(record.item)?.id.clone();
        let item = record.item;
        if record.cells.iter().any(|(node, _)| self.nodes.get(*node).is_none()) {
            return None;
        }
        let index = self.keys.add(record)?;
        self.items.add_key(item, index, &self.keys[index].key);
        Some(())
    }

    fn restore_line(&mut self, record: LineRecord) -> Option<()> {
        self.orders.has(record.order).then_some(())?;
        self.keys.get(record.key)?;
        let index = self.orders.add_line(record)?;
        self.orders.note_line(index);
        self.put_away(index);
        self.restore_waiting(index, record)
    }

    /// Adds a line to the waiting lines, or to the lines with excess units.
    pub(super) fn restore_waiting(&mut self, index: u32, record: LineRecord) -> Option<()> {
        if record.waiting > 0 {
            self.keys.queue(index, &LineRecord { waiting: 0, ..record }, record.waiting);
            if record.fetched {
                self.supply.fetched.add(record.key, self.fetched_at(record.order)?, index, record.waiting);
            }
        }
        if record.waiting < 0 {
            self.recovery.restore.set_excess(index, true);
        }
        Some(())
    }
}

/// Chunks as they come.
pub(super) struct Chunks<I: Iterator> {
    from: std::iter::Peekable<I>,
    /// Hash over all checksums; `None`: the bytes were checked elsewhere.
    seal: Option<Sha256>,
    integers: Integers,
}

impl<I: Iterator<Item = SnapshotChunk>> Chunks<I> {
    /// Reads chunks that have no tail and were already checked.
    pub fn believed(from: I, integers: Integers) -> Self {
        Self { from: from.peekable(), seal: None, integers }
    }

    fn next(&mut self, expected: String) -> Result<(String, Bytes), SnapshotError> {
        let Some(chunk) = self.from.next() else {
            return Err(SnapshotError::Incomplete { expected, got: "the end".to_owned() });
        };
        if self.seal.is_some() && !chunk.is_whole() {
            return Err(SnapshotError::Damaged { name: chunk.name });
        }
        let SnapshotChunk { name, version, checksum, bytes } = chunk;
        if version != SNAPSHOT_VERSION {
            return Err(SnapshotError::Version { name, version, readable: SNAPSHOT_VERSION });
        }
        if name != expected {
            return Err(SnapshotError::Incomplete { expected, got: name });
        }
        if let Some(seal) = self.seal.as_mut().filter(|_| name != "tail") {
            seal.update(checksum);
        }
        Ok((name, bytes))
    }

    /// Reads `count` records of a kind, from as many chunks as they fill. `keep` returns `None` for a record with a dangling reference.
    fn records<T: Saved>(
        &mut self,
        kind: &str,
        count: usize,
        mut keep: impl FnMut(T) -> Option<()>,
    ) -> Result<(), SnapshotError> {
        let mut left = count;
        let mut number = 0u64;
        while left > 0 {
            let (name, bytes) = self.next(format!("{kind}/{number:08}"))?;
            let malformed = |what: String| SnapshotError::Malformed { name: name.clone(), what };
            let mut reader = Reader::of(self.integers, &bytes);
            while !reader.is_empty() {
                let record = T::read(&mut reader).map_err(malformed)?;
                keep(record).ok_or_else(|| malformed("a record names one that there is not".to_owned()))?;
                left = left.checked_sub(1).ok_or_else(|| malformed(format!("more than {count} records")))?;
            }
            number += 1;
        }
        Ok(())
    }

    /// Reads the records of a kind that was added to the format, from zero or more chunks. A missing chunk is still detected, because the tail is a
    /// hash over all chunks.
    fn section<T: Saved>(&mut self, kind: &str, mut keep: impl FnMut(T) -> Option<()>) -> Result<(), SnapshotError> {
        for number in 0u64.. {
            let name = format!("{kind}/{number:08}");
            if self.from.peek().is_none_or(|chunk| chunk.name != name) {
                break;
            }
            let (name, bytes) = self.next(name)?;
            let malformed = |what: String| SnapshotError::Malformed { name: name.clone(), what };
            let mut reader = Reader::of(self.integers, &bytes);
            while !reader.is_empty() {
                let record = T::read(&mut reader).map_err(malformed)?;
                keep(record).ok_or_else(|| malformed("a record names one that there is not".to_owned()))?;
            }
        }
        Ok(())
    }

    pub fn end(mut self) -> Result<(), SnapshotError> {
        if self.seal.is_some() {
            let (name, bytes) = self.next("tail".to_owned())?;
            if self.seal.take().is_none_or(|seal| *bytes != *seal.finalize()) {
                return Err(SnapshotError::Damaged { name });
            }
        }
        match self.from.next() {
            None => Ok(()),
            Some(chunk) => Err(SnapshotError::Incomplete { expected: "the end".to_owned(), got: chunk.name }),
        }
    }
}

//! Sharded index from text ids to dense indices. A clone shares all shards, and a write copies only the shard that it touches.
//!
//! Never iterated: order comes from the dense records. Must not know: the kinds of records that have ids.

use std::sync::Arc;

use smol_str::SmolStr;

use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cold::{Cold, ColdVec};
use crate::cow::{Shared, cache_lines, touch};
use crate::piece::{ColdStore, List, Saver};

/// Shards of an id index. With more shards, a write after a snapshot copies less. With fewer, a snapshot has fewer shards to share.
const SHARDS: usize = 512;

/// No entry: an empty slot.
const EMPTY: u64 = u64::MAX;

/// From a text id to a dense index, in shared shards. Never iterated: order comes from the dense records.
#[derive(Clone, Debug)]
pub(crate) struct IdIndex {
    shards: Vec<Shard>,
}

/// An open-addressing table. Ids of up to 23 bytes stand in their slots, so that a look-up reads one place in memory.
#[derive(Clone, Debug, Default)]
struct Shard {
    /// The slot count is a power of two; at most three quarters are used.
    slots: Option<Arc<[Option<Slot>]>>,
    taken: usize,
}

#[derive(Clone, Debug)]
struct Slot {
    id: SmolStr,
    /// The high half of the id's hash.
    tag: u32,
    index: u32,
}

impl Default for IdIndex {
    fn default() -> Self {
        Self { shards: vec![Shard::default(); SHARDS] }
    }
}

/// Multiply and fold, eight bytes at a time: the same in every build, and quick on short texts.
fn hash_of(text: &str) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let fold = |a: u64| {
        let wide = u128::from(a) * u128::from(ODD | (1 << 63));
        // Both halves together hold every bit of the product.
        #[allow(clippy::cast_possible_truncation)]
        let folded = (wide as u64) ^ ((wide >> 64) as u64);
        folded
    };
    let mut words = text.as_bytes().chunks_exact(8);
    let mut hash = (text.len() as u64).wrapping_mul(ODD);
    for word in &mut words {
        // Chunks of exactly 8 bytes.
        hash = fold(hash ^ word.try_into().map_or(0, u64::from_le_bytes)).wrapping_add(ODD);
    }
    let last = words.remainder().iter().fold(0, |word, byte| (word << 8) | u64::from(*byte));
    match fold(fold(hash ^ last).wrapping_add(ODD)) {
        EMPTY => 0,
        hash => hash,
    }
}

/// The shard of a hash, from its low bits; the table within it goes by the high half.
fn shard_of(hash: u64) -> usize {
    // The remainder fits a usize.
    usize::try_from(hash % SHARDS as u64).unwrap_or(0)
}

impl Slot {
    /// Takes the first free place, probing from the place that the tag points to. Some places are always free.
    fn put(self, slots: &mut [Option<Self>]) {
        let mask = slots.len() - 1;
        let mut at = self.tag as usize & mask;
        while slots[at].is_some() {
            at = (at + 1) & mask;
        }
        slots[at] = Some(self);
    }
}

impl IdIndex {
    /// The index of an id.
    pub fn get(&self, id: &str) -> Option<u32> {
        let hash = hash_of(id);
        let slots = self.shards[shard_of(hash)].slots.as_deref()?;
        let (tag, mask) = ((hash >> 32) as u32, slots.len() - 1);
        let mut at = tag as usize & mask;
        loop {
            let slot = slots[at].as_ref()?;
            if slot.tag == tag && slot.id.as_str() == id {
                return Some(slot.index);
            }
            at = (at + 1) & mask;
        }
    }

    /// Loads the first slot of each id into the processor's cache.
    pub fn prefetch<'a>(&self, ids: impl Iterator<Item = &'a str>) {
        let first = |id| {
            let hash = hash_of(id);
            let slots = self.shards[shard_of(hash)].slots.as_deref()?;
            slots.get((hash >> 32) as usize & (slots.len() - 1))
        };
        touch(ids.filter_map(first), Option::is_some);
    }

    /// Sets the index of an id that has none.
    pub fn insert(&mut self, id: &str, index: u32) {
        debug_assert!(self.get(id).is_none(), "an id is indexed once");
        let hash = hash_of(id);
        let Shard { slots, taken } = &mut self.shards[shard_of(hash)];
        let slots = slots.get_or_insert_default();
        if slots.len() * 3 <= *taken * 4 {
            let mut larger = vec![None; (slots.len() * 2).max(4)];
            slots.iter().flatten().for_each(|slot| slot.clone().put(&mut larger));
            *slots = larger.into();
        }
        *taken += 1;
        Slot { id: SmolStr::new(id), tag: (hash >> 32) as u32, index }.put(Arc::make_mut(slots));
    }
}

/// Maps a text id to a dense index, in shared shards. Stores no ids: the caller compares the record's id. About 11 bytes per id.
///
/// The hashes are also stored in record order, and evicted like the records. The index is rebuilt from them without reading a record.
#[derive(Clone, Debug)]
pub(crate) struct RecordIndex {
    shards: Vec<Shared<RecordShard>>,
    hashes: ColdVec<IdHash, 8_192>,
}

/// Hash of a record's id; [`EMPTY`] for one that is not indexed.
#[derive(Clone, Copy, Debug)]
struct IdHash(u64);

impl Saved for IdHash {
    fn write(&self, to: &mut Writer) {
        to.array(&self.0.to_be_bytes());
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        from.array().map(u64::from_be_bytes).map(Self)
    }
}

impl Cold for IdHash {
    type Key = ();
    fn key(&self) {}
}

/// An open-addressing table: slots hold the high half of an id's hash and the index.
#[derive(Clone, Debug, Default)]
struct RecordShard {
    /// At most four fifths are used.
    slots: Vec<u64>,
    taken: usize,
}

impl Default for RecordIndex {
    fn default() -> Self {
        Self { shards: vec![Shared::default(); SHARDS], hashes: ColdVec::default() }
    }
}

impl RecordIndex {
    /// The index of an id. `is` checks whether the record at an index has that id, and sees a wrong record once in billions of calls.
    pub fn get(&self, id: &str, is: impl Fn(u32) -> bool) -> Option<u32> {
        let hash = hash_of(id);
        debug_assert!(!self.shards.is_empty(), "a copy without tables is asked for an id");
        let slots = &self.shards.get(shard_of(hash))?.slots;
        let (before, from) = slots.split_at(home(hash, slots.len()));
        let probed = from.iter().chain(before).take_while(|slot| **slot != EMPTY);
        probed.filter(|slot| *slot >> 32 == hash >> 32).map(|slot| *slot as u32).find(|index| is(*index))
    }

    /// Sets the index of an id that has none.
    pub fn insert(&mut self, id: &str, index: u32) {
        let hash = hash_of(id);
        Shared::make_mut(&mut self.shards[shard_of(hash)]).insert(hash, index);
        // Records between are not indexed.
        while self.hashes.len() < index as usize && self.hashes.push(IdHash(EMPTY)).is_some() {}
        if self.hashes.has(index) {
            self.hashes[index] = IdHash(hash);
        } else {
            self.hashes.push(IdHash(hash));
        }
    }

    /// Loads two cache lines of slots for each id. The search for a new id passes seven slots on average.
    pub fn prefetch<'a>(&self, ids: impl Iterator<Item = &'a str>) {
        let first = |id| {
            let hash = hash_of(id);
            let slots = &self.shards.get(shard_of(hash))?.slots;
            Some(cache_lines(&slots[home(hash, slots.len())..]).take(2))
        };
        touch(ids.filter_map(first).flatten(), |slot| *slot);
    }

    pub fn at_minute(&mut self, minute: u32) {
        self.hashes.at_minute(minute);
    }

    /// Evicts hashes as [`ColdVec::cool`] does.
    pub fn cool(&mut self, store: &Arc<dyn ColdStore>, before: u32, looks: usize) {
        self.hashes.cool(store, before, looks);
    }

    /// One past the number of the last record with an id; see [`RecordIndex::saved`].
    pub fn len(&self) -> usize {
        self.hashes.len()
    }

    /// A copy without the tables. It must not be searched, and lets the original change its tables in place.
    pub fn without_tables(&self) -> Self {
        Self { shards: Vec::new(), hashes: self.hashes.clone() }
    }

    pub fn save(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        self.hashes.save(saver)
    }

    /// Opens saved lists. `None`: the counts are inconsistent.
    pub fn saved(lists: &[Arc<List>], len: usize) -> Option<Self> {
        let keys = vec![(); lists.iter().map(|list| list.members().len()).sum()];
        let hashes: ColdVec<IdHash, 8_192> = ColdVec::saved(lists, keys, len)?;
        // One shard after the other, because a shard fits the processor's cache and the whole index does not.
        let room = |shard| Vec::with_capacity(RecordShard::slots_for(shard, len / SHARDS));
        let mut by_shard: Vec<Vec<u64>> = (0..SHARDS).map(room).collect();
        let mut index = 0;
        hashes.for_each_chunk(|chunk| {
            for IdHash(hash) in chunk {
                if *hash != EMPTY {
                    by_shard[shard_of(*hash)].push(slot_of(*hash, index));
                }
                index += 1;
            }
        });
        let shards = by_shard.into_iter().enumerate().map(|(shard, slots)| Shared::new(RecordShard::of(shard, slots)));
        Some(Self { shards: shards.collect(), hashes })
    }
}

/// The high half of a hash, and a record's index.
fn slot_of(hash: u64, index: u32) -> u64 {
    (hash >> 32 << 32) | u64::from(index)
}

/// The slot where the search for a hash begins. It ascends with the hash, so a table that grows is copied front to back.
fn home(hash: u64, slots: usize) -> usize {
    (((hash >> 32) * slots as u64) >> 32) as usize
}

impl RecordShard {
    /// Size of a table with room for one id more than `ids`. Sizes rise by a quarter. Each shard has sizes of its own, because shards fill
    /// equally fast, and would otherwise all grow at once.
    fn slots_for(shard: usize, ids: usize) -> usize {
        const FRACTION_BITS: u32 = 8;
        let mut size = 4 * SHARDS + shard;
        while Self::is_full(size >> FRACTION_BITS, ids) {
            size += size / 4;
        }
        size >> FRACTION_BITS
    }

    fn is_full(slots: usize, ids: usize) -> bool {
        slots * 4 < (ids + 1) * 5
    }

    /// Turns a list of slots into a table, in the list's own memory.
    fn of(shard: usize, mut slots: Vec<u64>) -> Self {
        let (taken, size) = (slots.clone(), Self::slots_for(shard, slots.len()));
        slots.clear();
        slots.reserve_exact(size);
        slots.resize(size, EMPTY);
        taken.iter().for_each(|slot| put(&mut slots, *slot));
        Self { slots, taken: taken.len() }
    }

    fn insert(&mut self, hash: u64, index: u32) {
        let Self { slots, taken } = self;
        if Self::is_full(slots.len(), *taken) {
            let old = std::mem::replace(slots, vec![EMPTY; Self::slots_for(shard_of(hash), *taken)]);
            old.into_iter().filter(|slot| *slot != EMPTY).for_each(|slot| put(slots, slot));
        }
        *taken += 1;
        put(slots, slot_of(hash, index));
    }
}

/// Inserts into the first free slot from its [`home`] on. Some slots are always free.
fn put(slots: &mut [u64], slot: u64) {
    let mut at = home(slot, slots.len());
    while slots[at] != EMPTY {
        at = if at + 1 == slots.len() { 0 } else { at + 1 };
    }
    slots[at] = slot;
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_id_index_is_a_map_of_texts(ids in prop::collection::vec("[A-Za-z0-9]{0,40}", 0..300), other in "[A-Za-z0-9]{0,40}") {
            let mut index: IdIndex = IdIndex::default();
            let mut model: BTreeMap<String, u32> = BTreeMap::new();
            for (n, id) in (0..).zip(&ids) {
                if !model.contains_key(id) {
                    index.insert(id, n);
                    model.insert(id.clone(), n);
                }
            }
            let before = index.clone();
            for id in ids.iter().chain([&other]) {
                prop_assert_eq!(index.get(id), model.get(id).copied());
            }
            if !model.contains_key(&other) {
                index.insert(&other, 9_999);
                prop_assert_eq!((before.get(&other), index.get(&other)), (None, Some(9_999)));
            }
        }

        #[test]
        fn a_record_index_finds_the_record_with_the_id(ids in prop::collection::btree_set("[A-Za-z0-9]{0,40}", 0..300), other in "[A-Za-z0-9]{0,40}") {
            let ids: Vec<String> = ids.into_iter().collect();
            let mut index = RecordIndex::default();
            let mut before = index.clone();
            for (n, id) in (0..).zip(&ids) {
                before = index.clone();
                index.insert(id, n);
            }
            let is = |id: &String| { let (ids, id) = (&ids, id.clone()); move |at: u32| ids[at as usize] == id };
            for (n, id) in (0..).zip(&ids) {
                prop_assert_eq!(index.get(id, is(id)), Some(n));
            }
            prop_assert_eq!(index.get(&other, is(&other)), ids.iter().position(|id| *id == other).map(|at| at as u32));
            if let Some(last) = ids.last() {
                prop_assert_eq!(before.get(last, is(last)), None, "a clone stands still");
            }
        }
    }

    #[test]
    fn a_record_index_grows_evenly_and_stays_small() {
        let mut index = RecordIndex::default();
        let slots = |index: &RecordIndex| index.shards.iter().map(|shard| shard.slots.len()).sum::<usize>();
        for count in 1..=600_000 {
            index.insert(&format!("order-{count}"), count - 1);
            if count >= 250_000 && count.is_multiple_of(5_000) {
                let bytes = slots(&index) * size_of::<u64>() / count as usize;
                assert_eq!(bytes, 11, "bytes for each of {count} ids");
            }
        }
        assert!((1..=600_000).all(|count| index.get(&format!("order-{count}"), |at| at == count - 1).is_some()));
    }

    #[test]
    fn ids_are_found_by_text() {
        let mut index: IdIndex = IdIndex::default();
        for n in 0..2_000 {
            index.insert(&format!("order-{n}"), n);
        }
        assert_eq!(
            (index.get("order-0"), index.get("order-1999"), index.get("order-2000")),
            (Some(0), Some(1999), None)
        );
    }
}

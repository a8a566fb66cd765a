//! Sharded index from text ids to dense indices. A clone shares all shards, and a write copies only the shard that it touches.
//!
//! ```text
//!   mod       ids in memory: items, nodes, feeds
//!   records   ids of orders: recent ids in memory, older ids in runs
//!   filter    tells most new ids from known ones
//!   recent    one shard's recent ids
//!   run       one shard's older ids, sorted on disk
//! ```
//!
//! Never iterated: order comes from the dense records. Must not know: the kinds of records that have ids.

mod filter;
mod recent;
mod records;
mod run;

use std::sync::Arc;

use smol_str::SmolStr;

pub(crate) use records::RecordIndex;

use crate::cow::touch;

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
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let mut hash = (text.len() as u64).wrapping_mul(ODD);
    for word in words {
        hash = fold(hash ^ u64::from_le_bytes(*word)).wrapping_add(ODD);
    }
    let last = rest.iter().fold(0, |word, byte| (word << 8) | u64::from(*byte));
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

/// Ids that all fall into one shard, so that few of them fill it.
#[cfg(test)]
pub(crate) fn ids_of_one_shard() -> impl Iterator<Item = String> {
    (0..).map(|n| format!("o{n}")).filter(|id| shard_of(hash_of(id)) == 7)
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

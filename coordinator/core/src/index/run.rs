//! A run: the older ids of one shard, as sorted slots. A run never changes; a merge makes a new one.
//!
//! ```text
//!   list    head, page 0, page 1, ...
//!   head    shard (u32), end (u32), slots (u64), then the filter's words (u64 each)
//!   page    slots (u64), then the slots (u64 each) whose hashes fall into the page's range          all big-endian
//! ```
//!
//! The slots leave memory once a snapshot has them. A blocked Bloom filter stays, because most look-ups are for new ids. One new id in 700 passes the
//! filter, and costs the read of a page.

use std::sync::{Arc, OnceLock};

use super::records::{among, home};
use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::piece::{List, Saver};

/// Most slots in an average page.
const PAGE: usize = 1_024;
const FILTER_BITS_PER_ID: usize = 16;

/// A part of the filter within one cache line. An id sets one bit in each half of each word.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(32))]
struct Block([u64; 4]);

impl Block {
    /// The bits of a hash or slot.
    fn of(hash: u64) -> Self {
        let mixed = (hash >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mixed = (mixed ^ (mixed >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 24;
        Self([0, 10, 20, 30].map(|at| (1 << ((mixed >> at) & 31)) | (1 << 32 << ((mixed >> (at + 5)) & 31))))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Run {
    len: usize,
    /// The shard's records below this index are in the run.
    end: u32,
    filter: Arc<[Block]>,
    /// `None`: evicted.
    slots: Option<Arc<Vec<u64>>>,
    /// Set by the first snapshot of any clone.
    list: Arc<OnceLock<Arc<List>>>,
}

/// The slots of a range of hashes.
struct Page(Vec<u64>);

impl Saved for Page {
    fn write(&self, to: &mut Writer) {
        to.len(self.0.len());
        to.words(&self.0);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let count = from.u64()?;
        Ok(Self(from.words(count)?.collect()))
    }
}

impl Run {
    /// A run with the slots of `older` and `recent`, for the records below `end`.
    pub fn merged(older: Option<&Self>, mut recent: Vec<u64>, end: u32) -> Self {
        let mut slots = Vec::with_capacity(older.map_or(0, Self::len) + recent.len());
        if let Some(older) = older {
            (0..older.pages()).for_each(|page| slots.extend(older.page(page).0));
        }
        recent.sort_unstable();
        slots.extend(recent);
        // This sort finds the two ascending parts, and merges them.
        slots.sort();
        let mut filter = vec![Block::default(); blocks(slots.len())];
        for slot in &slots {
            let at = home(*slot, filter.len());
            filter[at].0.iter_mut().zip(Block::of(*slot).0).for_each(|(word, bits)| *word |= bits);
        }
        Self { len: slots.len(), end, filter: filter.into(), slots: Some(Arc::new(slots)), list: Arc::default() }
    }

    /// Number of ids.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn end(&self) -> u32 {
        self.end
    }

    /// As [`super::RecordIndex::get`].
    pub fn get(&self, hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
        let lacking =
            self.block(hash).0.iter().zip(Block::of(hash).0).fold(0, |all, (word, bits)| all | (bits & !word));
        if lacking != 0 {
            return None;
        }
        among(self.page(home(hash, self.pages())).0.into_iter(), hash, is)
    }

    /// A word in the cache line that [`Run::get`] reads first.
    pub fn filter_word(&self, hash: u64) -> &u64 {
        &self.block(hash).0[0]
    }

    fn block(&self, hash: u64) -> &Block {
        &self.filter[home(hash, self.filter.len())]
    }

    fn pages(&self) -> usize {
        self.len.div_ceil(PAGE)
    }

    fn page(&self, page: usize) -> Page {
        let Some(slots) = &self.slots else {
            // Only a saved run is evicted.
            let saved = self.list.get().and_then(|list| list.records(1 + page, Integers::Fixed).pop());
            return saved.unwrap_or_else(|| unreachable!("page {page} of an evicted run is not saved"));
        };
        let begin = |page| slots.partition_point(|slot| home(*slot, self.pages()) < page);
        Page(slots[begin(page)..begin(page + 1)].to_vec())
    }

    /// The run without its slots; `None` if they are evicted already, or not saved yet.
    pub fn evicted(&self) -> Option<Self> {
        (self.slots.is_some() && self.list.get().is_some()).then(|| Self { slots: None, ..self.clone() })
    }

    /// Writes the run, unless the store has it.
    pub fn save(&self, shard: u32, saver: &mut Saver<'_>) -> Option<Arc<List>> {
        let Self { len, end, filter, slots: _, list } = self;
        saver.keep_list(list, |saver| {
            let mut to = Writer::default();
            to.u32(shard);
            to.u32(*end);
            to.len(*len);
            filter.iter().for_each(|block| to.words(&block.0));
            let page = |page| {
                let mut to = Writer::default();
                self.page(page).write(&mut to);
                to.bytes
            };
            saver.put([to.bytes].into_iter().chain((0..self.pages()).map(page)))
        })
    }

    /// Opens a saved run, and returns it with its shard. `None`: the list is no run.
    pub fn saved(list: &Arc<List>) -> Option<(u32, Self)> {
        let head = (list.len() > 1).then(|| list.bytes(0))?;
        let mut from = Reader::new(&head);
        let (shard, end, len) = (from.u32().ok()?, from.u32().ok()?, usize::try_from(from.u64().ok()?).ok()?);
        (list.len() - 1 == len.div_ceil(PAGE)).then_some(())?;
        let words: Vec<u64> = from.words(4 * blocks(len) as u64).ok()?.collect();
        let filter = words.as_chunks().0.iter().copied().map(Block).collect();
        from.is_empty().then(|| (shard, Self { len, end, filter, slots: None, list: Arc::new(list.clone().into()) }))
    }

    /// Bytes of the filter and the slots.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        size_of_val(&*self.filter) + self.slots.as_ref().map_or(0, |slots| size_of_val(&slots[..]))
    }
}

/// Blocks of the filter for so many ids.
fn blocks(ids: usize) -> usize {
    (ids * FILTER_BITS_PER_ID).div_ceil(8 * size_of::<Block>())
}

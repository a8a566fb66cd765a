//! A blocked Bloom filter of id hashes. A look-up or an insertion touches one cache line.

use super::records::home;
use crate::codec::{Reader, Writer};
use crate::cow::cache_lines;

const BITS_PER_ID: usize = 16;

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

/// Never without a block.
#[derive(Clone, Debug)]
pub(super) struct Filter(Box<[Block]>);

impl Filter {
    /// An empty filter with room for so many ids. It takes more ids too, and then errs more often.
    pub fn with_room(ids: usize) -> Self {
        Self(vec![Block::default(); blocks(ids)].into())
    }

    /// The filter of these slots.
    pub fn of(slots: &[u64]) -> Self {
        let mut filter = Self::with_room(slots.len());
        slots.iter().for_each(|slot| filter.add(*slot));
        filter
    }

    /// Adds a hash or slot.
    pub fn add(&mut self, hash: u64) {
        let at = home(hash, self.0.len());
        self.0[at].0.iter_mut().zip(Block::of(hash).0).for_each(|(word, bits)| *word |= bits);
    }

    /// Adds many slots. Loads the blocks front to back first, which is far quicker than a cache miss for each.
    pub fn add_all(&mut self, slots: &[u64]) {
        std::hint::black_box(cache_lines(&self.0).fold(0, |all, block| all ^ block.0[0]));
        slots.iter().for_each(|slot| self.add(*slot));
    }

    /// False: the hash was never added.
    pub fn may_have(&self, hash: u64) -> bool {
        self.block(hash).0.iter().zip(Block::of(hash).0).fold(0, |lacking, (word, bits)| lacking | (bits & !word)) == 0
    }

    /// A word in the cache line of a hash.
    pub fn word(&self, hash: u64) -> &u64 {
        &self.block(hash).0[0]
    }

    fn block(&self, hash: u64) -> &Block {
        &self.0[home(hash, self.0.len())]
    }

    pub fn write(&self, to: &mut Writer) {
        self.0.iter().for_each(|block| to.words(&block.0));
    }

    /// Reads a filter with room for so many ids. `None`: the bytes end early.
    pub fn read(from: &mut Reader<'_>, ids: usize) -> Option<Self> {
        let mut words = from.words(4 * blocks(ids) as u64).ok()?;
        let block = |_| Block(std::array::from_fn(|_| words.next().unwrap_or(0)));
        Some(Self((0..blocks(ids)).map(block).collect()))
    }

    /// Bytes of the blocks.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        size_of_val(&*self.0)
    }
}

fn blocks(ids: usize) -> usize {
    (ids * BITS_PER_ID).div_ceil(8 * size_of::<Block>()).max(1)
}

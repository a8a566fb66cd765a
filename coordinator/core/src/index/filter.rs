//! A blocked Bloom filter of id hashes. A look-up or an insertion touches one cache line.

use super::records::home;
use crate::codec::{Reader, Writer};
use crate::cow::cache_lines;

const BITS_PER_ID: usize = 16;
/// Blocks in a part: 4 KiB. Each merge makes a larger filter, and only parts of one size can reuse the memory of the old filter.
const PART: usize = 128;

/// Bits of the filter within one cache line. An id sets one bit in each half of each word.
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
pub(super) struct Filter {
    blocks: usize,
    /// All but the last are full.
    parts: Box<[Box<[Block]>]>,
}

impl Filter {
    /// An empty filter with room for so many ids. It takes more ids too, and then errs more often.
    pub fn with_room(ids: usize) -> Self {
        Self::of_blocks(blocks(ids), Block::default)
    }

    fn of_blocks(blocks: usize, mut next: impl FnMut() -> Block) -> Self {
        let part = |first: usize| (first..blocks.min(first + PART)).map(|_| next()).collect();
        Self { blocks, parts: (0..blocks).step_by(PART).map(part).collect() }
    }

    /// The filter of these slots.
    pub fn of(slots: &[u64]) -> Self {
        let mut filter = Self::with_room(slots.len());
        slots.iter().for_each(|slot| filter.add(*slot));
        filter
    }

    /// Adds a hash or slot.
    pub fn add(&mut self, hash: u64) {
        let at = home(hash, self.blocks);
        self.parts[at / PART][at % PART].0.iter_mut().zip(Block::of(hash).0).for_each(|(word, bits)| *word |= bits);
    }

    /// Adds many slots. Loads the blocks front to back first, which is far quicker than a cache miss for each.
    pub fn add_all(&mut self, slots: &[u64]) {
        let lines = self.parts.iter().flat_map(|part| cache_lines(part));
        std::hint::black_box(lines.fold(0, |all, block| all ^ block.0[0]));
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
        let at = home(hash, self.blocks);
        &self.parts[at / PART][at % PART]
    }

    pub fn write(&self, to: &mut Writer) {
        self.parts.iter().flatten().for_each(|block| to.words(&block.0));
    }

    /// Reads a filter with room for so many ids. `None`: the bytes end early.
    pub fn read(from: &mut Reader<'_>, ids: usize) -> Option<Self> {
        let mut words = from.words(4 * blocks(ids) as u64).ok()?;
        Some(Self::of_blocks(blocks(ids), || Block(std::array::from_fn(|_| words.next().unwrap_or(0)))))
    }

    /// Bytes of the blocks.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        self.parts.iter().map(|part| size_of_val(&**part)).sum()
    }
}

fn blocks(ids: usize) -> usize {
    (ids * BITS_PER_ID).div_ceil(8 * size_of::<Block>()).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_saved_as_one_row_of_blocks_wherever_its_last_part_ends() {
        for ids in [0, 1, 16 * PART - 1, 16 * PART, 16 * PART + 1, 40 * PART] {
            let slots: Vec<u64> = (1..=ids as u64).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15)).collect();
            let mut row = vec![[0; 4]; blocks(ids)];
            for slot in &slots {
                let words = row[home(*slot, blocks(ids))].iter_mut();
                words.zip(Block::of(*slot).0).for_each(|(word, bits)| *word |= bits);
            }
            let (mut saved, mut expected) = (Writer::default(), Writer::default());
            Filter::of(&slots).write(&mut saved);
            expected.words(row.as_flattened());
            assert!(saved.bytes == expected.bytes, "{ids} ids");

            let read = Filter::read(&mut Reader::new(&saved.bytes), ids).unwrap();
            assert!(slots.iter().all(|slot| read.may_have(*slot)), "{ids} ids");
            assert!(read.parts.iter().all(|part| size_of_val(&**part) <= 4_096));
            assert!(Filter::read(&mut Reader::new(&saved.bytes[1..]), ids).is_none());
        }
    }
}

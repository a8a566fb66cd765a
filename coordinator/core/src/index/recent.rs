//! One shard's ids since its last merge, as slots without gaps between them.
//!
//! A new id is appended, so it costs no search and no cache miss. Full lists are sorted, and merged like the digits of a binary counter. A look-up
//! therefore searches a few lists, however many ids there are.

use super::records::{among, among_sorted};

/// Most unsorted slots.
pub(super) const LATEST: usize = 64;

#[derive(Clone, Debug, Default)]
pub(super) struct Recent {
    /// Oldest first.
    latest: Vec<u64>,
    /// Each is longer than the next.
    sorted: Vec<Vec<u64>>,
    /// Slots from before the start, oldest first. Sorting them would slow the start, so a look-up searches them all until the next merge.
    opened: Vec<u64>,
    len: usize,
}

impl Recent {
    pub fn of(opened: Vec<u64>) -> Self {
        Self { len: opened.len(), opened, ..Self::default() }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn push(&mut self, slot: u64) {
        self.latest.push(slot);
        self.len += 1;
        if self.latest.len() == LATEST {
            self.sort_latest();
        }
    }

    fn sort_latest(&mut self) {
        self.latest.sort_unstable();
        let mut list = self.latest.clone();
        self.latest.clear();
        while let Some(older) = self.sorted.pop_if(|older| older.len() <= list.len()) {
            list = [older, list].concat();
            // This sort finds the two ascending parts, and merges them.
            list.sort();
        }
        self.sorted.push(list);
    }

    /// As [`super::RecordIndex::get`]. The newest ids are found first.
    pub fn get(&self, hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
        let in_unsorted = |list: &[u64]| among(list.iter().rev().copied(), hash, is);
        in_unsorted(&self.latest)
            .or_else(|| self.sorted.iter().rev().find_map(|list| among_sorted(list, hash, is)))
            .or_else(|| in_unsorted(&self.opened))
    }

    /// The slot beside the place of the next one.
    pub fn last(&self) -> Option<&u64> {
        self.latest.last()
    }

    /// All slots, mostly in ascending parts.
    pub fn slots(&self) -> impl Iterator<Item = u64> {
        self.sorted.iter().flatten().chain(&self.latest).chain(&self.opened).copied()
    }

    /// Bytes of the lists.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        self.sorted.iter().chain([&self.latest, &self.opened]).map(|list| list.capacity() * size_of::<u64>()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_with_equal_hashes_are_told_apart_in_few_lists() {
        let hash = |index: u32| u64::from((index % 400).wrapping_mul(0x9e37_79b9)) << 32;
        let slot = |index: u32| hash(index) | u64::from(index);
        let mut recent = Recent::of((0..100).map(slot).collect());
        (100..5_000).for_each(|index| recent.push(slot(index)));
        assert!((0..5_000).all(|index| recent.get(hash(index), &|at| at == index) == Some(index)));
        assert_eq!(recent.get(hash(1), &|at| at == 2), None);
        assert_eq!((recent.len(), recent.slots().count()), (5_000, 5_000));
        assert!(recent.sorted.len() <= 7, "{} lists", recent.sorted.len());
    }
}

//! Copy-on-write containers: a clone shares every chunk, a write copies only the chunk that it touches.
//!
//! They make a snapshot cheap while the log grows. Must not know: their content.

use std::ops::{Index, IndexMut};
use std::sync::{Arc, OnceLock};

use smallvec::SmallVec;

use crate::codec::Saved;
use crate::piece::{Piece, Reads, Saver};

/// A shared chunk. The standard `Arc::make_mut` takes an atomic lock against weak references, which stalls each of an order's thirty writes.
pub(crate) type Shared<T> = triomphe::Arc<T>;

/// Chunks that [`CowVec::into_saved`] lets go of together.
pub(crate) const RELEASED: usize = 32;

/// Values of some orders that are prefetched together. They seldom need an allocation.
pub(crate) type Few<T> = SmallVec<T, 64>;

/// Reads from each value, only to load it into the processor's cache. All addresses are found first, so that the reads overlap.
pub(crate) fn touch<'a, T: 'a, R>(values: impl Iterator<Item = &'a T>, read: impl Fn(&T) -> R) -> Few<&'a T> {
    let values: Few<&T> = values.collect();
    for value in &values {
        std::hint::black_box(read(value));
    }
    values
}

/// One value in each cache line of a slice.
pub(crate) fn cache_lines<T>(values: &[T]) -> impl Iterator<Item = &T> {
    values.iter().step_by((64 / size_of::<T>()).max(1))
}

/// A vector in shared chunks of `N` values, grown at its end and changed in place.
#[derive(Debug)]
pub(crate) struct CowVec<T, const N: usize> {
    chunks: Vec<Shared<Chunk<T>>>,
    len: usize,
}

#[derive(Clone, Debug)]
struct Chunk<T> {
    values: Vec<T>,
    /// The stored copy of the values, if a snapshot was taken since the latest change.
    piece: OnceLock<Arc<Piece>>,
}

impl<T: Clone> Chunk<T> {
    /// Mutable values; drops the piece, which no longer matches.
    fn change(shared: &mut Shared<Self>) -> &mut Vec<T> {
        let chunk = Shared::make_mut(shared);
        chunk.piece.take();
        &mut chunk.values
    }
}

fn save_chunks<T: Saved>(chunks: &[Shared<Chunk<T>>], saver: &mut Saver<'_>) -> Option<Vec<Arc<Piece>>> {
    saver.keep(Reads::Often, chunks.iter().map(|chunk| (&chunk.piece, &chunk.values[..])))
}

impl<T, const N: usize> Clone for CowVec<T, N> {
    fn clone(&self) -> Self {
        Self { chunks: self.chunks.clone(), len: self.len }
    }
}

impl<T, const N: usize> Default for CowVec<T, N> {
    fn default() -> Self {
        Self { chunks: Vec::new(), len: 0 }
    }
}

impl<T: Clone, const N: usize> CowVec<T, N> {
    /// Values.
    pub fn len(&self) -> usize {
        self.len
    }

    /// The value at an index obtained from interning or from a record.
    pub fn get(&self, index: u32) -> Option<&T> {
        let index = index as usize;
        self.chunks.get(index / N)?.values.get(index % N)
    }

    /// Adds a value; `None` if the index would overflow.
    pub fn push(&mut self, value: T) -> Option<u32> {
        let index = u32::try_from(self.len).ok().filter(|index| *index < u32::MAX)?;
        if self.len.is_multiple_of(N) {
            let mut values = Vec::with_capacity(N);
            values.push(value);
            self.chunks.push(Shared::new(Chunk { values, piece: OnceLock::new() }));
        } else {
            let values = Chunk::change(self.chunks.last_mut()?);
            if values.capacity() < N {
                values.reserve_exact(N - values.len());
            }
            values.push(value);
        }
        self.len += 1;
        Some(index)
    }

    /// All values, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.chunks.iter().flat_map(|chunk| chunk.values.iter())
    }

    /// Values from `index` on.
    pub fn iter_from(&self, index: usize) -> impl Iterator<Item = &T> {
        let chunks = self.chunks.get(index / N..).unwrap_or_default();
        chunks.iter().flat_map(|chunk| chunk.values.iter()).skip(index % N)
    }

    /// A piece for each chunk. Chunks unchanged since the last save reuse their piece.
    pub fn save(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<Piece>>>
    where
        T: Saved,
    {
        save_chunks(&self.chunks, saver)
    }

    /// As [`CowVec::save`]. Lets go of the chunks as they are saved, so that another clone changes them without a copy.
    pub fn into_saved(self, saver: &mut Saver<'_>) -> Option<Vec<Arc<Piece>>>
    where
        T: Saved,
    {
        let (mut pieces, mut rest) = (Vec::with_capacity(self.chunks.len()), self.chunks.into_iter());
        while rest.len() > 0 {
            pieces.extend(save_chunks(&rest.by_ref().take(RELEASED).collect::<Vec<_>>(), saver)?);
        }
        Some(pieces)
    }
}

/// An index from a record always leads to a record. Otherwise the state is corrupt, and the process must end.
impl<T: Clone, const N: usize> Index<u32> for CowVec<T, N> {
    type Output = T;

    fn index(&self, index: u32) -> &T {
        &self.chunks[index as usize / N].values[index as usize % N]
    }
}

impl<T: Clone, const N: usize> IndexMut<u32> for CowVec<T, N> {
    fn index_mut(&mut self, index: u32) -> &mut T {
        &mut Chunk::change(&mut self.chunks[index as usize / N])[index as usize % N]
    }
}

type Pairs<K, V> = Shared<Vec<(K, V)>>;

/// A sorted map in shared chunks of at most `N` pairs. Each chunk's first key is stored beside the chunk, so a search reads only one chunk.
#[derive(Debug)]
pub(crate) struct CowMap<K, V, const N: usize> {
    /// Most maps have one chunk, such as the cells of a stock key. Storing it inline saves two cache misses per look-up.
    firsts: SmallVec<K, 1>,
    chunks: SmallVec<Pairs<K, V>, 1>,
    len: usize,
}

impl<K: Clone, V, const N: usize> Clone for CowMap<K, V, N> {
    fn clone(&self) -> Self {
        Self { firsts: self.firsts.clone(), chunks: self.chunks.clone(), len: self.len }
    }
}

impl<K, V, const N: usize> Default for CowMap<K, V, N> {
    fn default() -> Self {
        Self { firsts: SmallVec::new(), chunks: SmallVec::new(), len: 0 }
    }
}

impl<K: Ord + Clone, V: Clone, const N: usize> CowMap<K, V, N> {
    /// Pairs.
    pub fn len(&self) -> usize {
        self.len
    }

    /// No pairs.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The chunk where `key` belongs: the last chunk that starts at or before `key`. Chunks are never empty.
    fn chunk_of(&self, key: &K) -> usize {
        self.firsts.partition_point(|first| first <= key).saturating_sub(1)
    }

    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        let chunk = self.chunks.get(self.chunk_of(key))?;
        chunk.binary_search_by(|(k, _)| k.cmp(key)).ok().map(|at| &chunk[at].1)
    }

    /// The value of a key, to be changed.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let at = self.chunk_of(key);
        let chunk = self.chunks.get_mut(at)?;
        let at = chunk.binary_search_by(|(k, _)| k.cmp(key)).ok()?;
        Some(&mut Shared::make_mut(chunk)[at].1)
    }

    /// Sets the value of a key; returns the previous value.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let at = self.chunk_of(&key);
        let Some(shared) = self.chunks.get_mut(at) else {
            self.firsts.push(key.clone());
            self.chunks.push(Shared::new(vec![(key, value)]));
            self.len += 1;
            return None;
        };
        let chunk = Shared::make_mut(shared);
        match chunk.binary_search_by(|(k, _)| k.cmp(&key)) {
            Ok(place) => Some(std::mem::replace(&mut chunk[place].1, value)),
            Err(place) => {
                if place == 0 {
                    self.firsts[at] = key.clone();
                }
                // A copy has no spare room either. With equal sizes, later copies reuse this chunk's memory.
                chunk.reserve_exact(1);
                chunk.insert(place, (key, value));
                self.len += 1;
                if chunk.len() > N {
                    // Appending is the common case: a full last chunk is left full, not halved.
                    let cut = if place == N { N } else { N / 2 };
                    let tail = chunk.split_off(cut);
                    // The allocator may keep the tail's room after `shrink_to_fit`.
                    *chunk = chunk.clone();
                    self.firsts.insert(at + 1, tail[0].0.clone());
                    self.chunks.insert(at + 1, Shared::new(tail));
                }
                None
            }
        }
    }

    /// Takes a key out.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let at = self.chunk_of(key);
        let shared = self.chunks.get_mut(at)?;
        let place = shared.binary_search_by(|(k, _)| k.cmp(key)).ok()?;
        let chunk = Shared::make_mut(shared);
        let (_, value) = chunk.remove(place);
        match chunk.first() {
            Some((first, _)) if place == 0 => self.firsts[at] = first.clone(),
            Some(_) => {}
            None => {
                self.firsts.remove(at);
                self.chunks.remove(at);
            }
        }
        self.len -= 1;
        Some(value)
    }

    /// The pair with the smallest key.
    pub fn first(&self) -> Option<&(K, V)> {
        self.chunks.first()?.first()
    }

    /// All pairs, by key.
    pub fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    /// Pairs whose key is `from` or greater.
    pub fn iter_from<'a>(&'a self, from: &K) -> impl Iterator<Item = &'a (K, V)> + use<'a, K, V, N> {
        let at = self.chunk_of(from);
        let skip = self.chunks.get(at).map_or(0, |chunk| chunk.partition_point(|(key, _)| key < from));
        self.chunks.get(at..).unwrap_or_default().iter().flat_map(|chunk| chunk.iter()).skip(skip)
    }
}

impl<V: Clone, const N: usize> CowMap<u32, V, N> {
    /// The value of a key, found without a search if the keys have no gaps.
    pub fn get_dense(&self, key: u32) -> Option<&V> {
        let at = self.chunk_of(&key);
        let chunk = self.chunks.get(at)?;
        // Keys are distinct and sorted: none stands further from the first than their difference.
        let furthest = (key.checked_sub(self.firsts[at])? as usize).min(chunk.len() - 1);
        if chunk[furthest].0 == key {
            return Some(&chunk[furthest].1);
        }
        chunk[..furthest].binary_search_by(|(k, _)| k.cmp(&key)).ok().map(|at| &chunk[at].1)
    }

    /// The pair where `get_dense` begins its search. Does not read the pair.
    #[inline]
    pub fn likely(&self, key: u32) -> Option<&(u32, V)> {
        let at = self.chunk_of(&key);
        self.chunks.get(at)?.get(key.checked_sub(self.firsts[at])? as usize)
    }

    /// Mutable version of `get_dense`.
    pub fn get_dense_mut(&mut self, key: u32) -> Option<&mut V> {
        let at = self.chunk_of(&key);
        let chunk = self.chunks.get_mut(at)?;
        let furthest = (key.checked_sub(self.firsts[at])? as usize).min(chunk.len() - 1);
        let place = if chunk[furthest].0 == key {
            furthest
        } else {
            chunk[..furthest].binary_search_by(|(k, _)| k.cmp(&key)).ok()?
        };
        Some(&mut Shared::make_mut(chunk)[place].1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_map_is_a_btree_map_and_its_clones_stand_still(
            steps in prop::collection::vec((0u16..200, any::<bool>(), any::<u8>()), 0..400),
        ) {
            let mut map: CowMap<u16, u8, 8> = CowMap::default();
            let mut model = BTreeMap::new();
            let mut kept = Vec::new();
            for (n, (key, insert, value)) in steps.into_iter().enumerate() {
                if insert {
                    prop_assert_eq!(map.insert(key, value), model.insert(key, value));
                } else {
                    prop_assert_eq!(map.remove(&key), model.remove(&key));
                }
                if let (Some(a), Some(b)) = (map.get_mut(&(key / 2)), model.get_mut(&(key / 2))) {
                    *a = a.wrapping_add(1);
                    *b = b.wrapping_add(1);
                }
                prop_assert_eq!(map.get(&key), model.get(&key));
                prop_assert_eq!(map.len(), model.len());
                prop_assert_eq!(map.first().map(|(k, v)| (k, v)), model.first_key_value());
                let from: Vec<_> = map.iter_from(&key).map(|(k, v)| (*k, *v)).collect();
                let expected: Vec<_> = model.range(key..).map(|(k, v)| (*k, *v)).collect();
                prop_assert_eq!(from, expected);
                if n % 50 == 0 {
                    kept.push((map.clone(), model.clone()));
                }
            }
            for (map, model) in kept {
                prop_assert!(map.iter().map(|(k, v)| (k, v)).eq(model.iter()));
            }
        }

        #[test]
        fn a_dense_look_up_finds_what_any_look_up_finds(keys in prop::collection::btree_set(0u32..120, 0..100)) {
            let mut map: CowMap<u32, u32, 8> = CowMap::default();
            for key in &keys {
                map.insert(*key, key + 1);
            }
            for key in 0..130 {
                prop_assert_eq!(map.get_dense(key), map.get(&key));
                let found = map.get(&key).copied();
                prop_assert_eq!(map.get_dense_mut(key).copied(), found);
            }
        }
    }

    #[test]
    fn a_growing_map_takes_the_memory_of_its_copy() {
        let mut map: CowMap<u32, u64, 64> = CowMap::default();
        for key in 0..200 {
            map.insert(key * 7 % 200, 0);
            assert_eq!(
                map.chunks.iter().map(|chunk| chunk.capacity()).max(),
                map.chunks.iter().map(|chunk| chunk.len()).max()
            );
        }
    }

    #[test]
    fn a_vector_shares_chunks_and_copies_on_write() {
        let mut vector: CowVec<u32, 4> = CowVec::default();
        for n in 0..10 {
            assert_eq!(vector.push(n), Some(n));
        }
        let before = vector.clone();
        vector[5] = 50;
        assert_eq!((before.get(5), vector.get(5), vector.get(10)), (Some(&5), Some(&50), None));
        assert!(Shared::ptr_eq(&before.chunks[0], &vector.chunks[0]));
        assert!(!Shared::ptr_eq(&before.chunks[1], &vector.chunks[1]));
        assert_eq!(vector.iter_from(6).copied().collect::<Vec<_>>(), [6, 7, 8, 9]);
        assert_eq!(before.iter().count(), before.len());
    }
}

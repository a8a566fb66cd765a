//! A sorted map for records that are kept for ever and seldom read, such as refunds.
//!
//! The pairs lie in leaves, which are evicted and saved like any record of [`crate::cold`]. Only each leaf's lower bound stays in memory. A look-up
//! reads at most one leaf, and a snapshot writes only changed leaves.
//!
//! The cuts between leaves depend on the order of insertion. So a replica that began from a whole snapshot has other pieces with the same pairs.
//!
//! Limits: a new refund on an old order reads and rewrites a leaf with the refunds of up to 128 lines. Beyond 64 leaves in memory, saved ones are
//! evicted at once.
//!
//! Must not know: the meaning of the pairs.

use std::sync::Arc;

use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::cold::{Cold, ColdVec};
use crate::cow::{CowVec, Shared};
use crate::piece::{ColdStore, List, Saver};

/// Sorted pairs.
#[derive(Clone, Debug)]
struct Leaf<K, V>(Vec<(K, V)>);

impl<K: Saved, V: Saved> Saved for Leaf<K, V> {
    fn write(&self, to: &mut Writer) {
        to.len(self.0.len());
        for (key, value) in &self.0 {
            key.write(to);
            value.write(to);
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        (0..from.u64()?).map(|_| Ok((K::read(from)?, V::read(from)?))).collect::<Result<_, _>>().map(Self)
    }
}

impl<K: Saved + Clone, V: Saved + Clone> Cold for Leaf<K, V> {
    type Key = ();
    /// A leaf of refunds has hundreds of small allocations.
    const WEIGHT: usize = 2_048;

    fn key(&self) {}
}

/// A map in leaves of at most `N` pairs. No key is ever removed. `K::default()` must be the least key.
#[derive(Clone, Debug, Default)]
pub(crate) struct ColdMap<K: Saved + Clone, V: Saved + Clone, const N: usize> {
    /// In the order of their creation.
    leaves: ColdVec<Leaf<K, V>, 1>,
    /// The least key that belongs to each leaf. It never changes.
    bounds: CowVec<K, 256>,
    /// Numbers of the leaves, by bound.
    sorted: Shared<Vec<u32>>,
}

impl<K: Saved + Clone + Ord + Default, V: Saved + Clone, const N: usize> ColdMap<K, V, N> {
    /// The position in `sorted` of a key's leaf; `None`: the map is empty.
    fn position(&self, key: &K) -> Option<usize> {
        self.sorted.partition_point(|leaf| self.bounds[*leaf] <= *key).checked_sub(1)
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        let Leaf(pairs) = &self.leaves[self.sorted[self.position(key)?]];
        pairs.binary_search_by(|(other, _)| other.cmp(key)).ok().map(|at| &pairs[at].1)
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: K, value: V) {
        let Some(position) = self.position(&key) else { return self.add_leaf(0, K::default(), vec![(key, value)]) };
        let Leaf(pairs) = &mut self.leaves[self.sorted[position]];
        match pairs.binary_search_by(|(other, _)| other.cmp(&key)) {
            Ok(at) => pairs[at].1 = value,
            Err(at) => pairs.insert(at, (key, value)),
        }
        if pairs.len() > N {
            let upper = pairs.split_off(N / 2);
            self.add_leaf(position + 1, upper[0].0.clone(), upper);
        }
    }

    fn add_leaf(&mut self, position: usize, bound: K, pairs: Vec<(K, V)>) {
        let number = self.bounds.push(bound).and(self.leaves.push(Leaf(pairs)));
        let number = number.unwrap_or_else(|| unreachable!("no store holds 2^32 pieces"));
        Shared::make_mut(&mut self.sorted).insert(position, number);
    }

    /// All pairs, by key. Evicted leaves stay evicted.
    pub fn stream(&self) -> impl Iterator<Item = (K, V)> {
        let leaves = self.sorted.iter().filter_map(|leaf| self.leaves.stream_from(*leaf as usize).next());
        leaves.flat_map(|leaf| leaf.0.clone())
    }

    /// See [`ColdVec::at_minute`].
    pub fn at_minute(&mut self, minute: u32) {
        self.leaves.at_minute(minute);
    }

    /// See [`ColdVec::cool`].
    pub fn cool(&mut self, store: &Arc<dyn ColdStore>, before: u32, looks: usize) {
        self.leaves.cool(store, before, looks);
    }

    /// The lists of the leaves, and of their bounds.
    pub fn save(&self, saver: &mut Saver<'_>) -> Option<[Vec<Arc<List>>; 2]> {
        let bounds = self.bounds.save(saver)?;
        Some([self.leaves.save(saver)?, saver.lists(&bounds)?])
    }

    /// Opens the lists of [`ColdMap::save`], and reads no leaf. `None`: leaves and bounds don't match.
    pub fn saved([leaves, saved_bounds]: [&[Arc<List>]; 2]) -> Option<Self> {
        let mut bounds = CowVec::default();
        let pieces = List::read_all(saved_bounds);
        let numbers = pieces.flat_map(|piece| piece.records::<K>(Integers::Short)).map(|bound| bounds.push(bound));
        let mut sorted: Vec<u32> = numbers.collect::<Option<_>>()?;
        sorted.sort_unstable_by_key(|leaf| &bounds[*leaf]);
        let leaves = ColdVec::saved(leaves, vec![(); sorted.len()], sorted.len())?;
        Some(Self { leaves, bounds, sorted: Shared::new(sorted) })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::tests::shelf::Shelf;

    type Map = ColdMap<u32, u32, 4>;

    fn reopened(map: &Map, store: &Arc<dyn ColdStore>) -> Map {
        let [leaves, bounds] = map.save(&mut Saver { store, pause: &mut || () }).unwrap();
        Map::saved([&leaves, &bounds]).unwrap()
    }

    proptest! {
        #[test]
        fn it_is_a_sorted_map_whatever_is_evicted_and_its_clones_stand_still(
            acts in prop::collection::vec((0..12_u8, 0..90_u32, any::<u32>()), 0..150),
        ) {
            let shelves = [(); 2].map(|()| Arc::new(Shelf::default()));
            let mut store: Arc<dyn ColdStore> = shelves[0].clone();
            let (mut map, mut model, mut clones) = (Map::default(), BTreeMap::new(), Vec::new());
            for (act, key, value) in acts {
                match act {
                    0 => map.cool(&store, u32::MAX, key as usize),
                    1 => {
                        // A restore saves into another store.
                        store = shelves[key as usize % 2].clone();
                        map = reopened(&map, &store);
                    }
                    2 => clones.push((map.clone(), model.clone())),
                    3..6 => prop_assert_eq!(map.get(&key), model.get(&key)),
                    _ => {
                        map.insert(key, value);
                        model.insert(key, value);
                    }
                }
            }
            clones.push((map, model));
            for (map, model) in clones {
                prop_assert!(map.stream().eq(model.clone()));
                prop_assert!((0..=90).all(|key| map.get(&key) == model.get(&key)));
            }
            prop_assert_eq!(shelves.map(|shelf| shelf.pieces()), [0, 0]);
        }
    }

    #[test]
    fn a_peak_of_changes_leaves_memory_once_it_is_saved() {
        let store: Arc<dyn ColdStore> = Arc::new(Shelf::default());
        let mut map = Map::default();
        map.at_minute(10);
        (0..3_000).for_each(|n| map.insert(n * 7 % 3_000, n));
        let opened = reopened(&map, &store);
        map.cool(&store, 9, usize::MAX);
        assert!(map.stream().eq(opened.stream()) && map.stream().map(|(key, _)| key).eq(0..3_000));
        assert_eq!(map.leaves.len() - map.leaves.cold_chunks(), 64);
        assert_eq!(opened.leaves.cold_chunks(), opened.leaves.len());
    }
}

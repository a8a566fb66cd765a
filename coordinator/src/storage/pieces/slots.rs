//! Values at numbered places, whose memory follows their number. The lowest blocks are filled first, and a block without values is freed.
//! So the slots of a snapshot transfer, which needs every piece, don't stay.

use std::collections::BTreeSet;
use std::ops::{Index, IndexMut};

/// Places of a block.
const PLACES: usize = if cfg!(test) { 4 } else { 256 };

#[derive(Debug)]
pub(super) struct Slots<T> {
    blocks: Vec<Block<T>>,
    with_room: BTreeSet<usize>,
}

#[derive(Debug)]
struct Block<T> {
    values: Vec<Option<T>>,
    vacant: Vec<usize>,
}

impl<T> Default for Block<T> {
    fn default() -> Self {
        Self { values: Vec::new(), vacant: Vec::new() }
    }
}

impl<T> Default for Slots<T> {
    fn default() -> Self {
        Self { blocks: Vec::new(), with_room: BTreeSet::new() }
    }
}

impl<T> Slots<T> {
    pub fn get(&self, place: usize) -> Option<&T> {
        self.blocks.get(place / PLACES)?.values.get(place % PLACES)?.as_ref()
    }

    /// All values with their places.
    pub fn iter(&self) -> impl Iterator<Item = (usize, &T)> {
        let blocks = self.blocks.iter().enumerate();
        let places = blocks.flat_map(|(number, block)| (number * PLACES..).zip(&block.values));
        places.filter_map(|(place, value)| Some((place, value.as_ref()?)))
    }

    /// Returns the value's place.
    pub fn insert(&mut self, value: T) -> usize {
        let number = self.with_room.first().copied().unwrap_or_else(|| {
            self.with_room.insert(self.blocks.len());
            self.blocks.push(Block::default());
            self.blocks.len() - 1
        });
        let Block { values, vacant } = &mut self.blocks[number];
        let within = vacant.pop().unwrap_or_else(|| {
            values.reserve_exact(PLACES - values.len());
            values.push(None);
            values.len() - 1
        });
        values[within] = Some(value);
        if values.len() == PLACES && vacant.is_empty() {
            self.with_room.remove(&number);
        }
        number * PLACES + within
    }

    pub fn remove(&mut self, place: usize) -> Option<T> {
        let block = self.blocks.get_mut(place / PLACES)?;
        let value = block.values.get_mut(place % PLACES)?.take()?;
        block.vacant.push(place % PLACES);
        if block.vacant.len() == block.values.len() {
            *block = Block::default();
        }
        self.with_room.insert(place / PLACES);
        Some(value)
    }
}

/// A place that is in use always has a value. Otherwise the table is corrupt, and the process must end.
impl<T> Index<usize> for Slots<T> {
    type Output = T;

    fn index(&self, place: usize) -> &T {
        self.get(place).unwrap_or_else(|| unreachable!("place {place} is vacant"))
    }
}

impl<T> IndexMut<usize> for Slots<T> {
    fn index_mut(&mut self, place: usize) -> &mut T {
        let value = self.blocks[place / PLACES].values[place % PLACES].as_mut();
        value.unwrap_or_else(|| unreachable!("place {place} is vacant"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_of_values_leaves_no_memory_behind_and_low_places_are_used_first() {
        let mut slots = Slots::default();
        assert!((0..100).all(|n| slots.insert(n) == n));
        assert!((1..99).all(|n| slots.remove(n) == Some(n)));
        assert_eq!((slots.remove(50), slots.get(50)), (None, None));
        assert_eq!(slots.blocks.iter().map(|block| block.values.capacity()).sum::<usize>(), 2 * PLACES);
        assert_eq!([7, 8, 9, 10].map(|n| slots.insert(n)), [3, 2, 1, 4]);
        assert!(slots.iter().eq([(0, &0), (1, &9), (2, &8), (3, &7), (4, &10), (99, &99)]));
    }
}

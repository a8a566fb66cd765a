//! Units that proposals in flight take, by stock key. A decision reads them some ten times per line, so they are found without a search.

use smallvec::SmallVec;
use stockmesh_types::Quantity;

use crate::records::NONE;

/// Units that proposals take of a stock key.
#[derive(Clone, Debug, Default)]
pub(super) struct Taken {
    pub total: Quantity,
    /// Of these, units for orders that wait already.
    pub queued: Quantity,
    /// By node, sorted.
    pub nodes: SmallVec<(u32, Quantity), 2>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct TakenByKey {
    /// By dense index of the stock key: its place in `rows`, or [`NONE`].
    places: Vec<u32>,
    /// The stock keys in flight, in no order.
    rows: Vec<(u32, Taken)>,
}

impl TakenByKey {
    fn place(&self, key: u32) -> Option<usize> {
        self.places.get(key as usize).filter(|place| **place != NONE).map(|place| *place as usize)
    }

    pub fn get(&self, key: u32) -> Option<&Taken> {
        self.place(key).map(|place| &self.rows[place].1)
    }

    pub fn get_mut(&mut self, key: u32) -> Option<&mut Taken> {
        self.place(key).map(|place| &mut self.rows[place].1)
    }

    /// The row of a key; an empty row is added if needed.
    pub fn entry(&mut self, key: u32) -> &mut Taken {
        let place = self.place(key).unwrap_or(self.rows.len());
        if place == self.rows.len() {
            self.places.resize(self.places.len().max(key as usize + 1), NONE);
            // There are no more rows than stock keys, which are numbered by u32.
            self.places[key as usize] = place as u32;
            self.rows.push((key, Taken::default()));
        }
        &mut self.rows[place].1
    }

    pub fn remove(&mut self, key: u32) {
        let Some(place) = self.place(key) else { return };
        self.rows.swap_remove(place);
        let vacated = std::mem::replace(&mut self.places[key as usize], NONE);
        if let Some((moved, _)) = self.rows.get(place) {
            self.places[*moved as usize] = vacated;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn rows_behave_as_a_map(steps in prop::collection::vec((0u32..12, 0i64..3), 0..100)) {
            let (mut taken, mut model) = (TakenByKey::default(), BTreeMap::new());
            for (key, units) in steps {
                if units == 0 {
                    taken.remove(key);
                    model.remove(&key);
                } else {
                    taken.entry(key).total += units;
                    *model.entry(key).or_insert(0) += units;
                }
                prop_assert_eq!(taken.rows.len(), model.len());
                for key in 0..14 {
                    prop_assert_eq!(taken.get(key).map(|row| row.total), model.get(&key).copied());
                }
            }
        }
    }
}

//! Tests chunks that are saved ahead of a snapshot: memory stays level, nothing is written twice, and no change is lost.

use std::sync::Arc;

use proptest::prelude::*;

use super::shelf::Shelf;
use crate::ColdStore;
use crate::codec::{Reader, Saved, Writer};
use crate::cold::{Cold, ColdVec, MOST_WARM, OLD_FOR_A_WARM};
use crate::piece::{LIST, Saver};

#[derive(Clone, Copy, Debug, PartialEq)]
struct Number<const FRESH: usize>(u32);

impl<const FRESH: usize> Saved for Number<FRESH> {
    fn write(&self, to: &mut Writer) {
        to.u32(self.0);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, String> {
        from.u32().map(Self)
    }
}

impl<const FRESH: usize> Cold for Number<FRESH> {
    type Key = ();
    const FRESH: usize = FRESH;
    fn key(&self) {}
}

fn shelf() -> (Arc<Shelf>, Arc<dyn ColdStore>) {
    let shelf = Arc::new(Shelf::default());
    (shelf.clone(), shelf)
}

#[test]
fn a_peak_without_a_snapshot_stays_within_its_memory_and_writes_each_chunk_once() {
    const CHUNK: usize = 1_024;
    const FRESH: usize = 8 * CHUNK;
    let (shelf, store) = shelf();
    let mut saver = Saver { store: &store, pause: &mut || () };
    let (mut vector, mut from) = (ColdVec::<Number<FRESH>, CHUNK>::default(), 0);
    vector.at_minute(10);
    for _ in 0..4 * MOST_WARM / CHUNK {
        (0..CHUNK).for_each(|_| _ = vector.push(Number(vector.len() as u32)));
        let (chunks, after) = vector.unsaved(from);
        chunks.save(&mut saver);
        from = after;
        vector.cool(&store, 9, usize::MAX);
        let warm = vector.len() - vector.cold_chunks() * CHUNK;
        assert!(warm <= MOST_WARM - vector.len() / OLD_FOR_A_WARM + CHUNK, "{warm} of {} in memory", vector.len());
    }
    assert_eq!(shelf.work(), ((vector.len() - FRESH) / CHUNK, 0));
    let lists = vector.save(&mut saver).unwrap();
    assert_eq!(shelf.work().0, FRESH / CHUNK + lists.len(), "a snapshot writes only the fresh chunks");
}

#[test]
fn fresh_records_stay_in_memory_although_a_snapshot_has_them() {
    const FRESH: usize = 2 * MOST_WARM;
    let (_, store) = shelf();
    let mut vector = ColdVec::<Number<FRESH>, 1_024>::default();
    vector.at_minute(10);
    (0..FRESH + 3_072).for_each(|number| _ = vector.push(Number(number as u32)));
    vector.save(&mut Saver { store: &store, pause: &mut || () }).unwrap();
    vector.cool(&store, 9, usize::MAX);
    assert_eq!(vector.cold_chunks(), 3);
    vector.cool(&store, 10, usize::MAX);
    assert_eq!(vector.cold_chunks(), vector.full_chunks() - 1, "until they are idle");
}

#[test]
fn a_backlog_is_handed_over_in_bounded_parts_and_a_bookmark_never_goes_back() {
    let mut vector = ColdVec::<Number<2>, 1>::default();
    (0..LIST as u32 + 7).for_each(|number| _ = vector.push(Number(number)));
    let parts = [0, LIST, LIST + 5, vector.full_chunks()].map(|from| vector.unsaved(from));
    let parts = parts.map(|(chunks, after)| (chunks.is_empty(), after));
    assert_eq!(parts, [(false, LIST), (false, LIST + 5), (true, LIST + 5), (true, LIST + 7)]);
}

proptest! {
    /// The other thread may save a chunk at any time after it was handed over.
    #[test]
    fn no_change_is_lost_whenever_chunks_are_saved_ahead(
        acts in prop::collection::vec((0..12u8, any::<prop::sample::Index>()), 0..300),
    ) {
        let (shelf, store) = shelf();
        let mut saver = Saver { store: &store, pause: &mut || () };
        let (mut vector, mut model) = (ColdVec::<Number<3>, 2>::default(), Vec::new());
        let (mut from, mut handed) = (0, Vec::new());
        for (step, (act, index)) in (0..).zip(acts) {
            match act {
                0..=3 => {
                    vector.push(Number(step));
                    model.push(Number(step));
                }
                4..=6 if !model.is_empty() => {
                    let at = index.index(model.len());
                    (vector[at as u32], model[at]) = (Number(step), Number(step));
                }
                7 | 8 => {
                    let (chunks, after) = vector.unsaved(from);
                    handed.push(chunks);
                    from = after;
                }
                9 if !handed.is_empty() => {
                    *shelf.full.lock().unwrap() = step % 5 == 0;
                    handed.remove(0).save(&mut saver);
                    *shelf.full.lock().unwrap() = false;
                }
                10 => vector.cool(&store, u32::MAX, index.index(4)),
                _ => {
                    let lists = vector.save(&mut saver).unwrap();
                    let opened = ColdVec::<Number<3>, 2>::saved(&lists, vector.keys().to_vec(), model.len()).unwrap();
                    prop_assert!(opened.iter().eq(&model));
                }
            }
        }
        vector.cool(&store, u32::MAX, usize::MAX);
        prop_assert!(vector.iter().eq(&model));
        drop((vector, handed));
        prop_assert_eq!(shelf.pieces(), 0);
    }
}

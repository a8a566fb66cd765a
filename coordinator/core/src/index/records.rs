//! The index of order ids, whose memory hardly grows with their number.
//!
//! Each shard has its [`Recent`] ids in memory, and a [`Run`] of older ids on disk. The recent ids are merged into the run when they are a sixth of
//! its ids. So an id is written seven times on average, however many ids there are. Merges depend only on the sequence of ids, so replicas have equal
//! runs.
//!
//! Most look-ups are for new ids, so one [`Filter`] stands before both. One new id in 500 passes it, and costs the read of a page.
//!
//! The index stores no ids: the caller compares the record's id. All hashes are also stored in record order, and evicted like the records. A start
//! finds the recent ids in the last seventh of these hashes.
//!
//! Limits: finding an older id reads one page, up to 8 KiB. A start reads the filter and the latest ids, about 3 bytes for each order. Until the next
//! merge, look-ups then also search up to 3,000 ids in memory for each ten million orders. Each rewrite of the runs adds 10 bytes for every order to
//! a folder of incremental backups.

use std::sync::Arc;

use super::filter::Filter;
use super::recent::Recent;
use super::run::Run;
use super::{EMPTY, SHARDS, hash_of, shard_of};
use crate::codec::{Reader, Saved, Writer, Wrong};
use crate::cold::{Cold, ColdVec};
use crate::cow::{Few, Shared, touch};
use crate::piece::{ColdStore, List, Saver};

/// Least number of ids in a run. The first run is made at some 110,000 orders.
const FIRST_RUN: usize = 256;
/// A run has this many ids for each recent id at a merge. More would save memory, and cost writes.
const MERGED_AT: usize = 6;
/// A merge is announced to the store so many ids earlier, so that it does not wait for the disk.
const ANNOUNCED: usize = 16;
/// Hashes in a chunk.
const HASHES: usize = 8_192;

/// Maps a text id to a dense index.
#[derive(Clone, Debug)]
pub(crate) struct RecordIndex {
    tables: Vec<Shared<Table>>,
    /// By shard. May be empty until the first merge.
    runs: Shared<Vec<Option<Run>>>,
    hashes: ColdVec<IdHash, HASHES>,
    /// The run that [`RecordIndex::cool`] examined last.
    examined: usize,
}

/// Hash of a record's id; [`EMPTY`] for one that is not indexed.
#[derive(Clone, Copy, Debug)]
struct IdHash(u64);

impl Saved for IdHash {
    fn write(&self, to: &mut Writer) {
        to.array(&self.0.to_be_bytes());
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        from.array().map(u64::from_be_bytes).map(Self)
    }
}

impl Cold for IdHash {
    type Key = ();
    fn key(&self) {}
}

/// The part of a shard that changes with each id.
#[derive(Clone, Debug)]
struct Table {
    /// Of the run's ids and the recent ids.
    filter: Filter,
    recent: Recent,
    /// Number of ids in the run; 0: there is none. A copy, because reading the run would cost each id a cache miss.
    in_run: usize,
}

impl Table {
    fn after(run: &Run, filter: Filter) -> Self {
        Self { filter, recent: Recent::default(), in_run: run.len() }
    }
}

impl Default for Table {
    fn default() -> Self {
        Self { filter: Filter::with_room(FIRST_RUN), recent: Recent::default(), in_run: 0 }
    }
}

impl Default for RecordIndex {
    fn default() -> Self {
        let tables = vec![Shared::default(); SHARDS];
        Self { tables, runs: Shared::default(), hashes: ColdVec::default(), examined: 0 }
    }
}

impl RecordIndex {
    /// The index of an id. `is` checks whether the record at an index has that id, and sees a wrong record once in 100,000 calls.
    pub fn get(&self, id: &str, is: impl Fn(u32) -> bool) -> Option<u32> {
        let hash = hash_of(id);
        debug_assert!(!self.tables.is_empty(), "a copy without tables is asked for an id");
        let Table { filter, recent, in_run: _ } = &**self.tables.get(shard_of(hash))?;
        if !filter.may_have(hash) {
            return None;
        }
        recent.get(hash, &is).or_else(|| self.run(shard_of(hash))?.get(hash, &is))
    }

    fn run(&self, shard: usize) -> Option<&Run> {
        self.runs.get(shard)?.as_ref()
    }

    /// Sets the index of an id that has none. Indices ascend.
    pub fn insert(&mut self, id: &str, index: u32) {
        debug_assert!(!self.hashes.has(index), "records are indexed in order");
        let hash = hash_of(id);
        // Records between are not indexed.
        while self.hashes.len() < index as usize && self.hashes.push(IdHash(EMPTY)).is_some() {}
        self.hashes.push(IdHash(hash));
        let shard = shard_of(hash);
        let table = Shared::make_mut(&mut self.tables[shard]);
        table.filter.add(hash);
        table.recent.push(slot_of(hash, index));
        let most = match table.in_run {
            // Shards fill equally fast. Their first runs differ by up to a sixth, so that they never merge all at once.
            0 => FIRST_RUN + FIRST_RUN * shard / (MERGED_AT * SHARDS),
            ids => ids / MERGED_AT,
        };
        let run = || self.runs.get(shard)?.as_ref();
        if table.recent.len() + ANNOUNCED == most {
            run().into_iter().for_each(Run::read_ahead);
        }
        if table.recent.len() >= most {
            let (merged, filter) = Run::merged(run(), &table.recent, index + 1);
            *table = Table::after(&merged, filter);
            let runs = Shared::make_mut(&mut self.runs);
            runs.resize(SHARDS, None);
            runs[shard] = Some(merged);
        }
    }

    /// Loads the block of the filter for each id, and the place of its slot.
    pub fn prefetch<'a>(&self, ids: impl Iterator<Item = &'a str>) {
        let with_table = |hash: u64| Some((hash, &**self.tables.get(shard_of(hash))?));
        let tables: Few<(u64, &Table)> = ids.map(hash_of).filter_map(with_table).collect();
        touch(tables.iter().map(|(hash, table)| table.filter.word(*hash)), |word| *word);
        touch(tables.iter().filter_map(|(_, table)| table.recent.last()), |slot| *slot);
    }

    pub fn at_minute(&mut self, minute: u32) {
        self.hashes.at_minute(minute);
    }

    /// Evicts hashes as [`ColdVec::cool`] does. Examines `looks` runs in turn, and evicts the saved ones.
    pub fn cool(&mut self, store: &Arc<dyn ColdStore>, before: u32, looks: usize) {
        self.hashes.cool(store, before, looks);
        for _ in 0..looks.min(self.runs.len()) {
            self.examined = (self.examined + 1) % SHARDS;
            if let Some(evicted) = self.run(self.examined).and_then(Run::evicted) {
                Shared::make_mut(&mut self.runs)[self.examined] = Some(evicted);
            }
        }
    }

    /// One past the number of the last record with an id; see [`RecordIndex::saved`].
    pub fn len(&self) -> usize {
        self.hashes.len()
    }

    /// A copy without the tables. It must not be searched, and lets the original change its tables in place.
    pub fn without_tables(&self) -> Self {
        Self { tables: Vec::new(), runs: self.runs.clone(), hashes: self.hashes.clone(), examined: 0 }
    }

    pub fn save_hashes(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        self.hashes.save(saver)
    }

    /// One list for each run.
    pub fn save_runs(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        (0..).zip(self.runs.iter()).filter_map(|(shard, run)| Some(run.as_ref()?.save(shard, saver))).collect()
    }

    /// Opens saved lists of `len` hashes, and of runs. `None`: they are inconsistent.
    pub fn saved(saved_hashes: &[Arc<List>], len: usize, saved_runs: &[Arc<List>]) -> Option<Self> {
        let keys = vec![(); saved_hashes.iter().map(|list| list.len()).sum()];
        let hashes: ColdVec<IdHash, HASHES> = ColdVec::saved(saved_hashes, keys, len)?;
        let (mut runs, mut tables) = (vec![None; SHARDS], vec![Table::default(); SHARDS]);
        for saved in Run::all_saved(saved_runs) {
            let (shard, run, filter) = saved.filter(|(_, run, _)| run.end() as usize <= len)?;
            *tables.get_mut(shard as usize)? = Table::after(&run, filter);
            runs[shard as usize] = Some(run);
        }
        let ends: Vec<u32> = runs.iter().map(|run| run.as_ref().map_or(0, Run::end)).collect();
        // A shard has its share of the ids after its run, give or take four standard deviations.
        let shares = ends.iter().map(|end| (len - *end as usize) / SHARDS);
        let mut recent: Vec<Vec<u64>> = shares.map(|share| Vec::with_capacity(share + 4 * share.isqrt())).collect();
        let first = *ends.iter().min()? as usize;
        hashes.for_each_from(first, |index, IdHash(hash)| {
            if *hash != EMPTY && index >= ends[shard_of(*hash)] {
                recent[shard_of(*hash)].push(slot_of(*hash, index));
            }
        });
        // One table after the other, because a table fits the processor's cache and the whole index does not.
        let tables = tables.into_iter().zip(recent).map(|(mut table, slots)| {
            table.filter.add_all(&slots);
            table.recent = Recent::of(slots);
            Shared::new(table)
        });
        Some(Self { tables: tables.collect(), runs: Shared::new(runs), hashes, examined: 0 })
    }
}

/// The high half of a hash, and a record's index.
fn slot_of(hash: u64, index: u32) -> u64 {
    (hash >> 32 << 32) | u64::from(index)
}

/// The index of a hash's record among these slots.
pub(super) fn among(slots: impl Iterator<Item = u64>, hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
    slots.filter(|slot| slot >> 32 == hash >> 32).map(|slot| slot as u32).find(|index| is(*index))
}

/// As [`among`], for ascending slots.
pub(super) fn among_sorted(slots: &[u64], hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
    let from = &slots[slots.partition_point(|slot| slot >> 32 < hash >> 32)..];
    among(from.iter().copied().take_while(|slot| slot >> 32 == hash >> 32), hash, is)
}

/// The place of a hash or slot among so many places. It ascends with the hash, so filters and pages are filled front to back.
pub(super) fn home(hash: u64, places: usize) -> usize {
    (((hash >> 32) * places as u64) >> 32) as usize
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;

    use super::*;
    use crate::index::ids_of_one_shard;
    use crate::index::recent::LATEST;
    use crate::tests::shelf::Shelf;

    static IDS: LazyLock<Vec<String>> = LazyLock::new(|| ids_of_one_shard().take(3_000).collect());

    fn save(index: &RecordIndex, store: &Arc<dyn ColdStore>) -> [Vec<Arc<List>>; 2] {
        let (copy, mut saver) = (index.without_tables(), Saver { store, pause: &mut || () });
        [copy.save_hashes(&mut saver).unwrap(), copy.save_runs(&mut saver).unwrap()]
    }

    /// Record `2n` has id `n`. Odd records have no id.
    fn has_first(index: &RecordIndex, count: usize) -> bool {
        let found = |n: usize| index.get(&IDS[n], |at| at as usize == 2 * n).is_some();
        (0..IDS.len()).step_by(7).chain(count.checked_sub(1)).all(|n| found(n) == (n < count))
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

        #[test]
        fn ids_are_found_whenever_the_index_is_saved_evicted_or_opened(steps in prop::collection::vec((0..300usize, 0..5u8), 1..10)) {
            let shelves = [Arc::new(Shelf::default()), Arc::new(Shelf::default())];
            let [mut store, mut other] = shelves.clone().map(|shelf| shelf as Arc<dyn ColdStore>);
            let (mut index, mut undisturbed, mut count) = (RecordIndex::default(), RecordIndex::default(), 0);
            for (more, act) in steps {
                let before = (index.clone(), count);
                for n in count..count + more {
                    index.insert(&IDS[n], 2 * n as u32);
                    undisturbed.insert(&IDS[n], 2 * n as u32);
                }
                count += more;
                // A restore saves the state of a backup into another store.
                if act == 4 {
                    std::mem::swap(&mut store, &mut other);
                }
                if act > 0 {
                    let [hashes, runs] = save(&index, &store);
                    if act > 2 {
                        index = RecordIndex::saved(&hashes, index.len(), &runs).unwrap();
                    }
                }
                if act != 1 {
                    index.cool(&store, u32::MAX, usize::MAX);
                }
                prop_assert!(has_first(&index, count));
                prop_assert!(has_first(&before.0, before.1), "a clone stands still");
            }
            let names = |index| save(index, &store).map(|lists| lists.iter().map(|list| *list.name()).collect::<Vec<_>>());
            prop_assert_eq!(names(&index), names(&undisturbed), "replicas have equal pieces");
            drop((index, undisturbed));
            prop_assert_eq!(shelves.map(|shelf| shelf.pieces()), [0, 0]);
        }
    }

    #[test]
    fn a_large_index_takes_under_three_bytes_an_id_and_seldom_reads_the_disk() {
        const COUNT: u32 = 600_000;
        let shelf = Arc::new(Shelf::default());
        let store: Arc<dyn ColdStore> = shelf.clone();
        let mut index = RecordIndex::default();
        for count in 1..=COUNT {
            index.insert(&format!("order-{count}"), count - 1);
            if count >= 400_000 && count.is_multiple_of(20_000) {
                let merged: usize = index.runs.iter().flatten().map(Run::memory).sum();
                assert!(count == 400_000 || merged < 2 * 20_000 * 8, "{merged} bytes of merges for 20,000 new ids");
                save(&index, &store);
                index.cool(&store, u32::MAX, usize::MAX);
                let tables = index.tables.iter().map(|table| table.filter.memory() + table.recent.memory());
                let bytes: usize = tables.chain(index.runs.iter().flatten().map(Run::memory)).sum();
                assert!(bytes < 3 * count as usize + SHARDS * LATEST * 8, "{bytes} bytes for {count} ids");
            }
        }
        let [hashes, runs] = save(&index, &store);
        shelf.work();
        let opened = RecordIndex::saved(&hashes, index.len(), &runs).unwrap();
        let (_, reads) = shelf.work();
        assert!(
            reads <= 2 * SHARDS + hashes[0].len() / 3,
            "{reads} pieces: a list and a head for each run, and some hashes"
        );
        assert!((1..=COUNT).step_by(13).all(|n| opened.get(&format!("order-{n}"), |at| at == n - 1).is_some()));
        shelf.work();
        assert!((0..100_000).all(|n| opened.get(&format!("new-{n}"), |_| false).is_none()));
        let (_, reads) = shelf.work();
        assert!(reads < 300, "{reads} of 100,000 new ids passed the filter");
    }
}

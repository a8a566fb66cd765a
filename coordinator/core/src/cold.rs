//! Eviction of old records: chunks without a recent change move to the shell's store and are reloaded on their next use.
//!
//! ```text
//!   warm, changed ---cool: encoded, given to the store---> cold
//!        ^  ^                                               |
//!        |  +------------- changed again -------------------+    the piece in the store is freed
//!        +---------------- looked at: warm and clean -------+    put back without being written again
//! ```
//!
//! A snapshot stores every chunk as a piece, a content-addressed block of bytes ([`ColdVec::save`]). Evicting a saved chunk costs nothing, and the
//! next snapshot skips it unless it changed. Beyond [`MOST_WARM`] records, saved chunks are evicted before they are idle, so a peak of orders does
//! not fill memory. Chunks may be saved ahead of a snapshot for that ([`crate::unsaved`]). A saved group of evicted chunks shrinks to its list of
//! pieces, so an old chunk takes no allocation of its own.
//!
//! Eviction affects only this replica's memory: commands, answers, snapshots and digests stay the same. The core sees no disk, only slower memory
//! (a read of about 20 KB). A clone shares every chunk and every piece, as with [`crate::cow`].
//!
//! Limits: in a peak, up to 130,000 orders stay in memory, less one for each 128 orders of the group, and at least the latest 33,000. So memory grows
//! little up to some 12 million orders. An evicted order keeps about 4 bytes (20 to 30 below feature level 4). Changing one reads and rewrites its
//! chunks, each of some hundred records, and keeps it in memory until the next snapshot. A few dozen bytes stay for each transfer ever promised, and
//! for each line that an amendment added.
//!
//! Must not know: the meaning of records, where their bytes are stored.

use std::borrow::{Borrow, Cow};
use std::collections::VecDeque;
use std::fmt::Debug;
use std::ops::{Deref, Index, IndexMut};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use crate::codec::{Integers, Saved};
use crate::cow::Shared;
use crate::piece::{ColdStore, LIST, List, Piece, Reads, Saver};

/// Approximate number of records of one kind that stay in memory because they are recent.
pub(crate) const MOST_WARM: usize = 1 << 17;
/// An evicted record leaves a few bytes in indexes. So many records take the memory of a recent one, and lower [`MOST_WARM`] by one.
pub(crate) const OLD_FOR_A_WARM: usize = 128;

/// A record that can be evicted.
pub(crate) trait Cold: Saved + Clone {
    /// Search key of a record; never changes. The key of each chunk's first record stays in memory.
    type Key: Copy + Debug;
    /// A record counts this many times towards [`MOST_WARM`].
    const WEIGHT: usize = 1;
    /// Number of newest records that are likely to change soon. They are not saved ahead, and stay in memory until they are idle.
    const FRESH: usize = 0;
    /// How often an evicted record is needed again.
    const READS: Reads = Reads::Often;

    fn key(&self) -> Self::Key;
}

/// Up to `N` records: as values, as a piece, or as both with equal content.
#[derive(Clone, Debug)]
struct Chunk<T> {
    values: OnceLock<Vec<T>>,
    piece: OnceLock<Arc<Piece>>,
    /// Minute of the latest change.
    changed: u32,
}

impl<T: Cold> Chunk<T> {
    fn of(values: Vec<T>, changed: u32) -> Self {
        Self { values: OnceLock::from(values), piece: OnceLock::new(), changed }
    }

    fn away(piece: Arc<Piece>, changed: u32) -> Self {
        Self { values: OnceLock::new(), piece: OnceLock::from(piece), changed }
    }

    fn read(&self) -> Vec<T> {
        // A chunk without values has a piece, and nobody puts an empty chunk away.
        self.piece.get().map(|piece| piece.records(Integers::Short)).unwrap_or_default()
    }
}

/// Chunks of a vector that can be saved on another thread.
#[derive(Debug)]
pub(crate) struct Chunks<T>(Vec<Shared<Chunk<T>>>);

impl<T: Cold> Chunks<T> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Gives each chunk its piece. A chunk that the vector has changed meanwhile is a copy, and gets none.
    pub fn save(self, saver: &mut Saver<'_>) {
        save_chunks(&self.0, saver);
    }
}

fn save_chunks<T: Cold>(chunks: &[Shared<Chunk<T>>], saver: &mut Saver<'_>) -> Option<Vec<Arc<Piece>>> {
    saver.keep(T::READS, chunks.iter().map(|chunk| (&chunk.piece, chunk.values.get().map_or(&[][..], Vec::as_slice))))
}

/// Chunks that a clone shares as a unit, because there are thousands of chunks.
#[derive(Clone, Debug)]
struct Group<T> {
    /// Unset while all chunks are evicted, and the list names them.
    chunks: OnceLock<Vec<Shared<Chunk<T>>>>,
    /// The chunks' pieces, if a snapshot was taken since the latest change.
    list: OnceLock<Arc<List>>,
}

impl<T: Cold> Group<T> {
    fn away(list: &Arc<List>) -> Shared<Self> {
        Shared::new(Self { chunks: OnceLock::new(), list: OnceLock::from(list.clone()) })
    }

    fn chunks(&self) -> &[Shared<Chunk<T>>] {
        self.chunks.get_or_init(|| {
            let pieces = self.list.get().into_iter().flat_map(|list| list.members());
            pieces.map(|piece| Shared::new(Chunk::away(piece, 0))).collect()
        })
    }

    /// The chunks, to be changed. The caller drops the list if their content changes.
    fn chunks_mut(&mut self) -> &mut Vec<Shared<Chunk<T>>> {
        self.chunks();
        self.chunks.get_mut().unwrap_or_else(|| unreachable!("the chunks were set above"))
    }

    fn save(&self, saver: &mut Saver<'_>) -> Option<Arc<List>> {
        saver.keep_list(&self.list, |saver| save_chunks(self.chunks(), saver))
    }

    /// Number of chunks whose values are in memory.
    fn warm(&self) -> usize {
        self.chunks.get().into_iter().flatten().filter(|chunk| chunk.values.get().is_some()).count()
    }
}

/// A vector in shared, evictable chunks of `N` values. It grows at its end and is changed in place.
#[derive(Debug)]
pub(crate) struct ColdVec<T: Cold, const N: usize> {
    /// Every group but the last has [`LIST`] chunks.
    groups: Vec<Shared<Group<T>>>,
    /// Key of each chunk's first value. Shared, because ten million orders have a megabyte of them.
    keys: Shared<Vec<T::Key>>,
    len: usize,
    /// The current minute, which changed chunks are stamped with.
    minute: u32,
    /// Chunks in memory, oldest first; a chunk may appear twice.
    warm: VecDeque<u32>,
    /// Chunks reloaded since, by any clone: clones share their values.
    warmed: Arc<Mutex<Vec<u32>>>,
    /// The group that [`ColdVec::cool`] examined last.
    examined: usize,
}

impl<T: Cold, const N: usize> Clone for ColdVec<T, N> {
    fn clone(&self) -> Self {
        Self {
            groups: self.groups.clone(),
            keys: self.keys.clone(),
            len: self.len,
            minute: self.minute,
            warm: self.warm.clone(),
            warmed: self.warmed.clone(),
            examined: self.examined,
        }
    }
}

impl<T: Cold, const N: usize> Default for ColdVec<T, N> {
    fn default() -> Self {
        Self {
            groups: Vec::new(),
            keys: Shared::default(),
            len: 0,
            minute: 0,
            warm: VecDeque::new(),
            warmed: Arc::default(),
            examined: 0,
        }
    }
}

impl<T: Cold, const N: usize> ColdVec<T, N> {
    /// Values.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there is a value at this index.
    pub fn has(&self, index: u32) -> bool {
        (index as usize) < self.len
    }

    /// The value at an index obtained from interning or from a record.
    pub fn get(&self, index: u32) -> Option<&T> {
        self.has(index).then(|| &self[index])
    }

    /// The value at an index, unless it is evicted.
    pub fn in_memory(&self, index: u32) -> Option<&T> {
        self.chunk_in_memory(index as usize / N)?.values.get()?.get(index as usize % N)
    }

    /// Adds a value; `None` if the index would overflow.
    pub fn push(&mut self, value: T) -> Option<u32> {
        let index = u32::try_from(self.len).ok().filter(|index| *index < u32::MAX)?;
        if self.len.is_multiple_of(N) {
            // There are fewer chunks than values, and those are numbered by u32.
            self.warm.extend(u32::try_from(self.keys.len()));
            Shared::make_mut(&mut self.keys).push(value.key());
            let mut values = Vec::with_capacity(N);
            values.push(value);
            self.add(Shared::new(Chunk::of(values, self.minute)));
        } else {
            let values = self.change(self.keys.len() - 1)?;
            if values.capacity() < N {
                values.reserve_exact(N - values.len());
            }
            values.push(value);
        }
        self.len += 1;
        Some(index)
    }

    /// Adds the chunk of the last key.
    fn add(&mut self, chunk: Shared<Chunk<T>>) {
        if self.groups.len() * LIST < self.keys.len() {
            self.groups.push(Shared::new(Group { chunks: OnceLock::new(), list: OnceLock::new() }));
        }
        if let Some(group) = self.groups.last_mut() {
            let group = Shared::make_mut(group);
            group.chunks_mut().push(chunk);
            group.list.take();
        }
    }

    fn chunk(&self, at: usize) -> &Shared<Chunk<T>> {
        &self.groups[at / LIST].chunks()[at % LIST]
    }

    /// `None`: there is no such chunk, or its whole group is evicted.
    fn chunk_in_memory(&self, at: usize) -> Option<&Shared<Chunk<T>>> {
        self.groups.get(at / LIST)?.chunks.get()?.get(at % LIST)
    }

    /// Values of a chunk, reloaded if evicted.
    fn look(&self, at: usize) -> &Vec<T> {
        let chunk = self.chunk(at);
        chunk.values.get().unwrap_or_else(|| self.warm_up(at, chunk))
    }

    #[cold]
    fn warm_up<'a>(&self, at: usize, chunk: &'a Chunk<T>) -> &'a Vec<T> {
        let values = chunk.values.get_or_init(|| chunk.read());
        let mut warmed = self.warmed.lock().unwrap_or_else(PoisonError::into_inner);
        // Chunks are numbered by u32.
        warmed.extend(u32::try_from(at));
        values
    }

    /// Mutable values of a chunk. From now on they differ from the piece.
    fn change(&mut self, at: usize) -> Option<&mut Vec<T>> {
        self.look(at);
        let minute = self.minute;
        let group = Shared::make_mut(&mut self.groups[at / LIST]);
        group.list.take();
        let chunk = Shared::make_mut(&mut group.chunks.get_mut()?[at % LIST]);
        chunk.piece.take();
        chunk.changed = minute;
        chunk.values.get_mut()
    }

    /// Values from `index` on, kept in memory until they are evicted again.
    pub fn iter_from(&self, index: usize) -> impl Iterator<Item = &T> {
        (index / N..self.keys.len()).flat_map(|at| self.look(at)).skip(index % N)
    }

    /// All values, in order.
    #[cfg(test)]
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.iter_from(0)
    }

    /// Values from `index` on, with one cold chunk in memory at a time: for walks over all values.
    pub fn stream_from(&self, index: usize) -> impl Iterator<Item = Pinned<T>> {
        (index / N..self.keys.len()).flat_map(|at| Pinned::all(self.chunk(at))).skip(index % N)
    }

    /// Visits the values from `index` on, each with its index. Evicted chunks stay evicted.
    pub fn for_each_from(&self, index: usize, mut visit: impl FnMut(u32, &T)) {
        let evicted =
            (index / N..self.keys.len()).map(|at| self.chunk(at)).filter(|chunk| chunk.values.get().is_none());
        evicted.filter_map(|chunk| chunk.piece.get()).for_each(|piece| piece.read_ahead());
        for at in index / N..self.keys.len() {
            let chunk = self.chunk(at);
            let values = chunk.values.get().map_or_else(|| Cow::Owned(chunk.read()), Cow::Borrowed);
            // Values are numbered by u32.
            let numbered = ((at * N) as u32..).zip(values.iter());
            numbered.skip(index.saturating_sub(at * N)).for_each(|(index, value)| visit(index, value));
        }
    }

    /// Index of the value with a key, among `low..high`, where keys ascend. Looks into one chunk only.
    pub fn search(&self, mut low: u32, mut high: u32, key: &T::Key) -> Option<u32>
    where
        T::Key: Ord,
    {
        let size = u32::try_from(N).unwrap_or(u32::MAX);
        // Chunks that begin within the range: the last one that begins at or before the key has it, or the one before.
        let first = low.div_ceil(size) as usize;
        let end = (high.div_ceil(size) as usize).max(first);
        let begun = self.keys.get(first..end)?.partition_point(|begins| begins <= key);
        let from = u32::try_from(first + begun).ok()?.saturating_mul(size);
        low = low.max(from.saturating_sub(size));
        high = high.min(from.max(low));
        while low < high {
            let middle = low + (high - low) / 2;
            match self.get(middle)?.key().cmp(key) {
                std::cmp::Ordering::Equal => return Some(middle),
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Greater => high = middle,
            }
        }
        None
    }

    /// The key of each chunk's first value.
    pub fn keys(&self) -> &[T::Key] {
        &self.keys
    }

    /// Sets the current minute. The caller chooses the origin; the minute never decreases.
    pub fn at_minute(&mut self, minute: u32) {
        self.minute = self.minute.max(minute);
    }

    /// Evicts chunks unchanged since the minute `before`. Beyond [`MOST_WARM`], less the share of old records, also evicts saved chunks that are not
    /// [`Cold::FRESH`]. Examines `looks` chunks in memory, and two more for each reloaded chunk, so that eviction keeps up with reads. The last chunk
    /// still grows, and is never evicted.
    pub fn cool(&mut self, store: &Arc<dyn ColdStore>, before: u32, looks: usize) {
        self.cool_next_group();
        let warmed = std::mem::take(&mut *self.warmed.lock().unwrap_or_else(PoisonError::into_inner));
        let looks = looks.saturating_add(2 * warmed.len());
        self.warm.extend(warmed);
        let most = MOST_WARM.saturating_sub(self.len / OLD_FOR_A_WARM);
        for _ in 0..looks.min(self.warm.len()) {
            let Some(number) = self.warm.pop_front() else { return };
            let at = number as usize;
            // One that a clone went on with alone is not here.
            let Some(chunk) = self.chunk_in_memory(at) else { continue };
            let Some(values) = chunk.values.get() else { continue };
            let is_full = self.warm.len() * N * T::WEIGHT >= most;
            let is_excess = is_full && chunk.piece.get().is_some() && at < self.aged_chunks();
            if (chunk.changed > before && !is_excess) || at + 1 == self.keys.len() {
                self.warm.push_back(number);
                continue;
            }
            // Most have a piece: a snapshot was taken since they changed.
            let Some(piece) = chunk.piece.get().cloned().or_else(|| Piece::of(store, values)) else {
                self.warm.push_back(number);
                return;
            };
            let away = Shared::new(Chunk::away(piece, chunk.changed));
            Shared::make_mut(&mut self.groups[at / LIST]).chunks_mut()[at % LIST] = away;
        }
    }

    /// Examines the groups in turn, one for each call. The last group still grows.
    fn cool_next_group(&mut self) {
        let Some(next) = (self.examined + 1).checked_rem(self.groups.len().saturating_sub(1)) else { return };
        self.examined = next;
        let group = &mut self.groups[next];
        if let Some(list) = group.list.get().filter(|_| group.chunks.get().is_some() && group.warm() == 0) {
            *group = Group::away(list);
        }
    }

    pub fn full_chunks(&self) -> usize {
        self.len / N
    }

    /// Number of full chunks without a [`Cold::FRESH`] record.
    fn aged_chunks(&self) -> usize {
        self.len.saturating_sub(T::FRESH) / N
    }

    /// Up to [`LIST`] aged chunks without a piece, from the chunk `from` on. Also returns the chunk to go on from.
    pub fn unsaved(&self, from: usize) -> (Chunks<T>, usize) {
        let mut rest = from..self.aged_chunks();
        let warm = rest.by_ref().filter_map(|at| self.chunk_in_memory(at));
        let chunks = warm.filter(|chunk| chunk.piece.get().is_none()).take(LIST).cloned().collect();
        (Chunks(chunks), rest.start)
    }

    /// A piece for each chunk, in lists; chunks without a change since the last save are neither encoded nor written.
    pub fn save(&self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        self.groups.iter().map(|group| group.save(saver)).collect()
    }

    /// As [`ColdVec::save`]. Lets go of each group once it is saved, so that its eviction from another clone frees its memory.
    pub fn into_saved(self, saver: &mut Saver<'_>) -> Option<Vec<Arc<List>>> {
        self.groups.into_iter().map(|group| group.save(saver)).collect()
    }

    /// Opens saved lists with `len` values and these keys, all evicted. `None`: the counts are inconsistent.
    pub fn saved(lists: &[Arc<List>], keys: Vec<T::Key>, len: usize) -> Option<Self> {
        let full = lists.iter().rev().skip(1).all(|list| list.len() == LIST);
        let chunks: usize = lists.iter().map(|list| list.len()).sum();
        let counted = chunks == len.div_ceil(N) && chunks == keys.len() && lists.len() == chunks.div_ceil(LIST);
        (full && counted).then(|| Self {
            groups: lists.iter().map(Group::away).collect(),
            keys: Shared::new(keys),
            len,
            ..Self::default()
        })
    }

    /// Chunks that are out of memory.
    pub fn cold_chunks(&self) -> usize {
        self.keys.len() - self.groups.iter().map(|group| group.warm()).sum::<usize>()
    }
}

/// An index from a record always leads to a record. Otherwise the state is corrupt, and the process must end.
impl<T: Cold, const N: usize> Index<u32> for ColdVec<T, N> {
    type Output = T;

    fn index(&self, index: u32) -> &T {
        &self.look(index as usize / N)[index as usize % N]
    }
}

impl<T: Cold, const N: usize> IndexMut<u32> for ColdVec<T, N> {
    fn index_mut(&mut self, index: u32) -> &mut T {
        let (at, within) = (index as usize / N, index as usize % N);
        let values = self.change(at).map(|values| &mut values[within]);
        // A chunk that is to be changed was brought back before.
        values.unwrap_or_else(|| unreachable!("chunk {at} has no values"))
    }
}

/// A value that keeps its chunk in memory for its own lifetime.
#[derive(Debug)]
pub(crate) struct Pinned<T> {
    chunk: Shared<Chunk<T>>,
    at: usize,
}

impl<T: Cold> Pinned<T> {
    fn all(chunk: &Shared<Chunk<T>>) -> impl Iterator<Item = Self> + use<T> {
        let chunk = match chunk.values.get() {
            Some(_) => chunk.clone(),
            None => Shared::new(Chunk::of(chunk.read(), chunk.changed)),
        };
        let count = chunk.values.get().map_or(0, Vec::len);
        (0..count).map(move |at| Self { chunk: chunk.clone(), at })
    }
}

impl<T> Deref for Pinned<T> {
    type Target = T;

    fn deref(&self) -> &T {
        let values = self.chunk.values.get();
        // It was made from a chunk that has values, for each of them.
        values.map(|values| &values[self.at]).unwrap_or_else(|| unreachable!("a held chunk has no values"))
    }
}

impl<T> Borrow<T> for Pinned<T> {
    fn borrow(&self) -> &T {
        self
    }
}

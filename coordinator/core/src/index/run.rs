//! A run: the older ids of one shard, as sorted slots. A run never changes; a merge makes a new one.
//!
//! ```text
//!   list    head, page 0, page 1, ...
//!   head    shard (u32), end (u32), slots (u64), then the filter's words (u64 each)
//!   page    slots (u64), then the slots (u64 each) whose hashes fall into the page's range          all big-endian
//! ```
//!
//! A merge keeps the older run's pages on disk, and holds only the added slots. The next snapshot writes new pages of both, and the added slots then
//! leave memory. The filter is saved with the pages, so that a start reads no page.

use std::sync::{Arc, OnceLock};

use super::filter::Filter;
use super::recent::Recent;
use super::records::{among, among_sorted, home};
use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::piece::{List, Piece, Saver};

/// Most slots in an average page.
const PAGE: usize = 1_024;

#[derive(Clone, Debug, Default)]
pub(super) struct Run {
    len: usize,
    /// The shard's records below this index are in the run.
    end: u32,
    /// The members of this run's list, or of an older run's. They are held, so that a look-up reads only its page.
    pieces: Arc<[Arc<Piece>]>,
    /// The slots that those pieces lack, sorted.
    added: Arc<[u64]>,
    /// Set by the first snapshot of any clone.
    list: Arc<OnceLock<Arc<List>>>,
}

/// The slots of a range of hashes.
struct Page(Vec<u64>);

impl Saved for Page {
    fn write(&self, to: &mut Writer) {
        to.len(self.0.len());
        to.words(&self.0);
    }
    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        let count = from.u64()?;
        Ok(Self(from.words(count)?.collect()))
    }
}

impl Page {
    fn of(piece: &Piece) -> Self {
        piece.records(Integers::Fixed).pop().unwrap_or_else(|| unreachable!("a page of a run has no bytes"))
    }
}

impl Run {
    /// A run with the slots of `older` and `recent`, for the records below `end`; and its filter.
    pub fn merged(older: Option<&Self>, recent: &Recent, end: u32) -> (Self, Filter) {
        let Self { len, pieces, added, .. } = older.cloned().unwrap_or_default();
        let mut added: Vec<u64> = added.iter().copied().chain(recent.slots()).collect();
        // This sort finds the ascending parts, and merges them.
        added.sort();
        let run = Self { len: len + recent.len(), end, pieces, added: added.into(), list: Arc::default() };
        let mut filter = Filter::with_room(run.len);
        run.slots().for_each(|slot| filter.add(slot));
        (run, filter)
    }

    /// Announces a merge, which reads every page.
    pub fn read_ahead(&self) {
        self.pages().iter().for_each(|page| page.read_ahead());
    }

    /// Number of ids.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn end(&self) -> u32 {
        self.end
    }

    /// As [`super::RecordIndex::get`]. May read a page.
    pub fn get(&self, hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
        among_sorted(&self.added, hash, is).or_else(|| {
            let page = self.pages().get(home(hash, self.pages().len()))?;
            among(Page::of(page).0.into_iter(), hash, is)
        })
    }

    fn pages(&self) -> &[Arc<Piece>] {
        self.pieces.get(1..).unwrap_or_default()
    }

    /// All slots, in two ascending parts. Reads every page.
    fn slots(&self) -> impl Iterator<Item = u64> {
        self.pages().iter().flat_map(|page| Page::of(page).0).chain(self.added.iter().copied())
    }

    /// The run with all slots in its own pages; `None` if it is so already, or not saved yet.
    pub fn evicted(&self) -> Option<Self> {
        let list = self.list.get().filter(|_| !self.added.is_empty())?;
        Some(Self { pieces: list.members().into(), added: Arc::default(), ..self.clone() })
    }

    /// Writes the run, unless the store has it.
    pub fn save(&self, shard: u32, saver: &mut Saver<'_>) -> Option<Arc<List>> {
        saver.keep_list(&self.list, |saver| {
            self.read_ahead();
            let mut slots = Vec::with_capacity(self.len);
            self.slots().for_each(|slot| slots.push(slot));
            slots.sort();
            let pages = self.len.div_ceil(PAGE);
            let begin = |page| slots.partition_point(|slot| home(*slot, pages) < page);
            let page = |page| {
                let mut to = Writer::default();
                Page(slots[begin(page)..begin(page + 1)].to_vec()).write(&mut to);
                to.bytes
            };
            saver.put([self.head(shard, &slots)].into_iter().chain((0..pages).map(page)))
        })
    }

    /// The bytes of the head. The shard's own filter won't do, because it has the recent ids too.
    fn head(&self, shard: u32, slots: &[u64]) -> Vec<u8> {
        let mut to = Writer::default();
        to.u32(shard);
        to.u32(self.end);
        to.len(self.len);
        Filter::of(slots).write(&mut to);
        to.bytes
    }

    /// Opens saved runs, and returns each with its shard and its filter. `None`: the list is no run.
    pub fn all_saved(lists: &[Arc<List>]) -> impl Iterator<Item = Option<(u32, Self, Filter)>> {
        let members = List::members_of(lists);
        members.iter().filter_map(|pieces| pieces.first()).for_each(|head| head.read_ahead());
        lists.iter().zip(members).map(|(list, pieces)| Self::saved(list, pieces))
    }

    fn saved(list: &Arc<List>, pieces: Vec<Arc<Piece>>) -> Option<(u32, Self, Filter)> {
        let head = (pieces.len() > 1).then(|| pieces[0].bytes())?;
        let mut from = Reader::new(&head);
        let (shard, end, len) = (from.u32().ok()?, from.u32().ok()?, usize::try_from(from.u64().ok()?).ok()?);
        (list.len() - 1 == len.div_ceil(PAGE)).then_some(())?;
        let filter = Filter::read(&mut from, len)?;
        let run = Self { len, end, pieces: pieces.into(), added: Arc::default(), list: Arc::new(list.clone().into()) };
        from.is_empty().then_some((shard, run, filter))
    }

    /// Bytes of the slots.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        size_of_val(&*self.added)
    }
}

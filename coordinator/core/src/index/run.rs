//! A run: the older ids of one shard, as sorted slots. A run never changes; a merge makes a new one.
//!
//! ```text
//!   list    head, page 0, page 1, ...
//!   head    shard (u32), end (u32), slots (u64), then the filter's words (u64 each)
//!   page    slots (u64), then the slots (u64 each) whose hashes fall into the page's range          all big-endian
//! ```
//!
//! The slots leave memory once a snapshot has them. The filter is saved with them, so that a start reads no page.

use std::sync::{Arc, OnceLock};

use super::filter::Filter;
use super::recent::Recent;
use super::records::{among, home};
use crate::codec::{Integers, Reader, Saved, Writer, Wrong};
use crate::piece::{List, Piece, Saver};

/// Most slots in an average page.
const PAGE: usize = 1_024;

#[derive(Clone, Debug)]
pub(super) struct Run {
    len: usize,
    /// The shard's records below this index are in the run.
    end: u32,
    slots: Slots,
    /// Set by the first snapshot of any clone.
    list: Arc<OnceLock<Arc<List>>>,
}

#[derive(Clone, Debug)]
enum Slots {
    InMemory(Arc<Vec<u64>>),
    /// The members of the run's list. They are held, so that a look-up reads only its page.
    Evicted(Arc<[Arc<Piece>]>),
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

impl Run {
    /// A run with the slots of `older` and `recent`, for the records below `end`; and its filter.
    pub fn merged(older: Option<&Self>, recent: &Recent, end: u32) -> (Self, Filter) {
        let mut slots = Vec::with_capacity(older.map_or(0, Self::len) + recent.len());
        if let Some(older) = older {
            (0..older.pages()).for_each(|page| slots.extend(older.page(page).0));
        }
        slots.extend(recent.slots());
        // This sort finds the ascending parts, and merges them.
        slots.sort();
        let filter = Filter::of(&slots);
        (Self { len: slots.len(), end, slots: Slots::InMemory(Arc::new(slots)), list: Arc::default() }, filter)
    }

    /// Announces a merge, which reads every page.
    pub fn read_ahead(&self) {
        if let Slots::Evicted(pieces) = &self.slots {
            pieces[1..].iter().for_each(|page| page.read_ahead());
        }
    }

    /// Number of ids.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn end(&self) -> u32 {
        self.end
    }

    /// As [`super::RecordIndex::get`]. Reads a page.
    pub fn get(&self, hash: u64, is: &impl Fn(u32) -> bool) -> Option<u32> {
        among(self.page(home(hash, self.pages())).0.into_iter(), hash, is)
    }

    fn pages(&self) -> usize {
        self.len.div_ceil(PAGE)
    }

    fn page(&self, page: usize) -> Page {
        let slots = match &self.slots {
            Slots::InMemory(slots) => slots,
            Slots::Evicted(pieces) => {
                let saved = pieces[1 + page].records(Integers::Fixed).pop();
                return saved.unwrap_or_else(|| unreachable!("page {page} of a run has no bytes"));
            }
        };
        let begin = |page| slots.partition_point(|slot| home(*slot, self.pages()) < page);
        Page(slots[begin(page)..begin(page + 1)].to_vec())
    }

    /// The run without its slots; `None` if they are evicted already, or not saved yet.
    pub fn evicted(&self) -> Option<Self> {
        let list = self.list.get().filter(|_| matches!(self.slots, Slots::InMemory(_)))?;
        Some(Self { slots: Slots::Evicted(list.members().into()), ..self.clone() })
    }

    /// Writes the run, unless the store has it.
    pub fn save(&self, shard: u32, saver: &mut Saver<'_>) -> Option<Arc<List>> {
        saver.keep_list(&self.list, |saver| {
            let page = |page| {
                let mut to = Writer::default();
                self.page(page).write(&mut to);
                to.bytes
            };
            saver.put([self.head(shard)].into_iter().chain((0..self.pages()).map(page)))
        })
    }

    /// The bytes of the head. The shard's own filter won't do, because it has the recent ids too.
    fn head(&self, shard: u32) -> Vec<u8> {
        let Self { len, end, slots, list: _ } = self;
        let slots = match slots {
            Slots::InMemory(slots) => slots,
            Slots::Evicted(pieces) => return pieces[0].bytes(),
        };
        let mut to = Writer::default();
        to.u32(shard);
        to.u32(*end);
        to.len(*len);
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
        let run = Self { len, end, slots: Slots::Evicted(pieces.into()), list: Arc::new(list.clone().into()) };
        from.is_empty().then_some((shard, run, filter))
    }

    /// Bytes of the slots.
    #[cfg(test)]
    pub fn memory(&self) -> usize {
        match &self.slots {
            Slots::InMemory(slots) => size_of_val(&slots[..]),
            Slots::Evicted(_) => 0,
        }
    }
}

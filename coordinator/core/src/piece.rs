//! Pieces: content-addressed bytes that the shell stores for as long as the core needs them.
//!
//! Evicted records and snapshots share their pieces. A chunk unchanged since the last snapshot is neither encoded nor written again.
//! Must not know: the meaning of the bytes, their location.

use std::fmt::Debug;
use std::sync::{Arc, OnceLock};

use crate::codec::{Integers, Reader, Saved, Writer};

/// SHA-256 of a piece's bytes.
pub type PieceName = [u8; 32];

/// Maximum chunks of a table per list, because a change rewrites the piece's whole list.
pub(crate) const LIST: usize = 256;

/// Approximate bytes of pieces that are written together. A byte costs the kernel three times as much in a write of one piece.
const WRITTEN_AT_ONCE: usize = 256 << 10;

/// A piece that is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Location of the bytes, as a number that the store assigns.
    pub place: u64,
    /// SHA-256 of its bytes.
    pub name: PieceName,
}

/// How often a piece will be read. A store may keep pieces that are often read at hand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// At each start, or for new orders.
    Often,
    /// Only when somebody asks for an old order.
    Seldom,
}

/// Storage for pieces, provided by the shell. Bytes that are put twice may be stored once. Each put and each find needs one free.
pub trait ColdStore: Debug + Send + Sync {
    /// Stores bytes until [`ColdStore::free`]. `None`: the store can't take them now.
    fn put(&self, bytes: &[u8]) -> Option<Stored>;

    /// Stores several pieces, all or none.
    fn put_all(&self, pieces: &[Vec<u8>], _reads: Reads) -> Option<Vec<Stored>> {
        let stored: Vec<Stored> = pieces.iter().map_while(|bytes| self.put(bytes)).collect();
        if stored.len() < pieces.len() {
            stored.iter().for_each(|stored| self.free(stored.place));
            return None;
        }
        Some(stored)
    }

    /// Non-blocking `put`: also returns `None` while others write.
    fn offer(&self, bytes: &[u8]) -> Option<Stored> {
        self.put(bytes)
    }

    /// The location of a stored piece, which is then kept until [`ColdStore::free`].
    fn find(&self, name: &PieceName) -> Option<u64>;

    /// Keeps the pieces that a list names for as long as the list is kept, and returns their number. `None`: one is missing.
    /// The default suits a store that frees nothing.
    fn keep_members(&self, list: u64) -> Option<usize> {
        let bytes = self.get(list);
        let names = bytes.as_chunks().0;
        names.iter().all(|name| self.find(name).is_some()).then_some(names.len())
    }

    /// Finds the members of a list, after [`ColdStore::keep_members`].
    fn members(&self, list: u64) -> Vec<Stored> {
        let place = |name| self.find(name).unwrap_or_else(|| self.unreadable(list, "a member is gone"));
        self.get(list).as_chunks().0.iter().map(|name| Stored { place: place(name), name: *name }).collect()
    }

    /// The bytes at a location. Ends the process loudly if they can't be read as written, because no answer is possible without them.
    fn get(&self, place: u64) -> Vec<u8>;

    /// Announces a [`ColdStore::get`] or [`ColdStore::members`]. A disk answers many announced reads sooner than one read after the other.
    fn read_ahead(&self, _place: u64) {}

    /// Ends one use of a piece, which a put or a find began.
    fn free(&self, place: u64);

    /// Ends the process because the bytes at a location are intact, but do not decode as records.
    fn unreadable(&self, place: u64, why: &str) -> !;
}

/// A piece in a store. Freed when its last holder is dropped.
#[derive(Debug)]
pub(crate) struct Piece {
    store: Arc<dyn ColdStore>,
    stored: Stored,
}

impl Drop for Piece {
    fn drop(&mut self) {
        self.store.free(self.stored.place);
    }
}

impl Piece {
    /// Encodes records one after the other, if the store takes them at once.
    pub fn of<T: Saved>(store: &Arc<dyn ColdStore>, values: &[T]) -> Option<Arc<Self>> {
        let stored = store.offer(&encode(values))?;
        Some(Arc::new(Self { store: store.clone(), stored }))
    }

    pub fn find(store: &Arc<dyn ColdStore>, name: &PieceName) -> Option<Arc<Self>> {
        let place = store.find(name)?;
        Some(Arc::new(Self { store: store.clone(), stored: Stored { place, name: *name } }))
    }

    pub fn name(&self) -> &PieceName {
        &self.stored.name
    }

    pub fn bytes(&self) -> Vec<u8> {
        self.store.get(self.stored.place)
    }

    /// Announces a read.
    pub fn read_ahead(&self) {
        self.store.read_ahead(self.stored.place);
    }

    /// Decodes the piece's records.
    pub fn records<T: Saved>(&self, integers: Integers) -> Vec<T> {
        let bytes = self.bytes();
        let (mut reader, mut values) = (Reader::of(integers, &bytes), Vec::new());
        while !reader.is_empty() {
            match T::read(&mut reader) {
                Ok(value) => values.push(value),
                Err(why) => self.store.unreadable(self.stored.place, &why),
            }
        }
        values
    }

    fn is_in(&self, store: &Arc<dyn ColdStore>) -> bool {
        std::ptr::addr_eq(Arc::as_ptr(&self.store), Arc::as_ptr(store))
    }
}

/// A piece that holds the names of other pieces, 32 bytes each. The store keeps these members with the list, and need not know them in memory:
/// ten million orders have 170,000 pieces.
#[derive(Debug)]
pub(crate) struct List {
    piece: Arc<Piece>,
    len: usize,
}

impl List {
    /// The list of this name; `None` if the list or a member is missing.
    pub fn find(store: &Arc<dyn ColdStore>, name: &PieceName) -> Option<Arc<Self>> {
        Self::of(Piece::find(store, name)?)
    }

    fn of(piece: Arc<Piece>) -> Option<Arc<Self>> {
        let len = piece.store.keep_members(piece.stored.place)?;
        Some(Arc::new(Self { piece, len }))
    }

    /// The members of each list.
    pub fn members_of(lists: &[Arc<Self>]) -> Vec<Vec<Arc<Piece>>> {
        lists.iter().for_each(|list| list.piece.read_ahead());
        lists.iter().map(|list| list.members()).collect()
    }

    /// The members of all lists, for a caller that reads each.
    pub fn read_all(lists: &[Arc<Self>]) -> impl Iterator<Item = Arc<Piece>> {
        let members = Self::members_of(lists);
        members.iter().flatten().for_each(|piece| piece.read_ahead());
        members.into_iter().flatten()
    }

    pub fn name(&self) -> &PieceName {
        self.piece.name()
    }

    /// Number of members.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Reads the names of the members.
    pub fn names(&self) -> Vec<PieceName> {
        self.piece.bytes().as_chunks().0.to_vec()
    }

    /// The members, as pieces that outlive the list.
    pub fn members(&self) -> Vec<Arc<Piece>> {
        let Piece { store, stored } = &*self.piece;
        store.members(stored.place).into_iter().map(|stored| Arc::new(Piece { store: store.clone(), stored })).collect()
    }
}

/// Puts the pieces of a snapshot into a store, one after the other.
pub(crate) struct Saver<'a> {
    pub store: &'a Arc<dyn ColdStore>,
    /// Called after each write, so that a long save can yield the disk.
    pub pause: &'a mut dyn FnMut(),
}

impl Saver<'_> {
    /// Writes pieces, several at a time.
    pub fn put(&mut self, pieces: impl IntoIterator<Item = Vec<u8>>) -> Option<Vec<Arc<Piece>>> {
        self.put_for(Reads::Often, pieces)
    }

    fn put_for(&mut self, reads: Reads, pieces: impl IntoIterator<Item = Vec<u8>>) -> Option<Vec<Arc<Piece>>> {
        let (mut pieces, mut put) = (pieces.into_iter().peekable(), Vec::new());
        while pieces.peek().is_some() {
            let (mut batch, mut bytes) = (Vec::new(), 0);
            while let Some(piece) = pieces.next_if(|_| bytes < WRITTEN_AT_ONCE) {
                bytes += piece.len();
                batch.push(piece);
            }
            let stored = self.store.put_all(&batch, reads)?;
            put.extend(stored.into_iter().map(|stored| Arc::new(Piece { store: self.store.clone(), stored })));
            (self.pause)();
        }
        Some(put)
    }

    /// A piece for each chunk: the chunk's cached piece, or a new piece of its values that is then cached.
    pub fn keep<'b, T: Saved + 'b>(
        &mut self,
        reads: Reads,
        chunks: impl Iterator<Item = (&'b OnceLock<Arc<Piece>>, &'b [T])>,
    ) -> Option<Vec<Arc<Piece>>> {
        let here = |cached: &OnceLock<Arc<Piece>>| cached.get().filter(|piece| piece.is_in(self.store)).cloned();
        let chunks: Vec<_> = chunks.map(|(cached, values)| (here(cached), cached, values)).collect();
        let lacking = chunks.iter().filter(|(here, ..)| here.is_none());
        // A piece in another store is from a backup that is being restored.
        let bytes =
            lacking.map(|(_, cached, values)| cached.get().map_or_else(|| encode(values), |piece| piece.bytes()));
        let mut new = self.put_for(reads, bytes)?.into_iter();
        let pieces = chunks.into_iter().map(|(here, cached, _)| {
            // Another thread may have been first: its piece has the same name.
            here.or_else(|| new.next().inspect(|piece| _ = cached.set(piece.clone())))
        });
        pieces.collect()
    }

    /// The list cached in `kept`, or a new list of these pieces.
    pub fn keep_list<'b>(
        &mut self,
        kept: &OnceLock<Arc<List>>,
        members: impl FnOnce(&mut Self) -> Option<Vec<Arc<Piece>>> + 'b,
    ) -> Option<Arc<List>> {
        if let Some(list) = kept.get().filter(|list| list.piece.is_in(self.store)) {
            return Some(list.clone());
        }
        let members = members(self)?;
        let list = self.list(&members)?;
        let _ = kept.set(list.clone());
        Some(list)
    }

    fn list(&mut self, members: &[Arc<Piece>]) -> Option<Arc<List>> {
        let names: Vec<PieceName> = members.iter().map(|piece| *piece.name()).collect();
        List::of(self.put([names.concat()])?.pop()?)
    }

    /// Pieces in as many lists as they need.
    pub fn lists(&mut self, members: &[Arc<Piece>]) -> Option<Vec<Arc<List>>> {
        members.chunks(LIST).map(|members| self.list(members)).collect()
    }
}

/// Bytes of a table's chunk.
pub(crate) fn encode<T: Saved>(values: &[T]) -> Vec<u8> {
    let mut writer = Writer::new(Integers::Short, Vec::with_capacity(size_of_val(values)));
    values.iter().for_each(|value| value.write(&mut writer));
    writer.bytes
}

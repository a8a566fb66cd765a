//! Folds lists, so that the table holds only pieces that are in use.
//!
//! ```text
//!   new ──> unfolded: each member has a slot ──a seal writes its locator; idle until the next seal──> folded: no member has a slot <── start
//!              ^                                                                                        │
//!              └──────── its members are asked for, or moved, or a name is not in the table ────────────┘
//! ```
//!
//! Callers see no difference, because a search for a name goes on through the folded lists. Snapshot transfers and backups make such searches.
//!
//! Limits: a snapshot transfer or a backup may unfold all lists, which takes 1.5 bytes for each order until two snapshots later.

use std::sync::{PoisonError, RwLockReadGuard};

use prost::Message;
use stockmesh_coordinator_core::{ColdStore, Stored};

use super::summary::{Locator, Summary};
use super::table::Table;
use super::{Pieces, Writing, lock, named};
use crate::storage::StorageFault;

/// Lists whose reads are announced together.
const ANNOUNCED: usize = if cfg!(test) { 2 } else { 32 };

/// Proof that no list is folded meanwhile.
type Unfolding<'a> = RwLockReadGuard<'a, ()>;

impl Pieces {
    fn unfolding(&self) -> Unfolding<'_> {
        self.unfolding.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds pieces to the table until `look` has an answer, or the table has all pieces.
    pub(super) fn search<T>(&self, look: impl Fn(&mut Table) -> Option<T>) -> Result<Option<T>, StorageFault> {
        let unfolding = self.unfolding();
        let look = || look(&mut lock(&self.table));
        if let Some(found) = look() {
            return Ok(Some(found));
        }
        self.read_indexes()?;
        let folded = lock(&self.table).folded_lists();
        for lists in folded.chunks(ANNOUNCED) {
            if let Some(found) = look() {
                return Ok(Some(found));
            }
            lists.iter().for_each(|list| self.read_ahead(*list as u64));
            lists.iter().for_each(|list| self.unfold_if_intact(*list, &unfolding));
        }
        Ok(look())
    }

    /// Reads the indexes that the start has skipped, because the summary lacks a piece.
    fn read_indexes(&self) -> Result<(), StorageFault> {
        for number in lock(&self.unread).drain(..) {
            let mut table = lock(&self.table);
            let index = table.packs.get(&number).map(|kept| kept.pack.index()).transpose()?;
            table.add_all(number, &index.flatten().unwrap_or_default());
        }
        Ok(())
    }

    /// See [`ColdStore::keep_members`].
    pub(super) fn keep_list(&self, list: usize) -> Result<Option<usize>, StorageFault> {
        if let Some(len) = lock(&self.table).lists.want(list) {
            return Ok(Some(len));
        }
        let names = self.read(list as u64)?;
        self.search(|table| table.add_list(list, names.as_chunks().0))
    }

    /// See [`ColdStore::members`].
    pub(super) fn members_of(&self, list: usize) -> Result<Vec<Stored>, StorageFault> {
        let unfolding = self.unfolding();
        self.unfold(list, &unfolding)?;
        lock(&self.table).members(list).ok_or_else(|| StorageFault::Corrupt(format!("piece {list} is no list")))
    }

    /// Gives a slot to each needed piece of a pack.
    pub(super) fn unfold_users_of(&self, pack: u32) -> Result<(), StorageFault> {
        let lists = lock(&self.table).lists.folded_in(pack);
        lists.into_iter().try_for_each(|list| self.unfold(list, &self.unfolding()))
    }

    /// Unfolds the folded lists among these pieces.
    pub(super) fn unfold_intact(&self, pieces: impl Iterator<Item = usize>) {
        let unfolding = self.unfolding();
        pieces.for_each(|piece| self.unfold_if_intact(piece, &unfolding));
    }

    /// Damage is left to a caller that needs the list's members. Nobody may ever need them.
    fn unfold_if_intact(&self, list: usize, unfolding: &Unfolding<'_>) {
        if let Err(fault) = self.unfold(list, unfolding) {
            tracing::debug!(%fault, "a list stays folded");
        }
    }

    /// Does nothing unless the piece is a folded list. The table is not locked during the reads.
    fn unfold(&self, list: usize, _: &Unfolding<'_>) -> Result<(), StorageFault> {
        let mut table = lock(&self.table);
        let Some(locator) = table.lists.folded_locator(list) else { return Ok(()) };
        // Their other users may end meanwhile.
        let used = [list, locator];
        used.iter().for_each(|place| table.begin_use(*place));
        drop(table);
        self.read_ahead(list as u64);
        let read = self.read(list as u64).and_then(|names| {
            let names = names.as_chunks().0;
            let members = self.read_locator(locator, names.len())?.members;
            lock(&self.table).unfold(list, names.iter().copied().zip(members));
            Ok(())
        });
        used.iter().for_each(|place| lock(&self.table).free(*place));
        read
    }

    fn read_locator(&self, place: usize, len: usize) -> Result<Locator, StorageFault> {
        let read = self.read(place as u64).and_then(|bytes| {
            let locator = Locator::decode(&bytes[..]).ok().filter(|locator| locator.members.len() == len);
            locator.ok_or_else(|| StorageFault::Corrupt(format!("piece {place} is not the locator of its list")))
        });
        read.inspect_err(|_| Summary::remove(&self.folder))
    }

    /// Writes a locator for each list that is new, or whose members were moved. Nothing is moved while `writing` is locked.
    pub(super) fn write_locators(&self, writing: &mut Writing) -> Result<(), StorageFault> {
        let (mut lists, mut locators) = (Vec::new(), Vec::new());
        let unfolded = lock(&self.table).lists.unfolded();
        for list in unfolded {
            let mut table = lock(&self.table);
            if let Some(locator) = table.new_locator(list) {
                // The place must not go to another list meanwhile.
                table.begin_use(list);
                lists.push(list);
                locators.push(locator.encode_to_vec());
            }
        }
        let stored = self.store(writing, &locators.iter().map(|bytes| named(bytes)).collect::<Vec<_>>());
        for (n, list) in lists.into_iter().enumerate() {
            let mut table = lock(&self.table);
            if let Ok((stored, _)) = &stored {
                table.set_locator(list, stored[n].place as usize);
            }
            table.free(list);
        }
        stored.map(drop)
    }

    /// Folds the lists that nobody wanted since the last seal. Never waits for a search.
    pub(super) fn fold_idle(&self) {
        let unfolded = lock(&self.table).lists.unfolded();
        for list in unfolded {
            if let Ok(_folding) = self.unfolding.try_write() {
                lock(&self.table).fold_if_idle(list);
            }
        }
        let slots = lock(&self.table).len();
        tracing::debug!(slots, "folded idle lists");
    }
}

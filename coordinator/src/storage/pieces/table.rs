//! The location and the users of each piece, and the needed bytes of each pack. Members of folded lists count only towards their packs.
//! Must not know: how packs are read and written.

use std::collections::BTreeMap;
use std::path::PathBuf;

use hashbrown::HashTable;
use stockmesh_coordinator_core::PieceName;

use super::lists::Lists;
use super::pack::{Index, Pack, Span};
use super::slots::Slots;

#[derive(Debug, Default)]
pub(super) struct Table {
    slots: Slots<Slot>,
    /// Places of the slots that hold a piece, by [`hash_of`] their names. A map would hold each name a second time.
    by_name: HashTable<u32>,
    pub packs: BTreeMap<u32, Kept>,
    /// Packs that nobody needs: removed after the next seal.
    pub emptied: Vec<PathBuf>,
    pub lists: Lists,
    /// The start is not over. Pieces without users stay, because an older snapshot may need them.
    pub is_opening: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    pub name: PieceName,
    pub pack: u32,
    pub span: Span,
    pub users: u32,
}

impl std::ops::Index<usize> for Table {
    type Output = Slot;

    /// A piece that is in use.
    fn index(&self, place: usize) -> &Slot {
        &self.slots[place]
    }
}

impl Slot {
    pub fn is_used_in(&self, pack: u32) -> bool {
        self.pack == pack && self.users > 0
    }
}

#[derive(Debug)]
pub(super) struct Kept {
    pub pack: Pack,
    /// The pack is being written, and must not be removed.
    pub open: bool,
    /// Bytes and number of pieces that are needed.
    pub live: u64,
    pub pieces: usize,
}

impl Kept {
    /// A pack without needed pieces.
    pub fn new(pack: Pack, open: bool) -> Self {
        Self { pack, open, live: 0, pieces: 0 }
    }
}

/// A name is a hash already.
fn hash_of(name: &PieceName) -> u64 {
    u64::from_le_bytes(name.as_chunks().0[0])
}

impl Table {
    /// Adds the pieces of a pack, without users. A piece that was moved can stand in two packs: the first location counts.
    pub fn add_all(&mut self, pack: u32, index: &Index) {
        self.by_name.reserve(index.len(), |place| hash_of(&self.slots[*place as usize].name));
        index.iter().for_each(|(name, span)| _ = self.add(*name, pack, *span));
    }

    /// A piece that is in use, and its pack.
    pub fn locate(&self, place: usize) -> Option<(Pack, Span)> {
        let slot = self.slot(place)?;
        Some((self.packs.get(&slot.pack)?.pack.clone(), slot.span))
    }

    /// The piece at a place; `None`: the place is vacant.
    pub fn slot(&self, place: usize) -> Option<&Slot> {
        self.slots.get(place)
    }

    /// Number of pieces with a slot.
    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    pub fn place_of(&self, name: &PieceName) -> Option<usize> {
        let place = self.by_name.find(hash_of(name), |place| self.slots[*place as usize].name == *name)?;
        Some(*place as usize)
    }

    /// Places of the needed pieces of a pack.
    pub fn used_in(&self, pack: u32) -> Vec<usize> {
        self.slots.iter().filter(|(_, slot)| slot.is_used_in(pack)).map(|(place, _)| place).collect()
    }

    /// Adds a piece without users, unless it is known. Returns its place.
    pub fn add(&mut self, name: PieceName, pack: u32, span: Span) -> usize {
        if let Some(place) = self.place_of(&name) {
            return place;
        }
        // 2^32 pieces are more than any disk holds.
        let place = u32::try_from(self.slots.insert(Slot { name, pack, span, users: 0 })).unwrap_or(u32::MAX);
        self.by_name.insert_unique(hash_of(&name), place, |place| hash_of(&self.slots[*place as usize].name));
        place as usize
    }

    /// Notes the new location of a needed piece.
    pub fn moved(&mut self, place: usize, pack: u32, span: Span) {
        let before = self.slots[place];
        self.slots[place] = Slot { pack, span, ..before };
        self.count(before.pack, before.span, false);
        self.count(pack, span, true);
        self.drop_emptied(before.pack);
    }

    fn count(&mut self, pack: u32, span: Span, more: bool) {
        let Some(kept) = self.packs.get_mut(&pack) else { return };
        let length = u64::from(span.length);
        (kept.live, kept.pieces) =
            if more { (kept.live + length, kept.pieces + 1) } else { (kept.live - length, kept.pieces - 1) };
    }

    /// Begins one use of a piece, and returns its place.
    pub fn find(&mut self, name: &PieceName) -> Option<u64> {
        let place = self.place_of(name)?;
        self.begin_use(place);
        Some(place as u64)
    }

    pub fn begin_use(&mut self, place: usize) {
        let slot = &mut self.slots[place];
        slot.users += 1;
        if slot.users == 1 {
            let (pack, span) = (slot.pack, slot.span);
            self.count(pack, span, true);
        }
    }

    /// Ends the start, and removes the pieces without users.
    pub fn forget_unused(&mut self) {
        self.is_opening = false;
        self.release_unused_lists();
        let unused: Vec<usize> = self.slots.iter().filter(|(_, slot)| slot.users == 0).map(|(at, _)| at).collect();
        unused.into_iter().for_each(|place| self.forget(place));
    }

    /// Removes a piece, and vacates its slot.
    fn forget(&mut self, place: usize) {
        let Some(slot) = self.slots.remove(place) else { return };
        if let Ok(entry) = self.by_name.find_entry(hash_of(&slot.name), |at| *at as usize == place) {
            entry.remove();
        }
    }

    /// Ends one use of a piece.
    pub fn free(&mut self, place: usize) {
        let Some(Slot { pack, span, users, .. }) = self.slot(place).filter(|slot| slot.users > 0).copied() else {
            return;
        };
        self.slots[place].users = users - 1;
        if users == 1 {
            self.count(pack, span, false);
        }
        if users == 1 && !self.is_opening {
            self.forget(place);
            self.release_list(place);
            self.drop_emptied(pack);
        }
    }

    /// Marks a full pack for removal if it has no live pieces.
    pub fn drop_emptied(&mut self, number: u32) {
        if !self.is_opening
            && self.packs.get(&number).is_some_and(|kept| !kept.open && kept.pieces == 0)
            && let Some(kept) = self.packs.remove(&number)
        {
            self.emptied.push(kept.pack.path);
        }
    }

    /// Full packs that are mostly garbage, the cheapest to empty first.
    pub fn wasteful(&self) -> Vec<u32> {
        let wasteful = self.packs.iter().filter(|(_, kept)| !kept.open && kept.live * 2 < kept.pack.end);
        let mut packs: Vec<(u64, u32)> = wasteful.map(|(number, kept)| (kept.live, *number)).collect();
        packs.sort_unstable();
        packs.into_iter().map(|(_, number)| number).collect()
    }
}

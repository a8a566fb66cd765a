//! The location and the users of each piece, and the needed bytes of each pack. Must not know: how packs are read and written.

use std::collections::BTreeMap;
use std::path::PathBuf;

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use stockmesh_coordinator_core::PieceName;

use super::pack::{Index, Pack, Span};
use crate::storage::StorageFault;

/// Slots that are allocated together. One vector of all slots would be copied as it grows, and leave its old memory behind.
const SLOTS: usize = if cfg!(test) { 4 } else { 1_024 };
/// The pack of a slot that holds no piece.
const VACANT: u32 = u32::MAX;

#[derive(Debug, Default)]
pub(super) struct Table {
    slots: Slots,
    vacant: Vec<u32>,
    /// Places of the slots that hold a piece, by [`hash_of`] their names. A map would hold each name a second time.
    by_name: HashTable<u32>,
    pub packs: BTreeMap<u32, Kept>,
    /// Packs that nobody needs: removed after the next seal.
    pub emptied: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    pub name: PieceName,
    pub pack: u32,
    pub span: Span,
    users: u32,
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

/// Slots by place. All blocks but the last are full.
#[derive(Debug, Default)]
struct Slots(Vec<Vec<Slot>>);

impl Slots {
    fn len(&self) -> usize {
        self.0.last().map_or(0, |last| (self.0.len() - 1) * SLOTS + last.len())
    }

    fn iter(&self) -> impl Iterator<Item = &Slot> {
        self.0.iter().flatten()
    }

    fn push(&mut self, slot: Slot) -> usize {
        let place = self.len();
        if place.is_multiple_of(SLOTS) {
            self.0.push(Vec::with_capacity(SLOTS));
        }
        self.0[place / SLOTS].push(slot);
        place
    }
}

impl std::ops::Index<usize> for Slots {
    type Output = Slot;

    fn index(&self, place: usize) -> &Slot {
        &self.0[place / SLOTS][place % SLOTS]
    }
}

impl std::ops::IndexMut<usize> for Slots {
    fn index_mut(&mut self, place: usize) -> &mut Slot {
        &mut self.0[place / SLOTS][place % SLOTS]
    }
}

/// A name is a hash already.
fn hash_of(name: &PieceName) -> u64 {
    u64::from_le_bytes(name.as_chunks().0[0])
}

impl Table {
    /// The pieces of these numbered packs, without users. Only one index is in memory at a time.
    pub fn of(packs: impl Iterator<Item = Result<(u32, Pack, Index), StorageFault>>) -> Result<Self, StorageFault> {
        let mut table = Self::default();
        for opened in packs {
            let (number, pack, index) = opened?;
            table.packs.insert(number, Kept { pack, open: false, live: 0, pieces: 0 });
            for (name, span) in index {
                table.slots.push(Slot { name, pack: number, span, users: 0 });
            }
        }
        table.index_names();
        Ok(table)
    }

    /// Indexes all slots. A piece that was moved can stand in two packs: its second slot is vacated.
    fn index_names(&mut self) {
        let Self { slots, vacant, by_name, .. } = self;
        *by_name = HashTable::with_capacity(slots.len());
        for (place, slot) in (0..).zip(slots.iter()) {
            let name_at = |place: &u32| &slots[*place as usize].name;
            match by_name.entry(hash_of(&slot.name), |at| *name_at(at) == slot.name, |at| hash_of(name_at(at))) {
                Entry::Vacant(entry) => _ = entry.insert(place),
                Entry::Occupied(_) => vacant.push(place),
            }
        }
        vacant.iter().for_each(|place| slots[*place as usize].pack = VACANT);
    }

    /// The piece at a place; `None`: the place is vacant.
    pub fn slot(&self, place: usize) -> Option<&Slot> {
        self.slots.0.get(place / SLOTS)?.get(place % SLOTS).filter(|slot| slot.pack != VACANT)
    }

    pub fn place_of(&self, name: &PieceName) -> Option<usize> {
        let place = self.by_name.find(hash_of(name), |place| self.slots[*place as usize].name == *name)?;
        Some(*place as usize)
    }

    /// Places of the needed pieces of a pack.
    pub fn used_in(&self, pack: u32) -> Vec<usize> {
        self.slots.iter().enumerate().filter(|(_, slot)| slot.is_used_in(pack)).map(|(place, _)| place).collect()
    }

    /// Adds a piece without users, unless it is known.
    pub fn add(&mut self, name: PieceName, pack: u32, span: Span) {
        if self.place_of(&name).is_some() {
            return;
        }
        let slot = Slot { name, pack, span, users: 0 };
        let place = match self.vacant.pop() {
            Some(place) => {
                self.slots[place as usize] = slot;
                place
            }
            // 2^32 pieces are more than any disk holds.
            None => u32::try_from(self.slots.push(slot)).unwrap_or(u32::MAX),
        };
        self.by_name.insert_unique(hash_of(&name), place, |place| hash_of(&self.slots[*place as usize].name));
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

    /// Begins one use of each piece, or of none. Pieces that were written together are neighbours, and are found without a search.
    pub fn find_all(&mut self, names: &[PieceName]) -> Option<Vec<u64>> {
        let (mut places, mut next) = (Vec::with_capacity(names.len()), 0);
        for name in names {
            let is_next = self.slot(next).is_some_and(|slot| slot.name == *name);
            let place = if is_next { next } else { self.place_of(name)? };
            places.push(place as u64);
            next = place + 1;
        }
        places.iter().for_each(|place| self.begin_use(*place as usize));
        Some(places)
    }

    fn begin_use(&mut self, place: usize) {
        let slot = &mut self.slots[place];
        slot.users += 1;
        if slot.users == 1 {
            let (pack, span) = (slot.pack, slot.span);
            self.count(pack, span, true);
        }
    }

    /// Removes the pieces without users. After a start, half of all pieces can be unused, so one walk replaces a search for each.
    pub fn forget_unused(&mut self) {
        let mut is_used = Vec::with_capacity(self.slots.len());
        for (place, slot) in (0..).zip(self.slots.0.iter_mut().flatten()) {
            is_used.push(slot.users > 0);
            if slot.users == 0 && slot.pack != VACANT {
                slot.pack = VACANT;
                self.vacant.push(place);
            }
        }
        self.by_name.retain(|place| is_used[*place as usize]);
    }

    /// Removes a piece, and vacates its slot.
    fn forget(&mut self, place: usize) {
        let slot = &mut self.slots[place];
        slot.pack = VACANT;
        if let Ok(entry) = self.by_name.find_entry(hash_of(&slot.name), |at| *at as usize == place) {
            self.vacant.push(entry.remove().0);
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
            self.forget(place);
            self.drop_emptied(pack);
        }
    }

    /// Marks a full pack for removal if it has no live pieces.
    pub fn drop_emptied(&mut self, number: u32) {
        if self.packs.get(&number).is_some_and(|kept| !kept.open && kept.pieces == 0)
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

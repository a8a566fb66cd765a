//! Index of the node's own feed: it lists the entries that move units, with the items that they move. A query for a page of movements reads only
//! these entries, and skips the thousands between them.
//!
//! One index record (a note) covers a block of entries, and is written with the block's last entry. Blocks without a note are read whole:
//! the newest block, the block in which the node started, and blocks older than the index.
//!
//! Must not know: the effect of a movement.

use stockmesh_node_core::{Archive, Key, movements};
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_types::ItemId;

use super::Engine;

/// Entries of a block. Block `n` begins with entry `n * BLOCK`, the first one with entry 1.
pub(crate) const BLOCK: u64 = 256;
/// Most items indexed for one entry. An entry with more items is read for every item.
const MAX_ITEMS: usize = 16;
/// Stands for every item.
const ANY_ITEM: u16 = u16::MAX;

/// The note of the current block. For each item that an entry moves, it holds the entry's offset in the block (u8) and the item's hash (u16).
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    epoch: u64,
    next: u64,
    /// The note covers every entry of the block so far.
    whole: bool,
    value: Vec<u8>,
}

impl Notes {
    /// Indexes the next entry. A block's last entry completes the note.
    fn hear(&mut self, epoch: u64, seq: u64, body: &EntryBody) -> Option<Vec<u8>> {
        if seq == 1 || seq.is_multiple_of(BLOCK) {
            (self.value, self.whole) = (Vec::new(), true);
        } else {
            self.whole &= (epoch, seq) == (self.epoch, self.next);
        }
        (self.epoch, self.next) = (epoch, seq + 1);
        if !self.whole {
            return None;
        }
        let mut items: Vec<u16> = movements::items(body).iter().map(|item| short(item)).collect();
        items.sort_unstable();
        items.dedup();
        if items.len() > MAX_ITEMS {
            items = vec![ANY_ITEM];
        }
        for item in items {
            self.value.extend([(seq % BLOCK).to_be_bytes()[7]].into_iter().chain(item.to_be_bytes()));
        }
        (seq % BLOCK == BLOCK - 1).then(|| std::mem::take(&mut self.value))
    }
}

impl Engine {
    /// Indexes an entry's movements, in the open group.
    pub(super) fn note_movements(&mut self, seq: u64, body: &EntryBody) {
        if let Some(value) = self.notes.hear(self.feed.epoch, seq, body) {
            self.put(Key::Moving { epoch: self.feed.epoch, block: seq / BLOCK }.encode(), Some(value));
        }
    }

    /// Removes the notes of blocks that end at `upto` or before, in the open group.
    pub(super) fn forget_movements(&mut self, first: u64, upto: u64) {
        for block in first / BLOCK..(upto + 1) / BLOCK {
            self.put(Key::Moving { epoch: self.feed.epoch, block }.encode(), None);
        }
    }
}

/// The entries of a block that may move the given item, or any item if none is given; `None`: the block has no note.
pub(crate) fn moving(archive: &dyn Archive, epoch: u64, block: u64, item: Option<&ItemId>) -> Option<Vec<u64>> {
    let note = archive.get(&Key::Moving { epoch, block }.encode())?;
    let item = item.map(|item| short(item.as_str()));
    let wanted = |of: u16| item.is_none_or(|item| of == item || of == ANY_ITEM);
    let mut entries: Vec<u64> = note
        .as_chunks::<3>()
        .0
        .iter()
        .filter(|part| wanted(u16::from_be_bytes([part[1], part[2]])))
        .map(|part| block * BLOCK + u64::from(part[0]))
        .collect();
    entries.dedup();
    Some(entries)
}

/// A 16-bit hash of an item (FNV-1a, folded). A collision only costs an unnecessary read.
fn short(item: &str) -> u16 {
    let hash = item.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    let [a, b, c, d] = hash.to_be_bytes();
    u16::from_be_bytes([a ^ c, b ^ d])
}

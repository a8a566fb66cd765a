//! A replica's own snapshots: content-addressed pieces in its store, and a root that names them. Unchanged records are neither encoded nor written
//! again.
//!
//! ```text
//!   root       version, head (see `head.rs`), then for each kind: its name and the names of its lists
//!   list       names of up to 256 pieces, or of one run, 32 bytes each               a piece itself
//!   piece      records of one kind, one after the other
//!
//!   feeds, items, nodes, keys, orders, lines, allocations       a piece is a chunk of the state: cut at fixed numbers of records
//!   links                                                       pages of links between old open allocations (see `old_links.rs`)
//!   ids                                                         hashes of the ids of orders, by number
//!   runs                                                        the index of older ids: one list for each shard (see `index/run.rs`)
//!   refunds, refund names, and their bounds                     a piece is a leaf of a sorted map (see `cold_map.rs`)
//!   derived                                                     sums that would otherwise require reading every order
//!   all others                                                  cut by a record's first bytes, so a change moves no other cut
//! ```
//!
//! Chunks of the state store their integers as varints. Opening such a snapshot reads no order: records are loaded on demand.
//!
//! Limits: each snapshot encodes and hashes the smaller tables ("all others") in full, such as supply documents, reservations and holds. It writes
//! only their changes.
//!
//! Must not know: where pieces are stored, how they are sent.

use std::sync::Arc;

use super::derived::{self, Derived};
use super::head::Head;
use super::restore::Chunks;
use super::{CHUNK_BYTES, Snapshot, SnapshotChunk, SnapshotError, cut_owned, others};
use crate::codec::{Integers, Reader, Saved, Writer};
use crate::cold::ColdVec;
use crate::index::RecordIndex;
use crate::piece::{ColdStore, List, PieceName, Saver};
use crate::supply::Refunds;
use crate::tables::OldLinks;
use crate::{FeedStanding, State};

/// Version of the root that this build writes and reads.
const VERSION: u32 = 7;
/// Minimum bytes of a piece before a record may end it.
const SHORT: usize = 4 << 10;
/// Leading bytes of a record that decide whether it ends a piece: a tag and a number, or two numbers.
const DECIDING: usize = 9;
/// Kinds whose pieces are the state's own chunks, and are read at once.
const NETWORK: [&str; 4] = ["feeds", "items", "nodes", "keys"];
/// Kinds that the table of orders opens. Most are loaded on demand.
const ORDERS: [&str; 6] = ["orders", "ids", "runs", "lines", "allocations", "links"];

/// Pieces that a saved snapshot needs: the store keeps them for as long as this lives.
#[derive(Clone, Debug, Default)]
pub struct Needed(Vec<(String, Vec<Arc<List>>)>);

/// A snapshot whose pieces are in a store.
#[derive(Clone, Debug)]
pub struct SavedSnapshot {
    /// Names the pieces.
    pub root: Vec<u8>,
    /// Keeps them.
    pub needed: Needed,
}

impl Needed {
    /// Finds the pieces that a root names; `None` if a piece is missing.
    ///
    /// # Errors
    /// A root that can't be read.
    pub fn find(store: &Arc<dyn ColdStore>, root: &[u8]) -> Result<Option<Self>, SnapshotError> {
        let (_, kinds) = read_root(root)?;
        let find = |(kind, names): (String, Vec<PieceName>)| {
            let lists = names.iter().map(|name| List::find(store, name)).collect::<Option<_>>()?;
            Some((kind, lists))
        };
        Ok(kinds.into_iter().map(find).collect::<Option<_>>().map(Self))
    }

    /// Names of the lists in a root. Each list is a piece that holds the names of other pieces.
    ///
    /// # Errors
    /// A root that can't be read.
    pub fn lists_in(root: &[u8]) -> Result<Vec<PieceName>, SnapshotError> {
        Ok(read_root(root)?.1.into_iter().flat_map(|(_, lists)| lists).collect())
    }

    /// Names of all pieces. Each list comes after its pieces, so a store that has a list has its pieces. Reads every list.
    pub fn names(&self) -> impl Iterator<Item = PieceName> {
        let lists = self.0.iter().flat_map(|(_, lists)| lists);
        lists.flat_map(|list| list.names().into_iter().chain([*list.name()]))
    }

    /// Number of [`Needed::names`].
    #[must_use]
    pub fn pieces(&self) -> usize {
        self.0.iter().flat_map(|(_, lists)| lists).map(|list| list.len() + 1).sum()
    }

    /// Positions of our feeds in the snapshot with this root.
    ///
    /// # Errors
    /// A root or records that can't be read.
    pub fn feeds(&self, root: &[u8]) -> Result<Vec<FeedStanding>, SnapshotError> {
        let (mut state, counts) = State::begin(read_root(root)?.0);
        state.restore_feeds(&mut self.network(), &counts)?;
        Ok(state.feed_heads().collect())
    }

    fn lists(&self, kind: &str) -> &[Arc<List>] {
        self.0.iter().find(|(of, _)| of == kind).map(|(_, lists)| &lists[..]).unwrap_or_default()
    }

    fn network(&self) -> Chunks<impl Iterator<Item = SnapshotChunk>> {
        Chunks::believed(self.chunks(|kind| NETWORK.contains(&kind)), Integers::Short)
    }

    fn others(&self) -> Chunks<impl Iterator<Item = SnapshotChunk>> {
        let is_other = |kind: &str| {
            kind != "derived" && !NETWORK.contains(&kind) && !ORDERS.contains(&kind) && !Refunds::KINDS.contains(&kind)
        };
        Chunks::believed(self.chunks(is_other), Integers::Fixed)
    }

    /// Pieces of some kinds, as chunks. Their bytes are checked by the store.
    fn chunks(&self, is_wanted: fn(&str) -> bool) -> impl Iterator<Item = SnapshotChunk> {
        let kinds = self.0.iter().filter(move |(kind, _)| is_wanted(kind));
        kinds.flat_map(|(kind, lists)| {
            (0u64..).zip(List::read_all(lists)).map(move |(number, piece)| SnapshotChunk {
                name: format!("{kind}/{number:08}"),
                version: super::SNAPSHOT_VERSION,
                checksum: *piece.name(),
                bytes: piece.bytes().into(),
            })
        })
    }
}

/// Kinds of records, each with the names of its lists.
type Kinds = Vec<(String, Vec<PieceName>)>;

fn read_root(root: &[u8]) -> Result<(Head, Kinds), SnapshotError> {
    let malformed = |what: String| SnapshotError::Malformed { name: "root".to_owned(), what };
    let mut from = Reader::new(root);
    let version = from.u32().map_err(malformed)?;
    if version != VERSION {
        return Err(SnapshotError::Version { name: "root".to_owned(), version, readable: VERSION });
    }
    let mut read = || {
        let head = Head::read(&mut Reader::new(from.slice()?))?;
        let mut kinds = Vec::new();
        while !from.is_empty() {
            let kind = from.text()?.to_owned();
            let names = from.slice()?.as_chunks();
            if !names.1.is_empty() {
                return Err(format!("the lists of {kind} end within a name"));
            }
            kinds.push((kind, names.0.to_vec()));
        }
        Ok((head, kinds))
    };
    read().map_err(malformed)
}

/// Whether a piece ends after a record. The same records give the same cuts, whatever comes before and after them.
fn ends(bytes: &[u8], record: &[u8]) -> bool {
    let mixed = record
        .iter()
        .take(DECIDING)
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3));
    bytes.len() >= CHUNK_BYTES || (bytes.len() >= SHORT && mixed >> 60 == 0)
}

/// Saves the kinds that are encoded in full.
fn save_small(state: &State, saver: &mut Saver<'_>) -> Option<Vec<(String, Vec<Arc<List>>)>> {
    let derived = cut_owned::<_, Derived>("derived", derived::records(state), ends);
    let (mut parts, mut kinds) = (derived.chain(others(state, None, ends)).peekable(), Vec::new());
    while let Some(kind) = parts.peek().map(|part| part.kind) {
        let of_kind = std::iter::from_fn(|| parts.next_if(|part| part.kind == kind));
        let pieces = saver.put(of_kind.map(|part| part.bytes))?;
        kinds.push((kind.to_owned(), saver.lists(&pieces)?));
    }
    Some(kinds)
}

impl Snapshot {
    /// Writes the pieces that a store lacks, and returns the root. Calls `pause` after each write. `None`: the store can't take the snapshot now.
    ///
    /// New orders arrive meanwhile, so each large table is let go of once it is saved. Lines and allocations go first, because they free the most
    /// memory for each written byte. Stock keys follow, because an order copies all cells of a key that the snapshot still holds.
    pub fn save(self, store: &Arc<dyn ColdStore>, pause: &mut dyn FnMut()) -> Option<SavedSnapshot> {
        let (mut state, mut saver) = (self.0, Saver { store, pause });
        let (mut root, mut head) = (Writer::default(), Writer::default());
        Head::of(&state).write(&mut head);
        let small = save_small(&state, &mut saver)?;
        let mut kinds: Vec<(String, Vec<Arc<List>>)> = Vec::new();
        let [lines, allocations] = state.orders.take_saved_lines(&mut saver)?;
        let network = [
            state.feeds.save(&mut saver)?,
            state.items.save(&mut saver)?,
            state.nodes.save(&mut saver)?,
            state.keys.into_saved(&mut saver)?,
        ];
        let [orders, ids, runs, links] = state.orders.into_saved(&mut saver)?;
        for (kind, pieces) in NETWORK.into_iter().zip(network) {
            kinds.push((kind.to_owned(), saver.lists(&pieces)?));
        }
        kinds.extend(ORDERS.map(str::to_owned).into_iter().zip([orders, ids, runs, lines, allocations, links]));
        kinds.extend(Refunds::KINDS.map(str::to_owned).into_iter().zip(state.supply.refunds.save(&mut saver)?));
        kinds.extend(small);
        root.u32(VERSION);
        root.slice(&head.bytes);
        for (kind, lists) in &kinds {
            root.slice(kind.as_bytes());
            root.slice(&lists.iter().flat_map(|list| *list.name()).collect::<Vec<u8>>());
        }
        Some(SavedSnapshot { root: root.bytes, needed: Needed(kinds) })
    }
}

impl State {
    /// The state of a saved snapshot. Records of orders stay in the store until they are needed.
    ///
    /// # Errors
    /// See [`SnapshotError`]; also a missing piece.
    pub fn open_saved(store: &Arc<dyn ColdStore>, root: &[u8]) -> Result<(Self, Needed), SnapshotError> {
        let incomplete = || SnapshotError::Incomplete { expected: "a piece".to_owned(), got: "none".to_owned() };
        let needed = Needed::find(store, root)?.ok_or_else(incomplete)?;
        let (head, _) = read_root(root)?;
        let (mut state, counts) = Self::begin(head);
        state.orders.keep_in(store.clone());
        let mut network = needed.network();
        state.restore_network(&mut network, &counts)?;
        network.end()?;
        let pieces = List::read_all(needed.lists("derived"));
        let derived: Vec<Derived> = pieces.flat_map(|piece| piece.records(Integers::Fixed)).collect();
        let malformed = |kind: &str| SnapshotError::Malformed {
            name: kind.to_owned(),
            what: "its pieces do not have the records that the head counts".to_owned(),
        };
        let keys = |lists: &[Arc<List>]| vec![(); lists.iter().map(|list| list.len()).sum()];
        let (orders, lines, ids) = (needed.lists("orders"), needed.lists("lines"), needed.lists("ids"));
        let orders = ColdVec::saved(orders, keys(orders), counts.orders).ok_or_else(|| malformed("orders"))?;
        let lines = ColdVec::saved(lines, keys(lines), counts.lines).ok_or_else(|| malformed("lines"))?;
        let firsts =
            derived.iter().filter_map(|one| if let Derived::Allocations(first) = one { Some(*first) } else { None });
        let allocations = ColdVec::saved(needed.lists("allocations"), firsts.collect(), counts.allocations)
            .ok_or_else(|| malformed("allocations"))?;
        let indexed = derived.iter().find_map(|one| if let Derived::Ids(count) = one { Some(*count) } else { None });
        let indexed = indexed.and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
        let ids = RecordIndex::saved(ids, indexed, needed.lists("runs")).ok_or_else(|| malformed("ids"))?;
        let links = OldLinks::saved(needed.lists("links"), counts.allocations).ok_or_else(|| malformed("links"))?;
        state.orders.restore_rows(orders, lines, allocations, ids, links);
        let refunds = Refunds::saved(Refunds::KINDS.map(|kind| needed.lists(kind)));
        state.supply.refunds = refunds.ok_or_else(|| malformed("refunds"))?;
        for one in derived {
            state.restore_derived(one).ok_or_else(|| malformed("derived"))?;
        }
        let mut others = needed.others();
        state.restore_others(&mut others, &counts)?;
        others.end()?;
        state.work_out_rest();
        Ok((state, needed))
    }
}

//! Snapshots: encodes the whole state as named, versioned, checksummed chunks of bytes, and restores it.
//!
//! ```text
//!   head              group, indices, counts of the following records
//!   feeds/00000000    records of one kind, in dense order, cut at CHUNK_BYTES
//!   items, nodes, keys (with cells), orders, lines, allocations, shortfalls, requests
//!   rights, lives, works, substitutes, policies, velocities   kinds of later releases, counted by the head behind the others
//!   supply            tagged records, added to the first format; left out when there are none, like all below
//!   restore           tagged records of a group that came back from a backup
//!   reservations      tagged records of reservations
//!   network           tagged records of network data and planned shipments
//!   offers            work that nodes declined for a day
//!   holds             orders whose work is kept from nodes
//!   settings          tax rates and refund limits, with their changes
//!   tail              SHA-256 over all checksums before it
//! ```
//!
//! Taking a snapshot shares every chunk of the state and stops nothing. The same state gives the same bytes on every replica.
//!
//! This module writes a snapshot as one stream, for backups and for replicas of the first release. A replica's own snapshots are made of
//! pieces that successive snapshots share: see [`pieces`].
//! Must not know: where chunks are stored, how they are sent.

mod derived;
mod head;
pub mod pieces;
mod records;
mod restore;
mod supply;

use std::borrow::Borrow;

use prost::bytes::Bytes;
use sha2::{Digest, Sha256};
use stockmesh_types::{LogTime, Quantity};

use self::head::Head;
#[cfg(test)]
pub(crate) use self::head::first_release_head;
pub use self::pieces::{Needed, SavedSnapshot};
use crate::State;
use crate::business_settings::SettingsRecord;
use crate::codec::{Saved, Writer};
use crate::network_data::NetworkDataRecord;
use crate::records::{AllocationRecord, LineRecord, OrderRecord};
use crate::recovery::{Kept, NodeRights, RestoreRecord, Scope, Velocity, Work};
use crate::reservations::ReservationRecord;
use crate::rights::HoldRecord;
use crate::supply::Refunds;
use crate::tables::Remembered;

/// The version of the chunks that this build writes.
pub const SNAPSHOT_VERSION: u32 = 1;

/// A chunk ends with the record that reaches this many bytes. Records are far smaller, except the order with most lines (about 400 KB) and the stock
/// key with most nodes.
pub const CHUNK_BYTES: usize = 192 * 1024;

/// The state at one log index, independent of the live state.
#[derive(Clone, Debug)]
pub struct Snapshot(State);

/// A piece of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotChunk {
    /// Kind of records and number of the chunk: `orders/00000012`. Unique within the snapshot; chunks are restored in
    /// the order given.
    pub name: String,
    /// Layout of the bytes.
    pub version: u32,
    /// SHA-256 of name, version and bytes: see [`SnapshotChunk::checksum_of`].
    pub checksum: [u8; 32],
    /// The records.
    pub bytes: Bytes,
}

/// Why a snapshot can't be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// The bytes differ from the bytes written.
    #[error("chunk {name} of the snapshot is damaged: its checksum differs")]
    Damaged {
        /// Chunk.
        name: String,
    },
    /// Written by another version of this software.
    #[error("chunk {name} has version {version}, and this build reads {readable}")]
    Version {
        /// Chunk.
        name: String,
        /// Its version.
        version: u32,
        /// The version that this build reads.
        readable: u32,
    },
    /// A chunk is missing, doubled or out of place.
    #[error("the snapshot is incomplete: chunk {expected} is missing where {got} came")]
    Incomplete {
        /// Chunk that is next.
        expected: String,
        /// Chunk that came, or "the end".
        got: String,
    },
    /// The checksum is right but the records are invalid, so faulty software wrote them.
    #[error("chunk {name} of the snapshot can't be read: {what}")]
    Malformed {
        /// Chunk.
        name: String,
        /// The problem, as text.
        what: String,
    },
}

impl SnapshotChunk {
    fn new(name: String, bytes: Vec<u8>) -> Self {
        let bytes = Bytes::from(bytes);
        let checksum = Self::checksum_of(&name, SNAPSHOT_VERSION, &bytes);
        Self { name, version: SNAPSHOT_VERSION, checksum, bytes }
    }

    /// SHA-256 of the name's length (4 bytes, big-endian), the name, the version (4 bytes) and the bytes.
    #[must_use]
    pub fn checksum_of(name: &str, version: u32, bytes: &[u8]) -> [u8; 32] {
        let mut hasher = Sha256::new();
        // Names are short; one that is not has another checksum than any that was written.
        hasher.update(u32::try_from(name.len()).unwrap_or(u32::MAX).to_be_bytes());
        hasher.update(name.as_bytes());
        hasher.update(version.to_be_bytes());
        hasher.update(bytes);
        hasher.finalize().into()
    }

    /// Whether the bytes match the checksum.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.checksum == Self::checksum_of(&self.name, self.version, &self.bytes)
    }
}

impl State {
    /// The state as it is now; cheap, and unaffected by later entries.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        Snapshot(self.clone())
    }

    /// A copy that can't find orders by id. While a full copy lives, each new order copies a part of the id index, and these parts grow with the
    /// number of orders.
    #[must_use]
    pub fn without_order_ids(&self) -> Self {
        self.snapshot().to_be_written().0
    }
}

impl Snapshot {
    /// Log time at the last log index that the snapshot covers.
    #[must_use]
    pub fn log_time(&self) -> LogTime {
        self.0.log_time()
    }

    /// The state's running digest at that index.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        self.0.digest()
    }

    /// Drops the order id index from a snapshot that will only be written. Later orders then need not copy that index in the live state.
    #[must_use]
    pub fn to_be_written(mut self) -> Self {
        self.0.orders.forget_ids();
        self
    }

    /// The state, for reads.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.0
    }

    /// The snapshot's chunks, built lazily, in the order that [`State::restore`] expects.
    pub fn chunks(&self) -> impl Iterator<Item = SnapshotChunk> {
        let state = &self.0;
        let mut head = Writer::default();
        Head::of(state).write(&mut head);
        let mut seal = Sha256::new();
        let head = SnapshotChunk::new("head".to_owned(), head.bytes);
        seal.update(head.checksum);
        let chunks = cut("feeds", state.feeds.iter())
            .chain(cut("items", state.items.iter()))
            .chain(cut("nodes", state.nodes.iter()))
            .chain(cut("keys", state.keys.iter()))
            .chain(cut_owned::<_, OrderRecord>("orders", state.orders.stream_from(0), is_long))
            .chain(cut_owned::<_, LineRecord>("lines", state.orders.lines().stream_from(0), is_long))
            .chain(cut_owned::<_, AllocationRecord>("allocations", state.orders.linked_allocations(), is_long))
            .chain(others(state, Some(&state.supply.refunds), is_long))
            .map(|part| Some(part.into()))
            .chain(std::iter::once(None));
        let chunks = chunks.map(move |chunk: Option<SnapshotChunk>| match chunk {
            Some(chunk) => {
                seal.update(chunk.checksum);
                chunk
            }
            None => SnapshotChunk::new("tail".to_owned(), seal.finalize_reset().to_vec()),
        });
        std::iter::once(head).chain(chunks)
    }
}

/// A chunk without its checksum.
struct Part {
    kind: &'static str,
    number: u64,
    bytes: Vec<u8>,
}

impl From<Part> for SnapshotChunk {
    fn from(Part { kind, number, bytes }: Part) -> Self {
        Self::new(format!("{kind}/{number:08}"), bytes)
    }
}

/// Whether a chunk ends here, given its bytes and the bytes of its last record.
type Cut = fn(&[u8], &[u8]) -> bool;

fn is_long(bytes: &[u8], _: &[u8]) -> bool {
    bytes.len() >= CHUNK_BYTES
}

/// All sections after the records of orders, in restore order.
fn others(state: &State, refunds: Option<&Refunds>, ends: Cut) -> impl Iterator<Item = Part> {
    cut_owned::<_, (u32, u32)>("shortfalls", state.keys.shortfalls().iter().map(|(cell, ())| cell), ends)
        .chain(cut_owned::<_, ([u8; 16], Remembered)>("requests", state.requests.iter(), ends))
        .chain(cut_owned::<_, (u32, NodeRights)>("rights", state.recovery.all_rights().iter(), ends))
        .chain(cut_owned::<_, (u32, u32, u32)>("lives", state.lives(), ends))
        .chain(cut_owned::<_, (u64, Work)>("works", state.recovery.works().iter(), ends))
        .chain(cut_owned::<_, ((u32, u32), Quantity)>("substitutes", state.recovery.broken.substitutes().iter(), ends))
        .chain(cut_owned::<_, (Scope, Kept)>("policies", state.recovery.policy.policies().iter(), ends))
        .chain(cut_owned::<_, ((u32, u32), Velocity)>("velocities", state.recovery.policy.velocities().iter(), ends))
        .chain(cut_owned::<_, supply::SupplyRecord>("supply", supply::records(state, refunds), ends))
        .chain(cut_owned::<_, RestoreRecord>("restore", state.restore_records(), ends))
        .chain(cut_owned::<_, ReservationRecord>("reservations", state.reservation_records(), ends))
        .chain(cut_owned::<_, NetworkDataRecord>("network", state.network_data_records(), ends))
        .chain(cut_owned::<_, (i64, u32)>("offers", state.orders.offers().iter().map(|(at, ())| at), ends))
        .chain(cut_owned::<_, HoldRecord>("holds", state.hold_records(), ends))
        .chain(cut_owned::<_, SettingsRecord>("settings", state.settings.records(), ends))
}

/// Records of one kind in chunks. A kind without records has no chunk.
fn cut<'a, T: Saved + 'a>(kind: &'static str, records: impl Iterator<Item = &'a T>) -> impl Iterator<Item = Part> {
    cut_owned::<&T, T>(kind, records, is_long)
}

/// Like `cut`, for records that are built as they are written.
fn cut_owned<T: Borrow<R>, R: Saved>(
    kind: &'static str,
    records: impl Iterator<Item = T>,
    ends: Cut,
) -> impl Iterator<Item = Part> {
    let mut records = records.peekable();
    (0..).map_while(move |number: u64| {
        records.peek()?;
        let mut writer = Writer::default();
        for record in records.by_ref() {
            let before = writer.bytes.len();
            record.borrow().write(&mut writer);
            if ends(&writer.bytes, &writer.bytes[before..]) {
                break;
            }
        }
        Some(Part { kind, number, bytes: writer.bytes })
    })
}

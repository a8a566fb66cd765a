//! The formats that find the members of a list without the indexes of packs. Both are local to a replica, and encoded as Protocol Buffers.
//!
//! ```text
//!   locator   a piece with the location of each member of one list
//!   summary   a file: the length of each pack; for each list its location, its locator, and its share of each pack. Then a CRC-32, big-endian
//! ```
//!
//! A seal replaces the summary, which only saves time. If the summary is missing, is damaged or lacks a list, a start reads the indexes of all packs.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use prost::Message;

use super::pack::Span;
use super::table::Slot;
use crate::storage::{StorageFault, steps, sync_folder};

pub(super) const FILE: &str = "summary";
pub(super) const UNFINISHED: &str = "summary.partial";

#[derive(Clone, Copy, Message)]
pub(super) struct Location {
    #[prost(uint32, tag = "1")]
    pub pack: u32,
    #[prost(uint64, tag = "2")]
    offset: u64,
    #[prost(uint32, tag = "3")]
    length: u32,
    #[prost(fixed32, tag = "4")]
    crc32: u32,
}

impl Location {
    pub fn of(slot: &Slot) -> Self {
        let Span { offset, length, crc32 } = slot.span;
        Self { pack: slot.pack, offset, length, crc32 }
    }

    pub fn span(self) -> Span {
        Span { offset: self.offset, length: self.length, crc32: self.crc32 }
    }
}

#[derive(Clone, Message)]
pub(super) struct Locator {
    #[prost(message, repeated, tag = "1")]
    pub members: Vec<Location>,
}

/// The members of a list that lie in one pack.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct Share {
    #[prost(uint32, tag = "1")]
    pub pack: u32,
    #[prost(uint32, tag = "2")]
    pub pieces: u32,
    #[prost(uint64, tag = "3")]
    pub bytes: u64,
}

#[derive(Clone, Message)]
pub(super) struct Named {
    #[prost(bytes = "vec", tag = "1")]
    pub name: Vec<u8>,
    #[prost(message, required, tag = "2")]
    pub location: Location,
}

impl Named {
    pub fn of(slot: &Slot) -> Self {
        Self { name: slot.name.to_vec(), location: Location::of(slot) }
    }
}

#[derive(Clone, Message)]
pub(super) struct Listed {
    #[prost(message, required, tag = "1")]
    pub list: Named,
    #[prost(message, required, tag = "2")]
    pub locator: Named,
    #[prost(message, repeated, tag = "3")]
    pub shares: Vec<Share>,
}

#[derive(Clone, Message)]
pub(super) struct Summary {
    /// Sealed bytes, by pack.
    #[prost(btree_map = "uint32, uint64", tag = "1")]
    pub ends: BTreeMap<u32, u64>,
    #[prost(message, repeated, tag = "2")]
    pub lists: Vec<Listed>,
}

impl Summary {
    /// The folder's summary; empty if there is no intact one.
    pub fn read(folder: &Path) -> Self {
        let path = folder.join(FILE);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Self::default(),
            read => read.unwrap_or_default(),
        };
        let intact = bytes.split_last_chunk().filter(|(bytes, sum)| crc32fast::hash(bytes).to_be_bytes() == **sum);
        intact.and_then(|(bytes, _)| Self::decode(bytes).ok()).unwrap_or_else(|| {
            tracing::warn!(file = %path.display(), "the summary can't be read; reading the index of every pack");
            Self::default()
        })
    }

    /// Replaces the folder's summary. Without lists, an outdated summary does no harm.
    pub fn write(&self, folder: &Path) -> Result<(), StorageFault> {
        if self.lists.is_empty() {
            return Ok(());
        }
        let mut bytes = self.encode_to_vec();
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        let (unfinished, path) = (folder.join(UNFINISHED), folder.join(FILE));
        File::create(&unfinished)
            .and_then(|mut file| file.write_all(&bytes).and_then(|()| file.sync_all()))
            .map_err(StorageFault::io("could not write", &unfinished))?;
        steps::done("the summary is written");
        fs::rename(&unfinished, &path).map_err(StorageFault::io("could not rename to", &path))?;
        sync_folder(folder)?;
        steps::done("the summary has its name");
        Ok(())
    }

    /// Makes the next start read the indexes of all packs, which know every location too. So that start needs no locator.
    pub fn remove(folder: &Path) {
        if let Err(fault) = remove_if_there(&folder.join(FILE)) {
            tracing::warn!(%fault, "remove this file before the next start");
        }
    }

    /// Removes the remains of an interrupted write.
    pub fn remove_unfinished(folder: &Path) -> Result<(), StorageFault> {
        remove_if_there(&folder.join(UNFINISHED))
    }
}

fn remove_if_there(path: &Path) -> Result<(), StorageFault> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(StorageFault::io("could not remove", path)(error)),
        Ok(()) | Err(_) => Ok(()),
    }
}

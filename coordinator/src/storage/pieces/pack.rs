//! One pack: an append-only file of pieces.
//!
//! ```text
//!   magic     "SMPACK01"                                                                                   8 bytes
//!   pieces    their bytes, one after the other                                                            \
//!   index     for each: name (32), offset (u64), length (u32), CRC-32 of the bytes (u32)     48 bytes each  > repeated for each seal
//!   seal      end of the seal before, or 0 (u64), pieces (u32), CRC-32 of index and these (u32), "SMSEALED"  24 bytes, big-endian /
//! ```
//!
//! A seal is written once its pieces are durable. Bytes after the last seal were being written when the process ended. No snapshot refers to a piece
//! in them, so they are truncated.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use stockmesh_coordinator_core::PieceName;

use crate::storage::{StorageFault, steps};

const MAGIC: &[u8; 8] = b"SMPACK01";
const SEALED: &[u8; 8] = b"SMSEALED";
const SEAL: usize = 24;
const INDEXED: usize = 48;
/// Bytes that are searched for a seal at once.
const SEARCHED: u64 = 1 << 20;

/// Where a piece lies in its pack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub offset: u64,
    pub length: u32,
    pub crc32: u32,
}

impl Span {
    /// The offset after the piece.
    pub fn end(self) -> u64 {
        self.offset + u64::from(self.length)
    }
}

/// An open file.
#[derive(Clone, Debug)]
pub(super) struct Pack {
    pub file: Arc<File>,
    pub path: PathBuf,
    /// Offset of the next piece or index.
    pub end: u64,
    /// End of the last seal; 0: there is none.
    sealed: u64,
}

/// Pieces with their places in a pack.
pub(super) type Index = Vec<(PieceName, Span)>;

pub(super) fn file_name(number: u32) -> String {
    format!("{number:010}.pack")
}

/// The pack number in a file name; `None` if the file is not a pack.
pub(super) fn number_of(name: &str) -> Option<u32> {
    let number = name.strip_suffix(".pack")?.parse().ok()?;
    (file_name(number) == name).then_some(number)
}

impl Pack {
    pub fn create(folder: &Path, number: u32) -> Result<Self, StorageFault> {
        let path = folder.join(file_name(number));
        let file = File::options().read(true).write(true).create_new(true).open(&path);
        let file = file.map_err(StorageFault::io("could not create", &path))?;
        file.write_all_at(MAGIC, 0).map_err(StorageFault::io("could not write", &path))?;
        Ok(Self { file: Arc::new(file), path, end: MAGIC.len() as u64, sealed: 0 })
    }

    /// Opens a pack, truncates its unsealed tail, and reads its index. `None`: the pack has no seal, or a damaged one.
    pub fn open(folder: &Path, number: u32) -> Result<Option<(Self, Index)>, StorageFault> {
        let whole = Self::unchecked(folder, number)?;
        let (path, length) = (&whole.path, whole.end);
        let last = last_seal(&whole.file, length).map_err(StorageFault::io("could not read", path))?;
        let Some(end) = last else { return Ok(None) };
        let pack = Self { end, sealed: end, ..whole.clone() };
        let Some(index) = pack.index()? else { return Ok(None) };
        if end < length {
            tracing::info!(file = %path.display(), cut_bytes = length - end, "cut pieces that no snapshot names");
            pack.file
                .set_len(end)
                .and_then(|()| pack.file.sync_all())
                .map_err(StorageFault::io("could not cut", path))?;
        }
        Ok(Some((pack, index)))
    }

    /// Opens a pack without a read, as if it ended with a seal.
    pub fn unchecked(folder: &Path, number: u32) -> Result<Self, StorageFault> {
        let path = folder.join(file_name(number));
        let io = || StorageFault::io("could not read", &path);
        let file = File::options().read(true).write(true).open(&path).map_err(io())?;
        let end = file.metadata().map_err(io())?.len();
        Ok(Self { file: Arc::new(file), path, end, sealed: end })
    }

    /// Reads the indexes of all seals. `None`: one is damaged, and takes all with it, because nobody knows its pieces.
    pub fn index(&self) -> Result<Option<Index>, StorageFault> {
        let (mut index, mut at) = (Index::new(), self.sealed);
        while at > 0 {
            let seal = seal_at(&self.file, at).map_err(StorageFault::io("could not read", &self.path))?;
            let Some((pieces, before)) = seal else { return Ok(None) };
            index.extend(pieces);
            at = before;
        }
        Ok(Some(index))
    }

    pub fn read(&self, span: Span) -> Result<Vec<u8>, StorageFault> {
        let Span { offset, length, crc32 } = span;
        let mut bytes = vec![0; length as usize];
        self.file.read_exact_at(&mut bytes, offset).map_err(StorageFault::io("could not read", &self.path))?;
        if crc32fast::hash(&bytes) != crc32 {
            return Err(StorageFault::Corrupt(format!(
                "{} is damaged at {offset}: a checksum differs",
                self.path.display()
            )));
        }
        Ok(bytes)
    }

    /// Appends pieces in one write.
    pub fn append(&mut self, pieces: &[(PieceName, &[u8])]) -> Result<Index, StorageFault> {
        let mut all = Vec::with_capacity(pieces.iter().map(|(_, bytes)| bytes.len()).sum());
        let mut index = Vec::with_capacity(pieces.len());
        for (name, bytes) in pieces {
            let length =
                u32::try_from(bytes.len()).map_err(|_| StorageFault::Corrupt("a piece beyond 4 GiB".to_owned()))?;
            index.push((*name, Span { offset: self.end + all.len() as u64, length, crc32: crc32fast::hash(bytes) }));
            all.extend_from_slice(bytes);
        }
        self.file.write_all_at(&all, self.end).map_err(StorageFault::io("could not write", &self.path))?;
        self.end += all.len() as u64;
        Ok(index)
    }

    /// Makes everything durable, with the index of the pieces since the last seal.
    pub fn seal(&mut self, pieces: &[(PieceName, Span)]) -> Result<(), StorageFault> {
        let mut index = Vec::with_capacity(pieces.len() * INDEXED + SEAL);
        for (name, Span { offset, length, crc32 }) in pieces {
            index.extend_from_slice(name);
            index.extend_from_slice(&offset.to_be_bytes());
            index.extend_from_slice(&length.to_be_bytes());
            index.extend_from_slice(&crc32.to_be_bytes());
        }
        let count =
            u32::try_from(pieces.len()).map_err(|_| StorageFault::Corrupt("a pack of too many pieces".to_owned()))?;
        index.extend_from_slice(&self.sealed.to_be_bytes());
        index.extend_from_slice(&count.to_be_bytes());
        index.extend_from_slice(&crc32fast::hash(&index).to_be_bytes());
        index.extend_from_slice(SEALED);
        let wrap = || StorageFault::io("could not write", &self.path);
        // Twice, so that a seal never vouches for pieces that a power cut took.
        self.file.sync_data().map_err(wrap())?;
        steps::done("the pieces of a pack are synced");
        self.file.write_all_at(&index, self.end).map_err(wrap())?;
        steps::done("the pack's index is written");
        self.file.sync_data().map_err(wrap())?;
        self.end += index.len() as u64;
        self.sealed = self.end;
        Ok(())
    }
}

/// A seal's index, and the end of the previous seal.
type Seal = (Index, u64);

/// The seal that ends at `end`; `None`: there is none.
fn seal_at(file: &File, end: u64) -> std::io::Result<Option<Seal>> {
    let Some(at) = end.checked_sub(SEAL as u64).filter(|at| *at >= MAGIC.len() as u64) else { return Ok(None) };
    let mut seal = [0; SEAL];
    file.read_exact_at(&mut seal, at)?;
    let number = |from: usize| u32::from_be_bytes([seal[from], seal[from + 1], seal[from + 2], seal[from + 3]]);
    let bytes = u64::from(number(8)) * INDEXED as u64;
    let Some(from) = at.checked_sub(bytes).filter(|from| seal[16..] == *SEALED && *from >= MAGIC.len() as u64) else {
        return Ok(None);
    };
    let before = (u64::from(number(0)) << 32) | u64::from(number(4));
    // Within the file's length.
    let mut index = vec![0; bytes as usize + 12];
    file.read_exact_at(&mut index, from)?;
    if crc32fast::hash(&index) != number(12) || before > from {
        return Ok(None);
    }
    Ok(Some((index.as_chunks::<INDEXED>().0.iter().take(number(8) as usize).map(indexed).collect(), before)))
}

/// The end of the last seal. This is the end of the file, unless a write was interrupted.
fn last_seal(file: &File, length: u64) -> std::io::Result<Option<u64>> {
    if seal_at(file, length)?.is_some() {
        return Ok(Some(length));
    }
    let mut end = length;
    while end >= (MAGIC.len() + SEAL) as u64 {
        let from = end.saturating_sub(SEARCHED);
        // At most SEARCHED.
        let mut bytes = vec![0; (end - from) as usize];
        file.read_exact_at(&mut bytes, from)?;
        let ends = bytes.windows(SEALED.len()).enumerate().rev().filter(|(_, bytes)| *bytes == SEALED);
        for (at, _) in ends {
            let end = from + (at + SEALED.len()) as u64;
            if seal_at(file, end)?.is_some() {
                return Ok(Some(end));
            }
        }
        if from == 0 {
            break;
        }
        // A magic that stands across the border.
        end = from + SEALED.len() as u64 - 1;
    }
    Ok(None)
}

fn indexed(bytes: &[u8; INDEXED]) -> (PieceName, Span) {
    let (mut name, mut offset, mut length, mut crc32) = ([0; 32], [0; 8], [0; 4], [0; 4]);
    name.copy_from_slice(&bytes[..32]);
    offset.copy_from_slice(&bytes[32..40]);
    length.copy_from_slice(&bytes[40..44]);
    crc32.copy_from_slice(&bytes[44..]);
    let span = Span {
        offset: u64::from_be_bytes(offset),
        length: u32::from_be_bytes(length),
        crc32: u32::from_be_bytes(crc32),
    };
    (name, span)
}

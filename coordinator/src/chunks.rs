//! The whole state as one file: a stream of chunks. Backups use this format. So do snapshots, until the group's feature level allows snapshots of
//! pieces.

use std::io::{BufRead, Read, Write};
use std::sync::Arc;

use stockmesh_coordinator_core::{ColdStore, SnapshotChunk, State};

use crate::fault::Fault;
use crate::storage::StorageFault;

/// File of a snapshot that holds the state's chunks.
pub(crate) const STATE_FILE: &str = "state";
/// Largest part of a chunk's frame; a longer part means corruption.
const MAX_CHUNK_BYTES: usize = 64 << 20;

/// File of a snapshot that holds entries of a feed.
pub(crate) fn feed_file(destination: &str) -> String {
    format!("outbox-{}", destination.replace('/', "."))
}

/// Frame: length of name (u32), name, version (u32), checksum (32), length of bytes (u32), bytes. Big-endian.
pub(crate) fn write_chunk(chunk: &SnapshotChunk, out: &mut dyn Write) -> std::io::Result<()> {
    let SnapshotChunk { name, version, checksum, bytes } = chunk;
    let length = |bytes: usize| u32::try_from(bytes).map_err(std::io::Error::other);
    out.write_all(&length(name.len())?.to_be_bytes())?;
    out.write_all(name.as_bytes())?;
    out.write_all(&version.to_be_bytes())?;
    out.write_all(checksum)?;
    out.write_all(&length(bytes.len())?.to_be_bytes())?;
    out.write_all(bytes)
}

/// Reads the state from a snapshot's file. With `cold`, order records can be kept out of memory.
///
/// # Errors
/// I/O and damage.
pub(crate) fn read_state(cold: Option<Arc<dyn ColdStore>>, from: impl Read) -> Result<State, Fault> {
    let mut chunks = ReadChunks::new(from);
    let restored = State::restore_in(cold, &mut chunks);
    if let Some(error) = chunks.error {
        return Err(StorageFault::Corrupt(format!("chunk {} of a snapshot: {error}", chunks.number)).into());
    }
    Ok(restored?)
}

/// Reads a snapshot's chunks one at a time, so the encoded state is never all in memory.
struct ReadChunks<R> {
    file: std::io::BufReader<R>,
    number: u64,
    /// The error that ended the reading early.
    error: Option<std::io::Error>,
}

impl<R: Read> ReadChunks<R> {
    fn new(file: R) -> Self {
        Self { file: std::io::BufReader::with_capacity(256 << 10, file), number: 0, error: None }
    }

    fn read(&mut self) -> std::io::Result<Option<SnapshotChunk>> {
        if self.file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let name = self.read_part()?;
        let mut version = [0; 4];
        self.file.read_exact(&mut version)?;
        let mut checksum = [0; 32];
        self.file.read_exact(&mut checksum)?;
        let bytes = self.read_part()?;
        self.number += 1;
        Ok(Some(SnapshotChunk {
            name: String::from_utf8(name).map_err(std::io::Error::other)?,
            version: u32::from_be_bytes(version),
            checksum,
            bytes: bytes.into(),
        }))
    }

    fn read_part(&mut self) -> std::io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.file.read_exact(&mut length)?;
        let length = u32::from_be_bytes(length) as usize;
        if length > MAX_CHUNK_BYTES {
            return Err(std::io::Error::other("a length is beyond what a chunk holds"));
        }
        let mut bytes = vec![0; length];
        self.file.read_exact(&mut bytes)?;
        Ok(bytes)
    }
}

impl<R: Read> Iterator for ReadChunks<R> {
    type Item = SnapshotChunk;

    fn next(&mut self) -> Option<SnapshotChunk> {
        match self.read() {
            Ok(chunk) => chunk,
            Err(error) => {
                self.error = Some(error);
                None
            }
        }
    }
}

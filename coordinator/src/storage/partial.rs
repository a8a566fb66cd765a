//! A snapshot being written to disk, either taken locally or received from another replica.
//!
//! A received snapshot has a `pieces` stream with the pieces that this replica lacked. Each is sent as its length (u32, big-endian) and its bytes.
//! These pieces go into the piece store. Everything else is kept as files.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError};

use stockmesh_coordinator_core::ColdStore;

use super::gradual::{Gradual, SYNCED_AT_ONCE};
use super::manifest::{Manifest, ManifestFile};
use super::pieces::Pieces;
use super::snapshots::{MANIFEST, Place, ROOT, Snapshots, check_name, names, verify};
use super::sums::Summed;
use super::{StorageFault, steps};

/// Name of the stream of pieces, and of the folder that keeps them.
pub const PIECES: &str = "pieces";
/// Largest piece; a longer piece means corruption. A piece holds a few hundred records, and an order's record is at most about 400 KB.
const MAX_PIECE_BYTES: usize = 128 << 20;

/// A snapshot that is being written or received.
pub struct Partial {
    snapshots: Snapshots,
    folder: PathBuf,
    files: Vec<ManifestFile>,
    /// The file that is being received, with its name and length so far. Files come one after the other.
    open: Option<(String, Gradual, u64)>,
    /// Keep the folder if abandoned half-way, so that a later attempt can resume.
    keep: bool,
    /// For the `pieces` stream: the incomplete piece, and the bytes received so far.
    piece: Vec<u8>,
    taken: u64,
}

/// Received pieces that no local snapshot refers to yet.
#[derive(Debug)]
pub(super) struct Arrived {
    pieces: Arc<Pieces>,
    places: Vec<u64>,
}

impl Arrived {
    pub fn new(pieces: Arc<Pieces>) -> Self {
        Self { pieces, places: Vec::new() }
    }

    pub fn forget(&mut self) {
        self.places.drain(..).for_each(|place| self.pieces.free(place));
    }
}

/// Frames a piece for the `pieces` stream.
#[must_use]
pub fn framed(piece: &[u8]) -> Vec<u8> {
    // A longer piece can't be stored.
    let length = u32::try_from(piece.len()).unwrap_or(u32::MAX);
    [&length.to_be_bytes(), piece].concat()
}

impl Partial {
    pub(super) fn new(snapshots: &Snapshots, folder: PathBuf, keep: bool) -> Self {
        Self { snapshots: snapshots.clone(), folder, files: Vec::new(), open: None, keep, piece: Vec::new(), taken: 0 }
    }

    /// Writes a file with the content that `fill` produces.
    ///
    /// # Errors
    /// I/O.
    pub fn add(
        &mut self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> Result<(), StorageFault>,
    ) -> Result<(), StorageFault> {
        check_name(name)?;
        let path = self.folder.join(name);
        let file = File::create_new(&path).map_err(StorageFault::io("could not create", &path))?;
        let mut summed = Summed::new(std::io::BufWriter::with_capacity(256 << 10, Gradual::new(file)));
        fill(&mut summed)?;
        let (inner, bytes, crc32, sha256) = summed.finish();
        let file =
            inner.into_inner().map_err(|error| StorageFault::io("could not write", &path)(error.into_error()))?;
        file.finish().map_err(StorageFault::io("could not sync", &path))?;
        steps::done("a file is written");
        self.files.push(ManifestFile { name: name.to_owned(), bytes, crc32, sha256 });
        Ok(())
    }

    /// Writes the manifest and completes the snapshot. `manifest.files` is filled in here.
    ///
    /// # Errors
    /// I/O.
    pub fn finish(mut self, mut manifest: Manifest) -> Result<Manifest, StorageFault> {
        manifest.files = std::mem::take(&mut self.files);
        let text = manifest.encode()?;
        let path = self.folder.join(MANIFEST);
        File::create_new(&path)
            .and_then(|mut file| file.write_all(&text).and_then(|()| file.sync_all()))
            .map_err(StorageFault::io("could not write", &path))?;
        steps::done("the manifest is written");
        self.snapshots.publish(&self.folder, manifest.place())?;
        Ok(manifest)
    }

    /// Takes a received piece. Pieces of a file come in order.
    ///
    /// # Errors
    /// I/O, and pieces that don't fit.
    pub fn piece(&mut self, name: &str, offset: u64, data: &[u8], crc32: u32) -> Result<(), StorageFault> {
        check_name(name)?;
        if crc32fast::hash(data) != crc32 {
            return Err(StorageFault::Corrupt(format!("a piece of {name} at {offset} was damaged on the way")));
        }
        if name == PIECES {
            return self.take_pieces(offset, data);
        }
        let path = self.folder.join(name);
        if self.open.as_ref().is_none_or(|(open, _, _)| open != name) {
            self.close()?;
            let file = File::options()
                .create(true)
                .append(true)
                .open(&path)
                .map_err(StorageFault::io("could not create", &path))?;
            let mut length = file.metadata().map_err(StorageFault::io("could not read", &path))?.len();
            if offset == 0 && length > 0 {
                // Sent anew: it is made as it is sent, and need not be the same.
                file.set_len(0).map_err(StorageFault::io("could not cut", &path))?;
                length = 0;
            }
            self.open = Some((name.to_owned(), Gradual::new(file), length));
        }
        let Some((_, file, written)) = &mut self.open else { return Ok(()) };
        if *written != offset {
            return Err(StorageFault::Corrupt(format!("a piece of {name} at {offset} came where {written} is next")));
        }
        file.write_all(data).map_err(StorageFault::io("could not write", &path))?;
        *written += data.len() as u64;
        steps::done("a part of a file came");
        Ok(())
    }

    /// Puts received pieces into the piece store, where they stay for a later attempt.
    fn take_pieces(&mut self, offset: u64, data: &[u8]) -> Result<(), StorageFault> {
        if self.taken != offset {
            return Err(StorageFault::Corrupt(format!("pieces at {offset} came where {} is next", self.taken)));
        }
        self.taken += data.len() as u64;
        self.piece.extend_from_slice(data);
        let mut rest = &self.piece[..];
        while let Some((length, after)) = rest.split_first_chunk() {
            let length = u32::from_be_bytes(*length) as usize;
            if length > MAX_PIECE_BYTES {
                return Err(StorageFault::Corrupt("a piece is longer than any that is written".to_owned()));
            }
            let Some((piece, after)) = after.split_at_checked(length) else { break };
            let pieces = self.snapshots.pieces();
            let stored = pieces.put(piece);
            let stored =
                stored.ok_or_else(|| StorageFault::Corrupt("a piece could not be stored: see the log".to_owned()))?;
            self.snapshots.arrived.lock().unwrap_or_else(PoisonError::into_inner).places.push(stored.place);
            pieces.sync_beyond(SYNCED_AT_ONCE)?;
            steps::done("a piece came");
            rest = after;
        }
        let left = rest.len();
        self.piece.drain(..self.piece.len() - left);
        Ok(())
    }

    fn close(&mut self) -> Result<(), StorageFault> {
        if let Some((name, file, _)) = self.open.take() {
            file.finish().map_err(StorageFault::io("could not sync", &self.folder.join(name)))?;
        }
        Ok(())
    }

    /// Checks and completes a fully received snapshot.
    ///
    /// # Errors
    /// I/O, damage, or a snapshot whose position or group differs from the announcement.
    pub fn finish_received(mut self, place: Place, group: u32) -> Result<Manifest, StorageFault> {
        self.close()?;
        // Files that fail now are of no use to a later attempt.
        self.keep = false;
        for name in names(&self.folder)? {
            // Received before a break, perhaps of the process: synced now.
            let path = self.folder.join(name);
            File::open(&path).and_then(|file| file.sync_all()).map_err(StorageFault::io("could not sync", &path))?;
        }
        let manifest = verify(&self.folder, Some(place))?;
        if manifest.group != group {
            return Err(StorageFault::Corrupt(format!("the snapshot is of group {}, not {group}", manifest.group)));
        }
        if manifest.has(ROOT) {
            let path = self.folder.join(ROOT);
            let needed = self.snapshots.find(&fs::read(&path).map_err(StorageFault::io("could not read", &path))?)?;
            self.snapshots.pieces().seal()?;
            self.snapshots.publish(&self.folder, place)?;
            self.snapshots.keep(place, needed);
        } else {
            self.snapshots.publish(&self.folder, place)?;
        }
        self.snapshots.arrived.lock().unwrap_or_else(PoisonError::into_inner).forget();
        Ok(manifest)
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        // Given up half-way: best effort, because `open` removes what is left.
        if !self.keep
            && self.folder.exists()
            && let Err(error) = fs::remove_dir_all(&self.folder)
        {
            tracing::debug!(folder = %self.folder.display(), %error, "half a snapshot stays until the next start");
        }
    }
}

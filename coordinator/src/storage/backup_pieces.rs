//! The pieces of incremental backups. All backup files in one folder share them.
//!
//! ```text
//!   backups/monday.backup          the root, which names lists of pieces; unacknowledged feed entries
//!   backups/pieces/3f/3fa9…        one piece, named by its SHA-256
//! ```
//!
//! Each piece is a file of its own, so that copying tools transfer only new pieces. Nothing here removes a piece. A piece counts only if its
//! bytes match its name, so an interrupted backup leaves nothing that a later backup would trust.
//! Must not know: the meaning of the bytes, how they are fetched.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::{ColdStore, PieceName, Stored};

use super::sums::hex;
use super::{StorageFault, make_folder};

/// Most pieces in one request to a replica.
pub const PIECES_AT_ONCE: usize = 256;

/// Name of the folder of pieces.
pub const FOLDER: &str = "pieces";

/// The condition of a piece's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Its bytes match its name.
    Intact,
    /// There is no file.
    Missing,
    /// Its bytes differ, or can't be read.
    Damaged,
}

/// The folder of pieces.
#[derive(Clone, Debug)]
pub struct BackupPieces(PathBuf);

impl BackupPieces {
    /// The folder that belongs to a backup file. It need not exist. A symbolic link, such as `latest`, stands for its target.
    #[must_use]
    pub fn beside(backup: &Path) -> Self {
        let target = backup.is_symlink().then(|| backup.canonicalize().ok()).flatten();
        Self(target.as_deref().unwrap_or(backup).with_file_name(FOLDER))
    }

    fn path(&self, name: &PieceName) -> PathBuf {
        self.0.join(hex(&name[..1])).join(hex(name))
    }

    /// Checks a piece with a single read. Between two looks, a concurrent backup could add a missing piece, which would then seem damaged.
    #[must_use]
    pub fn condition(&self, name: &PieceName) -> Condition {
        match fs::read(self.path(name)) {
            Ok(bytes) if Sha256::digest(&bytes)[..] == name[..] => Condition::Intact,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Condition::Missing,
            Ok(_) | Err(_) => Condition::Damaged,
        }
    }

    /// Reads a piece, and checks it against its name.
    ///
    /// # Errors
    /// I/O; a missing or damaged piece.
    pub fn read(&self, name: &PieceName) -> Result<Vec<u8>, StorageFault> {
        let path = self.path(name);
        let problem = match fs::read(&path) {
            Ok(bytes) if Sha256::digest(&bytes)[..] == name[..] => return Ok(bytes),
            Ok(_) => "is damaged: replace it from another copy of the folder",
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                "is missing: an incremental backup needs the whole folder `pieces` beside it"
            }
            Err(error) => return Err(StorageFault::io("could not read", &path)(error)),
        };
        Err(StorageFault::Corrupt(format!("{} {problem}", path.display())))
    }

    /// Stores a piece. It is durable after [`BackupPieces::sync`].
    ///
    /// # Errors
    /// I/O; bytes that don't match the name.
    pub fn write(&self, name: &PieceName, bytes: &[u8]) -> Result<(), StorageFault> {
        if Sha256::digest(bytes)[..] != name[..] {
            return Err(StorageFault::Corrupt(format!("piece {} was damaged on the way", hex(name))));
        }
        let path = self.path(name);
        path.parent().map(make_folder).transpose()?;
        // Renamed into place, so that a concurrent or later backup does not take half a piece for damage.
        let partial = path.with_extension(format!("{:016x}.partial", rand::random::<u64>()));
        let written = fs::write(&partial, bytes).and_then(|()| {
            // A finished backup may rely on the file there, so only durable bytes replace it.
            if path.exists() {
                File::open(&partial)?.sync_all()?;
            }
            fs::rename(&partial, &path)
        });
        if written.is_err() {
            // The first fault counts, not one of the clean-up.
            let _ = fs::remove_file(&partial);
        }
        written.map_err(StorageFault::io("could not write", &path))
    }

    /// Makes all pieces durable, including those of an interrupted backup. One sync of the file system replaces a sync of each file.
    ///
    /// # Errors
    /// I/O.
    pub fn sync(&self) -> Result<(), StorageFault> {
        let synced = File::open(&self.0).and_then(|folder| Ok(nix::unistd::syncfs(folder)?));
        synced.map_err(StorageFault::io("could not sync", &self.0))
    }

    /// The names in a list.
    ///
    /// # Errors
    /// As [`BackupPieces::read`].
    pub fn members(&self, list: &PieceName) -> Result<Vec<PieceName>, StorageFault> {
        Ok(self.read(list)?.as_chunks().0.to_vec())
    }

    /// Checks every piece of these lists, and returns them as a read-only store.
    ///
    /// # Errors
    /// As [`BackupPieces::read`].
    pub fn checked(self, lists: &[PieceName]) -> Result<Arc<dyn ColdStore>, StorageFault> {
        let mut names: BTreeSet<PieceName> = lists.iter().copied().collect();
        for list in lists {
            names.extend(self.members(list)?);
        }
        let mut faults = names.iter().filter_map(|name| self.read(name).err());
        if let Some(first) = faults.next() {
            let (bad, all) = (1 + faults.count(), names.len());
            return Err(StorageFault::Corrupt(format!(
                "{bad} of {all} pieces can't be used. {first}. A new backup into this folder replaces the pieces that it shares"
            )));
        }
        Ok(Arc::new(Checked { folder: self, names: names.into_iter().collect() }))
    }
}

/// The pieces of one backup.
#[derive(Debug)]
struct Checked {
    folder: BackupPieces,
    /// Sorted. A piece's place is its position here.
    names: Vec<PieceName>,
}

impl ColdStore for Checked {
    fn put(&self, _: &[u8]) -> Option<Stored> {
        None
    }

    fn find(&self, name: &PieceName) -> Option<u64> {
        self.names.binary_search(name).ok().map(|place| place as u64)
    }

    fn get(&self, place: u64) -> Vec<u8> {
        self.folder.read(&self.names[place as usize]).unwrap_or_else(|fault| self.unreadable(place, &fault.to_string()))
    }

    fn free(&self, _: u64) {}

    fn unreadable(&self, place: u64, why: &str) -> ! {
        eprintln!("error: piece {} of the backup can't be read: {why}", hex(&self.names[place as usize]));
        std::process::exit(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_piece_that_another_backup_is_adding_never_seems_damaged() {
        let folder = tempfile::tempdir().unwrap();
        let pieces = BackupPieces::beside(&folder.path().join("monday"));
        for bytes in (0..200_u32).map(u32::to_be_bytes) {
            let name = Sha256::digest(bytes).into();
            assert_eq!(pieces.condition(&name), Condition::Missing);
            std::thread::scope(|scope| {
                let other = scope.spawn(|| pieces.write(&name, &bytes).unwrap());
                while !other.is_finished() {
                    assert_ne!(pieces.condition(&name), Condition::Damaged);
                }
            });
            assert_eq!(pieces.condition(&name), Condition::Intact);
        }
    }
}

//! Removes the log's spare files: after a crash, and in a scrub.
//!
//! raft-engine keeps some purged files for reuse, under their old numbers, and deletes the next ones. After a crash, it skips all files before the
//! last gap in the numbers, and never deletes them.

use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::storage::StorageFault;

/// Removes the files before the last gap. The engine must be open, so that the folder is locked.
pub(super) fn remove_skipped(folder: &Path) -> Result<(), StorageFault> {
    let files = numbered(folder)?;
    let mut skipped = files.chunk_by(|one, next| one.0 + 1 == next.0).rev().skip(1).flatten();
    skipped.try_for_each(|(_, path)| std::fs::remove_file(path).map_err(StorageFault::io("could not remove", path)))
}

/// Removes the files before the engine's `first`, unless the engine reuses them meanwhile.
pub(super) fn remove_before(folder: &Path, first: u64) -> Result<(), StorageFault> {
    for (_, path) in numbered(folder)?.iter().filter(|(number, _)| *number < first) {
        // The engine keeps the file open, and so its blocks. It is emptied only once the engine can't rename it, and no start can find it.
        let empty = |file: File| {
            std::fs::remove_file(path)?;
            File::open(folder)?.sync_all()?;
            file.set_len(0)
        };
        if let Err(error) = File::options().write(true).open(path).and_then(empty)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(StorageFault::io("could not remove", path)(error));
        }
    }
    Ok(())
}

/// The files with their numbers, oldest first.
fn numbered(folder: &Path) -> Result<Vec<(u64, PathBuf)>, StorageFault> {
    let listed = || StorageFault::io("could not list", folder);
    let mut files = Vec::new();
    for file in std::fs::read_dir(folder).map_err(listed())? {
        let path = file.map_err(listed())?.path();
        files.extend(number_of(&path).map(|number| (number, path)));
    }
    files.sort_unstable();
    Ok(files)
}

/// The number in a name such as `0000000000000009.raftlog`.
fn number_of(path: &Path) -> Option<u64> {
    let digits = path.file_name()?.to_str()?.strip_suffix(".raftlog")?;
    (digits.len() == 16).then(|| digits.parse().ok())?
}

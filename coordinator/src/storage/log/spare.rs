//! Removes the log's spare files that a crash left behind.
//!
//! raft-engine keeps some purged files for reuse, under their old numbers, and deletes the next ones. After a crash, it skips all files before the
//! last gap in the numbers, and never deletes them.

use std::path::Path;

use crate::storage::StorageFault;

/// Removes the files before the last gap. The engine must be open, so that the folder is locked.
pub(super) fn remove_skipped(folder: &Path) -> Result<(), StorageFault> {
    let listed = || StorageFault::io("could not list", folder);
    let mut files = Vec::new();
    for file in std::fs::read_dir(folder).map_err(listed())? {
        let path = file.map_err(listed())?.path();
        files.extend(number_of(&path).map(|number| (number, path)));
    }
    files.sort_unstable();
    let mut skipped = files.chunk_by(|one, next| one.0 + 1 == next.0).rev().skip(1).flatten();
    skipped.try_for_each(|(_, path)| std::fs::remove_file(path).map_err(StorageFault::io("could not remove", path)))
}

/// The number in a name such as `0000000000000009.raftlog`.
fn number_of(path: &Path) -> Option<u64> {
    let digits = path.file_name()?.to_str()?.strip_suffix(".raftlog")?;
    (digits.len() == 16).then(|| digits.parse().ok())?
}

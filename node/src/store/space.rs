//! Disk space: a ballast file, and a low-water mark below which a node only reads.
//!
//! On a full disk sled fails permanently, and can't even be opened. Writes therefore stop while space is left. If the disk fills up anyway, an
//! operator may delete the ballast file to start the node.
//!
//! Must not know: the content of writes.

use std::io::Write;
use std::path::{Path, PathBuf};

use nix::sys::statvfs::statvfs;

use super::StoreError;
use super::durable::sync_file;

/// Size of the ballast file per store. Opening a store fills its last segment, and writes a snapshot.
pub const BALLAST_BYTES: u64 = 24 * 1024 * 1024;
/// Free space below which a node is read-only.
pub const LOW_WATER_BYTES: u64 = 64 * 1024 * 1024;

/// Returns the free space in bytes.
pub type Gauge = Box<dyn Fn() -> Result<u64, StoreError> + Send + Sync>;

/// Free space on the disk that holds `dir`, for users other than root.
pub fn disk(dir: PathBuf) -> Gauge {
    Box::new(move || {
        let found = statvfs(&dir).map_err(|error| StoreError::file(&dir)(error.into()))?;
        // Both are counts of what a disk has: they fit into 64 bits, and so does their product.
        #[allow(clippy::unnecessary_cast)]
        Ok((found.blocks_available() as u64).saturating_mul(found.fragment_size() as u64))
    })
}

/// Creates the ballast file for `stores` stores, if it is missing and fits on the disk.
///
/// # Errors
/// [`StoreError`].
pub fn keep_ballast(dir: &Path, stores: usize) -> Result<(), StoreError> {
    let path = dir.join("ballast");
    let bytes = BALLAST_BYTES * stores as u64;
    let there = std::fs::metadata(&path).is_ok_and(|found| found.len() >= bytes);
    if there {
        return Ok(());
    }
    if disk(dir.to_owned())()? < LOW_WATER_BYTES + bytes {
        tracing::warn!(file = %path.display(), "the disk has no room for the ballast file: free some");
        return Ok(());
    }
    let zeros = vec![0; 1024 * 1024];
    let write = || {
        let mut file = std::fs::File::create(&path)?;
        for _ in 0..bytes / zeros.len() as u64 {
            file.write_all(&zeros)?;
        }
        Ok(file)
    };
    sync_file(&write().map_err(StoreError::file(&path))?, &path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ballast_is_made_once_and_the_disk_has_some_room() {
        let dir = tempfile::tempdir().unwrap();
        for stores in [1, 1, 2] {
            keep_ballast(dir.path(), stores).unwrap();
            let bytes = std::fs::metadata(dir.path().join("ballast")).unwrap().len();
            assert_eq!(bytes, BALLAST_BYTES * stores as u64);
        }
        assert!(disk(dir.path().to_owned())().unwrap() > 0);
        assert!(disk(dir.path().join("nowhere"))().is_err());
    }
}

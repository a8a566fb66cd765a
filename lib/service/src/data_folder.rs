//! Exclusive use of a data folder: one process at a time.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long to retry a lock that another process holds.
const PATIENCE: Duration = Duration::from_millis(500);

/// A data folder that no other process uses while this value lives.
///
/// Dropping the value removes the folder if it was newly created and is still unused. So a mistyped `data_dir` leaves nothing behind.
#[derive(Debug)]
pub struct DataFolder {
    lock: PathBuf,
    /// Set for a folder that was not there before.
    made: Option<PathBuf>,
    _file: File,
}

/// Why a data folder can't be used.
#[derive(Debug, thiserror::Error)]
pub enum DataFolderError {
    /// Another process uses the folder.
    #[error("another process uses {0}: stop it, or give another data_dir")]
    InUse(PathBuf),
    /// I/O.
    #[error("{path}: {error}")]
    Io {
        /// Folder or lock file.
        path: PathBuf,
        /// The system's error.
        error: io::Error,
    },
}

impl DataFolder {
    /// Creates the folder if it is missing, and locks it with the lock file `file_name`.
    ///
    /// # Errors
    /// See [`DataFolderError`].
    pub fn lock(folder: &Path, file_name: &str) -> Result<Self, DataFolderError> {
        let failed = |path: &Path| {
            let path = path.to_owned();
            move |error| DataFolderError::Io { path, error }
        };
        let made = (!folder.exists()).then(|| folder.to_owned());
        std::fs::create_dir_all(folder).map_err(failed(folder))?;
        let lock = folder.join(file_name);
        let file = File::options().create(true).truncate(false).write(true).open(&lock).map_err(failed(&lock))?;
        // A process that is just ending, or a child between its fork and its program, holds it for a moment.
        let until = Instant::now() + PATIENCE;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(Self { lock, made, _file: file }),
                Err(TryLockError::WouldBlock) if Instant::now() < until => std::thread::sleep(PATIENCE / 50),
                Err(TryLockError::WouldBlock) => return Err(DataFolderError::InUse(folder.to_owned())),
                Err(TryLockError::Error(error)) => return Err(failed(&lock)(error)),
            }
        }
    }
}

impl Drop for DataFolder {
    fn drop(&mut self) {
        let Some(folder) = &self.made else { return };
        let is_unused =
            std::fs::read_dir(folder).is_ok_and(|entries| entries.flatten().all(|entry| entry.path() == self.lock));
        if is_unused {
            // An empty folder that stays does no harm.
            let _ = std::fs::remove_file(&self.lock).and_then(|()| std::fs::remove_dir(folder));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_process_at_a_time_and_nothing_is_left_of_a_folder_without_contents() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("mistyped/node");
        let lock = DataFolder::lock(&folder, "lock").unwrap();
        assert!(matches!(DataFolder::lock(&folder, "lock"), Err(DataFolderError::InUse(in_use)) if in_use == folder));
        assert!(folder.exists(), "a refused lock removes nothing");
        drop(lock);
        assert!(!folder.exists());

        let lock = DataFolder::lock(&folder, "lock").unwrap();
        std::fs::write(folder.join("store"), "kept").unwrap();
        drop(lock);
        assert!(folder.join("store").exists());

        std::fs::remove_file(folder.join("store")).unwrap();
        drop(DataFolder::lock(&folder, "lock").unwrap());
        assert!(folder.exists(), "a folder that people made stays");
    }
}

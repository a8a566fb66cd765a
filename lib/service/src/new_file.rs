//! Writes backups and exports. A file gets its name only when it is complete and durable.
//!
//! Each writer has a temporary file of its own, so commands that overlap can't mix their bytes.
//! Must not know: the content.

use std::fs::{File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::program::Failure;

/// Why a file can't be written.
#[derive(Debug, thiserror::Error)]
pub enum NewFileError {
    /// The name is taken.
    #[error("{0} exists, and is never overwritten: give another name")]
    Exists(PathBuf),
    /// The path names no file.
    #[error("{0} names a folder: add a file name")]
    IsFolder(PathBuf),
    /// The file's folder is missing.
    #[error("the folder {0} does not exist: create it first")]
    NoFolder(PathBuf),
    /// The system's error.
    #[error("{0}: {1}")]
    Io(PathBuf, io::Error),
}

impl From<NewFileError> for Failure {
    fn from(error: NewFileError) -> Self {
        match error {
            NewFileError::Io(..) => Self::other(error.to_string()),
            _ => Self::Usage(error.to_string()),
        }
    }
}

/// A file under a temporary name, `NAME.<random>.partial`. Dropping it removes the file.
#[derive(Debug)]
pub struct NewFile {
    partial: NamedTempFile,
    path: PathBuf,
    replaces: bool,
}

impl NewFile {
    /// Begins a file that must not exist yet.
    ///
    /// # Errors
    /// See [`NewFileError`].
    pub fn create(path: &Path) -> Result<Self, NewFileError> {
        Self::begin(path, false)
    }

    /// Begins a file that replaces any file of its name.
    ///
    /// # Errors
    /// See [`NewFileError`].
    pub fn replacing(path: &Path) -> Result<Self, NewFileError> {
        Self::begin(path, true)
    }

    fn begin(path: &Path, replaces: bool) -> Result<Self, NewFileError> {
        let is_folder = path.is_dir() || path.as_os_str().as_encoded_bytes().ends_with(b"/");
        let name = path.file_name().filter(|_| !is_folder);
        let mut prefix = name.ok_or_else(|| NewFileError::IsFolder(path.to_owned()))?.to_owned();
        if !replaces && path.exists() {
            return Err(NewFileError::Exists(path.to_owned()));
        }
        prefix.push(".");
        // The user's umask decides, as for any other file.
        let mode = Permissions::from_mode(0o666);
        match tempfile::Builder::new().prefix(&prefix).suffix(".partial").permissions(mode).tempfile_in(folder(path)) {
            Ok(partial) => Ok(Self { partial, path: path.to_owned(), replaces }),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(NewFileError::NoFolder(folder(path).to_owned())),
            Err(error) => Err(NewFileError::Io(path.to_owned(), error)),
        }
    }

    /// The temporary path, for checking the content before [`NewFile::finish`].
    #[must_use]
    pub fn partial(&self) -> &Path {
        self.partial.path()
    }

    /// Syncs the file, and gives it its name.
    ///
    /// # Errors
    /// I/O; another writer has taken the name meanwhile.
    pub fn finish(self) -> Result<(), NewFileError> {
        let Self { partial, path, replaces } = self;
        let io = |error| NewFileError::Io(path.clone(), error);
        partial.as_file().sync_all().map_err(io)?;
        let unnamed = if replaces { Some(partial) } else { partial.persist_noclobber(&path).err().map(Into::into) };
        if let Some(partial) = unnamed {
            // Some mounted object stores offer only a rename that replaces.
            if !replaces && path.exists() {
                return Err(NewFileError::Exists(path));
            }
            partial.persist(&path).map_err(|failed| io(failed.error))?;
        }
        // The name survives a crash only once the folder is synced.
        File::open(folder(&path)).and_then(|folder| folder.sync_all()).map_err(io)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.partial.as_file_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn folder(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn overlapping_writers_keep_their_own_bytes_and_the_first_keeps_a_shared_name() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        fs::write(path("day.partial"), "kept").unwrap();
        let [one, two, late] = [("day.1", "one"), ("day.2", "two"), ("day.1", "late")].map(|(name, text)| {
            let mut file = NewFile::create(&path(name)).unwrap();
            file.write_all(text.as_bytes()).unwrap();
            file
        });
        assert!(!path("day.1").exists());
        one.finish().unwrap();
        two.finish().unwrap();
        assert!(matches!(late.finish(), Err(NewFileError::Exists(_))));
        let texts = ["day.1", "day.2", "day.partial"].map(|name| fs::read_to_string(path(name)).unwrap());
        assert_eq!(texts, ["one", "two", "kept"]);
        assert_eq!(dir.path().read_dir().unwrap().count(), 3);
        let mode = |name| fs::metadata(path(name)).unwrap().permissions();
        assert_eq!(mode("day.1"), mode("day.partial"));
    }

    #[test]
    fn only_a_finished_file_replaces_the_old_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ledger.csv");
        fs::write(&path, "old").unwrap();
        NewFile::replacing(&path).unwrap().write_all(b"half").unwrap();
        assert_eq!((fs::read(&path).unwrap(), dir.path().read_dir().unwrap().count()), (b"old".to_vec(), 1));
        let mut file = NewFile::replacing(&path).unwrap();
        file.write_all(b"new").unwrap();
        file.finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[test]
    fn a_wrong_target_is_refused_before_anything_is_written() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("taken"), "").unwrap();
        let cases =
            [("taken", "exists"), ("new/", "names a folder"), (".", "names a folder"), ("new/a", "new does not exist")];
        for (name, reason) in cases {
            let refused = NewFile::create(&dir.path().join(name)).unwrap_err().to_string();
            assert!(refused.contains(reason), "{name}: {refused}");
        }
        assert_eq!(dir.path().read_dir().unwrap().count(), 1);
    }
}

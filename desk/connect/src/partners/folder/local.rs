//! A folder on this machine.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use stockmesh_desk_core::partners::files::Mark;

use super::{FolderError, MAX_BYTES, MAX_FILES, REFUSED, TAKEN};
use crate::partners::settings::Settings;

/// The incoming folder, and the folder for files to the partner.
#[derive(Clone)]
pub struct Local {
    folder: PathBuf,
    out: Option<PathBuf>,
}

fn failed(path: &Path, error: &std::io::Error) -> FolderError {
    FolderError(format!("{}: {error}", path.display()))
}

/// Syncs a folder, so that its file names survive a power cut.
fn sync(folder: &Path) -> Result<(), FolderError> {
    std::fs::File::open(folder).and_then(|folder| folder.sync_all()).map_err(|error| failed(folder, &error))
}

fn write(path: &Path, text: &str) -> Result<(), FolderError> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let partial = folder.join(format!(".{name}.writing"));
    let written = std::fs::File::create(&partial).and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| failed(&partial, &error))?;
    std::fs::rename(&partial, path).map_err(|error| failed(path, &error))?;
    sync(folder)
}

impl Local {
    pub async fn open(settings: &Settings) -> Result<Self, FolderError> {
        let local = Self { folder: PathBuf::from(&settings.folder), out: settings.out.as_ref().map(PathBuf::from) };
        local
            .run(|local| {
                // The folder itself is somebody's to make: a disk that is not mounted looks like one that is missing.
                for below in [TAKEN, REFUSED].map(|name| local.folder.join(name)) {
                    match std::fs::create_dir(&below) {
                        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(failed(&below, &error)),
                        _ => {}
                    }
                }
                Ok(())
            })
            .await?;
        Ok(local)
    }

    /// Runs work with files on a thread of its own.
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, FolderError> + Send + 'static,
    ) -> Result<T, FolderError> {
        let local = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&local)).await;
        done.map_err(|error| FolderError(error.to_string()))?
    }

    pub async fn list(&self) -> Result<BTreeMap<String, Mark>, FolderError> {
        self.run(|local| {
            let wrong = |error: std::io::Error| failed(&local.folder, &error);
            let mut files = BTreeMap::new();
            for entry in std::fs::read_dir(&local.folder).map_err(wrong)? {
                let entry = entry.map_err(wrong)?;
                // Links are no files: a partner must not have the desk read others.
                if !entry.file_type().map_err(wrong)?.is_file() {
                    continue;
                }
                let Ok(about) = entry.metadata() else { continue };
                let changed = about.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
                let changed_ms = changed.map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(i64::MAX));
                let Ok(name) = entry.file_name().into_string() else {
                    return Err(FolderError(format!("the name of {} is no text: rename it", entry.path().display())));
                };
                files.insert(name, (about.len(), changed_ms));
                if files.len() >= MAX_FILES {
                    break;
                }
            }
            Ok(files)
        })
        .await
    }

    pub async fn read(&self, path: &str) -> Result<Option<Vec<u8>>, FolderError> {
        let path = self.folder.join(path);
        self.run(move |_| {
            match std::fs::symlink_metadata(&path) {
                Ok(about) if about.is_file() => {}
                Ok(_) => return Ok(None),
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
                Err(error) => return Err(failed(&path, &error)),
            }
            let mut bytes = Vec::new();
            let read = std::fs::File::open(&path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes));
            read.map_err(|error| failed(&path, &error))?;
            Ok(Some(bytes))
        })
        .await
    }

    pub async fn rename(&self, from: &str, to: &str) -> Result<bool, FolderError> {
        let (from, to) = (self.folder.join(from), self.folder.join(to));
        self.run(move |local| {
            let is_there = |path: &Path| path.symlink_metadata().is_ok();
            match (is_there(&from), is_there(&to)) {
                (_, true) => Ok(true),
                (true, false) => {
                    std::fs::rename(&from, &to).map_err(|error| failed(&from, &error))?;
                    to.parent().map_or(Ok(()), sync)?;
                    sync(&local.folder)?;
                    Ok(true)
                }
                (false, false) => Ok(false),
            }
        })
        .await
    }

    pub async fn note(&self, path: &str, text: &str) -> Result<(), FolderError> {
        let (path, text) = (self.folder.join(path), text.to_owned());
        self.run(move |_| write(&path, &text)).await
    }

    pub async fn give(&self, name: &str, text: &str) -> Result<(), FolderError> {
        let (name, text) = (name.to_owned(), text.to_owned());
        self.run(move |local| match &local.out {
            Some(out) => write(&out.join(name), &text),
            None => Err(super::nowhere()),
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn files_are_moved_once_and_never_over_others() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("out");
        std::fs::create_dir(&out).unwrap();
        std::fs::write(dir.path().join("a.edi"), "ISA").unwrap();
        std::os::unix::fs::symlink("/etc/hostname", dir.path().join("link.edi")).unwrap();
        let local = Local { folder: dir.path().to_owned(), out: Some(out.clone()) };
        std::fs::create_dir(dir.path().join(TAKEN)).unwrap();
        assert_eq!(local.list().await.unwrap().keys().collect::<Vec<_>>(), ["a.edi"], "links and folders are no files");
        assert_eq!(local.rename("a.edi", "taken/1").await, Ok(true));
        assert_eq!(local.rename("a.edi", "taken/1").await, Ok(true), "a crash came between moving and noting it");
        assert_eq!(local.rename("b.edi", "taken/2").await, Ok(false));
        std::fs::write(dir.path().join("a.edi"), "other").unwrap();
        assert_eq!(local.rename("a.edi", "taken/1").await, Ok(true), "another file has the name since");
        assert_eq!(local.read("a.edi").await.unwrap().unwrap(), b"other");
        assert_eq!(local.read("taken/1").await.unwrap().unwrap(), b"ISA");
        assert_eq!((local.read("taken/9").await, local.read("link.edi").await), (Ok(None), Ok(None)));
        local.give("940-1.edi", "one").await.unwrap();
        local.give("940-1.edi", "two").await.unwrap();
        let names: Vec<_> = std::fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(
            (names, std::fs::read_to_string(out.join("940-1.edi")).unwrap().as_str()),
            (vec!["940-1.edi".into()], "two")
        );
    }
}

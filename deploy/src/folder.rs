//! The folder of a business: the place of each file, its lock, and atomic writes.
//!
//! Must not know: the content of the files.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use stockmesh_service::{DataFolder, DataFolderError, secret_file};

pub(crate) const LOCK: &str = "launcher.lock";
pub(crate) const OWNER_LINK: &str = "owner-link";
pub(crate) const OVERRIDES: &str = "settings";
pub(crate) const RECOVERY: &str = "recovery";
pub(crate) const RESTORE_LOG: &str = "restore-log";

/// Absolute path of a business's folder.
#[derive(Clone, Debug)]
pub struct Folder(PathBuf);

impl Folder {
    /// Names a folder, which need not exist.
    ///
    /// # Errors
    /// An empty path, or one that settings files can't hold.
    pub fn new(path: &Path) -> anyhow::Result<Self> {
        let path = std::path::absolute(path).context("the folder has no usable name")?;
        anyhow::ensure!(path.to_str().is_some(), "the name of {} is not UTF-8", path.display());
        Ok(Self(path))
    }

    /// Creates the folder if it is missing, and keeps other launchers out while the result lives. A new folder that stays empty is removed again.
    ///
    /// # Errors
    /// Another launcher runs there, or the folder can't be written.
    pub fn lock(&self) -> anyhow::Result<DataFolder> {
        let is_new = !self.0.exists();
        let lock = DataFolder::lock(&self.0, LOCK).map_err(|error| match error {
            DataFolderError::InUse(path) => anyhow::anyhow!("Stockmesh already runs in {}", path.display()),
            error @ DataFolderError::Io { .. } => error.into(),
        })?;
        if is_new {
            fs::set_permissions(&self.0, fs::Permissions::from_mode(0o700))?;
        }
        Ok(lock)
    }

    /// The folder itself.
    #[must_use]
    pub fn root(&self) -> &Path {
        &self.0
    }

    /// The stored [`Business`](crate::business::Business).
    #[must_use]
    pub fn state(&self) -> PathBuf {
        self.0.join("business.json")
    }

    /// The token of the first owner's link. The desk deletes it once it is used.
    #[must_use]
    pub fn owner_link(&self) -> PathBuf {
        self.0.join(OWNER_LINK)
    }

    /// The operator's own files, which the launcher only reads.
    #[must_use]
    pub fn overrides(&self) -> PathBuf {
        self.0.join(OVERRIDES)
    }

    /// The generated settings of a process.
    #[must_use]
    pub fn config(&self, process: &str) -> PathBuf {
        self.0.join("config").join(format!("{process}.toml"))
    }

    /// The data folder of a process.
    #[must_use]
    pub fn data(&self, process: &str) -> PathBuf {
        self.0.join("data").join(process)
    }

    /// All that a restore must not wind back: finance's arrivals, and the desk's lists and log. No backup holds or replaces it.
    #[must_use]
    pub fn restore_log(&self) -> PathBuf {
        self.0.join(RESTORE_LOG)
    }

    /// Finance's part of the restore log.
    #[must_use]
    pub fn arrivals(&self) -> PathBuf {
        self.restore_log().join("finance")
    }

    /// Generated files with passwords and API keys.
    #[must_use]
    pub fn secrets(&self) -> PathBuf {
        self.0.join("secrets")
    }

    /// The authority that signs services, with its certificates.
    #[must_use]
    pub fn certificates(&self) -> PathBuf {
        self.0.join("certificates")
    }

    /// The authority that signs pages. Browsers trust it, so it must not be the one of the services.
    #[must_use]
    pub fn page_certificates(&self) -> PathBuf {
        self.certificates().join("pages")
    }
}

pub(crate) fn make_private(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)
}

/// Reads a text file; `None`: it does not exist.
///
/// # Errors
/// Any other failure, with the file's name.
pub fn read(path: &Path) -> anyhow::Result<Option<String>> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => text.map(Some).with_context(|| format!("{} can't be read", path.display())),
    }
}

/// Writes a file that only its owner can read. A power cut leaves the old content or the new.
///
/// # Errors
/// The system's error, with the file's name.
pub fn write(path: &Path, content: &str) -> anyhow::Result<()> {
    write_bytes(path, content.as_bytes())
}

pub(crate) fn write_bytes(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    let written = path.parent().map_or(Ok(()), make_private).and_then(|()| secret_file::replace(path, content));
    written.with_context(|| format!("{} can't be written", path.display()))
}

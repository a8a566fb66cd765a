//! Folders of partners, on this machine or another. The desk opens a folder anew for each poll (a "visit").
//!
//! Files are moved, never deleted: ingested files to `taken`, refused files to `refused`. An outgoing file is first written under a hidden name, so
//! that nobody reads a partial file.
//!
//! Must not know: the content of files.

mod local;
mod packets;
mod sftp;

use std::collections::BTreeMap;

use stockmesh_desk_core::partners::files::Mark;

use super::settings::Settings;
use local::Local;
use sftp::Sftp;
pub use sftp::unknown_keys;

/// Maximum size of an ingested file, bytes.
pub const MAX_BYTES: u64 = 64 * 1024 * 1024;
/// Maximum files per poll; the rest wait for the next poll.
pub const MAX_FILES: usize = 1_000;
/// Folder of taken files.
pub const TAKEN: &str = "taken";
/// Folder of refused files.
pub const REFUSED: &str = "refused";

/// A human-readable reason why a folder can't be used now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct FolderError(pub String);

/// A folder that is visited.
pub enum Visit {
    /// On this machine.
    Local(Local),
    /// On another.
    Sftp(Box<Sftp>),
}

/// Opens the folder of a partner.
///
/// # Errors
/// It can't be reached.
pub async fn visit(settings: &Settings) -> Result<Visit, FolderError> {
    match &settings.sftp {
        None => Local::open(settings).await.map(Visit::Local),
        Some(server) => Sftp::open(settings, server).await.map(|sftp| Visit::Sftp(Box::new(sftp))),
    }
}

/// The error for writing to a partner that has no outgoing folder.
fn nowhere() -> FolderError {
    FolderError("the settings name no folder for files to them: add `out`".to_owned())
}

impl Visit {
    /// Fails unless the folder can be listed, and the one for files to the partner is there. Writes nothing, because a partner may fetch any file.
    pub async fn check(&self) -> Result<(), FolderError> {
        self.list().await?;
        match self {
            Self::Local(_) => Ok(()),
            Self::Sftp(sftp) => sftp.check_out().await,
        }
    }

    /// Files that lie in the folder, with size and time.
    pub async fn list(&self) -> Result<BTreeMap<String, Mark>, FolderError> {
        match self {
            Self::Local(local) => local.list().await,
            Self::Sftp(sftp) => sftp.list().await,
        }
    }

    /// Content of a file below the folder; `None`: it is not there.
    pub async fn read(&self, path: &str) -> Result<Option<Vec<u8>>, FolderError> {
        match self {
            Self::Local(local) => local.read(path).await,
            Self::Sftp(sftp) => sftp.read(path).await,
        }
    }

    /// Moves a file within the folder to a unique name; `false`: neither name exists. If the target exists, the file was already moved.
    pub async fn rename(&self, from: &str, to: &str) -> Result<bool, FolderError> {
        match self {
            Self::Local(local) => local.rename(from, to).await,
            Self::Sftp(sftp) => sftp.rename(from, to).await,
        }
    }

    /// Writes a text file beside the files in the folder, replacing any file of that name.
    pub async fn note(&self, path: &str, text: &str) -> Result<(), FolderError> {
        match self {
            Self::Local(local) => local.note(path, text).await,
            Self::Sftp(sftp) => sftp.note(path, text).await,
        }
    }

    /// Writes a file for the partner atomically, replacing any file of that name.
    pub async fn give(&self, name: &str, text: &str) -> Result<(), FolderError> {
        match self {
            Self::Local(local) => local.give(name, text).await,
            Self::Sftp(sftp) => sftp.give(name, text).await,
        }
    }
}

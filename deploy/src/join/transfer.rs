//! Sends the data folder of a stopped node to another machine: for each file or folder an entry, and then a file's bytes.
//!
//! Must not know: the content of the files, or who owns the site.

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use tokio::fs::{self, File};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

use super::channel::{self, SILENCE};
use crate::folder::make_private;

/// Files that a node makes anew for its own machine.
const LEFT_OUT: [&str; 2] = ["lock", "ballast"];
const CHUNK_BYTES: usize = 256 * 1024;

#[derive(Serialize, Deserialize)]
enum Entry {
    Folder(PathBuf),
    File(PathBuf, u64),
    End,
}

/// Limits the silence, not the whole time, so that a large store can cross a slow link.
async fn copy(
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    bytes: u64,
) -> anyhow::Result<()> {
    let (mut from, mut chunk) = (from.take(bytes), vec![0; CHUNK_BYTES]);
    while from.limit() > 0 {
        let read = timeout(SILENCE, from.read(&mut chunk)).await.context("the link is stalled")??;
        anyhow::ensure!(read > 0, "a file ended early");
        timeout(SILENCE, to.write_all(&chunk[..read])).await.context("the link is stalled")??;
    }
    Ok(timeout(SILENCE, to.flush()).await.context("the link is stalled")??)
}

pub(super) async fn send(stream: &mut (impl AsyncWrite + Unpin), root: &Path) -> anyhow::Result<()> {
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        let mut entries = fs::read_dir(root.join(&folder)).await?;
        while let Some(entry) = entries.next_entry().await? {
            let (path, metadata) = (folder.join(entry.file_name()), fs::metadata(entry.path()).await?);
            if metadata.is_dir() {
                channel::send(stream, &Entry::Folder(path.clone())).await?;
                folders.push(path);
            } else if !LEFT_OUT.iter().any(|name| path == Path::new(name)) {
                channel::send(stream, &Entry::File(path, metadata.len())).await?;
                let mut file = File::open(entry.path()).await?;
                copy(&mut file, stream, metadata.len()).await?;
            }
        }
    }
    channel::send(stream, &Entry::End).await
}

/// Replaces `root`. On success, everything is on the disk.
pub(super) async fn receive(stream: &mut (impl AsyncRead + Unpin), root: &Path) -> anyhow::Result<()> {
    discard(root)?;
    make_private(root)?;
    let within = |path: &Path| {
        let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
        is_inside.then(|| root.join(path)).with_context(|| format!("{} is outside the site's folder", path.display()))
    };
    // The root, `data`, and the machine's folder.
    let mut folders: Vec<PathBuf> = root.ancestors().take(3).map(Path::to_owned).collect();
    loop {
        match channel::receive::<Entry>(stream).await? {
            Entry::Folder(path) => {
                let folder = within(&path)?;
                make_private(&folder)?;
                folders.push(folder);
            }
            Entry::File(path, bytes) => {
                let mut file =
                    fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(within(&path)?).await?;
                copy(stream, &mut file, bytes).await?;
                file.sync_all().await?;
            }
            Entry::End => break,
        }
    }
    for folder in folders {
        File::open(folder).await?.sync_all().await?;
    }
    Ok(())
}

/// Removes a folder that may not exist.
pub(super) fn discard(folder: &Path) -> std::io::Result<()> {
    std::fs::remove_dir_all(folder)
        .or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

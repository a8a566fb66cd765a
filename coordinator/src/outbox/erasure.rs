//! Rewrites the feeds' files without erased words. A changed entry is [sealed] with its original hash, so readers, peers and a replay see the same
//! chain.
//!
//! A seal makes an entry longer, so a synced copy replaces the whole file. Copies are written to the folder of kept entries, where a start removes
//! any leftover. Must not know: which words are erased.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use stockmesh_coordinator_core::FeedStanding;
use stockmesh_proto::entry::Head;
use stockmesh_types::chain::sealed;

use super::batch::Batch;
use super::destination::sync_files;
use super::kept::{Kept, remove};
use super::segment::{HEADER, Records, Segment, head_of};
use super::{Outbox, OutboxFault, Pin, Shared, lock};
use crate::storage::{StorageFault, steps, sync_folder};

/// Files of one step.
const FILES_AT_ONCE: usize = 16;

/// The files that are left to rewrite.
pub(crate) struct Erasure {
    /// Keeps acknowledgements from moving the files.
    _pin: Pin,
    files: Vec<FeedFile>,
}

struct FeedFile {
    path: PathBuf,
    standing: FeedStanding,
    kept: Arc<Kept>,
    /// `None`: it is a kept file.
    live: Option<Shared>,
}

impl Outbox {
    /// Lists the closed files of these feeds. Entries after a standing's head will stay as they are: a replay may not have reached them yet.
    pub(crate) fn begin_erasure(self: &Arc<Self>, standings: Vec<FeedStanding>) -> Result<Erasure, OutboxFault> {
        let mut erasure = Erasure { _pin: self.pin(), files: Vec::new() };
        for standing in standings {
            let shared = self.feed(&standing.feed.destination)?;
            let feed = lock(&shared);
            let Some(kept) = self.kept(&standing.feed.destination)? else { continue };
            let file = |path, live| FeedFile { path, standing: standing.clone(), kept: kept.clone(), live };
            erasure.files.extend(kept.paths().into_iter().map(|path| file(path, None)));
            erasure.files.extend(feed.closed_paths().map(|path| file(path, Some(shared.clone()))));
        }
        Ok(erasure)
    }
}

impl Erasure {
    /// Rewrites the next files, and returns whether they were the last. `erase` gives an entry's new body; `None`: it stays.
    pub(crate) fn step(&mut self, erase: &dyn Fn(&[u8]) -> Option<Vec<u8>>) -> Result<bool, StorageFault> {
        for file in self.files.split_off(self.files.len().saturating_sub(FILES_AT_ONCE)) {
            match file.read(erase) {
                Ok(None) => {}
                Ok(Some((base, entries))) => file.replace(base, &entries)?,
                // An installed snapshot has moved it, and another scrub follows that.
                Err(_) if !file.path.exists() => {}
                Err(StorageFault::Corrupt(_)) if file.live.is_none() => file.kept.discard(&file.path)?,
                Err(fault) => return Err(fault),
            }
        }
        Ok(self.files.is_empty())
    }
}

impl FeedFile {
    /// The file's base, and its entries after the erasure; `None`: none changes.
    fn read(&self, erase: &dyn Fn(&[u8]) -> Option<Vec<u8>>) -> Result<Option<(Head, Batch)>, StorageFault> {
        let (path, FeedStanding { feed, head, .. }) = (&self.path, &self.standing);
        let unread = || StorageFault::io("could not read", path);
        let damaged = || StorageFault::Corrupt(format!("{} is damaged", path.display()));
        let base = Segment::base_of(path)?.ok_or_else(damaged)?;
        let file = File::open(path).map_err(unread())?;
        let (mut at, length) = (HEADER as u64, file.metadata().map_err(unread())?.len());
        let (mut records, mut entries, mut is_changed) = (Records::new(&file, at, length), Batch::default(), false);
        while at < length {
            let (entry, _, end) = records.next().map_err(unread())?.ok_or_else(damaged)?;
            let previous = entries.head().unwrap_or(base).hash;
            let erased = (entry.seq <= head.seq).then(|| erase(&entry.body)).flatten();
            let erased = erased.map(|new| sealed(&previous, feed, entry.seq, &entry.body, |body| *body = new));
            entries.push(head_of(&entry).ok_or_else(damaged)?, erased.as_deref().unwrap_or(&entry.body));
            is_changed |= erased.is_some();
            at = end;
        }
        Ok(is_changed.then_some((base, entries)))
    }

    fn replace(&self, base: Head, entries: &Batch) -> Result<(), StorageFault> {
        let mut copy = Segment::create(self.kept.folder(), base)?;
        let temporary = copy.path().to_owned();
        let replaced = copy.append(entries).and_then(|()| {
            sync_files(std::slice::from_ref(&temporary))?;
            steps::done("a feed's file is copied");
            match &self.live {
                Some(feed) => lock(feed).swap(&self.path, copy),
                None => self.kept.swap(&self.path, copy),
            }
        });
        // The copy is left after a failure, or if its original has gone.
        replaced.and(remove(&temporary))?;
        steps::done("a feed's file is replaced");
        sync_folder(self.path.parent().unwrap_or(Path::new(".")))
    }
}

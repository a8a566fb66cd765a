//! The feed to one destination: its segments, in order, and the entries that are not in a file yet.
//!
//! The latest entries are buffered in memory until they are worth a write. A file is thus opened once for a few hundred entries, not for each
//! batch. A consumer that keeps up is served from memory.

use std::collections::VecDeque;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::ChainHash;
use tokio::sync::watch;

use super::OutboxFault;
use super::batch::Batch;
use super::segment::{Found, Records, Segment, put_record};
use crate::storage::{StorageFault, make_folder};

/// A segment of this size is followed by a new one: an acknowledgement takes away whole segments.
pub(super) const SEGMENT_BYTES: u64 = 4 << 20;
/// Bytes of a feed that the kernel may hold back, about: the log's sync can have to wait for them.
const SYNCED_AT_ONCE: u64 = 1 << 20;
const VERIFY_BYTES: usize = 256 << 10;
/// Entries with this many bytes are written.
const WRITE_BYTES: usize = 64 << 10;
const EXPORT_HEADER: usize = 40;

pub(super) struct Destination {
    name: String,
    folder: PathBuf,
    /// Never empty: the last one is appended to.
    segments: VecDeque<Segment>,
    /// Appended, not yet in the file.
    pending: Batch,
    /// Files, latest first, that were written since they were last synced.
    unsynced: usize,
    /// Bytes written to the last one since somebody was asked to sync it.
    behind: u64,
    /// Positions of entries that are being regenerated, read ahead.
    verify: VecDeque<Head>,
    head: watch::Sender<u64>,
}

impl Destination {
    /// Opens the folder, or makes it with a feed that has no entry. Everything up to entry `durable` was synced once: of files that end
    /// before it only the beginning is read.
    pub(super) fn open(name: &str, folder: PathBuf, durable: u64) -> Result<Self, OutboxFault> {
        make_folder(&folder)?;
        let mut segments = VecDeque::new();
        let mut paths: Vec<PathBuf> = std::fs::read_dir(&folder)
            .and_then(|files| files.map(|file| file.map(|file| file.path())).collect())
            .map_err(StorageFault::io("could not list", &folder))?;
        paths.sort();
        let (mut good, mut believed) = (0, 0);
        for path in &paths {
            let next = paths.get(good + 1).map(|next| Segment::base_of(next)).transpose()?.flatten();
            let found = match next.filter(|next| next.seq <= durable) {
                Some(head) => {
                    believed += 1;
                    Segment::believe(path, head)?
                }
                None => Segment::open(path)?,
            };
            match found {
                Found::Segment(segment)
                    if segments.back().is_none_or(|before: &Segment| before.head == segment.base) =>
                {
                    segments.push_back(segment);
                }
                _ => break,
            }
            good += 1;
        }
        remove_damaged(&paths[good..])?;
        if segments.is_empty() {
            segments.push_back(Segment::create(&folder, Head::START)?);
        }
        let mut destination = Self {
            name: name.to_owned(),
            folder,
            segments,
            pending: Batch::default(),
            unsynced: 0,
            behind: 0,
            verify: VecDeque::new(),
            head: watch::channel(0).0,
        };
        destination.unsynced = destination.segments.len().saturating_sub(believed);
        destination.announce();
        sync_files(&destination.take_unsynced()?)?;
        Ok(destination)
    }

    pub(super) fn watch(&self) -> watch::Receiver<u64> {
        self.head.subscribe()
    }

    /// The last entry that readers can see.
    pub(super) fn head(&self) -> Head {
        self.pending.head().unwrap_or(self.last().head)
    }

    /// Bytes of entries that are not in a file yet.
    pub(super) fn pending_bytes(&self) -> usize {
        self.pending.records().len()
    }

    /// Position before the oldest entry that is kept.
    pub(super) fn tail(&self) -> Head {
        // Never empty, see the field.
        self.segments.front().map_or(Head::START, |segment| segment.base)
    }

    /// Takes an entry that `apply` emitted: the next one, or one that is being made again by replaying the log.
    pub(super) fn append(&mut self, entry: &FeedEntry) -> Result<(), OutboxFault> {
        let hash = ChainHash::from_bytes(&entry.hash)
            .ok_or_else(|| StorageFault::Corrupt(format!("an entry to {} without a hash", self.name)))?;
        let head = self.head();
        if entry.seq == head.seq + 1 {
            self.pending.push(entry, Head { seq: entry.seq, hash });
            return Ok(());
        }
        if entry.seq > head.seq {
            return Err(OutboxFault::Gap { destination: self.name.clone(), head: head.seq, got: entry.seq });
        }
        if entry.seq <= self.tail().seq {
            // Deleted, because a later log entry acknowledges it.
            return Ok(());
        }
        let stored = self.stored_hash(entry.seq)?;
        if stored == hash {
            return Ok(());
        }
        Err(OutboxFault::Diverged { destination: self.name.clone(), seq: entry.seq })
    }

    fn stored_hash(&mut self, seq: u64) -> Result<ChainHash, OutboxFault> {
        while self.verify.front().is_some_and(|head| head.seq < seq) {
            self.verify.pop_front();
        }
        if self.verify.front().is_none_or(|head| head.seq != seq) {
            self.verify = self
                .read(seq - 1, VERIFY_BYTES)?
                .iter()
                .filter_map(|entry| Some(Head { seq: entry.seq, hash: ChainHash::from_bytes(&entry.hash)? }))
                .collect();
        }
        match self.verify.front() {
            Some(head) if head.seq == seq => Ok(head.hash),
            _ => Err(StorageFault::Corrupt(format!("entry {seq} to {} can't be read back", self.name)).into()),
        }
    }

    /// Makes appended entries visible to readers, and writes them when there are enough, or when it `must`.
    pub(super) fn flush(&mut self, must: bool) -> Result<(), OutboxFault> {
        if must || self.pending_bytes() >= WRITE_BYTES {
            self.write()?;
        }
        self.announce();
        Ok(())
    }

    /// Puts everything into files.
    pub(super) fn write(&mut self) -> Result<(), OutboxFault> {
        if self.pending.head().is_none() {
            return Ok(());
        }
        if self.last().bytes >= SEGMENT_BYTES {
            let base = self.last().head;
            self.segments.push_back(Segment::create(&self.folder, base)?);
            self.unsynced += 1;
        }
        let pending = std::mem::take(&mut self.pending);
        self.last_mut().append(&pending)?;
        self.unsynced = self.unsynced.max(1);
        self.behind += pending.records().len() as u64;
        Ok(())
    }

    /// The last file, when so much was written to it that it should be synced before there is more.
    pub(super) fn take_behind(&mut self) -> Option<PathBuf> {
        if self.behind < SYNCED_AT_ONCE {
            return None;
        }
        self.behind = 0;
        Some(self.last().path().to_owned())
    }

    /// Files to be synced, with their folder last, for everything up to now to be durable. Not synced here: nobody should wait
    /// for a disk to append or to read.
    pub(super) fn take_unsynced(&mut self) -> Result<Vec<PathBuf>, OutboxFault> {
        self.write()?;
        let unsynced = std::mem::take(&mut self.unsynced);
        let mut paths: Vec<PathBuf> =
            self.segments.iter().rev().take(unsynced).map(|segment| segment.path().to_owned()).collect();
        if !paths.is_empty() {
            paths.push(self.folder.clone());
        }
        Ok(paths)
    }

    /// Entries after `after`, until they have `max_bytes`; at least one, if there is one.
    pub(super) fn read(&self, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, OutboxFault> {
        if after < self.tail().seq {
            return Err(OutboxFault::Gone { destination: self.name.clone(), after, tail: self.tail().seq });
        }
        let at = self.segments.partition_point(|segment| segment.head.seq <= after);
        if let Some(segment) = self.segments.get(at) {
            return Ok(segment.read(after, max_bytes)?);
        }
        Ok(self.pending.read(after, max_bytes))
    }

    /// The position of entry `seq`; `None` when it is not kept.
    pub(super) fn position(&self, seq: u64) -> Result<Option<Head>, OutboxFault> {
        if let Some(segment) = self.segments.iter().find(|segment| segment.base.seq == seq) {
            return Ok(Some(segment.base));
        }
        if let Some(position) = self.pending.position(seq) {
            return Ok(Some(position));
        }
        if seq == self.last().head.seq {
            return Ok(Some(self.last().head));
        }
        if seq <= self.tail().seq || seq > self.head().seq {
            return Ok(None);
        }
        let entries = self.read(seq - 1, 0)?;
        let hash = entries.first().and_then(|entry| ChainHash::from_bytes(&entry.hash));
        Ok(hash.map(|hash| Head { seq, hash }))
    }

    /// Gives up segments that the consumer has as a whole. Their files stay.
    pub(super) fn take_acknowledged(&mut self, seq: u64) -> Vec<Segment> {
        let whole = self.segments.partition_point(|segment| segment.head.seq <= seq);
        self.segments.drain(..whole.min(self.segments.len() - 1)).collect()
    }

    /// The segment that has this entry.
    pub(super) fn segment_with(&self, seq: u64) -> Option<&Segment> {
        self.segments.iter().find(|segment| segment.base.seq < seq && seq <= segment.head.seq)
    }

    /// Where an export for somebody who has everything up to `after` begins.
    pub(super) fn export_base(&self, after: Head) -> Head {
        // A tail beyond `after`: deleted, because a later log entry acknowledges it.
        if self.tail().seq > after.seq { self.tail() } else { after }
    }

    /// The next records of an export, of entries `at+1..=up_to`, and the last entry's number; `None` at the end.
    pub(super) fn export_piece(&self, at: u64, up_to: u64) -> Result<Option<(Vec<u8>, u64)>, OutboxFault> {
        let entries = if at < up_to { self.read(at, VERIFY_BYTES)? } else { Vec::new() };
        let mut buffer = Vec::new();
        for entry in entries.iter().filter(|entry| entry.seq <= up_to) {
            put_record(entry, &mut buffer);
        }
        Ok(entries.last().map(|last| (buffer, last.seq)))
    }

    /// Gives everything up to `retire`, and takes over what [`super::Outbox::export`] wrote, which must end at `head`. Nothing was
    /// written when everything up to `head` is acknowledged.
    pub(super) fn replace(
        &mut self,
        exported: Option<&File>,
        head: Head,
        retire: impl FnOnce(Vec<Segment>) -> Result<(), StorageFault>,
    ) -> Result<(), OutboxFault> {
        let base = match exported {
            Some(file) => self.exported_base(file, head)?,
            None => head,
        };
        self.write()?;
        retire(std::mem::take(&mut self.segments).into())?;
        self.verify.clear();
        self.segments.push_back(Segment::create(&self.folder, base)?);
        self.unsynced = 1;
        if let Some(file) = exported {
            let wrap = || StorageFault::io("could not read the snapshot of", &self.folder);
            let length = file.metadata().map_err(wrap())?.len();
            let mut records = Records::new(file, EXPORT_HEADER as u64, length);
            while let Some((entry, _, _)) = records.next().map_err(StorageFault::io("could not read", &self.folder))? {
                self.append(&entry)?;
                if self.pending_bytes() >= WRITE_BYTES {
                    self.write()?;
                }
            }
        }
        if self.head() != head {
            return Err(self.unreadable(head));
        }
        self.announce();
        Ok(sync_files(&self.take_unsynced()?)?)
    }

    fn exported_base(&self, exported: &File, head: Head) -> Result<Head, OutboxFault> {
        let mut position = [0; EXPORT_HEADER];
        exported
            .read_exact_at(&mut position, 0)
            .map_err(StorageFault::io("could not read the snapshot of", &self.folder))?;
        let (seq, hash) = position.split_at(8);
        match (<[u8; 8]>::try_from(seq), ChainHash::from_bytes(hash)) {
            (Ok(seq), Some(hash)) => Ok(Head { seq: u64::from_be_bytes(seq), hash }),
            _ => Err(self.unreadable(head)),
        }
    }

    fn unreadable(&self, head: Head) -> OutboxFault {
        StorageFault::Corrupt(format!(
            "the snapshot's entries to {} end at {}, and its state says {}",
            self.name,
            self.head().seq,
            head.seq
        ))
        .into()
    }

    fn announce(&self) {
        self.head.send_replace(self.head().seq);
    }

    fn last(&self) -> &Segment {
        self.segments.back().expect("an outbox always has a segment: it begins with one, and keeps the last")
    }

    fn last_mut(&mut self) -> &mut Segment {
        self.segments.back_mut().expect("an outbox always has a segment: it begins with one, and keeps the last")
    }
}

/// Syncs files and folders. One that is gone was deleted or replaced since: nobody needs it.
pub(super) fn sync_files(paths: &[PathBuf]) -> Result<(), StorageFault> {
    for path in paths {
        match File::open(path).and_then(|file| file.sync_all()) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(StorageFault::io("could not sync", path)(error));
            }
            Ok(()) | Err(_) => {}
        }
    }
    Ok(())
}

/// Removes the first file that is damaged or does not continue the one before, and all that follow it: they are made again
/// from the log, or from the snapshot. Kept, later ones would pass for a feed that was acknowledged up to where they begin.
fn remove_damaged(paths: &[PathBuf]) -> Result<(), StorageFault> {
    let Some(first) = paths.first() else { return Ok(()) };
    if paths.len() == 1 {
        tracing::info!(file = %first.display(), "removed an outbox file that was being made");
    } else {
        tracing::warn!(file = %first.display(), files = paths.len(), "removed a damaged outbox file and those after it");
    }
    // The last one first: should this be interrupted, the damage still stands before the remaining files.
    for path in paths.iter().rev() {
        std::fs::remove_file(path).map_err(StorageFault::io("could not remove", path))?;
    }
    Ok(())
}

/// The folder of a destination: its name with `.` for `/`.
pub(super) fn folder_of(outbox: &Path, destination: &str) -> PathBuf {
    outbox.join(destination.replace('/', "."))
}

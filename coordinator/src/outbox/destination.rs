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
use super::segment::{Found, Reader, Records, Segment, head_of};
use crate::storage::{StorageFault, make_folder};

/// Size at which a new segment is started. An acknowledgement removes only whole segments.
pub(super) const SEGMENT_BYTES: u64 = 4 << 20;
/// Bytes of entries that a replay or an export reads at once.
pub(super) const READ_BYTES: usize = 256 << 10;
/// Pending entries are written once they reach this many bytes.
pub(super) const WRITE_BYTES: usize = 64 << 10;
/// The same while all feeds together have few pending bytes. A byte costs the kernel a third less in such a write.
pub(super) const LARGE_WRITE_BYTES: usize = 256 << 10;
const EXPORT_HEADER: usize = 40;

pub(super) struct Destination {
    name: String,
    folder: PathBuf,
    /// Never empty. Entries are appended to the last segment.
    segments: VecDeque<Segment>,
    /// Appended, not yet in the file.
    pending: Batch,
    /// Number of files, counted from the latest, with unsynced writes.
    unsynced: usize,
    /// Number of full files, counted from the latest, that were not released from the page cache yet.
    cached: usize,
    /// Bytes written to the last file since its sync was last requested.
    behind: u64,
    /// Positions of entries that are being regenerated, read ahead.
    verify: VecDeque<Head>,
    head: watch::Sender<u64>,
}

/// A read that ends without the feed's lock. The driver appends to the same feed, and must not wait for a reader's disk.
pub(super) enum Read {
    Done(Vec<FeedEntry>),
    /// The file, and the most bytes to read.
    FromFile(Reader, usize),
}

impl Read {
    /// Returns at least one entry if any exists.
    pub(super) fn finish(self) -> Result<Vec<FeedEntry>, OutboxFault> {
        match self {
            Self::Done(entries) => Ok(entries),
            Self::FromFile(reader, max_bytes) => Ok(reader.read(max_bytes)?),
        }
    }
}

/// A look-up of an entry's position, which ends like a [`Read`].
pub(super) enum Position {
    Known(Option<Head>),
    OfFirst(Read),
}

impl Position {
    /// `None`: the entry is not kept.
    pub(super) fn finish(self) -> Result<Option<Head>, OutboxFault> {
        match self {
            Self::Known(position) => Ok(position),
            Self::OfFirst(read) => Ok(read.finish()?.first().and_then(head_of)),
        }
    }
}

impl Destination {
    /// Opens the folder, or creates it with an empty feed. Everything up to entry `durable` is known to be synced, so only the header is read from
    /// files that end before it.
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
            cached: 0,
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

    /// Appends an entry in the form of a message.
    pub(super) fn append(&mut self, entry: &FeedEntry) -> Result<(), OutboxFault> {
        let hash = ChainHash::from_bytes(&entry.hash)
            .ok_or_else(|| StorageFault::Corrupt(format!("an entry to {} without a hash", self.name)))?;
        self.append_body(Head { seq: entry.seq, hash }, &entry.body)
    }

    /// Appends an entry that `apply` emitted: either the next entry, or an entry regenerated by replaying the log.
    pub(super) fn append_body(&mut self, position: Head, body: &[u8]) -> Result<(), OutboxFault> {
        let (seq, head) = (position.seq, self.head().seq);
        if seq == head + 1 {
            self.pending.push(position, body);
            return Ok(());
        }
        if seq > head {
            return Err(OutboxFault::Gap { destination: self.name.clone(), head, got: seq });
        }
        if seq <= self.tail().seq {
            // Deleted, because a later log entry acknowledges it.
            return Ok(());
        }
        if self.stored_hash(seq)? == position.hash {
            return Ok(());
        }
        Err(OutboxFault::Diverged { destination: self.name.clone(), seq })
    }

    fn stored_hash(&mut self, seq: u64) -> Result<ChainHash, OutboxFault> {
        while self.verify.front().is_some_and(|head| head.seq < seq) {
            self.verify.pop_front();
        }
        if self.verify.front().is_none_or(|head| head.seq != seq) {
            self.verify = self.begin_read(seq - 1, READ_BYTES)?.finish()?.iter().filter_map(head_of).collect();
        }
        match self.verify.front() {
            Some(head) if head.seq == seq => Ok(head.hash),
            _ => Err(StorageFault::Corrupt(format!("entry {seq} to {} can't be read back", self.name)).into()),
        }
    }

    /// Makes appended entries visible to readers. Writes them if they have at least `least_bytes`.
    pub(super) fn flush(&mut self, least_bytes: usize) -> Result<(), OutboxFault> {
        if self.pending_bytes() >= least_bytes {
            self.write()?;
        }
        self.announce();
        Ok(())
    }

    /// Writes all pending entries to files.
    pub(super) fn write(&mut self) -> Result<(), OutboxFault> {
        if self.pending.head().is_none() {
            self.pending = Batch::default();
            return Ok(());
        }
        if self.last().bytes >= SEGMENT_BYTES {
            self.close_segment()?;
        }
        let pending = std::mem::take(&mut self.pending);
        self.last_mut().append(&pending)?;
        self.unsynced = self.unsynced.max(1);
        self.behind += pending.records().len() as u64;
        // Only a busy feed keeps its memory: a group may have thousands of quiet ones.
        if pending.records().len() >= WRITE_BYTES {
            let room = 2 * pending.records().len().min(LARGE_WRITE_BYTES);
            self.pending = pending;
            self.pending.clear(room);
        }
        Ok(())
    }

    /// Begins a new segment, unless the last one is empty.
    pub(super) fn close_segment(&mut self) -> Result<(), OutboxFault> {
        let base = self.last().head;
        if base != self.last().base {
            self.segments.push_back(Segment::create(&self.folder, base)?);
            self.unsynced += 1;
            self.cached += 1;
        }
        Ok(())
    }

    /// All files but the one that grows.
    pub(super) fn closed_paths(&self) -> impl Iterator<Item = PathBuf> {
        self.segments.iter().rev().skip(1).map(|segment| segment.path().to_owned())
    }

    /// Replaces a file by a copy with the same chain, unless the file has gone.
    pub(super) fn swap(&mut self, path: &Path, mut copy: Segment) -> Result<(), StorageFault> {
        if let Some(old) = self.segments.iter_mut().find(|old| old.path() == path && old.head == copy.head) {
            copy.rename(path)?;
            *old = copy;
        }
        Ok(())
    }

    /// The last file, and the bytes written to it since the last call; `None`: nothing was written.
    pub(super) fn take_behind(&mut self) -> Option<(PathBuf, u64)> {
        let bytes = std::mem::take(&mut self.behind);
        (bytes > 0).then(|| (self.last().path().to_owned(), bytes))
    }

    /// Returns the files to sync, followed by their folder, to make everything so far durable. The caller syncs them, so that appends and reads never
    /// wait for the disk.
    pub(super) fn take_unsynced(&mut self) -> Result<Vec<PathBuf>, OutboxFault> {
        self.write()?;
        self.behind = 0;
        let unsynced = std::mem::take(&mut self.unsynced);
        let mut paths: Vec<PathBuf> =
            self.segments.iter().rev().take(unsynced).map(|segment| segment.path().to_owned()).collect();
        if !paths.is_empty() {
            paths.push(self.folder.clone());
        }
        Ok(paths)
    }

    /// The files that were filled since the last call.
    pub(super) fn take_filled(&mut self) -> Vec<PathBuf> {
        let filled = self.segments.iter().rev().skip(1).take(std::mem::take(&mut self.cached));
        filled.map(|segment| segment.path().to_owned()).collect()
    }

    /// Begins to read entries after `after`, up to `max_bytes`.
    pub(super) fn begin_read(&self, after: u64, max_bytes: usize) -> Result<Read, OutboxFault> {
        if after < self.tail().seq {
            return Err(OutboxFault::Gone { destination: self.name.clone(), after, tail: self.tail().seq });
        }
        let at = self.segments.partition_point(|segment| segment.head.seq <= after);
        if let Some(segment) = self.segments.get(at) {
            return Ok(Read::FromFile(segment.reader(after)?, max_bytes));
        }
        Ok(Read::Done(self.pending.read(after, max_bytes)))
    }

    /// Entries after `after`, up to `max_bytes`; `None`: the first of them is not in memory.
    pub(super) fn read_in_memory(&self, after: u64, max_bytes: usize) -> Option<Vec<FeedEntry>> {
        (after >= self.last().head.seq).then(|| self.pending.read(after, max_bytes))
    }

    /// The position of entry `seq`; `None`: it is not in memory.
    pub(super) fn position_in_memory(&self, seq: u64) -> Option<Head> {
        let bases = self.segments.iter().map(|segment| segment.base);
        self.pending.position(seq).or_else(|| bases.chain([self.last().head]).find(|position| position.seq == seq))
    }

    /// Begins to look up the position of entry `seq`.
    pub(super) fn position(&self, seq: u64) -> Result<Position, OutboxFault> {
        let known = self.position_in_memory(seq);
        if known.is_some() || seq <= self.tail().seq || seq > self.head().seq {
            return Ok(Position::Known(known));
        }
        self.begin_read(seq - 1, 0).map(Position::OfFirst)
    }

    /// Detaches fully acknowledged segments. Their files stay.
    pub(super) fn take_acknowledged(&mut self, seq: u64) -> Vec<Segment> {
        let whole = self.segments.partition_point(|segment| segment.head.seq <= seq);
        self.segments.drain(..whole.min(self.segments.len() - 1)).collect()
    }

    /// The segment that has this entry.
    pub(super) fn segment_with(&self, seq: u64) -> Option<&Segment> {
        self.segments.iter().find(|segment| segment.base.seq < seq && seq <= segment.head.seq)
    }

    /// The start of an export for a reader that has everything up to `after`.
    pub(super) fn export_base(&self, after: Head) -> Head {
        // A tail beyond `after`: deleted, because a later log entry acknowledges it.
        if self.tail().seq > after.seq { self.tail() } else { after }
    }

    /// Hands all segments to `retire`, and replaces them with the output of [`super::Outbox::export`], which must end at `head`. There is no exported
    /// file if everything up to `head` is acknowledged.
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
        // Waking nobody costs as much as waking a reader. A new reader subscribes under the feed's lock, and finds the value.
        let is_watched = self.head.receiver_count() > 0;
        self.head.send_if_modified(|seq| {
            *seq = self.head().seq;
            is_watched
        });
    }

    fn last(&self) -> &Segment {
        self.segments.back().expect("an outbox always has a segment: it begins with one, and keeps the last")
    }

    fn last_mut(&mut self) -> &mut Segment {
        self.segments.back_mut().expect("an outbox always has a segment: it begins with one, and keeps the last")
    }
}

/// Syncs files and folders. Missing paths are skipped: they were deleted or replaced, and are no longer needed.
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

/// Removes the first file that is damaged or does not continue its predecessor, and all later files. They are regenerated from the log or the
/// snapshot. If later files were kept, the feed would seem acknowledged up to their start.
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

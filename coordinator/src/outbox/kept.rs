//! Acknowledged entries, retained for a time so that finance and desks can read them again after a restore from backup.
//!
//! ```text
//!   outbox/kept/<destination>/<first>-<last>-<acknowledged>.feed      numbers of 20 digits: first and last entry, log time in ms
//! ```
//!
//! An outbox segment moves here once it is fully acknowledged. Segments are removed by age or to free space, oldest first. The file name holds
//! all the data that startup and removal need. A replica that was replaced or long absent fetches missing segments from its peers
//! ([`crate::history`]).
//!
//! These segments are copies for finance, not part of the state. A damaged segment is removed and fetched again.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::LogTime;

use super::batch::Batch;
use super::lock;
use super::segment::{Found, Segment};
use crate::storage::{StorageFault, make_folder};

/// Age and size limits for acknowledged entries. The first limit reached applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Milliseconds of log time after their acknowledgement; 0: not at all.
    pub keep_ms: i64,
    /// Bytes of one feed.
    pub max_bytes: u64,
}

impl Retention {
    /// Removes nothing.
    pub const ALL: Self = Self { keep_ms: i64::MAX, max_bytes: u64::MAX };
}

/// How far back a feed can be served.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeptStanding {
    /// Bytes of acknowledged entries.
    pub bytes: u64,
    /// When the oldest of them were acknowledged.
    pub since: Option<LogTime>,
    /// The last removal was due to the size limit, not to age.
    pub short_of_room: bool,
}

/// Entries that this replica lacks: from after `after` up to the position `upto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Missing {
    /// The last kept entry before the gap; 0: none.
    pub after: u64,
    /// The last missing entry.
    pub upto: Head,
}

/// One file, as described by its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct KeptFile {
    first: u64,
    last: u64,
    acknowledged: LogTime,
    bytes: u64,
}

impl KeptFile {
    fn name(&self) -> String {
        format!("{:020}-{:020}-{:020}.feed", self.first, self.last, self.acknowledged.0.max(0))
    }

    fn parse(name: &str, bytes: u64) -> Option<Self> {
        let mut numbers = name.strip_suffix(".feed")?.split('-');
        let (first, last) = (numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?);
        let file = Self { first, last, acknowledged: LogTime(numbers.next()?.parse().ok()?), bytes };
        (file.name() == name && first > 0 && first <= last).then_some(file)
    }
}

#[derive(Default)]
struct Shelf {
    /// Sorted by number. Neighbouring files may leave a gap or overlap.
    files: VecDeque<KeptFile>,
    bytes: u64,
    short_of_room: bool,
    /// Number of files, counted from the latest, that were not released from the page cache yet.
    cached: usize,
}

/// Acknowledged entries to one destination. Readers never block the driver, which only moves and removes files.
pub(super) struct Kept {
    destination: String,
    folder: PathBuf,
    shelf: Mutex<Shelf>,
    /// The segment that was read last, with its index.
    reading: Mutex<Option<Arc<Segment>>>,
    /// Shared while a reader uses an index, which would not fit a replaced file. Locked first.
    swapping: RwLock<()>,
}

impl Kept {
    /// Opens the folder, or makes it.
    pub(super) fn open(destination: &str, folder: PathBuf) -> Result<Self, StorageFault> {
        make_folder(&folder)?;
        let mut files = Vec::new();
        let listed = || StorageFault::io("could not list", &folder);
        for found in std::fs::read_dir(&folder).map_err(listed())? {
            let found = found.map_err(listed())?;
            let bytes = found.metadata().map_err(listed())?.len();
            match KeptFile::parse(&found.file_name().to_string_lossy(), bytes) {
                Some(file) => files.push(file),
                // It was being fetched.
                None => remove(&found.path())?,
            }
        }
        files.sort_by_key(|file| (file.first, file.last));
        let bytes = files.iter().map(|file| file.bytes).sum();
        let shelf = Shelf { files: files.into(), bytes, short_of_room: false, cached: 0 };
        let (shelf, reading, swapping) = (Mutex::new(shelf), Mutex::default(), RwLock::default());
        Ok(Self { destination: destination.to_owned(), folder, shelf, reading, swapping })
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(super) fn paths(&self) -> Vec<PathBuf> {
        lock(&self.shelf).files.iter().map(|file| self.folder.join(file.name())).collect()
    }

    /// Replaces a file by a copy with the same chain, unless the file has gone.
    pub(super) fn swap(&self, path: &Path, mut copy: Segment) -> Result<(), StorageFault> {
        let _alone = self.swapping.write().unwrap_or_else(PoisonError::into_inner);
        let mut reading = lock(&self.reading);
        let mut shelf = lock(&self.shelf);
        if let Some(file) = shelf.files.iter_mut().find(|file| path.ends_with(file.name())) {
            copy.rename(path)?;
            let old_bytes = std::mem::replace(&mut file.bytes, copy.bytes);
            shelf.bytes = shelf.bytes - old_bytes + copy.bytes;
            *reading = None;
        }
        Ok(())
    }

    /// Removes a damaged file.
    pub(super) fn discard(&self, path: &Path) -> Result<(), StorageFault> {
        tracing::warn!(file = %path.display(), "removed a damaged file of acknowledged entries");
        self.forget(path);
        remove(path)
    }

    /// Takes over acknowledged segments, in order, and removes segments beyond the age or size limit.
    pub(super) fn take(
        &self,
        acknowledged: Vec<Segment>,
        now: LogTime,
        retention: Retention,
    ) -> Result<(), StorageFault> {
        for segment in acknowledged {
            if segment.head.seq == segment.base.seq {
                segment.remove()?;
                continue;
            }
            let file = KeptFile {
                first: segment.base.seq + 1,
                last: segment.head.seq,
                acknowledged: now,
                bytes: segment.bytes,
            };
            self.add(segment.path(), file)?;
            lock(&self.shelf).cached += 1;
        }
        self.remove_expired(now, retention)
    }

    fn add(&self, from: &Path, file: KeptFile) -> Result<(), StorageFault> {
        let to = self.folder.join(file.name());
        std::fs::rename(from, &to).map_err(StorageFault::io("could not rename to", &to))?;
        let mut shelf = lock(&self.shelf);
        let at = shelf.files.partition_point(|other| (other.first, other.last) <= (file.first, file.last));
        shelf.files.insert(at, file);
        shelf.bytes += file.bytes;
        Ok(())
    }

    /// The files that were taken over since the last call.
    pub(super) fn take_added(&self) -> Vec<PathBuf> {
        let mut shelf = lock(&self.shelf);
        let added = std::mem::take(&mut shelf.cached);
        shelf.files.iter().rev().take(added).map(|file| self.folder.join(file.name())).collect()
    }

    /// Removes expired files. The cost depends on the files removed, not on the files kept.
    fn remove_expired(&self, now: LogTime, retention: Retention) -> Result<(), StorageFault> {
        let mut shelf = lock(&self.shelf);
        while let Some(oldest) = shelf.files.front().copied() {
            let is_old = oldest.acknowledged.0.saturating_add(retention.keep_ms) <= now.0;
            if !is_old && shelf.bytes <= retention.max_bytes {
                break;
            }
            shelf.files.pop_front();
            shelf.bytes -= oldest.bytes;
            remove(&self.folder.join(oldest.name()))?;
            if !is_old && !shelf.short_of_room {
                let hours = (now.0 - oldest.acknowledged.0) / 3_600_000;
                tracing::warn!(
                    destination = self.destination,
                    hours,
                    room_mib = retention.max_bytes >> 20,
                    "acknowledged entries are removed before their time, for room: a backup of this consumer that is older than \
                     these hours can't be restored. Raise feed_retention_mib"
                );
            }
            shelf.short_of_room = !is_old;
        }
        Ok(())
    }

    pub(super) fn standing(&self) -> KeptStanding {
        let shelf = lock(&self.shelf);
        KeptStanding {
            bytes: shelf.bytes,
            since: shelf.files.front().map(|file| file.acknowledged),
            short_of_room: shelf.short_of_room,
        }
    }

    /// Reads entries after `after`, up to `max_bytes`. `None`: the next entry is not kept.
    pub(super) fn read(&self, after: u64, max_bytes: usize) -> Result<Option<Vec<FeedEntry>>, StorageFault> {
        let _shared = self.swapping.read().unwrap_or_else(PoisonError::into_inner);
        let Some((segment, _)) = self.segment_with(after + 1)? else { return Ok(None) };
        match segment.read(after, max_bytes) {
            // Removed for its age since it was looked up.
            Err(_) if !segment.path().exists() => Ok(None),
            read => read.map(Some),
        }
    }

    /// The position of an entry; `None`: it is not kept.
    pub(super) fn position(&self, seq: u64) -> Result<Option<Head>, StorageFault> {
        let _shared = self.swapping.read().unwrap_or_else(PoisonError::into_inner);
        if let Some((segment, _)) = self.segment_with(seq + 1)?.filter(|(segment, _)| segment.base.seq == seq) {
            return Ok(Some(segment.base));
        }
        let Some((segment, _)) = self.segment_with(seq)? else { return Ok(None) };
        segment.position(seq)
    }

    /// The segment that holds this entry, and when it was acknowledged. A segment that is damaged or was just removed counts as absent.
    pub(super) fn segment_with(&self, seq: u64) -> Result<Option<(Arc<Segment>, LogTime)>, StorageFault> {
        loop {
            let file = {
                let files = &lock(&self.shelf).files;
                let at = files.partition_point(|file| file.last < seq);
                files.get(at).copied().filter(|file| file.first <= seq)
            };
            let Some(file) = file else { return Ok(None) };
            let mut reading = lock(&self.reading);
            if let Some(open) =
                reading.as_ref().filter(|open| (open.base.seq + 1, open.head.seq) == (file.first, file.last))
            {
                return Ok(Some((open.clone(), file.acknowledged)));
            }
            let path = self.folder.join(file.name());
            match Segment::open(&path) {
                Ok(Found::Segment(segment)) if (segment.base.seq + 1, segment.head.seq) == (file.first, file.last) => {
                    let segment = Arc::new(segment);
                    *reading = Some(segment.clone());
                    return Ok(Some((segment, file.acknowledged)));
                }
                Ok(_) => self.discard(&path)?,
                // Removed for its age since it was looked up.
                Err(_) if !path.exists() => self.forget(&path),
                Err(fault) => return Err(fault),
            }
        }
    }

    fn forget(&self, path: &Path) {
        let mut shelf = lock(&self.shelf);
        let at = shelf.files.iter().position(|file| path.ends_with(file.name()));
        if let Some(file) = at.and_then(|at| shelf.files.remove(at)) {
            shelf.bytes -= file.bytes;
        }
    }

    /// The newest missing entries before `tail`, the start of the outbox. `None`: nothing is missing, or there is no room for more.
    pub(super) fn missing(&self, tail: Head, retention: Retention) -> Result<Option<Missing>, StorageFault> {
        let (mut first, mut after) = (tail.seq + 1, 0);
        {
            let shelf = lock(&self.shelf);
            // Room for another piece, so that what is fetched is not removed at once.
            if retention.keep_ms == 0 || shelf.bytes + 2 * super::destination::SEGMENT_BYTES > retention.max_bytes {
                return Ok(None);
            }
            for file in shelf.files.iter().rev() {
                if file.last + 1 < first {
                    after = file.last;
                    break;
                }
                first = first.min(file.first);
            }
        }
        if first == 1 {
            return Ok(None);
        }
        let upto = if first == tail.seq + 1 { Some(tail) } else { self.position(first - 1)? };
        Ok(upto.map(|upto| Missing { after, upto }))
    }

    /// Stores entries from another replica. They begin after `base`, and must end at `upto`.
    pub(super) fn fill(&self, base: Head, entries: &Batch, acknowledged: LogTime) -> Result<(), StorageFault> {
        let Some(last) = entries.head().map(|head| head.seq) else { return Ok(()) };
        // Its name is not that of a kept file until all of it is there.
        let mut segment = Segment::create(&self.folder, base)?;
        segment.append(entries)?;
        self.add(segment.path(), KeptFile { first: base.seq + 1, last, acknowledged, bytes: segment.bytes })
    }
}

pub(super) fn remove(path: &Path) -> Result<(), StorageFault> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(StorageFault::io("could not remove", path)(error))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests;

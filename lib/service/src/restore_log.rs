//! A replica's or a node's part of the restore log: its changes, in a folder that outlasts its data. A restore applies those after its backup.
//!
//! A record is written before its answer leaves, and synced within a second by another thread, so no answer waits for a disk. Each record names
//! the state before and after it. A restore applies only what fits its state, which rules out gaps, repeats and other histories alike.
//!
//! | file | content |
//! |---|---|
//! | `TIME.changes` | `SMCHANG1`, then frames: length of a [`Record`] u32, its CRC-32 u32 (both big-endian), the record |
//! | `TIME.gap` | nothing: the records from then on don't follow the earlier ones, so they fit only a later backup |
//!
//! Files only grow. Each start and each failure begins a new one, so nothing follows a torn frame.
//! Must not know: the content of changes.

use std::fs::{self, DirBuilder, File};
use std::io::{self, BufReader, Read as _, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use stockmesh_types::{DAY_MS, HOUR_MS};

use crate::clock::now_ms;

const MAGIC: &[u8; 8] = b"SMCHANG1";
const SEGMENT: &str = "changes";
const GAP: &str = "gap";
const SEGMENT_BYTES: usize = 16 << 20;
const SEGMENT_MS: i64 = HOUR_MS;
const SYNC_DELAY: Duration = Duration::from_millis(500);
/// Age at which files go, even if no backup has pruned them.
const KEEP_MS: i64 = 30 * DAY_MS;

/// One change.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Record {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    #[prost(int64, tag = "1")]
    pub time_ms: i64,
    /// Identifies the state that the change was made to; empty: a new service's.
    #[prost(bytes = "vec", tag = "2")]
    pub before: Vec<u8>,
    /// Identifies the state after it; empty: the change is outside the chain, and fits any state.
    #[prost(bytes = "vec", tag = "3")]
    pub after: Vec<u8>,
    /// The change.
    #[prost(bytes = "bytes", tag = "4")]
    pub body: Bytes,
}

/// The files with this ending, oldest first. A missing folder has none.
fn files(dir: &Path, ending: &str) -> io::Result<Vec<(i64, PathBuf)>> {
    let mut found = Vec::new();
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let time_ms = path.file_name().and_then(|name| name.to_str()?.strip_suffix(ending)?.strip_suffix('.'));
        found.extend(time_ms.and_then(|text| text.parse::<i64>().ok()).map(|time_ms| (time_ms, path)));
    }
    found.sort_unstable();
    Ok(found)
}

/// The records of a file, up to the first that is torn or damaged.
fn read_segment(path: &Path) -> io::Result<Vec<Record>> {
    let (mut file, mut records) = (BufReader::new(File::open(path)?), Vec::new());
    let mut next = |length: u32| {
        let mut bytes = Vec::new();
        file.by_ref().take(length.into()).read_to_end(&mut bytes).map(|_| bytes)
    };
    if next(8)? != MAGIC {
        return Ok(records);
    }
    while let Ok([a, b, c, d, sum @ ..]) = <[u8; 8]>::try_from(next(8)?) {
        let payload = Bytes::from(next(u32::from_be_bytes([a, b, c, d]))?);
        // A power cut may leave zeros, which are an empty frame with its right checksum.
        let is_whole = !payload.is_empty() && crc32fast::hash(&payload) == u32::from_be_bytes(sum);
        let Some(record) = Record::decode(payload).ok().filter(|_| is_whole) else { break };
        records.push(record);
    }
    Ok(records)
}

/// The records of a folder, oldest first, a file at a time.
///
/// # Errors
/// The system's.
pub fn read(dir: &Path) -> io::Result<impl Iterator<Item = io::Result<Vec<Record>>> + use<>> {
    Ok(files(dir, SEGMENT)?.into_iter().map(|(_, path)| read_segment(&path)))
}

/// Times at which a folder's log began anew.
///
/// # Errors
/// The system's.
pub fn gaps(dir: &Path) -> io::Result<Vec<i64>> {
    Ok(files(dir, GAP)?.into_iter().map(|(time_ms, _)| time_ms).collect())
}

/// Removes the files that hold nothing since a time. The service may run meanwhile.
///
/// # Errors
/// The system's.
pub fn prune(dir: &Path, since_ms: i64) -> io::Result<()> {
    let segments = files(dir, SEGMENT)?;
    let ended = segments.iter().zip(segments.iter().skip(1)).map(|((_, path), (next_ms, _))| (*next_ms, path.clone()));
    ended
        .chain(files(dir, GAP)?)
        .filter(|(end_ms, _)| *end_ms < since_ms)
        .try_for_each(|(_, path)| fs::remove_file(path))
}

/// The file that grows.
#[derive(Debug)]
struct Segment {
    file: File,
    begun_ms: i64,
    bytes: usize,
    /// Wakes the file's thread, which ends if a sync fails.
    unsynced: SyncSender<()>,
}

impl Segment {
    fn begin(dir: &Path) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        if let Err(error) = prune(dir, now_ms() - KEEP_MS) {
            tracing::warn!(folder = %dir.display(), %error, "old files of the restore log can't be removed");
        }
        // Names keep their order when the clock goes back.
        let begun_ms = files(dir, SEGMENT)?.last().map_or(0, |(last_ms, _)| last_ms + 1).max(now_ms());
        let path = dir.join(format!("{begun_ms:015}.{SEGMENT}"));
        let mut file = File::create_new(&path)?;
        // On a full disk, each try would leave an empty file.
        file.write_all(MAGIC).inspect_err(|_| drop(fs::remove_file(&path)))?;
        let ((unsynced, woken), copy, folder) = (sync_channel::<()>(1), file.try_clone()?, File::open(dir)?);
        std::thread::Builder::new().name("restore-log".to_owned()).spawn(move || {
            folder.sync_all()?;
            woken.iter().try_for_each(|()| {
                std::thread::sleep(SYNC_DELAY);
                copy.sync_data()
            })
        })?;
        Ok(Self { file, begun_ms, bytes: 0, unsynced })
    }

    fn append(&mut self, frames: &[u8]) -> io::Result<()> {
        self.file.write_all(frames)?;
        self.bytes += frames.len();
        match self.unsynced.try_send(()) {
            Err(TrySendError::Disconnected(())) => Err(io::Error::other("a sync failed")),
            Ok(()) | Err(TrySendError::Full(())) => Ok(()),
        }
    }
}

#[derive(Debug)]
struct Writer {
    dir: PathBuf,
    segment: Option<Segment>,
    /// The state after the last record; `None`: a write has failed since.
    end: Option<Vec<u8>>,
}

impl Writer {
    fn append(&mut self, records: &[Record]) -> io::Result<()> {
        let (mut frames, mut end, mut has_gap) = (Vec::new(), self.end.as_deref(), self.end.is_none());
        for record in records {
            let payload = record.encode_to_vec();
            frames.extend(u32::try_from(payload.len()).map_err(io::Error::other)?.to_be_bytes());
            frames.extend(crc32fast::hash(&payload).to_be_bytes());
            frames.extend(payload);
            if !record.after.is_empty() {
                has_gap |= end.replace(&record.after) != Some(record.before.as_slice());
            }
        }
        let has_room = |open: &Segment| open.bytes < SEGMENT_BYTES && now_ms() - open.begun_ms < SEGMENT_MS;
        let mut segment = self.segment.take().filter(has_room).map_or_else(|| Segment::begin(&self.dir), Ok)?;
        segment.append(&frames)?;
        if has_gap {
            File::create(self.dir.join(format!("{:015}.{GAP}", now_ms())))?;
            tracing::info!(folder = %self.dir.display(), "the restore log begins anew: it fits only later backups");
        }
        (self.segment, self.end) = (Some(segment), Some(end.unwrap_or_default().to_vec()));
        Ok(())
    }
}

/// Writes to one folder. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RestoreLog(Arc<Mutex<Writer>>);

impl RestoreLog {
    /// Opens a folder, which need not exist. Also returns the state after its last record.
    ///
    /// # Errors
    /// The folder can't be read.
    pub fn open(dir: &Path) -> io::Result<(Self, Vec<u8>)> {
        let mut end = Vec::new();
        for (_, path) in files(dir, SEGMENT)?.iter().rev() {
            if let Some(last) = read_segment(path)?.into_iter().rfind(|record| !record.after.is_empty()) {
                end = last.after;
                break;
            }
        }
        let writer = Writer { dir: dir.to_owned(), segment: None, end: Some(end.clone()) };
        Ok((Self(Arc::new(Mutex::new(writer))), end))
    }

    /// Writes records. A failure leaves a gap and stops no trade, because the service's own store has the changes.
    pub fn append(&self, records: &[Record]) {
        if records.is_empty() {
            return;
        }
        let mut writer = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = writer.append(records)
            && writer.end.take().is_some()
        {
            tracing::error!(folder = %writer.dir.display(), %error, "the restore log can't be written: free or mend its disk");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(to: u8) -> [Record; 1] {
        let before = if to == 1 { Vec::new() } else { vec![to - 1] };
        [Record { time_ms: 1, before, after: vec![to], body: Bytes::from_static(b"change") }]
    }

    fn steps(dir: &Path) -> Vec<u8> {
        read(dir).unwrap().flat_map(Result::unwrap).flat_map(|record| record.after).collect()
    }

    #[test]
    fn a_torn_end_hides_no_later_file_and_only_a_missing_record_is_a_gap() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        for (to, torn) in [(1, &[0_u8; 20][..]), (2, &[0, 0, 0, 9, 1, 2, 3, 4, 5][..]), (3, &[255][..])] {
            RestoreLog::open(dir).unwrap().0.append(&step(to));
            let (_, newest) = files(dir, SEGMENT).unwrap().pop().unwrap();
            File::options().append(true).open(newest).unwrap().write_all(torn).unwrap();
        }
        let (log, end) = RestoreLog::open(dir).unwrap();
        assert_eq!((steps(dir), end, gaps(dir).unwrap().len()), (vec![1, 2, 3], vec![3], 0));
        log.append(&step(5));
        assert_eq!((steps(dir), gaps(dir).unwrap().len()), (vec![1, 2, 3, 5], 1));

        prune(dir, files(dir, SEGMENT).unwrap()[2].0).unwrap();
        assert_eq!(steps(dir), [2, 3, 5], "the second file ends at that time");
        prune(dir, i64::MAX).unwrap();
        assert_eq!((steps(dir), gaps(dir).unwrap().len()), (vec![5], 0));
    }

    #[test]
    fn the_log_goes_on_after_a_disk_failure_and_notes_the_gap() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("log");
        let (log, _) = RestoreLog::open(&dir).unwrap();
        fs::write(&dir, "in the way").unwrap();
        log.append(&step(1));
        fs::remove_file(&dir).unwrap();
        log.append(&step(2));
        assert_eq!((steps(&dir), gaps(&dir).unwrap().len()), (vec![2], 1));
    }
}

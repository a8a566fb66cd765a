//! Takes the pages of each commit from SQLite's write-ahead log (`desk.sqlite-wal`), for the standby and for the restore log.
//!
//! The format is SQLite's (<https://sqlite.org/fileformat2.html#the_write_ahead_log>), which also tells how many frames are committed. Only the
//! file's single writer may read them, after each commit: SQLite begins the log anew when a later transaction writes.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::changes::{Changes, Committed};
use crate::restore_log::Recorder;
use crate::store::{Connection, FILE_NAME, StoreError, Transaction, wal_frames};

/// Bytes before the first frame.
const HEADER: usize = 32;
/// Bytes of a frame before its page.
const FRAME: usize = 24;
/// Frames that are read at a time.
const AT_ONCE: u64 = 64;

fn number(bytes: &[u8], at: usize) -> u32 {
    bytes.get(at..at + 4).and_then(|bytes| bytes.try_into().ok()).map_or(0, u32::from_be_bytes)
}

/// Reads a log incrementally.
struct Wal {
    path: PathBuf,
    /// They change when the log begins anew.
    salts: Vec<u8>,
    /// Frames that were read under these salts.
    read: u64,
}

impl Wal {
    /// Visits the pages of the new frames, or of `all`, with their numbers and whether they are new. Returns the file's pages after the last; 0: none.
    fn read_on(&mut self, frames: u64, all: bool, mut visit: impl FnMut(u32, &[u8], bool)) -> io::Result<u32> {
        if frames == 0 {
            return Ok(0);
        }
        let (file, mut header) = (File::open(&self.path)?, [0; HEADER]);
        file.read_exact_at(&mut header, 0)?;
        if self.salts != header[16..24] {
            (self.salts, self.read) = (header[16..24].to_vec(), 0);
        }
        let (size, old) = (FRAME + number(&header, 8) as usize, std::mem::replace(&mut self.read, frames));
        let (mut next, mut page_count) = (if all { 0 } else { old }, 0);
        while next < frames {
            let mut batch = vec![0; (frames - next).min(AT_ONCE) as usize * size];
            file.read_exact_at(&mut batch, HEADER as u64 + next * size as u64)?;
            for frame in batch.chunks(size) {
                if self.salts != frame[8..16] {
                    return Err(io::Error::other("another program has written to the desk's file"));
                }
                visit(number(frame, 0), &frame[FRAME..], next >= old);
                (next, page_count) = (next + 1, number(frame, 4));
            }
        }
        Ok(page_count)
    }
}

/// The writer's means to commit.
pub struct Capture {
    wal: Wal,
    changes: Arc<Changes>,
    recorder: Recorder,
}

impl Capture {
    /// Begins after the last commit. A continued run gets all of the WAL first.
    pub(crate) fn new(
        writer: &Connection,
        dir: &Path,
        changes: Arc<Changes>,
        recorder: Recorder,
    ) -> Result<Self, StoreError> {
        let mut wal = Wal { path: dir.join(format!("{FILE_NAME}-wal")), salts: Vec::new(), read: 0 };
        let mut tail = recorder.tail();
        let read = wal.read_on(wal_frames(writer)?, false, |number, page, _| {
            if tail.is_continued {
                tail.add(number, page);
            }
        });
        tail.finish(writer, Ok(read.map_err(|error| StoreError::Io { path: wal.path.clone(), error })?))?;
        tail.is_continued = false;
        drop(tail);
        Ok(Self { wal, changes, recorder })
    }

    /// Commits, and hands the pages on. If that fails, the commit stands, and the standby and the restore log begin anew.
    pub(crate) fn commit(&mut self, writer: &Connection, transaction: Transaction<'_>) -> Result<(), StoreError> {
        // Before the commit, so that a base never holds a change whose round has no number yet.
        let mut tail = self.recorder.tail();
        transaction.commit()?;
        let (frames, wanted, mut pages) = (wal_frames(writer)?, self.changes.wanted(), Vec::new());
        let read = self.wal.read_on(frames, wanted == Some(true), |number, page, is_new| {
            pages.extend(wanted.map(|_| (number, page.to_vec())));
            if is_new {
                tail.add(number, page);
            }
        });
        match &read {
            Ok(page_count) if wanted.is_some() => self.changes.add(Committed { pages, page_count: *page_count }),
            Ok(_) => {}
            Err(_) => self.changes.break_off(),
        }
        tail.finish(writer, read)
    }
}

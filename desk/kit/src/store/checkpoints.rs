//! Copies SQLite's WAL into the file on a thread of its own. An order changes pages all over a large file, and writing these would take
//! a large part of the writer's time.
//!
//! The WAL begins anew only if all of it is copied between two transactions, so the writer copies the last few pages itself.
//! Must not know: any table.

use std::cell::Cell;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::{Connection, StoreError, from_row, params};

/// New frames that make a checkpoint due, as by SQLite's default.
const MIN_FRAMES: i64 = 1_000;
/// A busy desk collects frames for this long, or up to [`MAX_FRAMES`]: a page is copied once, however often it changed.
const INTERVAL: Duration = Duration::from_secs(1);
const MAX_FRAMES: i64 = 32_000;
/// Frames that the thread may leave to the writer.
const TAIL_FRAMES: i64 = 200;
/// A page with its header.
const FRAME_BYTES: i64 = 4_096 + 24;
/// Longest wait of the writer for reads that use the WAL.
const READER_WAIT_MS: u32 = 10;

thread_local! {
    static HAS_ERASED: Cell<bool> = const { Cell::new(false) };
    static ERASURES: Cell<u64> = const { Cell::new(0) };
}

/// Has the WAL emptied after the writer's present transaction, or after the first later one that no read overlaps: it holds erased text.
pub fn scrub_wal() {
    HAS_ERASED.set(true);
    ERASURES.set(ERASURES.get() + 1);
}

/// Counts the writer's calls of [`scrub_wal`].
pub(crate) fn erasures() -> u64 {
    ERASURES.get()
}

/// Frames of the WAL.
struct Progress {
    log: i64,
    checkpointed: i64,
}
from_row! { Progress { log, checkpointed } }

fn checkpoint(connection: &Connection, mode: &str) -> Result<Progress, StoreError> {
    connection.one(&format!("PRAGMA wal_checkpoint({mode})"), params![])
}

/// Committed frames of the WAL.
pub(crate) fn wal_frames(connection: &Connection) -> Result<u64, StoreError> {
    Ok(checkpoint(connection, "NOOP")?.log.try_into().unwrap_or(0))
}

/// A thread's view of the file.
pub(crate) struct Copier {
    path: PathBuf,
    connection: Connection,
    /// Never closed: that would release this process's SQLite locks.
    file: &'static File,
}

impl Copier {
    pub(crate) fn open(path: &Path) -> Result<Self, StoreError> {
        let connection = Connection::of_sqlite(rusqlite::Connection::open(path)?);
        connection.execute_batch("PRAGMA synchronous = FULL")?;
        let file = File::open(path).map_err(|error| StoreError::Io { path: path.to_owned(), error })?;
        Ok(Self { path: path.to_owned(), connection, file: Box::leak(Box::new(file)) })
    }

    pub(crate) fn file(&self) -> &File {
        self.file
    }

    /// Copies what readers allow. Returns whether the file has all commits from before the first call, whose frames `goal` remembers.
    pub(crate) fn has_flushed(&self, goal: &mut Option<i64>) -> Result<bool, StoreError> {
        checkpoint(&self.connection, "PASSIVE")?;
        let Progress { log, checkpointed } = checkpoint(&self.connection, "NOOP")?;
        // SQLite was busy, and tells nothing.
        if log < 0 {
            return Ok(false);
        }
        let goal = *goal.get_or_insert(log);
        // A shorter WAL has begun anew.
        Ok(checkpointed >= goal || log < goal)
    }

    /// Copies while it gains on the writer.
    fn catch_up(&self) -> Result<(), StoreError> {
        let mut behind = i64::MAX;
        loop {
            checkpoint(&self.connection, "PASSIVE")?;
            // SQLite syncs only when it reaches the WAL's end, which would leave all of it to the writer.
            self.file.sync_data().map_err(|error| StoreError::Io { path: self.path.clone(), error })?;
            let Progress { log, checkpointed } = checkpoint(&self.connection, "NOOP")?;
            if !(TAIL_FRAMES..behind).contains(&(log - checkpointed)) {
                return Ok(());
            }
            behind = log - checkpointed;
        }
    }
}

type Thread = JoinHandle<(Result<(), StoreError>, Copier)>;

/// Replaces the automatic checkpoints of the writer's connection.
pub(crate) struct Checkpoints {
    path: PathBuf,
    idle: Option<Copier>,
    running: Option<Thread>,
    last_start: Instant,
    /// The last try of [`scrub_wal`], if a read kept it from succeeding.
    last_scrub: Option<Instant>,
    /// Length of the WAL at the last checkpoint, if a long read kept it from beginning anew.
    old_frames: i64,
}

impl Checkpoints {
    pub(crate) fn new(writer: &Connection, path: PathBuf) -> Result<Self, StoreError> {
        writer.execute_batch("PRAGMA wal_autocheckpoint = 0")?;
        Ok(Self { path, idle: None, running: None, last_start: Instant::now(), last_scrub: None, old_frames: 0 })
    }

    /// Call it between transactions. As with SQLite's own checkpoints, a failure loses nothing, and the next one tries again.
    pub(crate) fn advance(&mut self, writer: &Connection) {
        let outcome = match self.running.take_if(|thread| thread.is_finished()) {
            Some(thread) => self.finish(writer, thread),
            None if self.running.is_none() => self.scrub(writer).and_then(|()| self.start_if_due(writer)),
            None => Ok(()),
        };
        if let Err(error) = outcome {
            tracing::warn!(%error, "a checkpoint failed: the desk's file -wal grows until one succeeds");
        }
    }

    fn scrub(&mut self, writer: &Connection) -> Result<(), StoreError> {
        // Each try may hold the writer up.
        if HAS_ERASED.get() && self.last_scrub.is_none_or(|last| last.elapsed() >= INTERVAL) {
            let is_left = briefly(writer, "TRUNCATE")?.log != 0;
            HAS_ERASED.set(is_left);
            self.last_scrub = is_left.then(Instant::now);
        }
        Ok(())
    }

    fn start_if_due(&mut self, writer: &Connection) -> Result<(), StoreError> {
        let frames = checkpoint(writer, "NOOP")?.log;
        if frames < self.old_frames {
            self.old_frames = 0;
        }
        let due = if self.last_start.elapsed() < INTERVAL { MAX_FRAMES } else { MIN_FRAMES };
        if frames - self.old_frames < due {
            return Ok(());
        }
        // Overwriting is cheaper than appending, so a busy desk keeps as much as it is about to overwrite.
        let is_busy = self.last_start.elapsed() < 3 * INTERVAL;
        let kept_frames = if is_busy { 2 * frames.min(MAX_FRAMES) } else { 0 };
        writer.execute_batch(&format!("PRAGMA journal_size_limit = {}", kept_frames * FRAME_BYTES))?;
        (self.last_start, self.old_frames) = (Instant::now(), frames);
        let copier = self.idle.take().map_or_else(|| Copier::open(&self.path), Ok)?;
        let thread =
            std::thread::Builder::new().name("desk-checkpoint".to_owned()).spawn(|| (copier.catch_up(), copier));
        self.running = Some(thread.map_err(|error| StoreError::Io { path: self.path.clone(), error })?);
        Ok(())
    }

    fn finish(&mut self, writer: &Connection, thread: Thread) -> Result<(), StoreError> {
        let (copied, copier) = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        self.idle = Some(copier);
        copied?;
        briefly(writer, "RESTART").map(drop)
    }
}

/// A checkpoint that hardly waits for reads.
fn briefly(writer: &Connection, mode: &str) -> Result<Progress, StoreError> {
    let usual_ms: i64 = writer.one("PRAGMA busy_timeout", params![])?;
    writer.execute_batch(&format!("PRAGMA busy_timeout = {READER_WAIT_MS}"))?;
    let outcome = checkpoint(writer, mode);
    writer.execute_batch(&format!("PRAGMA busy_timeout = {usual_ms}"))?;
    outcome
}

impl Drop for Checkpoints {
    fn drop(&mut self) {
        // The writer's connection must close last, and under the folder's lock.
        drop(self.running.take().map(JoinHandle::join));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{FILE_NAME, Purpose, Store, open_reader};

    /// Writes enough for a checkpoint, runs it as if the last one were `age` old, and returns the frames after one more write.
    fn cycle(checkpoints: &mut Checkpoints, writer: &Connection, age: Duration) -> i64 {
        writer.execute("INSERT INTO toy VALUES (zeroblob(?1))", params![MIN_FRAMES * FRAME_BYTES]).unwrap();
        checkpoints.last_start = Instant::now() - age;
        checkpoints.advance(writer);
        while checkpoints.running.is_some() {
            std::thread::yield_now();
            checkpoints.advance(writer);
        }
        writer.execute_batch("INSERT INTO toy VALUES ('')").unwrap();
        checkpoints.advance(writer);
        checkpoint(writer, "NOOP").unwrap().log
    }

    #[test]
    fn the_wal_begins_anew_once_no_read_needs_it_and_erased_text_leaves_both_files() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open_file(dir.path(), "main", &[]).unwrap();
        let (writer, reader) = (store.connection(), open_reader(dir.path()).unwrap());
        let mut checkpoints = Checkpoints::new(writer, dir.path().join(FILE_NAME)).unwrap();
        writer.execute_batch("CREATE TABLE toy (body); INSERT INTO toy VALUES ('A. Leaver')").unwrap();
        assert!(cycle(&mut checkpoints, writer, INTERVAL) < 10);

        let has_text = || reader.exists("SELECT 1 FROM toy WHERE body = 'A. Leaver'", params![]).unwrap();
        let snapshot = reader.begin(Purpose::Read).unwrap();
        assert!(has_text());
        writer.execute_batch("DELETE FROM toy WHERE body = 'A. Leaver'").unwrap();
        assert!(cycle(&mut checkpoints, writer, INTERVAL) > MIN_FRAMES);
        assert!(has_text());
        drop(snapshot);

        assert!(cycle(&mut checkpoints, writer, 3 * INTERVAL) < 10);
        assert_eq!(reader.one::<i64, _>("SELECT count(*) FROM toy", params![]).unwrap(), 6);
        let [file, wal] = ["", "-wal"].map(|end| std::fs::read(dir.path().join(format!("{FILE_NAME}{end}"))).unwrap());
        assert!(wal.len() < 50_000);
        assert!(!String::from_utf8_lossy(&[file, wal].concat()).contains("A. Leaver"));
    }
}

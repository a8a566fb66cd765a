//! Writes each commit of a desk on SQLite to the restore log, before anybody is answered.
//!
//! | in `desk-pages` | content |
//! |---|---|
//! | `N.rounds` | a round for each commit, with the bytes that it changed. It continues the file before it, unless that has broken off |
//! | `N.base` | the whole file, read while commits go on. Its end names the round from which it is consistent |
//! | `N.first` | nothing: the generation begins a run, so no earlier base fits its rounds |
//! | `whole` | the [`Note`] |
//!
//! A start continues the run if the desk's file is as a clean stop left it. All that any program has changed since is then in SQLite's WAL.
//! A thread syncs the rounds, writes bases, and deletes what the newest base replaces. If the log can't be written, the desk goes on without it.
//! Must not know: any table.

use std::collections::HashMap;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use stockmesh_service::clock::now_ms;

use super::files::{WHOLE, io as io_error};
use super::pages::{BASE, FIRST, Note, ROUNDS, boot, generations, note, path_of, position, stamp};
use crate::config::Config;
use crate::keys::Keys;
use crate::standby::{BLOCK, End, RoundWriter, read_block};
use crate::store::{Connection, Copier, FILE_NAME, StoreError};

/// Interval between syncs of the rounds.
const INTERVAL: Duration = Duration::from_millis(500);
/// Pause after a failure.
const RETRY: Duration = Duration::from_secs(60);
/// Older generations outlast a new base by this, so that their last rounds reach the storage, which may need long for the base.
const OVERLAP: Duration = Duration::from_secs(5);
/// Age at which a base is replaced, so that deleted rows leave the log.
const MAX_AGE: Duration = Duration::from_secs(24 * 3_600);
/// Rounds bring a new base once they have this size, and twice the file's.
const MIN_ROUNDS_BYTES: u64 = 64 << 20;
/// Erasures bring new bases no faster than this, in bytes of the file a second: each goes to the storage.
const ERASING_RATE: u64 = 250_000;
/// A start waits for the base of a file up to this size, at most this long.
const FIRST_BASE: (u64, Duration) = (256 << 20, Duration::from_secs(10));
/// Room that a base must leave on its disk, which may be that of the data.
const RESERVE_BYTES: u64 = 128 << 20;
/// Blocks of a base between two syncs.
const SYNCED_BLOCKS: u64 = 512;
/// Pages in each half of the cache.
const CACHED_PAGES: usize = 8_192;
/// Unit in which a page is compared with its last version.
const CHUNK: usize = 64;

/// Why the log's pages are not being written; `None`: they are.
pub(crate) type LastFailure = Arc<Mutex<Option<String>>>;

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The end of the log.
pub(crate) struct Tail {
    /// `None`: the run has broken off.
    rounds: Option<RoundWriter>,
    /// Whether a base fits the run.
    has_base: bool,
    /// The run is that of the last start, and lacks the WAL.
    pub(crate) is_continued: bool,
    failure: Option<io::Error>,
    note: Note,
    note_file: File,
    /// The last versions of the pages that were written lately, and of those before them. Most commits change few bytes of these.
    cache: [HashMap<u32, Vec<u8>>; 2],
    /// Size of the open round's pages; `None`: it has none.
    page_bytes: Option<u64>,
    page_count: u32,
    /// The list of erasures, and its length at the last commit, plus one for each erasure of texts: these follow the list.
    erased: (PathBuf, u64),
}

impl Tail {
    /// Adds a page of a commit.
    pub(crate) fn add(&mut self, number: u32, page: &[u8]) {
        self.page_bytes = Some(page.len() as u64);
        let Some(rounds) = &mut self.rounds else { return };
        let (offset, [recent, earlier]) = (u64::from(number - 1) * page.len() as u64, &mut self.cache);
        let written = match recent.insert(number, page.to_vec()).or_else(|| earlier.remove(&number)) {
            Some(before) => write_difference(rounds, offset, &before, page),
            None => rounds.write(offset, page),
        };
        if recent.len() >= CACHED_PAGES {
            *earlier = std::mem::take(recent);
        }
        self.check(written);
    }

    /// Ends a commit. `read`: the pages of the file after it, or why its own are not all known.
    pub(crate) fn finish(&mut self, writer: &Connection, read: io::Result<u32>) -> Result<(), StoreError> {
        let ended = match (self.page_bytes.take(), read) {
            (None, Ok(_)) => return Ok(()),
            (Some(page_bytes), Ok(page_count)) => {
                // A page that was cut off comes back whole.
                if std::mem::replace(&mut self.page_count, page_count) > page_count {
                    self.cache = Default::default();
                }
                self.end_round(u64::from(page_count) * page_bytes)
            }
            (_, Err(error)) => {
                self.note.number += 1;
                Err(error)
            }
        };
        self.check(ended);
        self.note.position = position(writer)?;
        self.erased.1 = fs::metadata(&self.erased.0).map_or(0, |list| list.len()) + crate::store::erasures();
        let noted = self.save_note();
        self.check(noted);
        Ok(())
    }

    /// Also counts a round that is lost, which shows a restore that the log is not whole.
    fn end_round(&mut self, file_bytes: u64) -> io::Result<()> {
        self.note.number += 1;
        let end = End { file_bytes, run: self.note.run, number: self.note.number, time_ms: now_ms() };
        self.rounds.as_mut().map_or(Ok(()), |rounds| rounds.finish(end))
    }

    /// In place, so that it works on a full disk.
    fn save_note(&self) -> io::Result<()> {
        self.note_file.write_all_at(format!("{:<255}\n", serde_json::to_string(&self.note)?).as_bytes(), 0)
    }

    fn check(&mut self, outcome: io::Result<()>) {
        if let Err(error) = outcome {
            (self.rounds, self.failure) = (None, Some(error));
        }
    }
}

fn write_difference(rounds: &mut RoundWriter, offset: u64, before: &[u8], page: &[u8]) -> io::Result<()> {
    let (before, after) = (before.as_chunks::<CHUNK>().0, page.as_chunks::<CHUNK>().0);
    let mut end = 0;
    while end < after.len() {
        let start = end;
        while end < after.len() && before[end] != after[end] {
            end += 1;
        }
        if start < end {
            rounds.write(offset + (start * CHUNK) as u64, after[start..end].as_flattened())?;
        }
        end += 1;
    }
    Ok(())
}

/// The newest base.
struct Base {
    generation: u64,
    written: Instant,
    file_bytes: u64,
    /// Length of the list of erasures when it began.
    erased_bytes: u64,
    has_replaced: bool,
}

/// The thread's state.
struct Keeper {
    dir: PathBuf,
    keys: Keys,
    tail: Arc<Mutex<Tail>>,
    copier: Copier,
    /// `None`: none was written since the start or the break of the run.
    base: Option<Base>,
    synced_number: u64,
    stop: mpsc::Receiver<()>,
}

impl Keeper {
    fn run(mut self, trouble: &LastFailure, first_step: mpsc::SyncSender<()>) {
        let (mut first_step, mut retry) = (Some(first_step), Instant::now());
        while self.wait(if first_step.is_some() { Duration::ZERO } else { INTERVAL }).is_ok() {
            match self.step(Instant::now() >= retry) {
                Ok(false) => {}
                Ok(true) => *locked(trouble) = None,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => {
                    retry = Instant::now() + RETRY;
                    let text = format!("{} can't be written: {error}", self.dir.display());
                    if locked(trouble).replace(text).is_none() {
                        tracing::error!(%error, dir = %self.dir.display(), "a restore would lose the latest changes");
                    }
                }
            }
            first_step = None;
        }
        if self.sync().is_ok() {
            let mut tail = locked(&self.tail);
            tail.note.boot.clear();
            let has_all = tail.rounds.is_some() && tail.has_base && !tail.is_continued;
            if has_all && self.copier.has_flushed(&mut None).unwrap_or(false) {
                tail.note.stopped = self.copier.file().metadata().map(|about| stamp(&about)).unwrap_or_default();
            }
            // Without it, the log counts as whole only until the machine restarts.
            let _ = tail.save_note().and_then(|()| tail.note_file.sync_data());
        }
    }

    /// Fails once the writer has ended.
    fn wait(&self, time: Duration) -> io::Result<()> {
        let goes_on = self.stop.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
        if goes_on { Ok(()) } else { Err(io::ErrorKind::Interrupted.into()) }
    }

    fn sync(&mut self) -> io::Result<()> {
        let (file, number) = {
            let tail = locked(&self.tail);
            let unsynced = tail.rounds.as_ref().filter(|_| tail.note.number != self.synced_number);
            (unsynced.map(|rounds| rounds.file.try_clone()).transpose()?, tail.note.number)
        };
        // A failed sync may have dropped bytes, so the run can't go on.
        file.map_or(Ok(()), |file| file.sync_data()).inspect_err(|_| locked(&self.tail).rounds = None)?;
        self.synced_number = number;
        Ok(())
    }

    /// Returns whether it wrote a base.
    fn step(&mut self, may_write_base: bool) -> io::Result<bool> {
        self.sync()?;
        let (failure, rounds_bytes, erased_bytes) = {
            let mut tail = locked(&self.tail);
            (tail.failure.take(), tail.rounds.as_ref().map(|rounds| rounds.length), tail.erased.1)
        };
        failure.map_or(Ok(()), Err)?;
        if let (Some(base), Some(rounds_bytes)) = (&mut self.base, rounds_bytes) {
            let age = base.written.elapsed();
            if !base.has_replaced && age >= OVERLAP {
                for old in generations(&self.dir)?.into_iter().filter(|old| *old < base.generation) {
                    remove_generation(&self.dir, old)?;
                }
                base.has_replaced = true;
            }
            let has_erased = erased_bytes != base.erased_bytes && age.as_secs() >= base.file_bytes / ERASING_RATE;
            let has_grown = rounds_bytes > MIN_ROUNDS_BYTES.max(2 * base.file_bytes);
            if !base.has_replaced || !(has_erased || has_grown || age >= MAX_AGE) {
                return Ok(false);
            }
        }
        if may_write_base { self.renew().map(|()| true) } else { Ok(false) }
    }

    /// Begins a generation, and writes its base.
    fn renew(&mut self) -> io::Result<()> {
        let disk = nix::sys::statvfs::statvfs(self.dir.as_path()).map_err(io::Error::from)?;
        if disk.blocks_available() * disk.fragment_size() < self.copier.file().metadata()?.len() + RESERVE_BYTES {
            return Err(io::Error::other("its disk has no room for a copy of the desk's file"));
        }
        let generation = next_generation(&self.dir)?;
        let partial = path_of(&self.dir, generation, BASE).with_added_extension("partial");
        let written = self.roll(generation).and_then(|erased_bytes| {
            let file_bytes = self.write_base(RoundWriter::create(&partial, &self.keys)?)?;
            fs::rename(&partial, path_of(&self.dir, generation, BASE))?;
            File::open(&self.dir)?.sync_all()?;
            Ok(Base { generation, written: Instant::now(), file_bytes, erased_bytes, has_replaced: false })
        });
        if written.is_err() {
            let _ = fs::remove_file(&partial);
            // Rounds without a base would only fill the disk.
            if !locked(&self.tail).has_base {
                locked(&self.tail).rounds = None;
                let _ = remove_generation(&self.dir, generation);
            }
        }
        self.base = Some(written?);
        locked(&self.tail).has_base = true;
        Ok(())
    }

    /// Leads later rounds into a new file. Returns the length of the list of erasures, as far as they are committed.
    fn roll(&mut self, generation: u64) -> io::Result<u64> {
        if locked(&self.tail).rounds.is_none() {
            File::create(path_of(&self.dir, generation, FIRST))?;
        }
        let rounds = RoundWriter::create(&path_of(&self.dir, generation, ROUNDS), &self.keys)?;
        let mut tail = locked(&self.tail);
        let before = tail.rounds.replace(rounds);
        if before.is_none() {
            (self.base, tail.has_base, tail.cache, tail.note.run) = (None, false, Default::default(), generation);
        }
        // An empty round links the file to the one before.
        let linked = tail.end_round(0).and_then(|()| tail.save_note());
        let (note_file, erased_bytes) = (tail.note_file.try_clone(), tail.erased.1);
        linked.inspect_err(|_| tail.rounds = None)?;
        drop(tail);
        note_file?.sync_data()?;
        before.map_or(Ok(()), |before| before.file.sync_data()).map(|()| erased_bytes)
    }

    fn write_base(&mut self, mut base: RoundWriter) -> io::Result<u64> {
        let mut flushed = None;
        while !self.copier.has_flushed(&mut flushed).map_err(io::Error::other)? {
            self.wait(INTERVAL / 10)?;
            self.sync()?;
        }
        let mut file_bytes = 0;
        for number in 0_u64.. {
            let block = read_block(self.copier.file(), number)?;
            base.write(file_bytes, &block)?;
            file_bytes += block.len() as u64;
            if block.len() < BLOCK {
                break;
            }
            if (number + 1).is_multiple_of(SYNCED_BLOCKS) {
                self.wait(Duration::ZERO)?;
                base.file.sync_data()?;
                self.sync()?;
            }
        }
        let Note { run, number, .. } = locked(&self.tail).note;
        self.sync()?;
        base.finish(End { file_bytes, run, number, time_ms: now_ms() })?;
        base.file.sync_all().map(|()| file_bytes)
    }
}

fn next_generation(dir: &Path) -> io::Result<u64> {
    Ok(generations(dir)?.last().map_or(0, |last| last + 1).max(now_ms().unsigned_abs()))
}

fn remove_generation(dir: &Path, generation: u64) -> io::Result<()> {
    let files = [BASE, "base.partial", ROUNDS, FIRST].map(|ending| path_of(dir, generation, ending));
    files.iter().filter(|file| file.exists()).try_for_each(fs::remove_file)
}

/// Records until it is dropped.
pub(crate) struct Recorder {
    tail: Arc<Mutex<Tail>>,
    /// The thread ends with its sender.
    thread: Option<(mpsc::SyncSender<()>, JoinHandle<()>)>,
}

impl Recorder {
    /// Continues the run, or begins one: after a crash, or if a program that records nothing has changed the file.
    pub(crate) fn start(
        writer: &Connection,
        config: &Config,
        keys: &Keys,
        trouble: LastFailure,
    ) -> Result<Self, StoreError> {
        let (dir, file) = (config.restore_pages(), config.data_dir.join(FILE_NAME));
        DirBuilder::new().recursive(true).mode(0o700).create(&dir).map_err(io_error(&dir))?;
        let note_file = OpenOptions::new().create(true).truncate(false).write(true).open(dir.join(WHOLE));
        let last = note(&dir).filter(|last| fs::metadata(&file).is_ok_and(|about| stamp(&about) == last.stopped));
        let rounds = last
            .as_ref()
            .and_then(|_| RoundWriter::create(&path_of(&dir, next_generation(&dir).ok()?, ROUNDS), keys).ok());
        let (run, number) = last.filter(|_| rounds.is_some()).map_or((0, 0), |last| (last.run, last.number));
        let tail = Tail {
            has_base: rounds.is_some(),
            is_continued: rounds.is_some(),
            rounds,
            failure: None,
            note: Note { boot: boot(), run, number, position: position(writer)?, stopped: String::new() },
            note_file: note_file.map_err(io_error(&dir))?,
            cache: Default::default(),
            page_bytes: None,
            page_count: 0,
            erased: (config.erased(), fs::metadata(config.erased()).map_or(0, |list| list.len())),
        };
        tail.save_note().and_then(|()| tail.note_file.sync_data()).map_err(io_error(&dir))?;
        let (tail, (running, stop), (first_step, stepped)) =
            (Arc::new(Mutex::new(tail)), mpsc::sync_channel(0), mpsc::sync_channel(0));
        let (copier, keys) = (Copier::open(&file)?, keys.clone());
        let keeper = Keeper { dir, keys, tail: Arc::clone(&tail), copier, base: None, synced_number: 0, stop };
        let thread = std::thread::Builder::new().name("desk-pages".to_owned());
        let thread = thread.spawn(move || keeper.run(&trouble, first_step)).map_err(io_error(&file))?;
        if fs::metadata(&file).is_ok_and(|file| file.len() <= FIRST_BASE.0) {
            // The sender is dropped after the first step.
            let _ = stepped.recv_timeout(FIRST_BASE.1);
        }
        Ok(Self { tail, thread: Some((running, thread)) })
    }

    pub(crate) fn tail(&self) -> MutexGuard<'_, Tail> {
        locked(&self.tail)
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        // The writer's connection must close last.
        if let Some((running, thread)) = self.thread.take() {
            drop(running);
            drop(thread.join());
        }
    }
}

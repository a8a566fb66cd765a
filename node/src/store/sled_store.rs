//! The store on sled 0.34.7, with measures that make this engine safe:
//!
//! - `flush()` is not an fsync on Linux (it ends in `sync_file_range`). After each flush, the data file is synced through a separate handle.
//! - The engine assumes that flushed data is durable, and then overwrites the data it replaced. [`SledStore::write`] syncs before that can happen.
//! - A leftover `snap.*.generating` makes the store unopenable: it is removed before opening.
//! - The background flusher is off: only requested writes become durable.
//! - Pages stay in the data file, because the engine never syncs `blobs/` (see [`segments`](super::segments)). A store that still has small segments
//!   does have blob files, and they are synced here.
//!
//! Must not know: keys, groups, markers.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use super::durable::{sync_dir, sync_file};
use super::segments::{SEGMENT_BYTES, segment_bytes};
use super::{Batch, MAX_VALUE_BYTES, Store, StoreError};

/// The engine frees the replaced pages of at least this many writes in one step.
const WRITES_FREED: usize = 32;

/// Size of one store's page cache. Real memory use is a multiple of this size.
const CACHE_BYTES: u64 = 16 * 1024 * 1024;

/// How long to wait for the store's previous holder: an exiting process, or an engine thread that has not quite finished.
const LOCK_PATIENCE: Duration = Duration::from_secs(2);
const LOCK_RETRY: Duration = Duration::from_millis(20);

/// A sled store in a folder. A clone is another handle on the same store.
#[derive(Clone, Debug)]
pub struct SledStore {
    db: sled::Db,
    dir: PathBuf,
    /// A separate handle on the engine's data file, for real syncs.
    data: Arc<File>,
    segment_bytes: usize,
    /// Position in the engine's log up to which it is durable.
    synced: Arc<AtomicI64>,
}

impl SledStore {
    /// Opens the store in `dir`, or creates one with segments of [`SEGMENT_BYTES`].
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        std::fs::create_dir_all(dir).map_err(StoreError::file(dir))?;
        let segment_bytes = segment_bytes(dir)?;
        Self::open_with(dir, segment_bytes)
    }

    /// Opens the store in `dir`, whose segments have this size, or creates it.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn open_with(dir: &Path, segment_bytes: usize) -> Result<Self, StoreError> {
        std::fs::create_dir_all(dir).map_err(StoreError::file(dir))?;
        remove_unfinished_snapshots(dir)?;
        let data_path = dir.join("db");
        // A process that was killed leaves writes that are not durable. The engine makes a durable snapshot of them when it opens.
        if data_path.exists() {
            sync_path(&data_path)?;
        }
        let db = open_when_free(dir, segment_bytes)?;
        let data = Arc::new(File::open(&data_path).map_err(StoreError::file(&data_path))?);
        let store = Self { db, dir: dir.to_owned(), data, segment_bytes, synced: Arc::default() };
        store.sync()?;
        sync_path(&dir.join("conf"))?;
        // The names of the files must be durable as well as their content.
        sync_dir(dir)?;
        if let Some(parent) = dir.parent() {
            sync_dir(parent)?;
        }
        Ok(store)
    }

    /// Size of its segments.
    #[must_use]
    pub fn segment_bytes(&self) -> usize {
        self.segment_bytes
    }

    /// Releases the store, and waits until nothing writes to its files any more. Call this on the last handle.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn close(self) -> Result<(), StoreError> {
        let Self { db, dir, data, segment_bytes: _, synced: _ } = self;
        drop(db);
        let deadline = Instant::now() + LOCK_PATIENCE;
        // The engine holds a lock for as long as one of its threads has the file.
        while let Err(error) = data.try_lock() {
            if Instant::now() >= deadline {
                return Err(StoreError::file(dir.join("db"))(error.into()));
            }
            std::thread::sleep(LOCK_RETRY);
        }
        data.unlock().map_err(StoreError::file(dir.join("db")))
    }

    /// Syncs if the unsynced writes span more than one segment. The engine reuses a segment once all its data was replaced by writes flushed at least
    /// one whole segment earlier. While all unsynced writes begin in the newest segment, the engine can't overwrite data that a power cut would bring
    /// back.
    fn sync_before_reuse(&self) -> Result<(), StoreError> {
        let log = &self.db.context.pagecache.log;
        let unsynced = log.iter_from(self.synced.load(Ordering::Acquire) + 1).segments;
        if unsynced.len() > 1 { self.sync() } else { Ok(()) }
    }

    /// Syncs the blob files that the engine wrote since the last sync. Their names are positions in the log.
    fn sync_blobs(&self) -> Result<(), StoreError> {
        let (dir, synced) = (self.dir.join("blobs"), self.synced.load(Ordering::Acquire));
        let mut found = false;
        for entry in std::fs::read_dir(&dir).map_err(StoreError::file(&dir))? {
            let entry = entry.map_err(StoreError::file(&dir))?;
            let position = entry.file_name().to_str().and_then(|name| name.parse::<i64>().ok());
            if position.is_some_and(|position| position > synced) {
                match sync_path(&entry.path()) {
                    // The engine has removed the file of a replaced page.
                    Err(StoreError::File { error, .. }) if error.kind() == std::io::ErrorKind::NotFound => {}
                    synced => synced?,
                }
                found = true;
            }
        }
        if found { sync_dir(&dir) } else { Ok(()) }
    }
}

fn sync_path(path: &Path) -> Result<(), StoreError> {
    let file = File::open(path).map_err(StoreError::file(path))?;
    sync_file(&file, path)
}

/// Removes snapshots that sled left unfinished when it was killed. sled can't open a store that has such a snapshot.
fn remove_unfinished_snapshots(dir: &Path) -> Result<(), StoreError> {
    for entry in std::fs::read_dir(dir).map_err(StoreError::file(dir))? {
        let path = entry.map_err(StoreError::file(dir))?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with("snap.") && name.ends_with(".generating") {
            tracing::info!(file = %path.display(), "an unfinished snapshot of the store is removed");
            std::fs::remove_file(&path).map_err(StoreError::file(&path))?;
        }
    }
    Ok(())
}

impl Store for SledStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.db.get(key)?.map(|value| value.to_vec()))
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut dyn FnMut(&[u8], &[u8]) -> bool) -> Result<(), StoreError> {
        for pair in self.db.range(from..to) {
            let (key, value) = pair?;
            if !visit(&key, &value) {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let mut writes = sled::Batch::default();
        for (key, value) in batch {
            match value {
                Some(value) if value.len() > MAX_VALUE_BYTES => {
                    return Err(StoreError::ValueTooLong { bytes: value.len() });
                }
                Some(value) => writes.insert(key.as_slice(), value.as_slice()),
                None => writes.remove(key.as_slice()),
            }
        }
        self.sync_before_reuse()?;
        self.db.apply_batch(writes)?;
        // The engine frees replaced pages by some hundred, once for every 128 calls. A batch is one call: without this, memory grows with each.
        for _ in 0..=batch.len() / WRITES_FREED {
            sled::pin().flush();
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), StoreError> {
        self.db.flush()?;
        let flushed = self.db.context.pagecache.log.stable_offset();
        if self.segment_bytes < SEGMENT_BYTES {
            self.sync_blobs()?;
        }
        sync_file(&self.data, &self.dir.join("db"))?;
        self.synced.fetch_max(flushed, Ordering::AcqRel);
        Ok(())
    }
}

/// Opens the engine once its previous holder has released it.
fn open_when_free(dir: &Path, segment_bytes: usize) -> Result<sled::Db, StoreError> {
    let deadline = Instant::now() + LOCK_PATIENCE;
    loop {
        let config =
            sled::Config::new().path(dir).segment_size(segment_bytes).cache_capacity(CACHE_BYTES).flush_every_ms(None);
        match config.open() {
            // The engine tells a lock that is held in words only.
            Err(sled::Error::Io(error)) if error.to_string().contains("lock") && Instant::now() < deadline => {
                std::thread::sleep(LOCK_RETRY);
            }
            opened => return Ok(opened?),
        }
    }
}

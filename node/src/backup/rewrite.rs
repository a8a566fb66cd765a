//! Replaces a store with a fresh copy, to shrink it or to change its segment size. No process may use the folder meanwhile.
//!
//! The copy is synced, opened again and compared with the original, key by key, before it replaces the original. A crash at any point
//! leaves either the original or the copy.
//!
//! Must not know: the meaning of keys.

use super::BackupError;
use super::folder::{Folder, bytes_of};
use crate::store::segments::{SEGMENT_BYTES, segment_bytes};
use crate::store::{Batch, SledStore, Store, space};

/// Bytes of keys and values that are copied at once.
const STEP_BYTES: usize = 1024 * 1024;

/// Rewrites the store with segments of [`SEGMENT_BYTES`]. Calls `progress` with the number of keys copied so far, and returns the total.
///
/// # Errors
/// [`BackupError`]: the store is as it was then.
pub fn rewrite(folder: &Folder, mut progress: impl FnMut(u64)) -> Result<u64, BackupError> {
    let store = SledStore::open(&folder.store)?;
    let fresh = SledStore::open_with(&folder.compacting, SEGMENT_BYTES)?;
    let mut keys = 0;
    each_step(&store, |_, step| {
        keys += step.len() as u64;
        progress(keys);
        Ok(fresh.write(&step)?)
    })?;
    fresh.sync()?;
    fresh.close()?;
    // As a node will find it.
    let fresh = SledStore::open(&folder.compacting)?;
    each_step(&store, |from, step| {
        let copied = read_step(&fresh, from)?;
        if copied == step {
            return Ok(());
        }
        let differs = step.iter().find(|(key, value)| copied.get(*key) != Some(value));
        let named = differs.map(|(key, _)| format!("{key:02x?}")).unwrap_or_default();
        Err(BackupError::Refused(format!("the copy differs from the store at key {named}: the store stays as it is")))
    })?;
    fresh.close()?;
    store.close()?;
    folder.replace()?;
    Ok(keys)
}

/// Converts a store of build a2b3cba to the current segment size, once. Call this before a node opens the store. If the disk lacks space, the store
/// stays unchanged and the next start tries again.
///
/// # Errors
/// [`BackupError`].
pub fn enlarge_segments(folder: &Folder) -> Result<(), BackupError> {
    if folder.is_empty()? || segment_bytes(&folder.store)? == SEGMENT_BYTES {
        return Ok(());
    }
    if !has_room(folder, "a power cut may damage it")? {
        return Ok(());
    }
    let store = folder.store.display();
    tracing::info!(%store, bytes = bytes_of(&folder.store), "the store of an earlier build is written anew: this may take a minute");
    let keys = rewrite(folder, |_| {})?;
    tracing::info!(%store, keys, bytes = bytes_of(&folder.store), "the store was written anew");
    Ok(())
}

/// Whether the disk has room for a copy of the store. If not, logs the `risk` of going on without.
pub(crate) fn has_room(folder: &Folder, risk: &str) -> Result<bool, BackupError> {
    let needed_bytes = bytes_of(&folder.store) + 4 * SEGMENT_BYTES as u64 + space::LOW_WATER_BYTES;
    let free_bytes = space::disk(folder.data.clone())()?;
    if free_bytes < needed_bytes {
        tracing::error!(store = %folder.store.display(), free_bytes, needed_bytes,
            "no room on the disk to write the store anew: {risk} until you free some and restart the node");
    }
    Ok(free_bytes >= needed_bytes)
}

fn read_step(store: &SledStore, from: &[u8]) -> Result<Batch, BackupError> {
    let (mut step, mut bytes) = (Batch::new(), 0);
    store.scan(from, &[u8::MAX], &mut |key, value| {
        step.insert(key.to_vec(), Some(value.to_vec()));
        bytes += key.len() + value.len();
        bytes < STEP_BYTES
    })?;
    Ok(step)
}

fn each_step(
    store: &SledStore,
    mut each: impl FnMut(&[u8], Batch) -> Result<(), BackupError>,
) -> Result<(), BackupError> {
    let mut from = Vec::new();
    loop {
        let step = read_step(store, &from)?;
        let Some((last, _)) = step.last_key_value() else { return Ok(()) };
        let next = [last.as_slice(), &[0]].concat();
        each(&from, step)?;
        from = next;
    }
}

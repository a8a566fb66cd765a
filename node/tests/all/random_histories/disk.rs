//! A disk that loses unsynced writes, in whole groups.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included};
use std::sync::{Arc, Mutex};

use stockmesh_node::store::{Batch, Store, StoreError};

type Keys = BTreeMap<Vec<u8>, Vec<u8>>;

/// The keys that one group wrote, each with its earlier value.
type Undo = Vec<(Vec<u8>, Option<Vec<u8>>)>;

#[derive(Debug, Default)]
struct Disk {
    /// Shared with running scans.
    keys: Arc<Keys>,
    unsynced: Vec<Undo>,
}

#[derive(Clone, Debug, Default)]
pub struct LossyStore(Arc<Mutex<Disk>>);

/// Writes or removes a key, and returns its earlier value.
fn put(keys: &mut Keys, key: &[u8], value: Option<Vec<u8>>) -> Option<Vec<u8>> {
    match value {
        Some(value) => keys.insert(key.to_vec(), value),
        None => keys.remove(key),
    }
}

impl LossyStore {
    /// Cuts the power. The first `kept` unsynced groups survive.
    pub fn crash(&self, kept: usize) {
        let mut disk = self.0.lock().unwrap();
        let unsynced = std::mem::take(&mut disk.unsynced);
        let keys = Arc::make_mut(&mut disk.keys);
        for (key, earlier) in unsynced.into_iter().skip(kept).rev().flatten() {
            put(keys, &key, earlier);
        }
    }

    pub fn unsynced(&self) -> usize {
        self.0.lock().unwrap().unsynced.len()
    }
}

impl Store for LossyStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.0.lock().unwrap().keys.get(key).cloned())
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut dyn FnMut(&[u8], &[u8]) -> bool) -> Result<(), StoreError> {
        // The visitor may look other keys up meanwhile.
        let keys = Arc::clone(&self.0.lock().unwrap().keys);
        for (key, value) in keys.range::<[u8], _>((Included(from), Excluded(to))) {
            if !visit(key, value) {
                break;
            }
        }
        Ok(())
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        let mut disk = self.0.lock().unwrap();
        let keys = Arc::make_mut(&mut disk.keys);
        let undo = batch.iter().map(|(key, value)| (key.clone(), put(keys, key, value.clone()))).collect();
        disk.unsynced.push(undo);
        Ok(())
    }

    fn sync(&self) -> Result<(), StoreError> {
        self.0.lock().unwrap().unsynced.clear();
        Ok(())
    }
}

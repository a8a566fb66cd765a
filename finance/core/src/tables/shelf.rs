//! Write-back cache for one kind of record. Records are loaded on first use and cached up to a limit. Changed records go into the store's next write.
//!
//! Must not know: the meaning of records.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::outcome::Fault;

/// Records of one kind that are kept between writes, some 500 bytes each.
const MAX_CACHED: usize = 20_000;

struct Slot<V> {
    value: V,
    dirty: bool,
}

/// Records of one kind.
pub(super) struct Shelf<K, V> {
    slots: BTreeMap<K, Slot<V>>,
    dirty: Vec<K>,
}

impl<K, V> Default for Shelf<K, V> {
    fn default() -> Self {
        Self { slots: BTreeMap::new(), dirty: Vec::new() }
    }
}

impl<K: Ord + Clone, V: Clone> Shelf<K, V> {
    pub(super) fn get<E>(
        &mut self,
        key: &K,
        load: impl FnOnce() -> Result<Option<V>, E>,
    ) -> Result<Option<&V>, Fault<E>> {
        if !self.slots.contains_key(key) {
            let Some(value) = load().map_err(Fault::Records)? else { return Ok(None) };
            self.slots.insert(key.clone(), Slot { value, dirty: false });
        }
        Ok(self.slots.get(key).map(|slot| &slot.value))
    }

    /// A record, if it is cached.
    pub(super) fn cached(&self, key: &K) -> Option<&V> {
        self.slots.get(key).map(|slot| &slot.value)
    }

    /// Keys of the cached records, from `first` on.
    pub(super) fn keys_from(&self, first: K) -> impl Iterator<Item = &K> {
        self.slots.range(first..).map(|(key, _)| key)
    }

    /// Keys of the records that the store does not have in this state yet.
    pub(super) fn unwritten(&self) -> &[K] {
        &self.dirty
    }

    pub(super) fn put(&mut self, key: K, value: V) {
        match self.slots.entry(key) {
            Entry::Vacant(vacant) => {
                self.dirty.push(vacant.key().clone());
                vacant.insert(Slot { value, dirty: true });
            }
            Entry::Occupied(mut known) => {
                if !known.get().dirty {
                    self.dirty.push(known.key().clone());
                }
                *known.get_mut() = Slot { value, dirty: true };
            }
        }
    }

    /// A cached record, to be changed.
    pub(super) fn edit(&mut self, key: &K) -> Option<&mut V> {
        let slot = self.slots.get_mut(key)?;
        if !std::mem::replace(&mut slot.dirty, true) {
            self.dirty.push(key.clone());
        }
        Some(&mut slot.value)
    }

    pub(super) fn take_dirty(&mut self) -> Vec<(K, V)> {
        self.take_noted(|_| {})
    }

    /// Takes the changed records, and calls `note_written` on each.
    pub(super) fn take_noted(&mut self, note_written: impl Fn(&mut V)) -> Vec<(K, V)> {
        let mut changed = Vec::with_capacity(self.dirty.len());
        for key in std::mem::take(&mut self.dirty) {
            if let Some(slot) = self.slots.get_mut(&key) {
                slot.dirty = false;
                changed.push((key, slot.value.clone()));
                note_written(&mut slot.value);
            }
        }
        if self.slots.len() > MAX_CACHED {
            self.slots.clear();
        }
        changed
    }
}

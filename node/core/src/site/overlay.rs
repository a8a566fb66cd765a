//! A draft's changes to a map, overlaid on the unchanged map.
//!
//! Must not know: the content of the map.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};

/// Changed and removed values of a map.
pub(crate) struct Overlay<'a, K, V> {
    base: &'a BTreeMap<K, V>,
    changed: BTreeMap<K, Option<V>>,
}

impl<'a, K: Ord + Clone, V: Clone + PartialEq> Overlay<'a, K, V> {
    pub(crate) fn new(base: &'a BTreeMap<K, V>) -> Self {
        Self { base, changed: BTreeMap::new() }
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        match self.changed.get(key) {
            Some(changed) => changed.as_ref(),
            None => self.base.get(key),
        }
    }

    pub(crate) fn put(&mut self, key: K, value: V) {
        self.changed.insert(key, Some(value));
    }

    pub(crate) fn remove(&mut self, key: K) {
        self.changed.insert(key, None);
    }

    /// Current values from `from` on, while `wanted` holds.
    pub(crate) fn range(&self, from: Bound<&K>, wanted: impl Fn(&K) -> bool) -> Vec<(K, V)> {
        let range = (from, Bound::Unbounded);
        let unchanged = self.base.range(range).take_while(|(key, _)| wanted(key)).map(pair_of);
        let mut changes = self.changed.iter().filter(|(key, _)| range.contains(key) && wanted(key)).peekable();
        if changes.peek().is_none() {
            return unchanged.collect();
        }
        let mut found: BTreeMap<K, V> = unchanged.collect();
        for (key, value) in changes {
            match value {
                Some(value) => found.insert(key.clone(), value.clone()),
                None => found.remove(key),
            };
        }
        found.into_iter().collect()
    }

    /// Current values that are `wanted`, by key. Copies no other value.
    pub(crate) fn matching(&self, wanted: impl Fn(&V) -> bool) -> BTreeMap<K, V> {
        let unchanged = self.base.iter().filter(|(key, _)| !self.changed.contains_key(key));
        let changed = self.changed.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)));
        unchanged.chain(changed).filter(|(_, value)| wanted(value)).map(pair_of).collect()
    }

    /// Keys that were changed.
    pub(crate) fn touched(&self) -> impl Iterator<Item = &K> {
        self.changed.keys()
    }

    /// Keys that were changed, with their values before and now.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (&K, Option<&V>, Option<&V>)> {
        self.changed.iter().map(|(key, now)| (key, self.base.get(key), now.as_ref()))
    }

    /// Values that differ from the unchanged map.
    pub(crate) fn finish(self) -> impl Iterator<Item = (K, Option<V>)> + use<'a, K, V> {
        let base = self.base;
        self.changed.into_iter().filter(move |(key, value)| base.get(key) != value.as_ref())
    }
}

fn pair_of<K: Clone, V: Clone>((key, value): (&K, &V)) -> (K, V) {
    (key.clone(), value.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_sees_the_changes() {
        let base = BTreeMap::from([(1, true), (2, true), (3, false), (4, true), (5, false)]);
        let mut overlay = Overlay::new(&base);
        overlay.remove(1);
        [(0, true), (2, false), (3, true)].into_iter().for_each(|(key, value)| overlay.put(key, value));
        assert!(overlay.matching(|value| *value).into_keys().eq([0, 3, 4]));
    }
}

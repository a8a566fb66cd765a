//! Decided requests in flight, indexed by the ids that a retry would carry.
//!
//! Only hashes of the ids are kept. A request with another's hash is taken for a retry: it waits for that batch, and is then decided as usual.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

use super::asked::Name;

/// The hash of a [`Name`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NameHash(u64);

/// Maps each hash to its batch number. Never iterated.
#[derive(Debug, Default)]
pub(super) struct UnderWay {
    hasher: DefaultHashBuilder,
    batches: HashTable<(NameHash, u64)>,
}

impl UnderWay {
    pub(super) fn hash(&self, name: Name<'_>) -> NameHash {
        NameHash(self.hasher.hash_one(name))
    }

    /// The batch of a request in flight.
    pub(super) fn batch(&self, name: NameHash) -> Option<u64> {
        self.batches.find(name.0, |(other, _)| *other == name).map(|(_, batch)| *batch)
    }

    /// Adds a request that has no batch.
    pub(super) fn begin(&mut self, name: NameHash, batch: u64) {
        self.batches.insert_unique(name.0, (name, batch), |(other, _)| other.0);
    }

    pub(super) fn end(&mut self, name: NameHash) {
        if let Ok(entry) = self.batches.find_entry(name.0, |(other, _)| *other == name) {
            entry.remove();
        }
    }
}

//! Decided requests in flight, indexed by the ids that a retry would carry.

use hashbrown::HashMap;
use smol_str::SmolStr;

use super::asked::Name;

/// Maps each id to its batch number. Never iterated.
#[derive(Debug, Default)]
pub(super) struct UnderWay {
    orders: HashMap<SmolStr, u64>,
    requests: HashMap<SmolStr, u64>,
}

impl UnderWay {
    /// The batch of a request in flight.
    pub(super) fn batch(&self, name: Name<'_>) -> Option<u64> {
        match name {
            Name::Order(id) => self.orders.get(id).copied(),
            Name::Request(id) => self.requests.get(id).copied(),
        }
    }

    pub(super) fn begin(&mut self, name: Name<'_>, batch: u64) {
        match name {
            Name::Order(id) => self.orders.insert(id.into(), batch),
            Name::Request(id) => self.requests.insert(id.into(), batch),
        };
    }

    pub(super) fn end(&mut self, name: Name<'_>) {
        match name {
            Name::Order(id) => self.orders.remove(id),
            Name::Request(id) => self.requests.remove(id),
        };
    }
}

//! Answered requests, kept so that a retry gets the same answer.

use std::sync::Arc;

use crate::cow::CowMap;

/// A request that was answered.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Remembered {
    pub hash: [u8; 32],
    /// The outcome in snapshot encoding, without the records that it shows. A repeat shows those records in their current state.
    pub outcome: Arc<[u8]>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    /// By request id: a UUIDv7 begins with its time, so that the first pair is the oldest.
    rows: CowMap<[u8; 16], Remembered, 128>,
    forgotten_ms: i64,
}

impl Requests {
    /// An empty table, for a group that forgot the requests with timestamps up to `forgotten_ms`.
    pub fn since(forgotten_ms: i64) -> Self {
        Self { forgotten_ms, ..Self::default() }
    }

    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = &([u8; 16], Remembered)> {
        self.rows.iter()
    }

    pub fn get(&self, id: [u8; 16]) -> Option<&Remembered> {
        self.rows.get(&id)
    }

    /// Unknown requests with timestamps up to this time are refused: they may have been evicted, or are older than the group.
    pub fn forgotten_ms(&self) -> i64 {
        self.forgotten_ms
    }

    /// Timestamp of the oldest request.
    pub fn oldest_ms(&self) -> Option<i64> {
        self.rows.first().map(|(id, _)| drawn_ms(id))
    }

    /// Notes that unknown requests with timestamps up to this time may have run.
    pub fn doubt_until(&mut self, time_ms: i64) {
        self.forgotten_ms = self.forgotten_ms.max(time_ms);
    }

    pub fn remember(&mut self, id: [u8; 16], request: Remembered) {
        self.rows.insert(id, request);
    }

    pub fn forget_oldest(&mut self) {
        if let Some(id) = self.rows.first().map(|(id, _)| *id) {
            self.rows.remove(&id);
            self.doubt_until(drawn_ms(&id));
        }
    }
}

/// The time in a UUIDv7.
fn drawn_ms(id: &[u8; 16]) -> i64 {
    id[..6].iter().fold(0, |ms, byte| (ms << 8) | i64::from(*byte))
}

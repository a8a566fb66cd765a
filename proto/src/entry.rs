//! Creates feed entries with their hash, and checks arriving entries against the chain.

use bytes::Bytes;
use prost::Message;
use stockmesh_types::{ChainHash, FeedId, Reason, Reject, chain_hash};

use crate::feed::v1::{EntryBody, FeedEntry, FeedPosition, FeedRef};

/// Fault of an arriving entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    /// Earlier entries are missing. The link resumes from the cursor.
    #[error("entry {got} of {feed} came where {expected} is next")]
    Gap {
        /// Feed.
        feed: FeedId,
        /// Expected sequence number.
        expected: u64,
        /// Sequence number of the entry that arrived.
        got: u64,
    },
    /// The entry does not continue the chain, because of a fork or damage. The feed is halted until a person has looked.
    #[error("entry {seq} of {feed} does not continue the hash chain: the feed is halted")]
    Forked {
        /// Feed.
        feed: FeedId,
        /// Sequence number.
        seq: u64,
    },
    /// The entry's body is not an `EntryBody`.
    #[error("entry {seq} of {feed} can't be decoded: {error}")]
    Undecodable {
        /// Feed.
        feed: FeedId,
        /// Sequence number.
        seq: u64,
        /// Decoder's message.
        error: String,
    },
}

impl From<ChainError> for Reject {
    fn from(error: ChainError) -> Self {
        let reason = match error {
            ChainError::Gap { .. } => Reason::FeedGap,
            ChainError::Forked { .. } => Reason::FeedForked,
            ChainError::Undecodable { .. } => Reason::UnknownFact,
        };
        Self::new(reason, error.to_string())
    }
}

/// A position in a chain: the last sequence number, and the hash up to that entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// Last sequence number; 0: none yet.
    pub seq: u64,
    /// Chain hash up to it.
    pub hash: ChainHash,
}

impl Head {
    /// Before the first entry.
    pub const START: Self = Self { seq: 0, hash: ChainHash::START };

    /// Creates the next entry, and advances the head to it.
    pub fn append(&mut self, feed: &FeedId, body: &EntryBody) -> FeedEntry {
        self.append_encoded(feed, Bytes::from(body.encode_to_vec()))
    }

    /// Creates the next entry from an encoded [`EntryBody`], and advances the head to it.
    pub fn append_encoded(&mut self, feed: &FeedId, body: Bytes) -> FeedEntry {
        let seq = self.seq + 1;
        let hash = chain_hash(&self.hash, feed, seq, &body);
        *self = Self { seq, hash };
        FeedEntry { seq, body, hash: hash.0.to_vec() }
    }

    /// Checks that `entry` is next in the chain, and advances the head to it. Returns `Ok(None)` for an entry that the chain already includes.
    ///
    /// # Errors
    /// See [`ChainError`]; the head does not move.
    pub fn accept(&mut self, feed: &FeedId, entry: &FeedEntry) -> Result<Option<EntryBody>, ChainError> {
        if entry.seq < self.seq {
            return Ok(None);
        }
        let forked = || ChainError::Forked { feed: feed.clone(), seq: entry.seq };
        if entry.seq == self.seq {
            return if entry.hash == self.hash.0 { Ok(None) } else { Err(forked()) };
        }
        if entry.seq != self.seq + 1 {
            return Err(ChainError::Gap { feed: feed.clone(), expected: self.seq + 1, got: entry.seq });
        }
        let hash = chain_hash(&self.hash, feed, entry.seq, &entry.body);
        if entry.hash != hash.0 {
            return Err(forked());
        }
        let body = EntryBody::decode(entry.body.clone()).map_err(|error| ChainError::Undecodable {
            feed: feed.clone(),
            seq: entry.seq,
            error: error.to_string(),
        })?;
        *self = Self { seq: entry.seq, hash };
        Ok(Some(body))
    }

    /// As sent.
    #[must_use]
    pub fn to_wire(self) -> FeedPosition {
        FeedPosition { seq: self.seq, hash: self.hash.0.to_vec() }
    }

    /// Converts a received position. A position with seq 0 and no hash is the start. `None` when the position is malformed.
    #[must_use]
    pub fn from_wire(position: &FeedPosition) -> Option<Self> {
        if position.seq == 0 && position.hash.is_empty() {
            return Some(Self::START);
        }
        Some(Self { seq: position.seq, hash: ChainHash::from_bytes(&position.hash)? })
    }
}

impl From<&FeedRef> for FeedId {
    fn from(feed: &FeedRef) -> Self {
        Self { participant: feed.participant.clone(), destination: feed.destination.clone(), epoch: feed.epoch }
    }
}

impl From<&FeedId> for FeedRef {
    fn from(feed: &FeedId) -> Self {
        Self { participant: feed.participant.clone(), destination: feed.destination.clone(), epoch: feed.epoch }
    }
}

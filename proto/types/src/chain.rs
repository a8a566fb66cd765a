//! The hash chain of feeds, which reveals a gap, a change or a fork of history.
//!
//! Anyone can recompute it with a SHA-256 tool; the bytes hashed are those of the entry as received.

use std::cmp::Ordering;
use std::fmt;

use sha2::{Digest, Sha256};

use crate::stock_key::compare_texts;

/// A SHA-256 chain hash.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ChainHash(pub [u8; 32]);

impl ChainHash {
    /// Hash before the first entry.
    pub const START: Self = Self([0; 32]);

    /// From bytes; `None` unless there are 32.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }
}

impl fmt::Display for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Identifies a feed by its writer, its destination, and the writer's epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FeedId {
    /// `node/<id>`, `coordinator/<group>`, `finance/<id>`.
    pub participant: String,
    /// Empty: everyone.
    pub destination: String,
    /// Epoch of a node, incarnation of a coordinator group.
    pub epoch: u64,
}

/// Field by field. The destination of a node's feed is empty.
impl Ord for FeedId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let Self { participant, destination, epoch } = self;
        participant
            .cmp(&other.participant)
            .then_with(|| compare_texts(destination, &other.destination))
            .then(epoch.cmp(&other.epoch))
    }
}

impl PartialOrd for FeedId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for FeedId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.participant)?;
        if !self.destination.is_empty() {
            write!(f, " -> {}", self.destination)?;
        }
        write!(f, " (epoch {})", self.epoch)
    }
}

/// Key and length of the field `ErasedBody.seal`.
const SEAL: [u8; 3] = [0xca, 0x3e, 64];

/// The body of an erased entry without its seal; `None` for any other body.
#[must_use]
pub fn unsealed(body: &[u8]) -> Option<&[u8]> {
    body.split_last_chunk::<64>()?.0.strip_suffix(&SEAL)
}

/// The body that `erase` makes of an entry's, sealed so that the entry keeps its hash.
#[must_use]
pub fn sealed(previous: &ChainHash, feed: &FeedId, seq: u64, body: &[u8], erase: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut erased = unsealed(body).unwrap_or(body).to_vec();
    erase(&mut erased);
    erased.extend(SEAL.into_iter().chain(chain_hash(previous, feed, seq, body).0));
    let check = hash_of_bytes(previous, feed, seq, &erased);
    erased.extend(check.0);
    erased
}

/// The hash of entry `seq` with `body`, whose predecessor has `previous`. An erased entry has its original hash while its seal is intact.
///
/// # Panics
/// When a participant's name is longer than 4 GiB.
#[must_use]
pub fn chain_hash(previous: &ChainHash, feed: &FeedId, seq: u64, body: &[u8]) -> ChainHash {
    if unsealed(body).is_some()
        && let Some((checked, check)) = body.split_last_chunk::<32>()
        && let Some(original) = checked.last_chunk::<32>()
        && hash_of_bytes(previous, feed, seq, checked).0 == *check
    {
        return ChainHash(*original);
    }
    hash_of_bytes(previous, feed, seq, body)
}

fn hash_of_bytes(previous: &ChainHash, feed: &FeedId, seq: u64, body: &[u8]) -> ChainHash {
    let length = |text: &str| u32::try_from(text.len()).expect("a name shorter than 4 GiB").to_be_bytes();
    let mut input = Gathered { hasher: Sha256::new(), bytes: [0; GATHERED], length: 0 };
    input.put(b"stockmesh-feed-v1");
    input.put(&previous.0);
    for text in [&feed.participant, &feed.destination] {
        input.put(&length(text));
        input.put(text.as_bytes());
    }
    input.put(&feed.epoch.to_be_bytes());
    input.put(&seq.to_be_bytes());
    input.put(body);
    input.hasher.update(&input.bytes[..input.length]);
    ChainHash(input.hasher.finalize().into())
}

/// Room for a usual entry, in bytes.
const GATHERED: usize = 384;

/// Input of a hash. Hashing many small parts costs more than copying them together.
struct Gathered {
    hasher: Sha256,
    bytes: [u8; GATHERED],
    length: usize,
}

impl Gathered {
    // Inlined, so that a part of fixed length is copied without a call.
    #[inline(always)]
    fn put(&mut self, part: &[u8]) {
        let Some(room) = self.bytes.get_mut(self.length..self.length + part.len()) else { return self.spill(part) };
        room.copy_from_slice(part);
        self.length += part.len();
    }

    #[inline(never)]
    fn spill(&mut self, part: &[u8]) {
        self.hasher.update(&self.bytes[..std::mem::take(&mut self.length)]);
        self.hasher.update(part);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn feed() -> FeedId {
        FeedId { participant: "node/dc-1".into(), destination: String::new(), epoch: 1 }
    }

    #[test]
    fn every_part_of_an_entry_is_in_its_hash() {
        let base = chain_hash(&ChainHash::START, &feed(), 1, b"body");
        let others = [
            chain_hash(&base, &feed(), 1, b"body"),
            chain_hash(&ChainHash::START, &feed(), 2, b"body"),
            chain_hash(&ChainHash::START, &feed(), 1, b"bodY"),
            chain_hash(&ChainHash::START, &FeedId { epoch: 2, ..feed() }, 1, b"body"),
            chain_hash(&ChainHash::START, &FeedId { participant: "node/dc-2".into(), ..feed() }, 1, b"body"),
            chain_hash(&ChainHash::START, &FeedId { destination: "x".into(), ..feed() }, 1, b"body"),
        ];
        assert!(others.iter().all(|other| *other != base));
    }

    #[test]
    fn long_names_are_hashed_like_short_ones() {
        for length in 0..=GATHERED + 1 {
            let feed = FeedId { participant: "p".repeat(length), destination: "d".repeat(length), epoch: 2 };
            let plain = [
                &b"stockmesh-feed-v1"[..],
                &ChainHash::START.0,
                &u32::try_from(length).unwrap().to_be_bytes(),
                feed.participant.as_bytes(),
                &u32::try_from(length).unwrap().to_be_bytes(),
                feed.destination.as_bytes(),
                &2u64.to_be_bytes(),
                &3u64.to_be_bytes(),
                b"body",
            ];
            let expected = ChainHash(Sha256::digest(plain.concat()).into());
            assert_eq!(chain_hash(&ChainHash::START, &feed, 3, b"body"), expected, "{length}");
        }
    }

    #[test]
    fn the_hash_is_what_any_sha_256_tool_gives() {
        // printf 'stockmesh-feed-v1' + 32 zero bytes + 00000009 'node/dc-1' + 00000000 + epoch + seq + 'body' | sha256sum
        let hash = chain_hash(&ChainHash::START, &feed(), 1, b"body");
        assert_eq!(hash.to_string(), EXPECTED);
    }

    const EXPECTED: &str = "c0fc39e3412133ff7940d3bcbdeb160623f5b037d6c75a4054f4727e92ed5c40";
}

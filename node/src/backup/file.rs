//! The format of a backup file. Numbers are big-endian.
//!
//! | | |
//! |---|---|
//! | 8 bytes | `SMNODEBK` |
//! | u32 | version of this layout: 1 |
//! | frames | length of the payload u32, its CRC-32 u32, payload |
//!
//! The first byte of a payload tells its kind:
//!
//! | | |
//! |---|---|
//! | 1 | [`Head`]: the first frame, once |
//! | 2 | records: length of the key u32, key, length of the value u32, value; 2^32 - 1 for a key that was removed |
//! | 3 | [`End`]: the last frame, once; its hash covers every byte before it |
//!
//! A later record of a key replaces an earlier record. A file is refused if it lacks the end frame, has trailing bytes, or has the wrong hash.
//!
//! Must not know: the meaning of keys, the destination of bytes.

use std::io::{ErrorKind, Read};

use prost::Message;
use sha2::{Digest, Sha256};

use super::BackupError;

const MAGIC: &[u8; 8] = b"SMNODEBK";
/// Version of the layout of the file.
pub const VERSION: u32 = 1;
/// Approximate size of the records in one frame.
pub const FRAME_BYTES: usize = 256 * 1024;
/// Longest payload accepted: a full frame plus one record.
const MAX_PAYLOAD: usize = 2 * 1024 * 1024;
const REMOVED: u32 = u32::MAX;

const HEAD: u8 = 1;
const RECORDS: u8 = 2;
const END: u8 = 3;

/// The first frame: node, format of its store, time.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Head {
    /// Coordinator group.
    #[prost(uint32, tag = "1")]
    pub group: u32,
    /// Node.
    #[prost(string, tag = "2")]
    pub node: String,
    /// Format of the store.
    #[prost(uint32, tag = "3")]
    pub format: u32,
    /// Start of the backup, milliseconds since 1970.
    #[prost(int64, tag = "4")]
    pub begun_time_ms: i64,
}

/// The last frame: end of the node's feed, and checks of the file.
#[derive(Clone, PartialEq, prost::Message)]
pub struct End {
    /// Epoch of the store.
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    /// Last entry of its feed.
    #[prost(uint64, tag = "2")]
    pub last_seq: u64,
    /// Chain hash of that entry.
    #[prost(bytes = "vec", tag = "3")]
    pub last_hash: Vec<u8>,
    /// Records in the file.
    #[prost(uint64, tag = "4")]
    pub records: u64,
    /// SHA-256 of every byte before this frame.
    #[prost(bytes = "vec", tag = "5")]
    pub sha256: Vec<u8>,
}

/// A key with its value; `None` when it was removed.
pub type Record = (Vec<u8>, Option<Vec<u8>>);

/// Encodes a backup file incrementally.
#[derive(Debug)]
pub struct Encoder {
    hash: Sha256,
    records: u64,
    payload: Vec<u8>,
}

impl Encoder {
    /// Begins a file; returns its first bytes.
    #[must_use]
    pub fn begin(head: &Head) -> (Self, Vec<u8>) {
        let mut encoder = Self { hash: Sha256::new(), records: 0, payload: vec![RECORDS] };
        let mut bytes = [MAGIC.as_slice(), &VERSION.to_be_bytes()].concat();
        encoder.hash.update(&bytes);
        bytes.extend(encoder.frame(&[&[HEAD], head.encode_to_vec().as_slice()].concat()));
        (encoder, bytes)
    }

    /// Adds a record; returns bytes when a frame is full.
    pub fn add(&mut self, key: &[u8], value: Option<&[u8]>) -> Option<Vec<u8>> {
        // Keys and values have at most some 100 KiB: their lengths fit.
        let length = |bytes: &[u8]| (bytes.len() as u32).to_be_bytes();
        self.payload.extend(length(key));
        self.payload.extend(key);
        match value {
            Some(value) => {
                self.payload.extend(length(value));
                self.payload.extend(value);
            }
            None => self.payload.extend(REMOVED.to_be_bytes()),
        }
        self.records += 1;
        if self.payload.len() < FRAME_BYTES {
            return None;
        }
        self.flush()
    }

    /// Returns the encoded bytes of the buffered records.
    pub fn flush(&mut self) -> Option<Vec<u8>> {
        if self.payload.len() == 1 {
            return None;
        }
        let payload = std::mem::replace(&mut self.payload, vec![RECORDS]);
        Some(self.frame(&payload))
    }

    /// Ends the file at an entry of the feed; returns its last bytes and the number of its records.
    #[must_use]
    pub fn end(mut self, epoch: u64, last_seq: u64, last_hash: &[u8]) -> (Vec<u8>, u64) {
        let mut bytes = self.flush().unwrap_or_default();
        let sha256 = self.hash.clone().finalize().to_vec();
        let end = End { epoch, last_seq, last_hash: last_hash.to_vec(), records: self.records, sha256 };
        bytes.extend(self.frame(&[&[END], end.encode_to_vec().as_slice()].concat()));
        (bytes, self.records)
    }

    fn frame(&mut self, payload: &[u8]) -> Vec<u8> {
        // A payload has at most a frame and one record.
        let length = (payload.len() as u32).to_be_bytes();
        let frame = [length.as_slice(), &crc32fast::hash(payload).to_be_bytes(), payload].concat();
        self.hash.update(&frame);
        frame
    }
}

/// Reads a file, frame by frame.
pub struct Decoder<R> {
    from: R,
    hash: Sha256,
    records: u64,
    read: u64,
}

impl<R> std::fmt::Debug for Decoder<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Decoder").field("records", &self.records).finish_non_exhaustive()
    }
}

/// A frame of records, or the end.
#[derive(Debug, PartialEq)]
pub enum Part {
    /// Records.
    Records(Vec<Record>),
    /// The end frame: the file is complete.
    End(End),
}

impl<R: Read> Decoder<R> {
    /// Reads the first frame.
    ///
    /// # Errors
    /// [`BackupError::File`].
    pub fn begin(from: R) -> Result<(Self, Head), BackupError> {
        let mut decoder = Self { from, hash: Sha256::new(), records: 0, read: 0 };
        let mut start = [0; 12];
        decoder.fill(&mut start)?;
        decoder.hash.update(start);
        if &start[..8] != MAGIC {
            return Err(BackupError::File("the file is no backup of a node's store".to_owned()));
        }
        let version = u32::from_be_bytes([start[8], start[9], start[10], start[11]]);
        if version != VERSION {
            let message =
                format!("the backup has version {version}, this build reads {VERSION}: use the build that made it");
            return Err(BackupError::File(message));
        }
        let payload = decoder.payload()?;
        let head = payload.strip_prefix(&[HEAD]).and_then(|bytes| Head::decode(bytes).ok());
        let head = head.ok_or_else(|| decoder.broken("it does not say what it is a backup of"))?;
        Ok((decoder, head))
    }

    /// Bytes that were read.
    #[must_use]
    pub fn bytes_read(&self) -> u64 {
        self.read
    }

    /// Reads the next part. [`Part::End`] is the last part.
    ///
    /// # Errors
    /// [`BackupError::File`] if the file differs in any way from the file that was written.
    pub fn read_part(&mut self) -> Result<Part, BackupError> {
        let before = self.hash.clone();
        let payload = self.payload()?;
        let (kind, bytes) = payload.split_first().ok_or_else(|| self.broken("an empty frame"))?;
        match *kind {
            RECORDS => {
                let records = records(bytes).ok_or_else(|| self.broken("a record can't be read"))?;
                self.records += records.len() as u64;
                Ok(Part::Records(records))
            }
            END => {
                let end = End::decode(bytes).map_err(|error| self.broken(&error.to_string()))?;
                if end.sha256 != before.finalize().as_slice() {
                    return Err(self.broken("its SHA-256 is another one"));
                }
                if end.records != self.records {
                    return Err(
                        self.broken(&format!("{} records are expected, {} are there", end.records, self.records))
                    );
                }
                let mut one = [0];
                match self.from.read(&mut one) {
                    Ok(0) => Ok(Part::End(end)),
                    Ok(_) => Err(self.broken("something follows its end")),
                    Err(error) => Err(self.broken(&error.to_string())),
                }
            }
            other => Err(self.broken(&format!("a frame of kind {other}"))),
        }
    }

    fn payload(&mut self) -> Result<Vec<u8>, BackupError> {
        let mut start = [0; 8];
        self.fill(&mut start)?;
        let number = |at: usize| u32::from_be_bytes([start[at], start[at + 1], start[at + 2], start[at + 3]]);
        let length = number(0) as usize;
        if length > MAX_PAYLOAD {
            return Err(self.broken("a frame is too long"));
        }
        let mut payload = vec![0; length];
        self.fill(&mut payload)?;
        if crc32fast::hash(&payload) != number(4) {
            return Err(self.broken("the checksum of a frame is another one"));
        }
        self.hash.update(start);
        self.hash.update(&payload);
        Ok(payload)
    }

    fn fill(&mut self, into: &mut [u8]) -> Result<(), BackupError> {
        self.from.read_exact(into).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => self.broken("it ends early"),
            _ => self.broken(&error.to_string()),
        })?;
        self.read += into.len() as u64;
        Ok(())
    }

    fn broken(&self, what: &str) -> BackupError {
        BackupError::File(format!("the backup is damaged after byte {}: {what}. Use another one", self.read))
    }
}

fn records(mut bytes: &[u8]) -> Option<Vec<Record>> {
    let mut found = Vec::new();
    while !bytes.is_empty() {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let (key, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let (length, rest) = rest.split_first_chunk::<4>()?;
        let length = u32::from_be_bytes(*length);
        let (value, rest) = if length == REMOVED {
            (None, rest)
        } else {
            let (value, rest) = rest.split_at_checked(length as usize)?;
            (Some(value.to_vec()), rest)
        };
        found.push((key.to_vec(), value));
        bytes = rest;
    }
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head() -> Head {
        Head { group: 1, node: "dc-1".to_owned(), format: 2, begun_time_ms: 7 }
    }

    fn made() -> Vec<u8> {
        let (mut encoder, mut bytes) = Encoder::begin(&head());
        for n in 0..2_000_u32 {
            let value = vec![n as u8; 300];
            bytes.extend(encoder.add(&n.to_be_bytes(), (n % 7 != 0).then_some(value.as_slice())).unwrap_or_default());
        }
        let (end, records) = encoder.end(3, 44, &[9; 32]);
        assert_eq!(records, 2_000);
        bytes.extend(end);
        bytes
    }

    fn read(bytes: &[u8]) -> Result<(Vec<Record>, End), BackupError> {
        let (mut decoder, found) = Decoder::begin(bytes)?;
        assert_eq!(found, head());
        let mut all = Vec::new();
        loop {
            match decoder.read_part()? {
                Part::Records(records) => all.extend(records),
                Part::End(end) => return Ok((all, end)),
            }
        }
    }

    #[test]
    fn what_was_written_is_read() {
        let bytes = made();
        assert!(bytes.len() > 2 * FRAME_BYTES, "several frames");
        let (records, end) = read(&bytes).unwrap();
        assert_eq!(records.len(), 2_000);
        assert_eq!(records[8], (8_u32.to_be_bytes().to_vec(), Some(vec![8; 300])));
        assert_eq!(records[7], (7_u32.to_be_bytes().to_vec(), None));
        assert_eq!((end.epoch, end.last_seq, end.records), (3, 44, 2_000));
    }

    #[test]
    fn any_missing_added_or_flipped_byte_is_noticed() {
        let bytes = made();
        let step = bytes.len() / 211;
        for at in (0..bytes.len()).step_by(step).chain(bytes.len() - 80..bytes.len()) {
            assert!(read(&bytes[..at]).is_err(), "cut at {at}");
            let mut flipped = bytes.clone();
            flipped[at] ^= 0x10;
            assert!(read(&flipped).is_err(), "flipped at {at}");
        }
        assert!(read(&[bytes.as_slice(), &[0]].concat()).is_err());
        let other_version = [&bytes[..11], &[2], &bytes[12..]].concat();
        let error = read(&other_version).unwrap_err().to_string();
        assert!(error.contains("version 2"), "{error}");
    }
}

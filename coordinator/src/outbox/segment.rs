//! One segment of an outbox: an append-only file of feed entries.
//!
//! ```text
//!   header   magic "SMFEED01", base seq (u64), base hash (32), CRC-32 of these (u32)       52 bytes, big-endian
//!   record   length (u32), CRC-32 of the payload (u32), payload: an encoded FeedEntry      repeated
//! ```
//!
//! The base is the position before the first entry, so an empty segment still records the feed's position.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::{Buf, Bytes};
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, uint64};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;
use stockmesh_types::ChainHash;

use super::batch::Batch;
use crate::storage::StorageFault;

const MAGIC: &[u8; 8] = b"SMFEED01";
pub(super) const HEADER: usize = 52;
pub(super) const RECORD_HEADER: usize = 8;
/// Largest record; a longer record means corruption. A feed entry holds one fact, at most an order of 2,000 lines.
const MAX_RECORD: usize = 8 << 20;
/// Bytes of file between two index marks. Each mark costs 16 bytes of memory.
const MARK_EVERY_BYTES: u64 = 64 << 10;
/// Bytes read from a file at once. The entries of a chunk share its memory.
pub(super) const READ_CHUNK: usize = 64 << 10;

/// One file.
pub(super) struct Segment {
    path: PathBuf,
    pub(super) base: Head,
    pub(super) head: Head,
    pub(super) bytes: u64,
    /// Built by the first reader if the file was not scanned when opened.
    marks: Arc<Marks>,
}

/// Sparse index: a record's sequence number and offset, every [`MARK_EVERY_BYTES`].
type Marks = OnceLock<Vec<(u64, u64)>>;

/// Result of opening a file.
pub(super) enum Found {
    /// The file is valid, or its torn tail was truncated.
    Segment(Segment),
    /// The file has no header: its creation was interrupted.
    Nothing,
}

impl Segment {
    pub(super) fn create(folder: &Path, base: Head) -> Result<Self, StorageFault> {
        let path = folder.join(format!("{:020}.feed", base.seq + 1));
        let mut header = Vec::with_capacity(HEADER);
        header.extend_from_slice(MAGIC);
        header.extend_from_slice(&base.seq.to_be_bytes());
        header.extend_from_slice(&base.hash.0);
        header.extend_from_slice(&crc32fast::hash(&header).to_be_bytes());
        let mut file = File::create(&path).map_err(StorageFault::io("could not create", &path))?;
        file.write_all(&header).map_err(StorageFault::io("could not write", &path))?;
        Ok(Self { path, base, head: base, bytes: HEADER as u64, marks: Arc::new(Vec::new().into()) })
    }

    /// The position before a file's first entry; `None` if the header is missing.
    pub(super) fn base_of(path: &Path) -> Result<Option<Head>, StorageFault> {
        let file = File::open(path).map_err(StorageFault::io("could not open", path))?;
        let length = file.metadata().map_err(StorageFault::io("could not read", path))?.len();
        let mut header = [0; HEADER];
        if length < HEADER as u64 {
            return Ok(None);
        }
        file.read_exact_at(&mut header, 0).map_err(StorageFault::io("could not read", path))?;
        Ok(decode_header(&header))
    }

    /// Opens a file that is known to be durable up to `head`, its last entry, without reading it.
    pub(super) fn believe(path: &Path, head: Head) -> Result<Found, StorageFault> {
        let Some(base) = Self::base_of(path)? else { return Ok(Found::Nothing) };
        let bytes = std::fs::metadata(path).map_err(StorageFault::io("could not read", path))?.len();
        Ok(Found::Segment(Self { path: path.to_owned(), base, head, bytes, marks: Arc::default() }))
    }

    /// Scans a file, and truncates it at the first incomplete record.
    pub(super) fn open(path: &Path) -> Result<Found, StorageFault> {
        let Some(base) = Self::base_of(path)? else { return Ok(Found::Nothing) };
        let file = File::open(path).map_err(StorageFault::io("could not open", path))?;
        let length = file.metadata().map_err(StorageFault::io("could not read", path))?.len();
        let (mut head, mut bytes, mut marks) = (base, HEADER as u64, Vec::new());
        let mut records = Records::new(&file, HEADER as u64, length);
        while let Some((entry, offset, end)) = records.next().map_err(StorageFault::io("could not read", path))? {
            let Some(hash) = ChainHash::from_bytes(&entry.hash) else { break };
            if entry.seq != head.seq + 1 {
                break;
            }
            mark(&mut marks, entry.seq, offset);
            head = Head { seq: entry.seq, hash };
            bytes = end;
        }
        if bytes < length {
            tracing::info!(file = %path.display(), cut_bytes = length - bytes, "cut the torn tail of an outbox");
            OpenOptions::new()
                .write(true)
                .open(path)
                .and_then(|file| file.set_len(bytes).and_then(|()| file.sync_all()))
                .map_err(StorageFault::io("could not cut", path))?;
        }
        Ok(Found::Segment(Self { path: path.to_owned(), base, head, bytes, marks: Arc::new(marks.into()) }))
    }

    fn marks(&self) -> &[(u64, u64)] {
        self.marks.get_or_init(|| File::open(&self.path).map(|file| marks_of(&file, self.bytes)).unwrap_or_default())
    }

    /// Appends entries after the segment's head. They are readable at once, and durable once the file is synced.
    pub(super) fn append(&mut self, batch: &Batch) -> Result<(), StorageFault> {
        // Opened for each append: a feed for each of ten thousand nodes must not hold a file each.
        OpenOptions::new()
            .append(true)
            .open(&self.path)
            .and_then(|mut file| file.write_all(batch.records()))
            .map_err(StorageFault::io("could not append to", &self.path))?;
        // Only entries in the file are marked. A missing mark costs only a longer read.
        if let Some(marks) = Arc::get_mut(&mut self.marks).and_then(OnceLock::get_mut) {
            batch.begins().for_each(|(seq, begin)| mark(marks, seq, self.bytes + begin));
        }
        self.bytes += batch.records().len() as u64;
        self.head = batch.head().unwrap_or(self.head);
        Ok(())
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Takes the place of the file at `path`.
    pub(super) fn rename(&mut self, path: &Path) -> Result<(), StorageFault> {
        std::fs::rename(&self.path, path).map_err(StorageFault::io("could not rename to", path))?;
        self.path = path.to_owned();
        Ok(())
    }

    pub(super) fn remove(&self) -> Result<(), StorageFault> {
        std::fs::remove_file(&self.path).map_err(StorageFault::io("could not remove", &self.path))
    }

    /// Reads entries after `after`, up to `max_bytes`. Returns at least one entry if any exists.
    pub(super) fn read(&self, after: u64, max_bytes: usize) -> Result<Vec<FeedEntry>, StorageFault> {
        self.reader(after)?.read(max_bytes)
    }

    /// Opens the file for the entries after `after`.
    pub(super) fn reader(&self, after: u64) -> Result<Reader, StorageFault> {
        let begin = match self.marks.get() {
            Some(marks) => Begin::At(offset_before(marks, after + 1)),
            None => Begin::Unmarked(self.marks.clone()),
        };
        let file = File::open(&self.path).map_err(StorageFault::io("could not open", &self.path))?;
        Ok(Reader { file, path: self.path.clone(), begin, end: self.bytes, after, last: self.head.seq })
    }

    /// The position of one of its entries.
    pub(super) fn position(&self, seq: u64) -> Result<Option<Head>, StorageFault> {
        if seq == self.head.seq {
            return Ok(Some(self.head));
        }
        Ok(self.read(seq - 1, 0)?.first().and_then(head_of))
    }

    /// The entry after which a piece must begin to end at `upto` with about `max_bytes`.
    pub(super) fn begin_of_piece(&self, upto: u64, max_bytes: u64) -> u64 {
        let marks = self.marks();
        let next = marks.partition_point(|(seq, _)| *seq <= upto);
        let end = marks.get(next).map_or(self.bytes, |(_, offset)| *offset);
        let from = marks[..next].partition_point(|(_, offset)| end - offset > max_bytes);
        // The last mark at or before `upto`, where a single entry is larger.
        let mark = marks[..next].get(from).or(marks[..next].last());
        mark.map_or(self.base.seq, |(seq, _)| seq - 1)
    }
}

/// An open segment. It needs no lock, because written records never change, and an open file outlives its removal or replacement.
pub(super) struct Reader {
    file: File,
    path: PathBuf,
    begin: Begin,
    end: u64,
    /// The wanted entries follow this one.
    after: u64,
    /// The segment's last entry when it was opened.
    last: u64,
}

/// Where a read begins in its file.
enum Begin {
    At(u64),
    /// The reader must scan the file first, and leaves its marks to later readers.
    Unmarked(Arc<Marks>),
}

impl Reader {
    /// Reads up to `max_bytes`. Returns at least one entry if any exists.
    pub(super) fn read(self, max_bytes: usize) -> Result<Vec<FeedEntry>, StorageFault> {
        let begin = match &self.begin {
            Begin::At(offset) => *offset,
            Begin::Unmarked(marks) => {
                offset_before(marks.get_or_init(|| marks_of(&self.file, self.end)), self.after + 1)
            }
        };
        let mut records = Records::new(&self.file, begin, self.end);
        let (mut entries, mut bytes) = (Vec::new(), 0);
        while let Some((entry, _, _)) = records.next().map_err(StorageFault::io("could not read", &self.path))? {
            if entry.seq <= self.after {
                continue;
            }
            bytes += entry.body.len() + entry.hash.len() + 16;
            if bytes > max_bytes && !entries.is_empty() {
                return Ok(entries);
            }
            entries.push(entry);
        }
        if entries.last().is_some_and(|entry| entry.seq == self.last) || self.after >= self.last {
            return Ok(entries);
        }
        Err(StorageFault::Corrupt(format!("{} was damaged since it was opened", self.path.display())))
    }
}

/// The position of an entry; `None`: its hash is malformed.
pub(super) fn head_of(entry: &FeedEntry) -> Option<Head> {
    Some(Head { seq: entry.seq, hash: ChainHash::from_bytes(&entry.hash)? })
}

/// Marks the readable records. The next read reports any damage.
fn marks_of(file: &File, end: u64) -> Vec<(u64, u64)> {
    let (mut records, mut marks) = (Records::new(file, HEADER as u64, end), Vec::new());
    while let Ok(Some((entry, offset, _))) = records.next() {
        mark(&mut marks, entry.seq, offset);
    }
    marks
}

/// The offset of the last mark at or before an entry.
fn offset_before(marks: &[(u64, u64)], entry: u64) -> u64 {
    marks[..marks.partition_point(|(seq, _)| *seq <= entry)].last().map_or(HEADER as u64, |(_, offset)| *offset)
}

fn mark(marks: &mut Vec<(u64, u64)>, seq: u64, offset: u64) {
    if marks.last().is_none_or(|(_, last)| offset - last >= MARK_EVERY_BYTES) {
        marks.push((seq, offset));
    }
}

fn decode_header(header: &[u8; HEADER]) -> Option<Head> {
    let (content, crc32) = header.split_at(HEADER - 4);
    if crc32fast::hash(content).to_be_bytes() != *crc32 || content[..8] != *MAGIC {
        return None;
    }
    Some(Head {
        seq: u64::from_be_bytes(content[8..16].try_into().ok()?),
        hash: ChainHash::from_bytes(&content[16..])?,
    })
}

/// Encodes one record.
pub(super) fn put_record(seq: u64, body: &[u8], hash: &[u8], buffer: &mut Vec<u8>) {
    let header = buffer.len();
    buffer.extend_from_slice(&[0; RECORD_HEADER]);
    encode(seq, body, hash, buffer);
    let (length, crc32) = {
        let payload = &buffer[header + RECORD_HEADER..];
        (payload.len(), crc32fast::hash(payload))
    };
    // An entry is far below 4 GiB: MAX_RECORD is checked where records are read.
    buffer[header..header + 4].copy_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
    buffer[header + 4..header + RECORD_HEADER].copy_from_slice(&crc32.to_be_bytes());
}

/// Writes the bytes that prost writes for a [`FeedEntry`], without building the message.
fn encode(seq: u64, body: &[u8], hash: &[u8], buffer: &mut Vec<u8>) {
    if seq != 0 {
        uint64::encode(1, &seq, buffer);
    }
    for (field, bytes) in [(2, body), (3, hash)] {
        if !bytes.is_empty() {
            encode_key(field, WireType::LengthDelimited, buffer);
            encode_varint(bytes.len() as u64, buffer);
            buffer.extend_from_slice(bytes);
        }
    }
}

/// Decodes records of a file, in bounded pieces.
pub(super) struct Records<'a> {
    file: &'a File,
    /// Offset of `buffer[0]` in the file.
    at: u64,
    end: u64,
    buffer: Bytes,
}

impl<'a> Records<'a> {
    pub(super) fn new(file: &'a File, at: u64, end: u64) -> Self {
        Self { file, at, end, buffer: Bytes::new() }
    }

    /// The next record with its start and end offsets; `None` at the end, or at a torn record.
    pub(super) fn next(&mut self) -> std::io::Result<Option<(FeedEntry, u64, u64)>> {
        if !self.fill(RECORD_HEADER)? {
            return Ok(None);
        }
        let header = &self.buffer[..RECORD_HEADER];
        let number = |at: usize| u32::from_be_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
        let (length, crc32) = (number(0) as usize, number(4));
        if length > MAX_RECORD || !self.fill(RECORD_HEADER + length)? {
            return Ok(None);
        }
        let payload = self.buffer.slice(RECORD_HEADER..RECORD_HEADER + length);
        if crc32fast::hash(&payload) != crc32 {
            return Ok(None);
        }
        let Ok(entry) = FeedEntry::decode(payload) else { return Ok(None) };
        let offset = self.at;
        self.buffer.advance(RECORD_HEADER + length);
        self.at += (RECORD_HEADER + length) as u64;
        Ok(Some((entry, offset, self.at)))
    }

    /// Ensures that `wanted` bytes are buffered. Returns false if the file ends first.
    fn fill(&mut self, wanted: usize) -> std::io::Result<bool> {
        if self.buffer.len() >= wanted {
            return Ok(true);
        }
        let left = usize::try_from(self.end.saturating_sub(self.at)).unwrap_or(usize::MAX);
        if left < wanted {
            return Ok(false);
        }
        // A short chunk takes the full size too: the allocator keeps a page for each size on each thread.
        let size = READ_CHUNK.max(wanted);
        let mut chunk = Vec::with_capacity(size);
        chunk.resize(size.min(left), 0);
        self.file.read_exact_at(&mut chunk, self.at)?;
        self.buffer = chunk.into();
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_encoded_as_prost_encodes_them() {
        for (seq, body, hash) in [(0, 0, 0), (1, 0, 32), (127, 127, 32), (u64::MAX, 70_000, 32)] {
            let entry = FeedEntry { seq, body: vec![7; body].into(), hash: vec![9; hash] };
            let mut bytes = Vec::new();
            encode(seq, &entry.body, &entry.hash, &mut bytes);
            assert_eq!(bytes, entry.encode_to_vec());
        }
    }
}

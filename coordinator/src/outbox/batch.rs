//! Entries not yet written to a feed's file. They are encoded once, in the file's format.

use prost::Message;
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::FeedEntry;

use super::segment::{RECORD_HEADER, put_record};

/// Consecutive entries.
#[derive(Default)]
pub(super) struct Batch {
    records: Vec<u8>,
    /// The position of each entry, and where its record begins.
    entries: Vec<(Head, usize)>,
}

impl Batch {
    /// Adds the next entry, which ends at this position.
    pub fn push(&mut self, position: Head, body: &[u8]) {
        self.entries.push((position, self.records.len()));
        put_record(position.seq, body, &position.hash.0, &mut self.records);
    }

    /// Removes all entries, and keeps memory for at most `bytes` of records.
    pub fn clear(&mut self, bytes: usize) {
        self.records.clear();
        self.records.shrink_to(bytes);
        self.entries.clear();
        self.entries.shrink_to(bytes / size_of::<(Head, usize)>());
    }

    /// The position of the last entry; `None`: there is none.
    pub fn head(&self) -> Option<Head> {
        self.entries.last().map(|(position, _)| *position)
    }

    /// All records, one after the other.
    pub fn records(&self) -> &[u8] {
        &self.records
    }

    /// The sequence number of each entry, and where its record begins.
    pub fn begins(&self) -> impl Iterator<Item = (u64, u64)> {
        self.entries.iter().map(|(position, begin)| (position.seq, *begin as u64))
    }

    /// The position of entry `seq`; `None`: it is not here.
    pub fn position(&self, seq: u64) -> Option<Head> {
        let at = self.entries.binary_search_by_key(&seq, |(position, _)| position.seq).ok()?;
        Some(self.entries[at].0)
    }

    /// Reads entries after `after`, up to `max_bytes`. Returns at least one entry if any exists.
    pub fn read(&self, after: u64, max_bytes: usize) -> Vec<FeedEntry> {
        let from = self.entries.partition_point(|(position, _)| position.seq <= after);
        let mut begins = self.entries[from..].iter().map(|(_, begin)| *begin);
        let Some(first) = begins.next() else { return Vec::new() };
        let (mut read, mut begin) = (Vec::new(), first);
        for end in begins.chain([self.records.len()]) {
            if end - first > max_bytes && !read.is_empty() {
                break;
            }
            // It was encoded here: it can be decoded.
            read.extend(FeedEntry::decode(&self.records[begin + RECORD_HEADER..end]));
            begin = end;
        }
        read
    }
}

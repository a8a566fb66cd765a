//! The fingerprints (content hashes) of known documents, and the gapless series of document numbers.

use super::rows::{read, write};
use super::{Keeper, Read};
use crate::records::{Records, Series};

pub(crate) trait Documents: Keeper {
    /// Fingerprint of the document with this business key.
    fn document(&mut self, key: &str) -> Read<Option<[u8; 32]>, Self> {
        let (rows, store) = self.rows_mut();
        Ok(rows.documents.get(&key.to_owned(), || store.document(key))?.copied())
    }

    fn put_document(&mut self, key: String, fingerprint: [u8; 32]) {
        self.rows_mut().0.documents.put(key, fingerprint);
    }

    /// Last number of a series; 0: none was given.
    fn last_number(&mut self, series: &str) -> Read<u64, Self> {
        Ok(read(self, series)?.map_or(0, |Series { last }| last))
    }

    /// The next number of a series; the caller writes the document that it names in the same step.
    fn next_number(&mut self, series: String) -> Read<u64, Self> {
        let number = self.last_number(&series)? + 1;
        self.continue_behind(series, number);
        Ok(number)
    }

    /// Makes a series continue after a number.
    fn continue_behind(&mut self, series: String, last: u64) {
        write(self, series, Series { last });
    }
}

//! The backup file format: the books as one SQLite file, readable by any SQL tool, plus a 56-byte trailer that reveals truncation or changes.
//!
//! | | |
//! |---|---|
//! | the books | |
//! | 16 bytes | `SMFINANCEBACKUP1` |
//! | u64, big-endian | length of the books |
//! | 32 bytes | their SHA-256 |

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use ring::digest::{Context, SHA256};

const MAGIC: &[u8; 16] = b"SMFINANCEBACKUP1";
/// Length of the trailer.
pub const END_BYTES: u64 = 56;
const PIECE: usize = 1 << 20;

/// Why a file is not a valid backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupFileError {
    /// It can't be read or written.
    #[error("{path}: {error}")]
    Io {
        /// File.
        path: PathBuf,
        /// Error of the system.
        error: std::io::Error,
    },
    /// The trailer is missing.
    #[error("{0} does not end as a backup of finance does: it was cut off, or is none")]
    NoEnd(PathBuf),
    /// The file is too short or too long.
    #[error("{path} holds {found} bytes of books, and {expected} were written: use another backup")]
    Length {
        /// File.
        path: PathBuf,
        /// As found.
        found: u64,
        /// As written.
        expected: u64,
    },
    /// A byte was changed.
    #[error("{0} is not as it was written (its SHA-256 is another one): use another backup")]
    Changed(PathBuf),
}

pub(super) fn io(path: &Path) -> impl FnOnce(std::io::Error) -> BackupFileError + use<> {
    let path = path.to_owned();
    move |error| BackupFileError::Io { path, error }
}

/// Computes the length and hash of the books as they pass.
pub struct Summing {
    digest: Context,
    bytes: u64,
}

impl Default for Summing {
    fn default() -> Self {
        Self { digest: Context::new(&SHA256), bytes: 0 }
    }
}

impl Summing {
    /// Adds the next bytes of the books.
    pub fn add(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.bytes += bytes.len() as u64;
    }

    /// The file's trailer: length and hash.
    #[must_use]
    pub fn end(self) -> Vec<u8> {
        [MAGIC.as_slice(), &self.bytes.to_be_bytes(), self.digest.finish().as_ref()].concat()
    }
}

/// Reads a whole backup, and passes each piece of its books to `piece`. Returns the books' size in bytes.
///
/// # Errors
/// See [`BackupFileError`]; also errors from `piece`.
pub fn read(path: &Path, mut piece: impl FnMut(&[u8]) -> Result<(), BackupFileError>) -> Result<u64, BackupFileError> {
    let io = || io(path);
    let mut file = File::open(path).map_err(io())?;
    let length = file.metadata().map_err(io())?.len();
    let no_end = || BackupFileError::NoEnd(path.to_owned());
    let found = length.checked_sub(END_BYTES).ok_or_else(no_end)?;
    file.seek(SeekFrom::Start(found)).map_err(io())?;
    let mut end = Vec::new();
    file.read_to_end(&mut end).map_err(io())?;
    let written = end.strip_prefix(MAGIC).and_then(|rest| rest.first_chunk::<8>()).ok_or_else(no_end)?;
    let expected = u64::from_be_bytes(*written);
    if expected != found {
        return Err(BackupFileError::Length { path: path.to_owned(), found, expected });
    }
    file.seek(SeekFrom::Start(0)).map_err(io())?;
    let (mut books, mut summing, mut bytes) = (file.take(found), Summing::default(), vec![0; PIECE]);
    loop {
        let count = books.read(&mut bytes).map_err(io())?;
        if count == 0 {
            break;
        }
        summing.add(&bytes[..count]);
        piece(&bytes[..count])?;
    }
    if summing.end() == end { Ok(found) } else { Err(BackupFileError::Changed(path.to_owned())) }
}

/// Checks every byte of a backup.
///
/// # Errors
/// See [`BackupFileError`].
pub fn check(path: &Path) -> Result<u64, BackupFileError> {
    read(path, |_| Ok(()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_missing_added_or_flipped_byte_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("one.backup");
        let books: Vec<u8> = (0..3_000_000_u32).map(|n| (n % 251) as u8).collect();
        let mut summing = Summing::default();
        books.chunks(700_000).for_each(|piece| summing.add(piece));
        let whole = [books.clone(), summing.end()].concat();
        let tried = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            check(&path)
        };
        assert_eq!(tried(&whole).unwrap(), 3_000_000);
        let mut read_back = Vec::new();
        read(&path, |piece| {
            read_back.extend_from_slice(piece);
            Ok(())
        })
        .unwrap();
        assert!(read_back == books);
        for at in (0..whole.len()).step_by(whole.len() / 13).chain(whole.len() - 56..whole.len()) {
            assert!(tried(&whole[..at]).is_err(), "cut at {at}");
            let mut flipped = whole.clone();
            flipped[at] ^= 4;
            assert!(tried(&flipped).is_err(), "flipped at {at}");
        }
        assert!(matches!(tried(&[whole.as_slice(), b"x"].concat()), Err(BackupFileError::NoEnd(_))));
        assert!(matches!(tried(&whole[7..]), Err(BackupFileError::Length { .. })));
    }
}

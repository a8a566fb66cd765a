//! Reads SQLite's write-ahead log (`desk.sqlite-wal`) to find the pages that transactions wrote.
//!
//! The format is SQLite's (<https://sqlite.org/fileformat2.html#the_write_ahead_log>). So is the rule for a valid frame: its salts and
//! checksum continue from the previous frames, and the last frame of its transaction is present. SQLite reads its log in the same way after
//! a crash.
//!
//! Only the file's single writer may use this reader, after each commit. SQLite restarts the log only when a later transaction writes.

use std::fs::File;
use std::io::{BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::PathBuf;

/// Bytes before the first frame.
const HEADER: usize = 32;
/// Bytes of a frame before its page.
const FRAME: usize = 24;
/// Magic number of a log. This value plus one means that the checksums use big-endian words.
const MAGIC: u32 = 0x377f_0682;

/// Pages of transactions.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Committed {
    /// Pages by number, from 1, in write order; the last version of a page wins.
    pub pages: Vec<(u32, Vec<u8>)>,
    /// Pages of the file after the last transaction; 0: there was none.
    pub page_count: u32,
}

/// A log position between two transactions.
#[derive(Clone, Debug)]
struct Place {
    salts: [u8; 8],
    big_endian: bool,
    page_size: usize,
    sum: (u32, u32),
    offset: u64,
}

fn number(bytes: &[u8], at: usize) -> u32 {
    bytes.get(at..at + 4).and_then(|bytes| bytes.try_into().ok()).map_or(0, u32::from_be_bytes)
}

impl Place {
    /// The position just after a log's header; `None`: the header is invalid.
    fn first(header: &[u8; HEADER]) -> Option<Self> {
        let magic = number(header, 0);
        let begun = Self {
            salts: header.get(16..24)?.try_into().ok()?,
            big_endian: magic == MAGIC + 1,
            page_size: usize::try_from(number(header, 8)).ok()?,
            sum: (0, 0),
            offset: HEADER as u64,
        };
        let sum = begun.summed(header.get(..24)?);
        let sound =
            magic & !1 == MAGIC && begun.page_size.is_power_of_two() && sum == (number(header, 24), number(header, 28));
        sound.then_some(Self { sum, ..begun })
    }

    fn summed(&self, bytes: &[u8]) -> (u32, u32) {
        let word = |bytes: [u8; 4]| if self.big_endian { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) };
        let (pairs, _) = bytes.as_chunks::<8>();
        pairs.iter().fold(self.sum, |(first, second), [a, b, c, d, e, f, g, h]| {
            let first = first.wrapping_add(word([*a, *b, *c, *d])).wrapping_add(second);
            (first, second.wrapping_add(word([*e, *f, *g, *h])).wrapping_add(first))
        })
    }

    /// Advances past a frame, if the frame continues from this position.
    fn pass(&mut self, frame: &[u8]) -> bool {
        let (head, page) = frame.split_at(FRAME);
        if head.get(8..16) != Some(self.salts.as_slice()) || number(head, 0) == 0 {
            return false;
        }
        self.sum = self.summed(&head[..8]);
        self.sum = self.summed(page);
        self.offset += frame.len() as u64;
        self.sum == (number(head, 16), number(head, 20))
    }
}

/// Fills `buffer`, and returns whether there was enough to read.
fn filled(from: &mut impl Read, buffer: &mut [u8]) -> std::io::Result<bool> {
    match from.read_exact(buffer) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error),
    }
}

/// Reads a log incrementally.
pub struct Log {
    path: PathBuf,
    place: Option<Place>,
}

impl Log {
    /// Starts at the beginning of the log's current content.
    pub fn new(path: PathBuf) -> Self {
        Self { path, place: None }
    }

    /// Pages of the transactions since the last call.
    pub fn read_on(&mut self) -> std::io::Result<Committed> {
        let mut committed = Committed::default();
        let mut file = match File::open(&self.path) {
            Ok(file) => file,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(committed),
            Err(error) => return Err(error),
        };
        let mut header = [0; HEADER];
        let first = if filled(&mut file, &mut header)? { Place::first(&header) } else { None };
        let Some(first) = first else { return Ok(committed) };
        // Other salts: the log was begun anew, and everything before is in the file itself.
        let mut place = self.place.take().filter(|place| place.salts == first.salts).unwrap_or(first);
        file.seek(SeekFrom::Start(place.offset))?;
        let mut frames = BufReader::with_capacity(64 * 1024, file);
        let mut frame = vec![0; FRAME + place.page_size];
        let (mut passed, mut open) = (place.clone(), Vec::new());
        while filled(&mut frames, &mut frame)? && passed.pass(&frame) {
            open.push((number(&frame, 0), frame[FRAME..].to_vec()));
            let page_count = number(&frame, 4);
            if page_count > 0 {
                committed.pages.append(&mut open);
                committed.page_count = page_count;
                place = passed.clone();
            }
        }
        self.place = Some(place);
        Ok(committed)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use rusqlite::Connection;

    use super::*;

    fn open(path: &Path) -> Connection {
        let connection = Connection::open(path).unwrap();
        connection.pragma_update(None, "journal_mode", "WAL").unwrap();
        connection.pragma_update(None, "cache_size", 10).unwrap(); // pages spill into the log before a commit
        connection.pragma_update(None, "wal_autocheckpoint", 40).unwrap();
        connection
    }

    fn rows(path: &Path) -> Vec<(i64, i64)> {
        let connection = Connection::open(path).unwrap();
        let whole: String = connection.query_row("PRAGMA integrity_check", [], |row| row.get(0)).unwrap();
        assert_eq!(whole, "ok");
        let mut statement = connection.prepare("SELECT n, length(text) FROM t ORDER BY n").unwrap();
        let rows = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?))).unwrap();
        rows.collect::<Result<_, _>>().unwrap()
    }

    /// Applying the pages of every later transaction to the initial file reproduces the current file.
    #[test]
    fn pages_of_transactions_give_the_file_whatever_was_rolled_back_or_moved() {
        let dir = tempfile::tempdir().unwrap();
        let (path, copy) = (dir.path().join("a.sqlite"), dir.path().join("b.sqlite"));
        let writer = open(&path);
        writer.execute_batch("CREATE TABLE t (n INTEGER PRIMARY KEY, text TEXT) STRICT").unwrap();
        let mut log = Log::new(dir.path().join("a.sqlite-wal"));
        let mut file = std::fs::read(&path).unwrap();
        let mut seen = 0;
        for round in 0..200_i64 {
            writer.execute_batch("BEGIN IMMEDIATE").unwrap();
            let rows = if round % 7 == 0 { 60 } else { 3 };
            for n in 0..rows {
                let sql = "INSERT OR REPLACE INTO t (n, text) VALUES (?1, ?2)";
                writer
                    .execute(sql, (round * 31 % 97 + n * 5, "x".repeat(usize::try_from(round * 13).unwrap())))
                    .unwrap();
            }
            // One that was undone leaves nothing, though it had spilled into the log.
            writer.execute_batch(if round % 5 == 3 { "ROLLBACK" } else { "COMMIT" }).unwrap();
            let Committed { pages, page_count } = log.read_on().unwrap();
            assert_eq!(page_count == 0, pages.is_empty());
            assert_eq!(round % 5 == 3, pages.is_empty(), "round {round}");
            seen += pages.len();
            for (number, page) in pages.into_iter().collect::<BTreeMap<_, _>>() {
                let from = (usize::try_from(number).unwrap() - 1) * page.len();
                file.resize(file.len().max(from + page.len()), 0);
                file[from..from + page.len()].copy_from_slice(&page);
            }
            if round % 20 == 19 {
                std::fs::write(&copy, &file).unwrap();
                assert_eq!(self::rows(&copy), self::rows(&path), "round {round}");
                let _ = std::fs::remove_file(dir.path().join("b.sqlite-wal"));
            }
        }
        assert!(seen > 400, "{seen} pages");
    }

    #[test]
    fn a_log_that_is_none_says_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.sqlite-wal");
        let mut log = Log::new(path.clone());
        assert_eq!(log.read_on().unwrap(), Committed::default());
        for content in [&b""[..], &[7; 31], &[7; 5000]] {
            std::fs::write(&path, content).unwrap();
            assert_eq!(log.read_on().unwrap(), Committed::default());
        }
    }
}

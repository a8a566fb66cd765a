//! Counts the rows or elements of a file while it arrives, so that one beyond its limit is refused before it is decoded or stored.
//!
//! The count is a lower bound: the file's reader counts again, and has the last word on all that passes here. The loops index their bytes, since
//! iterators are slow in test builds. Must not know: forms, headings.

use stockmesh_types::{Reason, Reject};

/// Bytes from which a file is counted. No shorter one is beyond a limit.
pub(super) const HEAD_BYTES: usize = 256 << 10;
/// Rows that tell a file's kind. A heading is among the first 50.
const HEAD_ROWS: usize = 200;
/// The reader ends a quote that stays open for 64 KiB of decoded text, and may then see other rows. So counting stops at a longer cell than this.
const MAX_QUOTED_BYTES: usize = 16 << 10;

/// The most that a text file may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Filled rows of a table.
    Rows(usize),
    /// Elements of XML.
    Elements(usize),
}

#[derive(Clone)]
pub(super) struct Counter {
    limit: Limit,
    count: usize,
    /// The next byte to read.
    at: usize,
    line_break: u8,
    cell_start: usize,
    row_end: usize,
    is_quoted: bool,
    is_filled: bool,
}

impl Counter {
    /// Asks for the limit of a file by its first rows. `None`: it is short, has no limit, or is an archive, a PDF, a picture or UTF-16.
    pub fn start(file: &[u8], limit_of: impl FnOnce(&[u8]) -> Option<Limit>) -> Option<Self> {
        let (head, signature) = (file.get(..HEAD_BYTES)?, file.get(..1_024)?);
        if head.starts_with(b"PK\x03\x04") || head.contains(&0) || signature.windows(4).any(|four| four == b"%PDF") {
            return None;
        }
        let at = if head.starts_with("\u{feff}".as_bytes()) { 3 } else { 0 };
        let (limit, line_break) = (Limit::Rows(HEAD_ROWS), if head.contains(&b'\n') { b'\n' } else { b'\r' });
        let unread =
            Self { limit, count: 0, at, line_break, cell_start: at, row_end: 0, is_quoted: false, is_filled: false };
        let mut first = unread.clone();
        first.count_rows(head, HEAD_ROWS);
        let limit = limit_of(if first.row_end > 0 { &head[..first.row_end] } else { signature })?;
        Some(Self { limit, ..unread })
    }

    /// Counts the bytes that the file has gained since the last call.
    pub fn check(&mut self, file: &[u8]) -> Result<(), Reject> {
        let limit = self.limit;
        let (max, parts) = match limit {
            Limit::Rows(max) if self.count_rows(file, max) > max => (max, "rows"),
            Limit::Elements(max) if self.count_elements(file) > max => (max, "elements"),
            Limit::Rows(_) | Limit::Elements(_) => return Ok(()),
        };
        Err(Reject::new(Reason::TooManyLines, format!("the file has more than {max} {parts}: import it in parts")))
    }

    fn count_elements(&mut self, file: &[u8]) -> usize {
        let last = file.len() - 1;
        while self.at < last {
            if file[self.at] == b'<' && file[self.at + 1] != b'/' {
                self.count += 1;
            }
            self.at += 1;
        }
        self.count
    }

    fn count_rows(&mut self, file: &[u8], max: usize) -> usize {
        let (mut at, len) = (self.at, file.len());
        while at < len && self.count <= max {
            match file[at] {
                b'"' if self.is_quoted || at == self.cell_start || file[at - 1] == b'"' => {
                    if at - self.cell_start > MAX_QUOTED_BYTES {
                        break;
                    }
                    (self.is_quoted, self.is_filled) = (!self.is_quoted, true);
                }
                _ if self.is_quoted => {}
                b',' | b';' | b'\t' | b'|' => self.cell_start = at + 1,
                byte if byte == self.line_break => {
                    self.count += usize::from(self.is_filled);
                    (self.cell_start, self.row_end, self.is_filled) = (at + 1, at + 1, false);
                }
                b' ' | b'\r' | b'\n' | b'\x0c' => {}
                _ => self.is_filled = true,
            }
            at += 1;
        }
        self.at = at;
        self.count
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_tables::Opened;

    use super::*;

    /// Whether a file passes, when it arrives in chunks that end anywhere.
    fn passes(file: &[u8], limit: Limit) -> bool {
        let mut counter = Counter::start(file, |_| Some(limit));
        let mut ends = (HEAD_BYTES..file.len()).step_by(1_009).chain([file.len()]);
        ends.all(|end| counter.as_mut().is_none_or(|counter| counter.check(&file[..end]).is_ok()))
    }

    #[test]
    fn a_table_has_as_many_rows_as_its_reader_counts() {
        for rows in ["a,1\n", "a;1\r\n\r\n ;\t\r\n", "a,1\r", "\"b\nc\",\"d\"\"\ne\"\n", "5\" nail,1\n"] {
            let file = format!("\u{feff}{}", rows.repeat(HEAD_BYTES / rows.len() + 5_000)).into_bytes();
            let count = Opened::read(file.clone()).unwrap().count_rows(usize::MAX).unwrap();
            assert!(passes(&file, Limit::Rows(count)) && !passes(&file, Limit::Rows(count - 1)), "{rows:?}");
        }
    }

    #[test]
    fn files_whose_line_breaks_may_be_no_rows_are_left_to_their_readers() {
        let lines = "a\n".repeat(HEAD_BYTES);
        let utf16: Vec<u8> = format!("\u{feff}{lines}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(passes(&utf16, Limit::Rows(9)));
        for start in ["PK\x03\x04", "\n%PDF-1.7", &format!("\"{}\"", "a".repeat(MAX_QUOTED_BYTES))] {
            assert!(passes(format!("{start}{lines}").as_bytes(), Limit::Rows(9)), "{}", &start[..4]);
        }
    }

    #[test]
    fn end_tags_and_lines_are_no_elements() {
        let file = "<a>\n</a>\n".repeat(50_000).into_bytes();
        assert!(passes(&file, Limit::Elements(50_000)) && !passes(&file, Limit::Elements(49_999)));
    }
}

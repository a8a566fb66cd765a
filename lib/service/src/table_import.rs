//! Options that all importers of goods' tables share: which column is which, and what becomes of bad rows.
//!
//! Must not know: the meaning of rows.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use stockmesh_tables::{BAD_ROWS_BEGIN, Choices, DateOrder, Fault, Faults, Matched, Table, typed};

use crate::files::FileError;
use crate::hint;

// Not a doc comment: clap would show it as the help of the commands that flatten these options.
#[allow(missing_docs)]
#[derive(clap::Args, Clone, Debug, Default)]
pub struct TableFlags {
    /// The column that holds a field, if its heading is not recognised (may be repeated)
    #[arg(long = "column", value_name = "FIELD=HEADING", value_parser = column)]
    columns: Vec<(String, String)>,
    /// Order of dates like 01/12/2026, if no date of the table reveals it: day-first or month-first
    #[arg(long, value_name = "ORDER", value_parser = typed::date_order)]
    dates: Option<DateOrder>,
    /// Import the good rows, and write the bad ones with their causes to this CSV file
    #[arg(long, value_name = "FILE")]
    skip_bad_rows: Option<PathBuf>,
}

fn column(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(_, heading)| heading.contains(char::is_alphanumeric));
    let (field, heading) = parts.ok_or("write it like item=\"Part number\"")?;
    Ok((field.trim().to_owned(), heading.trim().to_owned()))
}

impl TableFlags {
    /// The user's choices for the file, from the options.
    #[must_use]
    pub fn choices(&self) -> Choices {
        Choices { columns: self.columns.clone(), dates: self.dates, is_lenient: false }
    }

    /// Whether bad rows are skipped. Otherwise they stop the import.
    #[must_use]
    pub fn skips(&self) -> bool {
        self.skip_bad_rows.is_some()
    }

    /// Writes the bad rows of the file `source`, if they are skipped. Returns their number.
    ///
    /// # Errors
    /// The file can't be written, or would replace anything but an earlier file of bad rows.
    pub fn write_bad_rows(&self, source: &Path, table: &Table, faults: &[Fault]) -> Result<usize, FileError> {
        let Some(path) = &self.skip_bad_rows else { return Ok(0) };
        if path.canonicalize().is_ok_and(|path| source.canonicalize().is_ok_and(|source| source == path)) {
            return Err(FileError::wrong(path, "it is the file to import: give the bad rows another name"));
        }
        write_bad_rows(path, &table.bad_rows(faults))?;
        let count = faults.iter().map(|fault| fault.line).collect::<BTreeSet<_>>().len();
        if count > 0 {
            hint!("bad rows skipped: {count}. They are in {}, with their causes", path.display());
        }
        Ok(count)
    }
}

/// Writes a text of [`Table::bad_rows`].
///
/// # Errors
/// The file can't be written, or would replace anything but an earlier file of bad rows.
pub fn write_bad_rows(path: &Path, text: &str) -> Result<(), FileError> {
    let failed = |error: std::io::Error| FileError::Unreadable(format!("{}: {error}", path.display()));
    if path.is_file() {
        let mut begin = Vec::new();
        let file = std::fs::File::open(path).map_err(failed)?;
        file.take(BAD_ROWS_BEGIN.len() as u64).read_to_end(&mut begin).map_err(failed)?;
        if !begin.is_empty() && begin != BAD_ROWS_BEGIN.as_bytes() {
            return Err(FileError::wrong(path, "it exists, and is no file of bad rows: give another name"));
        }
    }
    std::fs::write(path, text).map_err(failed)
}

/// Tells the user how a file was read.
pub fn tell(path: &Path, matched: &Matched) {
    matched.notes().iter().for_each(|note| hint!("{}: {note}", path.display()));
}

/// The error for a file whose heading is refused.
#[must_use]
pub fn refused(path: &Path, faults: &Faults) -> FileError {
    let lacks_column = |fault: &Fault| fault.message.contains("is missing") || fault.message.contains("no line names");
    let way_out = if faults.0.iter().any(lacks_column) { " (--column FIELD=HEADING names a column)" } else { "" };
    FileError::wrong(path, format!("{faults}{way_out}"))
}

#[cfg(test)]
mod tests {
    use stockmesh_tables::Columns;

    use super::*;

    #[test]
    fn bad_rows_replace_only_earlier_bad_rows() {
        let folder = tempfile::tempdir().unwrap();
        let [source, other, bad] = ["source.csv", "other.csv", "bad.csv"].map(|name| folder.path().join(name));
        let text = "item,price\nMUG,x\n";
        [&source, &other].into_iter().for_each(|path| std::fs::write(path, text).unwrap());
        let columns = Columns { needed: &["item", "price"], optional: &[], numbers: &[], dates: &[] };
        let table = columns.read(text.into()).unwrap();
        let write = |source: &Path, to: &Path| {
            let flags = TableFlags { skip_bad_rows: Some(to.to_owned()), ..TableFlags::default() };
            flags.write_bad_rows(source, &table, &[Fault::line(2, "no price")]).map_err(|error| error.to_string())
        };
        assert_eq!((write(&source, &bad), write(&source, &bad)), (Ok(1), Ok(1)));
        assert!(write(&bad, &bad).unwrap_err().contains("it is the file to import"));
        assert!(write(&source, &other).unwrap_err().contains("is no file of bad rows"));
        assert_eq!(std::fs::read_to_string(&other).unwrap(), text);
    }
}

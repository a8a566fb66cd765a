//! Translates the line numbers of a document back to rows of the imported file. A refusal names the document line, but people need the file row.
//!
//! Must not know: the meaning of the rows.

use std::path::{Path, PathBuf};

use stockmesh_imports::pipeline::element_of;
use stockmesh_service::files;
use stockmesh_service::status::field_of;
use stockmesh_tables::{Columns, Row};
use tonic::Status;

use super::client::Failure;

/// Where lines of a document come from.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin {
    file: PathBuf,
    /// Line of the file for each line of the document; 0: none.
    lines: Vec<u64>,
}

impl Origin {
    /// Reads the rows of a file.
    pub(super) fn read<T>(
        file: &Path,
        columns: &Columns,
        mut read: impl FnMut(&Row<'_>) -> T,
    ) -> Result<(Vec<T>, Self), Failure> {
        Ok(Self::of(file, files::rows(file, columns, |row| (row.line(), read(row)))?))
    }

    /// Takes rows with their lines.
    pub(super) fn of<T>(file: &Path, rows: Vec<(u64, T)>) -> (Vec<T>, Self) {
        let (lines, rows) = rows.into_iter().unzip();
        (rows, Self { file: file.to_owned(), lines })
    }

    /// Shifts the mapping past `typed` leading lines that come from no file.
    pub(super) fn behind(mut self, typed: usize) -> Self {
        self.lines.splice(0..0, std::iter::repeat_n(0, typed));
        self
    }

    /// Adds the file's line number to a refusal, if the document's lines match the file's rows one to one.
    pub(super) fn named(&self, document_lines: usize, failure: Failure) -> Failure {
        let Failure::Status(status) = &failure else { return failure };
        let field = field_of(status).unwrap_or_default();
        let named = element_of(&field, "lines").filter(|_| document_lines == self.lines.len());
        let line =
            named.and_then(|(at, below)| Some((self.lines.get(at).filter(|line| **line > 0)?, column_of(below))));
        let Some((line, column)) = line else { return failure };
        let message = format!("{}: line {line}{column}: {}", self.file.display(), status.message());
        Failure::Status(Box::new(Status::with_details(status.code(), message, status.details().to_vec().into())))
    }
}

/// The column for a line's field: `, amount` for `amount_minor`.
fn column_of(field: &str) -> String {
    let field = field.trim_start_matches("stock_key.");
    let column = match field.trim_end_matches("_minor").trim_end_matches("_id") {
        "quantity" => "units",
        other => other,
    };
    if column.is_empty() { String::new() } else { format!(", {column}") }
}

#[cfg(test)]
mod tests {
    use stockmesh_service::status::to_status;
    use stockmesh_types::{Reason, Reject};

    use super::*;

    fn told(origin: &Origin, document_lines: usize, field: &str) -> String {
        let refused = to_status(&Reject::new(Reason::InvalidValue, "no").field(field));
        match origin.named(document_lines, Failure::Status(Box::new(refused))) {
            Failure::Status(status) => status.message().to_owned(),
            Failure::Other(_) | Failure::Usage(_) => String::new(),
        }
    }

    #[test]
    fn a_refusal_names_the_line_of_the_file() {
        let origin = Origin { file: "rent.csv".into(), lines: vec![2, 7] };
        for (field, expected) in [
            ("journal.lines[1].account", "rent.csv: line 7, account: no"),
            ("invoice.lines[0].stock_key.item", "rent.csv: line 2, item: no"),
            ("payout.lines[0].order_id", "rent.csv: line 2, order: no"),
            ("payout.lines[0].amount_minor", "rent.csv: line 2, amount: no"),
            ("voucher.lines[0]", "rent.csv: line 2: no"),
            ("voucher.lines", "no"),
            ("voucher.bank", "no"),
        ] {
            assert_eq!(told(&origin, 2, field), expected);
        }
        // Rows that were added up are no line of the document by themselves.
        assert_eq!(told(&origin, 1, "journal.lines[0].account"), "no");
        let mixed = origin.behind(1);
        assert_eq!(told(&mixed, 3, "voucher.lines[0].kind"), "no");
        assert_eq!(told(&mixed, 3, "voucher.lines[1].kind"), "rent.csv: line 2, kind: no");
    }
}

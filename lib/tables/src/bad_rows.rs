//! Writes the rows that an import skipped as a table that can be corrected and imported.

use std::collections::BTreeMap;

use crate::fault::Fault;
use crate::marked::{csv_field, from_csv};
use crate::table::Table;

/// Start of a file of bad rows. Spreadsheets need the byte order mark to read it as UTF-8.
pub const BAD_ROWS_BEGIN: &str = "\u{feff}#line";

/// Headings of the two columns that are added. Importers take them for notes.
const ADDED: [&str; 2] = ["#line", "#cause"];

impl Table {
    /// The rows that have faults, as CSV: the line, the causes, and the cells as the file has them.
    #[must_use]
    pub fn bad_rows(&self, faults: &[Fault]) -> String {
        let grid = self.grid();
        // The separator tells how numbers are written, so it is kept.
        let separator = match grid.separator {
            None | Some(b',') => ",",
            Some(b';') => ";",
            Some(_) => "\t",
        };
        let heading = self.heading();
        let added_before = if heading.starts_with(&ADDED) { ADDED.len() } else { 0 };
        let mut text = "\u{feff}".to_owned();
        let mut write = |added: [&str; 2], cells: &[&str]| {
            let fields: Vec<String> = added.iter().chain(cells).map(|cell| csv_field(from_csv(cell))).collect();
            text.push_str(&fields.join(separator));
            text.push_str("\r\n");
        };
        write(ADDED, &heading[added_before..]);
        let mut causes: BTreeMap<u64, Vec<String>> = BTreeMap::new();
        faults.iter().for_each(|fault| causes.entry(fault.line).or_default().push(fault.told()));
        let rows: BTreeMap<u64, Vec<&str>> = self.cells().filter(|(line, _)| causes.contains_key(line)).collect();
        let mut lines = (1_u64..).zip(grid.lines());
        for (line, causes) in causes.iter().filter(|(line, _)| **line > 0) {
            let (number, cause) = (line.to_string(), causes.join("; "));
            let added = [number.as_str(), cause.as_str()];
            match rows.get(line) {
                Some(cells) => write(added, cells.get(added_before..).unwrap_or_default()),
                // A line with an unclosed quote has no cells.
                None => write(added, &[lines.find(|(at, _)| at == line).map_or("", |(_, text)| text)]),
            }
        }
        text
    }
}

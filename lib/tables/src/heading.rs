//! Finds a table's heading line, wherever it is, and the column separator.

use crate::Columns;
use crate::fault::Fault;
use crate::grid::Grid;

/// Leading rows that are searched for the heading. An export may put titles and details above the heading.
pub(crate) const LOOKED_AT: usize = 50;

/// Bytes of a text in which separators are tried out.
const TRIED: usize = 64 << 10;

/// Positions of a table's columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Heading {
    pub row: usize,
    /// Cell of each known column, in the order of [`Columns::names`].
    pub places: Vec<Option<usize>>,
}

/// Normalises a name for comparison: only letters and digits, in lower case.
pub(crate) fn plain(name: &str) -> String {
    name.chars().filter(|character| character.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// A known column, with its name and aliases.
struct Known<'a> {
    name: &'a str,
    plain: Vec<String>,
}

impl Known<'_> {
    fn is_in(&self, names: &[String]) -> bool {
        self.plain.iter().any(|name| names.contains(name))
    }
}

fn names_of(grid: &Grid, row: usize) -> Vec<String> {
    grid.row(row).map(plain).collect()
}

impl<'a> Columns<'a> {
    /// All columns, the required columns first.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'a str> {
        self.needed.iter().chain(self.optional).copied()
    }

    fn known(&self) -> Vec<Known<'a>> {
        self.names().map(|name| Known { name, plain: name.split('|').map(plain).collect() }).collect()
    }

    /// Finds the row that names every required column and the most optional columns.
    pub(crate) fn heading_row(&self, grid: &Grid) -> Option<usize> {
        let known = self.known();
        let rows = (0..grid.len().min(LOOKED_AT)).filter_map(|row| {
            let names = names_of(grid, row);
            let has_needed = known[..self.needed.len()].iter().all(|column| column.is_in(&names));
            has_needed.then(|| (known.iter().filter(|column| column.is_in(&names)).count(), row))
        });
        // The first of those that name as many.
        rows.max_by_key(|(count, row)| (*count, std::cmp::Reverse(*row))).map(|(_, row)| row)
    }

    /// Whether a grid holds such a table.
    pub(crate) fn is_in(&self, grid: &Grid) -> bool {
        self.heading_row(grid).is_some()
    }

    /// Finds the separator that gives the heading the most columns, and tells whether any separator yields a heading.
    pub(crate) fn separator(&self, text: &str) -> (u8, bool) {
        let mut to = text.len().min(TRIED);
        while !text.is_char_boundary(to) {
            to -= 1;
        }
        let tried = (*b",;\t|").map(|separator| {
            let grid = Grid::split(text[..to].to_owned(), separator, 0, 1).unwrap_or_default();
            let row = self.heading_row(&grid);
            // Without a heading, the likeliest row shows best why there is none.
            let shown = row.or_else(|| self.likeliest_row(&grid)).unwrap_or(0);
            let width = if grid.len() > 0 { grid.width(shown) } else { 0 };
            (row.is_some(), width, separator)
        });
        // The last of those that are equal is taken, and the comma comes first.
        match tried.into_iter().rev().max_by_key(|(is_found, width, ..)| (*is_found, *width)) {
            // A table of one column: a comma in it belongs to its numbers.
            Some((true, 1, ..)) => (b'\t', true),
            Some((is_found, _, separator)) => (separator, is_found),
            None => (b',', false),
        }
    }

    /// Finds the heading, and reports all its faults. Unknown columns are faults unless `among_others` is set.
    pub(crate) fn heading(&self, grid: &Grid, among_others: bool) -> Result<Heading, Vec<Fault>> {
        let known = self.known();
        let Some(row) = self.heading_row(grid) else { return Err(self.missing(grid)) };
        let mut faults = Vec::new();
        let mut places = vec![None; known.len()];
        for (at, name) in grid.row(row).enumerate() {
            // A column without a name is empty: its rows are checked. `#` marks notes.
            if name.is_empty() || name.starts_with('#') {
                continue;
            }
            let compared = plain(name);
            let mut wrong = |message: String| faults.push(Fault::line(grid.line(row), message));
            match known.iter().position(|column| column.plain.contains(&compared)) {
                Some(column) if places[column].is_none() => places[column] = Some(at),
                _ if among_others => {}
                Some(column) => wrong(format!("column {} stands twice", known[column].name)),
                None => {
                    let all = self.names().collect::<Vec<_>>().join(", ");
                    let way_out = "Put # before its name to keep it as a note";
                    wrong(format!("column {name:?} is not known: there are {all}. {way_out}"));
                }
            }
        }
        if faults.is_empty() { Ok(Heading { row, places }) } else { Err(faults) }
    }

    /// Finds the row that names the most columns, if any names one.
    pub(crate) fn likeliest_row(&self, grid: &Grid) -> Option<usize> {
        let known = self.known();
        let named = |row: usize| {
            let names = names_of(grid, row);
            known.iter().filter(|column| column.is_in(&names)).count()
        };
        // The first of those that name as many.
        (0..grid.len().min(LOOKED_AT)).rev().max_by_key(|row| named(*row)).filter(|row| named(*row) > 0)
    }

    /// The columns that the most likely heading lacks.
    fn missing(&self, grid: &Grid) -> Vec<Fault> {
        let known = self.known();
        let Some(row) = self.likeliest_row(grid) else {
            let line = if grid.len() > 0 { grid.line(0) } else { 1 };
            let like = self.needed.join(",");
            return vec![Fault::line(line, format!("no line names the columns: the first must be like {like}"))];
        };
        let names = names_of(grid, row);
        let missing = known[..self.needed.len()].iter().filter(|column| !column.is_in(&names));
        let told =
            |name: &str| Fault::line(grid.line(row), format!("column {name} is missing: this line must name it"));
        missing.map(|column| told(column.name)).collect()
    }
}

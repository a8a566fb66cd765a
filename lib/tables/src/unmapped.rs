//! A table whose heading is found, and whose columns the caller gives their meaning: for importers that let the user map each column.
//!
//! Must not know: the fields of any particular table.

use std::cmp::Reverse;

use crate::fault::{Fault, Faults};
use crate::grid::Grid;
use crate::heading::LOOKED_AT;
use crate::qualifier::{self, Qualifier};
use crate::schema::Content;
use crate::table::{Columns, Opened, Table};

/// A table before its columns are mapped.
#[derive(Debug)]
pub struct Unmapped {
    grid: Grid,
    heading: usize,
}

impl Unmapped {
    /// Finds the row that names most of `columns`. If none names any, the first of the fullest rows is the heading.
    ///
    /// # Errors
    /// The file is empty, or several of its sheets hold such a table.
    pub fn find(opened: Opened, columns: &Columns<'_>) -> Result<Self, Faults> {
        let grid = columns.grid_of(opened)?;
        let filled = |row: &usize| Reverse(grid.row(*row).filter(|cell| !cell.is_empty()).count());
        let heading = columns.heading_row(&grid).or_else(|| columns.likeliest_row(&grid));
        let heading = heading.or_else(|| (0..grid.len().min(LOOKED_AT)).min_by_key(filled));
        Ok(Self { heading: heading.ok_or_else(|| Fault::file("the file has no rows"))?, grid })
    }

    /// Names of all columns, as the file writes them.
    #[must_use]
    pub fn headings(&self) -> Vec<&str> {
        self.grid.row(self.heading).collect()
    }

    /// Cells of a column that are not empty, from the top.
    pub fn values(&self, at: usize) -> impl Iterator<Item = &str> {
        (self.heading + 1..self.grid.len()).map(move |row| self.grid.cell(row, at)).filter(|cell| !cell.is_empty())
    }

    /// The question to ask before a column is left unread, if it changes the meaning of rows in one of these ways.
    #[must_use]
    pub fn question(&self, at: usize, qualifiers: &[Qualifier]) -> Option<Fault> {
        qualifier::question(&self.grid, self.heading, at, qualifiers)
    }

    /// Maps the columns: the name by which rows read each, its position if the file has it, and whether it holds numbers.
    #[must_use]
    pub fn map(self, columns: Vec<(String, Option<usize>, bool)>) -> Table {
        let content = |is_number: bool| if is_number { Content::Number } else { Content::Text };
        let fields = columns.into_iter().map(|(name, at, is_number)| (name, at, content(is_number))).collect();
        Table::of_fields(self.grid, self.heading, fields)
    }
}

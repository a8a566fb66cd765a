//! Reads the sheets of a workbook (.xlsx) into the same cells as a text file.
//!
//! Numbers have all the digits that the workbook stores, whatever the sheet shows. Dates are written as `2026-12-31`, and percentages as `20%`.
//! Leading zeros are kept where the sheet shows them.

use std::collections::BTreeSet;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx};

use crate::allowance::Allowance;
use crate::archive::{Archive, unreadable};
use crate::fault::Fault;
use crate::grid::Grid;
use crate::typed::shown;

/// Signature of a workbook, which is a zip archive.
pub(crate) const BEGINS: &[u8] = b"PK\x03\x04";

/// Text for a formula cell whose result the workbook does not store.
pub(crate) const NOT_COMPUTED: &str = "#NOT-COMPUTED!";

/// Cells of all visible sheets, including the empty ones left of a row's last text: 100,000 rows of 200 columns.
const MAX_CELLS: u64 = 20_000_000;
/// Bytes of the allowance that one cell stands for.
const CELL_BYTES: u64 = 4;
/// Longest number format that spreadsheets accept.
const MAX_FORMAT: usize = 255;

/// Kind of a number, by the format of its cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Plain,
    Percent,
    Padded(usize),
}

impl Shape {
    fn of(format: &str) -> Self {
        if format.len() > MAX_FORMAT {
            Self::Plain
        } else if format.contains('%') {
            Self::Percent
        } else if format.len() > 1 && format.bytes().all(|byte| byte == b'0') {
            Self::Padded(format.len())
        } else {
            Self::Plain
        }
    }
}

/// A visible sheet.
#[derive(Debug)]
pub(crate) struct Sheet {
    pub name: String,
    pub grid: Grid,
}

/// The visible sheets of a workbook that have any text.
///
/// # Errors
/// The bytes can't be read as a workbook, or exceed a limit.
pub(crate) fn sheets(bytes: &[u8], is_cancelled: &dyn Fn() -> bool) -> Result<Vec<Sheet>, Fault> {
    let is_open_document = bytes
        .get(..200)
        .is_some_and(|begins| begins.windows(OPEN_DOCUMENT.len()).any(|window| window == OPEN_DOCUMENT));
    if is_open_document {
        return Err(Fault::file("it is an OpenDocument file: save it as .xlsx"));
    }
    let mut workbook = Xlsx::new(Archive::measure(bytes, is_cancelled)?).map_err(unreadable)?;
    let mut budget = Budget::of(bytes.len());
    let is_visible =
        |sheet: &&calamine::Sheet| sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible;
    let names: Vec<String> =
        workbook.sheets_metadata().iter().filter(is_visible).map(|sheet| sheet.name.clone()).collect();
    let mut sheets = Vec::new();
    for name in names {
        let grid = grid(&mut workbook, &name, &mut budget)?;
        if grid.len() > 0 {
            sheets.push(Sheet { name, grid });
        }
    }
    if sheets.is_empty() { Err(Fault::file("the workbook is empty")) } else { Ok(sheets) }
}

const OPEN_DOCUMENT: &[u8] = b"application/vnd.oasis.opendocument";

/// Text and cells that the remaining sheets may have. Both can exceed the unpacked size: cells share texts, and empty cells are not stored.
struct Budget {
    text: Allowance,
    max_cells: u64,
    cells: u64,
}

impl Budget {
    fn of(packed_bytes: usize) -> Self {
        let text = Allowance::of(packed_bytes);
        Self { text, max_cells: (text.left() / CELL_BYTES).min(MAX_CELLS), cells: 0 }
    }

    /// Counts `cells` that end at a position of a sheet.
    fn spend_cells(&mut self, cells: u32, sheet: &str, (down, right): (u32, u32)) -> Result<(), Fault> {
        self.cells += u64::from(cells);
        if self.cells <= self.max_cells {
            return Ok(());
        }
        Err(Fault::file(format!(
            "it has more than {} cells, counting empty ones, at {}{} of the sheet {}: delete what stands beside the table, or split the file",
            self.max_cells,
            column_name(right),
            u64::from(down) + 1,
            shown(sheet)
        )))
    }
}

/// A column as spreadsheets name it: 0 is A.
fn column_name(column: u32) -> String {
    let last = char::from(b'A' + (column % 26) as u8);
    if column < 26 { last.to_string() } else { format!("{}{last}", column_name(column / 26 - 1)) }
}

fn grid(workbook: &mut Xlsx<Archive<'_>>, name: &str, budget: &mut Budget) -> Result<Grid, Fault> {
    let mut not_computed = BTreeSet::new();
    {
        let mut cells = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
        // This variant does not copy a shared formula into each of its cells.
        while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(unreadable)? {
            if cell.formula.is_some() && cell.value == DataRef::Empty {
                budget.spend_cells(1, name, cell.pos)?;
                not_computed.insert(cell.pos);
            }
        }
    }
    let mut cells = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
    let mut grid = Grid::default();
    // Cells of the row, with their columns.
    let (mut line, mut row) = (0u32, Vec::<(u32, String, bool)>::new());
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
        let at @ (down, right) = cell.get_position();
        if down != line {
            close(&mut grid, line, &mut row);
            line = down;
        }
        let format = cells.styles().get(style).and_then(|style| style.number_format.as_ref());
        let (text, is_exact) = match cell.get_value() {
            DataRef::Empty if not_computed.contains(&at) => (NOT_COMPUTED.to_owned(), false),
            value => written(value, format.map_or(Shape::Plain, |format| Shape::of(&format.format_code))),
        };
        if !text.is_empty() {
            let next = row.last().map_or(0, |(column, ..)| column + 1);
            budget.spend_cells(1 + right.saturating_sub(next), name, at)?;
            budget.text.spend(text.len() as u64)?;
            row.push((right, text, is_exact));
        }
    }
    close(&mut grid, line, &mut row);
    Ok(grid)
}

/// Adds a row to the grid, with its empty cells.
fn close(grid: &mut Grid, line: u32, row: &mut Vec<(u32, String, bool)>) {
    if row.iter().any(|(_, text, _)| !text.trim().is_empty()) {
        grid.begin(u64::from(line) + 1);
        let mut next = 0;
        for (column, text, is_exact) in row.iter() {
            while next < *column {
                grid.push("", false);
                next += 1;
            }
            grid.push(text, *is_exact);
            next += 1;
        }
    }
    row.clear();
}

/// Returns a value as text, and whether it is an unambiguous number.
fn written(value: &DataRef<'_>, shape: Shape) -> (String, bool) {
    match value {
        #[allow(clippy::cast_precision_loss)]
        DataRef::Int(value) => (number(*value as f64, shape), true),
        DataRef::Float(value) => (number(*value, shape), true),
        DataRef::String(text) => (text.clone(), false),
        DataRef::SharedString(text) => ((*text).to_owned(), false),
        DataRef::Bool(value) => (value.to_string(), false),
        DataRef::DateTime(value) => {
            let (year, month, day, hour, minute, second, _) = value.to_ymd_hms_milli();
            let time = if second == 0 {
                format!("{hour:02}:{minute:02}")
            } else {
                format!("{hour:02}:{minute:02}:{second:02}")
            };
            let text = match (value.as_f64() < 1.0, (hour, minute, second)) {
                (true, _) => time,
                (false, (0, 0, 0)) => format!("{year:04}-{month:02}-{day:02}"),
                (false, _) => format!("{year:04}-{month:02}-{day:02} {time}"),
            };
            (text, false)
        }
        DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => (text.clone(), false),
        DataRef::Error(error) => (error.to_string(), false),
        DataRef::Empty => (String::new(), false),
    }
}

/// A number with the 15 digits that spreadsheets show at most: 0.1 + 0.2 is 0.3.
fn number(value: f64, shape: Shape) -> String {
    let shown = |value: f64| format!("{value:.14e}").parse().unwrap_or(value);
    match shape {
        Shape::Plain => shown(value).to_string(),
        Shape::Percent => format!("{}%", shown(value * 100.0)),
        Shape::Padded(width) => format!("{:0>width$}", shown(value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_written_as_their_cell_shows_them() {
        for (value, format, text) in [
            (0.1 + 0.2, "General", "0.3"),
            (1_223.46, "#,##0.00", "1223.46"),
            (4_006_381_333_931.0, "0.00E+00", "4006381333931"),
            (-9.9, "0", "-9.9"),
            (0.2, "0%", "20%"),
            (0.0725, "0.00%", "7.25%"),
            (451.0, "00000", "00451"),
        ] {
            assert_eq!(number(value, Shape::of(format)), text, "{format}");
        }
    }
}

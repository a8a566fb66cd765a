//! A table of a file: rows below a heading, and how its numbers and dates are written.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use rust_decimal::Decimal;
use stockmesh_types::BusinessDate;
use stockmesh_types::text::abridged;

use crate::date::{self, DateOrder};
use crate::decode;
use crate::fault::{Fault, Faults};
use crate::grid::Grid;
use crate::heading::{Heading, plain};
use crate::number::{self, Digits, Mark, NumberStyle};
use crate::qualifier::is_money;
use crate::row::Row;
use crate::schema::Content;
use crate::size::Size;
use crate::workbook;

/// The columns of a table. Names are compared by letters and digits only, ignoring case. `UnitPrice|Price` accepts either name.
#[derive(Clone, Copy, Debug)]
pub struct Columns<'a> {
    /// Columns that must be there.
    pub needed: &'a [&'a str],
    /// Optional columns.
    pub optional: &'a [&'a str],
    /// Numeric columns, from which the file's number style is inferred.
    pub numbers: &'a [&'a str],
    /// Columns of dates, likewise.
    pub dates: &'a [&'a str],
}

/// First words of total rows, as [`plain`] writes them.
const TOTALS: [&str; 22] = [
    "total",
    "totals",
    "grandtotal",
    "sum",
    "subtotal",
    "summe",
    "gesamt",
    "gesamtsumme",
    "zwischensumme",
    "totalgénéral",
    "soustotal",
    "somme",
    "totale",
    "totaal",
    "subtotaal",
    "suma",
    "sumatotal",
    "totalgeneral",
    "totalt",
    "summa",
    "razem",
    "totalgeral",
];

/// How a table was understood, for people.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// Separator of fields; none in a workbook.
    pub separator: Option<char>,
    /// Decimal mark; `None`: no number reveals it.
    pub decimal: Option<char>,
    /// Order of day and month; `None`: no date reveals it.
    pub dates: Option<DateOrder>,
    /// Columns that were asked for, and their names in the file.
    pub columns: Vec<(String, String)>,
    /// Names of all other columns.
    pub others: Vec<String>,
}

/// A table that was read.
#[derive(Clone, Debug)]
pub struct Table {
    grid: Grid,
    /// Row of the grid that names the columns.
    heading: usize,
    /// Each known column, and its cell in a row.
    places: Vec<(String, Option<usize>)>,
    /// Rows are read by the names of fields, which need not be the file's.
    has_fields: bool,
    /// Cells of numbers and of dates.
    typed: (Vec<usize>, Vec<usize>),
    /// Rows of the grid that hold data.
    rows: Vec<usize>,
    numbers: NumberStyle,
    dates: Option<DateOrder>,
    faults: Vec<Fault>,
    notes: Vec<String>,
}

/// A text file or workbook whose table is not identified yet.
#[derive(Debug)]
pub struct Opened {
    cells: Cells,
    encoding_note: Option<String>,
}

#[derive(Debug)]
enum Cells {
    Text(String),
    Book(Vec<workbook::Sheet>),
}

impl Opened {
    /// Counts the rows of the text, or of the longest sheet, without reading any. The count may stop once it is above `max_rows`.
    ///
    /// # Errors
    /// More than 2,000 filled columns or 20 million cells, or a cell of more than 128 KiB.
    pub fn count_rows(&self, max_rows: usize) -> Result<usize, Fault> {
        match &self.cells {
            Cells::Text(text) => Size::of_text(text, max_rows).check(),
            Cells::Book(sheets) => {
                sheets.iter().try_fold(0, |most, sheet| Ok(Size::of_grid(&sheet.grid).check()?.max(most)))
            }
        }
    }

    /// Opens a file.
    ///
    /// # Errors
    /// The file is neither text nor a workbook.
    pub fn read(bytes: Vec<u8>) -> Result<Self, Fault> {
        Self::read_until(bytes, &|| false)
    }

    /// Like [`Self::read`], but gives up unpacking a workbook once `is_cancelled`.
    ///
    /// # Errors
    /// The file is neither text nor a workbook, or reading was cancelled.
    pub fn read_until(bytes: Vec<u8>, is_cancelled: &dyn Fn() -> bool) -> Result<Self, Fault> {
        if bytes.starts_with(workbook::BEGINS) {
            return Ok(Self { cells: Cells::Book(workbook::sheets(&bytes, is_cancelled)?), encoding_note: None });
        }
        let decode::Decoded { text, guess } = decode::decode(&bytes)?;
        match guess {
            Some(guess) if guess.is_doubtful => Err(guess.fault),
            guess => Ok(Self { cells: Cells::Text(text), encoding_note: guess.map(|guess| guess.note) }),
        }
    }

    /// The first row, for people.
    #[must_use]
    pub fn first_row(&self) -> String {
        match &self.cells {
            Cells::Text(text) => {
                text.lines().find(|line| !line.trim().is_empty()).unwrap_or_default().trim().to_owned()
            }
            Cells::Book(sheets) => sheets.first().map_or_else(String::new, |sheet| {
                sheet.grid.row(0).filter(|cell| !cell.is_empty()).collect::<Vec<_>>().join(", ")
            }),
        }
    }
}

impl Columns<'_> {
    /// Reads a text file or workbook. [`Table::rows`] reports the faults of single rows.
    ///
    /// # Errors
    /// The file holds no such table. All faults of the heading are listed, including unknown columns.
    pub fn read(&self, bytes: Vec<u8>) -> Result<Table, Faults> {
        self.table(self.grid_of(Opened::read(bytes)?)?, false)
    }

    /// Like [`Self::read`], but allows other columns.
    ///
    /// # Errors
    /// The file holds no such table.
    pub fn pick(&self, bytes: Vec<u8>) -> Result<Table, Faults> {
        self.pick_from(Opened::read(bytes)?)
    }

    /// Like [`Self::pick`], from a file that is already open.
    ///
    /// # Errors
    /// The file holds no such table.
    pub fn pick_from(&self, opened: Opened) -> Result<Table, Faults> {
        self.table(self.grid_of(opened)?, true)
    }

    /// Whether a file holds such a table, among other columns.
    #[must_use]
    pub fn fit(&self, opened: &Opened) -> bool {
        match &opened.cells {
            Cells::Text(text) => self.separator(text).1,
            Cells::Book(sheets) => sheets.iter().any(|sheet| self.is_in(&sheet.grid)),
        }
    }

    /// The cells of the text, or of the sheet that holds such a table.
    pub(crate) fn grid_of(&self, opened: Opened) -> Result<Grid, Faults> {
        let text = match opened.cells {
            Cells::Text(text) => text,
            Cells::Book(mut sheets) => {
                let found: Vec<usize> = (0..sheets.len()).filter(|at| self.is_in(&sheets[*at].grid)).collect();
                if let [first, second, ..] = found.as_slice() {
                    let (first, second) = (&sheets[*first].name, &sheets[*second].name);
                    let message =
                        format!("the sheets {first:?} and {second:?} both hold such a table: hide or delete one");
                    return Err(Fault::file(message).into());
                }
                let sheet = sheets.swap_remove(found.first().copied().unwrap_or(0));
                return Ok(sheet.grid);
            }
        };
        // Spreadsheets name the separator in a line of its own.
        let first = text.split_inclusive(['\n', '\r']).next().unwrap_or_default();
        let named = first.trim_end().strip_prefix("sep=").and_then(|rest| rest.bytes().next()).filter(u8::is_ascii);
        let (separator, from) = match named {
            Some(separator) => (separator, first.len() + usize::from(text[first.len()..].starts_with('\n'))),
            None => (self.separator(&text).0, 0),
        };
        let mut grid = Grid::split(text, separator, from, if from > 0 { 2 } else { 1 })?;
        grid.encoding_note = opened.encoding_note;
        Ok(grid)
    }

    fn table(&self, grid: Grid, among_others: bool) -> Result<Table, Faults> {
        let Heading { row: heading, places } = self.heading(&grid, among_others).map_err(Faults)?;
        let names = self.names().map(str::to_owned).zip(places);
        let places: Vec<(String, Option<usize>)> = names.collect();
        let cells = |columns: &[&str]| {
            let of = places.iter().filter(|(name, _)| columns.contains(&name.as_str()));
            of.filter_map(|(_, place)| *place).collect()
        };
        let typed = (cells(self.numbers), cells(self.dates));
        let mut table = Table::new(grid, heading, places, typed);
        table.take_rows(heading, among_others);
        table.note_losses();
        table.learn(None);
        Ok(table)
    }
}

impl Table {
    fn new(
        mut grid: Grid,
        heading: usize,
        places: Vec<(String, Option<usize>)>,
        typed: (Vec<usize>, Vec<usize>),
    ) -> Self {
        Self {
            heading,
            faults: std::mem::take(&mut grid.faults),
            typed,
            places,
            has_fields: false,
            rows: Vec::with_capacity(grid.len()),
            numbers: NumberStyle::default(),
            dates: None,
            notes: Vec::from_iter(grid.encoding_note.clone()),
            grid,
        }
    }

    /// A table of fields, each with its cell. Rows without a value in any of them are passed over.
    pub(crate) fn of_fields(grid: Grid, heading: usize, fields: Vec<(String, Option<usize>, Content)>) -> Self {
        let cells = |wanted: Content| -> Vec<usize> {
            fields.iter().filter(|(.., content)| *content == wanted).filter_map(|(_, at, _)| *at).collect()
        };
        let typed = (cells(Content::Number), cells(Content::Day));
        let places = fields.into_iter().map(|(name, at, _)| (name, at)).collect();
        let mut table = Self { has_fields: true, ..Self::new(grid, heading, places, typed) };
        table.take_rows(heading, true);
        let Self { grid, places, rows, typed: (numbers, _), faults, notes, .. } = &mut table;
        let before = rows.len();
        rows.retain(|row| places.iter().filter_map(|(_, at)| *at).any(|at| !grid.cell(*row, at).is_empty()));
        if rows.len() < before {
            notes.push(format!("rows passed over, with nothing in the columns that are read: {}", before - rows.len()));
        }
        rows.retain(|row| {
            let Some(at) = numbers.iter().find(|at| is_split_number(grid, heading, *row, **at)) else { return true };
            let message = format!("its field {} has no name in the heading: {:?}", at + 2, grid.cell(*row, at + 1));
            faults.push(Fault::line(grid.line(*row), message));
            false
        });
        faults.sort_by_key(|fault| fault.line);
        table.note_losses();
        table.learn(None);
        table
    }

    fn take_rows(&mut self, heading: usize, among_others: bool) {
        let grid = &self.grid;
        let width = grid.width(heading);
        // Some exports end the heading with a separator, and not the rows.
        let named_width = (0..width).rfind(|at| !grid.cell(heading, *at).is_empty()).map_or(0, |at| at + 1);
        let is_total = |row: usize| {
            let mut cells = grid.row(row).filter(|cell| !cell.is_empty());
            let first = cells.next().map(plain).unwrap_or_default();
            TOTALS.contains(&first.as_str()) && cells.all(|cell| number::read(cell).is_some())
        };
        let mut end = grid.len();
        while end > heading + 1 && is_total(end - 1) {
            end -= 1;
            self.notes.push(format!("line {} adds up the others, and is passed over", grid.line(end)));
        }
        // Lines above the heading that can't be read are titles.
        let first = grid.line(heading);
        self.faults.retain(|fault| fault.line > first);
        for row in heading + 1..end {
            let line = grid.line(row);
            // The heading again, where files were put together.
            if grid.row(row).eq(grid.row(heading)) {
                continue;
            }
            let fault = if is_total(row) {
                Some("it adds up the rows above: delete it".to_owned())
            } else if grid.separator.is_some() && grid.width(row) < named_width {
                Some(format!("it has {} fields, and the heading {width}", grid.width(row)))
            } else if let Some(at) = (width..grid.width(row)).find(|at| !grid.cell(row, *at).is_empty()) {
                let hint = if grid.separator == Some(b',') { ": text with a comma stands in quotes" } else { "" };
                Some(format!("it has {} fields, and the heading {width}{hint}", at + 1))
            } else if let Some(at) = self.nameless(row, heading).filter(|_| !among_others) {
                Some(format!("its field {} has no name in the heading: {:?}", at + 1, grid.cell(row, at)))
            } else {
                swallowed(grid, row, width)
            };
            match fault {
                Some(message) => self.faults.push(Fault::line(line, message)),
                None => self.rows.push(row),
            }
        }
        self.faults.sort_by_key(|fault| fault.line);
    }

    /// Notes what no importer may drop in silence: a column of money, or the whole file.
    fn note_losses(&mut self) {
        let is_read = |at: usize| self.places.iter().any(|(_, place)| *place == Some(at));
        let lost =
            (0..self.grid.width(self.heading)).filter(|at| !is_read(*at) && is_money(&self.grid, self.heading, *at));
        let lost = lost.map(|at| self.grid.cell(self.heading, at)).collect::<Vec<_>>().join(", ");
        let unread = format!("columns that look like tax, price or balance, and are not read: {}", abridged(&lost));
        self.notes.extend((!lost.is_empty()).then_some(unread));
        self.notes.extend(self.is_empty().then(|| "no row below the heading has anything to import".to_owned()));
    }

    /// Takes out the rows that have a word for a total in the cell `label`, where a code belongs. One that adds up the rows since the last total, or
    /// all above it, is left out. Any other is a fault.
    pub(crate) fn drop_totals(&mut self, label: usize) {
        let Self { grid, rows, typed: (columns, _), numbers: style, faults, notes, .. } = self;
        let is_total = |row: usize| {
            let text = grid.cell(row, label);
            !text.contains(|letter: char| letter.is_ascii_digit()) && TOTALS.contains(&plain(text).as_str())
        };
        if !rows.iter().any(|row| is_total(*row)) {
            return;
        }
        let value =
            |row: usize, at: usize| number::read(grid.cell(row, at))?.reading.resolve(*style, Digits::Measure(3)).ok();
        // For each column: the sum since the last total, and the sum of all rows.
        let (mut sums, mut dropped) = (vec![[Decimal::ZERO; 2]; columns.len()], Vec::new());
        rows.retain(|&row| {
            let values = columns.iter().map(|at| value(row, *at)).zip(&mut sums);
            if !is_total(row) {
                values.for_each(|(value, sums)| *sums = sums.map(|sum| sum.saturating_add(value.unwrap_or_default())));
                return true;
            }
            let mut adds_up = false;
            for (value, sums) in values {
                adds_up |= value.is_some_and(|value| sums.contains(&value));
                sums[0] = Decimal::ZERO;
            }
            if adds_up {
                dropped.push(grid.line(row));
            } else {
                let message = "it looks like a total, but is not the sum of the rows above: correct or delete it";
                faults.push(Fault::line(grid.line(row), message));
            }
            false
        });
        faults.sort_by_key(|fault| fault.line);
        notes.extend(
            dropped.first().map(|line| format!("rows of totals left out: {} (first: line {line})", dropped.len())),
        );
    }

    /// Finds a non-empty field under an unnamed column.
    fn nameless(&self, row: usize, heading: usize) -> Option<usize> {
        let nameless = |at: &usize| self.grid.cell(heading, *at).is_empty() && !self.grid.cell(row, *at).is_empty();
        (0..self.grid.width(heading).min(self.grid.width(row))).find(nameless)
    }

    /// Infers how the file writes numbers and dates. If `days` is given, all dates lie within it.
    fn learn(&mut self, days: Option<&RangeInclusive<BusinessDate>>) {
        // A semicolon parts fields where a comma stands in numbers. It tells nothing of dates.
        let mark = match self.grid.separator {
            Some(b';') => Some(Mark::Comma),
            Some(b',') => Some(Mark::Point),
            _ => None,
        };
        fn cells<'a>(rows: &'a [usize], places: &'a [usize]) -> impl Iterator<Item = (usize, usize)> + 'a {
            rows.iter().flat_map(|row| places.iter().map(|at| (*row, *at)))
        }
        let (of_numbers, of_dates) = &self.typed;
        let typed = cells(&self.rows, of_numbers).filter(|(row, at)| !self.grid.is_exact(*row, *at));
        let numbers = typed.filter_map(|(row, at)| number::read(self.grid.cell(row, at)));
        let numbers = number::style_of(numbers.map(|typed| typed.reading), mark);
        let dates = cells(&self.rows, of_dates).filter_map(|(row, at)| date::timed(self.grid.cell(row, at)));
        let dates = date::order_of(dates.filter_map(|(date, _)| date::read(date)), days);
        (self.numbers, self.dates) = (numbers, dates);
    }

    /// Declares that every date of the table lies within `days`, which helps to tell day from month.
    #[must_use]
    pub fn within(mut self, days: RangeInclusive<BusinessDate>) -> Self {
        self.learn(Some(&days));
        self
    }

    /// Sets the default order for dates with slashes, used when the table's dates don't reveal an order.
    #[must_use]
    pub fn usually(mut self, order: DateOrder) -> Self {
        self.dates = self.dates.or(Some(order));
        self
    }

    /// How the file was understood.
    #[must_use]
    pub fn layout(&self) -> Layout {
        let names: Vec<&str> = self.grid.row(self.heading).collect();
        let place = |(name, at): &(String, Option<usize>)| Some((name.clone(), (*names.get((*at)?)?).to_owned()));
        let is_known = |at: usize| self.places.iter().any(|(_, place)| *place == Some(at));
        let others = names.iter().enumerate().filter(|(at, name)| !name.is_empty() && !is_known(*at));
        Layout {
            separator: self.grid.separator.map(char::from),
            decimal: self.numbers.decimal.map(|mark| if mark == Mark::Comma { ',' } else { '.' }),
            dates: self.dates,
            columns: self.places.iter().filter_map(place).collect(),
            others: others.map(|(_, name)| (*name).to_owned()).collect(),
        }
    }

    /// Notes for the user on skipped rows and unread columns of money.
    #[must_use]
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Names of all columns, as the file writes them.
    #[must_use]
    pub fn heading(&self) -> Vec<&str> {
        self.grid.row(self.heading).collect()
    }

    /// Line and cells of each row, including the rows that have too few or too many fields.
    pub fn cells(&self) -> impl Iterator<Item = (u64, Vec<&str>)> {
        let is_faulty = |row: usize| self.faults.binary_search_by_key(&self.grid.line(row), |fault| fault.line).is_ok();
        let rows = self.heading + 1..self.grid.len();
        let rows = rows.filter(move |row| self.rows.binary_search(row).is_ok() || is_faulty(*row));
        rows.map(|row| (self.grid.line(row), self.grid.row(row).collect()))
    }

    /// Drops the rows on these lines, with their faults. The notation of numbers and dates is inferred again from the other rows.
    #[must_use]
    pub fn without(mut self, lines: &BTreeSet<u64>) -> Self {
        if !lines.is_empty() {
            self.rows.retain(|row| !lines.contains(&self.grid.line(*row)));
            self.faults.retain(|fault| !lines.contains(&fault.line));
            self.learn(None);
        }
        self
    }

    /// Line of the heading.
    #[must_use]
    pub fn heading_line(&self) -> u64 {
        self.grid.line(self.heading)
    }

    /// Number of rows.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is no row below the heading.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.faults.is_empty()
    }

    /// Whether the file has a column.
    #[must_use]
    pub fn has(&self, column: &str) -> bool {
        self.place(column).is_some()
    }

    /// Rows as values.
    ///
    /// # Errors
    /// Everything that is wrong with any row.
    pub fn rows<T>(&self, read: impl FnMut(&Row<'_>) -> T) -> Result<Vec<T>, Faults> {
        let (good, faults) = self.sorted(read);
        if faults.is_empty() { Ok(good.into_iter().map(|(_, row)| row).collect()) } else { Err(Faults(faults)) }
    }

    /// Returns the faultless rows, each with its line, and the faults of the other rows.
    pub fn sorted<T>(&self, read: impl FnMut(&Row<'_>) -> T) -> (Vec<(u64, T)>, Vec<Fault>) {
        let (mut good, mut wrong) = (Vec::with_capacity(self.rows.len()), Vec::new());
        for (line, row) in self.each(read) {
            match row {
                Ok(row) => good.push((line, row)),
                Err(faults) => wrong.extend(faults),
            }
        }
        (good, wrong)
    }

    /// Reads the rows lazily, in file order. Yields each row with its line, or the row's faults.
    pub fn each<T>(&self, mut read: impl FnMut(&Row<'_>) -> T) -> impl Iterator<Item = (u64, Result<T, Vec<Fault>>)> {
        let mut rows = self.rows.iter().peekable();
        let mut broken = self.faults.iter().peekable();
        std::iter::from_fn(move || {
            let next = rows.peek().map(|row| self.grid.line(**row));
            if let Some(fault) = broken.next_if(|fault| next.is_none_or(|next| fault.line < next)) {
                return Some((fault.line, Err(vec![fault.clone()])));
            }
            let (row, faults) = (*rows.next()?, RefCell::new(Vec::new()));
            let value = read(&Row { table: self, row, faults: &faults });
            let faults = faults.into_inner();
            Some((self.grid.line(row), if faults.is_empty() { Ok(value) } else { Err(faults) }))
        })
    }

    /// Position of a column in the file.
    pub(crate) fn place(&self, column: &str) -> Option<usize> {
        let known = self.places.iter().find(|(name, _)| name == column);
        debug_assert!(known.is_some(), "no column is called {column}");
        known.and_then(|(_, place)| *place)
    }

    /// The name that the file uses for a column with several possible names.
    pub(crate) fn named(&self, column: &str) -> String {
        let known = self.places.iter().find(|(name, _)| name == column && (self.has_fields || name.contains('|')));
        let at = known.and_then(|(_, place)| *place);
        abridged(at.map_or(column, |at| self.grid.cell(self.heading, at))).into_owned()
    }

    /// The file's heading of a column; empty if it has none.
    pub(crate) fn heading_of(&self, column: &str) -> &str {
        self.place(column).map_or("", |at| self.grid.cell(self.heading, at))
    }

    pub(crate) fn grid(&self) -> &Grid {
        &self.grid
    }

    pub(crate) fn number_style(&self) -> NumberStyle {
        self.numbers
    }

    pub(crate) fn date_order(&self) -> Option<DateOrder> {
        self.dates
    }
}

/// Detects a number whose comma was taken for a separator: its last digits stand in a column without a name.
fn is_split_number(grid: &Grid, heading: usize, row: usize, at: usize) -> bool {
    let rest = grid.cell(row, at + 1);
    grid.separator == Some(b',')
        && grid.cell(heading, at + 1).is_empty()
        && rest.starts_with(|c: char| c.is_ascii_digit())
}

/// Detects a quoted text that swallowed whole rows because its closing quote is missing.
fn swallowed(grid: &Grid, row: usize, width: usize) -> Option<String> {
    let separator = char::from(grid.separator?);
    // Shops keep descriptions as HTML, whose lines may have any number of commas.
    let is_row = |line: &str| !line.trim_start().starts_with('<') && line.matches(separator).count() + 1 == width;
    let holds = |cell: &str| width > 2 && cell.lines().skip(1).any(is_row);
    grid.row(row)
        .any(holds)
        .then(|| "a quote opens here, and its text holds a whole row: close it, or take the line break out".to_owned())
}

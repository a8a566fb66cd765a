//! Exports of tables as CSV files and workbooks. Numbers and days keep their type, and users' text never becomes a formula.
//!
//! Must not know: the source of the rows.

use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet, XlsxError};
use stockmesh_service::text::csv_field;
use stockmesh_types::{Reason, Reject};

use super::locale::Locale;
use super::request::{Form, Visitor};
use super::table::{Cell, Table, Value};
use super::{Icon, Reply, texts};

/// Maximum rows of an export. A worksheet holds 1,048,576.
pub(super) const MAX_ROWS: usize = 1_000_000;
/// Maximum characters of a workbook's cell.
const MAX_CHARACTERS: usize = 32_767;
/// Digits that a spreadsheet's numbers keep exactly.
const EXACT_DIGITS: usize = 15;

/// File format of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportFormat {
    /// `export=csv`.
    Csv,
    /// `export=xlsx`.
    Workbook,
}

impl ExportFormat {
    /// The format that an address asks for; `None`: the page.
    ///
    /// # Errors
    /// `INVALID_VALUE` for an unknown format.
    pub fn of(query: &Form) -> Result<Option<Self>, Reject> {
        match query.get("export") {
            "" => Ok(None),
            "csv" => Ok(Some(Self::Csv)),
            "xlsx" => Ok(Some(Self::Workbook)),
            other => Err(texts::not_one_of(texts::EXPORT, other, &["csv", "xlsx"]).field("export")),
        }
    }
}

/// The menu that exports all rows of the current address.
pub fn export_menu(visitor: &Visitor) -> Html {
    let link = |format: &str| visitor.query.address_with(&visitor.path, &[("export", format)]);
    html! {
        details.menu {
            summary.button { (Icon::EXPORT) (texts::EXPORT) }
            div { a href=(link("csv")) { (texts::CSV) } a href=(link("xlsx")) { (texts::WORKBOOK) } }
        }
    }
}

impl<R> Table<'_, R> {
    /// Exports rows that are in memory, as a file with this name. A [`super::List`] exports by itself.
    ///
    /// # Errors
    /// Too many rows, or no room for the workbook's temporary file.
    pub async fn export(&self, locale: &Locale, format: ExportFormat, name: &str, rows: &[R]) -> Reply {
        let export = self.begin_export(locale, format).await?.append(self.export_cells(rows)).await?;
        Ok(export.finish(name).await?)
    }

    pub(super) fn begin_export(
        &self,
        locale: &Locale,
        format: ExportFormat,
    ) -> impl Future<Output = Result<Export, Reject>> + use<R> {
        let headings = self.columns.iter().filter_map(|column| column.name).map(Cell::text).collect();
        Export::begin(locale.clone(), format, headings)
    }

    pub(super) fn export_cells(&self, rows: &[R]) -> Vec<Vec<Cell>> {
        self.cells(rows, |column| column.name.is_some())
    }
}

enum File {
    Csv(String),
    Workbook(Box<Workbook>),
}

/// A file that is being written. A workbook's rows wait in a temporary file.
pub(super) struct Export {
    file: File,
    locale: Locale,
    /// Rows so far, with the headings.
    rows: u32,
}

impl Export {
    async fn begin(locale: Locale, format: ExportFormat, headings: Vec<Cell>) -> Result<Self, Reject> {
        let file = match format {
            // Spreadsheets assume another encoding without the byte order mark.
            ExportFormat::Csv => File::Csv("\u{feff}".to_owned()),
            ExportFormat::Workbook => File::Workbook(off_thread(workbook).await?),
        };
        Self { file, locale, rows: 0 }.append(vec![headings]).await
    }

    pub async fn append(mut self, mut rows: Vec<Vec<Cell>>) -> Result<Self, Reject> {
        if self.rows as usize + rows.len() > MAX_ROWS + 1 {
            return Err(texts::too_many_rows());
        }
        if let Some(source) = &self.locale.notes {
            let mut texts = Vec::new();
            for cell in rows.iter_mut().flatten() {
                if let Value::Text(text) = &mut cell.value {
                    texts.push(text);
                }
            }
            stockmesh_service::notes::show_in(source, texts).await;
        }
        off_thread(move || rows.iter().try_for_each(|row| self.write(row)).map(|()| self)).await
    }

    pub async fn finish(self, name: &str) -> Result<Response, Reject> {
        match self.file {
            File::Csv(csv) => Ok(download(name, csv)),
            File::Workbook(mut workbook) => {
                let media_type = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
                Ok(attachment(name, "xlsx", media_type, off_thread(move || workbook.save_to_buffer()).await?))
            }
        }
    }

    fn write(&mut self, row: &[Cell]) -> Result<(), XlsxError> {
        let plain = |cell: &Cell| cell.plain(&self.locale);
        match &mut self.file {
            File::Csv(csv) => {
                let fields: Vec<String> = row.iter().map(|cell| csv_field(&plain(cell)).to_string()).collect();
                csv.push_str(&fields.join(","));
                csv.push_str("\r\n");
            }
            File::Workbook(workbook) => {
                let sheet = workbook.worksheet_from_index(0)?;
                for (column, cell) in (0..).zip(row) {
                    write_cell(sheet, (self.rows, column), &cell.value, &plain(cell))?;
                }
            }
        }
        self.rows += 1;
        Ok(())
    }
}

fn workbook() -> Result<Box<Workbook>, XlsxError> {
    let mut workbook = Box::new(Workbook::new());
    let sheet = workbook.add_worksheet_with_constant_memory()?;
    sheet.set_freeze_panes(1, 0)?.set_row_format(0, &Format::new().set_bold())?.set_column_range_width(0, 25, 18)?;
    Ok(workbook)
}

/// Writes a value with its type. A value that a spreadsheet would distort is written as text.
fn write_cell(sheet: &mut Worksheet, (row, column): (u32, u16), value: &Value, plain: &str) -> Result<(), XlsxError> {
    let format = |pattern: &str| Format::new().set_num_format(pattern);
    let digits = plain.bytes().filter(u8::is_ascii_digit).count();
    let number = plain.parse::<f64>().ok().filter(|number| number.is_finite() && digits <= EXACT_DIGITS);
    // Spreadsheets have no time zones: they get the local time without its offset.
    let time = || ExcelDateTime::parse_from_str(plain.get(..19).unwrap_or(plain)).ok();
    match (value, number) {
        _ if plain.is_empty() => return Ok(()),
        (Value::Decimal(_) | Value::Money(..), Some(number)) => {
            let pattern = plain
                .split_once('.')
                .map_or_else(|| "0".to_owned(), |(_, rest)| format!("0.{}", "0".repeat(rest.len())));
            return sheet.write_number_with_format(row, column, number, &format(&pattern)).map(drop);
        }
        (Value::Day(_) | Value::Time(_), _) => {
            if let Some(time) = time() {
                let pattern = if matches!(value, Value::Day(_)) { "yyyy-mm-dd" } else { "yyyy-mm-dd hh:mm" };
                return sheet.write_datetime_with_format(row, column, time, &format(pattern)).map(drop);
            }
        }
        _ => {}
    }
    sheet.write_string(row, column, plain.chars().take(MAX_CHARACTERS).collect::<String>()).map(drop)
}

async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, XlsxError> + Send + 'static,
) -> Result<T, Reject> {
    let failed = |error: &dyn std::fmt::Display| {
        tracing::error!(%error, "an export can't be written");
        Reject::new(Reason::NoAnswer, texts::EXPORT_FAILED)
    };
    tokio::task::spawn_blocking(work).await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))
}

/// A CSV text as a file to save.
pub fn download(name: &str, csv: String) -> Response {
    attachment(name, "csv", "text/csv; charset=utf-8", csv.into_bytes())
}

/// A file to save. Characters of the name that a header can't carry become dashes.
pub fn attachment(name: &str, extension: &str, media_type: &str, content: Vec<u8>) -> Response {
    let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric() && !"-_.".contains(letter), "-");
    let disposition = format!("attachment; filename=\"{name}.{extension}\"");
    ([("content-type", media_type), ("content-disposition", &disposition)], content).into_response()
}

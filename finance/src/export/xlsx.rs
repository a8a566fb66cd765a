//! An Excel workbook: trial balance, balances by month, taxes, and the journal. Amounts are numbers in major units, so that they can
//! be summed; dates are text as everywhere else.

use std::fs::File;

use rust_xlsxwriter::{Format, Workbook, Worksheet, XlsxError};
use stockmesh_types::Currency;

use super::{ExportError, ShowNotes, each_entry};
use crate::store::{Cell, Reader};

/// The format's limit on rows per sheet, excluding the heading.
const MOST_ROWS: u32 = 1_048_575;

impl From<XlsxError> for ExportError {
    fn from(error: XlsxError) -> Self {
        Self::Io(std::io::Error::other(error))
    }
}

/// Converts to major units. Spreadsheets use binary floating point, exact to 15 digits. The other formats have no such limit.
#[allow(clippy::cast_precision_loss)]
fn major(minor: i64, currency_code: &str) -> f64 {
    let digits = Currency::new(currency_code).map_or(0, |currency| currency.exponent());
    minor as f64 / 10_f64.powi(i32::try_from(digits).unwrap_or(0))
}

/// A sheet that is written from top to bottom.
struct Sheet<'a> {
    sheet: &'a mut Worksheet,
    row: u32,
}

impl<'a> Sheet<'a> {
    fn new(sheet: &'a mut Worksheet, name: &str, columns: &[&str]) -> Result<Self, XlsxError> {
        sheet.set_name(name)?;
        sheet.set_freeze_panes(1, 0)?;
        let bold = Format::new().set_bold();
        for (column, title) in (0..).zip(columns) {
            sheet.write_string_with_format(0, column, *title, &bold)?;
        }
        Ok(Self { sheet, row: 0 })
    }

    /// Adds a row: texts first, then amounts. Returns false if the sheet is full.
    fn push(&mut self, texts: &[&str], amounts: &[f64]) -> Result<bool, XlsxError> {
        if self.row == MOST_ROWS {
            return Ok(false);
        }
        self.row += 1;
        for (column, text) in (0..).zip(texts) {
            self.sheet.write_string(self.row, column, *text)?;
        }
        let first = u16::try_from(texts.len()).unwrap_or(u16::MAX);
        for (column, amount) in (first..).zip(amounts) {
            self.sheet.write_number(self.row, column, *amount)?;
        }
        Ok(true)
    }
}

/// Fills a sheet from a query. The first columns are entity, currency and texts. The last `amounts` columns are minor units.
fn query(
    workbook: &mut Workbook,
    reader: &Reader,
    entity: &str,
    (name, titles): (&str, &[&str]),
    sql: &str,
    amounts: usize,
) -> Result<(), ExportError> {
    let (_, rows) = reader.ask(sql)?;
    let mut sheet = Sheet::new(workbook.add_worksheet_with_constant_memory()?, name, titles)?;
    for row in rows {
        let text = |cell: &Cell| match cell {
            Cell::Text(text) => text.clone(),
            Cell::Integer(integer) => integer.to_string(),
            Cell::Real(real) => real.to_string(),
            Cell::Null => String::new(),
        };
        let (texts, minors) = row.split_at(row.len().saturating_sub(amounts));
        let texts: Vec<String> = texts.iter().map(text).collect();
        if !entity.is_empty() && texts.first().is_none_or(|of| of != entity) {
            continue;
        }
        let currency = texts.get(1).cloned().unwrap_or_default();
        let minor = |cell: &Cell| if let Cell::Integer(minor) = cell { major(*minor, &currency) } else { 0.0 };
        let minors: Vec<f64> = minors.iter().map(minor).collect();
        sheet.push(&texts.iter().map(String::as_str).collect::<Vec<_>>(), &minors)?;
    }
    Ok(())
}

/// Writes the workbook of an entity, or of all when it is empty, to a file.
pub(super) fn write(reader: &Reader, show: ShowNotes<'_>, entity: &str, file: File) -> Result<(), ExportError> {
    let mut workbook = Workbook::new();
    let titles = ["entity", "currency", "account", "debit", "credit", "balance"];
    let sql = "SELECT entity, currency, account, debit_minor, credit_minor, balance_minor FROM trial_balance";
    query(&mut workbook, reader, entity, ("Trial balance", &titles), sql, 3)?;
    let titles = ["entity", "currency", "account", "month", "debit", "credit", "balance"];
    let sql = "SELECT entity, currency, account, period, debit_minor, credit_minor, balance_minor FROM period_balance \
               ORDER BY 1, 3, 2, 4";
    query(&mut workbook, reader, entity, ("Months", &titles), sql, 3)?;
    let titles = ["entity", "currency", "month", "kind", "jurisdiction", "rate %", "channel", "base", "tax"];
    let sql = "SELECT entity, currency, period, kind, jurisdiction, rate_ppm / 10000.0, channel, base_minor, tax_minor \
               FROM tax_period ORDER BY 1, 3, 4, 5, 6, 7";
    query(&mut workbook, reader, entity, ("Taxes", &titles), sql, 2)?;

    let titles = [
        "entity",
        "currency",
        "entry",
        "date",
        "description",
        "account",
        "node",
        "item",
        "channel",
        "order",
        "debit",
        "credit",
    ];
    let mut sheet = Sheet::new(workbook.add_worksheet_with_constant_memory()?, "Journal", &titles)?;
    let mut left_out = 0_u64;
    each_entry(reader, show, |entry| {
        if !entity.is_empty() && entry.entity != entity {
            return Ok(());
        }
        let (number, date) = (entry.number.to_string(), entry.posting_date.to_string());
        let currency = entry.currency.code();
        for posting in &entry.postings {
            let texts: [&str; 10] = [
                &entry.entity,
                currency,
                &number,
                &date,
                &entry.description,
                &posting.account,
                &posting.node,
                &posting.item,
                &posting.channel,
                &posting.order_id,
            ];
            let amount = major(posting.amount_minor.abs(), currency);
            let sides = if posting.amount_minor > 0 { [amount, 0.0] } else { [0.0, amount] };
            // One row is kept for the word on what is missing.
            if sheet.row + 1 < MOST_ROWS {
                sheet.push(&texts, &sides)?;
            } else {
                left_out += 1;
            }
        }
        Ok(())
    })?;
    if left_out > 0 {
        let text =
            format!("{left_out} postings are left out: a sheet holds no more. The CSV and Parquet exports have them.");
        sheet.push(&[&text], &[])?;
    }
    workbook.save_to_writer(file)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Read};

    use super::*;

    #[test]
    fn text_is_text_and_amounts_are_numbers() {
        let texts = ["=1+1", "+1", "-1", "@x", "a\tb", "\u{1b}[31m", "a\rb", "\"x\" & <y>", "\u{202e}exe"];
        let mut workbook = Workbook::new();
        let sheet = workbook.add_worksheet_with_constant_memory().unwrap();
        Sheet::new(sheet, "Journal", &["description"]).unwrap().push(&texts, &[-5.0]).unwrap();
        let mut files = zip::ZipArchive::new(Cursor::new(workbook.save_to_buffer().unwrap())).unwrap();
        let mut xml = String::new();
        files.by_name("xl/worksheets/sheet1.xml").unwrap().read_to_string(&mut xml).unwrap();
        assert!(!xml.contains("<f>"), "a formula: {xml}");
        assert_eq!(xml.matches("t=\"inlineStr\"").count(), texts.len() + 1, "{xml}");
        for cell in [">=1+1</t>", ">-1</t>", ">_x001B_[31m</t>", ">a_x000D_b</t>", "&amp; &lt;y&gt;</t>", "<v>-5</v>"] {
            assert!(xml.contains(cell), "{cell}: {xml}");
        }
    }
}

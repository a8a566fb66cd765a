//! Lists over rows that are in memory already, such as the answer of another service. Their cells tell how to search, sort and add them up.
//!
//! Must not know: the source of the rows.

use std::collections::BTreeMap;

use maud::Html;
use stockmesh_service::page::{decode_token, encode_token};
use stockmesh_types::Reject;

use super::{Controls, ListPage};
use crate::web::field::Kind;
use crate::web::locale::Locale;
use crate::web::table::Value;
use crate::web::{Cell, Column, ExportFormat, Reply};

/// Kind of the page tokens.
const OFFSET: &str = "offset";

impl<R> ListPage<'_, R> {
    /// Filters and sorts rows. The search looks at all cells and their notes. A filter with choices applies to the column of its name. Views and
    /// other filters are the caller's.
    #[must_use]
    pub fn matching(&self, rows: Vec<R>) -> Vec<R> {
        let order = self.controls.arrange(&self.table.columns, &self.table.cells(&rows, |_| true));
        let mut rows: Vec<Option<R>> = rows.into_iter().map(Some).collect();
        order.into_iter().filter_map(|at| rows[at].take()).collect()
    }

    /// Exports the [matching](Self::matching) rows as a file with this name.
    ///
    /// # Errors
    /// Too many rows.
    pub async fn export_rows(&self, name: &str, rows: &[R]) -> Reply {
        let format = self.controls.selection.export.unwrap_or(ExportFormat::Csv);
        self.table.export(self.controls.locale, format, name, rows).await
    }

    /// The card with one page of the [matching](Self::matching) rows. Unless [`Self::totals`] gave the totals, columns with
    /// [`Column::total`] are added up over all pages, by currency.
    ///
    /// # Errors
    /// A page token of another list.
    pub fn card_of_rows(&self, rows: &[R], first_step: Html) -> Result<Html, Reject> {
        let selection = &self.controls.selection;
        let start = decode_token::<usize>(OFFSET, &selection.page_token)?.unwrap_or(0).min(rows.len());
        let end = rows.len().min(start + selection.size);
        let next_page_token = if end < rows.len() { encode_token(OFFSET, end) } else { String::new() };
        let mut grid = self.grid(&rows[start..end]);
        if grid.totals.is_empty() && grid.columns.iter().any(|column| column.has_total) {
            let sums = sums(&grid.columns, &self.table.grid(rows).rows);
            grid.set_totals(sums);
        }
        Ok(self.controls.card(grid, &next_page_token, &first_step))
    }
}

impl Controls<'_> {
    /// Positions of the matching rows, in order.
    fn arrange(&self, columns: &[Column<'_>], rows: &[Vec<Cell>]) -> Vec<usize> {
        let mut order: Vec<usize> = (0..rows.len()).collect();
        for (field, _) in &self.filters {
            let value = self.selection.get(field);
            let column = columns.iter().position(|column| column.name == Some(field.name));
            match (field.kind, column.zip(field.label_of(value, self.locale))) {
                _ if value.is_empty() => {}
                (Kind::Search, _) => {
                    let words = value.to_lowercase();
                    order.retain(|at| {
                        let text = searched_text(&rows[*at], self.locale);
                        words.split_whitespace().all(|word| text.contains(word))
                    });
                }
                (_, Some((column, label))) => order.retain(|at| {
                    let text = rows[*at][column].plain(self.locale);
                    text == value || text == label
                }),
                _ => {}
            }
        }
        if let Some(sort) = self.selection.sort {
            order.sort_by_cached_key(|at| sort_key(&rows[*at][sort.column], self.locale));
            if sort.is_descending {
                order.reverse();
            }
        }
        order
    }
}

fn searched_text(row: &[Cell], locale: &Locale) -> String {
    let texts: Vec<String> =
        row.iter().map(|cell| format!("{} {}", cell.plain(locale), cell.note_text(locale))).collect();
    texts.join(" ").to_lowercase()
}

/// Amounts are compared within their currency only.
fn sort_key(cell: &Cell, locale: &Locale) -> (String, i64) {
    match &cell.value {
        Value::Money(minor, currency_code) => (currency_code.clone(), *minor),
        Value::Time(time_ms) => (String::new(), *time_ms),
        Value::Decimal(text) => (String::new(), text.parse::<f64>().map_or(i64::MIN, |number| (number * 1e4) as i64)),
        _ => (cell.plain(locale).to_lowercase(), i64::MIN),
    }
}

/// A row of sums for each currency. Whole numbers count under the first currency of their row.
fn sums(columns: &[Column<'_>], rows: &[Vec<Cell>]) -> Vec<Vec<Cell>> {
    let mut sums: BTreeMap<String, Vec<Cell>> = BTreeMap::new();
    for row in rows {
        let summed = || row.iter().enumerate().filter(|(at, _)| columns[*at].has_total);
        let first =
            summed().find_map(|(_, cell)| if let Value::Money(_, code) = &cell.value { Some(code) } else { None });
        for (at, cell) in summed() {
            let Some(number) = cell.integer() else { continue };
            let own = if let Value::Money(_, code) = &cell.value { Some(code) } else { None };
            let currency_code = own.or(first).cloned().unwrap_or_default();
            let sum = &mut sums.entry(currency_code).or_insert_with(|| vec![Cell::default(); row.len()])[at];
            let number = number.saturating_add(sum.integer().unwrap_or(0));
            *sum = own.map_or_else(|| Cell::number(number), |code| Cell::money(number, code));
        }
    }
    sums.into_values().collect()
}

//! The card on which a person gives each column of an uploaded table its meaning.
//!
//! Must not know: the fields of any table.

use maud::{Html, html};
use stockmesh_tables::Table;

use super::request::Form;
use super::{Tone, badge, card};

/// Most columns that can be mapped; their choices must fit into a form.
pub const MAX_COLUMNS: usize = 200;
const EXAMPLES: usize = 3;
/// Rows in which examples are looked for.
const EXAMPLE_ROWS: usize = 200;
const EXAMPLE_LENGTH: usize = 40;

/// A column of a file.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Column {
    /// Index among the cells of a row.
    pub at: usize,
    /// As the file writes it.
    pub heading: String,
    /// Its first values.
    pub examples: String,
    /// Empty: the column is not imported.
    pub field: String,
}

impl Column {
    /// Its field: as the form has it, or else as it was read.
    pub fn chosen<'a>(&'a self, form: Option<&'a Form>) -> &'a str {
        form.and_then(|form| choice(form, self.at)).unwrap_or(&self.field)
    }
}

fn select_name(at: usize) -> String {
    format!("column-{at}")
}

/// The field that a form gives a column; empty: none. `None`: the form lacks the column.
pub fn choice(form: &Form, at: usize) -> Option<&str> {
    form.0.iter().rfind(|(name, _)| *name == select_name(at)).map(|(_, field)| field.as_str())
}

/// The beginning of a cell.
pub fn shortened(cell: &str) -> String {
    let mut text: String = cell.chars().take(EXAMPLE_LENGTH).collect();
    text.extend((text.len() < cell.len()).then_some('…'));
    text
}

/// A table's columns. `field_of` takes a position and a heading.
pub fn columns(table: &Table, field_of: impl Fn(usize, &str) -> Option<String>) -> Vec<Column> {
    let rows: Vec<Vec<&str>> = table.cells().take(EXAMPLE_ROWS).map(|(_, cells)| cells).collect();
    let column = |(at, heading): (usize, &str)| {
        let values = rows.iter().filter_map(|cells| cells.get(at).copied()).filter(|cell| !cell.is_empty());
        let examples = values.take(EXAMPLES).map(shortened).collect::<Vec<_>>().join(" · ");
        Column { at, heading: heading.to_owned(), examples, field: field_of(at, heading).unwrap_or_default() }
    };
    table.heading().into_iter().enumerate().take(MAX_COLUMNS).map(column).collect()
}

/// The card, for a form. `fields` are names with their labels.
pub fn columns_card(columns: &[Column], fields: &[(String, String)], form: Option<&Form>) -> Html {
    let table = html! {
        div.scroll { table.fold.two.mapping {
            thead { tr { @for label in ["Column in your file", "First values", "Import as", "Status"] { th scope="col" { (label) } } } }
            tbody { @for column in columns {
                @let current = column.chosen(form);
                @let heading = if column.heading.is_empty() { format!("Column {}", column.at + 1) } else { column.heading.clone() };
                tr {
                    th scope="row" { (heading) }
                    td.quiet.full { (column.examples) }
                    td { select name=(select_name(column.at)) aria-label={ "Import " (heading) " as" } {
                        option value="" { "Don’t import" }
                        @for (name, label) in fields { option value=(name) selected[name.as_str() == current] { (label) } }
                    } }
                    td { @if current.is_empty() { (badge(Tone::Neutral, "Ignored")) } @else { (badge(Tone::Fine, "Matched")) } }
                }
            } }
        } }
    };
    card("Columns", table)
}

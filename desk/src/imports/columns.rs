//! A table's columns with example values, and their mapping to fields.
//!
//! Must not know: the meaning of fields.

use std::collections::BTreeSet;

use stockmesh_tables::{Choices, Columns, Field, Opened, Schema, Table};

/// Fields, each with the heading of its column.
pub type Mapping = Vec<(String, String)>;

/// Most columns that can be mapped; their choices must fit into a form.
pub const MAX_COLUMNS: usize = 200;
const EXAMPLES: usize = 3;
/// Rows in which examples are looked for.
const EXAMPLE_ROWS: usize = 200;
const EXAMPLE_LENGTH: usize = 40;

#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Column {
    /// Index among the cells of a row.
    pub at: usize,
    pub heading: String,
    pub examples: String,
    /// Empty: the column is not imported.
    pub field: String,
}

fn schema_of(field: Field) -> Option<Schema> {
    Schema::new(&[field.required()], &Choices { is_lenient: true, ..Choices::default() }).ok()
}

/// Whether a table has a column for this field.
pub fn has(opened: &Opened, field: Field) -> bool {
    schema_of(field).is_some_and(|schema| schema.fits(opened))
}

/// A file's table, even if it lacks required fields.
pub fn table(file: &[u8], fields: &[Field], choices: &Choices) -> Option<Table> {
    let open = || Opened::read(file.to_vec()).ok();
    if let Ok(matched) = Schema::new(fields, choices).ok()?.read(open()?) {
        return Some(matched.table);
    }
    let opened = open()?;
    match fields.iter().find(|field| has(&opened, **field)) {
        Some(field) => schema_of(*field)?.read(opened).ok().map(|matched| matched.table),
        None => Columns { needed: &[], optional: &[], numbers: &[], dates: &[] }.pick_from(opened).ok(),
    }
}

/// The likeliest mapping of a table that its reader can't match by itself.
pub fn guess(table: &Table, fields: &[Field]) -> Mapping {
    let headings: Vec<&str> = table.heading().into_iter().take(MAX_COLUMNS).collect();
    let mut mapping = Mapping::new();
    for is_exact in [true, false] {
        for field in fields {
            let fits = |heading: &str| {
                field.is_called(heading)
                    || (!is_exact && Opened::read(heading.into()).is_ok_and(|one| has(&one, *field)))
            };
            let is_free = |heading: &str| {
                !heading.starts_with('#')
                    && mapping.iter().all(|(name, taken)| name != field.name() && taken != heading)
            };
            let free = headings.iter().filter(|heading| is_free(heading) && fits(heading));
            let found = free.min_by_key(|heading| field.is_vague(heading));
            mapping.extend(found.map(|heading| (field.name().to_owned(), (*heading).to_owned())));
        }
    }
    mapping
}

pub fn shortened(cell: &str) -> String {
    let mut text: String = cell.chars().take(EXAMPLE_LENGTH).collect();
    text.extend((text.len() < cell.len()).then_some('…'));
    text
}

/// The columns that a reader can tell apart: those with a heading that is neither a note nor a repeat.
pub fn list(table: &Table, mapping: &Mapping) -> Vec<Column> {
    let rows: Vec<Vec<&str>> = table.cells().take(EXAMPLE_ROWS).map(|(_, cells)| cells).collect();
    let (mut seen, mut columns) = (BTreeSet::new(), Vec::new());
    for (at, heading) in table.heading().into_iter().enumerate().take(MAX_COLUMNS) {
        let letters: String = heading.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
        if heading.starts_with('#') || letters.is_empty() || !seen.insert(letters) {
            continue;
        }
        let values = rows.iter().filter_map(|cells| cells.get(at).copied()).filter(|cell| !cell.is_empty());
        let examples = values.take(EXAMPLES).map(shortened).collect::<Vec<_>>().join(" · ");
        let field = mapping.iter().find(|(_, mapped)| mapped == heading).map(|(field, _)| field.clone());
        columns.push(Column { at, heading: heading.to_owned(), examples, field: field.unwrap_or_default() });
    }
    columns
}

/// A mapping as the readers take it. An empty heading keeps a reader from finding a column for that field by itself.
pub fn complete(mapping: &Mapping, fields: &[Field]) -> Mapping {
    let heading = |name: &str| mapping.iter().find(|(field, _)| field == name).map(|(_, heading)| heading.clone());
    fields.iter().map(|field| (field.name().to_owned(), heading(field.name()).unwrap_or_default())).collect()
}

/// Whether a reader's note is only about an empty heading of [`complete`].
pub fn is_about_unmapped(note: &str) -> bool {
    note.contains("column  is missing")
}

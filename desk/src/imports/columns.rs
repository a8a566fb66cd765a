//! A table's columns with example values, and their mapping to fields.
//!
//! Must not know: the meaning of fields.

use std::collections::BTreeSet;

pub use kit::web::mapping::{Column, MAX_COLUMNS, shortened};
use stockmesh_tables::{Choices, Columns, Field, Opened, Schema, Table};

/// Fields, each with the heading of its column.
pub type Mapping = Vec<(String, String)>;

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

/// The columns that a reader can tell apart: those with a heading that is neither a note nor a repeat.
pub fn list(table: &Table, mapping: &Mapping) -> Vec<Column> {
    let field_of =
        |_, heading: &str| mapping.iter().find(|(_, mapped)| mapped == heading).map(|(field, _)| field.clone());
    let (mut seen, mut columns) = (BTreeSet::new(), kit::web::mapping::columns(table, field_of));
    columns.retain(|Column { heading, .. }| {
        let letters: String = heading.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
        !heading.starts_with('#') && !letters.is_empty() && seen.insert(letters)
    });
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

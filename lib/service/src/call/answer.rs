//! Prints an answer. One list of objects becomes a table of rows; any other answer becomes a table of fields and values.
//!
//! Answers arrive as JSON, and their descriptors give the order of the fields.
//! Must not know: connections.

use prost_reflect::{FieldDescriptor, Kind};
use serde_json::Value;
use stockmesh_json::{MessageDescriptor, field_name};

use super::NEXT_PAGE_TOKEN;
use crate::output::{self, OutputFormat, Table};
use crate::{hint, say, text};

/// An answer as a table.
pub(super) struct Layout {
    pub(super) table: Table,
    /// Fields beside the list of rows, with their values.
    pub(super) notes: Vec<(String, String)>,
}

/// Appends the lists of the next page to those of an answer. Other fields keep the values of the first page.
pub(super) fn append_page(answer: &mut Value, page: Value) {
    let Value::Object(page) = page else { return };
    for (name, value) in page {
        match (&mut answer[name.as_str()], value) {
            (Value::Array(rows), Value::Array(more)) => rows.extend(more),
            (old, new) if old.is_null() || name == NEXT_PAGE_TOKEN => *old = new,
            _ => {}
        }
    }
}

pub(super) fn print(format: OutputFormat, message: &MessageDescriptor, answer: &Value) {
    if format == OutputFormat::Json {
        return output::print_json(&format!("{answer:#}"));
    }
    let Layout { table, notes } = layout(format, message, answer);
    output::print(format, &table, answer);
    print_notes(format, &notes);
}

/// Prints one message of a stream: JSON on one line, CSV with headings only at first. Returns whether anybody still reads.
pub(super) fn print_streamed(
    format: OutputFormat,
    message: &MessageDescriptor,
    answer: &Value,
    is_first: bool,
) -> bool {
    if format == OutputFormat::Json {
        return output::try_write(&format!("{}\n", text::json(&answer.to_string())));
    }
    let Layout { table, notes } = layout(format, message, answer);
    let is_read = if format == OutputFormat::Csv {
        let csv = table.csv();
        let rows = csv.split_once("\r\n").map_or("", |(_, rows)| rows);
        output::try_write(&output::printable(if is_first { &csv } else { rows }))
    } else {
        output::try_write(&format!("{}{table}\n", if is_first { "" } else { "\n" }))
    };
    print_notes(format, &notes);
    is_read
}

fn print_notes(format: OutputFormat, notes: &[(String, String)]) {
    for (name, value) in notes {
        if name == NEXT_PAGE_TOKEN {
            hint!("there is more: add --all, or --page-token {value}");
        } else if format == OutputFormat::Csv {
            // Standard output stays one table.
            hint!("{name}: {value}");
        } else {
            say!("{name}: {value}");
        }
    }
}

pub(super) fn layout(format: OutputFormat, message: &MessageDescriptor, answer: &Value) -> Layout {
    let lists: Vec<_> =
        message.fields().filter(FieldDescriptor::is_list).filter_map(|field| Some((inner(&field)?, field))).collect();
    let mut pairs = Vec::new();
    let [(row, list)] = lists.as_slice() else {
        flatten(message.fields().collect(), answer, "", &mut pairs);
        let table = pairs
            .into_iter()
            .fold(Table::new(&["field", "value"]), |table, (name, value)| table.row(vec![name, value]));
        return Layout { table, notes: Vec::new() };
    };
    flatten(message.fields().filter(|field| field != list).collect(), answer, "", &mut pairs);
    pairs.retain(|(_, value)| !value.is_empty());

    let rows = answer[list.name()].as_array().map_or(&[][..], Vec::as_slice);
    let cell_at = |row: &Value, column: &str| cell(column.split('.').fold(row, |value, name| &value[name]));
    let mut columns = columns(row, &mut Vec::new());
    // Programs need the same columns every time; people need a table that fits.
    if format == OutputFormat::Table && !rows.is_empty() {
        columns.retain(|column| rows.iter().any(|row| !cell_at(row, column).is_empty()));
    }
    let mut table = Table::new(&columns.iter().map(String::as_str).collect::<Vec<_>>());
    for row in rows {
        table.push(columns.iter().map(|column| cell_at(row, column)).collect());
    }
    Layout { table, notes: pairs }
}

/// The message in a field. Fields that share one name in JSON have no single type, and count as plain values.
fn inner(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    match field.kind() {
        Kind::Message(inner) if field_name(field) == field.name() => Some(inner),
        _ => None,
    }
}

/// Dotted paths of a row's values. A list is one column, and so is a message within one of its own type.
fn columns(message: &MessageDescriptor, around: &mut Vec<MessageDescriptor>) -> Vec<String> {
    around.push(message.clone());
    let mut paths = Vec::new();
    for field in message.fields() {
        let name = field_name(&field);
        match inner(&field).filter(|inner| !field.is_list() && inner.fields().len() > 0 && !around.contains(inner)) {
            Some(inner) => paths.extend(columns(&inner, around).iter().map(|path| format!("{name}.{path}"))),
            None if paths.contains(&name) => {}
            None => paths.push(name),
        }
    }
    around.pop();
    paths
}

/// Lists every value below `fields` with its path: `status.lines[0].quantity`.
fn flatten(mut fields: Vec<FieldDescriptor>, object: &Value, prefix: &str, pairs: &mut Vec<(String, String)>) {
    fields.dedup_by_key(|field| field_name(field));
    for field in fields {
        let name = field_name(&field);
        let path = format!("{prefix}{name}");
        match (inner(&field), &object[name.as_str()]) {
            (_, Value::Null) => {}
            (Some(inner), Value::Array(list)) => {
                for (at, element) in list.iter().enumerate() {
                    flatten(inner.fields().collect(), element, &format!("{path}[{at}]."), pairs);
                }
            }
            (Some(inner), value) if inner.fields().len() > 0 => {
                flatten(inner.fields().collect(), value, &format!("{path}."), pairs);
            }
            (_, value) => pairs.push((path, cell(value))),
        }
    }
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(list) if !list.iter().any(Value::is_object) => {
            list.iter().map(cell).collect::<Vec<_>>().join(", ")
        }
        other => other.to_string(),
    }
}

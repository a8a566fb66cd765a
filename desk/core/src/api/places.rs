//! Finds the countries and sites that a request names, by the names of its fields, so that one check serves every method.
//!
//! Must not know: which countries and sites exist.

use prost_reflect::{DynamicMessage, Value};

/// Kind of a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlaceKind {
    /// A country's code.
    Country,
    /// A node's id.
    Site,
}

/// A country or site in a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedPlace {
    /// Kind.
    pub kind: PlaceKind,
    /// Path of its field, such as `minimums[2].node`.
    pub field: String,
    /// The code or id; never empty.
    pub value: String,
}

fn kind_of(field: &str) -> Option<PlaceKind> {
    match (field, field.rsplit('_').next()) {
        ("country_code" | "countries", _) => Some(PlaceKind::Country),
        ("site", _) | (_, Some("node" | "nodes")) => Some(PlaceKind::Site),
        _ => None,
    }
}

fn collect(value: &Value, kind: Option<PlaceKind>, field: String, found: &mut Vec<NamedPlace>) {
    match value {
        Value::String(text) if !text.is_empty() => {
            found.extend(kind.map(|kind| NamedPlace { kind, field, value: text.clone() }))
        }
        Value::List(values) => {
            for (at, value) in values.iter().enumerate() {
                collect(value, kind, format!("{field}[{at}]"), found);
            }
        }
        Value::Message(message) => collect_fields(message, &format!("{field}."), found),
        _ => {}
    }
}

fn collect_fields(message: &DynamicMessage, prefix: &str, found: &mut Vec<NamedPlace>) {
    for (field, value) in message.fields() {
        collect(value, kind_of(field.name()), format!("{prefix}{}", field.name()), found);
    }
}

/// Every country and site in a request.
#[must_use]
pub fn named_places(request: &DynamicMessage) -> Vec<NamedPlace> {
    let mut found = Vec::new();
    collect_fields(request, "", &mut found);
    found
}

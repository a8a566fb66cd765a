//! Builds a request from JSON and from flags that name its fields.
//!
//! Flags are turned into JSON first, so that one reader checks every value and names the field of a bad one.
//! Must not know: connections, output.

use std::io::Read;

use prost_reflect::{FieldDescriptor, Kind};
use serde_json::{Map, Value};
use stockmesh_json::{MessageDescriptor, MessageType, read};

use super::catalog::nearest;
use crate::MAX_MESSAGE_BYTES;
use crate::program::Failure;

/// Marks a flag as a field, where the program has a flag of the same name.
pub(super) const PREFIX: &str = "request.";
/// Largest JSON input. JSON takes several times the bytes of the message that it stands for.
const MAX_JSON_BYTES: usize = 16 * MAX_MESSAGE_BYTES;

/// Reads the value of `--json`: the text itself, `@FILE`, or `-` for standard input.
pub(super) fn load_json(source: &str) -> Result<Value, Failure> {
    let unreadable = |error| Failure::Usage(format!("--json {source} can't be read: {error}"));
    let input: Box<dyn Read + '_> = match source.strip_prefix('@') {
        Some(file) => Box::new(std::fs::File::open(file).map_err(unreadable)?),
        None if source == "-" => Box::new(std::io::stdin()),
        None => Box::new(source.as_bytes()),
    };
    let mut bytes = Vec::new();
    input.take(MAX_JSON_BYTES as u64 + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() > MAX_JSON_BYTES {
        return Err(Failure::Usage(format!("--json has more than {MAX_JSON_BYTES} bytes: split the request")));
    }
    let wrong = |why: String| Failure::Usage(format!("--json takes JSON, @FILE or -: {why}"));
    let text = stockmesh_tables::text(&bytes).map_err(|fault| wrong(fault.to_string()))?;
    serde_json::from_str(&text).map_err(|error| wrong(error.to_string()))
}

/// Builds a message. A flag replaces the same field of `json`; a list is replaced whole.
pub(super) fn build(
    message: &MessageDescriptor,
    json: Option<Value>,
    flags: &[String],
) -> Result<MessageType, Failure> {
    let mut given = Map::new();
    let mut words = flags.iter().map(String::as_str).peekable();
    while let Some(word) = words.next() {
        let stray = || Failure::Usage(format!("{word:?} belongs to no field: give --FIELD VALUE, or --json"));
        let flag = word.strip_prefix("--").ok_or_else(stray)?;
        let (name, text) = match flag.split_once('=') {
            Some((name, text)) => (name, Some(text)),
            None => (flag, words.next_if(|next| !next.starts_with("--"))),
        };
        let wrong = |problem: String| Failure::Usage(format!("--{name} {problem}"));
        let (parents, field) = resolve(message, name.strip_prefix(PREFIX).unwrap_or(name)).map_err(wrong)?;
        if !place(&mut given, &parents, &field, &value_of(&field, text).map_err(wrong)?) {
            return Err(wrong("is given twice, and takes one value".to_owned()));
        }
    }
    let mut request = json.unwrap_or_else(|| Value::Object(Map::new()));
    if let Value::Object(base) = &mut request {
        overlay(message, base, given);
    }
    Ok(read(message, &request)?)
}

/// Finds the field at a dotted path, and the fields around it, the outermost first.
fn resolve(message: &MessageDescriptor, path: &str) -> Result<(Vec<FieldDescriptor>, FieldDescriptor), String> {
    let (name, rest) = path.split_once('.').map_or((path, None), |(name, rest)| (name, Some(rest)));
    let field = message.get_field_by_name(&name.replace('-', "_")).ok_or_else(|| {
        match nearest(name, message.fields().map(|field| field.name().replace('_', "-"))).as_str() {
            "" => format!("is unknown: {} has no fields", message.name()),
            names => format!("is unknown: {} has no {name:?}; nearest: {names}", message.name()),
        }
    })?;
    match (rest, field.kind()) {
        (None, _) => Ok((Vec::new(), field)),
        (Some(rest), Kind::Message(inner)) => {
            let (mut parents, leaf) = resolve(&inner, rest)?;
            parents.insert(0, field);
            Ok((parents, leaf))
        }
        (Some(_), _) => Err(format!("is unknown: {name} has no fields")),
    }
}

fn value_of(field: &FieldDescriptor, text: Option<&str>) -> Result<Value, String> {
    match (field.kind(), text) {
        (Kind::Bool, None | Some("true")) => Ok(true.into()),
        (Kind::Bool, Some("false")) => Ok(false.into()),
        (_, None) => Err("needs a value".to_owned()),
        (Kind::Message(_), Some(text)) => serde_json::from_str(text)
            .map(Value::Object)
            .map_err(|error| format!("takes a JSON object, or its fields as flags of their own: {error}")),
        // The reader takes numbers, names and bytes as text.
        (_, Some(text)) => Ok(text.into()),
    }
}

/// Sets a field, or appends to a list. If the field has a value already, the innermost list around it gets a new object. Returns `false` if there is
/// no such list.
fn place(object: &mut Map<String, Value>, parents: &[FieldDescriptor], field: &FieldDescriptor, value: &Value) -> bool {
    let outer = parents.first().unwrap_or(field);
    let slot = object.entry(outer.name()).or_insert(Value::Null);
    if slot.is_null() && outer.is_list() {
        *slot = Value::Array(Vec::new());
    }
    let fill = |slot: &mut Value| match parents.split_first() {
        None if slot.is_null() => {
            *slot = value.clone();
            true
        }
        None => false,
        Some((_, inner)) => {
            if slot.is_null() {
                *slot = Value::Object(Map::new());
            }
            slot.as_object_mut().is_some_and(|object| place(object, inner, field, value))
        }
    };
    match slot {
        Value::Array(list) => {
            if !list.last_mut().is_some_and(fill) {
                let mut next = Value::Null;
                fill(&mut next);
                list.push(next);
            }
            true
        }
        single => fill(single),
    }
}

fn overlay(message: &MessageDescriptor, base: &mut Map<String, Value>, flags: Map<String, Value>) {
    for (name, value) in flags {
        let field = message.get_field_by_name(&name);
        // JSON may spell a field in camel case.
        let camel = field.as_ref().and_then(|field| base.remove(field.json_name()));
        let merged = match (field.map(|field| field.kind()), base.remove(&name).or(camel), value) {
            (Some(Kind::Message(inner)), Some(Value::Object(mut old)), Value::Object(new)) => {
                overlay(&inner, &mut old, new);
                Value::Object(old)
            }
            (_, _, value) => value,
        };
        base.insert(name, merged);
    }
}

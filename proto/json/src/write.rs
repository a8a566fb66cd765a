//! Writes messages as JSON. Non-message fields are always written, even when empty. Message fields are written only when set.

use std::fmt::Write as _;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::{DynamicMessage, EnumDescriptor, FieldDescriptor, Kind, ReflectMessage, Value};

use super::BEYOND_2_53;

/// Name of the oneof whose members are all written under the oneof's name, because they are forms of the same thing.
const DATA: &str = "data";

/// Name of a field in JSON.
#[must_use]
pub fn field_name(field: &FieldDescriptor) -> String {
    match field.containing_oneof() {
        Some(oneof) if oneof.name() == DATA => DATA.to_owned(),
        _ => field.name().to_owned(),
    }
}

/// `PAYMENT_TERMS_PREPAID` as `prepaid`.
#[must_use]
pub fn word(of: &EnumDescriptor, value: &str) -> String {
    let mut prefix = String::new();
    for letter in of.name().chars() {
        if letter.is_ascii_uppercase() && !prefix.is_empty() {
            prefix.push('_');
        }
        prefix.push(letter.to_ascii_uppercase());
    }
    prefix.push('_');
    value.strip_prefix(prefix.as_str()).unwrap_or(value).to_lowercase()
}

/// Writes a message.
#[must_use]
pub fn write(message: &DynamicMessage) -> String {
    let mut text = String::new();
    object(message, &mut text);
    text
}

/// Writes the part of a message at a path (`story.parcels`). A message is written as it is; any other value becomes the only field of an object.
#[must_use]
pub fn write_part(message: &DynamicMessage, path: &str) -> String {
    let Some((name, rest)) = path.split_once('.') else {
        let Some(field) = message.descriptor().get_field_by_name(path) else { return write(message) };
        return match message.get_field(&field).as_ref() {
            Value::Message(inner) => write(inner),
            other => {
                let mut text = format!("{{{}:", quoted(path));
                value(&field, other, &mut text);
                text.push('}');
                text
            }
        };
    };
    match message.get_field_by_name(name).as_deref() {
        Some(Value::Message(inner)) => write_part(inner, rest),
        _ => write(message),
    }
}

fn quoted(text: &str) -> String {
    // Text is always JSON.
    serde_json::to_string(text).unwrap_or_default()
}

fn object(message: &DynamicMessage, text: &mut String) {
    text.push('{');
    let mut is_first = true;
    for field in message.descriptor().fields() {
        if field.supports_presence() && !message.has_field(&field) {
            continue;
        }
        if !std::mem::take(&mut is_first) {
            text.push(',');
        }
        text.push_str(&quoted(&field_name(&field)));
        text.push(':');
        value(&field, message.get_field(&field).as_ref(), text);
    }
    text.push('}');
}

fn value(field: &FieldDescriptor, value: &Value, text: &mut String) {
    // Writing to a String can't fail.
    let _ = match value {
        Value::Bool(value) => write!(text, "{value}"),
        Value::I32(value) => write!(text, "{value}"),
        Value::U32(value) => write!(text, "{value}"),
        Value::I64(value) if BEYOND_2_53.contains(&field.full_name()) => write!(text, "\"{value}\""),
        Value::U64(value) if BEYOND_2_53.contains(&field.full_name()) => write!(text, "\"{value}\""),
        Value::I64(value) => write!(text, "{value}"),
        Value::U64(value) => write!(text, "{value}"),
        // The contract has no fractions.
        Value::F32(value) => write!(text, "{value}"),
        Value::F64(value) => write!(text, "{value}"),
        Value::String(value) => write!(text, "{}", quoted(value)),
        Value::Bytes(value) => write!(text, "\"{}\"", BASE64_STANDARD.encode(value)),
        Value::EnumNumber(number) => write!(text, "{}", quoted(&enumeration(field, *number))),
        Value::Message(inner) => {
            object(inner, text);
            Ok(())
        }
        Value::List(values) => {
            list(field, values, text);
            Ok(())
        }
        // Nor has it maps.
        Value::Map(_) => write!(text, "{{}}"),
    };
}

fn list(field: &FieldDescriptor, values: &[Value], text: &mut String) {
    text.push('[');
    for (at, of) in values.iter().enumerate() {
        if at > 0 {
            text.push(',');
        }
        value(field, of, text);
    }
    text.push(']');
}

/// Writes an enum value. A value unknown to this release is written as its number.
fn enumeration(field: &FieldDescriptor, number: i32) -> String {
    match field.kind() {
        Kind::Enum(of) => match of.get_value(number) {
            Some(known) => word(&of, known.name()),
            None => number.to_string(),
        },
        _ => number.to_string(),
    }
}

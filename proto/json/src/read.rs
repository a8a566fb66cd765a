//! Parses JSON into a message. A refusal names the field, and states the values that the field accepts.

use base64::alphabet;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig};
use base64::engine::{DecodePaddingMode, Engine};
use prost_reflect::{DynamicMessage, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, Value as Field};
use serde_json::{Map, Value};
use stockmesh_types::{Reason, Reject};

use super::write::word;

/// Bytes as text, with or without padding.
const BYTES: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);
/// Maximum field names listed in a refusal.
const LISTED: usize = 20;

/// Reads a message of this type.
///
/// # Errors
/// [`Reason::UnknownField`], [`Reason::WrongType`], [`Reason::UnspecifiedEnum`], with the path of the field.
pub fn read(message: &MessageDescriptor, value: &Value) -> Result<DynamicMessage, Reject> {
    match value {
        Value::Object(object) => fields(message, object),
        other => Err(wrong(other, "an object")),
    }
}

fn fields(message: &MessageDescriptor, object: &Map<String, Value>) -> Result<DynamicMessage, Reject> {
    let mut read = DynamicMessage::new(message.clone());
    for (name, value) in object {
        let known = message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name));
        let field = known.ok_or_else(|| unknown(message, name))?;
        if value.is_null() {
            continue;
        }
        let other = field.containing_oneof().and_then(|oneof| oneof.fields().find(|other| read.has_field(other)));
        if let Some(other) = other {
            let message = format!("{name} and {} are given: one of them counts", other.name());
            return Err(Reject::new(Reason::InvalidValue, message).field(name));
        }
        let value = field_value(&field, value).map_err(|reject| within(name, reject))?;
        read.set_field(&field, value);
    }
    Ok(read)
}

/// Puts the name of a field before the rest of its path.
fn within(name: &str, mut reject: Reject) -> Reject {
    reject.field = match reject.field.as_str() {
        "" => name.to_owned(),
        rest if rest.starts_with('[') => format!("{name}{rest}"),
        rest => format!("{name}.{rest}"),
    };
    reject
}

fn unknown(message: &MessageDescriptor, name: &str) -> Reject {
    let mut names: Vec<String> = message.fields().take(LISTED).map(|field| field.name().to_owned()).collect();
    if message.fields().len() > LISTED {
        names.push("…".to_owned());
    }
    let has = if names.is_empty() { "no field at all".to_owned() } else { names.join(", ") };
    Reject::new(Reason::UnknownField, format!("there is no field {name:?} here; there is {has}")).field(name)
}

fn field_value(field: &FieldDescriptor, value: &Value) -> Result<Field, Reject> {
    if field.is_map() {
        return Err(Reject::new(Reason::NotInThisRelease, "maps can't be given as JSON"));
    }
    if !field.is_list() {
        return one(&field.kind(), value);
    }
    let Value::Array(values) = value else { return Err(wrong(value, "a list")) };
    let at =
        |(at, value): (usize, &Value)| one(&field.kind(), value).map_err(|reject| within(&format!("[{at}]"), reject));
    values.iter().enumerate().map(at).collect::<Result<_, _>>().map(Field::List)
}

fn one(kind: &Kind, value: &Value) -> Result<Field, Reject> {
    Ok(match kind {
        Kind::Message(message) => Field::Message(read(message, value)?),
        Kind::Enum(of) => Field::EnumNumber(enumeration(of, value)?),
        Kind::Bool => Field::Bool(value.as_bool().ok_or_else(|| wrong(value, "true or false"))?),
        Kind::String => Field::String(value.as_str().ok_or_else(|| wrong(value, "text"))?.to_owned()),
        Kind::Bytes => {
            let bytes = value.as_str().and_then(|text| BYTES.decode(text).ok());
            Field::Bytes(bytes.ok_or_else(|| wrong(value, "bytes as base64"))?.into())
        }
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Field::I32(whole(value, i32::MIN.into(), i32::MAX.into())?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Field::I64(whole(value, i64::MIN.into(), i64::MAX.into())?),
        Kind::Uint32 | Kind::Fixed32 => Field::U32(whole(value, 0, u32::MAX.into())?),
        Kind::Uint64 | Kind::Fixed64 => Field::U64(whole(value, 0, u64::MAX.into())?),
        Kind::Float | Kind::Double => {
            return Err(Reject::new(Reason::NotInThisRelease, "fractions can't be given as JSON"));
        }
    })
}

/// A whole number, as a number or as text.
fn whole<T: TryFrom<i128>>(value: &Value, least: i128, most: i128) -> Result<T, Reject> {
    let read = match value {
        Value::Number(number) => {
            let exact = number.as_i64().map(i128::from).or_else(|| number.as_u64().map(i128::from));
            // `5.0` is 5 to programs that know no other numbers.
            exact.or_else(|| number.to_string().strip_suffix(".0").and_then(|digits| digits.parse().ok()))
        }
        Value::String(text) => text.parse().ok(),
        _ => None,
    };
    let fits = read.filter(|read| (least..=most).contains(read)).and_then(|read| T::try_from(read).ok());
    fits.ok_or_else(|| wrong(value, &format!("a whole number from {least} to {most}")))
}

/// Reads an enum value by its short name, full name or number.
fn enumeration(of: &EnumDescriptor, value: &Value) -> Result<i32, Reject> {
    let found = match value {
        Value::String(text) => {
            let text = text.to_lowercase().replace('-', "_");
            of.values().find(|known| word(of, known.name()) == text || known.name().to_lowercase() == text)
        }
        Value::Number(number) => {
            number.as_i64().and_then(|number| i32::try_from(number).ok()).and_then(|number| of.get_value(number))
        }
        _ => return Err(wrong(value, "the name of a value")),
    };
    found.map(|found| found.number()).ok_or_else(|| {
        let words: Vec<_> =
            of.values().filter(|known| known.number() != 0).map(|known| word(of, known.name())).collect();
        Reject::new(Reason::UnspecifiedEnum, format!("{value} is none of {}", words.join(", ")))
    })
}

fn wrong(value: &Value, takes: &str) -> Reject {
    let is = match value {
        Value::Null => "null".to_owned(),
        Value::Bool(_) => "true or false".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) if text.chars().count() <= 40 => format!("{text:?}"),
        Value::String(_) => "a long text".to_owned(),
        Value::Array(_) => "a list".to_owned(),
        Value::Object(_) => "an object".to_owned(),
    };
    Reject::new(Reason::WrongType, format!("this is {is}, and the field takes {takes}"))
}

//! Prose descriptions of messages, for a method's reference page and its help on the command line.

use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use crate::{Schema, field_name, word};

/// Maximum nesting depth of the messages shown.
const DEEPEST: usize = 6;

/// A field, in the order of reading.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Described {
    /// Nesting depth.
    pub depth: usize,
    /// Name.
    pub name: String,
    /// Type in words: `text`, `list of objects`, `one of prepaid, on_shipment`.
    pub kind: String,
    /// Comment of the proto.
    pub about: String,
}

/// Describes every field of a message, including the fields of nested messages.
#[must_use]
pub fn describe(schema: &Schema, message: &MessageDescriptor) -> Vec<Described> {
    let mut described = Vec::new();
    add(schema, message, &mut vec![message.full_name().to_owned()], &mut described);
    described
}

fn add(schema: &Schema, message: &MessageDescriptor, around: &mut Vec<String>, described: &mut Vec<Described>) {
    for field in message.fields() {
        described.push(Described {
            depth: around.len() - 1,
            name: field_name(&field),
            kind: kind(&field),
            about: schema.comment(message.parent_file().name(), field.path()).to_owned(),
        });
        if let Kind::Message(inner) = field.kind()
            && around.len() < DEEPEST
            && !around.iter().any(|known| known == inner.full_name())
        {
            around.push(inner.full_name().to_owned());
            add(schema, &inner, around, described);
            around.pop();
        }
    }
}

fn kind(field: &FieldDescriptor) -> String {
    let (one, many) = match field.kind() {
        Kind::Message(_) => ("object".to_owned(), "objects"),
        Kind::Bool => ("true or false".to_owned(), "true or false"),
        Kind::String => ("text".to_owned(), "texts"),
        Kind::Bytes => ("base64".to_owned(), "base64"),
        Kind::Enum(of) => {
            let values = of.values().filter(|value| value.number() != 0);
            let words: Vec<_> = values.map(|value| word(&of, value.name())).collect();
            return format!("{} of {}", if field.is_list() { "list" } else { "one" }, words.join(", "));
        }
        _ => ("number".to_owned(), "numbers"),
    };
    if field.is_list() { format!("list of {many}") } else { one }
}

//! Messages as values of expressions, and values as text or JSON.
//!
//! An enum is its word, bytes are hexadecimal, and an absent message is false but has default fields. An unknown name is an error.
//! Must not know: tables, arguments.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use minijinja::value::{Object, ValueKind};
use minijinja::{Error, ErrorKind, Expression, Value};
use prost_reflect::{FieldDescriptor, Kind, ReflectMessage, Value as Field};
use serde_json::{Map, Value as Json};
use stockmesh_json::{MessageDescriptor, MessageType, word};
use stockmesh_service::clock::now_ms;
use stockmesh_types::LogTime;

use crate::Verbs;
use crate::filters::ENVIRONMENT;
use crate::rows::fields;

#[derive(Clone)]
pub(crate) struct Record {
    pub verbs: &'static Verbs,
    pub descriptor: MessageDescriptor,
    /// Only the fields that differ from their default.
    pub fields: BTreeMap<u32, Value>,
    pub is_present: bool,
}

impl Verbs {
    pub(crate) fn record(&'static self, message: &MessageType) -> Value {
        let fields = message.fields().map(|(field, value)| (field.number(), self.field(&field, value))).collect();
        Value::from_object(Record { verbs: self, descriptor: message.descriptor(), fields, is_present: true })
    }

    fn field(&'static self, field: &FieldDescriptor, value: &Field) -> Value {
        match value {
            Field::Bool(value) => Value::from(*value),
            Field::I32(value) => Value::from(*value),
            Field::I64(value) => Value::from(*value),
            Field::U32(value) => Value::from(*value),
            Field::U64(value) => Value::from(*value),
            Field::String(text) => Value::from(text),
            Field::Bytes(bytes) => Value::from(hex::encode(bytes)),
            Field::EnumNumber(0) => Value::from(""),
            Field::EnumNumber(number) => {
                let known = field.kind().as_enum().and_then(|of| Some(word(of, of.get_value(*number)?.name())));
                Value::from(known.unwrap_or_else(|| number.to_string()))
            }
            Field::Message(message) => self.record(message),
            Field::List(values) => values.iter().map(|value| self.field(field, value)).collect(),
            // The contract has neither fractions nor maps.
            Field::F32(_) | Field::F64(_) | Field::Map(_) => Value::from(()),
        }
    }
}

impl Record {
    fn formula(&self, name: &str) -> Option<&'static str> {
        self.verbs.rows.messages.get(self.descriptor.name())?.get(name).map(String::as_str)
    }

    fn scope(self: &Arc<Self>) -> Scope {
        let this = Value::from_dyn_object(self.clone());
        Scope::default().with(this.clone()).named("this", this)
    }

    fn lookup(self: &Arc<Self>, name: &str) -> Option<Value> {
        let Some(field) = self.descriptor.get_field_by_name(name) else {
            return Some(self.scope().eval(self.formula(name)?).unwrap_or_else(invalid));
        };
        Some(self.fields.get(&field.number()).cloned().unwrap_or_else(|| match field.kind() {
            Kind::Message(descriptor) if !field.is_list() => {
                Value::from_object(Self { verbs: self.verbs, descriptor, fields: BTreeMap::new(), is_present: false })
            }
            _ if field.supports_presence() => Value::from(()),
            _ => self.verbs.field(&field, &Field::default_value_for_field(&field)),
        }))
    }

    fn json(self: &Arc<Self>) -> Result<Json, String> {
        match self.formula("json") {
            _ if !self.is_present => Ok(Json::Null),
            Some(shape) => self.scope().shaped(shape),
            None => {
                let entry = |field: FieldDescriptor| {
                    Ok((field.name().to_owned(), json_of(&self.lookup(field.name()).unwrap_or_default())?))
                };
                self.descriptor.fields().map(entry).collect()
            }
        }
    }
}

impl Object for Record {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let name = key.as_str()?;
        Some(self.lookup(name).unwrap_or_else(|| invalid(format!("{} has no {name}", self.descriptor.name()))))
    }

    fn is_true(self: &Arc<Self>) -> bool {
        self.is_present
    }

    fn render(self: &Arc<Self>, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&text_of(&Value::from_dyn_object(self.clone())).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.descriptor.name())
    }
}

/// The names that an expression sees. Later layers hide earlier ones. `today` is the date in UTC.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope(Vec<Value>);

impl Scope {
    pub fn with(&self, layer: Value) -> Self {
        Self(self.0.iter().cloned().chain([layer]).collect())
    }

    pub fn named(&self, name: &str, value: Value) -> Self {
        self.with(Value::from_pairs([(name, value)]))
    }

    pub fn eval(&self, expression: &str) -> Result<Value, String> {
        thread_local! {
            static COMPILED: RefCell<BTreeMap<String, Arc<Expression<'static, 'static>>>> = RefCell::default();
        }
        let compiled = match COMPILED.with_borrow(|known| known.get(expression).cloned()) {
            Some(compiled) => compiled,
            None => {
                let compiled = ENVIRONMENT.compile_expression_owned(expression.to_owned());
                let compiled = Arc::new(compiled.map_err(|error| format!("{expression}: {error}"))?);
                COMPILED.with_borrow_mut(|known| known.insert(expression.to_owned(), compiled.clone()));
                compiled
            }
        };
        compiled.eval(Value::from_object(self.clone())).map_err(|error| explain(&error))
    }

    pub fn text(&self, expression: &str) -> Result<String, String> {
        text_of(&self.eval(expression)?)
    }

    pub fn render(&self, template: &str) -> Result<String, String> {
        ENVIRONMENT.render_str(template, Value::from_object(self.clone())).map_err(|error| explain(&error))
    }

    /// JSON of `a b=c`. `*=d` adds the keys of `d`, and `=d` alone is `d` itself. An undefined value leaves its key out.
    pub fn shaped(&self, shape: &str) -> Result<Json, String> {
        let mut object = Map::new();
        for (key, expression) in fields(shape) {
            let value = self.eval(&expression)?;
            match (key.as_str(), json_of(&value)?) {
                ("", whole) => return Ok(whole),
                ("*", Json::Object(more)) => object.extend(more),
                _ if value.is_undefined() => {}
                (_, json) => drop(object.insert(key, json)),
            }
        }
        Ok(object.into())
    }
}

impl Object for Scope {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let name = key.as_str()?;
        let found = self.0.iter().rev().find_map(|layer| match layer.downcast_object::<Record>() {
            Some(record) => record.lookup(name),
            None => layer.get_attr(name).ok().filter(|value| !value.is_undefined()),
        });
        let today = || (name == "today").then(|| LogTime(now_ms()).date().to_string().into());
        Some(found.or_else(today).unwrap_or_else(|| invalid(format!("there is no {name}"))))
    }
}

fn invalid(why: String) -> Value {
    Value::from(Error::new(ErrorKind::UndefinedError, why))
}

fn explain(error: &Error) -> String {
    error.detail().map_or_else(|| error.to_string(), str::to_owned)
}

pub(crate) fn elements(list: &Value) -> Result<Vec<Value>, String> {
    Ok(list.try_iter().map_err(|error| explain(&error))?.collect())
}

/// A value as a cell.
pub(crate) fn text_of(value: &Value) -> Result<String, String> {
    if let Some(record) = value.downcast_object::<Record>() {
        return if record.is_present { record.scope().text("text") } else { Ok(String::new()) };
    }
    Ok(match value.kind() {
        ValueKind::Undefined | ValueKind::None => String::new(),
        ValueKind::Bool => if value.is_true() { "yes" } else { "no" }.to_owned(),
        ValueKind::Seq | ValueKind::Iterable => {
            elements(value)?.iter().map(text_of).collect::<Result<Vec<_>, _>>()?.join(", ")
        }
        ValueKind::Number | ValueKind::String => value.to_string(),
        _ => return Err(format!("{value} is no text")),
    })
}

pub(crate) fn json_of(value: &Value) -> Result<Json, String> {
    if let Some(record) = value.downcast_object::<Record>() {
        return record.json();
    }
    match value.kind() {
        ValueKind::Undefined | ValueKind::None => Ok(Json::Null),
        ValueKind::Bool => Ok(value.is_true().into()),
        ValueKind::String => Ok(value.to_string().into()),
        ValueKind::Number => value.to_string().parse().map_err(|_| format!("{value} is no number")),
        ValueKind::Seq | ValueKind::Iterable => elements(value)?.iter().map(json_of).collect(),
        ValueKind::Map => {
            let entry = |key: &Value| Ok((key.to_string(), json_of(&value.get_item(key).unwrap_or_default())?));
            elements(value)?.iter().map(entry).collect()
        }
        _ => Err(format!("{value} is no JSON")),
    }
}

pub(crate) fn value_of(json: &Json) -> Value {
    match json {
        Json::Null => Value::from(()),
        Json::Bool(value) => Value::from(*value),
        Json::Number(number) => Value::from(number.as_i128()),
        Json::String(text) => Value::from(text),
        Json::Array(list) => list.iter().map(value_of).collect(),
        Json::Object(object) => Value::from_pairs(object.iter().map(|(key, value)| (key, value_of(value)))),
    }
}

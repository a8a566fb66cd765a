//! Values of parameters and columns, and their conversions.
//!
//! Columns hold integers, texts and bytes; no floats, since quantities and money are integers. Must not know: the database.

use serde::{Deserialize, Serialize};
use stockmesh_types::{ChainHash, NodeId, OrderId};

use super::{Params, StoreError};

/// Longest text that [`containing`] searches for, in bytes. SQLite fails on very long patterns.
const MAX_SEARCH_BYTES: usize = 1_000;

/// A parameter, or one column of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Value<'a> {
    /// `NULL`.
    Null,
    /// `INTEGER`; a boolean is 0 or 1.
    Integer(i64),
    /// `TEXT`.
    Text(&'a str),
    /// `BLOB`.
    Blob(&'a [u8]),
}

/// A parameter of a statement that is sent later.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum OwnedValue {
    Null,
    Integer(i64),
    Text(String),
    Blob(Vec<u8>),
}

impl OwnedValue {
    pub fn of(value: Value<'_>) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Integer(number) => Self::Integer(number),
            Value::Text(text) => Self::Text(text.to_owned()),
            Value::Blob(bytes) => Self::Blob(bytes.to_vec()),
        }
    }

    pub fn all(params: Params<'_>) -> Vec<Self> {
        params.iter().map(|param| Self::of(param.to_value())).collect()
    }

    pub fn params(row: &[Self]) -> Vec<&dyn ToValue> {
        row.iter().map(|value| value as &dyn ToValue).collect()
    }
}

impl ToValue for OwnedValue {
    fn to_value(&self) -> Value<'_> {
        match self {
            Self::Null => Value::Null,
            Self::Integer(number) => Value::Integer(*number),
            Self::Text(text) => Value::Text(text),
            Self::Blob(bytes) => Value::Blob(bytes),
        }
    }
}

/// A type that statements take as a parameter.
pub trait ToValue {
    /// The value to store.
    fn to_value(&self) -> Value<'_>;
}

/// A type that one column converts to.
pub trait FromValue: Sized {
    /// `None`: the value has another type, or is out of range.
    fn from_value(value: Value<'_>) -> Option<Self>;
}

/// Implements both conversions. Each line has a type, its variant, the way there and the way back.
macro_rules! conversions {
    ($($type:ty: $variant:ident, |$this:ident| $to:expr, |$stored:ident| $from:expr;)+) => {$(
        impl ToValue for $type {
            fn to_value(&self) -> Value<'_> {
                let $this = self;
                Value::$variant($to)
            }
        }

        impl FromValue for $type {
            fn from_value(value: Value<'_>) -> Option<Self> {
                if let Value::$variant($stored) = value { $from } else { None }
            }
        }
    )+};
}

// Stored integers are signed. Counts never reach the top bit, and `MAX` as a bound or a limit still means "all".
conversions! {
    i64: Integer, |number| *number, |number| Some(number);
    i32: Integer, |number| (*number).into(), |number| number.try_into().ok();
    u32: Integer, |number| (*number).into(), |number| number.try_into().ok();
    u64: Integer, |number| (*number).try_into().unwrap_or(i64::MAX), |number| number.try_into().ok();
    usize: Integer, |number| (*number).try_into().unwrap_or(i64::MAX), |number| number.try_into().ok();
    bool: Integer, |flag| (*flag).into(), |number| Some(number != 0);
    String: Text, |text| text, |text| Some(text.to_owned());
    NodeId: Text, |id| id.as_str(), |text| Self::new(text).ok();
    OrderId: Text, |id| id.as_str(), |text| Self::new(text).ok();
    Vec<u8>: Blob, |bytes| bytes, |bytes| Some(bytes.to_vec());
    [u8; 32]: Blob, |bytes| bytes, |bytes| bytes.try_into().ok();
    ChainHash: Blob, |hash| &hash.0, |bytes| Self::from_bytes(bytes);
}

impl ToValue for str {
    fn to_value(&self) -> Value<'_> {
        Value::Text(self)
    }
}

impl ToValue for [u8] {
    fn to_value(&self) -> Value<'_> {
        Value::Blob(self)
    }
}

impl<T: ToValue + ?Sized> ToValue for &T {
    fn to_value(&self) -> Value<'_> {
        T::to_value(self)
    }
}

impl<T: ToValue> ToValue for Option<T> {
    fn to_value(&self) -> Value<'_> {
        self.as_ref().map_or(Value::Null, T::to_value)
    }
}

impl<T: FromValue> FromValue for Option<T> {
    fn from_value(value: Value<'_>) -> Option<Self> {
        if value == Value::Null { Some(None) } else { T::from_value(value).map(Some) }
    }
}

/// Decodes a stored protobuf message; a failure means that the file is damaged.
pub fn decode<M: prost::Message + Default>(bytes: &[u8]) -> Result<M, StoreError> {
    M::decode(bytes).map_err(|error| StoreError::Damaged(format!("{}: {error}", std::any::type_name::<M>())))
}

/// JSON text for a column, or a list for `IN (SELECT value FROM json_each(?1))`.
pub fn to_json(value: &impl Serialize) -> Result<String, StoreError> {
    serde_json::to_string(value).map_err(|error| StoreError::Damaged(error.to_string()))
}

/// The pattern for `lower(column) LIKE ?1 ESCAPE '!'` that finds a text anywhere. `None`, which matches nothing: no pattern can hold the text.
#[must_use]
pub fn containing(text: &str) -> Option<String> {
    let fits = text.len() <= MAX_SEARCH_BYTES && !text.contains('\0');
    fits.then(|| format!("%{}%", text.to_ascii_lowercase().replace('!', "!!").replace('%', "!%").replace('_', "!_")))
}

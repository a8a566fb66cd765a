//! JSON requests, and responses read into types.
//!
//! `null` counts as absent. So a field that a service may leave out or set to `null` is an `Option` or has `#[serde(default)]`, and any other field is
//! required. Must not know: any service's fields.

use axum::http::{Method, Request, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// Builds a request for a server that takes its API key as a user name with no password.
pub fn request(method: Method, url: &str, key: &str, body: Option<&Value>) -> axum::http::Result<Request<Vec<u8>>> {
    Request::builder()
        .method(method)
        .uri(url)
        .header(header::AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(format!("{key}:"))))
        .header(header::ACCEPT, "application/json")
        .header(header::CONTENT_TYPE, "application/json")
        .body(body.map(Value::to_string).unwrap_or_default().into_bytes())
}

/// Reads a body; see [`from_value`].
pub fn from_slice<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    from_value(serde_json::from_slice(body).map_err(|error| format!("it is no JSON: {error}"))?)
}

/// Reads a value. The error gives the path of the field, and never its content, which may be personal.
pub fn from_value<T: DeserializeOwned>(mut value: Value) -> Result<T, String> {
    drop_nulls(&mut value);
    serde_path_to_error::deserialize(value).map_err(|error| {
        let why = error.inner().to_string();
        let why = why.rsplit_once(", expected ").map_or_else(|| why.clone(), |(_, kind)| format!("expected {kind}"));
        if error.path().iter().next().is_none() { why } else { format!("{}: {why}", error.path()) }
    })
}

/// Requires a field that is optional in other states of its object.
pub fn required<T>(field: Option<T>, path: &str) -> Result<T, String> {
    field.ok_or_else(|| format!("missing field `{path}`"))
}

/// For `deserialize_with`, on an optional field whose type varies: a value of another type counts as absent.
pub fn lenient<'de, D: Deserializer<'de>, T: DeserializeOwned + Default>(field: D) -> Result<T, D::Error> {
    Ok(T::deserialize(Value::deserialize(field)?).unwrap_or_default())
}

fn drop_nulls(value: &mut Value) {
    let is_present = |inner: &mut Value| {
        drop_nulls(inner);
        !inner.is_null()
    };
    match value {
        Value::Object(fields) => fields.retain(|_, field| is_present(field)),
        Value::Array(entries) => entries.retain_mut(is_present),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[derive(Debug, Deserialize, PartialEq)]
    struct Line {
        units: i64,
        #[serde(default)]
        note: String,
        #[serde(default, deserialize_with = "lenient")]
        tag: String,
    }

    #[test]
    fn null_is_absent_and_errors_name_the_field_but_not_its_content() {
        let read = |line: Value| from_value::<Vec<Line>>(json!([line]));
        let plain = Line { units: 2, note: String::new(), tag: String::new() };
        assert_eq!(read(json!({ "units": 2, "note": null, "tag": [7], "new": true })), Ok(vec![plain]));
        for (line, why) in [
            (json!({}), "[0]: missing field `units`"),
            (json!({ "units": null }), "[0]: missing field `units`"),
            (json!({ "units": "J. Example, expected soon" }), "[0].units: expected i64"),
        ] {
            assert_eq!(read(line).unwrap_err(), why);
        }
    }
}

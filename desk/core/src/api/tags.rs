//! Entity tags of the JSON API. An `ETag` is the version of a resource plus a hash of the whole response. `If-Match` compares only the version, which
//! prevents lost updates. A response can also change without a new version, for example when a unit arrives. `If-Match` still succeeds after such a
//! change.

use prost_reflect::{DynamicMessage, Value};
use stockmesh_types::{Reason, Reject};

/// Fields that hold a version.
const VERSIONS: [&str; 2] = ["revision", "version"];

/// The version of a part of an answer; 0: it has none.
fn version(message: &DynamicMessage, part: &str) -> u64 {
    let (first, rest) = part.split_once('.').unwrap_or((part, ""));
    match message.get_field_by_name(first).as_deref() {
        Some(Value::Message(inner)) => version(inner, rest),
        _ => VERSIONS.iter().find_map(|name| message.get_field_by_name(name)?.as_u64()).unwrap_or(0),
    }
}

/// The tag of a part of an answer, by a hash of its text.
#[must_use]
pub fn tag(answer: &DynamicMessage, part: &str, hash: &[u8]) -> String {
    let hash = hex::encode(&hash[..hash.len().min(8)]);
    format!("\"{}-{hash}\"", version(answer, part))
}

/// Strips the weak marker, which proxies add to a tag when they compress a response.
fn strong(tag: &str) -> &str {
    let tag = tag.trim();
    tag.strip_prefix("W/").unwrap_or(tag)
}

/// Whether a client that sends `If-None-Match` has the answer with this tag.
#[must_use]
pub fn has(if_none_match: &str, tag: &str) -> bool {
    if_none_match.split(',').any(|known| known.trim() == "*" || strong(known) == tag)
}

/// The version that `If-Match` names; `None`: any.
///
/// # Errors
/// [`Reason::InvalidValue`]: it is no tag of a thing with versions.
pub fn edited(if_match: &str) -> Result<Option<String>, Reject> {
    if if_match.trim() == "*" {
        return Ok(None);
    }
    let tag = strong(if_match).strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or_default();
    let version = tag.split('-').next().filter(|version| version.parse::<u64>().is_ok_and(|version| version > 0));
    let Some(version) = version else {
        let message = "If-Match takes the ETag that GET gave for what is changed, if that has a version or revision";
        return Err(Reject::new(Reason::InvalidValue, message).field("If-Match"));
    };
    Ok(Some(version.to_owned()))
}

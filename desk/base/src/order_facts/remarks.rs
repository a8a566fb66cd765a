//! Words that people send to the coordinator or type at a site: notes, reasons and resolutions.
//!
//! They stay here, and the other services have a [reference](stockmesh_service::notes). An erased remark keeps its row, or its site could send it again.

use kit::Desk;
use kit::store::{Connection, StoreError, columns, params};
use prost::Message as _;
use stockmesh_desk_core::api::decode;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::notes::{ERASED, PREFIX, references, replaced, texts_of};
use stockmesh_types::exception::REOPENED;
use stockmesh_types::{OrderId, Reason, Reject, RequestId};

use crate::contract::CONTRACT;

pub(super) const MIGRATION: &str = "
-- Words for which the coordinator has a reference. They come from no fact.
CREATE TABLE remark (
    reference TEXT PRIMARY KEY,
    order_id TEXT NOT NULL,            -- empty: only facts tell
    text TEXT NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX remark_of ON remark (order_id);
";

/// The coordinator's limit for each of these texts.
const MAX_CHARACTERS: usize = 200;
/// The message of a stored fact.
pub const ENTRY: &str = "stockmesh.feed.v1.EntryBody";
/// Fields of any message that have typed words.
const TYPED: [&str; 6] = ["note", "reason", "resolution", "rejection", "override_reason", "block_reason"];

/// Stores the words of a request's `field`, and returns the reference to send instead. A repeat gets the same, and may add the order.
pub async fn keep(desk: &Desk, request_id: &str, order_id: &str, field: &str, text: &str) -> Result<String, Reject> {
    if text.is_empty() {
        return Ok(String::new());
    }
    if text.chars().count() > MAX_CHARACTERS {
        let message = format!("the {field} is longer than {MAX_CHARACTERS} characters");
        return Err(Reject::new(Reason::TextTooLong, message).field(field));
    }
    if !order_id.is_empty() {
        OrderId::new(order_id).map_err(|reject| reject.field("order_id"))?;
    }
    let reference = format!("{PREFIX}{}", RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?);
    let (order_id, text) = (order_id.to_owned(), text.to_owned());
    let store = move |connection: &Connection| {
        let sql = "SELECT 1 FROM remark WHERE reference = ?1 AND (text <> ?2 OR order_id <> ?3 AND order_id <> '' AND ?3 <> '')";
        if connection.exists(sql, params![reference, text, order_id])? {
            let message = "this request id has been used with another content";
            return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
        }
        connection.upsert("remark", &["reference"], columns! { reference, order_id, text })?;
        Ok(reference)
    };
    desk.writer.run(store).await
}

/// Whether a text of the coordinator has the words themselves.
pub fn is_plain(text: &str) -> bool {
    !text.is_empty() && !text.starts_with(PREFIX)
}

/// A fact's free text, or its reference.
pub fn text_in(body: &mut EntryBody) -> Option<&mut String> {
    match body.fact.as_mut()? {
        Fact::OrderHeld(held) => held.hold.as_mut().map(|hold| &mut hold.note),
        Fact::ExceptionResolved(resolved) => Some(&mut resolved.resolution),
        Fact::ExceptionRaised(raised) => Some(&mut raised.description),
        _ => None,
    }
}

/// Replaces the references in a stored fact by their words; by nothing if they were erased.
pub(crate) fn show_in(connection: &Connection, body: &mut EntryBody) -> Result<(), StoreError> {
    if let Some(text) = text_in(body).filter(|text| text.contains(PREFIX)) {
        *text = replaced(text, &kit::notes::words(connection, references(text))?);
    }
    Ok(())
}

/// Whether a `reference` has words. One word is a document's number, by which programs find it.
pub fn is_worded(reference: &str) -> bool {
    reference.contains([' ', '@']) || reference == ERASED
}

/// A text without the words that `is_theirs` picks; `None`: it picks none.
pub fn redacted(text: &str, is_theirs: &dyn Fn(&str) -> bool) -> Option<String> {
    is_theirs(text).then(|| match text.split_once(REOPENED) {
        Some((finding, _)) if !is_theirs(finding) => format!("{finding}{REOPENED}{ERASED}"),
        _ => ERASED.to_owned(),
    })
}

/// Like [`redacted`], for the typed words at any depth of an encoded message, and for its fields `more`.
pub fn redacted_message(
    (name, more): (&str, &[&str]),
    encoded: &[u8],
    is_theirs: &dyn Fn(&str) -> bool,
) -> Result<Option<Vec<u8>>, StoreError> {
    let of = CONTRACT.message(name).ok_or_else(|| StoreError::Damaged(format!("there is no message {name}")))?;
    let Some(mut message) = decode(&of, encoded) else { return Ok(None) };
    let (is_raised, mut is_changed) = (message.has_field_by_name("exception_raised"), false);
    let mut redact = |text: &mut String| {
        if let Some(left) = redacted(text, is_theirs) {
            (*text, is_changed) = (left, true);
        }
    };
    let is_typed =
        |field: &str| TYPED.contains(&field) || more.contains(&field) || (is_raised && field == "description");
    texts_of(&mut message, &is_typed).into_iter().for_each(&mut redact);
    texts_of(&mut message, &|field| field == "reference").into_iter().filter(|text| is_worded(text)).for_each(redact);
    Ok(is_changed.then(|| message.encode_to_vec()))
}

/// Whether two facts have typed words, and differ in nothing else.
pub(super) fn differ_in_words(one: &EntryBody, other: &EntryBody) -> bool {
    let blank = |body: &EntryBody| redacted_message((ENTRY, &[]), &body.encode_to_vec(), &|_| true).ok().flatten();
    one.time_ms == other.time_ms && blank(one).is_some_and(|one| Some(one) == blank(other))
}

/// Takes the typed words out of a stored fact, and returns them. Of an exception, these are the reasons for reopening it.
fn erase_in(connection: &Connection, id: i64, mut body: EntryBody) -> Result<String, StoreError> {
    let is_raised = matches!(body.fact, Some(Fact::ExceptionRaised(_)));
    let Some(text) = text_in(&mut body) else { return Ok(String::new()) };
    let typed = text.split_off(if is_raised { text.find(REOPENED).unwrap_or(text.len()) } else { 0 });
    if !typed.is_empty() {
        connection.update("fact", &["id"], columns! { id, body: body.encode_to_vec() })?;
    }
    Ok(typed)
}

/// Erases the remarks on an order or on a till's sale, and the free text in its facts. Returns their references.
pub fn erase(connection: &Connection, order_id: &str) -> Result<Vec<String>, StoreError> {
    let sql = "SELECT fact.id AS id, body FROM order_fact JOIN fact ON fact.id = order_fact.fact WHERE order_id = ?1";
    let facts: Vec<(i64, EntryBody)> =
        connection.all_with(sql, params![order_id], |row| Ok((row.get("id")?, row.message("body")?)))?;
    let mut erased: Vec<String> =
        connection.all("SELECT reference FROM remark WHERE order_id = ?1", params![order_id])?;
    for (id, body) in facts {
        erased.extend(references(&erase_in(connection, id, body)?));
    }
    for reference in &erased {
        connection.execute("UPDATE remark SET text = '' WHERE reference = ?1", params![reference])?;
    }
    Ok(erased)
}

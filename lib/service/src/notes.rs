//! References that stand for typed words, and their replacement in a service's answers.
//!
//! Words may name a customer, and no erasure reaches a feed or the Raft log. So these get a reference, and the words stay where they can be erased.
//! Must not know: where the words are kept.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::TryStreamExt as _;
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use hyper::body::{Body as _, Frame};
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE};
use hyper::{Response, StatusCode};
use prost::Message as _;
use prost_reflect::{DynamicMessage, Value};
use tonic::Status;
use tonic::service::AxumBody;

use crate::status::{reject_of, to_status};

/// Begins a reference. An id follows.
pub const PREFIX: &str = "desk-note:";
/// Stands for a text that mentioned an erased person.
pub const ERASED: &str = "[erased]";
/// Most notes that a node and the desk exchange in one call.
pub const AT_ONCE: usize = 500;
const ID_BYTES: usize = 36;
/// Methods whose answers must keep their references.
const BETWEEN_SERVICES: [&str; 3] =
    ["/stockmesh.feed.", "/stockmesh.desk.v1.SiteService/", "/stockmesh.desk.v1.DeskCopyService/"];

/// Words by their references.
pub type Words = BTreeMap<String, String>;

/// A service's store of words.
pub trait NoteSource: Clone + Send + Sync + 'static {
    /// The words to show for some references. One that is left out is shown as nothing.
    fn words(&self, references: BTreeSet<String>) -> impl Future<Output = Words> + Send;
}

/// The references in a text, each with its offset.
fn find(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices(PREFIX).filter_map(|(at, _)| {
        let id = text[at + PREFIX.len()..].bytes().take(ID_BYTES);
        let length = id.take_while(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-')).count();
        (length > 0).then(|| (at, &text[at..at + PREFIX.len() + length]))
    })
}

/// The references in a text.
pub fn references(text: &str) -> impl Iterator<Item = String> {
    find(text).map(|(_, reference)| reference.to_owned())
}

/// Replaces each reference in a text by its words.
#[must_use]
pub fn replaced(text: &str, words: &Words) -> String {
    let (mut shown, mut end) = (String::new(), 0);
    for (at, reference) in find(text) {
        // A made-up reference may run into the next one.
        shown.push_str(text.get(end..at).unwrap_or_default());
        shown.push_str(words.get(reference).map_or("", String::as_str));
        end = at + reference.len();
    }
    shown + &text[end..]
}

/// Replaces the references in some texts.
pub async fn show_in(source: &impl NoteSource, texts: Vec<&mut String>) {
    let wanted: BTreeSet<String> = texts.iter().flat_map(|text| references(text)).collect();
    if !wanted.is_empty() {
        let words = source.words(wanted).await;
        for text in texts {
            *text = replaced(text, &words);
        }
    }
}

/// Collects a message's texts at any depth. `is_wanted` picks fields by name.
pub fn texts_of<'a>(message: &'a mut DynamicMessage, is_wanted: &dyn Fn(&str) -> bool) -> Vec<&'a mut String> {
    let mut found = Vec::new();
    for (field, value) in message.fields_mut() {
        let values = match value {
            Value::List(values) => values.as_mut_slice(),
            value => std::slice::from_mut(value),
        };
        for value in values {
            match value {
                Value::String(text) if is_wanted(field.name()) => found.push(text),
                Value::Message(inner) => found.extend(texts_of(inner, is_wanted)),
                _ => {}
            }
        }
    }
    found
}

fn has_reference(bytes: &[u8]) -> bool {
    bytes.split_inclusive(|byte| *byte == b':').any(|part| part.ends_with(PREFIX.as_bytes()))
}

/// A framed gRPC answer with its words; `None`: it stays as it is.
async fn in_message(source: &impl NoteSource, path: &str, framed: &[u8]) -> Option<Bytes> {
    let method = has_reference(framed).then(|| crate::weigh::method_of(path.trim_start_matches('/')))??;
    let (_, encoded) = framed.split_first_chunk::<5>().filter(|_| !method.is_server_streaming())?;
    let mut message = DynamicMessage::decode(method.output(), encoded).ok()?;
    let texts = texts_of(&mut message, &|_| true);
    show_in(source, texts).await;
    let encoded = message.encode_to_vec();
    Some([&[0][..], &u32::try_from(encoded.len()).ok()?.to_be_bytes()[..], &encoded[..]].concat().into())
}

fn as_html(words: &str) -> String {
    words.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

fn as_json(words: &str) -> String {
    let quoted = serde_json::Value::from(words).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// Replaces the references in a page, in JSON, or in the gRPC answer or refusal to `path`. Other answers, and streams, stay as they are.
pub async fn show(source: impl NoteSource, path: String, response: Response<AxumBody>) -> Response<AxumBody> {
    let (mut head, body) = response.into_parts();
    let is_for_people = !BETWEEN_SERVICES.iter().any(|own| path.starts_with(own));
    if is_for_people
        && head.headers.get("grpc-message").is_some_and(|message| has_reference(message.as_bytes()))
        && let Some(mut reject) = Status::from_header_map(&head.headers).as_ref().and_then(reject_of)
    {
        show_in(&source, vec![&mut reject.message]).await;
        head.headers.extend(to_status(&reject).into_http::<()>().into_parts().0.headers);
    }
    let media_type = head.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_whole = body.size_hint().exact().is_some();
    let escaped = match media_type.split(';').next().unwrap_or_default() {
        // A refusal has no body, and must end with its headers.
        "application/grpc" if !body.is_end_stream() && is_for_people => {
            let frames = BodyStream::new(body).and_then(move |frame| {
                let (source, path) = (source.clone(), path.clone());
                async move {
                    let Some(framed) = frame.data_ref() else { return Ok(frame) };
                    let shown = in_message(&source, &path, framed).await;
                    Ok(shown.map_or(frame, Frame::data))
                }
            });
            return Response::from_parts(head, AxumBody::new(StreamBody::new(frames)));
        }
        "text/html" if is_whole => as_html,
        "application/json" | "application/problem+json" if is_whole => as_json,
        _ => return Response::from_parts(head, body),
    };
    let Ok(mut bytes) = body.collect().await.map(http_body_util::Collected::to_bytes) else {
        head.status = StatusCode::INTERNAL_SERVER_ERROR;
        return Response::from_parts(head, AxumBody::empty());
    };
    if let Some(text) = str::from_utf8(&bytes).ok().filter(|text| text.contains(PREFIX)) {
        let mut words = source.words(references(text).collect()).await;
        words.values_mut().for_each(|words| *words = escaped(words));
        bytes = replaced(text, &words).into();
        head.headers.remove(CONTENT_LENGTH);
    }
    Response::from_parts(head, bytes.into())
}

#[cfg(test)]
mod tests {
    use stockmesh_types::{Reason, Reject};

    use super::*;

    #[derive(Clone)]
    struct OneNote;

    impl NoteSource for OneNote {
        async fn words(&self, _: BTreeSet<String>) -> Words {
            [("desk-note:0a".to_owned(), "<\"Al\">".to_owned())].into()
        }
    }

    #[tokio::test]
    async fn a_refusal_shows_its_words() {
        let held = |words: &str| Reject::new(Reason::OnHold, format!("it waits ({words})")).field("allocation");
        let shown = show(OneNote, "/".to_owned(), to_status(&held("desk-note:0a")).into_http()).await;
        assert_eq!(reject_of(&Status::from_header_map(shown.headers()).unwrap()), Some(held("<\"Al\">")));
    }

    #[tokio::test]
    async fn words_are_escaped_for_their_answer_and_other_answers_stay() {
        let text = "(desk-note:0a) desk-note:desk-note:1 desk-note:?";
        for (media_type, expected) in [
            ("text/html; charset=utf-8", "(&lt;&quot;Al&quot;&gt;)  desk-note:?"),
            ("application/json", r#"(<\"Al\">)  desk-note:?"#),
            ("application/pdf", text),
        ] {
            let response = Response::builder().header(CONTENT_TYPE, media_type).body(text.into()).unwrap();
            let shown = show(OneNote, "/".to_owned(), response).await.into_body().collect().await.unwrap();
            assert_eq!(shown.to_bytes(), expected);
        }
    }
}

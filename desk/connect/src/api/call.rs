//! Handles one HTTP request: finds its method, builds the request message, and returns the response as JSON.

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use desk_base::contract::CONTRACT;
use desk_catalog::prices::order_quotes;
use futures::StreamExt;
use kit::web::problem::{Wants, problem, refuse};
use kit::web::request::{Visitor, decoded, is_ours, pairs};
use prost::Message;
use serde_json::Value;
use stockmesh_desk_core::api::shop::hide_costs;
use stockmesh_desk_core::api::{
    Address, Contract, Found, MessageType, Method, PLAIN, decode, edited, find, has, read, request_of, set_text, tag,
    text_of, write_part,
};
use stockmesh_service::MAX_MESSAGE_BYTES;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::{explain, known_reason, reason_of, reject_of, retry_delay};
use stockmesh_types::{Reason, Reject};
use tonic::{Code, Status};

use super::keys::{self, HEADER, hash};
use super::{ApiState, bundles, places, remarks, shop, signatures, skus};

/// Field by which services recognise a repeated request.
const REQUEST_ID: &str = "request_id";
const PRICE_SIGNATURE: &str = "price_signature";

/// Maximum bytes drained from an oversized body.
const DRAINED: usize = 4 * MAX_MESSAGE_BYTES;

/// A call that is ready to be made.
struct Ready {
    address: &'static Address,
    method: &'static Method,
    values: Vec<(&'static str, String)>,
}

/// Answers a request for any address below `/v1/`.
pub async fn call(State(state): State<ApiState>, mut visitor: Visitor, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let handled = async {
        let ready = ready(&parts)?;
        let (path, package) = Contract::path(ready.method);
        let admitted = shop::admit(&mut visitor, ready.method).await.map_err(|reject| refused(&reject))?;
        visitor.may(&path)?;
        if !parts.headers.contains_key(header::AUTHORIZATION) && !is_ours(&parts.headers) {
            return Err(refused(&Reject::new(Reason::NotAllowed, "this request comes from a page of another site")));
        }
        let body = bytes_of(body).await.map_err(|reject| refused(&reject))?;
        let _share = kit::intake::admit_json(&body).await.map_err(|reject| refused(&reject))?;
        let mut message = message(&ready, &parts, &body).map_err(|reject| refused(&reject))?;
        skus::resolve(&visitor.desk, &mut message).await.map_err(|reject| refused(&reject))?;
        if let Some(admitted) = &admitted {
            shop::check(&visitor, admitted, ready.method, &mut message).await.map_err(|reject| refused(&reject))?;
        }
        places::check(&visitor.desk, ready.method, &message).await.map_err(|reject| refused(&reject))?;
        let asked = Box::pin(bundles::expand(&visitor, ready.method, &mut message)).await;
        let asked = asked.map_err(|reject| refused(&reject))?;
        let answer = state.forward(&visitor, &parts, &ready, (path, package), message).await;
        let is_refused =
            answer.as_ref().is_err_and(|refusal| matches!(refusal.status().as_u16(), 400..=404 | 409 | 412 | 422));
        if let Some(order_id) = asked.admitted.clone().filter(|_| is_refused) {
            order_quotes::refused(&visitor.desk, order_id).await.map_err(|reject| refused(&reject))?;
        }
        let mut answer = asked.answer(ready.method, answer?);
        if admitted.is_some() {
            hide_costs(&mut answer);
        }
        Ok(answered(&ready, &parts.headers, &answer))
    };
    handled.await.unwrap_or_else(|refusal| refusal)
}

/// Reads a body. An oversized body is drained, because a client that is still sending would miss the response.
async fn bytes_of(body: Body) -> Result<Vec<u8>, Reject> {
    let (mut stream, mut bytes, mut length) = (body.into_data_stream(), Vec::new(), 0);
    while let Some(part) = stream.next().await {
        let broken = |error| Reject::new(Reason::InvalidJson, format!("the body broke off: {error}"));
        let part = part.map_err(broken)?;
        length += part.len();
        if length <= MAX_MESSAGE_BYTES {
            bytes.extend_from_slice(&part);
        } else if length > DRAINED {
            break;
        }
    }
    if length <= MAX_MESSAGE_BYTES {
        return Ok(bytes);
    }
    let message = format!("the body has more than {MAX_MESSAGE_BYTES} bytes: split it");
    Err(Reject::new(Reason::BodyTooLarge, message))
}

fn refused(reject: &Reject) -> Response {
    refuse(Wants::Json, reject)
}

/// The response for a service's refusal. A reason unknown to this release is passed through.
fn refused_by(status: &Status) -> Response {
    if let Some(reject) = reject_of(status) {
        return refused(&reject);
    }
    let http = match status.code() {
        Code::Ok | Code::Internal | Code::Unknown | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::FailedPrecondition | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable | Code::Cancelled => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
    };
    let reason = reason_of(status).unwrap_or_else(|| Reason::OutcomeUnknown.code().to_owned());
    problem(http, &reason, &explain(status), "")
}

/// The response for a service's refusal. A mismatch with the version in `If-Match` gets its own status.
fn refused_edit(headers: &HeaderMap, status: &Status) -> Response {
    let is_older = |reason| matches!(reason, Reason::ItemChanged | Reason::PolicyChanged | Reason::RevisionChanged);
    match reject_of(status).filter(|reject| headers.contains_key(header::IF_MATCH) && is_older(reject.reason)) {
        Some(reject) => problem(StatusCode::PRECONDITION_FAILED, reject.reason.code(), &reject.message, &reject.field),
        None => refused_by(status),
    }
}

/// A header as text; empty: missing, or not text.
fn text_in(headers: &HeaderMap, name: header::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// A service's response as JSON. A `GET` response has an `ETag`, and omits the body if the client already has it.
fn answered(ready: &Ready, headers: &HeaderMap, answer: &MessageType) -> Response {
    let (json, part) = ([(header::CONTENT_TYPE, "application/json")], ready.address.answer);
    let text = write_part(answer, part);
    if ready.address.verb != "GET" {
        return (json, text).into_response();
    }
    let tag = tag(answer, part, &hash(&[text.as_bytes()]));
    let is_known = has(text_in(headers, header::IF_NONE_MATCH), &tag);
    let tag = [(header::ETAG, tag)];
    if is_known { (StatusCode::NOT_MODIFIED, tag).into_response() } else { (json, tag, text).into_response() }
}

/// Resolves an HTTP method and a path to a gRPC method.
fn ready(parts: &Parts) -> Result<Ready, Response> {
    let (verb, path) = (parts.method.as_str(), parts.uri.path());
    let wrong_verb = |verbs: &[&str]| {
        let message = format!("{path} takes {}, and no {verb}", verbs.join(", "));
        let mut answer = refused(&Reject::new(Reason::WrongVerb, message));
        // They are names of HTTP methods.
        if let Ok(allowed) = HeaderValue::from_str(&verbs.join(", ")) {
            answer.headers_mut().insert(header::ALLOW, allowed);
        }
        answer
    };
    let unknown = || {
        let message = format!("there is nothing at {path}: /api lists everything that there is");
        refused(&Reject::new(Reason::UnknownMethod, message))
    };
    let (address, name, values) = match find(verb, path) {
        Found::Address(address, values) => (address, address.method, values),
        Found::OtherVerbs(verbs) => return Err(wrong_verb(&verbs)),
        Found::Nothing => (&PLAIN, path.trim_start_matches("/v1/"), Vec::new()),
    };
    let method = CONTRACT.method(name).ok_or_else(unknown)?;
    if verb != address.verb {
        return Err(wrong_verb(&[address.verb]));
    }
    Ok(Ready { address, method, values })
}

/// The message of a request.
fn message(ready: &Ready, parts: &Parts, body: &[u8]) -> Result<MessageType, Reject> {
    let is_empty = body.iter().all(u8::is_ascii_whitespace);
    let value = if is_empty || !ready.address.has_body() {
        Value::Null
    } else {
        serde_json::from_slice(body)
            .map_err(|error| Reject::new(Reason::InvalidJson, format!("the body is no JSON: {error}")))?
    };
    // A plus in a path is one.
    let path = ready.values.iter().map(|(name, text)| (*name, decoded(&text.replace('+', "%2B"))));
    let (mut path, query): (Vec<_>, Vec<_>) = (path.collect(), pairs(parts.uri.query().unwrap_or_default()).collect());
    let input = ready.method.input();
    if ready.address.verb != "GET" && parts.headers.contains_key(header::IF_MATCH) {
        let field = ready.address.version_field(&input).ok_or_else(|| {
            let message = "this request compares no versions: leave If-Match out";
            Reject::new(Reason::InvalidValue, message).field("If-Match")
        })?;
        path.extend(edited(text_in(&parts.headers, header::IF_MATCH))?.map(|version| (field, version)));
    }
    read(&input, &request_of(&input, ready.address, value, &path, &query)?)
}

impl ApiState {
    /// Makes a call, at most once per idempotency key.
    async fn forward(
        &self,
        visitor: &Visitor,
        parts: &Parts,
        ready: &Ready,
        path: (String, String),
        mut message: MessageType,
    ) -> Result<MessageType, Response> {
        let desk = &self.0.desk;
        let given = text_of(&message, REQUEST_ID);
        let drawn = given.clone().filter(|id| !id.is_empty()).unwrap_or_else(new_request_id);
        let key = parts.headers.get(HEADER).filter(|_| ready.address.verb != "GET");
        let held = match key {
            Some(key) => {
                let body = hash(&[path.0.as_bytes(), &message.encode_to_vec()]);
                let caller = visitor.credentials.caller.principal().to_string();
                let key = (caller.as_str(), key.as_bytes());
                let held = keys::begin(desk, &self.0.under_way, key, body, drawn.clone()).await;
                Some(held.map_err(|reject| refused(&reject))?)
            }
            None => None,
        };
        if given.is_some() {
            set_text(&mut message, REQUEST_ID, held.as_ref().map_or(&drawn, |held| &held.request_id));
        }
        // Only now: a repeat must have its key's body, and an amendment's signature follows from its request id.
        if text_of(&message, PRICE_SIGNATURE).is_some_and(|given| given.is_empty()) {
            let signature = Box::pin(signatures::listed(visitor, ready.method, &message)).await;
            set_text(&mut message, PRICE_SIGNATURE, &signature.map_err(|reject| refused(&reject))?);
        }
        remarks::hide(desk, &mut message).await.map_err(|reject| refused(&reject))?;
        let request = Bytes::from(message.encode_to_vec());
        match self.0.services.call(&visitor.credentials, path, request).await {
            Ok(answer) => {
                let answer = decode(&ready.method.output(), &answer).ok_or_else(|| {
                    refused_by(&Status::internal("the answer can't be read: the service is newer than this desk"))
                })?;
                // The call has taken effect, so nothing may refuse it now.
                if let Err(error) = remarks::file(desk, &message, &answer).await {
                    tracing::warn!(%error, "the note of a rejected refund is not filed under its order");
                }
                Ok(answer)
            }
            Err(status) => {
                // A reason with a delay refuses nothing: it puts off.
                let is_final = known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none());
                if let Some(held) = held.filter(|_| is_final) {
                    held.refused(desk).await.map_err(|reject| refused(&reject))?;
                }
                Err(refused_edit(&parts.headers, &status))
            }
        }
    }
}

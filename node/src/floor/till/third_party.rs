//! The node's methods as JSON, for third-party tills: `POST /v1/CounterService/RecordSale`.
//!
//! Each till has a name and a key in the settings, and has a till's permissions. A till may report late: sales and returns are deduplicated by their
//! own numbers, and take effect once.
//!
//! Must not know: the meaning of methods.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use anyhow::{Context as _, ensure};
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::uri::PathAndQuery;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use stockmesh_json::{DescriptorPool, Method, contract, decode, encode, read, set_text, text_of, write};
use stockmesh_service::Caller;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::problem::{PROBLEM, details, passes, status_of};
use stockmesh_types::{PartyId, Principal, PrincipalKind, Reason, Reject, Role, RoleGrant};

use crate::floor::Floor;
use crate::floor::inside::Inside;
use crate::grpc::PACKAGE;

/// A shorter key could be guessed.
const LEAST_KEY: usize = 16;

/// The contract.
static CONTRACT: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let contract = contract(stockmesh_proto::FILE_DESCRIPTOR_SET);
    contract.expect("the descriptors are those of this build")
});

/// Tills of the settings, by the hash of their keys.
#[derive(Debug, Default)]
pub struct Tills(BTreeMap<Vec<u8>, Arc<Credentials>>);

fn hash(key: &str) -> Vec<u8> {
    digest(&SHA256, key.as_bytes()).as_ref().to_vec()
}

impl Tills {
    /// Reads the tills' keys. `files`: the key files, by till name.
    ///
    /// # Errors
    /// An unreadable file, an invalid name, or a key that is too short or shared with another till.
    pub fn open(files: &BTreeMap<String, PathBuf>) -> anyhow::Result<Self> {
        let mut tills = BTreeMap::new();
        for (name, file) in files {
            let about = || format!("floor.tills.{name}: {}", file.display());
            PartyId::new(name).with_context(about)?;
            let text = std::fs::read_to_string(file).with_context(about)?;
            let key = text.trim();
            ensure!(key.len() >= LEAST_KEY, "{}: a key has at least {LEAST_KEY} characters", about());
            let principal = Principal { kind: PrincipalKind::System, id: name.clone() };
            let roles = vec![RoleGrant { role: Role::PointOfSale, node: None }];
            let credentials = Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles };
            ensure!(tills.insert(hash(key), Arc::new(credentials)).is_none(), "{}: another till has this key", about());
        }
        Ok(Self(tills))
    }

    fn caller(&self, headers: &HeaderMap) -> Result<Arc<Credentials>, Reject> {
        let key = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let known = key.and_then(|key| self.0.get(&hash(key.trim())));
        known.cloned().ok_or_else(|| {
            let message = "no till has this key: send Authorization: Bearer KEY, with that of floor.tills";
            Reject::new(Reason::Unauthenticated, message)
        })
    }
}

fn method(service: &str, name: &str) -> Option<Method> {
    let service = CONTRACT.get_service_by_name(&format!("{PACKAGE}.{service}"))?;
    let found = service.methods().find(|method| method.name() == name)?;
    (!found.is_client_streaming() && !found.is_server_streaming()).then_some(found)
}

/// Answers a request for a method.
pub async fn call(
    State(floor): State<Arc<Floor>>,
    Path((service, name)): Path<(String, String)>,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    match answered(&floor, (&service, &name), &headers, &body).await {
        Ok(text) => ([(header::CONTENT_TYPE, "application/json")], text).into_response(),
        Err(reject) => refused(&reject),
    }
}

async fn answered(
    floor: &Floor,
    (service, name): (&str, &str),
    headers: &HeaderMap,
    body: &[u8],
) -> Result<String, Reject> {
    let credentials = floor.tills.caller(headers)?;
    let unknown = || Reject::new(Reason::UnknownMethod, format!("this node has no method {service}/{name}"));
    let method = method(service, name).ok_or_else(unknown)?;
    let value = if body.iter().all(u8::is_ascii_whitespace) { Ok(json!({})) } else { serde_json::from_slice(body) };
    let value: Value =
        value.map_err(|error| Reject::new(Reason::InvalidJson, format!("the body is no JSON: {error}")))?;
    let mut message = read(&method.input(), &value)?;
    let is_empty = |field: &str| text_of(&message, field).is_some_and(|text| text.is_empty());
    let (needs_node, needs_id) = (is_empty("node"), is_empty("request_id"));
    if needs_node && let [node] = floor.api.nodes().keys().collect::<Vec<_>>().as_slice() {
        set_text(&mut message, "node", node.as_str());
    }
    if needs_id {
        set_text(&mut message, "request_id", &new_request_id());
    }
    let path: PathAndQuery = format!("/{PACKAGE}.{service}/{name}").parse().map_err(|_| unknown())?;
    let inside = Inside {
        routes: floor.routes.clone(),
        credentials,
        step: None,
        agreed: None,
        excess: None,
        is_exchange: false,
        is_refusable: false,
        is_risky: None,
    };
    let answer = inside.forward(path, encode(&message)).await?;
    let answer = decode(&method.output(), &answer);
    let unread = || Reject::new(Reason::OutcomeUnknown, "the answer can't be read: send the request again");
    answer.map(|answer| write(&answer)).ok_or_else(unread)
}

fn refused(reject: &Reject) -> Response {
    let status = status_of(reject.reason);
    let text = details(status, reject.reason.code(), &reject.message, &reject.field);
    let mut answer = (status, [(header::CONTENT_TYPE, PROBLEM)], text).into_response();
    if passes(status) {
        answer.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
    }
    answer
}

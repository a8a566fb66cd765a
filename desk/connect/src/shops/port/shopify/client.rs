//! Client of Shopify's Admin GraphQL API: access tokens, query cost, errors and paging.
//!
//! A request is repeated only if Shopify said that it did not run it. Must not know: any operation.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::{Request, StatusCode, header};
use kit::http::{self, Response, TrustError, json};
use ring::digest::{SHA256, digest};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use stockmesh_types::DAY_MS;

use super::super::{Settings, ShopError, excerpt};

/// The pinned version of the API.
pub const VERSION: &str = "2026-07";
/// End of its support, a year after its release.
const END: &str = "2027-07-01";
/// How long before that day an exception asks for an upgrade.
const NOTICE_MS: i64 = 90 * DAY_MS;
const MAX_BYTES: usize = 16 * 1024 * 1024;
/// Attempts of a request that is throttled.
const ATTEMPTS: usize = 8;
/// Assumed cost of an operation, until an answer states it.
const FIRST_COST: f64 = 50.0;
/// Longest sleep for the bucket. Other requests' answers may give points back meanwhile.
const REFILL_SECONDS: f64 = 0.1;
const PROTECTED: &str = "Shopify withholds customer data from the app. In the app's Settings, under Access requests, turn on \
                         protected customer data with name, email, phone and address. The Basic plan may not allow it";

/// A page of a connection.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Page<T> {
    pub nodes: Vec<T>,
    #[serde(default)]
    pub page_info: PageInfo,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PageInfo {
    pub has_next_page: bool,
    pub end_cursor: Option<String>,
}

impl<T> Page<T> {
    /// The cursor of the next page, if there is one.
    pub fn next(&self) -> Option<&str> {
        self.page_info.end_cursor.as_deref().filter(|_| self.page_info.has_next_page)
    }
}

/// A refusal within a mutation's payload.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct UserError {
    pub field: Vec<String>,
    pub message: String,
    pub code: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Cost {
    requested_query_cost: f64,
    throttle_status: Bucket,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Bucket {
    maximum_available: f64,
    currently_available: f64,
    restore_rate: f64,
}

/// The state that earlier answers reported.
#[derive(Default)]
struct Observed {
    bucket: Option<(Bucket, Instant)>,
    costs: BTreeMap<&'static str, f64>,
    version: String,
}

impl Observed {
    /// Takes an operation's points from the bucket, or returns the seconds until it has them.
    fn take(&mut self, document: &str) -> Option<f64> {
        let (bucket, since) = self.bucket.as_mut()?;
        let rate = bucket.restore_rate.max(1.0);
        let cost = self.costs.get(document).copied().unwrap_or(FIRST_COST).min(bucket.maximum_available);
        let points = (bucket.currently_available + since.elapsed().as_secs_f64() * rate).min(bucket.maximum_available);
        if points < cost {
            return Some((cost - points) / rate);
        }
        (bucket.currently_available, *since) = (points - cost, Instant::now());
        None
    }
}

#[derive(Deserialize)]
struct Grant {
    access_token: String,
    expires_in: u32,
}

pub struct Client {
    url: String,
    http: http::Client,
    client_id: Option<String>,
    /// The client secret, or without a client id the access token.
    key: String,
    /// The granted token, and when to renew it.
    token: tokio::sync::Mutex<Option<(String, Instant)>>,
    /// Requests wait for points in turn, so that cheap ones can't starve a costly one.
    turn: tokio::sync::Mutex<()>,
    observed: Mutex<Observed>,
}

/// A key for `@idempotent`: the same UUID for the same parts.
pub fn idempotency_key(parts: &[&str]) -> String {
    let hex = kit::keys::hex(digest(&SHA256, json!(parts).to_string().as_bytes()).as_ref());
    format!("{}-{}-8{}-8{}-{}", &hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..30])
}

/// Reads a part of an answer. A failure stops only the work on that object.
pub fn read<T: DeserializeOwned>(value: Value) -> Result<T, ShopError> {
    json::from_value(value).map_err(|why| ShopError::Refused(format!("the shop's answer can't be read: {why}")))
}

fn http_trouble(status: StatusCode) -> ShopError {
    let why = match status.as_u16() {
        400 | 413 | 422 => return ShopError::Refused(format!("the shop answers {status}")),
        401 => "the shop does not accept the credentials",
        402 => "Shopify has frozen the shop until its bill is paid",
        403 => "the shop denies the app access",
        404 => "there is no shop at this address",
        423 => "Shopify has locked the shop",
        _ => "the shop fails",
    };
    ShopError::Silent(format!("{why} ({status})"))
}

/// The data of an answer; `None`: the request was throttled. Partial data is refused, because a withheld address looks like a missing one.
pub(super) fn data(mut answer: Value) -> Result<Option<Value>, ShopError> {
    let Some(error) = answer["errors"].get(0) else {
        let data = answer.get_mut("data").map(Value::take).filter(Value::is_object);
        return data.map(Some).ok_or_else(|| ShopError::silent("the shop's answer has no data"));
    };
    let said = excerpt(error["message"].as_str().unwrap_or("the shop gives no reason"));
    match error["extensions"]["code"].as_str().unwrap_or_default() {
        "THROTTLED" => Ok(None),
        "INTERNAL_SERVER_ERROR" | "TIMEOUT" | "SHOP_INACTIVE" => Err(ShopError::Silent(said)),
        "ACCESS_DENIED" => {
            let remedy =
                if error["extensions"]["requiredAccess"].is_string() { "the app lacks a scope" } else { PROTECTED };
            Err(ShopError::Refused(format!("{remedy} ({said})")))
        }
        _ => Err(ShopError::Refused(said)),
    }
}

/// The payload of a mutation's only field, or its user errors.
pub(super) fn payload<T: DeserializeOwned>(data: Value) -> Result<Result<T, Vec<UserError>>, ShopError> {
    let payload = data.as_object().and_then(|fields| fields.values().next()?.as_object());
    let payload = payload.ok_or_else(|| ShopError::silent("the shop's answer has no outcome"))?;
    let errors = payload.iter().find(|(name, _)| *name == "userErrors" || name.ends_with("UserErrors"));
    let errors: Vec<UserError> = errors.map_or(Ok(Vec::new()), |(_, errors)| read(errors.clone()))?;
    if errors.is_empty() { read(payload.clone().into()).map(Ok) } else { Ok(Err(errors)) }
}

impl Client {
    pub fn open(settings: &Settings, key: &str) -> Result<Self, TrustError> {
        let (url, http) = settings.client()?;
        let (http, client_id) = (http.with_max_bytes(MAX_BYTES), settings.client_id.clone());
        let (token, turn, observed) = Default::default();
        Ok(Self { url, http, client_id, key: key.to_owned(), token, turn, observed })
    }

    fn observed(&self) -> MutexGuard<'_, Observed> {
        self.observed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A warning that the pinned version has ended, or ends soon.
    pub fn warning(&self, now_ms: i64) -> Option<String> {
        let served = self.observed().version.clone();
        if !served.is_empty() && served != VERSION {
            return Some(format!("Shopify answers in API version {served} instead of {VERSION}: upgrade Stockmesh"));
        }
        let is_near = stockmesh_service::moment::text(now_ms + NOTICE_MS).as_str() >= END;
        is_near.then(|| format!("Shopify supports API version {VERSION} until {END}: upgrade Stockmesh"))
    }

    async fn post(&self, path: &str, headers: &[(&str, &str)], body: String) -> Result<Response, ShopError> {
        let request = Request::post(format!("{}/admin/{path}", self.url)).header(header::ACCEPT, "application/json");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        self.http.send(request.body(body.into_bytes()).map_err(ShopError::silent)?).await.map_err(ShopError::silent)
    }

    /// A valid access token, other than one that the shop has just rejected.
    async fn token(&self, rejected: Option<&str>) -> Result<String, ShopError> {
        let Some(id) = &self.client_id else { return Ok(self.key.clone()) };
        let mut granted = self.token.lock().await;
        let is_valid = |(token, until): &(String, Instant)| Instant::now() < *until && rejected != Some(token.as_str());
        if let Some((token, _)) = granted.clone().filter(is_valid) {
            return Ok(token);
        }
        let form = http::form(&[("grant_type", "client_credentials"), ("client_id", id), ("client_secret", &self.key)]);
        let answer =
            self.post("oauth/access_token", &[("content-type", "application/x-www-form-urlencoded")], form).await?;
        if answer.status == 400 && String::from_utf8_lossy(&answer.body).contains("shop_not_permitted") {
            let why = "the app belongs to another organisation than the shop: create it from the shop's own admin";
            return Err(ShopError::silent(why));
        } else if matches!(answer.status.as_u16(), 400 | 401) {
            let why = "the shop does not accept the credentials: check the client id and secret, and that the app is installed";
            return Err(ShopError::silent(why));
        } else if !answer.status.is_success() {
            return Err(http_trouble(answer.status));
        }
        let Grant { access_token, expires_in } = json::from_slice(&answer.body)
            .map_err(|why| ShopError::Silent(format!("the shop's access token can't be read: {why}")))?;
        *granted = Some((access_token.clone(), Instant::now() + Duration::from_secs(expires_in.into()) * 9 / 10));
        Ok(access_token)
    }

    /// See [`Observed::take`].
    pub(super) fn take_points(&self, document: &str) -> Option<f64> {
        self.observed().take(document)
    }

    async fn wait_for_points(&self, document: &str) {
        let _turn = self.turn.lock().await;
        while let Some(seconds) = self.take_points(document) {
            tokio::time::sleep(Duration::from_secs_f64(seconds.min(REFILL_SECONDS))).await;
        }
    }

    async fn run(&self, document: &'static str, variables: Value) -> Result<Value, ShopError> {
        let (body, mut rejected) = (json!({ "query": document, "variables": variables }).to_string(), None::<String>);
        for _ in 0..ATTEMPTS {
            self.wait_for_points(document).await;
            let token = self.token(rejected.as_deref()).await?;
            let headers = [("content-type", "application/json"), ("x-shopify-access-token", token.as_str())];
            let answer = self.post(&format!("api/{VERSION}/graphql.json"), &headers, body.clone()).await?;
            let header =
                |name: &str| answer.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
            match answer.status.as_u16() {
                200 => {
                    let body: Value = serde_json::from_slice(&answer.body)
                        .map_err(|_| ShopError::silent("the shop's answer is no JSON"))?;
                    self.observe(document, &body, header("x-shopify-api-version"));
                    if let Some(data) = data(body)? {
                        return Ok(data);
                    }
                }
                401 if self.client_id.is_some() && rejected.is_none() => {
                    rejected = Some(token);
                    continue;
                }
                429 => {}
                _ => return Err(http_trouble(answer.status)),
            }
            let seconds = header("retry-after").parse().ok().filter(|seconds: &f64| *seconds >= 0.0);
            tokio::time::sleep(Duration::from_secs_f64(seconds.unwrap_or(1.0).min(60.0))).await;
        }
        Err(ShopError::silent("the shop keeps throttling the desk"))
    }

    pub(super) fn observe(&self, document: &'static str, answer: &Value, version: &str) {
        let mut observed = self.observed();
        observed.version = excerpt(version);
        if let Ok(cost) = Cost::deserialize(&answer["extensions"]["cost"]) {
            observed.costs.insert(document, cost.requested_query_cost);
            observed.bucket = Some((cost.throttle_status, Instant::now()));
        }
    }

    /// Runs a query, and reads its `data`.
    pub async fn query<T: DeserializeOwned>(&self, document: &'static str, variables: Value) -> Result<T, ShopError> {
        read(self.run(document, variables).await?)
    }

    /// Runs a mutation, and reads its payload or its user errors.
    pub async fn try_mutate<T: DeserializeOwned>(
        &self,
        document: &'static str,
        variables: Value,
    ) -> Result<Result<T, Vec<UserError>>, ShopError> {
        payload(self.run(document, variables).await?)
    }

    /// Like [`Self::try_mutate`], with user errors as a refusal.
    pub async fn mutate<T: DeserializeOwned>(&self, document: &'static str, variables: Value) -> Result<T, ShopError> {
        self.try_mutate(document, variables).await?.map_err(|errors| {
            let text = |UserError { field, message, .. }: &UserError| match field.as_slice() {
                [] => message.clone(),
                path => format!("{message} ({})", path.join(".")),
            };
            let said = excerpt(&errors.iter().map(text).collect::<Vec<_>>().join("; "));
            let is_running = errors.iter().any(|error| error.code == "IDEMPOTENCY_CONCURRENT_REQUEST");
            if is_running { ShopError::Silent(said) } else { ShopError::Refused(said) }
        })
    }

    /// All nodes of the connection at a JSON pointer. The query pages by `$after`.
    pub async fn all<T: DeserializeOwned>(
        &self,
        document: &'static str,
        mut variables: Value,
        pointer: &str,
    ) -> Result<Vec<T>, ShopError> {
        let mut nodes = Vec::new();
        loop {
            let mut data = self.run(document, variables.clone()).await?;
            let mut page: Page<T> = read(data.pointer_mut(pointer).map(Value::take).unwrap_or_default())?;
            nodes.append(&mut page.nodes);
            match page.next() {
                None => return Ok(nodes),
                Some(after) if variables["after"] == after => return Err(ShopError::silent("the shop repeats a page")),
                Some(after) => variables["after"] = after.into(),
            }
        }
    }
}

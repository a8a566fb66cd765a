//! Client of the Selling Partner API: access tokens, rate limits and errors. It repeats only requests that Amazon has turned away.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::{Method, Request, StatusCode, header};
use kit::http::{self, Proxy, Reach, Response, TrustError, json};
use kit::web::request::encoded;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::Mutex;

use super::super::{ShopError, excerpt};
use super::Session;
use super::limiter::Operation;
use crate::shops::stored::Secrets;

const TOKEN_HOST: &str = "api.amazon.com";
const MAX_BYTES: usize = 64 * 1024 * 1024;
/// Amazon's tokens last an hour.
const TOKEN_SECONDS: u64 = 3_600;
/// Attempts of a request that is throttled.
const ATTEMPTS: usize = 4;

pub struct Client {
    url: String,
    token_url: String,
    http: http::Client,
    /// Reports lie at addresses that Amazon names.
    downloads: http::Client,
    secrets: Secrets,
    /// With the time at which it is replaced.
    token: Mutex<Option<(String, Instant)>>,
    session: Arc<Session>,
}

/// A path with its query.
pub fn path(path: &str, query: &[(&str, &str)]) -> String {
    let fields: Vec<String> = query.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    format!("{path}?{}", fields.join("&"))
}

/// The role that an app needs for an operation, as Amazon names it.
fn role(operation: Operation) -> &'static str {
    match operation {
        Operation::Marketplaces | Operation::SearchListings | Operation::PatchListing => "Product Listing",
        Operation::SearchOrders | Operation::GetOrder | Operation::ConfirmShipment => "Direct-to-Consumer Shipping",
        Operation::ListReports | Operation::GetDocument => "Finance and Accounting",
        Operation::GetStock => "Amazon Fulfillment",
    }
}

fn read<T: DeserializeOwned>(operation: Operation, answer: &Response) -> Result<T, ShopError> {
    let status = answer.status;
    if status.is_success() {
        let body: &[u8] = if answer.body.is_empty() { b"null" } else { &answer.body };
        return json::from_slice(body)
            .map_err(|why| ShopError::Refused(format!("Amazon's answer can't be read: {why}")));
    }
    let errors = serde_json::from_slice::<Value>(&answer.body).unwrap_or_default();
    let words = excerpt(errors["errors"][0]["message"].as_str().unwrap_or("no reason given"));
    let words = words.trim_end_matches('.');
    Err(match status.as_u16() {
        // An expired secret still buys tokens.
        403 if errors["errors"][0]["details"].as_str().is_some_and(|details| details.contains("secret")) => {
            ShopError::silent(
                "the app's client secret has expired: rotate it at Amazon, and replace the credentials here",
            )
        }
        401 | 403 => ShopError::Refused(format!(
            "Amazon denies access ({words}): check the region and the merchant token, and that the app has the role {}",
            role(operation)
        )),
        429 => ShopError::silent("Amazon throttles the desk: does another program use the same app?"),
        400..500 if status != 408 => ShopError::Refused(format!("Amazon refuses: {words}")),
        _ => ShopError::silent(format!("Amazon fails ({status})")),
    })
}

impl Client {
    pub fn open(
        region: &str,
        secrets: Secrets,
        redirect: Option<String>,
        proxy: Option<Proxy>,
        session: Arc<Session>,
    ) -> Result<Self, TrustError> {
        let (url, token_url, http, downloads) = if let Some(double) = redirect {
            let (url, http) = http::Client::for_server(&double, &[], None, None)?;
            (url.clone(), url, http.clone(), http)
        } else {
            let url = format!("https://sellingpartnerapi-{region}.amazon.com");
            let (url, http) = http::Client::for_server(&url, &[TOKEN_HOST.to_owned()], None, proxy.clone())?;
            (url, format!("https://{TOKEN_HOST}"), http, http::Client::new(Reach::Public(BTreeSet::new()), None, proxy))
        };
        let (http, downloads) = (http.with_max_bytes(MAX_BYTES), downloads.with_max_bytes(MAX_BYTES));
        Ok(Self { url, token_url, http, downloads, secrets, token: Mutex::default(), session })
    }

    /// `rejected`: a token that Amazon has just turned away.
    async fn token(&self, rejected: Option<&str>) -> Result<String, ShopError> {
        let mut kept = self.token.lock().await;
        if let Some((token, until)) = kept.as_ref()
            && Instant::now() < *until
            && rejected != Some(token)
        {
            return Ok(token.clone());
        }
        let Secrets { client_id, client_secret, refresh_token, .. } = &self.secrets;
        let form = http::form(&[
            ("grant_type", "refresh_token"),
            ("refresh_token", refresh_token),
            ("client_id", client_id),
            ("client_secret", client_secret),
        ]);
        let request = Request::post(format!("{}/auth/o2/token", self.token_url))
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(form.into_bytes());
        let answer = self.http.send(request.map_err(ShopError::silent)?).await?;
        let fields = serde_json::from_slice::<Value>(&answer.body).unwrap_or_default();
        let Some(token) = fields["access_token"].as_str() else {
            // Amazon's own words may quote the credentials.
            return Err(ShopError::Silent(match fields["error"].as_str() {
                Some("invalid_client") => {
                    "Amazon does not accept the client ID or secret: the secret may have expired".to_owned()
                }
                Some("invalid_grant" | "unauthorized_client") => {
                    "Amazon does not accept the refresh token: authorise the app again, and enter the new one"
                        .to_owned()
                }
                _ => format!("Amazon gives no access token ({})", answer.status),
            }));
        };
        let seconds = fields["expires_in"].as_u64().unwrap_or(TOKEN_SECONDS).min(TOKEN_SECONDS);
        *kept = Some((token.to_owned(), Instant::now() + Duration::from_secs(seconds * 9 / 10)));
        Ok(token.to_owned())
    }

    async fn send(
        &self,
        operation: Operation,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response, ShopError> {
        let (limits, mut rejected, mut attempts) = (&self.session.limits, None, 0);
        loop {
            let token = self.token(rejected.as_deref()).await?;
            limits.admit(operation).await;
            let request = Request::builder()
                .method(method.clone())
                .uri(format!("{}{path}", self.url))
                .header("x-amz-access-token", &token)
                .header(header::ACCEPT, "application/json")
                .header(header::CONTENT_TYPE, "application/json")
                .body(body.map(Value::to_string).unwrap_or_default().into_bytes());
            let answer = self.http.send(request.map_err(ShopError::silent)?).await?;
            let rate = answer.headers.get("x-amzn-ratelimit-limit").and_then(|rate| rate.to_str().ok()?.parse().ok());
            limits.note(operation, rate, answer.status == StatusCode::TOO_MANY_REQUESTS);
            attempts += 1;
            match answer.status {
                StatusCode::TOO_MANY_REQUESTS if attempts < ATTEMPTS => {}
                StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN if rejected.is_none() => rejected = Some(token),
                _ => return Ok(answer),
            }
        }
    }

    pub async fn get<T: DeserializeOwned>(&self, operation: Operation, path: &str) -> Result<T, ShopError> {
        read(operation, &self.send(operation, Method::GET, path, None).await?)
    }

    /// `None`: Amazon has no such thing.
    pub async fn find<T: DeserializeOwned>(&self, operation: Operation, path: &str) -> Result<Option<T>, ShopError> {
        let answer = self.send(operation, Method::GET, path, None).await?;
        if answer.status == StatusCode::NOT_FOUND { Ok(None) } else { read(operation, &answer).map(Some) }
    }

    pub async fn write(
        &self,
        operation: Operation,
        method: Method,
        path: &str,
        body: &Value,
    ) -> Result<Value, ShopError> {
        read(operation, &self.send(operation, method, path, Some(body)).await?)
    }

    /// The address is signed, so the request carries no token.
    pub async fn download(&self, url: &str) -> Result<Vec<u8>, ShopError> {
        let answer = self.downloads.send(Request::get(url).body(Vec::new()).map_err(ShopError::silent)?).await;
        match answer.map_err(ShopError::silent)? {
            answer if answer.status.is_success() => Ok(answer.body),
            answer => Err(ShopError::silent(format!("Amazon's report can't be downloaded ({})", answer.status))),
        }
    }
}

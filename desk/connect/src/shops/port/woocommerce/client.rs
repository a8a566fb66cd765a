//! Client of WooCommerce's REST API: signing in, errors, paging and batches. It repeats no request.

use axum::http::{Method, Request, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use kit::http::{self, Response, TrustError, json};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::super::{Settings, ShopError, excerpt};
use super::objects::plain;

/// WooCommerce's limit of a page, and of a batch.
pub const PAGE: usize = 100;
const MAX_BYTES: usize = 32 * 1024 * 1024;
/// A path that begins with this is not under `wc/v3`.
const ROOT: char = '/';

pub struct Client {
    url: String,
    http: http::Client,
    authorization: String,
}

/// The shop's words of an error.
pub fn message(error: &Value) -> String {
    excerpt(&plain(error["message"].as_str().unwrap_or("the shop gives no reason")))
}

fn trouble(answer: &Response) -> ShopError {
    let (status, error) = (answer.status, serde_json::from_slice::<Value>(&answer.body).unwrap_or_default());
    let code = error["code"].as_str().unwrap_or_default();
    let moved = answer.headers.get(header::LOCATION).and_then(|value| value.to_str().ok()).unwrap_or_default();
    ShopError::Silent(match status.as_u16() {
        300..400 => {
            let to = excerpt(moved.split("/wp-json").next().unwrap_or_default());
            format!("the shop has moved to {to}: connect it under that address")
        }
        401 | 403 if !code.is_empty() => format!(
            "the shop does not accept the key ({}). It needs Read/Write, a shop manager or administrator as its user, \
             and an address with https",
            message(&error).trim_end_matches('.')
        ),
        401 | 403 => format!("a firewall or a password prompt in front of the shop refuses the desk ({status})"),
        404 if code.is_empty() || code == "rest_no_route" => {
            "WooCommerce's API is not at this address: check it, and choose other permalinks than Plain in WordPress's \
             settings"
                .to_owned()
        }
        // WooCommerce also refuses with 500, as for a gateway that can't pay back. PHP's own failures have other codes.
        400..500 if status != 408 && status != 429 => return ShopError::Refused(message(&error)),
        500 if code.starts_with("woocommerce_") => return ShopError::Refused(message(&error)),
        _ => format!("the shop fails ({status})"),
    })
}

fn read<T: DeserializeOwned>(answer: &Response) -> Result<T, ShopError> {
    if !answer.status.is_success() {
        return Err(trouble(answer));
    }
    // Plugins print warnings or a byte order mark before the answer.
    let starts = answer.body.iter().enumerate().filter(|(_, byte)| b"[{".contains(byte));
    let value = starts.take(8).find_map(|(at, _)| serde_json::from_slice::<Value>(&answer.body[at..]).ok());
    let why =
        "the shop answers with a page in place of data: check the address, the permalinks, and any maintenance mode";
    json::from_value(value.ok_or_else(|| ShopError::silent(why))?)
        .map_err(|why| ShopError::Refused(format!("the shop's answer can't be read: {why}")))
}

impl Client {
    pub fn open(settings: &Settings, secret: &str) -> Result<Self, TrustError> {
        let (url, http) = settings.client()?;
        let pair = format!("{}:{secret}", settings.client_id.as_deref().unwrap_or_default());
        let authorization = format!("Basic {}", BASE64_STANDARD.encode(pair));
        Ok(Self { url, http: http.with_max_bytes(MAX_BYTES), authorization })
    }

    async fn send(&self, method: Method, path: &str, body: Option<Value>) -> Result<Response, ShopError> {
        let version = if path.starts_with(ROOT) { "" } else { "/wc/v3/" };
        let request = Request::builder()
            .method(method)
            .uri(format!("{}/wp-json{version}{path}", self.url))
            .header(header::AUTHORIZATION, &self.authorization)
            .header(header::ACCEPT, "application/json")
            .header(header::CACHE_CONTROL, "no-cache")
            .header(header::CONTENT_TYPE, "application/json")
            .body(body.map(|body| body.to_string()).unwrap_or_default().into_bytes());
        self.http.send(request.map_err(ShopError::silent)?).await.map_err(ShopError::from)
    }

    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ShopError> {
        read(&self.send(Method::GET, path, None).await?)
    }

    /// `None`: WooCommerce itself says that there is no such thing.
    pub async fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, ShopError> {
        let answer = self.send(Method::GET, path, None).await?;
        match read(&answer) {
            Err(ShopError::Refused(_)) if answer.status == 404 => Ok(None),
            Err(_) if answer.status == 404 && path.starts_with(ROOT) => Ok(None),
            found => found.map(Some),
        }
    }

    /// All pages of a list. `path` has a query already.
    pub async fn all<T: DeserializeOwned>(&self, path: &str) -> Result<Vec<T>, ShopError> {
        let (mut all, mut last) = (Vec::new(), Value::Null);
        loop {
            let page: Vec<Value> = self.get(&format!("{path}&per_page={PAGE}&offset={}", all.len())).await?;
            let is_full = page.len() >= PAGE;
            if is_full && std::mem::replace(&mut last, page[0]["id"].clone()) == last {
                return Err(ShopError::silent("the shop repeats a page: have its cache leave out /wp-json"));
            }
            let unreadable = |why| ShopError::Refused(format!("the shop's list can't be read: {why}"));
            all.extend(json::from_value::<Vec<T>>(page.into()).map_err(unreadable)?);
            if !is_full {
                return Ok(all);
            }
        }
    }

    pub async fn write<T: DeserializeOwned>(&self, method: Method, path: &str, body: Value) -> Result<T, ShopError> {
        read(&self.send(method, path, Some(body)).await?)
    }

    /// Creates, updates or deletes entries of a collection. A batch succeeds as a whole, so each entry has its own outcome.
    pub async fn batch(
        &self,
        collection: &str,
        action: &str,
        entries: &[Value],
    ) -> Result<Vec<Result<(), String>>, ShopError> {
        let mut outcomes = Vec::new();
        for entries in entries.chunks(PAGE) {
            let answer: Value =
                self.write(Method::POST, &format!("{collection}/batch"), json!({ action: entries })).await?;
            outcomes.extend((0..entries.len()).map(|at| match &answer[action][at] {
                Value::Null => Err("the shop's answer leaves it out".to_owned()),
                entry if entry["error"].is_object() => Err(message(&entry["error"])),
                _ => Ok(()),
            }));
        }
        Ok(outcomes)
    }

    /// Like [`Self::batch`], with the first failure as a refusal.
    pub async fn whole_batch(&self, collection: &str, action: &str, entries: &[Value]) -> Result<(), ShopError> {
        self.batch(collection, action, entries).await?.into_iter().try_for_each(|one| one.map_err(ShopError::Refused))
    }

    /// The value of each setting of a group.
    pub async fn settings(&self, group: &str) -> Result<Value, ShopError> {
        let all: Vec<Value> = self.get(&format!("settings/{group}")).await?;
        Ok(all.into_iter().filter_map(|mut one| Some((one["id"].as_str()?.to_owned(), one["value"].take()))).collect())
    }
}

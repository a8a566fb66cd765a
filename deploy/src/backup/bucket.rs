//! A client of S3-compatible storage: the few calls that backups need, signed by Signature Version 4.
//!
//! Every call may be repeated, so a request is sent again after a passing error.
//! Must not know: what the objects hold.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use axum::http::{Request, StatusCode, Uri};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use kit::http::{Client, FetchError, Response, is_secured};
use kit::keys::hex;
use md5::{Digest as _, Md5};
use ring::digest::{SHA256, digest};
use ring::hmac;
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::forms::encoded;

use super::utc;

/// Bytes of a large file in one request. An upload has at most 10,000 parts.
const PART: u64 = 16 << 20;
const TIMEOUT: Duration = Duration::from_secs(600);
/// Pause before a request is first repeated. It doubles each time.
const PAUSE: Duration = Duration::from_millis(100);
/// Repeats of a request while somebody waits, or another round follows: 1.5 s of pauses.
const FEW_REPEATS: u32 = 4;
/// Repeats within a long transfer, which would begin anew: 51 s of pauses.
const MANY_REPEATS: u32 = 9;
/// Most versions that one request may delete.
const BATCH: usize = 1_000;

/// An access key.
pub(super) struct Access {
    pub id: String,
    pub secret: String,
    /// Empty: the one in the address.
    pub region: String,
}

/// A folder of a bucket.
pub(super) struct Bucket {
    client: Client,
    /// Scheme and authority.
    origin: String,
    host: String,
    /// `/bucket`; empty if the host names the bucket.
    root: String,
    /// Empty, or ends with a slash.
    prefix: String,
    access: Access,
    repeats: u32,
}

/// A state of an object in a bucket with versioning.
struct Version {
    key: String,
    id: String,
    is_latest: bool,
    /// It only says that the object was deleted.
    is_marker: bool,
}

fn sha256(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

/// The header `Authorization`. `target`: path and sorted query, both escaped. `headers` are sorted, and include `x-amz-date`.
fn authorization(access: &Access, method: &str, (path, query): (&str, &str), headers: &[(&str, &str)]) -> String {
    let header = |name: &str| headers.iter().find(|header| header.0 == name).map_or("", |header| header.1);
    let (time, names) = (header("x-amz-date"), headers.iter().map(|header| header.0).collect::<Vec<_>>().join(";"));
    let lines: String = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
    let request = format!("{method}\n{path}\n{query}\n{lines}\n{names}\n{}", header("x-amz-content-sha256"));
    let scope = format!("{}/{}/s3/aws4_request", &time[..8], access.region);
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", sha256(request.as_bytes()));
    let sign = |key: Vec<u8>, part: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
    };
    let signature = scope.split('/').chain([text.as_str()]).fold(format!("AWS4{}", access.secret).into_bytes(), sign);
    format!("AWS4-HMAC-SHA256 Credential={}/{scope},SignedHeaders={names},Signature={}", access.id, hex(&signature))
}

/// The texts of all elements with a name.
fn elements(response: &Response, name: &str) -> Vec<String> {
    let text = String::from_utf8_lossy(&response.body);
    let Ok(document) = roxmltree::Document::parse(&text) else { return Vec::new() };
    let named = document.descendants().filter(|node| node.tag_name().name() == name);
    named.filter_map(|node| node.text().map(str::to_owned)).collect()
}

/// The end of an upload may fail after its status has gone out.
fn has_failed(method: &str, response: &Response) -> bool {
    let is_error =
        |text: &str| roxmltree::Document::parse(text).is_ok_and(|xml| xml.root_element().has_tag_name("Error"));
    !response.status.is_success() || (method == "POST" && is_error(String::from_utf8_lossy(&response.body).trim()))
}

fn has_code(response: &Response, codes: &[&str]) -> bool {
    elements(response, "Code").iter().any(|code| codes.contains(&code.as_str()))
}

/// Whether the same request may succeed a moment later.
fn is_passing(method: &str, response: &Response) -> bool {
    match response.status.as_u16() {
        501 => false,
        408 | 429 | 500.. => true,
        _ => has_failed(method, response) && has_code(response, &["InternalError", "RequestTimeout", "SlowDown"]),
    }
}

fn complaint(response: &Response) -> anyhow::Error {
    let first = |name| elements(response, name).into_iter().next().unwrap_or_default();
    match first("Code").as_str() {
        "SignatureDoesNotMatch" => anyhow!("the storage refuses the secret access key"),
        "InvalidAccessKeyId" => anyhow!("the storage does not know this access key ID"),
        "NoSuchBucket" => anyhow!("the storage has no such bucket: create it there first"),
        "AccessDenied" => anyhow!("this key may not list, read, write and delete there"),
        "RequestTimeTooSkewed" => anyhow!("this machine's clock is wrong, so the storage refuses it"),
        "AuthorizationHeaderMalformed" | "PermanentRedirect" => {
            anyhow!("the bucket is in another region {}", first("Region"))
        }
        "" => anyhow!("the server answers {}, and seems to be no S3-compatible storage", response.status),
        code => anyhow!("the storage answers {code}: {:.200}", first("Message")),
    }
}

impl Bucket {
    pub(super) fn new(url: &str, mut access: Access) -> anyhow::Result<Self> {
        let shape = "write the address like https://s3.eu-west-2.amazonaws.com/my-bucket/shop";
        let uri: Uri = url.parse().ok().context(shape)?;
        let (scheme, host) = uri.scheme_str().zip(uri.authority()).context(shape)?;
        ensure!(!url.contains(['@', '?', '#', '%']), shape);
        ensure!(is_secured(url), "the address must begin with https://");
        let (labels, path) = (host.host().split('.').collect::<Vec<_>>(), uri.path().trim_matches('/'));
        let at = labels.iter().position(|label| *label == "s3");
        let (root, folder) = if at.is_some_and(|at| at > 0) {
            (String::new(), path)
        } else {
            let (bucket, folder) = path.split_once('/').unwrap_or((path, ""));
            ensure!(!bucket.is_empty(), "the address lacks its bucket: {shape}");
            (format!("/{bucket}"), folder)
        };
        if access.region.is_empty() {
            let named = at.and_then(|at| labels.get(at + 1)).filter(|label| label.contains('-'));
            named.copied().unwrap_or("us-east-1").clone_into(&mut access.region);
        }
        let (origin, client) = Client::for_server(&format!("{scheme}://{host}"), &[], None, None)?;
        let client = client.with_timeout(TIMEOUT).with_max_bytes(2 * PART as usize);
        let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
        Ok(Self { client, origin, host: host.to_string(), root, prefix, access, repeats: FEW_REPEATS })
    }

    /// Outlasts an outage of nearly a minute.
    pub(super) fn patient(self) -> Self {
        Self { repeats: MANY_REPEATS, ..self }
    }

    /// `name`: `None` for the bucket itself. `query` is sorted.
    async fn send(
        &self,
        (method, name): (&str, Option<&str>),
        query: &[(&str, &str)],
        range: Option<String>,
        body: Vec<u8>,
    ) -> anyhow::Result<Response> {
        let mut repeated = 0;
        loop {
            let answer = self.client.send(self.request((method, name), query, range.as_deref(), body.clone())?).await;
            let may_pass = match &answer {
                Ok(response) => is_passing(method, response),
                Err(error) => matches!(error, FetchError::Connect(..) | FetchError::OutcomeUnknown(..)),
            };
            if !may_pass || repeated == self.repeats {
                return Ok(answer?);
            }
            tokio::time::sleep(PAUSE * 2_u32.pow(repeated)).await;
            repeated += 1;
        }
    }

    fn request(
        &self,
        (method, name): (&str, Option<&str>),
        query: &[(&str, &str)],
        range: Option<&str>,
        body: Vec<u8>,
    ) -> anyhow::Result<Request<Vec<u8>>> {
        let key = name.map(|name| format!("{}{name}", self.prefix)).unwrap_or_default();
        let path = format!("{}/{}", self.root, encoded(&key).replace("%2F", "/"));
        let query =
            query.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect::<Vec<_>>().join("&");
        let (hash, time) = (sha256(&body), utc(now_ms(), "%Y%m%dT%H%M%SZ"));
        // Object lock demands a checksum, and this is the one that all servers know.
        let checksum = (method == "PUT" || method == "POST").then(|| BASE64_STANDARD.encode(Md5::digest(&body)));
        let mut headers = Vec::from_iter(checksum.as_deref().map(|checksum| ("content-md5", checksum)));
        headers.extend([("host", self.host.as_str()), ("x-amz-content-sha256", &hash), ("x-amz-date", &time)]);
        let signed = authorization(&self.access, method, (&path, &query), &headers);
        let url = format!("{}{path}{}{query}", self.origin, if query.is_empty() { "" } else { "?" });
        let mut request = Request::builder().method(method).uri(url).header("authorization", signed);
        for (name, value) in headers.into_iter().chain(range.map(|range| ("range", range))) {
            request = request.header(name, value);
        }
        if checksum.is_some() {
            request = request.header("content-length", body.len());
        }
        request.body(body).context("a key has a character that it can't have")
    }

    async fn call(
        &self,
        target: (&str, Option<&str>),
        query: &[(&str, &str)],
        body: Vec<u8>,
    ) -> anyhow::Result<Response> {
        let response = self.send(target, query, None, body).await?;
        if has_failed(target.0, &response) { Err(complaint(&response)) } else { Ok(response) }
    }

    pub(super) async fn put(&self, name: &str, content: Vec<u8>) -> anyhow::Result<()> {
        self.call(("PUT", Some(name)), &[], content).await.map(drop)
    }

    pub(super) async fn get(&self, name: &str) -> anyhow::Result<Vec<u8>> {
        Ok(self.call(("GET", Some(name)), &[], Vec::new()).await?.body)
    }

    pub(super) async fn delete(&self, name: &str) -> anyhow::Result<()> {
        self.call(("DELETE", Some(name)), &[], Vec::new()).await.map(drop)
    }

    /// The sorted names that begin with `start`. Without `is_deep`, those in folders below it are left out.
    pub(super) async fn list(&self, start: &str, is_deep: bool) -> anyhow::Result<Vec<String>> {
        let (prefix, mut names, mut token) = (format!("{}{start}", self.prefix), Vec::new(), None::<String>);
        loop {
            let mut query = Vec::from_iter(token.as_deref().map(|token| ("continuation-token", token)));
            query.extend((!is_deep).then_some(("delimiter", "/")));
            query.extend([("list-type", "2"), ("prefix", prefix.as_str())]);
            let page = self.call(("GET", None), &query, Vec::new()).await?;
            names.extend(
                elements(&page, "Key").iter().filter_map(|key| key.strip_prefix(&self.prefix)).map(str::to_owned),
            );
            token = elements(&page, "NextContinuationToken").pop();
            if token.is_none() {
                names.sort();
                return Ok(names);
            }
        }
    }

    /// The versions of the objects whose names begin with `start`.
    async fn versions(&self, start: &str) -> anyhow::Result<Vec<Version>> {
        let (prefix, mut all, mut after) = (format!("{}{start}", self.prefix), Vec::new(), None::<(String, String)>);
        loop {
            let mut query = Vec::from_iter(after.as_ref().map(|(key, _)| ("key-marker", key.as_str())));
            query.push(("prefix", prefix.as_str()));
            query.extend(after.as_ref().map(|(_, id)| ("version-id-marker", id.as_str())));
            query.push(("versions", ""));
            let page = self.send(("GET", None), &query, None, Vec::new()).await?;
            match page.status {
                StatusCode::NOT_IMPLEMENTED => return Ok(all),
                status if !status.is_success() => bail!(complaint(&page)),
                _ => {}
            }
            let text = String::from_utf8_lossy(&page.body);
            let document = roxmltree::Document::parse(&text)?;
            for entry in document.root_element().children() {
                let part = |name: &str| entry.children().find(|part| part.tag_name().name() == name)?.text();
                if let (Some(key), Some(id)) = (part("Key").filter(|key| key.starts_with(&prefix)), part("VersionId")) {
                    let (is_latest, is_marker) =
                        (part("IsLatest") != Some("false"), entry.tag_name().name() == "DeleteMarker");
                    all.push(Version { key: key.to_owned(), id: id.to_owned(), is_latest, is_marker });
                }
            }
            after = elements(&page, "NextKeyMarker").pop().zip(elements(&page, "NextVersionIdMarker").pop());
            if after.is_none() || elements(&page, "IsTruncated") != ["true"] {
                return Ok(all);
            }
        }
    }

    /// Asks to delete versions. The server keeps those that are locked.
    async fn delete_versions(&self, versions: &[&Version]) -> anyhow::Result<()> {
        let xml = |text: &str| text.replace('&', "&amp;").replace('<', "&lt;");
        for batch in versions.chunks(BATCH) {
            let mut objects = String::new();
            for Version { key, id, .. } in batch {
                write!(objects, "<Object><Key>{}</Key><VersionId>{}</VersionId></Object>", xml(key), xml(id))?;
            }
            let body = format!("<Delete><Quiet>true</Quiet>{objects}</Delete>");
            self.call(("POST", None), &[("delete", "")], body.into_bytes()).await?;
        }
        Ok(())
    }

    /// Deletes what versioning has kept of the replaced and deleted objects whose names begin with `start`. Returns how many versions stay.
    pub(super) async fn purge(&self, start: &str) -> anyhow::Result<usize> {
        let before = self.versions(start).await?;
        self.delete_versions(&Vec::from_iter(before.iter().filter(|version| !version.is_latest))).await?;
        let left = self.versions(start).await?;
        // Without its marker, a locked version would be the object again.
        let hidden: Vec<&Version> = left.iter().filter(|version| !version.is_latest).collect();
        let hiding: BTreeSet<&str> = hidden.iter().map(|version| version.key.as_str()).collect();
        let idle = left.iter().filter(|version| version.is_marker && !hiding.contains(version.key.as_str()));
        self.delete_versions(&Vec::from_iter(idle)).await?;
        Ok(hidden.len())
    }

    /// Sends a file of any size. The object appears only once it is whole.
    pub(super) async fn upload(&self, name: &str, file: &File) -> anyhow::Result<()> {
        let begun = self.call(("POST", Some(name)), &[("uploads", "")], Vec::new()).await?;
        let id = elements(&begun, "UploadId").pop().context("the storage takes no uploads in parts")?;
        let size = PART.max(file.metadata()?.len().div_ceil(10_000));
        let sent = async {
            let mut parts = String::new();
            for number in 1..=10_000 {
                let mut part = Vec::new();
                if file.take(size).read_to_end(&mut part)? == 0 {
                    break;
                }
                let answer = self
                    .call(("PUT", Some(name)), &[("partNumber", &number.to_string()), ("uploadId", &id)], part)
                    .await?;
                let tag = answer.headers.get("etag").and_then(|tag| tag.to_str().ok()).unwrap_or_default();
                write!(parts, "<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>")?;
            }
            let body = format!("<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>");
            let ended = self.send(("POST", Some(name)), &[("uploadId", &id)], None, body.into_bytes()).await?;
            // If the answer to an earlier try was lost, the upload is gone because it has succeeded.
            let was_ended =
                has_code(&ended, &["NoSuchUpload"]) && self.list(name, false).await?.iter().any(|one| one == name);
            if has_failed("POST", &ended) && !was_ended { Err(complaint(&ended)) } else { Ok(()) }
        };
        let outcome = sent.await;
        if outcome.is_err() {
            // Its parts would be charged for. The first error says more than this one could.
            let _ = self.call(("DELETE", Some(name)), &[("uploadId", &id)], Vec::new()).await;
        }
        outcome
    }

    /// Fetches an object of any size.
    pub(super) async fn download(&self, name: &str, mut file: &File) -> anyhow::Result<()> {
        for start in (0..).step_by(PART as usize) {
            let part = self
                .send(("GET", Some(name)), &[], Some(format!("bytes={start}-{}", start + PART - 1)), Vec::new())
                .await?;
            match part.status {
                StatusCode::RANGE_NOT_SATISFIABLE => break,
                status if status.is_success() => file.write_all(&part.body)?,
                _ => bail!(complaint(&part)),
            }
            if part.status != StatusCode::PARTIAL_CONTENT || (part.body.len() as u64) < PART {
                break;
            }
        }
        Ok(())
    }
}

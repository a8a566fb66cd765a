//! HTTP client of the desk, for identity providers, payment providers and webhooks: HTTPS, one connection for each request, no redirects.
//!
//! A client reaches only the hosts that its [`Reach`] allows. Where addresses are checked, names are resolved here, so the IP address that was checked
//! is the address that is dialled, also through a proxy.
//! Must not know: the meaning of requests.

mod reach;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;
use stockmesh_service::access::provider::http::{connector, exchange};
use stockmesh_service::outbound;
use tokio::net::{TcpStream, lookup_host};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

use reach::Route;
pub use reach::{Reach, is_public};
pub use stockmesh_service::access::provider::http::{TrustError, is_secured};
pub use stockmesh_service::outbound::Proxy;

/// Default timeout of a request. Carrier platforms and payment providers wait for carriers and banks before they answer.
const PATIENCE: Duration = Duration::from_secs(60);

/// Failure of a request.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// The client's reach does not allow the URL.
    #[error("{0} is not dialled: the settings name no such host, or it has no https")]
    OutOfReach(String),
    /// The host name resolves to a private address.
    #[error("{0} has a private address: it is dialled only when the settings name it")]
    Private(String),
    /// No connection, or it broke off.
    #[error("{host} does not answer: {error}")]
    Connection {
        /// Host.
        host: String,
        /// Error.
        error: String,
    },
}

/// Answer of a server, whatever its status.
#[derive(Clone, Debug)]
pub struct Answer {
    /// Status.
    pub status: StatusCode,
    /// Headers.
    pub headers: HeaderMap,
    /// Body; empty where it was not read.
    pub body: Vec<u8>,
}

/// Builds a JSON request for a server that takes its API key as a user name with no password.
///
/// # Errors
/// The address can't be written in a request.
pub fn json_request(
    method: Method,
    url: &str,
    key: &str,
    body: Option<&Value>,
) -> Result<Request<Vec<u8>>, axum::http::Error> {
    let body = body.map(Value::to_string).unwrap_or_default();
    Request::builder()
        .method(method)
        .uri(url)
        .header(header::AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(format!("{key}:"))))
        .header(header::ACCEPT, "application/json")
        .header(header::CONTENT_TYPE, "application/json")
        .body(body.into_bytes())
}

/// A string in a JSON response; empty: none.
#[must_use]
pub fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// A list in a JSON response; empty: none.
#[must_use]
pub fn list<'a>(value: &'a Value, name: &str) -> &'a [Value] {
    value.get(name).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default()
}

/// Sends requests. Cheap to clone.
#[derive(Clone)]
pub struct Client {
    reach: Reach,
    patience: Duration,
    proxy: Option<Proxy>,
    /// An error here is reported only when HTTPS is needed.
    tls: Result<TlsConnector, TrustError>,
}

impl Client {
    /// Creates a client. `ca`: file of accepted CAs; `None`: the system's CAs.
    #[must_use]
    pub fn new(reach: Reach, ca: Option<&Path>) -> Self {
        Self { reach, patience: PATIENCE, proxy: None, tls: connector(ca) }
    }

    /// Creates a client for the server at `url` and for other hosts. Also returns the base URL for paths.
    ///
    /// # Errors
    /// See [`TrustError`].
    pub fn of_server(
        url: &str,
        others: &[String],
        ca: Option<&Path>,
        proxy: Option<Proxy>,
    ) -> Result<(String, Self), TrustError> {
        let url = url.trim_end_matches('/').to_owned();
        let address: Uri = url.parse().unwrap_or_default();
        let host = address.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        let client = Self::new(Reach::Hosts(others.iter().cloned().chain([host]).collect()), ca);
        if address.scheme_str() == Some("https") {
            client.check_tls()?;
        }
        Ok((url, client.with_proxy(proxy)))
    }

    /// Sets the total timeout of a request.
    #[must_use]
    pub fn with_patience(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Sends HTTPS requests through a proxy, except to the private hosts of [`Reach::Public`]; `None`: directly.
    #[must_use]
    pub fn with_proxy(self, proxy: Option<Proxy>) -> Self {
        Self { proxy, ..self }
    }

    /// Refuses a client that can't speak HTTPS.
    ///
    /// # Errors
    /// See [`TrustError`].
    pub fn check_tls(&self) -> Result<(), TrustError> {
        self.tls.as_ref().map(|_| ()).map_err(Clone::clone)
    }

    /// Sends a form, with one more header.
    ///
    /// # Errors
    /// See [`FetchError`]; any status is an answer.
    pub async fn post(
        &self,
        address: &str,
        form: String,
        more: Option<(HeaderName, String)>,
    ) -> Result<Answer, FetchError> {
        let mut request = Request::post(address).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        if let Some((name, value)) = more {
            request = request.header(name, value);
        }
        let request = request.body(form.into_bytes()).map_err(|_| FetchError::OutOfReach(address.to_owned()))?;
        self.send(request).await
    }

    /// Sends a request to its absolute address, and gives the answer with its body, of 1 MiB at most.
    ///
    /// # Errors
    /// See [`FetchError`]; any status is an answer.
    pub async fn send(&self, request: Request<Vec<u8>>) -> Result<Answer, FetchError> {
        self.call(request, true).await
    }

    /// Sends a request to its absolute address, and returns the response without waiting for its body.
    ///
    /// # Errors
    /// See [`FetchError`].
    pub async fn deliver(&self, request: Request<Vec<u8>>) -> Result<Answer, FetchError> {
        self.call(request, false).await
    }

    async fn call(&self, request: Request<Vec<u8>>, reads: bool) -> Result<Answer, FetchError> {
        let (mut parts, body) = request.into_parts();
        let address = std::mem::take(&mut parts.uri);
        let out_of_reach = || FetchError::OutOfReach(address.to_string());
        if !self.reach.takes(&address) {
            return Err(out_of_reach());
        }
        let host = reach::host_of(&address).to_owned();
        let authority = address.authority().map_or(host.as_str(), |authority| authority.as_str());
        // Names of users and passwords are no part of it.
        let authority = authority.rsplit('@').next().unwrap_or_default();
        let authority = HeaderValue::from_str(authority).map_err(|_| out_of_reach())?;
        parts.headers.insert(header::HOST, authority);
        let path = address.path_and_query().map_or("/", |path| path.as_str());
        parts.uri = path.parse().map_err(|_| out_of_reach())?;
        let request = Request::from_parts(parts, body);
        let broken =
            |error: &dyn std::fmt::Display| FetchError::Connection { host: host.clone(), error: error.to_string() };
        let answered = async {
            let stream = self.connect(&address, &host).await?;
            if address.scheme_str() != Some("https") {
                return exchange(stream, request, reads).await.map_err(|error| broken(&error));
            }
            let tls = self.tls.as_ref().map_err(|error| broken(error))?;
            let name = ServerName::try_from(host.clone()).map_err(|error| broken(&error))?;
            let stream = tls.connect(name, stream).await.map_err(|error| broken(&error))?;
            exchange(stream, request, reads).await.map_err(|error| broken(&error))
        };
        let answered = tokio::time::timeout(self.patience, answered).await;
        let answer = answered.map_err(|_| broken(&format!("it takes longer than {} s", self.patience.as_secs())))??;
        let (parts, body) = answer.into_parts();
        Ok(Answer { status: parts.status, headers: parts.headers, body })
    }

    /// Connects to the host of an allowed URL.
    async fn connect(&self, address: &Uri, host: &str) -> Result<TcpStream, FetchError> {
        let broken = |error: std::io::Error| FetchError::Connection { host: host.to_owned(), error: error.to_string() };
        let port = address.port_u16().unwrap_or(if address.scheme_str() == Some("https") { 443 } else { 80 });
        let connected = match self.reach.route(address) {
            Route::Direct => outbound::connect(host, port, None).await,
            Route::ByName => outbound::connect(host, port, self.proxy.as_ref()).await,
            Route::ByPublicAddress => {
                let mut found: Vec<SocketAddr> = lookup_host((host, port)).await.map_err(broken)?.collect();
                found.retain(|socket| is_public(socket.ip()));
                if found.is_empty() {
                    return Err(FetchError::Private(host.to_owned()));
                }
                outbound::connect_to(&found, self.proxy.as_ref()).await
            }
        };
        connected.map_err(broken)
    }
}

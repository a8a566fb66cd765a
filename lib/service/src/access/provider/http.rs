//! HTTP client that calls only the identity provider: over HTTPS, or HTTP on loopback, without redirects. Other clients reuse its [`exchange`]
//! function and its trusted certificates.
//!
//! Must not know: the meaning of requests.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{Request, Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::outbound::{Proxy, connect};

/// Longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(10);
/// Name of this client. Some firewalls refuse requests without one.
const USER_AGENT: &str = concat!("Stockmesh/", env!("CARGO_PKG_VERSION"));
/// Longest answer.
const MAX_BYTES: usize = 1024 * 1024;
/// Files in which operating systems keep their trusted CAs.
const SYSTEM_CAS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// Failure of a call.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// The settings name no such host.
    #[error("{0} is at a host that the settings don't name: add it to `hosts` of the provider if it is theirs")]
    Host(String),
    /// Neither HTTPS nor loopback.
    #[error("{0} is no address with https")]
    Address(String),
    /// The connection failed or broke off.
    #[error("{host} does not answer: {error}")]
    Connection {
        /// Host.
        host: String,
        /// Error.
        error: String,
    },
    /// The status was not 200.
    #[error("{host} answers {status}")]
    Refused {
        /// Host.
        host: String,
        /// Status.
        status: StatusCode,
        /// Body of the answer.
        body: Vec<u8>,
    },
}

/// Failure to set up TLS.
#[derive(Clone, Debug, thiserror::Error)]
pub enum TrustError {
    /// The file of CAs can't be used.
    #[error("{path}: {error}")]
    File {
        /// File.
        path: PathBuf,
        /// Error.
        error: String,
    },
    /// No list of trusted CAs was found.
    #[error("this system has no list of trusted CAs where it is looked for: name one as `ca` in the settings")]
    NoSystemCas,
    /// TLS.
    #[error("TLS: {0}")]
    Tls(#[from] tokio_rustls::rustls::Error),
}

/// Whether an address may be used: HTTPS, or HTTP on this machine.
#[must_use]
pub fn is_secured(address: &str) -> bool {
    let Ok(address) = address.parse::<Uri>() else { return false };
    let host = address.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_here = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    match address.scheme_str() {
        Some("https") => !host.is_empty(),
        Some("http") => is_here,
        _ => false,
    }
}

/// Loads the CA certificates that are trusted for other companies' servers, from `file` or else from the system.
///
/// # Errors
/// See [`TrustError`].
pub fn accepted_cas(file: Option<&Path>) -> Result<Vec<CertificateDer<'static>>, TrustError> {
    let system = || SYSTEM_CAS.iter().map(Path::new).find(|path| path.exists());
    let path = file.or_else(system).ok_or(TrustError::NoSystemCas)?;
    let wrong = |error: &dyn std::fmt::Display| TrustError::File { path: path.to_owned(), error: error.to_string() };
    let mut listed: Vec<_> = CertificateDer::pem_file_iter(path)
        .and_then(Iterator::collect)
        .map_err(|error: tokio_rustls::rustls::pki_types::pem::Error| wrong(&error))?;
    // Lists of systems have some that are none for us.
    listed.retain(|listed| RootCertStore::empty().add(listed.clone()).is_ok());
    if listed.is_empty() { Err(wrong(&"there is no certificate of a CA in it")) } else { Ok(listed) }
}

fn trusted(file: Option<&Path>) -> Result<RootCertStore, TrustError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(accepted_cas(file)?);
    Ok(roots)
}

/// TLS for connections to other companies' servers. `ca`: file of accepted CAs; `None`: those of the system.
///
/// # Errors
/// See [`TrustError`].
pub fn connector(ca: Option<&Path>) -> Result<TlsConnector, TrustError> {
    let provider = crate::tls::provider();
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    let mut config = config.with_root_certificates(trusted(ca)?).with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Calls the provider.
pub struct Client {
    hosts: BTreeSet<String>,
    /// `None`: the provider is on this machine, without TLS.
    tls: Option<TlsConnector>,
    proxy: Option<Proxy>,
}

impl Client {
    /// Creates a client for a provider: its own host, and further ones that the settings name.
    ///
    /// # Errors
    /// See [`TrustError`].
    pub fn of(issuer: &str, hosts: &[String], ca: Option<&Path>) -> Result<Self, TrustError> {
        let issuer: Uri = issuer.parse().unwrap_or_default();
        let hosts = issuer.host().map(str::to_owned).into_iter().chain(hosts.iter().cloned()).collect();
        Self::new(hosts, issuer.scheme_str() == Some("https"), ca)
    }

    /// Creates a client for these hosts. `ca`: file of accepted CAs; `None`: those of the system.
    ///
    /// # Errors
    /// See [`TrustError`].
    pub fn new(hosts: BTreeSet<String>, needs_tls: bool, ca: Option<&Path>) -> Result<Self, TrustError> {
        let tls = if needs_tls { Some(connector(ca)?) } else { None };
        Ok(Self { hosts, tls, proxy: None })
    }

    /// Sends HTTPS requests through a proxy; `None`: directly.
    #[must_use]
    pub fn with_proxy(self, proxy: Option<Proxy>) -> Self {
        Self { proxy, ..self }
    }

    /// Fetches the document at an address.
    ///
    /// # Errors
    /// See [`FetchError`].
    pub async fn get(&self, address: &str) -> Result<Vec<u8>, FetchError> {
        self.call(address, Request::get(address), String::new()).await
    }

    /// Sends a form, with one more header.
    ///
    /// # Errors
    /// See [`FetchError`].
    pub async fn post(
        &self,
        address: &str,
        form: String,
        more: Option<(HeaderName, String)>,
    ) -> Result<Vec<u8>, FetchError> {
        let mut request = Request::post(address).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        if let Some((name, value)) = more {
            request = request.header(name, value);
        }
        self.call(address, request, form).await
    }

    async fn call(
        &self,
        address: &str,
        request: hyper::http::request::Builder,
        body: String,
    ) -> Result<Vec<u8>, FetchError> {
        let wrong = || FetchError::Address(address.to_owned());
        let uri: Uri = address.parse().map_err(|_| wrong())?;
        let host = uri.host().filter(|_| is_secured(address)).ok_or_else(wrong)?.to_owned();
        if !self.hosts.contains(&host) {
            return Err(FetchError::Host(address.to_owned()));
        }
        let is_https = uri.scheme_str() == Some("https");
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let authority = uri.authority().map_or(host.as_str(), |authority| authority.as_str());
        let request = request.uri(path).header(header::HOST, authority).header(header::ACCEPT, "application/json");
        let request = request.body(body.into_bytes()).map_err(|_| wrong())?;
        let broken =
            |error: &dyn std::fmt::Display| FetchError::Connection { host: host.clone(), error: error.to_string() };
        let answered = async {
            let name = host.trim_matches(['[', ']']);
            let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
            let proxy = self.proxy.as_ref().filter(|_| is_https);
            let stream = connect(name, port, proxy).await.map_err(|error| broken(&error))?;
            if !is_https {
                return exchange(stream, request, true).await.map_err(|error| broken(&error));
            }
            let tls = self.tls.as_ref().ok_or_else(wrong)?;
            let name = ServerName::try_from(name.to_owned()).map_err(|error| broken(&error))?;
            let stream = tls.connect(name, stream).await.map_err(|error| broken(&error))?;
            exchange(stream, request, true).await.map_err(|error| broken(&error))
        };
        let answered = tokio::time::timeout(PATIENCE, answered).await;
        let (parts, body) = answered.map_err(|_| broken(&"it takes too long"))??.into_parts();
        let status = parts.status;
        if status == StatusCode::OK { Ok(body) } else { Err(FetchError::Refused { host, status, body }) }
    }
}

/// Error of an exchange that broke off.
pub type Broken = Box<dyn std::error::Error + Send + Sync>;

/// Sends a request over its own connection. With `reads`, the response body is read, up to 1 MiB. Otherwise the call does not wait for the body.
///
/// # Errors
/// The connection broke off, or the body exceeds the limit.
pub async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Vec<u8>>,
    reads: bool,
) -> Result<Response<Vec<u8>>, Broken> {
    let mut request = request.map(|body| Full::new(Bytes::from(body)));
    request.headers_mut().entry(header::USER_AGENT).or_insert(HeaderValue::from_static(USER_AGENT));
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let answer = async {
        let (parts, body) = sender.send_request(request).await?.into_parts();
        let read = if reads { Limited::new(body, MAX_BYTES).collect().await?.to_bytes().to_vec() } else { Vec::new() };
        Ok::<_, Broken>(Response::from_parts(parts, read))
    };
    // The connection needs polling until the answer is complete.
    tokio::pin!(connection, answer);
    tokio::select! {
        answer = &mut answer => answer,
        ended = &mut connection => {
            ended?;
            answer.await
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_crosses_a_network_in_plain_text() {
        for (address, secured) in [
            ("https://login.example/x", true),
            ("http://127.0.0.1:80/x", true),
            ("http://[::1]:80/", true),
            ("http://localhost/", true),
            ("http://login.example/x", false),
            ("ftp://login.example/x", false),
            ("/x", false),
        ] {
            assert_eq!(is_secured(address), secured, "{address}");
        }
    }

    #[tokio::test]
    async fn other_hosts_are_not_dialled() {
        let client = Client::new(BTreeSet::from(["127.0.0.1".to_owned()]), false, None).unwrap();
        let refused = client.get("http://localhost:9/keys").await.unwrap_err();
        assert!(matches!(refused, FetchError::Host(_)), "{refused}");
    }
}

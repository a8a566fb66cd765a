//! The certificate for web pages, which browsers must trust. It is reloaded when its file changes.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime};

use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::server::TlsStream;

/// Interval between two checks of the files.
const INTERVAL: Duration = Duration::from_secs(10);

/// Why pages can't be served by HTTPS.
#[derive(Debug, thiserror::Error)]
#[error("the certificate of pages, {path}: {error}")]
pub struct PageTlsError {
    path: PathBuf,
    error: String,
}

/// Secures connections of browsers. Cheap to clone.
#[derive(Clone)]
pub struct PageTls(Arc<Inner>);

struct Inner {
    cert: PathBuf,
    key: PathBuf,
    config: RwLock<Arc<ServerConfig>>,
    /// Time of the last check, and the certificate file's modification time at that check.
    checked: Mutex<(Instant, Option<SystemTime>)>,
}

fn written(path: &Path) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

fn load(cert: &Path, key: &Path) -> Result<Arc<ServerConfig>, PageTlsError> {
    let wrong =
        |path: &Path, error: &dyn std::fmt::Display| PageTlsError { path: path.to_owned(), error: error.to_string() };
    let chain = CertificateDer::pem_file_iter(cert).map_err(|error| wrong(cert, &error))?;
    let chain: Vec<_> = chain.collect::<Result<_, _>>().map_err(|error| wrong(cert, &error))?;
    let secret = PrivateKeyDer::from_pem_file(key).map_err(|error| wrong(key, &error))?;
    let provider = crate::tls::provider();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, secret));
    let mut config = config.map_err(|error| wrong(cert, &error))?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

impl PageTls {
    /// Loads a certificate and its key from PEM files.
    ///
    /// # Errors
    /// [`PageTlsError`].
    pub fn open(cert: &Path, key: &Path) -> Result<Self, PageTlsError> {
        let (checked, config) = (Mutex::new((Instant::now(), written(cert))), RwLock::new(load(cert, key)?));
        Ok(Self(Arc::new(Inner { cert: cert.to_owned(), key: key.to_owned(), config, checked })))
    }

    /// Reads files that were renewed.
    fn renew(&self) {
        let Inner { cert, key, config, checked } = &*self.0;
        let mut checked = checked.lock().unwrap_or_else(PoisonError::into_inner);
        if checked.0.elapsed() < INTERVAL {
            return;
        }
        let now = written(cert);
        checked.0 = Instant::now();
        if checked.1 == now {
            return;
        }
        match load(cert, key) {
            Ok(renewed) => {
                checked.1 = now;
                *config.write().unwrap_or_else(PoisonError::into_inner) = renewed;
                tracing::info!(cert = %cert.display(), "the certificate of pages is renewed");
            }
            // The old one stays in use, and the next check tries again.
            Err(error) => tracing::warn!(%error, "the certificate of pages is not renewed"),
        }
    }

    /// Secures a connection.
    ///
    /// # Errors
    /// The peer does not complete the handshake.
    pub async fn accept(&self, stream: TcpStream) -> std::io::Result<TlsStream<TcpStream>> {
        self.renew();
        let config = Arc::clone(&self.0.config.read().unwrap_or_else(PoisonError::into_inner));
        TlsAcceptor::from(config).accept(stream).await
    }
}

impl std::fmt::Debug for PageTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PageTls").field("cert", &self.0.cert).finish_non_exhaustive()
    }
}

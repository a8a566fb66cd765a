//! The certificates of this process. Their files are reloaded while the process runs. A change is applied completely or not at all.
//!
//! The holders of an [`Identity`] (the server, every dialer) use a renewed certificate from the next connection on; open connections keep
//! the old one.

use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};

use stockmesh_types::Principal;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore, ServerConfig};

use super::revocation::Revocations;
use super::validity::Validity;
use super::{TlsError, names};
use crate::clock::Clock;
use crate::principal::principals_of;

/// ALPN name of HTTP/2, the only protocol that gRPC uses.
pub(super) const H2: &[u8] = b"h2";

const CA: &str = "the CA (--tls-ca)";
const CERT: &str = "the certificate (--tls-cert)";
const KEY: &str = "the key (--tls-key)";

/// Paths of the certificates and the key.
#[derive(Clone, Debug)]
pub(super) struct Paths {
    pub ca: PathBuf,
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// PEM files as they were read.
#[derive(Clone, PartialEq, Eq)]
struct Pem {
    ca: Vec<u8>,
    cert: Vec<u8>,
    key: Vec<u8>,
}

impl Paths {
    fn read(&self) -> Result<Pem, TlsError> {
        let read = |path: &PathBuf, flag| {
            std::fs::read(path).map_err(|error| TlsError::Read { flag, path: path.clone(), error })
        };
        Ok(Pem {
            ca: read(&self.ca, "--tls-ca")?,
            cert: read(&self.cert, "--tls-cert")?,
            key: read(&self.key, "--tls-key")?,
        })
    }
}

/// One validated set of files, and the data that connections need from it.
pub(crate) struct Certificates {
    pem: Pem,
    principals: Vec<Principal>,
    /// Validity of this process's certificate.
    leaf: Validity,
    /// Validity of this process's chain. The certificate that expires first decides.
    pub(crate) own: Validity,
    /// Validity of the CA. Of several CAs, the CA that expires last decides.
    pub(crate) ca: Validity,
    pub(super) server: Arc<ServerConfig>,
    pub(super) client: Arc<ClientConfig>,
}

impl Certificates {
    fn new(pem: Pem, clock: &Clock) -> Result<Self, TlsError> {
        let authorities = certificates(&pem.ca, CA)?;
        let chain = certificates(&pem.cert, CERT)?;
        let key = || PrivateKeyDer::from_pem_slice(&pem.key).map_err(|error| malformed(KEY, "PEM private key", &error));
        let mut roots = RootCertStore::empty();
        for authority in &authorities {
            roots.add(authority.clone()).map_err(|error| malformed(CA, "CA certificate", &error))?;
        }
        let (roots, provider) = (Arc::new(roots), super::provider());
        let (time, unfit) = (Arc::new(clock.clone()), |error: rustls::Error| match error {
            rustls::Error::InconsistentKeys(_) => TlsError::Unmatched,
            error => malformed(KEY, "key of the certificate", &error),
        });

        // Client certificates are required, always.
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider)).build();
        let verifier = verifier.map_err(|error| malformed(CA, "CA certificate", &error))?;
        let mut server = ServerConfig::builder_with_details(Arc::<CryptoProvider>::clone(&provider), time.clone())
            .with_safe_default_protocol_versions()
            .map_err(unfit)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), key()?)
            .map_err(unfit)?;
        server.alpn_protocols.push(H2.to_vec());
        let mut client = ClientConfig::builder_with_details(provider, time)
            .with_safe_default_protocol_versions()
            .map_err(unfit)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain.clone(), key()?)
            .map_err(unfit)?;
        client.alpn_protocols.push(H2.to_vec());

        let validities =
            |all: &[CertificateDer<'_>]| all.iter().filter_map(|der| Validity::of(der)).collect::<Vec<_>>();
        let (chained, ca) = (validities(&chain), validities(&authorities));
        let own = chained.iter().copied().min_by_key(|validity| validity.end);
        let ca = ca.into_iter().max_by_key(|validity| validity.end);
        let (Some(leaf), Some(own), Some(ca)) = (chained.first().copied(), own, ca) else {
            return Err(malformed(CERT, "X.509 certificate", &"its validity can't be read"));
        };
        let principals = chain.first().map(|der| principals_of(der)).unwrap_or_default();
        Ok(Self { pem, principals, leaf, own, ca, server: Arc::new(server), client: Arc::new(client) })
    }

    /// Checks that the certificate names every principal in `service`.
    fn check_names(&self, service: &[Principal]) -> Result<(), TlsError> {
        if service.iter().all(|principal| self.principals.contains(principal)) {
            return Ok(());
        }
        Err(TlsError::Identity { expected: names(service), found: names(&self.principals) })
    }

    fn check_end(&self, path: &std::path::Path, now: i64) -> Result<(), TlsError> {
        if self.leaf.has_ended(now) {
            return Err(TlsError::Expired { what: path.display().to_string(), end: self.leaf.end_text() });
        }
        Ok(())
    }
}

fn malformed(what: &str, wanted: &'static str, detail: &dyn fmt::Display) -> TlsError {
    TlsError::Malformed { what: what.to_owned(), wanted, detail: detail.to_string() }
}

/// Parses all certificates of a PEM file. There must be at least one.
fn certificates(pem: &[u8], what: &'static str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let all = all.map_err(|error| malformed(what, "PEM file", &error))?;
    if all.is_empty() {
        return Err(malformed(what, "PEM certificate", &"it holds none"));
    }
    Ok(all)
}

/// Certificates and key of this process, as they are now. Cheap to clone; all clones see a renewal. Its `Debug` shows no key.
#[derive(Clone)]
pub struct Identity(Arc<Shared>);

struct Shared {
    /// `None`: given in memory, and never renewed.
    paths: Option<Paths>,
    clock: Clock,
    current: RwLock<Arc<Certificates>>,
    /// Principals that a renewed certificate must name.
    service: RwLock<Vec<Principal>>,
    revocations: Revocations,
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Identity").field("principals", &self.principals()).finish_non_exhaustive()
    }
}

impl Identity {
    /// Creates an identity from PEM bytes. Expiry is not checked: the peer refuses an expired certificate.
    ///
    /// # Errors
    /// [`TlsError::Malformed`], [`TlsError::Unmatched`].
    pub fn from_pem(ca_pem: Vec<u8>, cert_pem: Vec<u8>, key_pem: Vec<u8>) -> Result<Self, TlsError> {
        let (pem, clock) = (Pem { ca: ca_pem, cert: cert_pem, key: key_pem }, Clock::system());
        let certificates = Certificates::new(pem, &clock)?;
        Ok(Self::new(None, clock, certificates))
    }

    /// Loads an identity from files, which [`Self::renew`] reloads.
    pub(super) fn open(paths: Paths, clock: Clock) -> Result<Self, TlsError> {
        let certificates = Certificates::new(paths.read()?, &clock)?;
        certificates.check_end(&paths.cert, clock.now())?;
        let identity = Self::new(Some(paths), clock, certificates);
        // A damaged list must not keep a site from selling.
        if let Err(error) = identity.reload_revocations() {
            tracing::error!(%error, "no certificate counts as revoked until the list is replaced");
        }
        Ok(identity)
    }

    fn new(paths: Option<Paths>, clock: Clock, certificates: Certificates) -> Self {
        let service = RwLock::new(certificates.principals.clone());
        let current = RwLock::new(Arc::new(certificates));
        Self(Arc::new(Shared { paths, clock, current, service, revocations: Revocations::new() }))
    }

    /// Principals that this certificate names; empty when it has no `stockmesh://` name.
    #[must_use]
    pub fn principals(&self) -> Vec<Principal> {
        self.current().principals.clone()
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.0.clock
    }

    /// The certificates as they are now.
    pub(crate) fn current(&self) -> Arc<Certificates> {
        Arc::clone(&self.0.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the certificates for a new connection. A long-running command line has no task that watches for renewed files, so this method checks
    /// for them once the certificate has expired.
    pub(crate) fn for_dialling(&self) -> Arc<Certificates> {
        if self.current().leaf.has_ended(self.0.clock.now())
            && let Err(error) = self.renew()
        {
            tracing::debug!(%error, "the own certificate has ended, and no new one is there");
        }
        self.current()
    }

    /// Requires the certificate to name every principal in `service`, now and at each renewal.
    pub(super) fn require(&self, service: &[Principal]) -> Result<(), TlsError> {
        self.current().check_names(service)?;
        *self.0.service.write().unwrap_or_else(PoisonError::into_inner) = service.to_vec();
        Ok(())
    }

    pub(super) fn revocations(&self) -> &Revocations {
        &self.0.revocations
    }

    /// Reads the revocation list beside the CA's file, and returns whether it revokes further certificates. A server does this by itself.
    ///
    /// # Errors
    /// The list is damaged, or not the CA's. Earlier revocations stay in force.
    pub fn reload_revocations(&self) -> Result<bool, TlsError> {
        let Some(paths) = &self.0.paths else { return Ok(false) };
        self.0.revocations.reload(&paths.ca, &self.current().pem.ca)
    }

    /// Reloads the files, and adopts them if they are complete, valid and name the same service. Returns whether anything changed.
    ///
    /// # Errors
    /// The new files are refused. The previous certificates stay in use.
    pub fn renew(&self) -> Result<bool, TlsError> {
        let Shared { paths, clock, current, service, revocations: _ } = &*self.0;
        let Some(paths) = paths else { return Ok(false) };
        let pem = paths.read()?;
        if pem == self.current().pem {
            return Ok(false);
        }
        let renewed = Certificates::new(pem, clock)?;
        renewed.check_end(&paths.cert, clock.now())?;
        renewed.check_names(&service.read().unwrap_or_else(PoisonError::into_inner))?;
        let end = renewed.own.end_text();
        *current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(renewed);
        tracing::info!(certificate = %paths.cert.display(), %end, "the certificate was renewed");
        Ok(true)
    }
}

//! Keeps the revoked certificates that this process knows of, and cuts the connections of their holders.
//!
//! The check sits on the connection, not in the handshake, so that it also covers resumed sessions and open streams, in both directions.
//! Must not know: the meaning of the bytes.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tokio_rustls::rustls::CommonState;
use tonic::transport::server::Connected;
use x509_parser::num_bigint::BigUint;
use x509_parser::parse_x509_certificate;

use super::TlsError;
use crate::certs::RevocationList;

/// The issuer's name as DER, and the serial number.
type CertificateId = (Vec<u8>, BigUint);

/// The union of all lists that were read, so that an older, damaged or missing file takes no revocation back.
pub(super) struct Revocations {
    revoked: watch::Sender<BTreeSet<CertificateId>>,
    /// The last file that was verified. An unchanged file costs no signature check.
    verified: Mutex<Option<Vec<u8>>>,
}

impl Revocations {
    pub(super) fn new() -> Self {
        Self { revoked: watch::Sender::new(BTreeSet::new()), verified: Mutex::new(None) }
    }

    /// Reads the list beside the CA's file. Returns whether it revokes further certificates.
    pub(super) fn reload(&self, ca: &Path, ca_pem: &[u8]) -> Result<bool, TlsError> {
        let path = RevocationList::path_beside(ca);
        let pem = match std::fs::read(&path) {
            Ok(pem) => pem,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            Err(error) => return Err(TlsError::Read { flag: "the revocation list", path, error }),
        };
        let mut verified = self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        if verified.as_ref() == Some(&pem) {
            return Ok(false);
        }
        let list = RevocationList::from_pem(&pem, ca_pem).map_err(|error| TlsError::Malformed {
            what: path.display().to_string(),
            wanted: "PEM revocation list of the CA",
            detail: error.to_string(),
        })?;
        *verified = Some(pem);
        Ok(self.revoked.send_if_modified(|revoked| {
            let before = revoked.len();
            revoked.extend(list.revoked_at.keys().map(|serial| (list.issuer.clone(), serial.clone())));
            revoked.len() > before
        }))
    }

    /// Begins to watch the peer of a finished handshake. Fails if its certificate is revoked already.
    pub(super) fn watch_peer(&self, session: &CommonState) -> io::Result<Peer> {
        let chain = session.peer_certificates().unwrap_or_default().iter().map(|der| {
            let (_, certificate) = parse_x509_certificate(der).map_err(|error| io::Error::other(error.to_string()))?;
            Ok((certificate.issuer().as_raw().to_vec(), certificate.tbs_certificate.serial.clone()))
        });
        let chain = chain.collect::<io::Result<Vec<CertificateId>>>()?;
        let mut peer = Peer { chain, list: self.revoked.subscribe(), revoked: false };
        peer.look_up();
        peer.check()?;
        Ok(peer)
    }
}

/// The other side of one connection.
pub(super) struct Peer {
    chain: Vec<CertificateId>,
    list: watch::Receiver<BTreeSet<CertificateId>>,
    revoked: bool,
}

impl Peer {
    fn look_up(&mut self) {
        let list = self.list.borrow_and_update();
        self.revoked = self.chain.iter().any(|certificate| list.contains(certificate));
    }

    /// Costs one atomic load while the list is unchanged.
    fn check(&mut self) -> io::Result<()> {
        if !self.revoked && self.list.has_changed().unwrap_or(false) {
            self.look_up();
            if self.revoked {
                tracing::warn!("a connection is cut: the other side's certificate is revoked");
            }
        }
        if self.revoked {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "the other side's certificate is revoked"));
        }
        Ok(())
    }

    pub(super) fn guard<T>(self, stream: T) -> Revocable<T> {
        Revocable { stream, peer: self }
    }
}

/// A connection that carries nothing more once its peer is revoked. An idle one closes at its next keep-alive ping.
pub(crate) struct Revocable<T> {
    stream: T,
    peer: Peer,
}

impl<T: AsyncRead + Unpin> AsyncRead for Revocable<T> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.peer.check()?;
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Revocable<T> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.peer.check()?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<T: Connected> Connected for Revocable<T> {
    type ConnectInfo = T::ConnectInfo;

    fn connect_info(&self) -> T::ConnectInfo {
        self.stream.connect_info()
    }
}

//! Test certificates: a CA in a folder, files that can be replaced, and a clock that the test moves.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use stockmesh_service::certs::DevCa;
use stockmesh_service::server::Limits;
use stockmesh_service::{Clock, Security, TlsFiles};
use stockmesh_types::{Principal, PrincipalKind};
use tempfile::TempDir;
use tonic::Status;
use tonic::transport::Channel;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use super::{Books, Log, Server, node_feed};

/// A CA in a folder, and a clock that the test moves.
pub struct Office {
    pub dir: TempDir,
    pub ca: DevCa,
    /// Seconds by which the clock is ahead of the system's.
    pub ahead: Arc<AtomicI64>,
}

impl Office {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let ca = DevCa::init(dir.path()).unwrap();
        Self { dir, ca, ahead: Arc::default() }
    }

    pub fn issue(&self, name: &str, kind: PrincipalKind, id: &str, days: i64) -> TlsFiles {
        self.ca.issue_for_days(name, &[Principal { kind, id: id.to_owned() }], &[], days).unwrap().files
    }

    pub fn load(&self, files: &TlsFiles) -> Security {
        let ahead = Arc::clone(&self.ahead);
        let now = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs().cast_signed();
        Security::load_at(files, false, Clock::new(move || now() + ahead.load(Ordering::SeqCst))).unwrap()
    }

    /// Starts a server with finance's identity, and returns it with its certificate files.
    pub fn server(&self, limits: Limits) -> (Server, Arc<Books>, TlsFiles) {
        let files = self.issue("finance", PrincipalKind::Finance, "main", 30);
        let (books, log) = (Arc::new(Books::default()), Log::new(node_feed()));
        let server = Server::start_with("127.0.0.1:0", self.load(&files), &books, &log, None, limits);
        (server, books, files)
    }
}

pub fn often() -> Limits {
    Limits { certificate_interval: Duration::from_millis(5), ..Limits::default() }
}

/// Overwrites the certificate and key of `to` with those of `from`, one file after the other, as renewal tools do.
pub fn replace(to: &TlsFiles, from: &TlsFiles) {
    for (to, from) in [(&to.cert, &from.cert), (&to.key, &from.key)] {
        put(to.as_ref().unwrap(), &read(from));
    }
}

pub fn read(path: &Option<PathBuf>) -> Vec<u8> {
    std::fs::read(path.as_ref().unwrap()).unwrap()
}

pub fn put(path: &Path, bytes: &[u8]) {
    let new = path.with_extension("new");
    std::fs::write(&new, bytes).unwrap();
    std::fs::rename(new, path).unwrap();
}

pub async fn check(channel: Channel) -> Result<(), Status> {
    HealthClient::new(channel).check(HealthCheckRequest::default()).await.map(|_| ())
}

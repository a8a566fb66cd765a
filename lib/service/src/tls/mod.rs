//! Connection security: mutual TLS from files. Plain text is allowed only on loopback, and only on explicit request.
//!
//! Must not know: rights of callers. This module proves identities, [`crate::principal`] reads them, and services authorise the callers.

mod connections;
mod identity;
mod renewal;
mod revocation;
mod validity;

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use serde::Deserialize;
use stockmesh_types::Principal;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

use crate::clock::Clock;
use crate::metrics::Figure;

pub(crate) use connections::{Connector, accept};
pub(crate) use identity::Certificates;
pub use identity::Identity;
pub(crate) use renewal::follow;
pub use validity::Validity;

/// The cryptography of every TLS connection.
#[must_use]
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but keys and certificates are made with it too")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Paths of certificate and key, from flags, the environment, or the `[tls]` table of a config file.
#[derive(clap::Args, Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default, deny_unknown_fields)]
pub struct TlsFiles {
    /// CA certificate that the other side's certificate must come from (PEM)
    #[arg(id = "tls_ca", long = "tls-ca", env = "STOCKMESH_TLS_CA", value_name = "FILE", global = true)]
    pub ca: Option<PathBuf>,
    /// Own certificate (PEM); its stockmesh:// names identify the holder. For `serve`, `[tls]` in the config file overrides the environment
    #[arg(id = "tls_cert", long = "tls-cert", env = "STOCKMESH_TLS_CERT", value_name = "FILE", global = true)]
    pub cert: Option<PathBuf>,
    /// Private key of that certificate (PEM)
    #[arg(id = "tls_key", long = "tls-key", env = "STOCKMESH_TLS_KEY", value_name = "FILE", global = true)]
    pub key: Option<PathBuf>,
}

impl TlsFiles {
    /// Merges the paths for a service. The command line wins, then the config file, then the environment. A shell's environment names the certificate
    /// of the person using the shell, and other services would not recognise a service that used it.
    #[must_use]
    pub fn for_service(self, file: Self) -> Self {
        let words: Vec<OsString> = std::env::args_os().collect();
        self.over(file, &words)
    }

    /// `words`: the command line. Other values came from the environment.
    fn over(self, file: Self, words: &[OsString]) -> Self {
        let said = |flag: &str| {
            words
                .iter()
                .filter_map(|word| word.to_str())
                .any(|word| word.strip_prefix(flag).is_some_and(|rest| rest.is_empty() || rest.starts_with('=')))
        };
        let choose = |flag, own: Option<PathBuf>, file: Option<PathBuf>| if said(flag) { own } else { file.or(own) };
        Self {
            ca: choose("--tls-ca", self.ca, file.ca),
            cert: choose("--tls-cert", self.cert, file.cert),
            key: choose("--tls-key", self.key, file.key),
        }
    }
}

/// Why TLS can't be set up.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// Neither certificates nor `--insecure-dev`.
    #[error(
        "no certificates: give {missing} (or STOCKMESH_TLS_CA, STOCKMESH_TLS_CERT, STOCKMESH_TLS_KEY, or [tls] in the \
         config file); `certs init --out DIR` makes some for development. On loopback, --insecure-dev does without"
    )]
    Missing {
        /// The flags that are missing.
        missing: String,
    },
    /// Both.
    #[error("--insecure-dev and --tls-* exclude each other: leave one out")]
    Both,
    /// A file can't be read.
    #[error("can't read {flag} {path}: {error}")]
    Read {
        /// The flag that names the file.
        flag: &'static str,
        /// The file.
        path: PathBuf,
        /// System error.
        error: std::io::Error,
    },
    /// A file does not have the expected content.
    #[error("{what} is no {wanted}: {detail}")]
    Malformed {
        /// Input.
        what: String,
        /// Expected content.
        wanted: &'static str,
        /// Cause.
        detail: String,
    },
    /// This process's certificate names other principals.
    #[error(
        "this service is {expected}, and its certificate says {found}: the others would not take it for what it is. Give \
         the service's own certificate under [tls] of its config file, or as --tls-cert and --tls-key"
    )]
    Identity {
        /// Principals of the service.
        expected: String,
        /// Principals that the certificate names.
        found: String,
    },
    /// The key belongs to another certificate.
    #[error(
        "the key (--tls-key) does not belong to the certificate (--tls-cert): give the two that were issued together"
    )]
    Unmatched,
    /// This process's certificate has expired.
    #[error("the certificate {what} ended at {end}: issue a new one (`certs issue`)")]
    Expired {
        /// File.
        what: String,
        /// Last second of validity, RFC 3339.
        end: String,
    },
}

/// How incoming and outgoing connections are secured.
#[derive(Clone, Debug)]
pub enum Security {
    /// Mutual TLS: both sides prove who they are.
    Mtls(Identity),
    /// Plain text, for development on loopback.
    InsecureDev,
}

impl Security {
    /// Reads the files, or accepts `--insecure-dev`.
    ///
    /// # Errors
    /// [`TlsError`], which says what to do.
    pub fn load(files: &TlsFiles, insecure_dev: bool) -> Result<Self, TlsError> {
        Self::load_at(files, insecure_dev, Clock::system())
    }

    /// Like [`Self::load`], with a custom clock. All certificates are checked against that clock, including this process's own, in handshakes and
    /// calls.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn load_at(files: &TlsFiles, insecure_dev: bool, clock: Clock) -> Result<Self, TlsError> {
        let TlsFiles { ca, cert, key } = files.clone();
        match (ca, cert, key, insecure_dev) {
            (None, None, None, true) => Ok(Self::InsecureDev),
            (_, _, _, true) => Err(TlsError::Both),
            (Some(ca), Some(cert), Some(key), false) => {
                Identity::open(identity::Paths { ca, cert, key }, clock).map(Self::Mtls)
            }
            (ca, cert, key, false) => {
                let missing: Vec<_> = [("--tls-ca", ca), ("--tls-cert", cert), ("--tls-key", key)]
                    .into_iter()
                    .filter_map(|(flag, file)| file.is_none().then_some(flag))
                    .collect();
                Err(TlsError::Missing { missing: missing.join(", ") })
            }
        }
    }

    /// Requires the certificate to name every principal of this service, now and at each renewal.
    ///
    /// # Errors
    /// [`TlsError::Identity`].
    pub fn check_identity(&self, service: &[Principal]) -> Result<(), TlsError> {
        match self {
            Self::Mtls(identity) => identity.require(service),
            Self::InsecureDev => Ok(()),
        }
    }

    /// Validity periods of this process's certificate and of its CA, for monitoring.
    pub(crate) fn figures(&self) -> Vec<Figure> {
        let Self::Mtls(identity) = self else { return Vec::new() };
        let now = identity.current();
        let each = [("own", now.own), ("ca", now.ca)].into_iter().flat_map(|(which, Validity { begin, end })| {
            let seconds = |moment: i64| u64::try_from(moment).unwrap_or(0);
            let begin =
                Figure::new("stockmesh_certificate_begin_timestamp_seconds", "Begin of a certificate", seconds(begin));
            let end = Figure::new("stockmesh_certificate_end_timestamp_seconds", "End of a certificate", seconds(end));
            [begin, end].map(|figure| figure.of("certificate", which))
        });
        each.collect()
    }
}

fn names(principals: &[Principal]) -> String {
    match principals {
        [] => "nothing of who it is".to_owned(),
        all => all.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_takes_its_file_before_the_environment_and_its_command_line_before_both() {
        let files = |cert: &str| TlsFiles { cert: Some(cert.into()), ..TlsFiles::default() };
        let words = |words: &[&str]| words.iter().map(OsString::from).collect::<Vec<_>>();
        let own = files("alice.pem");
        let cases: [(&[&str], Option<&str>, &str); 5] = [
            (&["x", "serve"], Some("service.pem"), "service.pem"),
            (&["x", "serve"], None, "alice.pem"),
            (&["x", "serve", "--tls-cert", "alice.pem"], Some("service.pem"), "alice.pem"),
            (&["x", "serve", "--tls-cert=alice.pem"], Some("service.pem"), "alice.pem"),
            (&["x", "serve", "--tls-certs"], Some("service.pem"), "service.pem"),
        ];
        for (line, file, expected) in cases {
            let file = file.map_or_else(TlsFiles::default, files);
            assert_eq!(own.clone().over(file, &words(line)), files(expected), "{line:?}");
        }
    }
}

//! Reads and verifies an X.509 revocation list.
//!
//! Must not know: connections. [`crate::tls`] enforces the list.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use x509_parser::num_bigint::BigUint;
use x509_parser::{parse_x509_certificate, parse_x509_crl};

use super::AuthorityError;

/// A revocation list whose signature is verified. The default revokes nothing, and has the number 0.
#[derive(Clone, Debug, Default)]
pub struct RevocationList {
    number: u64,
    /// The CA's name, DER.
    pub(crate) issuer: Vec<u8>,
    /// Second of revocation, by serial number.
    pub(crate) revoked_at: BTreeMap<BigUint, i64>,
}

impl RevocationList {
    /// The file in which services look for the list of a CA's file: `ca.crl` for `ca.pem`.
    #[must_use]
    pub fn path_beside(ca: &Path) -> PathBuf {
        ca.with_extension("crl")
    }

    /// Reads a list that one of the CAs in `ca_pem` has signed. Its dates don't matter: an old list is better than none.
    ///
    /// # Errors
    /// [`AuthorityError::Malformed`], [`AuthorityError::ForeignList`].
    pub fn from_pem(list: &[u8], ca_pem: &[u8]) -> Result<Self, AuthorityError> {
        const KIND: &str = "revocation list";
        let der = CertificateRevocationListDer::from_pem_slice(list).map_err(|_| AuthorityError::Malformed(KIND))?;
        let (_, list) = parse_x509_crl(&der).map_err(|_| AuthorityError::Malformed(KIND))?;
        let signed = CertificateDer::pem_slice_iter(ca_pem).flatten().any(|der| {
            parse_x509_certificate(&der).is_ok_and(|(_, ca)| list.verify_signature(ca.public_key()).is_ok())
        });
        if !signed {
            return Err(AuthorityError::ForeignList);
        }
        let entries = list.iter_revoked_certificates();
        let revoked_at = entries.map(|entry| (entry.serial().clone(), entry.revocation_date.timestamp())).collect();
        let number = list.crl_number().and_then(|number| u64::try_from(number).ok()).unwrap_or(0);
        Ok(Self { number, issuer: list.issuer().as_raw().to_vec(), revoked_at })
    }

    /// Of two lists of one CA, the newer has the higher number.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Whether the certificate with this hexadecimal serial number is revoked.
    #[must_use]
    pub fn contains(&self, serial: &str) -> bool {
        parse_serial(serial).is_some_and(|serial| self.revoked_at.contains_key(&serial))
    }
}

pub(super) fn parse_serial(hex: &str) -> Option<BigUint> {
    BigUint::parse_bytes(hex.as_bytes(), 16)
}

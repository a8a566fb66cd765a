//! The one-time code: a secret that admits a machine, and the fingerprint of the authority, by which that machine recognises the main one.
//!
//! Must not know: the purpose of a code.

use std::fmt;
use std::net::IpAddr;

use kit::keys::hex;

const SECRET_DIGITS: usize = 24;
const FINGERPRINT_DIGITS: usize = 32;
const GROUP_DIGITS: usize = 8;
const GUESS_WINDOW_MS: i64 = 10 * 60_000;
const GUESSES_BY_ADDRESS: usize = 5;
const GUESSES_IN_ALL: usize = 1_000;

/// SHA-256, hexadecimal. Secrets here are random and long, so they need no slow hash.
pub(super) fn hash(text: &str) -> String {
    hex(ring::digest::digest(&ring::digest::SHA256, text.as_bytes()).as_ref())
}

fn fingerprint(ca_pem: &str) -> String {
    hash(ca_pem.trim())[..FINGERPRINT_DIGITS].to_owned()
}

pub(super) struct Code {
    pub secret: String,
    fingerprint: String,
}

impl Code {
    pub(super) fn new(seed: &[u8; 32], ca_pem: &str) -> Self {
        Self { secret: hex(&seed[..SECRET_DIGITS / 2]), fingerprint: fingerprint(ca_pem) }
    }

    pub(super) fn parse(text: &str) -> anyhow::Result<Self> {
        let digits = text.trim().replace('-', "").to_ascii_lowercase();
        anyhow::ensure!(
            digits.len() == SECRET_DIGITS + FINGERPRINT_DIGITS && digits.bytes().all(|c| c.is_ascii_hexdigit()),
            "this is not a whole code: copy the command from Settings, Machines"
        );
        let (secret, fingerprint) = digits.split_at(SECRET_DIGITS);
        Ok(Self { secret: secret.to_owned(), fingerprint: fingerprint.to_owned() })
    }

    pub(super) fn is_of(&self, ca_pem: &str) -> bool {
        self.fingerprint == fingerprint(ca_pem)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = format!("{}{}", self.secret, self.fingerprint);
        let groups: Vec<_> = (0..digits.len()).step_by(GROUP_DIGITS).map(|at| &digits[at..at + GROUP_DIGITS]).collect();
        f.write_str(&groups.join("-"))
    }
}

/// Wrong codes of the last ten minutes.
#[derive(Default)]
pub(super) struct Guesses(Vec<(IpAddr, i64)>);

impl Guesses {
    pub(super) fn allows(&mut self, from: IpAddr, now_ms: i64) -> bool {
        self.0.retain(|(_, time_ms)| now_ms - time_ms < GUESS_WINDOW_MS);
        self.0.len() < GUESSES_IN_ALL && self.0.iter().filter(|(one, _)| *one == from).count() < GUESSES_BY_ADDRESS
    }

    pub(super) fn note(&mut self, from: IpAddr, now_ms: i64) {
        self.0.push((from, now_ms));
    }
}

//! Keys for personal data: one per person, one for search words, one for badges, and one for the links and codes sent to customers. All keys are
//! derived from a master key. Backups of the desk never include the master key's file. A person's key is also derived from a salt, which is deleted
//! when the person is erased.
//!
//! Must not know: the encrypted data.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use stockmesh_service::secret_file;

use crate::store::search::Memory;

/// Bytes of the key, and of salts.
pub const KEY_BYTES: usize = 32;
/// Bytes of a hashed word that are kept.
const WORD_BYTES: usize = 16;

/// Why keys can't be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// The file.
    #[error("{path}: {error}")]
    Io {
        /// File.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// The file holds something else.
    #[error("{0} is no key: it has 64 hexadecimal digits")]
    Malformed(PathBuf),
    /// The system gives no random numbers.
    #[error("the system gives no random numbers")]
    Random,
    /// The file holds a different key.
    #[error("{0} is another key than that of the desk: move it away, and the desk's takes its place")]
    Another(PathBuf),
}

/// Random bytes.
///
/// # Errors
/// [`KeyError::Random`].
pub fn random<const N: usize>() -> Result<[u8; N], KeyError> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| KeyError::Random)?;
    Ok(bytes)
}

/// Bytes as hexadecimal digits.
#[must_use]
pub fn hex(bytes: &[u8]) -> String {
    hex::encode(bytes)
}

fn key_of(text: &str) -> Option<[u8; KEY_BYTES]> {
    hex::FromHex::from_hex(text).ok()
}

fn write_key(path: &Path, key: &str) -> Result<(), KeyError> {
    let written = secret_file::write_new(path, format!("{key}\n").as_bytes());
    written.map_err(|error| KeyError::Io { path: path.to_owned(), error })
}

/// Stores the key of the desk that this machine is a copy of.
///
/// # Errors
/// [`KeyError::Another`] if the file already holds a different key; see [`KeyError`].
pub fn keep(path: &Path, key: &str) -> Result<(), KeyError> {
    if !path.exists() {
        key_of(key).ok_or_else(|| KeyError::Malformed(path.to_owned()))?;
        return write_key(path, key);
    }
    let kept = std::fs::read_to_string(path).map_err(|error| KeyError::Io { path: path.to_owned(), error })?;
    if kept.trim() == key { Ok(()) } else { Err(KeyError::Another(path.to_owned())) }
}

/// The keys of one desk.
#[derive(Clone)]
pub struct Keys {
    people: hmac::Key,
    words: hmac::Key,
    badges: [u8; KEY_BYTES],
    secrets: hmac::Key,
    /// Search words of personal data, which like the keys must never reach the store.
    pub(crate) search_memory: Arc<Memory>,
}

impl Keys {
    /// Reads the key's file, or makes it.
    ///
    /// # Errors
    /// See [`KeyError`].
    pub fn open(path: &Path) -> Result<Self, KeyError> {
        let io = |error| KeyError::Io { path: path.to_owned(), error };
        if !path.exists() {
            write_key(path, &hex(&random::<KEY_BYTES>()?))?;
            tracing::info!(path = %path.display(), "a key for personal data is made: keep a copy apart from backups");
        }
        let text = std::fs::read_to_string(path).map_err(io)?;
        let key = key_of(text.trim()).ok_or_else(|| KeyError::Malformed(path.to_owned()))?;
        Ok(Self::of(&key))
    }

    pub(crate) fn of(key: &[u8; KEY_BYTES]) -> Self {
        let first = hmac::Key::new(hmac::HMAC_SHA256, key);
        let of = |what: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, hmac::sign(&first, what).as_ref());
        let mut badges = [0; KEY_BYTES];
        badges.copy_from_slice(hmac::sign(&first, b"badges").as_ref());
        Self {
            people: of(b"people"),
            words: of(b"words"),
            badges,
            secrets: of(b"secrets"),
            search_memory: Arc::default(),
        }
    }

    fn person(&self, salt: &[u8]) -> Option<LessSafeKey> {
        UnboundKey::new(&AES_256_GCM, hmac::sign(&self.people, salt).as_ref()).ok().map(LessSafeKey::new)
    }

    /// Encrypts data about the person with this salt. `about` labels the data, so that it can't be mistaken for another kind.
    ///
    /// # Errors
    /// [`KeyError::Random`].
    pub fn seal(&self, salt: &[u8], about: &str, text: &[u8]) -> Result<Vec<u8>, KeyError> {
        let nonce = random::<NONCE_LEN>()?;
        let mut sealed = text.to_vec();
        let key = self.person(salt).ok_or(KeyError::Random)?;
        let tag = key.seal_in_place_separate_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(about.as_bytes()),
            &mut sealed,
        );
        sealed.extend_from_slice(tag.map_err(|_| KeyError::Random)?.as_ref());
        Ok([nonce.as_slice(), &sealed].concat())
    }

    /// Seed of the key that signs prices and governed requests. No person's key can be derived from it, since people have random salts.
    #[must_use]
    pub fn prices(&self) -> [u8; KEY_BYTES] {
        let mut seed = [0; KEY_BYTES];
        seed.copy_from_slice(hmac::sign(&self.people, b"key that signs prices").as_ref());
        seed
    }

    /// Decrypts sealed data; `None`: wrong key, wrong person, or damaged data.
    #[must_use]
    pub fn open_sealed(&self, salt: &[u8], about: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = sealed.split_first_chunk::<NONCE_LEN>()?;
        let mut text = sealed.to_vec();
        let key = self.person(salt)?;
        let opened =
            key.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(about.as_bytes()), &mut text).ok()?;
        Some(opened.to_vec())
    }

    /// Key for badge codes. Nodes have it too, so no other key derives from it.
    #[must_use]
    pub fn badges(&self) -> &[u8] {
        &self.badges
    }

    /// Derives an unguessable secret that is the same each time, so it need not be stored. `purpose` distinguishes it from other secrets.
    #[must_use]
    pub fn secret(&self, purpose: &str) -> [u8; KEY_BYTES] {
        let mut secret = [0; KEY_BYTES];
        secret.copy_from_slice(hmac::sign(&self.secrets, purpose.as_bytes()).as_ref());
        secret
    }

    /// The keyed hash of a search word.
    #[must_use]
    pub fn word(&self, word: &str) -> Vec<u8> {
        hmac::sign(&self.words, word.as_bytes()).as_ref()[..WORD_BYTES].to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_sealed_opens_for_its_person_only() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key");
        let keys = Keys::open(&path).unwrap();
        let sealed = keys.seal(b"ann", "details", b"J. Example").unwrap();
        assert!(!sealed.windows(7).any(|part| part == b"Example"));
        // The same file gives the same keys.
        let again = Keys::open(&path).unwrap();
        assert_eq!(again.open_sealed(b"ann", "details", &sealed).unwrap(), b"J. Example");
        assert_eq!(again.word("email x"), keys.word("email x"));
        assert_ne!(again.word("email x"), keys.word("email y"));
        let mut flipped = sealed.clone();
        flipped[20] ^= 1;
        for (salt, about, sealed) in
            [(&b"ben"[..], "details", &sealed), (b"ann", "recipient", &sealed), (b"ann", "details", &flipped)]
        {
            assert_eq!(again.open_sealed(salt, about, sealed), None);
        }
        assert_eq!(again.open_sealed(b"ann", "details", &[]), None);
        std::fs::write(&path, "short").unwrap();
        assert!(matches!(Keys::open(&path), Err(KeyError::Malformed(_))));
    }
}
